/* The release of the Leases. kube-controller-manager never releases its own. kube-scheduler does, but only
 * while the local API server works. A follower takes an empty Lease at its next poll, within 4.4 seconds. */
#include "agent/base/clients/etcd_own.h"
#include "agent/base/clients/shutdown.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/ports.h"
#include "agent/base/util/file.h"
#include "agent/failover/nodes/departure.h"
#include "agent/lifecycle/maintenance/handover_priv.h"
#include "agent/machine/runtime/cri.h"
#include "agent/setup/pods/control.h"
#include "agent/setup/preflight/checks.h"
#include "agent/state/render/leader_election.h"
#include <errno.h>
#include <sys/utsname.h>

#define LEASE_API "coordination.k8s.io/v1"

enum { GRACE_S = 1, RETRY_MS = 100 };

struct candidate {
        enum control_pod pod;
        unsigned port;
        struct leader_election election;
};

struct release {
        const struct handover *h;
        struct waiting step;
        struct cri *cri;
        struct kube *api;
        size_t n_servers; /* as in handover_host_is_unique() */
        struct utsname machine;
        struct error ambiguity; /* why a holder with this host name may run elsewhere; or empty */
};

static void release_done(struct release *x) {
        cri_free(x->cri);
        kube_free(x->api);
}

static struct kube *api_of(const struct release *x) {
        kube_limits(x->api, handover_timeout_ms(&x->step), 0);
        return x->api;
}

/* ---- the components ---- */

static bool load_manifest(enum control_pod p, struct static_pod *ret) {
        CLEANUP(freep) char *text = NULL;
        char retired[PATH_MAX];
        size_t size;

        if (static_pod_load("", control_pod_name(p), ret, NULL) == 0)
                return true;
        snprintf(retired, sizeof retired, KUBE_RETIRED_DIR "/%s", control_pod_file(p));
        return file_read(retired, YAML_MAX_SIZE, &text, &size) >= 0 &&
               static_pod_parse(text, size, retired, ret, NULL) == 0;
}

/* A restarted process polls at once, so it would win the Lease again. */
static bool kubelet_may_restart(const struct handover *h, enum control_pod p) {
        char shown[PATH_MAX];

        snprintf(shown, sizeof shown, KUBE_MANIFESTS_DIR "/%s", control_pod_file(p));
        return !h->kubelet_stopped && access(shown, F_OK) == 0;
}

/* Returns false if there is nothing to hand over. */
static bool load_component(const struct handover *h, unsigned component, struct candidate *ret) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        const bool is_scheduler = component == COMPONENT_SCHEDULER;

        ret->pod = is_scheduler ? POD_SCHEDULER : POD_CONTROLLER_MANAGER;
        if (kubelet_may_restart(h, ret->pod) || !load_manifest(ret->pod, &pod))
                return false;
        ret->port = static_pod_probe_port(&pod) ?: is_scheduler ? PORT_SCHEDULER : PORT_CONTROLLER_MANAGER;
        leader_election_read(&pod, component_name(component), &ret->election);
        return ret->election.enabled;
}

/* The runtime alone would miss a process in a container with another name. */
static bool has_exited(const struct release *x, const struct candidate *p) {
        return control_pod_state(x->cri, x->h->config->node_name, p->pod) == CONTAINER_DOWN &&
               preflight_try_listen((uint16_t)p->port, (struct in_addr){ INADDR_ANY }) == 0;
}

/* ---- the cluster ---- */

enum server_choice { SERVER_CHOSEN, SERVER_NONE_STAYS };

/* Connects to a master that stays. Without the list of masters, this master's etcd is down, so only another
 * master can respond at the control plane endpoint. Returns an enum server_choice, or a negative errno. */
static int open_api(struct release *x, struct error *e) {
        const struct config *c = x->h->config;
        const struct handover_master *other;
        struct handover_masters all;
        struct etcd_members members;
        struct etcd_client client;
        struct etcd_files files;
        char url[CONFIG_URL_SIZE];

        if (etcd_own_client(c, "", HANDOVER_CALL_MS, &files, &client, e) < 0 ||
            handover_survey(c, client, 0, &x->step, &members, &all, e) < 0)
                return kube_open(KUBE_ADMIN_CONF, NULL, &x->api, e);
        x->n_servers = 1;
        for (const struct handover_master *m = all.v; m < all.v + all.n; m++)
                x->n_servers += !m->probe.self && m->probe.api_runs;
        other = handover_server(&all);
        if (other)
                return kube_open(KUBE_ADMIN_CONF, config_url(other->probe.address, c->bind_port, url),
                                 &x->api, e);
        if (x->h->restarts)
                return kube_open_local(c, &x->api, e);
        if (all.n > 1)
                handover_print(x->h, "%s keeps its Leases, because no healthy master stays", c->node_name);
        return SERVER_NONE_STAYS;
}

/* A clone, or a machine that has been replaced, has the host name of a running master. */
static int check_node(struct release *x, struct error *e) {
        struct departure unused;
        char boot[BOOT_ID_SIZE];
        int r;

        if ((r = boot_id(boot)) < 0)
                return error_errno(e, r, NULL, "failed to read the boot ID");
        r = departure_prepare(api_of(x), x->h->config->node_name, boot, &unused, e);
        if (r == -ESTALE)
                x->ambiguity = *e;
        return r == -ESTALE || r == -ENOENT ? 0 : r; /* a removal deletes the Node */
}

static int check_host_name(struct release *x, struct error *e) {
        static const struct kube_ref leases = { LEASE_API, "Lease", "kube-system", NULL };
        CLEANUP(jread_decref) json_t *identities = NULL;
        const char *host = x->machine.nodename;
        const int r = kube_list_cached(api_of(x), &leases, "apiserver.kubernetes.io/identity",
                                       "kube-apiserver", &identities, e);

        if (r < 0)
                return r;
        if (!handover_host_is_unique(host, x->h->config->node_name, json_array_size(identities),
                                     x->n_servers))
                error_set(&x->ambiguity, EXIT_FAILED, "another master may have the host name %s too", host);
        return 0;
}

static int prepare(struct release *x, struct error *e) {
        int r;

        if (!x->h->config->cri_socket)
                return error_set(e, EXIT_FAILED, "the container runtime is unknown");
        if (uname(&x->machine) < 0)
                return error_errno(e, -errno, NULL, "failed to read the host name");
        if ((r = cri_new(x->h->config->cri_socket, &x->cri, e)) < 0)
                return r;
        if ((r = check_node(x, e)) < 0)
                return r;
        return check_host_name(x, e);
}

/* ---- one Lease ---- */

/* The exit is confirmed after the read, and the patch applies only to the version that was read. So the
 * holder in that version has exited, even if a new process has started since. */
static int try_release(const struct release *x, const struct candidate *p, struct error *e) {
        const struct kube_ref ref = { LEASE_API, "Lease", p->election.namespace, p->election.lease };
        CLEANUP(jread_decref) json_t *lease = NULL, *patch = NULL;
        int r = kube_get(api_of(x), &ref, &lease, e);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if (!handover_lease_is_held_on(lease, x->machine.nodename))
                return 0;
        if (*x->ambiguity.message)
                return error_file(e, -ESTALE, NULL, "%s", x->ambiguity.message);
        if (!has_exited(x, p))
                return error_file(e, -ESTALE, NULL, "its process may still be running");
        patch = json_pack("{s:{s:s}, s:{s:s}}", "metadata", "resourceVersion",
                          json_text(json_object_get(lease, "metadata"), "resourceVersion"), "spec",
                          "holderIdentity", "");
        if (!patch)
                return error_memory(e);
        if ((r = kube_patch(api_of(x), &ref, KUBE_PATCH_MERGE, patch, NULL, e)) < 0)
                return r;
        handover_print(x->h, "released the Lease of %s", control_pod_name(p->pod));
        return 0;
}

static bool stop_and_release(const struct release *x, const struct candidate *p) {
        struct error e;
        int r;

        (void)control_pod_stop(x->cri, x->h->config->node_name, p->pod, GRACE_S);
        /* The last renewal of the process may still be in flight. */
        do
                r = try_release(x, p, &e);
        while ((r == -EBUSY || r == -EAGAIN) && wait_more(&x->step));
        if (r < 0)
                handover_print(x->h, "warning: failed to release the Lease of %s: %s",
                               control_pod_name(p->pod), e.message);
        return r == 0;
}

unsigned handover_leases(const struct handover *h, unsigned components) {
        CLEANUP(release_done) struct release x = { .h = h, .step = wait_begin(h->limit_us, RETRY_MS) };
        struct candidate v[COMPONENTS];
        unsigned left = 0;
        struct error e;
        int r;

        for (unsigned i = 0; i < COMPONENTS; i++)
                if (components & 1U << i && load_component(h, i, &v[i]))
                        left |= 1U << i;
        if (!left)
                return 0;
        r = open_api(&x, &e);
        if (r == SERVER_NONE_STAYS)
                return 0;
        if (r < 0 || prepare(&x, &e) < 0) {
                handover_print(h, "warning: failed to release the Leases: %s", e.message);
                return left;
        }
        for (unsigned i = 0; i < COMPONENTS; i++)
                if (left & 1U << i && stop_and_release(&x, &v[i]))
                        left &= ~(1U << i);
        return left;
}
