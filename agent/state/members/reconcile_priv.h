/* Internal declarations that reconcile.c and the reconcile_*.c files share. */
#ifndef AGENT_MEMBERS_RECONCILE_PRIV_H
#define AGENT_MEMBERS_RECONCILE_PRIV_H

#include "agent/state/members/reconcile.h"
#include "agent/state/members/vip_envelope.h"

/* The record as stored in etcd. */
struct reconcile_current {
        struct vip_record record;
        uint64_t revision; /* 0: etcd has no record */
};
[[nodiscard]] int reconcile_read(struct reconcile *x, struct reconcile_current *ret, struct error *e);
/* Returns 1 if the record was written, and 0 after a concurrent change. */
[[nodiscard]] int reconcile_write(struct reconcile *x, const struct vip_record *record, uint64_t revision,
                                  struct error *e);
/* Reads what a member has on disk. *ret is all zero if the member has never reported it. */
[[nodiscard]] int reconcile_seen(struct reconcile *x, uint64_t id, struct vip_seen *ret,
                                 uint64_t *ret_revision, struct error *e);
/* Selects the etcd endpoint. Call it before each operation, because an external etcd endpoint may have
 * become unreachable. */
void reconcile_pick(struct reconcile *x);
void reconcile_log(const struct reconcile *x, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* reconcile.c */
/* Lists the masters. Returns -ENOLINK if nothing in this etcd may be acted on (minority.h). */
[[nodiscard]] int reconcile_masters(struct reconcile *x, struct etcd_members *ret, struct error *e);
/* Counts the members in `ids` that have at least generation `gen` on disk. */
[[nodiscard]] int reconcile_count_seen(struct reconcile *x, const uint64_t *ids, size_t n, uint64_t gen,
                                       size_t *ret, struct error *e);
/* Returns 1 if the list was published. Returns 0 if the other members must load the current list first, or
 * after a concurrent change. */
[[nodiscard]] int reconcile_publish(struct reconcile *x, const struct reconcile_current *now,
                                    const struct vip_record *next, struct error *e);
/* Writes the current list and keys to this machine's files, and records in etcd that this machine has
 * them. */
[[nodiscard]] int reconcile_settle(struct reconcile *x, const struct vip_record *record, struct error *e);

/* reconcile_removed.c: checks whether this machine still belongs to the cluster. */
/* Lists the masters. With an external etcd, adds this machine to them. Returns -EOWNERDEAD as
 * reconcile_ask_others() does. */
[[nodiscard]] int reconcile_belong(struct reconcile *x, struct etcd_members *ret, struct error *e);

/* reconcile.c: returns 1 if the entry with this address is reserved. */
[[nodiscard]] int reconcile_is_reserved(struct reconcile *x, const struct vrrp_ip *address, struct error *e);

/* reconcile_lost.c: synchronizes the list of lost machines between etcd and the disk, and rotates the VIP
 * key once the list is empty. */
[[nodiscard]] int reconcile_lost(struct reconcile *x, const struct etcd_members *members,
                                 const struct vrrp_list *list, struct error *e);
/* Returns -EBUSY while that list has entries. */
[[nodiscard]] int reconcile_lost_none(struct reconcile *x, struct error *e);

/* reconcile_keys.c: a key rotation that does not block. */
/* Returns the ID of the newest key, or 0 if this machine cannot read the keys yet. */
[[nodiscard]] int reconcile_keys_newest(struct reconcile *x, struct error *e);
/* Performs one step, if all members have loaded the previous one. Returns 1 if key `id` no longer exists,
 * or 0 if the caller should call again after a change in etcd. */
[[nodiscard]] int reconcile_keys_replace(struct reconcile *x, uint16_t id, struct error *e);

/* reconcile_envelope.c: the VIP keys as stored in etcd. */
struct reconcile_envelope {
        uint64_t revision; /* 0: etcd has no keys */
        char *text;        /* NULL: encrypted, but not for this machine */
        size_t size;
        struct vip_envelope_to to; /* the intended recipients; empty while a listed member cannot decrypt */
        bool due, lost;            /* due: the actual recipients differ; lost: none of them is listed */
};
void reconcile_envelope_done(struct reconcile_envelope *b);
/* Reads the keys. If this machine is listed, also stores its public key in etcd. */
[[nodiscard]] int reconcile_envelope_read(struct reconcile *x, struct reconcile_envelope *ret,
                                          struct error *e);
/* Replaces the keys that were read into *b. Returns 1 if they were written, and 0 after a concurrent
 * change. */
[[nodiscard]] int reconcile_envelope_write(struct reconcile *x, const struct reconcile_envelope *b,
                                           const char *text, size_t size, struct error *e);

/* reconcile_agent.c: requests to the local agent. If no agent is running, they do nothing, because the
 * agent reads the files when it starts. */
/* Makes the agent reload its key file. */
[[nodiscard]] int reconcile_agent_reload(const struct reconcile *x, struct error *e);
/* Gets the generation that the agent uses, after a short wait for it to reach `gen`. Gets `gen` if no
 * agent is running. A list that is on disk but not yet adopted must not count, because the VIP owner could
 * still act on the old one (lease rule 12). */
[[nodiscard]] int reconcile_agent_gen(const struct reconcile *x, uint64_t gen, uint64_t *ret,
                                      struct error *e);
/* Puts the agent in standby: it releases its VIPs and acquires no more. */
[[nodiscard]] int reconcile_agent_standby(const struct reconcile *x, struct error *e);

#endif
