/* The deadline of a wait for applications. rule.c finds the reasons to wait, and this file keeps the printed
 * deadline true: only a change that matters moves it, and nothing but another node's departure or return
 * moves it beyond the limit. Pure, and internal to rule.c.
 *
 * For example, a node has a replica of db and one of broken. Its limit is 15 minutes:
 *
 *   12:00:00  db-2 has not been created, and broken has no ready pod    until 12:00:20, 12:15:00 at most
 *   12:00:08  a pod of broken restarts, which gains nothing             no change
 *   12:00:10  db-2 is created, and starts                               until 12:15:00, and not 12:15:10
 *   12:03:00  db-2 is ready, and broken has had its 20 seconds          the node leaves
 *
 * The memory has times of the monotonic clock. All results are of the wall clock. */
#ifndef AGENT_DRAIN_DEADLINE_H
#define AGENT_DRAIN_DEADLINE_H

#include <stddef.h>
#include <stdint.h>

struct rule_application;
struct rule_facts;
struct rule_verdict;

enum { DEADLINE_WATCHES = 512 }; /* beyond that, applications displace each other, and count as changed */

struct deadline_memory {            /* initially zero */
        int64_t begun_s, waited_s;  /* the first and the last verdict to wait */
        int64_t asked_s, failing_s; /* the last verdict; since when the API fails */
        int64_t printed_s;          /* the deadline of the last verdict; 0: none, or withdrawn */
        int64_t renewed_s;          /* the last event that concerns all applications */
        size_t n_watches;
        struct deadline_watch { /* of an application that is or was short */
                uint64_t id, digest;
                int64_t changed_s;
                bool is_broken; /* it had no ready pod, and has not had a majority since */
        } watches[DEADLINE_WATCHES];
};

/* Each verdict begins with this call, and ends with deadline_settle(). */
void deadline_begin(struct deadline_memory *m, const struct rule_facts *f);

/* Notes the state of an application. Returns the time of its last change that is worth a wait, or 0. */
int64_t deadline_watch(struct deadline_memory *m, const struct rule_facts *f,
                       const struct rule_application *app, bool is_short, bool has_standbys);
/* Follows the last deadline_watch(). Returns until when the controllers may react to a change at that time.
 */
int64_t deadline_of_doubt(struct deadline_memory *m, const struct rule_facts *f, int64_t changed_s,
                          bool has_departure);
/* Replaces both calls above while the API fails. Returns until when it may recover. */
int64_t deadline_of_failure(struct deadline_memory *m, const struct rule_facts *f);

/* Shortens the verdict's deadline to the printed one and to the limit, and sets `waits` and `limit_s`. */
void deadline_settle(struct deadline_memory *m, const struct rule_facts *f, bool has_departure,
                     struct rule_verdict *v);
/* Checks whether the reason had expired before the wait or the last return, and is not worth a warning. */
bool deadline_is_old(const struct deadline_memory *m, const struct rule_facts *f,
                     const struct rule_verdict *v);

#endif
