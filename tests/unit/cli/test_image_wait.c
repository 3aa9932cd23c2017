/* How long a command waits for the nodes to load images, and which nodes it names. */
#include "agent/cli/change/content.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_a_node_that_never_finishes_is_named_and_left_behind(void **state) {
        struct image_progress v[] = { { .name = "host1", .report.state = IMAGES_READY },
                                      { .name = "edge7", .report.state = IMAGES_COPYING } };
        const struct image_progresses all = { v, ARRAY_SIZE(v) };
        struct listed_image image = { .disk_size = 200 << 20 };
        struct image_wait w = image_wait_begin(&(struct image_list){ .v = &image, .n = 1 });

        (void)state;
        assert_true(image_wait_continues(&w, &all, 0));
        assert_string_equal(w.what, "for 1 of 2 nodes: edge7 (copying)");
        assert_true(image_wait_continues(&w, &all, 399));
        assert_false(image_wait_continues(&w, &all, 400));
}

static void test_each_node_extends_the_wait_only_once(void **state) {
        struct image_progress v[5];
        const struct image_progresses all = { v, ARRAY_SIZE(v) };
        struct image_wait w = image_wait_begin(&(struct image_list){ 0 });

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(v); i++)
                v[i] = (struct image_progress){ .name = { (char)('a' + i) }, .report.state = IMAGES_LOADING };
        assert_true(image_wait_continues(&w, &all, 0));
        assert_string_equal(w.what, "for 5 of 5 nodes: a (loading), b (loading), c (loading) and 2 more");
        v[0].report.state = IMAGES_READY;
        assert_true(image_wait_continues(&w, &all, 200));
        v[0].report.state = IMAGES_COPYING;
        assert_true(image_wait_continues(&w, &all, 400));
        v[0].report.state = IMAGES_READY;
        assert_true(image_wait_continues(&w, &all, 499));
        assert_false(image_wait_continues(&w, &all, 500));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_node_that_never_finishes_is_named_and_left_behind),
                cmocka_unit_test(test_each_node_extends_the_wait_only_once),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
