/* Bundles on a machine: installation and removal in a --root tree, the switch of an upgrade, and the transfer
 * between nodes over loopback. tests/net/test_bundle.sh tests downloads and damaged bundle files. */
#include "agent/base/common/jread.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/machine/bundle/challenge.h"
#include "agent/machine/bundle/claims.h"
#include "agent/machine/bundle/digests.h"
#include "agent/machine/bundle/fetch.h"
#include "agent/machine/bundle/install.h"
#include "agent/machine/bundle/mirror.h"
#include "agent/machine/bundle/serve.h"
#include "agent/machine/bundle/signature.h"
#include "agent/machine/bundle/tar.h"
#include "agent/machine/bundle/web_failure.h"
#include "agent/machine/bundle/wire.h"
#include "pki/key.h"
#include "pki/kubelet.h"
#include "templates/releases.h"
#include "tests/unit/program.h"
#include <arpa/inet.h>
#include <errno.h>
#include <openssl/pem.h>
#include <signal.h>

#define OLD "v1.35.1"
#define NEW "v1.36.2"
#define HEX "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static char output[1 << 17];
#define TRIARCH(...) program_run((const char *const[]){ "triarch", __VA_ARGS__, NULL }, output, sizeof output)
#define NODE                                                                                                 \
        "--vip", "192.0.2.10/24", "--apiserver-advertise-address", "192.0.2.11", "--interface", "eth0",      \
                "--node-name", "host1"

static void put(const char *root, const char *name, const char *text) {
        char path[PATH_MAX], dir[PATH_MAX];

        assert_int_equal(root_path(path, root, name), 0);
        snprintf(dir, sizeof dir, "%.*s", (int)(strrchr(path, '/') - path), path);
        assert_int_equal(file_mkdir_p(dir, 0755), 0);
        assert_int_equal(file_write(path, 0755, (gid_t)-1, text, strlen(text), 0), 0);
}

static char *get(const char *root, const char *name) {
        char path[PATH_MAX], *text = NULL;
        size_t size;

        assert_int_equal(root_path(path, root, name), 0);
        assert_int_equal(file_read(path, 1 << 20, &text, &size), 0);
        return text;
}

static void assert_has(const char *root, const char *name, const char *part) {
        CLEANUP(freep) char *text = get(root, name);

        assert_non_null(strstr(text, part));
}

/* Writes a bundle in which each file has the text "NAME of VERSION". Returns its path. */
static const char *make_bundle(void *state, const char *version, char file[PATH_MAX]) {
        static const char *const files[][2] = {
                { BUNDLE_KUBELET, "kubelet" },
                { BUNDLE_KUBECTL, "kubectl" },
                { BUNDLE_CONTAINERD, "containerd" },
                { BUNDLE_CONTAINERD, "containerd-shim-runc-v2" },
                { BUNDLE_RUNC, "runc" },
                { BUNDLE_CNI, "loopback" },
                { BUNDLE_CNI, "bridge" },
                { BUNDLE_IMAGES, BUNDLE_IMAGES_TAR },
                { "future", "future" },
        };
        CLEANUP(bundle_done) struct bundle b = { .images = json_array() };
        char text[128];
        struct store s = { 0 };
        struct error e;

        snprintf(b.version, sizeof b.version, "%s", version);
        snprintf(b.arch, sizeof b.arch, "%s", oci_arch());
        snprintf(s.dir, sizeof s.dir, "%s/work", (const char *)state);
        assert_int_equal(store_create(&s, &e), 0);
        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                CLEANUP(store_part_done) struct store_part part = STORE_PART;

                snprintf(text, sizeof text, "%s of %s", files[i][1], version);
                assert_int_equal(store_part_begin(&part, &s, NULL, &e), 0);
                assert_int_equal(store_part_write(&part, text, strlen(text), &e), 0);
                assert_int_equal(store_part_end(&part, &e), 0);
                assert_int_equal(bundle_add(&b, files[i][0], files[i][1], &part, &e), 0);
        }
        assert_int_equal(bundle_render(&b, &e), 0);
        assert_int_equal(bundle_tar_write(tmp_path(state, version, file), &b, &s, NULL, &e), 0);
        return file;
}

static const char *make_root(void *state, const char *name, char root[PATH_MAX]) {
        assert_int_equal(mkdir(tmp_path(state, name, root), 0755), 0);
        return root;
}

static void import(const char *root, const char *file) {
        CLEANUP(bundle_done) struct bundle b = { 0 };
        struct store s;
        struct error e;

        assert_int_equal(store_of_machine(root, &s, &e), 0);
        assert_int_equal(bundle_tar_manifest(file, &b, &e), 0);
        assert_int_equal(bundle_tar_read(file, &b, BUNDLE_USES_ALL, &s, &e), 0);
}

static void test_init_installs_and_reset_removes(void **state) {
        char root[PATH_MAX], file[PATH_MAX];

        make_bundle(*state, OLD, file);
        make_root(*state, "root", root);
        assert_int_equal(TRIARCH("init", "--root", root, "--bundle", file, "--kubernetes-version", NEW, NODE),
                         3);
        assert_non_null(strstr(output, "the bundle is for Kubernetes " OLD));
        assert_int_equal(TRIARCH("init", "--root", root, "--bundle", file, "--dry-run", NODE), 0);
        assert_non_null(strstr(output, "would have created /usr/local/bin/kubelet"));
        assert_int_equal(tmp_count(root), 0);

        assert_int_equal(TRIARCH("init", "--root", root, "--bundle", file, "--schedule-on-masters", NODE), 0);
        assert_has(root, TRIARCH_CONFIG_FILE, OLD);
        assert_has(root, TRIARCH_CONFIG_FILE, "taints: []");
        assert_has(root, "/usr/local/bin/kubelet", "kubelet of " OLD);
        assert_has(root, "/opt/cni/bin/bridge", "bridge of " OLD);
        assert_has(root, "/etc/systemd/system/containerd.service", "ExecStart=/usr/local/bin/containerd");
        assert_has(root, "/etc/systemd/system/kubelet.service.d/10-triarch-bundle.conf",
                   "/usr/local/bin/kubelet $");
        assert_false(root_has(root, "/usr/local/bin/future") || root_has(root, "/opt/cni/bin/future"));
        assert_int_equal(TRIARCH("init", "--root", root, "--bundle", file, "--schedule-on-masters", NODE), 0);
        assert_non_null(strstr(output, "nothing was changed"));

        put(root, "/usr/local/bin/runc", "the operator's");
        assert_int_equal(TRIARCH("reset", "--force", "--root", root), 0);
        assert_non_null(strstr(output, "/usr/local/bin/runc was replaced after triarch installed it"));
        assert_has(root, "/usr/local/bin/runc", "the operator's");
        assert_int_equal(tmp_count(tmp_path(root, "usr/local/bin", file)), 1);
        assert_false(root_has(root, "/opt") || root_has(root, BUNDLE_STORE));
        assert_false(root_has(root, "/etc/systemd/system/kubelet.service"));
}

static void test_leftovers_do_not_count_as_programs(void **state) {
        char root[PATH_MAX], file[PATH_MAX], path[PATH_MAX];

        make_root(*state, "root", root);
        put(root, "/usr/local/bin/runc", "");
        put(root, "/usr/bin/containerd-shim-runc-v2", "Docker's");
        put(root, "/etc/systemd/system/containerd.service",
            "[Service]\nExecStart=/usr/local/bin/containerd\n");
        put(root, "/opt/cni/bin/bridge", "not executable");
        assert_int_equal(chmod(tmp_path(root, "/opt/cni/bin/bridge", path), 0644), 0);
        assert_int_equal(symlink("k3s", tmp_path(root, "/usr/local/bin/kubectl", path)), 0);
        assert_int_equal(symlink("/bin/sh", tmp_path(root, "/usr/bin/kubelet", path)),
                         0); /* not in the tree */

        put(root, "/etc/systemd/system/kubelet.service.d/10-kubeadm.conf", "[Service]\n");
        assert_int_equal(TRIARCH("init", "--root", root, "--bundle", make_bundle(*state, OLD, file), NODE),
                         2);
        assert_non_null(strstr(output, "10-kubeadm.conf: the file already exists"));
        assert_false(root_has(root, "/usr/local/bin/kubelet") || root_has(root, BUNDLE_STORE));
        assert_int_equal(
                unlink(tmp_path(root, "/etc/systemd/system/kubelet.service.d/10-kubeadm.conf", path)), 0);

        assert_int_equal(TRIARCH("init", "--root", root, "--bundle", file, NODE), 0);
        assert_non_null(strstr(output, "/usr/local/bin/kubectl is a broken link"));
        assert_has(root, "/usr/local/bin/kubectl", OLD);
        assert_has(root, "/usr/local/bin/kubelet", OLD);
        assert_has(root, "/usr/local/bin/runc", OLD);
        assert_has(root, "/usr/local/bin/containerd", OLD);
        assert_has(root, "/usr/local/bin/containerd-shim-runc-v2", OLD);
        assert_has(root, "/opt/cni/bin/bridge", OLD);
        assert_has(root, "/opt/cni/bin/bridge.before-triarch", "not executable");
}

static void test_the_files_of_packages_stay(void **state) {
        static const char *const theirs[] = { "/usr/bin/kubelet", "/usr/sbin/runc", "/opt/cni/bin/loopback",
                                              "/usr/lib/systemd/system/containerd.service" };
        char root[PATH_MAX], file[PATH_MAX], path[PATH_MAX];
        struct error e;

        make_root(*state, "root", root);
        for (size_t i = 0; i < ARRAY_SIZE(theirs); i++)
                put(root, theirs[i], "a package's");
        assert_int_equal(TRIARCH("init", "phase", "install", "--root", root, "--bundle",
                                 make_bundle(*state, OLD, file)),
                         0);
        import(root, make_bundle(*state, NEW, file));
        assert_int_equal(bundle_switch(root, NEW, &e), 0);
        assert_false(bundle_owns(root, BUNDLE_KUBELET));
        assert_has(root, "/usr/local/bin/kubectl", "kubectl of " NEW);
        assert_int_equal(tmp_count(tmp_path(root, "usr/local/bin", path)), 1);
        assert_false(root_has(root, "/etc/systemd"));
        assert_has(root, "/opt/cni/bin/bridge", "bridge of " OLD);
        assert_int_equal(TRIARCH("reset", "--force", "--root", root), 0);
        assert_false(root_has(root, "/usr/local"));
        for (size_t i = 0; i < ARRAY_SIZE(theirs); i++)
                assert_has(root, theirs[i], "a package's");
}

static void test_switch_and_back(void **state) {
        static const char *const keep[] = { NEW, NULL };
        CLEANUP(bundle_done) struct bundle b = { 0 };
        char root[PATH_MAX], file[PATH_MAX];
        struct store s;
        struct error e;

        make_root(*state, "root", root);
        assert_int_equal(TRIARCH("init", "phase", "install", "--root", root, "--bundle",
                                 make_bundle(*state, OLD, file)),
                         0);
        import(root, make_bundle(*state, NEW, file));
        assert_true(bundle_owns(root, BUNDLE_KUBELET));
        assert_int_equal(bundle_switch(root, NEW, &e), 0);
        assert_has(root, "/usr/local/bin/kubelet", NEW);
        assert_has(root, "/usr/local/bin/containerd", OLD);
        assert_int_equal(bundle_switch(root, OLD, &e), 0);
        assert_has(root, "/usr/local/bin/kubelet", OLD);

        assert_int_equal(store_of_machine(root, &s, &e), 0);
        store_prune(&s, keep);
        assert_int_equal(store_load(&s, OLD, &b, &e), -ENOENT);
        assert_int_equal(store_load(&s, NEW, &b, &e), 0);
        assert_int_equal(tmp_count(s.dir), b.n_files + 2);
        put("", store_path(&s, b.files[0].digest, file), "bit rot");
        assert_int_equal(bundle_switch(root, NEW, &e), -EBADMSG);
        assert_has(root, "/usr/local/bin/kubelet", OLD);
}

/* Serves connections one after the other, like the socket unit. Closes the first one, as a busy master does.
 */
static pid_t start_server(const char *root, bool busy, uint16_t *ret_port) {
        struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
        CLEANUP(closep) int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        socklen_t size = sizeof at;
        struct error e;
        pid_t pid;

        assert_true(fd >= 0 && bind(fd, (void *)&at, size) == 0 && listen(fd, 4) == 0);
        assert_int_equal(getsockname(fd, (void *)&at, &size), 0);
        *ret_port = ntohs(at.sin_port);
        fflush(NULL);
        if ((pid = fork()) != 0)
                return pid;
        alarm(120); /* in case the test fails before it stops the server */
        for (;; busy = false) {
                int client = accept(fd, NULL, NULL);

                if (!busy && fork() == 0)
                        _exit(bundle_serve(root, client, &e) < 0);
                close(client);
        }
}

static void stop_server(pid_t pid) {
        assert_true(pid > 0 && kill(pid, SIGKILL) == 0 && waitpid(pid, NULL, 0) == pid);
}

static void make_master(void *state, char root[PATH_MAX], struct tls_pins *ret) {
        struct pki_error pe = { 0 };
        char file[PATH_MAX];

        assert_int_equal(TRIARCH("init", "--root", make_root(state, "master", root), "--bundle",
                                 make_bundle(state, OLD, file), NODE),
                         0);
        assert_int_equal(pki_ca_pin(tmp_path(root, KUBE_CA_CRT, file), ret->v[0], &pe), 0);
        ret->n = 1;
}

static void make_signer(struct bundle_signer *ret) {
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
        CLEANUP(BIO_free_allp) BIO *bio = BIO_new(BIO_s_mem());
        CLEANUP(freep) char *pem = NULL;

        assert_int_equal(PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL), 1);
        assert_int_equal(pki_bio_text(bio, &pem), 0);
        assert_int_equal(pki_ed25519_from_pem(pem, &ret->key, ret->public_key), 0);
}

static void test_signature_covers_the_manifest(void **state) {
        CLEANUP(bundle_signer_done) struct bundle_signer signer = { 0 };
        const struct str_list keys = { (char *[]){ signer.public_key, NULL }, 1 };
        CLEANUP(bundle_done) struct bundle b = { 0 };
        char file[PATH_MAX];
        unsigned parsed = 0;
        struct error e;

        make_signer(&signer);
        assert_int_equal(bundle_tar_manifest(make_bundle(*state, OLD, file), &b, &e), 0);
        assert_int_equal(bundle_sign(&b, &signer, &e), 0);
        assert_ptr_equal(bundle_signed_by(&b, &keys), signer.public_key);
        for (size_t i = 0, size = strlen(b.text); i < size; i++) {
                CLEANUP(bundle_done) struct bundle changed = { 0 };

                b.text[i] ^= 1;
                if (bundle_parse(b.text, size, NULL, &changed, &e) == 0) {
                        assert_int_equal(bundle_verify(&changed, &keys, file, &e), -EKEYREJECTED);
                        parsed++;
                }
                b.text[i] ^= 1;
        }
        assert_true(parsed > 500);
}

static void test_transfer_needs_a_trusted_signature(void **state) {
        static const char *const refusals[] = { "is not signed", "not by a key in bundleKeys" };
        CLEANUP(bundle_signer_done) struct bundle_signer trusted = { 0 }, other = { 0 };
        const struct str_list keys = { (char *[]){ trusted.public_key, NULL }, 1 };
        CLEANUP(bundle_done) struct bundle theirs = { 0 }, b = { 0 };
        CLEANUP(freep) char *pem = NULL;
        struct tls_pins pins;
        struct bundle_peer peer = { .host = "127.0.0.1", .pins = &pins, .bundle_keys = &keys };
        struct store master, node;
        char root[PATH_MAX];
        struct error e;
        pid_t server;

        make_signer(&trusted);
        make_signer(&other);
        make_master(*state, root, &pins);
        peer.certificate = peer.key = pem = get(root, PKI_KUBELET_CURRENT);
        assert_int_equal(store_of_machine(root, &master, &e) + store_of_machine(*state, &node, &e), 0);
        assert_int_equal(store_load(&master, OLD, &theirs, &e), 0);
        server = start_server(root, false, &peer.port);
        for (size_t i = 0; i < ARRAY_SIZE(refusals); i++) {
                assert_int_equal(bundle_fetch(&peer, OLD, &node, &b, &e), -EKEYREJECTED);
                assert_non_null(strstr(e.message, refusals[i]));
                assert_int_equal(access(node.dir, F_OK), -1);
                bundle_done(&b);
                assert_int_equal(bundle_sign(&theirs, i ? &trusted : &other, &e), 0);
                assert_int_equal(store_commit(&master, &theirs, &e), 0);
        }
        assert_int_equal(bundle_fetch(&peer, OLD, &node, &b, &e), 0);
        assert_string_equal(b.id, theirs.id);
        stop_server(server);
}

static void test_transfer(void **state) {
        CLEANUP(bundle_done) struct bundle theirs = { 0 }, b = { 0 };
        char root[PATH_MAX], path[PATH_MAX], name[OCI_DIGEST + 8];
        CLEANUP(freep) char *pem = NULL;
        struct tls_pins pins;
        struct bundle_peer peer = { .host = "127.0.0.1",
                                    .pins = &pins,
                                    .bundle_keys = &(struct str_list){ 0 } };
        struct store master, node;
        struct error e;
        pid_t server;

        make_master(*state, root, &pins);
        peer.certificate = peer.key = pem = get(root, PKI_KUBELET_CURRENT);
        assert_int_equal(store_of_machine(root, &master, &e) + store_of_machine(*state, &node, &e), 0);
        assert_int_equal(store_load(&master, OLD, &theirs, &e), 0);
        server = start_server(root, true, &peer.port);
        /* Only a transfer that continues after the first three bytes can succeed. */
        snprintf(name, sizeof name, "%s.part", theirs.files[0].digest);
        put("", store_path(&node, name, path), "kub");
        put("", store_path(&master, theirs.files[0].digest, path), "XXXelet of " OLD);
        snprintf(name, sizeof name, "%s.part", theirs.files[1].digest);
        put("", store_path(&node, name, path), "spoiled");
        assert_int_equal(bundle_fetch(&peer, theirs.id, &node, &b, &e), 0);
        assert_string_equal(b.version, OLD);
        assert_has("", store_path(&node, b.files[0].digest, path), "kubelet of " OLD);
        assert_int_equal(tmp_count(node.dir), b.n_files + 2);

        assert_int_equal(unlink(path), 0);
        bundle_done(&b);
        assert_int_equal(bundle_fetch(&peer, OLD, &node, &b, &e), -EBADMSG);
        assert_non_null(strstr(e.message, "kubelet does not match its digest"));
        assert_int_equal(access(path, F_OK), -1);
        bundle_done(&b);
        assert_int_equal(bundle_fetch(&peer, NEW, &node, &b, &e), -ENOENT);
        snprintf(pins.v[0], sizeof pins.v[0], "sha256:" HEX);
        assert_int_equal(bundle_fetch(&peer, OLD, &node, &b, &e), -EKEYREJECTED);
        stop_server(server);
}

/* Asks for the manifest, with the certificate in these files or with none. Returns true if it is offered. */
static bool is_offered(uint16_t port, const struct tls_pins *pins, const char *crt, const char *key) {
        const struct sockaddr_in at = { .sin_family = AF_INET,
                                        .sin_port = htons(port),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
        CLEANUP(closep) int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        struct tls_trust trust = { .pins = *pins };
        CLEANUP(SSL_CTX_freep) SSL_CTX *tls = NULL;
        CLEANUP(tls_conn_close) struct tls_conn c = { 0 };
        int64_t size = 0;
        struct error e;

        assert_int_equal(connect(fd, (const void *)&at, sizeof at), 0);
        assert_int_equal(tls_context_client(&trust, &tls, &e), 0);
        assert_true(!crt || (SSL_CTX_use_certificate_file(tls, crt, SSL_FILETYPE_PEM) == 1 &&
                             SSL_CTX_use_PrivateKey_file(tls, key, SSL_FILETYPE_PEM) == 1));
        assert_int_equal(tls_conn_open(&c, tls, fd, false, WIRE_IDLE_MS, &e), 0);
        return wire_request_send(&c, OLD, 0, &e) == 0 && wire_size_recv(&c, &size, &e) == 0 && size > 0;
}

static void test_only_nodes_are_served(void **state) {
        char root[PATH_MAX], other[PATH_MAX], crt[PATH_MAX], key[PATH_MAX];
        CLEANUP(freep) char *own = NULL, *foreign = NULL;
        struct tls_pins pins;
        uint16_t port;
        pid_t server;

        signal(SIGPIPE, SIG_IGN);
        make_master(*state, root, &pins);
        assert_int_equal(TRIARCH("init", "--root", make_root(*state, "other", other), NODE), 0);
        server = start_server(root, false, &port);
        put("", tmp_path(*state, "node.pem", crt), own = get(root, PKI_KUBELET_CURRENT));
        assert_true(is_offered(port, &pins, crt, crt));
        put("", crt, foreign = get(other, PKI_KUBELET_CURRENT));
        assert_false(is_offered(port, &pins, crt, crt));
        assert_false(is_offered(port, &pins, NULL, NULL));
        assert_false(is_offered(port, &pins, tmp_path(root, TRIARCH_HEALTH_CRT, crt),
                                tmp_path(root, TRIARCH_HEALTH_KEY, key)));
        stop_server(server);
}

static void test_request_names(void **state) {
        static const char *const refused[] = {
                "../pki/ca.key", "v/../x", "", "sha256:../x", "new.part", HEX
        };
        struct wire_request q;
        char text[256];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(refused); i++) {
                snprintf(text, sizeof text, "{\"file\": \"%s\", \"offset\": 0}", refused[i]);
                assert_int_equal(wire_request_parse(text, strlen(text), &q), -EBADMSG);
        }
}

static void test_digests(void **state) {
        CLEANUP(digests_done) struct digests d = { 0 };
        char digest[OCI_DIGEST];
        struct error e;

        (void)state;
        assert_int_equal(digests_parse("# comment\r\n\r\n" HEX " *out/kubelet\r\nSHA256:" HEX "\tbusybox:1\n",
                                       "f", &d, &e),
                         0);
        assert_true(digests_find(&d, "kubelet", digest) &&
                    digests_find(&d, "docker.io/library/busybox:1", digest));
        assert_string_equal(digest, "sha256:" HEX);
        assert_false(digests_find(&d, "kubectl", digest));
        digests_done(&d);
        assert_int_equal(digests_parse(HEX " a\nkubelet " HEX "\n", "f", &d, &e), -EINVAL);
        assert_int_equal(e.line, 2);
        /* These releases are downloaded without asking the original host for a digest. */
        assert_true(digests_known(BUNDLE_CONTAINERD, BUNDLE_CONTAINERD_VERSION, digest) &&
                    digests_known(BUNDLE_RUNC, BUNDLE_RUNC_VERSION, digest) &&
                    digests_known(BUNDLE_CNI, BUNDLE_CNI_VERSION, digest) &&
                    digests_known(BUNDLE_KUBELET, &TMPL_DEFAULT_VERSION[1], digest) &&
                    digests_known(BUNDLE_KUBECTL, &TMPL_DEFAULT_VERSION[1], digest));
}

static void test_digest_line_forms(void **state) {
        static const char *const forms[][2] = {
                { HEX "  My Downloads/kubelet", "kubelet" },
                { HEX " *C:\\Program Files (x86)\\kubelet", "kubelet" },
                { "\\" HEX "  dl\\\\kubelet", "kubelet" },
                { HEX "  https://m.example:8443/amd64/kubelet?raw", "kubelet" },
                { HEX "  kubelet # for linux/amd64", "kubelet" },
                { "SHA256 (bin/kubelet) = " HEX, "kubelet" },
                { "SHA2-256(kubelet)= " HEX, "kubelet" },
                { HEX "  my images.tar ", "my images.tar" },
                { "r.example:5000/pause:3@sha256:" HEX, "r.example:5000/pause:3" },
                { HEX, "kubectl" },
                { HEX "  -", "kubectl" },
        };
        struct error e;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(forms); i++) {
                CLEANUP(digests_done) struct digests d = { 0 };

                assert_int_equal(digests_parse(forms[i][0], "dl/kubectl.sha256", &d, &e), 0);
                assert_int_equal(digests_verify(&d, "runc", "sha256:other", &e), 0);
                assert_int_equal(digests_verify(&d, forms[i][1], "sha256:other", &e), -EBADMSG);
                assert_false(d.lines[0].verified);
                assert_int_equal(digests_verify(&d, forms[i][1], "sha256:" HEX, &e), 0);
                assert_true(d.lines[0].verified);
        }
}

static void test_version_of_a_go_program(void **state) {
        static const char strings[] = "semconv/v1.20.0\0v1.34.11+acme.1\0v1.2.3.go";
        char path[PATH_MAX], version[TMPL_VERSION_SIZE];

        tmp_path(*state, "kubelet", path);
        for (long at = 4060; at < 4090; at++) { /* across the end of the search window */
                FILE *f = fopen(path, "w");

                assert_non_null(f);
                assert_int_equal(fseek(f, at, SEEK_SET), 0);
                assert_int_equal(fwrite(strings, sizeof strings, 1, f), 1);
                assert_int_equal(fclose(f), 0);
                assert_non_null(claims_program_version(path, version));
                assert_string_equal(version, "v1.34.11");
        }
        put("", path, "Kubernetes v1.33.1 or Kubernetes v1.34.1\n");
        assert_null(claims_program_version(path, version));
}

static void test_token_urls(void **state) {
        static const char *const cases[][2] = {
                { " Bearer realm=\"https://t/\"\r\n", "https://t/?scope=repository:a/b:pull" },
                { "bearer Realm=https://t/?x=1, service = \"Docker registry\",scope=\"a b,c\"",
                  "https://t/?x=1&service=Docker%20registry&scope=a&scope=b%2Cc" },
                { "Bearer scope=s,realm=\"https://t/\", Basic realm=\"other\"", "https://t/?scope=s" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(freep) char *url = NULL;
                struct challenge c = { 0 };

                challenge_parse(cases[i][0], &c);
                url = challenge_token_url(&c, "https://r.example/v2/a/b/manifests/1");
                assert_string_equal(url, cases[i][1]);
        }
}

static void test_download_remedies(void **state) {
        static const struct {
                struct web_failure failure;
                int r;
                const char *remedy;
        } cases[] = {
                { { .code = CURLE_COULDNT_CONNECT, .detail = "" }, -EAGAIN, "network" },
                { { .code = CURLE_SSL_CONNECT_ERROR, .detail = "wrong version number" }, -EPROTO, "http://" },
                { { .code = CURLE_PEER_FAILED_VERIFICATION,
                    .detail = "",
                    .verify_result = X509_V_ERR_CERT_NOT_YET_VALID },
                  -EKEYREJECTED,
                  "clock" },
                { { .code = CURLE_RECV_ERROR, .proxy_status = 407 }, -EACCES, "password" },
                { { .code = CURLE_RECV_ERROR, .proxy_status = 403 }, -EACCES, "403. Allow this host" },
                { { .status = 403 }, -EACCES, "--image-repository" },
                { { .status = 403, .username = "robot" }, -EACCES, "permission" },
                { { .status = 429 }, -EAGAIN, "rate limit" },
        };
        struct error e;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct web_failure failure = cases[i].failure;
                bool suggests_mirror;

                assert_int_equal(web_failure_explain(&failure, &e), cases[i].r);
                assert_non_null(strstr(e.message, cases[i].remedy));
                suggests_mirror = strstr(e.message, "--mirror");
                failure.origin_only = true;
                assert_int_equal(web_failure_explain(&failure, &e), cases[i].r);
                assert_int_equal(strstr(e.message, cases[i].remedy) == NULL, suggests_mirror);
        }
}

static void test_mirror_addresses(void **state) {
        static const char *const refused[] = { "", "china", "ftp://m.example", "https://",
                                               "https://u:p@m.example" };
        char url[MIRROR_URL];
        struct mirror m;
        struct error e;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(refused); i++)
                assert_int_equal(mirror_parse(refused[i], &m, &e), -EINVAL);
        assert_int_equal(mirror_parse(" m.example:8443/cache/ ", &m, &e), 0);
        assert_string_equal(mirror_file(&m, "dl.k8s.io/x", url), "https://m.example:8443/cache/dl.k8s.io/x");
        assert_string_equal(mirror_repository(&m, "r.example:5000/a/b:1", url),
                            "https://m.example:8443/v2/cache/r.example:5000/a/b");
        assert_int_equal(mirror_parse("CN", &m, &e), 0);
        assert_string_equal(mirror_repository(&m, "registry.k8s.io/pause:3", url),
                            "https://k8s.m.daocloud.io/v2/pause");
        assert_string_equal(mirror_repository(&m, "r.example/pause:3", url), "https://r.example/v2/pause");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_init_installs_and_reset_removes),
                tmp_test(test_leftovers_do_not_count_as_programs),
                tmp_test(test_the_files_of_packages_stay),
                tmp_test(test_switch_and_back),
                tmp_test(test_transfer),
                tmp_test(test_transfer_needs_a_trusted_signature),
                tmp_test(test_signature_covers_the_manifest),
                tmp_test(test_version_of_a_go_program),
                tmp_test(test_only_nodes_are_served),
                cmocka_unit_test(test_request_names),
                cmocka_unit_test(test_token_urls),
                cmocka_unit_test(test_download_remedies),
                cmocka_unit_test(test_digests),
                cmocka_unit_test(test_digest_line_forms),
                cmocka_unit_test(test_mirror_addresses),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
