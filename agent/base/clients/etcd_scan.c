#include "agent/base/clients/etcd_scan.h"
#include "agent/base/clients/etcd_call.h"
#include "agent/base/clients/pb.h"
#include <errno.h>

/* Field numbers of RangeResponse, ResponseHeader and KeyValue. */
enum { HEADER = 1, KVS = 2, MORE = 3, COUNT = 4, REVISION = 3, KEY = 1, VALUE = 5 };
enum { FIRST_PAGE = 8, PAGE_BYTES = 2 << 20 }; /* eight of etcd's largest values fit into one message */

static int visit(const struct pb_value *kv, struct etcd_scan *s, etcd_scan_fn fn, void *userdata) {
        struct pb_value key = { 0 }, value = { 0 };
        char name[ETCD_SCAN_KEY] = "";

        if (pb_find(pb_within(kv), KEY, &key) <= 0 || pb_find(pb_within(kv), VALUE, &value) < 0 ||
            !key.is_data || key.size >= sizeof name || (value.field && !value.is_data))
                return -EBADMSG;
        memcpy(name, key.data, key.size);
        if (strlen(name) != key.size || strcmp(name, s->after) <= 0)
                return -EBADMSG;
        memcpy(s->after, name, sizeof name);
        s->seen++;
        return fn(userdata, name, value.data, value.size);
}

int etcd_scan_parse(const uint8_t *data, size_t size, struct etcd_scan *s, etcd_scan_fn fn, void *userdata) {
        struct pb_value header = { 0 }, revision = { 0 }, more = { 0 }, count = { 0 }, v;
        struct pb_in in = pb_in(data, size);
        uint64_t n = 0;
        int r;

        if (pb_find(in, HEADER, &header) <= 0 || pb_find(pb_within(&header), REVISION, &revision) <= 0 ||
            pb_find(in, MORE, &more) < 0 || pb_find(in, COUNT, &count) < 0)
                return -EBADMSG;
        while (pb_next(&in, &v) > 0)
                if (v.field == KVS && (r = ++n > ETCD_SCAN_PAGE ? -EBADMSG : visit(&v, s, fn, userdata)) < 0)
                        return r;
        if (more.number && n == 0)
                return -EBADMSG;
        s->revision = revision.number;
        s->left = count.number > n ? count.number - n : 0;
        s->end = !more.number;
        return 0;
}

struct page {
        struct etcd_scan *scan;
        etcd_scan_fn fn;
        void *userdata;
        size_t bytes; /* of the response; 0: none has arrived */
};

static int on_reply(void *userdata, const uint8_t *data, size_t size) {
        struct page *p = userdata;

        if (p->bytes)
                return -EBADMSG;
        p->bytes = size;
        return etcd_scan_parse(data, size, p->scan, p->fn, p->userdata);
}

static int ask(const struct etcd_client *c, const char *prefix, struct page *p, struct error *e) {
        const struct etcd_scan *s = p->scan;
        const struct etcd_keys keys = { prefix, .is_prefix = true, .after = *s->after ? s->after : NULL,
                                        .after_size = strlen(s->after) };

        if (!*prefix || strlen(prefix) >= ETCD_SCAN_KEY)
                return error_file(e, -EINVAL, NULL, "invalid prefix of etcd keys: \"%.100s\"", prefix);
        return etcd_call_stream(c, etcd_pb_range(keys, s->page), on_reply, p, e);
}

int etcd_scan_page(const struct etcd_client *c, const char *prefix, struct etcd_scan *s, etcd_scan_fn fn,
                   void *userdata, struct error *e) {
        struct page p = { .scan = s, .fn = fn, .userdata = userdata };
        int r;

        s->page = s->page ? s->page : FIRST_PAGE;
        while ((r = ask(c, prefix, &p, e)) == -EMSGSIZE && s->page > 1)
                s->page = s->page > FIRST_PAGE ? FIRST_PAGE : 1;
        if (r == -EBADMSG || r == -EMSGSIZE || r == -EPROTO || (r == 0 && !p.bytes))
                return error_file(e, -EBADMSG, NULL, "etcd kv/range: malformed response");
        if (p.bytes < PAGE_BYTES / 2 && s->page < ETCD_SCAN_PAGE)
                s->page *= 2;
        else if (p.bytes > PAGE_BYTES && s->page > 1)
                s->page /= 2;
        return r;
}
