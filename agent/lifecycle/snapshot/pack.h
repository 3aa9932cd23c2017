/* The snapshot file format and its writer. A snapshot holds the data of one master that is needed to restore
 * the cluster.
 *
 * Format 1 is a tar archive compressed with zstd, so tar, sha256sum and etcdctl can read it without triarch.
 * Every later release must read it. An encrypted snapshot wraps the same bytes in the format of pki/seal.h.
 *
 * - snapshot.json (first member): struct snapshot_metadata.
 * - files/PATH: regular files of the machine under their absolute paths, with mode and modification time.
 *   These are the configuration, keys and certificates of Kubernetes and triarch (files.h).
 * - etcd.db (after the files): the same as the output of `etcdctl snapshot save`, the database followed by
 * its SHA-256.
 * - index.sha256: the SHA-256 of the modes and names of all preceding members, one "%o %s\n" for each.
 *   zstd stores a name only once for its tar header and for SHA256SUMS, so one damaged byte can change both.
 *   The snapshots of older releases lack this member.
 * - SHA256SUMS (last member): the checksums of all preceding members, in order, in the format of sha256sum.
 *   An archive without this member is truncated.
 *
 * A later release may add fields to snapshot.json, more files, and members with other names between the
 * first and the last. Readers ignore them. A change that readers must not ignore needs a new "format". */
#ifndef AGENT_SNAPSHOT_PACK_H
#define AGENT_SNAPSHOT_PACK_H

#include "agent/lifecycle/snapshot/out.h"
#include <jansson.h>

#define SNAPSHOT_METADATA "snapshot.json"
#define SNAPSHOT_FILES    "files" /* followed by an absolute path */
#define SNAPSHOT_ETCD     "etcd.db"
#define SNAPSHOT_INDEX    "index.sha256"
#define SNAPSHOT_SUMS     "SHA256SUMS"

enum {
        SNAPSHOT_NAME_MAX = PATH_MAX + 8,
        SNAPSHOT_FILE_MAX = 1 << 20, /* limit for each member except etcd.db */
        SNAPSHOT_SUMS_MAX = 8 << 20,
        SNAPSHOT_INDEX_SIZE = 65, /* hexadecimal digits and a newline */
};

struct snapshot_metadata {
        int64_t time_s;
        char node[254], cluster[PKI_CLUSTER_ID_SIZE];  /* see cluster_id_of() */
        char triarch[64], kubernetes[64], etcd[32];    /* versions; "" if unknown */
        char etcd_cluster[17], etcd_member[17];        /* IDs in hexadecimal */
        int64_t revision, keys;                        /* in etcd, just before the snapshot */
        char cert_dir[PATH_MAX], encryption[PATH_MAX]; /* encryption configuration; "" if unused */
        bool external_etcd;
        bool has_doubt_field; /* false for the releases that did not ask whether the member was current */
        char doubt[256];      /* why the member's data may be outdated or damaged; "" if it was current */
};
json_t *snapshot_metadata_write(const struct snapshot_metadata *a);
/* Parses snapshot.json. Returns -EBADMSG if it is invalid, or -EPROTO if it has a newer format. */
int snapshot_metadata_read(const char *text, size_t size, struct snapshot_metadata *ret);

/* The texts of SHA256SUMS and index.sha256, which both the writer and the reader compute while streaming. */
struct snapshot_sums;
int snapshot_sums_new(struct snapshot_sums **ret);
void snapshot_sums_feed(struct snapshot_sums *s, const void *data, size_t size);
/* Ends a member. May return -E2BIG. */
int snapshot_sums_member(struct snapshot_sums *s, const char *name, unsigned mode);
int snapshot_sums_index(const struct snapshot_sums *s, char ret[SNAPSHOT_INDEX_SIZE]); /* without a NUL */
const char *snapshot_sums_text(const struct snapshot_sums *s);
void snapshot_sums_free(struct snapshot_sums *s);
DEFINE_CLEANUP(struct snapshot_sums *, snapshot_sums_free)

/* Checks that `name` is a relative path without empty, "." or ".." components, control characters or
 * backslashes. */
bool snapshot_name_valid(const char *name);

struct snapshot_pack;
[[nodiscard]] int snapshot_pack_new(struct snapshot_out *out, struct snapshot_pack **ret, struct error *e);
[[nodiscard]] int snapshot_pack_member(struct snapshot_pack *p, const char *name, uint64_t size,
                                       unsigned mode, time_t mtime, struct error *e);
/* Appends data to the current member. The calls must add up to the size given to snapshot_pack_member(). */
[[nodiscard]] int snapshot_pack_data(struct snapshot_pack *p, const void *data, size_t size, struct error *e);
/* Writes the checksums and closes the archive. The caller then calls snapshot_out_end(). */
[[nodiscard]] int snapshot_pack_end(struct snapshot_pack *p, struct error *e);
void snapshot_pack_free(struct snapshot_pack *p);
DEFINE_CLEANUP(struct snapshot_pack *, snapshot_pack_free)

#endif
