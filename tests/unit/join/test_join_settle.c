/* Which reports of the new agent let a join end. */
#include "agent/base/common/jread.h"
#include "agent/base/util/macros.h"
#include "agent/setup/join/settle.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static json_t *parse(const char *quoted) {
        CLEANUP(freep) char *text = strdup(quoted);

        for (char *p = text; (p = strchr(p, '\''));)
                *p = '"';
        return json_loads(text, 0, NULL);
}

static void test_obstacles(void **state) {
        static const char *const examples[][2] = {
                { "{}", "" },
                { "{'members': [], 'vips': []}", "" },
                { "{'node': 'n2', 'nodes': {'notReady': 1, 'failures': [{'name': 'w1'}]}}", "" },
                { "{'node': 'n2', 'nodes': {'notReady': 2, 'failures': [{'name': 'n1'}, {'name': 'n2'}]}}",
                  "" },
                { "{'node': 'n2', 'nodes': {'notReady': 1, 'failures': [{'name': 'n2'}]}}",
                  "the Node is not ready yet" },
                { "{'components': [{'name': 'kube-scheduler', 'state': 'unknown'}]}", "" },
                { "{'class': 'degraded', 'reason': 'apiServer: recovering'}", "apiServer: recovering" },
                { "{'checks': [{'name': 'etcd', 'class': 'degraded', 'reason': 'slow'}]}", "etcd: slow" },
                { "{'members': [{'name': 'n1', 'session': false}]}", "n1 is unreachable" },
                { "{'members': [{'class': 'healthy'}]}", "the agent's member list lacks this machine" },
                { "{'vips': [{'address': '10.0.0.9'}]}", "the holder of the VIP 10.0.0.9 is unknown" },
                { "{'takeoverProblems': [{'message': 'not ready'}]}", "not ready" },
                { "{'components': [{'name': 'kube-scheduler', 'state': 'notRunning'}]}",
                  "kube-scheduler is not healthy" },
                { "{'nodes': null}", "triarch-dns.service has not reported on the nodes" },
                { "{'nodes': {'registration': 'noLabel'}}", "the Node is missing or lacks its role label" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(examples); i++) {
                CLEANUP(jread_decref)
                json_t *report =
                        parse("{'class': 'healthy', 'members': [{'self': true, 'class': 'healthy'}], "
                              "'vips': [{'ownerName': 'n1'}], 'nodes': {'registration': 'complete'}}");
                char why[JOIN_OBSTACLE_SIZE] = "";

                assert_int_equal(json_object_update_new(report, parse(examples[i][0])), 0);
                assert_int_equal(join_find_obstacle(report, why), *examples[i][1] != '\0');
                assert_string_equal(why, examples[i][1]);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_obstacles) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
