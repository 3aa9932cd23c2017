#include "agent/lifecycle/remove/applications.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/lifecycle/drain/impact.h"
#include "agent/lifecycle/remove/peer_lock.h"

enum { CALL_MS = 3000, PATIENCE_MS = 15000 };

void applications_done(struct applications *a) {
        losses_done(&a->losses);
}

void removal_announce_drain(const struct removal *r, const struct master_ref *old) {
        const struct membership_master *m = membership_by_id(&r->members, old->id);
        CLEANUP(impact_done) struct impact impact = { .outage = IMPACT_DRAIN };
        CLEANUP(kube_freep) struct kube *api = NULL;
        char text[IMPACT_TEXT_SIZE];
        struct error unused, wait;

        clean_line(
                stderr,
                "%s runs applications, so it is drained before its removal. Its emptyDir volumes are lost.",
                old->name);
        if (kube_open(KUBE_ADMIN_CONF, NULL, &api, &unused) < 0)
                return;
        kube_limits(api, CALL_MS, 0);
        impact_add_node(&impact, old->name);
        (void)impact_read(api, &impact, IMPACT_ONE_NODE_S, &unused);
        if (impact_warning(&impact, IMPACT_BUDGET, text))
                clean_line(stderr, "warning: %s", text);
        if (impact_warning(&impact, IMPACT_TWO_BUDGETS, text))
                clean_line(stderr, "warning: %s", text);
        /* The removal of a broken member does not wait. */
        if (m && m->up && sequence_preview(api, &r->x.client, old->name, 0, &wait))
                clean_line(stderr, "warning: %s", wait.message);
}

static int read_pods(const struct removal *r, const struct membership_master *m, const char *name,
                     bool no_eviction, struct evacuation_state *ret, struct losses *ret_losses,
                     struct error *e) {
        CLEANUP(kube_freep) struct kube *api = NULL;
        int k = kube_open(KUBE_ADMIN_CONF, NULL, &api, e);

        if (k < 0)
                return k;
        kube_limits(api, CALL_MS, membership_count(&r->members, NULL).serving > 0 ? PATIENCE_MS : 0);
        if ((k = evacuation_assess(api, name, m->answers, ret, e)) < 0)
                return k;
        /* That option is the operator's request to delete all pods. */
        if (ret->need == EVACUATION_DRAIN && no_eviction)
                return 0;
        return losses_read(api, name, ret->need, ret_losses, e);
}

int removal_read_applications(const struct removal *r, const struct master_ref *old, bool no_eviction,
                              struct applications *ret, struct error *e) {
        const struct membership_master *m = membership_by_id(&r->members, old->id);
        struct evacuation_state state = { 0 };
        struct error why;

        /* In both cases, the operator has already answered, and a successor may respond at its address. */
        if (!m || old->destroyed)
                return 0;
        /* The removal may be the remedy for a broken API, so this is not a refusal. */
        if (read_pods(r, m, old->name, no_eviction, &state, &ret->losses, &why) < 0) {
                clean_line(stderr, "warning: failed to list the pods of %s: %s", old->name, why.message);
                ret->losses.unknown = !old->witness;
                return 0;
        }
        ret->drains = state.need == EVACUATION_DRAIN;
        return evacuation_check(&state, old->name, e);
}

struct leaving {
        struct removal *removal;
        const struct master_ref *old;
        struct kube *api;
        const char *consent;
};

/* A drain can take minutes. Meanwhile another master may fail, and the leaving one releases a lock that its
 * journal does not know (lock rule 4). That rule also frees the lock of an interrupted drain. */
static int keep_lock(const struct leaving *l, struct error *e) {
        struct removal *r = l->removal;
        int k = removal_probe(r, r->x.config, r->endpoint, e);

        if (k < 0)
                return k;
        if ((k = membership_may_remove(&r->members, membership_by_id(&r->members, l->old->id), e)) < 0)
                return k;
        if (!strcmp(r->lock.node, l->old->name))
                return 0;
        if ((k = removal_acquire_lock(r, l->old, REMOVAL_STEP, e)) < 0)
                return k;
        return peer_lock_read(&r->x.client, &r->lock, &r->lock_revision, e);
}

static int guard_round(void *userdata, struct error *e) {
        const struct leaving *l = userdata;
        const int k = keep_lock(l, e);

        return k < 0 ? k : losses_check_drain(l->api, l->consent, l->old->name, e);
}

int removal_drain(struct removal *r, const struct master_ref *old, struct evacuation_options options,
                  const char *consent, struct error *e) {
        const struct membership_master *m = membership_by_id(&r->members, old->id);
        CLEANUP(kube_freep) struct kube *api = NULL;
        struct leaving leaving = { .removal = r,
                                   .old = old,
                                   .consent = options.no_eviction ? LOSSES_ANY : consent };
        struct evacuation x = {
                .etcd = &r->x.client,
                .node = old->name,
                .options = options,
                .deletes_bare = true,
                .moves_dns = !r->x.config->dns_disabled,
                .guard = guard_round,
                .userdata = &leaving,
        };
        struct error unused;
        int k = kube_open(KUBE_ADMIN_CONF, NULL, &api, e);

        if (k < 0)
                return k;
        kube_limits(api, ADMISSION_TIMEOUT_MS, 0);
        x.kube = leaving.api = api;
        /* The removal of a broken member is a repair, which waits for no other node's applications. */
        if (m && !m->up && !options.application_timeout_us)
                x.options.application_timeout_us = SEQUENCE_NO_WAIT_US;
        if ((k = evacuation_run(&x, e)) < 0)
                (void)peer_lock_release(&r->x.client, old->name, REMOVAL_STEP, &unused);
        return k;
}
