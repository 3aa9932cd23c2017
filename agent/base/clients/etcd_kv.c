#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_call.h"
#include "agent/base/clients/etcd_reply.h"
#include "agent/base/clients/etcd_tenant.h"
#include "agent/base/util/file.h"
#include <errno.h>

static const char range_call[] = "kv/range", txn_call[] = "kv/txn", grant_call[] = "lease/grant";

/* Field numbers of RangeResponse, KeyValue, TxnResponse and LeaseGrantResponse. */
enum { KVS = 2, KEY = 1, MOD_REVISION = 3, VALUE = 5, LEASE = 6, SUCCEEDED = 2, LEASE_ID = 2 };

void etcd_value_done(struct etcd_value *v) {
        secret_free_bytes(v->data, v->size);
        *v = (struct etcd_value){ 0 };
}

/* Copies the KEY or the VALUE of a KeyValue. */
static int read_bytes(const struct pb_value *kv, unsigned field, struct etcd_value *v, struct error *e) {
        struct pb_value bytes = { 0 }; /* omitted if empty */
        const struct pb_field fields[] = { { MOD_REVISION, .number = &v->revision },
                                           { LEASE, .number = &v->lease },
                                           { field, .data = &bytes },
                                           { 0 } };

        if (pb_read(pb_within(kv), fields) < 0 || v->revision == 0 || bytes.size > ETCD_VALUE_MAX)
                return etcd_reply_malformed(range_call, e);
        if (!(v->data = calloc(1, bytes.size + 1)))
                return error_memory(e);
        if (bytes.size)
                memcpy(v->data, bytes.data, bytes.size);
        v->size = bytes.size;
        return 0;
}

int etcd_kv_parse_range(const void *body, size_t size, struct etcd_value *ret, struct error *e) {
        struct pb_value kv = { 0 };
        const struct pb_field fields[] = { { KVS, .data = &kv }, { 0 } };
        struct etcd_header header;
        struct etcd_value v;
        int r;

        if ((r = etcd_reply_read(range_call, body, size, fields, &header, e)) < 0)
                return r;
        v = (struct etcd_value){ .at = header.revision, .from = header.member };
        if (kv.is_data && (r = read_bytes(&kv, VALUE, &v, e)) < 0)
                return r;
        *ret = v;
        return 0;
}

int etcd_kv_parse_txn(const void *body, size_t size, bool *ret_done, struct error *e) {
        bool succeeded = false;
        const struct pb_field fields[] = { { SUCCEEDED, .flag = &succeeded }, { 0 } };
        struct etcd_header header;

        if (etcd_reply_read(txn_call, body, size, fields, &header, e) < 0 || !header.present)
                return etcd_reply_malformed(txn_call, e);
        *ret_done = succeeded;
        return 0;
}

int etcd_get(const struct etcd_client *c, const char *key, struct etcd_value *ret, struct error *e) {
        CLEANUP(etcd_response_done) struct etcd_response reply = { 0 };
        CLEANUP(freep) char *real = NULL;
        int r;

        if ((r = etcd_tenant_key(c, key, &real, e)) < 0 ||
            (r = etcd_call(c, etcd_pb_range((struct etcd_keys){ .key = real }, 0), &reply, e)) < 0)
                return r;
        return etcd_kv_parse_range(reply.data, reply.size, ret, e);
}

int etcd_put_if(const struct etcd_client *c, const char *key, uint64_t revision, const void *data,
                size_t size, struct error *e) {
        return etcd_put_over(c, key, &(struct etcd_value){ .revision = revision }, data, size, e);
}

/* The key of `other` is already translated, or NULL. */
static int put(const struct etcd_client *c, const char *key, const struct etcd_value *before,
               struct etcd_unchanged other, const void *data, size_t size, struct error *e) {
        CLEANUP(etcd_response_done) struct etcd_response reply = { 0 };
        CLEANUP(freep) char *real = NULL;
        bool done = false;
        int r = etcd_tenant_key(c, key, &real, e);
        const struct etcd_unchanged own = { real, before->revision };

        if (r < 0 || (r = etcd_call(c, etcd_pb_put(own, other, before->lease, data, size), &reply, e)) < 0 ||
            (r = etcd_kv_parse_txn(reply.data, reply.size, &done, e)) < 0)
                return r;
        return done;
}

int etcd_put_over(const struct etcd_client *c, const char *key, const struct etcd_value *before,
                  const void *data, size_t size, struct error *e) {
        return put(c, key, before, (struct etcd_unchanged){ 0 }, data, size, e);
}

int etcd_put_reply(const struct etcd_client *c, const char *key, const char *request_key,
                   const struct etcd_value *request, const char *text, struct error *e) {
        CLEANUP(freep) char *real = NULL;
        int r = etcd_tenant_key(c, request_key, &real, e);

        if (r < 0)
                return r;
        return put(c, key, &(struct etcd_value){ .lease = request->lease },
                   (struct etcd_unchanged){ real, request->revision }, text, strlen(text), e);
}

int etcd_lease_grant(const struct etcd_client *c, unsigned ttl_s, uint64_t *ret, struct error *e) {
        CLEANUP(etcd_response_done) struct etcd_response reply = { 0 };
        const struct pb_field fields[] = { { LEASE_ID, .number = ret }, { 0 } };
        int r = etcd_call(c, etcd_pb_lease_grant(ttl_s), &reply, e);

        if (r < 0)
                return r;
        *ret = 0;
        return pb_read(pb_in(reply.data, reply.size), fields) < 0 || !*ret
                       ? etcd_reply_malformed(grant_call, e)
                       : 0;
}

/* Reads at most `limit` keys with the prefix that follow the key `after`, or from the first key if
 * after->data is NULL. */
static int read_page(const struct etcd_client *c, const char *prefix, const struct etcd_value *after,
                     unsigned limit, struct etcd_response *ret, struct error *e) {
        CLEANUP(freep) char *real = NULL;
        int r = etcd_tenant_key(c, prefix, &real, e);
        const struct etcd_keys keys = { real, .is_prefix = true, .after = after->data,
                                        .after_size = after->size };

        return r < 0 ? r : etcd_call(c, etcd_pb_range(keys, limit), ret, e);
}

int etcd_any(const struct etcd_client *c, const char *prefix, struct error *e) {
        CLEANUP(etcd_response_done) struct etcd_response page = { 0 };
        struct pb_value kv = { 0 };
        const struct pb_field fields[] = { { KVS, .data = &kv }, { 0 } };
        int r = read_page(c, prefix, &(struct etcd_value){ 0 }, 1, &page, e);

        if (r < 0)
                return r;
        return pb_read(pb_in(page.data, page.size), fields) < 0 ? etcd_reply_malformed(range_call, e)
                                                                : kv.is_data;
}

enum { PAGE = 128 };

/* Calls fn for each value of a page. *ret_last receives the last key if the page is full. */
static int visit_page(struct pb_in page, etcd_value_fn fn, void *userdata, struct etcd_value *ret_last,
                      struct error *e) {
        struct pb_value kv;
        int r;

        for (unsigned n = 1; (r = pb_next_of(&page, KVS, &kv)) > 0; n++) {
                CLEANUP(etcd_value_done) struct etcd_value v = { 0 };

                if ((r = read_bytes(&kv, VALUE, &v, e)) < 0 || (r = fn(userdata, &v)) != 0)
                        return r;
                if (n == PAGE)
                        return read_bytes(&kv, KEY, ret_last, e);
        }
        return r < 0 ? etcd_reply_malformed(range_call, e) : 0;
}

int etcd_each(const struct etcd_client *c, const char *prefix, etcd_value_fn fn, void *userdata,
              struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value last = { 0 };
        int r;

        do {
                CLEANUP(etcd_response_done) struct etcd_response page = { 0 };

                if ((r = read_page(c, prefix, &last, PAGE, &page, e)) < 0)
                        return r;
                etcd_value_done(&last);
                r = visit_page(pb_in(page.data, page.size), fn, userdata, &last, e);
        } while (r == 0 && last.data);
        return r;
}

int etcd_watch_idle(const struct etcd_client *c, const char *prefix, uint64_t after, unsigned timeout_ms,
                    const struct etcd_idle *idle, struct error *e) {
        CLEANUP(freep) char *real = NULL;
        int r = etcd_tenant_key(c, prefix, &real, e);
        const struct etcd_keys keys = { real, .is_prefix = true };

        return r < 0 ? r : etcd_call_events(c, etcd_pb_watch(keys, after + 1), timeout_ms, idle, e);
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
        CLEANUP(freep) char *real = NULL;
        int r = etcd_tenant_key(c, key, &real, e);
        const struct etcd_keys keys = { real, .is_prefix = is_prefix };

        return r < 0 ? r : etcd_call(c, etcd_pb_delete(keys), NULL, e);
}

int etcd_delete(const struct etcd_client *c, const char *key, struct error *e) {
        return delete_range(c, key, false, e);
}

int etcd_delete_prefix(const struct etcd_client *c, const char *prefix, struct error *e) {
        return delete_range(c, prefix, true, e);
}
