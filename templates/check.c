#include "templates/check.h"
#include "agent/base/util/utf8.h"
#include <errno.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

int tmpl_error_set(struct tmpl_error *e, int r, const char *fmt, ...) {
        va_list ap;

        if (!e)
                return r;
        va_start(ap, fmt);
        vsnprintf(e->what, sizeof e->what, fmt, ap);
        va_end(ap);
        return r;
}

int tmpl_text_check(const char *field, const char *s, struct tmpl_error *e) {
        const size_t at = utf8_span(s, strlen(s));

        if (!s[at])
                return 0;
        return tmpl_error_set(e, -EINVAL, "%s: byte %zu (0x%02x) is not valid UTF-8, which YAML requires",
                              field, at, (unsigned char)s[at]);
}

static int check_required(const char *field, const char *s, struct tmpl_error *e) {
        if (!s || !*s)
                return tmpl_error_set(e, -EINVAL, "%s: a value is required", field);
        return tmpl_text_check(field, s, e);
}

static int check_item(const char *component, const char *list, size_t i, const char *part, const char *s,
                      struct tmpl_error *e) {
        char field[128];

        snprintf(field, sizeof field, "%s.%s[%zu].%s", component, list, i, part);
        return strcmp(part, "value") != 0 ? check_required(field, s, e)
               : s                        ? tmpl_text_check(field, s, e)
                                          : tmpl_error_set(e, -EINVAL, "%s: a value is required", field);
}

/* Validates arguments or environment variables. A name must not contain '=', because that would end the
 * name. */
static int check_pairs(const char *component, const char *list, const struct tmpl_pair *pairs, size_t n,
                       struct tmpl_error *e) {
        int r;

        for (size_t i = 0; i < n; i++) {
                if ((r = check_item(component, list, i, "name", pairs[i].name, e)) < 0 ||
                    (r = check_item(component, list, i, "value", pairs[i].value, e)) < 0)
                        return r;
                if (strchr(pairs[i].name, '='))
                        return tmpl_error_set(e, -EINVAL, "%s.%s[%zu].name: \"%s\" must not contain '='",
                                              component, list, i, pairs[i].name);
        }
        return 0;
}

static int check_volumes(const char *component, const struct tmpl_volume *volumes, size_t n,
                         struct tmpl_error *e) {
        int r;

        for (size_t i = 0; i < n; i++)
                if ((r = check_item(component, "extraVolumes", i, "name", volumes[i].name, e)) < 0 ||
                    (r = check_item(component, "extraVolumes", i, "hostPath", volumes[i].host_path, e)) < 0 ||
                    (r = check_item(component, "extraVolumes", i, "mountPath", volumes[i].mount_path, e)) <
                            0 ||
                    (volumes[i].path_type && *volumes[i].path_type &&
                     (r = check_item(component, "extraVolumes", i, "pathType", volumes[i].path_type, e)) < 0))
                        return r;
        return 0;
}

static int check_extra(const char *component, const struct tmpl_extra *x, struct tmpl_error *e) {
        int r;

        if ((r = check_pairs(component, "extraArgs", x->args, x->n_args, e)) < 0 ||
            (r = check_volumes(component, x->volumes, x->n_volumes, e)) < 0)
                return r;
        return check_pairs(component, "extraEnvs", x->envs, x->n_envs, e);
}

static int check_scalars(const struct tmpl_values *v, struct tmpl_error *e) {
        const struct {
                const char *field, *value;
                bool required;
        } scalars[] = {
                { "imageRepository", v->image_repository, true },
                { "etcd.local.imageRepository", v->etcd_image_repository, false },
                { "etcd.local.imageTag", v->etcd_image_tag, false },
                { "dns.imageRepository", v->dns_image_repository, false },
                { "dns.imageTag", v->dns_image_tag, false },
                { "etcd.external.endpoints", v->etcd_servers, false },
                { "etcd.external.caFile", v->etcd_ca_file, false },
                { "etcd.external.certFile", v->etcd_cert_file, false },
                { "etcd.external.keyFile", v->etcd_key_file, false },
                { "nodeRegistration.taints", v->register_taints, false },
                { "nodeRegistration.name", v->node_name, true },
                { "localAPIEndpoint.advertiseAddress", v->advertise_address, true },
                { "clusterName", v->cluster_name, true },
                { "networking.dnsDomain", v->dns_domain, true },
                { "networking.serviceSubnet", v->service_subnet, true },
                { "networking.podSubnet", v->pod_subnet, false },
                { "clusterDNS", v->cluster_dns, true },
                { "certificatesDir", v->cert_dir, true },
                { "etcd.local.dataDir", v->etcd_data_dir, true },
                { "initial cluster", v->initial_cluster, false },
                { "nodeRegistration.criSocket", v->cri_socket, true },
                { "resolvConf", v->resolv_conf, false },
                { "host name", v->host_name, false },
        };
        int r;

        for (size_t i = 0; i < sizeof scalars / sizeof *scalars; i++)
                if ((scalars[i].required || scalars[i].value) &&
                    (r = check_required(scalars[i].field, scalars[i].value, e)) < 0)
                        return r;
        return 0;
}

int tmpl_values_check(const struct tmpl_values *v, struct tmpl_error *e) {
        int r;

        if (!v->kubernetes_version)
                return tmpl_error_set(e, -EINVAL, "kubernetesVersion: a value is required");
        if (!tmpl_version_find(v->kubernetes_version))
                return tmpl_error_set(e, -EOPNOTSUPP,
                                      "kubernetesVersion: %s is not supported. Use release v1.%u.0 or later",
                                      v->kubernetes_version, tmpl_minor_first());
        if (v->bind_port < 1 || v->bind_port > 65535)
                return tmpl_error_set(
                        e, -EINVAL,
                        "localAPIEndpoint.bindPort: invalid port %u: expected a number from 1 to 65535",
                        v->bind_port);
        if ((r = check_scalars(v, e)) < 0)
                return r;
        for (size_t i = 0; v->ca_host_dirs && v->ca_host_dirs[i]; i++)
                if ((r = check_item("host", "caDirs", i, "path", v->ca_host_dirs[i], e)) < 0)
                        return r;
        if ((r = check_extra("apiServer", &v->apiserver, e)) < 0 ||
            (r = check_extra("controllerManager", &v->controller_manager, e)) < 0 ||
            (r = check_extra("scheduler", &v->scheduler, e)) < 0 ||
            (r = check_extra("etcd.local", &v->etcd, e)) < 0 ||
            (r = check_pairs("nodeRegistration", "kubeletExtraArgs", v->kubelet_extra_args,
                             v->n_kubelet_extra_args, e)) < 0)
                return r;
        return check_pairs("environment", "proxy", v->proxy_envs, v->n_proxy_envs, e);
}
