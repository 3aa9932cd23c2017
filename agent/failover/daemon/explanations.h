/* The exchange and the log of the decision's explanations (decision/explanation.h). */
#ifndef AGENT_DAEMON_EXPLANATIONS_H
#define AGENT_DAEMON_EXPLANATIONS_H

#include "agent/failover/daemon/priv.h"

struct agent_explanations { /* starts zeroed, and again with each member list */
        struct received_explanation {
                uint64_t at_us;
                struct explanation v;
        } members[VRRP_LIST_MEMBERS];      /* in the order of the list */
        enum stay_reason previous, logged; /* in the previous round, and in the log */
};

/* Sends this member's explanation, and logs a new reason for keeping the VIP. Call it once a second. */
void agent_explanations_round(struct agent *a);
void agent_explanations_receive(struct agent *a, uint64_t src, const uint8_t *body, size_t size);
/* Adds the decision to the members of the transport that carries the health exchange. */
void agent_explanations_fill(const struct agent *a, struct report_transport *t);

#endif
