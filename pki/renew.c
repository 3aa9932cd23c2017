#include "pki/renew.h"
#include "agent/base/util/file.h"
#include "pki/check.h"
#include "pki/fail.h"
#include "pki/key.h"
#include "pki/kubelet.h"
#include "pki/pair.h"
#include "pki/renew_priv.h"
#include "pki/san.h"
#include "pki/signer.h"
#include "pki/trust.h"
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

enum { TRIES = 3 };

void renewal_done(struct renewal *renewal) {
        pki_item_done(&renewal->want);
        pki_item_done(&renewal->ca);
        pki_pair_done(&renewal->pair);
        pki_credential_done(&renewal->conf);
        secret_free(renewal->text);
}

/* ---- the new certificate ---- */

/* Removes the dropped names from a certificate's SANs. An invalid name is ignored, because no certificate
 * contains it. */
static int drop_names(GENERAL_NAMES *sans, const char *const *dropped) {
        CLEANUP(GENERAL_NAMES_freep) GENERAL_NAMES *unwanted = GENERAL_NAMES_new();

        if (!unwanted)
                return -ENOMEM;
        for (; dropped && *dropped; dropped++)
                (void)pki_san_add(unwanted, *dropped);
        for (int i = sk_GENERAL_NAME_num(sans); i-- > 0;)
                if (pki_san_has(unwanted, sk_GENERAL_NAME_value(sans, i)))
                        GENERAL_NAME_free(sk_GENERAL_NAME_delete(sans, i));
        return 0;
}

static GENERAL_NAMES *sans_of(const X509 *crt) {
        return crt ? X509_get_ext_d2i(crt, NID_subject_alt_name, NULL, NULL) : NULL;
}

int renewal_specify(struct renewal *renewal, struct pki_spec *ret, struct pki_error *e) {
        CLEANUP(GENERAL_NAMES_freep)
        GENERAL_NAMES *sans = sans_of(renewal->pair.crt);

        if (drop_names(sans, renewal->dropped) < 0 || pki_san_merge(renewal->want.sans, sans) < 0)
                return pki_fail_crypto(e, renewal->path, "build the list of SANs");
        *ret = renewal->want.spec;
        ret->as_old_as_ca = true;
        if (renewal->pair.crt && !pki_signed_by_kubelet(renewal->pair.crt))
                ret->subject = X509_get_subject_name(renewal->pair.crt);
        return 0;
}

static bool missing_names(const struct renewal *renewal) {
        CLEANUP(GENERAL_NAMES_freep) GENERAL_NAMES *sans = sans_of(renewal->pair.crt);

        return !pki_san_has_all(sans, renewal->want.sans);
}

/* Returns true if the old certificate must be replaced regardless of its remaining validity: for example,
 * no client can use it now, or its CA is being replaced. */
static bool is_obsolete(const struct renewal *renewal) {
        return renewal->unfit || renewal->dropped ||
               ASN1_TIME_cmp_time_t(X509_get0_notBefore(renewal->pair.crt), renewal->run.p->now) > 0 ||
               (!pki_signed_by(renewal->pair.crt, renewal->ca.pair.crt) &&
                !pki_signed_by_kubelet(renewal->pair.crt));
}

static time_t remaining_s(const struct renewal *renewal) {
        struct tm tm;

        return ASN1_TIME_to_tm(X509_get0_notAfter(renewal->pair.crt), &tm) == 1
                       ? timegm(&tm) - renewal->run.p->now
                       : 0;
}

int renewal_sign(struct renewal *renewal, EVP_PKEY *key, X509 **ret, struct pki_error *e) {
        struct pki_spec spec = { 0 };
        int r = renewal_specify(renewal, &spec, e);

        if (r < 0)
                return r;
        assert(renewal->ca.pair.crt);
        if (!is_obsolete(renewal) &&
            remaining_s(renewal) >= (time_t)(spec.valid_s ? spec.valid_s : PKI_LEAF_S)) {
                if (!missing_names(renewal))
                        return PKI_RENEW_KEPT;
                /* Adding a SAN does not shorten a validity that the operator has extended. */
                spec.valid_s = remaining_s(renewal) < UINT_MAX ? (unsigned)remaining_s(renewal) : UINT_MAX;
        }
        if (pki_cert_issue(&spec, key, renewal->ca.pair.crt, renewal->ca.pair.key, renewal->run.p->now, ret) <
            0)
                return pki_fail_crypto(e, renewal->path, "issue a certificate");
        return PKI_RENEW_DONE;
}

int renewal_make_key(const struct renewal *renewal, EVP_PKEY **ret, struct pki_error *e) {
        EVP_PKEY **keys[] = { ret };

        return pki_keys_generate(renewal->run.p->alg, keys, 1) < 0
                       ? pki_fail_crypto(e, renewal->path, "generate a key")
                       : 0;
}

/* ---- certificate and key in separate files ---- */

/* Returns -EAGAIN if another process has replaced the key, as `kubeadm certs renew` does. The retry then
 * issues a certificate for the new key. */
static int check_key(const struct renewal *renewal, struct pki_error *e) {
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = NULL;
        int r = pki_load_key(renewal->pair.key_path, renewal->pair.key_mode, &key, e);

        if (r == 0 && EVP_PKEY_eq(key, renewal->pair.key) != 1)
                r = pki_fail(e, -EAGAIN, renewal->pair.key_path, "run the command again",
                             "another process changed the file during the renewal");
        return r;
}

static int put_key(const struct renewal *renewal, struct pki_error *e) {
        CLEANUP(secret_freep) char *pem = NULL;

        if (pki_key_to_pem(renewal->pair.key, &pem) < 0)
                return pki_fail_crypto(e, renewal->pair.key_path, "encode a key");
        return pki_put(renewal->pair.key_path, 0600, (gid_t)-1, pem, true, e);
}

static int notify_watcher(const struct renewal *renewal, const X509 *crt, struct pki_error *e) {
        unsigned char hash[32];

        if (!renewal->watch)
                return 0;
        if (X509_digest(crt, EVP_sha256(), hash, NULL) != 1)
                return pki_fail_crypto(e, renewal->path, "hash a certificate");
        return renewal->watch->on_signed(renewal->watch->userdata, hash, e);
}

static int renew_pair(struct renewal *renewal, struct pki_error *e) {
        CLEANUP(X509_freep) X509 *crt = NULL;
        int r = renewal_sign(renewal, renewal->pair.key, &crt, e);

        if (r != PKI_RENEW_DONE)
                return r;
        /* Before any write, so that the caller has a record of each certificate that may be on disk. */
        if ((r = notify_watcher(renewal, crt, e)) < 0)
                return r;
        if (renewal->pair.new_key) {
                if ((r = put_key(renewal, e)) < 0)
                        return r;
        }
        if ((r = renewal_replace_crt(renewal, crt, e)) < 0)
                return r;
        if ((r = check_key(renewal, e)) < 0)
                return r;
        return PKI_RENEW_DONE;
}

static bool is_rotated(const struct renewal *renewal) {
        char link[PATH_MAX];

        return renewal->row->dir == PKI_KUBELETS_DIR &&
               snprintf(link, sizeof link, "%s%s", renewal->run.p->root, PKI_KUBELET_SERVER) <
                       (int)sizeof link &&
               faccessat(AT_FDCWD, link, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

/* Loads the key, or generates a new one if it is missing or empty, because no server starts without its
 * key. A killed `kubeadm certs renew` can leave an empty key. The agent's key is not generated, because it
 * needs a group that is unknown here. */
static int load_key(struct renewal *renewal, struct pki_error *e) {
        struct pki_pair *pair = &renewal->pair;
        struct stat st;
        bool none = stat(pair->key_path, &st) < 0 ? errno == ENOENT : st.st_size == 0;

        if (!none)
                return pki_load_key(pair->key_path, pair->key_mode, &pair->key, e);
        if (renewal->row->flags & PKI_FOR_AGENT)
                return pki_fail(e, -EINVAL, pair->key_path,
                                "remove the key and its certificate, then run `triarch init phase certs "
                                "triarch` to recreate both",
                                "the key file is missing or empty");
        pair->new_key = true;
        return renewal_make_key(renewal, &pair->key, e);
}

/* Loads the certificate and its key. They may not match if kubeadm was killed between writing the two. */
static int load_pair(struct renewal *renewal, struct pki_error *e) {
        struct pki_pair *pair = &renewal->pair;
        int r;

        if (is_rotated(renewal))
                return pki_fail(e, -EREMOTE, renewal->path,
                                "approve the kubelet's CSRs, which `kubectl get csr` lists",
                                "the file is not in use, because the cluster signs the kubelet's serving "
                                "certificate (serverTLSBootstrap)");
        renewal->holds_crt = true;
        *pair = renewal->want.pair; /* copies the paths and modes */
        if ((r = renewal_read(renewal, e)) < 0 || (r = load_key(renewal, e)) < 0)
                return r;
        if (pki_cert_from_pem(renewal->text, renewal->size, &pair->crt) < 0)
                return pki_fail(e, -EINVAL, renewal->path,
                                "remove the file, then run `triarch init phase certs` to recreate it",
                                "the file contains no certificate in PEM format");
        renewal->unfit = EVP_PKEY_eq(X509_get0_pubkey(pair->crt), pair->key) != 1;
        return 0;
}

/* ---- entry points ---- */

const struct pki_row *renewal_row(const char *name) {
        char title[PKI_TITLE_SIZE];

        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++) {
                pki_row_title(row, title);
                if (row->signer && strcmp(title, name) == 0)
                        return row;
        }
        return NULL;
}

int renewal_load(struct renewal *renewal, const char *name, struct pki_error *e) {
        int r;

        if (!(renewal->row = renewal_row(name)))
                return pki_fail(e, -ENOENT, NULL, NULL, "\"%s\" is not the name of a renewable certificate",
                                name);
        if (renewal->run.p->witness && renewal->row->flags & PKI_CONTROL_PLANE)
                return pki_fail(e, -EREMOTE, NULL, "renew it on a master",
                                "this machine is a witness and has no certificate named %s", name);
        if (!pki_row_needed(renewal->row, renewal->run.p))
                return pki_fail(e, -EREMOTE, NULL, "renew it with the CA of the external etcd",
                                "triarch does not manage %s, because etcd is external", name);
        pki_row_title(renewal->row, renewal->title);
        if ((r = pki_item_init(&renewal->run, renewal->row, &renewal->want, e)) < 0)
                return r;
        snprintf(renewal->path, sizeof renewal->path, "%s", renewal->want.path);
        if (renewal->row->dir == PKI_KUBE_DIR)
                r = renewal_load_conf(renewal, e);
        else
                r = load_pair(renewal, e);
        if (r < 0)
                return r;
        return pki_ca_load(&renewal->run, renewal->row->signer, &renewal->ca, e);
}

static int check_signer(const struct renewal *renewal, struct pki_error *e) {
        if (!renewal->pair.crt || pki_trust_issued(renewal->ca.pair.crt_path, renewal->pair.crt) ||
            pki_signed_by_kubelet(renewal->pair.crt))
                return 0;
        return pki_fail(e, -EREMOTE, renewal->path, "renew it with the CA that issued it",
                        "the certificate was not signed by %s", renewal->ca.pair.crt_path);
}

int pki_update_sans(const struct pki_params *p, const char *name, const char *const *dropped, bool dry,
                    struct pki_error *e) {
        struct pki_params of_running = *p;
        CLEANUP(renewal_done)
        struct renewal renewal = { .run = { .p = &of_running, .agent_gid = (gid_t)-1 }, .dropped = dropped };
        CLEANUP(GENERAL_NAMES_freep) GENERAL_NAMES *has = NULL;
        struct pki_spec spec;
        int r;

        of_running.in_use = true;
        if ((r = renewal_load(&renewal, name, e)) < 0 || (r = renewal_specify(&renewal, &spec, e)) < 0)
                return r;
        has = sans_of(renewal.pair.crt);
        if (pki_san_has_all(has, renewal.want.sans) &&
            (!renewal.ca.pair.key || pki_san_has_all(renewal.want.sans, has)))
                return PKI_RENEW_KEPT;
        if ((r = check_signer(&renewal, e)) < 0)
                return r;
        if (!renewal.ca.pair.key)
                return pki_fail(
                        e, -EREMOTE, renewal.path, "install a certificate with the new SANs first",
                        "cannot change the certificate's SANs: the key of its CA is not on this machine");
        if (dry)
                return PKI_RENEW_DONE;
        return renew_pair(&renewal, e);
}

bool pki_missing_san(const struct pki_params *p, const char *name, char *out, size_t size) {
        struct pki_params of_running = *p;
        CLEANUP(renewal_done)
        struct renewal renewal = { .run = { .p = &of_running, .agent_gid = (gid_t)-1 } };
        CLEANUP(GENERAL_NAMES_freep) GENERAL_NAMES *has = NULL;
        struct pki_error unused = { 0 };

        of_running.in_use = true;
        if (renewal_load(&renewal, name, &unused) < 0)
                return false;
        has = sans_of(renewal.pair.crt);
        for (int i = 0; i < sk_GENERAL_NAME_num(renewal.want.sans); i++) {
                const GENERAL_NAME *wanted = sk_GENERAL_NAME_value(renewal.want.sans, i);

                if (!pki_san_has(has, wanted)) {
                        pki_san_text(wanted, out, size);
                        return true;
                }
        }
        return false;
}

static int renew(const struct pki_params *p, const char *name, const struct pki_renew_watch *watch,
                 struct pki_error *e) {
        CLEANUP(renewal_done)
        struct renewal renewal = { .run = { .p = p, .agent_gid = (gid_t)-1 }, .watch = watch };
        int r = renewal_load(&renewal, name, e);

        if (r < 0)
                return r;
        if ((r = check_signer(&renewal, e)) < 0)
                return r;
        if (renewal.row->dir == PKI_KUBE_DIR)
                return renewal_renew_conf(&renewal, e);
        if (renewal.ca.pair.key)
                return renew_pair(&renewal, e);
        return renewal_request(&renewal, e);
}

int pki_renew_watched(const struct pki_params *p, const char *name, const struct pki_renew_watch *watch,
                      struct pki_error *e) {
        struct pki_params of_running = *p;
        int r = -EAGAIN;

        of_running.in_use = true;
        for (unsigned i = 0; i < TRIES && r == -EAGAIN; i++)
                r = renew(&of_running, name, watch, e);
        return r;
}

int pki_renew(const struct pki_params *p, const char *name, struct pki_error *e) {
        return pki_renew_watched(p, name, NULL, e);
}

/* ---- rollback ---- */

/* Returns true if the certificate matches the current key, which another program may have replaced. */
static bool matches_key(const struct pki_params *p, const struct pki_leaf *leaf, const X509 *crt) {
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = NULL;
        size_t stem = strlen(leaf->path) - strlen("crt");
        char path[PATH_MAX];

        return snprintf(path, sizeof path, "%s%.*skey", p->root, (int)stem, leaf->path) < (int)sizeof path &&
               pki_load_key(path, PKI_ANY_MODE, &key, NULL) == 0 &&
               EVP_PKEY_eq(X509_get0_pubkey(crt), key) == 1;
}

/* Reads the previous certificate, and checks that it is still usable. */
static int read_backup(const struct pki_params *p, const struct pki_leaf *leaf, char **ret, size_t *ret_size,
                       struct pki_error *e) {
        CLEANUP(X509_freep) X509 *crt = NULL;
        char path[PATH_MAX];
        int r;

        snprintf(path, sizeof path, "%s%s/%s.crt", p->root, PKI_BEFORE_DIR, leaf->name);
        r = file_read(path, PKI_MAX_FILE, ret, ret_size);
        if (r == -ENOENT)
                return pki_fail(e, r, path, NULL, "the previous certificate is missing");
        if (r < 0)
                return pki_fail_errno(e, r, path, "read");
        if ((r = pki_load_cert(path, &crt, e)) < 0)
                return r;
        if (pki_cert_expired(crt, p->now))
                return pki_fail(e, -ENOENT, path, NULL, "the previous certificate has expired");
        if (matches_key(p, leaf, crt))
                return 0;
        return pki_fail(e, -ENOENT, path, NULL, "the previous certificate does not match the current key");
}

int pki_renew_undo(const struct pki_params *p, const struct pki_leaf *renewed, struct pki_error *e) {
        CLEANUP(X509_freep) X509 *crt = NULL;
        CLEANUP(freep) char *text = NULL;
        unsigned char hash[sizeof renewed->hash];
        char path[PATH_MAX];
        struct stat st;
        size_t n;
        int r = read_backup(p, renewed, &text, &n, e);

        if (r < 0)
                return r;
        if (snprintf(path, sizeof path, "%s%s", p->root, renewed->path) >= (int)sizeof path)
                return pki_fail(e, -ENAMETOOLONG, renewed->path, NULL, "the path is too long");
        if ((r = pki_load_cert(path, &crt, e)) < 0)
                return r;
        if (X509_digest(crt, EVP_sha256(), hash, NULL) != 1 || memcmp(hash, renewed->hash, sizeof hash) != 0)
                return pki_fail(e, -EAGAIN, path, NULL,
                                "another process has changed the file since the renewal");
        renewal_follow(p, path);
        if (stat(path, &st) < 0)
                return pki_fail_errno(e, -errno, path, "read");
        r = renewal_put(path, &st, text, e);
        return r < 0 ? r : 0;
}
