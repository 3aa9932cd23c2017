/* The pods that a removal would lose for good or start twice, for destroy_decide(), and the operator's
 * consent to that. Calls that take a client block, and return 0 or a negative errno with *e. */
#ifndef AGENT_REMOVE_LOSSES_H
#define AGENT_REMOVE_LOSSES_H

#include "agent/lifecycle/drain/table.h"
#include "agent/lifecycle/remove/assessment.h"

struct losses {                   /* initially zero */
        struct survey_table pods; /* private */
        bool unknown;             /* the caller has failed to list the pods */
};
void losses_done(struct losses *l);

/* Lists what the deletion of the Node would cost, if `need` is EVACUATION_SILENT, or a drain that evicts the
 * pods without a controller, if it is EVACUATION_DRAIN. Otherwise no pod runs, and nothing is lost. */
[[nodiscard]] int losses_read(struct kube *k, const char *node, enum evacuation_need need, struct losses *ret,
                              struct error *e);
/* Names the losses on standard error. Returns true if the operator must confirm them. */
bool losses_warn(const struct losses *l, const char *node);

/* A consent is a text with the line "volume UID" or "pod UID" for each loss that was named, or LOSSES_ANY. */
#define LOSSES_ANY "any\n"
/* Returns the malloc'ed consent to these losses, or NULL if out of memory. --yes would also answer any later
 * question, so it consents to any loss. */
char *losses_consent(const struct losses *l, bool yes);
/* Fails with -ECANCELED if the consent lacks one of the losses, or with -EAGAIN if they are unknown. The
 * message has no remedy. Pure. */
[[nodiscard]] int losses_check(const struct losses *l, const char *consent, const char *node,
                               struct error *e);
/* Combines losses_read() and losses_check() for a round of a drain. */
[[nodiscard]] int losses_check_drain(struct kube *k, const char *consent, const char *node, struct error *e);

#endif
