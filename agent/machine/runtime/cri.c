#include "agent/base/common/jread.h"
#include "agent/machine/runtime/cri_priv.h"
#include <errno.h>
#include <jansson.h>

enum { ASK_TIMEOUT_S = 20, STATUS_TIMEOUT_S = 60 };

struct cri {
        struct grpc *grpc;
};

const char *cri_socket_path(const char *uri) {
        return strncmp(uri, "unix://", 7) ? uri : uri + 7;
}

int cri_new(const char *uri, struct cri **ret, struct error *e) {
        CLEANUP(cri_freep) struct cri *c = calloc(1, sizeof *c);
        int r = c ? grpc_new(cri_socket_path(uri), &c->grpc) : -ENOMEM;

        if (r < 0) {
                error_set(e, EXIT_FAILED, "cannot use the container runtime socket %s: %s",
                          cri_socket_path(uri), r == -ENAMETOOLONG ? "the path is too long" : strerror(-r));
                return r;
        }
        *ret = TAKE_PTR(c);
        return 0;
}

void cri_free(struct cri *c) {
        if (!c)
                return;
        grpc_free(c->grpc);
        free(c);
}

static int on_answer(void *userdata, const uint8_t *data, size_t size) {
        struct cri_answer *a = userdata;
        struct pb_in in = pb_in(data, size);

        return a->read ? a->read(a->target, &in) : 0;
}

int cri_call(struct cri *c, const char *method, struct pb_out *request, const struct cri_answer *a,
             unsigned timeout_s, struct grpc_status *s) {
        struct cri_answer copy = *a;
        struct grpc_call q = { .method = method,
                               .request = request,
                               .reply = on_answer,
                               .userdata = &copy,
                               .timeout_s = timeout_s };
        int r = grpc_run(c->grpc, &q, s);

        pb_out_done(request);
        return r;
}

enum { PLUGINS_S = 5 };
struct plugin_errors {
        char cri[300], snapshotter[300];
};

static void copy_field(struct pb_in in, unsigned field, char *out, size_t size) {
        struct pb_value v;

        if (pb_find(in, field, &v) > 0)
                (void)cri_copy(&v, out, size);
}

/* PluginsResponse.plugins{type, id, init_err.message}. containerd 2 has several CRI plugins. */
static int read_plugin_errors(void *target, struct pb_in *in) {
        struct plugin_errors *errors = target;
        struct pb_value plugin, error;

        while (pb_next(in, &plugin) > 0) {
                char type[64] = "", id[32] = "";

                if (pb_find(pb_within(&plugin), 7, &error) <= 0)
                        continue;
                copy_field(pb_within(&plugin), 1, type, sizeof type);
                copy_field(pb_within(&plugin), 2, id, sizeof id);
                if (!strcmp(id, "overlayfs"))
                        copy_field(pb_within(&error), 2, errors->snapshotter, sizeof errors->snapshotter);
                else if (!*errors->cri && (!strcmp(id, "cri") || strstr(type, ".cri.")))
                        copy_field(pb_within(&error), 2, errors->cri, sizeof errors->cri);
        }
        return 0;
}

static void explain_missing_service(struct cri *c, const struct grpc_status *s, struct error *e) {
        struct plugin_errors errors = { "", "" };
        struct grpc_status unused;

        (void)cri_call(
                c, "/containerd.services.introspection.v1.Introspection/Plugins", &(struct pb_out){ 0 },
                &(struct cri_answer){ .read = read_plugin_errors, .target = &errors }, PLUGINS_S, &unused);
        if (*errors.cri)
                error_set(e, EXIT_FAILED,
                          "containerd is running, but its CRI plugin failed to load: %s%s%s. Fix the cause, "
                          "and restart "
                          "containerd. See `journalctl -u containerd`",
                          errors.cri, *errors.snapshotter ? ". Its snapshotter failed too: " : "",
                          errors.snapshotter);
        else
                error_set(e, EXIT_FAILED,
                          "the server at %s does not support CRI v1 (%.400s). Use containerd 1.6 or later, "
                          "and make sure that disabled_plugins in /etc/containerd/config.toml does not "
                          "contain \"cri\"",
                          grpc_socket(c->grpc), s->message);
}

int cri_failed(struct cri *c, int r, const struct grpc_status *s, struct error *e) {
        if (r == -EREMOTEIO && s->code == GRPC_UNIMPLEMENTED)
                explain_missing_service(c, s, e);
        else if (r == -EREMOTEIO)
                error_set(e, EXIT_FAILED, "the container runtime at %s returned an error: %.800s",
                          grpc_socket(c->grpc), s->message);
        else
                error_set(e, EXIT_FAILED,
                          "cannot reach the container runtime: %.700s. Start it, or specify its socket with "
                          "--cri-socket",
                          s->message);
        return r;
}

int cri_copy(const struct pb_value *v, char *out, size_t size) {
        if (!v->is_data || memchr(v->data, '\0', v->size))
                return -EBADMSG;
        snprintf(out, size, "%.*s", v->size < size ? (int)v->size : (int)size, (const char *)v->data);
        return 0;
}

static int read_version(void *target, struct pb_in *in) {
        struct cri_version *v = target;
        struct pb_value f;
        int r;

        while ((r = pb_next(in, &f)) > 0) {
                if (f.field == 2)
                        r = cri_copy(&f, v->name, sizeof v->name);
                else if (f.field == 3)
                        r = cri_copy(&f, v->version, sizeof v->version);
                else if (f.field == 4)
                        r = cri_copy(&f, v->api, sizeof v->api);
                if (r < 0)
                        return r;
        }
        return r;
}

int cri_version(struct cri *c, struct cri_version *ret, struct error *e) {
        struct pb_out q = { 0 };
        struct grpc_status s;
        int r;

        *ret = (struct cri_version){ 0 };
        pb_text(&q, 1, "0.1.0");
        r = cri_call(c, "/runtime.v1.RuntimeService/Version", &q, &(struct cri_answer){ read_version, ret },
                     ASK_TIMEOUT_S, &s);
        return r < 0 ? cri_failed(c, r, &s, e) : 0;
}

/* RuntimeCondition */
static int read_condition(struct cri_status *s, struct pb_in in) {
        char type[32] = "", reason[128] = "", message[512] = "";
        bool network, status = false;
        struct pb_value f;
        int r;

        while ((r = pb_next(&in, &f)) > 0) {
                if (f.field == 1)
                        r = cri_copy(&f, type, sizeof type);
                else if (f.field == 2)
                        status = f.number != 0;
                else if (f.field == 3)
                        r = cri_copy(&f, reason, sizeof reason);
                else if (f.field == 4)
                        r = cri_copy(&f, message, sizeof message);
                if (r < 0)
                        return r;
        }
        if (r < 0 || (strcmp(type, "RuntimeReady") != 0 && strcmp(type, "NetworkReady") != 0))
                return r;
        network = *type == 'N';
        *(network ? &s->network_ready : &s->runtime_ready) = status;
        snprintf(network ? s->network_message : s->runtime_message, sizeof s->runtime_message, "%s",
                 *message ? message : reason);
        return 0;
}

static void copy_string(const json_t *o, const char *key, char *out, size_t size) {
        const char *v = json_string_value(json_object_get(o, key));

        if (v && strlen(v) < size)
                snprintf(out, size, "%s", v);
}

/* Reads the CNI directories: a single one up to containerd 2.0, and a list in later versions. */
static void read_cni_dirs(const json_t *cni, char *out, size_t size) {
        const json_t *list = json_object_get(cni, "binDirs");
        size_t n = 0;

        copy_string(cni, "binDir", out, size);
        for (size_t i = 0; i < json_array_size(list) && n < size; i++) {
                const char *dir = json_string_value(json_array_get(list, i));

                n += (size_t)snprintf(out + n, size - n, "%s%s", n ? ":" : "", dir ? dir : "");
        }
}

/* Parses the JSON configuration in containerd's verbose status. */
static void read_config(struct cri_status *s, const char *config) {
        CLEANUP(json_decrefp) json_t *o = json_loads(config, 0, NULL);
        const json_t *containerd = json_object_get(o, "containerd"), *systemd;

        copy_string(o, "sandboxImage", s->sandbox_image, sizeof s->sandbox_image);
        copy_string(json_object_get(o, "registry"), "configPath", s->registry_dirs, sizeof s->registry_dirs);
        read_cni_dirs(json_object_get(o, "cni"), s->cni_bin_dirs, sizeof s->cni_bin_dirs);
        copy_string(containerd, "defaultRuntimeName", s->default_runtime, sizeof s->default_runtime);
        systemd = json_at(json_object_get(json_object_get(containerd, "runtimes"), s->default_runtime),
                          "options", "SystemdCgroup");
        if (*s->default_runtime)
                snprintf(s->cgroup_driver, sizeof s->cgroup_driver, "%s",
                         json_is_true(systemd) || json_flag(o, "systemdCgroup") ? "systemd" : "cgroupfs");
}

static int read_info(struct cri_status *s, const struct pb_value *v) {
        CLEANUP(freep) char *key = NULL;
        CLEANUP(freep) char *value = NULL;
        int r = pb_copy_entry(v, &key, &value);

        if (r == 0 && !strcmp(key, "config"))
                read_config(s, value);
        return r;
}

/* RuntimeStatus */
static int read_conditions(struct cri_status *s, struct pb_in in) {
        struct pb_value f;
        int r;

        while ((r = pb_next(&in, &f)) > 0)
                if (f.field == 1 && (r = read_condition(s, pb_within(&f))) < 0)
                        break;
        return r;
}

static int read_status(void *target, struct pb_in *in) {
        struct pb_value f;
        int r;

        while ((r = pb_next(in, &f)) > 0) {
                if (f.field == 1)
                        r = read_conditions(target, pb_within(&f));
                else if (f.field == 2)
                        r = read_info(target, &f);
                if (r < 0)
                        break;
        }
        return r;
}

int cri_status(struct cri *c, struct cri_status *ret, struct error *e) {
        struct pb_out q = { 0 };
        struct grpc_status s;
        int r;

        *ret = (struct cri_status){ 0 };
        pb_number(&q, 1, 1);
        r = cri_call(c, "/runtime.v1.RuntimeService/Status", &q, &(struct cri_answer){ read_status, ret },
                     STATUS_TIMEOUT_S, &s);
        return r < 0 ? cri_failed(c, r, &s, e) : 0;
}

/* RuntimeConfigResponse.linux.cgroup_driver: 0 is systemd. */
static int read_runtime_config(void *target, struct pb_in *in) {
        struct pb_value linux_config, driver;
        int r;

        if ((r = pb_find(*in, 1, &linux_config)) > 0 &&
            (r = pb_find(pb_within(&linux_config), 1, &driver)) > 0)
                *(bool *)target = driver.number == 0;
        return r;
}

int cri_cgroup_systemd(struct cri *c, bool *ret, struct error *e) {
        struct pb_out q = { 0 };
        struct grpc_status s;
        int r;

        *ret = true;
        r = cri_call(c, "/runtime.v1.RuntimeService/RuntimeConfig", &q,
                     &(struct cri_answer){ read_runtime_config, ret }, ASK_TIMEOUT_S, &s);
        if (r == -EREMOTEIO && s.code == GRPC_UNIMPLEMENTED)
                return -EOPNOTSUPP;
        return r < 0 ? cri_failed(c, r, &s, e) : 0;
}

/* Reads ImageStatusResponse.image, which is absent if the image is not present. */
static int read_image(void *target, struct pb_in *in) {
        struct cri_image *image = target;
        struct pb_value v;
        struct pb_in fields;
        int r;

        if ((r = pb_find(*in, 1, &v)) <= 0)
                return r;
        fields = pb_within(&v);
        if ((r = pb_find(fields, 1, &v)) > 0)
                r = cri_copy(&v, image->id, sizeof image->id);
        return r;
}

void cri_put_image(struct pb_out *q, unsigned field, const char *image) {
        struct pb_out spec = { 0 };

        pb_text(&spec, 1, image);
        pb_text(&spec, 18, image); /* user_specified_image, which CRI-O needs for its signature policy */
        pb_sub(q, field, &spec);
}

int cri_image_status(struct cri *c, const char *image, struct cri_image *ret, struct error *e) {
        struct pb_out q = { 0 };
        struct grpc_status s;
        int r;

        *ret = (struct cri_image){ 0 };
        cri_put_image(&q, 1, image);
        r = cri_call(c, "/runtime.v1.ImageService/ImageStatus", &q, &(struct cri_answer){ read_image, ret },
                     ASK_TIMEOUT_S, &s);
        return r < 0 ? cri_failed(c, r, &s, e) : *ret->id != '\0';
}

static void put_auth(struct pb_out *q, const struct registry_auth *auth) {
        struct pb_out a = { 0 };

        if (!auth)
                return;
        pb_text(&a, 1, auth->username);
        pb_text(&a, 2, auth->password);
        pb_text(&a, 5, auth->identity_token);
        pb_sub(q, 2, &a);
}

/* Classifies a pull error. containerd returns the code Unknown for most errors, with the registry's
 * response in the message. */
static int pull_errno(int r, const struct grpc_status *s) {
        if (r != -EREMOTEIO)
                return r;
        if (s->code == GRPC_NOT_FOUND)
                return -ENOENT;
        if (s->code == GRPC_PERMISSION_DENIED || s->code == GRPC_UNAUTHENTICATED ||
            strstr(s->message, "401 Unauthorized") || strstr(s->message, "403 Forbidden") ||
            strstr(s->message, "authorization failed"))
                return -EACCES;
        return strstr(s->message, "x509:") ? -EKEYREJECTED : r;
}

int cri_pull(struct cri *c, const char *image, const struct registry_auth *auth, unsigned timeout_s,
             struct error *e) {
        struct pb_out q = { 0 };
        struct grpc_status s;
        int r;

        cri_put_image(&q, 1, image);
        put_auth(&q, auth);
        r = cri_call(c, "/runtime.v1.ImageService/PullImage", &q, &(struct cri_answer){ NULL, NULL },
                     timeout_s, &s);
        if (r == -EREMOTEIO)
                error_set(e, EXIT_FAILED, "%.900s", s.message);
        else if (r < 0)
                (void)cri_failed(c, r, &s, e);
        return pull_errno(r, &s);
}

/* ImageFsInfoResponse.image_filesystems[0].fs_id.mountpoint */
static int read_fs(void *target, struct pb_in *in) {
        struct pb_value usage, id, directory;
        int r;

        if ((r = pb_find(*in, 1, &usage)) > 0 && (r = pb_find(pb_within(&usage), 2, &id)) > 0 &&
            (r = pb_find(pb_within(&id), 1, &directory)) > 0)
                r = cri_copy(&directory, target, PATH_MAX);
        return r;
}

int cri_image_directory(struct cri *c, char ret[PATH_MAX], struct error *e) {
        struct pb_out q = { 0 };
        struct grpc_status s;
        int r;

        *ret = '\0';
        r = cri_call(c, "/runtime.v1.ImageService/ImageFsInfo", &q, &(struct cri_answer){ read_fs, ret },
                     STATUS_TIMEOUT_S, &s);
        if (r < 0)
                return cri_failed(c, r, &s, e);
        if (*ret)
                return 0;
        error_set(e, EXIT_FAILED, "the container runtime does not report its image directory");
        return -ENODATA;
}
