/* The decision whether a machine is the node that its files describe. */
#include "agent/state/members/self.h"
#include "tests/unit/tmpdir.h"

#define OWN   "https://[fd00::3]:2380"
#define OTHER "https://[fd00::4]:2380"

static const struct example {
        const char *what;
        enum self_verdict verdict;
        struct self_facts facts;   /* of n3 at fd00::3 */
        struct etcd_member listed; /* without an ID: etcd is unreachable */
} examples[] = {
        { "a master", SELF_GENUINE, { .id = 3 }, { .id = 3, .name = "n3", .peer_url = OWN } },
        { "a master without a quorum", SELF_GENUINE, { .id = 3 }, { 0 } },
        { "no stored ID", SELF_GENUINE, { 0 }, { .id = 3, .name = "n3", .peer_url = OWN } },
        { "an adopted member with another name",
          SELF_GENUINE,
          { .id = 3 },
          { .id = 3, .name = "etcd3", .peer_url = OWN } },
        { "a peer URL with a host name",
          SELF_GENUINE,
          { .id = 3 },
          { .id = 3, .name = "n3", .peer_url = "https://n3:2380" } },
        { "a removed master", SELF_GENUINE, { .id = 3 }, { .id = 4, .name = "n4", .peer_url = OTHER } },
        { "an interrupted repair", SELF_GENUINE, { .id = 3 }, { .id = 4, .peer_url = OWN, .learner = true } },
        { "a join that lost its address",
          SELF_GENUINE,
          { .node_ip_missing = true },
          { .id = 4, .peer_url = OWN, .learner = true } },
        { "an old worker with a new address",
          SELF_GENUINE,
          { .node_ip_missing = true, .node_ip_floats = true },
          { 0 } },
        { "its clone",
          SELF_CLONE,
          { .node_ip_missing = true, .node_ip_floats = true, .original_answers = true },
          { 0 } },
        { "the original is off",
          SELF_NO_NODE_IP,
          { .id = 3, .node_ip_missing = true },
          { .id = 3, .name = "n3", .peer_url = OWN } },
        { "the original is being repaired",
          SELF_NO_NODE_IP,
          { .id = 3, .node_ip_missing = true },
          { .id = 4, .peer_url = OWN, .learner = true } },
        { "the same address", SELF_SHARED_NODE_IP, { .id = 3, .node_ip_shared = true }, { 0 } },
        { "a successor at the node IP",
          SELF_REPLACED,
          { .id = 3 },
          { .id = 4, .name = "n3", .peer_url = OWN } },
        { "a successor elsewhere", SELF_REPLACED, { 0 }, { .id = 4, .name = "n3", .peer_url = OTHER } },
        { "a copy from before a move",
          SELF_REPLACED,
          { .id = 3 },
          { .id = 3, .name = "n3", .peer_url = OTHER } },
};

static void test_examples(void **state) {
        (void)state;
        for (const struct example *x = examples; x < examples + ARRAY_SIZE(examples); x++) {
                const struct etcd_members masters = { .v = { x->listed }, .n = 1 };
                struct self_facts f = x->facts;
                struct error e = { 0 };

                f.name = "n3";
                f.masters = x->listed.id ? &masters : NULL;
                assert_int_equal(vrrp_ip_parse("fd00::3", &f.node_ip), 0);
                if (self_decide(&f, &e) != x->verdict)
                        fail_msg("%s: %s", x->what, e.message);
                assert_int_equal(self_refuse(&f, &e) == 0, x->verdict == SELF_GENUINE);
        }
}

static void test_shared_address_does_not_advise_a_reset(void **state) {
        struct error e;

        (void)state;
        assert_true(self_refuse(&(struct self_facts){ .node_ip_shared = true }, &e) < 0);
        assert_null(strstr(e.message, "reset"));
}

static void test_worker_with_a_new_address_joins_again(void **state) {
        struct error e;

        (void)state;
        assert_true(self_refuse(&(struct self_facts){ .name = "w1", .worker = true, .node_ip_missing = true },
                                &e) < 0);
        assert_non_null(strstr(e.message, "`triarch node remove w1`"));
        assert_non_null(
                strstr(e.message, "Only if the masters have moved too, run `triarch cluster readdress`"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_examples),
                cmocka_unit_test(test_worker_with_a_new_address_joins_again),
                cmocka_unit_test(test_shared_address_does_not_advise_a_reset),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
