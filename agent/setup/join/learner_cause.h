/* Diagnosis of why this machine's learner does not catch up. etcd reports "not in sync with leader" for
 * every cause, so triarch collects facts about the machine and derives the cause from them. */
#ifndef AGENT_JOIN_LEARNER_CAUSE_H
#define AGENT_JOIN_LEARNER_CAUSE_H

#include "agent/base/config/settings.h"
#include "agent/machine/runtime/log_tail.h"
#include "agent/setup/join/learner.h"

struct learner_facts {
        const char *data_dir;
        uint64_t free_bytes;    /* in data_dir */
        uint64_t data_bytes;    /* size of the database and of an incoming snapshot */
        uint64_t data_progress; /* grows whenever data is added to those files */
        char unreached[320];    /* an unreachable peer URL of a voter, and the error */
        char refused[400];      /* a TLS error on a peer port, including ours */
        bool listens, answers;  /* our peer port */
        bool called;            /* another member is connected to it */
        char kubelet[32];       /* state of its unit; "" if unknown */
        char kubelet_said[LOG_TAIL_SIZE], etcd_said[LOG_TAIL_SIZE];
        uint64_t behind; /* as learner_behind() */
};

/* Collects the facts, which takes several seconds if packets are dropped. `voter` is a client for one of
 * `members`, and `own` points into `members`. */
void learner_probe(const char *root, const struct config *c, const struct etcd_client *voter,
                   const struct etcd_members *members, const struct etcd_member *own,
                   struct learner_facts *ret);
/* Returns only the fact `called`, without blocking. */
bool learner_has_peers(void);
/* Formats the cause and the remedy. Pure. */
void learner_cause(const struct learner_facts *f, char out[LEARNER_CAUSE_SIZE]);

#endif
