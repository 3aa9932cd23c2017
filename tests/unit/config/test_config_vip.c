/* Virtual addresses: their groups, what follows from the members and from the address, and warnings. */
#include "tests/unit/config_text.h"

static const char groups[] =
        "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nnodeName: n2\nclusterName: lab\n"
        "membersGeneration: 3\nsocket: /run/a/agent.sock\nvip:\n"
        "- address: [10.0.0.9/24, 'fd00::9/64']\n  interface: eth0\n  transport: sealed\n  keyFile: /k\n"
        "  port: 8000\n  advertisementInterval: 15ms\n  preemptDelay: 2s\n  removalBudget: 7ms\n"
        "  virtualMAC: true\n  accept: false\n  standby: true\n"
        "  members:\n  - {name: n1, address: 10.0.0.1, id: 1234567890123456}\n"
        "  - {name: n2, address: 10.0.0.2}\n  - {name: n3, address: 10.0.0.3, witness: true}\n"
        "- {address: 10.0.0.10/24, interface: eth0, transport: sealed, election: priority}\n"
        "- {address: 'fd00::10/64', interface: eth0, transport: ip, virtualRouterID: 9, checksum: rfc9568}\n"
        "- {address: 10.0.0.11/24, interface: eth0, transport: ip, virtualRouterID: 9, version: 2,\n"
        "   advertisementInterval: 3s}\n";

static void test_several_groups(void **state) {
        CLEANUP(config_freep) struct config *c = parse(groups, NULL);
        const struct vip_config *v = c->vips.items;

        (void)state;
        assert_int_equal(c->vips.n, 4);
        assert_string_equal(c->cluster_name, "lab");
        assert_string_equal(c->state_dir, "/run/a");
        assert_int_equal(c->members_generation, 3);
        assert_int_equal(v[0].n_addresses, 2);
        assert_string_equal(vrrp_ip_text(&v[0].addresses[1].ip).v, "fd00::9");
        assert_int_equal(v[0].addresses[1].prefix, 64);
        assert_int_equal(v[0].election, VIP_ELECTION_MAJORITY);
        assert_int_equal(v[0].interval_us, 15000);
        assert_int_equal(v[0].preempt_delay_us, 2000000);
        assert_int_equal(v[0].removal_us, 7000);
        assert_true(v[0].virtual_mac && !v[0].accept && v[0].standby);
        assert_true(config_member_id(&v[0].members[0]) == 0x1234567890123456);
        assert_true(v[0].members[2].witness);
        assert_string_equal(vrrp_ip_text(&v[0].self).v, "10.0.0.2");
        /* the second sealed group has the first one's members, key and port, and its own election */
        assert_int_equal(v[1].election, VIP_ELECTION_PRIORITY);
        assert_int_equal(v[1].n_members, 3);
        assert_string_equal(v[1].members[1].name, "n2");
        assert_string_equal(v[1].key_file, "/k");
        assert_int_equal(v[1].port, 8000);
        assert_int_equal(v[1].vrid, 10);
        assert_int_equal(v[1].priority, 230);
        assert_true(v[1].accept && !v[1].standby);
        /* one router ID, but one family each */
        assert_int_equal(v[2].checksum, VIP_CHECKSUM_RFC9568);
        assert_null(v[2].key_file);
        assert_int_equal(v[3].version, 2);
        assert_int_equal(v[3].interval_us, 3000000);
        expect_round_trip(c);
}

static void test_many_groups(void **state) {
        static const char end[] = "  keyFile: /k\n  members: [{name: n1, address: 10.9.0.1}]\n";
        char text[32768];
        int len =
                snprintf(text, sizeof text,
                         "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nnodeName: n1\nvip:\n");

        (void)state;
        for (unsigned i = 1; i <= CONFIG_MAX_VIPS; i++)
                len += snprintf(text + len, sizeof text - (size_t)len,
                                "- address: 10.9.1.%u/16\n  virtualRouterID: %u\n%s", i < 255 ? i : 0, i,
                                i == 1 ? end : "");
        CLEANUP(config_freep) struct config *c = parse(text, NULL);
        assert_int_equal(c->vips.n, 255);
        assert_int_equal(c->vips.items[254].vrid, 255);
        assert_int_equal(c->vips.items[254].n_members, 1);
        expect_round_trip(c);
}

static void test_priority_by_position(void **state) {
        static const uint8_t expected[] = { 250, 230, 210, 190, 170, 150, 130, 130 };

        (void)state;
        for (unsigned i = 0; i < ARRAY_SIZE(expected); i++) {
                char text[1024], name[16];
                const struct config_flags flags = { .node_name = name };
                int len = snprintf(text, sizeof text,
                                   "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"
                                   "vip:\n  address: 10.0.0.200/24\n  transport: ip\n  members:\n");

                for (unsigned j = 0; j < ARRAY_SIZE(expected); j++)
                        len += snprintf(text + len, sizeof text - (size_t)len,
                                        "  - {name: n%u, address: 10.0.0.%u}\n", j, j + 1);
                snprintf(name, sizeof name, "n%u", i);
                CLEANUP(config_freep) struct config *c = parse(text, &flags);
                assert_int_equal(c->vips.items[0].priority, expected[i]);
        }
}

static void test_router_id_from_the_address(void **state) {
        const struct config_flags a = { .vip = "10.0.4.7/16", .node_name = "n", .cluster = true };
        const struct config_flags b = { .vip = "10.0.4.0/16", .node_name = "n", .cluster = true };
        CLEANUP(config_freep) struct config *c = parse("", &a), *d = parse("", &b);

        (void)state;
        assert_int_equal(c->vips.items[0].vrid, 7);
        assert_int_equal(d->vips.items[0].vrid, 255);
}

/* The ids of lists that several machines derive for themselves must not change from version to version. */
static void test_member_ids(void **state) {
        static char host1[] = "host1";
        const struct member derived = { .name = host1 }, given = { .name = host1, .id = 7 };

        (void)state;
        assert_true(config_member_id(&derived) == 0xc0365b5a3867cc38);
        assert_int_equal(config_member_id(&given), 7);
}

/* ---- warnings ---- */

static void count(void *userdata, const char *text) {
        assert_non_null(text);
        ++*(unsigned *)userdata;
}

#define BOTH                                                                                                 \
        "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nnodeName: a\n"                          \
        "vip: {address: [10.0.0.9/24, 'fd00::9/64']}\n"                                                      \
        "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"

/* 33 is what a degraded node advertises. */
static void test_low_priority_is_told(void **state) {
        static const char text[] =
                "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nnodeName: a\nvip: "
                "{address: 10.0.0.9/24, interface: e, transport: ip, priority: %u}\n";
        static const struct {
                unsigned priority, warnings;
        } cases[] = { { 33, 1 }, { 34, 0 } };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(config_freep) struct config *c = NULL;
                char doc[256];
                unsigned n = 0;

                snprintf(doc, sizeof doc, text, cases[i].priority);
                c = parse(doc, NULL);
                config_warnings(c, count, &n);
                assert_int_equal(n, cases[i].warnings);
        }
}

static void test_warnings(void **state) {
        CLEANUP(config_freep) struct config *three = parse(alone, NULL);
        CLEANUP(config_freep)
        struct config *two = parse("apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nnodeName: a\n"
                                   "vip: {address: 10.0.0.9/24, keyFile: /k, members: [{name: a, address: "
                                   "10.0.0.1}, {name: b, address: "
                                   "10.0.1.1}]}\n",
                                   NULL);
        CLEANUP(config_freep)
        struct config *uncertified = parse(BOTH, NULL);
        CLEANUP(config_freep)
        struct config *certified = parse(BOTH "apiServer: {certSANs: [a.b, 'fd00:0::9']}\n", NULL);
        unsigned n = 0;

        (void)state;
        config_warnings(three, count, &n);
        assert_int_equal(n, 0);
        config_warnings(two, count, &n);
        assert_int_equal(n, 2); /* two members, one of them elsewhere */
        n = 0;
        config_warnings(uncertified, count, &n);
        assert_int_equal(n, 1);
        config_warnings(certified, count, &n);
        assert_int_equal(n, 1);
}

static void expect_size(enum vip_election e, size_t n, size_t witnesses, const char *want) {
        char text[256];
        bool said = config_size_warning(e, n, witnesses, text, sizeof text);

        assert_true(strlen(said ? text : "") < sizeof text - 1);
        if (said != (want != NULL) || (said && !strstr(text, want)))
                fail_msg("%zu members: %s, wanted %s", n, said ? text : "nothing", want ? want : "nothing");
}

/* Each says what deaths do. */
static void test_numbers_of_members(void **state) {
        (void)state;
        expect_size(VIP_ELECTION_MAJORITY, 0, 0, NULL); /* not known yet */
        expect_size(VIP_ELECTION_MAJORITY, 1, 0, "one member, the VIP is unavailable if that member fails");
        expect_size(VIP_ELECTION_MAJORITY, 2, 0, "two members, the VIP is unavailable if either fails");
        expect_size(VIP_ELECTION_MAJORITY, 2, 1, "two members, the VIP is unavailable if either fails");
        expect_size(VIP_ELECTION_MAJORITY, 3, 0, NULL);
        expect_size(VIP_ELECTION_MAJORITY, 3, 1, NULL);
        expect_size(VIP_ELECTION_MAJORITY, 3, 2, "all members but one are witnesses");
        expect_size(VIP_ELECTION_MAJORITY, 4, 0,
                    "4 members, the VIP tolerates 1 failure, the same as with 3. After 2 failures, 2 of 4 "
                    "are not a majority");
        expect_size(VIP_ELECTION_MAJORITY, 6, 0,
                    "tolerates 2 failures, the same as with 5. After 3 failures, 3 of 6 are not a majority");
        expect_size(VIP_ELECTION_MAJORITY, 14, 0,
                    "tolerates 6 failures, the same as with 13. After 7 failures");
        expect_size(VIP_ELECTION_PRIORITY, 1, 0, NULL);
        expect_size(VIP_ELECTION_PRIORITY, 2, 0, "both take the VIP");
        expect_size(VIP_ELECTION_PRIORITY, 4, 0, NULL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_priority_by_position),
                cmocka_unit_test(test_router_id_from_the_address),
                cmocka_unit_test(test_several_groups),
                cmocka_unit_test(test_many_groups),
                cmocka_unit_test(test_member_ids),
                cmocka_unit_test(test_warnings),
                cmocka_unit_test(test_low_priority_is_told),
                cmocka_unit_test(test_numbers_of_members),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
