/* The comparison of the nodes' system clocks: which one is wrong, how to say so, and the remedy. The agent's
 * health check, `triarch status` and all work that depends on the date decide with these functions. Pure. */
#ifndef AGENT_CLIENTS_CLOCK_COMPARE_H
#define AGENT_CLIENTS_CLOCK_COMPARE_H

#include "agent/base/common/node_name.h"
#include <jansson.h>

/* Kubernetes accepts a service account token with a leeway of one minute. A larger error causes other faults.
 */
constexpr int CLOCK_SERIOUS_S = 60;
enum { CLOCK_READINGS_MAX = 17, CLOCK_FINDINGS_MAX = CLOCK_READINGS_MAX / 2 };

struct clock_reading {
        const char *node;    /* borrowed */
        double offset_s;     /* its clock minus the local one */
        double error_s;      /* the offset is exact within this bound, whatever the delays were */
        double correction_s; /* if its chronyd has measured an error against a time server; otherwise 0 */
        bool has_server;     /* a time server outside the cluster has measured this clock */
        const char *source;  /* that server, if it is known; borrowed */
};
struct clock_readings { /* the local clock comes first */
        struct clock_reading v[CLOCK_READINGS_MAX];
        size_t n;
};
/* Adds a reading, if there is room. */
void clock_readings_add(struct clock_readings *all, struct clock_reading reading);

enum clock_vote {
        CLOCK_NO_MAJORITY, /* there are fewer than three clocks, or no majority of them agrees */
        CLOCK_WITH_MAJORITY,
        CLOCK_NEAR_MAJORITY, /* off by more than half the limit */
        CLOCK_OUTLIER,       /* a majority agrees, and each of its clocks certainly differs from this one */
};
/* Compares clock number `who` with the others. *ret_ahead_s is that clock minus the majority's. */
enum clock_vote clock_vote(const struct clock_readings *all, size_t who, double limit_s, double *ret_ahead_s);

enum clock_reference {
        CLOCK_BY_MAJORITY,
        CLOCK_BY_TIME_SOURCE,
        CLOCK_BY_API_SERVER,
        CLOCK_BY_ONE_MASTER, /* `other`. Either of the two clocks may be the wrong one */
        CLOCK_REFERENCES,
};
extern const char *const clock_reference_words[CLOCK_REFERENCES]; /* of the JSON output and the metrics */

/* Why a step to the reference could spread an error. */
enum clock_doubt {
        CLOCK_DOUBT_NONE,
        CLOCK_DOUBT_TIME_SOURCE, /* the time server of `objector` contradicts the reference */
        CLOCK_DOUBT_NO_MAJORITY, /* there are three clocks or more, and no majority of them agrees */
        CLOCK_DOUBTS,
};

struct clock_finding {
        char node[NODE_NAME_SIZE], other[NODE_NAME_SIZE];
        enum clock_reference reference;
        double ahead_s; /* the node's clock minus the reference */
        enum clock_doubt doubt;
        char objector[NODE_NAME_SIZE], source[64]; /* a node, and its time server; "": unknown */
};
struct clock_findings { /* the largest error comes first */
        struct clock_finding v[CLOCK_FINDINGS_MAX];
        size_t n;
};
/* Finds the clocks that are off by more than the limit. An error that all clocks share is not a finding. */
void clock_findings_of(const struct clock_readings *all, double limit_s, struct clock_findings *ret);
/* Returns the finding that calls this node's clock into question, or NULL. */
const struct clock_finding *clock_findings_about(const struct clock_findings *all, const char *node);
/* Sets the doubt of a finding about clock number `who`. This alone decides whether the remedy has a step. */
void clock_finding_weigh(struct clock_finding *f, const struct clock_readings *all, size_t who,
                         double limit_s);
bool clock_finding_is_serious(const struct clock_finding *f); /* false for NULL */

json_t *clock_findings_json(const struct clock_findings *all);
void clock_findings_read(const json_t *list, struct clock_findings *ret); /* skips invalid entries */

struct clock_text {
        char v[2 * NODE_NAME_SIZE + 384];
};
/* Returns "0.250 s", "10 minutes", "8 hours" or "2 years", without the sign. */
struct clock_text clock_amount_text(double seconds);
/* Returns "10 minutes ahead of the other masters' clocks". */
struct clock_text clock_error_text(const struct clock_finding *f);
/* Returns "the clock of host3 is 10 minutes ahead of the other masters' clocks". */
struct clock_text clock_finding_text(const struct clock_finding *f);
/* Returns the sentences that replace the remedy of a finding that has a doubt. */
struct clock_text clock_doubt_text(const struct clock_finding *f);

/* Restarts chronyd under any of its unit names, but only if it runs: a start would stop another time service.
 * systemd-timesyncd needs no restart, because the kernel tells it of a step. */
#define CHRONY_RESTART "systemctl try-restart 'chrony.*' 'chronyd*'"
/* The shell command that corrects a wrong clock, on any machine.
 *
 * `chronyc makestep` does nothing for minutes after a jump, because chronyd has dropped its samples. A
 * restart alone needs a time server. So the command takes the time from a new comparison, and stops there if
 * that finds no error. The restart discards the correction that chronyd may still be applying. Without a time
 * server, nothing else writes the hardware clock, whose error would return at the next boot. */
#define CLOCK_REMEDY                                                                                         \
        "step=$(triarch status --clock-step) && date -us \"$step\" && " CHRONY_RESTART                       \
        " && { [ ! -e " CLOCK_RTC_DEVICE " ] || hwclock -w; }"
#define CLOCK_RTC_DEVICE "/dev/rtc0"

#endif
