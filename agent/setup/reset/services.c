#include "agent/base/clients/unit_table.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/machine/bundle/install.h"
#include "agent/machine/runtime/cri_pods.h"
#include "agent/machine/runtime/run.h"
#include "agent/setup/journal/join.h"
#include "agent/setup/preflight/checks.h"
#include "agent/setup/reset/steps.h"
#include "vrrp/router/group.h"
#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>

#define KUBELET_PODS "/var/lib/kubelet/pods"

enum { STOP_TIMEOUT_S = 90, PODS_TIMEOUT_S = 60 };

/* Stops and optionally disables a unit. A static unit (the enrollment service) is never enabled, and a
 * missing unit needs nothing. */
static int unit_off(struct unit_bus *b, const char *unit, bool disable, struct error *e) {
        bool changed, enabled;
        char state[32];
        int r;

        if ((r = unit_state(b, unit, state, e)) < 0)
                return r;
        if (!strcmp(state, "not-found"))
                return 0;
        if (strcmp(state, "inactive") != 0 && strcmp(state, "failed") != 0) {
                printf("[reset] stopping %s\n", unit);
                fflush(stdout);
                if ((r = unit_stop(b, unit, STOP_TIMEOUT_S, e)) < 0)
                        return r;
        }
        if ((r = unit_enabled(b, unit, &enabled, e)) < 0)
                return r;
        return enabled && disable ? unit_disable(b, unit, &changed, e) : 0;
}

static bool flush_address(const struct vrrp_ip *ip, struct error *e) {
        unsigned removed = 0;
        int k = vrrp_address_flush(ip, NULL, &removed);

        if (k < 0) {
                error_set(e, EXIT_FAILED, "failed to remove the VIP %s: %s", vrrp_ip_text(ip).v,
                          strerror(-k));
                return false;
        }
        if (removed)
                printf("[reset] removed the VIP %s from the interface\n", vrrp_ip_text(ip).v);
        return true;
}

static bool flush_addresses(const struct config *c, struct error *e) {
        for (size_t i = 0; c && i < c->vips.n; i++)
                for (size_t j = 0; j < c->vips.items[i].n_addresses; j++)
                        if (!flush_address(&c->vips.items[i].addresses[j].ip, e))
                                return false;
        for (size_t i = 0; c && i < c->pool.n; i++)
                if (!flush_address(&c->pool.v[i], e))
                        return false;
        return true;
}

static int agent_off(struct reset *r, struct unit_bus *b, struct error *e) {
        const char *unit;
        int k;

        for (size_t i = 0; (unit = unit_in_sequence(UNITS_RESET_STOP, i)); i++)
                if ((k = unit_off(b, unit, !reset_keeps(r, unit), e)) < 0)
                        return k;
        return flush_addresses(r->config, e) ? 0 : -EIO;
}

/* Returns the first static pod port that is still in use, or 0. */
static unsigned busy_port(const struct reset *r, bool etcd) {
        const unsigned ports[] = { r->config ? r->config->bind_port : PORT_API_SERVER, PORT_SCHEDULER,
                                   PORT_CONTROLLER_MANAGER, PORT_ETCD_CLIENTS, PORT_ETCD_MEMBERS };

        for (size_t i = 0; i < ARRAY_SIZE(ports) - (etcd ? 0 : 2); i++)
                if (preflight_try_listen((uint16_t)ports[i], (struct in_addr){ INADDR_ANY }) == -EADDRINUSE)
                        return ports[i];
        return 0;
}

/* The kubelet names a pod's directory after its UID. A static pod's UID is a hash, which has no dashes,
 * unlike a UUID. */
unsigned reset_count_pods(const char *dir, bool of_static) {
        CLEANUP(closedirp) DIR *d = opendir(dir);
        const struct dirent *entry;
        unsigned n = 0;

        if (!d)
                return 0;
        while ((entry = readdir(d)))
                n += *entry->d_name != '.' && (strchr(entry->d_name, '-') == NULL) == of_static;
        return n;
}

static bool kubelet_runs(struct unit_bus *b) {
        char state[32];

        return unit_state(b, UNIT_KUBELET, state, NULL) == 0 && !strcmp(state, "active");
}

/* Removes the pods that outlive the kubelet, as `kubeadm reset` does. They would keep writing to their
 * volumes while the cluster replaces them. The operator's own static pods stay. The runtime is left alone if
 * it may have pods from before a join that is undone. */
static void remove_other_pods(struct reset *r) {
        const bool owns_runtime = bundle_owns(r->root, BUNDLE_CONTAINERD); /* reset_machine() empties it */
        CLEANUP(cri_freep) struct cri *cri = NULL;
        char dir[PATH_MAX];
        struct error why;
        unsigned others;
        int k;

        snprintf(dir, sizeof dir, "%s/pods", reset_kubelet_dir(r->config));
        if ((others = reset_count_pods(dir, false)) == 0)
                return;
        if (r->found || !r->config || !r->config->cri_socket) {
                if (!owns_runtime)
                        reset_warn(r,
                                   "%u other pods were running on this machine (%s). Stop their containers "
                                   "through the container runtime",
                                   others, dir);
                return;
        }
        progress_print("[reset] stopping the remaining pods");
        k = cri_new(r->config->cri_socket, &cri, &why);
        if (k == 0)
                k = cri_pods_stop(cri, 0, &why);
        if (owns_runtime)
                return;
        if (cri && reset_count_pods(dir, true) == 0)
                k = run_remove_all(cri, &why);
        if (k < 0)
                reset_warn(r, "failed to stop all pods: %s. Reboot the machine to stop them", why.message);
}

/* The kubelet stops a static pod when its manifest is deleted, so the kubelet must still be running here.
 * A pod's ports close before its sandbox is removed. The pod's directory, which the kubelet removes last,
 * shows when the sandbox is gone. */
void reset_wait_for_pods(struct reset *r, struct unit_bus *b, bool etcd) {
        bool runs = kubelet_runs(b);
        unsigned port = 0, pods = 0;
        struct error why;

        if (etcd && join_first_end(r->root, &why) < 0)
                reset_warn(r, "failed to remove the temporary pod for etcd's first start: %s", why.message);
        for (unsigned tenths = 0; tenths < PODS_TIMEOUT_S * 10; tenths++) {
                port = busy_port(r, etcd && r->own_etcd);
                pods = etcd ? reset_count_pods(KUBELET_PODS, true) : 0;
                if (pods && root_has(r->root, KUBE_ETCD_MANIFEST)) /* an external etcd keeps running */
                        pods--;
                if (!runs || (!port && !pods))
                        break;
                if (tenths % 100 == 0)
                        printf("[reset] waiting for the static pods to stop (%s %u; %u s of %d s)\n",
                               port ? "port" : "pods left:", port ? port : pods, tenths / 10, PODS_TIMEOUT_S);
                fflush(stdout);
                wait_pause(100);
        }
        if (etcd && port)
                reset_warn(r,
                           "port %u is still in use. Stop the remaining containers through the container "
                           "runtime",
                           port);
}

/* Ends an API server that has closed its port, and would wait for its watches until the kubelet kills it. */
static void end_api_server(const struct reset *r) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct error unused;

        if (!r->config || !r->config->cri_socket || !r->config->node_name || busy_port(r, false))
                return;
        if (cri_new(r->config->cri_socket, &cri, &unused) == 0)
                (void)control_pod_stop(cri, r->config->node_name, POD_APISERVER, CONTROL_API_DRAIN_S);
}

int reset_control_plane_off(struct reset *r, struct unit_bus *b, struct error *e) {
        const bool ends_api = b && control_api_stops_quickly(); /* while the manifest exists */
        int k = b ? agent_off(r, b, e) : 0;

        if (k < 0)
                return k;
        if (r->keep_kubernetes)
                return 0;
        if ((k = reset_manifests(r, false, e)) < 0)
                return k;
        if (b)
                reset_wait_for_pods(r, b, false);
        if (ends_api)
                end_api_server(r);
        return 0;
}

int reset_etcd_off(struct reset *r, struct unit_bus *b, struct error *e) {
        int k;

        if (r->keep_kubernetes)
                return 0;
        if ((k = reset_manifests(r, true, e)) < 0)
                return k;
        if (!b)
                return 0;
        reset_wait_for_pods(r, b, true);
        if (root_has(r->root, KUBE_ETCD_MANIFEST))
                reset_warn(r, "the external etcd in " KUBE_ETCD_MANIFEST
                              " needs the kubelet, which is now stopped. Set up a kubelet for it before you "
                              "reboot");
        if ((k = unit_off(b, UNIT_KUBELET, !reset_keeps(r, UNIT_KUBELET), e)) < 0)
                return k;
        /* Only now, because the kubelet would start them again. */
        remove_other_pods(r);
        return 0;
}
