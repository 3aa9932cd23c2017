/* Allocation of member positions. The first master has position 0, and a position determines the VIP
 * priority. Allocated positions are stored next to the tokens, so that two concurrent joins get different
 * positions even if they use different masters. */
#ifndef AGENT_ENROLL_POSITION_H
#define AGENT_ENROLL_POSITION_H

#include "agent/base/common/error.h"
#include "agent/setup/enroll/token_store.h"

enum { ENROLL_MAX_POSITIONS = 2 * ETCD_MAX_MEMBERS };
struct enroll_positions {
        struct enroll_position {
                char name[254], address[46];
                unsigned position;
                int64_t given_s;
        } v[ENROLL_MAX_POSITIONS];
        size_t n;
};

/* Returns the entry of a machine at another address that is currently joining under this name, or NULL. No
 * member list shows that name until the machine's etcd has started. Pure. */
const struct enroll_position *enroll_position_rival(const struct enroll_positions *p,
                                                    const struct etcd_members *members, const char *name,
                                                    const char *address, int64_t now_s);
/* Returns the lowest free position. A position in `p` is in use if its holder is a member or received it
 * within the last hour. In addition, each member that is not in `p` occupies the lowest remaining
 * position. Removes stale entries from `p` and adds `name`, which keeps its position if it has one. Pure. */
unsigned enroll_position_pick(struct enroll_positions *p, const struct etcd_members *members,
                              const char *name, const char *address, int64_t now_s);

struct enroll_newcomer {
        const char *name, *address;
        const char *replaces; /* the master whose position is released; "" if none */
        const struct etcd_members *members;
};
/* Checks for a rival and picks a position, by compare-and-set. The record in etcd starts as a copy of this
 * master's file. Returns -EBUSY if there is a rival, or an error of agent/base/clients/etcd.h. */
[[nodiscard]] int enroll_position_take(const struct token_store *s, const struct enroll_newcomer *who,
                                       unsigned *ret, struct error *e);

#endif
