/* Arguments with which a component of that version would not start, and the new names that are told. */
#include "agent/base/util/macros.h"
#include "templates/gates.h"
#include "templates/removed.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

static void test_flags(void **state) {
        static const struct {
                const char *component, *version, *name, *says; /* says NULL: the version takes it */
        } t[] = {
                { "kubelet", "v1.34.9", "pod-infra-container-image", NULL },
                { "kubelet", "v1.35.0", "pod-infra-container-image",
                  "--pod-infra-container-image was removed in Kubernetes 1.35. Set the sandbox image in the "
                  "container runtime instead" },
                { "kubelet", "v1.37.0", "storage-driver-db",
                  "--storage-driver-db was removed in Kubernetes 1.37. Remove the flag" },
                { "kube-apiserver", "v1.32.13", "cloud-provider", NULL },
                { "kube-apiserver", "v1.33.0", "cloud-provider",
                  "--cloud-provider was removed in Kubernetes 1.33. Give it to the cloud controller manager "
                  "instead" },
                { "kubelet", "v1.37.0", "cloud-provider", NULL },
                { "kube-controller-manager", "v1.36.4", "concurrent-service-syncs", NULL },
                { "kube-controller-manager", "v1.37.0", "concurrent-service-syncs",
                  "--concurrent-service-syncs was removed in Kubernetes 1.37. Remove the flag" },
                { "kubelet", "v1.29.14", "azure-container-registry-config", NULL },
                { "kubelet", "v1.30.0", "azure-container-registry-config",
                  "--azure-container-registry-config was removed in Kubernetes 1.30. Use "
                  "--image-credential-provider-config and --image-credential-provider-bin-dir" },
                { "kube-apiserver", "v1.30.14", "cloud-provider-gce-lb-src-cidrs", NULL },
                { "kube-apiserver", "v1.31.0", "cloud-provider-gce-lb-src-cidrs",
                  "--cloud-provider-gce-lb-src-cidrs was removed in Kubernetes 1.31. Remove the flag" },
                { "kubelet", "v1.33.4", "cloud-config", NULL },
                { "kubelet", "v1.34.0", "cloud-config",
                  "--cloud-config was removed in Kubernetes 1.34. Give it to the cloud controller manager "
                  "instead" },
                { "kube-controller-manager", "v1.34.0", "cloud-config", NULL },
                { "kubelet", "v1.33.4", "register-schedulable", NULL },
                { "kubelet", "v1.34.0", "register-schedulable",
                  "--register-schedulable was removed in Kubernetes 1.34. Use --register-with-taints" },
                { "kubelet", "v2.0.0", "pod-infra-container-image", NULL },
        };
        char out[320];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                bool gone = tmpl_removed_arg(t[i].component, t[i].version, t[i].name, "1", out, sizeof out);

                if (gone != (t[i].says != NULL))
                        fail_msg("--%s of %s in %s", t[i].name, t[i].component, t[i].version);
                if (gone)
                        assert_string_equal(out, t[i].says);
        }
}

static void test_feature_gates(void **state) {
        static const struct {
                const char *version, *value, *name;
        } t[] = {
                { "v1.36.2", "SidecarContainers=true", NULL },
                { "v1.37.0", "SidecarContainers=true", "SidecarContainers" },
                { "v1.37.0", "GracefulNodeShutdown=true,SidecarContainers=false", "SidecarContainers" },
                { "v1.37.0", "Sidecar=true,Containers=true", NULL },
                { "v1.32.0", "KMSv2=true", "KMSv2" },
                { "v1.35.6", "MemoryManager=true", NULL },
                { "v1.37.0", "", NULL },
                { "v1.37.0", ",,=,", NULL },
        };
        char out[320], want[320];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                bool gone = tmpl_removed_arg("kube-apiserver", t[i].version, "feature-gates", t[i].value, out,
                                             sizeof out);

                if (gone != (t[i].name != NULL))
                        fail_msg("%s in %s", t[i].value, t[i].version);
                snprintf(want, sizeof want,
                         "--feature-gates: %s was removed in Kubernetes 1.%s. Remove it from the list",
                         t[i].name ? t[i].name : "", i == 4 ? "32" : "37");
                if (gone)
                        assert_string_equal(out, want);
        }
}

static void test_first_version_without_gate(void **state) {
        static const struct {
                const char *name, *last_with, *first_without;
        } t[] = {
                { "APISelfSubjectReview", "v1.29.14", "v1.30.0" },
                { "KubeletPodResources", "v1.29.14", "v1.30.0" },
                { "SecurityContextDeny", "v1.29.14", "v1.30.0" },
                { "CSIMigrationRBD", "v1.30.14", "v1.31.0" },
                { "PodHostIPs", "v1.31.14", "v1.32.0" },
                { "ComponentSLIs", "v1.34.3", "v1.35.0" },
        };
        char out[320];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++)
                if (tmpl_removed_gate(t[i].last_with, t[i].name, out, sizeof out) ||
                    !tmpl_removed_gate(t[i].first_without, t[i].name, out, sizeof out))
                        fail_msg("%s in %s and %s", t[i].name, t[i].last_with, t[i].first_without);
        /* Still there, though KubeletPodResources and KubeletPodResourcesGetAllocatable are gone. */
        assert_false(tmpl_removed_gate("v1.34.3", "KubeletPodResourcesGet=true", out, sizeof out));
}

static void test_etcd(void **state) {
        static const struct {
                const char *tag, *name, *instead;
        } t[] = {
                { "3.6.8-0", "experimental-initial-corrupt-check", NULL },
                { "3.7.0-0", "experimental-initial-corrupt-check",
                  "--feature-gates=InitialCorruptCheck=true" },
                { "v3.7.0", "experimental-watch-progress-notify-interval",
                  "--watch-progress-notify-interval" },
                { "4.0.0", "experimental-max-learners", "--max-learners" },
                { "3.7.0-0", "quota-backend-bytes", NULL },
                { "latest", "experimental-max-learners", NULL },
        };
        char out[320], want[320];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                bool gone = tmpl_removed_etcd_arg(t[i].tag, t[i].name, out, sizeof out);

                if (gone != (t[i].instead != NULL))
                        fail_msg("--%s in %s", t[i].name, t[i].tag);
                snprintf(want, sizeof want, "--%s was removed in etcd 3.7. Use %s", t[i].name,
                         t[i].instead ? t[i].instead : "");
                if (gone)
                        assert_string_equal(out, want);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_flags),
                cmocka_unit_test(test_feature_gates),
                cmocka_unit_test(test_first_version_without_gate),
                cmocka_unit_test(test_etcd),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
