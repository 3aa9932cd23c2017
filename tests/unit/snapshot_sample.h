/* A small snapshot, and archives that are none. */
#ifndef TESTS_SNAPSHOT_SAMPLE_H
#define TESTS_SNAPSHOT_SAMPLE_H

#include "agent/lifecycle/snapshot/check.h"
#include "pki/key.h"
#include "tests/unit/tmpdir.h"
#include <errno.h>
#include <openssl/sha.h>

static inline struct snapshot_metadata sample_about(void) {
        return (struct snapshot_metadata){ .time_s = 1798000000,
                                           .node = "host1",
                                           .cluster = "00112233445566778899aabbccddeeff",
                                           .triarch = "1",
                                           .kubernetes = "v1.36.2",
                                           .etcd = "3.6.8",
                                           .etcd_cluster = "0000000000000001",
                                           .etcd_member = "0000000000000002",
                                           .revision = 7,
                                           .keys = 3,
                                           .cert_dir = "/etc/kubernetes/pki" };
}

static inline void sample_member(struct snapshot_pack *p, const char *name, const void *data, size_t size) {
        struct error e;

        assert_int_equal(snapshot_pack_member(p, name, size, 0640, 1798000000, &e), 0);
        assert_int_equal(snapshot_pack_data(p, data, size, &e), 0);
}

static inline void sample_text(struct snapshot_pack *p, const char *name, const char *text) {
        sample_member(p, name, text, strlen(text));
}

static inline void sample_about_member(struct snapshot_pack *p, const struct snapshot_metadata *a) {
        json_t *o = snapshot_metadata_write(a);
        char *text = json_dumps(o, 0);

        sample_text(p, SNAPSHOT_METADATA, text);
        free(text);
        json_decref(o);
}

/* What etcd sends, of one page. */
static inline void sample_database(struct snapshot_pack *p, bool right_hash) {
        uint8_t db[4096 + SHA256_DIGEST_LENGTH] = { 0 };

        memcpy(db + 16, (const uint8_t[]){ 0xed, 0xda, 0x0c, 0xed }, 4);
        SHA256(db, 4096, db + 4096);
        db[4100] ^= !right_hash;
        sample_member(p, SNAPSHOT_ETCD, db, sizeof db);
}

/* A key and its public half. */
static inline void sample_pair(struct snapshot_pack *p, const char *dir, const char *public,
                               const char *private, bool fits) {
        EVP_PKEY *key = NULL, *other = NULL, **keys[] = { &key, &other };
        char *text = NULL, *public_text = NULL, name[256];

        assert_int_equal(pki_keys_generate(PKI_ECDSA_P256, keys, 2), 0);
        assert_int_equal(pki_key_to_pem(key, &text), 0);
        assert_int_equal(pki_key_public_to_pem(fits ? key : other, &public_text), 0);
        snprintf(name, sizeof name, SNAPSHOT_FILES "%s/%s", dir, public);
        sample_text(p, name, public_text);
        snprintf(name, sizeof name, SNAPSHOT_FILES "%s/%s", dir, private);
        if (*private)
                sample_text(p, name, text);
        free(text);
        free(public_text);
        EVP_PKEY_free(key);
        EVP_PKEY_free(other);
}

/* Writes an archive as `fill` has it; sums and all. */
static inline void sample_write(const char *path, const uint8_t *seal_to,
                                void (*fill)(struct snapshot_pack *p)) {
        const struct snapshot_to to = { .path = path, .seal_to = seal_to, .replace = true };
        struct snapshot_out out = { 0 };
        struct snapshot_pack *p = NULL;
        struct error e;

        assert_int_equal(snapshot_out_open(&out, &to, &e), 0);
        assert_int_equal(snapshot_pack_new(&out, &p, &e), 0);
        fill(p);
        assert_int_equal(snapshot_pack_end(p, &e), 0);
        snapshot_pack_free(p);
        assert_int_equal(snapshot_out_end(&out, &e), 0);
        snapshot_out_done(&out);
}

static inline void sample_fill(struct snapshot_pack *p) {
        const struct snapshot_metadata a = sample_about();

        sample_about_member(p, &a);
        sample_pair(p, a.cert_dir, "ca.crt", "ca.key", true);
        sample_pair(p, a.cert_dir, "front-proxy-ca.crt", "front-proxy-ca.key", true);
        sample_pair(p, a.cert_dir, "etcd/ca.crt", "etcd/ca.key", true);
        sample_pair(p, a.cert_dir, "sa.pub", "sa.key", true);
        sample_text(p, SNAPSHOT_FILES "/etc/empty", "");
        sample_database(p, true);
}

#endif
