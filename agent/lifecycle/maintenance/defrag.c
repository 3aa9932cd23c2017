#include "agent/lifecycle/maintenance/defrag.h"
#include "agent/base/clients/etcd_maintenance.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/maintenance/delay.h"
#include "agent/lifecycle/maintenance/handover.h"
#include "agent/lifecycle/maintenance/state.h"
#include "agent/lifecycle/snapshot/data_lock.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/file.h>
#include <sys/statvfs.h>
#include <time.h>

#define ATTEMPT_FILE "defragment.json"
constexpr uint64_t SPARE = UINT64_C(128) << 20; /* for etcd's WAL, which keeps growing meanwhile */
constexpr uint64_t BRIEF = UINT64_C(32) << 20;  /* etcd copies this much in about a second */

enum { WORK_MS = 600000, HOUR_S = 3600, DAY_S = 86400 };
/* A member that is full of live data is blocked for at most a twentieth of the time. */
enum { REST_S = 15, REST_TIMES = 20 };

/* ---- the last attempt ---- */

static int64_t count_of(const json_t *o, const char *key, int64_t most) {
        int64_t v = json_int(o, key);

        return v < 0 || v > most ? 0 : v;
}

struct defrag_attempt defrag_last(void) {
        CLEANUP(jread_decref) json_t *o = state_file_load("", ATTEMPT_FILE);
        struct defrag_attempt a = { .lock_id = strtoull(json_text(o, "turn"), NULL, 16),
                                    .at_s = count_of(o, "at", INT64_MAX),
                                    .room = json_flag(o, "room"),
                                    .took_s = count_of(o, "took", DAY_S),
                                    .revision = (uint64_t)count_of(o, "revision", INT64_MAX) };

        snprintf(a.problem, sizeof a.problem, "%s", json_text(o, "problem"));
        return a;
}

static int store(const struct defrag_attempt *a) {
        CLEANUP(jread_decref) json_t *o = NULL;

        o = json_pack("{s:o, s:I, s:I, s:I, s:b, s:s}", "turn", json_id(a->lock_id), "at",
                      (json_int_t)a->at_s, "took", (json_int_t)a->took_s, "revision", (json_int_t)a->revision,
                      "room", a->room, "problem", a->problem);
        return state_file_store("", ATTEMPT_FILE, o);
}

/* ---- scheduling ---- */

/* An attempt dated in the future was recorded by a different clock, and delays nothing. */
static bool within(const struct defrag_attempt *a, int64_t now_s, int64_t span_s) {
        return a->at_s && now_s >= a->at_s && now_s - a->at_s < span_s;
}

bool defrag_is_due(const struct etcd_space *s, const struct defrag_attempt *last, int64_t now_s) {
        return etcd_space_is_wasted(s) && (*last->problem || !within(last, now_s, DAY_S));
}

/* The size in use is no help here, because etcd updates it only on writes. During the alarm, however, each
 * new revision is a deletion. */
bool defrag_was_ineffective(const struct defrag_attempt *last, uint64_t revision, int64_t now_s) {
        bool same = revision == last->revision && !*last->problem;

        return last->lock_id == 0 && !last->room &&
               within(last, now_s, same ? HOUR_S : REST_S + REST_TIMES * last->took_s);
}

struct lock_due defrag_step(int64_t now_s) {
        struct lock_due due = { .step = LOCK_STEP_DEFRAGMENT, .change = "defragmentation" };
        struct tm tm;

        if (gmtime_r(&(time_t){ now_s }, &tm))
                strftime(due.change, sizeof due.change, "defragmentation of %Y-%m-%d", &tm);
        return due;
}

/* Even after a failure, the lock is kept until the member is healthy again. */
enum lock_effect defrag_effect(const struct lock_journal *j, const struct cluster_probe *p) {
        struct defrag_attempt last = defrag_last();

        if (last.lock_id != j->id)
                return LOCK_NOT_DONE;
        return *last.problem && p->healthy ? LOCK_FAILED : LOCK_DONE;
}

bool defrag_needs_disk(const struct config *c, const struct cluster_probe *p, struct error *e) {
        const struct master_probe *self = probe_self(p);
        uint64_t need, left;
        struct statvfs v;

        if (!self || !self->space.size)
                return false;
        if (statvfs(c->etcd_data_dir, &v) < 0) {
                error_set(e, EXIT_FAILED, "%s: %s", c->etcd_data_dir, strerror(errno));
                return true;
        }
        need = self->space.in_use + self->space.in_use / 8 + SPARE;
        left = (uint64_t)v.f_bfree * v.f_frsize;
        error_set(e, EXIT_FAILED, "%s has %" PRIu64 " MiB free, and %" PRIu64 " MiB are needed",
                  c->etcd_data_dir, left >> 20, need >> 20);
        return left < need;
}

/* ---- snapshots ---- */

bool defrag_snapshot_runs(const struct facts_etcd *x) {
        struct etcd_client client = x->client;

        client.timeout_ms = PROBE_TIMEOUT_MS;
        return etcd_sends_snapshot(&client);
}

/* Fails if a snapshot is in progress. etcdctl takes no lock, so etcd's metrics are checked again. */
static int refuse_snapshot(int lock, const struct facts_etcd *x, struct error *e) {
        if (lock != -EWOULDBLOCK && !defrag_snapshot_runs(x))
                return 0;
        return error_set(e, EXIT_FAILED,
                         "a snapshot of this etcd member has just started; the defragmentation waits until "
                         "it finishes");
}

/* ---- running a defragmentation ---- */

/* Even a slow leader is better than a blocked one. */
static int transfer_leadership(const struct config *c, const struct etcd_client *own,
                               const struct cluster_probe *p, struct error *e) {
        const struct handover_master *to;
        struct handover_masters all;
        struct etcd_status now;
        int r = etcd_status(own, &now, e);

        if (r < 0 || now.leader != now.id)
                return r;
        handover_assess(c, p, now.id, &all);
        to = handover_successor(&all, HANDOVER_SLOW);
        return to ? etcd_move_leader(own, to->probe.id, e) : 0;
}

/* A transfer can fail the requests in flight, whereas a brief defragmentation only delays them. During the
 * alarm, writes fail anyway. */
static bool needs_transfer(const struct cluster_probe *p, uint64_t lock_id) {
        const struct master_probe *self = probe_self(p);

        return lock_id == 0 || !self || !self->space.in_use || self->space.in_use > BRIEF;
}

/* Records the attempt before it begins, because etcd continues even if this process is killed. */
static int begin(const struct defrag_attempt *a, uint64_t until_us, struct error *e) {
        struct defrag_attempt before = defrag_last();
        int r = store(a);

        if (r < 0)
                return error_errno(e, r, UPKEEP_DIR "/" ATTEMPT_FILE, "failed to write");
        if (facts_now_us() < until_us)
                return 0;
        (void)store(&before);
        return error_set(
                e, EXIT_FAILED,
                "the health probe expired before the defragmentation could start; probing the masters again");
}

enum lock_result defrag_run(const struct config *c, const struct facts_etcd *x, const struct cluster_probe *p,
                            uint64_t lock_id, uint64_t until_us, struct error *e) {
        CLEANUP(closep) int lock = snapshot_data_lock("", c, LOCK_EX | LOCK_NB);
        struct defrag_attempt a = { .lock_id = lock_id, .at_s = time(NULL) };
        struct etcd_client patient = x->client;
        struct etcd_space after;
        uint64_t began_us;
        int r;

        patient.timeout_ms = WORK_MS;
        /* The API servers normally compact etcd, but they coordinate that with a write, which the alarm
         * blocks. */
        if (lock_id == 0 && etcd_compact(&patient, x->at, e) < 0)
                return LOCK_ERROR;
        if (needs_transfer(p, lock_id) && transfer_leadership(c, &x->client, p, e) < 0)
                return LOCK_ERROR;
        /* Those two can take long, so the checks for a snapshot and for the deadline come after them. */
        if (refuse_snapshot(lock, x, e) < 0 || begin(&a, until_us, e) < 0)
                return LOCK_ERROR;
        began_us = facts_now_us();
        if ((r = etcd_defragment(&patient, e)) < 0)
                snprintf(a.problem, sizeof a.problem, "%.255s", e->message);
        a.took_s = (int64_t)((facts_now_us() - began_us) / 1000000);
        a.at_s = time(NULL);
        a.revision = x->at;
        if (r == 0 && etcd_space_ask(&x->client, &after, e) == 0)
                a.room = etcd_space_has_room(&after);
        (void)store(&a);
        return r < 0 ? LOCK_IN_DOUBT : LOCK_OK;
}
