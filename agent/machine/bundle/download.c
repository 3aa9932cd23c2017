#include "agent/machine/bundle/download.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/progress.h"
#include "agent/machine/bundle/digests.h"
#include "agent/machine/runtime/images.h"
#include <errno.h>
#include <fcntl.h>

/* Formats the original address of a release file without "https://", and returns the release's number. */
static const char *place_of(const struct digests *d, const char *component, const char *kubernetes,
                            char out[512]) {
        const char *version;

        if (!strcmp(component, BUNDLE_CONTAINERD)) {
                version = digests_release(d, component, BUNDLE_CONTAINERD_VERSION);
                snprintf(out, 512,
                         "github.com/containerd/containerd/releases/download/v%s/"
                         "containerd-static-%s-linux-%s.tar.gz",
                         version, version, oci_arch());
                return version;
        }
        if (!strcmp(component, BUNDLE_RUNC)) {
                version = digests_release(d, component, BUNDLE_RUNC_VERSION);
                snprintf(out, 512, "github.com/opencontainers/runc/releases/download/v%s/runc.%s", version,
                         oci_arch());
                return version;
        }
        if (!strcmp(component, BUNDLE_CNI)) {
                version = digests_release(d, component, BUNDLE_CNI_VERSION);
                snprintf(out, 512,
                         "github.com/containernetworking/plugins/releases/download/v%s/"
                         "cni-plugins-linux-%s-v%s.tgz",
                         version, oci_arch(), version);
                return version;
        }
        snprintf(out, 512, "dl.k8s.io/release/%s/bin/linux/%s/%s", kubernetes, oci_arch(), component);
        return kubernetes + 1;
}

/* Explains why a mirror alone is not enough. *e has the failure of the original host. */
static int no_digest(const struct download *d, const char *name, int r, struct error *e) {
        const struct error cause = *e;

        return error_file(
                e, r, NULL,
                "failed to get the digest of %s from its original host, and a mirror is not trusted "
                "for digests (%.200s: %.400s). Set https_proxy, or %s --digests %s%s",
                name, cause.file, cause.message,
                d->digests->file ? "add the missing line for this name to" : "give the digest with",
                d->digests->file ? d->digests->file : "FILE",
                strstr(name, "/flannel")
                        ? ", or choose a registry that you trust with flannel.imageRepository"
                : strchr(name, '/') ? ", or choose a registry that you trust with --image-repository"
                                    : "");
}

/* Gets the document with the digest of `name` from the original host, although a mirror is in use. */
static int get_despite_mirror(const struct download *d, const char *url, const char *name, char **ret,
                              struct error *e) {
        int r = web_get_original(d->web, url, ret, e);

        return r < 0 && r != -ENOENT ? no_digest(d, name, r, e) : r;
}

static int ask_origin(const struct download *d, const char *place, const char *name, char ret[OCI_DIGEST],
                      struct error *e) {
        CLEANUP(digests_done) struct digests digests = { 0 };
        CLEANUP(freep) char *text = NULL;
        char url[MIRROR_URL];
        int r;

        snprintf(url, sizeof url, "https://%s.sha256", place);
        r = *d->mirror->url ? get_despite_mirror(d, url, name, &text, e) : web_get(d->web, url, &text, e);
        if (r < 0)
                return r;
        if (digests_parse(text, url, &digests, e) < 0 || !digests_find(&digests, name, ret))
                return error_file(e, -EBADMSG, url, "the server did not send a SHA-256 digest for %s", name);
        return 0;
}

int download_program(const struct download *d, const char *component, const char *kubernetes,
                     struct meter_item position, char ret_digest[OCI_DIGEST], struct error *e) {
        char place[512], url[MIRROR_URL];
        const char *version = place_of(d->digests, component, kubernetes, place);
        const char *name = strrchr(place, '/') + 1;
        const struct web_file f = { mirror_file(d->mirror, place, url), ret_digest, name, 0, position };
        const bool given = digests_find(d->digests, name, ret_digest);
        const char *source;
        int r;

        if (given) {
                source = "--digests";
        } else if (digests_known(component, version, ret_digest)) {
                source = "the built-in table";
        } else {
                source = "the original host";
                if ((r = ask_origin(d, place, name, ret_digest, e)) < 0)
                        return r;
        }
        r = web_download(d->web, &f, d->store, e);
        if (r == -EBADMSG && given && !strcmp(component, BUNDLE_RUNC))
                progress_print("[bundle] if the digest is not that of runc v%s, replace %s in %s with the "
                               "file's URL, which has the version",
                               version, name, d->digests->file);
        if (r < 0)
                return r;
        if ((r = digests_verify(d->digests, name, ret_digest, e)) < 0)
                return r;
        progress_print("[bundle] downloaded %s v%s, verified with the digest from %s", component, version,
                       source);
        return 0;
}

struct image_download {
        const struct download *d;
        const struct config *config;
        const struct str_list *images;
        const char **sources; /* for each image, the URL of registryMirrors that has it, or NULL */
        struct meter_item progress;
};

static const char **source_of(const struct image_download *x, const char *image) {
        size_t i = 0;

        while (strcmp(x->images->items[i], image) != 0)
                i++;
        return &x->sources[i];
}

static const char *repository_of(const struct mirror *m, const char *source, const char *image,
                                 char out[MIRROR_URL]) {
        return source ? mirror_configured(source, image, out) : mirror_repository(m, image, out);
}

/* Gets the top document of an image: by digest if that is known, else by tag from `source` or the original
 * registry. */
static int get_document(const struct download *d, const char *source, const char *image, char **ret,
                        struct error *e) {
        char digest[OCI_DIGEST], origin[MIRROR_URL], mirror[MIRROR_URL], url[MIRROR_URL + OCI_NAME + 16];
        const char *at = strchr(image, '@');
        int r;

        repository_of(NULL, source, image, origin);
        repository_of(d->mirror, source, image, mirror);
        if (at)
                snprintf(digest, sizeof digest, "%s", at + 1);
        else if (!digests_find(d->digests, image, digest)) {
                snprintf(url, sizeof url, "%s/manifests/%s", origin, strrchr(image, ':') + 1);
                if (strcmp(origin, mirror) != 0)
                        return get_despite_mirror(d, url, image, ret, e);
                return web_get(d->web, url, ret, e);
        }
        snprintf(url, sizeof url, "%s/manifests/%s", mirror, digest);
        r = web_get(d->web, url, ret, e);
        if (r == -ENOENT && !at)
                return error_file(
                        e, r, url,
                        "the server has no %s with this digest (HTTP status 404). Check its line in %s",
                        image, d->digests->file);
        if (r < 0 || oci_digest_matches(digest, *ret, strlen(*ret)))
                return r;
        free(TAKE_PTR(*ret));
        error_file(e, -EBADMSG, url, "the manifest does not match its digest. Use another mirror");
        return -EBADMSG;
}

/* Returns the mirror that an earlier image of the same registry needed, or NULL. */
static const char *earlier_source(const struct image_download *x, const char *image) {
        for (size_t i = 0; i < x->images->n; i++)
                if (x->sources[i] && !strncmp(x->images->items[i], image, strcspn(image, "/") + 1))
                        return x->sources[i];
        return NULL;
}

/* The registryMirrors come last, because they are often reachable only from the nodes. */
static int locate_image(const struct image_download *x, const char *image, char **ret, struct error *e) {
        const struct str_list *mirrors = images_mirrors(x->config, image);
        const char **source = source_of(x, image);
        int r;

        *source = earlier_source(x, image);
        if (*source && get_document(x->d, *source, image, ret, e) == 0)
                return 0;
        *source = NULL;
        r = get_document(x->d, NULL, image, ret, e);
        for (size_t i = 0; r < 0 && mirrors && i < mirrors->n; i++) {
                *source = mirrors->items[i];
                progress_print("[bundle] warning: %s%s%s", e->file, *e->file ? ": " : "", e->message);
                progress_print("[bundle] trying %s from registryMirrors", *source);
                r = get_document(x->d, *source, image, ret, e);
        }
        if ((r == -ENOENT || r == -EACCES) && strstr(image, "/flannel") &&
            !strncmp(image, x->config->image_repository, strlen(x->config->image_repository)))
                progress_print("[bundle] flannel's images come from imageRepository by default. Copy them "
                               "there, or set flannel.imageRepository");
        return r;
}

static int find_image(void *userdata, const char *image, struct oci_blob *ret, struct error *e) {
        CLEANUP(store_part_done) struct store_part part = STORE_PART;
        const struct image_download *x = userdata;
        const struct download *d = x->d;
        CLEANUP(jread_decref) json_t *o = NULL;
        CLEANUP(freep) char *text = NULL;
        const char *type;
        int r;

        if ((r = locate_image(x, image, &text, e)) < 0 ||
            (r = store_part_begin(&part, d->store, NULL, e)) < 0 ||
            (r = store_part_write(&part, text, strlen(text), e)) < 0 || (r = store_part_end(&part, e)) < 0)
                return r;
        o = jread_parse(text, part.size);
        if (!*(type = json_text(o, "mediaType"))) /* optional in OCI documents */
                type = json_object_get(o, "manifests") ? OCI_INDEX : OCI_MANIFEST;
        snprintf(ret->media_type, sizeof ret->media_type, "%s", type);
        memcpy(ret->digest, part.digest, sizeof ret->digest);
        ret->size = part.size;
        return digests_verify(d->digests, image, part.digest, e);
}

static int read_blob(void *userdata, const char *image, const struct oci_blob *blob, image_sink_fn sink,
                     void *target, struct error *e) {
        bool document = oci_is_manifest(blob->media_type) || oci_is_index(blob->media_type);
        char repository[MIRROR_URL], url[MIRROR_URL + 128], path[PATH_MAX], block[STORE_BLOCK];
        const struct image_download *x = userdata;
        const struct web_file f = { url, blob->digest, image, blob->size, x->progress };
        const struct download *d = x->d;
        CLEANUP(closep) int fd = -1;
        ssize_t n;
        int r;

        snprintf(url, sizeof url, "%s/%s/%s",
                 repository_of(d->mirror, *source_of(x, image), image, repository),
                 document ? "manifests" : "blobs", blob->digest);
        if ((r = web_download(d->web, &f, d->store, e)) < 0)
                return r;
        if ((fd = open(store_path(d->store, blob->digest, path), O_RDONLY | O_CLOEXEC)) < 0)
                return error_errno(e, -errno, path, "failed to read");
        while ((n = read(fd, block, sizeof block)) > 0)
                if ((r = sink(target, block, (size_t)n)) != 0)
                        return r;
        if (n < 0)
                return error_errno(e, -errno, path, "failed to read");
        return 0;
}

int download_find_image(const struct download *d, const struct config *c, const char *image,
                        const char **ret_source, struct error *e) {
        CLEANUP(str_list_done) struct str_list one = {};
        CLEANUP(freep) char *text = NULL;
        const struct image_download x = { .d = d, .config = c, .images = &one, .sources = ret_source };

        *ret_source = NULL;
        if (str_list_add(&one, image) < 0)
                return error_memory(e);
        return locate_image(&x, image, &text, e);
}

int download_images(const struct download *d, const struct config *c, const struct str_list *images,
                    const char *optional_source, const char *file, struct error *e) {
        CLEANUP(freep) const char **sources = calloc(images->n, sizeof *sources);
        struct image_download x = { .d = d, .config = c, .images = images, .sources = sources };
        const struct image_source registries = { find_image, read_blob, &x, &x.progress };

        if (!sources)
                return error_memory(e);
        for (size_t i = 0; i < images->n; i++)
                if (images_is_optional(images->items[i]))
                        sources[i] =
                                optional_source; /* so that an unreachable registry costs only one timeout */
        return images_write(&registries, images, file, NULL, e);
}
