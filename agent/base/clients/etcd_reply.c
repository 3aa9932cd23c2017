#include "agent/base/clients/etcd_reply.h"
#include "agent/base/util/utf8.h"
#include <errno.h>

/* The gRPC status codes that etcd uses. */
enum {
        CANCELLED = 1,
        UNKNOWN = 2,
        INVALID_ARGUMENT = 3,
        DEADLINE_EXCEEDED = 4,
        NOT_FOUND = 5,
        ALREADY_EXISTS = 6,
        PERMISSION_DENIED = 7,
        RESOURCE_EXHAUSTED = 8,
        FAILED_PRECONDITION = 9,
        ABORTED = 10,
        OUT_OF_RANGE = 11,
        UNIMPLEMENTED = 12,
        UNAVAILABLE = 14,
        UNAUTHENTICATED = 16,
};

/* The first matching row applies. One code can stand for several errors that differ only in their text. */
static const struct {
        const char *text; /* NULL: any */
        unsigned code;
        int error;
} verdicts[] = {
        { "in sync with leader", FAILED_PRECONDITION, -EAGAIN },
        { "too many learner members", FAILED_PRECONDITION, -EAGAIN },
        { "not enough started members", FAILED_PRECONDITION, -EAGAIN },
        { "rpc not supported for learner", FAILED_PRECONDITION, -EAGAIN },
        { "can only promote a learner member", FAILED_PRECONDITION, -EALREADY },
        { "member ID already exist", FAILED_PRECONDITION, -EEXIST },
        { "Peer URLs already exists", FAILED_PRECONDITION, -EEXIST },
        { NULL, FAILED_PRECONDITION, -EPERM },
        { "database space exceeded", RESOURCE_EXHAUSTED, -ENOSPC },
        { NULL, RESOURCE_EXHAUSTED, -EAGAIN },
        { "has been compacted", OUT_OF_RANGE, -EALREADY },
        { "context deadline exceeded", UNKNOWN, -EAGAIN },
        { NULL, UNAVAILABLE, -EAGAIN },
        { NULL, DEADLINE_EXCEEDED, -EAGAIN },
        { NULL, CANCELLED, -EAGAIN },
        { NULL, ABORTED, -EAGAIN },
        { NULL, NOT_FOUND, -ENOENT },
        { NULL, ALREADY_EXISTS, -EEXIST },
        { NULL, INVALID_ARGUMENT, -EINVAL },
        { NULL, PERMISSION_DENIED, -EACCES },
        { NULL, UNAUTHENTICATED, -EACCES },
        { NULL, UNIMPLEMENTED, -EOPNOTSUPP },
};

static int verdict_of(unsigned code, const char *text) {
        for (size_t i = 0; i < ARRAY_SIZE(verdicts); i++)
                if (verdicts[i].code == code && (!verdicts[i].text || strstr(text, verdicts[i].text)))
                        return verdicts[i].error;
        return -EIO;
}

int etcd_reply_error(const char *call, unsigned code, const char *message, struct error *e) {
        error_set(e, EXIT_FAILED, "etcd %s: %s (code %u)", call, *message ? message : "no reason given",
                  code);
        return verdict_of(code, message);
}

int etcd_reply_malformed(const char *call, struct error *e) {
        error_set(e, EXIT_FAILED, "etcd %s: malformed response", call);
        return -EBADMSG;
}

int etcd_reply_header(const void *body, size_t size, struct etcd_header *ret) {
        struct pb_value header = { 0 };
        const struct pb_field outer[] = { { 1, .data = &header }, { 0 } };
        const struct pb_field inner[] = { { 1, .number = &ret->cluster },
                                          { 2, .number = &ret->member },
                                          { 3, .number = &ret->revision },
                                          { 0 } };
        const int r = pb_read(pb_in(body, size), outer);

        *ret = (struct etcd_header){ .present = header.is_data };
        return r < 0 ? r : pb_read(pb_within(&header), inner);
}

int etcd_reply_read(const char *call, const void *body, size_t size, const struct pb_field *fields,
                    struct etcd_header *ret, struct error *e) {
        if (etcd_reply_header(body, size, ret) < 0 || pb_read(pb_in(body, size), fields) < 0)
                return etcd_reply_malformed(call, e);
        return 0;
}

bool etcd_reply_is_text(const struct pb_value *v) {
        return !memchr(v->data, '\0', v->size) && utf8_span((const char *)v->data, v->size) == v->size;
}

/* ---- members ---- */

/* Copies the first occurrence of a string. Does not truncate it, because a shortened URL is another URL. */
static int read_first(struct pb_in in, unsigned field, char *out, size_t size) {
        struct pb_value v;
        int r;

        for (bool first = true; (r = pb_next_of(&in, field, &v)) > 0; first = false) {
                if (!etcd_reply_is_text(&v) || (first && v.size >= size))
                        return -EBADMSG;
                if (first)
                        snprintf(out, size, "%.*s", (int)v.size, (const char *)v.data);
        }
        return r;
}

static int read_member(struct pb_in in, struct etcd_member *m) {
        enum { ID = 1, NAME = 2, PEER_URLS = 3, CLIENT_URLS = 4, IS_LEARNER = 5 };
        const struct pb_field fields[] = { { ID, .number = &m->id },
                                           { IS_LEARNER, .flag = &m->learner },
                                           { 0 } };
        int r;

        if ((r = pb_read(in, fields)) < 0 || (r = read_first(in, NAME, m->name, sizeof m->name)) < 0 ||
            (r = read_first(in, PEER_URLS, m->peer_url, sizeof m->peer_url)) < 0)
                return r;
        return read_first(in, CLIENT_URLS, m->client_url, sizeof m->client_url);
}

static int read_members(const char *call, const void *body, size_t size, unsigned field,
                        struct etcd_members *ret, struct error *e) {
        struct etcd_members members = { 0 };
        struct pb_in in = pb_in(body, size);
        struct etcd_header header;
        struct pb_value v;
        int r;

        if (etcd_reply_header(body, size, &header) < 0)
                return etcd_reply_malformed(call, e);
        while ((r = pb_next_of(&in, field, &v)) > 0)
                if (members.n == ETCD_MAX_MEMBERS || read_member(pb_within(&v), &members.v[members.n++]) < 0)
                        break;
        if (r != 0) {
                error_set(e, EXIT_FAILED,
                          "etcd %s: malformed response: \"members\" is not a valid member list, or is too "
                          "large",
                          call);
                return -EBADMSG;
        }
        members.from = header.member;
        if (ret)
                *ret = members;
        return 0;
}

int etcd_reply_member_list(const void *body, size_t size, struct etcd_members *ret, struct error *e) {
        enum { MEMBERS = 2 };

        return read_members("member/list", body, size, MEMBERS, ret, e);
}

int etcd_reply_member_add(const void *body, size_t size, struct etcd_members *ret, uint64_t *ret_id,
                          struct error *e) {
        enum { MEMBER = 2, MEMBERS = 3 };
        struct pb_value member = { 0 };
        const struct pb_field fields[] = { { MEMBER, .data = &member }, { 0 } };
        struct etcd_member added = { 0 };
        int r;

        if (pb_read(pb_in(body, size), fields) < 0 || read_member(pb_within(&member), &added) < 0)
                return etcd_reply_malformed("member/add", e);
        if ((r = read_members("member/add", body, size, MEMBERS, ret, e)) < 0)
                return r;
        *ret_id = added.id;
        return 0;
}
