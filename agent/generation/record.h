/* What is declared: the generation that is *proven* on all masters, and at most one that is *wanted*, with
 * how far the masters are on the way there (rule 8 of agent/maintenance/lock_rules.h). One key in etcd,
 * written by compare-and-set. A cluster that was never changed has none.
 *
 * A change may need several generations, its *route*: etcd's bridge before the new Kubernetes, a new address
 * before the clients' files. Each of them is wanted in its time, and then proven. */
#ifndef AGENT_GENERATION_RECORD_H
#define AGENT_GENERATION_RECORD_H

#include "agent/clients/etcd.h"
#include "agent/generation/document.h"

#define DECLARED_PREFIX "/triarch/declared/"
#define DECLARED_KEY    DECLARED_PREFIX "state"

enum { DECLARED_NODE = 254, DECLARED_WHY = 1024, DECLARED_ROUTE = 5 };

enum declared_kind {
        DECLARED_CONFIG,
        DECLARED_ADOPT, /* what runs already is left as it is */
        DECLARED_UPGRADE,
        DECLARED_DOWNGRADE, /* of an upgrade that was over: all in the opposite order */
        DECLARED_KINDS,
};
enum declared_stage {
        DECLARED_PREPARE,  /* all at once: files are made ready and images had; nothing that runs changes */
        DECLARED_SNAPSHOT, /* one master */
        DECLARED_MASTERS,  /* one after the other */
        DECLARED_KUBELETS, /* those that ask the endpoint, and so may not be newer than any API server */
        DECLARED_PUBLISH,  /* one master: ConfigMaps and add-ons */
        DECLARED_HALTED,   /* refuted, and other masters have it: a person says where to go */
        DECLARED_STAGES,
};
enum declared_result { DECLARED_OPEN, DECLARED_VERIFIED, DECLARED_UNDONE, DECLARED_FAILED, DECLARED_RESULTS };

/* What a person has said beside the route. */
struct declared_options {
        int64_t settle_us;      /* how long each step must be well; 0: as rule 3 has it */
        bool overwrite;         /* others' changes give way */
        bool no_eviction;       /* pods are deleted, whatever their budgets say */
        bool undoes;            /* `config undo` has begun it */
        bool hold;              /* stop before the way back ends */
        char archive[PATH_MAX]; /* of images, on each master; "" */
};

/* Lists of names are JSON arrays, never NULL in a record that is open. All is owned. */
struct declared {
        int64_t last;              /* the highest number that a generation has had */
        json_t *proven, *previous; /* previous: NULL, or what `undo` goes back to */

        int64_t id; /* of the change that is under way, or was last; random */
        enum declared_kind kind;
        struct declared_options options;
        json_t *route;                    /* its first is wanted; empty: nothing is */
        json_t *order, *witnesses, *late; /* late: have their kubelet in DECLARED_KUBELETS */
        enum declared_stage stage;
        json_t *done;    /* with this stage */
        json_t *touched; /* may have something of the wanted generation */
        int64_t round;   /* one more whenever the way is taken anew, forth or back */
        bool first_hop;  /* nothing of the route is proven yet */
        bool back;       /* to the proven generation */
        bool alone;      /* only `refuter` goes back */
        bool published;  /* the cluster's objects may be those of the wanted generation */
        bool passed;     /* the last member of etcd may have its new minor: no way back */

        enum declared_result result;
        char refuter[DECLARED_NODE], why[DECLARED_WHY]; /* "": nothing was refuted */
        json_t *notes;                                  /* for people */

        uint64_t revision, at; /* of the key, 0: there is none; of the store when it was read */
};
void declared_done(struct declared *d);

const char *declared_kind_word(enum declared_kind k);
const char *declared_stage_word(enum declared_stage s);
const char *declared_result_word(enum declared_result r);

/* NULL: nothing is under way. Borrowed. */
static inline json_t *declared_wanted(const struct declared *d) {
        return json_array_get(d->route, 0);
}

/* Pure. -EBADMSG; -EPROTO: a later release wrote it. *ret is to be ended in each case. */
int declared_parse(const char *text, size_t size, struct declared *ret);
/* malloc'ed; NULL: no memory. */
char *declared_render(const struct declared *d);

/* 0 also where there is no key: ret->proven is NULL then. Errors as in agent/clients/etcd.h, and -EPROTO.
 * What *ret held is freed. */
int declared_load(const struct etcd_client *c, struct declared *ret, struct error *e);
/* 1 written; 0 somebody was faster. It is loaded anew before it is written again. */
int declared_store(const struct etcd_client *c, const struct declared *d, struct error *e);
/* Where there is no key: this master's configuration is the first generation. */
int declared_assume(struct declared *d, const struct config *own, struct error *e);

#endif
