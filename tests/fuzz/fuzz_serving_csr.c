/* Reads any input as a kubelet's request for a serving certificate, and as a CertificateSigningRequest. An
 * input that begins like DER is encoded as PEM first, so that mutations reach the ASN.1 parser. With the one
 * recorded address, nothing but that address and the node's name may be approved. */
#include "agent/base/common/jread.h"
#include "agent/setup/approver/review.h"
#include "pki/base64.h"
#include "pki/key.h"
#include "tests/fuzz/exact.h"
#include <openssl/pem.h>

/* Signs the request again, because a mutation cannot keep its signature valid. */
static char *signed_pem(const uint8_t *data, size_t size) {
        static EVP_PKEY *key;
        CLEANUP(X509_REQ_freep) X509_REQ *request = d2i_X509_REQ(NULL, &data, (long)size);
        CLEANUP(BIO_free_allp) BIO *bio = BIO_new(BIO_s_mem());
        char *pem = NULL;

        key = key ? key : EVP_EC_gen("P-256");
        if (request && bio && X509_REQ_set_pubkey(request, key) == 1 &&
            X509_REQ_sign(request, key, EVP_sha256()) > 0 && PEM_write_bio_X509_REQ(bio, request) == 1)
                (void)pki_bio_text(bio, &pem);
        ERR_clear_error();
        return pem;
}

static void check(const json_t *csr) {
        static const struct config config = { .node_name = (char *)"m1",
                                              .dns_domain = (char *)"cluster.local" };
        CLEANUP(jread_decref) json_t *record = json_pack("{s:{s:s}}", "data", "192.0.2.21", "w1");
        CLEANUP(freep) char *pem = NULL;
        struct pki_serving_request q;
        struct review review;

        review_request(&config, record, csr, &review);
        if (review.verdict != REVIEW_APPROVED || !strcmp(review.node, config.node_name))
                return;
        if (pki_base64_decode(json_text(json_object_get(csr, "spec"), "request"), &pem) < 0 ||
            pki_serving_parse(pem, &q, NULL) < 0 || strcmp(q.node, "w1") != 0)
                abort();
        for (size_t i = 0; i < q.n; i++)
                if (strcmp(q.names[i], "w1") != 0 && strcmp(q.names[i], "192.0.2.21") != 0)
                        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(freep)
        char *pem = size && *data == 0x30 ? signed_pem(data, size) : strndup((const char *)data, size);
        CLEANUP(freep) char *encoded = pem ? pki_base64_encode(pem) : NULL;
        CLEANUP(jread_decref) json_t *csr = jread_parse(data, size);

        if (!csr)
                csr = json_pack("{s:{s:s, s:s, s:[s], s:[s], s:s}}", "spec", "signerName",
                                "kubernetes.io/kubelet-serving", "username", "system:node:w1", "groups",
                                "system:nodes", "usages", "server auth", "request", encoded ? encoded : "");
        check(csr);
        return 0;
}
