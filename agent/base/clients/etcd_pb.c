/* The field numbers are the same from etcd 3.4 to 3.7. */
#include "agent/base/clients/etcd_pb.h"

#define REQUEST(call, rpc) ((struct etcd_request){ .name = (call), .method = "/etcdserverpb." rpc })

static struct etcd_request with_number(struct etcd_request q, unsigned field, uint64_t value) {
        pb_number(&q.message, field, value);
        return q;
}

static struct etcd_request as_read(struct etcd_request q) {
        q.is_read = true;
        return q;
}

/* ---- keys ---- */

/* Writes the fields with which RangeRequest, DeleteRangeRequest and WatchCreateRequest begin. */
static void write_keys(struct pb_out *o, struct etcd_keys keys) {
        enum { KEY = 1, RANGE_END = 2 };

        if (keys.after) /* a key with its NUL is the smallest key after it */
                pb_bytes(o, KEY, keys.after, keys.after_size + 1);
        else
                pb_text(o, KEY, keys.key);
        if (!keys.is_prefix || !*keys.key)
                return;
        pb_text(o, RANGE_END, keys.key);
        if (!o->failed)
                o->data[o->size - 1]++; /* the first key that lacks the prefix */
}

struct etcd_request etcd_pb_range(struct etcd_keys keys, unsigned limit) {
        enum { LIMIT = 3 };
        struct etcd_request q = as_read(REQUEST("kv/range", "KV/Range"));

        write_keys(&q.message, keys);
        return with_number(q, LIMIT, limit);
}

struct etcd_request etcd_pb_count(void) {
        enum { KEY = 1, RANGE_END = 2, SERIALIZABLE = 7, COUNT_ONLY = 9 };
        struct etcd_request q = as_read(REQUEST("kv/range", "KV/Range"));

        /* A NUL for both stands for all keys. */
        pb_bytes(&q.message, KEY, "", 1);
        pb_bytes(&q.message, RANGE_END, "", 1);
        pb_number(&q.message, SERIALIZABLE, true);
        return with_number(q, COUNT_ONLY, true);
}

/* The omitted result is EQUAL, and an omitted revision is 0. */
static void write_compare(struct pb_out *txn, struct etcd_unchanged condition) {
        enum { TXN_COMPARE = 1, TARGET = 2, KEY = 3, MOD_REVISION = 6, TARGET_IS_MOD = 2 };
        struct pb_out compare = { 0 };

        pb_number(&compare, TARGET, TARGET_IS_MOD);
        pb_text(&compare, KEY, condition.key);
        pb_number(&compare, MOD_REVISION, condition.revision);
        pb_sub(txn, TXN_COMPARE, &compare);
}

struct etcd_request etcd_pb_put(struct etcd_unchanged own, struct etcd_unchanged other, uint64_t lease,
                                const void *data, size_t size) {
        enum { TXN_SUCCESS = 2, REQUEST_PUT = 2, KEY = 1, VALUE = 2, LEASE = 3 };
        struct etcd_request q = REQUEST("kv/txn", "KV/Txn");
        struct pb_out put = { 0 }, operation = { 0 };

        write_compare(&q.message, own);
        if (other.key)
                write_compare(&q.message, other);
        pb_text(&put, KEY, own.key);
        pb_bytes(&put, VALUE, data, size);
        pb_number(&put, LEASE, lease);
        pb_sub(&operation, REQUEST_PUT, &put);
        pb_sub(&q.message, TXN_SUCCESS, &operation);
        return q;
}

struct etcd_request etcd_pb_delete(struct etcd_keys keys) {
        struct etcd_request q = REQUEST("kv/deleterange", "KV/DeleteRange");

        write_keys(&q.message, keys);
        return q;
}

struct etcd_request etcd_pb_watch(struct etcd_keys keys, uint64_t start_revision) {
        enum { CREATE_REQUEST = 1, START_REVISION = 3 };
        struct etcd_request q = REQUEST("watch", "Watch/Watch");
        struct pb_out create = { 0 };

        write_keys(&create, keys);
        pb_number(&create, START_REVISION, start_revision);
        pb_sub(&q.message, CREATE_REQUEST, &create);
        return q;
}

struct etcd_request etcd_pb_lease_grant(unsigned ttl_s) {
        return with_number(REQUEST("lease/grant", "Lease/LeaseGrant"), 1, ttl_s);
}

struct etcd_request etcd_pb_compact(uint64_t revision) {
        enum { REVISION = 1, PHYSICAL = 2 };
        struct etcd_request q = REQUEST("kv/compaction", "KV/Compact");

        pb_number(&q.message, REVISION, revision);
        return with_number(q, PHYSICAL, true);
}

/* ---- members ---- */

struct etcd_request etcd_pb_member_list(bool linearizable) {
        return with_number(as_read(REQUEST("member/list", "Cluster/MemberList")), 1, linearizable);
}

struct etcd_request etcd_pb_member_add_learner(const char *peer_url) {
        enum { PEER_URLS = 1, IS_LEARNER = 2 };
        struct etcd_request q = REQUEST("member/add", "Cluster/MemberAdd");

        pb_text(&q.message, PEER_URLS, peer_url);
        return with_number(q, IS_LEARNER, true);
}

struct etcd_request etcd_pb_member_promote(uint64_t id) {
        return with_number(REQUEST("member/promote", "Cluster/MemberPromote"), 1, id);
}

struct etcd_request etcd_pb_member_remove(uint64_t id) {
        return with_number(REQUEST("member/remove", "Cluster/MemberRemove"), 1, id);
}

/* ---- maintenance ---- */

struct etcd_request etcd_pb_status(void) {
        return as_read(REQUEST("maintenance/status", "Maintenance/Status"));
}

struct etcd_request etcd_pb_snapshot(void) {
        return REQUEST("maintenance/snapshot", "Maintenance/Snapshot");
}

struct etcd_request etcd_pb_defragment(void) {
        return REQUEST("maintenance/defragment", "Maintenance/Defragment");
}

struct etcd_request etcd_pb_move_leader(uint64_t to) {
        return with_number(REQUEST("maintenance/transfer-leadership", "Maintenance/MoveLeader"), 1, to);
}

struct etcd_request etcd_pb_nospace(enum etcd_alarm_action action, uint64_t member) {
        enum { ACTION = 1, MEMBER_ID = 2, ALARM = 3, ALARM_IS_NOSPACE = 1 };
        struct etcd_request q = REQUEST("maintenance/alarm", "Maintenance/Alarm");

        pb_number(&q.message, ACTION, action);
        pb_number(&q.message, MEMBER_ID, member);
        return with_number(q, ALARM, ALARM_IS_NOSPACE);
}
