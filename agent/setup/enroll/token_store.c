#include "agent/setup/enroll/token_store.h"
#include "agent/setup/enroll/token_etcd.h"
#include "agent/setup/enroll/token_file.h"
#include <errno.h>
#include <openssl/crypto.h>
#include <time.h>

static int token_fill(struct token *t, const char *ca_key_path, const char *token, struct error *e) {
        uint8_t kp[PKI_KP_SIZE];
        int r;

        memcpy(t->id, token, PKI_TOKEN_ID);
        r = pki_token_kp(token, kp);
        if (r == 0)
                r = pki_kp_wrap(ca_key_path, t->id, kp, t->wrapped);
        OPENSSL_cleanse(kp, sizeof kp);
        return r < 0 ? error_errno(e, r, ca_key_path, "failed to wrap the token with the CA key") : 0;
}

/* Checks that the CA key exists. A joining master receives the key, and a worker receives a certificate
 * signed with it. */
static int check_ca_key(const char *path, struct error *e) {
        if (access(path, F_OK) == 0 || errno != ENOENT)
                return 0;
        error_at(e, path, 0, 0,
                 "the CA key is missing (external CA), so `triarch join` is not possible: a master needs the "
                 "key, and a worker needs a certificate signed with it. Put the key here, or have the CA "
                 "sign the certificates for each new machine and set the machine up with kubeadm");
        return -ENOENT;
}

/* Stores the token under a new ID and secret: in etcd or, if `etcd` is NULL, in a file. */
static int add(const char *root, const struct etcd_client *etcd, const char *ca_key_path, struct token *t,
               char out[PKI_TOKEN_SIZE], struct error *e) {
        int r;

        do { /* -EEXIST: the ID is in use; with 36^6 IDs, one retry is enough */
                if ((r = pki_token_generate(out)) < 0)
                        return error_errno(e, r, "", "failed to generate a random token");
                if ((r = token_fill(t, ca_key_path, out, e)) < 0)
                        break;
                if (etcd)
                        r = token_etcd_add(etcd, t, e);
                else
                        r = token_file_add(root, t, e);
        } while (r == -EEXIST);
        if (r < 0)
                OPENSSL_cleanse(out, PKI_TOKEN_SIZE);
        return r;
}

int token_create(const struct token_store *s, const char *ca_key_path, const struct token_terms *terms,
                 char out[PKI_TOKEN_SIZE], struct error *e) {
        struct token t = { .role = terms->role,
                           .uses_left = terms->uses,
                           .created_s = time(NULL),
                           .replaces = terms->replaces };
        struct error why;
        int r;

        if (terms->uses < 1 || terms->uses > TOKEN_MAX_USES)
                return error_set(e, EXIT_INPUT, "invalid number of uses %u: expected 1 to %d", terms->uses,
                                 TOKEN_MAX_USES);
        if ((r = check_ca_key(ca_key_path, e)) < 0)
                return r;
        t.expires_s = t.created_s + terms->ttl_s;
        snprintf(t.node, sizeof t.node, "%s", terms->node ? terms->node : "");
        snprintf(t.address, sizeof t.address, "%s", terms->address ? terms->address : "");
        if ((r = token_file_purge(s->root, t.created_s, e)) < 0)
                return r;
        if (!s->etcd)
                return add(s->root, NULL, ca_key_path, &t, out, e);
        if (add(s->root, s->etcd, ca_key_path, &t, out, &why) == 0)
                return 0;
        /* Generate a different token, because etcd may have stored the first one despite the error. The
         * secret of the first one is never shown. */
        if ((r = add(s->root, NULL, ca_key_path, &t, out, e)) < 0)
                return r;
        error_set(e, EXIT_FAILED,
                  "warning: the token is stored only on this master, so join through this master's node IP. "
                  "Failed to store it in etcd: %.800s",
                  why.message);
        return TOKEN_HERE_ONLY;
}

int token_list(const struct token_store *s, token_fn fn, void *userdata, struct error *e) {
        struct error why = { 0 };
        int r = token_file_list(s->root, fn, userdata, e);

        if (r < 0 || !s->etcd)
                return r;
        if (token_etcd_list(s->etcd, fn, userdata, &why) == 0)
                return 0;
        error_set(e, EXIT_FAILED, "warning: this list does not include the tokens in etcd: %.800s",
                  why.message);
        return TOKEN_HERE_ONLY;
}

bool token_any(const struct token_store *s) {
        return token_file_any(s->root) || (s->etcd && token_etcd_any(s->etcd));
}

/* etcd is queried first, so that all IDs get the same response while it is unavailable. */
int token_get(const struct token_store *s, const char *id, struct token *ret, struct error *e) {
        if (s->etcd) {
                int r = token_etcd_get(s->etcd, id, ret, e);

                if (r != -ENOENT)
                        return r;
        }
        return token_file_get(s->root, id, ret, e);
}

int token_delete(const struct token_store *s, const char *id, struct error *e) {
        int r = token_file_delete(s->root, id, e);

        if (r == -ENOENT && s->etcd)
                return token_etcd_delete(s->etcd, id, e);
        return r;
}

int token_consume(const struct token_store *s, int64_t now_s, const struct enroll_request *q,
                  struct error *e) {
        if (s->etcd) {
                int r = token_etcd_consume(s->etcd, now_s, q, e);

                if (r != -ENOENT)
                        return r;
        }
        return token_file_consume(s->root, now_s, q, e);
}
