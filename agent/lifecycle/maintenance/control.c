#include "agent/lifecycle/maintenance/control.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/drain/sequence.h"
#include "agent/lifecycle/maintenance/detour.h"
#include "agent/lifecycle/maintenance/runner.h"
#include "agent/lifecycle/maintenance/state.h"
#include <errno.h>

enum { START_S = 10, LOCK_PAUSE_MS = 500, LOCK_MS = 30000 };

int maintenance_start_service(struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *bus = NULL;
        int r = unit_bus_open(&bus, e);

        return r < 0 ? r : unit_start(bus, UNIT_UPKEEP, START_S, e);
}

int maintenance_pause(const struct config *c, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        CLEANUP(freep) char *text = facts_paused_text(c);
        struct facts_etcd x;
        int r;

        if ((r = detour_open(&x, c, e)) < 0 || (r = etcd_get(&x.client, FACTS_PAUSED_KEY, &v, e)) < 0)
                return r;
        if (!text)
                return error_memory(e);
        /* A shutdown's pause is replaced, because it would end when the cluster resumes. */
        if (v.data && strcmp(v.data, FACTS_PAUSED_BY_SHUTDOWN) != 0)
                return 0;
        r = etcd_put_if(&x.client, FACTS_PAUSED_KEY, v.revision, text, strlen(text), e);
        return r < 0 ? r : 0;
}

int maintenance_resume(const struct config *c, struct error *e) {
        struct facts_etcd x;
        int r = detour_open(&x, c, e);

        return r < 0 ? r : etcd_delete(&x.client, FACTS_PAUSED_KEY, e);
}

int maintenance_end_other(const struct config *config, const struct lock_step_type *rollout, const char *node,
                          struct error *e) {
        char text[LOCK_RECORD_MAX];
        struct facts_etcd etcd;
        struct lock_journal own;
        struct lock_record record;
        uint64_t revision;
        int r, n;

        if ((r = state_journal_load(rollout, &own, e)) < 0 || (r = detour_open(&etcd, config, e)) < 0)
                return r;
        if (facts_record(&etcd, &record, &revision) != LOCK_RECORD_READ)
                return error_set(e, EXIT_FAILED, "failed to read the maintenance lock from etcd");
        if (lock_record_clear(&record, node, own.seen) < 0)
                return error_set(e, EXIT_FAILED, "%s does not hold the maintenance lock", node);
        if ((n = lock_record_render(&record, text, sizeof text)) < 0)
                return error_memory(e);
        if ((r = etcd_put_if(&etcd.client, LOCK_KEY, revision, text, (size_t)n, e)) == 0)
                return error_set(e, EXIT_FAILED,
                                 "the maintenance lock has just changed, so it was not released. Run "
                                 "`triarch maintenance status` to see its state");
        /* Its applications may be ready on other nodes. If this fails, the record expires. */
        if (r > 0)
                (void)sequence_return(&etcd.client, node, 0, e);
        return r < 0 ? r : 0;
}

int maintenance_end_own(const struct config *config, const struct lock_step_type *rollout,
                        struct work_status *ret, struct error *e) {
        CLEANUP(runner_done) struct runner r = { .lock = -1, .config = config, .rollout_steps = rollout };
        const struct lock_journal *j = &r.lock_state.journal;
        struct waiting w = wait_begin(LOCK_MS * UINT64_C(1000), LOCK_PAUSE_MS);
        struct state_note note;
        int k;

        if ((k = runner_init(&r, e)) < 0)
                return k;
        do
                k = runner_lock(&r, e);
        while (k == -EBUSY && wait_more(&w));
        if (k < 0)
                return k;
        /* Only now: the holder of the file lock may have written the note while we waited. */
        if ((k = state_note_load(&note, e)) < 0)
                return k;
        if (!lock_in_step(j))
                return MAINTENANCE_NOT_BEGUN;
        if (note.id != j->id)
                note = (struct state_note){ .id = j->id };
        note.ended = true;
        if ((k = state_note_store(&note, e)) < 0)
                return k;
        *ret = (struct work_status){ .state = WORK_OVER };
        if (j->phase == LOCK_BEGUN && work_is_step(j->due.step))
                *ret = work_read(j);
        return MAINTENANCE_ENDED;
}
