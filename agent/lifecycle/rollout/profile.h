/* The parts of a rollout that change `profile` or `kubeletServingCertificates` (agent/base/config/profile.h).
 * API servers may verify kubelets only while all kubelets have signed certificates, so the route between
 * `unmanaged` and `verified` leads through `signed`. */
#ifndef AGENT_ROLLOUT_PROFILE_H
#define AGENT_ROLLOUT_PROFILE_H

#include "agent/lifecycle/rollout/rendered.h"

/* Tells whether the route needs the intermediate generation. Pure. */
bool profile_needs_signed_hop(const struct config *from, const struct config *to);
/* Describes how the kubelets' serving certificates change between two generations, or returns NULL. Pure. */
const char *profile_kubelet_stage(const json_t *from, const json_t *to, const struct config *own);

/* Reports the pods that the new profile would reject or lock out, and the nodes whose addresses are not
 * approved. */
void profile_survey(const struct config *own, const struct config *from, const struct config *to,
                    json_t *findings);

/* Tells whether the rollout is about to make the API servers verify kubelets, and has not begun to do so.
 * Pure. */
bool profile_waits_for_kubelets(const struct declared *d);
/* Prepares this master for the desired generation. While profile_waits_for_kubelets(), fails with the reason
 * in *e until the kubelet of every Ready node serves a certificate from the cluster's CA. */
int profile_prepare(const struct etcd_client *c, const struct declared *d, const struct config *own,
                    struct error *e);
/* Adapts this master's kubelet files and its approver after its configuration file has changed from one text
 * to the other. */
int profile_activate(const char *before, const char *after, struct error *e);
/* Removes the kubelet's signed certificate if the same change ends its use. Call it after the kubelet's files
 * have changed. */
int profile_forget_certificate(const char *before, const char *after, struct error *e);

#endif
