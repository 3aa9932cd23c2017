/* The first start of a learner's etcd, which runs without the kubelet.
 *
 * etcd serves clients once it has applied the raft entry that publishes its own attributes. A learner that
 * receives a snapshot, as every learner does since etcd 3.6, gets that entry inside the snapshot, and
 * publishes again only after seven seconds. A restart publishes again immediately. So triarch runs the pod
 * until it has the data, and the kubelet then performs the second start. */
#ifndef AGENT_JOIN_FIRST_START_H
#define AGENT_JOIN_FIRST_START_H

#include "agent/setup/join/context.h"

/* Runs the first start, after etcd's manifest is written and before the kubelet starts. If that is not
 * possible, leaves the start to the kubelet. Fails if the pod cannot be removed afterwards: such an etcd
 * must not be promoted, because nothing would restart it. */
[[nodiscard]] int join_first_start(struct join *join, struct error *e);

#endif
