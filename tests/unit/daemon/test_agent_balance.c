/* The masters that get the VIP's new connections. tests/sim/roles_sim.c has the rules of a diversion. */
#include "agent/failover/balance/rules.h"
#include "agent/failover/daemon/takeover_priv.h"
#include "vrrp/link/clock.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const char *const addresses[] = { "10.0.0.1", "10.0.0.2", "10.0.0.3" };

/* Selects the targets on the first master. All are reachable, and still report that they are healthy. */
static struct balance select_targets(bool balances, unsigned diversion_targets) {
        static struct config config;
        static struct agent_takeover takeover;
        static struct agent agent = { .config = &config, .takeover = &takeover, .node.exchange.n = 2 };
        struct agent_transport transport = { .self = 1, .list.n = 3 };
        struct vrrp_router_status router = { .interval_us = 10000000, .n_peers = 2 };
        struct balance b = {};

        config.api_load_balancing = balances;
        agent.health.published = VRRP_HEALTHY;
        for (size_t i = 0; i < transport.list.n; i++) {
                transport.list.v[i].id = i + 1;
                assert_int_equal(vrrp_ip_parse(addresses[i], &transport.list.v[i].address), 0);
        }
        for (size_t i = 0; i < router.n_peers; i++) {
                router.peers[i] = (struct vrrp_peer){ .id = i + 2, .last_us = vrrp_now_us() };
                agent.node.exchange.peer[i] = (struct exchange_peer){ .id = i + 2,
                                                                      .seen = true,
                                                                      .last_us = agent_health_now().us,
                                                                      .report.class = VRRP_HEALTHY };
        }
        takeover.state.list = transport.list;
        takeover.roles.diverts = diversion_targets != 0;
        takeover.roles.diversion.targets = diversion_targets;
        agent_balance_targets(&(struct agent_group){ .agent = &agent, .transport = &transport }, &router, &b);
        return b;
}

static void test_a_diversion_skips_a_master_that_stalls_too(void **) {
        for (size_t quick = 1; quick < ARRAY_SIZE(addresses); quick++) {
                const struct balance b = select_targets(false, 1U << quick);

                assert_int_equal(b.n_targets, 1);
                assert_string_equal(vrrp_ip_text(&b.targets[0]).v, addresses[quick]);
                assert_int_equal(b.n_members, 3);
        }
}

static void test_nothing_is_diverted_without_a_stall(void **) {
        assert_int_equal(select_targets(false, 0).n_targets, 0);
}

static void test_load_balancing_uses_every_healthy_master(void **) {
        const struct balance b = select_targets(true, 0);

        assert_int_equal(b.n_targets, 3);
        assert_int_equal(b.n_members, 0);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_diversion_skips_a_master_that_stalls_too),
                cmocka_unit_test(test_nothing_is_diverted_without_a_stall),
                cmocka_unit_test(test_load_balancing_uses_every_healthy_master),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
