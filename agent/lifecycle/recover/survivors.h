/* The signs of life of the other masters. The probe needs no certificate, so it also works on a master that
 * has lost its files. Blocks for up to two seconds. */
#ifndef AGENT_RECOVER_SURVIVORS_H
#define AGENT_RECOVER_SURVIVORS_H

#include "agent/base/config/settings.h"
#include "agent/state/members/list.h"

struct survivors {
        struct survivor {
                const char *name; /* borrowed from the list */
                const char *sign; /* "its etcd is reachable" */
        } v[VRRP_LIST_MEMBERS];
        size_t n;
        size_t with_etcd; /* how many of them run etcd */
};
/* Finds the masters in `l`, other than this one, that accept a connection or whose agent is reachable. */
void survivors_probe(const struct config *c, const struct vrrp_list *l, struct survivors *ret);
bool survivors_is_self(const struct config *c, const struct vrrp_list_member *m);

#endif
