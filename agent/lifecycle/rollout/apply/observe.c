#include "agent/lifecycle/rollout/apply/observe.h"
#include "agent/lifecycle/rollout/apply/step_priv.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/machine/runtime/log_tail.h"

static bool has_pod_failed(const struct config *c, struct cri *cri, const struct step *s, enum plan_part p,
                           char why[RECORD_WHY]) {
        const char *name = plan_part_name(p);
        char log_tail[LOG_TAIL_SIZE];
        struct cri_exited ended;
        struct error unused;

        if (cri_container_exited(cri, name, c->node_name, &ended, &unused) <= 0 ||
            ended.created_us < s->began_us || ended.finished_us < s->healthy_us)
                return false;
        log_tail_of_pod("", name, (time_t)(s->began_us / 1000000), log_tail);
        snprintf(why, RECORD_WHY, "%s exited with status %d%s%.900s", name, ended.status,
                 *log_tail ? ": " : "", log_tail);
        return true;
}

static bool have_pods_failed(const struct config *c, const struct step *s, char why[RECORD_WHY]) {
        CLEANUP(cri_freep) struct cri *cri = NULL;

        if (cri_new(c->cri_socket, &cri, NULL) < 0)
                return false;
        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++)
                if (s->parts & PACE_PART(p) && has_pod_failed(c, cri, s, p, why))
                        return true;
        return false;
}

static bool has_kubelet_failed(const struct step *s, char why[RECORD_WHY]) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        char log_tail[LOG_TAIL_SIZE];
        struct step now = *s;

        if (unit_bus_open(&b, NULL) < 0 || step_read_unit(b, UNIT_KUBELET, &now, NULL) < 0 ||
            now.failures <= s->failures)
                return false;
        log_tail_of_kubelet((time_t)(s->began_us / 1000000), log_tail);
        snprintf(why, RECORD_WHY, "%s has failed (see `journalctl -u %s`)%s%.900s", UNIT_KUBELET,
                 UNIT_KUBELET, *log_tail ? ": " : "", log_tail);
        return true;
}

void observe_check(const struct config *c, const struct lock_journal *j, const char *boot,
                   struct observation *ret) {
        int64_t now_us = step_wall_us(), end_us;
        struct step s;

        *ret = (struct observation){ .result = OBSERVE_OVER };
        step_load(&s);
        if (!s.observed || s.lock_id != j->id || j->outcome != LOCK_VERIFIED || strcmp(j->boot, boot) != 0)
                return;
        end_us = s.healthy_us + (int64_t)lock_settle_us(LOCK_SETTLE_HALF, (uint64_t)s.settle_us);
        if (s.parts & PACE_PODS ? have_pods_failed(c, &s, ret->why) : has_kubelet_failed(&s, ret->why))
                ret->result = OBSERVE_FAILED;
        else if (now_us >= s.healthy_us && now_us < end_us) /* the clock may have been set back */
                *ret = (struct observation){ OBSERVE_RUNNING, (uint64_t)(end_us - now_us), "" };
}
