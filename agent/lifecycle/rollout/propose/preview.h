/* The preview of a proposal: what its rollout would do, and what blocks it. */
#ifndef AGENT_ROLLOUT_PREVIEW_H
#define AGENT_ROLLOUT_PREVIEW_H

#include "agent/lifecycle/node/package.h"
#include "agent/lifecycle/rollout/apply/forecast.h"
#include "agent/lifecycle/rollout/propose/preview_wire.h"
#include "agent/lifecycle/rollout/propose/proposal.h"
#include "agent/lifecycle/rollout/propose/route.h"

enum { PREVIEW_PURPOSE = 200 };
struct preview_generation {
        int64_t number;
        char kubernetes[RENDERED_TAG], etcd[RENDERED_TAG];
        char purpose[PREVIEW_PURPOSE]; /* why the route has it, or "" */
        const char *key, *value; /* a feature's field in JSON, or NULL; the value defaults to `purpose` */
        bool follows_goal;       /* a feature has added it after the proposed configuration */
};
/* Returns the number and the versions of a generation. */
struct preview_generation preview_versions(const json_t *generation);

struct preview_master { /* all fields are borrowed from `answer` (preview_wire.h) */
        json_t *answer, *findings;
        const char *node, *differences, *api_server, *etcd, *kubelet, *runtime;
        const char *restarts[2 * PLAN_PARTS]; /* ends with NULL */
        bool responded, witness, late;
};
struct preview_master preview_master_of(json_t *answer);

struct preview_worker {
        char name[NODE_NAME_SIZE], kubelet[KUBELET_VERSION];
        bool syncs, drains; /* `syncs`: it runs `triarch node sync` */
        char *action;       /* owned: what changes if it syncs, or else the operator's command; may be "" */
};
struct preview_workers {
        struct preview_worker *v;
        size_t n, synced, changed; /* all; those that sync; those that sync and change */
        size_t batch;              /* 0: they are skipped */
};
/* Empties the list. */
void preview_workers_done(struct preview_workers *all);
json_t *preview_workers_json(const struct preview_workers *all);

/* The operator's options that the rollout's record does not have. */
struct preview_options {
        bool fetch; /* the masters pull their images now */
        bool masters_only, skip_workers;
        const char *max_unavailable; /* valid, or NULL */
};

struct preview {
        struct preview_options options;
        bool no_eviction;
        int64_t application_timeout_us;
        struct preview_request request;
        struct preview_generation generations[1 + RECORD_ROUTE]; /* the current one, then the route */
        struct preview_master masters[ETCD_MAX_MEMBERS];         /* in rollout order */
        size_t n_route, n_masters;
        struct preview_workers workers;
        char *addons;  /* their diff, or NULL */
        char *objects; /* the diff of other objects, which a feature changes after the rollout; or NULL */
        const struct proposal *proposal;
        char images[512];                /* the tags that change: "etcd OLD -> NEW, flannel OLD -> NEW" */
        char rollback[512];              /* how to roll the change back, or "" */
        json_t *findings;                /* about the cluster (finding.h); borrowed from the proposal */
        json_t *steps;                   /* a list of step_list_add() */
        json_t *disruptions, *overflows; /* the details of some findings, for the JSON output; may be NULL */
        json_t *answers;                 /* backs `masters` */
};
void preview_done(struct preview *p);

/* Asks the masters and checks the cluster. *ret borrows from the arguments, and needs preview_done() in every
 * case. */
[[nodiscard]] int preview_make(const struct session *s, const struct proposal *proposal,
                               const struct record_options *options, const struct preview_options *how,
                               struct preview *ret, struct error *e);
size_t preview_errors(const struct preview *p);
/* Returns the object that docs/reference/json.md describes under "Preview". */
json_t *preview_json(const struct preview *p);
/* Begins the previewed change in *rec, in memory. */
void preview_begin(const struct preview *p, const struct record_options *options, int64_t id,
                   struct record *rec);
void preview_forecast_input(const struct preview *p, struct forecast_input *ret);

#endif
