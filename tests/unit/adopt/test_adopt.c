/* Adoption: what keepalived does as a configuration of ours, what runs against what would be, the journal. */
#include "agent/base/common/differences.h"
#include "agent/lifecycle/adopt/master.h"
#include "tests/unit/tmpdir.h"
#include <errno.h>

#define CLUSTER                                                                                              \
        "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\nkubernetesVersion: v1.36.2\n"       \
        "controlPlaneEndpoint: 172.18.0.192:6443\n---\n"

static struct keepalived_conf *keepalived(const char *text) {
        struct keepalived_conf *c = NULL;
        struct error e = { 0 };

        if (keepalived_conf_parse(text, strlen(text), "k.conf", &c, &e) < 0)
                fail_msg("line %u: %s", e.line, e.message);
        return c;
}

static uint8_t twenty_two(const struct vrrp_ip *ip) {
        (void)ip;
        return 22;
}

/* What the agent reads from what adopt wrote. */
static struct config *through(const char *text, uint8_t (*prefix_of)(const struct vrrp_ip *)) {
        CLEANUP(keepalived_conf_freep) struct keepalived_conf *k = keepalived(text);
        struct adopt_vip v = { .keepalived = k,
                               .node_name = "host1",
                               .self = "172.18.0.154",
                               .endpoint = "172.18.0.192",
                               .prefix_of = prefix_of };
        struct config_flags flags = { .cluster = true,
                                      .node_name = "host1",
                                      .advertise_address = "172.18.0.154" };
        CLEANUP(freep) char *vip = NULL;
        struct config *c = NULL;
        struct error e = { 0 };
        char whole[8192];
        size_t size;
        int n;

        assert_int_equal(adopt_vip_text(&v, &vip, &size), 0);
        n = snprintf(whole, sizeof whole, CLUSTER "%s", vip);
        if (config_parse(whole, (size_t)n, "c.yaml", &flags, &c, &e) < 0)
                fail_msg("line %u: %s\n%s", e.line, e.message, whole);
        return c;
}

static void the_usual_three_masters(void **state) {
        CLEANUP(config_freep)
        struct config *c = through("vrrp_script s { weight -2\n}\n"
                                   "vrrp_instance VI_1 {\n state MASTER\n interface eth0\n"
                                   " virtual_router_id 51\n priority 101\n advert_int 1\n"
                                   " virtual_ipaddress { 172.18.0.192/22 }\n track_script {\n s\n }\n}\n",
                                   NULL);
        const struct vip_config *v = config_vip(c);

        (void)state;
        assert_int_equal(c->vips.n, 1);
        assert_string_equal(vrrp_ip_text(&v->addresses[0].ip).v, "172.18.0.192");
        assert_int_equal(v->addresses[0].prefix, 22);
        assert_string_equal(v->interface, "eth0");
        assert_int_equal(v->vrid, 51);
        assert_int_equal(v->version, 2);
        assert_int_equal(v->interval_us, 1000000);
        assert_int_equal(v->priority, 101);
        assert_int_equal(v->transport, VIP_TRANSPORT_IP);
        assert_int_equal(v->election, VIP_ELECTION_PRIORITY);
        assert_int_equal(v->preempt, VIP_PREEMPT_ALWAYS);
        assert_true(v->accept);
        assert_false(v->unicast || v->virtual_mac);
        assert_int_equal(c->cni, CNI_NONE);
}

static void unicast_and_all_the_rest(void **state) {
        CLEANUP(config_freep)
        struct config *c =
                through("vrrp_instance a {\n version 3\n nopreempt\n preempt_delay 2\n"
                        " interface bond0\n virtual_router_id 7\n priority 150\n advert_int 0.25\n"
                        " no_accept\n unicast_src_ip 172.18.0.154\n unicast_peer {\n 172.18.0.155\n"
                        " 172.18.0.156\n }\n virtual_ipaddress { 172.18.0.192 }\n}\n",
                        twenty_two);
        const struct vip_config *v = config_vip(c);

        (void)state;
        assert_int_equal(v->version, 3);
        assert_int_equal(v->interval_us, 250000);
        assert_int_equal(v->preempt, VIP_PREEMPT_NEVER);
        assert_int_equal(v->preempt_delay_us, 2000000);
        assert_false(v->accept);
        assert_true(v->unicast);
        assert_int_equal(v->addresses[0].prefix, 22);
        assert_int_equal(v->n_members, 3);
        assert_string_equal(v->members[0].name, "host1");
        assert_string_equal(vrrp_ip_text(&v->members[2].address).v, "172.18.0.156");
}

static void the_endpoint_s_group_is_the_first(void **state) {
        CLEANUP(config_freep)
        struct config *c = through("vrrp_instance ingress {\n interface eth0\n virtual_router_id 9\n"
                                   " virtual_ipaddress { 172.18.0.200/22 }\n}\n"
                                   "vrrp_instance api {\n interface eth0\n virtual_router_id 51\n"
                                   " virtual_ipaddress {\n 172.18.0.191/22\n 172.18.0.192/22\n }\n}\n",
                                   NULL);

        (void)state;
        assert_int_equal(c->vips.n, 2);
        assert_int_equal(c->vips.items[0].vrid, 51);
        assert_string_equal(vrrp_ip_text(&c->vips.items[0].addresses[0].ip).v, "172.18.0.192");
        assert_int_equal(c->vips.items[1].vrid, 9);
}

/* An address without a network's length is in the one that this machine's own address is in, where no
 * interface tells. What no field can hold has a refusal, and the nearest value. The list of peers may be the
 * same on all. */
static void what_has_no_field_of_its_own(void **state) {
        CLEANUP(config_freep)
        struct config *c = through(
                "vrrp_instance a {\n state MASTER\n interface eth0\n virtual_router_id 7\n"
                " advert_int 60\n unicast_peer {\n 172.18.0.154\n 172.18.0.155\n"
                " 172.18.0.155\n }\n virtual_ipaddress {\n 10.9.9.9\n 172.18.0.192\n 172.19.0.1\n }\n}\n",
                NULL);
        const struct vip_config *v = config_vip(c);

        (void)state;
        assert_string_equal(vrrp_ip_text(&v->addresses[0].ip).v, "172.18.0.192");
        assert_int_equal(v->addresses[0].prefix, 24);
        assert_int_equal(v->addresses[1].prefix, 24); /* routed: in no network of this machine's */
        assert_int_equal(v->addresses[2].prefix, 15); /* the smallest that has both */
        assert_int_equal(v->priority, 254);
        assert_int_equal(v->interval_us, 40000000);
        assert_int_equal(v->n_members, 2);
}

/* The endpoint has the port of a load balancer that runs on every master, as kubeadm's guide has haproxy. */
static void another_load_balancer_stays(void **state) {
        static const char cluster[] =
                "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"
                "kubernetesVersion: v1.36.2\ncontrolPlaneEndpoint: 172.18.0.192:8443\n---\n";
        CLEANUP(keepalived_conf_freep)
        struct keepalived_conf *k = keepalived("vrrp_instance a {\n interface eth0\n virtual_router_id 7\n"
                                               " virtual_ipaddress { 172.18.0.192/22 }\n}\n");
        struct adopt_vip v = {
                .keepalived = k, .node_name = "host1", .self = "172.18.0.154", .endpoint = "172.18.0.192"
        };
        struct config_flags flags = { .cluster = true,
                                      .node_name = "host1",
                                      .advertise_address = "172.18.0.154" };

        (void)state;
        for (v.balancer_port = 0; v.balancer_port <= 8443; v.balancer_port += 8443) {
                CLEANUP(config_freep) struct config *c = NULL;
                CLEANUP(freep) char *vip = NULL;
                struct error e = { 0 };
                char whole[8192];
                size_t size;
                int n, r;

                assert_int_equal(adopt_vip_text(&v, &vip, &size), 0);
                n = snprintf(whole, sizeof whole, "%s%s", cluster, vip);
                r = config_parse(whole, (size_t)n, "c.yaml", &flags, &c, &e);
                assert_int_equal(r == 0, v.balancer_port != 0);
                if (r == 0)
                        assert_int_equal(config_vip(c)->balancer_port, 8443);
                else
                        assert_non_null(strstr(e.message, "which listens on port 6443, not 8443"));
        }
}

/* keepalived drops what is sent to an address in strict mode, where it can: the endpoint has answered, or
 * there would be no cluster. */
static void strict_mode_does_not_close_the_endpoint(void **state) {
        CLEANUP(config_freep)
        struct config *c = through("global_defs { vrrp_strict\n}\n"
                                   "vrrp_instance api {\n interface eth0\n virtual_router_id 51\n"
                                   " virtual_ipaddress { 172.18.0.192/22 }\n}\n"
                                   "vrrp_instance other {\n interface eth0\n virtual_router_id 52\n"
                                   " virtual_ipaddress { 172.18.0.193/22 }\n}\n",
                                   NULL);

        (void)state;
        assert_true(c->vips.items[0].accept);
        assert_false(c->vips.items[1].accept);
}

static void expect_differences(const char *runs, const char *wanted, const char *lines) {
        char out[1024];

        (void)file_differences(runs, strlen(runs), wanted, strlen(wanted), out, sizeof out);
        assert_string_equal(out, lines);
}

static void differences_name_path_and_values(void **state) {
        (void)state;
        expect_differences("a: 1\nb: [x, y]\n", "b: [x, y]\na: 1\n", "");
        expect_differences("a: {b: 1}\n", "a: {b: 2}\n", "\n\t\ta.b: is `1`, would be `2`");
        expect_differences("c: [k, --a=1, --b=2]\n", "c: [k, --b=3, --d=4]\n",
                           "\n\t\tc[1]: is `--a=1`, would be removed"
                           "\n\t\tc[2]: is `--b=2`, would be `--b=3`"
                           "\n\t\tc[2]: is not set, would be `--d=4`");
        expect_differences("v: [{name: x, p: 1}, {name: y}]\n", "v: [{name: y}, {name: x, p: 2}]\n",
                           "\n\t\tv[0].p: is `1`, would be `2`");
        expect_differences("a: [", "a: 1", "");
        expect_differences("a: \"x\\ny\"\n", "a: 1\n", "\n\t\ta: is `x y`, would be `1`");
}

#define KUBELET "kind: KubeletConfiguration\n"

/* A field without a value is there or not, as kubeadm's version is; a number is a value. */
static void what_a_kubelet_s_file_need_not_have(void **state) {
        char out[1024];

        (void)state;
        expect_differences(KUBELET "a: 1\n",
                           KUBELET "a: 1\nsyncFrequency: 0s\nmemorySwap: {}\ncontainerRuntimeEndpoint: ''\n"
                                   "authorization: {webhook: {cacheAuthorizedTTL: 0s}}\n"
                                   "logging: {flushFrequency: 0, options: {json: {infoBufferSize: '0'}}}\n",
                           "");
        expect_differences(KUBELET "syncFrequency: 1m\n", KUBELET "syncFrequency: 0s\neventRecordQPS: 0\n",
                           "\n\t\tsyncFrequency: is `1m`, would be `0s`"
                           "\n\t\teventRecordQPS: is not set, would be `0`");
        expect_differences("v: {emptyDir: {}}\n", "v: {}\n",
                           "\n\t\tv.emptyDir: is `a map`, would be removed");
        expect_differences("c: [--a=1, --a=2, --b]\n", "c: [--b, --a=2, --a=1]\n", "");
        assert_int_equal(file_differences("a: [", 4, "a: 1", 4, out, sizeof out), -EINVAL);
}

/* Longer than what is shown of a value. */
#define GATES "AlphaFeature=true,BetaFeature=true,GammaFeature=true,DeltaFeature=true,EpsilonFeature=true,"

static void long_values_are_shown_where_they_differ(void **state) {
        (void)state;
        expect_differences("a: --feature-gates=" GATES "ZetaFeature=true,EtaFeature=true\n",
                           "a: --feature-gates=" GATES "ZetaFeature=false,EtaFeature=true\n",
                           "\n\t\ta: is `...ZetaFeature=true,EtaFeature=true`, would be "
                           "`...ZetaFeature=false,EtaFeature=true`");
}

static void expect_flags(const char *runs, const char *wanted, const char *lines) {
        char out[1024];

        flag_differences(runs, wanted, out, sizeof out);
        assert_string_equal(out, lines);
}

#define SOCKET     "--container-runtime-endpoint=unix:///var/run/containerd/containerd.sock"
#define ARGS(text) "KUBELET_KUBEADM_ARGS=\"" text "\"\n"

/* kubeadm made this file when the node was made, and upgrades hardly touch it. */
static void flags_that_an_upgrade_leaves(void **state) {
        (void)state;
        expect_flags(ARGS(SOCKET " --pod-infra-container-image=registry.k8s.io/pause:3.9"),
                     ARGS(SOCKET " --pod-infra-container-image=registry.k8s.io/pause:3.10"), "");
        expect_flags(ARGS(SOCKET " --pod-infra-container-image=registry.k8s.io/pause:3.9"), ARGS(""), "");
        expect_flags(ARGS("--node-ip=10.0.0.1 --v=2"), "# made by hand\n" ARGS("--v=2  --node-ip=10.0.0.1"),
                     "");
        expect_flags(ARGS("--v=2"), ARGS("--node-ip=10.0.0.2 --v=2"), "");
        expect_flags(ARGS("--node-ip=10.0.0.1 --v=2"), ARGS("--node-ip=10.0.0.2"),
                     "\n\t\tKUBELET_KUBEADM_ARGS: is `--node-ip=10.0.0.1`, would be `--node-ip=10.0.0.2`"
                     "\n\t\tKUBELET_KUBEADM_ARGS: is `--v=2`, would be removed");
        expect_flags("", ARGS("--v=2"), "\n\t\tKUBELET_KUBEADM_ARGS: is not set, would be `--v=2`");
        expect_flags("PROXY=x\n", "", "\n\t\tKUBELET_KUBEADM_ARGS: is `PROXY=x`, would be removed");
}

/* On standard output; the tree is empty, so that the check itself comes to nothing. */
static void what_is_not_taken_over_is_told_without_its_controls(void **state) {
        CLEANUP(config_freep)
        struct config *c = through("vrrp_instance a { interface lo\n virtual_router_id 5\n"
                                   " virtual_ipaddress { 172.18.0.192/22 }\n}\n",
                                   NULL);
        CLEANUP(keepalived_conf_freep)
        struct keepalived_conf *k =
                keepalived("vrrp_instance a {\n interface lo\n virtual_router_id 5\n odd\033[31m\u202e\n"
                           " virtual_ipaddress { 172.18.0.192/22 }\n}\n");
        const struct adopt_input in = { 0 };
        struct adopt *a = calloc(1, sizeof *a);
        char path[PATH_MAX], line[256] = "";
        struct error e;
        FILE *f;
        int out;

        assert_non_null(a);
        a->in = &in;
        a->root = *state;
        a->keepalived = k;
        a->config = c;
        a->ctx = (struct phase_ctx){ .config = c, .root = *state };
        fflush(stdout);
        out = dup(1);
        f = fopen(tmp_path(*state, "out", path), "w+e");
        assert_non_null(f);
        dup2(fileno(f), 1);
        (void)adopt_check(a, &e);
        fflush(stdout);
        dup2(out, 1);
        close(out);
        rewind(f);
        assert_non_null(fgets(line, sizeof line, f));
        fclose(f);
        free(a);
        assert_string_equal(line,
                            "[keepalived] k.conf:4: not imported: odd\\x1b[31m\\xe2\\x80\\xae: unknown to "
                            "triarch\n");
}

static void the_journal_comes_back(void **state) {
        struct adopt_state s = { .step = ADOPT_MASKED, .was_enabled = true, .made_config = true }, back;
        char path[PATH_MAX];
        struct error e;
        FILE *f;

        snprintf(s.unit, sizeof s.unit, "keepalived.service");
        assert_int_equal(adopt_state_load(*state, &back, &e), -ENOENT);
        assert_int_equal(adopt_state_save(*state, &s, &e), 0);
        assert_int_equal(adopt_state_load(*state, &back, &e), 0);
        assert_int_equal(back.step, ADOPT_MASKED);
        assert_string_equal(back.unit, "keepalived.service");
        assert_true(back.was_enabled && back.made_config && !back.was_active);
        assert_non_null(f = fopen(tmp_path(*state, ADOPT_FILE, path), "we"));
        fputs("{ \"version\": 1 }", f);
        fclose(f);
        assert_int_equal(adopt_state_load(*state, &back, &e), -EBADMSG);
        assert_string_equal(e.file, ADOPT_FILE);
        assert_int_equal(adopt_state_remove(*state, &e), 0);
        assert_int_equal(adopt_state_load(*state, &back, &e), -ENOENT);
        assert_int_equal(mkdir(path, 0700), 0); /* which unlink() refuses */
        assert_true(adopt_state_remove(*state, &e) < 0);
}

/* Flow style is no concern of who wrote a file by hand. */
static void the_node_is_known_from_its_pods(void **state) {
        static const char api[] = "spec: {containers: [{command: [kube-apiserver, "
                                  "--advertise-address=172.18.0.154, --secure-port=7443]}]}\n";
        static const char etcd[] =
                "spec: {containers: [{command: [etcd, --name=host1, --initial-cluster-state=existing, "
                "\"--initial-cluster=host1=https://172.18.0.154:2380\"]}]}\n";
        struct adopt_node n;
        char path[PATH_MAX];
        struct error e;
        FILE *f;

        assert_true(adopt_node_read(*state, &n, &e) < 0);
        assert_non_null(strstr(e.message, "is not a master"));
        assert_int_equal(mkdir(tmp_path(*state, "etc", path), 0700), 0);
        assert_int_equal(mkdir(tmp_path(*state, "etc/kubernetes", path), 0700), 0);
        assert_int_equal(mkdir(tmp_path(*state, "etc/kubernetes/manifests", path), 0700), 0);
        assert_non_null(
                f = fopen(tmp_path(*state, "etc/kubernetes/manifests/kube-apiserver.yaml", path), "we"));
        fputs(api, f);
        fclose(f);
        assert_non_null(f = fopen(tmp_path(*state, "etc/kubernetes/manifests/etcd.yaml", path), "we"));
        fputs(etcd, f);
        fclose(f);
        assert_int_equal(adopt_node_read(*state, &n, &e), 0);
        assert_string_equal(n.name, "host1");
        assert_string_equal(n.advertise_address, "172.18.0.154");
        assert_string_equal(n.bind_port, "7443");
        assert_string_equal(n.initial_cluster, "host1=https://172.18.0.154:2380");
        assert_string_equal(n.cri_socket, "");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_usual_three_masters),
                cmocka_unit_test(unicast_and_all_the_rest),
                cmocka_unit_test(the_endpoint_s_group_is_the_first),
                cmocka_unit_test(what_has_no_field_of_its_own),
                cmocka_unit_test(another_load_balancer_stays),
                cmocka_unit_test(strict_mode_does_not_close_the_endpoint),
                cmocka_unit_test(differences_name_path_and_values),
                cmocka_unit_test(what_a_kubelet_s_file_need_not_have),
                cmocka_unit_test(long_values_are_shown_where_they_differ),
                cmocka_unit_test(flags_that_an_upgrade_leaves),
                tmp_test(what_is_not_taken_over_is_told_without_its_controls),
                tmp_test(the_journal_comes_back),
                tmp_test(the_node_is_known_from_its_pods),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
