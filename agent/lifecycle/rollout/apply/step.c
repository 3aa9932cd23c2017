/* Performing a step and rolling it back. step_verify.c verifies the result. */
#include "agent/base/clients/unit.h"
#include "agent/base/common/disk_reserve.h"
#include "agent/diagnostics/logs/keep.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/maintenance/restart.h"
#include "agent/lifecycle/node/host_change.h"
#include "agent/lifecycle/rollout/apply/pod_restart.h"
#include "agent/lifecycle/rollout/apply/readiness.h"
#include "agent/lifecycle/rollout/apply/step_priv.h"
#include "agent/lifecycle/rollout/core/credentials.h"
#include "agent/lifecycle/rollout/core/feature.h"
#include "agent/lifecycle/rollout/core/host.h"
#include "agent/lifecycle/rollout/core/rollout_bundle.h"
#include "agent/machine/host/checkpoint.h"
#include "agent/machine/host/parts.h"
#include "agent/setup/pods/control.h"
#include "agent/state/generation/progress.h"
#include <assert.h>
#include <errno.h>

#define STEP_FILE "new-step.json"

enum { RESTART_S = 90 };

/* The words are stored in the journal, and never change. */
const struct lock_step_type step_types[] = {
        [PLAN_HOST] = { "new-host", LOCK_STOPS_CONTROLLERS, false }, /* chronyd or the container runtime */
        [PLAN_CREDENTIALS] = { "new-credentials", LOCK_STOPS_NOTHING, false },
        [PLAN_ETCD] = { "new-etcd", LOCK_STOPS_ETCD, false },
        [PLAN_APISERVER] = { "new-apiserver", LOCK_STOPS_APISERVER, false },
        [PLAN_CONTROLLER_MANAGER] = { "new-controller-manager", LOCK_STOPS_CONTROLLERS, false },
        [PLAN_SCHEDULER] = { "new-scheduler", LOCK_STOPS_CONTROLLERS, false },
        [PLAN_KUBELET] = { "new-kubelet", LOCK_STOPS_MACHINE,
                           false }, /* a new minor version may restart all pods */
        /* This master has no VIP vote while its agent restarts. */
        [PLAN_AGENT] = { "new-agent", LOCK_STOPS_MACHINE, .may_remove_vip = true },
        [PLAN_PARTS] = { 0 },
};

/* ---- the state file ---- */

static const char *const settle_words[] = { [LOCK_SETTLE_FULL] = "full",
                                            [LOCK_SETTLE_HALF] = "half",
                                            [LOCK_SETTLE_BRIEF] = "brief" };

/* Reads the fields that older releases do not write. */
static void read_pace(const json_t *o, struct step *s) {
        for (enum plan_part p = 0; p < PLAN_PARTS; p++)
                if (names_have(json_object_get(o, "parts"), plan_part_name(p)))
                        s->parts |= PACE_PART(p);
        for (enum lock_settle k = 0; k < ARRAY_SIZE(settle_words); k++)
                if (!strcmp(json_text(o, "settle"), settle_words[k]))
                        s->settle = k;
        s->observed = json_flag(o, "observed");
        s->healthy_us = json_int(o, "healthyUs");
}

void step_load(struct step *ret) {
        CLEANUP(jread_decref) json_t *o = state_file_load("", STEP_FILE);
        json_int_t lock_id, id, round, settle, began, unit;
        int new, done, rolled_back;
        const char *why;

        *ret = (struct step){ 0 };
        if (json_unpack(o, "{s:I, s:I, s:I, s:I, s:b, s:I, s:b, s:b, s:I, s:s}", "turn", &lock_id, "id", &id,
                        "round", &round, "settleUs", &settle, "new", &new, "beganUs", &began, "done", &done,
                        "takenBack", &rolled_back, "unitUs", &unit, "why", &why) < 0)
                return;
        *ret = (struct step){ .lock_id = (uint64_t)lock_id,
                              .id = id,
                              .round = round,
                              .settle_us = settle,
                              .way = new ? PLAN_NEW : PLAN_OLD,
                              .began_us = began,
                              .done = done,
                              .rolled_back = rolled_back,
                              .unit_us = unit,
                              .all_upgraded = json_flag(o, "risen") };
        ret->baseline = (unsigned)json_int(o, "baseline");
        ret->failures = (int)json_int(o, "failures");
        snprintf(ret->why, sizeof ret->why, "%s", why);
        read_pace(o, ret);
}

static json_t *names_of(unsigned parts) {
        json_t *names = json_array();

        for (enum plan_part p = 0; p < PLAN_PARTS; p++)
                if (parts & PACE_PART(p))
                        json_array_append_new(names, json_string(plan_part_name(p)));
        return names;
}

int step_store(const struct step *s, struct error *e) {
        CLEANUP(jread_decref)
        json_t *o = json_pack(
                "{s:I, s:I, s:I, s:I, s:b, s:I, s:b, s:b, s:I, s:i, s:b, s:i, s:o, s:o, s:s, s:b, s:I}",
                "turn", (json_int_t)s->lock_id, "id", (json_int_t)s->id, "round", (json_int_t)s->round,
                "settleUs", (json_int_t)s->settle_us, "new", s->way == PLAN_NEW, "beganUs",
                (json_int_t)s->began_us, "done", s->done, "takenBack", s->rolled_back, "unitUs",
                (json_int_t)s->unit_us, "failures", s->failures, "risen", s->all_upgraded, "baseline",
                (int)s->baseline, "why", finding_string(s->why), "parts", names_of(s->parts), "settle",
                settle_words[s->settle], "observed", s->observed, "healthyUs", (json_int_t)s->healthy_us);
        int r;

        disk_reserve_draw("");
        r = state_file_store("", STEP_FILE, o);
        return r < 0 ? error_errno(e, r, UPKEEP_DIR "/" STEP_FILE, "failed to write") : 0;
}

/* ---- performing the step ---- */

int step_read_unit(struct unit_bus *b, const char *unit, struct step *s, struct error *e) {
        uint64_t since_us;
        unsigned failures;
        int r;

        if ((r = unit_active_since(b, unit, &since_us, e)) < 0 ||
            (r = unit_failures(b, unit, &failures, e)) < 0)
                return r;
        s->unit_us = (int64_t)since_us;
        s->failures = (int)failures;
        return 0;
}

/* Hides the manifests if `hidden` is the configuration of their master, and not if it is NULL. */
static int restart_kubelet(const struct config *hidden, struct step *s, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int r;

        if ((r = unit_bus_open(&b, e)) < 0)
                return r;
        /* The kubelet package may have installed a new unit file. */
        if ((r = unit_daemon_reload(b, e)) < 0)
                return r;
        /* The old kubelet must not see the manifests disappear, because it would stop the pods. */
        if (hidden && unit_stop(b, UNIT_KUBELET, RESTART_S, NULL) == 0)
                pod_restart_hide_all(hidden);
        if ((r = unit_restart(b, UNIT_KUBELET, RESTART_S, e)) < 0)
                return r;
        return step_read_unit(b, UNIT_KUBELET, s, e);
}

static int restart_agent(struct step *s, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        char state[32] = "";
        int r;

        if ((r = unit_bus_open(&b, e)) < 0)
                return r;
        if ((r = unit_restart(b, UNIT_AGENT, RESTART_S, e)) < 0)
                return r;
        if ((r = step_read_unit(b, UNIT_AGENT, s, e)) < 0)
                return r;
        if (unit_state(b, UNIT_RECONCILE, state, NULL) != 0 || strcmp(state, "active") != 0)
                return 0;
        return unit_restart(b, UNIT_RECONCILE, RESTART_S, e);
}

/* Stops the enrollment service. Its socket starts it again, with the new configuration file. */
static void stop_enrollment(void) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;

        if (unit_bus_open(&b, NULL) == 0)
                (void)unit_stop(b, UNIT_ENROLL, RESTART_S, NULL);
}

static int put_settings(const struct plan *plan, enum plan_direction w, struct error *e) {
        const json_t *patches = plan->patches[w];
        char dir[PATH_MAX];
        int r;

        /* The patches come before the configuration file that names their directory. */
        if (generation_patches_dir(patches, dir)) {
                if ((r = generation_patches_write(patches, dir, e)) < 0)
                        return r;
        }
        if ((r = plan_put_files(plan, PLAN_AGENT, w, e)) < 0)
                return r;
        stop_enrollment();
        if ((r = host_put_firewall(plan->config[plan_other_direction(w)], plan->config[w], e)) < 0) {
                if (w == PLAN_NEW || r == -EBUSY)
                        return r;
                host_warn("%s", e->message); /* the cause of the failure must not block the rollback */
        }
        return 0;
}

static int put_files(const struct plan *plan, enum plan_part p, enum plan_direction w, struct error *e) {
        int r;

        if (p == PLAN_HOST)
                return host_put(plan, w, e);
        if (p == PLAN_AGENT)
                return put_settings(plan, w, e);
        if (p == PLAN_KUBELET) {
                if ((r = rollout_bundle_put(plan, w, e)) < 0)
                        return r;
        }
        return plan_put_files(plan, p, w, e);
}

static int put_contents(const struct plan *plan, enum plan_part p, enum plan_direction w, struct error *e) {
        int r;

        if ((r = FEATURE_TRY(put, plan, w, e)) < 0)
                return r;
        if ((r = put_files(plan, p, w, e)) < 0)
                return r;
        if ((r = FEATURE_TRY(activate, plan, p, w, e)) < 0)
                return r;
        return p == PLAN_HOST || p == PLAN_AGENT ? 0 : credentials_put(plan, p, w, e);
}

/* Begins the checkpoints for the files that the plan does not contain, unless the part has begun already. */
static int begin_checkpoints(const struct plan *plan, enum plan_part p, struct error *e) {
        if (!plan_is_at(plan, p, PLAN_OLD))
                return 0;
        if (p == PLAN_HOST)
                return host_change_begin("", e);
        return p == PLAN_KUBELET ? checkpoint_begin("", CHECKPOINT_KUBELET, e) : 0;
}

static int put(struct plan *plan, enum plan_part p, enum plan_direction w, const struct config *hidden,
               struct step *s, struct error *e) {
        int r;

        assert(!plan_part_is_pod(p));
        disk_reserve_draw("");
        /* Before the mark, because a part that has begun gets no new checkpoint. */
        if ((r = begin_checkpoints(plan, p, e)) < 0)
                return r;
        /* If this process is killed from here on, both directions apply the part again. */
        if ((r = plan_mark(plan, p, PLAN_AT_BETWEEN, e)) < 0)
                return r;
        if ((r = put_contents(plan, p, w, e)) < 0)
                return r;
        if (p == PLAN_KUBELET)
                r = restart_kubelet(hidden, s, e);
        else if (p == PLAN_AGENT && plan->parts[p].restarts)
                r = restart_agent(s, e);
        if (r < 0)
                return r;
        return plan_mark(plan, p, (enum plan_at)w, e);
}

int step_put(struct plan *plan, enum plan_part p, enum plan_direction w, struct error *e) {
        struct step unused;

        return put(plan, p, w, NULL, &unused, e);
}

/* Applies a part as a step of its own, which may stop the pods. A rollback may not (rule 7). */
static int apply(const struct config *c, struct plan *plan, enum plan_part p, struct step *s,
                 struct error *e) {
        bool replaces_pods = p == PLAN_KUBELET && plan->drains;
        int r = put(plan, p, s->way, replaces_pods ? c : NULL, s, e);

        if (r == 0 && replaces_pods && pod_restart_by_kubelet(c, (unsigned)s->failures))
                s->healthy_us = step_wall_us();
        pod_restart_resume();
        return r;
}

/* Returns true for errors that say nothing about the generation. */
static bool is_transient(int r) {
        return r == -EBUSY || r == -EAGAIN || r == -ENOSPC || r == -EDQUOT || r == -EROFS || r == -ENOMEM;
}

/* etcd may stop some seconds after the API server, and the probe must still be valid then. */
static bool in_time(enum plan_part p, uint64_t until_us, struct error *e) {
        uint64_t lead_us = p == PLAN_ETCD ? (CONTROL_API_DRAIN_S + 1) * UINT64_C(1000000) : 0;

        error_set(e, EXIT_FAILED, "the health probe expired before the step could start");
        return facts_now_us() + lead_us < until_us;
}

/* New RSA keys can take longer than the probe is valid. The next attempt then finds them in place. */
static int restart_pods(const struct config *c, struct plan *plan, unsigned parts, enum plan_direction w,
                        uint64_t until_us, struct error *e) {
        enum plan_part lead = parts & PACE_PART(PLAN_ETCD) ? PLAN_ETCD : PLAN_APISERVER;
        int r;

        disk_reserve_draw("");
        if ((r = FEATURE_TRY(put_for_pods, plan, w, e)) < 0)
                return r;
        if (r == FEATURE_TOOK_TIME && !in_time(lead, until_us, e))
                return -EAGAIN;
        return pod_restart(c, plan, parts, w, until_us, e);
}

static unsigned baseline_of(const struct config *c, enum plan_part lead, unsigned parts) {
        unsigned baseline = 0;

        for (enum plan_part p = lead; plan_part_is_pod(p); p++)
                if (parts & PACE_PART(p))
                        baseline |= readiness_baseline(c, plan_part_name(p)) << step_baseline_shift(lead, p);
        return baseline;
}

enum lock_result step_act(const struct config *c, struct plan *plan, struct step *s,
                          const struct lock_journal *j, uint64_t until_us, struct error *e) {
        enum plan_part p = step_part(j);
        int r;

        assert(j->due.step == LOCK_STEP_ROLLOUT && j->phase == LOCK_BEGUN);
        s->lock_id = j->id;
        s->baseline = baseline_of(c, p, s->parts);
        s->began_us = step_wall_us();
        if (step_store(s, e) < 0)
                return LOCK_ERROR;
        /* Only now, because the baseline and the disk may have been slow. */
        if (!in_time(p, until_us, e))
                return LOCK_ERROR;
        /* For pods, the manifests show whether the step was done. */
        if (plan_part_is_pod(p))
                return restart_pods(c, plan, s->parts, s->way, until_us, e) < 0 ? LOCK_IN_DOUBT : LOCK_OK;
        r = apply(c, plan, p, s, e);
        if (is_transient(r))
                return LOCK_IN_DOUBT;
        /* After any other error the step counts as done, so that its verification fails and rolls it back. */
        if (r < 0)
                snprintf(s->why, sizeof s->why, "%.200s%s%.800s", e->file, *e->file ? ": " : "", e->message);
        s->done = true;
        return step_store(s, e) < 0 ? LOCK_IN_DOUBT : LOCK_OK;
}

enum lock_result step_roll_back(const struct config *c, struct plan *plan, const struct lock_journal *j,
                                uint64_t until_us, struct error *e) {
        enum plan_part p = step_part(j);
        enum plan_direction w;
        struct step s;
        int r;

        assert(j->phase == LOCK_ROLLING_BACK || j->phase == LOCK_HALTED);
        step_load(&s);
        w = step_rollback_direction(&s);
        for (enum plan_part pod = PLAN_ETCD; pod <= PLAN_SCHEDULER; pod++)
                if ((s.parts | PACE_PART(p)) & PACE_PART(pod))
                        log_keep_failed("", plan_part_name(pod), s.began_us);
        if (!in_time(p, until_us, e))
                return LOCK_ERROR;
        if (plan_part_is_pod(p))
                r = restart_pods(c, plan, s.parts | PACE_PART(p), w, until_us, e);
        else
                r = put(plan, p, w, NULL, &s, e);
        if (r < 0)
                return LOCK_IN_DOUBT;
        s.rolled_back = true;
        return step_store(&s, e) < 0 ? LOCK_IN_DOUBT : LOCK_OK;
}
