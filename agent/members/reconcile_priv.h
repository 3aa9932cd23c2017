/* What reconcile.c (the list), reconcile_place.c and reconcile_keys.c share. */
#ifndef AGENT_MEMBERS_RECONCILE_PRIV_H
#define AGENT_MEMBERS_RECONCILE_PRIV_H

#include "agent/members/reconcile.h"
#include "agent/members/vip_envelope.h"

/* The record as etcd has it. */
struct reconcile_current {
        struct vip_record record;
        uint64_t revision; /* 0: etcd has none */
};
int reconcile_read(struct reconcile *x, struct reconcile_current *ret, struct error *e);
/* What a member has on disk; all zero when it never said. */
int reconcile_seen(struct reconcile *x, uint64_t id, struct vip_seen *ret, uint64_t *ret_revision,
                   struct error *e);
/* Before each piece of work: an external etcd's endpoint may have gone. */
void reconcile_pick(struct reconcile *x);
void reconcile_say(const struct reconcile *x, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* reconcile.c */
int reconcile_masters(struct reconcile *x, struct etcd_members *ret, struct error *e);
/* How many of these have at least the generation on disk. */
int reconcile_count_seen(struct reconcile *x, const uint64_t *ids, size_t n, uint64_t gen, size_t *ret,
                         struct error *e);
/* 1 published, 0 not yet: the others must have the present list first, or somebody was faster. */
int reconcile_publish(struct reconcile *x, const struct reconcile_current *now, const struct vip_record *next,
                      struct error *e);
/* The present list and keys into this machine's files, and that they are there into etcd. */
int reconcile_settle(struct reconcile *x, const struct vip_record *record, struct error *e);

/* reconcile_removed.c: is this machine still wanted? */
/* The masters; beside an external etcd this machine is put among them. -EOWNERDEAD: reconcile_ask_others().
 */
int reconcile_belong(struct reconcile *x, struct etcd_members *ret, struct error *e);
/* 1: the operator takes the master of this id out. */
int reconcile_marked(const struct etcd_client *client, uint64_t id, struct error *e);

/* reconcile_gone.c: the list `gone` between etcd and the disk, and the new key after its last entry. */
int reconcile_gone(struct reconcile *x, const struct etcd_members *members, const struct vrrp_list *list,
                   struct error *e);
/* -EBUSY while it has entries. */
int reconcile_gone_none(struct reconcile *x, struct error *e);

/* reconcile_keys.c: a rotation that waits for nobody. */
/* The id of the newest key; 0: this machine cannot read them yet. */
int reconcile_keys_newest(struct reconcile *x, struct error *e);
/* One step, if all have the one before. 1: that key is not there any more; 0: call again when etcd has
 * changed. */
int reconcile_keys_replace(struct reconcile *x, uint16_t id, struct error *e);

/* reconcile_envelope.c: the keys as they lie in etcd. */
struct reconcile_envelope {
        uint64_t revision; /* 0: etcd has none */
        char *text;        /* NULL: sealed, and not to this machine */
        size_t size;
        struct vip_envelope_to
                to;     /* who they are to be sealed to; none while somebody listed cannot open them */
        bool due, lost; /* they are sealed to others than that; to nobody who is listed */
};
void reconcile_envelope_done(struct reconcile_envelope *b);
/* This machine's public half is in etcd afterwards, if it is listed. */
int reconcile_envelope_read(struct reconcile *x, struct reconcile_envelope *ret, struct error *e);
/* In the place of what was read. 1 written, 0 somebody was faster. */
int reconcile_envelope_write(struct reconcile *x, const struct reconcile_envelope *b, const char *text,
                             size_t size, struct error *e);

/* reconcile_agent.c: this machine's agent. Where none runs there is nothing to do, and it will begin with the
 * files. */
/* It has read its key file again. */
int reconcile_agent_reload(const struct reconcile *x, struct error *e);
/* The generation that it goes by, as soon as that is `gen`, or after a short while whatever it is; `gen`
 * where none runs: a list that is on disk but not adopted must not count, or its owner could go on by the old
 * one (lease rule 12). */
int reconcile_agent_gen(const struct reconcile *x, uint64_t gen, uint64_t *ret, struct error *e);
/* It gives up what it has and takes nothing more. */
int reconcile_agent_standby(const struct reconcile *x, struct error *e);

#endif
