#include "agent/bundle/download.h"
#include "agent/base/jread.h"
#include "agent/base/progress.h"
#include "agent/bundle/digests.h"
#include "agent/runtime/images.h"
#include "agent/util/file.h"
#include <errno.h>
#include <fcntl.h>

/* Formats the original address of a release file without "https://", and returns the release's number. */
static const char *place_of(const char *component, const char *kubernetes, char out[512]) {
        if (!strcmp(component, BUNDLE_CONTAINERD)) {
                snprintf(out, 512,
                         "github.com/containerd/containerd/releases/download/v" BUNDLE_CONTAINERD_VERSION
                         "/containerd-static-" BUNDLE_CONTAINERD_VERSION "-linux-%s.tar.gz",
                         oci_arch());
                return BUNDLE_CONTAINERD_VERSION;
        }
        if (!strcmp(component, BUNDLE_RUNC)) {
                snprintf(out, 512,
                         "github.com/opencontainers/runc/releases/download/v" BUNDLE_RUNC_VERSION "/runc.%s",
                         oci_arch());
                return BUNDLE_RUNC_VERSION;
        }
        if (!strcmp(component, BUNDLE_CNI)) {
                snprintf(out, 512,
                         "github.com/containernetworking/plugins/releases/download/v" BUNDLE_CNI_VERSION
                         "/cni-plugins-linux-%s-v" BUNDLE_CNI_VERSION ".tgz",
                         oci_arch());
                return BUNDLE_CNI_VERSION;
        }
        snprintf(out, 512, "dl.k8s.io/release/%s/bin/linux/%s/%s", kubernetes, oci_arch(), component);
        return kubernetes + 1;
}

/* Explains why a mirror alone is not enough. *e has the failure of the original host. */
static int no_digest(const char *name, int r, bool image, struct error *e) {
        const struct error cause = *e;

        return error_file(
                e, r, NULL,
                "failed to get the digest of %s from its original host, and a mirror is not trusted "
                "for digests (%.200s: %.*s). Set https_proxy, or give the digest with --digests FILE%s",
                name, cause.file,
                (int)(strstr(cause.message, ". ") ? strstr(cause.message, ". ") - cause.message : 300),
                cause.message, image ? ", or choose a registry that you trust with --image-repository" : "");
}

static int ask_origin(const struct download *d, const char *place, const char *name, char ret[OCI_DIGEST],
                      struct error *e) {
        CLEANUP(digests_done) struct digests digests = { 0 };
        CLEANUP(freep) char *text = NULL;
        char url[MIRROR_URL];
        int r;

        snprintf(url, sizeof url, "https://%s.sha256", place);
        if ((r = web_get(d->web, url, &text, e)) < 0)
                return *d->mirror->url && r != -ENOENT ? no_digest(name, r, false, e) : r;
        if (digests_parse(text, url, &digests, e) < 0 || !digests_find(&digests, name, ret))
                return error_file(e, -EBADMSG, url, "the server did not send a SHA-256 digest for %s", name);
        return 0;
}

int download_program(const struct download *d, const char *component, const char *kubernetes,
                     char ret_digest[OCI_DIGEST], struct error *e) {
        char place[512], url[MIRROR_URL];
        const char *version = place_of(component, kubernetes, place), *name = strrchr(place, '/') + 1;
        const struct web_file f = { mirror_file(d->mirror, place, url), ret_digest, name, 0 };
        const char *source = "--digests";
        int r;

        if (!digests_find(d->digests, name, ret_digest)) {
                bool known = digests_known(component, version, ret_digest);

                source = known ? "the built-in table" : "the original host";
                if (!known && (r = ask_origin(d, place, name, ret_digest, e)) < 0)
                        return r;
        }
        if ((r = web_download(d->web, &f, d->store, e)) < 0 ||
            (r = digests_verify(d->digests, name, ret_digest, e)) < 0)
                return r;
        progress_print("[bundle] downloaded %s v%s, verified with the digest from %s", component, version,
                       source);
        return 0;
}

/* Gets the top document of an image: by digest if that is known, else by tag from the original registry. */
static int get_document(const struct download *d, const char *image, char **ret, struct error *e) {
        char digest[OCI_DIGEST], origin[MIRROR_URL], mirror[MIRROR_URL], url[MIRROR_URL + OCI_NAME + 16];
        const char *at = strchr(image, '@');
        int r;

        mirror_repository(NULL, image, origin);
        mirror_repository(d->mirror, image, mirror);
        if (at)
                snprintf(digest, sizeof digest, "%s", at + 1);
        else if (!digests_find(d->digests, image, digest)) {
                snprintf(url, sizeof url, "%s/manifests/%s", origin, strrchr(image, ':') + 1);
                r = web_get(d->web, url, ret, e);
                return r < 0 && r != -ENOENT && strcmp(origin, mirror) != 0 ? no_digest(image, r, true, e)
                                                                            : r;
        }
        snprintf(url, sizeof url, "%s/manifests/%s", mirror, digest);
        if ((r = web_get(d->web, url, ret, e)) < 0)
                return r;
        if (!oci_digest_matches(digest, *ret, strlen(*ret)))
                return error_file(e, -EBADMSG, url,
                                  "the manifest does not match its digest. Use another mirror");
        return 0;
}

static int find_image(void *userdata, const char *image, struct oci_blob *ret, struct error *e) {
        CLEANUP(store_part_done) struct store_part part = STORE_PART;
        const struct download *d = userdata;
        CLEANUP(jread_decref) json_t *o = NULL;
        CLEANUP(freep) char *text = NULL;
        const char *type;
        int r;

        if ((r = get_document(d, image, &text, e)) < 0 ||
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
        const struct web_file f = { url, blob->digest, image, blob->size };
        const struct download *d = userdata;
        CLEANUP(closep) int fd = -1;
        ssize_t n;
        int r;

        snprintf(url, sizeof url, "%s/%s/%s", mirror_repository(d->mirror, image, repository),
                 document ? "manifests" : "blobs", blob->digest);
        if ((r = web_download(d->web, &f, d->store, e)) < 0)
                return r;
        if ((fd = open(store_path(d->store, blob->digest, path), O_RDONLY | O_CLOEXEC)) < 0)
                return error_errno(e, -errno, path, "failed to read");
        while (r == 0 && (n = read(fd, block, sizeof block)) != 0)
                r = n < 0 ? error_errno(e, -errno, path, "failed to read") : sink(target, block, (size_t)n);
        return r;
}

int download_images(const struct download *d, const struct str_list *images, const char *file,
                    struct error *e) {
        struct download copy = *d;
        const struct image_source registries = { find_image, read_blob, &copy };

        return images_write(&registries, images, file, NULL, e);
}
