#include "agent/lifecycle/rollout/apply/readiness.h"
#include "agent/lifecycle/maintenance/probe.h"
#include "agent/machine/runtime/cri_container.h"
#include <errno.h>

/* The baseline is taken while the step's time to act is running. */
enum { BASELINE_MS = 300, EXEC_S = 10, EXEC_WORDS = 64 };

unsigned readiness_baseline(const struct config *c, const char *name) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        struct pod_probe probes[POD_PROBES_MAX];
        struct kubelet_probe_result r;
        unsigned failing = 0;
        size_t n;

        if (static_pod_load("", name, &pod, NULL) < 0)
                return 0;
        n = pod_probes(&pod, c->advertise_address, probes);
        for (const struct pod_probe *p = probes; p < probes + n; p++) {
                if (p->sidecar || p->type != POD_PROBE_HTTP)
                        continue;
                kubelet_probe_send(p, BASELINE_MS, NULL, &r);
                if (r.outcome != KUBELET_PROBE_OK)
                        failing |= 1U << p->kind;
        }
        return failing;
}

struct checking {
        const struct config *config;
        struct cri *cri;
        const char *pod;
        struct kubelet_probe_result *result;
        struct kept_connection *kept;
};

static bool find_running(const struct checking *x, const char *container, struct cri_container *ret) {
        struct error unused;

        if (cri_container_find_in(x->cri, x->pod, container, x->config->node_name, ret, &unused) > 0)
                return true;
        x->result->outcome = KUBELET_PROBE_NOT_READY;
        snprintf(x->result->why, sizeof x->result->why, "container %s is not running", container);
        return false;
}

static void run_exec(const struct checking *x, const struct pod_probe *p) {
        struct kubelet_probe_result *result = x->result;
        const char *argv[EXEC_WORDS + 1] = { 0 };
        struct cri_container container;
        const struct ynode *word;
        struct error why;
        int32_t status;
        int r;

        for (size_t i = 0; (word = ynode_item(p->command, i)); i++) {
                /* The kubelet expands $(VARIABLE) first. Such a probe is left to the kubelet. */
                if (i == EXEC_WORDS || !word->value || strstr(word->value, "$(") || strstr(word->value, "$$"))
                        return;
                argv[i] = word->value;
        }
        if (!find_running(x, p->container, &container))
                return;
        r = cri_container_exec(x->cri, container.id, argv, EXEC_S, &status, &why);
        if (r == 0 && status == 0)
                return;
        if (r == 0) {
                result->outcome = KUBELET_PROBE_UNREACHABLE;
                snprintf(result->why, sizeof result->why, "the kubelet's %s exits with status %d", p->field,
                         status);
                return;
        }
        result->outcome = r == -ENOEXEC ? KUBELET_PROBE_REJECTED : KUBELET_PROBE_NOT_READY;
        snprintf(result->why, sizeof result->why, "the kubelet's %s fails: %.210s", p->field, why.message);
}

static void check_probe(const struct checking *x, const struct pod_probe *p, unsigned baseline) {
        if (p->type == POD_PROBE_EXEC)
                run_exec(x, p);
        else
                kubelet_probe_send(p, PROBE_TIMEOUT_MS, x->kept, x->result);
        if (!p->sidecar && x->result->status == 404 && (baseline >> p->kind & 1))
                *x->result = (struct kubelet_probe_result){ .outcome = KUBELET_PROBE_OK };
        if (p->sidecar && x->result->outcome != KUBELET_PROBE_OK) /* it may need long to start */
                x->result->outcome = KUBELET_PROBE_NOT_READY;
}

void readiness_check(const struct config *c, struct cri *cri, struct kept_connection *kept, const char *name,
                     unsigned baseline, struct readiness *ret) {
        const struct checking x = { c, cri, name, &ret->probe, kept };
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        struct pod_probe probes[POD_PROBES_MAX];
        const struct ynode *sidecar;
        struct cri_container unused;
        struct error e;
        size_t n;

        *ret = (struct readiness){ .probe.outcome = KUBELET_PROBE_OK };
        if (static_pod_load("", name, &pod, &e) < 0)
                return; /* the caller has compared the file with the one it wrote */
        for (size_t i = 1; (sidecar = pod_container(&pod, i)); i++)
                if (!find_running(&x, ynode_text(sidecar, "name"), &unused))
                        return;
        n = pod_probes(&pod, c->advertise_address, probes);
        for (size_t i = 0; i < n && ret->probe.outcome == KUBELET_PROBE_OK; i++) {
                check_probe(&x, &probes[i], baseline);
                ret->delay_s = probes[i].delay_s;
        }
}
