#include "agent/lifecycle/rollout/apply/pace.h"
#include <assert.h>

/* etcd and the agent are members of a majority. */
#define VOTERS   (PACE_PART(PLAN_ETCD) | PACE_PART(PLAN_AGENT))
#define PROGRAMS (PACE_PODS | PACE_PART(PLAN_KUBELET))

static enum plan_part first_of(unsigned parts) {
        assert(parts != 0);
        return (enum plan_part)__builtin_ctz(parts);
}

static enum plan_part last_of(unsigned parts) {
        assert(parts != 0);
        return (enum plan_part)(31 - __builtin_clz(parts));
}

/* A new kubelet version needs no canary of its own: its crash stops no pod, and each master observes it. */
struct pace_work pace_work_of(const struct record *rec, unsigned parts, unsigned all) {
        struct pace_work w = { .parts = parts,
                               .all = all,
                               .upgrade = rec->kind >= RECORD_UPGRADE,
                               .late = rec->stage == RECORD_KUBELETS,
                               .back = rec->back,
                               .descends = progress_descends(rec) };

        for (enum plan_part p = 0; p < PLAN_PARTS && rec->stage == RECORD_MASTERS; p++)
                w.canary |= all & PACE_PART(p) && !names_have(rec->settled, plan_part_name(p)) &&
                            !(p == PLAN_KUBELET && w.upgrade);
        return w;
}

void pace_record(struct record *rec, const char *node, const struct pace_work *w, bool observed) {
        for (enum plan_part p = 0; p < PLAN_PARTS && w->canary; p++)
                if (w->all & PACE_PART(p))
                        progress_settle(rec, plan_part_name(p));
        if (observed)
                progress_observe(rec, node, true);
}

static unsigned next_parts(const struct pace_work *w) {
        unsigned together = w->etcd_minor ? PACE_PODS & ~PACE_PART(PLAN_ETCD) : PACE_PODS;
        unsigned next = PACE_PART(w->descends ? last_of(w->parts) : first_of(w->parts));

        return next & together ? w->parts & together : next;
}

enum lock_settle pace_rollback(unsigned parts) {
        return parts & VOTERS ? LOCK_SETTLE_HALF : LOCK_SETTLE_BRIEF;
}

/* The canary waits after its pods, and not after its last step: a pod that crashes is then still rolled back
 * by its own step, and before a new kubelet stands in the way. */
static bool is_canary_step(const struct pace_work *w, unsigned parts) {
        unsigned candidates = w->all & PACE_PODS ? w->all & PACE_PODS : w->all;

        return w->canary && parts & PACE_PART(last_of(candidates));
}

/* Returns true if a later step on this master would hide a crash, or prevent its rollback. */
static bool is_followed(const struct pace_work *w, unsigned parts) {
        return parts & PROGRAMS && (w->parts != parts || (w->upgrade && parts & PACE_PODS));
}

/* A restarted kubelet may report its pods as not ready until their next probes. If the next master's kubelet
 * restarted meanwhile, a Service could lose all endpoints. A step for the static pods already keeps them
 * apart. */
static bool waits_for_probes(const struct pace_work *w, unsigned parts) {
        return parts & PACE_PART(PLAN_KUBELET) && !w->drains && (w->late || !(w->all & PACE_PODS));
}

struct pace_step pace_next(const struct pace_work *w) {
        struct pace_step s = { .parts = next_parts(w), .settle = LOCK_SETTLE_BRIEF };

        s.lead = first_of(s.parts);
        if (w->back)
                s.settle = pace_rollback(s.parts);
        else if (is_canary_step(w, s.parts))
                s.settle = LOCK_SETTLE_FULL;
        else if (s.parts & VOTERS || is_followed(w, s.parts) || waits_for_probes(w, s.parts))
                s.settle = LOCK_SETTLE_HALF;
        else
                s.observed = s.parts & PROGRAMS && !w->descends;
        return s;
}

const char *pace_name(const struct pace_step *s) {
        return s->parts == PACE_PART(s->lead) ? plan_part_name(s->lead) : "control plane";
}
