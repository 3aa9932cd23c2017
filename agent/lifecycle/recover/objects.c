/* The cleanup of Kubernetes objects after the API server is available again. */
#include "agent/base/common/jread.h"
#include "agent/lifecycle/drain/evict.h"
#include "agent/lifecycle/features/rotation/publish.h"
#include "agent/lifecycle/recover/aftermath.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/lifecycle/remove/claims.h"
#include "agent/setup/init/phase_kube.h"
#include "agent/state/members/traces.h"
#include <inttypes.h>

/* These pods maintain the nodes' rules and routes from caches, which a recovery makes stale. */
static const struct kube_ref daemons[] = {
        { "apps/v1", "DaemonSet", "kube-system", "kube-proxy" },
        { "apps/v1", "DaemonSet", "kube-flannel", "kube-flannel-ds" },
        { "apps/v1", "DaemonSet", "kube-system", "kube-network-policies" },
};

/* Restarts a DaemonSet like `kubectl rollout restart`, except that a second run changes nothing. */
static int restart(const struct recover *x, struct kube *k, const struct kube_ref *ref, struct error *e) {
        CLEANUP(jread_decref)
        json_t *patch = json_pack("{s:{s:{s:{s:{s:o}}}}}", "spec", "template", "metadata", "annotations",
                                  "triarch.dev/recovered", json_sprintf("%" PRId64, x->journal.revision));
        int r = patch ? kube_patch(k, ref, KUBE_PATCH_MERGE, patch, NULL, e) : error_memory(e);

        if (r == 0)
                recover_log("restarting the pods of %s", ref->name);
        return r == -ENOENT ? 0 : r;
}

/* Marks this node as a control plane node, because the data may predate it. A node that is already marked
 * keeps the taints that the operator has chosen. */
static int mark(struct phase_ctx *ctx, struct kube *k, struct error *e) {
        CLEANUP(jread_decref) json_t *node = NULL;
        int r = kube_get(k, &(struct kube_ref){ "v1", "Node", NULL, ctx->config->node_name }, &node, e);

        if (r < 0 && r != -ENOENT)
                return r;
        if (kube_string(node, "metadata", "labels", "node-role.kubernetes.io/control-plane", NULL))
                return 0;
        return phase_run(ctx, "mark-control-plane", e);
}

void recover_leave_to_operator(const struct error *e, const char *command, const char *what) {
        recover_log("warning: %s. Run this command later: %s %s", e->message, command, what);
}

/* No rollout is left that would end its drain. */
static void uncordon(const struct recover *x, struct kube *k) {
        struct error e;

        if (drain_end(k, x->config->node_name, &e) < 0)
                recover_leave_to_operator(&e, "kubectl uncordon", x->config->node_name);
}

static void remove_node(struct kube *k, const char *name) {
        struct error e;

        if (!k)
                error_set(&e, EXIT_FAILED, "a witness has no API server");
        else if (removal_warn_claims(k, name))
                recover_list_volumes(k, name);
        if (!k || traces_remove_node(k, name, &e) < 0)
                recover_leave_to_operator(&e, "kubectl delete node", name);
}

static int forget_lost(const struct recover *x, struct kube *k, struct error *e) {
        const struct vrrp_list *l = &x->journal.masters;
        int r = 0;

        for (size_t i = 0; i < x->journal.former.n; i++)
                remove_node(k, x->journal.former.v[i].name);
        for (const struct vrrp_list_member *m = l->v; m < l->v + l->n && r == 0; m++) {
                if (recover_is_self(x, m))
                        continue;
                if (k)
                        recover_keep_marks(x, k, m->name);
                remove_node(k, m->name);
                r = traces_remove_endpoint(x->config, &x->client, vrrp_ip_text(&m->address).v, e);
        }
        return r;
}

int recover_objects(struct recover *x, struct error *e) {
        struct phase_ctx ctx = { .config = x->config, .root = x->root };
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r = x->config->witness ? 0 : phase_kube_open(&ctx, &k, e);

        if (r < 0)
                return r;
        if ((r = recover_omitted_apply(x, e)) < 0 || (r = forget_lost(x, k, e)) < 0)
                return r;
        recover_ring_rewrite(x, k);
        /* First, because a move that swapped two addresses would swap the updated objects back. */
        if (x->map_addresses)
                x->map_addresses();
        if (k) { /* the update waits for new CoreDNS pods, which need a node */
                uncordon(x, k);
                recover_clean_nodes(x, k);
        }
        recover_catch_up(x, k);
        if (!k)
                return 0;
        for (const struct kube_ref *d = daemons; d < daemons + ARRAY_SIZE(daemons); d++) {
                char what[64];

                snprintf(what, sizeof what, "%s -n %s", d->name, d->namespace);
                if (restart(x, k, d, e) < 0)
                        recover_leave_to_operator(e, "kubectl rollout restart daemonset", what);
        }
        if (recover_ring_publish(x, k, e) < 0)
                recover_leave_to_operator(e, "triarch init phase", "upload-config kubeadm");
        if (mark(&ctx, k, e) < 0)
                recover_leave_to_operator(e, "triarch init phase", "mark-control-plane");
        if (phase_kubelet_access(&ctx, "recover", e) < 0)
                recover_leave_to_operator(e, "triarch init phase", "bootstrap-token");
        if (rotation_put_objects(x->config, e) < 0) { /* older data has a CA that was dropped since */
                recover_leave_to_operator(e, "triarch init phase", "bootstrap-token");
                recover_leave_to_operator(e, "kubectl delete configmap -n kube-system",
                                          "extension-apiserver-authentication");
        }
        return 0;
}
