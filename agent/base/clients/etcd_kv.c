#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_call.h"
#include "agent/base/clients/etcd_reply.h"
#include "agent/base/clients/etcd_tenant.h"
#include "agent/base/common/jread.h"
#include <errno.h>
#include <inttypes.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>

static const char range_call[] = "kv/range", txn_call[] = "kv/txn", delete_call[] = "kv/deleterange";

void etcd_value_done(struct etcd_value *v) {
        if (v->data)
                OPENSSL_cleanse(v->data, v->size);
        free(v->data);
        *v = (struct etcd_value){ 0 };
}

/* Encodes bytes as base64, as etcd_pb.h requires. Returns NULL if out of memory. */
static char *base64(const void *data, size_t size) {
        char *text = malloc(4 * ((size + 2) / 3) + 1);

        if (text)
                EVP_EncodeBlock((unsigned char *)text, data, (int)size);
        return text;
}

static int from_base64(const char *text, struct etcd_value *ret) {
        size_t n = strlen(text), padding = 0;
        unsigned char *data;

        if (n % 4 || n > 4 * (size_t)ETCD_VALUE_MAX / 3)
                return -EBADMSG;
        while (padding < n && padding < 2 && text[n - 1 - padding] == '=')
                padding++;
        if (!(data = malloc(n / 4 * 3 + 1)))
                return -ENOMEM;
        if (EVP_DecodeBlock(data, (const unsigned char *)text, (int)n) != (int)(n / 4 * 3)) { /* whitespace */
                free(data);
                return -EBADMSG;
        }
        ret->size = n / 4 * 3 - padding;
        data[ret->size] = '\0';
        ret->data = (char *)data;
        return 0;
}

static int malformed(const char *call, struct error *e) {
        error_set(e, EXIT_FAILED, "etcd %s: malformed response", call);
        return -EBADMSG;
}

static int read_value(const json_t *kv, struct etcd_value *v, struct error *e) {
        const json_t *value = json_object_get(kv, "value"); /* omitted if the value is empty */
        int r;

        if (etcd_reply_u64(json_object_get(kv, "mod_revision"), &v->revision) < 0 || v->revision == 0 ||
            etcd_reply_u64(json_object_get(kv, "lease"), &v->lease) < 0 || (value && !json_is_string(value)))
                return malformed(range_call, e);
        r = from_base64(json_text(kv, "value"), v);
        return r == -EBADMSG ? malformed(range_call, e) : r;
}

int etcd_kv_parse_range(const char *body, size_t size, struct etcd_value *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        struct etcd_value v = { 0 };
        const json_t *kvs;
        int r;

        if ((r = etcd_reply_open(range_call, body, size, &o, e)) < 0)
                return r;
        if (etcd_reply_u64(json_at(o, "header", "revision"), &v.at) < 0 ||
            etcd_reply_u64(json_at(o, "header", "member_id"), &v.from) < 0)
                return malformed(range_call, e);
        kvs = json_object_get(o, "kvs");
        if (!kvs || (json_is_array(kvs) && json_array_size(kvs) == 0)) {
                *ret = v;
                return 0;
        }
        if ((r = read_value(json_array_get(kvs, 0), &v, e)) < 0)
                return r;
        *ret = v;
        return 0;
}

int etcd_kv_parse_txn(const char *body, size_t size, bool *ret_done, struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        const json_t *succeeded;
        int r;

        if ((r = etcd_reply_open(txn_call, body, size, &o, e)) < 0)
                return r;
        succeeded = json_object_get(o, "succeeded"); /* omitted if false */
        if (!json_is_object(json_object_get(o, "header")) || (succeeded && !json_is_boolean(succeeded)))
                return malformed(txn_call, e);
        *ret_done = json_is_true(succeeded);
        return 0;
}

/* A key or prefix, translated to the cluster's prefix and encoded for etcd_pb.h. */
struct range {
        char *key64, *end64; /* end of a prefix range: the key with its last byte incremented */
};

static void range_done(struct range *x) {
        free(x->key64);
        free(x->end64);
}

static int range_of(const struct etcd_client *c, const char *key, struct range *ret, struct error *e) {
        CLEANUP(freep) char *real = NULL;
        int r = etcd_tenant_key(c, key, &real, e);
        size_t n;

        if (r < 0)
                return r;
        n = strlen(real);
        ret->key64 = base64(real, n);
        if (n)
                real[n - 1]++;
        ret->end64 = base64(real, n);
        return ret->key64 && ret->end64 ? 0 : error_memory(e);
}

int etcd_get(const struct etcd_client *c, const char *key, struct etcd_value *ret, struct error *e) {
        CLEANUP(range_done) struct range x = { 0 };
        CLEANUP(jread_decref) json_t *request = NULL;
        CLEANUP(freep) char *reply = NULL;
        size_t size;
        int r = range_of(c, key, &x, e);

        if (r < 0)
                return r;
        request = json_pack("{s:s}", "key", x.key64);
        if ((r = etcd_call(c, range_call, request, &reply, &size, e)) < 0)
                return r;
        r = etcd_kv_parse_range(reply, size, ret, e);
        OPENSSL_cleanse(reply, size);
        return r;
}

int etcd_put_if(const struct etcd_client *c, const char *key, uint64_t revision, const void *data,
                size_t size, struct error *e) {
        return etcd_put_over(c, key, &(struct etcd_value){ .revision = revision }, data, size, e);
}

static json_t *has_revision(const struct range *x, uint64_t revision) {
        char text[24];

        snprintf(text, sizeof text, "%" PRIu64, revision);
        return json_pack("{s:s, s:s, s:s, s:s}", "target", "MOD", "result", "EQUAL", "key", x->key64,
                         "mod_revision", text);
}

/* Takes `condition`, which may be NULL. */
static int put(const struct etcd_client *c, const char *key, const struct etcd_value *before,
               json_t *condition, const void *data, size_t size, struct error *e) {
        CLEANUP(freep) char *data64 = NULL, *reply = NULL;
        CLEANUP(range_done) struct range x = { 0 };
        CLEANUP(jread_decref) json_t *request = NULL, *also = condition;
        char lease[24];
        size_t reply_size;
        bool done;
        int r = range_of(c, key, &x, e);

        if (r < 0)
                return r;
        data64 = base64(data, size);
        snprintf(lease, sizeof lease, "%" PRIu64, before->lease);
        request = json_pack("{s:[o, O*], s:[{s:{s:s, s:s, s:s*}}]}", "compare",
                            has_revision(&x, before->revision), also, "success", "request_put", "key",
                            x.key64, "value", data64, "lease", before->lease ? lease : NULL);
        r = etcd_call(c, txn_call, request, &reply, &reply_size, e);
        if (data64)
                OPENSSL_cleanse(data64, strlen(data64));
        if (r < 0 || (r = etcd_kv_parse_txn(reply, reply_size, &done, e)) < 0)
                return r;
        return done;
}

int etcd_put_over(const struct etcd_client *c, const char *key, const struct etcd_value *before,
                  const void *data, size_t size, struct error *e) {
        return put(c, key, before, NULL, data, size, e);
}

int etcd_put_reply(const struct etcd_client *c, const char *key, const char *request_key,
                   const struct etcd_value *request, const char *text, struct error *e) {
        CLEANUP(range_done) struct range x = { 0 };
        json_t *unchanged;
        int r = range_of(c, request_key, &x, e);

        if (r < 0)
                return r;
        if (!(unchanged = has_revision(&x, request->revision)))
                return error_memory(e);
        return put(c, key, &(struct etcd_value){ .lease = request->lease }, unchanged, text, strlen(text), e);
}

static int call_json(const struct etcd_client *c, const char *call, const json_t *request, json_t **ret,
                     struct error *e) {
        CLEANUP(freep) char *reply = NULL;
        size_t size;
        int r = etcd_call(c, call, request, &reply, &size, e);

        return r < 0 ? r : etcd_reply_open(call, reply, size, ret, e);
}

int etcd_lease_grant(const struct etcd_client *c, unsigned ttl_s, uint64_t *ret, struct error *e) {
        CLEANUP(jread_decref)
        json_t *request = json_pack("{s:o}", "TTL", json_sprintf("%u", ttl_s)), *o = NULL;
        int r = call_json(c, "lease/grant", request, &o, e);

        if (r < 0)
                return r;
        return etcd_reply_u64(json_object_get(o, "ID"), ret) < 0 || !*ret ? malformed("lease/grant", e) : 0;
}

/* Reads at most `limit` keys with the prefix that follow the key `after`, or from the first key if
 * after->data is NULL. */
static int read_page(const struct etcd_client *c, const char *prefix, const struct etcd_value *after,
                     unsigned limit, json_t **ret, struct error *e) {
        CLEANUP(freep) char *after64 = after->data ? base64(after->data, after->size + 1) : NULL;
        CLEANUP(range_done) struct range x = { 0 };
        CLEANUP(jread_decref) json_t *request = NULL;
        int r = range_of(c, prefix, &x, e);

        if (r < 0)
                return r;
        request = json_pack("{s:s, s:s, s:o}", "key", after->data ? after64 : x.key64, "range_end", x.end64,
                            "limit", json_sprintf("%u", limit));
        return call_json(c, range_call, request, ret, e);
}

int etcd_any(const struct etcd_client *c, const char *prefix, struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        int r = read_page(c, prefix, &(struct etcd_value){ 0 }, 1, &o, e);

        return r < 0 ? r : json_array_size(json_object_get(o, "kvs")) > 0;
}

int etcd_each(const struct etcd_client *c, const char *prefix, etcd_value_fn fn, void *userdata,
              struct error *e) {
        enum { PAGE = 128 };
        CLEANUP(etcd_value_done) struct etcd_value last = { 0 };

        for (;;) {
                CLEANUP(jread_decref) json_t *o = NULL;
                int r = read_page(c, prefix, &last, PAGE, &o, e);
                const json_t *kvs = json_object_get(o, "kvs");

                for (size_t i = 0; i < json_array_size(kvs) && r == 0; i++) {
                        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };

                        if ((r = read_value(json_array_get(kvs, i), &v, e)) == 0)
                                r = fn(userdata, &v);
                }
                if (r != 0 || json_array_size(kvs) != PAGE)
                        return r;
                etcd_value_done(&last);
                if (from_base64(json_text(json_array_get(kvs, PAGE - 1), "key"), &last) < 0)
                        return malformed(range_call, e);
        }
}

int etcd_watch_idle(const struct etcd_client *c, const char *prefix, uint64_t after, unsigned timeout_ms,
                    const struct etcd_idle *idle, struct error *e) {
        CLEANUP(range_done) struct range x = { 0 };
        CLEANUP(jread_decref) json_t *request = NULL;
        char start[24];
        int r = range_of(c, prefix, &x, e);

        if (r < 0)
                return r;
        snprintf(start, sizeof start, "%" PRIu64, after + 1);
        request = json_pack("{s:{s:s, s:s, s:s}}", "create_request", "key", x.key64, "range_end", x.end64,
                            "start_revision", start);
        return etcd_call_events(c, "watch", request, timeout_ms, idle, e);
}

int etcd_watch(const struct etcd_client *c, const char *prefix, uint64_t after, unsigned timeout_ms,
               struct error *e) {
        return etcd_watch_idle(c, prefix, after, timeout_ms, NULL, e);
}

int etcd_put_own(const struct etcd_client *c, const char *key, const char *text, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        int r = etcd_get(c, key, &v, e);

        if (r == 0 && (!v.data || strcmp(v.data, text) != 0))
                r = etcd_put_if(c, key, v.revision, text, strlen(text), e);
        return r < 0 ? r : 0;
}

static int delete_range(const struct etcd_client *c, const char *key, bool is_prefix, struct error *e) {
        CLEANUP(jread_decref) json_t *request = NULL, *o = NULL;
        CLEANUP(range_done) struct range x = { 0 };
        int r = range_of(c, key, &x, e);

        if (r < 0)
                return r;
        request = json_pack("{s:s, s:s*}", "key", x.key64, "range_end", is_prefix ? x.end64 : NULL);
        return call_json(c, delete_call, request, &o, e);
}

int etcd_delete(const struct etcd_client *c, const char *key, struct error *e) {
        return delete_range(c, key, false, e);
}

int etcd_delete_prefix(const struct etcd_client *c, const char *prefix, struct error *e) {
        return delete_range(c, prefix, true, e);
}
