/* Validation of the constraints between fields. An error points to a value that was set explicitly,
 * preferably the later one. */
#include "agent/base/common/lookalike.h"
#include "agent/base/common/ports.h"
#include "agent/base/config/effective.h"
#include "agent/base/config/fields.h"
#include "agent/base/config/key_state.h"

/* ---- health ---- */

static int check_health(struct config_reader *r) {
        struct http_check *h = &r->c->health.api_server;

        if (!h->enabled)
                return 0;
        if (!r->c->cluster && !h->endpoint)
                return config_blame(r, BLAME(h), "health.apiServer: \"endpoint\" is missing");
        if (!r->c->cluster && !h->ca_file)
                return config_blame(r, BLAME(h),
                                    "health.apiServer: \"caFile\" is missing. It is required because the "
                                    "server certificate is always verified");
        if (!h->cert_file != !h->key_file)
                return config_blame(r, BLAME(&h->cert_file, &h->key_file),
                                    "health.apiServer: certFile and keyFile must be set together");
        return 0;
}

/* ---- cluster ---- */

static int check_endpoint(struct config_reader *r) {
        const struct config *c = r->c;
        const struct vip_config *v = config_vip(c);
        struct vrrp_ip a;

        if (!c->endpoint_host && r->any_address)
                return 0;
        if (!c->endpoint_host)
                return config_blame(r, BLAME(NULL),
                                    "a cluster needs a VIP. Set --vip ADDR/PREFIX or vip.address, or set "
                                    "controlPlaneEndpoint if you use an external load balancer");
        if (!v || vrrp_ip_parse(c->endpoint_host, &a) < 0)
                return 0;
        if (vrrp_ip_link_local(&a))
                return config_blame(r, BLAME(&v->addresses),
                                    "vip.address: %s is link-local and cannot be the controlPlaneEndpoint. "
                                    "Put another address first, or set controlPlaneEndpoint to a DNS name",
                                    c->endpoint_host);
        if (!vrrp_ip_equal(&a, &v->addresses[0].ip))
                return config_blame(r, BLAME(&c->endpoint_host, &v->addresses),
                                    "controlPlaneEndpoint: %s is not the VIP %s. Use the VIP or a DNS name "
                                    "that resolves to it, or remove the field",
                                    c->endpoint_host, vrrp_ip_text(&v->addresses[0].ip).v);
        if (c->endpoint_port != c->bind_port && c->endpoint_port != v->balancer_port)
                return config_blame(r, BLAME(&c->endpoint_host, &c->bind_port),
                                    "controlPlaneEndpoint: the VIP connects directly to the API server, "
                                    "which listens on port %u, not %u",
                                    c->bind_port, c->endpoint_port);
        return 0;
}

static int check_ports(struct config_reader *r) {
        const struct config *c = r->c;
        const struct {
                const void *target;
                const char *name;
                unsigned port;
                bool cluster;
        } ports[] = {
                { NULL, "etcd", PORT_ETCD_CLIENTS, true },
                { NULL, "etcd", PORT_ETCD_MEMBERS, true },
                { NULL, "etcd", PORT_ETCD_METRICS, true },
                { NULL, "the kubelet", PORT_KUBELET_HEALTHZ, true },
                { NULL, "the kubelet", PORT_KUBELET, true },
                { NULL, "kube-controller-manager", PORT_CONTROLLER_MANAGER, true },
                { NULL, "kube-scheduler", PORT_SCHEDULER, true },
                { &c->metrics_port, "metrics", c->metrics_port, false },
                { &c->enroll_port, "enrollPort", c->enroll_port, true },
                { &c->bind_port, "localAPIEndpoint.bindPort", c->bind_port, true },
        };

        for (size_t i = 0; i < ARRAY_SIZE(ports); i++)
                for (size_t j = 0; j < i; j++)
                        if (ports[i].port == ports[j].port &&
                            (c->cluster || (!ports[i].cluster && !ports[j].cluster)))
                                return config_blame(r, BLAME(ports[i].target, ports[j].target),
                                                    "%s: port %u is already used by %s", ports[i].name,
                                                    ports[i].port, ports[j].name);
        return 0;
}

static int check_volumes(struct config_reader *r) {
        const struct config *c = r->c;
        const struct extra_volumes *lists[] = { &c->api_server.extra_volumes,
                                                &c->controller_manager.extra_volumes,
                                                &c->scheduler.extra_volumes };

        for (size_t l = 0; l < ARRAY_SIZE(lists); l++)
                for (size_t i = 0; i < lists[l]->n; i++)
                        for (size_t j = 0; j < i; j++)
                                if (!strcmp(lists[l]->items[i].name, lists[l]->items[j].name))
                                        return config_blame(r, BLAME(&lists[l]->items[i].name),
                                                            "extraVolumes: duplicate volume name \"%s\"",
                                                            lists[l]->items[i].name);
        return 0;
}

static int check_keys(struct config_reader *r) {
        const struct key_ids *ids = &r->c->encryption_keys;
        const char *own = config_argument(&r->c->api_server.extra_args, KEY_FLAG);
        struct key_state s = key_state_of(r->c);

        if (1 + (ids->next != NULL) + ids->previous.n > KEY_STATE_MAX)
                return config_blame(r, BLAME(&ids->previous),
                                    "keys.encryption: more than %d keys are listed. Remove the field `keys`, "
                                    "which only `triarch secrets-encrypt` changes",
                                    KEY_STATE_MAX);
        if (own && !key_state_is_off(&s) && !key_state_from_path(own, &s))
                return config_blame(r, BLAME(&r->c->api_server.extra_args, &ids->active), KEY_FLAG_CONFLICT);
        return 0;
}

/* ---- extra arguments ---- */

static bool is_last(const struct name_values *args, size_t i) {
        for (size_t j = i + 1; j < args->n; j++)
                if (!strcmp(args->items[i].name, args->items[j].name))
                        return false;
        return true;
}

/* Detects lookalike characters, which no component interprets as the ASCII characters that they resemble. */
static bool has_lookalike(const struct name_value *a) {
        char unused[80];

        return lookalike_find(a->value, strlen(a->value), unused, sizeof unused) ||
               lookalike_find(a->name, strlen(a->name), unused, sizeof unused);
}

/* Rejects extra arguments that conflict with the rest of the configuration. An error points to the position
 * of the argument. */
static int check_arguments(struct config_reader *r) {
        const struct config *c = r->c;
        const struct {
                const struct name_values *args;
                enum config_part part;
                const char *name;
        } lists[] = {
                { &c->api_server.extra_args, PART_API_SERVER, "apiServer.extraArgs" },
                { &c->controller_manager.extra_args, PART_CONTROLLER_MANAGER, "controllerManager.extraArgs" },
                { &c->scheduler.extra_args, PART_SCHEDULER, "scheduler.extraArgs" },
                { &c->etcd.extra_args, PART_ETCD, "etcd.local.extraArgs" },
                { &c->kubelet_extra_args, PART_KUBELET, "nodeRegistration.kubeletExtraArgs" },
        };
        char why[CONTRADICTION_SIZE];

        for (size_t l = 0; l < ARRAY_SIZE(lists); l++)
                for (size_t i = 0; i < lists[l].args->n; i++) {
                        const struct name_value *a = &lists[l].args->items[i];

                        if (has_lookalike(a))
                                return config_blame(r, BLAME(&a->value, &a->name),
                                                    "%s: \"%s=%s\" contains an invalid character",
                                                    lists[l].name, a->name, a->value);
                        if (is_last(lists[l].args, i) &&
                            config_contradicts(c, lists[l].part, a->name, a->value, false, why))
                                return config_blame(r, BLAME(&a->value, &a->name), "%s: %s", lists[l].name,
                                                    why);
                }
        return 0;
}

/* ---- all checks ---- */

int config_check(struct config_reader *r) {
        int k;

        if ((k = config_check_vips(r)) < 0 || (k = check_health(r)) < 0 || (k = check_ports(r)) < 0)
                return k;
        if (!r->c->cluster)
                return 0;
        if ((k = check_volumes(r)) < 0 || (k = config_check_networks(r)) < 0 || (k = check_endpoint(r)) < 0 ||
            (k = config_check_pool(r)) < 0 || (k = check_keys(r)) < 0 ||
            (r->judge && (k = check_arguments(r)) < 0))
                return k;
        return config_check_kubeadm(r);
}
