/* Standing by first: before something stops on this machine, its virtual addresses go to others, and new
 * connections with them. What is open (watches, exec, logs -f) ends with the server behind it. Blocking, a
 * few seconds. */
#ifndef AGENT_MAINTENANCE_STANDBY_H
#define AGENT_MAINTENANCE_STANDBY_H

#include "agent/config/settings.h"
#include <jansson.h>

struct standby_state {
        bool standby;   /* this machine takes no address; true also where there is none, or no agent */
        bool address;   /* it has one */
        json_t *report; /* of the agent (agent/clients/agent.h); NULL: none answers */
};
void standby_done(struct standby_state *a);
void standby_read(const struct config *c, struct standby_state *ret);

/* What the agent says of a master (NULL: this one) in "members"; NULL: nothing. Borrowed. */
const json_t *standby_member(const struct standby_state *a, const char *name);
/* The other masters are told by the agent whether a step is under way here; again when it has forgotten. */
void standby_set_busy(const struct config *c, const struct standby_state *now, bool busy);

/* Returns when others have the addresses. 1: done; 0: not now, *e says why (no other node is fit to take
 * one), and nothing has changed. Where no agent runs there is nothing to give: 1. Negative errno with *e.
 * shared: all have the same fault, which only the owner keeps to itself: a degraded node will do. */
int standby_enter(const struct config *c, bool shared, struct error *e);
/* This machine may have them again. Where no agent runs that is so by itself. */
int standby_leave(const struct config *c, struct error *e);

/* The addresses that another master has go elsewhere, as far as somebody can take them. */
void standby_move_vips_from(const struct config *c, const char *name);

#endif
