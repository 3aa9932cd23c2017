#include "pki/fits.h"
#include "pki/cert.h"
#include "pki/key.h"
#include <errno.h>
#include <openssl/pem.h>

int pki_fits(struct pki_bytes public, struct pki_bytes private) {
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *own = NULL, *other = NULL;
        CLEANUP(X509_freep) X509 *crt = NULL;
        int r = pki_key_from_pem(private.data, private.size, &own);

        if (r < 0)
                return r == -ENOMEM ? r : -EINVAL;
        if (pki_cert_from_pem(public.data, public.size, &crt) == 0)
                other = X509_get_pubkey(crt);
        else
                pki_key_public_from_pem(public.data, public.size, &other);
        return pki_result(other && EVP_PKEY_eq(other, own) == 1, -EINVAL);
}

typedef STACK_OF(X509) x509_list;
DEFINE_CLEANUP(X509_STORE_CTX *, X509_STORE_CTX_free)

static void x509_list_freep(x509_list **list) {
        sk_X509_pop_free(*list, X509_free);
}

/* Returns NULL if out of memory. */
static x509_list *read_all(struct pki_bytes pem) {
        CLEANUP(BIO_free_allp) BIO *in = BIO_new_mem_buf(pem.data, (int)pem.size);
        x509_list *list = sk_X509_new_null();

        for (X509 *crt; in && list && (crt = PEM_read_bio_X509(in, NULL, NULL, (void *)""));)
                if (!sk_X509_push(list, crt))
                        X509_free(crt);
        ERR_clear_error();
        return list;
}

bool pki_is_trusted(struct pki_bytes chain, struct pki_bytes cas) {
        CLEANUP(x509_list_freep) x509_list *sent = read_all(chain), *trusted = read_all(cas);
        CLEANUP(X509_STORE_CTX_freep) X509_STORE_CTX *ctx = X509_STORE_CTX_new();

        if (!ctx || sk_X509_num(sent) < 1 ||
            X509_STORE_CTX_init(ctx, NULL, sk_X509_value(sent, 0), sent) != 1)
                return false;
        X509_STORE_CTX_set0_trusted_stack(ctx, trusted);
        X509_STORE_CTX_set_flags(ctx, X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_NO_CHECK_TIME);
        return pki_result(X509_verify_cert(ctx) == 1, -EINVAL) == 0;
}

bool pki_has_expired(struct pki_bytes chain, time_t now) {
        CLEANUP(X509_freep) X509 *crt = NULL;

        return pki_cert_from_pem(chain.data, chain.size, &crt) < 0 || pki_cert_expired(crt, now);
}

bool pki_all_expired(struct pki_bytes cas, time_t now) {
        CLEANUP(x509_list_freep) x509_list *list = read_all(cas);

        for (int i = 0; i < sk_X509_num(list); i++)
                if (!pki_cert_expired(sk_X509_value(list, i), now))
                        return false;
        return true;
}
