/* The kubelet's record of a pull in progress (KEP-2535).
 *
 * A kubelet that finds such a record at its start assumes that the image came from that pull, with unknown
 * credentials. Unless its policy is NeverVerify, it then runs the image only after another pull. A worker
 * without a registry gets into that state in an upgrade, if the new kube-proxy pod arrives before its image.
 */
#ifndef AGENT_RUNTIME_PULL_INTENT_H
#define AGENT_RUNTIME_PULL_INTENT_H

/* Removes the record, if there is one. Call it only for an image that triarch has just loaded. */
void pull_intent_remove(const char *image);

#endif
