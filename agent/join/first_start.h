/* The first start of a learner's etcd, without the kubelet.
 *
 * etcd serves once it has applied its own announcement. A learner that gets a snapshot, as each one does
 * since etcd 3.6, finds the announcement inside it, and repeats it only after seven seconds. A second start
 * repeats it at once. So the pod runs until it has the data, and the kubelet's start is the second. */
#ifndef AGENT_JOIN_FIRST_START_H
#define AGENT_JOIN_FIRST_START_H

#include "agent/join/run.h"

/* The step between etcd's manifest and the kubelet. Where it cannot help, it leaves the work to the kubelet.
 * It fails where its pod cannot be removed: that etcd must not get a vote, as nobody would restart it. */
int join_first_start(struct join *j, struct error *e);
/* Remove the pod that a killed join has left, if any. */
int join_first_end(const char *root, struct error *e);

#endif
