#include "agent/config/effective.h"
#include "agent/base/decimal.h"
#include "agent/base/paths.h"
#include "agent/base/ports.h"
#include "agent/config/fields.h"
#include "templates/command.h"
#include <errno.h>
#include <strings.h>

/* ---- values that are compared ---- */

static bool is_text(const char *value, const char *wanted) {
        return !wanted || !strcmp(value, wanted);
}

static bool is_number(const char *value, unsigned wanted) {
        uint64_t n;

        return decimal_parse(value, 0, UINT32_MAX, &n) && n == wanted;
}

static bool is_everywhere(const char *address) {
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

/* Does one of "https://HOST:PORT,..." listen at host:port? */
static bool listens(const char *urls, const char *host, unsigned port) {
        for (const char *s = urls; *s; s += *s == ',') {
                size_t n = strcspn(s, ",");
                char word[256], *authority, *colon;

                snprintf(word, sizeof word, "%.*s", (int)n, s);
                s += n;
                if (!(authority = strstr(word, "://")))
                        continue;
                authority += 3;
                authority[strcspn(authority, "/ ")] = '\0';
                if (!(colon = strrchr(authority, ':')) || !is_number(colon + 1, port))
                        continue;
                *colon = '\0';
                authority += *authority == '[';
                authority[strcspn(authority, "]")] = '\0';
                if (is_everywhere(authority) || same_host(authority, host))
                        return true;
        }
        return false;
}

static const char *loopback(const struct config *c) {
        return c->advertise_address && strchr(c->advertise_address, ':') ? "::1" : "127.0.0.1";
}

/* What the document KubeletConfiguration says for a key; `out` stays as it is where that is nothing. */
static void kubelet_value(const struct config *c, const char *key, char *out, size_t size) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const char *text = c->kubelet_config_text;
        const struct ynode *n = NULL;

        if (text && ydocs_parse(text, strlen(text), "KubeletConfiguration", &docs, NULL) == 0 && docs.n)
                n = ynode_get(docs.items[0], key);
        if (n && n->kind == YNODE_SCALAR && *n->value)
                snprintf(out, size, "%s", n->value);
}

/* ---- the rules: true when the value is fine ---- */

static bool api_port(const struct config *c, const char *value) {
        return is_number(value, c->bind_port);
}
static bool api_address(const struct config *c, const char *value) {
        return !c->advertise_address || same_host(value, c->advertise_address);
}
static bool api_everywhere(const struct config *c, const char *value) {
        return is_everywhere(value) || !c->vips.n || c->api_load_balancing;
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
               is_number(value, PORT_CONTROLLER_MANAGER); /* patches may move the probes along */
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
                                      "advertise-client-urls"); /* else kube-apiserver asks there */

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

/* containerd is set up by what the document says, or by kubeadm's default. */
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
          "kubeconfigs, probes and the agent go by localAPIEndpoint.bindPort (--apiserver-bind-port); give "
          "the "
          "port there" },
        { PART_API_SERVER, "advertise-address", api_address,
          "certificates, etcd and the agent go by localAPIEndpoint.advertiseAddress "
          "(--apiserver-advertise-address); give the address there" },
        { PART_API_SERVER, "bind-address", api_everywhere,
          "then nothing listens on the virtual address; leave it out, and the API server listens on all" },
        { PART_API_SERVER, "anonymous-auth", anonymous,
          "the kubelet's probes of /livez and /readyz are anonymous: it would restart the API server for "
          "ever; "
          "leave it out, or allow these paths alone by --authentication-config" },
        { PART_API_SERVER, "service-cluster-ip-range", service_networks,
          "certificates, DNS and kube-controller-manager go by networking.serviceSubnet (--service-cidr); "
          "give "
          "the network there" },
        { PART_CONTROLLER_MANAGER, "service-cluster-ip-range", service_networks,
          "kube-apiserver goes by networking.serviceSubnet (--service-cidr); give the network there" },
        { PART_CONTROLLER_MANAGER, "cluster-cidr", pod_networks,
          "kube-proxy and flannel go by networking.podSubnet (--pod-network-cidr); give the network there" },
        { PART_CONTROLLER_MANAGER, "allocate-node-cidrs", nodes_have_networks,
          "flannel takes each node's network from there; leave it out, or set `cni: none`" },
        { PART_CONTROLLER_MANAGER, "secure-port", manager_port,
          "the kubelet's probes ask port " PORT_TEXT(PORT_CONTROLLER_MANAGER) "; leave it out" },
        { PART_SCHEDULER, "secure-port", scheduler_port,
          "the kubelet's probes ask port " PORT_TEXT(PORT_SCHEDULER) "; leave it out" },
        { PART_ETCD, "name", node_name,
          "members are known by the names of their nodes (nodeRegistration.name); leave it out" },
        { PART_ETCD, "data-dir", etcd_data,
          "the folder of the host that is mounted is etcd.local.dataDir; give it there, or the data is gone "
          "with "
          "the container" },
        { PART_ETCD, "listen-client-urls", etcd_clients,
          "kube-apiserver and the other masters ask port " PORT_TEXT(
                  PORT_ETCD_CLIENTS) " of the loopback and of this machine's address; "
                                     "add "
                                     "them, or leave it out" },
        { PART_ETCD, "listen-peer-urls", etcd_peers,
          "the other members ask port " PORT_TEXT(
                  PORT_ETCD_MEMBERS) " of this machine's address; add it, or leave it out" },
        { PART_ETCD, "listen-metrics-urls", etcd_metrics,
          "the agent asks etcd over plain HTTP; add http://127.0.0.1:" PORT_TEXT(
                  PORT_ETCD_METRICS) ", or set health.etcd.enabled: "
                                     "false" },
        { PART_ETCD, "initial-cluster", never, "triarch writes it as masters join; leave it out" },
        { PART_ETCD, "initial-cluster-state", never, "triarch writes it as masters join; leave it out" },
        { PART_ETCD, "force-new-cluster", never_true,
          "at each start it would cut off all other members; leave it out" },
        { PART_KUBELET, "hostname-override", kubelet_name,
          "certificates and etcd go by nodeRegistration.name (--node-name); give the name there" },
        { PART_KUBELET, "container-runtime-endpoint", cri_socket,
          "images and the runtime's configuration go by nodeRegistration.criSocket (--cri-socket); give the "
          "socket "
          "there" },
        { PART_KUBELET, "cgroup-driver", cgroup_driver,
          "the runtime is set up by cgroupDriver of a KubeletConfiguration; give it there" },
        { PART_KUBELET, "pod-manifest-path", manifests,
          "the control plane's pods are in " KUBE_MANIFESTS_DIR "; leave it out" },
        { PART_KUBELET, "staticPodPath", manifests,
          "the control plane's pods are in " KUBE_MANIFESTS_DIR "; leave it out" },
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

/* ---- what the agent asks ---- */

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
                 !is_everywhere(host)       ? host
                 : strchr(loopback(c), ':') ? "[::1]"
                                            : loopback(c),
                 colon + 1);
}

void config_healthz_url(const char *host, unsigned port, char out[HEALTHZ_URL_SIZE]) {
        char at[CONFIG_HOST_PORT_SIZE];

        snprintf(out, HEALTHZ_URL_SIZE, "http://%.100s/healthz",
                 config_host_port(is_everywhere(host) ? "127.0.0.1" : host, port, at));
}

/* The agent derives again when an address comes, and its checks hold the text: it stays where it is the same.
 */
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
                return 0; /* another place was given */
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
                return 0; /* another place was given */
        kubelet_value(c, "healthzBindAddress", host, sizeof host);
        kubelet_value(c, "healthzPort", port, sizeof port);
        if ((flag = config_argument(&c->kubelet_extra_args,
                                    "healthz-bind-address"))) /* a flag goes over the document */
                snprintf(host, sizeof host, "%s", flag);
        if ((flag = config_argument(&c->kubelet_extra_args, "healthz-port")))
                snprintf(port, sizeof port, "%s", flag);
        if (!decimal_parse(port, 0, UINT16_MAX, &number))
                return 0; /* the kubelet says so */
        if (number == 0) {
                k->enabled = false; /* it was told to answer nobody */
                return 0;
        }
        config_healthz_url(host, (unsigned)number, url);
        return syntax_http_url(url) ? 0 : set(&k->endpoint, url);
}

int config_follow_arguments(struct config *c) {
        int r = c->cluster && c->health.etcd.enabled ? follow_etcd(c) : 0;

        return r < 0 || !c->cluster || !c->health.kubelet.enabled ? r : follow_kubelet(c);
}
