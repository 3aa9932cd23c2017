/* Renewal of a kubeconfig: its copy of the CA certificate, and its client certificate in any form. */
#include "agent/base/util/file.h"
#include "pki/fail.h"
#include "pki/key.h"
#include "pki/kubelet.h"
#include "pki/renew_priv.h"
#include "pki/trust.h"
#include <errno.h>
#include <fcntl.h>

int renewal_load_conf(struct renewal *r, struct pki_error *e) {
        int k;

        if ((k = renewal_read(r, e)) < 0 ||
            (k = pki_credential_load(r->run.p, r->row, r->text, r->size, &r->conf, e)) < 0)
                return k;
        r->unfit = !pki_credential_is_usable(&r->conf);
        r->pair = r->conf.pair;
        r->conf.pair = (struct pki_pair){ 0 };
        return 0;
}

static int edit(const struct renewal *r, const struct pki_kubeconfig_edit *change, struct pki_error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        char why[200] = "out of memory";
        int k = pki_kubeconfig_replace(r->text, r->size, change, &text, why);

        return k < 0 ? pki_fail(e, k, r->path, NULL, "%s", why) : renewal_replace(r, text, e);
}

/* Updates the modification time of the kubeconfig, which decides whether its component must restart
 * (agent/lifecycle/maintenance/restart.h). */
static int touch_conf(const struct renewal *r, struct pki_error *e) {
        return utimensat(AT_FDCWD, r->want.path, NULL, 0) < 0
                       ? pki_fail_errno(e, -errno, r->want.path, "update the modification time")
                       : PKI_RENEW_DONE;
}

/* ---- the CA ---- */

static int put_ca_file(struct renewal *r, const char *pem, struct pki_error *e) {
        struct stat st;
        int k;

        renewal_follow(r->run.p, r->conf.ca_path);
        if (stat(r->conf.ca_path, &st) < 0)
                return pki_fail_errno(e, -errno, r->conf.ca_path, "read");
        return (k = renewal_put(r->conf.ca_path, &st, pem, e)) < 0 ? k : touch_conf(r, e);
}

int renewal_put_ca(struct renewal *r, const char *pem, struct pki_error *e) {
        int k;

        if (*r->conf.ca_path)
                return put_ca_file(r, pem, e);
        if ((k = edit(r, &(struct pki_kubeconfig_edit){ .context = r->conf.context, .ca_pem = pem }, e)) < 0)
                return k;
        r->backed_up = true;
        return (k = renewal_read(r, e)) < 0 ? k : PKI_RENEW_DONE;
}

/* Updates the kubeconfig's copy of the CA certificate. After the operator extends or rotates ca.crt, the
 * client would otherwise continue to trust the old copy, which expires. */
static int update_ca(struct renewal *r, struct pki_error *e) {
        CLEANUP(freep) char *pem = NULL;
        int k = r->conf.ca_pem ? pki_trust_compare(r->ca.pair.crt_path, r->conf.ca_pem, &pem)
                               : PKI_TRUST_CURRENT;

        if (k < 0)
                return pki_fail_errno(e, k, r->ca.pair.crt_path, "read");
        return k == PKI_TRUST_CURRENT ? PKI_RENEW_KEPT : renewal_put_ca(r, pem, e);
}

/* ---- the client certificate ---- */

static int put_embedded(const struct renewal *r, X509 *crt, const EVP_PKEY *key, struct pki_error *e) {
        CLEANUP(secret_freep) char *key_pem = NULL;
        CLEANUP(freep) char *crt_pem = NULL;

        if (pki_cert_to_pem(crt, &crt_pem) < 0 || (key && pki_key_to_pem(key, &key_pem) < 0))
                return pki_fail_crypto(e, r->path, "encode a certificate");
        return edit(r, &(struct pki_kubeconfig_edit){ r->conf.context, NULL, crt_pem, key_pem }, e);
}

static int put_file(struct renewal *r, X509 *crt, struct pki_error *e) {
        int k;

        memcpy(r->path, r->pair.crt_path, sizeof r->path);
        r->holds_crt = true;
        r->backed_up = false;
        if ((k = renewal_read(r, e)) < 0 || (k = renewal_replace_crt(r, crt, e)) < 0)
                return k;
        return touch_conf(r, e);
}

/* Writes the next of the files that the kubelet rotates, and points the symlink at it. */
static int put_rotated(const struct renewal *r, EVP_PKEY **key, X509 **crt, struct pki_error *e) {
        CLEANUP(pki_pair_done) struct pki_pair next = { 0 };
        int k = pki_kubelet_next(r->run.p, &next, e);

        if (k < 0)
                return k;
        if (!*key && EVP_PKEY_up_ref(r->pair.key) == 1)
                *key = r->pair.key;
        next.key = TAKE_PTR(*key);
        next.crt = TAKE_PTR(*crt);
        next.new_crt = true;
        return (k = pki_kubelet_write(&r->run, &next, e)) < 0 ? k : PKI_RENEW_DONE;
}

int renewal_put_conf(struct renewal *r, EVP_PKEY **key, X509 **crt, struct pki_error *e) {
        if (r->conf.form == PKI_CREDENTIAL_ROTATED)
                return put_rotated(r, key, crt, e);
        return r->conf.form == PKI_CREDENTIAL_FILE ? put_file(r, *crt, e) : put_embedded(r, *crt, *key, e);
}

/* Returns true if one atomic write can replace the key together with the certificate. */
static bool gets_new_key(const struct renewal *r) {
        return r->conf.form == PKI_CREDENTIAL_ROTATED ||
               (r->conf.form == PKI_CREDENTIAL_EMBEDDED && r->conf.entry.key_pem);
}

static int renew_client(struct renewal *r, struct pki_error *e) {
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = NULL;
        CLEANUP(X509_freep) X509 *crt = NULL;
        int k;

        if (!r->ca.pair.key)
                return r->pair.crt ? renewal_request(r, e)
                                   : pki_fail_external(e, PKI_KUBELET_CURRENT, &r->ca.pair);
        if (gets_new_key(r) && (k = renewal_make_key(r, &key, e)) < 0)
                return k;
        k = renewal_sign(r, key ? key : r->pair.key, &crt, e);
        return k == PKI_RENEW_DONE ? renewal_put_conf(r, &key, &crt, e) : k;
}

int renewal_renew_conf(struct renewal *r, struct pki_error *e) {
        int ca = update_ca(r, e), client = ca < 0 ? ca : renew_client(r, e);

        return client == PKI_RENEW_KEPT ? ca : client;
}
