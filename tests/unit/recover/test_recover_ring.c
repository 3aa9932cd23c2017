/* The limit on the encryption keys of a recovery. Without it, the API server could not read some of the
 * recovered Secrets. */
#include "agent/lifecycle/recover/database_priv.h"
#include "agent/lifecycle/recover/priv.h"
#include "tests/unit/tree_file.h"
#include <endian.h>
#include <sys/mman.h>

/* Secret 0 is in plain text, and each other one has a key of its own. */
static void put_secret(struct bolt_out *o, unsigned number) {
        const uint64_t main_revision = htobe64(number + 1);
        uint8_t revision[REVISION_SIZE] = { [8] = '_' };
        CLEANUP(pb_out_done) struct pb_out record = { 0 };
        char name[64], value[64];

        memcpy(revision, &main_revision, sizeof main_revision);
        snprintf(name, sizeof name, "/registry/secrets/default/%u", number);
        snprintf(value, sizeof value, "k8s:enc:secretbox:v1:k%016x:data", number);
        pb_text(&record, KV_KEY, name);
        pb_text(&record, KV_VALUE, number ? value : "k8s");
        bolt_out_put(o, (struct span){ revision, sizeof revision },
                     (struct span){ record.data, record.size });
}

/* Plans for a master without encryption or keys, and expects a refusal. */
static void expect(void *root, unsigned first_secret, unsigned last_secret, const char *words) {
        CLEANUP(closep) int fd = memfd_create("db", 0);
        CLEANUP(bolt_out_freep) struct bolt_out *o = NULL;
        struct config config = { .cert_dir = (char[]){ "/pki" } };
        struct source source = { 0 };
        struct recover x = { .root = root, .config = &config, .source = &source };
        struct error e;

        assert_int_equal(bolt_out_new(fd, &o), 0);
        for (unsigned i = first_secret; i <= last_secret; i++)
                put_secret(o, i);
        bolt_out_bucket(o, span_of("key"));
        assert_int_equal(bolt_out_end(o), 0);
        assert_int_equal(database_read(fd, &source.db), 0);
        assert_true(recover_ring_plan(&x, NULL, &e) < 0);
        database_done(&source.db);
        assert_contains(e.message, words);
        assert_int_equal(e.status, EXIT_PREFLIGHT);
}

static void test_a_full_ring_needs_only_its_keys(void **state) {
        expect(*state, 0, KEY_STATE_MAX - 1, "which this machine does not have");
}

static void test_the_data_has_too_many_providers(void **state) {
        expect(*state, 0, KEY_STATE_MAX, "need more than 8 encryption keys");
}

static void test_the_provider_of_the_master_is_one_too_many(void **state) {
        expect(*state, 1, KEY_STATE_MAX, "need more than 8 encryption keys");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_a_full_ring_needs_only_its_keys),
                tmp_test(test_the_data_has_too_many_providers),
                tmp_test(test_the_provider_of_the_master_is_one_too_many),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
