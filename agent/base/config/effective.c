#include "agent/base/config/effective.h"
#include "agent/base/common/decimal.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/ports.h"
#include "agent/base/config/fields.h"
#include "templates/command.h"
#include <errno.h>
#include <strings.h>

/* ---- comparing values ---- */

static bool is_text(const char *value, const char *wanted) {
        return !wanted || !strcmp(value, wanted);
}

static bool is_number(const char *value, unsigned wanted) {
        uint64_t n;

        return decimal_parse(value, 0, UINT32_MAX, &n) && n == wanted;
}

static bool is_wildcard(const char *address) {
        return !*address || !strcmp(address, "0.0.0.0") || !strcmp(address, "::") || !strcmp(address, "[::]");
}

/* Ignores repeated and trailing slashes. */
static bool same_path(const char *a, const char *b) {
        if ((*a == '/') != (*b == '/'))
                return false;
        while (*a || *b) {
                size_t n;

                a += strspn(a, "/");
                b += strspn(b, "/");
                n = strcspn(a, "/");
                if (n != strcspn(b, "/") || strncmp(a, b, n) != 0)
                        return false;
                a += n;
                b += n;
        }
        return true;
}

/* The kubelet accepts a path with or without "unix://", and /var/run is a link to /run. */
static const char *socket_path(const char *endpoint) {
        if (!strncmp(endpoint, "unix:", 5))
                endpoint += 5;
        while (!strncmp(endpoint, "//", 2))
                endpoint++;
        return endpoint + (strncmp(endpoint, "/var/run/", 9) ? 0 : strlen("/var"));
}

/* An IPv6 address has several spellings, and etcd accepts "localhost" in a listen URL. */
static bool same_host(const char *host, const char *address) {
        struct vrrp_ip a, b;

        if (!strcmp(host, "localhost"))
                return !strcmp(address, "127.0.0.1") || !strcmp(address, "::1");
        return vrrp_ip_parse(host, &a) == 0 && vrrp_ip_parse(address, &b) == 0 && vrrp_ip_equal(&a, &b);
}

static bool same_networks(const char *a, const char *b) {
        struct network x[NETWORKS_MAX], y[NETWORKS_MAX];
        size_t n = networks_parse(a, x), m = b ? networks_parse(b, y) : 0;

        for (size_t i = 0; n == m && i < n; i++)
                if (x[i].prefix != y[i].prefix || !network_holds(&x[i], &y[i].address))
                        return false;
        return n == m;
}

struct listen_url {
        char text[256];
        const char *host, *port; /* point into text; an IPv6 host has no brackets */
};

/* Parses the next URL of "https://HOST:PORT,..." and advances *urls. Skips entries of any other form. */
static bool next_url(const char **urls, struct listen_url *url) {
        while (**urls) {
                size_t n = strcspn(*urls, ",");
                char *authority, *colon;

                snprintf(url->text, sizeof url->text, "%.*s", (int)n, *urls);
                *urls += n + ((*urls)[n] == ',');
                if (!(authority = strstr(url->text, "://")))
                        continue;
                authority += 3;
                authority[strcspn(authority, "/ ")] = '\0';
                if (!(colon = strrchr(authority, ':')))
                        continue;
                *colon = '\0';
                authority += *authority == '[';
                authority[strcspn(authority, "]")] = '\0';
                url->host = authority;
                url->port = colon + 1;
                return true;
        }
        return false;
}

/* Tells whether one of the URLs listens on host:port. */
static bool listens(const char *urls, const char *host, unsigned port) {
        struct listen_url url;

        while (next_url(&urls, &url))
                if (is_number(url.port, port) && (is_wildcard(url.host) || same_host(url.host, host)))
                        return true;
        return false;
}

bool config_urls_have_host(const char *urls, const char *address) {
        struct listen_url url;

        while (next_url(&urls, &url))
                if (same_host(url.host, address))
                        return true;
        return false;
}

struct vrrp_ip config_implied_node_ip(const struct config *c) {
        static const char *const flags[] = { "listen-peer-urls", "listen-client-urls" };
        const char *advertised = config_argument(&c->api_server.extra_args, "advertise-address");
        struct listen_url url;
        struct vrrp_ip ip;

        if (advertised && vrrp_ip_parse(advertised, &ip) == 0 && config_is_host(&ip))
                return ip;
        for (size_t i = 0; i < ARRAY_SIZE(flags); i++)
                for (const char *urls = config_argument(&c->etcd.extra_args, flags[i]);
                     urls && next_url(&urls, &url);)
                        if (vrrp_ip_parse(url.host, &ip) == 0 && config_is_host(&ip))
                                return ip;
        return (struct vrrp_ip){ 0 };
}

static const char *loopback(const struct config *c) {
        return c->advertise_address && strchr(c->advertise_address, ':') ? "::1" : "127.0.0.1";
}

/* Copies the value of a KubeletConfiguration key. Leaves `out` unchanged if the key is not set. */
static void kubelet_value(const struct config *c, const char *key, char *out, size_t size) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const char *text = c->kubelet_config_text;
        const struct ynode *n = NULL;

        if (text && ydocs_parse(text, strlen(text), "KubeletConfiguration", &docs, NULL) == 0 && docs.n)
                n = ynode_get(docs.items[0], key);
        if (n && n->kind == YNODE_SCALAR && *n->value)
                snprintf(out, size, "%s", n->value);
}

/* ---- the rules: each returns true if the value is acceptable ---- */

static bool api_port(const struct config *c, const char *value) {
        return is_number(value, c->bind_port);
}
static bool api_address(const struct config *c, const char *value) {
        return !c->advertise_address || same_host(value, c->advertise_address);
}
static bool api_bind_address(const struct config *c, const char *value) {
        return is_wildcard(value) || !c->vips.n || c->api_load_balancing;
}
static bool api_reconciler(const struct config *c, const char *value) {
        return !c->api_service_on_vip || !strcmp(value, "none");
}
static bool service_networks(const struct config *c, const char *value) {
        return same_networks(value, c->service_subnet);
}
static bool pod_networks(const struct config *c, const char *value) {
        return !c->pod_subnet || same_networks(value, c->pod_subnet);
}
static bool nodes_have_networks(const struct config *c, const char *value) {
        return !tmpl_flag_is_false(value) || c->cni != CNI_FLANNEL;
}
static bool manager_port(const struct config *c, const char *value) {
        return c->patches_dir ||
               is_number(value, PORT_CONTROLLER_MANAGER); /* patches may also move the probes */
}
static bool scheduler_port(const struct config *c, const char *value) {
        return c->patches_dir || is_number(value, PORT_SCHEDULER);
}
static bool anonymous(const struct config *c, const char *value) {
        return c->patches_dir || !tmpl_flag_is_false(value);
}
static bool node_name(const struct config *c, const char *value) {
        return is_text(value, c->node_name);
}
static bool kubelet_name(const struct config *c, const char *value) {
        return !c->node_name || !strcasecmp(value, c->node_name); /* the kubelet converts it to lower case */
}
static bool etcd_data(const struct config *c, const char *value) {
        return c->patches_dir || same_path(value, c->etcd_data_dir); /* patches may mount it */
}
static bool etcd_clients(const struct config *c, const char *value) {
        bool local = !config_argument(&c->etcd.extra_args,
                                      "advertise-client-urls"); /* otherwise kube-apiserver uses those URLs */

        return (!local || listens(value, loopback(c), PORT_ETCD_CLIENTS)) &&
               (!c->advertise_address || listens(value, c->advertise_address, PORT_ETCD_CLIENTS));
}
static bool etcd_peers(const struct config *c, const char *value) {
        return !c->advertise_address || listens(value, c->advertise_address, PORT_ETCD_MEMBERS);
}
static bool etcd_metrics(const struct config *c, const char *value) {
        char url[METRICS_URL_SIZE];

        config_metrics_url(c, value, url);
        return *url || !c->health.etcd.enabled;
}
static bool never(const struct config *c, const char *value) {
        (void)c;
        (void)value;
        return false;
}
static bool never_true(const struct config *c, const char *value) {
        (void)c;
        return tmpl_flag_is_false(value);
}
static bool cri_socket(const struct config *c, const char *value) {
        return !c->cri_socket || same_path(socket_path(value), socket_path(c->cri_socket));
}

/* containerd is configured with the driver in the KubeletConfiguration, or with kubeadm's default. */
static bool cgroup_driver(const struct config *c, const char *value) {
        char driver[32] = "systemd";

        kubelet_value(c, "cgroupDriver", driver, sizeof driver);
        return !strcmp(value, driver);
}
static bool manifests(const struct config *c, const char *value) {
        (void)c;
        return same_path(value, KUBE_MANIFESTS_DIR);
}

static const struct rule {
        enum config_part part;
        const char *flag;
        bool (*fits)(const struct config *c, const char *value);
        const char *but; /* "FLAG is VALUE, but ..." */
} rules[] = {
        { PART_API_SERVER, "secure-port", api_port,
          "kubeconfigs, probes and the agent use localAPIEndpoint.bindPort (--apiserver-bind-port). Set the "
          "port there" },
        { PART_API_SERVER, "advertise-address", api_address,
          "certificates, etcd and the agent use localAPIEndpoint.advertiseAddress "
          "(--apiserver-advertise-address). Set the address there" },
        { PART_API_SERVER, "bind-address", api_bind_address,
          "the API server must also listen on the VIP. Remove the flag, so that it listens on all "
          "addresses" },
        { PART_API_SERVER, "endpoint-reconciler-type", api_reconciler,
          "triarch writes the endpoints itself with kubernetesServiceOnVIP. Remove the flag" },
        { PART_API_SERVER, "anonymous-auth", anonymous,
          "the kubelet's probes of /livez and /readyz are anonymous, so the kubelet would keep restarting "
          "the API server. Remove the flag, or use --authentication-config to allow anonymous access to "
          "these paths only" },
        { PART_API_SERVER, "service-cluster-ip-range", service_networks,
          "certificates, DNS and kube-controller-manager use networking.serviceSubnet (--service-cidr). Set "
          "the network there" },
        { PART_CONTROLLER_MANAGER, "service-cluster-ip-range", service_networks,
          "kube-apiserver uses networking.serviceSubnet (--service-cidr). Set the network there" },
        { PART_CONTROLLER_MANAGER, "cluster-cidr", pod_networks,
          "kube-proxy and flannel use networking.podSubnet (--pod-network-cidr). Set the network there" },
        { PART_CONTROLLER_MANAGER, "allocate-node-cidrs", nodes_have_networks,
          "flannel needs the pod CIDR that is allocated to each node. Remove the flag, or set `cni: none`" },
        { PART_CONTROLLER_MANAGER, "secure-port", manager_port,
          "the kubelet's probes use port " PORT_TEXT(PORT_CONTROLLER_MANAGER) ". Remove the flag" },
        { PART_SCHEDULER, "secure-port", scheduler_port,
          "the kubelet's probes use port " PORT_TEXT(PORT_SCHEDULER) ". Remove the flag" },
        { PART_ETCD, "name", node_name,
          "etcd members are named after their nodes (nodeRegistration.name). Remove the flag" },
        { PART_ETCD, "data-dir", etcd_data,
          "the pod mounts only etcd.local.dataDir from the host, so the data would be lost with the "
          "container. Set the directory there" },
        { PART_ETCD, "listen-client-urls", etcd_clients,
          "kube-apiserver and the other masters connect to port " PORT_TEXT(
                  PORT_ETCD_CLIENTS) " on the loopback address and the node IP. Add both, or remove the "
                                     "flag" },
        { PART_ETCD, "listen-peer-urls", etcd_peers,
          "the other etcd members connect to port " PORT_TEXT(
                  PORT_ETCD_MEMBERS) " on the node IP. Add it, or remove the flag" },
        { PART_ETCD, "listen-metrics-urls", etcd_metrics,
          "the agent probes etcd over plain HTTP. Add http://127.0.0.1:" PORT_TEXT(
                  PORT_ETCD_METRICS) ", or set health.etcd.enabled: false" },
        { PART_ETCD, "initial-cluster", never, "triarch sets this flag as masters join. Remove it" },
        { PART_ETCD, "initial-cluster-state", never, "triarch sets this flag as masters join. Remove it" },
        { PART_ETCD, "force-new-cluster", never_true,
          "this would remove all other etcd members at every start. Remove the flag" },
        { PART_KUBELET, "hostname-override", kubelet_name,
          "certificates and etcd use nodeRegistration.name (--node-name). Set the name there" },
        { PART_KUBELET, "container-runtime-endpoint", cri_socket,
          "image pulls and the runtime's configuration use nodeRegistration.criSocket (--cri-socket). Set "
          "the socket there" },
        { PART_KUBELET, "cgroup-driver", cgroup_driver,
          "the container runtime is configured from cgroupDriver in the KubeletConfiguration. Set the driver "
          "there" },
        { PART_KUBELET, "pod-manifest-path", manifests,
          "the control plane manifests are in " KUBE_MANIFESTS_DIR ". Remove the flag" },
        { PART_KUBELET, "staticPodPath", manifests,
          "the control plane manifests are in " KUBE_MANIFESTS_DIR ". Remove the field" },
};

bool config_contradicts(const struct config *c, enum config_part part, const char *flag, const char *value,
                        bool rendered, char out[CONTRADICTION_SIZE]) {
        for (size_t i = 0; i < ARRAY_SIZE(rules); i++) {
                const struct rule *r = &rules[i];

                if (r->part != part || strcmp(r->flag, flag) != 0 || (rendered && r->fits == never) ||
                    r->fits(c, value))
                        continue;
                snprintf(out, CONTRADICTION_SIZE, "%s is %.100s, but %s", flag, *value ? value : "empty",
                         r->but);
                return true;
        }
        return false;
}

/* ---- the endpoints of the agent's health checks ---- */

void config_metrics_url(const struct config *c, const char *urls, char out[METRICS_URL_SIZE]) {
        const char *s = strstr(urls, "http://");
        char host[METRICS_URL_SIZE / 2], *colon;

        *out = '\0';
        if (!s || (s != urls && s[-1] != ','))
                return;
        s += strlen("http://");
        snprintf(host, sizeof host, "%.*s", (int)strcspn(s, ",/"), s);
        if (!(colon = strrchr(host, ':')))
                return;
        *colon = '\0';
        if (!strcmp(host, "localhost")) /* the agent resolves no names; Go listens on the IPv4 address */
                snprintf(host, sizeof host, "127.0.0.1");
        snprintf(out, METRICS_URL_SIZE, "http://%s:%s",
                 !is_wildcard(host)         ? host
                 : strchr(loopback(c), ':') ? "[::1]"
                                            : loopback(c),
                 colon + 1);
}

void config_healthz_url(const char *host, unsigned port, char out[HEALTHZ_URL_SIZE]) {
        char at[CONFIG_HOST_PORT_SIZE];

        snprintf(out, HEALTHZ_URL_SIZE, "http://%.100s/healthz",
                 config_host_port(is_wildcard(host) ? "127.0.0.1" : host, port, at));
}

/* Keeps the old string if it is equal. The agent derives the endpoints again when an address appears, and
 * its health checks hold pointers to the string. */
static int set(char **target, const char *value) {
        char *copy;

        if (!strcmp(*target, value))
                return 0;
        if (!(copy = strdup(value)))
                return -ENOMEM;
        free(*target);
        *target = copy;
        return 0;
}

static int follow_etcd(struct config *c) {
        const char *urls = config_argument(&c->etcd.extra_args, "listen-metrics-urls"),
                   *now = c->health.etcd.endpoint;
        char url[METRICS_URL_SIZE];

        if (strcmp(now, "http://127.0.0.1:" PORT_TEXT(PORT_ETCD_METRICS)) != 0 &&
            strcmp(now, "http://[::1]:" PORT_TEXT(PORT_ETCD_METRICS)) != 0)
                return 0; /* the endpoint was set explicitly */
        snprintf(url, sizeof url, "http://%s:" PORT_TEXT(PORT_ETCD_METRICS),
                 strchr(loopback(c), ':') ? "[::1]" : "127.0.0.1");
        if (urls)
                config_metrics_url(c, urls, url);
        return syntax_http_base(url) ? 0 : set(&c->health.etcd.endpoint, url);
}

static int follow_kubelet(struct config *c) {
        struct plain_check *k = &c->health.kubelet;
        char host[64] = "127.0.0.1", port[8] = PORT_TEXT(PORT_KUBELET_HEALTHZ), url[HEALTHZ_URL_SIZE];
        const char *flag;
        uint64_t number;

        if (strcmp(k->endpoint, "http://127.0.0.1:" PORT_TEXT(PORT_KUBELET_HEALTHZ) "/healthz") != 0)
                return 0; /* the endpoint was set explicitly */
        kubelet_value(c, "healthzBindAddress", host, sizeof host);
        kubelet_value(c, "healthzPort", port, sizeof port);
        if ((flag = config_argument(&c->kubelet_extra_args,
                                    "healthz-bind-address"))) /* a flag overrides the document */
                snprintf(host, sizeof host, "%s", flag);
        if ((flag = config_argument(&c->kubelet_extra_args, "healthz-port")))
                snprintf(port, sizeof port, "%s", flag);
        if (!decimal_parse(port, 0, UINT16_MAX, &number))
                return 0; /* the kubelet reports the invalid port */
        if (number == 0) {
                k->enabled = false; /* port 0 disables the endpoint */
                return 0;
        }
        config_healthz_url(host, (unsigned)number, url);
        return syntax_http_url(url) ? 0 : set(&k->endpoint, url);
}

int config_follow_arguments(struct config *c) {
        int r = c->cluster && c->health.etcd.enabled ? follow_etcd(c) : 0;

        return r < 0 || !c->cluster || !c->health.kubelet.enabled ? r : follow_kubelet(c);
}
