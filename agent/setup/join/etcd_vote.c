#include "agent/setup/join/etcd_vote.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/progress.h"
#include "agent/setup/init/crash_watch.h"
#include "agent/setup/join/etcd.h"
#include "agent/setup/join/learner_cause.h"
#include "agent/state/members/masters.h"
#include <errno.h>

enum { SERVE_TIMEOUT_MS = 1500, PROBE_INTERVAL_US = 3000000 };

/* The result of the last probe of this machine's learner. */
struct probe_state {
        int64_t at_us;
        uint64_t data_progress, behind; /* best values so far */
        char cause[LEARNER_CAUSE_SIZE];
        bool starting, caught_up;
};

/* Probes the learner at intervals; a normal join finishes before the first probe. Returns the errors of
 * learner_describe(). */
static int probe(struct join_etcd *etcd, struct probe_state *s) {
        struct learner_facts f;
        struct error unused;
        bool progressed = false, was_starting = s->starting;

        if (monotonic_us() - s->at_us < PROBE_INTERVAL_US && !wait_is_over(&etcd->waiting))
                return 0;
        learner_probe(etcd->join->root, etcd->join->config, &etcd->client, &etcd->members, etcd->own, &f);
        s->at_us = monotonic_us();
        s->caught_up = f.called && f.behind == 0;
        s->starting = f.listens && !f.answers;
        if (!s->starting || was_starting || !*s->cause) /* a crash loop also looks like starting */
                learner_cause(&f, s->cause);
        if (f.called &&
            (f.behind == LEARNER_SILENT ? f.data_progress > s->data_progress : f.behind < s->behind)) {
                s->data_progress = f.data_progress;
                s->behind = f.behind < s->behind ? f.behind : s->behind;
                progressed = true;
                join_etcd_moved(etcd);
        }
        return learner_describe(&etcd->client, etcd->own, s->cause, progressed, &unused);
}

/* Pauses like join_etcd_pause(), but fails if the kubelet or etcd is in a crash loop. */
static int pause_unless_crashing(struct join_etcd *etcd, struct crash_watch *crashes, struct error *e) {
        int r;

        crashes->remedy = etcd->join->remedy;
        crash_watch_await(crashes, "etcd", true);
        if ((r = crash_watch_check(crashes, e)) == 0)
                return join_etcd_pause(etcd, e);
        /* The probe may know more than etcd's log, such as a blocked port. */
        progress_print("[etcd] %s", etcd->why.message);
        return r;
}

static int fail_removed(const struct join *join, const char *cause, struct error *e) {
        return error_file(
                e, -ECANCELED, NULL,
                "this machine's learner was removed from etcd, either by another joining machine or by an "
                "operator%s%s. %s",
                *cause ? ". It had not caught up: " : "", cause,
                join->remedy
                        ?: "Run `triarch join` to add it again, or `triarch join --undo` to undo the join");
}

/* Polls until `try` returns 0 for this machine's member, which is etcd->own. */
static int until(struct join_etcd *etcd, int (*try)(struct join_etcd *etcd), struct error *e) {
        struct probe_state s = { .at_us = monotonic_us(), .behind = LEARNER_SILENT };
        struct crash_watch crashes = crash_watch_begin(&etcd->join->ctx);
        int r;

        do {
                if (!join_etcd_list(etcd))
                        continue;
                if (!etcd->own)
                        return fail_removed(etcd->join, s.cause, e);
                if ((r = try(etcd)) == 0)
                        return 0;
                if (r != -ECANCELED)
                        r = probe(etcd, &s);
                if (r == -ECANCELED)
                        return fail_removed(etcd->join, s.cause, e);
                if (*s.cause && !s.caught_up)
                        error_set(&etcd->why, EXIT_FAILED, "%s", s.cause);
        } while ((r = pause_unless_crashing(etcd, &crashes, e)) == 0);
        return r;
}

static int has_started(struct join_etcd *etcd) {
        if (*etcd->own->name)
                return 0;
        return error_set(&etcd->why, EXIT_FAILED, "the other members have not seen it start yet");
}

int join_etcd_started(struct join *join, struct error *e) {
        struct join_etcd etcd;
        int r = join_etcd_begin(&etcd, join, "for this machine's etcd to start",
                                join->config->timeouts.control_plane_us, e);

        if (r < 0)
                return r;
        if (join_etcd_is_external(join))
                return 0;
        return until(&etcd, has_started, e);
}

static int responds(struct join_etcd *etcd) {
        if (learner_behind(&etcd->client, etcd->own) != LEARNER_SILENT)
                return 0;
        return error_set(&etcd->why, EXIT_FAILED, "the learner does not respond to clients yet");
}

int join_etcd_responds(struct join *join, struct error *e) {
        struct join_etcd etcd;
        int r = join_etcd_begin(&etcd, join, "for the cluster's data",
                                join->config->timeouts.control_plane_us, e);

        if (r < 0)
                return r;
        return until(&etcd, responds, e);
}

/* Registers this master in an external etcd, instead of adding a member. */
static int register_external(struct join *join, struct error *e) {
        struct join_etcd etcd;
        int r = join_etcd_begin(&etcd, join, "for the external etcd", join->config->timeouts.etcd_call_us, e);

        if (r < 0)
                return r;
        if ((r = join_mark(join->root, JOIN_MEMBER, e)) < 0)
                return r;
        do {
                if ((r = etcd_own_client(join->config, join->root, JOIN_ETCD_CALL_MS, &etcd.files,
                                         &etcd.client, e)) < 0)
                        return r;
                r = masters_enlist(join->config, &etcd.client, &etcd.why);
                if (r > 0)
                        progress_print("[etcd] registered this master in the external etcd at %s",
                                       etcd.client.endpoint);
                if (r >= 0)
                        return 0;
                if (r != -EAGAIN) {
                        *e = etcd.why;
                        return r;
                }
        } while ((r = join_etcd_pause(&etcd, e)) == 0);
        return r;
}

/* Promotes the learner if it responds and is reachable. etcd alone would promote a learner that caught up
 * and then crashed, which makes a single-member cluster lose its quorum. It would also promote an
 * unreachable learner, which can never receive a snapshot. */
static int promote(struct join_etcd *etcd) {
        int r;

        if (etcd->own->learner) {
                if ((r = responds(etcd)) < 0)
                        return r;
                if (!learner_has_peers())
                        return error_set(&etcd->why, EXIT_FAILED,
                                         "the other members have not connected to the learner yet");
                if ((r = learner_promote(&etcd->client, etcd->own, &etcd->why)) < 0)
                        return r;
                progress_print("[etcd] this machine is now a voting member");
        }
        (void)learner_note_delete(&etcd->client, etcd->peer_url,
                                  &etcd->why); /* a voter's note is never read */
        return 0;
}

int join_etcd_promote(struct join *join, struct error *e) {
        struct join_etcd etcd;
        int r;

        if (join_etcd_is_external(join))
                return register_external(join, e);
        r = join_etcd_begin(&etcd, join, "for etcd to promote this machine to a voting member",
                            join->config->timeouts.etcd_call_us, e);
        if (r < 0)
                return r;
        return until(&etcd, promote, e);
}

/* A voting member may not serve yet. etcd first publishes its name through raft, and misses the
 * confirmation if the snapshot that it received already contains the entry. It then retries after 5 s plus
 * two election timeouts. etcd 3.6 compacts its log after a hundred entries, so every joining member
 * receives a snapshot. The port is already open during this time, so only a successful request shows that
 * it serves. */
int join_etcd_serves(struct join *join, struct error *e) {
        struct crash_watch crashes = crash_watch_begin(&join->ctx);
        struct join_etcd etcd;
        int r = join_etcd_begin(&etcd, join, "for this machine's etcd to serve clients",
                                join->config->timeouts.control_plane_us, e);

        if (r < 0 || join_etcd_is_external(join))
                return r;
        etcd.client = etcd_client_with(&etcd.files, etcd.client_url, SERVE_TIMEOUT_MS);
        while (r == 0 && etcd_member_list(&etcd.client, &etcd.members, &etcd.why) < 0) {
                error_set(&etcd.why, EXIT_FAILED,
                          "it is a voting member, but does not respond to clients yet");
                r = pause_unless_crashing(&etcd, &crashes, e);
        }
        return r;
}
