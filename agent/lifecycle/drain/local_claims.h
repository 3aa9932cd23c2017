/* The claims whose volumes exist on only one node: the volume's node affinity matches no other node, or it is
 * a hostPath volume without an affinity, which a pod on that node uses. */
#ifndef AGENT_DRAIN_LOCAL_CLAIMS_H
#define AGENT_DRAIN_LOCAL_CLAIMS_H

#include "agent/lifecycle/drain/survey.h"
#include "agent/lifecycle/drain/table.h"

struct local_claim {
        char namespace[SURVEY_NAMESPACE_SIZE], name[SURVEY_NAME_SIZE];
        char volume[SURVEY_NAME_SIZE], path[SURVEY_NAME_SIZE]; /* the path is "" for a CSI volume */
        bool released, creates_path;                           /* as in struct survey_volume */
        const struct claim_affinity *affinity;                 /* private */
        bool used;                                             /* private */
};

struct local_claims { /* initially zero */
        struct survey_table claims, affinities;
        bool has_unpinned; /* a hostPath volume lacks an affinity */
};
void local_claims_done(struct local_claims *c);

/* Reads the volumes and, only if it needs them, the nodes and the pods of `node`. If that Node was deleted,
 * it is assumed to have had the usual hostname label. With `node` NULL, only local_claims_pin() is useful.
 * Errors are as in kube.h, with -EMSGSIZE for more than about 30,000 volumes with an affinity. */
[[nodiscard]] int local_claims_read(struct kube *k, const char *node, struct local_claims *c,
                                    struct error *e);
/* Iterates over the claims of that node. *position starts at 0. Returns NULL after the last one. */
const struct local_claim *local_claims_next(const struct local_claims *c, const char *node, size_t *position);
/* Checks whether a volume's affinity keeps the pod from starting on any other node. */
bool local_claims_pin(const struct local_claims *c, const struct survey_pod *pod);

/* The pure steps of local_claims_read(), in this order. They are callbacks for a struct local_claims. */
int local_claims_add_volume(void *claims, const struct survey_volume *volume);
int local_claims_add_node(void *claims, const struct survey_node *node);
int local_claims_add_pod(void *claims, const struct survey_pod *pod);

#endif
