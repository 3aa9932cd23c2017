#include "agent/cli/operate/maintenance_watch.h"
#include "agent/cli/change/follow.h"
#include "agent/cli/change/workflow.h"

enum { PAUSE_MS = 1000 };

/* Returns 1 while a master holds the lock, or while etcd does not say so. */
static int report_holder(struct session *s, struct reporter *r, struct error *e) {
        struct step_progress progress;
        struct lock_record record;
        struct node_state state;
        uint64_t revision;
        enum lock_read read = facts_record(&s->etcd, &record, &revision);

        if (read == LOCK_RECORD_NEWER)
                return error_set(e, EXIT_FAILED, "this version of triarch cannot parse the etcd key %s",
                                 LOCK_KEY);
        if (read == LOCK_RECORD_UNREAD)
                return 1;
        if (record.held)
                return error_set(e, EXIT_FAILED,
                                 "%s is halted because a step failed. Fix the cause there, then run `triarch "
                                 "maintenance end`",
                                 record.node);
        if (*record.node && node_state_load(&s->etcd.client, record.node, &state, e) == 0) {
                node_state_progress(&state, record.node, time(NULL), &progress);
                reporter_progress(r, &progress);
        }
        return *record.node != '\0';
}

int maintenance_status_watch(bool json, struct error *e) {
        CLEANUP(session_done) struct session s = { 0 };
        struct reporter r = { .out = stdout, .json = json };
        int k = change_open(&s, e);

        if (k == 0 && record_desired(&s.record))
                return change_follow(&s, &r, e);
        if (k < 0)
                return k;
        while ((k = report_holder(&s, &r, e)) > 0)
                wait_pause(PAUSE_MS);
        if (k == 0)
                reporter_say(&r, "note", "no node holds the maintenance lock");
        reporter_event(&r, "result", json_pack("{s:b}", "ok", k == 0));
        return k;
}
