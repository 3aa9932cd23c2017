#include "agent/base/clients/etcd_snapshot.h"
#include "agent/base/clients/etcd_call.h"
#include "agent/base/clients/etcd_reply.h"
#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>

enum { REMAINING = 2, BLOB = 3 }; /* fields of SnapshotResponse */

int etcd_store_now(const struct etcd_client *c, struct etcd_store *ret, struct error *e) {
        enum { COUNT = 4 };
        CLEANUP(etcd_response_done) struct etcd_response reply = { 0 };
        uint64_t keys = 0;
        const struct pb_field fields[] = { { COUNT, .number = &keys }, { 0 } };
        struct etcd_header header;
        int r = etcd_call(c, etcd_pb_count(), &reply, e);

        if (r < 0)
                return r;
        if (etcd_reply_read("kv/range", reply.data, reply.size, fields, &header, e) < 0 || !header.revision)
                return etcd_reply_malformed("kv/range", e);
        *ret = (struct etcd_store){ header.cluster, header.member, header.revision, keys };
        return 0;
}

struct etcd_transfer {
        struct etcd_snapshot_to to;
        EVP_MD_CTX *sha256;
        uint64_t size, received; /* database bytes expected (0: not known yet) and received */
        uint8_t hash[ETCD_SNAPSHOT_HASH];
        size_t n_hash;
};

int etcd_transfer_new(const struct etcd_snapshot_to *to, struct etcd_transfer **ret) {
        CLEANUP(etcd_transfer_freep) struct etcd_transfer *t = calloc(1, sizeof *t);

        if (!t || !(t->sha256 = EVP_MD_CTX_new()) || EVP_DigestInit_ex(t->sha256, EVP_sha256(), NULL) != 1)
                return -ENOMEM;
        t->to = *to;
        *ret = TAKE_PTR(t);
        return 0;
}

void etcd_transfer_free(struct etcd_transfer *t) {
        if (t)
                EVP_MD_CTX_free(t->sha256);
        free(t);
}

/* Passes data on to the callback. The bytes after the database are its hash. */
static int take_bytes(struct etcd_transfer *t, const uint8_t *data, size_t size) {
        uint64_t left = t->size - t->received;
        size_t n = size < left ? size : (size_t)left;

        if (!size)
                return 0;
        if (size - n > sizeof t->hash - t->n_hash)
                return -EBADMSG;
        EVP_DigestUpdate(t->sha256, data, n);
        t->received += n;
        memcpy(t->hash + t->n_hash, data + n, size - n);
        t->n_hash += size - n;
        return t->to.data(t->to.userdata, data, size);
}

int etcd_transfer_take(void *transfer, const uint8_t *data, size_t size) {
        struct etcd_transfer *t = transfer;
        struct pb_value blob = { 0 }, remaining = { 0 };
        int r;

        if (pb_find(pb_in(data, size), BLOB, &blob) < 0 ||
            pb_find(pb_in(data, size), REMAINING, &remaining) < 0 || (blob.field && !blob.is_data) ||
            remaining.is_data || remaining.number > INT64_MAX / 2)
                return -EBADMSG;
        if (!t->size) {
                t->size = remaining.number + blob.size;
                if (!t->size)
                        return -EBADMSG;
                if ((r = t->to.size(t->to.userdata, t->size + ETCD_SNAPSHOT_HASH)) < 0)
                        return r;
        }
        return take_bytes(t, blob.data, blob.size);
}

bool etcd_transfer_whole(struct etcd_transfer *t) {
        uint8_t sum[EVP_MAX_MD_SIZE];

        return t->size && t->received == t->size && t->n_hash == sizeof t->hash &&
               EVP_DigestFinal_ex(t->sha256, sum, NULL) == 1 &&
               CRYPTO_memcmp(sum, t->hash, sizeof t->hash) == 0;
}

int etcd_snapshot(const struct etcd_client *c, const struct etcd_snapshot_to *to, struct error *e) {
        CLEANUP(etcd_transfer_freep) struct etcd_transfer *t = NULL;
        int r = etcd_transfer_new(to, &t);

        if (r < 0)
                return error_memory(e);
        r = etcd_call_stream(c, etcd_pb_snapshot(), etcd_transfer_take, t, e);
        if (r != -EBADMSG && (r < 0 || etcd_transfer_whole(t)))
                return r;
        error_set(e, EXIT_FAILED,
                  "the snapshot from etcd at %s is truncated or corrupt: its SHA-256 hash does not match. "
                  "Run the command again",
                  c->endpoint);
        return -EBADMSG;
}
