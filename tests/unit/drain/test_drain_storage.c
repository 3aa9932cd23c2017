/* The pods that a drain deletes last, and the volumes for which it waits. */
#include "agent/lifecycle/drain/storage.h"
#include "tests/unit/kube_objects.h"

#define CLAIM      "{'name': 'v', 'persistentVolumeClaim': {'claimName': 'data'}}"
#define HOST(path) "{'hostPath': {'path': '" path "'}}"
#define CSI(name)  "'kubernetes.io/csi/d^" name "'"

static void test_namespace_of_a_driver(void **state) {
        (void)state;
        assert_true(storage_has_namespace((struct storage_traits){ .driver = true }, "storage"));
        assert_false(storage_has_namespace((struct storage_traits){ .driver = true }, "kube-system"));
        assert_false(storage_has_namespace((struct storage_traits){ .host_path = true }, "storage"));
}

static void test_servers(void **state) {
        static const struct {
                const char *volumes;
                int port;
                bool beside_driver;
                enum storage_role role;
        } rows[] = {
                { "", 80, false, STORAGE_NONE },
                { "", 80, true, STORAGE_BACKEND },
                { "", 445, false, STORAGE_SERVER },
                { HOST("/dev"), 80, false, STORAGE_POSSIBLE },
                { HOST("/var/lib/kubelet/plugins_registry/"), 80, false, STORAGE_SERVER },
                { CLAIM, 2049, false, STORAGE_FILE_SERVER },
                { CLAIM, 80, true, STORAGE_NONE },
                { CLAIM "," HOST("/etc/localtime"), 80, false, STORAGE_NONE },
                { "{'nfs': {}}," HOST("/etc/localtime"), 80, false, STORAGE_NONE },
                { CLAIM "," HOST("/dev"), 80, true, STORAGE_POSSIBLE },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                OBJECT(o, "{'spec': {'volumes': [%s], 'containers': [{'ports': [{'containerPort': %d}]}]}}",
                       rows[i].volumes, rows[i].port);
                const struct survey_pod pod = survey_pod_parse(o);
                struct storage_traits traits = storage_traits_of(&pod);

                traits.beside_driver = rows[i].beside_driver;
                if (storage_role_of(traits) != rows[i].role)
                        fail_msg("row %zu", i);
        }
}

/* Returns whether a node waits for a volume while one pod with the claim "data" stays. */
static bool waits(const char *phase, const char *source, const char *in_use) {
        CLEANUP(storage_kept_done) struct storage_kept kept = { 0 };
        OBJECT(p,
               "{'metadata': {'namespace': 'a'}, 'spec': {'volumes': [" CLAIM
               "]}, 'status': {'phase': '%s'}}",
               phase);
        OBJECT(v, "{'spec': {'claimRef': {'namespace': 'a', 'name': 'data'}, %s}}", source);
        OBJECT(n, "{'status': {'volumesInUse': [%s]}}", in_use);
        const struct survey_pod pod = survey_pod_parse(p);
        const struct survey_volume volume = survey_volume_parse(v);
        const struct survey_node node = survey_node_parse(n);

        storage_keep_pod(&kept, &pod);
        assert_int_equal(storage_keep_volume(&kept, &volume), 0);
        return storage_find_mounted(&kept, &node) != NULL;
}

static void test_mounted_volumes(void **state) {
        static const char csi[] = "'csi': {'driver': 'd', 'volumeHandle': 'kept'}";

        (void)state;
        assert_false(waits("Running", csi, ""));
        assert_false(waits("Running", csi, CSI("kept")));
        assert_true(waits("Running", csi, CSI("kept") "," CSI("evicted")));
        assert_true(waits("Succeeded", csi, CSI("kept")));
        assert_false(waits("Running", "'iscsi': {}", "'kubernetes.io/iscsi/a'"));
        assert_true(waits("Running", "'iscsi': {}", "'kubernetes.io/iscsi/a', 'kubernetes.io/iscsi/b'"));
        assert_true(waits("Running", "'local': {'path': '/data'}", "'kubernetes.io/iscsi/a'"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_namespace_of_a_driver),
                cmocka_unit_test(test_servers),
                cmocka_unit_test(test_mounted_volumes),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
