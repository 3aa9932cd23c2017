/* The requests to etcd, byte for byte. */
#include "agent/base/clients/etcd_pb.h"
#include "tests/unit/wire_bytes.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { WRITE, READ };

static void expect(struct etcd_request q, const char *method, bool is_read, const void *bytes, size_t size) {
        assert_memory_equal(q.method, "/etcdserverpb.", 14);
        assert_string_equal(q.method + 14, method);
        assert_int_equal(q.is_read, is_read);
        assert_int_equal(q.message.size, size);
        if (size)
                assert_memory_equal(q.message.data, bytes, size);
        pb_out_done(&q.message);
}

static void test_keys(void **) {
        const struct etcd_keys one = { .key = "/a" }, all = { "/a", .is_prefix = true };
        const struct etcd_keys rest = { "/a", .is_prefix = true, .after = "/ax", .after_size = 3 };

        expect(etcd_pb_range(one, 0), "KV/Range", READ, BYTES("\x0a\x02/a"));
        expect(etcd_pb_range(rest, 8), "KV/Range", READ, BYTES("\x0a\x04/ax\0\x12\x02/b\x18\x08"));
        expect(etcd_pb_count(), "KV/Range", READ, BYTES("\x0a\x01\0\x12\x01\0\x38\x01\x48\x01"));
        expect(etcd_pb_delete(one), "KV/DeleteRange", WRITE, BYTES("\x0a\x02/a"));
        expect(etcd_pb_delete(all), "KV/DeleteRange", WRITE, BYTES("\x0a\x02/a\x12\x02/b"));
        expect(etcd_pb_watch(all, 300), "Watch/Watch", WRITE,
               BYTES("\x0a\x0b\x0a\x02/a\x12\x02/b\x18\xac\x02"));
        expect(etcd_pb_compact(7), "KV/Compact", WRITE, BYTES("\x08\x07\x10\x01"));
        expect(etcd_pb_lease_grant(60), "Lease/LeaseGrant", WRITE, BYTES("\x08\x3c"));
}

/* The revision 0, which stands for a missing key, is omitted. */
static void test_put(void **) {
        const struct etcd_unchanged none = { 0 }, old = { "/a", 7 }, missing = { "/b", 0 };

        expect(etcd_pb_put(old, none, 0, "x", 1), "KV/Txn", WRITE,
               BYTES("\x0a\x08\x10\x02\x1a\x02/a\x30\x07\x12\x09\x12\x07\x0a\x02/a\x12\x01x"));
        expect(etcd_pb_put(missing, old, 5, "", 1), "KV/Txn", WRITE,
               BYTES("\x0a\x06\x10\x02\x1a\x02/b\x0a\x08\x10\x02\x1a\x02/a\x30\x07"
                     "\x12\x0b\x12\x09\x0a\x02/b\x12\x01\0\x18\x05"));
}

static void test_members(void **) {
        expect(etcd_pb_member_list(true), "Cluster/MemberList", READ, BYTES("\x08\x01"));
        expect(etcd_pb_member_list(false), "Cluster/MemberList", READ, BYTES(""));
        expect(etcd_pb_member_add_learner("u"), "Cluster/MemberAdd", WRITE, BYTES("\x0a\x01u\x10\x01"));
        expect(etcd_pb_member_promote(UINT64_MAX), "Cluster/MemberPromote", WRITE, BYTES("\x08" VARINT_MAX));
        expect(etcd_pb_member_remove(5), "Cluster/MemberRemove", WRITE, BYTES("\x08\x05"));
}

static void test_maintenance(void **) {
        expect(etcd_pb_status(), "Maintenance/Status", READ, BYTES(""));
        expect(etcd_pb_snapshot(), "Maintenance/Snapshot", WRITE, BYTES(""));
        expect(etcd_pb_defragment(), "Maintenance/Defragment", WRITE, BYTES(""));
        expect(etcd_pb_move_leader(5), "Maintenance/MoveLeader", WRITE, BYTES("\x08\x05"));
        expect(etcd_pb_nospace(ETCD_ALARM_GET, 0), "Maintenance/Alarm", WRITE, BYTES("\x18\x01"));
        expect(etcd_pb_nospace(ETCD_ALARM_DEACTIVATE, 5), "Maintenance/Alarm", WRITE,
               BYTES("\x08\x02\x10\x05\x18\x01"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_keys),
                cmocka_unit_test(test_put),
                cmocka_unit_test(test_members),
                cmocka_unit_test(test_maintenance),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
