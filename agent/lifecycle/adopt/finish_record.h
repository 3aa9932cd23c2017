/* The record through which the masters of an adopted cluster switch from plain VRRP to the lease. It is one
 * key in etcd, and every change is a compare-and-set.
 *
 * VRRP and the lease do not see each other, so they must never both be able to hold the VIP:
 *
 *  1. The backups switch first. They start the lease in standby, in which they vote but never hold the VIP.
 *     The standby is in their configuration file, so it survives a reboot.
 *  2. The last master, which holds the VIP, then commits, releases the VIP and switches.
 *  3. The backups leave standby only when every master has switched.
 *  4. Before the commit, any master may abort, and all masters return to VRRP. After it, none may.
 *  5. A rollout would write the VRRP configuration back. One that is open aborts the switch before a master
 *     changes its file, and no master plans one during the switch (session_check_adoption()). */
#ifndef AGENT_ADOPT_FINISH_RECORD_H
#define AGENT_ADOPT_FINISH_RECORD_H

#include "agent/base/clients/etcd.h"
#include "vrrp/protocol/list.h"

enum finish_phase {
        FINISH_CHECK, /* nothing is changed yet; only the command starts the next phase */
        FINISH_SWITCH,
        FINISH_COMMIT,
        FINISH_ABORT,
};
/* The progress of one master, in order. */
enum finish_state {
        FINISH_ASKED,
        FINISH_PROBING,  /* has passed its local checks, and tests the VIP transport's port */
        FINISH_READY,    /* has passed all checks, unless it reports a problem */
        FINISH_LISTED,   /* has the member list, and has published its key for the VIP key's envelope */
        FINISH_SWITCHED, /* can no longer hold the VIP through VRRP */
        FINISH_DONE,     /* has completed the commit or the rollback, or was removed from the cluster */
};
enum { FINISH_PROBLEM = 400 };
#define FINISH_UNHEALTHY "it is unhealthy: " /* begins a problem; older releases store the same text */

struct finish_master {
        enum finish_state state;
        char problem[FINISH_PROBLEM]; /* why it refuses or aborts, or "" */
};
struct finish_record {
        int64_t id; /* random; identifies one attempt */
        enum finish_phase phase;
        size_t last;                                     /* index of the master that switches last */
        struct vrrp_list list;                           /* the lease's first member list */
        struct finish_master masters[VRRP_LIST_MEMBERS]; /* in the order of `list` */

        uint64_t revision, at; /* the key's revision (0: no key); the store's revision at the read */
        uint64_t lease;        /* the etcd lease with which the key expires; 0: none */
};

enum finish_action {
        FINISH_DO_NOTHING,
        FINISH_DO_CHECK,
        FINISH_DO_PROBE,
        FINISH_DO_LIST,
        FINISH_DO_KEY,     /* create the VIP key, which the backups wait for */
        FINISH_DO_STANDBY, /* rule 1 */
        FINISH_DO_COMMIT,  /* rule 2 */
        FINISH_DO_RELEASE, /* rule 2 */
        FINISH_DO_RESUME,  /* rule 3 */
        FINISH_DO_ROLLBACK,
};
/* Returns the next action of the master with index `self`. Pure. */
enum finish_action finish_record_next(const struct finish_record *f, size_t self);
/* Counts the masters that have not reached `state`. Pure. */
size_t finish_record_behind(const struct finish_record *f, enum finish_state state);
/* Returns true if all masters have answered, and only their health blocks the switch. Pure. */
bool finish_record_only_unhealthy(const struct finish_record *f);

/* Convert the stored form. Parsing returns -EBADMSG or -EPROTO; rendering returns NULL on failure. Pure. */
int finish_record_parse(const char *text, size_t size, struct finish_record *ret);
char *finish_record_render(const struct finish_record *f);

/* Loads the record. Also returns 0 if the key does not exist. Errors are as in agent/base/clients/etcd.h. */
[[nodiscard]] int finish_record_load(const struct etcd_client *c, struct finish_record *ret, struct error *e);
/* Stores the record. Returns 1 if it was written, or 0 if another writer was first. */
[[nodiscard]] int finish_record_store(const struct etcd_client *c, const struct finish_record *f,
                                      struct error *e);
/* Waits up to timeout_ms for the record to change after it was loaded. */
void finish_record_wait(const struct etcd_client *c, const struct finish_record *f, unsigned timeout_ms);

#endif
