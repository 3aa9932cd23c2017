#include "agent/state/render/values.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/flannel.h"
#include "agent/base/config/image_tags.h"
#include "agent/base/config/key_state.h"
#include "agent/base/config/patches.h"
#include "agent/base/config/profile.h"
#include "agent/base/config/reserve.h"
#include "agent/state/render/addon.h"
#include "agent/state/render/file_set.h"
#include "agent/state/render/host_name.h"
#include "agent/state/render/no_proxy.h"
#include "agent/state/render/resolver.h"
#include "agent/state/render/rotation_pods.h"
#include "templates/cluster_config.h"
#include <errno.h>
#include <strings.h>

enum { MAX_CA_DIRS = 8, MAX_PROXIES = 16 };

/* The template values and the storage for their lists. */
struct render_values {
        struct tmpl_values v;
        const char *ca_dirs[MAX_CA_DIRS + 1];
        struct tmpl_pair proxies[MAX_PROXIES + 1]; /* the environment's, and NO_PROXY */
        struct no_proxy no_proxy;
        char *proxy_names[MAX_PROXIES]; /* owned */
        struct tmpl_gate *gates;
        char *etcd_servers, *register_taints;
        struct patches patches;
        struct profiled profiled;
        char host_name[HOST_NAME_SIZE];
        char encryption_file[PATH_MAX];
        struct rotation_marks marks;
        struct rotation_signing signing;
};

extern char **environ;

/* Leaves room for the arguments that follow from the field `keys`. */
static int copy_pairs(const struct name_values *from, const struct tmpl_pair **ret, size_t *ret_n) {
        struct tmpl_pair *to = calloc(from->n + ROTATION_SIGNING_ARGS, sizeof *to);

        if (!to)
                return -ENOMEM;
        for (size_t i = 0; i < from->n; i++)
                to[i] = (struct tmpl_pair){ from->items[i].name, from->items[i].value };
        *ret = to;
        *ret_n = from->n;
        return 0;
}

/* Leaves room for the volume of the shared files. */
static int copy_volumes(const struct extra_volumes *from, const struct tmpl_volume **ret, size_t *ret_n) {
        struct tmpl_volume *to = calloc(from->n + 1, sizeof *to);

        if (!to)
                return -ENOMEM;
        for (size_t i = 0; i < from->n; i++)
                to[i] = (struct tmpl_volume){ .name = from->items[i].name,
                                              .host_path = from->items[i].host_path,
                                              .mount_path = from->items[i].mount_path,
                                              .read_only = from->items[i].read_only,
                                              .path_type = from->items[i].path_type };
        *ret = to;
        *ret_n = from->n;
        return 0;
}

static int copy_component(const struct component *from, struct tmpl_extra *to) {
        int r;

        if ((r = copy_pairs(&from->extra_args, &to->args, &to->n_args)) < 0 ||
            (r = copy_volumes(&from->extra_volumes, &to->volumes, &to->n_volumes)) < 0)
                return r;
        return copy_pairs(&from->extra_envs, &to->envs, &to->n_envs);
}

static void free_component(struct tmpl_extra *x) {
        free((void *)x->args);
        free((void *)x->volumes);
        free((void *)x->envs);
}

void render_values_free(struct render_values *v) {
        if (!v)
                return;
        free_component(&v->v.apiserver);
        free_component(&v->v.controller_manager);
        free_component(&v->v.scheduler);
        free_component(&v->v.etcd);
        free((void *)v->v.kubelet_extra_args);
        for (size_t i = 0; i < MAX_PROXIES; i++)
                free(v->proxy_names[i]);
        no_proxy_done(&v->no_proxy);
        free(v->gates);
        free(v->etcd_servers);
        free(v->register_taints);
        patches_done(&v->patches);
        profiled_done(&v->profiled);
        free(v);
}

/* Copies every non-empty variable whose name ends in _proxy, in upper or lower case, as kubeadm does. */
static int copy_proxies(struct render_values *v) {
        for (char **env = environ; env && *env && v->v.n_proxy_envs < MAX_PROXIES; env++) {
                const char *eq = strchr(*env, '=');
                size_t i = v->v.n_proxy_envs;

                if (!eq || eq - *env < 6 || strncasecmp(eq - 6, "_proxy", 6) != 0 || !eq[1])
                        continue;
                if (!(v->proxy_names[i] = strndup(*env, (size_t)(eq - *env))))
                        return -ENOMEM;
                v->proxies[i] = (struct tmpl_pair){ v->proxy_names[i], eq + 1 };
                v->v.n_proxy_envs++;
        }
        v->v.proxy_envs = v->proxies;
        return 0;
}

static void find_ca_dirs(const struct phase_ctx *ctx, struct render_values *v) {
        const char *dir;
        size_t n = 0;

        for (size_t i = 0; n < MAX_CA_DIRS && (dir = tmpl_ca_dir(i)); i++)
                if (root_has(ctx->root, dir))
                        v->ca_dirs[n++] = dir;
        v->v.ca_host_dirs = v->ca_dirs;
}

static void find_host_name(const struct phase_ctx *ctx, struct render_values *v) {
        host_name_find(ctx->root, v->host_name);
        v->v.pin_node_name =
                host_name_needs_pin(ctx->root, v->host_name, ctx->config->profile == PROFILE_HARDENED);
        v->v.host_name = v->host_name;
}

static int copy_gates(const struct feature_gates *from, struct render_values *v) {
        if (!(v->gates = calloc(from->n + 1, sizeof *v->gates)))
                return -ENOMEM;
        for (size_t i = 0; i < from->n; i++)
                v->gates[i] = (struct tmpl_gate){ from->items[i].name, from->items[i].on };
        v->v.gates = v->gates;
        v->v.n_gates = from->n;
        return 0;
}

/* Joins the URLs of the external etcd for --etcd-servers. */
static int join_endpoints(const struct str_list *from, struct render_values *v) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *f = from->n ? open_memstream(&text, &size) : NULL;

        if (!from->n)
                return 0;
        for (size_t i = 0; f && i < from->n; i++)
                fprintf(f, "%s%s", i ? "," : "", from->items[i]);
        if (!f || fclose(f) != 0)
                return -ENOMEM;
        v->v.etcd_servers = v->etcd_servers = TAKE_PTR(text);
        return 0;
}

/* Joins the taints with which a worker or witness registers. A master is tainted later, when its API
 * server is up. */
static int join_taints(const struct phase_ctx *ctx, struct render_values *v) {
        const struct taints *taints =
                ctx->worker || ctx->config->witness ? config_taints(ctx->config, true) : NULL;
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *f = taints && taints->n ? open_memstream(&text, &size) : NULL;

        if (!taints || !taints->n)
                return 0;
        for (size_t i = 0; f && i < taints->n; i++) {
                const struct taint *t = &taints->items[i];
                bool value = t->value && *t->value;

                fprintf(f, "%s%s%s%s:%s", i ? "," : "", t->key, value ? "=" : "", value ? t->value : "",
                        t->effect);
        }
        if (!f || fclose(f) != 0)
                return -ENOMEM;
        v->v.register_taints = v->register_taints = TAKE_PTR(text);
        return 0;
}

static int copy_patches(const struct config *c, struct render_values *v, struct error *e) {
        int r = patches_load(c->patches_dir, &v->patches, e);

        v->v.patches = v->patches.v;
        v->v.n_patches = v->patches.n;
        return r;
}

static bool names_shared_file(const struct render_values *v, const char *pod, const struct tmpl_extra *x) {
        for (size_t i = 0; i < x->n_args; i++)
                if (strstr(x->args[i].value, FILE_SET_MOUNT "/"))
                        return true;
        for (size_t i = 0; i < x->n_envs; i++)
                if (x->envs[i].value && strstr(x->envs[i].value, FILE_SET_MOUNT))
                        return true;
        for (size_t i = 0; i < v->patches.n; i++)
                if (!strcmp(v->patches.v[i].target, pod) && strstr(v->patches.v[i].text, FILE_SET_MOUNT))
                        return true;
        return false;
}

/* Only the pods that use the shared files mount them, so only those restart when a file changes. */
static void mount_shared_files(const struct config *c, struct render_values *v) {
        const struct {
                const char *name;
                struct tmpl_extra *extra;
        } pods[] = { { "etcd", &v->v.etcd },
                     { "kube-apiserver", &v->v.apiserver },
                     { "kube-controller-manager", &v->v.controller_manager },
                     { "kube-scheduler", &v->v.scheduler } };

        for (size_t i = 0; c->files_dir && i < ARRAY_SIZE(pods); i++) {
                struct tmpl_extra *x = pods[i].extra;

                if (names_shared_file(v, pods[i].name, x))
                        ((struct tmpl_volume *)x->volumes)[x->n_volumes++] =
                                (struct tmpl_volume){ FILE_SET_VOLUME, c->files_dir, FILE_SET_MOUNT, true,
                                                      "Directory" };
        }
}

/* The certificates directory is already mounted. */
static void add_encryption(const struct config *c, struct render_values *v) {
        const struct key_state keys = key_state_of(c);
        struct tmpl_extra *x = &v->v.apiserver;

        if (!key_state_is_off(&keys) && !config_argument(&c->api_server.extra_args, KEY_FLAG) &&
            key_state_path(&keys, c->cert_dir, v->encryption_file))
                ((struct tmpl_pair *)x->args)[x->n_args++] =
                        (struct tmpl_pair){ KEY_FLAG, v->encryption_file };
}

static void add_rotation(const struct config *c, struct render_values *v) {
        const size_t n = v->v.external_ca ? 0 : rotation_signing_of(c, &v->signing);
        struct tmpl_extra *x = &v->v.controller_manager;
        const struct rotation_marks *m = &v->marks;

        for (const struct name_value *a = v->signing.args; a < v->signing.args + n; a++)
                if (!config_argument(&c->controller_manager.extra_args, a->name))
                        ((struct tmpl_pair *)x->args)[x->n_args++] = (struct tmpl_pair){ a->name, a->value };
        rotation_marks_of(c, &v->marks);
        v->v.etcd.keys_mark = *m->etcd ? m->etcd : NULL;
        v->v.apiserver.keys_mark = *m->apiserver ? m->apiserver : NULL;
        x->keys_mark = *m->controller_manager ? m->controller_manager : NULL;
        v->v.scheduler.keys_mark = *m->scheduler ? m->scheduler : NULL;
}

bool render_external_ca(const struct phase_ctx *ctx, const char *name) {
        char base[PATH_MAX], file[PATH_MAX + 4];

        if (root_path_below(base, ctx->root, ctx->config->cert_dir, name) < 0)
                return false;
        snprintf(file, sizeof file, "%s.crt", base);
        if (access(file, F_OK) < 0)
                return false;
        snprintf(file, sizeof file, "%s.key", base);
        return access(file, F_OK) < 0;
}

static struct tmpl_values scalars(const struct phase_ctx *ctx) {
        const struct config *c = ctx->config;

        return (struct tmpl_values){
                .kubernetes_version = c->kubernetes_version,
                .image_repository = c->image_repository,
                .etcd_image_repository = c->etcd_image_repository,
                .etcd_image_tag = c->etcd_image_tag,
                .node_name = c->node_name,
                .advertise_address = c->advertise_address,
                /* By default, the kubelet uses the address of the default route. Behind NAT, that is the
                 * same on all machines. It could also pick the VIP. */
                .node_ip = c->advertise_address,
                .bind_port = c->bind_port,
                .witness = c->witness,
                .cluster_name = c->cluster_name,
                .dns_domain = c->dns_domain,
                .service_subnet = c->service_subnet,
                .pod_subnet = c->pod_subnet,
                .cluster_dns = c->cluster_dns,
                .external_ca = render_external_ca(ctx, "ca"),
                .cert_dir = c->cert_dir,
                .etcd_data_dir = c->etcd_data_dir,
                .initial_cluster = ctx->initial_cluster,
                .cri_socket = c->cri_socket,
                .resolv_conf = resolver_for_kubelet(ctx),
                .flannel_image_repository =
                        addon_unwanted(c, "flannel") ? NULL : config_flannel_repository(c),
                .network_policies = !addon_unwanted(c, ADDON_POLICIES),
                .dns_image_repository = c->dns_image_repository,
                .dns_image_tag = c->dns_image_tag,
                .tags = config_tags(c),
                .dns_disabled = c->dns_disabled,
                .proxy_disabled = c->proxy_disabled,
                .etcd_ca_file = c->etcd_external.ca_file,
                .etcd_cert_file = c->etcd_external.cert_file,
                .etcd_key_file = c->etcd_external.key_file,
                .control_plane_timeout_s = (c->timeouts.control_plane_us + 999999) / 1000000,
                .kube_proxy_config = c->kube_proxy_config_text,
        };
}

int render_image(const struct phase_ctx *ctx, size_t i, char *out, size_t size) {
        struct tmpl_values v = scalars(ctx);

        return tmpl_image(&v, i, out, size);
}

int render_image_named(const struct phase_ctx *ctx, const char *name, struct static_pod_image *ret) {
        char image[512];
        size_t n = strlen(name);

        for (size_t i = 0; render_image(ctx, i, image, sizeof image) == 0; i++) {
                const char *last = strrchr(image, '/');

                if (last && !strncmp(last + 1, name, n) && last[1 + n] == ':')
                        return static_pod_image_split(image, ret);
        }
        return -ENOENT;
}

int render_values_new(const struct phase_ctx *ctx, struct render_values **ret, struct error *e) {
        CLEANUP(render_values_freep) struct render_values *v = calloc(1, sizeof *v);
        const struct config *c = ctx->config;
        int r;

        if (!v)
                return error_memory(e);
        if (!c->advertise_address)
                return error_set(e, EXIT_INPUT,
                                 "failed to determine the node IP. Set --apiserver-advertise-address");
        if ((r = profile_expand(c, &v->profiled)) < 0)
                return error_errno(e, r, NULL, "failed to apply the profile");
        c = &v->profiled.config;
        v->v = scalars(ctx);
        v->v.kubelet_config = c->kubelet_config_text;
        v->v.small_worker = ctx->worker && !reserve_fits(ctx->root);
        find_host_name(ctx, v);
        find_ca_dirs(ctx, v);
        if ((r = copy_component(&c->api_server, &v->v.apiserver)) < 0 ||
            (r = copy_component(&c->controller_manager, &v->v.controller_manager)) < 0 ||
            (r = copy_component(&c->scheduler, &v->v.scheduler)) < 0 ||
            (r = copy_component(&c->etcd, &v->v.etcd)) < 0 ||
            (r = copy_pairs(&c->kubelet_extra_args, &v->v.kubelet_extra_args, &v->v.n_kubelet_extra_args)) <
                    0 ||
            (r = copy_proxies(v)) < 0 ||
            (r = no_proxy_complete(ctx, v->proxies, &v->v.n_proxy_envs, &v->no_proxy)) < 0 ||
            (r = copy_gates(&c->feature_gates, v)) < 0 ||
            (r = join_endpoints(&c->etcd_external.endpoints, v)) < 0 || (r = join_taints(ctx, v)) < 0)
                return error_set(e, EXIT_FAILED, "out of memory"), r;
        if ((r = copy_patches(c, v, e)) < 0)
                return r;
        add_encryption(c, v);
        add_rotation(c, v);
        mount_shared_files(c, v);
        *ret = TAKE_PTR(v);
        return 0;
}

const struct tmpl_values *render_values_get(const struct render_values *v) {
        return &v->v;
}

int render_template(const struct render_values *v, const char *name, char **ret, size_t *ret_size,
                    struct error *e) {
        struct tmpl_error why = { 0 };
        int r = tmpl_render(name, &v->v, ret, ret_size, &why);

        if (r < 0)
                error_set(e, r == -ENOMEM ? EXIT_FAILED : EXIT_INPUT, "failed to render %s: %s", name,
                          *why.what ? why.what : strerror(-r));
        return r;
}

int render_objects(const char *name, const struct tmpl_pair *pairs, char **ret, size_t *ret_size,
                   struct error *e) {
        struct tmpl_error why = { 0 };
        int r = tmpl_render_objects(name, pairs, NULL, ret, ret_size, &why);

        if (r < 0)
                error_set(e, r == -ENOMEM ? EXIT_FAILED : EXIT_INPUT, "failed to render %s: %s", name,
                          *why.what ? why.what : strerror(-r));
        return r;
}

int render_cluster(const struct config *c, char **ret, size_t *ret_size, struct error *e) {
        const bool external_ca = render_external_ca(&(struct phase_ctx){ .config = c, .root = "" }, "ca");
        CLEANUP(profiled_done) struct profiled all = { 0 };
        CLEANUP(freep) char *text = NULL;
        struct tmpl_error why = { 0 };
        size_t size;
        int r;

        if ((r = profile_expand(c, &all)) < 0 ||
            (r = rotation_render_cluster(&all.config, external_ca, &text, &size)) < 0 ||
            (r = tmpl_cluster_config(text, size, ret, ret_size, &why)) < 0)
                error_set(e, EXIT_FAILED, "failed to render kubeadm-config: %s",
                          *why.what ? why.what : strerror(-r));
        return r;
}

bool render_wanted(const struct render_values *v, const char *name) {
        return tmpl_wanted(name, &v->v);
}

static void warn_external(const struct phase_ctx *ctx, void (*warn)(void *userdata, const char *text),
                          void *userdata) {
        static const char *const names[] = { "ca", "front-proxy-ca", "etcd/ca" };
        char text[PATH_MAX + 256];

        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
                if (!render_external_ca(ctx, names[i]))
                        continue;
                snprintf(text, sizeof text,
                         "%s/%s.key does not exist, so triarch treats this CA as external and signs no "
                         "certificates with it on this machine. If the key was lost, restore it",
                         ctx->config->cert_dir, names[i]);
                warn(userdata, text);
        }
}

int render_warnings(const struct phase_ctx *ctx, void (*warn)(void *userdata, const char *text),
                    void *userdata, struct error *e) {
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        struct tmpl_error why = { 0 };
        int r = render_values_new(ctx, &v, e);

        if (r < 0)
                return r;
        if (!ctx->guess) {
                warn_external(ctx, warn, userdata);
                no_proxy_warn(&v->no_proxy, warn, userdata);
        }
        for (size_t i = 0; i < v->patches.n_ignored; i++) {
                char text[PATH_MAX + 256];

                snprintf(text, sizeof text, "patches: %s. The file is ignored", v->patches.ignored[i]);
                warn(userdata, text);
        }
        r = tmpl_warnings(&v->v, warn, userdata, &why);
        return r < 0 ? error_set(e, EXIT_INPUT, "%s", *why.what ? why.what : strerror(-r)) : 0;
}
