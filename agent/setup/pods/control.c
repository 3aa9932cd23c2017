/* The containers, and the sequences for several pods. Numbers in parentheses refer to control.h. */
#include "agent/setup/pods/control.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/setup/pods/data_dir.h"
#include "agent/setup/preflight/checks.h"
#include <errno.h>

enum { UNIT_S = 90, GRACE_S = 2, ETCD_GRACE_S = 10, PAUSE_MS = 100 };

static uint16_t port_of(const struct config *c, enum control_pod p) {
        const uint16_t ports[CONTROL_PODS] = { PORT_ETCD_MEMBERS, c->bind_port, PORT_CONTROLLER_MANAGER,
                                               PORT_SCHEDULER };

        return ports[p];
}

/* ---- one container ---- */

static enum container_state find(struct cri *cri, const char *node, enum control_pod p,
                                 struct cri_container *ret, struct error *e) {
        int r = cri_container_find(cri, control_pod_name(p), node, ret, e);

        if (r < 0)
                return CONTAINER_UNKNOWN;
        return r > 0 ? CONTAINER_UP : CONTAINER_DOWN;
}

enum container_state control_pod_state(struct cri *cri, const char *node, enum control_pod p) {
        struct cri_container container;
        struct error unused;

        return find(cri, node, p, &container, &unused);
}

bool control_pod_await(struct cri *cri, const char *node, enum control_pod p, enum container_state wanted) {
        enum { LIMIT_US = 10000000, EVERY_MS = 200 };
        const struct waiting w = wait_begin(LIMIT_US, EVERY_MS);
        enum container_state state;

        do
                state = control_pod_state(cri, node, p);
        while (state != wanted && state != CONTAINER_UNKNOWN && wait_more(&w));
        return state == wanted;
}

enum container_state control_pod_stop(struct cri *cri, const char *node, enum control_pod p,
                                      unsigned grace_s) {
        struct cri_container container;
        struct error unused;
        const enum container_state state = find(cri, node, p, &container, &unused);

        if (state == CONTAINER_UP)
                (void)cri_container_stop(cri, container.id, grace_s, &unused);
        return state;
}

/* The kubelet polls the runtime once a second, and needs two polls to finish a pod's termination. */
void control_pods_settle(void) {
        wait_pause(2000);
}

/* ---- hidden pods ---- */

/* Stops the containers of the pods up to `last`. Returns true if one was still running. */
static bool stop_once(const struct config *c, enum control_pod last) {
        static const enum control_pod order[] = { POD_APISERVER, POD_ETCD, POD_CONTROLLER_MANAGER,
                                                  POD_SCHEDULER };
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct error unused;
        bool found = false;

        if (cri_new(c->cri_socket, &cri, &unused) < 0)
                return false;
        for (size_t i = 0; i < ARRAY_SIZE(order); i++) {
                const unsigned grace_s = order[i] == POD_ETCD ? ETCD_GRACE_S : 0;

                if (order[i] <= last)
                        found |= control_pod_stop(cri, c->node_name, order[i], grace_s) == CONTAINER_UP;
        }
        return found;
}

/* If the runtime does not respond, etcd's file lock decides. */
static int stop_up_to(const struct config *c, enum control_pod last, const char *data_dir, struct error *e) {
        const struct waiting w = wait_begin(c->timeouts.control_plane_us, PAUSE_MS);

        do {
                const bool was_running = stop_once(c, last);

                if (!was_running && !data_dir_in_use(data_dir))
                        return 0;
        } while (wait_more(&w));
        return error_set(e, EXIT_FAILED, "timed out waiting for etcd to stop");
}

int control_pods_stop_member(const struct config *c, const char *data_dir, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int r;

        if ((r = unit_bus_open(&b, e)) < 0)
                return r;
        /* The API server would delay etcd's next start (3). */
        if ((r = control_pod_hide(POD_APISERVER, e)) < 0)
                return r;
        if ((r = control_pod_hide(POD_ETCD, e)) < 0)
                return r;
        /* The running kubelet might start the old pods again (2). */
        if ((r = unit_restart(b, UNIT_KUBELET, UNIT_S, e)) < 0)
                return r;
        return stop_up_to(c, POD_APISERVER, data_dir, e);
}

int control_pods_start_member(struct error *e) {
        int r = control_pod_show("", POD_ETCD, e);

        return r < 0 ? r : control_pod_show("", POD_APISERVER, e);
}

int control_pods_stop_all(const struct config *c, const char *data_dir, struct error *e) {
        int r = control_pod_hide(POD_ETCD, e);

        return r < 0 ? r : stop_up_to(c, POD_SCHEDULER, data_dir, e);
}

/* ---- parked pods ---- */

struct parking {
        const char *root;
        const struct config *config;
        const char *data_dir;
};

static bool port_is_bound(uint16_t port) {
        return preflight_try_listen(port, (struct in_addr){ INADDR_ANY }) == -EADDRINUSE;
}

/* Stops the container (1), and tells whether it had exited. Without the runtime, its port decides. */
static bool try_stop(const struct parking *x, enum control_pod p) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        enum container_state state = CONTAINER_UNKNOWN;
        struct error unused;

        if (cri_new(x->config->cri_socket, &cri, &unused) == 0)
                state = control_pod_stop(cri, x->config->node_name, p, GRACE_S);
        if (state == CONTAINER_UP)
                return false;
        if (state == CONTAINER_UNKNOWN && port_is_bound(port_of(x->config, p)))
                return false;
        return p != POD_ETCD || !data_dir_in_use(x->data_dir);
}

static int wait_for_exit(const struct parking *x, enum control_pod p, const struct waiting *w,
                         struct error *e) {
        struct progress progress = { .phase = "recover" };
        char what[64];

        snprintf(what, sizeof what, "for %s to stop", control_pod_name(p));
        while (!try_stop(x, p)) {
                if (!wait_more(w))
                        return error_set(e, EXIT_FAILED,
                                         "timed out waiting for %s to stop. See `journalctl -u kubelet`",
                                         control_pod_name(p));
                progress_update(&progress, w, what, NULL);
        }
        return 0;
}

static int park_range(const struct parking *x, enum control_pod first, enum control_pod last,
                      struct error *e) {
        const struct waiting w = wait_begin(x->config->timeouts.control_plane_us, PAUSE_MS);
        int r;

        for (enum control_pod p = first; p <= last; p++)
                if ((r = control_pod_park(x->root, p, e)) < 0)
                        return r;
        if (is_offline_root(x->root))
                return 0;
        for (enum control_pod p = first; p <= last; p++) {
                r = wait_for_exit(x, p, &w, e);
                progress_clear();
                if (r < 0)
                        return r;
        }
        return 0;
}

int control_pods_park(const char *root, const struct config *c, const char *data_dir, struct error *e) {
        const struct parking x = { root, c, data_dir };
        int r = park_range(&x, POD_APISERVER, POD_SCHEDULER, e);

        return r < 0 ? r : park_range(&x, POD_ETCD, POD_ETCD, e);
}

/* ---- retired pods: etcd comes first, because stopping it ends the second quorum ---- */

static enum control_pod first_own_pod(const struct config *c) {
        return c->etcd_external.endpoints.n ? POD_APISERVER : POD_ETCD;
}

int control_pods_retire(const char *root, const struct config *c, struct error *e) {
        int r = 0;

        for (enum control_pod p = first_own_pod(c); p < CONTROL_PODS && r == 0; p++)
                r = control_pod_retire(root, p, e);
        return r;
}

static int stop_own_containers(const struct config *c, struct error *e) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        int r = cri_new(c->cri_socket, &cri, e);

        for (enum control_pod p = first_own_pod(c); p < CONTROL_PODS && r >= 0; p++) {
                struct cri_container container;

                r = cri_container_find(cri, control_pod_name(p), c->node_name, &container, e);
                if (r > 0)
                        r = cri_container_stop(cri, container.id, GRACE_S, e);
        }
        return r;
}

static bool listens(const struct vrrp_ip *address, uint16_t port) {
        CLEANUP(closep) int fd = socket(address->family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        struct sockaddr_storage at;
        socklen_t size = vrrp_ip_sockaddr(address, port, 0, &at);

        return fd < 0 || connect(fd, (struct sockaddr *)&at, size) == 0;
}

unsigned control_pods_open_port(const struct config *c, const struct vrrp_ip *node_ip) {
        const struct vrrp_ip loopback = { .family = AF_INET, .b = { 127, 0, 0, 1 } };

        for (enum control_pod p = first_own_pod(c); p < CONTROL_PODS; p++)
                if (listens(node_ip, port_of(c, p)) || listens(&loopback, port_of(c, p)))
                        return port_of(c, p);
        return 0;
}

/* Waits for the kubelet to stop the pods. A pod that is just starting has no open port yet, so the ports must
 * stay closed for a while. */
static void leave_to_kubelet(const struct config *c, const struct vrrp_ip *node_ip) {
        enum { EVERY_MS = 250, CLOSED_MS = 3000 };
        const struct waiting w = wait_begin(UNIT_S * UINT64_C(1000000), EVERY_MS);

        for (unsigned closed_ms = 0; closed_ms < CLOSED_MS && wait_more(&w);)
                closed_ms = control_pods_open_port(c, node_ip) ? 0 : closed_ms + EVERY_MS;
}

int control_pods_stop_retired(const struct config *c, const struct vrrp_ip *node_ip, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        const bool by_runtime = stop_own_containers(c, e) >= 0;
        int r;

        if (!by_runtime) {
                clean_line(stdout, "[retire] waiting for the kubelet to stop the pods: %s", e->message);
                leave_to_kubelet(c, node_ip);
        }
        if ((r = unit_bus_open(&b, e)) < 0)
                return r;
        /* This service may restart the kubelet. */
        if ((r = unit_stop(b, UNIT_CERTS, UNIT_S, e)) < 0)
                return r;
        if ((r = unit_stop(b, UNIT_KUBELET, UNIT_S, e)) < 0)
                return r;
        /* The kubelet may have started some of them again (2). */
        return by_runtime ? stop_own_containers(c, e) : 0;
}
