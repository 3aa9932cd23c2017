#include "pki/probe.h"
#include "agent/base/util/encoding.h"
#include "agent/base/util/file.h"
#include "pki/base64.h"
#include "pki/key.h"
#include "pki/pair.h"
#include <errno.h>
#include <openssl/pem.h>

enum { PROBE_S = 600, HEADER_MAX = 512 };

int pki_probe_client(const struct pki_authority *ca, bool bridged, time_t now, char **ret_crt,
                     char **ret_key) {
        const struct pki_spec spec = {
                .cn = "triarch-probe", .eku = PKI_EKU_CLIENT, .valid_s = PROBE_S, .as_old_as_ca = true
        };
        CLEANUP(pki_pair_done) struct pki_pair signer = { 0 }, client = { 0 };
        EVP_PKEY **keys[] = { &client.key };
        CLEANUP(freep) char *pem = NULL;

        if (!ca->key)
                return -ENOKEY;
        if (pki_cert_from_pem(ca->public, strlen(ca->public), &signer.crt) < 0 ||
            pki_key_from_pem(ca->key, strlen(ca->key), &signer.key) < 0 ||
            pki_keys_generate(PKI_ECDSA_P256, keys, 1) < 0 ||
            pki_cert_issue(&spec, client.key, signer.crt, signer.key, now, &client.crt) < 0 ||
            pki_cert_to_pem(client.crt, &pem) < 0 || pki_key_to_pem(client.key, ret_key) < 0)
                return -ENOMEM;
        if (asprintf(ret_crt, "%s%s", pem, bridged && ca->cross ? ca->cross : "") >= 0)
                return 0;
        *ret_crt = NULL;
        return -ENOMEM;
}

bool pki_probe_bundle_has(const char *base64, const struct pki_authority *ca) {
        CLEANUP(X509_freep) X509 *wanted = NULL;
        CLEANUP(BIO_free_allp) BIO *in = NULL;
        CLEANUP(freep) char *pem = NULL;
        bool found = false;

        if (pki_base64_decode(base64, &pem) < 0 || !(in = BIO_new_mem_buf(pem, -1)) ||
            pki_cert_from_pem(ca->public, strlen(ca->public), &wanted) < 0)
                return false;
        for (X509 *crt; !found && (crt = PEM_read_bio_X509(in, NULL, NULL, NULL)); X509_free(crt))
                found = X509_get0_pubkey(crt) &&
                        EVP_PKEY_eq(X509_get0_pubkey(crt), X509_get0_pubkey(wanted)) == 1;
        ERR_clear_error();
        return found;
}

size_t pki_probe_decode_url(const char *text, unsigned char *out, size_t size) {
        static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
        unsigned bits = 0, have = 0;
        size_t n = 0;

        for (const char *at; n < size && *text && (at = strchr(letters, *text)); text++) {
                bits = (bits << 6 | (unsigned)(at - letters)) & 0xffff;
                if ((have += 6) >= 8)
                        out[n++] = (unsigned char)(bits >> (have -= 8));
        }
        return n;
}

/* Kubernetes derives a "kid" from the same hash as the ID. */
bool pki_probe_key_id(const char *kid, struct pki_id *ret) {
        unsigned char hash[PKI_ID_DIGITS / 2];

        if (pki_probe_decode_url(kid, hash, sizeof hash) != sizeof hash)
                return false;
        hex_encode(hash, sizeof hash, ret->v);
        return true;
}

bool pki_probe_token_signer(const char *base64, struct pki_id *ret) {
        static const char field[] = "\"kid\":\"";
        CLEANUP(secret_freep) char *token = NULL;
        char header[HEADER_MAX + 1];
        const char *kid;

        if (pki_base64_decode(base64, &token) < 0)
                return false;
        header[pki_probe_decode_url(token, (unsigned char *)header, HEADER_MAX)] = '\0';
        return (kid = strstr(header, field)) && pki_probe_key_id(kid + strlen(field), ret);
}

time_t pki_probe_end(const char *pem) {
        CLEANUP(X509_freep) X509 *crt = NULL;
        struct tm tm;

        if (!pem || pki_cert_from_pem(pem, strlen(pem), &crt) < 0 ||
            ASN1_TIME_to_tm(X509_get0_notAfter(crt), &tm) != 1)
                return 0;
        return timegm(&tm);
}
