#include "agent/base/common/clean.h"
#include "agent/base/util/file.h"
#include "agent/cli/bundle_keys.h"
#include "agent/cli/command.h"
#include "agent/cli/parse.h"
#include "agent/cli/print_json.h"
#include "agent/cli/table.h"
#include "agent/machine/bundle/claims.h"
#include "agent/machine/bundle/create.h"
#include "agent/machine/bundle/digests.h"
#include "agent/machine/bundle/serve.h"
#include "agent/machine/bundle/tar.h"
#include "agent/machine/runtime/images.h"
#include "pki/text.h"

enum { KEY_FILE_MAX = 64 * 1024 };

/* The parsed command line. The strings point into argv. */
struct input {
        struct common common;
        struct config_flags flags;
        struct bundle_recipe recipe;
        const char *config_file, *key_file, *manifests;
};

static void warn_ignored(const char *value, const char *option, const char *reason) {
        if (value)
                clean_line(stderr, "triarch: warning: %s is ignored, because %s", option, reason);
}

/* The manifests to carry, and the images that they and the configuration's manifests name. */
struct content {
        struct manifest_set carried;
        struct str_list images;
};

static void content_done(struct content *x) {
        manifest_set_done(&x->carried);
        str_list_done(&x->images);
}

static int read_content(const char *paths, const struct config *c, struct content *ret, struct error *e) {
        CLEANUP(manifest_set_done) struct manifest_set configured = { 0 };
        CLEANUP(str_list_done) struct str_list list = { 0 };
        CLEANUP(freep) char *copy = strdup(paths ? paths : "");
        char *rest = copy;
        int r;

        for (const char *path; rest && (path = strtok_r(rest, ",", &rest));)
                if (str_list_add(&list, path) < 0)
                        return error_memory(e);
        if ((r = manifest_set_read(&list, &ret->carried, e)) < 0 ||
            (r = manifest_set_read(&c->manifests, &configured, e)) < 0)
                return r;
        if (paths && !ret->carried.n)
                return error_set(e, EXIT_INPUT, "--manifests: \"%.200s\" has no Kubernetes objects", paths);
        return (r = bundle_images_of(&ret->carried, &ret->images, e)) < 0
                       ? r
                       : bundle_images_of(&configured, &ret->images, e);
}

static void print_carried(const struct manifest_set *set) {
        size_t secrets = 0;

        for (size_t i = 0; i < set->n; i++)
                secrets += manifest_ref_is(&set->v[i].ref, "", "Secret");
        if (set->n)
                printf("[bundle] it has the manifests of %zu object%s%s\n", set->n, set->n == 1 ? "" : "s",
                       secrets ? ". They include Secrets, which the file does not encrypt" : "");
}

static int create(struct input *in, const char *file, struct error *e) {
        CLEANUP(content_done) struct content content = { 0 };
        struct bundle_recipe recipe = in->recipe;
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(bundle_done) struct bundle b = { 0 };
        char version[TMPL_VERSION_SIZE], size[24];
        int r;

        if (in->recipe.from && in->recipe.images)
                warn_ignored(in->recipe.mirror, "--mirror", "nothing is downloaded with --from and --images");
        if (in->recipe.from && !in->flags.kubernetes_version)
                in->flags.kubelet_version = bundle_kubelet_version(in->recipe.from, version);
        recipe.manifests = &content.carried;
        recipe.more_images = &content.images;
        if ((r = config_load(in->config_file, &in->flags, &c, e)) < 0 ||
            (r = read_content(in->manifests, c, &content, e)) < 0 ||
            (r = bundle_create(&recipe, c, file, &b, e)) < 0)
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
        if ((r = load_signer(in->key_file, &signer, e)) < 0 ||
            (r = bundle_create_signed(c->args[1], &signer, c->args[2], &b, e)) < 0)
                return r;
        clean_line(stdout, "[bundle] wrote %s, signed by the public key %s", c->args[2], signer.public_key);
        printf("[bundle] its ID is %s\n", b.id);
        return 0;
}

static void print_contents(const char *file, const struct bundle *b, const char *signer) {
        struct table t = { .columns = 3 };
        char size[24];

        clean_line(stdout, "%s is intact: Kubernetes %s for linux/%s, %s", file, b->version, b->arch,
                   images_size(bundle_size(b), size));
        printf("ID: %s\nSignature: %s%s\n\n", b->id,
               *signer ? "verified with " : "not verified, because no bundleKeys were found", signer);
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

static int check_digests(const char *list, const char *file, const struct bundle *b, struct error *e) {
        CLEANUP(digests_done) struct digests d = { 0 };
        int r;

        if ((r = digests_load(list, &d, e)) == 0 && (r = digests_verify_file(&d, file, e)) == 0 &&
            (r = digests_verify_bundle(&d, b, e)) == 0)
                digests_warn_unused(&d, NULL);
        return r;
}

/* Loads the configuration for `check`. An invalid one is only a warning and leaves *ret NULL, unless it
 * mentions bundleKeys: the exit status must not suggest that the signature was verified. */
static int load_config(const struct input *in, const struct bundle *b, struct config **ret, struct error *e) {
        const char *name = in->config_file ? config_file_name(in->config_file) : "";
        CLEANUP(secret_freep) char *text = NULL;
        struct config_flags flags = in->flags;
        size_t size = 0;
        int r;

        flags.kubelet_version = b->version;
        if (!in->config_file || (r = config_read_file(in->config_file, &text, &size, e)) == 0)
                r = config_parse(text ? text : "", size, name, &flags, ret, e);
        if (r == 0 || (text && strcasestr(text, "bundleKey")))
                return r;
        clean_line(stderr, "triarch: warning: the images were not compared with the configuration: %s%s%s",
                   e->file, *e->file ? ": " : "", e->message);
        return 0;
}

/* Prints as warnings what `init` with the same options would say about the bundle. */
static void compare_with_config(const struct config *c, const struct bundle *b) {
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
        CLEANUP(bundle_done) struct bundle b = { 0 };
        CLEANUP(config_freep) struct config *c = NULL;
        char signer[PKI_ED25519_PUBLIC] = "";
        struct error other;
        json_t *o;
        int r;

        warn_ignored(in->recipe.mirror, "--mirror", "it applies only to `bundle create`");
        warn_ignored(in->recipe.from, "--from", "it applies only to `bundle create`");
        warn_ignored(in->recipe.images, "--images", "it applies only to `bundle create`");
        warn_ignored(in->manifests, "--manifests", "it applies only to `bundle create`");
        if ((r = bundle_tar_manifest(file, &b, e)) < 0 || (r = load_config(in, &b, &c, e)) < 0 ||
            (r = check_signature(c, file, &b, signer, e)) < 0 ||
            (r = bundle_tar_read(file, &b, BUNDLE_USES_ALL, NULL, e)) < 0 ||
            (in->recipe.digests && (r = check_digests(in->recipe.digests, file, &b, e)) < 0))
                return r;
        if (c)
                compare_with_config(c, &b);
        if (bundle_check_arch(&b, file, &other) < 0)
                clean_line(stderr, "triarch: warning: %s", other.message);
        if (!in->common.json) {
                print_contents(file, &b, signer);
                return 0;
        }
        o = json_loads(b.text, 0, NULL);
        json_object_set_new(o, "id", json_string(b.id));
        json_object_set_new(o, "signedBy", *signer ? json_string(signer) : json_null());
        return print_json(o, e);
}

static int run(struct input *in, struct error *e) {
        const struct common *c = &in->common;
        bool creates = !strcmp(c->args[0], "create");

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
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        int r = command_parse(argc, argv, "bundle", table, &in.common, &e);

        if (r == 0 && (r = command_check_options("bundle", NULL, &in.common, &e)) == 0)
                r = run(&in, &e);
        fflush(stdout);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
