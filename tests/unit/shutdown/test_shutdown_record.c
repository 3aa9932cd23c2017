/* The state of a cluster shutdown in etcd, if another release has written it. */
#include "agent/base/clients/etcd_kv.h"
#include "agent/lifecycle/shutdown/record.h"
#include "tests/unit/tree_file.h"

static char stored[64];

/* These replace etcd_kv.c. */
int etcd_get(const struct etcd_client *, const char *, struct etcd_value *ret, struct error *) {
        *ret = (struct etcd_value){ .data = stored, .size = strlen(stored), .revision = 1 };
        return 0;
}

int etcd_put_if(const struct etcd_client *, const char *, uint64_t, const void *data, size_t size,
                struct error *) {
        snprintf(stored, sizeof stored, "%.*s", (int)size, (const char *)data);
        return 1;
}

int etcd_delete(const struct etcd_client *, const char *, struct error *) {
        return 0;
}

void etcd_value_done(struct etcd_value *) {
}

static int set_over(const char *value) {
        snprintf(stored, sizeof stored, "%s", value);
        return shutdown_record_set(NULL, SHUTDOWN_RESUMING, NULL);
}

static void test_a_new_field_is_ignored(void **) {
        assert_int_equal(set_over("{\"state\":\"stopped\",\"by\":\"n1\"}"), 0);
        assert_string_equal(stored, "{\"state\":\"resuming\"}");
}

static void test_a_newer_format_or_state_is_left_alone(void **) {
        static const char *const newer[] = { "{\"format\":2,\"state\":\"stopped\"}",
                                             "{\"state\":\"asleep\"}" };

        for (size_t i = 0; i < ARRAY_SIZE(newer); i++) {
                assert_true(set_over(newer[i]) < 0);
                assert_string_equal(stored, newer[i]);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_new_field_is_ignored),
                cmocka_unit_test(test_a_newer_format_or_state_is_left_alone),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
