/* The machines that a recovery gave up as lost. They may be switched on again, and together they are a
 * majority of the old cluster. So the agents keep telling them the new list under the old key (lease rule
 * 16), and each of them that finds itself here retires. An entry goes when its machine has retired, when a
 * new master has its address, or when the operator says so. After the last one the key changes.
 *
 * GONE_KEY in etcd and TRIARCH_GONE_FILE on each master hold the same text. triarch-reconcile copies the
 * higher version over the lower one, in either direction:
 *
 *   {"version": N, "since": N, "oldKey": N, "machines": [{"id": 16 hex digits, "knows": as in list.h}]} */
#ifndef AGENT_MEMBERS_GONE_H
#define AGENT_MEMBERS_GONE_H

#include "agent/config/settings.h"
#include "agent/members/vip_record.h"

#define GONE_KEY VIP_ETCD_PREFIX "gone"
/* + a master's id (masters.h), 16 hex digits: the operator takes it out, and it must not return. */
#define GONE_REMOVED_PREFIX "/triarch/removed/"

enum { GONE_MAX = VRRP_LIST_MEMBERS, GONE_KEY_DUE = -1 };

struct gone_machine {
        struct vrrp_list_member member;
        struct vrrp_list knows; /* its last list: it hears only these ids, from these addresses */
};
struct gone {
        uint64_t version; /* grows with each change; 0: there never was a recovery */
        uint64_t since;   /* the generation that the last recovery forced */
        int old_key;      /* GONE_KEY_DUE; then the id of the key that is on its way out; then 0 */
        size_t n;
        struct gone_machine v[GONE_MAX];
};

/* ---- gone_store.c: blocking ---- */

/* The list that a recovery here starts from: the newest of root's, the agent's and `other` (a snapshot's; may
 * be NULL). Generation 0: there is none. Changes nothing. */
int gone_last_list(const char *root, const struct config *c, const struct vrrp_list *other,
                   struct vrrp_list *ret, struct error *e);
/* Everybody in that list but this machine is gone, and the list is this machine alone. Writes files only, and
 * may be repeated. triarch-reconcile must not run. A running agent follows at once; reconcile_once() brings
 * both into an etcd that has nothing below /triarch/. -EPERM: this machine is retired. */
int gone_recover(const char *root, const struct config *c, const struct vrrp_list *other, struct error *e);

/* All zero where there is none. ret_revision may be NULL. */
int gone_load(const char *root, struct gone *ret, struct error *e);
int gone_read(const struct etcd_client *client, struct gone *ret, uint64_t *ret_revision, struct error *e);
int gone_store(const char *root, const struct gone *g, struct error *e);
/* As etcd_put_if(). */
int gone_write(const struct etcd_client *client, const struct gone *g, uint64_t revision, struct error *e);
/* The machine of this name or address cannot come back. 1: it was in etcd's list, 0: it was not. */
int gone_forget(const struct etcd_client *client, const char *machine, struct error *e);

/* ---- gone.c: pure ---- */

/* -EBADMSG, -EPROTO. */
int gone_parse(const char *text, size_t size, struct gone *ret);
char *gone_render(const struct gone *g); /* NULL: no memory */
/* Position by name or address, or -1. */
int gone_find(const struct gone *g, const char *machine);
void gone_drop(struct gone *g, size_t i);
/* A recovery on `self` after the list `last`: adds to *g, and makes the new list. Its generation is at least
 * the wall clock's second, so that the later one wins of two recoveries that know nothing of each other.
 * -E2BIG. */
int gone_plan(struct gone *g, const struct vrrp_list *last, const struct vrrp_list_member *self,
              uint64_t now_s, struct vrrp_list *ret);

#endif
