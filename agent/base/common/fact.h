/* The result of one check, for reports: good, bad, or unknown with a reason and an age. A zeroed fact is
 * unknown, so a check that returns early, or never runs, cannot count as good. Facts change only reports,
 * never a failover or the maintenance lock. Pure. */
#ifndef AGENT_BASE_FACT_H
#define AGENT_BASE_FACT_H

#include "agent/base/util/macros.h"
#include <stdint.h>

enum { FACT_REASON_SIZE = 512 };

enum fact_state { FACT_UNKNOWN, FACT_GOOD, FACT_BAD };
/* Why a fact is unknown. */
enum fact_cause {
        FACT_UNCHECKED, /* nothing has set it */
        FACT_FAILED,    /* the read failed, or was refused */
        FACT_STALE,     /* the last result is too old */
        /* These are expected, and raise no alarm. */
        FACT_STARTING,      /* the first result is not due yet */
        FACT_UNPRIVILEGED,  /* the check needs root */
        FACT_DISABLED,      /* the feature is off, or does not exist on this machine */
        FACT_OLDER_RELEASE, /* the source does not report it yet */
};

struct fact {
        enum fact_state state;
        enum fact_cause cause;         /* valid if the state is FACT_UNKNOWN */
        int64_t age_s;                 /* of the last result; 0: it is from now, or there is none */
        char reason[FACT_REASON_SIZE]; /* with the remedy, but no final period; not sanitized; may be "" */
};

struct fact fact_good(void);
/* These cut a long reason between two UTF-8 characters. */
struct fact fact_bad(const char *format, ...) PRINTF_LIKE(1, 2);
struct fact fact_unknown(enum fact_cause cause, const char *format, ...) PRINTF_LIKE(2, 3);
/* Returns an unknown fact whose cause needs no further reason, such as FACT_DISABLED. */
struct fact fact_skipped(enum fact_cause cause);

/* Tells whether a result is too old to use. So is one from as far in the future: a clock was set back since,
 * and its real age is unknown. */
bool fact_is_stale(int64_t age_s, int64_t limit_s);
/* Returns `f` with this age. If that is stale, the result is unknown, and `advice` is its reason. */
struct fact fact_aged(struct fact f, int64_t age_s, int64_t limit_s, const char *advice);

/* Tells whether the fact is unknown although it should be known. That forbids the verdict "healthy". */
bool fact_is_missing(const struct fact *f);

const char *fact_state_name(enum fact_state state); /* "unknown" */
const char *fact_cause_name(enum fact_cause cause); /* "olderRelease" */

#endif
