#include "templates/vars.h"
#include "templates/images.h"
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FLEXVOLUME_DIR "/usr/libexec/kubernetes/kubelet-plugins/volume/exec"

enum { CONTROL_PLANE_TIMEOUT_S = 240, PROBE_PERIOD_S = 10 };

/* The location of a variable's value: a pointer field in struct tmpl_values or in struct tmpl_vars. */
#define VALUE(n) { #n, 0, offsetof(struct tmpl_values, n) }
#define VAR(n)   { #n, 1, offsetof(struct tmpl_vars, n) }
static const struct name {
        const char *name;
        int computed;
        size_t offset;
} names[] = {
        VALUE(image_repository),
        VALUE(node_name),
        VALUE(advertise_address),
        VALUE(cluster_name),
        VALUE(dns_domain),
        VALUE(service_subnet),
        VALUE(pod_subnet),
        VALUE(cluster_dns),
        VALUE(cert_dir),
        VALUE(etcd_data_dir),
        VALUE(initial_cluster),
        VALUE(cri_socket),
        VALUE(resolv_conf),
        VAR(kubernetes_tag),
        VAR(bind_port),
        VAR(etcd_image),
        VAR(etcd_members),
        VAR(etcd_servers),
        VAR(authorization_config),
        VAR(probe_host),
        VAR(probe_port),
        VAR(probe_scheme),
        VAR(advertise_host),
        VAR(loopback_host),
        VAR(startup_failures),
        VAR(etcd_ca_file),
        VAR(etcd_cert_file),
        VAR(etcd_key_file),
        VAR(signing_cert),
        VAR(signing_key),
        VAR(flexvolume_dir),
        VAR(proxy_bind_address),
        VAR(etcd_livez),
        VAR(etcd_36),
        VAR(scheduler_livez),
        VAR(named_port),
        VAR(proxy_mode),
        VAR(ipv6_first),
        VAR(keys_mark),
};

static bool is_name(const char *have, const char *name, size_t size) {
        return strlen(have) == size && !memcmp(have, name, size);
}

int tmpl_var(const struct tmpl_vars *vars, const char *name, size_t size, const char **ret) {
        for (size_t i = 0; i < vars->n_pairs; i++)
                if (is_name(vars->pairs[i].name, name, size)) {
                        *ret = vars->pairs[i].value;
                        return 0;
                }
        if (!vars->v)
                return -ENOENT;
        for (size_t i = 0; i < sizeof names / sizeof *names; i++)
                if (is_name(names[i].name, name, size)) {
                        const char *base = names[i].computed ? (const char *)vars : (const char *)vars->v;

                        memcpy(ret, base + names[i].offset, sizeof *ret);
                        return 0;
                }
        return -ENOENT;
}

const char *tmpl_extra_arg(const struct tmpl_extra *extra, const char *name) {
        for (size_t i = extra->n_args; i-- > 0;)
                if (!strcmp(extra->args[i].name, name))
                        return extra->args[i].value;
        return NULL;
}

char *tmpl_print(const char *fmt, ...) {
        va_list ap;
        char *text;
        int n;

        va_start(ap, fmt);
        n = vasprintf(&text, fmt, ap);
        va_end(ap);
        return n < 0 ? NULL : text;
}

bool tmpl_is_ipv6(const char *address) {
        return strchr(address, ':') != NULL;
}

bool tmpl_vars_has(const struct tmpl_vars *vars, enum tmpl_trait trait) {
        return tmpl_version_has(vars->v->kubernetes_version, vars->v->gates, vars->v->n_gates, trait);
}

bool tmpl_vars_sort_args(const struct tmpl_vars *vars) {
        return !tmpl_vars_has(vars, TMPL_EXTRA_ARGS_LAST);
}

/* ---- etcd's location, version and probe address ---- */

static int is_port(const char *s) {
        char *end;
        unsigned long port = strtoul(s, &end, 10);

        return *s >= '0' && *s <= '9' && !*end && port > 0 && port <= 65535;
}

/* Sets the probe's host and port, if present, from `size` bytes of "host[:port]" or "[host][:port]". */
static void set_authority(struct tmpl_vars *vars, const char *s, size_t size) {
        int bracket = size && *s == '[';
        const char *end = s + size, *host = s + bracket, *port;
        const char *stop = memchr(host, bracket ? ']' : ':', (size_t)(end - host));

        if (!stop && bracket)
                return;
        if (!stop)
                stop = end;
        if (stop > host)
                vars->probe_host = strndup(host, (size_t)(stop - host));
        port = stop + bracket;
        if (port < end && *port == ':')
                vars->probe_port = strndup(port + 1, (size_t)(end - port - 1));
}

/* Sets the probe to etcd's metrics address, which is the first of --listen-metrics-urls. */
static int set_etcd_probe(struct tmpl_vars *vars, const char *urls) {
        static const char *const schemes[][2] = { { "http://", "HTTP" }, { "https://", "HTTPS" } };

        vars->probe_scheme = "HTTP";
        for (size_t i = 0; urls && i < 2; i++) {
                size_t skip = strlen(schemes[i][0]);

                if (strncmp(urls, schemes[i][0], skip) != 0)
                        continue;
                set_authority(vars, urls + skip, strcspn(urls + skip, ",/?#"));
                if (vars->probe_host)
                        vars->probe_scheme = schemes[i][1];
        }
        if (!vars->probe_host)
                vars->probe_host = strdup(tmpl_is_ipv6(vars->v->advertise_address) ? "::1" : "127.0.0.1");
        if (!vars->probe_port || !is_port(vars->probe_port)) {
                free(vars->probe_port);
                vars->probe_port = strdup("2381");
        }
        return vars->probe_host && vars->probe_port ? 0 : -ENOMEM;
}

/* Returns true if the image tag is the semantic version 3.6.0 or later. 3.6.0-0 sorts before 3.6.0. */
static bool is_36(const char *tag) {
        unsigned major, minor, patch;
        int n = 0;

        if (sscanf(tag + (*tag == 'v'), "%3u.%3u.%3u%n", &major, &minor, &patch, &n) != 3)
                return false;
        tag += n + (*tag == 'v');
        if (*tag && !strchr("-+", *tag))
                return false;
        if (major != 3 || minor != 6)
                return major > 3 || (major == 3 && minor > 6);
        return patch > 0 || *tag != '-';
}

static int init_etcd(struct tmpl_vars *vars) {
        const struct tmpl_values *v = vars->v;
        char image[1024];
        int r = tmpl_etcd_image(v, image, sizeof image);

        if (r < 0)
                return r;
        if (tmpl_vars_has(vars, TMPL_ETCD_36_ALWAYS) ||
            (tmpl_vars_has(vars, TMPL_ETCD_36) && is_36(tmpl_etcd_tag(v))))
                vars->etcd_36 = "";
        vars->etcd_image = strdup(image);
        vars->etcd_members = v->initial_cluster
                                     ? strdup(v->initial_cluster)
                                     : tmpl_print("%s=https://%s:2380", v->node_name, vars->advertise_host);
        if (!vars->etcd_image || !vars->etcd_members)
                return -ENOMEM;
        return set_etcd_probe(vars, tmpl_extra_arg(&v->etcd, "listen-metrics-urls"));
}

/* Sets the client variables for an external etcd. The certificate and key are set only together. */
static int external_client(struct tmpl_vars *vars) {
        const struct tmpl_values *v = vars->v;

        vars->etcd_servers = strdup(v->etcd_servers);
        if (v->etcd_ca_file)
                vars->etcd_ca_file = strdup(v->etcd_ca_file);
        if (v->etcd_cert_file && v->etcd_key_file) {
                vars->etcd_cert_file = strdup(v->etcd_cert_file);
                vars->etcd_key_file = strdup(v->etcd_key_file);
        }
        return vars->etcd_servers && !vars->etcd_ca_file == !v->etcd_ca_file &&
                               !vars->etcd_cert_file == !vars->etcd_key_file
                       ? 0
                       : -ENOMEM;
}

static int init_etcd_client(struct tmpl_vars *vars) {
        const struct tmpl_values *v = vars->v;
        const char *given = tmpl_extra_arg(&v->etcd, "advertise-client-urls");

        if (v->etcd_servers)
                return external_client(vars);
        vars->etcd_servers = given ? strdup(given) : tmpl_print("https://%s:2379", vars->loopback_host);
        vars->etcd_ca_file = tmpl_print("%s/etcd/ca.crt", v->cert_dir);
        vars->etcd_cert_file = tmpl_print("%s/apiserver-etcd-client.crt", v->cert_dir);
        vars->etcd_key_file = tmpl_print("%s/apiserver-etcd-client.key", v->cert_dir);
        return vars->etcd_servers && vars->etcd_ca_file && vars->etcd_cert_file && vars->etcd_key_file
                       ? 0
                       : -ENOMEM;
}

/* ---- the other components ---- */

/* Sets the host to probe. For a wildcard address it stays unset, and the kubelet then probes the pod IP. */
static int set_probe_host(struct tmpl_vars *vars, const char *address) {
        if (!strcmp(address, "0.0.0.0") || !strcmp(address, "::"))
                return 0;
        vars->probe_host = strdup(address);
        return vars->probe_host ? 0 : -ENOMEM;
}

static int init_apiserver(struct tmpl_vars *vars) {
        vars->extra = &vars->v->apiserver;
        vars->authorization_config = tmpl_extra_arg(vars->extra, "authorization-config");
        if (set_probe_host(vars, vars->v->advertise_address) < 0)
                return -ENOMEM;
        return init_etcd_client(vars);
}

/* Initializes the controller manager or the scheduler, which listen on loopback unless configured
 * otherwise. */
static int init_loopback(struct tmpl_vars *vars, const struct tmpl_extra *extra) {
        const char *address = tmpl_extra_arg(extra, "bind-address");

        vars->extra = extra;
        return set_probe_host(vars, address ? address : "127.0.0.1");
}

/* Initializes kube-controller-manager. With an external CA, it gets no signing certificate or key, which
 * disables its signer. */
static int init_controller_manager(struct tmpl_vars *vars) {
        const struct tmpl_values *v = vars->v;

        if (!tmpl_vars_has(vars, TMPL_NO_FLEXVOLUME)) {
                vars->flexvolume_dir = tmpl_extra_arg(&v->controller_manager, "flex-volume-plugin-dir");
                if (!vars->flexvolume_dir)
                        vars->flexvolume_dir = FLEXVOLUME_DIR;
        }
        vars->signing_cert = v->external_ca ? strdup("") : tmpl_print("%s/ca.crt", v->cert_dir);
        vars->signing_key = v->external_ca ? strdup("") : tmpl_print("%s/ca.key", v->cert_dir);
        if (!vars->signing_cert || !vars->signing_key)
                return -ENOMEM;
        return init_loopback(vars, &v->controller_manager);
}

/* Tests for a dual-stack pod network on nodes whose primary address, a pod's status.hostIP, is IPv6. */
static bool is_ipv6_first(const struct tmpl_values *v) {
        const struct tmpl_extra kubelet = { .args = v->kubelet_extra_args,
                                            .n_args = v->n_kubelet_extra_args };
        const char *node_ips = tmpl_extra_arg(&kubelet, "node-ip");

        if (!v->pod_subnet || !strchr(v->pod_subnet, ','))
                return false;
        if (!node_ips)
                node_ips = v->advertise_address;
        return node_ips[strcspn(node_ips, ":,")] == ':';
}

/* Computes the variables that all components share. */
static int init_common(struct tmpl_vars *vars) {
        const struct tmpl_values *v = vars->v;
        unsigned timeout = v->control_plane_timeout_s ? v->control_plane_timeout_s : CONTROL_PLANE_TIMEOUT_S;
        bool ipv6 = tmpl_is_ipv6(v->advertise_address);
        char tag[TMPL_VERSION_SIZE];

        if (!(vars->kubernetes_tag = strdup(tmpl_version_to_tag(v->kubernetes_version, tag))))
                return -ENOMEM;
        vars->loopback_host = ipv6 ? "[::1]" : "127.0.0.1";
        vars->proxy_bind_address = ipv6 ? "::" : "0.0.0.0";
        vars->etcd_livez = tmpl_vars_has(vars, TMPL_ETCD_LIVEZ) ? "" : NULL;
        vars->scheduler_livez = tmpl_vars_has(vars, TMPL_SCHEDULER_LIVEZ) ? "" : NULL;
        vars->named_port = tmpl_vars_has(vars, TMPL_PROBE_PORT) ? "" : NULL;
        vars->proxy_mode = tmpl_vars_has(vars, TMPL_PROXY_MODE) ? "" : NULL;
        vars->ipv6_first = is_ipv6_first(v) ? "" : NULL;
        vars->bind_port = tmpl_print("%u", v->bind_port);
        vars->advertise_host = tmpl_print(ipv6 ? "[%s]" : "%s", v->advertise_address);
        vars->startup_failures = tmpl_print("%u", (timeout + PROBE_PERIOD_S - 1) / PROBE_PERIOD_S);
        return vars->bind_port && vars->advertise_host && vars->startup_failures ? 0 : -ENOMEM;
}

static const struct tmpl_extra none;

int tmpl_vars_init(struct tmpl_vars *vars, enum tmpl_component component, const struct tmpl_values *v) {
        *vars = (struct tmpl_vars){ .v = v, .extra = &none };
        if (init_common(vars) < 0)
                return -ENOMEM;
        switch (component) {
        case TMPL_ETCD:
                vars->keys_mark = v->etcd.keys_mark;
                vars->extra = &v->etcd;
                return init_etcd(vars);
        case TMPL_APISERVER:
                vars->keys_mark = v->apiserver.keys_mark;
                return init_apiserver(vars);
        case TMPL_CONTROLLER_MANAGER:
                vars->keys_mark = v->controller_manager.keys_mark;
                return init_controller_manager(vars);
        case TMPL_SCHEDULER:
                vars->keys_mark = v->scheduler.keys_mark;
                return init_loopback(vars, &v->scheduler);
        case TMPL_KUBELET:
        case TMPL_PROXY:
                break;
        }
        return 0;
}

int tmpl_vars_init_pairs(struct tmpl_vars *vars, const struct tmpl_pair *pairs, size_t n_pairs,
                         const struct tmpl_values *v) {
        int r = 0;

        *vars = (struct tmpl_vars){ .extra = &none };
        if (v)
                r = tmpl_vars_init(vars, TMPL_KUBELET, v);
        vars->pairs = pairs;
        vars->n_pairs = n_pairs;
        return r;
}

void tmpl_vars_done(struct tmpl_vars *vars) {
        char *const owned[] = {
                vars->bind_port,    vars->etcd_image,     vars->etcd_members,  vars->probe_host,
                vars->probe_port,   vars->advertise_host, vars->etcd_servers,  vars->startup_failures,
                vars->etcd_ca_file, vars->etcd_cert_file, vars->etcd_key_file, vars->signing_cert,
                vars->signing_key,  vars->kubernetes_tag,
        };

        for (size_t i = 0; i < sizeof owned / sizeof *owned; i++)
                free(owned[i]);
        *vars = (struct tmpl_vars){ 0 };
}
