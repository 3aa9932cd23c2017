/* The order in which a node that shuts down stops its containers, and their HTTP and sleep hooks. lab/reboot
 * has a real runtime. */
#include "agent/base/common/jread.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/node/halt/hook.h"
#include "agent/lifecycle/node/halt/order.h"
#include "agent/lifecycle/node/halt/volumes.h"
#include <arpa/inet.h>
#include <errno.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/mount.h>

#include <cmocka.h>

#define PODS   "/var/lib/kubelet/pods/1/"
#define STATIC "0123456789abcdef0123456789abcdef"

static struct halt_pods no_pods;

static void add_pod(struct halt_pods *pods, const char *uid, const char *owner, const char *spec) {
        CLEANUP(jread_decref) json_t *pod = NULL;

        pod = json_pack("{s:{s:s, s:[{s:s, s:b}]}, s:o}", "metadata", "uid", uid, "ownerReferences", "kind",
                        owner, "controller", true, "spec", json_loads(spec, 0, NULL));
        assert_non_null(pod);
        assert_int_equal(halt_pods_add(pods, pod, false), 0);
}

struct row {
        const char *namespace, *uid, *mount, *ports;
        bool host_network;
        enum halt_stage stage;
};

static void test_applications_stop_before_storage_and_network(void **state) {
        static const struct row rows[] = {
                { "shop", "web", PODS "volumes/kubernetes.io~secret/tls", NULL, false, HALT_APPLICATIONS },
                { "shop", "local-path", "/opt/local-path-provisioner/pvc-1", NULL, false, HALT_APPLICATIONS },
                { "shop", STATIC, "/etc", NULL, false, HALT_SYSTEM },
                { "istio", "ztunnel", "/var/run/ztunnel", NULL, false, HALT_SYSTEM },
                { "kubevirt", "handler", "/var/run/kubevirt", NULL, false, HALT_NODE_AGENTS },
                { "shop", "ingress", PODS "volumes/kubernetes.io~csi/pvc-3/mount", NULL, false,
                  HALT_APPLICATIONS },
                { "shop", "critical", PODS "volumes/kubernetes.io~csi/pvc-4/mount", NULL, false,
                  HALT_FILE_SERVERS },
                { "shop", "host", PODS "volumes/kubernetes.io~csi/pvc-1/mount", NULL, true,
                  HALT_APPLICATIONS },
                { "kube-system", "registry", PODS "volume-subpaths/pvc-1/c/0", NULL, false,
                  HALT_APPLICATIONS },
                { "longhorn", "ui", PODS "volumes/kubernetes.io~nfs/data", NULL, false, HALT_APPLICATIONS },
                { "default", "neighbor", "/etc", NULL, false, HALT_APPLICATIONS },
                { "default", "driver-1", "/var/lib/kubelet/plugins_registry", NULL, false, HALT_STORAGE },
                { "longhorn", "driver-2", "/var/lib/kubelet/plugins_registry/", NULL, true, HALT_STORAGE },
                { "longhorn", "engine", "/var/lib/longhorn", NULL, false, HALT_STORAGE },
                { "shop", "nfs", "/srv", "[{\"containerPort\": 2049}]", false, HALT_STORAGE },
                { "shop", "nfs", "/etc", NULL, false, HALT_STORAGE }, /* a second container of that pod */
                { "shop", "smb", PODS "volumes/kubernetes.io~csi/pvc-2/mount", "[{\"containerPort\": 445}]",
                  false, HALT_FILE_SERVERS },
                { "calico", "csi-node-driver", "/var/lib/kubelet/plugins_registry", NULL, false,
                  HALT_STORAGE },
                { "calico", "calico-node", "/var/run/calico", NULL, true, HALT_SYSTEM },
                { "kube-flannel", "flannel", "/run/flannel", NULL, true, HALT_SYSTEM },
                { "kube-system", "coredns", "/etc", "[{\"containerPort\": 53}]", false, HALT_SYSTEM },
                { "kube-system", STATIC, "/var/lib/etcd", NULL, true, HALT_CONTROL_PLANE },
        };
        struct cri_running v[ARRAY_SIZE(rows)];
        const struct cri_running_list all = { v, ARRAY_SIZE(v) };
        static struct halt_pods pods;

        (void)state;
        add_pod(&pods, "web", "ReplicaSet", "{\"priority\": 1000000000}");
        add_pod(&pods, "ztunnel", "DaemonSet", "{\"priority\": 2000001000}");
        add_pod(&pods, "handler", "DaemonSet", "{\"priority\": 1000000000}");
        add_pod(&pods, "ingress", "DaemonSet", "{}");
        add_pod(&pods, "critical", "StatefulSet", "{\"priority\": 2000000000}");
        add_pod(&pods, "engine", "DaemonSet", "{\"priority\": 2000001000}");
        for (size_t i = 0; i < all.n; i++)
                v[i] = (struct cri_running){ .namespace = (char *)rows[i].namespace,
                                             .pod_uid = (char *)rows[i].uid,
                                             .ports = (char *)rows[i].ports,
                                             .host_network = rows[i].host_network,
                                             .mounts = (char **)&rows[i].mount,
                                             .n_mounts = 1 };
        for (size_t i = 0; i < all.n; i++)
                if (halt_stage_of(&all, &pods, &v[i]) != rows[i].stage)
                        fail_msg("%s/%s is in stage %d", rows[i].namespace, rows[i].uid,
                                 halt_stage_of(&all, &pods, &v[i]));
}

static unsigned grace_of(const char *grace, const char *deletion) {
        return halt_grace_s(
                &(struct cri_running){ .grace = (char *)grace, .deletion_grace = (char *)deletion });
}

static void test_the_grace_period_is_that_of_the_pod(void **state) {
        (void)state;
        assert_int_equal(grace_of("1800", NULL), 1800);
        assert_int_equal(grace_of("0", NULL), 0);
        assert_int_equal(grace_of("1800", "5"), 5);
        assert_int_equal(grace_of(NULL, NULL), 30);
        assert_int_equal(grace_of("-1", NULL), 30);
        assert_int_equal(grace_of("4294967296", NULL), 86400);
}

static void test_sidecars_stop_last_and_in_order(void **state) {
        static struct halt_pods pods;

        (void)state;
        add_pod(&pods, "a", "ReplicaSet",
                "{\"initContainers\": [{\"name\": \"proxy\", \"restartPolicy\": \"Always\"}, {\"name\": "
                "\"setup\"},"
                "{\"name\": \"logs\", \"restartPolicy\": \"Always\"}]}");
        assert_int_equal(halt_turn_of(&pods.v[0], "setup"), 0);
        assert_int_equal(halt_turn_of(&pods.v[0], "log"), 0);
        assert_int_equal(halt_turn_of(&pods.v[0], "logs"), 1);
        assert_int_equal(halt_turn_of(&pods.v[0], "proxy"), 2);
        assert_int_equal(halt_turn_of(&no_pods.v[0], "proxy"), 0);
}

static void test_labels_stand_in_for_the_api(void **state) {
        struct cri_running x = { .pod_uid = (char *)"a" };
        static struct halt_pods pods;

        (void)state;
        x.labels.unread = true;
        assert_true(halt_pod_of(&no_pods, &x).of_job);

        x.labels.unread = false;
        x.labels.daemon_set = true;
        assert_false(halt_pod_of(&no_pods, &x).of_job);
        assert_true(halt_pod_of(&no_pods, &x).of_daemon_set);

        add_pod(&pods, "a", "Job", "{}");
        assert_true(halt_pod_of(&pods, &x).of_job);

        x.labels.job = true; /* its template has the labels of another pod */
        assert_true(halt_pod_of(&no_pods, &x).of_job);
        assert_false(halt_pod_of(&no_pods, &x).of_daemon_set);

        x.pod_uid = (char *)"5e0c1f527a514c0e9d550b6a3f1c2d4e"; /* of a static pod */
        assert_false(halt_pod_of(&no_pods, &x).of_job);

        pods.n = HALT_PODS_MAX;
        add_pod(&pods, "b", "Job", "{}");
        assert_int_equal(pods.n, HALT_PODS_MAX);
}

static void test_the_url_of_a_hook(void **state) {
        static const struct {
                const char *get, *pod_ip, *url;
        } rows[] = {
                { "\"port\":80,\"path\":\"/quit?now=1\"", "10.0.0.1", "http://10.0.0.1:80/quit?now=1" },
                { "\"port\":\"admin\",\"path\":\"quit\",\"scheme\":\"HTTPS\"", "fd00::1",
                  "https://[fd00::1]:9901/quit" },
                { "\"port\":\"81\"", NULL, "http://192.0.2.1:81/" },
                { "\"port\":80,\"host\":\"peer.example\"", "10.0.0.1", "http://peer.example:80/" },
                { "\"port\":\"other\"", "10.0.0.1", NULL },
                { "\"port\":80", "", NULL },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                char hook[256], url[HALT_URL_SIZE];
                const struct cri_running x = {
                        .pre_stop = hook,
                        .ports = (char *)"[{\"name\":\"admin\",\"containerPort\":9901}]",
                        .pod_ip = (char *)rows[i].pod_ip,
                        .host_network = !rows[i].pod_ip
                };

                snprintf(hook, sizeof hook, "{\"httpGet\":{%s}}", rows[i].get);
                assert_int_equal(halt_hook_url(&x, "192.0.2.1", url), rows[i].url != NULL);
                if (rows[i].url)
                        assert_string_equal(url, rows[i].url);
        }
}

static void test_a_hook_that_hangs_ends_at_the_limit(void **state) {
        struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
        CLEANUP(closep) int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), connection = -1;
        socklen_t size = sizeof address;
        char hook[256], request[1024] = "";
        const struct cri_running x = { .pre_stop = hook, .pod_ip = (char *)"127.0.0.1" };
        struct error e;

        (void)state;
        assert_int_equal(bind(listener, (struct sockaddr *)&address, size), 0);
        assert_int_equal(listen(listener, 1), 0);
        assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
        snprintf(hook, sizeof hook,
                 "{\"httpGet\":{\"port\":%u,\"path\":\"/"
                 "drain\",\"httpHeaders\":[{\"name\":\"X-Why\",\"value\":\"stop\"}]}}",
                 ntohs(address.sin_port));
        assert_int_equal(halt_hook_run(NULL, &x, "", 2, &e), -EIO);
        assert_true((connection = accept(listener, NULL, NULL)) >= 0);
        assert_true(read(connection, request, sizeof request - 1) > 0);
        assert_non_null(strstr(request, "GET /drain HTTP/1.1\r\n"));
        assert_non_null(strstr(request, "\r\nX-Why: stop\r\n"));
}

static void test_a_sleep_ends_at_the_limit(void **state) {
        const struct cri_running x = { .pre_stop = (char *)"{\"sleep\":{\"seconds\":86400}}" };
        const struct waiting clock = wait_begin(0, 0);
        struct error e;

        (void)state;
        assert_int_equal(halt_hook_run(NULL, &x, "", 1, &e), 0);
        assert_true(wait_seconds(&clock) >= 1);
}

static bool is_mounted(const char *path) {
        char marker[PATH_MAX];

        snprintf(marker, sizeof marker, "%s/marker", path);
        return access(marker, F_OK) == 0;
}

static void test_only_served_volumes_are_unmounted(void **state) {
        static const struct {
                const char *path;
                bool stays;
        } mounts[] = {
                { "/mnt/plugins/kubernetes.io/csi/driver/1/globalmount", false },
                { "/mnt/pods/1/volumes/kubernetes.io~csi/pvc-1/mount", false },
                { "/mnt/pods/1/volumes/kubernetes.io~nfs/data", false },
                { "/mnt/pods/1/volumes/kubernetes.io~secret/tls", true },
                { "/mnt/data", true },
        };

        (void)state;
        if (unshare(CLONE_NEWNS) < 0)
                skip();
        assert_int_equal(mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
        assert_int_equal(mount("test", "/mnt", "tmpfs", 0, NULL), 0);
        for (size_t i = 0; i < ARRAY_SIZE(mounts); i++) {
                char marker[PATH_MAX];

                assert_int_equal(file_mkdir_p(mounts[i].path, 0700), 0);
                assert_int_equal(mount("test", mounts[i].path, "tmpfs", 0, NULL), 0);
                snprintf(marker, sizeof marker, "%s/marker", mounts[i].path);
                assert_int_equal(file_write_text(marker, 0600, ""), 0);
        }
        halt_release_volumes();
        for (size_t i = 0; i < ARRAY_SIZE(mounts); i++)
                assert_int_equal(is_mounted(mounts[i].path), mounts[i].stays);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_applications_stop_before_storage_and_network),
                cmocka_unit_test(test_the_grace_period_is_that_of_the_pod),
                cmocka_unit_test(test_sidecars_stop_last_and_in_order),
                cmocka_unit_test(test_labels_stand_in_for_the_api),
                cmocka_unit_test(test_the_url_of_a_hook),
                cmocka_unit_test(test_a_hook_that_hangs_ends_at_the_limit),
                cmocka_unit_test(test_a_sleep_ends_at_the_limit),
                cmocka_unit_test(test_only_served_volumes_are_unmounted),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
