/* `triarch config validate` says what init would: patches are applied, and what the files say in the end is
 * judged. */
#include "tests/unit/program.h"

static void write_file(void *dir, const char *name, const char *text) {
        char path[PATH_MAX];
        FILE *f = fopen(tmp_path(dir, name, path), "w");

        assert_non_null(f);
        fputs(text, f);
        assert_int_equal(fclose(f), 0);
}

static void expect(void *dir, int status, const char *said) {
        char file[PATH_MAX], out[8192];
        const char *words[] = { "triarch", "config", "validate", tmp_path(dir, "cluster.yaml", file), NULL };

        assert_int_equal(program_run(words, out, sizeof out), status);
        if (!strstr(out, said))
                fail_msg("%s, expected %s", out, said);
}

#define ADD(argument)                                                                                        \
        "[{\"op\": \"add\", \"path\": \"/spec/containers/0/command/-\", \"value\": \"" argument "\"}]\n"

static void test_patches_are_judged(void **state) {
        static const struct {
                const char *file, *patch, *said;
        } t[] = {
                { "kube-apiserver+json.json", ADD("--secure-port=8443"),
                  "kube-apiserver: secure-port is 8443, but kubeconfigs, probes and the agent use" },
                { "kube-apiserver+json.json", ADD("--anonymous-auth=false"),
                  "the kubelet's probes are anonymous" },
                { "kube-scheduler+json.json", ADD("--secure-port=10258"), "the pod's probes use port 10259" },
                { "etcd+json.json", ADD("--listen-metrics-urls=http://127.0.0.1:2391"),
                  "etcd listens at http://127.0.0.1:2391, but the agent would probe http://127.0.0.1:2381" },
                { "kubeletconfiguration.yaml", "healthzPort: 10348\n", "the kubelet listens at" },
                { "kubeletconfiguration.yaml", "staticPodPath: /etc/kubelet.d\n",
                  "staticPodPath is /etc/kubelet.d" },
        };
        char dir[PATH_MAX], text[2 * PATH_MAX], name[128], path[PATH_MAX];

        assert_int_equal(mkdir(tmp_path(*state, "patches", dir), 0755), 0);
        snprintf(text, sizeof text,
                 "apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\nnodeRegistration: {name: n1}\n"
                 "patches: {directory: %s}\n---\napiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"
                 "vip: {address: 172.18.0.192/22}\n",
                 dir);
        write_file(*state, "cluster.yaml", text);
        expect(*state, 0, "valid");
        for (size_t i = 0; i < sizeof t / sizeof *t; i++) {
                snprintf(name, sizeof name, "patches/%s", t[i].file);
                write_file(*state, name, t[i].patch);
                expect(*state, 3, t[i].said);
                assert_int_equal(unlink(tmp_path(*state, name, path)), 0);
        }
}

/* Only init has a key and members for it by itself. */
static void test_an_agents_part_alone_is_for_init(void **state) {
        write_file(*state, "cluster.yaml",
                   "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nnodeName: n1\n"
                   "vip: {address: 172.18.0.192/22}\n");
        expect(*state, 0, "this file is valid only for `triarch init`");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_patches_are_judged),
                tmp_test(test_an_agents_part_alone_is_for_init),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
