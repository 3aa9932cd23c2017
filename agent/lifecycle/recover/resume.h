/* The rule for the journal of an interrupted recovery that has already marked the lost masters as removed.
 * Pure. */
#ifndef AGENT_RECOVER_RESUME_H
#define AGENT_RECOVER_RESUME_H

#include <stddef.h>

struct resume_facts {
        size_t masters;          /* in the VIP's member list */
        size_t members;          /* in the local etcd; 0: unknown */
        bool swapped;            /* the recovered data has replaced the old data */
        bool data_lost;          /* the local data is missing, damaged or, after the swap, too old */
        bool written_since;      /* the old cluster has continued to work since the plan */
        bool other_snapshot;     /* --from names other data than the journal */
        bool disks, other_disks; /* --disk is given; it differs from the journal */
        bool go_back;
};
enum resume_verdict {
        RESUME_NONE, /* there is no journal */
        RESUME_CONTINUE,
        RESUME_AGAIN,    /* make a new plan for the same masters, because the operator asks for other data */
        RESUME_OUTDATED, /* the same, because the data has changed */
        RESUME_OBSOLETE, /* masters have joined since: discard the journal */
        RESUME_OTHER_SNAPSHOT, /* refuse */
        RESUME_OTHER_DISKS,    /* refuse */
};
enum resume_verdict resume_decide(const struct resume_facts *f);

#endif
