/* Why this machine's learner does not catch up. etcd itself says "not in sync with leader" whatever the
 * cause, so the machine is looked at, and then the facts are judged. */
#ifndef AGENT_JOIN_LEARNER_CAUSE_H
#define AGENT_JOIN_LEARNER_CAUSE_H

#include "agent/config/settings.h"
#include "agent/join/learner.h"
#include "agent/runtime/log_tail.h"

struct learner_facts {
        const char *data_dir;
        uint64_t free_bytes;   /* there */
        uint64_t data_bytes;   /* of the database, and of a snapshot on its way */
        char unreached[320];   /* a voter's peer port that takes no connection from here, and why */
        char refused[400];     /* a peer port, ours too, with which TLS fails, and why */
        bool listens, answers; /* our peer port */
        bool called;           /* another member has a connection to it */
        char kubelet[32];      /* its unit's state; "": unknown */
        char kubelet_said[LOG_TAIL_SIZE], etcd_said[LOG_TAIL_SIZE];
        uint64_t behind; /* as learner_behind() */
};

/* Takes some seconds where packets are dropped. `voter` reaches one of `members`; `own` is among them. */
void learner_probe(const char *root, const struct config *c, const struct etcd_client *voter,
                   const struct etcd_members *members, const struct etcd_member *own,
                   struct learner_facts *ret);
/* The fact `called` alone, at once. */
bool learner_is_called(void);
/* Pure: the cause, and what to do about it. */
void learner_cause(const struct learner_facts *f, char out[LEARNER_CAUSE_SIZE]);

#endif
