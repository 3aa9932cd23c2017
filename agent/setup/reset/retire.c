#include "agent/setup/reset/retire.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/state/members/lost.h"
#include "agent/state/members/masters.h"
#include "agent/state/members/retired.h"
#include "agent/state/members/traces.h"
#include "agent/state/render/hidden_manifest.h"
#include <errno.h>

enum { MANIFEST_MAX = 1 << 20, UNIT_TIMEOUT_S = 90, GRACE_S = 2, CALL_MS = 5000, PATIENCE_MS = 15000 };
enum { PROBE_TIMEOUT_MS = 250, CLOSED_MS = 3000 };

/* etcd comes first, because stopping it ends the second quorum. */
static const char *const pods[] = { "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler" };

/* Saves a copy of the manifest under an unused name. */
static int save_manifest(const char *root, const char *pod, const char *text, size_t size) {
        char name[128], path[PATH_MAX];
        int r;

        if ((r = root_path(path, root, KUBE_RETIRED_DIR)) < 0 || (r = file_mkdir_p(path, 0700)) < 0)
                return r;
        snprintf(name, sizeof name, KUBE_RETIRED_DIR "/%s.yaml", pod);
        for (unsigned n = 1; root_has(root, name); n++)
                snprintf(name, sizeof name, KUBE_RETIRED_DIR "/%s.yaml.%u", pod, n);
        if ((r = root_path(path, root, name)) < 0)
                return r;
        return file_write(path, 0600, (gid_t)-1, text, size, FILE_EXCL);
}

/* Moves a manifest by copying and deleting, because the manifests directory may be a separate mount. */
static int move_manifest(const char *root, const char *pod, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        char name[128], path[PATH_MAX];
        size_t size;
        int r;

        snprintf(name, sizeof name, KUBE_MANIFESTS_DIR "/%s.yaml", pod);
        /* An interrupted rollout would put a hidden manifest back later. */
        if ((r = hidden_manifest_restore(root, pod, e)) < 0 || !root_has(root, name))
                return r;
        if ((r = root_path(path, root, name)) < 0 || (r = file_read(path, MANIFEST_MAX, &text, &size)) < 0 ||
            (r = save_manifest(root, pod, text, size)) < 0 || (r = file_remove(path)) < 0)
                return error_errno(e, r, name, "failed to move to " KUBE_RETIRED_DIR);
        printf("[retire] moved %s to " KUBE_RETIRED_DIR "\n", name);
        return 0;
}

/* Skips etcd if it is external. It then belongs to the operator, even if it runs here as a static pod. */
static size_t first_pod(const struct config *c) {
        return c->etcd_external.endpoints.n ? 1 : 0;
}

static int stop_containers(const struct config *c, struct error *e) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct cri_container found;
        int r = cri_new(c->cri_socket, &cri, e);

        for (size_t i = first_pod(c); i < ARRAY_SIZE(pods) && r >= 0; i++)
                if ((r = cri_container_find(cri, pods[i], c->node_name, &found, e)) > 0)
                        r = cri_container_stop(cri, found.id, GRACE_S, e);
        return r;
}

static bool listens(const struct vrrp_ip *address, uint16_t port) {
        CLEANUP(closep) int fd = socket(address->family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        struct sockaddr_storage at;
        socklen_t size = vrrp_ip_sockaddr(address, port, 0, &at);

        return fd < 0 || connect(fd, (struct sockaddr *)&at, size) == 0;
}

/* Returns the port of the first pod that is still running, or 0. */
static unsigned open_port(const struct reconcile *x) {
        const uint16_t ports[ARRAY_SIZE(pods)] = { PORT_ETCD_MEMBERS, x->config->bind_port,
                                                   PORT_CONTROLLER_MANAGER, PORT_SCHEDULER };
        const struct vrrp_ip loopback = { .family = AF_INET, .b = { 127, 0, 0, 1 } };

        for (size_t i = first_pod(x->config); i < ARRAY_SIZE(ports); i++)
                if (listens(&x->self, ports[i]) || listens(&loopback, ports[i]))
                        return ports[i];
        return 0;
}

/* Waits for the kubelet to stop the pods whose manifests were removed. A pod that is just starting has no
 * open port yet, so the ports must stay closed for a while. */
static void leave_to_kubelet(const struct reconcile *x) {
        struct waiting w = wait_begin(UNIT_TIMEOUT_S * UINT64_C(1000000), PROBE_TIMEOUT_MS);

        for (unsigned closed_ms = 0; closed_ms < CLOSED_MS && wait_more(&w);)
                closed_ms = open_port(x) ? 0 : closed_ms + PROBE_TIMEOUT_MS;
}

/* Stops the containers through the runtime if it responds, because the kubelet may be slow or dead. */
static int stop_pods_and_kubelet(const struct reconcile *x, struct unit_bus *b, struct error *e) {
        bool by_runtime = stop_containers(x->config, e) >= 0;
        int r;

        if (!by_runtime) {
                clean_line(stdout, "[retire] waiting for the kubelet to stop the pods: %s", e->message);
                leave_to_kubelet(x);
        }
        if ((r = unit_stop(b, UNIT_CERTS, UNIT_TIMEOUT_S, e)) < 0 || /* it may restart the kubelet */
            (r = unit_stop(b, UNIT_KUBELET, UNIT_TIMEOUT_S, e)) < 0)
                return r;
        return by_runtime ? stop_containers(x->config, e) : 0; /* any that the kubelet restarted */
}

/* Restarts the agent first, because it reads the retired marker at startup. */
static int stop_services(const struct reconcile *x, struct error *e) {
        static const char *const others[] = { UNIT_ENROLL_SOCKET, UNIT_ENROLL, UNIT_BUNDLE_SOCKET,
                                              UNIT_LOGS_SOCKET,   UNIT_UPKEEP, UNIT_WORKERS,
                                              UNIT_CONTENT };
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        bool changed;
        int r;

        if ((r = unit_bus_open(&b, e)) < 0)
                return r;
        if (unit_restart(b, UNIT_AGENT, UNIT_TIMEOUT_S, e) < 0)
                error_print(e);
        if ((r = stop_pods_and_kubelet(x, b, e)) < 0)
                return r;
        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                if ((r = unit_stop(b, others[i], UNIT_TIMEOUT_S, e)) < 0)
                        return r;
        if ((r = unit_disable(b, UNIT_KUBELET, &changed, e)) < 0 ||
            (r = unit_disable(b, UNIT_ENROLL_SOCKET, &changed, e)) < 0)
                return r;
        puts("[retire] stopped and disabled the kubelet");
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
        if ((r = kube_get(k, &ref, &node, e)) < 0 || !has_address(node, &x->self))
                return r;
        if ((r = traces_remove_node(k, ref.name, e)) == 0)
                clean_line(stdout, "[retire] deleted Node %s", ref.name);
        return r;
}

static int confirm(const struct reconcile *x, struct retired *note, struct error *e) {
        struct etcd_client client = etcd_client_with(&x->files, note->told_by, x->client.timeout_ms);
        struct etcd_members masters;
        unsigned port = open_port(x);
        int r;

        client.tenant = x->client.tenant;
        if (port)
                return error_set(e, EXIT_FAILED,
                                 "port %u is still in use. Stop the container through the container runtime",
                                 port);
        if ((r = masters_list(x->config, &client, &masters, e)) < 0)
                return r;
        if (!*x->root && (r = delete_node(x, &masters, e)) < 0 && r != -ENOENT)
                clean_line(stdout, "[retire] %s. If the Node still exists, run: kubectl delete node %s",
                           e->message, x->config->node_name);
        if ((r = lost_forget(&client, vrrp_ip_text(&x->self).v, e)) < 0)
                return r;
        puts("[retire] all control plane components on this machine are stopped");
        note->confirmed = true;
        return retired_store(x->root, note, e);
}

int retire_run(struct reconcile *x, struct error *e) {
        struct retired note;
        int r = 0;

        if (retired_refuse(x->root, e) == 0)
                return error_set(e, EXIT_FAILED,
                                 "this machine has not been removed from the cluster, by a recovery or "
                                 "otherwise. Run `triarch reset` to remove it");
        setlinebuf(stdout);
        clean_line(stdout, "[retire] %s", e->message);
        for (size_t i = first_pod(x->config); i < ARRAY_SIZE(pods) && r == 0; i++)
                r = move_manifest(x->root, pods[i], e);
        if (r < 0 || (!*x->root && (r = stop_services(x, e)) < 0) ||
            (r = retired_load(x->root, &note, e)) < 0)
                return r;
        return note.confirmed ? 0 : confirm(x, &note, e);
}
