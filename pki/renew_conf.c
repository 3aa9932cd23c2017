/* Renewal of a kubeconfig: its copy of the CA certificate, and its client certificate in any form. */
#include "agent/base/util/file.h"
#include "pki/fail.h"
#include "pki/key.h"
#include "pki/kubelet.h"
#include "pki/renew_priv.h"
#include "pki/trust.h"
#include <errno.h>
#include <fcntl.h>

int renewal_load_conf(struct renewal *renewal, struct pki_error *e) {
        int r;

        if ((r = renewal_read(renewal, e)) < 0 ||
            (r = pki_credential_load(renewal->run.p, renewal->row, renewal->text, renewal->size,
                                     &renewal->conf, e)) < 0)
                return r;
        renewal->unfit = !pki_credential_is_usable(&renewal->conf);
        renewal->pair = renewal->conf.pair;
        renewal->conf.pair = (struct pki_pair){ 0 };
        return 0;
}

static int edit(const struct renewal *renewal, const struct pki_kubeconfig_edit *change,
                struct pki_error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        char why[200] = "out of memory";
        int r = pki_kubeconfig_replace(renewal->text, renewal->size, change, &text, why);

        if (r < 0)
                return pki_fail(e, r, renewal->path, NULL, "%s", why);
        return renewal_replace(renewal, text, e);
}

/* Updates the modification time of the kubeconfig, which decides whether its component must restart
 * (agent/lifecycle/maintenance/restart.h). */
static int touch_conf(const struct renewal *renewal, struct pki_error *e) {
        if (utimensat(AT_FDCWD, renewal->want.path, NULL, 0) < 0)
                return pki_fail_errno(e, -errno, renewal->want.path, "update the modification time");
        return PKI_RENEW_DONE;
}

/* ---- the CA ---- */

static int put_ca_file(struct renewal *renewal, const char *pem, struct pki_error *e) {
        struct stat st;
        int r;

        renewal_follow(renewal->run.p, renewal->conf.ca_path);
        if (stat(renewal->conf.ca_path, &st) < 0)
                return pki_fail_errno(e, -errno, renewal->conf.ca_path, "read");
        if ((r = renewal_put(renewal->conf.ca_path, &st, pem, e)) < 0)
                return r;
        return touch_conf(renewal, e);
}

int renewal_put_ca(struct renewal *renewal, const char *pem, struct pki_error *e) {
        int r;

        if (*renewal->conf.ca_path)
                return put_ca_file(renewal, pem, e);
        if ((r = edit(renewal,
                      &(struct pki_kubeconfig_edit){ .context = renewal->conf.context, .ca_pem = pem }, e)) <
            0)
                return r;
        renewal->backed_up = true;
        if ((r = renewal_read(renewal, e)) < 0)
                return r;
        return PKI_RENEW_DONE;
}

/* Updates the kubeconfig's copy of the CA certificate. After the operator extends or rotates ca.crt, the
 * client would otherwise continue to trust the old copy, which expires. */
static int update_ca(struct renewal *renewal, struct pki_error *e) {
        CLEANUP(freep) char *pem = NULL;
        int r;

        if (!renewal->conf.ca_pem)
                return PKI_RENEW_KEPT;
        if ((r = pki_trust_compare(renewal->ca.pair.crt_path, renewal->conf.ca_pem, &pem)) < 0)
                return pki_fail_errno(e, r, renewal->ca.pair.crt_path, "read");
        if (r == PKI_TRUST_CURRENT)
                return PKI_RENEW_KEPT;
        return renewal_put_ca(renewal, pem, e);
}

/* ---- the client certificate ---- */

static int put_embedded(const struct renewal *renewal, X509 *crt, const EVP_PKEY *key, struct pki_error *e) {
        CLEANUP(secret_freep) char *key_pem = NULL;
        CLEANUP(freep) char *crt_pem = NULL;

        if (pki_cert_to_pem(crt, &crt_pem) < 0 || (key && pki_key_to_pem(key, &key_pem) < 0))
                return pki_fail_crypto(e, renewal->path, "encode a certificate");
        return edit(renewal, &(struct pki_kubeconfig_edit){ renewal->conf.context, NULL, crt_pem, key_pem },
                    e);
}

static int put_file(struct renewal *renewal, X509 *crt, struct pki_error *e) {
        int r;

        memcpy(renewal->path, renewal->pair.crt_path, sizeof renewal->path);
        renewal->holds_crt = true;
        renewal->backed_up = false;
        if ((r = renewal_read(renewal, e)) < 0 || (r = renewal_replace_crt(renewal, crt, e)) < 0)
                return r;
        return touch_conf(renewal, e);
}

/* Writes the next of the files that the kubelet rotates, and points the symlink at it. */
static int put_rotated(const struct renewal *renewal, EVP_PKEY **key, X509 **crt, struct pki_error *e) {
        CLEANUP(pki_pair_done) struct pki_pair next = { 0 };
        int r = pki_kubelet_next(renewal->run.p, &next, e);

        if (r < 0)
                return r;
        if (!*key && EVP_PKEY_up_ref(renewal->pair.key) == 1)
                *key = renewal->pair.key;
        next.key = TAKE_PTR(*key);
        next.crt = TAKE_PTR(*crt);
        next.new_crt = true;
        if ((r = pki_kubelet_write(&renewal->run, &next, e)) < 0)
                return r;
        return PKI_RENEW_DONE;
}

int renewal_put_conf(struct renewal *renewal, EVP_PKEY **key, X509 **crt, struct pki_error *e) {
        if (renewal->conf.form == PKI_CREDENTIAL_ROTATED)
                return put_rotated(renewal, key, crt, e);
        if (renewal->conf.form == PKI_CREDENTIAL_FILE)
                return put_file(renewal, *crt, e);
        return put_embedded(renewal, *crt, *key, e);
}

/* Returns true if one atomic write can replace the key together with the certificate. */
static bool gets_new_key(const struct renewal *renewal) {
        return renewal->conf.form == PKI_CREDENTIAL_ROTATED ||
               (renewal->conf.form == PKI_CREDENTIAL_EMBEDDED && renewal->conf.entry.key_pem);
}

static int renew_client(struct renewal *renewal, struct pki_error *e) {
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = NULL;
        CLEANUP(X509_freep) X509 *crt = NULL;
        int r;

        if (!renewal->ca.pair.key) {
                if (!renewal->pair.crt)
                        return pki_fail_external(e, PKI_KUBELET_CURRENT, &renewal->ca.pair);
                return renewal_request(renewal, e);
        }
        if (gets_new_key(renewal)) {
                if ((r = renewal_make_key(renewal, &key, e)) < 0)
                        return r;
        }
        r = renewal_sign(renewal, key ? key : renewal->pair.key, &crt, e);
        if (r != PKI_RENEW_DONE)
                return r;
        return renewal_put_conf(renewal, &key, &crt, e);
}

int renewal_renew_conf(struct renewal *renewal, struct pki_error *e) {
        int ca, client;

        if ((ca = update_ca(renewal, e)) < 0)
                return ca;
        client = renew_client(renewal, e);
        return client == PKI_RENEW_KEPT ? ca : client;
}
