/* etcd's database as it comes, message by message: whole, cut short, altered, too long. */
#include "agent/base/clients/etcd_snapshot.h"
#include "agent/base/clients/pb.h"
#include "tests/unit/tmpdir.h"
#include <errno.h>
#include <openssl/sha.h>

enum { SIZE = 1000, BLOB = 300 };

struct got {
        uint64_t size, come;
        int fail;
};

static int on_size(void *userdata, uint64_t size) {
        struct got *g = userdata;

        g->size = size;
        return 0;
}

static int on_data(void *userdata, const void *data, size_t size) {
        struct got *g = userdata;

        (void)data;
        g->come += size;
        return g->fail;
}

static int send(struct etcd_transfer *t, uint64_t remaining, const uint8_t *blob, size_t size) {
        CLEANUP(pb_out_done) struct pb_out out = { 0 };

        pb_number(&out, 2, remaining);
        pb_bytes(&out, 3, blob, size);
        return etcd_transfer_take(t, out.data, out.size);
}

/* The first `size` bytes of a database and its hash, as etcd cuts them. */
static int send_all(struct etcd_transfer *t, const uint8_t *db, size_t size) {
        int r = 0;

        for (size_t i = 0, n; i < size && r == 0; i += n) {
                n = i < SIZE ? (SIZE - i < BLOB ? SIZE - i : BLOB) : ETCD_SNAPSHOT_HASH;
                n = size - i < n ? size - i : n;
                r = send(t, i < SIZE ? SIZE - i - n : 0, db + i, n);
        }
        return r;
}

static void make_database(uint8_t db[SIZE + ETCD_SNAPSHOT_HASH]) {
        for (size_t i = 0; i < SIZE; i++)
                db[i] = (uint8_t)i;
        SHA256(db, SIZE, db + SIZE);
}

static void test_transfers(void **state) {
        static const struct {
                size_t size; /* how much comes */
                int altered; /* -1: nothing */
                bool whole;
        } cases[] = {
                { SIZE + ETCD_SNAPSHOT_HASH, -1, true },
                { SIZE + ETCD_SNAPSHOT_HASH, 5, false },
                { SIZE + ETCD_SNAPSHOT_HASH, SIZE + 5, false },
                { SIZE + ETCD_SNAPSHOT_HASH - 1, -1, false },
                { SIZE, -1, false },
                { BLOB, -1, false },
                { 0, -1, false },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(etcd_transfer_freep) struct etcd_transfer *t = NULL;
                uint8_t db[SIZE + ETCD_SNAPSHOT_HASH];
                struct got got = { 0 };

                make_database(db);
                if (cases[i].altered >= 0)
                        db[cases[i].altered] ^= 1;
                assert_int_equal(etcd_transfer_new(&(struct etcd_snapshot_to){ on_size, on_data, &got }, &t),
                                 0);
                assert_int_equal(send_all(t, db, cases[i].size), 0);
                assert_int_equal(etcd_transfer_whole(t), cases[i].whole);
                assert_int_equal(got.come, cases[i].size);
                assert_int_equal(got.size, cases[i].size ? sizeof db : 0);
        }
}

static void test_more_than_announced(void **state) {
        CLEANUP(etcd_transfer_freep) struct etcd_transfer *t = NULL;
        uint8_t db[SIZE + ETCD_SNAPSHOT_HASH];
        struct got got = { 0 };

        (void)state;
        make_database(db);
        assert_int_equal(etcd_transfer_new(&(struct etcd_snapshot_to){ on_size, on_data, &got }, &t), 0);
        assert_int_equal(send_all(t, db, sizeof db), 0);
        assert_int_equal(send(t, 0, db, 1), -EBADMSG);
        assert_int_equal(etcd_transfer_take(t, (const uint8_t *)"\x1a\x7f", 2), -EBADMSG);
}

static void test_the_receiver_ends_it(void **state) {
        CLEANUP(etcd_transfer_freep) struct etcd_transfer *t = NULL;
        uint8_t db[SIZE + ETCD_SNAPSHOT_HASH];
        struct got got = { .fail = -ENOSPC };

        (void)state;
        make_database(db);
        assert_int_equal(etcd_transfer_new(&(struct etcd_snapshot_to){ on_size, on_data, &got }, &t), 0);
        assert_int_equal(send_all(t, db, sizeof db), -ENOSPC);
        assert_int_equal(got.come, BLOB);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_transfers),
                cmocka_unit_test(test_more_than_announced),
                cmocka_unit_test(test_the_receiver_ends_it),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
