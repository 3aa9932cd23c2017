/* A node's view of the moved cluster, with the kubelet's credentials. They name no address, and the cluster's
 * CA verifies the API server. */
#include "agent/base/clients/kube.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/node/report.h"
#include "agent/lifecycle/node/sync.h"
#include "agent/lifecycle/readdress/priv.h"
#include "pki/kubeconfig.h"
#include "vrrp/link/address.h"

enum { CALL_MS = 3000, PAUSE_MS = 500, KUBECONFIG_MAX = 1 << 20, API_PORT = 6443 };
enum { PUBLISH_S = 60 }; /* from the first response of the API server until the objects are mapped */

static int get(const char *server, const struct kube_ref *ref, json_t **ret, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r = kube_open(KUBE_KUBELET_CONF, server, &k, e);

        if (r < 0)
                return r;
        kube_limits(k, CALL_MS, 0);
        return kube_get(k, ref, ret, e);
}

enum cluster_state {
        CLUSTER_SILENT,   /* see *e */
        CLUSTER_UNMAPPED, /* its configuration still has an old address */
        CLUSTER_MAPPED,
};

/* Reads the ID of the cluster's last move into the journal. */
static enum cluster_state read_id(struct readdress_journal *j, const char *server, struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        int r = get(server, &(struct kube_ref){ "v1", "ConfigMap", "kube-system", "kubeadm-config" }, &o, e);

        snprintf(j->id, sizeof j->id, "%s",
                 json_text(json_at(o, "metadata", "annotations"), READDRESS_ANNOTATION));
        if (r < 0)
                return CLUSTER_SILENT;
        return mapping_find_stale(&j->mapping, json_text(json_object_get(o, "data"), "ClusterConfiguration"))
                       ? CLUSTER_UNMAPPED
                       : CLUSTER_MAPPED;
}

/* The endpoint may be a name that still resolves to the old VIP. Then any master in the mapping will do. */
static enum cluster_state ask_cluster(struct readdress_journal *j, const char *server, unsigned port,
                                      const struct waiting *w, struct error *e) {
        CLEANUP(freep) char *mapped = mapping_apply(&j->mapping, server);
        char url[CONFIG_URL_SIZE];
        struct error unused;
        enum cluster_state state;

        if (!mapped) {
                error_memory(e);
                return CLUSTER_SILENT;
        }
        state = read_id(j, mapped, e);
        if (strcmp(mapped, server) != 0)
                return state;
        for (size_t i = 0; state == CLUSTER_SILENT && i < j->mapping.n && !wait_is_over(w); i++)
                state = read_id(j, config_url(vrrp_ip_text(&j->mapping.v[i].to).v, port, url), &unused);
        return state;
}

/* The masters serve the VIP before they write the move's ID. */
static enum cluster_state await_id(struct readdress_journal *j, const char *server, unsigned port,
                                   struct error *e) {
        const struct waiting w = wait_begin(PUBLISH_S * UINT64_C(1000000), PAUSE_MS);
        struct progress progress = { .phase = "readdress" };
        enum cluster_state state = CLUSTER_MAPPED;

        while (!readdress_id_has(j->id, &j->mapping) && wait_more(&w)) {
                progress_update(&progress, &w, "for the masters to complete their move", NULL);
                state = ask_cluster(j, server, port, &w, e);
        }
        return state;
}

static int await_cluster(struct readdress *x, unsigned port, struct error *e) {
        const struct waiting w = wait_begin(READDRESS_WAIT_S * UINT64_C(1000000), PAUSE_MS);
        CLEANUP(pki_kubeconfig_done) struct pki_kubeconfig k = { 0 };
        CLEANUP(secret_freep) char *text = NULL;
        struct progress progress = { .phase = "readdress" };
        enum cluster_state state;
        bool was_down = false;
        struct error why;
        size_t size;
        int r;

        if ((r = file_read(KUBE_KUBELET_CONF, KUBECONFIG_MAX, &text, &size)) < 0 ||
            (r = pki_kubeconfig_parse(text, size, &k, why.message)) < 0)
                return error_errno(e, r, KUBE_KUBELET_CONF, "failed to read");
        while ((state = ask_cluster(&x->journal, k.server, port, &w, &why)) == CLUSTER_SILENT) {
                if (!wait_more(&w))
                        break;
                progress_update(&progress, &w, "for the masters, which must move first", why.message);
                was_down = true;
        }
        if (state == CLUSTER_UNMAPPED || (state == CLUSTER_MAPPED && was_down))
                state = await_id(&x->journal, k.server, port, &why);
        if (state != CLUSTER_SILENT)
                return 0;
        return error_set(e, EXIT_PREFLIGHT,
                         "the cluster does not answer at its new address: %.800s. Check the mapping, "
                         "and move the masters first",
                         why.message);
}

/* Reads the node's name, and the API servers' port. */
static int read_worker(struct readdress_journal *j, unsigned *ret_port, struct error *e) {
        CLEANUP(config_freep) struct config *joined = NULL;
        int r = node_identity(j->node, &joined, e);

        if (joined) {
                readdress_add_prefixes(&j->mapping, joined);
                *ret_port = joined->bind_port;
        }
        return r;
}

int readdress_plan_worker(struct readdress *x, const struct readdress_journal *last, struct error *e) {
        struct readdress_journal *j = &x->journal;
        const bool repeats = last->stage == READDRESS_DONE && readdress_id_has(last->id, &j->mapping) &&
                             (vrrp_ip_none(&j->address) || vrrp_address_is_here(&j->address));
        unsigned port = API_PORT;
        int r;

        if (repeats) {
                const enum cluster_state state = read_id(j, NULL, e);

                if (state != CLUSTER_SILENT && !strcmp(j->id, last->id))
                        return READDRESS_ALREADY;
        }
        if ((r = read_worker(j, &port, e)) < 0)
                return r;
        if ((r = readdress_check_local(x, e)) < 0)
                return r;
        /* A dry run must also work before the masters have moved. */
        if (x->dry_run)
                return READDRESS_PLANNED;
        if ((r = await_cluster(x, port, e)) < 0)
                return r;
        if (repeats && !strcmp(j->id, last->id))
                return READDRESS_ALREADY;
        if (!readdress_id_has(j->id, &j->mapping))
                return error_at(e, x->file, 0, 0,
                                "the masters have not moved with this mapping. If they have new addresses "
                                "too, move them "
                                "first, and use the same file here. If only this worker has a new address, "
                                "or it has missed "
                                "two moves, drain it with kubectl, run `triarch reset` here and `triarch "
                                "node remove %s` on a master, and join again",
                                j->node);
        return READDRESS_PLANNED;
}

static int check_node(const struct readdress *x, struct error *e) {
        const struct vrrp_ip ip = mapping_ip(&x->journal.mapping, &x->journal.address);
        CLEANUP(jread_decref) json_t *node = NULL;
        struct vrrp_ip reported;
        struct node_info view;
        int r = get(NULL, &(struct kube_ref){ "v1", "Node", NULL, x->journal.node }, &node, e);

        if (r < 0)
                return r;
        node_info_read(node, &view);
        /* A kubelet may have a node IP other than the one that triarch knows. */
        if (vrrp_ip_parse(view.address, &reported) < 0 ||
            (!vrrp_ip_equal(&reported, &ip) &&
             (vrrp_ip_equal(&reported, &x->journal.address) || !vrrp_address_is_here(&reported))))
                return error_set(e, EXIT_FAILED,
                                 "the Node still has the address \"%s\". See `journalctl -u kubelet`",
                                 view.address);
        return 0;
}

int readdress_verify_node(const struct readdress *x, struct error *e) {
        const struct waiting w = wait_begin(READDRESS_WAIT_S * UINT64_C(1000000), PAUSE_MS);
        struct progress progress = { .phase = "readdress" };
        int r;

        while ((r = check_node(x, e)) < 0) {
                if (!wait_more(&w))
                        return r;
                progress_update(&progress, &w, "for the kubelet to report its address", e->message);
        }
        return 0;
}
