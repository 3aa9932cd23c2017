/* The requests that triarch sends to etcd, as the messages of its rpc.proto. Pure. */
#ifndef AGENT_CLIENTS_ETCD_PB_H
#define AGENT_CLIENTS_ETCD_PB_H

#include "agent/base/clients/pb.h"

/* The functions of etcd_call.h consume a request, and report an allocation failure in its message. */
struct etcd_request {
        const char *name;   /* in error messages: "kv/range" */
        const char *method; /* "/etcdserverpb.KV/Range" */
        bool is_read;       /* may be sent twice */
        struct pb_out message;
};

/* A selection of keys. All pointers are borrowed. */
struct etcd_keys {
        const char *key;   /* etcd rejects "" */
        bool is_prefix;    /* selects all keys that begin with `key` */
        const char *after; /* optional, with is_prefix: only the keys that follow this one */
        size_t after_size; /* without the NUL that must follow it */
};
/* A condition of a transaction: the key's last change is still `revision` (0: the key does not exist). */
struct etcd_unchanged {
        const char *key;
        uint64_t revision;
};

/* Does a linearizable read of at most `limit` keys (0: no limit). */
struct etcd_request etcd_pb_range(struct etcd_keys keys, unsigned limit);
/* Counts all keys in the member's local store. */
struct etcd_request etcd_pb_count(void);
/* Writes own.key if `own` and `other` hold. other.key may be NULL, and `lease` 0. */
struct etcd_request etcd_pb_put(struct etcd_unchanged own, struct etcd_unchanged other, uint64_t lease,
                                const void *data, size_t size);
struct etcd_request etcd_pb_delete(struct etcd_keys keys);
struct etcd_request etcd_pb_watch(struct etcd_keys keys, uint64_t start_revision);
struct etcd_request etcd_pb_lease_grant(unsigned ttl_s);
struct etcd_request etcd_pb_compact(uint64_t revision);

struct etcd_request etcd_pb_member_list(bool linearizable);
struct etcd_request etcd_pb_member_add_learner(const char *peer_url);
struct etcd_request etcd_pb_member_promote(uint64_t id);
struct etcd_request etcd_pb_member_remove(uint64_t id);

struct etcd_request etcd_pb_status(void);
struct etcd_request etcd_pb_snapshot(void);
struct etcd_request etcd_pb_defragment(void);
struct etcd_request etcd_pb_move_leader(uint64_t to);
enum etcd_alarm_action { ETCD_ALARM_GET = 0, ETCD_ALARM_DEACTIVATE = 2 };
/* Lists the NOSPACE alarms (`member` is 0), or clears that of one member. */
struct etcd_request etcd_pb_nospace(enum etcd_alarm_action action, uint64_t member);

#endif
