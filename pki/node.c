#include "pki/node.h"
#include "agent/base/util/file.h"
#include "pki/check.h"
#include "pki/conf.h"
#include "pki/csr.h"
#include "pki/fail.h"
#include "pki/key.h"
#include "pki/kubelet.h"
#include "pki/trust.h"
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>

int pki_node_key(char **ret_key_pem) {
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = NULL;
        EVP_PKEY **keys[] = { &key };
        int r = pki_keys_generate(PKI_ECDSA_P256, keys, 1);

        if (r < 0)
                return r;
        return pki_key_to_pem(key, ret_key_pem);
}

static int request_to_pem(X509_REQ *request, char **ret) {
        CLEANUP(BIO_free_allp) BIO *bio = BIO_new(BIO_s_mem());

        if (!bio || PEM_write_bio_X509_REQ(bio, request) != 1) {
                ERR_clear_error();
                return -ENOMEM;
        }
        return pki_bio_text(bio, ret);
}

int pki_node_request(const char *key_pem, char **ret_csr_pem) {
        CLEANUP(X509_REQ_freep) X509_REQ *request = X509_REQ_new();
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = NULL;
        int r = pki_key_from_pem(key_pem, strlen(key_pem), &key);

        if (r < 0)
                return r;
        if (!request || X509_REQ_set_version(request, X509_REQ_VERSION_1) != 1 ||
            X509_REQ_set_pubkey(request, key) != 1 || X509_REQ_sign(request, key, EVP_sha256()) == 0) {
                ERR_clear_error();
                return -ENOMEM;
        }
        return request_to_pem(request, ret_csr_pem);
}

int pki_node_issue(const struct pki_params *p, const char *csr_pem, const char *node_name, char **ret_crt_pem,
                   struct pki_error *e) {
        struct pki_params of_node = *p;
        const struct pki_run run = { .p = &of_node };
        CLEANUP(pki_item_done) struct pki_item item = { 0 };
        CLEANUP(pki_item_done) struct pki_item ca = { 0 };
        CLEANUP(X509_REQ_freep) X509_REQ *request = NULL;
        CLEANUP(X509_freep) X509 *crt = NULL;
        int r;

        of_node.node_name = node_name;
        of_node.leaf_s = 0;
        if ((r = pki_item_init(&run, pki_row_find("kubelet"), &item, e)) < 0 ||
            (r = pki_csr_parse(csr_pem, &request, e)) < 0 ||
            (r = pki_ca_load(&run, PKI_CLUSTER_CA, &ca, e)) < 0)
                return r;
        if (!ca.pair.key)
                return pki_fail_external(e, "the kubelet's client certificate", &ca.pair);
        item.spec.as_old_as_ca = false;
        if (pki_cert_issue(&item.spec, X509_REQ_get0_pubkey(request), ca.pair.crt, ca.pair.key, p->now,
                           &crt) < 0 ||
            pki_cert_to_pem(crt, ret_crt_pem) < 0)
                return pki_fail_crypto(e, NULL, "issue a certificate");
        return 0;
}

static int load_ca(const struct pki_params *p, struct pki_pair *ca, struct pki_error *e) {
        int r = pki_row_path(pki_row_find(PKI_CLUSTER_CA), p, "crt", ca->crt_path);

        if (r < 0)
                return pki_fail(e, r, p->cert_dir, NULL, "the path is too long");
        r = pki_load_cert(ca->crt_path, &ca->crt, e);
        return r == -ENOENT ? pki_fail(e, -EINVAL, ca->crt_path, NULL, "the CA certificate is missing") : r;
}

/* Parses the key and the certificate from the master into item->pair, and validates them. */
static int load_received(const struct pki_run *run, struct pki_item *item, const char *key_pem,
                         const char *crt_pem, struct pki_error *e) {
        struct pki_pair *pair = &item->pair;
        int r;

        snprintf(pair->crt_path, sizeof pair->crt_path, "the certificate from the master");
        if (pki_key_from_pem(key_pem, strlen(key_pem), &pair->key) < 0 ||
            pki_cert_from_pem(crt_pem, strlen(crt_pem), &pair->crt) < 0)
                return pki_fail(e, -EINVAL, pair->crt_path, NULL,
                                "failed to parse the certificate or its key");
        r = pki_item_check(run, item, pair, e);
        if (r < 0)
                return r;
        return pki_check_key_fits(pair->crt, pair->key, pair->crt_path, "this node's key", e);
}

/* Keeps an existing pair, or else writes the one from the master. */
static int put_pair(const struct pki_run *run, struct pki_item *item, struct pki_error *e) {
        CLEANUP(pki_pair_done) struct pki_pair own = { 0 };
        int r = pki_kubelet_load(run->p, &own, e);

        if (r < 0)
                return r;
        if (own.crt) {
                if ((r = pki_item_check(run, item, &own, e)) < 0)
                        return r;
        } else
                pki_kubelet_take(&own, &item->pair);
        return pki_kubelet_write(run, &own, e);
}

/* Writes kubelet.conf. This is the last step, so that the pair exists when kubelet.conf refers to it. */
static int put_conf(const struct pki_run *run, struct pki_item *item, struct pki_error *e) {
        CLEANUP(freep) char *text = NULL, *old = NULL, *accepted = NULL;
        int r;

        /* During a rotation, either CA may issue next. */
        if (pki_trust_read(item->ca->crt_path, &accepted) == 0)
                item->ca_pem = accepted;
        item->by_file = true;
        if ((r = pki_conf_server(run, item, e)) < 0 || (r = pki_conf_render(run, item, &text, e)) < 0)
                return r;
        r = file_read(item->path, PKI_MAX_FILE, &old, NULL);
        if (r < 0 && r != -ENOENT)
                return pki_fail_errno(e, r, item->path, "read");
        if (r == 0 && strcmp(old, text) != 0)
                return pki_fail(e, -EINVAL, item->path, "remove the file so that triarch can recreate it",
                                "the file already exists and differs from the kubeconfig for this node in "
                                "this cluster");
        if (r == -ENOENT) {
                if ((r = pki_put(item->path, 0600, (gid_t)-1, text, false, e)) < 0)
                        return r;
        }
        pki_report(run, !old, item->path);
        return 0;
}

int pki_node_install(const struct pki_params *p, const char *key_pem, const char *crt_pem,
                     pki_report_fn report, void *userdata, struct pki_error *e) {
        struct pki_params to_endpoint = *p;
        const struct pki_run run = { &to_endpoint, report, userdata, (gid_t)-1 };
        CLEANUP(pki_item_done) struct pki_item item = { 0 };
        CLEANUP(pki_pair_done) struct pki_pair ca = { 0 };
        int r;

        to_endpoint.kubelet_to_endpoint = true;
        if ((r = pki_item_init(&run, pki_row_find("kubelet"), &item, e)) < 0 || (r = load_ca(p, &ca, e)) < 0)
                return r;
        item.ca = &ca;
        if ((r = load_received(&run, &item, key_pem, crt_pem, e)) < 0 || (r = put_pair(&run, &item, e)) < 0)
                return r;
        return put_conf(&run, &item, e);
}
