/* A master in the middle of a rotation, and the verification of its certificates as a TLS peer does it. */
#ifndef TESTS_ROTATION_FIXTURE_H
#define TESTS_ROTATION_FIXTURE_H

#include "pki/authority.h"
#include "pki/install.h"
#include "pki/kubeconfig.h"
#include "tests/unit/pki_leaf.h"
#include "tests/unit/pki_misfit.h"

#define CA_CRT  CERT_DIR "/ca.crt"
#define API_CRT CERT_DIR "/apiserver.crt"
#define API_KEY CERT_DIR "/apiserver.key"
#define ADMIN   KUBE_DIR "/admin.conf"

struct versions {
        struct pki_authority old, new;
};

static inline void versions_done(struct versions *v) {
        pki_authority_done(&v->old);
        pki_authority_done(&v->new);
}

/* Puts the current version and a successor into the ring. */
static inline void versions_make(const struct pki_params *p, enum pki_kind kind, struct versions *ret) {
        struct pki_error e;

        assert_int_equal(pki_authority_current(p, kind, true, &ret->old, &e), 0);
        assert_int_equal(pki_authority_generate(p, kind, &ret->old, &ret->new, &e), 0);
        assert_int_equal(pki_authority_store(p, &ret->old, &e), 0);
        assert_int_equal(pki_authority_store(p, &ret->new, &e), 0);
}

#define VIEW_ACCEPT(v)   (&(struct pki_trust_set){ (v).old.id, (v).new.id, true })
#define VIEW_ISSUE(v)    (&(struct pki_trust_set){ (v).new.id, (v).old.id, true })
#define VIEW_FINISHED(v) (&(struct pki_trust_set){ (v).new.id, (v).old.id, false })
#define VIEW_CANCELED(v) (&(struct pki_trust_set){ (v).old.id, (v).new.id, false })

static inline int install(const struct pki_params *p, enum pki_kind kind, const struct pki_trust_set *view) {
        struct pki_error e;
        int r = pki_install(p, kind, view, &e);

        if (r < 0)
                fail_msg("%s: %s", e.file, e.reason);
        return r;
}

static inline void read_conf(void *state, const char *file, struct pki_kubeconfig *ret) {
        CLEANUP(freep) char *text = slurp(state, file);
        char why[200];

        assert_int_equal(pki_kubeconfig_parse(text, strlen(text), ret, why), 0);
}

/* Returns true if a peer that trusts only `ca_pem` accepts the chain in the text. */
static inline bool chain_verifies(const char *chain_pem, const char *ca_pem, time_t now) {
        CLEANUP(BIO_free_allp) BIO *in = BIO_new_mem_buf(chain_pem, -1), *roots = BIO_new_mem_buf(ca_pem, -1);
        STACK_OF(X509) *chain = sk_X509_new_null();
        X509_STORE_CTX *ctx = X509_STORE_CTX_new();
        X509_STORE *store = X509_STORE_new();
        bool ok;

        for (X509 *crt; (crt = PEM_read_bio_X509(in, NULL, NULL, NULL));)
                sk_X509_push(chain, crt);
        for (X509 *crt; (crt = PEM_read_bio_X509(roots, NULL, NULL, NULL)); X509_free(crt))
                X509_STORE_add_cert(store, crt);
        X509_STORE_CTX_init(ctx, store, sk_X509_value(chain, 0), chain);
        X509_STORE_CTX_set_time(ctx, 0, now);
        ok = X509_verify_cert(ctx) == 1;
        X509_STORE_CTX_free(ctx);
        X509_STORE_free(store);
        sk_X509_pop_free(chain, X509_free);
        ERR_clear_error();
        return ok;
}

static inline bool file_verifies(const struct pki_params *p, const char *file, const char *ca_pem) {
        CLEANUP(freep) char *chain = slurp((void *)p->root, file);

        return chain_verifies(chain, ca_pem, p->now);
}

/* Fails unless `init` would accept every file as it is: keys match, and the first CA has signed all leaves.
 */
static inline void assert_whole(const struct pki_params *p) {
        struct fixture_log log;
        struct pki_error e;

        if (fixture_all(p, &log, &e) < 0 || log.made > 0)
                fail_msg("%s: %s\n%s", e.file, e.reason, log.text);
}

#endif
