#include "agent/lifecycle/remove/applications.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/lifecycle/drain/impact.h"
#include "agent/lifecycle/remove/peer_lock.h"

enum { CALL_MS = 3000, PATIENCE_MS = 15000 };

/* `etcd` is NULL for a repair, which does not wait. */
static void announce_drain(struct kube *k, const struct etcd_client *etcd, const char *node) {
        CLEANUP(impact_done) struct impact impact = { .outage = IMPACT_DRAIN };
        char text[IMPACT_TEXT_SIZE];
        struct error unused, wait;

        clean_line(stderr,
                   "%s runs applications, so it is drained before its removal. Its emptyDir volumes and any "
                   "pods without a controller are lost.",
                   node);
        impact_add_node(&impact, node);
        (void)impact_read(k, &impact, IMPACT_ONE_NODE_S, &unused);
        if (impact_warning(&impact, IMPACT_BUDGET, text))
                clean_line(stderr, "warning: %s", text);
        if (impact_warning(&impact, IMPACT_TWO_BUDGETS, text))
                clean_line(stderr, "warning: %s", text);
        if (etcd && sequence_preview(k, etcd, node, 0, &wait))
                clean_line(stderr, "warning: %s", wait.message);
}

int removal_check_applications(const struct removal *r, const struct master_ref *old, bool *ret_drains,
                               struct error *e) {
        const struct membership_master *m = membership_by_id(&r->members, old->id);
        CLEANUP(kube_freep) struct kube *api = NULL;
        struct evacuation_state state = { 0 };
        struct error why;
        int k;

        *ret_drains = false;
        /* In both cases, a successor may answer at its address. */
        if (!m || old->destroyed)
                return 0;
        if ((k = kube_open(KUBE_ADMIN_CONF, NULL, &api, &why)) == 0) {
                kube_limits(api, CALL_MS, m->serves ? PATIENCE_MS : 0);
                k = evacuation_assess(api, old->name, m->answers, &state, &why);
        }
        /* The removal may be the remedy for a broken API. A removed master also stops its pods itself. */
        if (k < 0 && m->answers)
                clean_line(stderr, "warning: %s cannot be drained: %s", old->name, why.message);
        *ret_drains = state.need == EVACUATION_DRAIN;
        if (*ret_drains)
                announce_drain(api, m->up ? &r->x.client : NULL, old->name);
        return evacuation_check(&state, old->name, e);
}

struct leaving {
        struct removal *removal;
        const struct master_ref *old;
};

/* A drain can take minutes. Meanwhile another master may fail, and the leaving one releases a lock that its
 * journal does not know (lock rule 4). That rule also frees the lock of an interrupted drain. */
static int keep_lock(void *userdata, struct error *e) {
        const struct leaving *l = userdata;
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

int removal_drain(struct removal *r, const struct master_ref *old, struct evacuation_options options,
                  struct error *e) {
        const struct membership_master *m = membership_by_id(&r->members, old->id);
        CLEANUP(kube_freep) struct kube *api = NULL;
        struct leaving leaving = { r, old };
        struct evacuation x = {
                .etcd = &r->x.client,
                .node = old->name,
                .options = options,
                .deletes_bare = true, /* they have never blocked a master's removal */
                .moves_dns = !r->x.config->dns_disabled,
                .guard = keep_lock,
                .userdata = &leaving,
        };
        struct error unused;
        int k = kube_open(KUBE_ADMIN_CONF, NULL, &api, e);

        if (k < 0)
                return k;
        kube_limits(api, ADMISSION_TIMEOUT_MS, 0);
        x.kube = api;
        /* The removal of a broken member is a repair, which waits for no other node's applications. */
        if (m && !m->up && !options.application_timeout_us)
                x.options.application_timeout_us = SEQUENCE_NO_WAIT_US;
        if ((k = evacuation_run(&x, e)) < 0)
                (void)peer_lock_release(&r->x.client, old->name, REMOVAL_STEP, &unused);
        return k;
}
