/* The catalog of the problems that `triarch check` can report, with their likely causes. */
#ifndef AGENT_CHECK_PROBLEMS_H
#define AGENT_CHECK_PROBLEMS_H

#include "agent/diagnostics/check/diagnosis.h"

enum check_problem_id {
        PROBLEM_NOT_READY,
        PROBLEM_NO_START,
        PROBLEM_TOO_SLOW,
        PROBLEM_NO_PROGRAM,
        PROBLEM_NO_IMAGE,
        PROBLEM_REJECTED,
        PROBLEM_UNSUPPORTED,
        PROBLEM_BLOCKED_VXLAN,
        PROBLEM_BLOCKED_WIREGUARD,
        PROBLEM_BLOCKED,
        PROBLEM_BLOCKED_LOCALLY,
        PROBLEM_ONLY_PINGS,
        PROBLEM_BLACK_HOLE,
        PROBLEM_LOWER_MTU,
        PROBLEM_NO_PINGS,
        PROBLEM_SERVICE_NETWORK,
        PROBLEM_SERVICE_POD,
        PROBLEM_SERVICE_HOST,
        PROBLEM_SERVICE_ROUTE,
        PROBLEM_DNS_NETWORK,
        PROBLEM_DNS_SILENT,
        PROBLEM_DNS_WRONG,
        PROBLEM_API_SILENT,
        PROBLEM_API_DENIED,
        PROBLEM_ADDRESS_UNUSED,
        PROBLEM_LOGS_PORT,
        PROBLEM_LOGS_TLS,
        PROBLEM_LOGS_OTHER,
        PROBLEM_PORT_BLOCKED,
        PROBLEM_PORT_CLOSED,
        PROBLEM_SOCKET_CLOSED,
        PROBLEM_NO_SESSION,
        PROBLEM_NO_AGENT,
        PROBLEM_DISK_TOO_SLOW,
        PROBLEM_DISK_SLOW,
        PROBLEM_NO_METRICS,
        PROBLEM_POLICY_UNUSABLE,
        PROBLEM_POLICY_IGNORED,
        PROBLEM_POLICY_BLOCKS,
};

enum check_scope {
        CHECK_ON,      /* one node */
        CHECK_BETWEEN, /* two nodes, of which either may be at fault */
        CHECK_TOWARD,  /* the second node is the likely one */
};

struct check_problem {
        enum check_test test;
        enum check_result result;
        enum check_scope scope;
        const char *text, *cause;
};

extern const struct check_problem check_problems[];

#endif
