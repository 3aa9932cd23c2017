/* Validation of the constraints between the fields of kubeadm's kinds: feature gates, external etcd,
 * validity periods, bootstrap tokens and registries. */
#include "agent/base/common/paths.h"
#include "agent/base/config/fields.h"
#include "agent/base/config/image_tags.h"
#include "agent/base/util/text.h"
#include "templates/command.h"
#include "templates/gates.h"
#include "templates/manifest.h"
#include "templates/removed.h"
#include "templates/versions.h"

/* ---- feature gates ---- */

/* The kubeadm gates for which triarch's behavior is fixed. templates/versions.c lists the gates of each
 * version. */
static const struct {
        const char *name;
        bool on;
        const char *reason;
} always[] = {
        { "EtcdLearnerMode", true, "an etcd member always joins as a learner" },
        { "RootlessControlPlane", false, "the control plane pods run as root" },
        { "UpgradeAddonsBeforeControlPlane", false,
          "triarch does not upgrade add-ons before the control plane" },
        { "WaitForAllControlPlaneComponents", true, "init always waits for all control plane components" },
};

/* Recognizes the machine's own configuration file. It may contain a gate that an older release accepted.
 * Such a gate has no effect, and the agent must still start. */
static bool is_own_file(const struct config_reader *r) {
        return text_has_suffix(r->file, TRIARCH_CONFIG_FILE);
}

static int check_known(struct config_reader *r, const struct feature_gate *given,
                       const struct tmpl_gate_rule *g, unsigned minor) {
        if (g && minor >= g->first && (minor <= g->last || is_own_file(r)))
                return 0;
        return config_blame(
                r, BLAME(&given->name), "featureGates: kubeadm 1.%u does not have the feature gate \"%s\"%s",
                minor, given->name,
                !strcmp(given->name, "PublicKeysECDSA") ? ". Use encryptionAlgorithm: ECDSA-P256 instead"
                : g && minor > g->last                  ? " anymore. Remove it"
                                                        : "");
}

static int check_gate(struct config_reader *r, const struct feature_gate *given) {
        const struct tmpl_gate_rule *g = tmpl_gate_find(given->name);
        unsigned minor = tmpl_version_find(r->c->kubernetes_version)->minor;
        int k = check_known(r, given, g, minor);

        if (k < 0)
                return k;
        for (size_t i = 0; i < ARRAY_SIZE(always); i++)
                if (!strcmp(always[i].name, given->name) && always[i].on != given->on)
                        return config_blame(r, BLAME(&given->on), "featureGates: %s cannot be %s: %s",
                                            given->name, given->on ? "true" : "false", always[i].reason);
        if (g->locked && minor >= g->locked && !given->on)
                return config_blame(r, BLAME(&given->on),
                                    "featureGates: %s cannot be false in Kubernetes 1.%u", g->name, minor);
        return 0;
}

static int check_gates(struct config_reader *r) {
        const struct config *c = r->c;
        int k;

        for (size_t i = 0; i < c->feature_gates.n; i++)
                if ((k = check_gate(r, &c->feature_gates.items[i])) < 0)
                        return k;
        if (config_place(r, &c->alg) && config_gate(c, "PublicKeysECDSA", false) &&
            c->alg != ALG_ECDSA_P256 && c->alg != ALG_ECDSA_P384)
                return config_blame(r, BLAME(&c->alg),
                                    "encryptionAlgorithm: RSA conflicts with the feature gate "
                                    "PublicKeysECDSA. Remove the gate");
        return 0;
}

/* ---- external etcd ---- */

/* Requires httpEndpoints to be among the endpoints, because preflight queries those for version and
 * health. */
static int check_http_endpoints(struct config_reader *r, const struct external_etcd *x) {
        for (size_t i = 0; i < x->http_endpoints.n; i++)
                if (!str_list_has(&x->endpoints, x->http_endpoints.items[i]))
                        return config_blame(r, BLAME(&x->http_endpoints),
                                            "etcd.external.httpEndpoints: \"%s\" is not listed in endpoints, "
                                            "and triarch queries only those. Remove it",
                                            x->http_endpoints.items[i]);
        return 0;
}

static int check_external_etcd(struct config_reader *r) {
        const struct external_etcd *x = &r->c->etcd_external;

        if (!x->endpoints.n)
                return 0;
        if (!x->cert_file != !x->key_file)
                return config_blame(r, BLAME(&x->cert_file, &x->key_file),
                                    "etcd.external: certFile and keyFile must be set together");
        if (x->cert_file && !x->ca_file)
                return config_blame(
                        r, BLAME(&x->cert_file),
                        "etcd.external: certFile and keyFile require caFile, to verify the server");
        for (size_t i = 0; x->ca_file && i < x->endpoints.n; i++)
                if (strncmp(x->endpoints.items[i], "https://", 8) != 0)
                        return config_blame(r, BLAME(&x->endpoints),
                                            "etcd.external.endpoints: \"%s\" must begin with https:// "
                                            "because caFile is set",
                                            x->endpoints.items[i]);
        return check_http_endpoints(r, x);
}

/* ---- components ---- */

/* The checks for extra arguments and feature gates with which a component would exit. They apply to new input
 * only: the agent, renewal and recovery must load a stored configuration whatever these tables say. */

struct arguments {
        const char *field, *component, *version;
        const struct name_values *list;
};

static int check_command(struct config_reader *r, const struct arguments *a) {
        CLEANUP(freep) struct tmpl_pair *args = calloc(a->list->n + 1, sizeof *args);
        const struct tmpl_command command = { .component = a->component,
                                              .version = a->version,
                                              .args = args,
                                              .n_args = a->list->n,
                                              .partial = r->c->patches_dir != NULL };
        const struct tmpl_pair *refused;
        char why[TMPL_REASON_SIZE];

        if (!args)
                return config_no_memory(r);
        for (size_t i = 0; i < a->list->n; i++)
                args[i] = (struct tmpl_pair){ a->list->items[i].name, a->list->items[i].value };
        if (!(refused = tmpl_command_refused(&command, why, sizeof why)))
                return 0;
        return config_blame(r, BLAME(&a->list->items[refused - args].name), "%s: %s", a->field, why);
}

static int check_component_gates(struct config_reader *r, const char *kind, char *const *text) {
        CLEANUP(ynode_freep) struct ynode *tree = NULL;
        char why[TMPL_REASON_SIZE];

        /* A syntax error is reported when the document is rendered. */
        if (!*text || tmpl_doc_parse(*text, strlen(*text), kind, &tree, NULL) < 0 ||
            !tmpl_gate_map_refused(r->c->kubernetes_version, ynode_get(tree, "featureGates"), why,
                                   sizeof why))
                return 0;
        return config_blame(r, BLAME(text), "%s.featureGates: %s", kind, why);
}

static int check_etcd_version(struct config_reader *r, const char *tag) {
        const struct config *c = r->c;
        const struct name_values *args = &c->etcd.extra_args;
        char why[TMPL_REASON_SIZE];

        /* Before 1.34, kubeadm's default arguments include this flag. */
        if (!tmpl_version_has(c->kubernetes_version, NULL, 0, TMPL_ETCD_36) &&
            tmpl_removed_etcd_arg(tag, "experimental-initial-corrupt-check", why, sizeof why))
                return config_blame(r, BLAME(&c->etcd_image_tag),
                                    "etcd.local.imageTag: etcd %s does not start with the default flags of "
                                    "Kubernetes %s. Use etcd 3.6 or earlier",
                                    tag, c->kubernetes_version);
        for (size_t i = 0; i < args->n; i++)
                if (tmpl_etcd_arg_too_new(tag, args->items[i].name, why, sizeof why))
                        return config_blame(r, BLAME(&args->items[i].name), "etcd.local.extraArgs: %s", why);
        return 0;
}

/* Rejects the flags and feature gates that would stop a component. Stored configurations are exempt. */
static int check_components(struct config_reader *r) {
        const struct config *c = r->c;
        const char *version = c->kubernetes_version;
        const struct tmpl_tags tags = config_tags(c);
        const char *etcd = c->etcd_image_tag ? c->etcd_image_tag : tags.of[TMPL_TAG_ETCD];
        const struct arguments kubelet = { "nodeRegistration.kubeletExtraArgs", "kubelet", version,
                                           &c->kubelet_extra_args };
        const struct arguments pods[] = {
                { "etcd.local.extraArgs", "etcd", etcd, &c->etcd.extra_args },
                { "apiServer.extraArgs", "kube-apiserver", version, &c->api_server.extra_args },
                { "controllerManager.extraArgs", "kube-controller-manager", version,
                  &c->controller_manager.extra_args },
                { "scheduler.extraArgs", "kube-scheduler", version, &c->scheduler.extra_args },
        };
        int k;

        if (!r->judge) /* a JoinConfiguration brings new arguments for the kubelet only */
                return r->join ? check_command(r, &kubelet) : 0;
        if ((k = check_etcd_version(r, etcd)) < 0)
                return k;
        for (size_t i = 0; i < ARRAY_SIZE(pods); i++)
                if ((k = check_command(r, &pods[i])) < 0)
                        return k;
        if ((k = check_command(r, &kubelet)) < 0 ||
            (k = check_component_gates(r, "KubeletConfiguration", &c->kubelet_config_text)) < 0)
                return k;
        return check_component_gates(r, "KubeProxyConfiguration", &c->kube_proxy_config_text);
}

/* ---- other fields ---- */

static int check_validity(struct config_reader *r) {
        const struct config *c = r->c;

        if (c->certificate_validity_s <= c->ca_certificate_validity_s)
                return 0;
        return config_blame(r, BLAME(&c->certificate_validity_s, &c->ca_certificate_validity_s),
                            "certificateValidityPeriod: must not be longer than caCertificateValidityPeriod, "
                            "because a certificate cannot outlive its CA");
}

static int check_tokens(struct config_reader *r) {
        const struct bootstrap_tokens *t = &r->c->bootstrap_tokens;

        for (size_t i = 0; i < t->n; i++) {
                const struct bootstrap_token *a = &t->items[i];

                if (a->expires && config_place(r, &a->ttl_s))
                        return config_blame(r, BLAME(&a->expires),
                                            "bootstrapTokens[%zu]: ttl and expires are mutually exclusive",
                                            i);
                if (config_place(r, &a->groups) && !str_list_has(&a->usages, "authentication"))
                        return config_blame(r, BLAME(&a->groups),
                                            "bootstrapTokens[%zu]: groups can be set only if usages includes "
                                            "authentication",
                                            i);
                for (size_t j = 0; a->token && j < i; j++)
                        if (t->items[j].token &&
                            !strncmp(t->items[j].token, a->token, strcspn(a->token, ".")))
                                return config_blame(r, BLAME(&a->token),
                                                    "bootstrapTokens[%zu]: duplicate token ID. The first six "
                                                    "characters must differ from those of all other tokens",
                                                    i);
        }
        return 0;
}

static int check_registries(struct config_reader *r) {
        const struct registries *t = &r->c->registries;

        for (size_t i = 0; i < t->n; i++)
                if (!t->items[i].username != !t->items[i].password_file)
                        return config_blame(
                                r, BLAME(&t->items[i].username, &t->items[i].password_file),
                                "registries: \"%s\": username and passwordFile must be set together",
                                t->items[i].host);
        return 0;
}

/* Without the reset of connections, the VIP is a worse endpoint than the masters: all watches would hang. */
static int check_api_service(struct config_reader *r) {
        const struct config *c = r->c;
        const struct vip_config *vip = config_vip(c);
        const char *why = NULL;

        if (!vip || !vip->accept || vip->transport != VIP_TRANSPORT_SEALED)
                why = "requires a VIP with the defaults `transport: sealed` and `accept: true`";
        else if (c->api_load_balancing)
                why = "cannot be combined with apiServerLoadBalancing, whose connections are not reset after "
                      "a "
                      "power loss. Remove one of the two";
        else if ((vip->addresses[0].ip.family == AF_INET6) != !!strchr(c->service_ip, ':'))
                why = "the first VIP and the first network in networking.serviceSubnet must have the same "
                      "address family";
        return why ? config_blame(r, BLAME(&c->api_service_on_vip), "kubernetesServiceOnVIP: %s", why) : 0;
}

int config_check_kubeadm(struct config_reader *r) {
        const struct config *c = r->c;
        int k;

        if ((k = check_gates(r)) < 0 || (k = check_external_etcd(r)) < 0 || (k = check_components(r)) < 0 ||
            (k = check_validity(r)) < 0 || (k = check_tokens(r)) < 0 || (k = check_registries(r)) < 0)
                return k;
        if (!c->snapshot_copies != !c->snapshot_seal_to)
                return config_blame(r, BLAME(&c->snapshot_copies, &c->snapshot_seal_to),
                                    "snapshotCopies: directory and sealTo must be set together. Run `triarch "
                                    "snapshot new-key` to create a key");
        if (c->api_load_balancing && !c->vips.n)
                return config_blame(r, BLAME(&c->api_load_balancing),
                                    "apiServerLoadBalancing: requires a VIP, because the VIP holder "
                                    "distributes the connections");
        if (c->api_load_balancing && config_vip(c) && config_vip(c)->transport == VIP_TRANSPORT_IP)
                return config_blame(r, BLAME(&c->api_load_balancing),
                                    "apiServerLoadBalancing: requires vip.transport: sealed, which the "
                                    "masters use to exchange their health status");
        return c->api_service_on_vip ? check_api_service(r) : 0;
}
