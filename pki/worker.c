#include "pki/worker.h"
#include "agent/base/util/file.h"
#include "pki/authority_priv.h"
#include "pki/fail.h"
#include "pki/key.h"
#include "pki/kubelet.h"
#include "pki/renew_priv.h"
#include "pki/signer.h"
#include "pki/trust.h"
#include <errno.h>
#include <openssl/pem.h>

/* ---- the accepted CAs ---- */

struct trust {
        struct authority_files files;
        char *ca;            /* the content of ca.crt, or NULL */
        char *known;         /* that and the accepted CAs */
        struct renewal conf; /* kubelet.conf */
        char *conf_ca;       /* its new CAs; NULL: it needs no change */
};

static void trust_done(struct trust *t) {
        free(t->ca);
        free(t->known);
        renewal_done(&t->conf);
        free(t->conf_ca);
}

static int load_trust(const struct pki_params *p, const char *accepted, struct trust *t,
                      struct pki_error *e) {
        struct renewal *conf = &t->conf;
        int r;

        *conf = (struct renewal){ .run = { .p = p }, .row = pki_row_find("kubelet"), .backed_up = true };
        if ((r = authority_files(p, PKI_KIND_CLUSTER, &t->files, e)) < 0 ||
            (r = authority_read(t->files.public, &t->ca, e)) < 0)
                return r;
        if (pki_row_path(conf->row, p, "conf", conf->path) < 0)
                return pki_fail(e, -ENAMETOOLONG, p->root, NULL, "the path is too long");
        memcpy(conf->want.path, conf->path, sizeof conf->path);
        if (asprintf(&t->known, "%s%s", accepted, t->ca ? t->ca : "") < 0) {
                t->known = NULL;
                return pki_fail_errno(e, -ENOMEM, conf->path, "read");
        }
        if ((r = renewal_load_conf(conf, e)) < 0)
                return r;
        if (!conf->conf.ca_pem)
                return 0;
        r = pki_trust_replace(conf->conf.ca_pem, accepted, t->known, &t->conf_ca);
        return r < 0 ? pki_fail_errno(e, r, conf->path, "read") : 0;
}

static bool has_ca_file(const struct trust *t, const char *accepted) {
        return t->ca && !strcmp(t->ca, accepted);
}

bool pki_worker_trusts(const struct pki_params *p, const char *accepted) {
        CLEANUP(trust_done) struct trust t = { 0 };

        return load_trust(p, accepted, &t, NULL) == 0 && !t.conf_ca && has_ca_file(&t, accepted);
}

/* kubelet.conf comes first, because the old ca.crt tells which of its CAs are the cluster's. */
int pki_worker_put_trust(const struct pki_params *p, const char *accepted, struct pki_error *e) {
        CLEANUP(trust_done) struct trust t = { 0 };
        struct stat st = { .st_mode = 0644, .st_uid = (uid_t)-1, .st_gid = (gid_t)-1 };
        int r;

        if ((r = load_trust(p, accepted, &t, e)) < 0)
                return r;
        if (t.conf_ca) {
                if ((r = renewal_put_ca(&t.conf, t.conf_ca, e)) < 0)
                        return r;
        }
        if (has_ca_file(&t, accepted))
                return 0;
        renewal_follow(p, t.files.public);
        (void)stat(t.files.public, &st);
        if ((r = renewal_put(t.files.public, &st, accepted, e)) < 0)
                return r;
        return 0;
}

/* ---- the pairs ---- */

static const struct {
        const char *link, *prefix;
} leaves[PKI_WORKER_LEAVES] = {
        [PKI_WORKER_CLIENT] = { PKI_KUBELET_CURRENT, "kubelet-client" },
        [PKI_WORKER_SERVING] = { PKI_KUBELET_SERVER, "kubelet-server" },
};

static const char *requested_key_path(const struct pki_params *p, enum pki_worker_leaf leaf,
                                      char out[PATH_MAX]) {
        snprintf(out, PATH_MAX, "%s" PKI_KUBELET_DIR "/%s-requested.key", p->root, leaves[leaf].prefix);
        return out;
}

static int load_leaf(const struct pki_params *p, enum pki_worker_leaf leaf, X509 **ret, struct pki_error *e) {
        char path[PATH_MAX];

        snprintf(path, sizeof path, "%s%s", p->root, leaves[leaf].link);
        return pki_load_cert(path, ret, e);
}

static bool is_signed_by_first(X509 *crt, const char *pem) {
        CLEANUP(X509_freep) X509 *ca = NULL;

        return pem && pki_cert_from_pem(pem, strlen(pem), &ca) == 0 && pki_signed_by(crt, ca);
}

static bool is_signed_by_any(X509 *crt, const char *pem) {
        while (pem && !is_signed_by_first(crt, pem))
                pem = authority_next_block(pem);
        return pem != NULL;
}

static bool is_of_other(const struct trust *t, X509 *crt, const char *accepted) {
        return crt && !is_signed_by_first(crt, accepted) && is_signed_by_any(crt, t->known);
}

bool pki_worker_file_is_stale(const struct pki_params *p, const char *file, const char *accepted) {
        CLEANUP(trust_done) struct trust t = { 0 };
        CLEANUP(X509_freep) X509 *crt = NULL;
        char path[PATH_MAX];

        snprintf(path, sizeof path, "%s%s", p->root, file);
        return pki_load_cert(path, &crt, NULL) == 0 && load_trust(p, accepted, &t, NULL) == 0 &&
               is_of_other(&t, crt, accepted);
}

/* A client certificate that is embedded in kubelet.conf counts too, although it cannot be replaced. */
bool pki_worker_is_stale(const struct pki_params *p, enum pki_worker_leaf leaf, const char *accepted) {
        CLEANUP(trust_done) struct trust t = { 0 };

        if (leaf == PKI_WORKER_SERVING)
                return pki_worker_file_is_stale(p, leaves[leaf].link, accepted);
        return load_trust(p, accepted, &t, NULL) == 0 && is_of_other(&t, t.conf.pair.crt, accepted);
}

void pki_worker_request_done(struct pki_worker_request *q) {
        secret_free(q->key);
        free(q->csr);
        free(q->crt);
        *q = (struct pki_worker_request){ 0 };
}

static bool copy_sans(const X509 *from, X509_REQ *to) {
        const int at = X509_get_ext_by_NID(from, NID_subject_alt_name, -1);
        STACK_OF(X509_EXTENSION) *extensions = NULL;
        bool ok = at < 0 || (X509v3_add_ext(&extensions, X509_get_ext(from, at), -1) &&
                             X509_REQ_add_extensions(to, extensions) == 1);

        sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
        return ok;
}

/* A new pair would be of no use, and each sync would request another one. */
static int check_rotated(const struct pki_params *p, struct pki_error *e) {
        CLEANUP(trust_done) struct trust t = { 0 };
        int r = load_trust(p, "", &t, e);

        if (r < 0 || t.conf.conf.form == PKI_CREDENTIAL_ROTATED)
                return r;
        return pki_fail(e, -EINVAL, t.conf.path,
                        "set client-certificate and client-key to " PKI_KUBELET_CURRENT,
                        "the file does not use the client certificate that the kubelet rotates");
}

/* The key is on disk, so that a later run can collect a CSR that the operator has approved meanwhile. */
static int open_key(const struct pki_params *p, enum pki_worker_leaf leaf, EVP_PKEY **ret,
                    struct pki_worker_request *q, struct pki_error *e) {
        CLEANUP(pki_authority_done) struct pki_authority named = { 0 };
        CLEANUP(freep) char *public = NULL;
        EVP_PKEY **keys[] = { ret };
        char path[PATH_MAX];

        if (pki_load_key(requested_key_path(p, leaf, path), 0600, ret, NULL) < 0) {
                if (pki_keys_generate(PKI_ECDSA_P256, keys, 1) < 0)
                        return pki_fail_crypto(e, NULL, "generate a key");
        }
        if (pki_key_to_pem(*ret, &q->key) < 0 || pki_key_public_to_pem(*ret, &public) < 0 ||
            pki_authority_parse(public, NULL, NULL, &named) < 0)
                return pki_fail_crypto(e, NULL, "generate a key");
        q->id = named.id;
        return pki_put(path, 0600, (gid_t)-1, q->key, true, e);
}

void pki_worker_forget(const struct pki_params *p, enum pki_worker_leaf leaf) {
        char path[PATH_MAX];

        (void)file_remove(requested_key_path(p, leaf, path));
}

int pki_worker_request(const struct pki_params *p, enum pki_worker_leaf leaf, struct pki_worker_request *ret,
                       struct pki_error *e) {
        CLEANUP(X509_REQ_freep) X509_REQ *request = X509_REQ_new();
        CLEANUP(BIO_free_allp) BIO *bio = BIO_new(BIO_s_mem());
        CLEANUP(pki_pair_done) struct pki_pair pair = { 0 }; /* the old certificate and the new key */
        int r;

        if (leaf == PKI_WORKER_CLIENT) {
                if ((r = check_rotated(p, e)) < 0)
                        return r;
        }
        if ((r = load_leaf(p, leaf, &pair.crt, e)) < 0 || (r = open_key(p, leaf, &pair.key, ret, e)) < 0)
                return r;
        if (!request || !bio || X509_REQ_set_version(request, X509_REQ_VERSION_1) != 1 ||
            X509_REQ_set_subject_name(request, X509_get_subject_name(pair.crt)) != 1 ||
            X509_REQ_set_pubkey(request, pair.key) != 1 || !copy_sans(pair.crt, request) ||
            X509_REQ_sign(request, pair.key, EVP_sha256()) == 0 ||
            PEM_write_bio_X509_REQ(bio, request) != 1 || pki_bio_text(bio, &ret->csr) < 0)
                return pki_fail_crypto(e, NULL, "create a CSR");
        return 0;
}

int pki_worker_check(const struct pki_worker_request *q, const char *accepted, struct pki_error *e) {
        CLEANUP(pki_pair_done) struct pki_pair pair = { 0 };

        if (pki_cert_from_pem(q->crt, strlen(q->crt), &pair.crt) < 0 ||
            pki_key_from_pem(q->key, strlen(q->key), &pair.key) < 0 || !X509_get0_pubkey(pair.crt) ||
            EVP_PKEY_eq(X509_get0_pubkey(pair.crt), pair.key) != 1 || !is_signed_by_first(pair.crt, accepted))
                return pki_fail(
                        e, -EINVAL, NULL, "run `triarch certs rotate-ca status` on a master",
                        "the kubelet's new certificate was not signed by the CA that should issue it");
        return 0;
}

int pki_worker_put(const struct pki_params *p, enum pki_worker_leaf leaf, const struct pki_worker_request *q,
                   const char *cross, struct pki_error *e) {
        char path[PATH_MAX], link[PATH_MAX], stamp[32];
        CLEANUP(secret_freep) char *text = NULL;
        time_t at = p->now;
        struct tm tm;
        int r;

        do { /* the previous file may be from the same second */
                if (!gmtime_r(&at, &tm) || strftime(stamp, sizeof stamp, "%Y-%m-%d-%H-%M-%S", &tm) == 0)
                        return pki_fail(e, -EOVERFLOW, NULL, "check this machine's clock",
                                        "the time is invalid");
                snprintf(path, sizeof path, "%s" PKI_KUBELET_DIR "/%s-%s.pem", p->root, leaves[leaf].prefix,
                         stamp);
                at++;
        } while (access(path, F_OK) == 0);
        if (asprintf(&text, "%s%s%s", q->crt, cross ? cross : "", q->key) < 0) {
                text = NULL;
                return pki_fail_errno(e, -ENOMEM, path, "write");
        }
        pki_worker_forget(p, leaf);
        if ((r = pki_put(path, 0600, (gid_t)-1, text, false, e)) < 0)
                return r;
        snprintf(link, sizeof link, "%s%s", p->root, leaves[leaf].link);
        r = file_symlink_replace(strrchr(path, '/') + 1, link);
        return r < 0 ? pki_fail_errno(e, r, link, "create the symbolic link") : 0;
}
