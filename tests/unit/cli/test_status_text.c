/* What `triarch status` prints of an agent's report, and of one that is hostile or broken. */
#include "tests/unit/cli/status_print.h"
#include "tests/unit/report_world.h"

/* Literals of several parts, which inside a list would look like a forgotten comma. */
#define NODE  "node     n2 (10.0.0.2), agent " TRIARCH_VERSION " up 10.0 s"
#define CLOCK "clock    " BOTH_TIMES

static const struct status_options verbose = { .verbose = true };

/* In the text that `triarch status -v` prints. */
static void has_lines(const struct report *r, const char *const *want, size_t n_want) {
        CLEANUP(freep) char *text = NULL;
        json_t *o = json_of(r);
        size_t n;
        FILE *f = open_memstream(&text, &n);

        assert_non_null(f);
        print_status(f, o, (struct status){ .options = verbose });
        fclose(f);
        json_decref(o);
        for (size_t i = 0; i < n_want; i++)
                has_line(text, want[i]);
}

static void test_text(void **state) {
        static const char *const want[] = {
                NODE,
                "vip      10.0.0.9 on eth0, router 9: backup for 6.0 s, priority 115 of 230",
                "holder   n1 (10.0.0.1)",
                "  n1  10.0.0.1  priority 125  degraded  40 ms ago",
                "  apiServer  healthy   answers 200",
                CLOCK,
                "etcd     has a leader; this member is a follower",
                "  2026-11-23T04:38:42.005Z  state  backup -> active: no advertisement from an active router",
        };
        struct world w;

        (void)state;
        snapshot(&w);
        health_tick(&w.health, SEC(3));
        has_lines(&w.report, want, ARRAY_SIZE(want));
}

static void test_members_text(void **state) {
        static const char *const want[] = {
                "holder   n2 (10.0.0.2)",
                "lease    a majority is 2 of 3 members, list generation 5, 239 ms left",
                "members",
                "  n1  10.0.0.1  backup   priority 250  degraded  30 ms ago, in standby, clock "
                "-0.250 s, key 2, "
                "list 5: etcd: no leader",
                "warning  etcd's database file is close to the quota, at which etcd rejects writes. To "
                "shrink it now, run `triarch maintenance defragment` on each master",
                "  n3  10.0.0.3  witness  priority   0  unknown   never seen",
                "keys     /k: is gone (the previous keys remain in use)",
                "refused  3 datagrams on eth0 that failed authentication: they are forged, or a member has "
                "different "
                "keys in "
                "/k",
        };
        struct world w;

        (void)state;
        snapshot_sealed(&w);
        has_lines(&w.report, want, ARRAY_SIZE(want));
}

/* Returns the text of a report in which two of three members are unreachable. */
static char *text_of_lone_master(const char *etcd, const struct status_options *options) {
        CLEANUP(freep) char *input = NULL;
        char *text = NULL;
        size_t n;
        FILE *f = open_memstream(&text, &n);
        json_t *o;

        assert_true(
                asprintf(&input,
                         "{\"cluster\": {}, \"etcd\": %s, \"vips\": [{\"state\": \"backup\", \"election\": "
                         "\"majority\", "
                         "\"majority\": 2, "
                         "\"members\": 3, \"generation\": 5}], \"members\": [{\"name\": \"n1\", \"self\": "
                         "true}, "
                         "{\"name\": \"n2\", \"session\": false}, {\"name\": \"n3\", \"session\": false}]}",
                         etcd) > 0);
        o = json_loads(input, 0, NULL);
        print_status(f, o, (struct status){ .options = *options });
        fclose(f);
        json_decref(o);
        return text;
}

static void test_lost_quorum(void **state) {
        CLEANUP(freep) char *lost = text_of_lone_master("{\"hasLeader\": false}", &verbose);
        CLEANUP(freep) char *agents_only = text_of_lone_master("{\"hasLeader\": true}", &verbose);
        CLEANUP(freep) char *external = text_of_lone_master("null", &verbose);

        (void)state;
        has_line(lost, "Control plane is unavailable from this master: quorum is lost (1 of 3 masters "
                       "reachable, 2 needed). Start or reconnect n2, n3.");
        has_line(lost, "The other masters may still have a quorum without this one. Run `triarch status` on "
                       "them first. Only if most masters are permanently lost, see: triarch recover --help");
        has_line(lost, "lease    no majority: 1 of 3 members reachable, 2 needed, list generation 5");
        assert_null(strstr(agents_only, "quorum"));
        assert_non_null(strstr(external, "quorum is lost"));
        assert_null(strstr(external, "recover"));
}

static void test_faulty_master_does_not_mention_recovery(void **state) {
        static const struct {
                const char *etcd;
                struct status_options options;
        } examples[] = {
                { "{\"hasLeader\": false}", { .address_changed = true } },
                { "{\"hasLeader\": false}", { .no_etcd_data = true } },
                { "{\"hasLeader\": null}", { 0 } },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(examples); i++) {
                CLEANUP(freep) char *text = text_of_lone_master(examples[i].etcd, &examples[i].options);

                assert_non_null(strstr(text, "Run `triarch status` on them first."));
                assert_null(strstr(text, "recover"));
        }
}

static struct status_findings healthy_findings(void) {
        static struct status_cert cert = { .leaf.path = "/a.crt", .days_left = 300 };

        return (struct status_findings){
                .facts = facts_all(fact_good()),
                .etcd.listing = STATUS_MEMBERS_LISTED,
                .etcd.members.v = { { .name = "n1", .peer_url = "https://10.0.0.1:2380" },
                                    { .name = "n2", .peer_url = "https://10.0.0.2:2380" },
                                    { .name = "n3", .peer_url = "https://10.0.0.3:2380" } },
                .etcd.members.n = 3,
                .certs = { true, &cert, .n = 1 },
        };
}

/* Returns the default output for three healthy masters, after merging the JSON object `changes` into the
 * report. In `changes`, single quotes stand for double quotes. */
static char *summary_with(const char *changes, struct status_findings found) {
        static const char *const names[] = { "n1", "n2", "n3" };
        CLEANUP(freep) char *quoted = strdup(changes);
        json_t *members = json_array(), *o;
        char *text = NULL;
        size_t n;
        FILE *f = open_memstream(&text, &n);

        for (int i = 0; i < 3; i++)
                json_array_append_new(members, json_pack("{s:s, s:o, s:b, s:b, s:s}", "name", names[i],
                                                         "address", json_sprintf("10.0.0.%d", i + 1), "self",
                                                         i == 0, "session", true, "class", "healthy"));
        o = json_pack("{s:s, s:s, s:{}, s:o, s:[{s:s, s:[s], s:s, s:s}], s:[{s:s, s:s}]}", "node", "n1",
                      "class", "healthy", "cluster", "members", members, "vips", "address", "10.0.0.9",
                      "addresses", "10.0.0.9", "election", "majority", "owner", "10.0.0.2", "checks", "name",
                      "etcd", "class", "healthy");
        for (char *p = quoted; (p = strchr(p, '\''));)
                *p = '"';
        assert_int_equal(json_object_update_new(o, json_loads(quoted, 0, NULL)), 0);
        print_status(f, o, (struct status){ .found = found });
        fclose(f);
        json_decref(o);
        return text;
}

static void test_healthy_summary(void **state) {
        CLEANUP(freep)
        char *text = summary_with("{'etcd': {'hasLeader': true, 'isLeader': true}}", healthy_findings());

        (void)state;
        assert_string_equal(
                text,
                "Control plane is healthy and can tolerate the failure of 1 master. No action is needed.\n"
                "\n"
                "NAME  NODE IP   HEALTH   VIP       ETCD    NOTES\n"
                "n1    10.0.0.1  healthy  -         leader  this node\n"
                "n2    10.0.0.2  healthy  10.0.0.9  voter\n"
                "n3    10.0.0.3  healthy  -         voter\n"
                "\n"
                "certs    /a.crt expires in 300 days\n");
}

static void expect_summary(const char *changes, struct status_findings found, const char *verdict,
                           const char *detail) {
        CLEANUP(freep) char *text = summary_with(changes, found);

        if (!strstr(text, verdict) || !strstr(text, detail))
                fail_msg("expected \"%s\" and \"%s\" in:\n%s", verdict, detail, text);
}

/* Returns the healthy findings with one field replaced. */
#define WITH(field, ...)                                                                                     \
        ({                                                                                                   \
                struct status_findings found_ = healthy_findings();                                          \
                found_.field = (__typeof__(found_.field)){ __VA_ARGS__ };                                    \
                found_;                                                                                      \
        })

static void test_etcd_reaches_the_summary(void **state) {
        (void)state;
        expect_summary("{}", WITH(etcd.nospace, true), "is read-only", "alarm    NOSPACE");
        expect_summary("{}", WITH(etcd, STATUS_MEMBERS_FAILED, .error.message = "time\nout"),
                       "cannot be listed", "list the members: time\\x0aout");
        expect_summary("{}", WITH(etcd, .listing = STATUS_MEMBERS_NO_ACCESS), "Run as root",
                       "10.0.0.9  unknown");
        expect_summary("{'members': []}",
                       WITH(etcd, STATUS_MEMBERS_LISTED, .members = { .v[0].name = "n1", .n = 1 },
                            .responds = { STATUS_FLAG_NO }),
                       "n1 is without a working etcd member", "etcd does not respond");
        expect_summary(
                "{}",
                WITH(etcd.members, .v[0] = { .peer_url = "https://10.0.0.4:2380", .learner = true }, .n = 1),
                "10.0.0.4 is not voting", "learner\n");
}

static void test_table_has_all_vips_and_the_leader(void **state) {
        struct status_findings found = healthy_findings();

        (void)state;
        expect_summary("{'vips': [{'address': '10.0.0.9', 'addresses': ['10.0.0.9', 'fd00::9'], "
                       "'owner': '10.0.0.2'}]}",
                       found, "is healthy", "healthy  10.0.0.9,fd00::9  voter");
        found.etcd.leader = found.etcd.members.v[1].id = 7;
        /* The agent's last probe may be older than an election. */
        expect_summary("{'etcd': {'isLeader': true}}", found, "voter   this node", "10.0.0.9  leader\n");
}

static void test_findings_reach_the_summary(void **state) {
        struct status_cert expired = { .leaf.path = "/a.crt", .days_left = -3 };
        struct status_findings found = WITH(has_capacity, true);

        (void)state;
        expect_summary("{}", WITH(certs, true, &expired, .n = 1), "has expired", "expired 2 days ago");
        expect_summary("{}", WITH(snapshot, true, true, .age_s = 999999), "is overdue. See below",
                       "\nsnapshot ");
        expect_summary("{}", WITH(rollout.summary, .known = true, .running = true, .halted = true),
                       "a rollout is halted", "rollout undo");
        expect_summary("{}", WITH(end_of_life, .notice = "old"), "is healthy", "\nversion  old\n");
        found.capacity = (struct capacity){ .nodes = 4, .max_nodes = 5, .pod_network_low = true };
        expect_summary("{}", found, "running out of node ranges", "only 1 more node can");
        found.capacity = (struct capacity){ 300, UINT_MAX, .defaults = { "a", "b" }, .n_defaults = 2 };
        expect_summary("{}", found, "runs with default limits",
                       "nodes    300\nwarning  default limits are in use for a, b. ");
        expect_summary("{}",
                       WITH(addons,
                            .v[0].health = { "flannel", ADDON_FAILING, .desired = 3, .cause = "why\n" },
                            .n = 1),
                       "an add-on is failing", "flannel is failing (0 of 3 pods ready): why\\x0a");
        expect_summary("{}", WITH(addons, .v[0].health = { "CoreDNS", .state = ADDON_WAITING }, .n = 1),
                       "is healthy", "CoreDNS is waiting");
        expect_summary("{}",
                       WITH(addons, .v[0] = { .health.name = "flannel", .ignored_policies = 2 }, .n = 1),
                       "NetworkPolicies are not enforced", "2 NetworkPolicies have no effect");
        expect_summary("{}",
                       WITH(addons,
                            .v[0] = { .health.name = "flannel",
                                      .ignored_policies = 1,
                                      .policies_cause = "no image" },
                            .n = 1),
                       "NetworkPolicies are not enforced",
                       "kube-network-policies does not work there: no image");
}

static void test_problems_reach_the_summary(void **state) {
        static const char *const examples[][3] = {
                { "{'etcdSpace': [{'name': 'n2', 'warning': 'data'}]}", "close to its quota", "\nspace " },
                { "{'checks': [{'name': 'etcd', 'class': 'degraded'}]}", "check is failing",
                  "  etcd  degraded" },
                { "{'vips': [{'address': '10.0.0.9', 'owner': ''}]}", "is unavailable",
                  "hold the VIP 10.0.0.9" },
                { "{'nodes': null}", "1 master. The state of the nodes is unknown. See below.\n",
                  "journalctl -u triarch-dns" },
                { "{'nodes': {'updated': 1, 'failover': 'disabled', 'members': 3, 'total': 4, 'notReady': 1, "
                  "'unreachable': 0, 'tooLarge': false, 'failures': [{'name': 'w1', 'ready': false, "
                  "'outOfService': false, 'action': 'none', 'since': 0, 'votes': 0, 'leaseStale': false}]}}",
                  "1 master. Node w1 is not ready. See below.\n", "\nnode     w1 is not ready" },
                { "{'members': []}", "the health of n2, n3 is unknown", "10.0.0.2  unknown  10.0.0.9" },
                { "{'members': [], 'reason': 'etcd: slow (withheld)'}", "n1 is degraded",
                  "this node, etcd: slow" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(examples); i++)
                expect_summary(examples[i][0], healthy_findings(), examples[i][1], examples[i][2]);
}

static void test_old_rejections_are_not_shown(void **state) {
        CLEANUP(freep)
        char *recent = summary_with("{'nodes': null, 'transports': [{'refused': {'stranger': 4, 'key': 5}, "
                                    "'unknownSenderAgeMs': 900, 'unauthenticatedAgeMs': 900}]}",
                                    healthy_findings());
        CLEANUP(freep)
        char *old = summary_with("{'nodes': null, 'transports': [{'refused': {'stranger': 4, 'key': 5}, "
                                 "'unknownSenderAgeMs': 31000, 'unauthenticatedAgeMs': 31000}]}",
                                 healthy_findings());

        (void)state;
        assert_non_null(strstr(recent, "refused  4 datagrams"));
        assert_non_null(strstr(recent, "refused  5 datagrams"));
        assert_null(strstr(old, "refused"));
}

static void test_rejections_during_a_join_are_not_shown(void **state) {
        CLEANUP(freep)
        char *ended = summary_with("{'nodes': null, 'transports': [{'refused': {'stranger': 4}, "
                                   "'unknownSenderAgeMs': 5000, 'generationAgeMs': 6000}]}",
                                   healthy_findings());

        (void)state;
        assert_null(strstr(ended, "refused"));
        expect_summary("{'nodes': null, 'transports': [{'refused': {'stranger': 4}, "
                       "'unknownSenderAgeMs': 900, 'generationAgeMs': 6000}]}",
                       healthy_findings(), "is healthy", "refused  4 datagrams");
}

static void test_components_of_other_masters(void **state) {
        (void)state;
        expect_summary("{'members': [{'name': 'n1', 'self': true, 'class': 'healthy'}, "
                       "{'name': 'n2', 'session': true, 'class': 'healthy', 'registration': 'noNode'}, "
                       "{'name': 'n3', 'session': true, 'class': 'healthy', "
                       "'components': [{'name': 'kube-controller-manager', 'state': 'unhealthy'}]}]}",
                       healthy_findings(),
                       "1 master: kube-controller-manager fails its liveness probe on n3.",
                       "liveness probe\n\nproblem  the Node n2 does not exist. Run");
}

/* What other machines call themselves makes no line and moves no cursor. */
static void test_text_of_hostile_names(void **state) {
        static const char input[] = "{\"peers\": [{\"name\": \"x\\nclass    healthy\\u001b[A\\u202e\"}],"
                                    " \"vip\": {\"state\": \"backup\"}}";
        CLEANUP(freep) char *text = NULL;
        json_t *o = json_loads(input, 0, NULL);
        size_t n;
        FILE *f = open_memstream(&text, &n);

        (void)state;
        assert_non_null(o);
        assert_non_null(f);
        print_status(f, o, (struct status){ .options = verbose });
        fclose(f);
        json_decref(o);
        assert_non_null(strstr(text, "  x\\x0aclass    healthy\\x1b[A\\xe2\\x80\\xae "));
        assert_null(strstr(text, "\nclass    healthy"));
}

static void test_text_of_anything(void **state) {
        static const char *const inputs[] = {
                "{}", "{\"vip\":{}, \"peers\":[1], \"history\":[null]}",
                "{\"vip\":[], \"checks\":{\"a\":1}, \"etcd\":{}}",
                "{\"vips\":[1,{}], \"members\":[null,{\"ageMs\":\"x\"}], \"transports\":{}}",
                "{\"vips\":[{}], \"transports\":[1,{\"refused\":{\"tag\":\"x\",\"key\":2}}]}"
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(inputs); i++) {
                json_t *o = json_loads(inputs[i], 0, NULL);
                FILE *f = fopen("/dev/null", "w");

                assert_non_null(o);
                assert_non_null(f);
                print_status(f, o, (struct status){ .options = verbose });
                fclose(f);
                json_decref(o);
        }
}

static void test_no_request_to_a_failing_api_server(void **state) {
        json_t *report = json_pack("{s:[{s:s, s:s}]}", "checks", "name", "apiServer", "last", "timeout");
        CLEANUP(status_report_done) struct status_report r = { 0 };

        (void)state;
        assert_int_equal(status_report_read(report, STATUS_VERBATIM, &r, NULL), 0);
        assert_false(status_api_may_respond(&r));
        json_decref(report);
}

static void test_what_cannot_be_checked_is_named(void **state) {
        struct status_findings found = healthy_findings();
        struct fact *facts = found.facts.v;

        (void)state;
        facts[SUBJECT_CAPACITY] = facts[SUBJECT_ADDONS] = fact_unknown(FACT_FAILED, "HTTP\n403");
        expect_summary("{}", found, "is only partly checked and can tolerate the failure of 1 master: ",
                       "cannot check the number of nodes and the add-ons: HTTP\\x0a403.\n");
        expect_summary(
                "{'unknown': [{'subject': 'components', 'cause': 'stale', 'ageSeconds': 300, 'reason': "
                "'why'}]}",
                found,
                "tolerance is unknown: cannot check the scheduler and controller manager (for 5 min): why.",
                "\nunknown  cannot check the number of nodes and the add-ons");
        found.snapshot = (struct status_snapshot){ true, true, .age_s = 999999 };
        expect_summary("{}", found, "needs attention", "\nunknown  cannot check the number of nodes");
}

static void test_expected_gaps_are_no_alarm(void **state) {
        static const char *const reports[] = {
                "{}", /* of an older release */
                "{'unknown': [{'subject': 'components', 'cause': 'starting'}]}",
                "{'unknown': [{'subject': 'clocks', 'cause': 'new', 'expected': true}]}",
        };
        static const char stale[] =
                "{'unknown': [{'subject': 'rollout', 'cause': 'stale', 'reason': 'why'}]}";
        struct status_findings found = healthy_findings();

        (void)state;
        expect_summary(stale, found, "is healthy",
                       "No action is needed"); /* the command has read it itself */
        found.facts = facts_all(fact_skipped(FACT_UNPRIVILEGED));
        for (size_t i = 0; i < ARRAY_SIZE(reports); i++)
                expect_summary(reports[i], found, "is healthy", "No action is needed");
        expect_summary(stale, found, "is only partly checked", "the rollouts: why");
}

static void test_advice_for_a_full_disk(void **state) {
        CLEANUP(freep)
        char *text = summary_with(
                "{'members': [{'name': 'n1', 'self': true, 'class': 'degraded', 'fault': 'diskFull'}]}",
                healthy_findings());

        (void)state;
        assert_non_null(strstr(text, "for n1. Enlarge its disk"));
        assert_null(strstr(text, "triarch logs"));
}

static void test_findings_change_only_the_wording(void **state) {
        struct node_finding v[] = { { "n2", "Swap", "swap is on", "swapoff -a" },
                                    { "w1", "Swap", "swap is on", "swapoff -a" },
                                    { "w2", "Swap", "swap is on", "other" } };
        struct status_findings found = healthy_findings();

        (void)state;
        found.nodes = (struct node_findings){ .v = v, .n = ARRAY_SIZE(v) };
        expect_summary(
                "{}", found, "is healthy and can tolerate the failure of 1 master. See the warnings below.\n",
                "warning  n2, w1 [Swap]: swap is on\n         Run on n2, w1: swapoff -a\nwarning  w2 [Swap]");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_no_request_to_a_failing_api_server),
                cmocka_unit_test(test_text),
                cmocka_unit_test(test_members_text),
                cmocka_unit_test(test_lost_quorum),
                cmocka_unit_test(test_faulty_master_does_not_mention_recovery),
                cmocka_unit_test(test_healthy_summary),
                cmocka_unit_test(test_what_cannot_be_checked_is_named),
                cmocka_unit_test(test_expected_gaps_are_no_alarm),
                cmocka_unit_test(test_advice_for_a_full_disk),
                cmocka_unit_test(test_findings_change_only_the_wording),
                cmocka_unit_test(test_table_has_all_vips_and_the_leader),
                cmocka_unit_test(test_etcd_reaches_the_summary),
                cmocka_unit_test(test_findings_reach_the_summary),
                cmocka_unit_test(test_problems_reach_the_summary),
                cmocka_unit_test(test_old_rejections_are_not_shown),
                cmocka_unit_test(test_rejections_during_a_join_are_not_shown),
                cmocka_unit_test(test_components_of_other_masters),
                cmocka_unit_test(test_text_of_hostile_names),
                cmocka_unit_test(test_text_of_anything),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
