/* The write of one object of the manifests to the API server, which a run and its preview share. */
#ifndef AGENT_MANIFESTS_WRITE_H
#define AGENT_MANIFESTS_WRITE_H

#include "agent/state/manifests/prune.h"

enum write_outcome {
        WRITE_UNCHANGED,
        WRITE_CREATED,
        WRITE_UPDATED,
        WRITE_REPLACED, /* a Helm hook that cannot be changed in place */
        WRITE_SKIPPED,  /* such a hook that is only for the installation */
        WRITE_OMITTED,  /* a hook that an undo does not run */
        WRITE_KEPT,     /* a hook whose replacement would delete a volume */
};
struct write_options {
        bool dry_run;
        bool undo;             /* the object is that of an earlier generation */
        struct pruner *pruner; /* decides whether a hook may be deleted */
};
struct write_result {
        enum write_outcome outcome; /* only after a success */
        bool existed;
        bool collides; /* it has failed because another object holds something that only one can have */
        bool inexact;  /* the dry run kept fields that the real write removes, which may explain a failure */
        struct kube_remarks remarks;
        struct prune_result kept; /* for WRITE_KEPT */
};

/* Applies the object. Returns 0, or a negative errno as in agent/base/clients/kube_any.h with the file and
 * line in *e. *ret is set in every case. Neither has a value of a Secret. */
[[nodiscard]] int manifest_write(struct kube_any *api, const struct manifest *m, struct write_options options,
                                 struct write_result *ret, struct error *e);

#endif
