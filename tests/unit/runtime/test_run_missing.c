#include "agent/machine/runtime/run.h"
#include "tests/unit/tmpdir.h"

static void test_only_plain_pods_run_without_a_kubelet(void **state) {
        static const struct {
                const char *spec, *container, *lacks;
        } cases[] = {
                { "", "", "" },
                { "", "env: [{name: A, value: b}], startupProbe: {exec: {command: [$X]}}", "" },
                { "volumes: [{name: a, hostPath: {path: /a}}]", "volumeMounts: [{name: a, readOnly: true}]",
                  "" },
                { "securityContext: {runAsUser: 7}", "", "runAsUser" },
                { "securityContext: {seccompProfile: {type: Localhost}}", "", "type" },
                { "initContainers: [{name: unlock}]", "", "initContainers" },
                { "volumes: [{name: a, emptyDir: {}}]", "", "emptyDir" },
                { "", "securityContext: {runAsUser: 7}", "securityContext" },
                { "", "resources: {requests: {cpu: 1}, limits: {memory: 1Gi}}", "limits" },
                { "", "env: [{name: A, valueFrom: {}}]", "valueFrom" },
                { "", "args: ['--name=$(A)']", "args" },
                { "", "volumeMounts: [{name: a, subPath: b}]", "subPath" },
                { "", "}, {name: sidecar", "containers" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(static_pod_done) struct static_pod pod = { 0 };
                const char *lacks;
                struct error e;
                char text[512];

                snprintf(text, sizeof text,
                         "spec: {hostNetwork: true, containers: [{command: [etcd], %s}], %s}",
                         cases[i].container, cases[i].spec);
                assert_int_equal(static_pod_parse(text, strlen(text), "pod", &pod, &e), 0);
                lacks = run_missing(&pod);
                assert_string_equal(lacks ? lacks : "", cases[i].lacks);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_only_plain_pods_run_without_a_kubelet) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
