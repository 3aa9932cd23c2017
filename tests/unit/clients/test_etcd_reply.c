/* Replies of etcd 3.4, 3.5 and 3.6 to the calls about members. */
#include "agent/base/clients/etcd_reply.h"
#include "tests/unit/wire_bytes.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_list(void **) {
        static const char body[] = "\x0a\x06\x08\x01\x10\x05\x20\x02"
                                   "\x12\x56\x08\x05\x12\x05host1\x1a\x19https://172.18.0.154:2380"
                                   "\x1a\x15https://10.0.0.1:2380\x22\x19https://172.18.0.154:2379"
                                   "\x12\x28\x08" VARINT_MAX "\x1a\x19https://172.18.0.155:2380\x28\x01";
        struct etcd_members m;
        struct error e;

        assert_int_equal(etcd_reply_member_list(BYTES(body), &m, &e), 0);
        assert_int_equal(m.n, 2);
        assert_true(m.from == 5);
        assert_true(m.v[0].id == 5);
        assert_string_equal(m.v[0].name, "host1");
        assert_string_equal(m.v[0].peer_url, "https://172.18.0.154:2380");
        assert_string_equal(m.v[0].client_url, "https://172.18.0.154:2379");
        assert_false(m.v[0].learner);
        assert_true(m.v[1].id == UINT64_MAX);
        assert_string_equal(m.v[1].name, "");
        assert_string_equal(m.v[1].client_url, "");
        assert_true(m.v[1].learner);
}

static void test_add(void **) {
        static const char body[] = "\x0a\x00\x12\x1a\x08" VARINT_MAX "\x1a\x0bhttps://h:1\x28\x01"
                                   "\x1a\x0b\x08" VARINT_MAX "\x1a\x02\x08\x0c";
        struct etcd_members m;
        struct error e;
        uint64_t id;

        assert_int_equal(etcd_reply_member_add(BYTES(body), &m, &id, &e), 0);
        assert_true(id == UINT64_MAX);
        assert_int_equal(m.n, 2);
        assert_true(m.v[1].id == 12);
        assert_int_equal(etcd_reply_member_add(BYTES(body), NULL, &id, &e), 0);
}

static void test_empty_means_none(void **) {
        struct etcd_members m;
        struct error e;
        uint64_t id = 7;

        assert_int_equal(etcd_reply_member_add(BYTES(""), &m, &id, &e), 0);
        assert_int_equal(m.n, 0);
        assert_int_equal(id, 0);
        assert_int_equal(etcd_reply_member_list(BYTES(""), &m, &e), 0);
        assert_int_equal(m.n, 0);
}

static void test_errors(void **state) {
        static const struct {
                int error;
                unsigned code;
                const char *message;
        } cases[] = {
                { -EAGAIN, 9, "etcdserver: can only promote a learner member which is in sync with leader" },
                { -EALREADY, 9, "etcdserver: can only promote a learner member" },
                { -ENOENT, 5, "etcdserver: member not found" },
                { -EAGAIN, 14, "etcdserver: unhealthy cluster" },
                { -EAGAIN, 9, "etcdserver: too many learner members in cluster" },
                { -EEXIST, 9, "etcdserver: member ID already exist" },
                { -EEXIST, 9, "etcdserver: Peer URLs already exists" },
                { -EAGAIN, 9, "etcdserver: re-configuration failed due to not enough started members" },
                { -EAGAIN, 9, "etcdserver: rpc not supported for learner" },
                { -EPERM, 9, "etcdserver: something new" },
                { -EPERM, 9, "" },
                { -EAGAIN, 14, "etcdserver: leader changed" },
                { -EAGAIN, 4, "context deadline exceeded" },
                { -EAGAIN, 2, "context deadline exceeded" },
                { -EIO, 2, "raft: stopped" },
                { -ENOSPC, 8, "etcdserver: mvcc: database space exceeded" },
                { -EAGAIN, 8, "etcdserver: too many requests" },
                { -EINVAL, 3, "etcdserver: user name is empty" },
                { -EACCES, 7, "etcdserver: permission denied" },
                { -EOPNOTSUPP, 12, "Method Not Allowed" },
                { -EIO, 99, "?" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct error e = { 0 };
                int r = etcd_reply_error("member/x", cases[i].code, cases[i].message, &e);

                if (r != cases[i].error)
                        fail_msg("%s: %s", cases[i].message, strerror(-r));
                assert_int_equal(e.status, EXIT_FAILED);
                assert_memory_equal(e.message, "etcd member/x: ", 15);
        }
}

static void test_message(void **state) {
        struct error e;

        (void)state;
        etcd_reply_error("member/x", 9, "etcdserver: too many learner members in cluster", &e);
        assert_string_equal(e.message,
                            "etcd member/x: etcdserver: too many learner members in cluster (code 9)");
        (void)etcd_reply_member_list(BYTES("404 page not found\n"), NULL, &e);
        assert_string_equal(e.message, "etcd member/list: malformed response");
}

static void test_malformed(void **) {
        static const struct wire_bytes cases[] = {
                { BYTES("404 page not found\n") },
                { BYTES("\x1a\x00x") },         /* trailing data */
                { BYTES("\x18\x01") },          /* a member is a number */
                { BYTES("\x1a\x03\x08\x01") },  /* a member is truncated */
                { BYTES("\x1a\x03\x0a\x01x") }, /* the ID is a string */
                { BYTES("\x1a\x02\x08\x80") },  /* the ID is truncated */
                { BYTES("\x1a\x0b\x08" VARINT_OVERFLOW) },
                { BYTES("\x1a\x02\x10\x01") },         /* the name is a number */
                { BYTES("\x1a\x02\x18\x01") },         /* a peer URL is a number */
                { BYTES("\x1a\x02\x20\x01") },         /* a client URL is a number */
                { BYTES("\x1a\x06\x2a\x04true") },     /* isLearner is a string */
                { BYTES("\x1a\x05\x12\x03x\0y") },     /* a NUL in the name */
                { BYTES("\x1a\x04\x12\x02\xff\xfe") }, /* invalid UTF-8 */
                { BYTES("\x10\x01") },                 /* the new member is a number */
                { BYTES("\x12\x03\x0a\x01x") },        /* its ID is a string */
                { BYTES("\x0a\x03\x12\x01x") },        /* the ID in the header is a string */
        };
        struct etcd_members m = { .n = 5 };
        uint64_t id = 7;
        struct error e;

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                if (etcd_reply_member_add(cases[i].data, cases[i].size, &m, &id, &e) != -EBADMSG)
                        fail_msg("accepted case %zu", i);
                assert_int_equal(m.n, 5);
                assert_int_equal(id, 7);
        }
}

/* Parses a list of n members whose names and peer URLs have these lengths. */
static int parse_sized(size_t n, size_t name, size_t url, struct etcd_members *m) {
        CLEANUP(pb_out_done) struct pb_out body = { 0 }, member = { 0 };
        char text[256];

        memset(text, 'a', sizeof text);
        while (n-- > 0) {
                pb_bytes(&member, 2, text, name);
                pb_bytes(&member, 3, text, url);
                pb_sub(&body, 2, &member);
        }
        return etcd_reply_member_list(body.data, body.size, m, &(struct error){ 0 });
}

/* What does not fit is refused, not cut off: a shortened URL is another URL. */
static void test_limits(void **) {
        struct etcd_members m;

        assert_int_equal(parse_sized(1, 253, 255, &m), 0);
        assert_int_equal(strlen(m.v[0].name), 253);
        assert_int_equal(strlen(m.v[0].peer_url), 255);
        assert_int_equal(parse_sized(1, 254, 0, &m), -EBADMSG);
        assert_int_equal(parse_sized(1, 0, 256, &m), -EBADMSG);
        assert_int_equal(parse_sized(16, 0, 0, &m), 0);
        assert_int_equal(parse_sized(17, 0, 0, &m), -EBADMSG);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_list),    cmocka_unit_test(test_add),
                cmocka_unit_test(test_errors),  cmocka_unit_test(test_empty_means_none),
                cmocka_unit_test(test_limits),  cmocka_unit_test(test_malformed),
                cmocka_unit_test(test_message),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
