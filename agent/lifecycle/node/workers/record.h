/* The state of the rollout over the workers, in two keys of etcd. They are apart from the record of the
 * masters' rollout, because workers catch up after it has ended.
 *
 *      WORKERS_OPTIONS_KEY   written by commands; it wakes triarch-watch.service on every master
 *      WORKERS_RECORD_KEY    written by compare-and-set by the coordinator (run.h)
 *
 * Both are JSON objects whose fields the tables in record.c list. Errors are as in
 * agent/base/clients/etcd.h, plus -EPROTO. */
#ifndef AGENT_WORKERS_RECORD_H
#define AGENT_WORKERS_RECORD_H

#include "agent/lifecycle/node/report.h"
#include "agent/state/generation/record.h"

#define WORKERS_OPTIONS_KEY RECORD_PREFIX "workers"
#define WORKERS_RECORD_KEY  "/triarch/workers/state"

enum { WORKERS_BATCH_MAX = 500, WORKERS_MEMBERS_MAX = 600, WORKERS_MEMBER_WHY = 256, WORKERS_TEXT = 900 };

struct workers_options {
        int64_t round; /* incremented to retry */
        int64_t max_unavailable;
        bool percent;
        bool no_eviction;
        int64_t application_timeout_us; /* optional; 0: the default */
        int64_t skip_from, skip_to;     /* the generations that leave the workers out; 0: none */
        int64_t resumed;                /* the generation for which the operator has continued the rollout */
        uint64_t revision;              /* 0: there is no key */
};
#define WORKERS_DEFAULTS { .max_unavailable = 10, .percent = true }
/* Parses the value of WORKERS_OPTIONS_KEY. Returns 0 or -EPROTO. Pure. */
int workers_options_parse(const char *text, size_t size, struct workers_options *ret);
[[nodiscard]] int workers_options_load(const struct etcd_client *c, struct workers_options *ret,
                                       struct error *e);
[[nodiscard]] int workers_options_store(const struct etcd_client *c, const struct workers_options *o,
                                        struct error *e);
/* Parses the value of --max-unavailable, such as "3" or "25%". The error has EXIT_INPUT. Pure. */
[[nodiscard]] int workers_parse_max_unavailable(const char *text, struct workers_options *o, struct error *e);
/* Returns the size of the batches that follow the first worker. Pure. */
size_t workers_batch_size(const struct workers_options *o, size_t workers);

/* What the coordinator does next for a member of the batch. */
enum workers_step {
        WORKERS_CORDON,
        WORKERS_DRAIN,
        WORKERS_SIGNAL,
        WORKERS_WAIT,
        WORKERS_RELEASE,  /* remove the signal and the cordon */
        WORKERS_DEFERRED, /* has left the batch without the change, and is tried again later */
        WORKERS_STEPS,
};
struct workers_member {
        char name[NODE_NAME_SIZE];
        enum workers_step step;
        bool drains, defers; /* `defers`: WORKERS_DEFERRED follows WORKERS_RELEASE */
        int64_t since_s;     /* wall clock: when the step began */
        int64_t deadline_s;  /* optional: of its drain, as in struct drain_report */
        char why[WORKERS_MEMBER_WHY];
};

enum workers_phase {
        WORKERS_PREPARING,
        WORKERS_PREPARED, /* the masters' rollout is still in progress */
        WORKERS_UPDATING,
        WORKERS_PAUSED,
        WORKERS_SKIPPED,
        WORKERS_HALTED,
        WORKERS_DONE, /* except for the workers that are off or stuck */
        WORKERS_PHASES,
};
struct workers_record {
        char coordinator[NODE_NAME_SIZE];
        int64_t beat; /* changes every few seconds while `active` */
        bool active;

        int64_t generation, round; /* this and the next two are from the goal (goal.h) */
        bool applies;
        char spec[NODE_SPEC_ID];
        bool prepared, verified; /* the wait for preparation is over; one worker has gone alone */
        bool ended;              /* the phase has been WORKERS_DONE for this generation and round */
        int64_t settled,
                progress_s; /* the most workers that were prepared, and when anything last advanced */

        char batch_spec[NODE_SPEC_ID];
        int64_t attempt;                /* of the batch; in its signal */
        struct workers_member *members; /* owned; has room for WORKERS_MEMBERS_MAX */
        size_t n_members;
        char last_chosen[NODE_NAME_SIZE]; /* the next batch begins after this name */

        char failed_spec[NODE_SPEC_ID], failed_on[NODE_NAME_SIZE], why[NODE_WHY]; /* "": not halted */

        /* For the operator. */
        enum workers_phase phase;
        int64_t total, updated, stuck; /* stuck: Ready, but left behind */
        char text[WORKERS_TEXT], package[WORKERS_TEXT], off[WORKERS_TEXT];
        char warning[WORKERS_TEXT / 2]; /* optional: the last wait that reached its limit */

        uint64_t revision; /* 0: there is no key */
};
void workers_record_done(struct workers_record *r);
const char *workers_phase_word(enum workers_phase p);
const char *workers_step_word(enum workers_step s);

/* Parses the record; `text` is NULL for an empty one. Frees what *ret held before. Returns 0, -EBADMSG,
 * -EPROTO or -ENOMEM. Pure. */
int workers_record_parse(const char *text, size_t size, struct workers_record *ret);
/* Returns a malloc'ed text, or NULL if out of memory. */
char *workers_record_render(const struct workers_record *r);
[[nodiscard]] int workers_record_load(const struct etcd_client *c, struct workers_record *ret,
                                      struct error *e);

#endif
