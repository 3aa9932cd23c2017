/* The objects that a cluster with a pool has: the allocator's ServiceAccount and its permissions, the
 * ConfigMap of claims, and an admission policy.
 *
 * kube-proxy on every node redirects the traffic for any address in a Service's spec.externalIPs or status
 * (CVE-2020-8554). The policy therefore rejects a VIP in both places, and a pool address unless the allocator
 * writes it. Errors are as in agent/base/clients/kube.h. */
#ifndef AGENT_SERVICES_OBJECTS_H
#define AGENT_SERVICES_OBJECTS_H

#include "agent/base/clients/kube.h"
#include "agent/base/config/settings.h"

/* Renders them as an array. Pure. */
[[nodiscard]] int service_objects(const struct config *c, json_t **ret, struct error *e);
/* Creates or updates the objects. Existing claims are kept. */
[[nodiscard]] int service_objects_apply(struct kube *k, const struct config *c, struct error *e);
[[nodiscard]] int service_objects_delete(struct kube *k, const struct config *c, struct error *e);

/* Writes alternatives for a regular expression that match the address in every spelling that the API server
 * accepts, if case is ignored: with leading zeros, IPv4-mapped, and with any "::". Pure. */
void service_address_pattern(FILE *f, const struct vrrp_ip *ip);

#endif
