/* The removal of a pod while the runtime still works on a request of a killed client. The messages are
 * containerd's. */
#include "agent/machine/runtime/cri_container.h"
#include "agent/machine/runtime/cri_priv.h"
#include "agent/machine/runtime/run.h"
#include "tests/unit/virtual_clock.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define STARTING "failed to set removing state: container is in starting state, can't be removed"
#define REMOVING "failed to set removing state: container is already in removing state"

static struct runtime {
        const char *refusal;
        int64_t refuses_until_ns;
        bool has_pod, is_stopped;
} runtime;

static int list(const struct cri_answer *a) {
        static const uint8_t one_pod[] = { 0x0a, 3, 0x0a, 1, 'p' };
        struct pb_in in = pb_in(one_pod, runtime.has_pod ? sizeof one_pod : 0);

        return a->read(a->target, &in);
}

/* The next six functions replace the client of the runtime. */
int cri_call(struct cri *c, const char *method, struct pb_out *request, const struct cri_answer *a,
             unsigned timeout_s, struct grpc_status *s) {
        (void)c;
        (void)timeout_s;
        pb_out_done(request);
        if (strstr(method, "/ListPodSandbox"))
                return list(a);
        if (strstr(method, "/StopPodSandbox")) {
                runtime.is_stopped = true;
                return 0;
        }
        assert_non_null(strstr(method, "/RemovePodSandbox"));
        assert_true(runtime.is_stopped);
        if (virtual_now_ns < runtime.refuses_until_ns) {
                runtime.is_stopped = false; /* the start may complete meanwhile */
                snprintf(s->message, sizeof s->message, "%s", runtime.refusal);
                return -EREMOTEIO;
        }
        runtime.has_pod = false;
        return 0;
}

int cri_failed(struct cri *c, int r, const struct grpc_status *s, struct error *e) {
        (void)c;
        error_set(e, EXIT_FAILED, "%.800s", s->message);
        return r;
}

int cri_copy(const struct pb_value *v, char *out, size_t size) {
        snprintf(out, size, "%.*s", (int)v->size, (const char *)v->data);
        return 0;
}

void cri_put_image(struct pb_out *q, unsigned field, const char *image) {
        pb_text(q, field, image);
}

int cri_container_find(struct cri *c, const char *name, const char *node, struct cri_container *ret,
                       struct error *e) {
        (void)c, (void)name, (void)node, (void)ret, (void)e;
        return 0;
}

int cri_container_stop(struct cri *c, const char *id, unsigned grace_s, struct error *e) {
        (void)c, (void)id, (void)grace_s, (void)e;
        return 0;
}

/* Checks both kinds of removal against a runtime that refuses for `refuses_s` seconds. */
static void expect(const char *refusal, int refuses_s, int result, int waited_s) {
        int (*const removals[])(struct cri *, struct error *) = { run_remove, run_remove_all };

        for (size_t i = 0; i < sizeof removals / sizeof *removals; i++) {
                const int64_t begin_ns = virtual_now_ns;
                struct error e;

                runtime = (struct runtime){ refusal, begin_ns + refuses_s * VIRTUAL_SECOND_NS, true, false };
                assert_int_equal(removals[i](NULL, &e), result);
                assert_int_equal(runtime.has_pod, result < 0);
                assert_int_equal((virtual_now_ns - begin_ns) / VIRTUAL_SECOND_NS, waited_s);
                if (result < 0)
                        assert_string_equal(e.message, refusal);
        }
}

static void test_waits_for_a_busy_container(void **state) {
        (void)state;
        expect(STARTING, 3, 0, 3);
        expect(REMOVING, 3, 0, 3);
}

static void test_the_wait_has_a_limit(void **state) {
        (void)state;
        expect(STARTING, 100, -EREMOTEIO, 30);
}

static void test_another_error_fails_at_once(void **state) {
        (void)state;
        expect("read-only file system", 3, -EREMOTEIO, 0);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_waits_for_a_busy_container),
                                            cmocka_unit_test(test_the_wait_has_a_limit),
                                            cmocka_unit_test(test_another_error_fails_at_once) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
