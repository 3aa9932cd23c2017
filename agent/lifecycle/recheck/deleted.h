/* The checks for what an operator may have deleted on purpose: the objects of init's phases, the permissions
 * of admin.conf, and the keys of the CAs. They restore nothing.
 *
 * The configuration does not show what a cluster has ever had: it may be adopted, and only the first master
 * knows which phases init skipped. So an object is missing only if another one of its group is left, or if
 * this master has seen the group. It notes that in the annotation SEEN_KEY of its Node, which a snapshot
 * restores together with the objects.
 *
 * A round sends one small request for each object, whatever the size of the cluster. Errors are as in
 * agent/base/clients/kube.h. */
#ifndef AGENT_RECHECK_DELETED_H
#define AGENT_RECHECK_DELETED_H

#include "agent/base/clients/kube.h"
#include "agent/base/common/fact.h"
#include "agent/base/common/node_findings.h"
#include "agent/base/config/settings.h"

#define SEEN_KEY           "triarch.dev/seen" /* words: names of groups, and "CA:ID" for the key of a CA */
#define CHECK_ADMIN_ACCESS "AdminAccess"

struct deleted {                      /* starts as zeros */
        struct node_findings cluster; /* each master finds these itself, so they are not published */
        struct node_findings own;
        int64_t checked_us;
};
void deleted_done(struct deleted *d);
/* Replaces the findings, unless a request fails. `k` has the credentials of admin.conf. A rollout changes the
 * configuration before the objects, so only the permissions are checked during one. */
void deleted_update(struct deleted *d, struct kube *k, const struct config *c, bool in_rollout);

/* Explains a request that has failed with -EPERM. The result is bad, or else unknown because the API server
 * is still starting or the operator has silenced the check. */
struct fact deleted_admin_access(struct kube *k, const struct config *c);
/* The result is bad if the add-on has lost its workload, nothing may have replaced it, and the operator has
 * not accepted that. */
struct fact deleted_addon(struct kube *k, const struct config *c, const char *addon);

/* Sets a remedy that copies a file which all masters share from another one. Does nothing without one. */
void deleted_advise_copy(const struct config *c, const char *root, const char *file,
                         struct node_findings *out);

#endif
