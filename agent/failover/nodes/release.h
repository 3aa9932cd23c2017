/* The release of this node's TCP connections to the addresses in a notice (notice.h).
 *
 * - The conntrack entry of an unanswered SYN is deleted, so that the retransmission reaches another endpoint.
 * - An open connection is released only if the address is dead, and does not answer a probe from this node
 *   either. That protects a pod that only the masters cannot reach, and a new pod with the same address. Its
 *   entry is deleted, and the client is tickled (vrrp/link/tickle.h). Another endpoint then answers with a
 *   reset.
 * - An open connection to a lost API server is released likewise, but after a shorter probe.
 *
 * All this is repeated, because kube-proxy may have the old rules. Needs CAP_NET_ADMIN and CAP_NET_RAW. */
#ifndef AGENT_NODES_RELEASE_H
#define AGENT_NODES_RELEASE_H

#include "agent/base/common/wait.h"
#include "agent/failover/nodes/notice.h"

enum { RELEASE_STEP_MS = 100, RELEASE_PROBES = 512 };

enum release_kind { RELEASE_API_SERVERS, RELEASE_APPLICATIONS, RELEASE_KINDS };
struct release {                   /* starts zeroed */
        struct waiting connecting; /* until the next sweep */
        struct release_open {
                struct waiting pause; /* likewise */
                struct ip_set probed;
                struct release_probe {
                        struct vrrp_ip ip;
                        int fd;
                } probes[RELEASE_PROBES]; /* those that were sent */
                size_t n_probes;
        } open[RELEASE_KINDS];
};
/* Abandons the probes. The struct can be used again. */
void release_done(struct release *r);

/* Does what is due. Call it every RELEASE_STEP_MS while the notice is valid. Returns the number of open
 * connections that it has released, or a negative errno. */
int release_step(struct release *r, const struct loss_notice *notice);

#endif
