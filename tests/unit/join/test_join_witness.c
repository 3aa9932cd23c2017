/* What a witness gets and what not. The tree is under a root; the enrolment service is real. */
#include "tests/unit/join_fixture.h"

#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/machine/runtime/images.h"
#include "agent/setup/join/config.h"
#include "agent/setup/join/witness.h"
#include "agent/setup/preflight/checks.h"
#include <sys/sysinfo.h>

static unsigned long memory_mb = 4096;

/* In place of the C library's. */
int sysinfo(struct sysinfo *info) {
        *info = (struct sysinfo){ .totalram = memory_mb << 20, .mem_unit = 1 };
        return 0;
}

static struct config *config_of(bool witness, const char *more) {
        const struct config_flags flags = { .witness = witness,
                                            .node_name = "n3",
                                            .advertise_address = "10.0.0.3" };
        struct config *c = NULL;
        struct error e = { 0 };
        char text[1024];

        snprintf(text, sizeof text,
                 "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"
                 "controlPlaneEndpoint: api.example:8443\n%s",
                 more);
        if (config_parse(text, strlen(text), "test", &flags, &c, &e) < 0)
                fail_msg("%s", e.message);
        return c;
}

static bool file_has(const struct fixture *f, const char *file, const char *what) {
        CLEANUP(freep) char *text = NULL;
        char path[PATH_MAX];
        size_t size;

        file_under(f, file, path);
        assert_int_equal(file_read(path, 1 << 20, &text, &size), 0);
        return strstr(text, what);
}

static void test_it_has_no_file_of_the_control_plane(void **state) {
        static const char *const absent[] = { "pki/apiserver.key",
                                              "pki/apiserver-etcd-client.key",
                                              "pki/apiserver-kubelet-client.key",
                                              "pki/front-proxy-client.key",
                                              "controller-manager.conf",
                                              "scheduler.conf",
                                              "manifests/kube-apiserver.yaml",
                                              "manifests/kube-controller-manager.yaml",
                                              "manifests/kube-scheduler.yaml" };
        struct fixture *f = fixture_begin(state);
        struct phase_ctx *ctx = &f->join.ctx;
        struct error e = { 0 };

        f->join.flags.witness = true;
        run_until(f, STEP_ETCD);
        *ctx = (struct phase_ctx){ .root = f->root, .join = true };
        assert_int_equal(join_load_config(&f->join, &e), 0);
        assert_int_equal(phase_kubeconfig(ctx, "all", &e), 0);
        assert_int_equal(phase_control_plane(ctx, "all", &e), 0);
        assert_int_equal(phase_kubelet_start(ctx, NULL, &e), 0);
        for (size_t i = 0; i < ARRAY_SIZE(absent); i++)
                assert_false(root_has_below(f->root, KUBE_DIR, absent[i]));
        assert_true(root_has(f->root, KUBE_MANIFESTS_DIR));
        assert_true(root_has(f->root, KUBE_PKI_DIR "/etcd/peer.key"));
        assert_false(file_has(f, KUBE_KUBELET_CONF, "//" JOINER_ADDRESS ":"));
        assert_true(file_has(f, "/var/lib/kubelet/kubeadm-flags.env", CONFIG_WITNESS_ROLE ":NoSchedule"));
        fixture_end(f);
}

static void keeps_its_role(void **state, bool witness, const char *said) {
        struct fixture *f = fixture_begin(state);
        struct error e = { 0 };

        f->join.flags.witness = witness;
        run_until(f, 1);
        f->join.flags.witness = !witness;
        assert_int_equal(join_run(&f->join, &e), -EINVAL);
        assert_non_null(strstr(e.message, said));
        f->join.flags.witness = false;
        f->join.host = NULL; /* `triarch join` alone */
        assert_int_equal(join_witness_same(&f->join, &e), 0);
        fixture_end(f);
}

static void test_a_witness_stays_one(void **state) {
        keeps_its_role(state, true, "as a witness, not as a master. Add --witness");
}

static void test_a_master_stays_one(void **state) {
        keeps_its_role(state, false, "as a master, not as a witness. Omit --witness");
}

/* Who joins through a witness is none, and release 0.1.0 does not know the word. */
static void test_only_its_own_file_says_it(void **state) {
        CLEANUP(config_freep) struct config *witness = config_of(true, ""), *master = config_of(false, "");
        CLEANUP(freep) char *own = NULL, *masters_own = NULL, *shared = NULL, *masters_shared = NULL;
        size_t size;

        (void)state;
        assert_int_equal(config_render(witness, false, &own, &size), 0);
        assert_int_equal(config_render(witness, true, &shared, &size), 0);
        assert_int_equal(config_render(master, false, &masters_own, &size), 0);
        assert_int_equal(config_render(master, true, &masters_shared, &size), 0);
        assert_non_null(strstr(own, "witness: true"));
        assert_null(strstr(masters_own, "witness"));
        assert_string_equal(shared, masters_shared);
}

static void test_images_taint_and_api_server(void **state) {
        CLEANUP(config_freep)
        struct config *c = config_of(true, "---\napiVersion: kubeadm.k8s.io/v1beta4\n"
                                           "kind: InitConfiguration\nnodeRegistration: {taints: []}\n");
        static const char *const wanted[] = { "/kube-proxy:", "/pause:", "/etcd:", "/flannel:",
                                              "/flannel-cni-plugin:" };
        CLEANUP(str_list_done) struct str_list images = { 0 };
        char url[CONFIG_URL_SIZE];

        (void)state;
        assert_int_equal(images_list(c, &images, NULL), 0);
        assert_int_equal(images.n, ARRAY_SIZE(wanted));
        for (size_t i = 0; i < images.n; i++)
                assert_non_null(strstr(images.items[i], wanted[i]));
        assert_int_equal(config_taints(c, false)->n, 1);
        assert_string_equal(config_api_url(c, url), "https://api.example:8443");
}

#define EXTERNAL "etcd: {external: {endpoints: ['http://10.0.0.7:2379']}}\n"

static void test_it_needs_something_to_vote_on(void **state) {
        CLEANUP(config_freep) struct config *etcd = config_of(true, ""), *nothing = config_of(true, EXTERNAL);
        CLEANUP(config_freep)
        struct config *address =
                config_of(true, EXTERNAL "---\napiVersion: triarch.dev/v1alpha1\n"
                                         "kind: AgentConfiguration\nvip: {address: 10.0.0.9/24}\n");
        struct error e = { 0 };

        (void)state;
        assert_int_equal(join_witness_useful(etcd, &e), 0);
        assert_int_equal(join_witness_useful(address, &e), 0);
        assert_int_equal(join_witness_useful(nothing, &e), -EINVAL);
        assert_non_null(strstr(e.message, "Join as a master or a worker"));
}

static bool is_enough(bool witness, unsigned long mb) {
        const struct config c = { .witness = witness };
        const struct phase_ctx ctx = { .config = &c };
        struct preflight p = { .ctx = &ctx };

        memory_mb = mb;
        preflight_memory(&p, &(struct preflight_check){ .name = "Mem" });
        return p.n == 0;
}

static void test_what_the_kernel_leaves_of_512_mib_is_enough(void **state) {
        (void)state;
        assert_true(is_enough(true, 430));
        assert_false(is_enough(true, 256));
        assert_false(is_enough(false, 512));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_it_has_no_file_of_the_control_plane),
                tmp_test(test_a_witness_stays_one),
                tmp_test(test_a_master_stays_one),
                cmocka_unit_test(test_only_its_own_file_says_it),
                cmocka_unit_test(test_images_taint_and_api_server),
                cmocka_unit_test(test_it_needs_something_to_vote_on),
                cmocka_unit_test(test_what_the_kernel_leaves_of_512_mib_is_enough),
        };

        if (lacks_network())
                return 77;
        return cmocka_run_group_tests(tests, NULL, NULL);
}
