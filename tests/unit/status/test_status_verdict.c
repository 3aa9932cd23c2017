/* The first line of `triarch status`, for each state that a cluster can be in. */
#include "agent/base/util/macros.h"
#include "agent/failover/status/verdict.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define K8S      .kubernetes = true, .complete = true, .has_vip = true
#define STACKED  K8S, .majority_election = true, .recoverable = true
#define EXTERNAL K8S, .majority_election = true, .external_etcd = true
#define VIP_ONLY .complete = true, .has_vip = true

#define WRONG_CLOCK(name, seconds) .clocks = { { { .node = { name }, .ahead_s = (seconds) } }, 1 }

/* Each letter of `masters` describes one master. They are named n1, n2, ..., and n1 is this one. */
static const struct status_master kinds[] = {
        ['H'] = { .vip_member = true, .health = STATUS_HEALTHY },
        ['D'] = { .vip_member = true, .health = STATUS_DEGRADED },
        ['C'] = { .vip_member = true, .health = STATUS_DEGRADED, .minor_fault = true }, /* clock */
        ['F'] = { .vip_member = true, .health = STATUS_FAILED },
        ['U'] = { .vip_member = true, .health = STATUS_UNREACHABLE },
        ['S'] = { .vip_member = true, .health = STATUS_HEALTHY, .standby = true },
        ['M'] = { .vip_member = true, .health = STATUS_HEALTHY, .standby = true, .maintenance = true },
        ['R'] = { .vip_member = true, .health = STATUS_FAILED, .maintenance = true },
        ['W'] = { .vip_member = true, .health = STATUS_HEALTHY, .witness = true },
        ['E'] = { .vip_member = true, .health = STATUS_HEALTHY, .etcd_unchecked = true },
        ['A'] = { .vip_member = true, .health = STATUS_HEALTHY, .api_unchecked = true },
        ['X'] = { .vip_member = true, .health = STATUS_HEALTHY, .etcd_down = true },
        ['L'] = { .etcd = STATUS_ETCD_LEARNER },
        ['h'] = { .health = STATUS_HEALTHY }, /* lowercase and '?': plain VRRP */
        ['d'] = { .health = STATUS_DEGRADED },
        ['?'] = { .etcd = STATUS_ETCD_VOTER },
};

static const struct example {
        const char *masters;
        struct status_cluster cluster;
        const char *start, *action; /* the line begins with `start` and contains `action` */
        const char *note;           /* NULL: there is no second line */
} examples[] = {
        { "HHH",
          { STACKED },
          "Control plane is healthy and can tolerate the failure of 1 master.",
          "No action is needed",
          NULL },
        { "HHE",
          { STACKED },
          "Control plane is healthy, and its failure tolerance is unknown",
          "the etcd check is disabled on n3",
          NULL },
        { "HAA",
          { STACKED },
          "Control plane is healthy, and its failure tolerance is unknown",
          "the apiServer check is disabled on n2, n3",
          NULL },
        { "EEE",
          { EXTERNAL },
          "Control plane is healthy and can tolerate the failure of 1 master.",
          "No action",
          "etcd is external" },
        { "HXH",
          { STACKED },
          "Control plane is degraded and cannot tolerate the failure of another master",
          "Check the etcd pod on n2",
          NULL },
        { "HHHH",
          { STACKED },
          "Control plane is healthy and can tolerate the failure of 1 master.",
          "No action",
          NULL },
        { "HHHHH",
          { STACKED },
          "Control plane is healthy and can tolerate the failure of 2 masters.",
          "No action",
          NULL },
        { "HH",
          { STACKED },
          "Control plane is healthy but cannot tolerate the failure of a master.",
          "triarch join",
          NULL },
        { "H",
          { STACKED },
          "Control plane is healthy but cannot tolerate the failure of a master.",
          "triarch join",
          NULL },
        { "HHD",
          { STACKED },
          "Control plane is degraded and might not tolerate the failure of a master: n3 is degraded.",
          "shown below for n3",
          NULL },
        { "HHD",
          { STACKED, .rollout_running = true },
          "Control plane is degraded",
          "A rollout is in progress",
          NULL },
        { "HHD",
          { STACKED, .rollout_running = true, .rollout_halted = true },
          "Control plane is degraded",
          "Fix the problem",
          NULL },
        { "HHH",
          { STACKED, .rollout_running = true, .drain = { "n2", "pod a/b blocks it", false } },
          "Control plane is healthy",
          "The drain of n2 is waiting: pod a/b",
          NULL },
        { "HHH",
          { STACKED, .rollout_running = true, .rollout_halted = true,
            .drain = { "n2", "pod a/b blocks it", true } },
          "Control plane needs attention",
          "The drain of n2 was blocked, so the rollout failed: pod a/b",
          NULL },
        { "HHD", { STACKED, .lock_holder = "n3" }, "Control plane is degraded", "A planned restart", NULL },
        { "HDD", { STACKED, .lock_holder = "n3" }, "Control plane is degraded", "Fix the problem", NULL },
        { "HHU", { STACKED, .lock_holder = "n3" }, "Control plane is degraded", "may be restarting", NULL },
        { "HHR",
          { STACKED, .lock_halted = true },
          "Control plane is under maintenance",
          "halted and waits for you",
          NULL },
        { "R", { STACKED }, "Control plane is unavailable", "A planned restart", NULL },
        { "R", { STACKED, .lock_halted = true }, "Control plane is unavailable", "Fix the failures", NULL },
        { "HR",
          { STACKED, .quorum_lost = true },
          "Control plane is unavailable",
          "during a planned restart",
          NULL },
        { "HHC", { STACKED, .rollout_running = true }, "Control plane is degraded", "chronyc", NULL },
        { "HHC",
          { STACKED },
          "Control plane is degraded and can tolerate the failure of 1 master: n3 is degraded.",
          "`chronyc sources` on n3",
          NULL },
        { "HFH",
          { STACKED },
          "Control plane is degraded and might not tolerate the failure of another master: n2 is unhealthy.",
          "shown below for n2",
          NULL },
        { "HHU",
          { STACKED },
          "Control plane is degraded and cannot tolerate the failure of another master: n3 is unreachable.",
          "triarch-agent.service of n3",
          NULL },
        { "HHHHU",
          { STACKED },
          "Control plane is degraded and can tolerate the failure of 1 more master:",
          "n5 is unreachable",
          NULL },
        { "HHHUU",
          { STACKED },
          "Control plane is degraded and cannot tolerate",
          "n4, n5 are unreachable",
          NULL },
        { "HSH",
          { STACKED },
          "Control plane needs attention and can tolerate the failure of 1 master: n2 is in standby.",
          "`triarch vip standby off` on n2",
          NULL },
        { "HSS",
          { STACKED },
          "Control plane needs attention and cannot tolerate",
          "n2, n3 are in standby",
          NULL },
        { "HMH",
          { STACKED },
          "Control plane is under maintenance and might not tolerate",
          "triarch maintenance status",
          NULL },
        { "HMH",
          { EXTERNAL },
          "Control plane is under maintenance and might not tolerate",
          "triarch maintenance status",
          "etcd is external" },
        { "HHW",
          { STACKED },
          "Control plane is healthy and can tolerate the failure of 1 master.",
          "No action",
          "only one API server remains" },
        { "HFW", { STACKED }, "Control plane is degraded and cannot tolerate", "n2 is unhealthy", NULL },
        { "HWW", { STACKED }, "Control plane is healthy but cannot tolerate", "triarch join", NULL },
        { "FFW",
          { STACKED },
          "Control plane is unavailable",
          "no reachable master has a working API server",
          NULL },
        { "HHL",
          { STACKED },
          "Control plane needs attention and cannot tolerate",
          "n3 is not voting in etcd yet (learner)",
          NULL },
        { "DUU",
          { STACKED, .quorum_lost = true, .unowned_vip = "10.0.0.9" },
          "Control plane is unavailable from this master: quorum is lost (1 of 3 masters reachable, 2 "
          "needed).",
          "Start or reconnect n2, n3.",
          "on them first. Only if most masters are permanently lost, see: triarch recover --help" },
        { "DDD",
          { STACKED, .quorum_lost = true },
          "Control plane is unavailable from this master: quorum is lost",
          "Check etcd on the other masters",
          "triarch recover --help" },
        { "HHH",
          { STACKED, .unowned_vip = "10.0.0.9" },
          "Control plane is unavailable from this master: no master is known to hold the VIP 10.0.0.9.",
          "journalctl -u triarch-agent",
          NULL },
        { "SSS",
          { STACKED, .unowned_vip = "10.0.0.9" },
          "Control plane is unavailable",
          "standby off` on n1 or n2 or n3",
          NULL },
        { "HUU",
          { STACKED, .unowned_vip = "10.0.0.9" },
          "Control plane is unavailable",
          "triarch-agent.service on n2, n3",
          NULL },
        { "HHH",
          { STACKED, .vip_problem = "no eth0" },
          "Control plane is degraded: this master cannot hold the VIP.",
          "no eth0",
          NULL },
        { "DDD", { STACKED, .nospace = true }, "Control plane is read-only", "NOSPACE", NULL },
        { "HHH",
          { EXTERNAL },
          "Control plane is healthy and can tolerate the failure of 1 master.",
          "No action",
          "etcd is external" },
        { "HH",
          { EXTERNAL },
          "Control plane is healthy but cannot tolerate",
          "triarch join",
          "etcd is external" },
        { "HH",
          { K8S, .external_etcd = true },
          "Control plane is healthy and can tolerate the failure of 1 master.",
          "No action",
          "etcd is external" },
        { "HUU",
          { EXTERNAL, .quorum_lost = true },
          "Control plane is unavailable",
          "quorum is lost",
          "etcd is external" },
        { "h??",
          { K8S },
          "This master is healthy, but the health of n2, n3 is unknown, and so is the failure tolerance.",
          "triarch master list",
          NULL },
        { "d????",
          { K8S },
          "Control plane is degraded, and its failure tolerance is unknown",
          "n1 is degraded",
          NULL },
        { "h",
          { .has_vip = true },
          "This node is healthy, but the health of the other nodes is unknown",
          "`triarch status` on each node",
          NULL },
        { "HHH",
          { VIP_ONLY, .majority_election = true },
          "VIP group is healthy and can tolerate the failure of 1 node.",
          "No action",
          NULL },
        { "HHH",
          { VIP_ONLY },
          "VIP group is healthy and can tolerate the failure of 2 nodes.",
          "No action",
          NULL },
        { "h", { .complete = false }, "This node is healthy.", "no VIP and no control plane", NULL },
        { "",
          { .no_agent = true },
          "Control plane health is unknown: the agent is not running",
          "systemctl restart triarch-agent",
          NULL },
        { "",
          { .no_agent = true, .retired = "removed from etcd" },
          "This master is retired",
          "triarch reset",
          "removed from etcd" },
        { "FUU",
          { STACKED, .quorum_lost = true, .retired = "removed from etcd" },
          "This master is retired",
          "triarch reset",
          "removed from etcd" },
        { "HHH",
          { STACKED, .rollout_running = true },
          "Control plane is healthy and can",
          "A rollout is in progress",
          NULL },
        { "HHH",
          { STACKED, .rollout_running = true, .rollout_halted = true },
          "Control plane needs attention and can tolerate the failure of 1 master: a rollout is halted.",
          "triarch rollout retry",
          NULL },
        { "DHH",
          { STACKED, .cert_expired = true },
          "Control plane is degraded",
          "triarch certs renew all",
          NULL },
        { "HHH",
          { STACKED, .cert_expired = true, .ca_expired = true },
          "Control plane is degraded",
          "a CA certificate has expired",
          NULL },
        { "HHH",
          { STACKED, .warning = "etcd is close to its quota" },
          "Control plane needs attention and can",
          "etcd is close to its quota. See below.",
          NULL },
        { "HHH",
          { STACKED, .wrong_worker = "w1", .warning = "an add-on is failing" },
          "Control plane needs attention",
          ": the clock of w1 is wrong. See below.",
          NULL },
        { "HHC",
          { STACKED, WRONG_CLOCK("n3", 0.25) },
          "Control plane is degraded",
          "the clock of n3 is 0.250 s ahead of the other masters' clocks. Run `step=",
          NULL },
        { "HHF", { STACKED, WRONG_CLOCK("n3", 0.25) }, "Control plane is degraded", "Fix the failure", NULL },
        { "HHF",
          { STACKED, WRONG_CLOCK("n3", -3600), .chrony_unit = "chrony" },
          "Control plane is degraded",
          "hwclock -w; }` on n3.",
          NULL },
        { "FHH",
          { STACKED, WRONG_CLOCK("n1", 63115200), .cert_expired = true, .chrony_unit = "chrony" },
          "Control plane is degraded",
          "&& systemctl try-restart 'chrony.*' 'chronyd*' &&",
          NULL },
        { "FHH",
          { STACKED, WRONG_CLOCK("n1", 63115200), .quorum_lost = true, .chrony_unit = "" },
          "Control plane is unavailable from this master: the clock of n1 is 2 years ahead",
          "hwclock -w; }` on n1.",
          NULL },
        { "HHF",
          { STACKED, WRONG_CLOCK("n3", 600), .nospace = true },
          "Control plane is unavailable",
          "the clock of n3",
          "NOSPACE" },
        { "HHU",
          { STACKED, .mismatched_key_file = "/k" },
          "Control plane is degraded",
          "If n3 was restored from a backup, overwrite its /k",
          NULL },
        { "HUU",
          { STACKED, .mismatched_key_file = "/k", .quorum_lost = true },
          "Control plane is unavailable",
          "keys probably differ. If this machine was restored",
          NULL },
        { "HU",
          { STACKED, .mismatched_key_file = "/k", .unowned_vip = "10.0.0.9" },
          "Control plane is unavailable",
          "keys probably differ. If a machine was restored",
          NULL },
        { "HHH", { STACKED, .mismatched_key_file = "/k" }, "Control plane is healthy", "No action", NULL },
        { "HHH", { STACKED, .unprivileged = true }, "Control plane is healthy", "No action", "Run as root" },
};

static void judge(const struct example *x, unsigned missing, struct status_verdict *ret) {
        static const char *const names[] = { "n1", "n2", "n3", "n4", "n5" };
        struct status_cluster c = x->cluster;

        for (enum subject s = 0; s < SUBJECTS; s++)
                c.facts.v[s] = missing >> s & 1 ? (struct fact){} : fact_good();
        for (; c.n < ARRAY_SIZE(names) && x->masters[c.n]; c.n++) {
                c.masters[c.n] = kinds[(unsigned char)x->masters[c.n]];
                c.masters[c.n].name = names[c.n];
                c.masters[c.n].reason = c.masters[c.n].minor_fault ? "clock: wrong" : "";
                c.masters[c.n].fault = c.masters[c.n].minor_fault ? HEALTH_FAULT_CLOCK : HEALTH_FAULT_NONE;
                c.masters[c.n].self = c.n == 0;
        }
        status_verdict(&c, ret);
}

static void test_examples(void **state) {
        (void)state;
        for (const struct example *x = examples; x < examples + ARRAY_SIZE(examples); x++) {
                bool healthy = strstr(x->start, "is healthy") && !strstr(x->start, "unknown");
                struct status_verdict v;

                judge(x, 0, &v);
                if (strncmp(v.line, x->start, strlen(x->start)) != 0 || !strstr(v.line, x->action) ||
                    (x->note ? !strstr(v.note, x->note) : *v.note != '\0') || v.healthy != healthy)
                        fail_msg("example %td (%s):\n%s\n%s", x - examples, x->masters, v.line, v.note);
        }
}

static void test_a_missing_fact_never_improves_a_verdict(void **state) {
        (void)state;
        for (const struct example *x = examples; x < examples + ARRAY_SIZE(examples); x++)
                for (enum subject s = 0; s < SUBJECTS; s++) {
                        const bool has_subjects = x->cluster.kubernetes || x->cluster.has_vip;
                        struct status_verdict full, v;

                        judge(x, 0, &full);
                        judge(x, 1U << s, &v);
                        if ((v.healthy && has_subjects) || v.unavailable != full.unavailable ||
                            v.tolerance > full.tolerance || (v.unknown && !full.healthy && !full.unknown) ||
                            strstr(v.line, "No action"))
                                fail_msg("example %td without %s:\n%s\n%s", x - examples,
                                         subject_table[s].name, full.line, v.line);
                }
}

static void test_failed_master_mentions_recovery_only_with_its_data(void **state) {
        static const enum health_fault faults[] = { HEALTH_FAULT_API_SERVER, HEALTH_FAULT_ETCD,
                                                    HEALTH_FAULT_LINK };
        struct status_cluster c = { STACKED, .quorum_lost = true, .n = 2,
                                    .masters = { kinds['F'], kinds['U'] } };
        struct status_verdict v;

        (void)state;
        c.masters[0].self = true;
        c.masters[0].name = c.masters[1].name = c.masters[0].reason = c.masters[1].reason = "";
        for (size_t i = 0; i < ARRAY_SIZE(faults); i++) {
                c.masters[0].fault = faults[i];
                status_verdict(&c, &v);
                assert_int_equal(strstr(v.note, "recover") != NULL, i == 0);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_examples),
                cmocka_unit_test(test_a_missing_fact_never_improves_a_verdict),
                cmocka_unit_test(test_failed_master_mentions_recovery_only_with_its_data),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
