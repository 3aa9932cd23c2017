/* The kubelet's reason for a pod is told apart from the other lines that name the pod. */
#include "agent/base/util/macros.h"
#include "agent/machine/runtime/pod_reason.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define HEAD "E1226 06:00:01.000001    812 source.go:1] "
#define POD  " pod=\"kube-system/etcd-host2\" podUID=\"9f\""

static void test_lines(void **state) {
        static const struct {
                const char *line;
                enum pod_reason reason;
                const char *shown;
        } cases[] = {
                { HEAD
                  "Operation for \"{volumeName:kubernetes.io/host-path/9f-extra}\" failed. No retries "
                  "permitted until 2026-12-26. "
                  "Error: MountVolume.SetUp failed for volume \"extra\" (UniqueName: "
                  "\"kubernetes.io/host-path/9f-extra\") "
                  "pod \"etcd-host2\" (UID: \"9f\") : hostPath type check failed: /etc/extra is not a file",
                  POD_REASON_PERMANENT, "hostPath type check failed: /etc/extra is not a file" },
                { HEAD "\"Could not process manifest file\" err=\"invalid pod: [spec: Required value]\" "
                       "path=\"/etc/kubernetes/manifests/etcd.yaml\"",
                  POD_REASON_PERMANENT, "invalid pod: [spec: Required value]" },
                { HEAD "\"Error syncing pod, skipping\" err=\"failed to \\\"StartContainer\\\" with "
                       "ErrImagePull: \\\"not found\\\"\"" POD,
                  POD_REASON_ERROR, "failed to \"StartContainer\" with ErrImagePull: \"not found\"" },
                { HEAD "\"Error syncing pod, skipping\" err=\"failed with CrashLoopBackOff: \\\"back-off "
                       "10s\\\"\"" POD,
                  POD_REASON_CRASH, "failed with CrashLoopBackOff: \"back-off 10s\"" },
                { "{\"msg\":\"Error syncing pod, "
                  "skipping\",\"pod\":{\"name\":\"etcd-host2\",\"namespace\":\"kube-system\"},\"err\":\"no "
                  "sandbox\"}",
                  POD_REASON_ERROR, "no sandbox" },
                { "wrapper: no image for etcd", POD_REASON_OTHER, "wrapper: no image for etcd" },
                { HEAD "\"Failed creating a mirror pod\" err=\"connection refused\"" POD, POD_REASON_NONE,
                  "" },
                { HEAD "\"Failed to get status for pod\"" POD " err=\"connection refused\"", POD_REASON_NONE,
                  "" },
                { HEAD "\"Error syncing pod, skipping\" err=\"no image\" pod=\"shop/etcd-0\"",
                  POD_REASON_NONE, "" },
                { HEAD
                  "\"Error syncing pod, skipping\" err=\"no etcd\" pod=\"kube-system/kube-apiserver-host2\"",
                  POD_REASON_NONE, "" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                char shown[LOG_TAIL_SIZE] = "";

                assert_int_equal(pod_reason_of_line("etcd", cases[i].line, strlen(cases[i].line), shown),
                                 cases[i].reason);
                assert_string_equal(shown, cases[i].shown);
        }
}

static void test_long_error_keeps_its_cause(void **state) {
        char line[2000], shown[LOG_TAIL_SIZE];
        int n = snprintf(line, sizeof line,
                         "E0102 \"Error syncing pod\" err=\"no sandbox %0900d: runc failed\" "
                         "pod=\"kube-system/etcd-a\"",
                         0);

        (void)state;
        assert_int_equal(pod_reason_of_line("etcd", line, (size_t)n, shown), POD_REASON_ERROR);
        assert_ptr_equal(strstr(shown, "no sandbox"), shown);
        assert_string_equal(strchr(shown, ':'), ": runc failed");
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_lines),
                                            cmocka_unit_test(test_long_error_keeps_its_cause) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
