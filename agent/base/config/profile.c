#include "agent/base/config/profile.h"
#include "agent/base/common/yaml.h"
#include "agent/base/config/warner.h"
#include "templates/command.h"
#include <errno.h>

#define KUBELET_CA_FLAG "kubelet-certificate-authority"
#define RECONCILER_FLAG "endpoint-reconciler-type"
#define ADMISSION_FLAG  "admission-control-config-file"

/* The TLS 1.2 suites with forward secrecy and authenticated encryption. TLS 1.3 has only such suites. */
#define CIPHERS                                                                                              \
        "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,"                     \
        "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,"                     \
        "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305"

enum part { API_SERVER, CONTROLLER_MANAGER, SCHEDULER, ETCD };

static const struct argument {
        enum part part;
        const char *name, *value;
} arguments[] = {
        { API_SERVER, ADMISSION_FLAG, PROFILE_ADMISSION },
        { API_SERVER, "audit-log-maxage", "30" },
        { API_SERVER, "audit-log-maxbackup", "10" },
        { API_SERVER, "audit-log-maxsize", "100" },
        { API_SERVER, "audit-log-path", PROFILE_AUDIT_DIR "/audit.log" },
        { API_SERVER, "audit-policy-file", PROFILE_AUDIT_POLICY },
        { API_SERVER, "profiling", "false" },
        { API_SERVER, "service-account-extend-token-expiration", "false" },
        { API_SERVER, "tls-cipher-suites", CIPHERS },
        { CONTROLLER_MANAGER, "profiling", "false" },
        { CONTROLLER_MANAGER, "tls-cipher-suites", CIPHERS },
        { SCHEDULER, "profiling", "false" },
        { SCHEDULER, "tls-cipher-suites", CIPHERS },
        { ETCD, "cipher-suites", CIPHERS },
};

static const struct volume {
        const char *name, *path;
        bool read_only;
} volumes[] = {
        { "hardened-audit-log", PROFILE_AUDIT_DIR, false },
        { "hardened-policies", PROFILE_DIR, true },
};

static struct component *component_of(struct config *c, enum part p) {
        struct component *const all[] = { &c->api_server, &c->controller_manager, &c->scheduler, &c->etcd };

        return all[p];
}

/* ---- what is in effect ---- */

bool profile_kubelet_opts_out(const char *text) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const char *bootstrap;

        if (!text || ydocs_parse(text, strlen(text), "", &docs, NULL) < 0 || docs.n == 0)
                return false;
        bootstrap = ynode_text(docs.items[0], "serverTLSBootstrap");
        /* YAML 1.1 also spells false as "no" and "off". */
        return *ynode_text(docs.items[0], "tlsCertFile") || (*bootstrap && strchr("fFnN", *bootstrap)) ||
               !strcasecmp(bootstrap, "off");
}

bool profile_flags_opt_out(const struct config *c) {
        const char *rotate = config_argument(&c->kubelet_extra_args, "rotate-server-certificates");

        return config_argument(&c->kubelet_extra_args, "tls-cert-file") ||
               (rotate && tmpl_flag_is_false(rotate));
}

/* Such API servers would reject the certificates of the cluster's CA. */
static bool has_own_kubelet_ca(const struct config *c) {
        const char *file = config_argument(&c->api_server.extra_args, KUBELET_CA_FLAG);
        char cluster_ca[PATH_MAX];

        snprintf(cluster_ca, sizeof cluster_ca, "%s/ca.crt", c->cert_dir);
        return file && strcmp(file, cluster_ca) != 0;
}

/* Only settings that all nodes share count here, so that all masters come to the same result. */
enum kubelet_certs profile_kubelet_certs(const struct config *c) {
        if (c->kubelet_certs != KUBELET_CERTS_UNSET)
                return c->kubelet_certs;
        return c->profile == PROFILE_HARDENED && !has_own_kubelet_ca(c) &&
                               !profile_kubelet_opts_out(c->kubelet_config_text)
                       ? KUBELET_CERTS_VERIFIED
                       : KUBELET_CERTS_UNMANAGED;
}

bool profile_verifies_kubelets(const struct config *c) {
        return profile_kubelet_certs(c) == KUBELET_CERTS_VERIFIED &&
               !config_argument(&c->api_server.extra_args, KUBELET_CA_FLAG);
}

bool profile_enforces_baseline(const struct config *c) {
        return c->profile == PROFILE_HARDENED && !config_argument(&c->api_server.extra_args, ADMISSION_FLAG);
}

/* ---- adding the settings ---- */

void profiled_done(struct profiled *p) {
        for (size_t i = 0; i < PROFILE_COMPONENTS; i++)
                free(p->args[i]);
        free(p->volumes);
        free(p->kubelet_ca);
        free(p->kubelet_text);
}

/* etcd does not start with a list of ciphers if it accepts only TLS 1.3, or has a list in its environment. */
static bool etcd_takes_ciphers(const struct config *c) {
        const char *least = config_argument(&c->etcd.extra_args, "tls-min-version");

        if (!least)
                least = config_argument(&c->etcd.extra_envs, "ETCD_TLS_MIN_VERSION");
        return !c->etcd_external.endpoints.n && !(least && !strcmp(least, "TLS1.3")) &&
               !config_argument(&c->etcd.extra_envs, "ETCD_CIPHER_SUITES");
}

static bool applies(const struct config *c, const struct argument *a) {
        return c->profile == PROFILE_HARDENED && (a->part != ETCD || etcd_takes_ciphers(c));
}

static int add_arguments(const struct config *c, enum part part, struct profiled *p) {
        struct name_values *args = &component_of(&p->config, part)->extra_args;
        struct name_value *v = p->args[part] = calloc(args->n + ARRAY_SIZE(arguments) + 2, sizeof *v);

        if (!v)
                return -ENOMEM;
        for (size_t i = 0; i < args->n; i++)
                v[i] = args->items[i];
        args->items = v;
        for (const struct argument *a = arguments; a < arguments + ARRAY_SIZE(arguments); a++)
                if (a->part == part && applies(c, a) && !config_argument(args, a->name))
                        v[args->n++] = (struct name_value){ (char *)a->name, (char *)a->value };
        if (part == API_SERVER && c->api_service_on_vip && !config_argument(args, RECONCILER_FLAG))
                v[args->n++] = (struct name_value){ (char *)RECONCILER_FLAG, (char *)"none" };
        if (part != API_SERVER || !profile_verifies_kubelets(c))
                return 0;
        if (asprintf(&p->kubelet_ca, "%s/ca.crt", c->cert_dir) < 0)
                return p->kubelet_ca = NULL, -ENOMEM;
        v[args->n++] = (struct name_value){ (char *)KUBELET_CA_FLAG, p->kubelet_ca };
        return 0;
}

static bool is_below(const char *path, const char *dir) {
        size_t n = strlen(dir);

        while (n > 0 && dir[n - 1] == '/')
                n--;
        return !strncmp(path, dir, n) && (!path[n] || path[n] == '/');
}

/* A volume is needed if an argument names a file in it, unless the operator mounts that directory. The log
 * may also be below a mount of the operator, which can be on another disk. */
static bool needs_volume(const struct component *x, const struct volume *v) {
        for (size_t i = 0; i < x->extra_volumes.n; i++) {
                const struct extra_volume *own = &x->extra_volumes.items[i];

                if (!strcmp(own->name, v->name) ||
                    (is_below(v->path, own->mount_path) &&
                     (is_below(own->mount_path, v->path) || (!v->read_only && !own->read_only))))
                        return false;
        }
        for (size_t i = 0; i < x->extra_args.n; i++)
                if (is_below(x->extra_args.items[i].value, v->path))
                        return true;
        return false;
}

static int add_volumes(struct profiled *p) {
        struct extra_volumes *list = &p->config.api_server.extra_volumes;

        if (!(p->volumes = calloc(list->n + ARRAY_SIZE(volumes), sizeof *p->volumes)))
                return -ENOMEM;
        for (size_t i = 0; i < list->n; i++)
                p->volumes[i] = list->items[i];
        list->items = p->volumes;
        for (const struct volume *v = volumes; v < volumes + ARRAY_SIZE(volumes); v++)
                if (needs_volume(&p->config.api_server, v))
                        p->volumes[list->n++] =
                                (struct extra_volume){ (char *)v->name, (char *)v->path, (char *)v->path,
                                                       (char *)"DirectoryOrCreate", v->read_only };
        return 0;
}

enum { KUBELET_TEXT = 512 };

static const char *kubelet_settings(const struct config *c, char out[KUBELET_TEXT]) {
        snprintf(out, KUBELET_TEXT,
                 "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n%s%s",
                 profile_signs_kubelets(c) ? "serverTLSBootstrap: true\n" : "",
                 c->profile == PROFILE_HARDENED ? "tlsCipherSuites: [" CIPHERS "]\n" : "");
        return out;
}

static int add_kubelet_settings(const struct config *c, struct profiled *p) {
        CLEANUP(ydocs_done) struct ydocs ours = { 0 }, given = { 0 };
        const char *own = c->kubelet_config_text;
        const struct ynode *added;
        char text[KUBELET_TEXT];
        size_t size;
        int r;

        kubelet_settings(c, text);
        own = own ? own : text;
        if ((r = ydocs_parse(text, strlen(text), "", &ours, NULL)) < 0 ||
            (r = ydocs_parse(own, strlen(own), "", &given, NULL)) < 0)
                return r;
        if (given.n == 0 || given.items[0]->kind != YNODE_MAP)
                return -EINVAL;
        added = ours.items[0];
        for (size_t i = 0; i < added->n; i++) {
                const struct ynode *value = ynode_get(given.items[0], added->keys[i]->value);

                if ((!value || ynode_is_null(value)) &&
                    (r = ynode_put(given.items[0], added->keys[i]->value, ynode_copy(added->items[i]))) < 0)
                        return r;
        }
        if ((r = ynode_render(given.items[0], &p->kubelet_text, &size)) == 0)
                p->config.kubelet_config_text = p->kubelet_text;
        return r;
}

int profile_expand(const struct config *c, struct profiled *ret) {
        int r = 0;

        *ret = (struct profiled){ .config = *c };
        if (c->profile == PROFILE_DEFAULT && !profile_signs_kubelets(c))
                return c->api_service_on_vip ? add_arguments(c, API_SERVER, ret) : 0;
        for (enum part p = API_SERVER; p <= ETCD && r == 0; p++)
                r = add_arguments(c, p, ret);
        if (r == 0 && c->profile == PROFILE_HARDENED)
                r = add_volumes(ret);
        return r < 0 ? r : add_kubelet_settings(c, ret);
}

/* ---- removing them ---- */

static void remove_argument(struct name_values *args, const struct name_value *added) {
        for (size_t i = args->n; i-- > 0;) {
                struct name_value *a = &args->items[i];

                if (strcmp(a->name, added->name) != 0 || strcmp(a->value, added->value) != 0)
                        continue;
                free(a->name);
                free(a->value);
                memmove(a, a + 1, (--args->n - i) * sizeof *a);
        }
}

static void remove_volume(struct extra_volumes *list, const struct extra_volume *added) {
        for (size_t i = list->n; i-- > 0;) {
                struct extra_volume *v = &list->items[i];

                if (strcmp(v->name, added->name) != 0 || strcmp(v->host_path, added->host_path) != 0)
                        continue;
                free(v->name);
                free(v->host_path);
                free(v->mount_path);
                free(v->path_type);
                memmove(v, v + 1, (--list->n - i) * sizeof *v);
        }
}

static int remove_kubelet_settings(const struct config *c, struct config *live) {
        static const char *const keys[] = { "serverTLSBootstrap", "tlsCipherSuites" };
        CLEANUP(ydocs_done) struct ydocs ours = { 0 }, given = { 0 }, now = { 0 };
        const char *own = c->kubelet_config_text ? c->kubelet_config_text : "{}";
        char text[KUBELET_TEXT], *rest;
        bool removed = false;
        size_t size;
        int r;

        if (!live->kubelet_config_text)
                return 0;
        kubelet_settings(c, text);
        if ((r = ydocs_parse(text, strlen(text), "", &ours, NULL)) < 0 ||
            (r = ydocs_parse(own, strlen(own), "", &given, NULL)) < 0 ||
            (r = ydocs_parse(live->kubelet_config_text, strlen(live->kubelet_config_text), "", &now, NULL)) <
                    0)
                return r;
        for (size_t i = 0; i < ARRAY_SIZE(keys) && given.n > 0 && now.n > 0; i++) {
                const struct ynode *added = ynode_get(ours.items[0], keys[i]),
                                   *found = ynode_get(now.items[0], keys[i]);

                if (added && found && !ynode_get(given.items[0], keys[i]) && ynode_equal(added, found)) {
                        ynode_free(ynode_take(now.items[0], keys[i]));
                        removed = true;
                }
        }
        if (!removed || (r = ynode_render(now.items[0], &rest, &size)) < 0)
                return r;
        free(live->kubelet_config_text);
        live->kubelet_config_text = rest;
        return 0;
}

int profile_subtract(const struct config *c, struct config *live) {
        CLEANUP(profiled_done) struct profiled all = { 0 };
        const struct extra_volumes *list = &all.config.api_server.extra_volumes;
        struct config own = *c; /* a shallow copy */
        int r = profile_expand(c, &all);

        if (r < 0)
                return r;
        for (enum part p = API_SERVER; p <= ETCD; p++) {
                const struct name_values *args = &component_of(&all.config, p)->extra_args;

                for (size_t i = component_of(&own, p)->extra_args.n; i < args->n; i++)
                        remove_argument(&component_of(live, p)->extra_args, &args->items[i]);
        }
        for (size_t i = c->api_server.extra_volumes.n; i < list->n; i++)
                remove_volume(&live->api_server.extra_volumes, &list->items[i]);
        return c->profile == PROFILE_DEFAULT && !profile_signs_kubelets(c) ? 0
                                                                           : remove_kubelet_settings(c, live);
}

/* ---- warnings ---- */

void profile_warnings(const struct config *c, void (*warn)(void *userdata, const char *text),
                      void *userdata) {
        const struct warner w = { warn, userdata };

        if (c->kubelet_certs >= KUBELET_CERTS_SIGNED &&
            (profile_kubelet_opts_out(c->kubelet_config_text) || profile_flags_opt_out(c)))
                config_warn(&w, "kubeletServingCertificates is set, but the kubelet's settings give it a "
                                "certificate file or turn serverTLSBootstrap off. Remove one of the two");
        if (c->profile != PROFILE_HARDENED)
                return;
        if (c->kubelet_certs == KUBELET_CERTS_UNSET && !profile_signs_kubelets(c) &&
            !config_argument(&c->api_server.extra_args, KUBELET_CA_FLAG))
                config_warn(&w, "profile hardened: the API servers will not verify kubelets, because the "
                                "kubelet's settings give it a certificate file or turn serverTLSBootstrap "
                                "off. If you have your own CA for kubelets, set --" KUBELET_CA_FLAG);
        if (!profile_enforces_baseline(c))
                config_warn(&w,
                            "profile hardened: your --" ADMISSION_FLAG " replaces the file that enforces "
                            "the baseline Pod Security level. Configure the PodSecurity plugin in your file");
}
