/* Leaves that are signed again in their place: what stays, what is new, and what is left alone. */
#include "pki/renew.h"
#include "pki/table.h"
#include "tests/unit/pki_leaf.h"
#include "tests/unit/pki_misfit.h"
#include <errno.h>
#include <sys/wait.h>

enum { MONTH = 30 * DAY, YEAR = 365 * DAY, LATER = FIXTURE_NOW + 8 * MONTH };

#define ADMIN   KUBE_DIR "/admin.conf"
#define SERVER  CERT_DIR "/apiserver.crt"
#define CLIENT  CERT_DIR "/apiserver-kubelet-client.crt"
#define KUBELET "/var/lib/kubelet/pki"

static int renew(const struct pki_params *p, const char *name) {
        struct pki_error e = { 0 };
        int r = pki_renew(p, name, &e);

        if (r < 0)
                print_message("%s: %s: %s; %s\n", name, e.file, e.reason, e.remedy);
        return r;
}

static time_t time_of(const ASN1_TIME *t) {
        struct tm tm;

        assert_int_equal(ASN1_TIME_to_tm(t, &tm), 1);
        return timegm(&tm);
}

/* ---- all of them ---- */

static void test_all_are_renewed_and_fit(void **state) {
        struct pki_params p = fixture_master(*state, LATER);
        X509 *ca = fixture_cert(*state, CERT_DIR "/ca.crt");
        struct fixture_log log;
        struct pki_leaf leaf;
        struct pki_error e;
        unsigned renewed = 0;

        for (size_t i = 0; pki_leaf_at(&p, i, &leaf, &e) == 1; i++) {
                if (!leaf.signer || leaf.missing)
                        continue;
                assert_int_equal(renew(&p, leaf.name), PKI_RENEW_DONE);
                leaf = fixture_leaf(&p, leaf.name);
                assert_int_equal(leaf.ends, LATER + YEAR);
                assert_int_equal(leaf.begins, time_of(X509_get0_notBefore(ca)));
                assert_false(leaf.external);
                renewed++;
        }
        assert_int_equal(renewed, 14); /* the kubelet has not made its serving certificate yet */
        assert_int_equal(fixture_all(&p, &log, &e), 0);
        assert_int_equal(log.made, 0);
        p.now = LATER + YEAR - 1;
        assert_int_equal(fixture_all(&p, &log, &e), 0);
        assert_int_equal(log.made, 0);
        X509_free(ca);
}

/* etcd reads both files at each handshake: there is no moment at which they do not fit. */
static void test_key_of_a_pair_stays(void **state) {
        struct pki_params p = fixture_master(*state, LATER);
        char *key = slurp(*state, CERT_DIR "/etcd/server.key"),
             *crt = slurp(*state, CERT_DIR "/etcd/server.crt");
        char *key_after, *crt_after, *before;

        assert_int_equal(renew(&p, "etcd-server"), PKI_RENEW_DONE);
        key_after = slurp(*state, CERT_DIR "/etcd/server.key");
        crt_after = slurp(*state, CERT_DIR "/etcd/server.crt");
        before = slurp(*state, PKI_BEFORE_DIR "/etcd-server.crt");
        assert_string_equal(key, key_after);
        assert_string_not_equal(crt, crt_after);
        assert_string_equal(crt, before);
        free(key);
        free(crt);
        free(key_after);
        free(crt_after);
        free(before);
}

static void test_mode_and_group_stay(void **state) {
        struct pki_params p = fixture_master(*state, LATER);
        char path[PATH_MAX];
        struct stat st;

        set_mode(*state, ADMIN, 0640);
        assert_int_equal(renew(&p, "admin.conf"), PKI_RENEW_DONE);
        assert_int_equal(stat(tmp_path(*state, ADMIN, path), &st), 0);
        assert_int_equal(st.st_mode & 07777, 0640);
        assert_int_equal(stat(tmp_path(*state, PKI_BEFORE_DIR "/admin.conf", path), &st), 0);
        assert_int_equal(st.st_mode & 07777, 0600);
        assert_int_equal(stat(tmp_path(*state, PKI_BEFORE_DIR, path), &st), 0);
        assert_int_equal(st.st_mode & 07777, 0700);
}

/* ---- what it says ---- */

static void assert_subject(void *state, const char *file, const char *wanted) {
        X509 *crt = fixture_cert(state, file);
        char *text = X509_NAME_oneline(X509_get_subject_name(crt), NULL, 0);

        assert_string_equal(text, wanted);
        OPENSSL_free(text);
        X509_free(crt);
}

/* kubeadm before 1.29 made the API server a master of the kubelets by this group. In a cluster of that age no
 * role is bound to the name alone. */
static void test_subject_of_an_older_kubeadm_stays(void **state) {
        struct pki_params p = fixture_master(*state, LATER);

        forge(*state, &(struct forgery){ .file = CLIENT,
                                         .ca = CERT_DIR "/ca.crt",
                                         .ca_key = CERT_DIR "/ca.key",
                                         .cn = "kube-apiserver-kubelet-client",
                                         .o = "system:masters",
                                         .ku = "critical,digitalSignature,keyEncipherment",
                                         .eku = "clientAuth" });
        assert_int_equal(renew(&p, "apiserver-kubelet-client"), PKI_RENEW_DONE);
        assert_subject(*state, CLIENT, "/O=system:masters/CN=kube-apiserver-kubelet-client");
}

static void assert_sans(void *state, const char *file, const char *const *wanted) {
        X509 *crt = fixture_cert(state, file);

        for (; *wanted; wanted++)
                if (X509_check_host(crt, *wanted, 0, 0, NULL) != 1 && X509_check_ip_asc(crt, *wanted, 0) != 1)
                        fail_msg("%s lacks %s", file, *wanted);
        X509_free(crt);
}

static void test_sans_of_today_come_in_addition(void **state) {
        static const char *const first[] = { "old.example.com", NULL }, *const second[] = { "new.example.com",
                                                                                            NULL };
        struct pki_params p = fixture_params(*state);
        struct fixture_log log;
        struct pki_error e;

        p.cert_sans = first;
        assert_int_equal(fixture_all(&p, &log, &e), 0);
        p.now = LATER;
        p.cert_sans = second;
        p.advertise_address = "172.18.0.155";
        assert_int_equal(renew(&p, "apiserver"), PKI_RENEW_DONE);
        assert_sans(*state, SERVER,
                    (const char *const[]){ "old.example.com", "new.example.com", "172.18.0.154",
                                           "172.18.0.155", "172.18.0.192", "10.96.0.1", "host1",
                                           "kubernetes.default.svc", NULL });
}

/* At the boot of a machine whose network is not there yet. */
static void test_no_address_is_needed(void **state) {
        struct pki_params p = fixture_master(*state, LATER);
        struct pki_leaf leaf;
        struct pki_error e;

        p.advertise_address = NULL;
        for (size_t i = 0; pki_leaf_at(&p, i, &leaf, &e) == 1; i++)
                if (leaf.signer && !leaf.missing)
                        assert_int_equal(renew(&p, leaf.name), PKI_RENEW_DONE);
        assert_sans(*state, SERVER, (const char *const[]){ "172.18.0.154", NULL });
        assert_sans(*state, CERT_DIR "/etcd/peer.crt",
                    (const char *const[]){ "172.18.0.154", "127.0.0.1", NULL });
}

/* Some operators put the CAs above the cluster's behind the leaf. */
static void test_chain_behind_the_leaf_stays(void **state) {
        struct pki_params p = fixture_master(*state, LATER);
        char *leaf = slurp(*state, SERVER), *ca = slurp(*state, CERT_DIR "/ca.crt"), *both, *after;

        assert_true(asprintf(&both, "%s%s", leaf, ca) > 0);
        put(*state, SERVER, both, 0644);
        assert_int_equal(renew(&p, "apiserver"), PKI_RENEW_DONE);
        after = slurp(*state, SERVER);
        assert_true(ends_with(after, ca));
        assert_int_equal(strlen(after) > strlen(ca), 1);
        assert_null(strstr(after, leaf));
        free(leaf);
        free(ca);
        free(both);
        free(after);
}

/* ---- kubeconfigs as people have them ---- */

static void put_edited(void *state, const char *text, const char *bom, bool crlf) {
        char *out = NULL;
        size_t n;
        FILE *f = open_memstream(&out, &n);

        fputs(bom, f);
        for (const char *s = text; *s; s++) {
                if (crlf && *s == '\n')
                        fputc('\r', f);
                fputc(*s, f);
        }
        fclose(f);
        put(state, ADMIN, out, 0600);
        free(out);
}

/* What follows the first `word` in the text to the end of that line goes. */
static char *without_value(const char *text, const char *word) {
        const char *at = strstr(text, word), *end;
        char *out;

        assert_non_null(at);
        at += strlen(word);
        end = at + strcspn(at, "\r\n");
        assert_true(end - at > 100);
        assert_true(asprintf(&out, "%.*s%s", (int)(at - text), text, end) > 0);
        return out;
}

static void test_only_the_pair_of_a_kubeconfig_changes(void **state) {
        static const char *const fields[] = { "client-certificate-data: ", "client-key-data: " };
        struct pki_params p = fixture_master(*state, LATER);
        char *made_text = slurp(*state, ADMIN), *mine;

        assert_true(asprintf(&mine,
                             "# für die Kolleginnen und Kollegen\n%s- name: \"somebody\"\n  user:\n    "
                             "token: \"abc\"\n"
                             "preferences: {colors: true}\n",
                             made_text) > 0);
        for (unsigned i = 0; i < 4; i++) {
                char *before, *after, *a, *b;

                put_edited(*state, mine, i & 1 ? "\xef\xbb\xbf" : "", i & 2);
                before = slurp(*state, ADMIN);
                p.now++;
                assert_int_equal(renew(&p, "admin.conf"), PKI_RENEW_DONE);
                after = slurp(*state, ADMIN);
                assert_string_not_equal(before, after);
                for (size_t k = 0; k < ARRAY_SIZE(fields); k++) {
                        a = without_value(before, fields[k]);
                        b = without_value(after, fields[k]);
                        free(before);
                        free(after);
                        before = a;
                        after = b;
                }
                assert_string_equal(before, after);
                free(before);
                free(after);
        }
        free(made_text);
        free(mine);
}

/* ---- the kubelet's ---- */

static void test_kubelet_gets_the_next_file(void **state) {
        struct pki_params p = fixture_master(*state, LATER);
        struct pki_leaf before = fixture_leaf(&p, PKI_LEAF_KUBELET), after;
        char path[PATH_MAX];

        assert_string_equal(before.path, KUBELET "/kubelet-client-2026-11-23-02-13-20.pem");
        assert_int_equal(renew(&p, PKI_LEAF_KUBELET), PKI_RENEW_DONE);
        after = fixture_leaf(&p, PKI_LEAF_KUBELET);
        assert_string_equal(after.path, KUBELET "/kubelet-client-2027-07-21-02-13-20.pem");
        assert_int_equal(access(tmp_path(*state, before.path, path), F_OK), 0);
        assert_subject(*state, after.path, "/O=system:nodes/CN=system:node:host1");
}

static void make_serving(void *state, const char *cn, const char *issuer_cn) {
        EVP_PKEY *key = EVP_EC_gen("P-256");
        X509 *crt = X509_new();
        BIO *bio = BIO_new(BIO_s_mem());
        char *text;
        long n;

        assert_int_equal(PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL), 1);
        n = BIO_get_mem_data(bio, &text);
        text = strndup(text, (size_t)n);
        put(state, KUBELET "/kubelet.key", text, 0600);
        X509_set_version(crt, X509_VERSION_3);
        X509_NAME_add_entry_by_txt(X509_get_subject_name(crt), "CN", MBSTRING_ASC, (const unsigned char *)cn,
                                   -1, -1, 0);
        X509_NAME_add_entry_by_txt(X509_get_issuer_name(crt), "CN", MBSTRING_ASC,
                                   (const unsigned char *)issuer_cn, -1, -1, 0);
        ASN1_TIME_set(X509_getm_notBefore(crt), FIXTURE_NOW);
        ASN1_TIME_set(X509_getm_notAfter(crt), FIXTURE_NOW + YEAR);
        X509_set_pubkey(crt, key);
        add_extension(crt, NID_subject_alt_name, "DNS:host1");
        assert_true(X509_sign(crt, key, EVP_sha256()) > 0);
        write_cert(state, KUBELET "/kubelet.crt", crt);
        free(text);
        BIO_free(bio);
        X509_free(crt);
        EVP_PKEY_free(key);
}

/* Nobody renews what the kubelet signs for itself. From now on the cluster's CA has signed it. */
static void test_kubelets_serving_certificate(void **state) {
        struct pki_params p = fixture_master(*state, LATER);

        make_serving(*state, "host1@1795400000", "host1-ca@1795400000");
        assert_false(fixture_leaf(&p, "kubelet-server").external);
        assert_int_equal(renew(&p, "kubelet-server"), PKI_RENEW_DONE);
        assert_subject(*state, KUBELET "/kubelet.crt", "/O=system:nodes/CN=system:node:host1");
        assert_sans(*state, KUBELET "/kubelet.crt", (const char *const[]){ "host1", "172.18.0.154", NULL });
        p.now += MONTH;
        assert_int_equal(renew(&p, "kubelet-server"), PKI_RENEW_DONE);

        make_serving(*state, "kubelets.example.com", "example.com");
        assert_true(fixture_leaf(&p, "kubelet-server").external);
        assert_int_equal(renew(&p, "kubelet-server"), -EREMOTE);
}

/* ---- keys ---- */

/* kubeadm writes a new key, and then its certificate: killed in between it leaves a pair that no server
 * starts with. */
static void test_a_key_without_its_certificate_gets_one(void **state) {
        static const char *const names[] = { "etcd-server", "etcd-peer" };
        char path[PATH_MAX];
        struct pki_params p = fixture_master(*state, LATER);
        struct fixture_log log;
        struct pki_error e;

        p.now = FIXTURE_NOW; /* a new one would not end later */
        copy(*state, CERT_DIR "/front-proxy-client.key", CERT_DIR "/apiserver.key");
        assert_true(fixture_leaf(&p, "apiserver").unfit);
        assert_int_equal(renew(&p, "apiserver"), PKI_RENEW_DONE);
        assert_false(fixture_leaf(&p, "apiserver").unfit);
        put(*state, CERT_DIR "/etcd/server.key", "", 0600);
        assert_int_equal(unlink(tmp_path(*state, CERT_DIR "/etcd/peer.key", path)), 0);
        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
                assert_true(fixture_leaf(&p, names[i]).unfit);
                assert_int_equal(renew(&p, names[i]), PKI_RENEW_DONE);
                assert_false(fixture_leaf(&p, names[i]).unfit);
        }
        assert_int_equal(fixture_all(&p, &log, &e), 0);
        assert_int_equal(log.made, 0);
}

/* init would refuse these. The cluster runs with them. */
static void test_keys_that_others_may_read(void **state) {
        struct pki_params p = fixture_master(*state, LATER);

        set_mode(*state, CERT_DIR "/ca.key", 0640);
        set_mode(*state, CERT_DIR "/apiserver.key", 0644);
        assert_int_equal(renew(&p, "apiserver"), PKI_RENEW_DONE);
        assert_int_equal(renew(&p, "admin.conf"), PKI_RENEW_DONE);
}

/* ---- taken back ---- */

static void test_the_one_before_comes_back(void **state) {
        struct pki_params p = fixture_master(*state, LATER);
        char *before = slurp(*state, SERVER), *after;
        struct pki_leaf leaf;
        struct pki_error e;

        assert_int_equal(renew(&p, "apiserver"), PKI_RENEW_DONE);
        leaf = fixture_leaf(&p, "apiserver");
        assert_int_equal(pki_renew_undo(&p, &leaf, &e), 0);
        after = slurp(*state, SERVER);
        assert_string_equal(before, after);
        assert_int_equal(pki_renew_undo(&p, &leaf, &e), -EAGAIN); /* not what was renewed: somebody else's */
        assert_int_equal(renew(&p, "apiserver"), PKI_RENEW_DONE);
        leaf = fixture_leaf(&p, "apiserver");
        p.now = FIXTURE_NOW + YEAR + 1;
        assert_int_equal(pki_renew_undo(&p, &leaf, &e), -ENOENT); /* it has ended */
        leaf = fixture_leaf(&p, "etcd-peer");
        assert_int_equal(pki_renew_undo(&p, &leaf, &e), -ENOENT); /* never renewed */
        free(before);
        free(after);
}

static void test_undo_names_a_missing_certificate(void **state) {
        struct pki_params p = fixture_master(*state, LATER);
        struct pki_error e = { 0 };
        struct pki_leaf leaf;
        char path[PATH_MAX];

        assert_int_equal(renew(&p, "apiserver"), PKI_RENEW_DONE);
        leaf = fixture_leaf(&p, "apiserver");
        assert_int_equal(unlink(tmp_path(*state, SERVER, path)), 0);
        assert_int_equal(pki_renew_undo(&p, &leaf, &e), -ENOENT);
        assert_non_null(strstr(e.file, SERVER));
        assert_string_equal(e.reason, "the file is missing");
}

static int remove_key(void *path, const unsigned char hash[32], struct pki_error *e) {
        (void)hash;
        (void)e;
        assert_int_equal(unlink(path), 0);
        return 0;
}

static void test_key_removed_during_renewal_is_named(void **state) {
        struct pki_params p = fixture_master(*state, LATER);
        char path[PATH_MAX];
        const struct pki_renew_watch watch = { remove_key, path };
        struct pki_error e = { 0 };

        tmp_path(*state, CERT_DIR "/apiserver.key", path);
        assert_int_equal(pki_renew_watched(&p, "apiserver", &watch, &e), -ENOENT);
        assert_non_null(strstr(e.file, CERT_DIR "/apiserver.key"));
        assert_string_equal(e.reason, "the file is missing");
}

/* Links are followed only where there is no root. */
static void test_a_link_stays_when_it_comes_back(void **state) {
        struct pki_params p = fixture_master(*state, LATER);
        char link[PATH_MAX], real[PATH_MAX];
        struct pki_leaf leaf;
        struct stat st;
        int status;

        if (geteuid() != 0)
                skip();
        assert_int_equal(renew(&p, "apiserver"), PKI_RENEW_DONE);
        leaf = fixture_leaf(&p, "apiserver");
        assert_int_equal(rename(tmp_path(*state, SERVER, link), tmp_path(*state, CERT_DIR "/real.crt", real)),
                         0);
        assert_int_equal(symlink("real.crt", link), 0);
        assert_int_equal(chown(real, 7, 8), 0);
        if (fork() == 0) {
                p.root = "";
                _exit(chroot(*state) < 0 || chdir("/") < 0 || pki_renew_undo(&p, &leaf, NULL) < 0);
        }
        assert_true(wait(&status) > 0 && status == 0);
        assert_int_equal(fixture_leaf(&p, "apiserver").ends, FIXTURE_NOW + YEAR);
        assert_true(lstat(link, &st) == 0 && S_ISLNK(st.st_mode));
        assert_true(stat(real, &st) == 0 && st.st_uid == 7 && st.st_gid == 8);
}

/* ---- what is left alone ---- */

static void test_left_alone(void **state) {
        struct pki_params p = fixture_master(*state, LATER);
        char *before, *after, path[PATH_MAX];
        struct forgery foreign = { .file = SERVER, .cn = "kube-apiserver", .eku = "serverAuth" };

        forge(*state, &foreign);
        put(*state, CERT_DIR "/apiserver-etcd-client.key", "not a key\n", 0600);
        assert_int_equal(unlink(tmp_path(*state, KUBE_DIR "/super-admin.conf", path)), 0);
        put(*state, KUBE_DIR "/scheduler.conf", "kind: Config\n", 0600);
        before = fixture_snapshot(*state);
        assert_int_equal(renew(&p, "apiserver"), -EREMOTE); /* another CA's */
        assert_int_equal(renew(&p, "apiserver-etcd-client"), -EINVAL);
        assert_int_equal(renew(&p, "super-admin.conf"), -ENOENT); /* taken away, as is advised */
        assert_int_equal(renew(&p, "scheduler.conf"), -EINVAL);
        assert_int_equal(renew(&p, "ca"), -ENOENT);
        assert_int_equal(renew(&p, "sa"), -ENOENT);
        p.leaf_s = MONTH;
        assert_int_equal(renew(&p, "etcd-peer"), PKI_RENEW_KEPT); /* it would end earlier */
        after = fixture_snapshot(*state);
        assert_string_equal(before, after);
        free(before);
        free(after);
}

/* A clock that stands at 1970 replaces nothing, and what one that is ten years ahead signs holds today, too.
 */
static void test_clocks_that_are_wrong(void **state) {
        struct pki_params p = fixture_master(*state, LATER);

        p.now = 0;
        assert_true(renew(&p, "apiserver") <= PKI_RENEW_KEPT);
        assert_int_equal(fixture_leaf(&p, "apiserver").ends, FIXTURE_NOW + YEAR);
        p.now = FIXTURE_NOW + 9 * YEAR;
        assert_int_equal(renew(&p, "apiserver"), PKI_RENEW_DONE);
        assert_true(fixture_leaf(&p, "apiserver").begins <= FIXTURE_NOW);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_all_are_renewed_and_fit),
                tmp_test(test_key_of_a_pair_stays),
                tmp_test(test_mode_and_group_stay),
                tmp_test(test_subject_of_an_older_kubeadm_stays),
                tmp_test(test_sans_of_today_come_in_addition),
                tmp_test(test_no_address_is_needed),
                tmp_test(test_chain_behind_the_leaf_stays),
                tmp_test(test_only_the_pair_of_a_kubeconfig_changes),
                tmp_test(test_kubelet_gets_the_next_file),
                tmp_test(test_kubelets_serving_certificate),
                tmp_test(test_a_key_without_its_certificate_gets_one),
                tmp_test(test_keys_that_others_may_read),
                tmp_test(test_the_one_before_comes_back),
                tmp_test(test_undo_names_a_missing_certificate),
                tmp_test(test_key_removed_during_renewal_is_named),
                tmp_test(test_a_link_stays_when_it_comes_back),
                tmp_test(test_left_alone),
                tmp_test(test_clocks_that_are_wrong),
        };

        return cmocka_run_group_tests_name("pki_renew", tests, NULL, NULL);
}
