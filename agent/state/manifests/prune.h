/* The rules for deleting an object of the manifests, because it has left the files or must be replaced.
 * Errors are as in agent/base/clients/kube_any.h. */
#ifndef AGENT_MANIFESTS_PRUNE_H
#define AGENT_MANIFESTS_PRUNE_H

#include "agent/state/manifests/owners.h"

#define PRUNE_COMMAND "`triarch manifests apply --prune`"

/* It remembers which objects own volumes, so use one for a series of deletions, and not for longer. */
struct pruner {
        const struct manifest_set *set; /* the current objects; borrowed */
        bool discard;                   /* the operator has confirmed --prune */
        struct owners owners;
};
struct pruner pruner_begin(struct kube_any *api, const struct manifest_set *set, bool discard);
void pruner_done(struct pruner *p);

enum prune_outcome {
        PRUNE_DELETED,
        PRUNE_NOTHING,   /* it does not exist, or the set has it under another spelling */
        PRUNE_NOT_OURS,  /* triarch did not create it */
        PRUNE_PROTECTED, /* its deletion needs `discard` */
        PRUNE_IN_USE,    /* its deletion would destroy an object of the set, or that object's data */
};
enum { PRUNE_REASON_SIZE = 2 * KUBE_SUBJECT_SIZE + 64 };
struct prune_result {
        enum prune_outcome outcome;
        char reason[PRUNE_REASON_SIZE]; /* why it is kept; "" if its kind or annotation says so */
};
bool prune_is_kept(const struct prune_result *result);

/* Decides whether a live object may be deleted, by what its deletion would destroy. Fails if that is unknown.
 */
[[nodiscard]] int prune_decide(struct pruner *p, const struct kube_ref *ref, const json_t *live,
                               struct prune_result *ret, struct error *e);
/* Deletes an object that has left the files, if the rules allow it. */
[[nodiscard]] int prune_object(struct pruner *p, const struct kube_ref *ref, bool dry_run,
                               struct prune_result *ret, struct error *e);

#endif
