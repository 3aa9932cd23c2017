/* The parts of host_dropping_chains() that nf_tables and iptables-legacy share. Private to this folder. */
#ifndef AGENT_HOST_NETFILTER_H
#define AGENT_HOST_NETFILTER_H

#include "agent/machine/host/parts.h"

enum netfilter_verdict { NETFILTER_CONTINUE, NETFILTER_RETURN, NETFILTER_ACCEPT, NETFILTER_BLOCK };
enum { NETFILTER_STATE_NEW = 1 << 3 }; /* in a mask of connection states */

struct netfilter_search {
        int hook;
        char (*out)[HOST_CHAIN_SIZE];
        size_t max, n;
};
/* Adds the IPv4 chain of iptables-legacy if it blocks by default. */
void netfilter_search_legacy(struct netfilter_search *s);
/* Tests whether an iptables match (-m NAME) applies to every new connection. */
bool netfilter_matches_all(const char *name, const void *info, size_t size);

#endif
