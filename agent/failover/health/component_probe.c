#include "agent/failover/health/component_probe.h"
#include "agent/base/clients/kube.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/failover/health/component_tracker.h"
#include "agent/failover/health/kubelet_probe.h"
#include "agent/state/render/leader_election.h"
#include "pki/kubeconfig.h"
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>

enum { EVERY_US = 10000000, SOON_US = 2000000, PAUSE_MS = 1000, CALL_MS = 5000 };
enum { DEFAULT_LEASE_S = 15, KUBECONFIG_SIZE_MAX = 1 << 20 };

struct watched {
        bool optional; /* the operator has skipped the phase that writes its manifest */
        struct kube *kube;
        struct component_tracker tracker;
};

struct component_probe {
        pthread_t thread;
        atomic_bool stop;
        char node_ip[CONFIG_HOST_PORT_SIZE], server[CONFIG_URL_SIZE];
        struct kept_connection connection;
        struct kube *admin;
        struct watched v[COMPONENTS];
};

/* ---- the pod ---- */

static enum component_state probe_liveness(struct component_probe *p, const struct static_pod *pod) {
        struct pod_probe probes[POD_PROBES_MAX];
        const size_t n = pod_probes(pod, p->node_ip, probes);
        struct kubelet_probe_result result;

        for (const struct pod_probe *x = probes; x < probes + n; x++) {
                if (x->sidecar || x->type == POD_PROBE_EXEC || strcmp(x->field, "livenessProbe") != 0)
                        continue;
                kubelet_probe_send(x, CALL_MS, x->type == POD_PROBE_TCP ? NULL : &p->connection, &result);
                if (result.outcome == KUBELET_PROBE_OK)
                        return COMPONENT_HEALTHY;
                return result.outcome == KUBELET_PROBE_UNREACHABLE ? COMPONENT_NOT_RUNNING
                                                                   : COMPONENT_UNHEALTHY;
        }
        return COMPONENT_UNKNOWN;
}

/* ---- the Lease ---- */

/* A path to a certificate means something else in the container, so such a kubeconfig cannot be tried here.
 */
static bool is_self_contained(const char *kubeconfig) {
        CLEANUP(pki_kubeconfig_done) struct pki_kubeconfig c = { 0 };
        CLEANUP(secret_freep) char *text = NULL;
        char why[200];
        size_t size;

        if (file_read(kubeconfig, KUBECONFIG_SIZE_MAX, &text, &size) < 0)
                return false;
        return pki_kubeconfig_parse(text, size, &c, why) == 0 && ((c.crt_pem && c.key_pem) || c.token);
}

/* Returns false, and closes the client, if the request fails: the kubeconfig may have been renewed. */
static bool read_lease(struct kube **k, const struct leader_election *election,
                       struct component_sample *ret) {
        const struct kube_ref ref = { "coordination.k8s.io/v1", "Lease", election->namespace,
                                      election->lease };
        CLEANUP(jread_decref) json_t *lease = NULL;
        const json_t *spec;
        struct error unused;
        json_int_t seconds;
        int r;

        kube_limits(*k, CALL_MS, 0);
        r = kube_get(*k, &ref, &lease, &unused);
        if (r < 0 && r != -ENOENT) {
                kube_free(TAKE_PTR(*k));
                return false;
        }
        spec = json_object_get(lease, "spec");
        seconds = json_int(spec, "leaseDurationSeconds");
        ret->lease_s = seconds > 0 && seconds <= INT_MAX ? (unsigned)seconds : DEFAULT_LEASE_S;
        if (*json_text(spec, "holderIdentity"))
                snprintf(ret->renewal, sizeof ret->renewal, "%s", json_text(spec, "renewTime"));
        return true;
}

/* admin.conf is the control: it shows whether the kubeconfig or the API server is at fault. */
static void ask_api_server(struct component_probe *p, struct watched *w,
                           const struct leader_election *election, struct component_sample *ret) {
        bool tried;

        if (!w->kube && election->enabled && is_self_contained(election->kubeconfig))
                (void)kube_open(election->kubeconfig, NULL, &w->kube, NULL);
        tried = w->kube && election->enabled;
        ret->api_answers = tried && read_lease(&w->kube, election, ret);
        if (ret->api_answers)
                return;
        if (!p->admin && kube_open(KUBE_ADMIN_CONF, p->server, &p->admin, NULL) < 0)
                return;
        ret->api_answers = read_lease(&p->admin, election, ret);
        if (tried && ret->api_answers)
                ret->state = COMPONENT_NO_ACCESS;
}

/* ---- the rounds ---- */

static struct component_sample take_sample(struct component_probe *p, unsigned component) {
        const char *name = component_name(component);
        struct leader_election election = { .enabled = false };
        struct component_sample sample = { .state = COMPONENT_NO_MANIFEST };
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        const int r = static_pod_load("", name, &pod, NULL);

        if (r == 0) {
                sample.state = probe_liveness(p, &pod);
                leader_election_read(&pod, name, &election);
        } else if (r == -ENOENT && p->v[component].optional) {
                sample.state = COMPONENT_UNKNOWN;
        }
        sample.elects = election.enabled;
        if (!sample.elects && !component_is_faulty(sample.state)) {
                sample.api_answers = true; /* nothing depends on it */
                return sample;
        }
        if (!sample.elects) /* any Lease shows whether the API server answers */
                election = (struct leader_election){ .namespace = "kube-system", .lease = "kube-scheduler" };
        ask_api_server(p, &p->v[component], &election, &sample);
        return sample;
}

/* Returns true if the next round should follow soon. */
static bool run_round(struct component_probe *p) {
        struct components all;
        bool soon = false;

        for (unsigned i = 0; i < COMPONENTS; i++) {
                const struct component_sample sample = take_sample(p, i);

                soon |= component_track(&p->v[i].tracker, &sample, monotonic_us() / 1000000);
                all.v[i] = p->v[i].tracker.status;
        }
        (void)components_store(&all); /* the status becomes unknown if this keeps failing */
        return soon;
}

static void *run(void *arg) {
        struct component_probe *p = arg;

        while (!p->stop) {
                const struct waiting rest = wait_begin(run_round(p) ? SOON_US : EVERY_US, PAUSE_MS);

                while (!p->stop && wait_more(&rest))
                        ;
        }
        return NULL;
}

static bool is_skipped(const struct config *c, unsigned component) {
        static const char *const phases[COMPONENTS] = {
                [COMPONENT_CONTROLLER_MANAGER] = "control-plane/controller-manager",
                [COMPONENT_SCHEDULER] = "control-plane/scheduler",
        };

        return str_list_has(&c->skip_phases, phases[component]);
}

int component_probe_start(const struct config *c, struct component_probe **ret, struct error *e) {
        CLEANUP(freep) struct component_probe *p = calloc(1, sizeof *p);
        int r;

        if (!p)
                return error_memory(e);
        snprintf(p->node_ip, sizeof p->node_ip, "%s", c->advertise_address);
        config_api_url(c, p->server);
        for (unsigned i = 0; i < COMPONENTS; i++)
                p->v[i].optional = is_skipped(c, i);
        if ((r = pthread_create(&p->thread, NULL, run, p)) != 0)
                return error_errno(e, -r, NULL,
                                   "failed to start the check of the scheduler and controller manager");
        *ret = TAKE_PTR(p);
        return 0;
}

void component_probe_stop(struct component_probe *p) {
        if (!p)
                return;
        p->stop = true;
        pthread_join(p->thread, NULL);
        for (unsigned i = 0; i < COMPONENTS; i++)
                kube_free(p->v[i].kube);
        kube_free(p->admin);
        kept_connection_done(&p->connection);
        free(p);
}
