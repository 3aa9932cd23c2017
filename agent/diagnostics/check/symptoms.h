/* The first half of the diagnosis: the meaning of each single reading. diagnosis.c merges equal symptoms of
 * several nodes into one finding. Pure. */
#ifndef AGENT_CHECK_SYMPTOMS_H
#define AGENT_CHECK_SYMPTOMS_H

#include "agent/diagnostics/check/problems.h"

struct check_symptom {
        const struct check_problem *problem;
        size_t from, to;
        char detail[CHECK_REASON_SIZE];
};

struct check_symptoms {
        struct check_symptom *v; /* the caller frees it */
        size_t n;
        bool out_of_memory;
        check_node_set tested[CHECK_TESTS], affected[CHECK_TESTS];
        int smallest_mtu, slowest_p99_us;
};

struct check_symptoms check_symptoms_find(const struct check_survey *s);

/* Checks whether CoreDNS or kube-proxy may only have missed the new Service. */
bool check_service_seems_unknown(const struct check_survey *s);

#endif
