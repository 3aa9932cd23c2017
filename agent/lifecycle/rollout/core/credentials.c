#include "agent/lifecycle/rollout/core/credentials.h"
#include "agent/base/clients/clock_trust.h"
#include "agent/base/clients/kube.h"
#include "agent/base/clients/served.h"
#include "agent/base/common/paths.h"
#include "agent/failover/health/expiry.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/state/generation/fields.h"
#include "agent/state/render/kubeconfig_server.h"
#include "pki/renew.h"

enum { ASK_MS = 3000 };

static const struct certificate {
        const char *name;
        size_t sans; /* offset in struct config */
        const char *fields[3];
} certificates[] = {
        { "apiserver", offsetof(struct config, cert_sans), { "apiServer.certSANs", "controlPlaneEndpoint" } },
        { "etcd-server", offsetof(struct config, etcd_server_sans), { "etcd.local.serverCertSANs" } },
        { "etcd-peer", offsetof(struct config, etcd_peer_sans), { "etcd.local.peerCertSANs" } },
};

static const char *const kubeconfigs[] = {
        KUBE_ADMIN_CONF,
        KUBE_DIR "/super-admin.conf",
        KUBE_DIR "/controller-manager.conf",
        KUBE_DIR "/scheduler.conf",
        KUBE_KUBELET_CONF,
};

/* ---- certificates ---- */

/* Removes the SANs that `other` requested, unless `c` requests them too. SANs from other sources are kept. */
static int rename_to(const struct certificate *x, const struct config *c, const struct config *other,
                     bool dry, struct error *e) {
        const struct str_list *sans = (const void *)((const char *)other + x->sans);
        CLEANUP(freep) const char **dropped = calloc(sans->n + 2, sizeof *dropped);
        struct pki_params p = leaves_params("", c);
        struct pki_error why = { 0 };
        int r;

        if (!dropped)
                return error_memory(e);
        for (size_t i = 0; i < sans->n; i++)
                dropped[i] = sans->items[i];
        dropped[sans->n] = x == certificates ? other->endpoint_host : NULL;
        r = pki_update_sans(&p, x->name, dropped, dry, &why);
        if (r < 0)
                error_from_pki(e, EXIT_FAILED, &why);
        return r;
}

static int plan_certificates(const struct transition *t, const struct rendered *before,
                             const struct rendered *after, struct plan *plan, struct error *e) {
        const struct config *c = after->config;

        for (const struct certificate *x = certificates; x < certificates + ARRAY_SIZE(certificates); x++) {
                bool here = x == certificates ? !c->witness : !c->etcd_external.endpoints.n;
                int r = here && (t->overwrite || fields_differ_in(before->text, after->text, x->fields))
                                ? rename_to(x, c, before->config, true, e)
                                : PKI_RENEW_KEPT;

                if (r < 0)
                        return r;
                if (r == PKI_RENEW_DONE)
                        plan_names_add(&plan_part_add(plan, PLAN_CREDENTIALS)->certificates, x->name);
        }
        return 0;
}

static int put_certificates(const struct plan_work *part, const struct config *c, const struct config *other,
                            struct error *e) {
        struct pki_params p = leaves_params("", c);
        int r;

        if (part->certificates.n == 0)
                return 0;
        if ((r = clock_allows_step(c, CLOCK_TRUSTED, e)) < 0)
                return r;
        for (size_t i = 0; i < ARRAY_SIZE(certificates) && r >= 0; i++)
                if (plan_names_have(&part->certificates, certificates[i].name))
                        r = rename_to(&certificates[i], c, other, false, e);
        (void)expiry_write(&p, NULL);
        return r < 0 ? r : 0;
}

/* ---- kubeconfigs ---- */

bool credentials_kubelet_is_local(const struct config *c) {
        char url[CONFIG_URL_SIZE];

        return !c->witness && kubeconfig_server_is(KUBE_KUBELET_CONF, config_api_url(c, url));
}

/* ---- both ---- */

int credentials_plan(const struct transition *t, const struct rendered *before, const struct rendered *after,
                     struct plan *plan, struct error *e) {
        char old[CONFIG_URL_SIZE], new[CONFIG_URL_SIZE];

        if (strcmp(config_endpoint_url(before->config, old), config_endpoint_url(after->config, new)) != 0) {
                if (!plan_keep(plan, old, &plan->endpoint[PLAN_OLD]) ||
                    !plan_keep(plan, new, &plan->endpoint[PLAN_NEW]))
                        return error_memory(e);
                for (size_t i = 0; i < ARRAY_SIZE(kubeconfigs); i++) {
                        enum plan_part p =
                                strcmp(kubeconfigs[i], KUBE_KUBELET_CONF) ? PLAN_CREDENTIALS : PLAN_KUBELET;

                        if (kubeconfig_server_is(kubeconfigs[i], old))
                                plan_names_add(&plan_part_add(plan, p)->kubeconfigs, kubeconfigs[i]);
                }
        }
        return plan_certificates(t, before, after, plan, e);
}

void credentials_print(const struct plan *plan, FILE *f) {
        const struct plan_work *part = &plan->parts[PLAN_CREDENTIALS];

        for (size_t i = 0; i < ARRAY_SIZE(certificates); i++)
                if (plan_names_have(&part->certificates, certificates[i].name))
                        fprintf(f, "certificate %s will be reissued with its new SANs\n",
                                certificates[i].name);
        for (size_t i = 0; i < ARRAY_SIZE(kubeconfigs); i++)
                if (plan_names_have(&part->kubeconfigs, kubeconfigs[i]) ||
                    plan_names_have(&plan->parts[PLAN_KUBELET].kubeconfigs, kubeconfigs[i]))
                        fprintf(f, "%s\n    - server: %s\n    + server: %s\n", kubeconfigs[i],
                                plan->endpoint[PLAN_OLD], plan->endpoint[PLAN_NEW]);
}

int credentials_put(const struct plan *plan, enum plan_part p, enum plan_direction w, struct error *e) {
        CLEANUP(rendered_done) struct rendered goal = { 0 }, other = { 0 };
        const struct plan_work *part = &plan->parts[p];
        int r;

        if ((r = plan_rendered(plan, w, &goal, e)) < 0 ||
            (r = plan_rendered(plan, plan_other_direction(w), &other, e)) < 0)
                return r;
        r = put_certificates(part, goal.config, other.config, e);
        for (size_t i = 0; i < ARRAY_SIZE(kubeconfigs) && r == 0 && plan->endpoint[w]; i++)
                if (plan_names_have(&part->kubeconfigs, kubeconfigs[i]))
                        r = kubeconfig_server_replace(kubeconfigs[i], plan->endpoint[plan_other_direction(w)],
                                                      plan->endpoint[w], e);
        return r;
}

static bool is_served(const struct config *c, const char *name, struct error *e) {
        struct pki_params p = leaves_params("", c);
        struct served served = { 0 };
        struct served_port port;
        struct pki_leaf leaf;

        if (pki_leaf_named(&p, name, &leaf) > 0 && served_port_of(c, name, &port))
                served_fetch(&port, 1, SERVED_TIMEOUT_MS, &served);
        error_set(e, EXIT_FAILED, "the new certificate %s is not being served yet", name);
        return served_is(&served, leaf.hash);
}

static bool endpoint_answers(struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;

        if (kube_open(KUBE_ADMIN_CONF, NULL, &k, e) < 0)
                return false;
        kube_limits(k, ASK_MS, 0);
        return kube_get(k, &(struct kube_ref){ "v1", "Namespace", NULL, "kube-system" }, NULL, e) == 0;
}

bool credentials_verified(const struct plan *plan, enum plan_direction w, struct error *e) {
        const struct plan_work *part = &plan->parts[PLAN_CREDENTIALS];
        CLEANUP(rendered_done) struct rendered s = { 0 };

        if (plan_rendered(plan, w, &s, e) < 0)
                return false;
        for (size_t i = 0; i < ARRAY_SIZE(certificates); i++)
                if (plan_names_have(&part->certificates, certificates[i].name) &&
                    !is_served(s.config, certificates[i].name, e))
                        return false;
        return !plan_names_have(&part->kubeconfigs, KUBE_ADMIN_CONF) || endpoint_answers(e);
}
