/* The removal of the nftables tables triarch_failover, with which older releases shortened the conntrack
 * timeout of unanswered SYNs. */
#ifndef AGENT_HOST_SYN_TIMEOUT_H
#define AGENT_HOST_SYN_TIMEOUT_H

#include "agent/base/common/error.h"

/* Removes the tables, which takes two seconds if they exist. Needs CAP_NET_ADMIN. Returns 0, or a negative
 * errno with *e. */
int syn_timeout_remove(struct error *e);

#endif
