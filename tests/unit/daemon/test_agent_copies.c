/* The copies of the certificate files: they follow their originals, and errors name the originals. */
#include "agent/base/util/file.h"
#include "agent/failover/daemon/copies.h"

#include <errno.h>
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct world {
        char dir[32], original[PATH_MAX];
        sd_event *loop;
        struct worker *worker;
        struct copies *copies;
        struct http_copies http;
};

static int setup(void **state) {
        static struct world w;

        *state = &w;
        w = (struct world){ .dir = "/tmp/copies-XXXXXX" };
        assert_non_null(mkdtemp(w.dir));
        snprintf(w.original, sizeof w.original, "%s/ca.crt", w.dir);
        assert_int_equal(sd_event_new(&w.loop), 0);
        assert_int_equal(worker_new(w.loop, &w.worker), 0);
        assert_int_equal(copies_new(w.worker, NULL, &w.copies), 0);
        w.http = copies_for_http(w.copies);
        return 0;
}

static int teardown(void **state) {
        struct world *w = *state;

        worker_free(w->worker);
        copies_free(w->copies);
        sd_event_unref(w->loop);
        unlink(w->original);
        return rmdir(w->dir);
}

static bool copy_is(struct world *w, const char *text, int wanted_error) {
        char got[16] = "";
        int error;
        CLEANUP(fclosep) FILE *f = fopen(w->http.find(w->http.userdata, w->original, &error), "re");

        assert_non_null(f);
        return fread(got, 1, sizeof got - 1, f) == strlen(text) && !strcmp(got, text) &&
               error == wanted_error;
}

static void await_copy(struct world *w, const char *text, int error) {
        for (unsigned i = 0; !copy_is(w, text, error); i++) {
                assert_true(i < 1000);
                assert_true(sd_event_run(w->loop, 20000) >= 0);
        }
}

static void assert_explains(struct world *w, const char *before, const char *after) {
        char text[256], wanted[2 * PATH_MAX];
        int error;

        snprintf(text, sizeof text, "invalid %s here", w->http.find(w->http.userdata, w->original, &error));
        snprintf(wanted, sizeof wanted, "%s%s%s", before, w->original, after);
        w->http.explain(w->http.userdata, text, sizeof text);
        assert_string_equal(text, wanted);
}

static void a_copy_follows_its_original(void **state) {
        struct world *w = *state;

        assert_int_equal(file_write_text(w->original, 0600, "old"), 0);
        copies_preload(w->copies, w->original);
        assert_int_equal(file_write_text(w->original, 0600, "new"), 0);
        assert_true(copy_is(w, "old", 0)); /* the caller does not read the disk */
        await_copy(w, "new", 0);
        assert_explains(w, "invalid ", " here");
        assert_int_equal(unlink(w->original), 0);
        await_copy(w, "", -ENOENT);
        assert_explains(w, "failed to read ", ": No such file or directory");
}

static void an_unknown_file_is_read_after_its_first_use(void **state) {
        struct world *w = *state;

        assert_int_equal(file_write_text(w->original, 0600, "text"), 0);
        assert_true(copy_is(w, "", -EAGAIN));
        await_copy(w, "text", 0);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(a_copy_follows_its_original, setup, teardown),
                cmocka_unit_test_setup_teardown(an_unknown_file_is_read_after_its_first_use, setup, teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
