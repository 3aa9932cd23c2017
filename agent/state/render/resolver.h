/* The choice of the resolv.conf that the kubelet gives to CoreDNS and other pods. CoreDNS exits if that file
 * has no name server, or one that leads back to CoreDNS. The kubelet starts no pod if the file is missing.
 * Such a node gets RESOLVER_OWN_FILE from the phase host/dns, so the Corefile is the same for all clusters.
 */
#ifndef AGENT_RENDER_RESOLVER_H
#define AGENT_RENDER_RESOLVER_H

#include "agent/base/config/context.h"

#define RESOLVER_OWN_FILE "/etc/resolv.triarch.conf"

struct resolver_servers {
        unsigned usable;
        unsigned
                looping; /* a loopback address, which is the pod's own, or the address of the cluster's DNS */
};
/* Counts the name servers in the text of a resolv.conf, and copies the lines that work in a pod to `out`.
 * Each argument may be NULL. */
struct resolver_servers resolver_scan(const char *text, const char *cluster_dns, FILE *out);
/* Returns NULL if pods can use the file, or else a static text such as "has no nameserver". */
const char *resolver_problem(const struct phase_ctx *ctx, const char *path);

/* Returns the host's file: systemd-resolved's list of upstream servers, or else /etc/resolv.conf. */
const char *resolver_host_file(const char *root);
/* Tests whether this node needs RESOLVER_OWN_FILE. An existing kubelet configuration keeps its choice. */
bool resolver_needs_own_file(const struct phase_ctx *ctx);
/* Returns the default for the kubelet's resolvConf, or NULL for /etc/resolv.conf. */
const char *resolver_for_kubelet(const struct phase_ctx *ctx);

#endif
