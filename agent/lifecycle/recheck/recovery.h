/* The checks for what a recovery has not brought back. They read the API, unlike those of checks.h.
 *
 * The images and the manifests follow from present facts. The rest would leave no trace, so `recover` lists
 * it. What concerns only the recovered master is in the two files below. What concerns the cluster is in the
 * ConfigMap kube-system/triarch-recovery, with one key for each item:
 *
 *      node.NAME     {"labels": {KEY: VALUE}, "taints": [TAINT], "untainted": true}
 *      volume.NAME   {"claim": "NAMESPACE/NAME", "node": NAME, "path": PATH}
 *
 * A master deletes the key of an item that is done, and the operator that of an unwanted one. Errors are as
 * in agent/base/clients/kube.h. */
#ifndef AGENT_RECHECK_RECOVERY_H
#define AGENT_RECHECK_RECOVERY_H

#include "agent/base/clients/kube.h"
#include "agent/base/common/node_findings.h"
#include "agent/base/common/paths.h"

/* The keys of the objects that `recover --drop-unreadable` has omitted. The operator deletes the file. */
#define RECOVER_DROPPED TRIARCH_STATE_DIR "/dropped-objects.txt"
/* The bundle that the recovered master lacked: {"kubernetesVersion": VERSION, "id": the lost bundle.id}. */
#define RECOVER_BUNDLE TRIARCH_STATE_DIR "/missing-bundle.json"

struct config;
struct local_claim;
struct taints;

/* Lists the labels and taints that the operator has put on a lost master's Node, if there are any.
 * `configured` has the taints that a new master gets anyway. */
[[nodiscard]] int recovery_list_node(struct kube *k, const json_t *node, const struct taints *configured,
                                     struct error *e);
/* Lists a volume whose data was on the disk of a lost master, or of the machine that `node` has replaced. */
[[nodiscard]] int recovery_list_volume(struct kube *k, const char *node, const struct local_claim *claim,
                                       struct error *e);
/* Lists the bundle of `c` if this master lacks it. Call it before bundle.id is removed. */
[[nodiscard]] int recovery_list_bundle(const char *root, const struct config *c, struct error *e);

/* Adds the findings of the master out->node. `before` has those of the previous call. */
[[nodiscard]] int recheck_recovery(struct kube *k, const struct config *c, const struct node_findings *before,
                                   struct node_findings *out, struct error *e);
/* Adds only those that need no API. */
void recheck_recovery_files(const char *root, const struct config *c, struct node_findings *out);

#endif
