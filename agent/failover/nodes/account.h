/* The ServiceAccount with which the members watch the cluster, vote and withdraw endpoints. The service
 * applies its objects itself, so they also reach upgraded and adopted clusters. */
#ifndef AGENT_NODES_ACCOUNT_H
#define AGENT_NODES_ACCOUNT_H

#include "agent/base/clients/kube.h"

#define LOSS_OBJECT "triarch-node-loss" /* the name of the account, and of the ConfigMap with the ballots */

enum loss_access { LOSS_ACCESS_WATCH, LOSS_ACCESS_REPORT, LOSS_ACCESS_ACT }; /* each includes those before */
enum { LOSS_TOKEN_S = 7200 };                                                /* longer than a watch lasts */

extern const struct kube_ref loss_ballots_ref, loss_fallback_ref; /* see ballot.h */
extern const struct kube_ref loss_notice_ref;                     /* see notice.h */

/* Grants this access, revokes any wider one, and requests a token. *ret_token is malloc'ed and secret. Errors
 * are as in agent/base/clients/kube.h. */
[[nodiscard]] int loss_account_prepare(struct kube *admin, enum loss_access access, char **ret_token,
                                       struct error *e);
/* Creates the objects of this access that are missing. */
[[nodiscard]] int loss_account_restore(struct kube *admin, enum loss_access access, struct error *e);
/* Returns the objects of the widest access and of the probe, as an array. */
[[nodiscard]] int loss_objects(json_t **ret, struct error *e);
/* Creates READS_LEASE (health/reads.h), and lets the agents read it without queuing. It is separate from the
 * account, because a failover must work even if an admission policy rejects these objects. */
[[nodiscard]] int loss_probe_prepare(struct kube *admin, struct error *e);
/* Notes in the workers' ConfigMap, if that exists, whether nodeFailover is enabled. */
[[nodiscard]] int loss_publish_enabled(struct kube *admin, bool enabled, struct error *e);
/* Reads that note with a kubelet's credentials. Sends a request only if `workers_map` is NULL or has no note.
 */
[[nodiscard]] int loss_read_enabled(struct kube *k, const json_t *workers_map, bool *ret, struct error *e);

#endif
