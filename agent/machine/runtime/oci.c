#include "agent/machine/runtime/oci.h"
#include "agent/base/common/jread.h"
#include <errno.h>
#include <openssl/evp.h>
#include <openssl/sha.h>

#define DIGEST_KIND "sha256:"

static int bad(struct error *e, const char *what, const char *why) {
        error_set(e, EXIT_FAILED, "%s: %s", what, why);
        return -EBADMSG;
}

bool oci_is_index(const char *media_type) {
        return !strcmp(media_type, OCI_INDEX) || !strcmp(media_type, DOCKER_INDEX);
}

bool oci_is_manifest(const char *media_type) {
        return !strcmp(media_type, OCI_MANIFEST) || !strcmp(media_type, DOCKER_SCHEMA);
}

bool oci_digest_valid(const char *digest) {
        return !strncmp(digest, DIGEST_KIND, strlen(DIGEST_KIND)) && strlen(digest) == OCI_DIGEST - 1 &&
               strspn(digest + strlen(DIGEST_KIND), "0123456789abcdef") == 64;
}

/* Copies a string field, or "" if it is absent. Returns false if the value is not a string, is too long,
 * or contains spaces or control characters. */
static bool take_text(const json_t *o, const char *key, char *out, size_t size) {
        const json_t *v = json_object_get(o, key);
        const char *text = json_string_value(v);

        *out = '\0';
        if (!v)
                return true;
        if (!text || strlen(text) >= size)
                return false;
        for (const char *s = text; *s; s++)
                if ((unsigned char)*s <= ' ' || *s == 0x7f)
                        return false;
        snprintf(out, size, "%s", text);
        return true;
}

static int read_blob(const json_t *o, const char *what, struct oci_blob *ret, struct error *e) {
        const json_t *size = json_object_get(o, "size");

        if (!json_is_object(o) || !take_text(o, "mediaType", ret->media_type, sizeof ret->media_type))
                return bad(e, what, "a descriptor has an invalid mediaType");
        if (!take_text(o, "digest", ret->digest, sizeof ret->digest) || !oci_digest_valid(ret->digest))
                return bad(e, what,
                           "a descriptor has an invalid digest: expected \"sha256:\" and 64 hex digits");
        if (!json_is_integer(size) || json_integer_value(size) < 0)
                return bad(e, what, "a descriptor has an invalid size");
        ret->size = (uint64_t)json_integer_value(size);
        return 0;
}

/* Reads the image name from containerd's annotation, or else from OCI's, which only some tools set to a
 * full name. */
static bool take_name(const json_t *o, struct oci_entry *ret) {
        const json_t *annotations = json_object_get(o, "annotations");

        if (!take_text(annotations, "io.containerd.image.name", ret->name, sizeof ret->name))
                return false;
        if (*ret->name)
                return true;
        if (!take_text(annotations, "org.opencontainers.image.ref.name", ret->name, sizeof ret->name))
                return false;
        if (!strchr(ret->name, '/'))
                *ret->name = '\0';
        return true;
}

static int read_entry(const json_t *o, const char *what, struct oci_entry *ret, struct error *e) {
        const json_t *platform = json_object_get(o, "platform");
        int r = read_blob(o, what, &ret->blob, e);

        if (r < 0)
                return r;
        if (!take_name(o, ret))
                return bad(e, what, "an index entry has an invalid image name");
        if (!take_text(platform, "os", ret->os, sizeof ret->os) ||
            !take_text(platform, "architecture", ret->arch, sizeof ret->arch) ||
            !take_text(platform, "variant", ret->variant, sizeof ret->variant))
                return bad(e, what, "an index entry has an invalid platform");
        return 0;
}

int oci_index_parse(const char *text, size_t size, const char *what, struct oci_index *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        const json_t *list = json_object_get(o, "manifests");
        int r;

        ret->n = 0;
        if (!json_is_array(list))
                return bad(e, what, "not a valid image index: expected a \"manifests\" array");
        if (json_array_size(list) > OCI_MAX_ENTRIES)
                return bad(e, what, "the index has more than 256 entries");
        for (size_t i = 0; i < json_array_size(list); i++)
                if ((r = read_entry(json_array_get(list, i), what, &ret->v[ret->n++], e)) < 0)
                        return r;
        return 0;
}

int oci_manifest_parse(const char *text, size_t size, const char *what, struct oci_manifest *ret,
                       struct error *e) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        const json_t *layers = json_object_get(o, "layers");
        int r;

        ret->n_layers = 0;
        if (!json_is_array(layers))
                return bad(e, what, "not a valid image manifest: expected a \"layers\" array");
        if (json_array_size(layers) > OCI_MAX_LAYERS)
                return bad(e, what, "the manifest has more than 256 layers");
        if ((r = read_blob(json_object_get(o, "config"), what, &ret->config, e)) < 0)
                return r;
        for (size_t i = 0; i < json_array_size(layers); i++)
                if ((r = read_blob(json_array_get(layers, i), what, &ret->layers[ret->n_layers++], e)) < 0)
                        return r;
        return 0;
}

/* Requires exactly n diff IDs, one for each layer of the manifest. */
int oci_diff_ids_parse(const char *text, size_t size, const char *what, size_t n, char ret[][OCI_DIGEST],
                       struct error *e) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        const json_t *ids = json_at(o, "rootfs", "diff_ids");

        if (json_array_size(ids) != n)
                return bad(e, what, "the configuration and the manifest differ in the number of layers");
        for (size_t i = 0; i < n; i++) {
                const char *id = json_string_value(json_array_get(ids, i));

                if (!id || !oci_digest_valid(id))
                        return bad(e, what, "a layer has no SHA-256 digest (\"diff_ids\")");
                memcpy(ret[i], id, OCI_DIGEST);
        }
        return 0;
}

const char *oci_arch(void) {
#if defined __x86_64__
        return "amd64";
#elif defined __aarch64__
        return "arm64";
#elif defined __arm__
        return "arm";
#elif defined __powerpc64__
        return "ppc64le";
#elif defined __s390x__
        return "s390x";
#elif defined __riscv
        return "riscv64";
#else
        return "unknown";
#endif
}

const struct oci_entry *oci_index_pick(const struct oci_index *index) {
        for (size_t i = 0; i < index->n; i++) {
                const struct oci_entry *entry = &index->v[i];

                if (oci_is_manifest(entry->blob.media_type) && !strcmp(entry->os, "linux") &&
                    !strcmp(entry->arch, oci_arch()))
                        return entry;
        }
        return index->n == 1 && !*index->v[0].arch && oci_is_manifest(index->v[0].blob.media_type)
                       ? &index->v[0]
                       : NULL;
}

static bool is_host(const char *part, size_t size) {
        return memchr(part, '.', size) || memchr(part, ':', size) ||
               (size == strlen("localhost") && !memcmp(part, "localhost", size));
}

/* Returns the part of a name after Docker Hub's host, or NULL for another registry. */
static const char *hub_path(const char *name) {
        const size_t first = strcspn(name, "/");

        if (!name[first] || !is_host(name, first))
                return name;
        if (!strncmp(name, "docker.io/", first + 1) || !strncmp(name, "index.docker.io/", first + 1))
                return name + first + 1;
        return NULL;
}

/* Follows ParseDockerRef of distribution/reference, which the runtimes use. */
bool oci_name_full(const char *name, char ret[OCI_NAME]) {
        const char *last = strrchr(name, '/'), *path = hub_path(name), *host = "", *tag;

        if (!*name || name[strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                                        "._-/:@[]+")])
                return false;
        if (path)
                host = strchr(path, '/') ? "docker.io/" : "docker.io/library/";
        last = last ? last + 1 : name;
        tag = strpbrk(last, ":@") ? "" : ":latest";
        return *last && snprintf(ret, OCI_NAME, "%s%s%s", host, path ? path : name, tag) < OCI_NAME;
}

bool oci_name_stored(const char *name, char ret[OCI_NAME]) {
        return oci_name_full(name, ret) && hub_path(name) != name && strpbrk(strrchr(name, '/'), ":@");
}

void oci_name_host(const char *name, char ret[256]) {
        snprintf(ret, 256, "%.*s", (int)strcspn(name, "/"), name);
}

/* ---- digests ---- */

struct oci_hash {
        EVP_MD_CTX *ctx;
};

int oci_hash_new(struct oci_hash **ret) {
        CLEANUP(oci_hash_freep) struct oci_hash *h = calloc(1, sizeof *h);

        if (!h || !(h->ctx = EVP_MD_CTX_new()) || !EVP_DigestInit_ex(h->ctx, EVP_sha256(), NULL))
                return -ENOMEM;
        *ret = TAKE_PTR(h);
        return 0;
}

void oci_hash_free(struct oci_hash *h) {
        if (!h)
                return;
        EVP_MD_CTX_free(h->ctx);
        free(h);
}

void oci_hash_feed(struct oci_hash *h, const void *data, size_t size) {
        EVP_DigestUpdate(h->ctx, data, size);
}

static void write_digest(const uint8_t sha256[SHA256_DIGEST_LENGTH], char ret[OCI_DIGEST]) {
        char digits[2 * SHA256_DIGEST_LENGTH + 1];

        hex_encode(sha256, SHA256_DIGEST_LENGTH, digits);
        snprintf(ret, OCI_DIGEST, DIGEST_KIND "%s", digits);
}

void oci_hash_end(struct oci_hash *h, char ret[OCI_DIGEST]) {
        uint8_t sha256[SHA256_DIGEST_LENGTH] = { 0 };

        EVP_DigestFinal_ex(h->ctx, sha256, NULL);
        write_digest(sha256, ret);
        EVP_DigestInit_ex(h->ctx, EVP_sha256(), NULL);
}

bool oci_digest_matches(const char *digest, const void *data, size_t size) {
        uint8_t sha256[SHA256_DIGEST_LENGTH];
        char found[OCI_DIGEST];

        SHA256(data, size, sha256);
        write_digest(sha256, found);
        return !strcmp(found, digest);
}

int oci_chain_id(const char *parent, const char *diff_id, char ret[OCI_DIGEST]) {
        CLEANUP(oci_hash_freep) struct oci_hash *h = NULL;

        if (!*parent) {
                snprintf(ret, OCI_DIGEST, "%s", diff_id);
                return 0;
        }
        if (oci_hash_new(&h) < 0)
                return -ENOMEM;
        oci_hash_feed(h, parent, strlen(parent));
        oci_hash_feed(h, " ", 1);
        oci_hash_feed(h, diff_id, strlen(diff_id));
        oci_hash_end(h, ret);
        return 0;
}
