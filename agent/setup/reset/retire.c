#include "agent/setup/reset/retire.h"
#include "agent/base/clients/unit_stopped.h"
#include "agent/base/clients/unit_table.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/machine/runtime/cri_pods.h"
#include "agent/setup/pods/control.h"
#include "agent/state/members/lost.h"
#include "agent/state/members/masters.h"
#include "agent/state/members/retired.h"
#include "agent/state/members/self.h"
#include "agent/state/members/traces.h"
#include <errno.h>

enum { UNIT_TIMEOUT_S = 90, CALL_MS = 5000, PATIENCE_MS = 15000 };

/* Kubernetes replaces the pods of a deleted Node after 40 seconds. */
static void stop_applications(const struct config *c) {
        enum { GRACE_S = 15 };
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct error e;

        if (cri_new(c->cri_socket, &cri, &e) < 0 || cri_pods_stop(cri, GRACE_S, &e) < 0)
                clean_line(stdout,
                           "[retire] warning: failed to stop all pods: %s. Reboot the machine to stop them",
                           e.message);
        else
                puts("[retire] stopped the remaining pods");
}

/* Restarts the agent first, because it reads the retired marker at startup. */
static int stop_services(const struct reconcile *x, retire_stopped_fn stopped, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        bool changed;
        int r;

        if ((r = unit_bus_open(&b, e)) < 0)
                return r;
        if (!unit_is_stopped(UNIT_AGENT) && unit_restart(b, UNIT_AGENT, UNIT_TIMEOUT_S, e) < 0)
                error_print(e);
        if ((r = control_pods_stop_retired(x->config, &x->self, e)) < 0)
                return r;
        stopped(x->config);
        if ((r = unit_run_sequence(UNITS_RETIRE_STOP, UNIT_TIMEOUT_S, e)) < 0)
                return r;
        if ((r = unit_disable(b, UNIT_KUBELET, &changed, e)) < 0)
                return r;
        if ((r = unit_disable(b, UNIT_ENROLL_SOCKET, &changed, e)) < 0)
                return r;
        puts("[retire] stopped and disabled the kubelet");
        stop_applications(x->config);
        return 0;
}

static bool has_address(const json_t *node, const struct vrrp_ip *own) {
        const json_t *addresses = json_at(node, "status", "addresses");
        struct vrrp_ip ip;

        for (size_t i = 0; i < json_array_size(addresses); i++)
                if (vrrp_ip_parse(json_text(json_array_get(addresses, i), "address"), &ip) == 0 &&
                    vrrp_ip_equal(&ip, own))
                        return true;
        return false;
}

/* Deletes the Node, which the kubelet may have registered again after a boot. Skips it if another machine
 * uses the name by now. */
static int delete_node(const struct reconcile *x, const struct etcd_members *masters, struct error *e) {
        const struct kube_ref ref = { .api_version = "v1", .kind = "Node", .name = x->config->node_name };
        CLEANUP(jread_decref) json_t *node = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r;

        for (size_t i = 0; i < masters->n; i++)
                if (!strcmp(masters->v[i].name, ref.name))
                        return 0;
        if ((r = kube_open(KUBE_ADMIN_CONF, NULL, &k, e)) < 0)
                return r;
        kube_limits(k, CALL_MS, PATIENCE_MS);
        if ((r = kube_get(k, &ref, &node, e)) < 0)
                return r;
        if (!has_address(node, &x->self))
                return 0;
        if ((r = traces_remove_node(k, ref.name, e)) == 0)
                clean_line(stdout, "[retire] deleted Node %s", ref.name);
        return r;
}

static int confirm(const struct reconcile *x, struct retired *note, struct error *e) {
        struct etcd_client client = etcd_client_with(&x->files, note->told_by, x->client.timeout_ms);
        struct etcd_members masters;
        unsigned port = control_pods_open_port(x->config, &x->self);
        int r;

        /* A clone cannot confirm that the original has stopped. */
        if (!is_offline_root(x->root)) {
                if ((r = self_require_unique(x->config, e)) < 0)
                        return r;
        }
        client.tenant = x->client.tenant;
        if (port)
                return error_set(e, EXIT_FAILED,
                                 "port %u is still in use. Stop the container through the container runtime",
                                 port);
        if ((r = masters_list(x->config, &client, &masters, e)) < 0)
                return r;
        r = is_offline_root(x->root) ? 0 : delete_node(x, &masters, e);
        if (r < 0 && r != -ENOENT)
                clean_line(stdout, "[retire] %s. If the Node still exists, run: kubectl delete node %s",
                           e->message, x->config->node_name);
        if ((r = lost_forget(&client, vrrp_ip_text(&x->self).v, e)) < 0)
                return r;
        puts("[retire] all control plane components on this machine are stopped");
        note->confirmed = true;
        return retired_store(x->root, note, e);
}

int retire_run(struct reconcile *x, retire_stopped_fn stopped, struct error *e) {
        struct retired note;
        int r;

        if (retired_refuse(x->root, e) == 0)
                return error_set(e, EXIT_FAILED,
                                 "this machine has not been removed from the cluster, by a recovery or "
                                 "otherwise. Run `triarch reset` to remove it");
        setlinebuf(stdout);
        clean_line(stdout, "[retire] %s", e->message);
        /* The manifests go first, so that the pods stay down if the machine reboots now. */
        if ((r = control_pods_retire(x->root, x->config, e)) < 0)
                return r;
        if (!is_offline_root(x->root)) {
                if ((r = stop_services(x, stopped, e)) < 0)
                        return r;
        }
        if ((r = retired_load(x->root, &note, e)) < 0)
                return r;
        return note.confirmed ? 0 : confirm(x, &note, e);
}
