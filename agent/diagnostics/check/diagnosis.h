/* The diagnosis of `triarch check`: a result for each test, and for each problem the nodes and the likely
 * cause. A test passes only if it has readings for every node to which it applies. Pure. */
#ifndef AGENT_CHECK_DIAGNOSIS_H
#define AGENT_CHECK_DIAGNOSIS_H

#include "agent/diagnostics/check/survey.h"

typedef uint64_t check_node_set; /* bit i stands for the survey's node i */
#define CHECK_NODE(i) ((check_node_set)1 << (i))

enum check_test {
        CHECK_TEST_PODS,
        CHECK_TEST_NETWORK,
        CHECK_TEST_MTU,
        CHECK_TEST_SERVICE,
        CHECK_TEST_DNS,
        CHECK_TEST_API,
        CHECK_TEST_LOGS,
        CHECK_TEST_PORTS,
        CHECK_TEST_DISK,
        CHECK_TEST_POLICY,
        CHECK_TESTS,
};
enum check_result { CHECK_PASSED, CHECK_WARNING, CHECK_SKIPPED, CHECK_FAILED }; /* the highest one counts */
enum { CHECK_FINDINGS = 32, CHECK_TEXT_SIZE = 2048 };

struct check_finding {
        enum check_result result;
        check_node_set nodes;
        char message[CHECK_TEXT_SIZE];
        const char *cause; /* static; includes the remedy */
};

struct check_verdict {
        const char *name;
        enum check_result result;
        bool applies; /* if false, it is skipped without making the diagnosis incomplete */
        check_node_set untested;
        char summary[CHECK_TEXT_SIZE];
        struct check_finding findings[CHECK_FINDINGS]; /* further ones count only toward the result */
        size_t n_findings;
};

struct check_diagnosis { /* too large for the stack */
        enum check_result result;
        struct check_verdict tests[CHECK_TESTS];
};

/* Overwrites *ret. Returns 0 or -ENOMEM. */
int check_diagnose(const struct check_survey *s, struct check_diagnosis *ret);

#endif
