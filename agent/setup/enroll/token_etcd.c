#include "agent/setup/enroll/token_etcd.h"
#include "agent/base/clients/etcd_kv.h"
#include <errno.h>

enum { KEPT_S = 60 }; /* after expiry, so that a late joiner is told that it expired */

struct key {
        char v[sizeof TOKEN_ETCD_PREFIX + PKI_TOKEN_ID];
};

static struct key key_of(const char *id) {
        struct key k;

        snprintf(k.v, sizeof k.v, TOKEN_ETCD_PREFIX "%.*s", PKI_TOKEN_ID, id);
        return k;
}

/* Returns 1 if the token was written, or 0 if the key was changed concurrently. */
static int put(const struct etcd_client *c, const struct token *t, const struct etcd_value *before,
               struct error *e) {
        CLEANUP(freep) char *text = token_render(t);

        if (!text)
                return error_memory(e);
        return etcd_put_over(c, key_of(t->id).v, before, text, strlen(text), e);
}

static int fetch(const struct etcd_client *c, const char *id, struct etcd_value *v, struct token *ret,
                 struct error *e) {
        int r;

        if (!token_id_ok(id))
                return token_unknown(id, e);
        if ((r = etcd_get(c, key_of(id).v, v, e)) < 0)
                return r;
        if (!v->data)
                return token_unknown(id, e);
        if (token_parse(v->data, v->size, ret) == 0 && !strcmp(ret->id, id))
                return 0;
        return error_file(e, -EBADMSG, NULL,
                          "the etcd key %s is not a valid token for this version of triarch. Run `triarch "
                          "token delete %s` to remove it",
                          key_of(id).v, id);
}

int token_etcd_add(const struct etcd_client *c, const struct token *t, struct error *e) {
        struct etcd_value none = { 0 };
        int r = etcd_lease_grant(c, (unsigned)(t->expires_s - t->created_s) + KEPT_S, &none.lease, e);

        if (r < 0)
                return r;
        if ((r = put(c, t, &none, e)) < 0)
                return r;
        return r ? 0 : -EEXIST;
}

struct listing {
        token_fn fn;
        void *userdata;
};

static int list_one(void *userdata, const struct etcd_value *v) {
        const struct listing *l = userdata;
        struct token t;

        if (token_parse(v->data, v->size, &t) < 0)
                return 0;
        return l->fn(l->userdata, &t);
}

int token_etcd_list(const struct etcd_client *c, token_fn fn, void *userdata, struct error *e) {
        return etcd_each(c, TOKEN_ETCD_PREFIX, list_one, &(struct listing){ fn, userdata }, e);
}

bool token_etcd_any(const struct etcd_client *c) {
        struct error unused;

        return etcd_any(c, TOKEN_ETCD_PREFIX, &unused) != 0;
}

int token_etcd_get(const struct etcd_client *c, const char *id, struct token *ret, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };

        return fetch(c, id, &v, ret, e);
}

int token_etcd_delete(const struct etcd_client *c, const char *id, struct error *e) {
        struct token t;
        int r = token_etcd_get(c, id, &t, e);

        if (r < 0 && r != -EBADMSG)
                return r;
        return etcd_delete(c, key_of(id).v, e);
}

/* The loop terminates, because each concurrent writer that wins consumes one of a few uses. */
int token_etcd_consume(const struct etcd_client *c, int64_t now_s, const struct enroll_request *q,
                       struct error *e) {
        for (;;) {
                CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
                struct token t;
                int r;

                if ((r = fetch(c, q->token_id, &v, &t, e)) < 0)
                        return r;
                if ((r = token_use(&t, now_s, q, e)) <= 0) /* a joiner that returns uses nothing up */
                        return r;
                if ((r = put(c, &t, &v, e)) != 0)
                        return r < 0 ? r : 0;
        }
}
