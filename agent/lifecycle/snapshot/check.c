#include "agent/lifecycle/snapshot/check.h"
#include "agent/base/clients/etcd_snapshot.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/lifecycle/snapshot/pages.h"
#include "agent/state/render/encryption.h"
#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>

enum { FILES_MAX_BYTES = 256 << 20 };

/* The state of the streamed database, whose last bytes are its hash. */
struct database {
        EVP_MD_CTX *sha256; /* NULL: the caller verifies the hash */
        uint8_t tail[ETCD_SNAPSHOT_HASH], hash[EVP_MAX_MD_SIZE];
        uint64_t size;
        struct decrypt_keys *keys;
        struct snapshot_pages *pages;
        struct decrypt_report report;
        bool intact;
};

struct text {
        struct text *next;
        char *data; /* NULL if it is empty */
        size_t size;
        char path[];
};

struct snapshot_check {
        struct snapshot_metadata about;
        struct text *texts;   /* the files, last first, and then the metadata with an empty path */
        struct text *current; /* NULL: the current member is not kept */
        struct database db;
        bool begun, in_db, has_db;
        size_t files, bytes;
};

int snapshot_check_new(struct snapshot_check **ret) {
        CLEANUP(snapshot_check_freep) struct snapshot_check *c = calloc(1, sizeof *c);

        if (!c)
                return -ENOMEM;
        if (!(c->db.sha256 = EVP_MD_CTX_new()))
                return -ENOMEM;
        if (EVP_DigestInit_ex(c->db.sha256, EVP_sha256(), NULL) != 1)
                return -ENOMEM;
        *ret = TAKE_PTR(c);
        return 0;
}

void snapshot_check_free(struct snapshot_check *c) {
        if (!c)
                return;
        for (struct text *t; (t = c->texts); free(t)) {
                c->texts = t->next;
                secret_free_bytes(t->data, t->size);
        }
        snapshot_pages_free(c->db.pages);
        decrypt_keys_free(c->db.keys);
        EVP_MD_CTX_free(c->db.sha256);
        free(c);
}

void snapshot_check_trust_hash(struct snapshot_check *c) {
        EVP_MD_CTX_free(TAKE_PTR(c->db.sha256));
}

/* ---- the keys that a recovery would use ---- */

static const char *find_file(const struct snapshot_check *c, const char *path) {
        for (const struct text *t = c->texts; t; t = t->next)
                if (*path && !strcmp(t->path, path))
                        return t->data ? t->data : "";
        return NULL;
}

static int add_ring_key(struct decrypt_keys *keys, const struct text *t) {
        const char *name = strstr(t->path, "/" KEY_RING_DIR "/encryption-");
        const char *id = name ? strrchr(name, '-') + 1 : "";
        struct key_state state = { .v = { [1] = { KEY_IDENTITY } }, .n = 2 };
        CLEANUP(keyring_done) struct keyring ring = { 0 };
        CLEANUP(secret_freep) char *text = NULL;

        if (!key_id_parse(id, strcspn(id, "."), &state.v[0]) || !keyring_add_text(&ring, state.v[0], t->data))
                return 0;
        text = keyring_render(&ring, &state);
        return text ? decrypt_keys_add(keys, text) : -ENOMEM;
}

/* Without a configuration of the operator's, a recovery accepts each key of the ring that the data needs. */
static int load_keys(struct snapshot_check *c) {
        const char *manifest = find_file(c, KUBE_MANIFESTS_DIR "/kube-apiserver.yaml"), *prefix = NULL;
        CLEANUP(static_pod_done) struct static_pod api = { 0 };
        struct key_state unused;
        const bool uses_ring = !*c->about.encryption || key_state_from_path(c->about.encryption, &unused);
        int r;

        if (manifest && static_pod_parse(manifest, strlen(manifest), "", &api, NULL) == 0)
                prefix = static_pod_flag(&api, "etcd-prefix");
        r = decrypt_keys_new(uses_ring ? NULL : find_file(c, c->about.encryption), prefix, &c->db.keys);
        for (const struct text *t = c->texts; t && uses_ring && r == 0; t = t->next)
                r = add_ring_key(c->db.keys, t);
        return r;
}

/* ---- archive members ---- */

static int begin_text(struct snapshot_check *c, const char *path) {
        struct text *t = calloc(1, sizeof *t + strlen(path) + 1);

        if (!t)
                return -ENOMEM;
        memcpy(t->path, path, strlen(path) + 1);
        t->next = c->texts;
        c->current = c->texts = t;
        return 0;
}

int snapshot_check_begin(struct snapshot_check *c, const char *name) {
        int r;

        c->current = NULL;
        if (!c->begun)
                return begin_text(c, "");
        if (span_begins(span_of(name), SNAPSHOT_FILES "/")) {
                c->files++;
                return begin_text(c, name + strlen(SNAPSHOT_FILES));
        }
        if (c->has_db || strcmp(name, SNAPSHOT_ETCD) != 0)
                return 0;
        if ((r = load_keys(c)) < 0 || (r = snapshot_pages_new(c->db.keys, &c->db.pages)) < 0)
                return r;
        c->in_db = c->has_db = true;
        return 0;
}

static int add_text(struct snapshot_check *c, const void *data, size_t size) {
        struct text *t = c->current;
        char *more;

        c->bytes += size;
        if (size > SNAPSHOT_FILE_MAX - t->size || c->bytes > FILES_MAX_BYTES)
                return -EFBIG;
        if (!(more = calloc(1, t->size + size + 1))) /* realloc() would leave keys in freed memory */
                return -ENOMEM;
        if (t->size)
                memcpy(more, t->data, t->size);
        memcpy(more + t->size, data, size);
        secret_free_bytes(t->data, t->size);
        t->data = more;
        t->size += size;
        return 0;
}

static void hash(const struct database *d, const void *data, size_t size) {
        if (d->sha256)
                EVP_DigestUpdate(d->sha256, data, size);
}

/* Hashes a block of the database. Holds back the last bytes received, because they may be the appended
 * hash. */
static void add_database(struct database *d, const uint8_t *data, size_t size) {
        size_t kept = d->size < sizeof d->tail ? (size_t)d->size : sizeof d->tail, out;

        d->size += size;
        out = kept + size > sizeof d->tail ? kept + size - sizeof d->tail : 0;
        if (out <= kept) {
                hash(d, d->tail, out);
                memmove(d->tail, d->tail + out, kept - out);
                memcpy(d->tail + kept - out, data, size);
                return;
        }
        hash(d, d->tail, kept);
        hash(d, data, out - kept);
        memcpy(d->tail, data + out - kept, sizeof d->tail);
}

int snapshot_check_data(struct snapshot_check *c, const void *data, size_t size) {
        if (!c->in_db)
                return c->current && size ? add_text(c, data, size) : 0;
        add_database(&c->db, data, size);
        return snapshot_pages_feed(c->db.pages, data, size);
}

static int end_database(struct database *d) {
        const int r = snapshot_pages_end(d->pages, &d->report);

        if (d->sha256)
                EVP_DigestFinal_ex(d->sha256, d->hash, NULL);
        else
                memcpy(d->hash, d->tail, sizeof d->tail);
        snapshot_pages_free(TAKE_PTR(d->pages));
        d->intact = r == 0;
        return r == -ENOMEM ? r : 0;
}

int snapshot_check_end(struct snapshot_check *c) {
        if (c->in_db) {
                c->in_db = false;
                return end_database(&c->db);
        }
        if (c->begun)
                return 0;
        c->begun = true;
        return snapshot_metadata_read(c->texts->data ? c->texts->data : "", c->texts->size, &c->about);
}

/* ---- the verdict ---- */

static void check_database(const struct snapshot_check *c, struct snapshot_verdict *ret) {
        const struct database *d = &c->db;

        if (!c->has_db)
                snapshot_remark(&ret->missing, "the etcd database is missing");
        else if (d->size <= sizeof d->tail || CRYPTO_memcmp(d->hash, d->tail, sizeof d->tail) != 0)
                snapshot_remark(&ret->missing,
                                "the etcd database is truncated or modified: its SHA-256 does not match");
        else if (!d->intact)
                snapshot_remark(&ret->missing, SNAPSHOT_ETCD " is damaged, or is not an etcd database");
        else
                ret->database_complete = true;
}

static char *copy_file(const void *check, const char *path) {
        const char *text = find_file(check, path);

        return text ? strdup(text) : NULL;
}

void snapshot_check_verdict(const struct snapshot_check *c, struct snapshot_verdict *ret) {
        char text[DECRYPT_TEXT];

        *ret = (struct snapshot_verdict){
                .about = c->about, .database = c->db.size, .files = c->files, .keys = c->db.report
        };
        hex_encode(c->db.tail, sizeof c->db.tail, ret->sha256);
        check_database(c, ret);
        snapshot_start_check(&(struct snapshot_start){ &c->about, copy_file, c }, &ret->missing, &ret->notes,
                             &ret->master);
        for (const struct decrypt_finding *f = ret->keys.v; f < ret->keys.v + ret->keys.n; f++)
                snapshot_remark(decrypt_failed(f->result) ? &ret->missing : &ret->notes, "%s",
                                decrypt_finding_text(f, "the snapshot", text));
        if (*c->about.doubt)
                snapshot_remark(&ret->doubts, "%s", c->about.doubt);
        ret->grade = ret->missing.n ? SNAPSHOT_UNUSABLE : ret->doubts.n ? SNAPSHOT_DOUBTFUL : SNAPSHOT_GOOD;
}

const char *snapshot_verdict_reason(const struct snapshot_verdict *v) {
        return v->missing.n ? v->missing.v[0] : v->doubts.n ? v->doubts.v[0] : "";
}

/* ---- checking a whole file ---- */

static int on_begin(void *userdata, const struct snapshot_member *m, struct error *e) {
        return snapshot_check_begin(userdata, m->name) < 0 ? error_memory(e) : 0;
}

static int on_data(void *userdata, const void *data, size_t size, struct error *e) {
        const int r = snapshot_check_data(userdata, data, size);

        if (r == -ENOMEM)
                return error_memory(e);
        return r < 0 ? error_file(e, r, NULL, "the files in the snapshot are too large") : 0;
}

static int on_end(void *userdata, struct error *e) {
        const int r = snapshot_check_end(userdata);

        if (r == -ENOMEM)
                return error_memory(e);
        return r < 0 ? error_file(e, r, NULL, SNAPSHOT_METADATA " in the snapshot is invalid") : 0;
}

static int check(const char *name, const void *data, size_t size, const uint8_t *key,
                 struct snapshot_verdict *ret, struct error *e) {
        CLEANUP(snapshot_check_freep) struct snapshot_check *c = NULL;
        const struct snapshot_visit visit = { .begin = on_begin, .data = on_data, .end = on_end };
        struct snapshot_visit to = visit;
        int r;

        if (snapshot_check_new(&c) < 0)
                return error_memory(e);
        to.userdata = c;
        if ((r = snapshot_read_memory(data, size, name, key, &to, e)) < 0)
                return r;
        snapshot_check_verdict(c, ret);
        return 0;
}

int snapshot_check_file(const char *path, const uint8_t *key, struct snapshot_verdict *ret, struct error *e) {
        return check(path, NULL, 0, key, ret, e);
}

int snapshot_check_memory(const void *data, size_t size, const char *name, struct snapshot_verdict *ret,
                          struct error *e) {
        return check(name, data, size, NULL, ret, e);
}
