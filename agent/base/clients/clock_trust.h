/* The one check before work that depends on the date: whether this machine's clock can be trusted. */
#ifndef AGENT_CLIENTS_CLOCK_TRUST_H
#define AGENT_CLIENTS_CLOCK_TRUST_H

#include "agent/base/clients/clock_compare.h"
#include "agent/base/common/error.h"
#include <stdint.h>

enum { CLOCK_TOLERANCE_S = 300 }; /* certificates are backdated by this much */
#define CLOCK_OVERRIDE "--ignore-clock"

enum clock_trust {
        CLOCK_CONTRADICTED, /* by a majority of the masters, or on a worker by the API server */
        CLOCK_DISPUTED,     /* by another master or by the time source, but no majority decides */
        CLOCK_TRUSTED,      /* also if there is nothing to compare it with */
};
struct clock_check {
        enum clock_trust trust;
        struct clock_finding finding;         /* unless it is trusted */
        double offsets_s[CLOCK_READINGS_MAX]; /* the clocks of the other reachable masters, minus this one */
        size_t n_offsets;
};
/* Judges the first reading. Pure. */
void clock_check_of(const struct clock_readings *all, double tolerance_s, struct clock_check *ret);
/* Judges a master's clock by its agent's report, which may be NULL. Pure. */
void clock_check_status(const json_t *status, double tolerance_s, struct clock_check *ret);
/* Tells whether the clock may be off by a day or more. */
bool clock_doubts_date(const struct clock_check *check);

struct config;
/* Judges a master's clock by its agent's comparison, or by chronyd if no other master is reachable. The agent
 * is not asked with an alternate root. Blocks for a few seconds at most. */
void clock_check_master(const char *root, const struct config *c, struct clock_check *ret);
/* Asks only the agent. */
void clock_check_agent(const char *socket_path, double tolerance_s, struct clock_check *ret);
/* Judges a worker's clock by the API server's, with the tolerance CLOCK_SERIOUS_S. It is only disputed if its
 * own time server contradicts the API server. */
void clock_check_worker(const char *node, struct clock_check *ret);

/* Sets *e to "refusing to ACTION, because ...", with the remedy and the override. Returns -EINVAL. */
[[nodiscard]] int clock_refuse(const struct clock_check *check, const char *action, struct error *e);
/* Checks a master's clock, and refuses unless it has at least that trust. */
[[nodiscard]] int clock_require(const char *root, const struct config *c, enum clock_trust least,
                                const char *action, struct error *e);
/* Does the same for automatic work, which has no override. */
[[nodiscard]] int clock_allows_step(const struct config *c, enum clock_trust least, struct error *e);

/* Tells whether a time server agrees with this clock. chronyd notices a serious jump at once. */
bool chrony_confirms_clock(uint16_t port);
/* Returns the name of chronyd's unit on this machine, or "" if chrony is not installed. */
const char *chrony_unit_here(void);

#endif
