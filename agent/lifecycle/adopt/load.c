/* The loader that combines keepalived's file, the node's settings and kubeadm's configuration into one
 * triarch configuration. */
#include "agent/base/clients/kube.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/root_file.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/yaml.h"
#include "agent/base/config/reserve.h"
#include "agent/lifecycle/adopt/master.h"
#include "agent/state/render/proxy_config.h"
#include "templates/render.h"
#include <errno.h>
#include <ifaddrs.h>

/* ---- kubeadm's configuration ---- */

static unsigned lines(const char *text) {
        unsigned n = 0;

        for (; (text = strchr(text, '\n')); text++)
                n++;
        return n;
}

static int config_map(struct kube *k, const char *name, const char *key, char **ret, struct error *e) {
        const struct kube_ref ref = {
                .api_version = "v1", .kind = "ConfigMap", .namespace = "kube-system", .name = name
        };
        json_t *o = NULL;
        const char *value;
        int r = kube_get(k, &ref, &o, e);

        if (r < 0)
                return r;
        value = kube_string(o, "data", key, NULL);
        *ret = value ? strdup(value) : NULL;
        json_decref(o);
        if (!*ret)
                return error_set(e, EXIT_FAILED, "the ConfigMap kube-system/%s has no key %s", name, key),
                       -ENOENT;
        return 0;
}

static unsigned bind_port(const struct adopt *a) {
        return *a->node.bind_port ? (unsigned)strtoul(a->node.bind_port, NULL, 10) : PORT_API_SERVER;
}

/* Reads the operator's settings for kube-proxy, such as IPVS mode, for which joining nodes load modules. *ret
 * stays NULL if there are none, or if the cluster runs without kube-proxy. */
static int proxy_settings(struct kube *k, char **ret, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        int r = config_map(k, "kube-proxy", "config.conf", &text, e);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        return proxy_config_customized(text, ret) == -ENOMEM ? error_memory(e) : 0;
}

static int from_cluster(struct adopt *a, char **ret, struct error *e) {
        CLEANUP(freep) char *cluster = NULL, *kubelet = NULL, *proxy = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        char server[CONFIG_HOST_PORT_SIZE + 16];
        int r;

        config_url(a->node.advertise_address, bind_port(a), server);
        if ((r = kube_open(KUBE_ADMIN_CONF, *a->node.advertise_address ? server : NULL, &k, e)) < 0 ||
            (r = config_map(k, "kubeadm-config", "ClusterConfiguration", &cluster, e)) < 0 ||
            (r = config_map(k, "kubelet-config", "kubelet", &kubelet, e)) < 0 ||
            (r = proxy_settings(k, &proxy, e)) < 0)
                return r;
        a->kubelet_line = lines(cluster) + 3;
        a->proxy_line = proxy ? a->kubelet_line + lines(kubelet) + 2 : 0;
        if (asprintf(ret, "%s\n---\n%s\n%s%s", cluster, kubelet, proxy ? "---\n" : "", proxy ? proxy : "") <
            0)
                return error_memory(e);
        return 0;
}

static int kubeadm_text(struct adopt *a, char **ret, struct error *e) {
        size_t size;

        if (a->in->kubeadm_config)
                return config_read_file(a->in->kubeadm_config, ret, &size, e);
        if (is_offline_root(a->root))
                return error_set(e, EXIT_INPUT,
                                 "cannot query the cluster with --root. Specify its configuration with "
                                 "--kubeadm-config"),
                       -EINVAL;
        return from_cluster(a, ret, e);
}

static bool is_given(const char *kubeadm, const char *field) {
        CLEANUP(ydocs_done) struct ydocs d = { 0 };

        if (ydocs_parse(kubeadm, strlen(kubeadm), "", &d, NULL) < 0)
                return false;
        for (size_t i = 0; i < d.n; i++) {
                const struct ynode *v = ynode_get(d.items[i], field);

                if (v && v->kind == YNODE_SCALAR && !ynode_is_null(v) && *v->value)
                        return true;
        }
        return false;
}

struct endpoint {
        char host[256]; /* "": not found */
        unsigned port;  /* 0: none is given */
};

/* Extracts controlPlaneEndpoint. Errors are reported later, when the whole configuration is parsed. */
static void find_endpoint(const char *kubeadm, struct endpoint *ret) {
        CLEANUP(ydocs_done) struct ydocs d = { 0 };

        *ret = (struct endpoint){ 0 };
        if (ydocs_parse(kubeadm, strlen(kubeadm), "", &d, NULL) < 0)
                return;
        for (size_t i = 0; i < d.n; i++) {
                const struct ynode *v = ynode_get(d.items[i], "controlPlaneEndpoint");
                const char *host = v && v->kind == YNODE_SCALAR ? v->value : NULL, *end;

                if (!host)
                        continue;
                host += *host == '[';
                end = host + strcspn(host, host > v->value ? "]" : ":");
                snprintf(ret->host, sizeof ret->host, "%.*s", (int)(end - host), host);
                end += *end == ']';
                ret->port = *end == ':' ? (unsigned)strtoul(end + 1, NULL, 10) : 0;
        }
}

static uint8_t bits_of(const struct sockaddr *mask) {
        const uint8_t *b = mask->sa_family == AF_INET6
                                   ? (const uint8_t *)&((const struct sockaddr_in6 *)mask)->sin6_addr
                                   : (const uint8_t *)&((const struct sockaddr_in *)mask)->sin_addr;
        uint8_t n = 0;

        for (size_t i = 0; i < (mask->sa_family == AF_INET6 ? 16 : 4); i++)
                n = (uint8_t)(n + __builtin_popcount(b[i]));
        return n;
}

/* Returns the prefix length of the local network that contains `ip`, or 0. */
static uint8_t own_prefix(const struct vrrp_ip *ip) {
        struct ifaddrs *all = NULL;
        uint8_t found = 0;

        if (getifaddrs(&all) < 0)
                return 0;
        for (const struct ifaddrs *i = all; i && !found; i = i->ifa_next) {
                struct vrrp_ip own = { 0 };

                if (!i->ifa_addr || !i->ifa_netmask || i->ifa_addr->sa_family != ip->family)
                        continue;
                own = vrrp_ip_of_sockaddr((const struct sockaddr_storage *)(const void *)i->ifa_addr);
                if (!vrrp_ip_equal(&own, ip) && vrrp_ip_same_network(&own, ip, bits_of(i->ifa_netmask)))
                        found = bits_of(i->ifa_netmask);
        }
        freeifaddrs(all);
        return found;
}

/* Values from the command line take precedence over those from the files. */
static struct config_flags flags_of(const struct adopt *a) {
        const struct adopt_node *n = &a->node;
        struct config_flags f = a->in->flags;

        f.cluster = f.in_use = true;
        if (!f.node_name && *n->name)
                f.node_name = n->name;
        if (!f.advertise_address && *n->advertise_address)
                f.advertise_address = n->advertise_address;
        if (*n->bind_port)
                f.bind_port = n->bind_port;
        if (*n->cri_socket)
                f.cri_socket = n->cri_socket;
        return f;
}

/* ---- mapping errors to their source ---- */

/* Returns the keepalived keyword that a configuration field was derived from. */
static const char *statement_of(const char *field) {
        static const char *const table[][2] = {
                { "address", "virtual_ipaddress" }, { "interface", "interface" },
                { "priority", "priority" },         { "virtualRouterID", "virtual_router_id" },
                { "version", "version" },           { "advertisementInterval", "advert_int" },
                { "members", "unicast_peer" },      { "preemptDelay", "preempt_delay" },
                { "unicast", "unicast_peer" },      { "virtualMAC", "use_vmac" },
        };

        for (size_t i = 0; i < ARRAY_SIZE(table); i++)
                if (!strncmp(field, table[i][0], strlen(table[i][0])))
                        return table[i][1];
        return "";
}

static void blame_keepalived(const struct adopt *a, const struct keepalived_instance *i, const char *field,
                             struct error *e) {
        const char *file;

        e->line = keepalived_conf_line(a->keepalived, i, statement_of(field), &file);
        e->column = 0;
        snprintf(e->file, sizeof e->file, "%s", file);
}

/* Returns the index of the group in adopt_vip_text() that contains this line (counted from 1). Each group
 * begins with its addresses. */
static size_t group_at(const char *vip, unsigned line) {
        static const char begin[] = "- address:";
        size_t n = 0;

        for (const char *s = vip; *s && line-- > 0; s += strcspn(s, "\n"), s += *s == '\n')
                n += !strncmp(s, begin, sizeof begin - 1);
        return n ? n - 1 : 0;
}

/* Returns the message from the name of the VIP's field on, or "". The checks between fields name their field
 * only in the message. Without a match, the error points to the instance instead of its statement. */
static const char *vip_field_of(const struct error *e) {
        const char *path = strstr(e->message, "vip");
        const char *dot = path ? strchr(path, '.') : NULL;

        return dot ? dot + 1 : "";
}

/* Maps an error in the combined text back to its source: keepalived.conf, or a ConfigMap with its own line
 * numbers. `before` is the number of lines that precede `vip`. */
static void blame(const struct adopt *a, const struct adopt_vip *v, const char *vip, unsigned before,
                  struct error *e) {
        if (e->line > before)
                blame_keepalived(a,
                                 adopt_instance(a->keepalived, v->endpoint, group_at(vip, e->line - before)),
                                 vip_field_of(e), e);
        else if (a->proxy_line && e->line >= a->proxy_line) {
                e->line = e->column = 0; /* the text was reduced, so its lines are not the ConfigMap's */
                snprintf(e->file, sizeof e->file, "ConfigMap kube-system/kube-proxy");
        } else if (a->kubelet_line && e->line >= a->kubelet_line) {
                e->line -= a->kubelet_line - 1;
                snprintf(e->file, sizeof e->file, "kubelet-config");
        }
}

/* Locates an error about an interface. Interfaces are resolved after parsing, so the error has no line,
 * but its message contains the name. */
static void blame_interface(const struct adopt *a, struct error *e) {
        char name[24];

        for (size_t i = 0; !*e->file && i < a->keepalived->n_instances; i++) {
                const struct keepalived_instance *k = &a->keepalived->instances[i];

                snprintf(name, sizeof name, "\"%s\"", k->interface);
                if (*k->interface && strstr(e->message, name))
                        blame_keepalived(a, k, "interface", e);
        }
}

/* kubeadm accepts pod and service networks that overlap each other or the LAN, and a running cluster
 * cannot change them. allowNetworkOverlap is set only if the configuration is invalid without it. */
static int parse_running(struct adopt *a, const char *text, struct config_flags *f, struct error *e) {
        const char *name = a->in->kubeadm_config ? a->in->kubeadm_config : "kubeadm-config";
        struct error overlap = { 0 };
        int r = config_parse(text, strlen(text), name, f, &a->config, &overlap);

        if (r == 0)
                return 0;
        f->allow_network_overlap = "true";
        if ((r = config_parse(text, strlen(text), name, f, &a->config, e)) == 0)
                preflight_add(&a->found, PREFLIGHT_WARNING, "NetworkOverlap",
                              "%s. A running cluster cannot change its networks, so the configuration gets "
                              "allowNetworkOverlap: true",
                              overlap.message);
        return r;
}

/* kubeadm's default is RSA and triarch's is ECDSA. The API server's certificate tells what the cluster uses;
 * the CA may be the operator's own, with another key size. */
static void detect_algorithm(struct adopt *a) {
        static const enum config_alg algorithms[] = {
                [PKI_ECDSA_P256] = ALG_ECDSA_P256, [PKI_ECDSA_P384] = ALG_ECDSA_P384,
                [PKI_RSA_2048] = ALG_RSA_2048,     [PKI_RSA_3072] = ALG_RSA_3072,
                [PKI_RSA_4096] = ALG_RSA_4096,
        };
        enum pki_alg found = PKI_RSA_2048;
        char path[PATH_MAX];

        if (root_path_below(path, a->root, a->config->cert_dir, "apiserver.crt") == 0)
                (void)pki_cert_algorithm(path, &found); /* adopt_check() reports a missing certificate */
        if (found == PKI_ECDSA_P384 && !render_version_has(a->config, TMPL_ECDSA_P384))
                found = PKI_ECDSA_P256;
        a->config->alg = algorithms[found];
}

/* A repeated adoption keeps the record of the first, which another release may have made. */
static void record_tags(struct adopt *a) {
        CLEANUP(config_freep) struct config *stored = NULL;
        char path[PATH_MAX];
        struct error unused;

        if (root_path(path, a->root, TRIARCH_CONFIG_FILE) == 0)
                (void)config_load(path, NULL, &stored, &unused);
        a->config->image_tags =
                stored ? stored->image_tags : tmpl_tags_default(a->config->kubernetes_version);
}

/* `triarch init` may have created the master, and added the reserve to what the operator's file has. */
static int keep_reserve(struct adopt *a) {
        CLEANUP(freep) char *written = root_read(a->root, tmpl_path("kubelet-config", NULL));

        return reserve_inherit(a->config, written);
}

static int parse(struct adopt *a, const char *kubeadm, struct error *e) {
        struct config_flags f = flags_of(a);
        CLEANUP(freep) char *vip = NULL, *whole = NULL;
        char host[256] = "";
        struct endpoint endpoint;
        size_t size;
        int r;

        if (!is_given(kubeadm, "kubernetesVersion") && *a->node.version)
                f.kubernetes_version = a->node.version;
        find_endpoint(kubeadm, &endpoint);
        gethostname(host, sizeof host - 1);
        struct adopt_vip v = { .keepalived = a->keepalived,
                               .node_name = f.node_name ? f.node_name : host,
                               .self = f.advertise_address ? f.advertise_address : "",
                               .endpoint = endpoint.host,
                               .balancer_port = endpoint.port == bind_port(a) ? 0 : endpoint.port,
                               .prefix_of = is_offline_root(a->root) ? NULL : own_prefix };
        if (adopt_vip_text(&v, &vip, &size) < 0 || asprintf(&whole, "%s\n---\n%s", kubeadm, vip) < 0)
                return error_memory(e);
        if ((r = parse_running(a, whole, &f, e)) < 0) {
                blame(a, &v, vip, lines(kubeadm) + 2, e);
                return r;
        }
        if (!is_given(kubeadm, "encryptionAlgorithm") && !config_gate(a->config, "PublicKeysECDSA", false))
                detect_algorithm(a);
        record_tags(a);
        if (keep_reserve(a) < 0)
                return error_memory(e);
        return 0;
}

/* ---- keepalived's file ---- */

static int no_keepalived(const struct adopt *a, const char *file, struct error *e) {
        const struct adopt_pods *p = &a->pods;

        if (*p->keepalived)
                return error_at(e, KUBE_MANIFESTS_DIR, 0, 0,
                                "%s runs keepalived without a keepalived.conf from this host. Write a "
                                "keepalived.conf with the settings from the manifest, and specify it with "
                                "--keepalived-conf",
                                p->keepalived);
        if (*p->kube_vip)
                return error_at(e, KUBE_MANIFESTS_DIR, 0, 0,
                                "%s runs kube-vip, but adopt takes over only from keepalived. Write a file "
                                "with a vrrp_instance that has kube-vip's address and interface, and a "
                                "virtual_router_id that is unused on this network and the same on all "
                                "masters. %s",
                                p->kube_vip, adopt_kube_vip_advice(p));
        return error_at(e, file, 0, 0,
                        "the file does not exist. Specify another one with --keepalived-conf. If keepalived "
                        "does not run on this machine, there is nothing to adopt");
}

static int load_keepalived(struct adopt *a, struct error *e) {
        const struct adopt_input *in = a->in;
        const char *file = in->keepalived_conf;
        char real[PATH_MAX];

        adopt_pods_find(a->root, &a->pods);
        if (in->unit || !*a->pods.keepalived)
                snprintf(a->unit, sizeof a->unit, "%.255s", in->unit ? in->unit : "keepalived.service");
        else
                snprintf(a->unit, sizeof a->unit, KUBE_MANIFESTS_DIR "/%.200s", a->pods.keepalived);
        if (!file && adopt_is_pod(a->unit))
                file = a->pods.config;
        else if (!file)
                file = "/etc/keepalived/keepalived.conf";
        if (!*file || (root_path(real, a->root, file) == 0 && access(real, F_OK) < 0))
                return no_keepalived(a, file, e);
        if (!is_offline_root(a->root) &&
            !strcmp(a->unit, "keepalived.service")) /* another unit may start a container */
                return keepalived_conf_load_local(file, &a->keepalived, e);
        return keepalived_conf_load(a->root, file, &a->keepalived, e);
}

int adopt_load(struct adopt *a, struct error *e) {
        CLEANUP(freep) char *kubeadm = NULL;
        int r;

        if ((r = load_keepalived(a, e)) < 0 || (r = adopt_node_read(a->root, &a->node, e)) < 0 ||
            (r = kubeadm_text(a, &kubeadm, e)) < 0 || (r = parse(a, kubeadm, e)) < 0)
                return r;
        if (!is_offline_root(a->root)) {
                if ((r = config_resolve(a->config, e)) < 0) {
                        blame_interface(a, e);
                        return r;
                }
        }
        a->ctx = (struct phase_ctx){ .config = a->config,
                                     .root = a->root,
                                     .initial_cluster =
                                             *a->node.initial_cluster ? a->node.initial_cluster : NULL,
                                     .join = *a->node.initial_cluster != '\0',
                                     .verbose = a->in->common.verbose };
        return 0;
}
