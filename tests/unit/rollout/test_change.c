/* What is pure in a change: from a person's file to a route, one master's side of it, and what is found. */
#include "agent/base/util/file.h"
#include "agent/lifecycle/node/package.h"
#include "agent/lifecycle/node/workers/preview.h"
#include "agent/lifecycle/rollout/apply/addons.h"
#include "agent/lifecycle/rollout/propose/route.h"
#include "agent/state/generation/merge.h"
#include "templates/releases.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define AGENT   "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"
#define CLUSTER "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"
#define INIT    "apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n"
#define KUBELET "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
#define assert_has(text, part)                                                                               \
        do {                                                                                                 \
                if (!strstr(text, part))                                                                     \
                        fail_msg("no \"%s\" in: %s", part, text);                                            \
        } while (0)

struct cluster {
        struct config *own;
        struct record d;
        json_t *route, *findings;
        struct error e;
};

static void cluster_done(struct cluster *c) {
        config_free(c->own);
        record_done(&c->d);
        json_decref(c->route);
        json_decref(c->findings);
}

/* More lines of three documents. */
static struct cluster cluster_with(const char *agent, const char *endpoint, const char *more) {
        struct cluster c = { .findings = json_array() };
        char text[1024];

        snprintf(text, sizeof text,
                 AGENT "vip: {address: 192.0.2.100/24, interface: eth0}\n%s---\n" INIT
                       "nodeRegistration: {name: n1}\nlocalAPIEndpoint:\n  advertiseAddress: "
                       "192.0.2.1\n%s---\n" CLUSTER "%s",
                 agent, endpoint, more);
        assert_int_equal(config_parse(text, strlen(text), "own", NULL, &c.own, &c.e), 0);
        assert_int_equal(record_assume(&c.d, c.own, &c.e), 0);
        return c;
}

/* more: lines of the ClusterConfiguration. */
static struct cluster cluster(const char *version, const char *more) {
        char text[512];

        snprintf(text, sizeof text, "kubernetesVersion: %s\nnetworking: {podSubnet: 10.9.0.0/16}\n%s",
                 version, more);
        return cluster_with("", "", text);
}

static int apply(struct cluster *c, const char *text) {
        CLEANUP(proposal_config_done) struct proposal_config pc = { 0 };
        int r = proposal_config_parse(text, "F", c->d.current_gen, c->own, &pc, c->findings, &c->e);

        json_decref(TAKE_PTR(c->route));
        return r < 0 ? r : route_to_config(&c->d, c->own, &pc, &c->route, c->findings, &c->e);
}

static const char *hop(const struct cluster *c, size_t i) {
        return generation_text(json_array_get(c->route, i));
}

static void test_what_a_file_leaves_out_stays(void **state) {
        CLEANUP(cluster_done) struct cluster c = cluster("v1.33.4", "");

        (void)state;
        assert_int_equal(apply(&c, generation_text(c.d.current_gen)), 0);
        assert_int_equal(json_array_size(c.route), 0);
        assert_int_equal(apply(&c, AGENT "nodeName: other\nvip: {address: 192.0.2.100}\r\n"), 0);
        assert_int_equal(json_array_size(c.route), 0);
        assert_int_equal(apply(&c, AGENT "timeSync: {maxOffset: 1s}\n---\n" CLUSTER
                                         "apiServer: {certSANs: [a.example]}"),
                         0);
        assert_int_equal(json_array_size(c.route), 1);
        assert_has(hop(&c, 0), "kubernetesVersion: v1.33.4");
        assert_has(hop(&c, 0), "podSubnet: 10.9.0.0/16");
        assert_has(hop(&c, 0), "address: 192.0.2.100/24");
        assert_has(hop(&c, 0), "a.example");
}

static void test_what_stays_has_a_say_in_the_rest(void **state) {
        CLEANUP(cluster_done) struct cluster c = cluster_with("cni: none\n", "  bindPort: 8443\n", "");

        (void)state;
        assert_int_equal(apply(&c, INIT "nodeRegistration: {name: n1}"), 0);
        assert_int_equal(json_array_size(c.route) + json_array_size(c.findings), 0);
        assert_int_equal(apply(&c, AGENT "apiServerLoadBalancing: true"), 0);
        assert_int_equal(json_array_size(c.route), 1);
        assert_has(hop(&c, 0), "cni: none");
        assert_has(hop(&c, 0), "address: 192.0.2.100/24");
        assert_null(strstr(hop(&c, 0), "podSubnet"));
        assert_int_equal(apply(&c, AGENT "cni: flannel"), -EINVAL);
        assert_has(c.e.message, "podSubnet cannot be changed");
}

static void test_automation_changes_only_if_given(void **state) {
        CLEANUP(cluster_done)
        struct cluster c = cluster_with("nodeFailover: enabled\netcdAutoRepair: true\n", "", "");
        CLEANUP(cluster_done) struct cluster upgraded = cluster_with("", "", "");

        (void)state;
        assert_int_equal(apply(&c, AGENT), 0);
        assert_int_equal(apply(&upgraded, AGENT), 0);
        assert_int_equal(json_array_size(c.route) + json_array_size(upgraded.route), 0);
        assert_int_equal(apply(&c, AGENT "nodeFailover: report"), 0);
        assert_has(hop(&c, 0), "etcdAutoRepair: true");
        assert_null(strstr(hop(&c, 0), "nodeFailover"));
        assert_int_equal(apply(&upgraded, AGENT "nodeFailover: enabled"), 0);
        assert_has(hop(&upgraded, 0), "nodeFailover: enabled");
        assert_int_equal(apply(&c, AGENT "nodeFailover: off"), -EINVAL);
        assert_has(c.e.message, "expected one of enabled, report, disabled");
}

static void test_a_field_of_one_master_is_not_dropped_in_silence(void **state) {
        CLEANUP(cluster_done) struct cluster c = cluster("v1.33.4", "");

        (void)state;
        assert_int_equal(apply(&c, AGENT "vip:\n  address: 192.0.2.100/24\n  interface: eth0\n  priority: 7"),
                         0);
        assert_int_equal(json_array_size(c.findings), 1);
        assert_has(json_text(json_array_get(c.findings, 0), "text"), "F:6: vip.priority is ignored");
}

static void test_another_external_etcd(void **state) {
#define EXTERNAL(list) "etcd: {external: {endpoints: [" list "]}}\n"
        CLEANUP(cluster_done)
        struct cluster c = cluster("v1.33.4", EXTERNAL("'http://a:2379', 'http://b:2379'"));

        (void)state;
        assert_int_equal(apply(&c, CLUSTER EXTERNAL("'http://c:2379', 'http://b:2379'")), 0);
        assert_int_equal(apply(&c, CLUSTER EXTERNAL("'http://c:2379'")), -EINVAL);
        assert_has(c.e.message, "a different etcd cluster");
}

static void test_refusals(void **state) {
        static const struct {
                const char *text, *message;
                unsigned line;
        } t[] = {
                { CLUSTER "kubernetesVersion: v1.34.3", "triarch upgrade apply", 3 },
                { CLUSTER "networking:\n  podSubnet: 10.8.0.0/16",
                  "podSubnet (from 10.9.0.0/16 to 10.8.0.0/16)", 4 },
                { CLUSTER "networking: {dnsDomain: x.local}", "dnsDomain", 3 },
                { CLUSTER "etcd: {local: {dataDir: /srv/etcd}}", "without its data", 3 },
                { CLUSTER "etcd: {local: {imageTag: 3.6.5-0}}", "minor version", 3 },
                { CLUSTER "etcd: {external: {endpoints: ['http://192.0.2.9:2379']}}", "local and external",
                  3 },
                { CLUSTER "apiServer:\n  extraArgs: [{name: etcd-prefix, value: /x}]",
                  "etcd-prefix cannot be changed", 4 },
                { CLUSTER "apiServer:\n  extraArgs: [{name: cloud-provider, value: x}]", "was removed in",
                  4 },
                { CLUSTER "apiserver: {}", "apiserver", 3 },
                { AGENT "vip: {address: 192.0.2.100/24, virtualRouterID: 9}", "must agree", 3 },
                { INIT "localAPIEndpoint: {bindPort: 7443}", "port", 3 },
                { INIT "dryRun: true", "config diff", 3 },
                { KUBELET "cgroupDriver: cgroupfs", "cgroupDriver", 3 },
                { "\n# generation: 5\n" CLUSTER, "based on generation 5", 2 },
                { "# nothing\n", "no YAML document", 0 },
        };
        CLEANUP(cluster_done) struct cluster c = cluster("v1.33.4", "");

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                assert_int_equal(apply(&c, t[i].text), -EINVAL);
                assert_has(c.e.message, t[i].message);
                assert_string_equal(c.e.file, "F");
                assert_int_equal(c.e.line, t[i].line);
                assert_int_equal(c.e.status, EXIT_INPUT);
        }
}

static void test_new_address(void **state) {
        CLEANUP(cluster_done) struct cluster c = cluster("v1.36.2", "");
        CLEANUP(cluster_done)
        struct cluster named = cluster("v1.36.2", "controlPlaneEndpoint: api.example\n");

        (void)state;
        assert_int_equal(apply(&c, AGENT "vip: {address: 192.0.2.101}"), 0);
        assert_int_equal(json_array_size(c.route), 2);
        assert_has(hop(&c, 0), "- 192.0.2.100/24\n  - 192.0.2.101/24");
        assert_has(hop(&c, 0), "controlPlaneEndpoint: 192.0.2.100:6443");
        assert_has(hop(&c, 0), "certSANs:\n  - 192.0.2.101");
        assert_has(hop(&c, 1), "- 192.0.2.101/24\n  - 192.0.2.100/24");
        assert_has(hop(&c, 1), "controlPlaneEndpoint: 192.0.2.101:6443");
        assert_has(hop(&c, 1), "certSANs:\n  - 192.0.2.100");
        assert_has(hop(&c, 1), "virtualRouterID: 100");

        assert_int_equal(apply(&named, AGENT "vip: {address: 192.0.2.101/24}"), 0);
        assert_has(hop(&named, 1), "- 192.0.2.101/24\n  - 192.0.2.100/24");
        assert_has(hop(&named, 1), "controlPlaneEndpoint: api.example:6443");
}

/* "3.5.32-0 v1.34.3": each leg by its etcd, the last by its Kubernetes and an etcd that it pins. */
static const char *upgrade(const char *from, const char *etcd, const char *to, const char *bridge) {
        static char text[1024];
        char more[128] = "", version[ROUTE_VERSION];
        struct tmpl_tags goal;
        size_t n = 0;

        if (etcd)
                snprintf(more, sizeof more, "etcd: {local: {imageTag: %s}}\n", etcd);
        CLEANUP(cluster_done) struct cluster c = cluster(from, more);

        if (route_version(to, version, &c.e) < 0)
                return memcpy(text, c.e.message, sizeof text);
        goal = tmpl_tags_default(version);
        if (route_to_version(&c.d, c.own, &goal, bridge, &c.route, c.findings, &c.e) < 0)
                return memcpy(text, c.e.message, sizeof text);
        for (size_t i = 0; i < json_array_size(c.route); i++) {
                CLEANUP(config_freep) struct config *x = NULL;

                assert_int_equal(generation_config(json_array_get(c.route, i), c.own, &x, &c.e), 0);
                n += (size_t)snprintf(text + n, sizeof text - n, "%s%s/%s", i ? " " : "",
                                      x->kubernetes_version, x->etcd_image_tag ? x->etcd_image_tag : "");
        }
        return text;
}

static void test_bridges(void **state) {
        char to_newest[64];

        (void)state;
        snprintf(to_newest, sizeof to_newest, "v1.33.4/3.5.32-0 v1.34.%u/", tmpl_patch_newest(34));
        assert_string_equal(upgrade("v1.33.4", NULL, "1.34.3", NULL), "v1.33.4/3.5.32-0 v1.34.3/");
        assert_string_equal(upgrade("v1.33.4", "3.4.23-0", " V1.34 ", NULL), to_newest);
        assert_string_equal(upgrade("v1.33.4", "3.5.33-0", "v1.34.3", NULL), "v1.34.3/");
        assert_string_equal(upgrade("v1.33.4", NULL, "v1.34.3", "3.5.34-0"), "v1.33.4/3.5.34-0 v1.34.3/");
        assert_string_equal(upgrade("v1.34.3", NULL, "v1.35.1", NULL), "v1.35.1/");
        assert_string_equal(upgrade("v1.34.3", "3.6.13-0", "v1.35.1", NULL), "v1.35.1/3.6.13-0");
        assert_string_equal(upgrade("v1.36.2", "3.5.24-0", "v1.37.3", NULL),
                            "v1.36.2/3.5.32-0 v1.36.2/3.6.11-0 v1.37.3/");
        assert_has(upgrade("v1.33.4", NULL, "v1.34.3", "3.5.24-0"), "older than 3.5.32-0");
        assert_has(upgrade("v1.33.4", NULL, "v1.35.0", NULL), "minor versions cannot be skipped");
        assert_has(upgrade("v1.33.4", NULL, "v1.33.4", NULL), "already");
        assert_has(upgrade("v1.33.4", NULL, "v1.33.2", NULL), "older");
        assert_has(upgrade("v1.37.3", NULL, "v2.0.0", NULL), "not a supported Kubernetes release");
        assert_has(upgrade("v1.33.4", NULL, "v1.34.00000000000000000000000000000000000001", NULL),
                   "not a supported");
}

static void on_deviation(void *userdata, const char *path, bool conflict) {
        snprintf(strchr(userdata, '\0'), 64, "%s%s ", path, conflict ? "!" : "");
}

static void test_a_master_keeps_its_own(void **state) {
#define ARGS(list) "---\n" INIT "nodeRegistration: {kubeletExtraArgs: [" list "]}\n"
        static const char own[] = AGENT "metrics: own\ncni: own\nsocket: own\n" ARGS(
                "{name: v, value: a}, {name: node-ip, value: x}");
        static const char from[] =
                AGENT "metrics: old\ncni: old\nsocket: old\n" ARGS("{name: v, value: a}") "---\n" KUBELET
                                                                                          "maxPods: 9";
        static const char to[] = AGENT "metrics: old\ncni: new\nsocket: old\n" ARGS("{name: v, value: b}");
        CLEANUP(freep) char *kept = NULL, *even = NULL, *gone = NULL;
        char told[256] = "";

        (void)state;
        assert_int_equal(merge_texts(&(struct merge){ MERGE_KEEP, on_deviation, told }, own, from, to, &kept),
                         0);
        assert_string_equal(told, "metrics cni! ");
        assert_has(kept, "metrics: own\ncni: new\nsocket: own\n");
        assert_has(kept, "- name: v\n    value: b\n  - name: node-ip");
        assert_int_equal(merge_texts(&(struct merge){ .mode = MERGE_EVEN }, own, from, to, &even), 0);
        assert_has(even, "metrics: old\ncni: new\nsocket: own\n");
        assert_has(even, "node-ip");
        assert_int_equal(merge_texts(&(struct merge){ 0 }, from, from, to, &gone), 0);
        assert_null(strstr(gone, "Kubelet"));
}

static json_t *json(const char *text) {
        CLEANUP(freep) char *copy = strdup(text);

        for (char *s = copy; s && (s = strchr(s, '\''));)
                *s = '"';
        return json_loads(copy, 0, NULL);
}

static void test_add_ons_keep_what_was_adapted(void **state) {
        CLEANUP(jread_decref) json_t *old = json("{'n': 2, 'c': [{'name': 'dns', 'image': '1', 'x': 1}]}");
        CLEANUP(jread_decref) json_t *new = json("{'n': 2, 'c': [{'name': 'dns', 'image': '2', 'y': 1}]}");
        CLEANUP(jread_decref)
        json_t *live = json("{'n': 5, 'c': [{'name': 's'}, {'name': 'dns', 'image': '1', 'x': 1, 'z': 1}]}");
        CLEANUP(jread_decref)
        json_t *want = json("{'n': 5, 'c': [{'name': 's'}, {'name': 'dns', 'image': '2', 'y': 1, 'z': 1}]}");
        CLEANUP(jread_decref) json_t *other = json("{'n': 2, 'c': [{'name': 'dns', 'image': 'mine'}]}");
        char path[ADDON_PATH] = "";

        (void)state;
        for (int twice = 0; twice < 2; twice++) {
                assert_int_equal(addons_merge(old, new, &live, path), 0);
                assert_true(json_equal(live, want));
        }
        assert_int_equal(addons_merge(old, new, &other, path), -EBUSY);
        assert_string_equal(path, "c.image");
}

static void test_findings(void **state) {
        CLEANUP(cluster_done) struct cluster a = cluster("v1.34.3", ""), b = cluster("v1.35.1", "");
        CLEANUP(jread_decref)
        json_t *nodes =
                json("[{'metadata': {'name': 'old'}, 'status': {'nodeInfo': {'kubeletVersion': 'v1.31.2'}}},"
                     " {'metadata': {'name': 'new'}, 'status': {'nodeInfo': {'kubeletVersion': 'v1.35.1'}}},"
                     " {'metadata': {'name': 'm', 'labels': {'node-role.kubernetes.io/control-plane': ''}},"
                     "  'status': {'nodeInfo': {'kubeletVersion': 'v1.35.1'}}}]");
        CLEANUP(jread_decref)
        json_t *hooks = json(
                "[{'webhooks': [{'name': 'open', 'failurePolicy': 'Ignore', 'rules': [{'resources': ['*']}]},"
                " {'name': 'other', 'rules': [{'resources': ['ingresses']}]}, {'name': 'closed', 'rules': "
                "[{'resources': ['pods']}]}]}]");
        CLEANUP(preview_workers_done)
        struct preview_workers up = workers_preview_list(nodes, a.own, b.own, a.findings);
        CLEANUP(preview_workers_done)
        struct preview_workers down = workers_preview_list(nodes, b.own, a.own, b.findings);
        CLEANUP(jread_decref) json_t *found = json_array();

        (void)state;
        assert_int_equal(up.n + down.n, 4);
        assert_has(up.v[0].action, "kubelet v1.35.1");
        assert_string_equal(up.v[1].action, "");
        assert_int_equal(json_array_size(a.findings) + json_array_size(b.findings), 2);
        assert_has(finding_first_error(a.findings), "v1.31.2 on node old");
        assert_has(finding_first_error(b.findings), "v1.35.1 on node new");

        preview_check_webhooks(hooks, "K", found);
        assert_int_equal(json_array_size(found), 1);
        assert_has(json_text(json_array_get(found, 0), "text"), "webhook closed");
        json_array_clear(found);
        preview_check_flags("f",
                            "# A=--containerd=x\r\nA=\"--pod-infra-container-image x --v=2 --feature-gates "
                            "SidecarContainers=true,"
                            "AppArmor=true,KMSv2=true\"\r\n",
                            "v1.35.0", found);
        assert_int_equal(json_array_size(found), 3);
        assert_has(json_text(json_array_get(found, 2), "text"), "KMSv2 was removed");
}

static void test_one_line_has_all_that_a_worker_needs(void **state) {
        CLEANUP(cluster_done) struct cluster c = cluster("v1.36.2", "controlPlaneEndpoint: api.example\n");
        CLEANUP(jread_decref) json_t *nodes = json("[{'metadata': {'name': 'w'}}]");
        CLEANUP(preview_workers_done) struct preview_workers workers = { 0 };
        CLEANUP(config_freep) struct config *to = NULL;

        (void)state;
        assert_int_equal(apply(&c, AGENT "vip: {address: 192.0.2.101}\n---\n" KUBELET "maxPods: 9"), 0);
        assert_int_equal(generation_config(json_array_get(c.route, 1), c.own, &to, &c.e), 0);
        workers = workers_preview_list(nodes, c.own, to, NULL);
        assert_string_equal(workers.v[0].action,
                            "sed -i 's|^192.0.2.100 api.example$|192.0.2.101 api.example|' /etc/hosts && "
                            "kubeadm upgrade node phase kubelet-config && systemctl restart kubelet");
}

static void put(const char *root, const char *dir, const char *name, const char *text) {
        char path[PATH_MAX];

        snprintf(path, sizeof path, "%s%s", root, dir);
        assert_int_equal(file_mkdir_p(path, 0700), 0);
        snprintf(path, sizeof path, "%s%s/%s", root, dir, name);
        assert_int_equal(file_write(path, 0600, (gid_t)-1, text, strlen(text), 0), 0);
}

static void test_kubelet_package(void **state) {
        CLEANUP(rendered_done)
        struct rendered tree = { .scratch = "/tmp/triarch-test_change-XXXXXX" }; /* removes it */
        const char *root = mkdtemp(tree.scratch);
        char text[KUBELET_TEXT];

        (void)state;
        assert_true(package_suffices("v1.34.1", "v1.33.4", "v1.34.3"));
        assert_false(package_suffices("v1.33.13", "v1.33.4", "v1.34.3"));
        assert_false(package_suffices("v1.35.0", "v1.33.4", "v1.34.3"));
        assert_false(package_suffices("v1.34.1", "v1.34.1", "v1.34.3"));
        assert_false(package_suffices("v1.34.3", "v1.34.3", "v1.33.4"));
        assert_true(package_suffices("v1.34.3", "v1.34.3", "v1.34.1"));
        assert_false(package_suffices("", "v1.34.3", "v1.33.4"));

        assert_string_equal(package_command(root, "v1.34.3", false, text), "dnf install 'kubelet-1.34.3-*'");
        put(root, "/etc/yum.repos.d", "kubernetes.repo", "[kubernetes]\nexclude=kubelet kubeadm\n");
        assert_has(package_command(root, "v1.34.3", false, text), "--disableexcludes");
        put(root, "/etc/yum.repos.d", "kubernetes.repo", "");
        put(root, "/var/lib/dpkg", "status",
            "Package: kubeadm\nStatus: hold ok installed\n\nPackage: kubelet\nStatus: install ok "
            "installed\n");
        assert_string_equal(package_command(root, "v1.34.3", true, text),
                            "apt-get install --allow-downgrades 'kubelet=1.34.3-*'");
        put(root, "/var/lib/dpkg", "status", "Package: kubelet\nStatus: hold ok installed\n");
        assert_true(package_is_held(root));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_what_a_file_leaves_out_stays),
                cmocka_unit_test(test_what_stays_has_a_say_in_the_rest),
                cmocka_unit_test(test_automation_changes_only_if_given),
                cmocka_unit_test(test_a_field_of_one_master_is_not_dropped_in_silence),
                cmocka_unit_test(test_another_external_etcd),
                cmocka_unit_test(test_refusals),
                cmocka_unit_test(test_one_line_has_all_that_a_worker_needs),
                cmocka_unit_test(test_new_address),
                cmocka_unit_test(test_bridges),
                cmocka_unit_test(test_a_master_keeps_its_own),
                cmocka_unit_test(test_add_ons_keep_what_was_adapted),
                cmocka_unit_test(test_findings),
                cmocka_unit_test(test_kubelet_package),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
