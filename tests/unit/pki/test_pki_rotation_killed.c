/* The issue stage of a rotation is killed, or runs out of disk, at each of its writes. A boot then completes
 * it, or a rollback reverts it, and all files match. By default, every 17th write is tried. */
#include "tests/unit/faults.h"
#include "tests/unit/rotation_fixture.h"
#include "tests/unit/seed.h"
#include <sys/wait.h>

enum { MAX_POINTS = 400 };

/* Returns true if the run came to its end before the n-th point. */
static bool issue_with_fault(const struct pki_params *p, const struct versions *v, long n, bool full) {
        pid_t child = fork();
        int status;

        if (child == 0) {
                fault.countdown = n;
                fault.full = full;
                _exit(pki_install(p, PKI_KIND_CLUSTER, VIEW_ISSUE(*v), NULL) < 0);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        return WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

static void stop_everywhere(void *state, bool full, bool boots) {
        const struct pki_params p = fixture_master(state, FIXTURE_NOW + 60);
        long step = test_is_full() ? 1 : 17, n = 1 + (long)(test_seed() + full + 2UL * boots) % step;
        CLEANUP(versions_done) struct versions v = { 0 };
        struct pki_error e;

        versions_make(&p, PKI_KIND_CLUSTER, &v);
        install(&p, PKI_KIND_CLUSTER, VIEW_ACCEPT(v));
        for (; n < MAX_POINTS && !issue_with_fault(&p, &v, n, full); n += step) {
                assert_true(file_verifies(&p, CERT_DIR "/apiserver.crt", v.old.public));
                if (boots) {
                        assert_true(pki_install_repair(&p, PKI_KIND_CLUSTER, NULL, NULL, &e) >= 0);
                        assert_whole(&p);
                }
                install(&p, PKI_KIND_CLUSTER, VIEW_ACCEPT(v));
                assert_whole(&p);
        }
        print_message("about %ld points, in steps of %ld\n", n - 1, step);
        assert_uint_in_range(n, 40, MAX_POINTS - 1);
}

static void test_power_loss_then_boot(void **state) {
        stop_everywhere(*state, false, true);
}

static void test_killed_then_rollback(void **state) {
        stop_everywhere(*state, false, false);
}

static void test_disk_full_then_rollback(void **state) {
        stop_everywhere(*state, true, false);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_power_loss_then_boot),
                tmp_test(test_killed_then_rollback),
                tmp_test(test_disk_full_then_rollback),
        };

        return cmocka_run_group_tests_name("pki_rotation_killed", tests, NULL, NULL);
}
