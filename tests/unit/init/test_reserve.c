/* The default memory reserve: which clusters and nodes get it, and when its absence is a finding. */
#include "agent/base/config/image_policy.h"
#include "agent/base/config/reserve.h"
#include "agent/lifecycle/node/kubelet.h"
#include "agent/lifecycle/recheck/reserve.h"
#include "agent/lifecycle/rollout/propose/proposal.h"
#include "agent/state/render/values.h"
#include "tests/unit/program.h"
#include "tests/unit/tree_file.h"

#define KUBELET      "---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
#define INIT         "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n"
#define OWN_FLAG     "nodeRegistration: {kubeletExtraArgs: [{name: system-reserved, value: memory=1Gi}]}\n"
#define ENFORCED     "enforceNodeAllocatable: [pods, system-reserved]\n"
#define DEFAULT      "kubeReserved: {memory: 320Mi}\nsystemReserved: {memory: 192Mi}\n"
#define ENFORCE_FLAG "KUBELET_EXTRA_ARGS=--enforce-node-allocatable=pods,kube-reserved\n"
#define KUBELET_FILE "/var/lib/kubelet/config.yaml"
#define SMALL        "MemTotal:         980000 kB\n"
#define LARGE        "MemTotal:        1990000 kB\n"

static bool has_default(const char *text) {
        return text && strstr(text, "  memory: 320Mi\n") && strstr(text, "  memory: 192Mi\n");
}

static struct config *parse(const char *text, const char *patches) {
        const struct config_flags flags = { .cluster = true,
                                            .vip = "192.0.2.100/24",
                                            .node_name = "n1",
                                            .advertise_address = "192.0.2.11",
                                            .patches = patches };
        struct config *c = NULL;
        struct error e;

        if (config_parse(text, strlen(text), "test.yaml", &flags, &c, &e) < 0)
                fail_msg("%s", e.message);
        return c;
}

static void test_own_values_win(void **state) {
        static const struct {
                const char *text;
                bool added;
        } rows[] = {
                { INIT, true },
                { KUBELET "systemReserved: {cpu: 500m}\n", true },
                { KUBELET "kubeReserved:\nevictionHard: {nodefs.available: 5%}\n", true },
                { KUBELET "systemReserved: {memory: '0'}\n", false },
                { KUBELET "kubeReserved: {memory: 1Gi}\n", false },
                { KUBELET "evictionHard: {memory.available: 5%}\n", false },
                { KUBELET "evictionHard: {memory.available: 100Mi, nodefs.available: 5%}\n", true },
                { KUBELET ENFORCED, false },
                { KUBELET "enforceNodeAllocatable: [kube-reserved]\n", false },
                { KUBELET "enforceNodeAllocatable: [pods, system-reserved-compressible]\n", true },
                { KUBELET "reservedMemory: [{numaNode: 0, limits: {memory: 100Mi}}]\n", false },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                CLEANUP(config_freep) struct config *c = parse(rows[i].text, NULL);

                assert_int_equal(reserve_add(c), 0);
                if (has_default(c->kubelet_config_text) != rows[i].added)
                        fail_msg("wrong result for:\n%s", rows[i].text);
                if (strstr(rows[i].text, "cpu"))
                        assert_contains(c->kubelet_config_text, "cpu: 500m\n");
        }
}

static void test_omitted_reserve_is_inherited(void **state) {
        CLEANUP(config_freep) struct config *now = parse(INIT, NULL);
        CLEANUP(config_freep) struct config *c = parse(KUBELET "maxPods: 7\n", NULL);

        (void)state;
        assert_int_equal(reserve_inherit(c, now->kubelet_config_text), 0);
        assert_false(has_default(c->kubelet_config_text));
        assert_int_equal(reserve_add(now), 0);
        assert_int_equal(reserve_inherit(c, now->kubelet_config_text), 0);
        assert_true(has_default(c->kubelet_config_text));
}

#define INIT_WORDS(root)                                                                                     \
        "triarch", "init", "--root", root, "--vip=192.0.2.100/24", "--interface=eth0", "--node-name=n1",     \
                "--apiserver-advertise-address=192.0.2.11"

static bool init_reserves(void *root) {
        static char out[1 << 16];
        const char *words[] = { INIT_WORDS(root), NULL };
        CLEANUP(freep) char *text = NULL;

        if (program_run(words, out, sizeof out) != 0)
                fail_msg("%s", out);
        text = tree_get(root, KUBELET_FILE);
        return has_default(text);
}

/* Repeats init, also as after an interruption before it stored the configuration. */
static void expect_stable(void *root, bool reserves) {
        char path[PATH_MAX];

        assert_int_equal(init_reserves(root), reserves);
        assert_int_equal(unlink(tmp_path(root, "/etc/triarch/config.yaml", path)), 0);
        assert_int_equal(init_reserves(root), reserves);
}

static void test_new_cluster_gets_the_reserve(void **state) {
        assert_true(init_reserves(*state));
        expect_stable(*state, true);
}

static void test_existing_cluster_does_not_change(void **state) {
        tree_put(*state, "/proc/meminfo", SMALL);
        assert_false(init_reserves(*state));
        tree_put(*state, "/proc/meminfo", LARGE);
        expect_stable(*state, false);
}

static void test_enforcing_flag_prevents_the_reserve(void **state) {
        tree_put(*state, "/etc/default/kubelet", ENFORCE_FLAG);
        assert_false(init_reserves(*state));
}

/* Tells whether a cluster has the default reserve after `config apply`. */
static bool has_default_after(const char *before, const char *file) {
        CLEANUP(config_freep) struct config *c = parse(before, NULL);
        CLEANUP(proposal_config_done) struct proposal_config pc = { 0 };
        CLEANUP(jread_decref) json_t *generation = NULL, *found = json_array();
        struct error e;

        assert_int_equal(generation_new(1, c, NULL, &generation, &e), 0);
        if (proposal_config_parse(file ?: generation_text(generation), "F", generation, c, &pc, found, &e) <
            0)
                fail_msg("%s", e.message);
        return has_default(pc.config->kubelet_config_text);
}

static void test_change_leaves_no_default_limit(void **state) {
        (void)state;
        assert_true(has_default_after(KUBELET DEFAULT, NULL));
        assert_true(has_default_after(KUBELET DEFAULT, KUBELET "evictionHard: {memory.available: 100Mi}\n"));
        assert_false(has_default_after(KUBELET DEFAULT, KUBELET ENFORCED));
        assert_false(has_default_after(KUBELET DEFAULT, KUBELET DEFAULT ENFORCED));
        assert_false(has_default_after(KUBELET DEFAULT ENFORCED, NULL));
        assert_false(has_default_after(KUBELET DEFAULT ENFORCED, KUBELET ENFORCED));
}

static void test_repeated_init_keeps_the_limit_of_an_older_release(void **state) {
        CLEANUP(config_freep) struct config *c = parse(KUBELET ENFORCED, NULL);

        (void)state;
        assert_int_equal(reserve_inherit(c, KUBELET DEFAULT ENFORCED), 0);
        assert_true(has_default(c->kubelet_config_text));
}

/* The cluster got the image policy at its init, and the reserve later. A repeated init adds the reserve
 * first. */
static void test_repeated_init_keeps_the_order_of_settings(void **state) {
        static char out[1 << 16];
        CLEANUP(config_freep) struct config *c = parse(INIT, NULL);
        char file[PATH_MAX];
        const char *words[] = { INIT_WORDS(*state), "--config", tmp_path(*state, "first.yaml", file), NULL };
        bool added;

        assert_int_equal(image_policy_add(c, &added), 0);
        assert_true(added);
        assert_int_equal(reserve_add(c), 0);
        tree_put(*state, "first.yaml", c->kubelet_config_text);
        if (program_run(words, out, sizeof out) != 0)
                fail_msg("%s", out);
        assert_true(init_reserves(*state));
}

static bool renders_default(const struct phase_ctx *ctx, const char *name) {
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        CLEANUP(freep) char *text = NULL;
        struct error e;
        size_t size;

        assert_int_equal(render_values_new(ctx, &v, &e), 0);
        assert_int_equal(render_template(v, name, &text, &size, &e), 0);
        return has_default(text);
}

static void test_nodes_that_omit_the_reserve(void **state) {
        static const struct {
                const char *memory, *patch;
                bool worker, witness, reserves;
        } rows[] = {
                { LARGE, "maxPods: 7", true, false, true },
                { SMALL, "maxPods: 7", true, false, false },
                { LARGE, "maxPods: 7", false, true, false },
                { LARGE, "evictionHard: {memory.available: 1Gi}", false, false, false },
                { LARGE, ENFORCED, false, false, false },
        };

        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                CLEANUP(config_freep) struct config *c = NULL;
                struct phase_ctx ctx = { .root = *state, .worker = rows[i].worker };
                char patches[PATH_MAX];

                tree_put(*state, "/proc/meminfo", rows[i].memory);
                tree_put(*state, "/patches/kubeletconfiguration.yaml", rows[i].patch);
                ctx.config = c = parse(INIT, tmp_path(*state, "/patches", patches));
                c->witness = rows[i].witness;
                assert_int_equal(reserve_add(c), 0);
                assert_int_equal(renders_default(&ctx, "kubelet-config"), rows[i].reserves);
                assert_true(renders_default(&ctx, "kubelet-config-shared"));
        }
}

static void expect_exempt(const char *root, const char *text) {
        CLEANUP(config_freep) struct config *c = parse(text, NULL);
        const struct phase_ctx ctx = { .config = c, .root = root };

        assert_int_equal(reserve_add(c), 0);
        assert_false(renders_default(&ctx, "kubelet-config"));
        assert_true(renders_default(&ctx, "kubelet-config-shared"));
}

static void test_flag_exempts_only_its_node(void **state) {
        expect_exempt(*state, INIT OWN_FLAG);
        expect_exempt(*state, INIT "nodeRegistration: {kubeletExtraArgs: "
                                   "[{name: enforce-node-allocatable, value: 'pods,system-reserved'}]}\n");
}

static bool worker_changes(struct kubelet_merge m) {
        CLEANUP(config_freep) struct config *c = parse(INIT, NULL);
        CLEANUP(freep) char *text = NULL;
        struct error e;

        assert_int_equal(reserve_add(c), 0);
        m.old = KUBELET;
        m.new = c->kubelet_config_text;
        assert_int_equal(kubelet_config_merge(&m, &text, &e), 0);
        return text != NULL;
}

static void test_existing_workers_that_omit_the_reserve(void **state) {
        (void)state;
        assert_true(
                worker_changes((struct kubelet_merge){ .live = "{}", .flags = "A=--kube-reserved=cpu=1" }));
        assert_false(worker_changes(
                (struct kubelet_merge){ .live = "{}", .flags = "A=--kube-reserved=memory=1Gi" }));
        assert_false(worker_changes((struct kubelet_merge){ .live = "{}", .small = true }));
        assert_false(worker_changes((struct kubelet_merge){ .live = "systemReserved: {memory: 1Gi}" }));
        assert_false(worker_changes((struct kubelet_merge){ .live = ENFORCED }));
        assert_false(worker_changes((struct kubelet_merge){ .live = "{}", .enforces = true }));
        assert_false(worker_changes((struct kubelet_merge){ .live = "{}", .flags = ENFORCE_FLAG }));
}

/* Without a taint, the Node is unknown. */
static size_t findings(void *root, const char *text, const char *taint) {
        CLEANUP(config_freep) struct config *c = parse(text, NULL);
        CLEANUP(node_findings_done) struct node_findings all = { .node = "n1" };
        CLEANUP(jread_decref) json_t *node = NULL;

        if (taint)
                node = json_pack("{s:{s:[{s:s,s:s}]}}", "spec", "taints", "key", taint, "effect",
                                 "NoSchedule");
        recheck_reserve(&(struct phase_ctx){ .config = c, .root = root }, recheck_scheduling(node), &all);
        return all.n;
}

static void test_finding_needs_applications(void **state) {
        static const char untainted[] = INIT "nodeRegistration: {taints: []}\n";

        tree_put(*state, KUBELET_FILE, KUBELET);
        assert_int_equal(findings(*state, INIT, NULL), 0);
        assert_int_equal(findings(*state, untainted, NULL), 1);
        assert_int_equal(findings(*state, untainted, "node-role.kubernetes.io/control-plane"), 0);
        assert_int_equal(findings(*state, INIT, "node.kubernetes.io/unschedulable"), 1);
        tree_put(*state, KUBELET_FILE, KUBELET "kubeReserved: {memory: 1Gi}\n");
        assert_int_equal(findings(*state, untainted, NULL), 0);
}

static void test_finding_is_printed_only_if_its_remedy_helps(void **state) {
#define THRESHOLD KUBELET "evictionHard: {memory.available: 100Mi}\n"
        static const char open[] = "node.kubernetes.io/unschedulable";

        tree_put(*state, KUBELET_FILE, THRESHOLD);
        assert_int_equal(findings(*state, THRESHOLD, open), 1);
        assert_int_equal(findings(*state, INIT, open), 0); /* a patch exempts the node */
        tree_put(*state, KUBELET_FILE, KUBELET ENFORCED);
        assert_int_equal(findings(*state, KUBELET ENFORCED, open), 0);
        tree_put(*state, KUBELET_FILE, KUBELET);
        tree_put(*state, "/etc/default/kubelet", ENFORCE_FLAG);
        assert_int_equal(findings(*state, INIT, open), 0);
}

static void test_default_limit_is_a_finding(void **state) {
        tree_put(*state, KUBELET_FILE, KUBELET DEFAULT ENFORCED);
        assert_int_equal(findings(*state, INIT, NULL), 1);
        tree_put(*state, KUBELET_FILE, KUBELET DEFAULT);
        assert_int_equal(findings(*state, INIT, NULL), 0);
        tree_put(*state, "/etc/default/kubelet", ENFORCE_FLAG);
        assert_int_equal(findings(*state, INIT, NULL), 1);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_own_values_win),
                cmocka_unit_test(test_omitted_reserve_is_inherited),
                tmp_test(test_new_cluster_gets_the_reserve),
                tmp_test(test_existing_cluster_does_not_change),
                tmp_test(test_repeated_init_keeps_the_order_of_settings),
                tmp_test(test_nodes_that_omit_the_reserve),
                tmp_test(test_flag_exempts_only_its_node),
                cmocka_unit_test(test_existing_workers_that_omit_the_reserve),
                tmp_test(test_finding_needs_applications),
                tmp_test(test_finding_is_printed_only_if_its_remedy_helps),
                tmp_test(test_default_limit_is_a_finding),
                tmp_test(test_enforcing_flag_prevents_the_reserve),
                cmocka_unit_test(test_change_leaves_no_default_limit),
                cmocka_unit_test(test_repeated_init_keeps_the_limit_of_an_older_release),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
