/* The pods of this master go elsewhere before its kubelet gets another minor version. Each call does what can
 * be done now, and returns within seconds. */
#ifndef AGENT_CHANGE_DRAIN_H
#define AGENT_CHANGE_DRAIN_H

#include "agent/clients/kube.h"

#define DRAIN_MARK  "triarch.dev/cordoned"      /* annotation: the cordon is ours, and goes again */
#define DRAIN_SINCE "triarch.dev/drained-since" /* pods that are made later stay */

/* 1: no pod is left that has to go; 0: *e says which one is waited for; negative: as kube.h. no_eviction:
 * pods are deleted, also those that no controller makes again. */
int drain_node(struct kube *k, const char *node, bool no_eviction, struct error *e);
/* A cordon of somebody else stays. */
int drain_end(struct kube *k, const char *name, struct error *e);

#endif
