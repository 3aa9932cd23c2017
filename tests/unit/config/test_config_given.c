/* What people write in several ways, and how it is read: networks, sockets, flags, warnings beside them. */
#include "agent/base/common/lookalike.h"
#include "agent/base/config/settings.h"
#include "pki/text.h"
#include "tests/unit/tmpdir.h"
#include <errno.h>
#include <signal.h>
#include <sys/wait.h>

static struct config *with(const struct config_flags *given, const char *text) {
        struct config_flags flags = *given;
        struct config *c = NULL;
        struct error e = { 0 };

        flags.cluster = true;
        flags.node_name = "n1";
        if (!flags.vip)
                flags.vip = "172.18.0.192/22";
        if (config_parse(text, strlen(text), *text ? "f.yaml" : "", &flags, &c, &e) < 0)
                fail_msg("%u: %s", e.line, e.message);
        return c;
}

static void test_networks(void **state) {
        static const struct {
                const char *given, *read;
        } t[] = {
                { "10.244.0.0/16", "10.244.0.0/16" },
                { "10.244.3.1/16", "10.244.0.0/16" },
                { " 10.244.0.0/16 ", "10.244.0.0/16" },
                { "10.244.0.0/16, fd00:244::/56", "10.244.0.0/16,fd00:244::/56" },
                { "10.244.0.1/16,fd00:244::1/56", "10.244.0.0/16,fd00:244::/56" },
                { "10.244.0.0/16,2001:db8:42:0::/56", "10.244.0.0/16,2001:db8:42:0::/56" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                const struct config_flags flags = { .pod_subnet = t[i].given };
                CLEANUP(config_freep) struct config *c = with(&flags, "");

                assert_string_equal(c->pod_subnet, t[i].read);
        }
}

static void test_a_nodes_name_in_capitals(void **state) {
        const char text[] = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n"
                            "nodeRegistration: {name: Master1.Example}\n";
        const struct config_flags flags = { .vip = "172.18.0.192/22", .cluster = true };
        CLEANUP(config_freep) struct config *c = NULL;
        struct error e = { 0 };

        (void)state;
        if (config_parse(text, sizeof text - 1, "f", &flags, &c, &e) < 0)
                fail_msg("%s", e.message);
        assert_string_equal(c->node_name, "master1.example");
}

static void test_sockets(void **state) {
        static const struct {
                const char *given, *read;
        } t[] = {
                { "/run/containerd/containerd.sock", "unix:///run/containerd/containerd.sock" },
                { "unix:/run/crio/crio.sock", "unix:///run/crio/crio.sock" },
                { "unix:///run/crio/crio.sock", "unix:///run/crio/crio.sock" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                const struct config_flags flags = { .cri_socket = t[i].given };
                CLEANUP(config_freep) struct config *c = with(&flags, "");

                assert_string_equal(c->cri_socket, t[i].read);
        }
}

static void test_flags_with_blanks_and_lists(void **state) {
        const struct config_flags flags = { .vip = "172.18.0.192/22, fd00::c0/64 ",
                                            .cert_sans = "a.example, b.example",
                                            .image_repository = "mirror.example/k8s\n" };
        CLEANUP(config_freep) struct config *c = with(&flags, "");

        (void)state;
        assert_int_equal(c->vips.items[0].n_addresses, 2);
        assert_int_equal(c->cert_sans.n, 2);
        assert_string_equal(c->cert_sans.items[1], "b.example");
        assert_string_equal(c->image_repository, "mirror.example/k8s");
}

struct heard {
        char text[2048];
};

static void hear(void *userdata, const char *text) {
        struct heard *h = userdata;
        size_t n = strlen(h->text);

        snprintf(h->text + n, sizeof h->text - n, "%s\n", text);
}

/* An address that only the first master has, in arguments that all get; others may well be named. */
static void test_addresses_of_one_machine(void **state) {
        static const struct {
                const char *args, *warning;
        } t[] = {
                { "etcd: {local: {extraArgs: [{name: listen-metrics-urls, value: "
                  "'http://172.18.0.154:2381'}]}}\n",
                  "listen-metrics-urls contains the node IP 172.18.0.154" },
                { "apiServer: {extraArgs: [{name: etcd-servers, value: 'https://172.18.0.154:2379'}]}\n",
                  NULL },
        };
        const struct config_flags flags = { .advertise_address = "172.18.0.154" };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                struct heard heard = { 0 };
                char text[512];

                snprintf(text, sizeof text,
                         "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n%s", t[i].args);
                CLEANUP(config_freep) struct config *c = with(&flags, text);
                config_warnings(c, hear, &heard);
                if (t[i].warning ? !strstr(heard.text, t[i].warning) : *heard.text != '\0')
                        fail_msg("%s", heard.text);
        }
}

static void test_node_ip_is_compared_as_an_address(void **state) {
        static const struct {
                const char *node_ip, *urls;
                bool warns;
        } t[] = {
                { "10.0.0.1", "http://127.0.0.1:2381,http://10.0.0.1:2381", true },
                { "10.0.0.1", "http://127.0.0.1:2381,http://10.0.0.10:2381", false },
                { "10.0.0.1", "http://127.0.0.1:2381,http://110.0.0.1:2381", false },
                { "10.0.0.1", "http://0.0.0.0:2381", false },
                { "fd00::1", "http://[::1]:2381,http://[FD00:0::1]:2381", true },
                { "fd00::1", "http://[::1]:2381,http://[fd00::1:2]:2381", false },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                bool ipv6 = strchr(t[i].node_ip, ':');
                const struct config_flags flags = { .advertise_address = t[i].node_ip,
                                                    .vip = ipv6 ? "fd00::9/64" : "10.0.0.9/24" };
                struct heard heard = { 0 };
                char text[512];

                snprintf(text, sizeof text,
                         "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"
                         "etcd: {local: {extraArgs: [{name: listen-metrics-urls, value: '%s'}]}}\n"
                         "networking: {podSubnet: '%s', serviceSubnet: '%s'}\n",
                         t[i].urls, ipv6 ? "fd00:244::/56" : "10.244.0.0/16",
                         ipv6 ? "fd00:96::/112" : "10.96.0.0/12");
                CLEANUP(config_freep) struct config *c = with(&flags, text);
                config_warnings(c, hear, &heard);
                if ((strstr(heard.text, "contains the node IP") != NULL) != t[i].warns)
                        fail_msg("%s: %s", t[i].urls, heard.text);
        }
}

static void test_warnings(void **state) {
        static const struct {
                struct config_flags flags;
                const char *warning; /* NULL: none */
        } t[] = {
                { { .pod_subnet = "10.244.0.0/16" }, NULL },
                { { .pod_subnet = "10.244.0.0/24" }, "10.244.0.0/24 has pod CIDRs for only 1 node, which" },
                { { .pod_subnet = "10.244.0.0/23" }, "has pod CIDRs for only 2 nodes" },
                { { .pod_subnet = "10.244.0.0/22" }, NULL },
                { { .pod_subnet = "10.0.0.0/8", .service_subnet = "10.96.0.0/16" },
                  "contains serviceSubnet 10.96.0.0/16" },
                { { .control_plane_endpoint = "api.example:8443" }, "listens on the VIP only on port 6443" },
                { { .control_plane_endpoint = "api.example:6443" }, NULL },
                { { .control_plane_endpoint = "api.example" }, NULL },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                CLEANUP(config_freep) struct config *c = with(&t[i].flags, "");
                struct heard heard = { 0 };

                config_warnings(c, hear, &heard);
                if (t[i].warning ? !strstr(heard.text, t[i].warning) : *heard.text != '\0')
                        fail_msg("%zu: %s", i, heard.text);
        }
}

static void write_file(const char *path, const char *text, size_t size) {
        FILE *f = fopen(path, "w");

        assert_non_null(f);
        assert_int_equal(fwrite(text, 1, size, f), size);
        assert_int_equal(fclose(f), 0);
}

static void test_encodings(void **state) {
        static const char marked[] = "\xef\xbb\xbfok\n", wide[] = "\xff\xfeo\0k\0", unmarked[] = "o\0k\0\n";
        char path[PATH_MAX], *text = NULL;
        size_t size;

        write_file(tmp_path(*state, "f", path), marked, sizeof marked - 1);
        assert_int_equal(pki_text_read(path, 100, &text, &size), 0);
        assert_string_equal(text, "ok\n");
        assert_int_equal(size, 3);
        free(text);
        write_file(path, wide, sizeof wide - 1);
        assert_int_equal(pki_text_read(path, 100, &text, &size), -EILSEQ);
        assert_string_equal(pki_text_strerror(-EILSEQ), "the file is encoded as UTF-16. Save it as UTF-8");
        write_file(path, unmarked, sizeof unmarked - 1);
        assert_int_equal(pki_text_read(path, 100, &text, &size), -EILSEQ);
        write_file(path, "", 0);
        assert_int_equal(pki_text_read(path, 100, &text, &size), 0);
        assert_int_equal(size, 0);
        free(text);
}

/* A pipe: more than fits into the first buffer, and more than is allowed. */
static void test_pipes(void **state) {
        char path[PATH_MAX], line[8192];

        memset(line, 'x', sizeof line);
        assert_int_equal(mkfifo(tmp_path(*state, "pipe", path), 0600), 0);
        for (int allowed = 0; allowed < 2; allowed++) {
                char *text = NULL;
                size_t size = 0;
                pid_t pid;
                int r;

                fflush(NULL);
                if ((pid = fork()) == 0) {
                        FILE *f = fopen(path, "w");

                        signal(SIGPIPE, SIG_IGN);
                        if (f)
                                fwrite(line, 1, sizeof line, f);
                        _exit(f && fclose(f) == 0 ? 0 : 1);
                }
                r = pki_text_read_given(path, allowed ? sizeof line : 5000, &text, &size);
                assert_int_equal(waitpid(pid, NULL, 0), pid);
                assert_int_equal(r, allowed ? 0 : -EFBIG);
                assert_int_equal(size, allowed ? sizeof line : 0);
                free(text);
        }
        assert_int_equal(pki_text_read(path, 100, &(char *){ NULL }, &(size_t){ 0 }), -EINVAL);
}

static void test_lookalikes(void **state) {
        static const struct {
                const char *text, *said;
        } t[] = {
                { "vip: a-b \"c\"", NULL },
                { "Zürich, 北京", NULL },
                { "\xe2\x80\x93-config", "(U+2013) only looks like \"-\"" },
                { "vip\xef\xbc\x9a x", "(U+FF1A) only looks like \":\"" },
                { "\xe2\x80\x9cip\xe2\x80\x9d", "(U+201C) only looks like '\"'" },
                { "a,\xc2\xa0"
                  "b",
                  "a U+00A0 character, which only looks like a space" },
                { "\xe3\x80\x80vip", "U+3000" },
        };
        char said[80];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                assert_int_equal(lookalike_find(t[i].text, strlen(t[i].text), said, sizeof said),
                                 t[i].said != NULL);
                if (t[i].said && !strstr(said, t[i].said))
                        fail_msg("%s", said);
        }
}

/* A text that ends in the middle of one: what is behind it is not read. */
static void test_half_a_character(void **state) {
        char said[80];

        (void)state;
        assert_true(lookalike_find("\xe2\x80\x93", 3, said, sizeof said));
        assert_false(lookalike_find("\xe2\x80\x93", 2, said, sizeof said));
}

/* In messages, whichever way the mistake is found. */
static void test_lookalikes_are_named(void **state) {
        static const char agent[] =
                "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nnodeName: n1\n";
        static const struct {
                const char *text, *said;
        } t[] = {
                { "vip\xef\xbc\x9a {address: 10.0.0.9/24}\nsocket: /x\n", "(U+FF1A) only looks like \":\"" },
                { "vip:\n\xc2\xa0\xc2\xa0"
                  "address: 10.0.0.9/24\n  transport: ip\n",
                  "U+00A0" },
                { "vip: {address: 10.0.0.9/24, transport: \xe2\x80\x9cip\xe2\x80\x9d}\n", "(U+201C)" },
                { "vip:\n\taddress: 10.0.0.9/24\n", "indented with a tab" },
                { "clusterName: caf\xe9\n", "The file is not valid UTF-8. Save it as UTF-8" },
                { "```\n", "Remove the ```" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                struct config *c = NULL;
                struct error e = { 0 };
                char text[512];

                snprintf(text, sizeof text, "%s%s", agent, t[i].text);
                assert_int_equal(config_parse(text, strlen(text), "f", NULL, &c, &e), -EINVAL);
                if (!strstr(e.message, t[i].said))
                        fail_msg("%s, expected %s", e.message, t[i].said);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_networks),
                cmocka_unit_test(test_a_nodes_name_in_capitals),
                cmocka_unit_test(test_sockets),
                cmocka_unit_test(test_flags_with_blanks_and_lists),
                cmocka_unit_test(test_addresses_of_one_machine),
                cmocka_unit_test(test_node_ip_is_compared_as_an_address),
                cmocka_unit_test(test_warnings),
                tmp_test(test_encodings),
                tmp_test(test_pipes),
                cmocka_unit_test(test_lookalikes),
                cmocka_unit_test(test_half_a_character),
                cmocka_unit_test(test_lookalikes_are_named),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
