/* Snapshots read back: whole ones; cut short and altered everywhere; foreign, hostile and later ones; what is
 * missing in them. */
#include "agent/base/common/archive_lib.h"
#include "agent/base/util/file.h"
#include "tests/unit/snapshot_sample.h"
#include <dlfcn.h>

struct bytes {
        char *data;
        size_t size;
};

static struct bytes read_file(const char *path) {
        struct bytes b;

        assert_int_equal(file_read(path, 1 << 24, &b.data, &b.size), 0);
        return b;
}

static int check(const struct bytes *b, struct snapshot_verdict *v, struct error *e) {
        *e = (struct error){ 0 };
        return snapshot_check_memory(b->data, b->size, "x", v, e);
}

static void test_whole(void **state) {
        struct snapshot_verdict *v = calloc(1, sizeof *v);
        char path[PATH_MAX];
        struct error e = { 0 };

        sample_write(tmp_path(*state, "a", path), NULL, sample_fill);
        assert_int_equal(snapshot_check_file(path, NULL, v, &e), 0);
        assert_int_equal(v->files, 9);
        assert_int_equal(v->database, 4096 + 32);
        assert_int_equal(v->about.time_s, 1798000000);
        assert_int_equal(v->about.revision, 7);
        assert_string_equal(v->about.node, "host1");
        assert_string_equal(v->about.etcd, "3.6.8");
        free(v);
}

/* A cut that takes away only zeroes behind all members loses nothing. */
static void test_cut_short(void **state) {
        struct snapshot_verdict *v = calloc(1, sizeof *v);
        char path[PATH_MAX];
        struct bytes b;
        struct error e;
        size_t whole;

        sample_write(tmp_path(*state, "a", path), NULL, sample_fill);
        b = read_file(path);
        whole = b.size;
        for (b.size = 0; b.size < whole; b.size++) {
                int r = check(&b, v, &e);

                if (r != -EBADMSG && !(r == 0 && b.size > whole - 16))
                        fail_msg("%zu of %zu bytes: %d %s", b.size, whole, r, e.message);
                if (r < 0)
                        assert_true(*e.message && e.status == EXIT_FAILED);
        }
        free(b.data);
        free(v);
}

static void test_flipped_bytes(void **state) {
        struct snapshot_verdict *v = calloc(1, sizeof *v);
        size_t accepted = 0;
        char path[PATH_MAX];
        struct bytes b;
        struct error e;

        sample_write(tmp_path(*state, "a", path), NULL, sample_fill);
        b = read_file(path);
        for (size_t i = 0; i < b.size; i++) {
                b.data[i] ^= 0x10;
                if (check(&b, v, &e) ==
                    0) { /* in what stands around the members: all of them are as before */
                        assert_int_equal(v->database, 4096 + 32);
                        assert_int_equal(v->files, 9);
                        accepted++;
                }
                b.data[i] ^= 0x10;
        }
        assert_true(accepted < b.size / 50);
        free(b.data);
        free(v);
}

/* Returns the archive without its compression. */
static struct bytes decompress(const char *path) {
        void *zstd = dlopen("libzstd.so.1", RTLD_NOW);
        size_t (*run)(void *, size_t, const void *, size_t) = dlsym(zstd, "ZSTD_decompress");
        struct bytes packed = read_file(path), b = { malloc(1 << 16), 1 << 16 };

        b.size = run(b.data, b.size, packed.data, packed.size);
        assert_uint_in_range(b.size, 1, 1 << 16);
        free(packed.data);
        dlclose(zstd);
        return b;
}

static void replace_all(const struct bytes *b, const char *from, const char *to) {
        for (char *at; (at = memmem(b->data, b->size, from, strlen(from)));)
                memcpy(at, to, strlen(from));
}

/* One damaged byte of the compressed file can change every copy of a text, and keep the sum of its bytes,
 * which is all that a tar header checks. */
static void test_same_damage_in_header_and_checksums(void **state) {
        static const char *const damage[][2] = { { "etc/empty", "etc/emtpy" }, { "000640", "000604" } };
        struct snapshot_verdict *v = calloc(1, sizeof *v);
        char path[PATH_MAX];
        struct error e;

        sample_write(tmp_path(*state, "a", path), NULL, sample_fill);
        for (size_t i = 0; i < ARRAY_SIZE(damage); i++) {
                struct bytes b = decompress(path);

                assert_int_equal(check(&b, v, &e), 0);
                replace_all(&b, damage[i][0], damage[i][1]);
                assert_int_equal(check(&b, v, &e), -EBADMSG);
                assert_non_null(strstr(e.message, "names or modes"));
                free(b.data);
        }
        free(v);
}

static void test_sealed(void **state) {
        struct snapshot_verdict *v = calloc(1, sizeof *v);
        uint8_t private[PKI_X25519_SIZE], public[PKI_X25519_SIZE];
        char path[PATH_MAX], text[PKI_SEAL_TEXT];
        struct error e = { 0 };

        assert_int_equal(pki_x25519_generate(private, public), 0);
        sample_write(tmp_path(*state, "a", path), public, sample_fill);
        assert_int_equal(snapshot_check_file(path, private, v, &e), 0);
        assert_int_equal(v->files, 9);
        pki_seal_key_text(public, true, text);
        assert_int_equal(snapshot_check_file(path, NULL, v, &e), -EACCES);
        assert_non_null(strstr(e.message, text));
        assert_int_equal(snapshot_check_file(path, public, v, &e), -EACCES);
        assert_int_equal(e.status, EXIT_INPUT);
        free(v);
}

/* ---- what is missing ---- */

static void fill_without_files(struct snapshot_pack *p) {
        const struct snapshot_metadata a = sample_about();

        sample_about_member(p, &a);
        sample_text(p, "later", "a member that a later release has");
        sample_database(p, false);
}

static bool says(const struct snapshot_remarks *r, const char *text) {
        for (size_t i = 0; i < r->n; i++)
                if (strstr(r->v[i], text))
                        return true;
        return false;
}

static void test_what_is_missing(void **state) {
        struct snapshot_verdict *v = calloc(1, sizeof *v);
        char path[PATH_MAX];
        struct error e = { 0 };

        sample_write(tmp_path(*state, "a", path), NULL, fill_without_files);
        assert_int_equal(snapshot_check_file(path, NULL, v, &e), 0);
        assert_int_equal(v->grade, SNAPSHOT_UNUSABLE);
        assert_true(says(&v->missing, "SHA-256"));
        assert_true(says(&v->missing, "/etc/triarch/config.yaml is missing"));
        assert_true(says(&v->missing, "etcd.yaml is missing"));
        free(v);
}

/* ---- what is none ---- */

enum { PLAIN = AE_IFREG };
struct entry {
        const char *name, *text, *link;
        unsigned type;
};

/* As any program may write it, without sums that fit. */
static void write_archive(const char *path, const struct entry *entries) {
        struct archive_lib l;
        struct archive *a;
        struct error e;

        assert_int_equal(archive_lib_load(&l, &e), 0);
        a = l.archive_write_new();
        l.archive_write_set_format_pax_restricted(a);
        l.archive_write_add_filter_zstd(a);
        {
                CLEANUP(fclosep) FILE *f = fopen(path, "w");

                assert_int_equal(l.archive_write_open_fd(a, fileno(f)), ARCHIVE_OK);
                for (; entries->name; entries++) {
                        struct archive_entry *one = l.archive_entry_new();

                        l.archive_entry_set_pathname(one, entries->name);
                        l.archive_entry_set_filetype(one, entries->type);
                        l.archive_entry_set_size(one, (la_int64_t)strlen(entries->text));
                        assert_int_equal(l.archive_write_header(a, one), ARCHIVE_OK);
                        l.archive_write_data(a, entries->text, strlen(entries->text));
                        l.archive_entry_free(one);
                }
                l.archive_write_close(a);
                l.archive_write_free(a);
        }
        archive_lib_unload(&l);
}

#define ABOUT                                                                                                \
        "\"time\": \"2026-12-21T00:00:00Z\", \"node\": \"n\", \"cluster\": \"c\", \"triarch\": \"1\", "      \
        "\"kubernetes\": \"\", \"etcd\": \"\", \"etcdCluster\": \"\", \"etcdMember\": \"\", \"revision\": "  \
        "1, "                                                                                                \
        "\"keys\": 1, \"certificatesDir\": \"/p\", \"encryptionConfig\": \"\", \"externalEtcd\": false}"

static void test_foreign_and_hostile(void **state) {
        static const struct {
                struct entry v[4];
                int r;
                const char *says;
        } cases[] = {
                { { { "a", "", NULL, PLAIN } }, -EBADMSG, "not a triarch snapshot" },
                { { { SNAPSHOT_METADATA, "{}", NULL, PLAIN } }, -EBADMSG, "in the snapshot is invalid" },
                { { { SNAPSHOT_METADATA, "{\"format\": 2, " ABOUT, NULL, PLAIN } },
                  -EPROTO,
                  "newer release" },
                { { { SNAPSHOT_METADATA, "{" ABOUT, NULL, PLAIN } }, -EBADMSG, "is truncated" },
                { { { SNAPSHOT_METADATA, "{" ABOUT, NULL, PLAIN }, { "../../etc/passwd", "x", NULL, PLAIN } },
                  -EBADMSG,
                  "unexpected archive entry" },
                { { { SNAPSHOT_METADATA, "{" ABOUT, NULL, PLAIN }, { "/etc/passwd", "x", NULL, PLAIN } },
                  -EBADMSG,
                  "unexpected archive entry" },
                { { { SNAPSHOT_METADATA, "{" ABOUT, NULL, PLAIN }, { "files/a/../../b", "x", NULL, PLAIN } },
                  -EBADMSG,
                  "unexpected archive entry" },
                { { { SNAPSHOT_METADATA, "{" ABOUT, NULL, PLAIN }, { "files/a", "", NULL, AE_IFIFO } },
                  -EBADMSG,
                  "unexpected archive entry" },
                { { { SNAPSHOT_METADATA, "{" ABOUT, NULL, PLAIN }, { SNAPSHOT_SUMS, "x", NULL, PLAIN } },
                  -EBADMSG,
                  "content does not match" },
        };
        struct snapshot_verdict *v = calloc(1, sizeof *v);
        char path[PATH_MAX];

        tmp_path(*state, "a", path);
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct error e = { 0 };
                int r;

                write_archive(path, cases[i].v);
                r = snapshot_check_file(path, NULL, v, &e);
                if (r != cases[i].r || !strstr(e.message, cases[i].says) || strcmp(e.file, path) != 0)
                        fail_msg("case %zu: %d \"%s\"", i, r, e.message);
        }
        assert_int_equal(tmp_count(*state), 1);
        free(v);
}

static void test_no_archive_at_all(void **state) {
        static const char *const texts[] = { "", "hello", "\x1f\x8b\x08", "\x28\xb5\x2f\xfd" };
        struct snapshot_verdict *v = calloc(1, sizeof *v);
        struct error e;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
                const struct bytes b = { (char *)(uintptr_t)texts[i], strlen(texts[i]) };

                assert_int_equal(check(&b, v, &e), -EBADMSG);
                assert_non_null(
                        strstr(e.message, *texts[i] ? "not a triarch snapshot" : "the file is empty"));
        }
        assert_int_equal(snapshot_check_file("/nowhere/x", NULL, v, &e), -ENOENT);
        assert_int_equal(snapshot_check_file("/dev/null", NULL, v, &e), -EINVAL);
        free(v);
}

/* Made by the first release that could: each later one reads it. */
static void test_format_1(void **state) {
        struct snapshot_verdict *v = calloc(1, sizeof *v);
        struct error e = { 0 };

        (void)state;
        assert_int_equal(snapshot_check_file("tests/fuzz/corpus/snapshot/format-1", NULL, v, &e), 0);
        assert_false(says(&v->missing, "SHA-256"));
        assert_string_equal(v->about.node, "host1");
        free(v);
}

static void test_names(void **state) {
        static const char *const good[] = { "a", "files/etc/x", "a..b", ".a/b" };
        static const char *const bad[] = { "",   "/a",   "a/",   "a//b",   ".",    "a/.",
                                           "..", "../a", "a/..", "a/../b", "a\nb", "a\\b" };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(good); i++)
                assert_true(snapshot_name_valid(good[i]));
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                assert_false(snapshot_name_valid(bad[i]));
}

int main(void) {
        struct archive_lib lib; /* stays loaded: to load it anew for each of thousands takes the longest */
        struct error e;
        const struct CMUnitTest tests[] = {
                tmp_test(test_whole),
                tmp_test(test_cut_short),
                tmp_test(test_flipped_bytes),
                tmp_test(test_same_damage_in_header_and_checksums),
                tmp_test(test_sealed),
                tmp_test(test_what_is_missing),
                tmp_test(test_foreign_and_hostile),
                cmocka_unit_test(test_no_archive_at_all),
                cmocka_unit_test(test_format_1),
                cmocka_unit_test(test_names),
        };

        if (archive_lib_load(&lib, &e) < 0)
                return 1;
        return cmocka_run_group_tests(tests, NULL, NULL);
}
