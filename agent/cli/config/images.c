#include "agent/machine/runtime/images.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/cli/command.h"
#include "agent/cli/common/bundle_keys.h"
#include "agent/cli/common/next_version.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/parse.h"
#include "agent/machine/bundle/etcd_images.h"
#include "agent/machine/bundle/signature.h"
#include "agent/machine/bundle/source.h"
#include "agent/machine/bundle/tar.h"
#include "agent/machine/runtime/cri.h"
#include "agent/machine/runtime/cri_detect.h"
#include "agent/machine/runtime/oci.h"
#include "agent/setup/preflight/checks.h"
#include "agent/state/render/live_config.h"
#include <errno.h>

/* The parsed command line. The strings point into argv. */
struct images {
        struct common common;
        struct config_flags flags;
        const char *config_file, *auth_file;
        char default_config[PATH_MAX];
        char upgrade_etcd[CONFIG_TAG_SIZE]; /* see struct next_version */
};

static int parse(int argc, char **argv, struct images *in, struct error *e) {
        struct config_flags *f = &in->flags;
        const struct binding table[] = {
                { "config", &in->config_file },
                { "kubernetes-version", &f->kubernetes_version },
                { "image-repository", &f->image_repository },
                { "cri-socket", &f->cri_socket },
                { "auth-file", &in->auth_file },
                { 0 },
        };

        return command_parse(argc, argv, "config images", table, &in->common, e);
}

/* Decides whether to read this machine's configuration. The default images are never a silent substitute for
 * a configuration that only root can read. */
static int find_own_config(struct images *in, const char **ret, struct error *e) {
        snprintf(in->default_config, sizeof in->default_config, "%.*s%s", PATH_MAX - 64, in->common.root,
                 TRIARCH_CONFIG_FILE);
        if (access(in->default_config, R_OK) == 0) {
                *ret = in->default_config;
                return 0;
        }
        if (errno != EACCES)
                return 0;
        if (!in->flags.kubernetes_version)
                return error_set(e, EXIT_INPUT,
                                 "cannot read %s: permission denied. Run the command as root for this "
                                 "cluster's images, or specify --config or --kubernetes-version",
                                 in->default_config);
        clean_line(stderr,
                   "triarch: warning: cannot read %s: permission denied. This cluster's image settings are "
                   "ignored",
                   in->default_config);
        return 0;
}

/* Loads the file given with --config, or else the configuration of this machine's cluster. */
static int load_config(struct images *in, struct config **ret, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL, *now = NULL;
        CLEANUP(next_version_done) struct next_version next = { 0 };
        struct config_flags flags = in->flags;
        const char *file = in->config_file;
        CLEANUP(secret_freep) char *text = NULL;
        char kubelet[TMPL_VERSION_SIZE], untested[256];
        size_t size = 0;
        int r;

        if (!file && (r = find_own_config(in, &file, e)) < 0)
                return r;
        flags.cluster = true;
        flags.any_address = true; /* the images do not depend on the VIP, so none is required */
        flags.in_use = file == in->default_config;
        if (!flags.in_use && !flags.kubernetes_version &&
            !is_offline_root(in->common.root)) /* the version that init will use */
                flags.kubelet_version = preflight_kubelet_fallback(kubelet);
        if (file && (r = config_read_file(file, &text, &size, e)) < 0)
                return r;
        if (!cri_socket_is_given(flags.cri_socket, text))
                flags.cri_socket = cri_detect(in->common.root, CRI_CONTAINERD);
        if ((r = next_version_parse(text ? text : "", size, file ? config_file_name(file) : "", &flags, &next,
                                    e)) < 0)
                return r;
        c = TAKE_PTR(next.config);
        memcpy(in->upgrade_etcd, next.etcd, sizeof next.etcd);
        preflight_kubelet_print_fallback(c);
        if (tmpl_version_untested(c->kubernetes_version, untested, sizeof untested))
                clean_line(stderr, "triarch: warning: %s", untested);
        if (file == in->default_config && !in->flags.kubernetes_version &&
            (r = live_config(c, in->common.root, false, &now, e)) < 0)
                return r;
        *ret = now ? TAKE_PTR(now) : TAKE_PTR(c);
        return 0;
}

static int list(const struct str_list *images, bool json) {
        struct error e;
        json_t *o;

        if (!json) {
                for (size_t i = 0; i < images->n; i++)
                        clean_line(stdout, "%s", images->items[i]);
                return EXIT_DONE;
        }
        o = json_pack("{s:[]}", "images");
        for (size_t i = 0; i < images->n; i++)
                json_array_append_new(json_object_get(o, "images"), json_string(images->items[i]));
        return print_json(o, &e) < 0 ? error_print(&e) : EXIT_DONE;
}

/* Returns the index of the image that is listed only because a new cluster would use it, or images->n. A
 * public mirror may lack that image, and `init` and `bundle create` do without it too. */
static size_t find_assumed(const struct config *c, const struct str_list *images, bool named) {
        for (size_t i = 0; i < images->n && !named && !c->network_policies_given; i++)
                if (images_is_optional(images->items[i]))
                        return i;
        return images->n;
}

static void warn_skipped(const char *image, const char *why) {
        fflush(stdout);
        clean_line(stderr,
                   "triarch: warning: skipped %s, without which NetworkPolicies have no effect in a new "
                   "cluster: %s",
                   image, why);
}

static bool is_only_failure(const struct image_result *results, size_t n, size_t index) {
        for (size_t i = 0; i < n; i++)
                if ((results[i].outcome == IMAGE_FAILED) != (i == index))
                        return false;
        return index < n;
}

static int pull(const struct config *c, const struct str_list *images, bool named, const char *auth_file) {
        const size_t assumed = find_assumed(c, images, named);
        CLEANUP(freep) struct image_result *results = calloc(images->n + 1, sizeof *results);
        /* An explicit pull overrides the policy Never, which applies only to automatic pulls. */
        struct images_pull q = { .config = c,
                                 .thorough = true,
                                 .policy = c->image_pull_policy == IMAGE_PULL_ALWAYS
                                                   ? IMAGE_PULL_ALWAYS
                                                   : IMAGE_PULL_IF_NOT_PRESENT,
                                 .parallel = IMAGES_PARALLEL,
                                 .auth_file = auth_file };
        struct error e;
        int r;

        if (!results) {
                fputs("triarch: out of memory\n", stderr);
                return EXIT_FAILED;
        }
        r = images_pull(&q, images, results, &e);
        if (r == 0)
                return EXIT_DONE;
        if (r == -ENOENT && is_only_failure(results, images->n, assumed)) {
                warn_skipped(images->items[assumed], results[assumed].error.message);
                return EXIT_DONE;
        }
        fflush(stdout);
        for (size_t i = 0; i < images->n; i++)
                if (results[i].outcome == IMAGE_FAILED)
                        error_print(&results[i].error);
        return error_print(&e);
}

static bool is_known_absent(const struct config *c, const char *image) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct cri_image status;
        struct error unused;

        return cri_new(c->cri_socket, &cri, &unused) == 0 &&
               cri_image_status(cri, image, &status, &unused) == 0;
}

static int save(const struct config *c, struct str_list *images, bool named, const char *file,
                struct error *e) {
        const size_t i = find_assumed(c, images, named);

        if (i < images->n && is_known_absent(c, images->items[i])) {
                warn_skipped(images->items[i], "the container runtime does not have it");
                free(images->items[i]);
                /* This also moves the NULL that ends the list. */
                memmove(images->items + i, images->items + i + 1, (images->n - i) * sizeof *images->items);
                images->n--;
        }
        return images_save(c, images, file, e);
}

static int list_all(const struct images *in, const struct config *c, struct str_list *ret, struct error *e) {
        int r = images_list(c, ret, e);

        if (r < 0)
                return r;
        return etcd_images_add(ret, in->upgrade_etcd, e);
}

/* Collects the images named on the command line, starting at argument i. If there are none, returns the
 * cluster's images if or_all is set, and otherwise an empty list. */
static int take_names(const struct images *in, int i, const struct config *c, bool or_all,
                      struct str_list *ret, struct error *e) {
        char full[OCI_NAME];

        *ret = (struct str_list){ 0 };
        if (i >= in->common.n_args)
                return or_all ? list_all(in, c, ret, e) : 0;
        if (!(ret->items = calloc((size_t)in->common.n_args + 1, sizeof *ret->items)))
                return error_memory(e);
        for (; i < in->common.n_args; i++) {
                if (!oci_name_full(in->common.args[i], full))
                        return error_set(e, EXIT_INPUT, "\"%s\" is not a valid image name",
                                         in->common.args[i]);
                if (!(ret->items[ret->n++] = strdup(full)))
                        return error_memory(e);
        }
        return 0;
}

static void warn_ignored(const struct images *in, const char *verb, bool named) {
        if (in->auth_file && strcmp(verb, "pull") != 0)
                clean_line(
                        stderr,
                        "triarch: warning: --auth-file is ignored, because only `pull` contacts a registry");
        else if (in->auth_file && access(in->auth_file, F_OK) < 0 && errno == ENOENT)
                clean_line(stderr, "triarch: warning: --auth-file is ignored, because %s does not exist",
                           in->auth_file);
        if (!strcmp(verb, "load")) {
                if (in->flags.image_repository)
                        clean_line(
                                stderr,
                                "triarch: warning: --image-repository does not rename the archive's images");
        } else if (named && (in->flags.image_repository || in->flags.kubernetes_version))
                clean_line(stderr, "triarch: warning: %s is ignored, because the images are given by name",
                           in->flags.image_repository ? "--image-repository" : "--kubernetes-version");
}

/* Loads an image archive, or else a bundle. */
static int load(const struct images *in, const struct config *c, const struct str_list *images,
                struct error *e) {
        CLEANUP(config_freep) struct config *cluster = NULL;
        CLEANUP(bundle_done) struct bundle b = { 0 };
        const char *file = in->common.args[1];
        int r = images_load(c, images, file, e);
        struct error unused;

        if (r != -EBADMSG || bundle_tar_manifest(file, &b, &unused) < 0)
                return r;
        if ((r = bundle_keys_config(in->common.root, &cluster, e)) < 0 ||
            (cluster && (r = bundle_verify(&b, &cluster->bundle_keys, file, e)) < 0))
                return r;
        return bundle_images_load(c, images, file, &b, e);
}

static int act(const struct images *in, const struct config *c, const char *verb, int first,
               struct error *e) {
        CLEANUP(str_list_done) struct str_list images = { 0 };
        const bool named = first < in->common.n_args;
        int r = take_names(in, first, c, strcmp(verb, "load") != 0, &images, e);

        if (r < 0)
                return error_print(e);
        warn_ignored(in, verb, named);
        if (!strcmp(verb, "list"))
                return list(&images, in->common.json);
        if (!strcmp(verb, "pull"))
                return pull(c, &images, named, in->auth_file);
        r = !strcmp(verb, "save") ? save(c, &images, named, in->common.args[1], e) : load(in, c, &images, e);
        fflush(stdout);
        return r < 0 ? error_print(e) : EXIT_DONE;
}

/* The arguments of each verb: whether it requires a file, and whether it accepts image names. */
static const struct {
        const char *name;
        bool file, names;
} verbs[] = {
        { "list", false, false }, { "pull", false, true }, { "save", true, true }, { "load", true, true }
};

static int check_usage(const struct images *in, int *ret_first, struct error *e) {
        for (size_t i = 0; in->common.n_args && i < ARRAY_SIZE(verbs); i++) {
                if (strcmp(verbs[i].name, in->common.args[0]) != 0)
                        continue;
                *ret_first = verbs[i].file ? 2 : 1;
                if (in->common.n_args < *ret_first)
                        return error_set(e, EXIT_INPUT, "expected `config images %s FILE [IMAGE...]`",
                                         verbs[i].name);
                if (!verbs[i].names && in->common.n_args > *ret_first)
                        return error_set(e, EXIT_INPUT, "unexpected argument \"%s\"",
                                         in->common.args[*ret_first]);
                return command_check_options("config images", NULL, &in->common, e);
        }
        return error_set(e, EXIT_INPUT,
                         "expected `config images list`, `pull`, `save FILE` or `load FILE`; see --help");
}

int cmd_images(int argc, char **argv) {
        CLEANUP(config_freep) struct config *c = NULL;
        struct images in = { 0 };
        struct error e;
        int first = 0, r = parse(argc, argv, &in, &e);

        if (r)
                return r < 0 ? error_print(&e) : EXIT_DONE;
        if (check_usage(&in, &first, &e) < 0 || load_config(&in, &c, &e) < 0)
                return error_print(&e);
        return act(&in, c, in.common.args[0], first, &e);
}
