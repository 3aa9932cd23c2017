#include "agent/machine/bundle/create.h"
#include "agent/base/common/program.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/image_tags.h"
#include "agent/machine/bundle/claims.h"
#include "agent/machine/bundle/digests.h"
#include "agent/machine/bundle/download.h"
#include "agent/machine/bundle/etcd_images.h"
#include "agent/machine/bundle/runtime_versions.h"
#include "agent/machine/bundle/tar.h"
#include "agent/machine/runtime/image_archive.h"
#include "agent/machine/runtime/images.h"
#include <dirent.h>
#include <elf.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <sys/stat.h>

enum { VERSION_TIMEOUT_MS = 20000 };

/* The components that have programs. With --from, `archive` is looked for first, and then `files`. */
static const struct program {
        const char *component;
        const char
                *archive; /* the pattern of the upstream archive; NULL: upstream releases the bare program */
        const char *files[3];
} programs[] = {
        { BUNDLE_KUBELET, NULL, { "kubelet" } },
        { BUNDLE_KUBECTL, NULL, { "kubectl" } },
        { BUNDLE_CONTAINERD, "containerd-*.tar.gz", { "containerd", "containerd-shim-runc-v2", "ctr" } },
        { BUNDLE_RUNC, NULL, { "runc*" } },
        { BUNDLE_CNI, "cni-plugins-*.tgz", { "cni/*" } },
};

struct assembly {
        const struct bundle_recipe *recipe;
        struct download download;
        struct bundle *bundle;
};

static int add_file(struct assembly *a, const char *component, const char *name, const char *path,
                    struct error *e) {
        CLEANUP(store_part_done) struct store_part part = STORE_PART;
        CLEANUP(closep) int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        struct stat st;
        int r;

        if (fd < 0 || fstat(fd, &st) < 0)
                return error_at(e, path, 0, 0, "%s", strerror(errno));
        if (!S_ISREG(st.st_mode))
                return error_at(e, path, 0, 0, "expected a regular file");
        if ((r = store_part_begin(&part, a->download.store, NULL, e)) < 0 ||
            (r = store_part_copy(&part, fd, path, e)) < 0 || (r = store_part_end(&part, e)) < 0)
                return r;
        return bundle_add(a->bundle, component, name, &part, e);
}

static int add_downloaded(struct assembly *a, const struct program *p, struct error *e) {
        struct store_part whole = STORE_PART;
        char path[PATH_MAX];
        struct stat st;
        const struct meter_item position = { .kind = "program",
                                             .number = (size_t)(p - programs) + 1,
                                             .count = ARRAY_SIZE(programs) };
        int r = download_program(&a->download, p->component, a->bundle->version, position, whole.digest, e);

        if (r < 0)
                return r;
        store_path(a->download.store, whole.digest, path);
        if (p->archive)
                return bundle_tar_unpack(path, p->component, a->download.store, a->bundle, e);
        if (stat(path, &st) < 0)
                return error_errno(e, -errno, path, "failed to read");
        whole.size = (uint64_t)st.st_size;
        return bundle_add(a->bundle, p->component, p->component, &whole, e);
}

/* Appends the paths below `dir` that match the pattern. Wildcards in `dir` itself are escaped. */
static void find_files(const char *dir, const char *pattern, glob_t *g) {
        char full[2 * PATH_MAX + 64];
        size_t n = 0;

        for (; *dir && n < 2 * PATH_MAX - 2; dir++) {
                if (strchr("*?[\\", *dir))
                        full[n++] = '\\';
                full[n++] = *dir;
        }
        snprintf(full + n, sizeof full - n, "/%s", pattern);
        glob(full, g->gl_pathc ? GLOB_APPEND : 0, NULL, g);
}

static bool is_documentation(const char *name) {
        return !strcmp(name, "LICENSE") || !strcmp(name, "README.md");
}

/* Picks runc or runc.ARCH among the files of other architectures, checksums and signatures. */
static const char *best_match(const glob_t *g) {
        for (size_t i = 0; i < g->gl_pathc; i++) {
                const char *dot = strrchr(strrchr(g->gl_pathv[i], '/'), '.');

                if (!dot || !strcmp(dot + 1, oci_arch()))
                        return g->gl_pathv[i];
        }
        return g->gl_pathv[0];
}

/* The name of a release archive has the version, even if its programs do not run on this machine. */
static void note_version(struct bundle *b, const char *component, const char *path) {
        for (enum runtime_part p = 0; p < RUNTIME_PARTS; p++)
                if (!strcmp(runtime_parts[p].component, component))
                        runtime_version_find(strrchr(path, '/') + 1, b->runtime.of[p]);
}

static int add_from_directory(struct assembly *a, const struct program *p, struct error *e) {
        CLEANUP(globfree) glob_t g = { 0 };
        const char *dir = a->recipe->from;
        int r = 0;

        if (p->archive)
                find_files(dir, p->archive, &g);
        if (g.gl_pathc > 1)
                return error_at(e, dir, 0, 0, "more than one file matches %s. Keep only one", p->archive);
        if (g.gl_pathc == 1) {
                if ((r = digests_verify_file(a->download.digests, g.gl_pathv[0], e)) < 0)
                        return r;
                note_version(a->bundle, p->component, g.gl_pathv[0]);
                return bundle_tar_unpack(g.gl_pathv[0], p->component, a->download.store, a->bundle, e);
        }
        for (size_t i = 0; i < ARRAY_SIZE(p->files) && p->files[i]; i++)
                find_files(dir, p->files[i], &g);
        if (!g.gl_pathc)
                return error_at(e, dir, 0, 0,
                                "the directory has no %s%s%s. See `triarch bundle create --help`",
                                p->files[0], p->archive ? " or " : "", p->archive ? p->archive : "");
        if (!p->archive) {
                if ((r = digests_verify_file(a->download.digests, best_match(&g), e)) < 0)
                        return r;
                return add_file(a, p->component, p->component, best_match(&g), e);
        }
        for (size_t i = 0; r == 0 && i < g.gl_pathc; i++)
                if (!is_documentation(strrchr(g.gl_pathv[i], '/') + 1))
                        r = add_file(a, p->component, strrchr(g.gl_pathv[i], '/') + 1, g.gl_pathv[i], e);
        return r;
}

/* Reads the machine type of an ELF file. Returns 0 for a script, and -1 for anything else. */
static int machine_of(const char *path) {
        CLEANUP(closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
        Elf64_Ehdr header;
        ssize_t n = fd < 0 ? 0 : read(fd, &header, sizeof header);

        if (n >= 2 && !memcmp(&header, "#!", 2))
                return 0;
        return n == sizeof header && !memcmp(header.e_ident, ELFMAG, SELFMAG) ? header.e_machine : -1;
}

static int check_programs(const struct assembly *a, struct error *e) {
        int own = machine_of("/proc/self/exe");
        char path[PATH_MAX];

        for (const struct bundle_file *f = a->bundle->files; f < a->bundle->files + a->bundle->n_files; f++) {
                int machine = machine_of(store_path(a->download.store, f->digest, path));

                if (machine != 0 && machine != own && own > 0)
                        return error_set(e, EXIT_INPUT, "%s is not a program for linux/%s. Replace the file",
                                         f->name, oci_arch());
        }
        return 0;
}

static int add_more_images(const struct str_list *more, struct str_list *images, struct error *e) {
        for (size_t i = 0; more && i < more->n; i++)
                if (!str_list_has(images, more->items[i]) && str_list_add(images, more->items[i]) < 0)
                        return error_memory(e);
        if (images->n > OCI_MAX_ENTRIES)
                return error_set(e, EXIT_INPUT,
                                 "the bundle would have %zu images, and the limit is %d. Distribute some "
                                 "with `triarch images add`",
                                 images->n, OCI_MAX_ENTRIES);
        return 0;
}

/* Runs as soon as the names of the images are known, so that the warnings precede a long download. */
static int review_application(struct assembly *a, struct error *e) {
        if (!a->recipe->application)
                return 0;
        application_warn(a->recipe->application, a->bundle);
        return application_mark(a->recipe->application, a->bundle, e);
}

/* Nodes also find a loaded image as REPOSITORY@DIGEST. */
static bool provides(const struct image_archive *archive, const char *name) {
        const size_t n = strcspn(name, "@");

        for (size_t i = 0; name[n] && i < archive->n_images; i++) {
                const struct archive_image *x = archive->images[i];

                if (strncmp(x->name, name, n) != 0 || x->name[n] != ':')
                        continue;
                if (!strcmp(name + n + 1, x->blob.digest) || !strcmp(name + n + 1, x->index))
                        return true;
        }
        return image_archive_has(archive, name);
}

static int add_given_images(struct assembly *a, const struct str_list *needed, struct error *e) {
        CLEANUP(image_archive_freep) struct image_archive *archive = NULL;
        int r;

        if ((r = image_archive_read(a->recipe->images, &archive, e)) < 0)
                return r;
        if ((r = digests_verify_file(a->download.digests, a->recipe->images, e)) < 0)
                return r;
        for (size_t i = 0; i < archive->n_blobs; i++)
                digests_confirm(a->download.digests, archive->blobs[i].digest);
        for (size_t i = 0; i < archive->n_images; i++)
                json_array_append_new(a->bundle->images, json_string(archive->images[i]->name));
        for (size_t i = 0; i < needed->n; i++)
                if (!provides(archive, needed->items[i]))
                        progress_print("[bundle] warning: %s does not contain %s, so nodes must pull it",
                                       a->recipe->images, needed->items[i]);
        if ((r = review_application(a, e)) < 0)
                return r;
        return add_file(a, BUNDLE_IMAGES, BUNDLE_IMAGES_TAR, a->recipe->images, e);
}

/* A mirror or a file of digests may have only the required images. Returns the optional one's source. */
static const char *drop_unavailable(const struct assembly *a, const struct config *c,
                                    struct str_list *images) {
        const char *last = images->items[images->n - 1];
        const char *source = NULL;
        struct error why = {};

        if (!images_is_optional(last) || download_find_image(&a->download, c, last, &source, &why) == 0)
                return source;
        progress_print("[bundle] warning: the bundle will lack %s, without which NetworkPolicies have no "
                       "effect: %s%s%s",
                       last, why.file, *why.file ? ": " : "", why.message);
        images_drop_optional(images);
        return NULL;
}

static int add_images(struct assembly *a, const struct config *c, struct error *e) {
        CLEANUP(str_list_done) struct str_list images = { 0 };
        const char *optional_source = NULL;
        char path[PATH_MAX];
        int r;

        if ((r = images_list(c, &images, e)) < 0)
                return r;
        if (!a->recipe->images)
                optional_source = drop_unavailable(a, c, &images);
        if ((r = etcd_images_add_upgrade(&images, c, a->recipe->etcd, e)) < 0 ||
            (r = add_more_images(a->recipe->application ? &a->recipe->application->images : NULL, &images,
                                 e)) < 0)
                return r;
        if (a->recipe->images)
                return add_given_images(a, &images, e);
        for (size_t i = 0; i < images.n; i++)
                json_array_append_new(a->bundle->images, json_string(images.items[i]));
        if ((r = review_application(a, e)) < 0)
                return r;
        unlink(store_path(a->download.store, BUNDLE_IMAGES_TAR, path));
        if ((r = download_images(&a->download, c, &images, optional_source, path, e)) == 0)
                r = add_file(a, BUNDLE_IMAGES, BUNDLE_IMAGES_TAR, path, e);
        unlink(path);
        return r;
}

const char *bundle_kubelet_version(const char *dir, char out[TMPL_VERSION_SIZE]) {
        char path[PATH_MAX], said[256], version[TMPL_VERSION_SIZE];
        const char *const argv[] = { path, "--version", NULL };

        if (root_path(path, dir, "/kubelet") < 0)
                return NULL;
        if (program_output(argv, VERSION_TIMEOUT_MS, said, sizeof said) < 0 ||
            sscanf(said, " Kubernetes %63s", version) != 1)
                return claims_program_version(path, out); /* it is not executable, or on a noexec mount */
        return tmpl_version_upstream(version, out);
}

static int check_version(const struct bundle_recipe *r, const struct config *c, struct error *e) {
        char found[TMPL_VERSION_SIZE], wanted[TMPL_VERSION_SIZE];

        tmpl_version_upstream(c->kubernetes_version, wanted);
        if (!r->from && strcmp(wanted, c->kubernetes_version) != 0)
                return error_set(e, EXIT_INPUT,
                                 "cannot download the vendor's release %s. Give its programs with `triarch "
                                 "bundle create --from DIR`",
                                 c->kubernetes_version);
        if (!r->from || !root_has(r->from, "/kubelet"))
                return 0;
        if (!bundle_kubelet_version(r->from, found))
                progress_print(
                        "[bundle] warning: failed to find the version of %s/kubelet. Make sure that it is %s",
                        r->from, wanted);
        else if (strcmp(found, wanted) != 0)
                return error_at(
                        e, r->from, 0, 0,
                        "the kubelet is %s, but the bundle is for Kubernetes %s. Replace the kubelet, or "
                        "use --kubernetes-version %s",
                        found, c->kubernetes_version, found);
        return 0;
}

static int read_recipe(const struct bundle_recipe *r, struct mirror *mirror, struct digests *digests,
                       struct error *e) {
        struct stat st;
        int k;

        if ((k = mirror_parse(r->mirror, mirror, e)) < 0)
                return k;
        if (r->digests) {
                if ((k = digests_load(r->digests, digests, e)) < 0)
                        return k;
        }
        if (r->from && (stat(r->from, &st) < 0 || !S_ISDIR(st.st_mode)))
                return error_at(e, r->from, 0, 0, "--from requires an existing directory");
        if (r->images && access(r->images, R_OK) < 0)
                return error_at(e, r->images, 0, 0, "%s", strerror(errno));
        return 0;
}

int bundle_recipe_check(const struct bundle_recipe *r, struct runtime_versions *ret, struct error *e) {
        CLEANUP(digests_done) struct digests digests = { 0 };
        struct mirror mirror;
        int k = read_recipe(r, &mirror, &digests, e);

        if (k < 0)
                return k;
        *ret = runtime_versions_of_download(&digests);
        return 0;
}

static int add_programs(struct assembly *a, struct error *e) {
        int r;

        for (const struct program *p = programs; p < programs + ARRAY_SIZE(programs); p++) {
                if (a->recipe->from)
                        r = add_from_directory(a, p, e);
                else
                        r = add_downloaded(a, p, e);
                if (r < 0)
                        return r;
        }
        if ((r = check_programs(a, e)) < 0)
                return r;
        if ((r = digests_verify_bundle(a->download.digests, a->bundle, e)) < 0)
                return r;
        if (a->recipe->from)
                runtime_versions_probe(a->bundle, a->download.store);
        else
                a->bundle->runtime = runtime_versions_of_download(a->download.digests);
        return 0;
}

static int add_manifest_set(struct assembly *a, struct error *e) {
        const struct manifest_set *set = a->recipe->manifests;

        if (!set || set->n == 0)
                return 0;
        return bundle_set_manifests(a->bundle, set->packed, set->packed_size, e);
}

static int fill_store(struct assembly *a, const struct config *c, struct error *e) {
        const struct store *store = a->download.store;
        int r;

        if ((r = add_programs(a, e)) < 0 || (r = add_images(a, c, e)) < 0)
                return r;
        if ((r = claims_check_store(a->bundle, store, e)) < 0)
                return r;
        if ((r = add_manifest_set(a, e)) < 0 || (r = bundle_render(a->bundle, e)) < 0)
                return r;
        return store_commit(store, a->bundle, e);
}

int bundle_assemble(const struct bundle_recipe *r, const char *root, const struct config *c,
                    const struct store *into, struct bundle *ret, struct error *e) {
        CLEANUP(digests_done) struct digests digests = { 0 };
        CLEANUP(web_freep) struct web *web = NULL;
        struct mirror mirror;
        struct assembly a;
        int k;

        *ret = (struct bundle){ .tags = config_tags(c), .images = json_array() };
        snprintf(ret->version, sizeof ret->version, "%s", c->kubernetes_version);
        snprintf(ret->arch, sizeof ret->arch, "%s", oci_arch());
        if ((k = read_recipe(r, &mirror, &digests, e)) < 0 || (k = check_version(r, c, e)) < 0 ||
            (k = web_new(&c->registries, root, &web, e)) < 0 || (k = store_create(into, e)) < 0)
                return k;
        a = (struct assembly){ r, { web, &mirror, &digests, into }, ret };
        if ((k = fill_store(&a, c, e)) < 0) {
                rmdir(into->dir); /* if nothing was downloaded */
                return k;
        }
        digests_warn_unused(&digests, ret);
        store_prune(into, NULL);
        return 0;
}

static bool is_store_file(const char *name) {
        return *name == '.' || strspn(name, "0123456789abcdef") == 64 || !strcmp(name, "new.part") ||
               strstr(name, BUNDLE_IMAGES_TAR) == name || !strncmp(name, "v1.", 3);
}

/* Accepts only a directory that this user owns and that holds nothing but a store's files. Its files are
 * trusted to match their names, and are deleted at the end. */
static int check_workspace(const struct store *s, struct error *e) {
        CLEANUP(closedirp) DIR *d = NULL;
        const struct dirent *x;
        struct stat st;

        if (lstat(s->dir, &st) < 0)
                return 0;
        if (S_ISDIR(st.st_mode) && st.st_uid == geteuid())
                d = opendir(s->dir);
        if (!d)
                return error_at(e, s->dir, 0, 0, "this path is needed for the downloads. Move it away");
        while ((x = readdir(d)))
                if (!is_store_file(x->d_name))
                        return error_at(
                                e, s->dir, 0, 0,
                                "the directory has files that triarch did not download. Move it away");
        return 0;
}

static const char *const nothing[] = { NULL };

/* Checks that the file can be created, and locates its temporary store. */
static int prepare_output(const char *file, struct store *ret, struct error *e) {
        const char *slash = strrchr(file, '/');
        char parent[PATH_MAX];

        snprintf(parent, sizeof parent, "%.*s.", slash ? (int)(slash + 1 - file) : 0, file);
        if (access(file, F_OK) == 0)
                return error_at(e, file, 0, 0, "the file already exists. Remove it, or specify another file");
        if (access(parent, W_OK) < 0)
                return error_at(e, file, 0, 0, "cannot create the file: %s", strerror(errno));
        if (snprintf(ret->dir, sizeof ret->dir, "%s.partial", file) >= (int)sizeof ret->dir)
                return error_set(e, EXIT_INPUT, "the path of the bundle is too long");
        return check_workspace(ret, e);
}

int bundle_create_signed(const char *from, const struct bundle_signer *signer, const char *file,
                         struct bundle *ret, struct error *e) {
        CLEANUP(manifest_set_done) struct manifest_set set = { 0 };
        struct store s = { 0 };
        int r;

        if ((r = bundle_tar_manifest(from, ret, e)) < 0 || (r = bundle_check_unaltered(ret, from, e)) < 0 ||
            (r = bundle_tar_manifest_set(from, ret, &set, e)) < 0 || (r = prepare_output(file, &s, e)) < 0 ||
            (r = bundle_tar_read(from, ret, BUNDLE_USES_ALL, &s, e)) < 0)
                return r;
        if ((r = bundle_sign(ret, signer, e)) == 0)
                r = bundle_tar_write(file, ret, &s, &set, e);
        store_prune(&s, nothing);
        return r;
}

int bundle_create(const struct bundle_recipe *r, const struct config *c, const char *file, struct bundle *ret,
                  struct error *e) {
        struct store s = { 0 };
        int k;

        *ret = (struct bundle){ 0 };
        if ((k = prepare_output(file, &s, e)) < 0)
                return k;
        if ((k = bundle_assemble(r, "", c, &s, ret, e)) == 0)
                k = bundle_tar_write(file, ret, &s, r->manifests, e);
        if (k == 0 || (r->from && r->images && k != -EBUSY))
                store_prune(&s, nothing);
        else if (access(s.dir, F_OK) == 0)
                progress_print("[bundle] the downloads are kept in %s. Run the command again to resume",
                               s.dir);
        return k;
}
