/* Encryption keys tried on values, and on a streamed database. net/snapshot_damage has the ciphertexts of a
 * real API server. */
#include "agent/base/clients/pb.h"
#include "agent/lifecycle/snapshot/bolt_priv.h"
#include "agent/lifecycle/snapshot/pages.h"
#include "tests/unit/tmpdir.h"
#include <endian.h>
#include <errno.h>
#include <sys/mman.h>
#include <sys/param.h>

#define A                          "YWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWE="
#define B                          "YmJiYmJiYmJiYmJiYmJiYmJiYmJiYmJiYmJiYmJiYmI="
#define BOX(name, secret)          "{secretbox: {keys: [{name: " name ", secret: " secret "}]}}"
#define ENTRY(resource, providers) "{resources: [" resource "], providers: [" providers "]}"
#define CONFIG(entries)            "resources: [" entries "]"
#define SECRET                     "/registry/secrets/default/a"
/* By libsodium's crypto_secretbox_easy(), with the key A. */
#define SEALED                                                                                               \
        "k8s:enc:secretbox:v1:one:0123456789abcdefghijklmn"                                                  \
        "\xbe\xf0\x68\x87\x38\x0d\x06\x16\x04\xb2\x32\x9f\x61\x93\x6e\x4e\xf9\x91\x44\xd7\xb8\x29\x94\x7c"   \
        "\x82\xab"
#define BYTES(text) { (const uint8_t *)(text), sizeof(text) - 1 }

static void test_values(void **state) {
        static const struct {
                const char *config, *name;
                struct span value;
                enum decrypt_result result;
        } cases[] = {
                { CONFIG(ENTRY("secrets", BOX("one", A))), SECRET, BYTES(SEALED), DECRYPT_READABLE },
                { CONFIG(ENTRY("secrets", BOX("one", A))), SECRET, BYTES(SEALED "x"), DECRYPT_KEY_WRONG },
                { CONFIG(ENTRY("secrets", BOX("one", B))), SECRET, BYTES(SEALED), DECRYPT_KEY_WRONG },
                { CONFIG(ENTRY("secrets", BOX("one", B) "," BOX("one", A))), SECRET, BYTES(SEALED),
                  DECRYPT_READABLE },
                { CONFIG(ENTRY("secrets", BOX("two", A))), SECRET, BYTES(SEALED), DECRYPT_KEY_MISSING },
                { CONFIG(ENTRY("configmaps", BOX("one", A))), SECRET, BYTES(SEALED), DECRYPT_KEY_MISSING },
                { CONFIG(ENTRY("'*.'", BOX("one", A))), SECRET, BYTES(SEALED), DECRYPT_READABLE },
                { CONFIG(ENTRY("secrets", "{identity: {}}") "," ENTRY("'*.*'", BOX("one", A))), SECRET,
                  BYTES(SEALED), DECRYPT_KEY_MISSING },
                { CONFIG(ENTRY("secrets", BOX("one", A))), SECRET, BYTES("k8s\0plain"), DECRYPT_KEY_MISSING },
                { CONFIG(ENTRY("secrets", BOX("one", A) ",{identity: {}}")), SECRET, BYTES("k8s\0plain"),
                  DECRYPT_READABLE },
                { CONFIG(ENTRY("secrets", "{kms: {apiVersion: v2, name: vault}}")), SECRET,
                  BYTES("k8s:enc:kms:v2:vault:x"), DECRYPT_UNTESTED },
                { CONFIG(ENTRY("secrets", "{kms: {name: vault}}")), SECRET, BYTES("k8s:enc:kms:v2:vault:x"),
                  DECRYPT_KEY_MISSING },
                { NULL, SECRET, BYTES(SEALED), DECRYPT_KEY_MISSING },
                { NULL, "/other-cluster/secrets/default/a", BYTES(SEALED), DECRYPT_READABLE },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(decrypt_keys_freep) struct decrypt_keys *keys = NULL;
                char key[DECRYPT_KEY_NAME];

                assert_int_equal(decrypt_keys_new(cases[i].config, NULL, &keys), 0);
                assert_null(decrypt_keys_problem(keys));
                if (decrypt_try(keys, span_of(cases[i].name), cases[i].value, key) != cases[i].result)
                        fail_msg("case %zu", i);
        }
}

static void test_invalid_configurations(void **state) {
        static const char *const texts[] = { "", "resources: [",
                                             CONFIG(ENTRY("secrets", BOX("one", "b25l"))) };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
                CLEANUP(decrypt_keys_freep) struct decrypt_keys *keys = NULL;

                assert_int_equal(decrypt_keys_new(texts[i], NULL, &keys), 0);
                assert_non_null(decrypt_keys_problem(keys));
        }
}

/* A NULL value is a deletion. */
static void put(struct bolt_out *o, uint64_t revision, unsigned number, const char *value, size_t size) {
        uint8_t key[18] = { [8] = '_', [17] = 't' };
        CLEANUP(pb_out_done) struct pb_out record = { 0 };
        char name[64];

        revision = htobe64(revision);
        memcpy(key, &revision, sizeof revision);
        snprintf(name, sizeof name, "/registry/secrets/default/%u", number);
        pb_text(&record, 1, name);
        if (value)
                pb_bytes(&record, 5, value, size);
        bolt_out_put(o, (struct span){ key, sizeof key - (value != NULL) },
                     (struct span){ record.data, record.size });
}

/* Of 3,000 Secrets under a lost key, 1,000 are rewritten and 1,000 deleted. */
static uint8_t *make_database(size_t *ret_size) {
        static char lost[10000] = "k8s:enc:aescbc:v1:lost:";
        CLEANUP(closep) int fd = memfd_create("db", 0);
        CLEANUP(bolt_out_freep) struct bolt_out *o = NULL;
        uint64_t revision = 2;
        uint8_t *bytes;

        assert_int_equal(bolt_out_new(fd, &o), 0);
        for (unsigned i = 0; i < 3000; i++)
                put(o, revision++, i, lost, i % 100 ? 50 : sizeof lost);
        for (unsigned i = 0; i < 2000; i++)
                put(o, revision++, i, i % 2 ? SEALED : NULL, sizeof SEALED - 1);
        bolt_out_bucket(o, span_of("key"));
        assert_int_equal(bolt_out_end(o), 0);
        *ret_size = (size_t)lseek(fd, 0, SEEK_END);
        bytes = malloc(*ret_size);
        assert_int_equal(pread(fd, bytes, *ret_size, 0), *ret_size);
        return bytes;
}

static int scan(const uint8_t *bytes, size_t size, size_t block, struct decrypt_report *ret) {
        CLEANUP(decrypt_keys_freep) struct decrypt_keys *keys = NULL;
        CLEANUP(snapshot_pages_freep) struct snapshot_pages *pages = NULL;

        assert_int_equal(decrypt_keys_new(CONFIG(ENTRY("secrets", BOX("one", A))), NULL, &keys), 0);
        assert_int_equal(snapshot_pages_new(keys, &pages), 0);
        for (size_t at = 0; at < size; at += block)
                assert_int_equal(snapshot_pages_feed(pages, bytes + at, MIN(block, size - at)), 0);
        return snapshot_pages_end(pages, ret);
}

static void test_only_live_values_count(void **state) {
        static const size_t blocks[] = { 7, 4096, 32768, 1 << 24 };
        struct decrypt_report report;
        size_t size;
        CLEANUP(freep) uint8_t *bytes = make_database(&size);

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(blocks); i++) {
                assert_int_equal(scan(bytes, size, blocks[i], &report), 0);
                assert_int_equal(report.n, 1);
                assert_string_equal(report.v[0].key, "aescbc:v1:lost");
                assert_int_equal(report.v[0].values, 1000);
        }
        assert_int_equal(scan(bytes, size - 4096, 4096, &report), -EBADMSG);
        memset(bytes + size / 2, 0, (size_t)5 * 4096);
        assert_int_equal(scan(bytes, size, 4096, &report), -EBADMSG);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_values),
                cmocka_unit_test(test_invalid_configurations),
                cmocka_unit_test(test_only_live_values_count),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
