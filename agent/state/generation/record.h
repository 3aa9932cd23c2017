/* The record of the cluster's generations: the *current* generation (`current_gen`), which is verified on
 * all masters, and at most one *desired* generation, with the progress of its rollout (rule 8 of
 * agent/lifecycle/maintenance/lock_rules.h). It is one key in etcd, written by compare-and-set. A cluster
 * that was never changed has no such key.
 *
 * A change may need several generations, called its *route*: for example an intermediate etcd version
 * before the new Kubernetes version, or a new VIP before the clients' files. Each of them in order is
 * first desired and then becomes current. */
#ifndef AGENT_GENERATION_RECORD_H
#define AGENT_GENERATION_RECORD_H

#include "agent/base/clients/etcd.h"
#include "agent/state/generation/document.h"

#define RECORD_PREFIX "/triarch/declared/"
#define RECORD_KEY    RECORD_PREFIX "state"

enum { RECORD_NODE = 254, RECORD_WHY = 1024, RECORD_ROUTE = 5 };

enum record_kind {
        RECORD_CONFIG,
        RECORD_ADOPT, /* components that are already running are left as they are */
        RECORD_UPGRADE,
        RECORD_DOWNGRADE, /* reverts a completed upgrade, in the opposite order */
        RECORD_KINDS,
};
enum record_stage {
        RECORD_PREPARE,  /* all masters at once: prepare files and pull images, changing nothing live */
        RECORD_SNAPSHOT, /* one master */
        RECORD_REWRITE,  /* one master, only if generation_rewrites(): rewrite the Secrets */
        RECORD_MASTERS,  /* one master at a time */
        RECORD_KUBELETS, /* kubelets that use the endpoint, and so must not be newer than any API server */
        RECORD_PUBLISH,  /* one master: ConfigMaps and add-ons */
        RECORD_HALTED,   /* failed while other masters have the change: the operator decides */
        RECORD_STAGES,
};
enum record_result { RECORD_OPEN, RECORD_VERIFIED, RECORD_UNDONE, RECORD_FAILED, RECORD_RESULTS };

/* The operator's options for the change. */
struct record_options {
        int64_t settle_us;              /* how long each step must stay healthy; 0: the default of rule 3 */
        int64_t application_timeout_us; /* 0: the default */
        bool overwrite;                 /* overwrite drift */
        bool no_eviction;               /* delete pods regardless of their disruption budgets */
        bool undoes;                    /* started by `config undo` */
        bool hold;                      /* stop before the point of no return */
        char archive[PATH_MAX];         /* path of an image archive on each master, or "" */
};

/* The lists of names are JSON arrays, and are never NULL while a change is open. All fields are owned. */
struct record {
        int64_t last;                   /* the highest generation number used so far */
        json_t *current_gen, *previous; /* previous: the target of `undo`, or NULL */

        int64_t id; /* random ID of the current or last change */
        enum record_kind kind;
        struct record_options options;
        json_t *route;                    /* the first entry is the desired generation; empty if none */
        json_t *order, *witnesses, *late; /* late: masters whose kubelet changes in RECORD_KUBELETS */
        enum record_stage stage;
        json_t *done;    /* masters that have completed this stage */
        json_t *touched; /* masters that may have parts of the desired generation */
        /* If a stored record lacks these two lists, the next master is a canary again. */
        json_t *settled;   /* the components that have stayed healthy on a canary for the whole settle time */
        json_t *observed;  /* masters that have completed their steps, and still watch for a late failure */
        int64_t round;     /* incremented by each retry or rollback */
        int64_t compacted; /* etcd's revision after RECORD_REWRITE; otherwise 0 */
        bool first_hop;    /* no generation of the route is current yet */
        bool back;         /* rolling back to the current generation */
        bool alone;        /* only `failed_on` rolls back */
        bool published;    /* the cluster's objects may be those of the desired generation */
        bool passed;       /* the last etcd member may have its new minor version: no rollback */

        enum record_result result;
        char failed_on[RECORD_NODE], why[RECORD_WHY]; /* where and why it failed; "" if it did not */
        bool addons_failed; /* an updated add-on did not become ready; `notes` has the details */
        json_t *notes;      /* for the operator */

        uint64_t revision, at; /* the key's revision (0: no key); the store's revision at the read */
};
void record_done(struct record *rec);

const char *record_kind_word(enum record_kind k);
const char *record_stage_word(enum record_stage s);
const char *record_result_word(enum record_result r);

/* Returns the desired generation, or NULL if no change is in progress. Borrowed. */
static inline json_t *record_desired(const struct record *rec) {
        return json_array_get(rec->route, 0);
}

/* Parses the record. Returns -EBADMSG, or -EPROTO if a newer release wrote it. *ret needs record_done()
 * in every case. Pure. */
int record_parse(const char *text, size_t size, struct record *ret);
/* Returns a malloc'ed string, or NULL if out of memory. */
char *record_render(const struct record *rec);

/* Makes a deep copy, without the revisions. Returns 0 or a negative errno; *ret needs record_done(). */
int record_copy(const struct record *rec, struct record *ret);

/* Loads the record, and frees what *ret held before. Also returns 0 if the key does not exist; current_gen
 * is then NULL. Errors are as in agent/base/clients/etcd.h, plus -EPROTO. */
[[nodiscard]] int record_load(const struct etcd_client *c, struct record *ret, struct error *e);
/* Stores the record. Returns 1 if it was written, or 0 if another writer was first. The record must be
 * loaded again before the next write. */
[[nodiscard]] int record_store(const struct etcd_client *c, const struct record *rec, struct error *e);
/* Uses this master's configuration as the first generation if the key does not exist. */
[[nodiscard]] int record_assume(struct record *rec, const struct config *own, struct error *e);

#endif
