#include "agent/base/clients/unit.h"
#include "agent/base/clients/unit_stopped.h"
#include "agent/base/common/node_findings.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/automation.h"
#include "agent/base/config/context.h"
#include "agent/lifecycle/node/host_change.h"
#include "agent/lifecycle/node/sync_priv.h"
#include <errno.h>

/* A run that waits for its signal reads the ConfigMap again every RELOAD_S. It ends after WAIT_S, so that an
 * upgraded triarch takes over. */
enum { RELOAD_S = 60, WAIT_S = 3600, REPORT_MS = 30000, UNIT_S = 30 };

enum { FINISHED, WAITING };

static int report_blocked(struct sync *s, int r, struct error *e) {
        struct error unused;
        char why[NODE_WHY];

        (void)sync_report(s, SYNC_BLOCKED, sync_why(e, why), &unused);
        return r;
}

/* Each signal is followed only once, so a change that failed is not repeated by itself. */
static bool is_signaled(const struct sync *s) {
        return !strcmp(s->node.signal_spec, s->desired.spec.id) &&
               !(sync_has_failed(s) && s->node.signal_attempt == s->journal.failure.attempt);
}

static int report_result(struct sync *s, struct error *e) {
        if (sync_has_failed(s))
                return sync_report(s, SYNC_FAILED, s->journal.failure.why, e);
        return sync_report(s, SYNC_DONE, s->journal.kept, e);
}

/* Tells the masters about an error that ends the run, which would otherwise leave "applying" or an old
 * "synced" on the Node. A rollback that cannot finish halts the rollout. */
static int report_error(struct sync *s, int r, struct error *e) {
        struct sync_journal *j = &s->journal;
        struct error unused;

        if (r == -EAGAIN)
                return r;
        if (sync_connect(s, &unused) < 0 || sync_read_node(s, &unused) < 0)
                return r;
        if (s->node.role != NODE_WORKER)
                return r;
        if (!j->undo.spec.config)
                return report_blocked(s, r, e);
        memcpy(s->desired.spec.id, j->undo.spec.id, NODE_SPEC_ID);
        if (!sync_has_failed(s))
                sync_note_failure(j, j->undo.spec.id, 0, "the change did not complete");
        j->failure.attempt = s->node.signal_attempt;
        sync_note_incomplete(j, e);
        (void)report_result(s, &unused);
        return r;
}

/* Records a spec that needs no change. A kubelet also reports its version if it exits a moment later. */
static int confirm(struct sync *s, const struct sync_plan *p, struct error *e) {
        int r;

        if (p->upgraded) {
                if ((r = sync_verify(s, time(NULL), e)) < 0)
                        return report_error(s, r, e);
        }
        if ((r = sync_commit(s, p, e)) < 0)
                return report_error(s, r, e);
        return report_result(s, e);
}

static int apply(struct sync *s, struct sync_plan *p, struct error *e) {
        int r;

        if ((r = sync_apply(s, p, e)) < 0)
                return report_error(s, r, e);
        if ((r = sync_connect(s, e)) < 0)
                return r;
        kube_limits(s->kube, 0, REPORT_MS);
        if ((r = report_result(s, e)) < 0)
                return r;
        if (sync_has_failed(s))
                return error_set(e, EXIT_FAILED, "the change was rolled back: %s", s->journal.failure.why);
        return FINISHED;
}

static const char *find_stopped_unit(const struct sync *s, const struct sync_plan *p) {
        CLEANUP(sync_config_done) struct sync_config goal;

        sync_config_make(s, &s->desired.spec, &goal);
        if (unit_is_stopped_or_failed(UNIT_KUBELET))
                return UNIT_KUBELET;
        return host_change_stopped_unit(&goal.c, p->changes & NODE_CHANGE_TIME && goal.c.time_servers.n > 0);
}

static int check_units(const struct sync *s, const struct sync_plan *p, struct error *e) {
        const char *unit = is_offline_root(s->root) ? NULL : find_stopped_unit(s, p);

        if (unit)
                return error_set(e, EXIT_FAILED, "%s is stopped. The update continues when you start it",
                                 unit);
        return 0;
}

/* Continues when all that the change needs is on this machine. */
static int advance_prepared(struct sync *s, struct sync_plan *p, struct error *e) {
        int r;

        if (!p->changes)
                return confirm(s, p, e);
        /* A failure stays on the Node until the masters signal a retry. */
        if (sync_has_failed(s) && !is_signaled(s)) {
                r = report_result(s, e);
                return r < 0 ? r : WAITING;
        }
        if ((r = check_units(s, p, e)) < 0)
                return report_blocked(s, r, e);
        if (is_signaled(s))
                return apply(s, p, e);
        r = sync_report(s, SYNC_PREPARED, NULL, e);
        return r < 0 ? r : WAITING;
}

static bool needs_work(const struct sync *s, const struct sync_plan *p) {
        return p->changes || p->upgraded || !json_equal(s->journal.applied.images, s->desired.spec.images);
}

/* Handles a spec that this worker does not have yet. */
static int advance(struct sync *s, enum sync_mode mode, struct error *e) {
        CLEANUP(sync_plan_done) struct sync_plan p = { 0 };
        int r, state;

        if ((r = sync_assume(s, e)) < 0 || (r = sync_plan_make(s, &p, e)) < 0)
                return report_blocked(s, r, e);
        if (mode == SYNC_REPORT || s->desired.paused)
                state = needs_work(s, &p) ? SYNC_IDLE : SYNC_PREPARED;
        else if ((state = sync_prepare(s, &p, e)) < 0)
                return report_blocked(s, state, e);
        if (state == SYNC_PREPARED)
                return advance_prepared(s, &p, e);
        if ((r = sync_report(s, (enum sync_state)state, NULL, e)) < 0)
                return r;
        return state == SYNC_IDLE ? FINISHED : WAITING;
}

static int run_once(struct sync *s, enum sync_mode mode, struct error *e) {
        int r;

        if ((r = sync_read_node(s, e)) < 0)
                return r;
        if (s->node.role != NODE_WORKER)
                return error_set(e, EXIT_FAILED, "node %s is a master. Run the command on a worker", s->name);
        if ((r = sync_read_desired(s, e)) == -EAGAIN)
                return r;
        if (r < 0)
                return report_blocked(s, r, e);
        if (!s->desired.spec.config)
                return sync_report(s, SYNC_IDLE, NULL, e);
        if (sync_has_failed(s) && s->node.report.state == SYNC_APPLYING &&
            s->node.report.attempt == s->journal.failure.attempt)
                return report_result(s, e); /* the run that failed could not report it */
        if (mode != SYNC_REPORT && !is_offline_root(s->root) &&
            !(mode == SYNC_WAIT && sync_may_skip_images(s)))
                sync_images(s);
        if (!strcmp(s->journal.applied.id, s->desired.spec.id) &&
            (config_changes_runtime(s->journal.applied.config,
                                    s->desired.spec.config) || /* an older release ignored it */
             sync_ca_is_due(s) ||
             s->journal.unverified & NODE_CHANGE_CA))
                *s->journal.applied.id = '\0'; /* its files no longer match the spec */
        if (strcmp(s->journal.applied.id, s->desired.spec.id) != 0)
                return advance(s, mode, e);
        sync_clean_up(s); /* after a rollout that the masters rolled back */
        if (mode != SYNC_REPORT && !s->desired.paused)
                sync_refresh_time(s);
        return sync_report(s, SYNC_DONE, s->journal.kept, e);
}

/* Returns when the signal has come or another kubelet is installed, or after RELOAD_S. */
static void await_signal(struct sync *s) {
        struct waiting w = wait_begin(RELOAD_S * UINT64_C(1000000), (unsigned)s->desired.poll_s * 1000);
        char before[KUBELET_VERSION], now[KUBELET_VERSION];
        struct error unused;

        if (s->node.report.state == SYNC_PACKAGE) {
                /* `kubelet --version` is too expensive for every second. */
                w.pause_ms *= 3;
                package_installed(before);
                while (wait_more(&w) && !strcmp(package_installed(now), before))
                        ;
                return;
        }
        while (wait_more(&w) && (sync_read_node(s, &unused) < 0 || !is_signaled(s)))
                ;
}

static int finish_interrupted(struct sync *s, struct error *e) {
        CLEANUP(closep) int lock = -1;
        int r = phase_lock(s->root, &lock, e);

        progress_print("[sync] the previous change was interrupted");
        if (r < 0)
                return r;
        return sync_roll_back(s, e);
}

int node_sync(const char *root, enum sync_mode mode, struct error *e) {
        struct waiting limit = wait_begin(WAIT_S * UINT64_C(1000000), 0);
        CLEANUP(sync_done) struct sync s;
        int r;

        r = sync_open(root, &s, e);
        /* Before the connection, because the interrupted change may have broken it. */
        if (r >= 0 && s.journal.undo.spec.config)
                r = finish_interrupted(&s, e);
        if (r < 0) {
                if (r == -EBUSY || mode == SYNC_REPORT || !*s.name)
                        return r;
                return report_error(&s, r, e);
        }
        if ((r = sync_connect(&s, e)) < 0)
                return r;
        r = run_once(&s, mode, e);
        /* API servers restart during a rollout, so a run that is waiting outlasts a failed request. */
        while (r == WAITING && mode == SYNC_WAIT && s.desired.poll_s && !wait_is_over(&limit)) {
                await_signal(&s);
                kube_limits(s.kube, 0, REPORT_MS);
                r = run_once(&s, mode, e);
        }
        return r < 0 ? r : 0;
}

/* ---- the timer ---- */

static int withdraw_report(struct sync *s, struct error *e) {
        CLEANUP(jread_decref) json_t *patch = node_report_patch(NULL), *findings = node_findings_patch(NULL);
        const struct kube_ref node = { "v1", "Node", NULL, s->name };
        int r;

        if ((r = sync_connect(s, e)) < 0 ||
            (r = kube_patch(s->kube, &node, KUBE_PATCH_MERGE, patch, NULL, e)) < 0)
                return r;
        return kube_patch(s->kube, &node, KUBE_PATCH_MERGE, findings, NULL, e);
}

static int report_and_enable(struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        bool changed;
        int r = node_sync("", SYNC_REPORT, e);

        if (r < 0 && r != -EBUSY)
                return r;
        if ((r = unit_bus_open(&b, e)) < 0 || (r = unit_enable(b, UNIT_NODE_SYNC_TIMER, &changed, e)) < 0)
                return r;
        return unit_start(b, UNIT_NODE_SYNC_TIMER, UNIT_S, e);
}

/* Every rollout would wait for a worker that has a report and no timer. */
int node_sync_enable(struct error *e) {
        CLEANUP(sync_done) struct sync s = { .lock = -1 };
        int r = report_and_enable(e);
        struct error unused;

        if (r >= 0)
                return r;
        if (sync_open("", &s, &unused) == 0)
                (void)withdraw_report(&s, &unused);
        return r;
}

/* A change that the stop interrupts is rolled back. */
int node_sync_disable(struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        CLEANUP(sync_done) struct sync s = { .lock = -1 };
        bool changed;
        int r;

        if ((r = unit_bus_open(&b, e)) < 0 || (r = unit_disable(b, UNIT_NODE_SYNC_TIMER, &changed, e)) < 0 ||
            (r = unit_stop(b, UNIT_NODE_SYNC_TIMER, UNIT_S, e)) < 0 ||
            (r = unit_stop(b, UNIT_NODE_SYNC, UNIT_S, e)) < 0 || (r = sync_open("", &s, e)) < 0)
                return r;
        if (s.journal.undo.spec.config) {
                if ((r = finish_interrupted(&s, e)) < 0)
                        return r;
        }
        (void)unlink(NODE_FINDINGS_FILE); /* the checks have stopped on purpose */
        (void)unlink(SYNC_FAILOVER);
        return withdraw_report(&s, e);
}
