/* Trees of each shape are read as they were written, and damage is noticed. That etcd agrees is
 * net/recover's. */
#include "agent/lifecycle/snapshot/bolt_priv.h"
#include "tests/unit/tmpdir.h"
#include <endian.h>
#include <errno.h>
#include <sys/mman.h>

enum { PAGE = 4096, MOST = 30000, FIRST_LEAF = 3 * PAGE };

struct tree {
        int fd;
        uint8_t *file;
        size_t size, value_size, seen;
        struct bolt bolt;
};
static uint32_t keys[MOST];
static const uint8_t zeroes[3 * PAGE];

static void tree_done(struct tree *t) {
        munmap(t->file, t->size);
        close(t->fd);
}

static struct tree make(uint32_t n, size_t value_size) {
        int fd = memfd_create("db", 0);
        CLEANUP(bolt_out_freep) struct bolt_out *o = NULL;
        struct tree t = { .fd = fd, .value_size = value_size };

        assert_int_equal(bolt_out_new(fd, &o), 0);
        for (uint32_t i = 0; i < n; i++) {
                keys[i] = htobe32(i);
                bolt_out_put(o, (struct span){ (uint8_t *)&keys[i], sizeof *keys },
                             (struct span){ zeroes, value_size });
        }
        bolt_out_bucket(o, span_of("some"));
        bolt_out_bucket(o, span_of("empty"));
        assert_int_equal(bolt_out_end(o), 0);
        t.size = (size_t)lseek(fd, 0, SEEK_END);
        t.file = mmap(NULL, t.size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        return t;
}

static int on_key(void *userdata, struct span key, struct span value) {
        struct tree *t = userdata;

        assert_memory_equal(key.data, &keys[t->seen++], sizeof *keys);
        assert_int_equal(value.size, t->value_size);
        return 0;
}

static int on_bucket(void *userdata, struct span name, struct span bucket) {
        (void)name;
        return bolt_walk(&((struct tree *)userdata)->bolt, bucket, on_key, userdata);
}

/* How many keys, or negative errno. */
static int walk(struct tree t) {
        int r = bolt_open(t.fd, &t.bolt);

        return r < 0 || (r = bolt_buckets(&t.bolt, on_bucket, &t)) < 0 ? r : (int)t.seen;
}

/* 204 children fill a branch; etcd panics at a branch with a single one. */
static void test_shapes(void **state) {
        static const uint32_t shapes[][2] = { { 0, 0 },        { 1, 0 },          { 205, 0 },
                                              { 9, 3 * PAGE }, { 4 * 205, 1000 }, { MOST, 100 } };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(shapes); i++) {
                CLEANUP(tree_done) struct tree t = make(shapes[i][0], shapes[i][1]);

                assert_int_equal(walk(t), shapes[i][0]);
                for (size_t at = 0; at < t.size;) {
                        const struct bolt_page *p = (void *)(t.file + at);

                        assert_true(p->kind != BOLT_BRANCH || p->count > 1);
                        at += ((size_t)p->overflow + 1) * PAGE;
                }
        }
}

static void test_one_whole_meta_page_is_enough(void **state) {
        (void)state;
        for (size_t torn = 0; torn < 2; torn++) {
                CLEANUP(tree_done) struct tree t = make(10, 1);

                t.file[torn * PAGE + 32]++;
                assert_int_equal(walk(t), 10);
                t.file[(1 - torn) * PAGE + 32]++;
                assert_int_equal(walk(t), -EBADMSG);
        }
}

static void test_a_lost_page_is_noticed(void **state) {
        (void)state;
        for (size_t at = FIRST_LEAF, size = SIZE_MAX; at < size; at += PAGE) {
                CLEANUP(tree_done) struct tree t = make(12, 1000);

                size = t.size;
                memset(t.file + at, 0, PAGE);
                assert_int_equal(walk(t), -EBADMSG);
        }
}

static void test_a_truncated_file_is_noticed(void **state) {
        CLEANUP(tree_done) struct tree t = make(12, 1000);

        (void)state;
        for (size_t size = t.size; size > 0;) {
                assert_int_equal(ftruncate(t.fd, (off_t)(size -= PAGE)), 0);
                assert_int_equal(walk(t), -EBADMSG);
        }
}

static void test_a_circle_ends(void **state) {
        CLEANUP(tree_done) struct tree t = make(8, 1000);
        struct bolt_page *branch = (void *)(t.file + FIRST_LEAF + PAGE + PAGE);

        (void)state;
        assert_int_equal(branch->kind, BOLT_BRANCH);
        ((union bolt_element *)(branch + 1))->branch.page = branch->id;
        assert_int_equal(walk(t), -EBADMSG);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_shapes),
                cmocka_unit_test(test_one_whole_meta_page_is_enough),
                cmocka_unit_test(test_a_lost_page_is_noticed),
                cmocka_unit_test(test_a_truncated_file_is_noticed),
                cmocka_unit_test(test_a_circle_ends),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
