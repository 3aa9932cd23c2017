#include "agent/base/util/file.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/machine/runtime/cri_priv.h"
#include "agent/machine/runtime/files.h"
#include "tests/unit/program.h"
#include <errno.h>

#define PAUSE "registry.k8s.io/pause:3.10.1"

/* Of each file its text, or NULL. */
enum { FILES = 3 };
static void add(struct runtime_files *f, const char *const *texts, int want, struct error *e) {
        static const char *const paths[FILES] = { RUNTIME_CONFIG, "/etc/containerd/conf.d/1.toml",
                                                  "/etc/containerd/conf.d/2.toml" };
        int r = 0;

        for (size_t i = 0; i < FILES && texts[i] && r == 0; i++)
                r = runtime_files_add(f, paths[i], strdup(texts[i]), strlen(texts[i]), e);
        assert_true(r == 0 || r == want);
}

/* Edited files; a second run changes nothing. */
static struct runtime_files *edit(const char *const *texts, unsigned major, const struct runtime_wants *w,
                                  char certs[PATH_MAX]) {
        static struct runtime_files f, again;
        struct error e = { 0 };
        const char *have[FILES] = { 0 };

        runtime_files_done(&f);
        add(&f, texts, 0, &e);
        if (runtime_edit(&f, major, w, certs, &e) < 0)
                fail_msg("%s:%u: %s", e.file, e.line, e.message);
        for (size_t i = 0; i < f.n; i++) {
                assert_int_equal(f.v[i].size, strlen(f.v[i].text));
                have[i] = f.v[i].text;
        }
        add(&again, have, 0, &e);
        assert_int_equal(runtime_edit(&again, major, w, certs, &e), 0);
        for (size_t i = 0; i < again.n; i++)
                assert_false(again.v[i].changed);
        runtime_files_done(&again);
        return &f;
}

static const struct runtime_wants plain = { .sandbox_image = PAUSE, .systemd_cgroup = true };

static void has_lines(const char *text, const char *const *lines) {
        for (size_t i = 0; lines[i]; i++)
                if (!strstr(text, lines[i]))
                        fail_msg("no \"%s\" in:\n%s", lines[i], text);
}

static void gives(const char *text, const struct runtime_wants *w, const char *const *lines,
                  const char *want_certs) {
        char certs[PATH_MAX];

        has_lines(edit((const char *[FILES]){ text }, 0, w, certs)->v->text, lines);
        assert_string_equal(certs, want_certs);
}

static void refuses_files(const char *const *texts, unsigned major, const struct runtime_wants *w,
                          const char *file, unsigned line, const char *what) {
        struct runtime_files f = { 0 };
        struct error e = { 0 };
        char certs[PATH_MAX];

        add(&f, texts, -EINVAL, &e);
        if (!*e.message)
                assert_int_equal(runtime_edit(&f, major, w, certs, &e), -EINVAL);
        if (strcmp(e.file, file) != 0 || e.line != line || !strstr(e.message, what))
                fail_msg("%s:%u: %s", e.file, e.line, e.message);
        runtime_files_done(&f);
}

static void refuses(const char *text, const struct runtime_wants *w, unsigned line, const char *what) {
        refuses_files((const char *[FILES]){ text }, 0, w, RUNTIME_CONFIG, line, what);
}

#define LINES(...) ((const char *[]){ __VA_ARGS__, NULL })
#define OLD        "plugins.\"io.containerd.grpc.v1.cri\""
#define IMAGES     "plugins.\"io.containerd.cri.v1.images\""
#define RUNTIME    "plugins.\"io.containerd.cri.v1.runtime\""

static void test_versions_of_the_format(void **state) {
        static const char *const newer[] = { "version = 3\n", "version = 4\n" };

        (void)state;
        gives("", &plain,
              LINES("version = 2\n", "[" OLD "]\n  sandbox_image = \"" PAUSE "\"\n",
                    "[" OLD ".containerd.runtimes.runc]\n  runtime_type = \"io.containerd.runc.v2\"\n",
                    "[" OLD ".containerd.runtimes.runc.options]\n  SystemdCgroup = true\n",
                    "[" OLD ".registry]\n  config_path = \"/etc/containerd/certs.d\"\n"),
              RUNTIME_CERTS);
        for (size_t i = 0; i < ARRAY_SIZE(newer); i++)
                gives(newer[i], &plain,
                      LINES(newer[i], "[" IMAGES ".pinned_images]\n  sandbox = \"" PAUSE "\"\n",
                            "[" RUNTIME ".containerd.runtimes.runc.options]\n  SystemdCgroup = true\n",
                            "[" IMAGES ".registry]\n  config_path = \"/etc/containerd/certs.d\"\n"),
                      RUNTIME_CERTS);
        refuses("\nversion = 5\n", &plain, 2, "unsupported version = 5");
}

/* containerd 2 leaves out what version 1 says of CRI, and every release what stands under the names of
 * version 2 in a file without a version. */
static void test_version_1_becomes_2(void **state) {
        (void)state;
        gives("[plugins]\n[plugins.cri]\n  x = 1\n[plugins.opt]\n", &plain,
              LINES("version = 2\n[plugins]\n[" OLD "]\n  sandbox_image = \"" PAUSE "\"\n  x = 1\n",
                    "[plugins.\"io.containerd.internal.v1.opt\"]\n"),
              RUNTIME_CERTS);
        gives("version = 1\n[plugins.cri.cni]\n", &plain, LINES("version = 2\n[" OLD ".cni]\n"),
              RUNTIME_CERTS);
        gives("[" OLD "]\n  sandbox_image = \"x\"\n", &plain,
              LINES("version = 2\n[" OLD "]\n  sandbox_image = \"" PAUSE "\"\n"), RUNTIME_CERTS);
        refuses("# c\n[plugins.strange]\n", &plain, 2, "the plugin name \"strange\"");
}

static void test_cri_is_switched_on(void **state) {
        (void)state;
        gives("disabled_plugins = [\"aufs\", \"cri\"] # no\n#[grpc]\n", &plain,
              LINES("version = 2\n", "disabled_plugins = [\"io.containerd.snapshotter.v1.aufs\"] # no\n"),
              RUNTIME_CERTS);
        gives("version = 2\ndisabled_plugins = [\n  \"io.containerd.grpc.v1.cri\", # Docker's, we don't use "
              "it\n"
              "  \"io.containerd.internal.v1.opt\", # [\"not\", 'ours']\n]\n",
              &plain,
              LINES("disabled_plugins = [\n  \"io.containerd.internal.v1.opt\", # [\"not\", 'ours']\n]\n"),
              RUNTIME_CERTS);
        gives("version = 3\ndisabled_plugins = ['io.containerd.cri.v1.images', "
              "'io.containerd.cri.v1.runtime']\n",
              &plain, LINES("disabled_plugins = []\n"), RUNTIME_CERTS);
}

static void test_old_cgroup_setting(void **state) {
        (void)state;
        gives("version = 2\n[" OLD "]\n  systemd_cgroup = true\n", &plain,
              LINES("  systemd_cgroup = false\n", "  SystemdCgroup = true\n"), RUNTIME_CERTS);
        gives("version = 2\n[" OLD "]\n  systemd_cgroup = true\n[" OLD ".containerd.default_runtime]\n"
              "  runtime_type = \"io.containerd.runc.v2\"\n",
              &plain,
              LINES("  systemd_cgroup = false\n",
                    "[" OLD ".containerd.default_runtime.options]\n  SystemdCgroup = true\n"),
              RUNTIME_CERTS);
        gives("version = 2\n[" OLD
              ".containerd.default_runtime]\n  runtime_type = \"io.containerd.runtime.v1.linux\"\n",
              &plain, LINES("\n  systemd_cgroup = true\n"), RUNTIME_CERTS);
}

static void test_keeps_what_the_host_has(void **state) {
        static const char text[] =
                "version = 2 # mine\n[" OLD "]\n  sandbox_image = \"" PAUSE "\"\n"
                "[" OLD ".containerd]\ndefault_runtime_name = \"kata\"\n"
                "[" OLD ".containerd.runtimes.kata]\nruntime_type = \"io.containerd.kata.v2\"\n"
                "[" OLD ".registry]\nconfig_path = \"/etc/mine:/etc/theirs\"\n";
        static const char options[] = "[" OLD ".containerd.runtimes.kata.options]\n  SystemdCgroup = true\n";

        (void)state;
        gives(text, &plain,
              LINES("version = 2 # mine\n", "\"io.containerd.kata.v2\"\n", "\"/etc/mine:/etc/theirs\"\n",
                    options),
              "/etc/mine");
        gives("\xef\xbb\xbfversion = 2\r\n[" OLD "]\r\n  x = 1\r\n", &plain,
              LINES("version = 2\r\n[" OLD "]\r\n  sandbox_image = \"" PAUSE "\"\r\n  x = 1\r\n\r\n["),
              RUNTIME_CERTS);
}

/* containerd loads no CRI with these and a config_path; an empty table is none of them. */
static void test_old_registries(void **state) {
        static const char mirrors[] = "version = 2\n[" OLD ".registry.mirrors.x]\n";
        static const char tls[] = "version = 2\n[" OLD ".registry.configs.x.tls]\nca_file = \"/x\"\n";
        struct runtime_wants w = plain;

        (void)state;
        gives(mirrors, &plain, LINES("sandbox_image"), "");
        gives(tls, &plain, LINES("sandbox_image"), "");
        w.registries = true;
        refuses(mirrors, &w, 2, "registry.mirrors is set");
        refuses(tls, &w, 3, "registry.configs with tls is set");
        gives("version = 2\n[" OLD ".registry]\n  config_path = \"\"\n[" OLD ".registry.mirrors]\n", &w,
              LINES("  config_path = \"/etc/containerd/certs.d\"\n"), RUNTIME_CERTS);
}

static void test_latin_1_is_for_containerd_1(void **state) {
        char certs[PATH_MAX];

        (void)state;
        has_lines(edit((const char *[FILES]){ "# f\xfcr\nversion = 2\n" }, 1, &plain, certs)->v->text,
                  LINES("# f\xfcr\nversion = 2\n"));
}

/* containerd 2 prefers them in a file of version 2, too. */
static void test_names_of_another_version(void **state) {
        static const char text[] = "version = 2\n[" RUNTIME ".containerd.runtimes.runc.options]\n"
                                   "SystemdCgroup = false\n";

        (void)state;
        gives(text, &plain,
              LINES("[" RUNTIME ".containerd.runtimes.runc.options]\nSystemdCgroup = true\n",
                    "[" OLD ".containerd.runtimes.runc.options]\n  SystemdCgroup = true\n"),
              RUNTIME_CERTS);
}

static void test_refuses_what_contradicts(void **state) {
        (void)state;
        refuses("version = 2\nplugins = { }\n", &plain, 2, "in an inline table");
        refuses("version = 2\n[plugins\n", &plain, 2, "unterminated table header");
        refuses("version = 2\nroot = 1\nroot = 2\n", &plain, 3, "root is defined twice, first on line 2");
        refuses("version = 2\n[" OLD "]\n[" OLD "]\n", &plain, 3, "is defined twice, first on line 2");
        refuses("\xff\xfev", &plain, 1, "UTF-16");
        refuses("# f\xc3\xbcr\n# f\xfcr\n", &plain, 2, "invalid UTF-8");
        refuses("version = 2\nroot = \xe2\x80\x9cx\xe2\x80\x9d\n", &plain, 2, "straight quotes");
        refuses("version = 2\n[" OLD ".containerd]\ndefault_runtime_name = \"x\"\n", &plain, 3,
                "no runtime_type");
        refuses_files((const char *[FILES]){ "version = 3\n" }, 1, &plain, RUNTIME_CONFIG, 1,
                      "containerd 1.x does not");
}

#define GPU                                                                                                  \
        "version = 2\n[" OLD ".containerd]\n  default_runtime_name = \"gpu\"\n[" OLD                         \
        ".containerd.runtimes.gpu]\n  runtime_type = \"t\"\n"

/* containerd 1.x takes the last file's section for all; 2 merges them, and the first file is the place. */
static void test_imported_files(void **state) {
        const char *const old[FILES] = { "version = 2\n", GPU, "version = 2\n[debug]\n" };
        const char *const now[FILES] = { "version = 3\n",
                                         "[" IMAGES ".pinned_images]\n  sandbox = \"theirs\"\n" };
        struct runtime_files *f;
        char certs[PATH_MAX];

        (void)state;
        f = edit(old, 1, &plain, certs);
        has_lines(f->v[0].text, LINES("sandbox_image = \"" PAUSE, "runc.options]\n  SystemdCgroup = true\n"));
        has_lines(f->v[1].text, LINES("sandbox_image = \"" PAUSE, "gpu.options]\n  SystemdCgroup = true\n",
                                      "config_path = \"/etc/containerd/certs.d\"\n"));
        assert_false(f->v[2].changed);
        f = edit(old, 2, &plain, certs);
        has_lines(f->v[0].text, LINES("sandbox_image = \"" PAUSE, "config_path"));
        assert_string_equal(f->v[1].text,
                            GPU "\n[" OLD ".containerd.runtimes.gpu.options]\n  SystemdCgroup = true\n");
        f = edit(now, 0, &plain, certs);
        has_lines(f->v[0].text,
                  LINES("[" RUNTIME ".containerd.runtimes.runc.options]\n  SystemdCgroup = true\n"));
        assert_string_equal(f->v[1].text,
                            "version = 3\n[" IMAGES ".pinned_images]\n  sandbox = \"" PAUSE "\"\n");
        refuses_files((const char *[FILES]){ "version = 2\n", "# c\nversion = 3\n" }, 0, &plain,
                      "/etc/containerd/conf.d/1.toml", 2, "has version = 3, but " RUNTIME_CONFIG);
}

static void test_logins(void **state) {
        char password[] = "a\"b";
        struct runtime_wants w = plain;

        (void)state;
        w.logins[w.n_logins++] = (struct runtime_login){ "r.lan:5000", "u", password };
        gives("version = 3\n", &w,
              LINES("[" IMAGES ".registry.configs.\"r.lan:5000\".auth]\n", "username = \"u\"\n",
                    "password = \"a\\\"b\"\n"),
              RUNTIME_CERTS);
}

static void expect_hosts(const struct config *c, size_t i, const char *dir, const char *text) {
        CLEANUP(freep) char *have = NULL;
        char have_dir[300];

        assert_int_equal(runtime_hosts(c, i, have_dir, &have), 0);
        assert_string_equal(have_dir, dir);
        assert_string_equal(have, text);
}

static void test_hosts_files(void **state) {
        char *urls[] = { (char[]){ "https://m.lan:5000" }, (char[]){ "http://n.lan/proj/k8s/" },
                         (char[]){ "https://o.lan/v2/p" } };
        char *hub[] = { (char[]){ "https://m.lan:5000" } };
        struct registry_mirror mirrors[] = { { (char[]){ "registry.k8s.io" }, { urls, 3 } },
                                             { (char[]){ "*" }, { hub, 1 } },
                                             { (char[]){ "docker.io" }, { hub, 1 } } };
        struct registry registries[] = { { .host = (char[]){ "m.lan:5000" },
                                           .ca_file = (char[]){ "/ca.crt" } },
                                         { .host = (char[]){ "p.lan" }, .username = (char[]){ "u" } } };
        const struct config c = { .registry_mirrors = { mirrors, 3 }, .registries = { registries, 2 } };
        char dir[300], *text;

        (void)state;
        expect_hosts(&c, 0, "registry.k8s.io",
                     "# Written by triarch from registryMirrors; `triarch reset` removes it.\n"
                     "server = \"https://registry.k8s.io\"\n"
                     "\n[host.\"https://m.lan:5000\"]\n  capabilities = [\"pull\", \"resolve\"]\n  ca = "
                     "\"/ca.crt\"\n"
                     "\n[host.\"http://n.lan/v2/proj/k8s\"]\n  capabilities = [\"pull\", \"resolve\"]\n"
                     "  override_path = true\n"
                     "\n[host.\"https://o.lan/v2/p\"]\n  capabilities = [\"pull\", \"resolve\"]\n"
                     "  override_path = true\n");
        expect_hosts(&c, 1, "_default",
                     "# Written by triarch from registryMirrors; `triarch reset` removes it.\n"
                     "\n[host.\"https://m.lan:5000\"]\n  capabilities = [\"pull\", \"resolve\"]\n  ca = "
                     "\"/ca.crt\"\n");
        expect_hosts(&c, 2, "docker.io",
                     "# Written by triarch from registryMirrors; `triarch reset` removes it.\n"
                     "server = \"https://registry-1.docker.io\"\n"
                     "\n[host.\"https://m.lan:5000\"]\n  capabilities = [\"pull\", \"resolve\"]\n  ca = "
                     "\"/ca.crt\"\n");
        expect_hosts(&c, 3, "m.lan:5000",
                     "# Written by triarch from registries; `triarch reset` removes it.\n"
                     "server = \"https://m.lan:5000\"\nca = \"/ca.crt\"\n");
        assert_int_equal(runtime_hosts(&c, 4, dir, &text), -ENOENT);
}

static void put_config(void *state, const char *text) {
        char path[PATH_MAX];

        tmp_path(state, "etc", path);
        (void)mkdir(path, 0755);
        tmp_path(state, "etc/containerd", path);
        (void)mkdir(path, 0755);
        assert_int_equal(
                file_write(tmp_path(state, RUNTIME_CONFIG, path), 0644, (gid_t)-1, text, strlen(text), 0), 0);
}

/* A list from containerd 2.1 on; flannel's plug-in is in two directories, one of which will do. */
static void test_plugin_directories(void **state) {
        static const struct {
                const char *text, *want;
        } cases[] = {
                { "", "/opt/cni/bin" },
                { "version = 2\n[" OLD ".cni]\nbin_dir = \"/usr/lib/cni\"\n", "/usr/lib/cni" },
                { "[plugins.cri.cni]\nbin_dir = \"/srv/cni\"\n", "/srv/cni" },
                { "version = 3\n[" RUNTIME ".cni]\nbin_dirs = ['/srv/cni', '/usr/lib/cni']\n",
                  "/usr/lib/cni" },
                { "version = 4\n[" RUNTIME ".cni]\nbin_dirs = ['/srv/cni', '/srv/more']\n", "/srv/cni" },
        };
        char containerd[] = "unix:///run/containerd/containerd.sock", dir[PATH_MAX];
        struct config c = { .cri_socket = containerd };
        const struct phase_ctx ctx = { .config = &c, .root = *state };

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                put_config(*state, cases[i].text);
                runtime_cni_bin_dir(&ctx, dir);
                assert_string_equal(dir, cases[i].want);
        }
}

static void run_dry(void *state, const char *bin_dir, char *out, size_t size) {
        char text[256];
        const char *const words[] = { "triarch",
                                      "init",
                                      "phase",
                                      "runtime",
                                      "--dry-run",
                                      "--root",
                                      state,
                                      "--vip",
                                      "172.18.0.192/22",
                                      "--node-name",
                                      "host1",
                                      "--apiserver-advertise-address",
                                      "172.18.0.154",
                                      "--pod-network-cidr",
                                      "10.244.0.0/16",
                                      NULL };

        snprintf(text, sizeof text,
                 "version = 2\n[plugins.\"io.containerd.grpc.v1.cri\".cni]\n  bin_dir = \"%s\"\n", bin_dir);
        put_config(state, text);
        if (program_run(words, out, size) != 0)
                fail_msg("%s", out);
}

/* flannel puts its plug-in into two directories; a node that looks in a third is told. */
static void test_plugins_elsewhere(void **state) {
        char out[16384];

        run_dry(*state, "/srv/cni", out, sizeof out);
        if (!strstr(out, "warning: containerd looks for CNI plugins in /srv/cni"))
                fail_msg("%s", out);
        run_dry(*state, "/usr/lib/cni", out, sizeof out);
        assert_null(strstr(out, "CNI plugin"));
}

static void test_diff_is_shown_only_with_v(void **state) {
        const char *words[] = { "triarch",
                                "init",
                                "phase",
                                "runtime",
                                "--root",
                                *state,
                                "--vip=172.18.0.192/22",
                                "--node-name=host1",
                                "--apiserver-advertise-address=172.18.0.154",
                                NULL,
                                NULL };
        char out[16384];

        for (int verbose = 0; verbose <= 1; verbose++) {
                words[ARRAY_SIZE(words) - 2] = verbose ? "-v" : NULL;
                put_config(*state, "version = 2\n");
                if (program_run(words, out, sizeof out) != 0)
                        fail_msg("%s", out);
                assert_non_null(strstr(out, "[runtime] changed /etc/containerd/config.toml\n"));
                assert_int_equal(strstr(out, "SystemdCgroup = true") != NULL, verbose);
        }
}

static void make_program(void *state, const char *dir, const char *name) {
        char path[PATH_MAX], part[PATH_MAX];

        for (size_t n = 1; n <= strlen(dir); n++)
                if (dir[n] == '/' || !dir[n]) {
                        snprintf(part, sizeof part, "%.*s", (int)n, dir);
                        (void)mkdir(tmp_path(state, part, path), 0755);
                }
        snprintf(part, sizeof part, "%s/%s", dir, name);
        assert_int_equal(file_write(tmp_path(state, part, path), 0755, (gid_t)-1, "x", 1, 0), 0);
}

/* Without them pods get no network, and the node says no more than NotReady. */
static void test_plugins_that_lack(void **state) {
        char pods[] = "10.244.0.0/16", containerd[] = "unix:///run/containerd/containerd.sock";
        char crio[] = "unix:///run/crio/crio.sock", out[RUNTIME_MISSING_SIZE], dry[16384];
        struct config c = { .cni = CNI_FLANNEL, .pod_subnet = pods, .cri_socket = containerd };
        const struct phase_ctx ctx = { .config = &c, .root = *state };

        assert_true(runtime_cni_missing(&ctx, out));
        assert_non_null(strstr(
                out, "loopback, bridge, host-local, portmap: not found in /opt/cni/bin. flannel needs"));
        make_program(*state, "/opt/cni/bin", "loopback");
        make_program(*state, "/opt/cni/bin", "bridge");
        make_program(*state, "/usr/lib/cni", "host-local");
        make_program(*state, "/usr/lib/cni", "portmap");
        assert_true(runtime_cni_missing(&ctx, out));
        assert_memory_equal(out, "host-local, portmap: ", 21);
        c.cri_socket = crio; /* looks in more than one */
        assert_false(runtime_cni_missing(&ctx, out));
        c.cri_socket = containerd;
        run_dry(*state, "/usr/lib/cni", dry, sizeof dry);
        assert_true(runtime_cni_missing(&ctx, out));
        assert_non_null(strstr(out, "loopback, bridge: not found in /usr/lib/cni. flannel needs"));
        c.cni = CNI_NONE;
        assert_false(runtime_cni_missing(&ctx, out));
}

static void test_image_spec_has_the_user_specified_name(void **state) {
        static const char expected[] = "\x12\x0b\x0a\x03x:1\x92\x01\x03x:1";
        CLEANUP(pb_out_done) struct pb_out q = { 0 };

        (void)state;
        cri_put_image(&q, 2, "x:1");
        assert_int_equal(q.size, strlen(expected));
        assert_memory_equal(q.data, expected, q.size);
}

static void test_new_config_follows_the_release(void **state) {
        static const char *const cases[][2] = {
                { "containerd.io 1.7.27 05044ec", "version = 2\n" },
                { "github.com/containerd/containerd/v2 2.1.9+unknown", "version = 3\n" },
                { "containerd.io v2.2.0", "version = 3\nimports = [\"/etc/containerd/conf.d/*.toml\"]\n" },
                { "containerd.io v2.10.1", "version = 4\nimports = [\"/etc/containerd/conf.d/*.toml\"]\n" },
                { "is broken", "version = 2\n" },
        };
        char root[PATH_MAX], path[PATH_MAX], script[128];
        const struct phase_ctx ctx = { .root = tmp_path(*state, "", root) };

        assert_int_equal(file_mkdir_p(tmp_path(*state, "/usr/local/bin", path), 0755), 0);
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                snprintf(script, sizeof script, "#!/bin/sh\necho containerd %s\n", cases[i][0]);
                assert_int_equal(file_write(tmp_path(*state, "/usr/local/bin/containerd", path), 0755,
                                            (gid_t)-1, script, strlen(script), 0),
                                 0);
                assert_string_equal(strchr(runtime_new_config(&ctx), '\n') + 1, cases[i][1]);
        }
}

static void test_drop_ins_count_without_imports(void **state) {
        static const struct {
                const char *release, *config;
                size_t files;
        } cases[] = {
                { "2.3.8", "version = 4\n", 1 },
                { "2.3.9", "version = 4\n", 2 },
                { "2.3.9", "version = 4\nimports = []\n", 1 },
                { "2.4.3", "version = 4\n", 1 },
                { "2.4.4", "version = 4\n", 2 },
        };
        char root[PATH_MAX], path[PATH_MAX], script[128];
        const struct phase_ctx ctx = { .root = tmp_path(*state, "", root) };

        assert_int_equal(file_mkdir_p(tmp_path(*state, "/usr/local/bin", path), 0755), 0);
        assert_int_equal(file_mkdir_p(tmp_path(*state, "/etc/containerd/conf.d", path), 0755), 0);
        assert_int_equal(file_write_text(tmp_path(*state, "/etc/containerd/conf.d/a.toml", path), 0644,
                                         "version = 4\n"),
                         0);
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(runtime_files_done) struct runtime_files f = { 0 };
                struct error e;

                snprintf(script, sizeof script, "#!/bin/sh\necho containerd containerd.io v%s\n",
                         cases[i].release);
                assert_int_equal(
                        file_write_text(tmp_path(*state, "/usr/local/bin/containerd", path), 0755, script),
                        0);
                put_config(*state, cases[i].config);
                assert_int_equal(runtime_files_load(&ctx, &f, &e), 0);
                assert_int_equal(f.n, cases[i].files);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_drop_ins_count_without_imports),
                tmp_test(test_new_config_follows_the_release),
                cmocka_unit_test(test_image_spec_has_the_user_specified_name),
                cmocka_unit_test(test_versions_of_the_format),
                cmocka_unit_test(test_version_1_becomes_2),
                cmocka_unit_test(test_cri_is_switched_on),
                cmocka_unit_test(test_old_cgroup_setting),
                cmocka_unit_test(test_keeps_what_the_host_has),
                cmocka_unit_test(test_old_registries),
                cmocka_unit_test(test_latin_1_is_for_containerd_1),
                cmocka_unit_test(test_names_of_another_version),
                cmocka_unit_test(test_refuses_what_contradicts),
                cmocka_unit_test(test_imported_files),
                cmocka_unit_test(test_logins),
                cmocka_unit_test(test_hosts_files),
                tmp_test(test_plugin_directories),
                tmp_test(test_plugins_elsewhere),
                tmp_test(test_diff_is_shown_only_with_v),
                tmp_test(test_plugins_that_lack),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
