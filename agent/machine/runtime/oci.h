/* Parsers for image metadata: descriptors, indexes and manifests in the OCI (image-spec 1.1) and Docker
 * (schema 2) formats. The JSON comes from registries and archives, and is untrusted until its digest is
 * verified. Pure: no file or network access.
 *
 * Only SHA-256 digests are accepted. Calls return 0, or -EBADMSG with the reason in *e. */
#ifndef AGENT_RUNTIME_OCI_H
#define AGENT_RUNTIME_OCI_H

#include "agent/base/common/error.h"
#include <stdint.h>

#define OCI_INDEX     "application/vnd.oci.image.index.v1+json"
#define OCI_MANIFEST  "application/vnd.oci.image.manifest.v1+json"
#define DOCKER_INDEX  "application/vnd.docker.distribution.manifest.list.v2+json"
#define DOCKER_SCHEMA "application/vnd.docker.distribution.manifest.v2+json"

enum { OCI_DIGEST = 71 + 1, OCI_NAME = 512, OCI_MAX_ENTRIES = 256, OCI_MAX_LAYERS = 256 };
enum { OCI_MAX_DOCUMENT = 4 << 20 }; /* size limit for an index or manifest */

struct oci_blob {
        char media_type[128];
        char digest[OCI_DIGEST]; /* "sha256:" and 64 lowercase hex digits */
        uint64_t size;
};
struct oci_entry { /* an entry of an index */
        struct oci_blob blob;
        char name[OCI_NAME];                /* full image name from the annotations, or "" */
        char os[32], arch[32], variant[32]; /* "" if not specified */
};
struct oci_index {
        struct oci_entry v[OCI_MAX_ENTRIES];
        size_t n;
};
struct oci_manifest {
        struct oci_blob config, layers[OCI_MAX_LAYERS];
        size_t n_layers;
};

bool oci_is_index(const char *media_type);
bool oci_is_manifest(const char *media_type);
bool oci_digest_valid(const char *digest);
/* An incremental digest: feed the data, then compare the result. */
struct oci_hash;
int oci_hash_new(struct oci_hash **ret); /* -ENOMEM */
void oci_hash_free(struct oci_hash *h);
DEFINE_CLEANUP(struct oci_hash *, oci_hash_free)
void oci_hash_feed(struct oci_hash *h, const void *data, size_t size);
void oci_hash_end(struct oci_hash *h, char ret[OCI_DIGEST]);
bool oci_digest_matches(const char *digest, const void *data, size_t size);
/* Parse an index or a manifest. `what` names the document in messages. */
[[nodiscard]] int oci_index_parse(const char *text, size_t size, const char *what, struct oci_index *ret,
                                  struct error *e);
[[nodiscard]] int oci_manifest_parse(const char *text, size_t size, const char *what,
                                     struct oci_manifest *ret, struct error *e);
/* Reads the digests of the n uncompressed layers from an image configuration. */
[[nodiscard]] int oci_diff_ids_parse(const char *text, size_t size, const char *what, size_t n,
                                     char ret[][OCI_DIGEST], struct error *e);
/* Computes the chain ID of a layer on top of the chain `parent` ("": none). Returns 0 or -ENOMEM. */
int oci_chain_id(const char *parent, const char *diff_id, char ret[OCI_DIGEST]);
/* Returns the architecture that this program was built for, as images name it ("amd64", "arm64", ...). */
const char *oci_arch(void);
/* Returns the entry for linux and oci_arch(), or the only entry if it specifies no platform. Returns NULL
 * if there is no match. */
const struct oci_entry *oci_index_pick(const struct oci_index *index);
/* Expands a name to the form that runtimes store, such as "busybox" to "docker.io/library/busybox:latest".
 * Returns false if the name is invalid or too long. */
bool oci_name_full(const char *name, char ret[OCI_NAME]);
/* Does the same for a name in one of triarch's files, which must have a host and a tag or digest. Older
 * releases stored Docker Hub's names as they were written. */
bool oci_name_stored(const char *name, char ret[OCI_NAME]);
/* Extracts the registry's HOST[:PORT] from a full name. */
void oci_name_host(const char *name, char ret[256]);

#endif
