/* From a learner of etcd to a voter that serves. */
#include "agent/base/monotonic.h"
#include "agent/clients/etcd_own.h"
#include "agent/join/etcd.h"
#include "agent/join/learner_cause.h"
#include "agent/members/masters.h"
#include <errno.h>

enum { SERVE_TIMEOUT_MS = 1500, LOOK_US = 3000000 };

/* What was last seen of this machine's learner. */
struct sight {
        int64_t at_us;
        uint64_t data_bytes, behind; /* the best so far */
        char cause[LEARNER_CAUSE_SIZE];
        bool starting, well;
};

/* Now and then: a join that goes well is over before the first look. Errors as learner_tell(). */
static int look(struct join_etcd *x, struct sight *s) {
        struct learner_facts f;
        struct error unused;
        bool nearer = false, was_starting = s->starting;

        if (monotonic_us() - s->at_us < LOOK_US && !wait_is_over(&x->waiting))
                return 0;
        learner_probe(x->join->root, x->join->config, &x->client, &x->members, x->own, &f);
        s->at_us = monotonic_us();
        s->well = f.called && f.behind == 0;
        s->starting = f.listens && !f.answers;
        if (!s->starting || was_starting || !*s->cause) /* one that ends again and again starts, too */
                learner_cause(&f, s->cause);
        if (f.called && (f.behind == LEARNER_SILENT ? f.data_bytes > s->data_bytes : f.behind < s->behind)) {
                s->data_bytes = f.data_bytes;
                s->behind = f.behind < s->behind ? f.behind : s->behind;
                nearer = true;
                join_etcd_moved(x);
        }
        return learner_tell(&x->client, x->own, s->cause, nearer, &unused);
}

/* Until `try` says 0 of this machine's member, which is then x->own. */
static int until(struct join_etcd *x, int (*try)(struct join_etcd *x), struct error *e) {
        struct sight s = { .at_us = monotonic_us(), .behind = LEARNER_SILENT };
        int r;

        do {
                if (!join_etcd_list(x))
                        continue;
                if ((r = x->own ? try(x) : -ECANCELED) == 0)
                        return 0;
                if (r == -ECANCELED || look(x, &s) == -ECANCELED)
                        return error_file(e, -ECANCELED, NULL,
                                          "this machine's learner was removed from etcd, by a machine that "
                                          "waited for its place or by a person%s%s; `triarch join` again "
                                          "adds it anew, `triarch join --undo` takes the join back",
                                          *s.cause ? ". It had not caught up: " : "", s.cause);
                if (*s.cause && !s.well)
                        error_set(&x->why, EXIT_FAILED, "%s", s.cause);
        } while ((r = join_etcd_pause(x, e)) == 0);
        return r;
}

static int has_started(struct join_etcd *x) {
        return *x->own->name ? 0 : error_set(&x->why, EXIT_FAILED, "the others have not heard of it yet");
}

int join_etcd_started(struct join *j, struct error *e) {
        struct join_etcd x;
        int r = join_etcd_begin(&x, j, "for this machine's etcd to start",
                                j->config->timeouts.control_plane_us, e);

        return r < 0 || join_etcd_is_external(j) ? r : until(&x, has_started, e);
}

/* In place of a membership, beside an etcd that has the members that it has. */
static int enlist(struct join *j, struct error *e) {
        struct join_etcd x;
        int r = join_etcd_begin(&x, j, "for the external etcd", j->config->timeouts.etcd_call_us, e);

        if (r < 0 || (r = join_mark(j->root, JOIN_MEMBER, e)) < 0)
                return r;
        do {
                if ((r = etcd_own_client(j->config, j->root, JOIN_ETCD_CALL_MS, &x.files, &x.client, e)) < 0)
                        return r;
                r = masters_enlist(j->config, &x.client, &x.why);
                if (r > 0)
                        printf("[etcd] enlisted as a master in the external etcd at %s\n", x.client.endpoint);
                if (r >= 0)
                        return 0;
                if (r != -EAGAIN) {
                        *e = x.why;
                        return r;
                }
        } while ((r = join_etcd_pause(&x, e)) == 0);
        return r;
}

/* etcd would promote a learner that has caught up and then ended, and a cluster of one would lose its quorum.
 * It would also promote one that nobody can call, which can never be sent a snapshot. */
static int promote(struct join_etcd *x) {
        int r;

        if (x->own->learner) {
                if (learner_behind(&x->client, x->own) == LEARNER_SILENT)
                        return error_set(&x->why, EXIT_FAILED, "it does not answer its clients yet");
                if (!learner_is_called())
                        return error_set(&x->why, EXIT_FAILED, "the others have not connected to it yet");
                if ((r = learner_promote(&x->client, x->own, &x->why)) < 0)
                        return r;
                puts("[etcd] this machine is a voting member now");
                fflush(stdout);
        }
        (void)learner_note_delete(&x->client, x->peer_url, &x->why); /* nobody reads a voter's */
        return 0;
}

int join_etcd_promote(struct join *j, struct error *e) {
        struct join_etcd x;
        int r;

        if (join_etcd_is_external(j))
                return enlist(j, e);
        r = join_etcd_begin(&x, j, "for etcd to make this machine a voting member",
                            j->config->timeouts.etcd_call_us, e);
        return r < 0 ? r : until(&x, promote, e);
}

/* A voting member need not serve: etcd first publishes its name through raft, and hears nothing of it when
 * the snapshot that it got holds that already; it tries again after 5 s and two election time-outs. etcd 3.6
 * compacts its log after a hundred entries, so every joining member gets a snapshot. Its port is open
 * meanwhile, so only an answer tells. */
int join_etcd_serves(struct join *j, struct error *e) {
        struct join_etcd x;
        int r = join_etcd_begin(&x, j, "for this machine's etcd to serve",
                                j->config->timeouts.control_plane_us, e);

        if (r < 0 || join_etcd_is_external(j))
                return r;
        x.client = etcd_client_with(&x.files, x.client_url, SERVE_TIMEOUT_MS);
        while (r == 0 && etcd_member_list(&x.client, &x.members, &x.why) < 0) {
                error_set(&x.why, EXIT_FAILED, "it votes, but does not answer its clients yet");
                r = join_etcd_pause(&x, e);
        }
        return r;
}
