/* The check for nodes whose kubelet waits for its serving certificate, or will wait at its next renewal,
 * because it reports an address that is not approved (agent/setup/approver/claims.h). Each master judges all
 * workers, and only it knows the addresses of its own interfaces. */
#ifndef AGENT_RECHECK_APPROVALS_H
#define AGENT_RECHECK_APPROVALS_H

#include "agent/base/clients/kube_watch.h"
#include "agent/base/common/node_findings.h"
#include "agent/setup/approver/claims.h"

#define CHECK_SERVING_CERTIFICATE "ServingCertificate"

enum { APPROVALS_CONFIRM_US = 10000000 };

struct approvals {                    /* starts as zeros */
        struct node_findings cluster; /* each master finds these itself, so they are not published */
        struct node_findings own;
        json_t *suspects;                /* {NODE: the monotonic time since which it has had a claim} */
        int64_t listing_us;              /* when the Nodes are listed again */
        char version[KUBE_VERSION_SIZE]; /* of the record at the last listing */
};
void approvals_done(struct approvals *a);
/* Replaces the findings if a listing is due, unless a request fails. A large cluster is listed less often,
 * but a finding clears as soon as the operator has approved the node. */
void approvals_update(struct approvals *a, struct kube *k, const struct config *c);
/* Replaces the findings with those of one listing. A node counts only after APPROVALS_CONFIRM_US, because a
 * join or a removal changes the record and the Node one after the other. Returns true if a node waits for
 * that confirmation. Pure. */
bool approvals_observe(struct approvals *a, const struct node_claims *claims, const char *self,
                       int64_t now_us);

#endif
