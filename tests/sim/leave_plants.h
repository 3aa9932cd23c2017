/* The invariants of leave_sim, and the faults that leave_plants.py plants in its copy of the product. */
#ifndef TESTS_SIM_LEAVE_PLANTS_H
#define TESTS_SIM_LEAVE_PLANTS_H

enum invariant {
        INVARIANT_NONE,
        /* No departure takes the majority while a missing replica can return within the limit, or while an
         * update is about to take another. Exceptions: the wait has lasted for the whole limit, the API has
         * failed for 30 s, the work is a repair, or Kubernetes does not show an unplanned outage yet. */
        INVARIANT_SAFE,
        /* A wait names an application that has a pod on the node, and is short or about to be. It is short
         * if the application has no ready pod, or a quota blocks the replica. */
        INVARIANT_NECESSARY,
        /* A wait ends by its printed deadline unless the cluster changes, and within the limit unless another
         * node leaves or returns. Exception: a master is out, and no limit was given. */
        INVARIANT_BOUNDED,
        /* An interrupted removal delays no other operation, and a killed command only for 20 s. */
        INVARIANT_CLEAN,
        /* No removal fails because it has waited, and no node is overtaken again and again. */
        INVARIANT_FAIR,
};

struct leave_fault {
        enum invariant violates;
        const char *text; /* NULL ends the table */
};
extern const struct leave_fault leave_faults[];
extern int leave_plant; /* the fault that is switched on, from 1; 0: none */

#endif
