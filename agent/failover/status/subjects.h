/* The subjects of a report that can be unknown, each with its fact (agent/base/common/fact.h). The verdict
 * has rules of its own for their faults, and learns here only whether they could be checked. Pure.
 *
 * To report something new, add its subject. No verdict is "healthy" until its source sets the fact. */
#ifndef AGENT_STATUS_SUBJECTS_H
#define AGENT_STATUS_SUBJECTS_H

#include "agent/base/common/fact.h"
#include <jansson.h>

enum subject {
        /* These values are the bits of a field in the INFO message. */
        SUBJECT_COMPONENTS,
        SUBJECT_CERTIFICATES,
        SUBJECT_REPEATED_CHECKS,
        SUBJECT_ETCD_SPACE,
        SUBJECT_READ_PROBE,
        SUBJECTS_SHARED,

        SUBJECT_CLOCKS = SUBJECTS_SHARED,
        SUBJECT_OTHER_MASTERS,
        SUBJECT_ETCD_MEMBERS,
        SUBJECT_ETCD_ALARMS,
        SUBJECT_ROLLOUT,
        SUBJECT_LOCK,
        SUBJECT_SHUTDOWN,
        SUBJECT_ENDPOINT,
        SUBJECT_SNAPSHOTS,
        SUBJECT_CAPACITY,
        SUBJECT_ADDONS,
        SUBJECT_SERVICES,
        SUBJECTS,
};

struct subject_info {
        const char *name;  /* in JSON and the metrics */
        const char *label; /* follows "cannot check" */
        bool by_agent, by_command;
        bool limits_tolerance; /* a fault of it lowers the failure tolerance */
};
extern const struct subject_info subject_table[SUBJECTS];

struct facts { /* all are missing if it is zeroed */
        struct fact v[SUBJECTS];
};
struct facts facts_all(struct fact f);
/* Returns the missing facts, with one bit for each subject. */
unsigned facts_missing(const struct facts *all);

struct facts_text {
        char v[FACT_REASON_SIZE + 512];
};
/* Lists the subjects with these bits: "the clocks and the add-ons". */
struct facts_text subjects_text(unsigned bits);
/* Describes the i-th group of missing facts that have the same reason: "cannot check SUBJECTS (for AGE):
 * REASON". Returns false after the last group. */
bool facts_missing_at(const struct facts *all, size_t i, struct facts_text *ret);

/* Returns the list that docs/reference/json.md describes as `unknown`. */
json_t *facts_json(const struct facts *all);
/* Reads that list, in which the known subjects are absent. Without a list, the agent is an older release. */
struct facts facts_read(const json_t *list);

#endif
