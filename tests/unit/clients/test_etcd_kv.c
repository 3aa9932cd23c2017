/* Replies of etcd to reading and writing keys. */
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/pb.h"
#include "tests/unit/wire_bytes.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static int range(const void *body, size_t size, struct etcd_value *v) {
        return etcd_kv_parse_range(body, size, v, &(struct error){ 0 });
}

static int txn(const char *body, size_t size, bool *done) {
        return etcd_kv_parse_txn(body, size, done, &(struct error){ 0 });
}

static void test_range(void **) {
        struct etcd_value v;

        assert_int_equal(range(BYTES("\x0a\x00\x12\x19\x0a\x01k\x10\x02\x18" VARINT_MAX
                                     "\x20\x01\x2a\x03two\x30\x06\x20\x01"),
                               &v),
                         0);
        assert_true(v.revision == UINT64_MAX && v.lease == 6);
        assert_int_equal(v.size, 3);
        assert_string_equal(v.data, "two");
        etcd_value_done(&v);
        assert_int_equal(
                range(BYTES("\x0a\x04\x10\x05\x18\x09\x12\x0a\x0a\x02/a\x18\x07\x2a\x02\x00\xff\x20\x01"),
                      &v),
                0);
        assert_true(v.from == 5 && v.at == 9 && v.revision == 7);
        assert_int_equal(v.size, 2);
        assert_memory_equal(v.data, "\0\xff\0", 3);
        etcd_value_done(&v);
        assert_int_equal(range(BYTES("\x12\x02\x18\x07"), &v), 0); /* empty */
        assert_int_equal(v.size, 0);
        assert_non_null(v.data);
        etcd_value_done(&v);
        assert_int_equal(range(BYTES("\x0a\x02\x18\x05"), &v), 0);
        assert_null(v.data);
        assert_true(v.revision == 0 && v.at == 5);
}

static void test_range_refused(void **) {
        static const struct wire_bytes bad[] = {
                { BYTES("\x0a\x04\x10") },                 /* truncated */
                { BYTES("\x08\x04") },                     /* the header is a number */
                { BYTES("\x0a\x03\x1a\x01x") },            /* its revision is a string */
                { BYTES("\x10\x01") },                     /* a key is a number */
                { BYTES("\x12\x05\x2a\x03two") },          /* no revision */
                { BYTES("\x12\x07\x18\x00\x2a\x03two") },  /* revision 0 */
                { BYTES("\x12\x08\x1a\x01x\x2a\x03two") }, /* the revision is a string */
                { BYTES("\x12\x04\x18\x01\x28\x07") },     /* the value is a number */
                { BYTES("\x12\x06\x18\x01\x2a\x03tw") },   /* the value is truncated */
                { BYTES("\x12\x05\x18\x01\x32\x01x") },    /* the lease is a string */
        };
        struct etcd_value v;

        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                if (range(bad[i].data, bad[i].size, &v) != -EBADMSG)
                        fail_msg("accepted case %zu", i);
}

static void test_range_limit(void **) {
        static const char value[ETCD_VALUE_MAX + 1];

        for (size_t extra = 0; extra <= 1; extra++) {
                CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
                CLEANUP(pb_out_done) struct pb_out body = { 0 }, kv = { 0 };

                pb_number(&kv, 3, 1);
                pb_bytes(&kv, 5, value, ETCD_VALUE_MAX + extra);
                pb_sub(&body, 2, &kv);
                assert_int_equal(range(body.data, body.size, &v), extra ? -EBADMSG : 0);
        }
}

static void test_txn(void **) {
        bool done = false;

        assert_int_equal(txn(BYTES("\x0a\x02\x18\x09\x10\x01\x1a\x00"), &done), 0);
        assert_true(done);
        assert_int_equal(txn(BYTES("\x0a\x02\x18\x03"), &done), 0);
        assert_false(done);
        assert_int_equal(txn(BYTES(""), &done), -EBADMSG);
        assert_int_equal(txn(BYTES("\x0a\x00\x12\x04true"), &done), -EBADMSG);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_range),
                cmocka_unit_test(test_range_refused),
                cmocka_unit_test(test_range_limit),
                cmocka_unit_test(test_txn),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
