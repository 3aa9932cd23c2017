/* The checks of kube-controller-manager and kube-scheduler: their settings, and when a fault counts. */
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include "agent/failover/health/component_tracker.h"
#include "agent/state/render/leader_election.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { LEASE_S = 15, NO_LEADER_S = LEASE_S + COMPONENT_GRACE_S };

static struct component_sample sample_of(enum component_state state, const char *renewal) {
        struct component_sample s = {
                .state = state, .api_answers = true, .elects = true, .lease_s = LEASE_S
        };

        snprintf(s.renewal, sizeof s.renewal, "%s", renewal);
        return s;
}

static struct component_status track(struct component_tracker *t, struct component_sample s, int64_t now_s) {
        component_track(t, &s, now_s);
        return t->status;
}

static void test_a_fault_counts_after_the_grace_period(void **state) {
        struct component_tracker t = { 0 };

        (void)state;
        assert_int_equal(track(&t, sample_of(COMPONENT_NOT_RUNNING, ""), 100).state, COMPONENT_UNKNOWN);
        assert_int_equal(track(&t, sample_of(COMPONENT_HEALTHY, ""), 114).state, COMPONENT_HEALTHY);
        assert_int_equal(track(&t, sample_of(COMPONENT_NOT_RUNNING, ""), 116).state, COMPONENT_UNKNOWN);
        assert_int_equal(track(&t, sample_of(COMPONENT_UNHEALTHY, ""), 130).state, COMPONENT_UNKNOWN);
        assert_int_equal(track(&t, sample_of(COMPONENT_NOT_RUNNING, ""), 131).state, COMPONENT_NOT_RUNNING);
        assert_int_equal(track(&t, sample_of(COMPONENT_HEALTHY, ""), 132).state, COMPONENT_HEALTHY);
}

static void test_time_without_the_api_server_does_not_count(void **state) {
        const struct component_sample down = { .state = COMPONENT_NOT_RUNNING, .elects = true };
        struct component_tracker t = { 0 };
        struct component_status status;

        (void)state;
        track(&t, sample_of(COMPONENT_NOT_RUNNING, "a"), 0);
        status = track(&t, down, 300);
        assert_true(status.state == COMPONENT_UNKNOWN && status.leader == LEADER_UNKNOWN);
        status = track(&t, sample_of(COMPONENT_NOT_RUNNING, "a"), 600);
        assert_true(status.state == COMPONENT_UNKNOWN && status.leader == LEADER_UNKNOWN);
        status = track(&t, sample_of(COMPONENT_NOT_RUNNING, "a"), 600 + NO_LEADER_S);
        assert_true(status.state == COMPONENT_NOT_RUNNING && status.leader == LEADER_NONE);
}

static void test_only_a_renewal_shows_a_leader(void **state) {
        struct component_sample slow = sample_of(COMPONENT_HEALTHY, "c");
        struct component_tracker t = { 0 };

        (void)state;
        assert_int_equal(track(&t, sample_of(COMPONENT_HEALTHY, "a"), 0).leader, LEADER_UNKNOWN);
        assert_int_equal(track(&t, sample_of(COMPONENT_HEALTHY, "b"), 2).leader, LEADER_ELECTED);
        assert_int_equal(track(&t, sample_of(COMPONENT_HEALTHY, "b"), 1 + NO_LEADER_S).leader,
                         LEADER_ELECTED);
        assert_int_equal(track(&t, sample_of(COMPONENT_HEALTHY, ""), 2 + NO_LEADER_S).leader, LEADER_NONE);
        slow.lease_s = 137;
        assert_false(component_track(&t, &slow, 100));
        assert_true(component_track(&t, &slow, 240));
        assert_int_equal(t.status.leader, LEADER_ELECTED);
        slow.elects = false;
        assert_false(component_track(&t, &slow, 1000));
        assert_int_equal(t.status.leader, LEADER_UNKNOWN);
}

static void test_a_restarted_component_may_wait_for_the_lease(void **state) {
        struct component_tracker t = { 0 };

        (void)state;
        track(&t, sample_of(COMPONENT_NOT_RUNNING, "a"), 0);
        track(&t, sample_of(COMPONENT_HEALTHY, "a"), 20);
        assert_int_equal(track(&t, sample_of(COMPONENT_HEALTHY, "a"), 19 + NO_LEADER_S).leader,
                         LEADER_UNKNOWN);
        assert_int_equal(track(&t, sample_of(COMPONENT_HEALTHY, "a"), 20 + NO_LEADER_S).leader, LEADER_NONE);
}

static void test_words_of_a_newer_release_are_unknown(void **state) {
        CLEANUP(jread_decref)
        json_t *list = json_pack("[{s:s, s:s, s:s}, i]", "name", "kube-scheduler", "state", "new", "leader",
                                 "none", 7);
        const struct components c = components_read(list);

        (void)state;
        assert_int_equal(c.v[COMPONENT_SCHEDULER].state, COMPONENT_UNKNOWN);
        assert_int_equal(c.v[COMPONENT_SCHEDULER].leader, LEADER_NONE);
        assert_int_equal(c.v[COMPONENT_CONTROLLER_MANAGER].leader, LEADER_UNKNOWN);
        assert_int_equal(registration_read("new"), REGISTRATION_UNKNOWN);
}

/* The pod has the host's /tmp at /mnt. */
static void expect_election(const char *container, const char *expected) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        struct leader_election election;
        char text[2 * PATH_MAX];

        snprintf(text, sizeof text,
                 "spec: {containers: [{volumeMounts: [{name: v, mountPath: /mnt}], %s}],\n"
                 "  volumes: [{name: v, hostPath: {path: /tmp}}]}",
                 container);
        assert_int_equal(static_pod_parse(text, strlen(text), "pod", &pod, NULL), 0);
        leader_election_read(&pod, "kube-scheduler", &election);
        snprintf(text, sizeof text, "%s/%s %s", election.namespace, election.lease, election.kubeconfig);
        assert_string_equal(election.enabled ? text : "off", expected);
}

static void test_election_follows_the_flags(void **state) {
        (void)state;
        expect_election("command: [s, --kubeconfig=/mnt/s.conf]", "kube-system/kube-scheduler /tmp/s.conf");
        expect_election("command: [s, --kubeconfig=/in/the/image]", "kube-system/kube-scheduler ");
        expect_election("command: [s, --leader-elect=true, --leader-elect=False]", "off");
        expect_election("command: [s, --leader-elect=true], args: [--leader-elect=0]", "off");
        expect_election("args: [--leader-elect, --leader-elect-resource-name, a, "
                        "--leader-elect-resource-namespace=b]",
                        "b/a ");
        expect_election("command: [s, --config=/mnt/no/such/file]", "off");
}

static void test_election_follows_the_configuration_file(void **state) {
        char path[] = "/tmp/triarch-scheduler-XXXXXX", container[256];
        CLEANUP(closep) int fd = mkstemp(path);

        (void)state;
        assert_true(fd >= 0);
        assert_int_equal(file_write_text(path, 0600,
                                         "leaderElection: {leaderElect: false, resourceName: own}\n"
                                         "clientConnection: {kubeconfig: /mnt/own.conf}\n"),
                         0);
        snprintf(container, sizeof container, "command: [s, --config=/mnt/%s]", basename(path));
        expect_election(container, "off");
        snprintf(container, sizeof container,
                 "command: [s, --config=/mnt/%s, --leader-elect=true, --kubeconfig=/mnt/s.conf]",
                 basename(path));
        expect_election(container, "kube-system/own /tmp/own.conf");
        unlink(path);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_fault_counts_after_the_grace_period),
                cmocka_unit_test(test_time_without_the_api_server_does_not_count),
                cmocka_unit_test(test_only_a_renewal_shows_a_leader),
                cmocka_unit_test(test_a_restarted_component_may_wait_for_the_lease),
                cmocka_unit_test(test_words_of_a_newer_release_are_unknown),
                cmocka_unit_test(test_election_follows_the_flags),
                cmocka_unit_test(test_election_follows_the_configuration_file),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
