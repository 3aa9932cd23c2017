#include "agent/maintenance/defrag.h"
#include "agent/base/jread.h"
#include "agent/base/rootpath.h"
#include "agent/clients/etcd_maintenance.h"
#include "agent/maintenance/state.h"
#include "agent/snapshot/data_lock.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/file.h>
#include <sys/statvfs.h>
#include <time.h>

#define TRY_FILE "defragment.json"
#define SPARE    (UINT64_C(128) << 20) /* for etcd's log, which goes on meanwhile */

enum { WORK_MS = 600000, HOUR_S = 3600, DAY_S = 86400 };
/* A member that live data fills is blocked for a twentieth of the time at most. */
enum { REST_S = 15, REST_TIMES = 20 };

/* ---- the last try ---- */

static int64_t count_of(const json_t *o, const char *key, int64_t most) {
        int64_t v = json_integer_value(json_object_get(o, key));

        return v < 0 || v > most ? 0 : v;
}

struct space_try space_last(void) {
        CLEANUP(jread_decref) json_t *o = upkeep_json_load("", TRY_FILE);
        struct space_try t = { .turn = strtoull(json_text(o, "turn"), NULL, 16),
                               .at_s = count_of(o, "at", INT64_MAX),
                               .room = json_is_true(json_object_get(o, "room")),
                               .took_s = count_of(o, "took", DAY_S),
                               .revision = (uint64_t)count_of(o, "revision", INT64_MAX) };

        snprintf(t.problem, sizeof t.problem, "%s", json_text(o, "problem"));
        return t;
}

static int store(const struct space_try *t) {
        CLEANUP(jread_decref) json_t *o = NULL;

        o = json_pack("{s:o, s:I, s:I, s:I, s:b, s:s}", "turn", json_sprintf("%016" PRIx64, t->turn), "at",
                      (json_int_t)t->at_s, "took", (json_int_t)t->took_s, "revision", (json_int_t)t->revision,
                      "room", t->room, "problem", t->problem);
        return upkeep_json_store("", TRY_FILE, o);
}

/* ---- when ---- */

/* A try in the future was made by another clock, and holds nothing back. */
static bool within(const struct space_try *t, int64_t now_s, int64_t span_s) {
        return t->at_s && now_s >= t->at_s && now_s - t->at_s < span_s;
}

bool space_is_due(const struct etcd_space *s, const struct space_try *last, int64_t now_s) {
        return etcd_space_is_wasted(s) && (*last->problem || !within(last, now_s, DAY_S));
}

/* The size in use cannot tell: etcd counts it anew only as it writes. But under the alarm each new revision
 * is a deletion. */
bool space_in_vain(const struct space_try *last, uint64_t revision, int64_t now_s) {
        bool same = revision == last->revision && !*last->problem;

        return last->turn == 0 && !last->room &&
               within(last, now_s, same ? HOUR_S : REST_S + REST_TIMES * last->took_s);
}

struct turn_due space_step(int64_t now_s) {
        struct turn_due due = { .step = TURN_STEP_DEFRAGMENT, .change = "defragmentation" };
        struct tm tm;

        if (gmtime_r(&(time_t){ now_s }, &tm))
                strftime(due.change, sizeof due.change, "defragmentation of %Y-%m-%d", &tm);
        return due;
}

/* After a failure, too, the turn stays until the member is there again. */
enum turn_effect space_effect(const struct turn_journal *j, const struct look *l) {
        struct space_try last = space_last();

        if (last.turn != j->id)
                return TURN_NOT_DONE;
        return *last.problem && l->well ? TURN_FAILED : TURN_DONE;
}

bool space_no_disk(const struct config *c, const struct look *l, struct error *e) {
        const struct look_master *self = look_self(l);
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
        error_set(e, EXIT_FAILED, "%s has %" PRIu64 " MiB left, and needs %" PRIu64, c->etcd_data_dir,
                  left >> 20, need >> 20);
        return left < need;
}

/* ---- snapshots ---- */

bool space_snapshot_runs(const struct upkeep_etcd *x) {
        struct etcd_client client = x->client;

        client.timeout_ms = LOOK_MS;
        return etcd_sends_snapshot(&client);
}

/* etcdctl takes no lock, so etcd's metrics are read once more. */
static int refuse_snapshot(int lock, const struct upkeep_etcd *x, struct error *e) {
        if (lock != -EWOULDBLOCK && !space_snapshot_runs(x))
                return 0;
        return error_set(
                e, EXIT_FAILED,
                "a snapshot of this etcd member has just started; the defragmentation waits for its end");
}

/* ---- how ---- */

/* Rather a whole master than a witness, and rather one that will not have to hand it on again. */
static unsigned fitness(const struct look_master *m) {
        if (m->self || !m->votes || !m->in_step)
                return 0;
        return 1U + 2U * !m->witness + (etcd_space_has_room(&m->space) && !etcd_space_is_wasted(&m->space));
}

static int stop_leading(const struct etcd_client *own, const struct look *l, struct error *e) {
        const struct look_master *best = &l->v[0];
        struct etcd_status now;
        int r = etcd_status(own, &now, e);

        if (r < 0 || now.leader != now.id)
                return r;
        for (size_t i = 1; i < l->n; i++)
                if (fitness(&l->v[i]) > fitness(best))
                        best = &l->v[i];
        return fitness(best) ? etcd_move_leader(own, best->id, e) : 0;
}

/* Noted before it begins: etcd goes on when this process is killed. */
static int begin(const struct space_try *t, uint64_t until_us, struct error *e) {
        struct space_try before = space_last();
        int r = store(t);

        if (r < 0)
                return error_errno(e, r, UPKEEP_DIR "/" TRY_FILE, "cannot be written");
        if (upkeep_now_us() < until_us)
                return 0;
        (void)store(&before);
        return error_set(e, EXIT_FAILED, "it took too long to begin; the others are asked again");
}

enum turn_result space_defragment(const struct config *c, const struct upkeep_etcd *x, const struct look *l,
                                  uint64_t turn, uint64_t until_us, struct error *e) {
        CLEANUP(closep) int lock = etcd_data_lock("", c, LOCK_EX | LOCK_NB);
        struct space_try t = { .turn = turn, .at_s = time(NULL) };
        struct etcd_client patient = x->client;
        struct etcd_space after;
        uint64_t began_us;
        int r;

        patient.timeout_ms = WORK_MS;
        /* The API servers compact by themselves, but they agree on it by a put. */
        if ((turn == 0 && etcd_compact(&patient, x->at, e) < 0) || stop_leading(&x->client, l, e) < 0 ||
            refuse_snapshot(lock, x, e) < 0 || begin(&t, until_us, e) < 0)
                return TURN_FAILS;
        began_us = upkeep_now_us();
        if ((r = etcd_defragment(&patient, e)) < 0)
                snprintf(t.problem, sizeof t.problem, "%.255s", e->message);
        t.took_s = (int64_t)((upkeep_now_us() - began_us) / 1000000);
        t.at_s = time(NULL);
        t.revision = x->at;
        t.room = r == 0 && etcd_space_ask(&x->client, &after, e) == 0 && etcd_space_has_room(&after);
        (void)store(&t);
        return r < 0 ? TURN_UNSURE : TURN_WENT;
}
