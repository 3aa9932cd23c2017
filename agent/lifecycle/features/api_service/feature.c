/* The parts of a rollout that switch kubernetesServiceOnVIP (agent/setup/init/api_service.h), and the repair
 * of its endpoints.
 *
 * The last API server with an endpoint reconciler empties the Service's EndpointSlice when it stops. A
 * temporary second slice with the VIP therefore exists during the switch, and during its rollback. */
#include "agent/lifecycle/rollout/core/feature.h"
#include "agent/setup/init/api_service.h"
#include <errno.h>

enum { REPAIR_MS = 2000 }; /* previews wait meanwhile */

static const struct kube_ref temporary = { "discovery.k8s.io/v1", "EndpointSlice", "default",
                                           "kubernetes-vip" };

/* Reads first, to keep futile deletions out of the audit log. */
static int remove_temporary(struct kube *k, struct error *e) {
        int r = kube_get(k, &temporary, NULL, e);

        if (r == 0)
                r = kube_delete(k, &temporary, e);
        return r == -ENOENT ? 0 : r;
}

/* Creates or removes the temporary slice if the plan switches the setting. */
static int set_temporary(const struct feature_context *c, bool present, struct error *e) {
        CLEANUP(config_freep) struct config *old = NULL, *new = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct phase_ctx ctx = { .root = "" };
        int r = 0;

        if (c->own->witness || (r = plan_config(c->plan, PLAN_OLD, &old, e)) < 0 ||
            (r = plan_config(c->plan, PLAN_NEW, &new, e)) < 0 ||
            old->api_service_on_vip == new->api_service_on_vip || (r = kube_open_local(c->own, &k, e)) < 0)
                return r;
        ctx.config = old->api_service_on_vip ? old : new;
        return present ? api_service_put_slice(&ctx, k, temporary.name, e) : remove_temporary(k, e);
}

static int prepare(const struct feature_context *c, struct error *e) {
        return set_temporary(c, true, e);
}

/* A rollback publishes before it restarts the API servers, so it still needs the slice. */
static int publish(const struct feature_context *c, const char **snapshot, struct error *e) {
        (void)snapshot;
        return set_temporary(c, c->record->back, e);
}

/* Completes a rollback, and restores endpoints that were deleted or came from a snapshot. The next call
 * retries after a failure. */
static void watch(const struct session *s) {
        const bool rolled_back = s->record.result == RECORD_UNDONE || s->record.result == RECORD_FAILED;
        struct phase_ctx ctx = { .config = s->own, .root = "" };
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct error e;

        if (s->own->witness || record_desired(&s->record) || (!s->own->api_service_on_vip && !rolled_back) ||
            kube_open_local(s->own, &k, &e) < 0)
                return;
        kube_limits(k, REPAIR_MS, 0);
        if (!s->own->api_service_on_vip || api_service_put(&ctx, k, &e) == 0)
                (void)remove_temporary(k, &e);
}

const struct feature api_service_feature = {
        .prepare = prepare,
        .publish = publish,
        .watch = watch,
};
