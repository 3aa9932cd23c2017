#include "agent/lifecycle/snapshot/check.h"
#include "agent/base/clients/etcd_snapshot.h"
#include "agent/base/common/jread.h"
#include "pki/fits.h"
#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdarg.h>

/* The key pairs in the certificates directory. */
static const struct pair {
        const char *what, *file[2]; /* the public file, then the private key */
        bool ca;                    /* a CA, whose key may be external */
        bool own_etcd;              /* not required with an external etcd */
} pairs[] = {
        { "cluster CA", { "ca.crt", "ca.key" }, true, false },
        { "front proxy CA", { "front-proxy-ca.crt", "front-proxy-ca.key" }, true, false },
        { "etcd CA", { "etcd/ca.crt", "etcd/ca.key" }, true, true },
        { "service account key pair", { "sa.pub", "sa.key" }, false, false },
};

/* The state of the streamed database, whose last bytes are its hash. */
struct database {
        EVP_MD_CTX *sha256;
        uint8_t head[32], tail[ETCD_SNAPSHOT_HASH], hash[EVP_MAX_MD_SIZE];
        uint64_t size;
};

struct text {
        char *data;
        size_t size;
        bool present;
};

struct snapshot_check {
        struct snapshot_metadata about;
        struct text first, pairs[ARRAY_SIZE(pairs)][2];
        struct text *current; /* buffer for the current member; NULL: it is not kept */
        struct database db;
        bool begun, in_db, has_db, has_encryption;
        size_t files;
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

static void text_done(struct text *t) {
        secret_free_bytes(t->data, t->size);
}

void snapshot_check_free(struct snapshot_check *c) {
        if (!c)
                return;
        text_done(&c->first);
        for (size_t i = 0; i < ARRAY_SIZE(pairs); i++)
                for (size_t k = 0; k < 2; k++)
                        text_done(&c->pairs[i][k]);
        EVP_MD_CTX_free(c->db.sha256);
        free(c);
}

/* ---- archive members ---- */

static struct text *find_text(struct snapshot_check *c, const char *path) {
        size_t n = strlen(c->about.cert_dir);

        while (n > 1 && c->about.cert_dir[n - 1] == '/')
                n--;
        if (!n || strncmp(path, c->about.cert_dir, n) != 0 || path[n] != '/')
                return NULL;
        for (size_t i = 0; i < ARRAY_SIZE(pairs); i++)
                for (size_t k = 0; k < 2; k++)
                        if (!strcmp(path + n + 1, pairs[i].file[k]))
                                return &c->pairs[i][k];
        return NULL;
}

int snapshot_check_begin(struct snapshot_check *c, const char *name) {
        size_t n = strlen(SNAPSHOT_FILES);

        c->current = c->begun ? NULL : &c->first;
        c->in_db = c->begun && !c->has_db && !strcmp(name, SNAPSHOT_ETCD);
        c->has_db |= c->in_db;
        if (!strncmp(name, SNAPSHOT_FILES "/", n + 1)) {
                c->files++;
                c->has_encryption |= !strcmp(name + n, c->about.encryption);
                c->current = find_text(c, name + n);
        }
        if (c->current)
                c->current->present = true;
        return 0;
}

static int add_text(struct text *t, const void *data, size_t size) {
        char *more;

        if (size > SNAPSHOT_FILE_MAX - t->size)
                return -EFBIG;
        if (!(more = malloc(t->size + size + 1))) /* realloc() would leave keys in freed memory */
                return -ENOMEM;
        if (t->size)
                memcpy(more, t->data, t->size);
        memcpy(more + t->size, data, size);
        size += t->size;
        text_done(t);
        t->data = more;
        t->size = size;
        return 0;
}

/* Hashes a block of the database. Holds back the last bytes received, because they may be the appended
 * hash. */
static void add_database(struct database *d, const uint8_t *data, size_t size) {
        size_t kept = d->size < sizeof d->tail ? (size_t)d->size : sizeof d->tail, out;

        if (d->size < sizeof d->head)
                memcpy(d->head + d->size, data,
                       size < sizeof d->head - d->size ? size : sizeof d->head - (size_t)d->size);
        d->size += size;
        out = kept + size > sizeof d->tail ? kept + size - sizeof d->tail : 0;
        if (out <= kept) {
                EVP_DigestUpdate(d->sha256, d->tail, out);
                memmove(d->tail, d->tail + out, kept - out);
                memcpy(d->tail + kept - out, data, size);
                return;
        }
        EVP_DigestUpdate(d->sha256, d->tail, kept);
        EVP_DigestUpdate(d->sha256, data, out - kept);
        memcpy(d->tail, data + out - kept, sizeof d->tail);
}

int snapshot_check_data(struct snapshot_check *c, const void *data, size_t size) {
        if (c->in_db)
                add_database(&c->db, data, size);
        if (c->current && size)
                return add_text(c->current, data, size);
        return 0;
}

int snapshot_check_end(struct snapshot_check *c) {
        if (c->in_db)
                EVP_DigestFinal_ex(c->db.sha256, c->db.hash, NULL);
        c->in_db = false;
        if (c->begun)
                return 0;
        c->begun = true;
        return snapshot_metadata_read(c->first.data ? c->first.data : "", c->first.size, &c->about);
}

/* ---- the verdict ---- */

static void PRINTF_LIKE(2, 3) remark(struct snapshot_remarks *r, const char *fmt, ...) {
        va_list ap;

        if (r->n == SNAPSHOT_REMARKS)
                return;
        va_start(ap, fmt);
        vsnprintf(r->v[r->n++], sizeof r->v[0], fmt, ap);
        va_end(ap);
}

static struct pki_bytes bytes_of(const struct text *t) {
        return (struct pki_bytes){ t->data ? t->data : "", t->size };
}

static void check_pair(const struct snapshot_check *c, size_t i, struct snapshot_verdict *ret) {
        const struct text *public = &c->pairs[i][0], *private = &c->pairs[i][1];
        const struct pair *p = &pairs[i];

        if (p->own_etcd && c->about.external_etcd)
                return;
        if (!private->present && p->ca && public->present)
                remark(&ret->notes,
                       "%s: %s is not in the snapshot. New certificates must be signed by the external CA "
                       "that has this key",
                       p->what, p->file[1]);
        else if (!public->present || !private->present)
                remark(&ret->missing, "%s: %s is missing", p->what, p->file[public->present]);
        else if (pki_fits(bytes_of(public), bytes_of(private)) < 0)
                remark(&ret->missing, "%s: %s does not match %s", p->what, p->file[1], p->file[0]);
}

/* Checks for bbolt's magic number, which is at offset 16 of the first page, in the writer's byte order. */
static bool is_bolt(const struct database *d) {
        static const uint8_t little[] = { 0xed, 0xda, 0x0c, 0xed }, big[] = { 0xed, 0x0c, 0xda, 0xed };

        return !memcmp(d->head + 16, little, sizeof little) || !memcmp(d->head + 16, big, sizeof big);
}

static void check_database(const struct snapshot_check *c, struct snapshot_verdict *ret) {
        const struct database *d = &c->db;

        if (!c->has_db)
                remark(&ret->missing, "the etcd database is missing");
        else if (d->size <= sizeof d->tail || CRYPTO_memcmp(d->hash, d->tail, sizeof d->tail) != 0)
                remark(&ret->missing,
                       "the etcd database is truncated or modified: its SHA-256 does not match");
        else if (!is_bolt(d))
                remark(&ret->missing, SNAPSHOT_ETCD " is not an etcd database");
        else
                ret->database_complete = true;
}

void snapshot_check_verdict(const struct snapshot_check *c, struct snapshot_verdict *ret) {
        *ret = (struct snapshot_verdict){ .about = c->about, .database = c->db.size, .files = c->files };
        hex_encode(c->db.tail, sizeof c->db.tail, ret->sha256);
        check_database(c, ret);
        for (size_t i = 0; i < ARRAY_SIZE(pairs); i++)
                check_pair(c, i, ret);
        if (*c->about.encryption && !c->has_encryption)
                remark(&ret->missing, "encryption configuration: %s is missing", c->about.encryption);
        ret->grade = ret->missing.n ? SNAPSHOT_UNUSABLE : SNAPSHOT_GOOD;
}

/* ---- checking a whole file ---- */

static int on_begin(void *userdata, const struct snapshot_member *m, struct error *e) {
        (void)e;
        return snapshot_check_begin(userdata, m->name);
}

static int on_data(void *userdata, const void *data, size_t size, struct error *e) {
        int r = snapshot_check_data(userdata, data, size);

        return r < 0 ? error_set(e, EXIT_FAILED,
                                 r == -ENOMEM ? "out of memory"
                                              : "a key or certificate in the snapshot is too large"),
               r     : 0;
}

static int on_end(void *userdata, struct error *e) {
        int r = snapshot_check_end(userdata);

        return r < 0 ? error_set(e, EXIT_FAILED, SNAPSHOT_METADATA " in the snapshot is invalid"), r : 0;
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
