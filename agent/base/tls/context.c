#include "agent/base/tls/context.h"
#include "agent/base/util/file.h"
#include <errno.h>
#include <openssl/err.h>

enum { CA_FILE_MAX = 64 * 1024 };

const char *tls_take_error(void) {
        unsigned long code = ERR_get_error();
        const char *reason = code ? ERR_reason_error_string(code) : NULL;

        ERR_clear_error();
        return reason ? reason : "unknown error";
}

static int fail(struct error *e, int r, const char *file, const char *what) {
        return error_file(e, r, file, "%s: %s", what, tls_take_error());
}

SSL_CTX *tls_context_new(const SSL_METHOD *method) {
        SSL_CTX *ctx = SSL_CTX_new(method);

        if (ctx && SSL_CTX_set_min_proto_version(ctx, TLS1_3_VERSION) == 1) {
                SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
                SSL_CTX_set_num_tickets(ctx, 0);
                return ctx;
        }
        SSL_CTX_free(ctx);
        return NULL;
}

/* Replaces OpenSSL's own verification with verification against the pin. */
static int verify_cb(X509_STORE_CTX *store, void *userdata) {
        struct tls_trust *trust = userdata;
        X509 *leaf = X509_STORE_CTX_get0_cert(store);

        if (tls_pins_verify(leaf, X509_STORE_CTX_get0_untrusted(store), &trust->pins, trust->cluster_id,
                            &trust->refusal) == 0)
                return 1;
        X509_STORE_CTX_set_error(store, X509_V_ERR_APPLICATION_VERIFICATION);
        return 0;
}

int tls_context_client(struct tls_trust *trust, SSL_CTX **ret, struct error *e) {
        SSL_CTX *ctx = tls_context_new(TLS_client_method());

        if (!ctx)
                return fail(e, -ENOMEM, NULL, "failed to initialize TLS");
        SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER, NULL);
        SSL_CTX_set_cert_verify_callback(ctx, verify_cb, trust);
        *ret = ctx;
        return 0;
}

static int add_ca(SSL_CTX *ctx, const char *ca_file, struct error *e) {
        CLEANUP(freep) char *pem = NULL;
        size_t size;
        int r = file_read(ca_file, CA_FILE_MAX, &pem, &size);
        BIO *bio;
        X509 *ca;

        if (r < 0)
                return error_file(e, r, ca_file, "failed to read the cluster's CA certificate: %s",
                                  strerror(-r));
        bio = BIO_new_mem_buf(pem, (int)size);
        ca = bio ? PEM_read_bio_X509(bio, NULL, NULL, NULL) : NULL;
        BIO_free(bio);
        if (!ca || SSL_CTX_add0_chain_cert(ctx, ca) != 1) {
                X509_free(ca);
                return fail(e, -EBADMSG, ca_file, "not a valid CA certificate");
        }
        return 0;
}

int tls_context_server(const char *crt_file, const char *key_file, const char *ca_file, SSL_CTX **ret,
                       struct error *e) {
        CLEANUP(SSL_CTX_freep) SSL_CTX *ctx = tls_context_new(TLS_server_method());
        int r;

        if (!ctx)
                return fail(e, -ENOMEM, NULL, "failed to initialize TLS");
        if (SSL_CTX_use_certificate_file(ctx, crt_file, SSL_FILETYPE_PEM) != 1)
                return fail(e, -EBADMSG, crt_file, "failed to load the enrollment certificate");
        if (SSL_CTX_use_PrivateKey_file(ctx, key_file, SSL_FILETYPE_PEM) != 1)
                return fail(e, -EBADMSG, key_file, "failed to load the enrollment key");
        if ((r = add_ca(ctx, ca_file, e)) < 0)
                return r;
        *ret = TAKE_PTR(ctx);
        return 0;
}
