#include "agent/lifecycle/node/spec.h"
#include "agent/base/config/automation.h"
#include "agent/base/config/image_tags.h"
#include "agent/machine/runtime/images.h"
#include "agent/state/generation/fields.h"
#include "agent/state/render/values.h"
#include "pki/probe.h"
#include <errno.h>
#include <openssl/evp.h>

#define NAME "ConfigMap kube-system/" NODE_CONFIG_MAP

enum { TEXT_MAX = 128 * 1024, IMAGES_MAX = 32, IMAGE_MAX = 511, HOUR_S = 3600 };

/* The settings that workers get. A field is `key`, or `key` in the map `parent`. */
static const struct shared_field {
        const char *kind, *parent, *key;
        bool assumed; /* a worker of unknown origin is assumed to have it */
} shared_fields[] = {
        { "AgentConfiguration", NULL, "profile", false }, /* for the file modes */
        { "AgentConfiguration", NULL, "registryMirrors", false },
        { "AgentConfiguration", NULL, "registries", false },
        { "AgentConfiguration", NULL, "bundleKeys", true },
        { "AgentConfiguration", "bundle", "id", false },
        { "AgentConfiguration", "timeSync", "servers", false },
        { "ClusterConfiguration", NULL, "kubernetesVersion", true },
        { "ClusterConfiguration", NULL, "imageRepository", true },
        { "ClusterConfiguration", NULL, "controlPlaneEndpoint", true },
        { "InitConfiguration", "nodeRegistration", "imagePullPolicy", true },
};
static const struct document {
        const char *kind, *api_version;
} documents[] = {
        { "AgentConfiguration", "triarch.dev/v1alpha1" },
        { "ClusterConfiguration", "kubeadm.k8s.io/v1beta4" },
        { "InitConfiguration", "kubeadm.k8s.io/v1beta4" },
};

void node_spec_done(struct node_spec *s) {
        free(s->settings);
        free(s->kubelet);
        json_decref(s->images);
        config_free(s->config);
        *s = (struct node_spec){ 0 };
}

/* ---- the settings ---- */

static int copy_field(const struct shared_field *f, const struct ynode *from, struct ynode *to) {
        const struct ynode *value = ynode_get(f->parent ? ynode_get(from, f->parent) : from, f->key);

        if (!value)
                return 0;
        if (f->parent) {
                if (!(to = ynode_map_below(to, f->parent)))
                        return -ENOMEM;
        }
        return ynode_put(to, f->key, ynode_copy(value));
}

static int write_document(FILE *f, const struct document *d, const struct ydocs *from, bool assumed) {
        CLEANUP(ynode_freep) struct ynode *to = ynode_new(YNODE_MAP);
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r = 0;

        if (!to || ynode_put(to, "apiVersion", ynode_new_text(d->api_version)) < 0 ||
            ynode_put(to, "kind", ynode_new_text(d->kind)) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(shared_fields) && r == 0; i++)
                if (!strcmp(shared_fields[i].kind, d->kind) && (!assumed || shared_fields[i].assumed))
                        r = copy_field(&shared_fields[i], fields_document(from, d->kind), to);
        if (r < 0)
                return r;
        if ((r = ynode_render(to, &text, &size)) < 0)
                return r;
        fprintf(f, "---\n%s", text);
        return 0;
}

static int pick_settings(const struct ydocs *from, bool assumed, char **ret) {
        size_t size;
        FILE *f = open_memstream(ret, &size);
        int r = 0;

        if (!f)
                return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(documents) && r == 0; i++)
                r = write_document(f, &documents[i], from, assumed);
        return fclose(f) != 0 ? -ENOMEM : r;
}

/* Takes the tags from the spec's images, because this worker's release may have other tables. */
static void set_tags(struct node_spec *s) {
        struct tmpl_tags tags = config_tags(s->config);

        for (size_t k = 0; k < json_array_size(s->images); k++)
                for (enum tmpl_tag i = 0; i < TMPL_TAGS; i++) {
                        const char *tag = tmpl_tag_in(json_string_value(json_array_get(s->images, k)), i);

                        if (tag)
                                snprintf(tags.of[i], sizeof tags.of[i], "%s", tag);
                }
        s->config->image_tags = tags;
}

/* Keeps only the shared fields, and validates them as any configuration. The reader does this too, so that no
 * other field can reach a worker's phases. `version` may be NULL. */
static int set_settings(struct node_spec *s, const char *text, bool assumed, const char *version,
                        struct error *e) {
        const struct config_flags flags = { .node_name = "worker", .cni = "none", .in_use = true };
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        struct ynode *cluster;
        int r = ydocs_parse(text, strlen(text), NAME, &docs, e);

        if (r < 0)
                return r;
        cluster = fields_document(&docs, "ClusterConfiguration");
        if (!*field_text(ynode_get(cluster, "kubernetesVersion")) ||
            !*field_text(ynode_get(cluster, "controlPlaneEndpoint")))
                return error_at(e, NAME, 0, 0, "kubernetesVersion or controlPlaneEndpoint is missing");
        if ((version && ynode_put(cluster, "kubernetesVersion", ynode_new_text(version)) < 0) ||
            pick_settings(&docs, assumed, &s->settings) < 0)
                return error_memory(e);
        if ((r = config_parse(s->settings, strlen(s->settings), NAME, &flags, &s->config, e)) < 0)
                return r;
        set_tags(s);
        return 0;
}

/* ---- the masters' side ---- */

static bool runs_on_workers(const char *image) {
        static const char *const others[] = { "/kube-apiserver:", "/kube-controller-manager:",
                                              "/kube-scheduler:", "/etcd:" };

        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                if (strstr(image, others[i]))
                        return false;
        return true;
}

static int set_images(struct node_spec *s, const struct config *c, struct error *e) {
        CLEANUP(str_list_done) struct str_list all = { 0 };
        int r = images_list(c, &all, e);

        s->images = json_array();
        for (size_t i = 0; i < all.n && r == 0; i++)
                if (runs_on_workers(all.items[i]) &&
                    json_array_append_new(s->images, json_string(all.items[i])) < 0)
                        r = error_memory(e);
        return r;
}

static int set_kubelet(struct node_spec *s, const struct config *c, struct error *e) {
        struct config unpatched = *c; /* a shallow copy; patches apply to one node, and may be gone */
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        struct tmpl_error why = { 0 };
        struct tmpl_values values;
        size_t size;
        int r;

        unpatched.patches_dir = NULL;
        r = render_values_new(&(struct phase_ctx){ .config = &unpatched, .root = "" }, &v, e);
        if (r < 0)
                return r;
        values = *render_values_get(v);
        values.resolv_conf = NULL; /* it describes this machine, and each worker has its own */
        r = tmpl_render("kubelet-config-shared", &values, &s->kubelet, &size, &why);
        return r < 0 ? error_file(e, r, NULL, "failed to render the kubelet configuration: %s",
                                  *why.what ? why.what : strerror(-r))
                     : 0;
}

static int set_id(struct node_spec *s, struct error *e) {
        CLEANUP(jread_decref) json_t *o = node_spec_json(s);
        CLEANUP(freep) char *text = o ? json_dumps(o, JSON_COMPACT | JSON_SORT_KEYS) : NULL;
        unsigned char digest[EVP_MAX_MD_SIZE];

        if (!text || EVP_Digest(text, strlen(text), digest, NULL, EVP_sha256(), NULL) != 1)
                return error_memory(e);
        hex_encode(digest, NODE_SPEC_ID / 2, s->id);
        return 0;
}

int node_spec_make(const struct config *c, struct node_spec *ret, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        struct vrrp_ip unused;
        size_t size;
        int r;

        *ret = (struct node_spec){ .ca = rotations_of(c).v[PKI_KIND_CLUSTER] };
        if (config_render(c, true, &text, &size) < 0)
                return error_memory(e);
        if (config_vip(c) && vrrp_ip_parse(c->endpoint_host, &unused) < 0)
                snprintf(ret->vip, sizeof ret->vip, "%.45s", vrrp_ip_text(&config_vip(c)->addresses[0].ip).v);
        if ((r = set_images(ret, c, e)) < 0 || (r = set_settings(ret, text, false, NULL, e)) < 0 ||
            (r = set_kubelet(ret, c, e)) < 0)
                return r;
        return set_id(ret, e);
}

json_t *node_spec_json(const struct node_spec *s) {
        char ca[ROTATION_TEXT];

        return json_pack("{s:s, s:s, s:s, s:s, s:O, s:s*}", "id", s->id, "settings", s->settings, "kubelet",
                         s->kubelet ? s->kubelet : "", "vip", s->vip, "images", s->images, "ca",
                         *rotation_format(&s->ca, ca) ? ca : NULL);
}

char *node_desired_render(const struct node_desired *d) {
        CLEANUP(jread_decref) json_t *o = NULL;
        json_t *masters = json_array();

        for (size_t i = 0; i < d->n_masters; i++)
                json_array_append_new(masters, json_string(d->masters[i]));
        o = json_pack("{s:i, s:I, s:b, s:I, s:I, s:I, s:o, s:o}", "format", 1, "generation",
                      (json_int_t)d->generation, "paused", d->paused, "pollS", (json_int_t)d->poll_s,
                      "settleS", (json_int_t)d->settle_s, "timeoutS", (json_int_t)d->timeout_s, "masters",
                      masters, "spec", node_spec_json(&d->spec));
        if (d->previous.config && json_object_set_new(o, "previous", node_spec_json(&d->previous)) < 0)
                return NULL;
        if (d->ca.accepted && json_object_set_new(o, "ca",
                                                  json_pack("{s:s, s:s*, s:b}", "accepted", d->ca.accepted,
                                                            "cross", d->ca.cross, "signs", d->ca.signs)) < 0)
                return NULL;
        return o ? json_dumps(o, JSON_INDENT(1)) : NULL;
}

/* ---- a worker's side ---- */

static int invalid(int r, const char *field, struct error *e) {
        if (r == -EPROTO)
                return error_file(e, r, NAME,
                                  "its format is too new for this release. Upgrade triarch on this worker");
        return error_file(e, -EBADMSG, NAME, "%s%s is missing or invalid",
                          *field ? "the field " : "the JSON object", field);
}

static bool is_address(const char *text) {
        struct vrrp_ip unused;

        return text && strlen(text) < NODE_IP && vrrp_ip_parse(text, &unused) == 0;
}

static bool are_images(const json_t *list) {
        static const char letters[] =
                "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._:/@[]";

        for (size_t i = 0; i < json_array_size(list); i++) {
                const char *name = json_string_value(json_array_get(list, i));

                if (!name || !*name || strlen(name) > IMAGE_MAX || name[strspn(name, letters)])
                        return false;
        }
        return true;
}

int node_spec_read(const json_t *o, struct node_spec *ret, struct error *e) {
        const char *settings, *kubelet, *bad;
        json_t *images;
        const struct jread_field fields[] = {
                JFIELD_STRING("id", ret->id),
                JFIELD_TEXT("settings", &settings, TEXT_MAX),
                JFIELD_TEXT("kubelet", &kubelet, TEXT_MAX),
                JFIELD_STRING("vip", ret->vip),
                JFIELD_ARRAY("images", &images, IMAGES_MAX),
                { 0 },
        };
        int r;

        *ret = (struct node_spec){ 0 };
        if ((r = jread_object(o, fields, &bad)) < 0)
                return invalid(r, bad, e);
        if (*ret->vip && !is_address(ret->vip))
                return invalid(-EBADMSG, "vip", e);
        if (!are_images(images))
                return invalid(-EBADMSG, "images", e);
        if (!rotation_parse(json_text(o, "ca"), &ret->ca))
                return invalid(-EBADMSG, "ca", e);
        ret->images = json_incref(images);
        if (*kubelet) {
                if (!(ret->kubelet = strdup(kubelet)))
                        return error_memory(e);
        }
        return set_settings(ret, settings, false, NULL, e);
}

int node_spec_assume(const struct node_spec *s, const char *version, struct node_spec *ret, struct error *e) {
        *ret = (struct node_spec){ .images = version ? json_array() : json_incref(s->images) };
        memcpy(ret->vip, s->vip, sizeof ret->vip);
        return set_settings(ret, s->settings, true, version, e);
}

void node_desired_done(struct node_desired *d) {
        node_spec_done(&d->spec);
        node_spec_done(&d->previous);
        free(TAKE_PTR(d->ca.accepted));
        free(TAKE_PTR(d->ca.cross));
}

static int read_ca(const json_t *o, struct node_ca *ret, struct error *e) {
        const char *accepted = json_text(o, "accepted"), *cross = json_text(o, "cross");

        if (!o)
                return 0;
        if (!pki_probe_end(accepted) || (*cross && !pki_probe_end(cross)))
                return invalid(-EBADMSG, "ca", e);
        ret->signs = json_flag(o, "signs");
        ret->accepted = strdup(accepted);
        ret->cross = *cross ? strdup(cross) : NULL;
        if (!ret->accepted || (*cross && !ret->cross))
                return error_memory(e);
        return 0;
}

int node_desired_parse(const char *text, size_t size, struct node_desired *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        json_t *masters, *spec;
        const struct jread_field fields[] = {
                JFIELD_INT("generation", &ret->generation, 0, INT32_MAX),
                JFIELD_BOOL("paused", &ret->paused),
                JFIELD_INT("pollS", &ret->poll_s, 0, HOUR_S),
                JFIELD_INT("settleS", &ret->settle_s, 0, HOUR_S),
                JFIELD_INT("timeoutS", &ret->timeout_s, 1, HOUR_S),
                JFIELD_ARRAY("masters", &masters, NODE_MASTERS),
                JFIELD_OBJECT("spec", &spec),
                { 0 },
        };
        const char *bad;
        int r;

        *ret = (struct node_desired){ 0 };
        if ((r = jread_object(o, fields, &bad)) < 0)
                return invalid(r, bad, e);
        for (size_t i = 0; i < json_array_size(masters); i++) {
                const char *address = json_string_value(json_array_get(masters, i));

                if (!is_address(address))
                        return invalid(-EBADMSG, "masters", e);
                snprintf(ret->masters[ret->n_masters++], NODE_IP, "%s", address);
        }
        if ((r = node_spec_read(spec, &ret->spec, e)) < 0 ||
            (r = read_ca(json_object_get(o, "ca"), &ret->ca, e)) < 0)
                return r;
        if (json_object_get(o, "previous")) {
                if ((r = node_spec_read(json_object_get(o, "previous"), &ret->previous, e)) < 0)
                        return r;
        }
        if (*ret->spec.id && ret->spec.kubelet)
                return 0;
        return invalid(-EBADMSG, "spec", e);
}

/* ---- comparison ---- */

const char *node_spec_endpoint(const struct node_spec *s, char out[CONFIG_URL_SIZE]) {
        return config_endpoint_url(s->config, out);
}

const char *node_spec_sandbox(const struct node_spec *s) {
        for (size_t i = 0; i < json_array_size(s->images); i++)
                if (strstr(json_string_value(json_array_get(s->images, i)), "/pause:"))
                        return json_string_value(json_array_get(s->images, i));
        return "";
}

unsigned node_spec_changes(const struct node_spec *from, const struct node_spec *to) {
        static const char *const registries[] = { "registryMirrors", "registries", NULL };
        static const char *const time[] = { "timeSync", NULL };
        char old[CONFIG_URL_SIZE], new[CONFIG_URL_SIZE];
        unsigned changes = 0;

        if (strcmp(from->config->kubernetes_version, to->config->kubernetes_version) != 0)
                changes |= NODE_CHANGE_VERSION;
        if (!from->kubelet || !to->kubelet || strcmp(from->kubelet, to->kubelet) != 0)
                changes |= NODE_CHANGE_KUBELET;
        if (strcmp(node_spec_endpoint(from, old), node_spec_endpoint(to, new)) != 0)
                changes |= NODE_CHANGE_ENDPOINT;
        if (strcmp(from->vip, to->vip) != 0 || (*to->vip && changes & NODE_CHANGE_ENDPOINT))
                changes |= NODE_CHANGE_VIP;
        if (fields_differ_in(from->settings, to->settings, registries))
                changes |= NODE_CHANGE_REGISTRIES;
        if (fields_differ_in(from->settings, to->settings, time))
                changes |= NODE_CHANGE_TIME;
        if (strcmp(node_spec_sandbox(from), node_spec_sandbox(to)) != 0)
                changes |= NODE_CHANGE_SANDBOX;
        if (!rotation_same(&from->ca, &to->ca))
                changes |= NODE_CHANGE_CA;
        if (config_changes_runtime(from->config, to->config))
                changes |= NODE_CHANGE_RUNTIME;
        return changes;
}

const char *node_changes_text(unsigned changes, char out[NODE_CHANGES_TEXT]) {
        static const char *const names[] = { "kubelet version",  "kubelet configuration",
                                             "endpoint",         "VIP",
                                             "registries",       "time servers",
                                             "sandbox image",    "CA certificates",
                                             "container runtime" };
        size_t n = 0;

        *out = '\0';
        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                if (changes & 1U << i)
                        n += (size_t)snprintf(out + n, NODE_CHANGES_TEXT - n, "%s%s", n ? ", " : "",
                                              names[i]);
        return out;
}
