/* The steps of a rollout on one master, and their waits. */
#include "agent/lifecycle/rollout/apply/pace.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define PART(name) PACE_PART(PLAN_##name)

/* Returns all steps as text: "etcd/half control plane/full ". */
static const char *trace(struct pace_work w, unsigned parts) {
        static const char *const waits[] = { [LOCK_SETTLE_FULL] = "full",
                                             [LOCK_SETTLE_HALF] = "half",
                                             [LOCK_SETTLE_BRIEF] = "brief" };
        static char text[256];
        size_t n = 0;

        for (w.all = w.parts = parts; w.parts;) {
                struct pace_step s = pace_next(&w);

                assert_true(s.parts & PACE_PART(s.lead));
                n += (size_t)snprintf(text + n, sizeof text - n, "%s/%s%s ", pace_name(&s), waits[s.settle],
                                      s.observed ? "+observed" : "");
                w.parts &= ~s.parts;
        }
        return text;
}

static const struct pace_work canary = { .canary = true }, other = { 0 };

static void test_one_flag(void **state) {
        (void)state;
        assert_string_equal(trace(canary, PART(APISERVER)), "kube-apiserver/full ");
        assert_string_equal(trace(other, PART(APISERVER)), "kube-apiserver/brief+observed ");
        assert_string_equal(trace(canary, PART(KUBELET)), "kubelet/full ");
}

static void test_kubelets_with_pods_restart_apart(void **state) {
        const struct record rec = { .kind = RECORD_UPGRADE, .stage = RECORD_KUBELETS };
        struct pace_work upgrade = pace_work_of(&rec, PART(KUBELET), PACE_PODS | PART(KUBELET));

        (void)state;
        assert_string_equal(trace(other, PART(KUBELET)), "kubelet/half ");
        assert_string_equal(trace(other, PART(CREDENTIALS) | PART(KUBELET)),
                            "credentials/brief kubelet/half ");
        assert_int_equal(pace_next(&upgrade).settle, LOCK_SETTLE_HALF);
        upgrade.drains = true;
        assert_int_equal(pace_next(&upgrade).settle, LOCK_SETTLE_BRIEF);
}

static void test_members_of_a_majority_keep_the_lock(void **state) {
        (void)state;
        assert_string_equal(trace(other, PART(ETCD)), "etcd/half ");
        assert_string_equal(trace(other, PART(ETCD) | PART(SCHEDULER)), "control plane/half ");
        assert_string_equal(trace(other, PART(AGENT)), "agent/half ");
}

static void test_the_canary_waits_once(void **state) {
        unsigned parts = PART(HOST) | PART(CREDENTIALS) | PART(APISERVER) | PART(SCHEDULER) | PART(KUBELET);

        (void)state;
        assert_string_equal(trace(canary, parts),
                            "host/brief credentials/brief control plane/full kubelet/brief+observed ");
        assert_string_equal(trace(other, parts),
                            "host/brief credentials/brief control plane/half kubelet/brief+observed ");
        assert_string_equal(trace(canary, PART(HOST) | PART(CREDENTIALS)), "host/brief credentials/full ");
}

static void test_upgrades(void **state) {
        struct pace_work w = { .upgrade = true, .canary = true };

        (void)state;
        assert_string_equal(trace(w, PACE_PODS | PART(KUBELET)),
                            "control plane/full kubelet/brief+observed ");
        w.etcd_minor = true;
        assert_string_equal(trace(w, PACE_PODS), "etcd/half control plane/full ");
        w.canary = false; /* the kubelet follows in a later stage */
        assert_string_equal(trace(w, PACE_PODS & ~PART(ETCD)), "control plane/half ");
        w.back = w.descends = true;
        assert_string_equal(trace(w, PACE_PODS | PART(KUBELET)),
                            "kubelet/brief control plane/brief etcd/half ");
}

static void test_durations(void **state) {
        (void)state;
        assert_int_equal(lock_settle_us(LOCK_SETTLE_FULL, 0), 120000000);
        assert_int_equal(lock_settle_us(LOCK_SETTLE_HALF, 0), 60000000);
        assert_int_equal(lock_settle_us(LOCK_SETTLE_BRIEF, 0), 2000000);
        assert_int_equal(lock_settle_us(LOCK_SETTLE_FULL, 1000000), 1000000);
        assert_int_equal(lock_settle_us(LOCK_SETTLE_BRIEF, 1000000), 500000);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_one_flag),
                cmocka_unit_test(test_kubelets_with_pods_restart_apart),
                cmocka_unit_test(test_members_of_a_majority_keep_the_lock),
                cmocka_unit_test(test_the_canary_waits_once),
                cmocka_unit_test(test_upgrades),
                cmocka_unit_test(test_durations),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
