/* The kernel's connection tracking entries for TCP connections with a translated destination, such as
 * kube-proxy's rules create. An entry keeps its backend, whatever becomes of the rules. Once it is deleted,
 * the next packet of the connection passes the rules again. */
#ifndef AGENT_HOST_CONNTRACK_H
#define AGENT_HOST_CONNTRACK_H

#include "vrrp/link/tickle.h"

enum conntrack_phase {
        CONNTRACK_CONNECTING, /* the SYN is unanswered */
        CONNTRACK_OPEN,       /* until both sides have closed */
};
struct conntrack_entry {
        struct vrrp_endpoint client, service, backend;
};
struct conntrack_visitor {
        /* Returns true to delete the entry. */
        bool (*visit)(void *userdata, const struct conntrack_entry *entry);
        void (*deleted)(void *userdata, const struct conntrack_entry *entry); /* may be NULL */
        void *userdata;
};

/* Visits the entries of both address families that are in this phase. Needs CAP_NET_ADMIN, and blocks while
 * the kernel searches its table. Returns the number of deleted entries, or a negative errno. */
int conntrack_sweep(enum conntrack_phase phase, const struct conntrack_visitor *v);

#endif
