#include "agent/lifecycle/snapshot/pack.h"
#include "agent/base/common/archive_lib.h"
#include "agent/base/common/jread.h"
#include <errno.h>
#include <openssl/evp.h>

struct snapshot_pack {
        struct archive_lib lib;
        struct archive *a;
        struct snapshot_out *out;
        struct snapshot_sums *sums;
        char name[SNAPSHOT_NAME_MAX]; /* of the current member; "" if there is none */
        unsigned mode;
        uint64_t left; /* bytes of it still to be written */
};

static la_ssize_t on_write(struct archive *archive, void *userdata, const void *data, size_t size) {
        struct snapshot_pack *p = userdata;

        (void)archive;
        return snapshot_out_write(p->out, data, size) == 0 ? (la_ssize_t)size : -1;
}

static int failed(const struct snapshot_pack *p, struct error *e) {
        const char *why = p->a ? p->lib.archive_error_string(p->a) : NULL;

        if (p->out->failed < 0)
                return snapshot_out_error(p->out, e);
        return error_file(e, -EIO, p->out->to->path, "failed to write: %s", why ? why : "out of memory");
}

int snapshot_pack_new(struct snapshot_out *out, struct snapshot_pack **ret, struct error *e) {
        CLEANUP(snapshot_pack_freep) struct snapshot_pack *p = calloc(1, sizeof *p);
        int r;

        if (!p)
                return error_memory(e);
        p->out = out;
        if ((r = archive_lib_load(&p->lib, e)) < 0)
                return r;
        if (snapshot_sums_new(&p->sums) < 0 || !(p->a = p->lib.archive_write_new()))
                return error_memory(e);
        if (p->lib.archive_write_set_format_pax_restricted(p->a) != ARCHIVE_OK ||
            p->lib.archive_write_add_filter_zstd(p->a) != ARCHIVE_OK ||
            p->lib.archive_write_set_bytes_in_last_block(p->a, 1) != ARCHIVE_OK ||
            p->lib.archive_write_open(p->a, p, NULL, on_write, NULL) != ARCHIVE_OK)
                return failed(p, e);
        *ret = TAKE_PTR(p);
        return 0;
}

static int end_member(struct snapshot_pack *p, struct error *e) {
        int r;

        if (!*p->name)
                return 0;
        if (p->left)
                return error_set(e, EXIT_FAILED, "failed to write the snapshot: %s is truncated", p->name);
        r = snapshot_sums_member(p->sums, p->name, p->mode);
        *p->name = '\0';
        return r < 0 ? error_errno(e, r, p->out->to->path, "failed to write") : 0;
}

static int put_header(struct snapshot_pack *p, const char *name, uint64_t size, unsigned mode, time_t mtime,
                      struct error *e) {
        int r = archive_lib_begin_file(&p->lib, p->a, name, size, mode, mtime);

        if (r == -ENOMEM)
                return error_memory(e);
        return r < 0 ? failed(p, e) : 0;
}

int snapshot_pack_member(struct snapshot_pack *p, const char *name, uint64_t size, unsigned mode,
                         time_t mtime, struct error *e) {
        int r = end_member(p, e);

        if (r < 0)
                return r;
        if ((r = put_header(p, name, size, mode, mtime, e)) < 0)
                return r;
        snprintf(p->name, sizeof p->name, "%s", name);
        p->mode = mode;
        p->left = size;
        return 0;
}

int snapshot_pack_data(struct snapshot_pack *p, const void *data, size_t size, struct error *e) {
        if (size > p->left)
                return error_set(e, EXIT_FAILED,
                                 "failed to write the snapshot: %s is larger than its declared size",
                                 p->name);
        snapshot_sums_feed(p->sums, data, size);
        p->left -= size;
        return size == 0 || p->lib.archive_write_data(p->a, data, size) == (la_ssize_t)size ? 0
                                                                                            : failed(p, e);
}

static int put_index(struct snapshot_pack *p, struct error *e) {
        char index[SNAPSHOT_INDEX_SIZE];
        int r;

        if (snapshot_sums_index(p->sums, index) < 0)
                return error_memory(e);
        if ((r = snapshot_pack_member(p, SNAPSHOT_INDEX, sizeof index, 0600, time(NULL), e)) < 0 ||
            (r = snapshot_pack_data(p, index, sizeof index, e)) < 0)
                return r;
        return end_member(p, e);
}

int snapshot_pack_end(struct snapshot_pack *p, struct error *e) {
        const char *text;
        size_t size;
        int r = end_member(p, e);

        if (r < 0)
                return r;
        if ((r = put_index(p, e)) < 0)
                return r;
        text = snapshot_sums_text(p->sums);
        size = strlen(text);
        if ((r = put_header(p, SNAPSHOT_SUMS, size, 0600, time(NULL), e)) < 0)
                return r;
        if (p->lib.archive_write_data(p->a, text, size) != (la_ssize_t)size ||
            p->lib.archive_write_close(p->a) != ARCHIVE_OK)
                return failed(p, e);
        return 0;
}

void snapshot_pack_free(struct snapshot_pack *p) {
        if (!p)
                return;
        if (p->a)
                p->lib.archive_write_free(p->a);
        archive_lib_unload(&p->lib);
        snapshot_sums_free(p->sums);
        free(p);
}

/* ---- the metadata ---- */

static const char when_format[] = "%Y-%m-%dT%H:%M:%SZ";

json_t *snapshot_metadata_write(const struct snapshot_metadata *a) {
        char when[32];
        struct tm tm;

        strftime(when, sizeof when, when_format, gmtime_r(&(time_t){ a->time_s }, &tm));
        return json_pack("{s:i, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:I, s:I, s:s, s:s, s:b, s:s*}",
                         "format", 1, "time", when, "node", a->node, "cluster", a->cluster, "triarch",
                         a->triarch, "kubernetes", a->kubernetes, "etcd", a->etcd, "etcdCluster",
                         a->etcd_cluster, "etcdMember", a->etcd_member, "revision", (json_int_t)a->revision,
                         "keys", (json_int_t)a->keys, "certificatesDir", a->cert_dir, "encryptionConfig",
                         a->encryption, "externalEtcd", a->external_etcd, "doubt",
                         a->has_doubt_field ? a->doubt : NULL);
}

static int read_time(const char *text, int64_t *ret) {
        struct tm tm = { 0 };
        const char *end = strptime(text, when_format, &tm);

        if (!end || *end)
                return -EBADMSG;
        *ret = timegm(&tm);
        return 0;
}

#define NUMBER(key, member) JFIELD_INT((key), &ret->member, 0, INT64_MAX)

int snapshot_metadata_read(const char *text, size_t size, struct snapshot_metadata *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        char when[32];
        const struct jread_field fields[] = {
                JFIELD_STRING("time", when),
                JFIELD_STRING("node", ret->node),
                JFIELD_STRING("cluster", ret->cluster),
                JFIELD_STRING("triarch", ret->triarch),
                JFIELD_STRING("kubernetes", ret->kubernetes),
                JFIELD_STRING("etcd", ret->etcd),
                JFIELD_STRING("etcdCluster", ret->etcd_cluster),
                JFIELD_STRING("etcdMember", ret->etcd_member),
                NUMBER("revision", revision),
                NUMBER("keys", keys),
                JFIELD_STRING("certificatesDir", ret->cert_dir),
                JFIELD_STRING("encryptionConfig", ret->encryption),
                JFIELD_BOOL("externalEtcd", &ret->external_etcd),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        if (r < 0)
                return r;
        ret->has_doubt_field = json_is_string(json_object_get(o, "doubt"));
        snprintf(ret->doubt, sizeof ret->doubt, "%s", json_text(o, "doubt"));
        return read_time(when, &ret->time_s);
}

/* ---- the checksums ---- */

struct snapshot_sums {
        EVP_MD_CTX *sha256, *index;
        FILE *stream;
        char *text;
        size_t size;
};

int snapshot_sums_new(struct snapshot_sums **ret) {
        CLEANUP(snapshot_sums_freep) struct snapshot_sums *s = calloc(1, sizeof *s);

        if (!s)
                return -ENOMEM;
        if (!(s->sha256 = EVP_MD_CTX_new()) || !(s->index = EVP_MD_CTX_new()))
                return -ENOMEM;
        if (EVP_DigestInit_ex(s->index, EVP_sha256(), NULL) != 1)
                return -ENOMEM;
        if (!(s->stream = open_memstream(&s->text, &s->size)))
                return -ENOMEM;
        if (EVP_DigestInit_ex(s->sha256, EVP_sha256(), NULL) != 1 || fflush(s->stream) != 0)
                return -ENOMEM;
        *ret = TAKE_PTR(s);
        return 0;
}

void snapshot_sums_feed(struct snapshot_sums *s, const void *data, size_t size) {
        EVP_DigestUpdate(s->sha256, data, size);
}

int snapshot_sums_member(struct snapshot_sums *s, const char *name, unsigned mode) {
        char digits[2 * EVP_MAX_MD_SIZE + 1], line[SNAPSHOT_NAME_MAX + 16];
        uint8_t sum[EVP_MAX_MD_SIZE];
        unsigned n;

        snprintf(line, sizeof line, "%o %s\n", mode & 0777, name);
        if (EVP_DigestUpdate(s->index, line, strlen(line)) != 1 ||
            EVP_DigestFinal_ex(s->sha256, sum, &n) != 1 ||
            EVP_DigestInit_ex(s->sha256, EVP_sha256(), NULL) != 1)
                return -ENOMEM;
        hex_encode(sum, n, digits);
        fprintf(s->stream, "%s  %s\n", digits, name);
        if (fflush(s->stream) != 0)
                return -ENOMEM;
        return s->size > SNAPSHOT_SUMS_MAX ? -E2BIG : 0;
}

int snapshot_sums_index(const struct snapshot_sums *s, char ret[SNAPSHOT_INDEX_SIZE]) {
        EVP_MD_CTX *copy = EVP_MD_CTX_new();
        uint8_t sum[EVP_MAX_MD_SIZE];
        unsigned n;
        bool done = copy && EVP_MD_CTX_copy_ex(copy, s->index) == 1 && EVP_DigestFinal_ex(copy, sum, &n) == 1;

        EVP_MD_CTX_free(copy);
        if (!done)
                return -ENOMEM;
        hex_encode(sum, n, ret);
        ret[SNAPSHOT_INDEX_SIZE - 1] = '\n';
        return 0;
}

const char *snapshot_sums_text(const struct snapshot_sums *s) {
        return s->text;
}

void snapshot_sums_free(struct snapshot_sums *s) {
        if (!s)
                return;
        EVP_MD_CTX_free(s->sha256);
        EVP_MD_CTX_free(s->index);
        if (s->stream)
                fclose(s->stream);
        free(s->text);
        free(s);
}

bool snapshot_name_valid(const char *name) {
        if (strlen(name) >= SNAPSHOT_NAME_MAX)
                return false;
        for (const char *s = name;; s++) {
                size_t n = strcspn(s, "/");

                if (n == 0 || (n == 1 && *s == '.') || (n == 2 && !strncmp(s, "..", 2)))
                        return false;
                for (; n > 0; n--, s++)
                        if ((unsigned char)*s < ' ' || *s == 127 || *s == '\\')
                                return false;
                if (!*s)
                        return true;
        }
}
