#include "agent/base/common/clean.h"
#include "agent/base/util/file.h"
#include "agent/cli/command.h"
#include "agent/cli/common/bundle_keys.h"
#include "agent/cli/common/next_version.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/common/table.h"
#include "agent/cli/parse.h"
#include "agent/machine/bundle/claims.h"
#include "agent/machine/bundle/create.h"
#include "agent/machine/bundle/digests.h"
#include "agent/machine/bundle/etcd_images.h"
#include "agent/machine/bundle/runtime_versions.h"
#include "agent/machine/bundle/serve.h"
#include "agent/machine/bundle/tar.h"
#include "agent/machine/runtime/images.h"
#include "agent/state/manifests/namespace.h"
#include "pki/text.h"
#include "templates/releases.h"

enum { KEY_FILE_MAX = 64 * 1024, NAMESPACE_MAX = 63 };

/* The parsed command line. The strings point into argv. */
struct input {
        struct common common;
        struct config_flags flags;
        struct bundle_recipe recipe;
        const char *config_file, *key_file, *manifests, *namespace, *more_images, *skipped_images;
};

static void warn_ignored(const char *value, const char *option, const char *reason) {
        if (value)
                clean_line(stderr, "triarch: warning: %s is ignored, because %s", option, reason);
}

/* The manifests to carry, and the images that they and the configuration's manifests name. */
struct content {
        struct manifest_set carried;
        struct application application;
};

static void content_done(struct content *x) {
        manifest_set_done(&x->carried);
        application_done(&x->application);
}

static int split_list(const char *text, struct str_list *ret, struct error *e) {
        CLEANUP(freep) char *copy = strdup(text ? text : "");
        char *rest = copy;

        for (const char *item; rest && (item = strtok_r(rest, ",", &rest));)
                if (str_list_add(ret, item) < 0)
                        return error_memory(e);
        return copy ? 0 : error_memory(e);
}

static int check_namespace(const struct input *in, struct error *e) {
        const char *name = in->namespace;
        size_t n;

        if (!name)
                return 0;
        if (!in->manifests)
                return error_set(e, EXIT_INPUT, "--namespace requires --manifests");
        n = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-");
        if (n == 0 || n > NAMESPACE_MAX || name[n] || *name == '-' || name[n - 1] == '-')
                return error_set(e, EXIT_INPUT,
                                 "--namespace: \"%.100s\" is not a valid name. Use up to %d lowercase "
                                 "letters, digits and hyphens",
                                 name, NAMESPACE_MAX);
        return 0;
}

static int read_image_options(const struct input *in, struct application *a, struct error *e) {
        CLEANUP(str_list_done) struct str_list names = { 0 };
        int r = split_list(in->more_images, &names, e);

        for (size_t i = 0; r == 0 && i < names.n; i++) {
                if (strstr(names.items[i], ".tar") && access(names.items[i], F_OK) == 0)
                        return error_at(e, names.items[i], 0, 0,
                                        "--image takes the name of an image. Use --images for an archive");
                r = application_add_image(a, names.items[i], e);
        }
        if (r < 0)
                return r;
        return split_list(in->skipped_images, &a->skipped, e);
}

static int take_manifests(const struct manifest_set *set, struct application *a, struct error *e) {
        for (size_t i = 0; i < set->input.warnings.n; i++)
                clean_line(stdout, "[bundle] warning: %s", set->input.warnings.items[i]);
        return application_add_manifests(a, set, e);
}

static int read_content(const struct input *in, const struct config *c, struct content *ret,
                        struct error *e) {
        CLEANUP(manifest_set_done) struct manifest_set configured = { 0 };
        CLEANUP(str_list_done) struct str_list paths = { 0 };
        int r;

        if ((r = check_namespace(in, e)) < 0 || (r = read_image_options(in, &ret->application, e)) < 0 ||
            (r = split_list(in->manifests, &paths, e)) < 0 ||
            (r = manifest_set_read(&paths, in->namespace, &ret->carried, e)) < 0 ||
            (r = manifest_set_read(&c->manifests, NULL, &configured, e)) < 0)
                return r;
        if (in->manifests && !ret->carried.n)
                return error_set(e, EXIT_INPUT, "--manifests: \"%.200s\" has no Kubernetes objects",
                                 in->manifests);
        manifest_set_warn_namespaces(&ret->carried, &configured);
        if ((r = take_manifests(&ret->carried, &ret->application, e)) < 0)
                return r;
        return take_manifests(&configured, &ret->application, e);
}

static void print_carried(const struct manifest_set *set) {
        size_t secrets = 0;

        for (size_t i = 0; i < set->n; i++)
                secrets += manifest_ref_is(&set->v[i].ref, "", "Secret");
        if (set->n)
                printf("[bundle] it has the manifests of %zu object%s%s\n", set->n, set->n == 1 ? "" : "s",
                       secrets ? ". They include Secrets, which the file does not encrypt" : "");
}

static void warn_version(const char *version) {
        char text[2 * TMPL_NOTICE_SIZE];

        if (tmpl_version_untested(version, text, sizeof text) ||
            tmpl_end_of_life_notice(version, time(NULL), text))
                clean_line(stderr, "triarch: warning: %s", text);
}

static int load_target(const struct input *in, struct next_version *ret, struct error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        size_t size;
        int r;

        if (!in->config_file)
                return next_version_parse("", 0, "", &in->flags, ret, e);
        if ((r = config_read_file(in->config_file, &text, &size, e)) < 0)
                return r;
        return next_version_parse(text, size, config_file_name(in->config_file), &in->flags, ret, e);
}

static int create(struct input *in, const char *file, struct error *e) {
        CLEANUP(content_done) struct content content = { 0 };
        struct bundle_recipe recipe = in->recipe;
        CLEANUP(next_version_done) struct next_version target = { 0 };
        const struct config *c;
        CLEANUP(bundle_done) struct bundle b = { 0 };
        char version[TMPL_VERSION_SIZE], size[24];
        int r;

        if (in->recipe.from && in->recipe.images)
                warn_ignored(in->recipe.mirror, "--mirror", "nothing is downloaded with --from and --images");
        if (in->recipe.from && !in->flags.kubernetes_version)
                in->flags.kubelet_version = bundle_kubelet_version(in->recipe.from, version);
        recipe.manifests = &content.carried;
        recipe.application = &content.application;
        if ((r = load_target(in, &target, e)) < 0)
                return r;
        c = target.config;
        recipe.etcd = *target.etcd ? target.etcd : etcd_images_guess(c);
        warn_version(c->kubernetes_version);
        if ((r = read_content(in, c, &content, e)) < 0 || (r = bundle_create(&recipe, c, file, &b, e)) < 0)
                return r;
        clean_line(stdout, "[bundle] wrote %s (%s): Kubernetes %s for linux/%s, %zu programs and %zu images",
                   file, images_size(bundle_size(&b), size), b.version, b.arch, b.n_files - 1,
                   json_array_size(b.images));
        print_carried(&content.carried);
        printf("[bundle] its ID is %s\n", b.id);
        return 0;
}

static int load_signer(const char *file, struct bundle_signer *ret, struct error *e) {
        CLEANUP(secret_freep) char *pem = NULL;
        size_t size;
        int r = pki_text_read_given(file, KEY_FILE_MAX, &pem, &size);

        if (r < 0)
                return error_at(e, file, 0, 0, "failed to read the key: %s", pki_text_strerror(r));
        if (pki_ed25519_from_pem(pem, &ret->key, ret->public_key) == 0)
                return 0;
        return error_at(e, file, 0, 0, "%s",
                        strstr(pem, "ENCRYPTED")
                                ? "the key is encrypted. Run `openssl pkey -in FILE | triarch bundle sign "
                                  "--key - ...`"
                                : "the file is not an Ed25519 private key in PEM format. Create one with "
                                  "`openssl genpkey -algorithm ed25519 -out FILE`");
}

static int sign(const struct input *in, struct error *e) {
        CLEANUP(bundle_signer_done) struct bundle_signer signer = { 0 };
        CLEANUP(bundle_done) struct bundle b = { 0 };
        const struct common *c = &in->common;
        int r;

        if (c->n_args != 3 || !in->key_file)
                return error_set(e, EXIT_INPUT, "expected `bundle sign FILE OUTPUT --key FILE`; see --help");
        warn_ignored(in->config_file, "--config", "only `bundle check` verifies a bundle with its keys");
        warn_ignored(in->recipe.digests, "--digests", "only `bundle create` and `bundle check` use it");
        if ((r = load_signer(in->key_file, &signer, e)) < 0 ||
            (r = bundle_create_signed(c->args[1], &signer, c->args[2], &b, e)) < 0)
                return r;
        clean_line(stdout, "[bundle] wrote %s, signed by the public key %s", c->args[2], signer.public_key);
        printf("[bundle] valid signatures of other keys: %zu\n", bundle_count_signatures(&b) - 1);
        printf("[bundle] its ID is %s\n", b.id);
        return 0;
}

/* Returns the bundle whose runtime this master's cluster has, or NULL. */
static const struct bundle *load_running(struct bundle *ret) {
        CLEANUP(config_freep) struct config *cluster = NULL;
        struct error unused;

        (void)bundle_keys_config("", &cluster, &unused);
        return cluster && runtime_versions_load(cluster, ret) ? ret : NULL;
}

static void print_runtime(const struct bundle *b, const struct bundle *running) {
        const struct runtime_change change = runtime_versions_compare(running, b);
        struct table t = { .columns = running ? 3 : 2 };

        TABLE_CELLS(&t, "PROGRAM", "VERSION");
        if (running)
                TABLE_CELLS(&t, "THIS CLUSTER");
        for (enum runtime_part p = 0; p < RUNTIME_PARTS; p++) {
                const bool older = change.older & 1U << p && *b->runtime.of[p];

                TABLE_CELLS(&t, runtime_parts[p].title);
                table_cell(&t, "%s%s", runtime_version_text(b, p), older ? " (older)" : "");
                if (running)
                        TABLE_CELLS(&t, runtime_version_text(running, p));
        }
        table_flush(&t, stdout);
        putchar('\n');
}

static void print_contents(const char *file, const struct bundle *b, const struct bundle *running,
                           const char *signer) {
        struct table t = { .columns = 3 };
        char size[24];

        clean_line(stdout, "%s is intact: Kubernetes %s for linux/%s, %s", file, b->version, b->arch,
                   images_size(bundle_size(b), size));
        printf("ID: %s\nSignature: %s%s\n\n", b->id,
               *signer ? "verified with " : "not verified, because no bundleKeys were found", signer);
        print_runtime(b, running);
        TABLE_CELLS(&t, "FILE", "SIZE", "DIGEST");
        for (const struct bundle_file *f = b->files; f < b->files + b->n_files; f++) {
                table_cell(&t, "%s/%s", f->component, f->name);
                TABLE_CELLS(&t, images_size(f->size, size), f->digest);
        }
        if (b->manifests.size)
                TABLE_CELLS(&t, "manifests/set", images_size(b->manifests.size, size), b->manifests.digest);
        table_flush(&t, stdout);
        puts("\nIMAGE");
        for (size_t i = 0; i < json_array_size(b->images); i++)
                puts(json_string_value(json_array_get(b->images, i)));
}

static void print_objects(const struct manifest_set *set) {
        struct table t = { .columns = 4 };

        if (!set->n)
                return;
        putchar('\n');
        TABLE_CELLS(&t, "KIND", "NAMESPACE", "NAME", "SOURCE");
        for (const struct manifest *m = set->v; m < set->v + set->n; m++) {
                TABLE_CELLS(&t, m->ref.kind, m->ref.namespace ? m->ref.namespace : "", m->ref.name);
                table_cell(&t, "%s:%u", m->file, m->line);
        }
        table_flush(&t, stdout);
}

static json_t *objects_json(const struct manifest_set *set) {
        json_t *list = json_array();

        for (size_t i = 0; i < set->n; i++) {
                const struct kube_ref *ref = &set->v[i].ref;

                json_array_append_new(list, json_pack("{s:s, s:s, s:s*, s:s}", "apiVersion", ref->api_version,
                                                      "kind", ref->kind, "namespace", ref->namespace, "name",
                                                      ref->name));
        }
        return list;
}

static int check_digests(const char *list, const char *file, const struct bundle *b, struct error *e) {
        CLEANUP(digests_done) struct digests d = { 0 };
        int r;

        if ((r = digests_load(list, &d, e)) < 0 || (r = digests_verify_file(&d, file, e)) < 0 ||
            (r = digests_verify_bundle(&d, b, e)) < 0)
                return r;
        digests_warn_unused(&d, NULL);
        return 0;
}

/* Every Ed25519 public key has the same prefix, which also finds it under a misspelled field. */
static bool may_have_keys(const char *text, size_t size) {
        return !text || strlen(text) != size || strcasestr(text, "bundleKey") || strstr(text, "MCowBQYDK2Vw");
}

/* Loads the configuration for `check`. An invalid one is only a warning and leaves *ret NULL, unless it
 * may have bundleKeys: the exit status must not suggest that the signature was verified. */
static int load_config(const struct input *in, const struct bundle *b, struct config **ret, struct error *e) {
        const char *name = in->config_file ? config_file_name(in->config_file) : "";
        CLEANUP(secret_freep) char *text = NULL;
        struct config_flags flags = in->flags;
        size_t size = 0;
        int r = 0;

        flags.kubelet_version = b->version;
        if (in->config_file)
                r = config_read_file(in->config_file, &text, &size, e);
        if (r == 0)
                r = config_parse(text ? text : "", size, name, &flags, ret, e);
        if (r == 0 || (in->config_file && may_have_keys(text, size)))
                return r;
        clean_line(stderr, "triarch: warning: the images were not compared with the configuration: %s%s%s",
                   e->file, *e->file ? ": " : "", e->message);
        return 0;
}

/* Prints as warnings what `init` with the same options would say about the bundle. */
static void compare_with_config(struct config *c, const struct bundle *b) {
        c->image_tags = config_tags(c);
        bundle_choose_tags(b, &c->image_tags);
        if (strcmp(c->kubernetes_version, b->version) != 0)
                clean_line(stderr, "triarch: warning: the bundle is for Kubernetes %s, but %s is required",
                           b->version, c->kubernetes_version);
        else
                claims_warn_images(b, c);
}

/* Verifies the signature with the keys of --config and with those of this machine's cluster, as `init` does.
 * Leaves `ret` unchanged if there are none. */
static int check_signature(const struct config *given, const char *file, const struct bundle *b,
                           char ret[PKI_ED25519_PUBLIC], struct error *e) {
        CLEANUP(config_freep) struct config *cluster = NULL;
        struct error why;

        if (bundle_keys_config("", &cluster, &why) < 0)
                clean_line(stderr, "triarch: warning: this cluster's bundleKeys are unknown: %s: %s",
                           why.file, why.message);
        for (int i = 0; i < 2; i++) {
                const struct config *c = i ? cluster : given;
                const char *signer;

                if (!c || c->bundle_keys.n == 0)
                        continue;
                if (!(signer = bundle_signed_by(b, &c->bundle_keys)))
                        return bundle_verify(b, &c->bundle_keys, file, e);
                snprintf(ret, PKI_ED25519_PUBLIC, "%s", signer);
        }
        return 0;
}

/* A bundle for another architecture is only a warning here, because it may be on its way to other machines.
 */
static int check(const struct input *in, const char *file, struct error *e) {
        CLEANUP(bundle_done) struct bundle b = { 0 }, stored = { 0 };
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(manifest_set_done) struct manifest_set set = { 0 };
        char signer[PKI_ED25519_PUBLIC] = "";
        const struct bundle *running;
        struct error other;
        json_t *o;
        int r;

        warn_ignored(in->recipe.mirror, "--mirror", "it applies only to `bundle create`");
        warn_ignored(in->recipe.from, "--from", "it applies only to `bundle create`");
        warn_ignored(in->recipe.images, "--images", "it applies only to `bundle create`");
        warn_ignored(in->manifests, "--manifests", "it applies only to `bundle create`");
        if ((r = bundle_tar_manifest(file, &b, e)) < 0 || (r = load_config(in, &b, &c, e)) < 0)
                return r;
        if ((r = check_signature(c, file, &b, signer, e)) < 0)
                return r;
        if ((r = bundle_tar_manifest_set(file, &b, &set, e)) < 0 ||
            (r = bundle_tar_read(file, &b, BUNDLE_USES_ALL, NULL, e)) < 0)
                return r;
        if (in->recipe.digests) {
                if ((r = check_digests(in->recipe.digests, file, &b, e)) < 0)
                        return r;
        }
        if (c)
                compare_with_config(c, &b);
        if (bundle_check_unaltered(&b, file, &other) < 0)
                clean_line(stderr, "triarch: warning: %s", other.message);
        if (bundle_check_arch(&b, file, &other) < 0)
                clean_line(stderr, "triarch: warning: %s", other.message);
        running = load_running(&stored);
        if (!in->common.json) {
                print_contents(file, &b, running, signer);
                print_objects(&set);
                return 0;
        }
        o = json_loads(b.text, 0, NULL);
        json_object_set_new(o, "id", json_string(b.id));
        json_object_set_new(o, "signedBy", *signer ? json_string(signer) : json_null());
        json_object_set_new(o, "objects", objects_json(&set));
        if (running)
                json_object_set_new(o, "clusterVersions", runtime_versions_json(&running->runtime));
        return print_json(o, e);
}

static int run(struct input *in, struct error *e) {
        const struct common *c = &in->common;
        bool creates = !strcmp(c->args[0], "create");

        if (!creates && (in->namespace || in->more_images || in->skipped_images))
                return error_set(
                        e, EXIT_INPUT,
                        "--namespace, --image and --skip-image apply only to `triarch bundle create`");
        if (!strcmp(c->args[0], "serve"))
                return c->n_args > 1 ? error_set(e, EXIT_INPUT, "unexpected argument \"%s\"", c->args[1])
                                     : bundle_serve(c->root, STDIN_FILENO, e);
        if (!strcmp(c->args[0], "sign"))
                return sign(in, e);
        if (in->key_file)
                return error_set(e, EXIT_INPUT, "--key applies only to `triarch bundle sign`");
        if (c->n_args != 2)
                return error_set(e, EXIT_INPUT, "expected `bundle %s FILE`; see --help", c->args[0]);
        return creates ? create(in, c->args[1], e) : check(in, c->args[1], e);
}

int cmd_bundle(int argc, char **argv) {
        struct input in = { .flags = { .cluster = true, .any_address = true } }; /* a bundle needs no VIP */
        const struct binding table[] = {
                { "config", &in.config_file },
                { "kubernetes-version", &in.flags.kubernetes_version },
                { "image-repository", &in.flags.image_repository },
                { "mirror", &in.recipe.mirror },
                { "digests", &in.recipe.digests },
                { "key", &in.key_file },
                { "from", &in.recipe.from },
                { "images", &in.recipe.images },
                { "manifests", &in.manifests },
                { "namespace", &in.namespace },
                { "image", &in.more_images },
                { "skip-image", &in.skipped_images },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        int r = command_parse(argc, argv, "bundle", table, &in.common, &e);

        if (r == 0)
                r = command_check_options("bundle", NULL, &in.common, &e);
        if (r == 0)
                r = run(&in, &e);
        fflush(stdout);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
