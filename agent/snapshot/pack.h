/* A snapshot as a file: what a cluster is made of again, from one master.
 *
 * Format 1 is a tar, compressed by zstd. tar, sha256sum and etcdctl read it without triarch. Every later
 * release reads it. Sealed, the same bytes are within what pki/seal.h describes.
 *
 *   snapshot.json   first: struct snapshot_about
 *   files/PATH      regular files of the machine, by their absolute paths, with mode and time: Kubernetes'
 * and triarch's configuration, keys and certificates (files.h) etcd.db         what `etcdctl
 * snapshot save` writes: the database, and its SHA-256 SHA256SUMS      last: of all before it, in their
 * order, as sha256sum has it. Without it the file is cut short
 *
 * A later release may add fields to snapshot.json, files, and members of other names between the first and
 * the last; they are passed over. What must not be passed over gets another "format". */
#ifndef AGENT_SNAPSHOT_PACK_H
#define AGENT_SNAPSHOT_PACK_H

#include "agent/snapshot/output.h"
#include <jansson.h>

#define SNAPSHOT_ABOUT "snapshot.json"
#define SNAPSHOT_FILES "files" /* before an absolute path */
#define SNAPSHOT_ETCD  "etcd.db"
#define SNAPSHOT_SUMS  "SHA256SUMS"

enum {
        SNAPSHOT_NAME_MAX = PATH_MAX + 8,
        SNAPSHOT_FILE_MAX = 1 << 20, /* of each member but etcd.db */
        SNAPSHOT_SUMS_MAX = 8 << 20,
};

struct snapshot_about {
        int64_t time_s;
        char node[254], cluster[PKI_CLUSTER_ID_SIZE];  /* as pki_cluster_id() */
        char triarch[64], kubernetes[64], etcd[32];    /* versions; "" where it is not known */
        char etcd_cluster[17], etcd_member[17];        /* ids, hexadecimal digits */
        int64_t revision, keys;                        /* of etcd when the snapshot began: at least that */
        char cert_dir[PATH_MAX], encryption[PATH_MAX]; /* the encryption configuration; "": none is used */
        bool external_etcd;
};
json_t *snapshot_about_write(const struct snapshot_about *a);
/* -EBADMSG; -EPROTO: of a later format. */
int snapshot_about_read(const char *text, size_t size, struct snapshot_about *ret);

/* The text of SHA256SUMS, made on the way by who writes and by who reads. */
struct snapshot_sums;
int snapshot_sums_new(struct snapshot_sums **ret);
void snapshot_sums_feed(struct snapshot_sums *s, const void *data, size_t size);
int snapshot_sums_member(struct snapshot_sums *s, const char *name); /* which ends here; -E2BIG */
const char *snapshot_sums_text(const struct snapshot_sums *s);
void snapshot_sums_free(struct snapshot_sums *s);
DEFINE_CLEANUP(struct snapshot_sums *, snapshot_sums_free)

/* A relative path of names, none of them "." or "..", without control characters and backslashes. */
bool snapshot_name_valid(const char *name);

struct snapshot_pack;
int snapshot_pack_new(struct snapshot_out *out, struct snapshot_pack **ret, struct error *e);
int snapshot_pack_member(struct snapshot_pack *p, const char *name, uint64_t size, unsigned mode,
                         time_t mtime, struct error *e);
/* Of the member begun last, `size` bytes in all. */
int snapshot_pack_data(struct snapshot_pack *p, const void *data, size_t size, struct error *e);
/* Writes the sums; the rest is snapshot_out_end()'s. */
int snapshot_pack_end(struct snapshot_pack *p, struct error *e);
void snapshot_pack_free(struct snapshot_pack *p);
DEFINE_CLEANUP(struct snapshot_pack *, snapshot_pack_free)

#endif
