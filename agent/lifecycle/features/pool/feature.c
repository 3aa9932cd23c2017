/* The checks before a change of serviceAddresses. */
#include "agent/failover/services/availability.h"
#include "agent/lifecycle/features/pool/preview.h"
#include "agent/lifecycle/rollout/propose/preview_check.h"
#include "agent/state/generation/document.h"
#include "agent/state/generation/fields.h"

static void add_finding(void *findings, bool error, const char *text) {
        finding_add(findings, error ? FINDING_ERROR : FINDING_WARNING, "%s", text);
}

static bool is_same(const struct pool *a, const struct pool *b) {
        return a->n == b->n && !memcmp(a->v, b->v, a->n * sizeof *a->v);
}

static void check_services(const struct config *own, const struct config *to, json_t *findings) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct error e;

        if (to->pool.n > 0 && (kube_open_local(own, &k, &e) < 0 || pool_preview(k, to, findings, &e) < 0))
                finding_add(findings, FINDING_WARNING,
                            "failed to check which addresses the Services will get: %s", e.message);
}

/* Checks the addresses that are added or removed against the VIPs, the network and the cluster. */
static void check_config(const struct preview_check *c) {
        const struct config *own = c->session->own, *from = c->from.config, *to = c->to.config;
        json_t *findings = c->preview->findings;
        const struct pool_findings report = { add_finding, findings };
        const struct vip_config *vip = config_vip(from);
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct error e;

        if (is_same(&from->pool, &to->pool)) {
                if (from->service_class_only != to->service_class_only)
                        check_services(own, to, findings);
                return;
        }
        pool_check_vips(from, to, &report);
        if (vip && vip->interface)
                pool_check_network(vip, &from->pool, &to->pool, &report);
        if (kube_open_local(own, &k, &e) < 0 ||
            pool_check_cluster(k, &from->pool, &to->pool, &report, &e) < 0)
                finding_add(findings, FINDING_ERROR,
                            "serviceAddresses cannot be changed without checking the Nodes and Services: %s",
                            e.message);
        else
                check_services(own, to, findings);
}

static bool has(const json_t *goal, const char *field) {
        return goal && fields_differ_in("", generation_text(goal), (const char *const[]){ field, NULL });
}

static void check_machine(const struct transition *t) {
        if (!t->own->witness && t->own->pool.n == 0 && t->to != t->from && has(t->to, "serviceAddresses"))
                pool_check_machine(&(struct pool_findings){ add_finding, t->findings });
}

const struct feature pool_feature = {
        .check_config = check_config,
        .check_machine = check_machine,
};
