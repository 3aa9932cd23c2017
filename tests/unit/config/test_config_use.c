/* Every stored field states whether it restarts the agent, and whether workers get it. */
#include "agent/base/config/fields.h"
#include "agent/base/config/restart.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void expect_use(const struct field *table) {
        for (const struct field *f = table; f->key; f++) {
                if (!f->ops || f->ops->write == config_write_ignore || f->once)
                        continue;
                if (f->ops == &op_map || f->ops == &op_local_etcd)
                        expect_use(f->sub);
                else if (f->agent == FIELD_AGENT_UNSTATED || f->nodes == FIELD_NODES_UNSTATED)
                        fail_msg("the row of %s lacks USE(); see agent/base/config/table.h", f->key);
        }
}

static void test_no_field_omits_its_use(void **state) {
        (void)state;
        for (const struct config_kind *k = config_kinds; k->kind; k++)
                if (k->fields && !k->old && !k->join)
                        expect_use(k->fields);
}

static void test_only_fields_that_are_read_once_restart_the_agent(void **state) {
        static const struct {
                const char *kind, *path;
                bool restarts;
        } cases[] = {
                { "AgentConfiguration", "vip", true },
                { "AgentConfiguration", "vip.preempt", true },
                { "AgentConfiguration", "health.etcd.interval", true },
                { "AgentConfiguration", "timeSync.maxOffset", true },
                { "AgentConfiguration", "timeSync.servers", false },
                { "AgentConfiguration", "registryMirrors.docker.io", false },
                { "AgentConfiguration", "serviceFailback", true },
                { "ClusterConfiguration", "etcd.external.endpoints", true },
                { "ClusterConfiguration", "etcd.local.extraArgs", false },
                { "ClusterConfiguration", "certificateValidityPeriod", true },
                { "KubeletConfiguration", "maxPods", false },
                { "KubeProxyConfiguration", "mode", false },
                { "KubeProxyConfiguration", "healthzBindAddress", true },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                if (config_field_restarts_agent(cases[i].kind, cases[i].path) != cases[i].restarts)
                        fail_msg("wrong result for %s", cases[i].path);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_no_field_omits_its_use),
                cmocka_unit_test(test_only_fields_that_are_read_once_restart_the_agent),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
