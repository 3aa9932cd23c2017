/* A renewal that is killed, or runs out of disk, at each of its writes: every certificate is the old one or
 * the new one, with its key, and the next run completes the rest. By default, every third write is
 * tried. */
#include "pki/renew.h"
#include "tests/unit/faults.h"
#include "tests/unit/pki_leaf.h"
#include "tests/unit/seed.h"
#include <sys/wait.h>

enum { YEAR = 365 * 86400, LATER = FIXTURE_NOW + YEAR / 2, MAX_POINTS = 200 };

/* One of each form. 0: all done, 1: not all. */
static int renew_all(const struct pki_params *p) {
        static const char *const names[] = { "etcd-server", "admin.conf", PKI_LEAF_KUBELET };
        struct pki_error e;
        int failed = 0;

        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                failed |= pki_renew(p, names[i], &e) < 0;
        return failed;
}

/* At the n-th point. True: the run came to its end. */
static bool run_with_fault(const struct pki_params *p, long n, bool full) {
        pid_t child = fork();
        int status;

        if (child == 0) {
                fault.countdown = n;
                fault.full = full;
                _exit(renew_all(p));
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        return WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

/* init would find nothing to complain of and nothing to make: keys fit, files are whole, no pair is half. */
static void assert_whole(const struct pki_params *p, long point) {
        struct fixture_log log;
        struct pki_leaf leaf;
        struct pki_error e;

        if (fixture_all(p, &log, &e) < 0 || log.made > 0)
                fail_msg("after point %ld: %s: %s\n%s", point, e.file, e.reason, log.text);
        for (size_t i = 0; pki_leaf_at(p, i, &leaf, &e) != 0; i++)
                if (leaf.signer && !leaf.missing && leaf.ends < FIXTURE_NOW + YEAR)
                        fail_msg("after point %ld: %s ends at %lld", point, leaf.name, (long long)leaf.ends);
}

static void stop_everywhere(void *state, bool full) {
        struct pki_params p = fixture_master(state, LATER);
        long step = test_is_full() ? 1 : 3, n = 1 + (long)(test_seed() + full) % step;

        for (; n < MAX_POINTS && !run_with_fault(&p, n, full); n += step) {
                assert_whole(&p, n);
                p.now += 60;
                assert_int_equal(renew_all(&p), 0); /* the next run completes it */
                p.now += 60;
        }
        print_message("about %ld points, in steps of %ld\n", n - 1, step);
        assert_uint_in_range(n, 20, MAX_POINTS - 1);
}

static void test_killed_at_each_write(void **state) {
        stop_everywhere(*state, false);
}

static void test_disk_full_at_each_write(void **state) {
        stop_everywhere(*state, true);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_killed_at_each_write),
                tmp_test(test_disk_full_at_each_write),
        };

        return cmocka_run_group_tests_name("pki_renew_killed", tests, NULL, NULL);
}
