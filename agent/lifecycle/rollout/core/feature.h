/* The interface between the rollout engine and its features. docs/contributing/hacking.md defines the terms.
 *
 * Every member is optional. The hooks of all features run for every rollout, in the order of feature_list, so
 * each hook first checks whether the change concerns it. A hook may run again after any interruption. Hooks
 * of type int return 0, or a negative errno with *e. */
#ifndef AGENT_ROLLOUT_FEATURE_H
#define AGENT_ROLLOUT_FEATURE_H

#include "agent/lifecycle/rollout/core/plan.h"
#include "agent/lifecycle/rollout/core/session.h"

struct proposal_config;
struct proposal;
struct preview;
struct preview_check;
struct preview_generation;

/* This master in the current stage. All fields are borrowed. */
struct feature_context {
        const struct config *own;
        const struct etcd_client *etcd;
        struct record *record;
        const struct plan *plan;
};

/* The results of two hooks besides 0. */
enum {
        FEATURE_TOOK_TIME = 1, /* the health probe may have expired meanwhile */
        FEATURE_WORK_LEFT = 1, /* call again at once; *e has the progress */
};

struct feature {
        /* ---- the proposal, in the operator's command ---- */
        const char *field;    /* a field of the configuration that only the feature's own command changes */
        const char *rollback; /* how to roll back a route that changes it */
        /* Gives `c` the value that this field has in `generation`. */
        int (*keep)(struct config *c, const json_t *generation, const struct config *own, struct error *e);
        /* Append the generations that must come before, and after, the proposed configuration. */
        int (*route_before)(const struct record *rec, const struct config *now,
                            const struct proposal_config *pc, json_t *route, struct error *e);
        int (*route_after)(const struct session *s, const struct proposal_config *pc, struct proposal *p,
                           struct error *e);

        /* ---- the preview, in the operator's command ---- */
        /* Add findings: for the two configurations, once the Nodes are listed, and at the end in any case. */
        void (*check_config)(const struct preview_check *c);
        void (*check_nodes)(const struct preview_check *c);
        void (*check_last)(const struct preview_check *c);
        /* Adds warnings for a requested rollback of the rollout in progress, which has no preview. */
        void (*check_rollback)(const struct session *s, json_t *findings);
        /* Explains a generation that the feature has added. */
        void (*describe)(const struct transition *t, struct preview_generation *ret);

        /* ---- each master, before anything changes ---- */
        /* Checks the machine for a preview, before the plan is made. */
        void (*check_machine)(const struct transition *t);
        /* Adds the restarts that no changed file causes. */
        void (*plan)(const struct config *before, const struct config *after, struct plan *plan);
        /* Reports what blocks the generation `next`. In a preview, the plan may lead to a later one. */
        void (*check_plan)(const struct transition *t, const json_t *next, const struct plan *plan);
        /* Adds fields to the answer to a preview. */
        void (*answer)(const struct plan *plan, json_t *answer);
        /* Puts everything on disk that the steps and their rollback need. An error makes the stage wait. */
        int (*prepare)(const struct feature_context *c, struct error *e);
        /* Returns true while `prepare` needs the workers at the current generation. Pure. */
        bool (*waits_for_workers)(const struct record *rec);

        /* ---- a step or its rollback; etcd may be down ---- */
        /* Makes the feature's files match direction `w`, before any part's files are written. */
        int (*put)(const struct plan *plan, enum plan_direction w, struct error *e);
        /* Replaces `put` before static pods restart. May return FEATURE_TOOK_TIME. */
        int (*put_for_pods)(struct plan *plan, enum plan_direction w, struct error *e);
        /* Runs after the files of a part other than a pod are written, and before its unit restarts. */
        int (*activate)(const struct plan *plan, enum plan_part p, enum plan_direction w, struct error *e);

        /* ---- the later stages, also of a rollback. An error makes the stage wait ---- */
        /* Works on RECORD_REWRITE for a few seconds. May return FEATURE_WORK_LEFT. */
        int (*rewrite)(const struct feature_context *c, struct error *e);
        /* Returns true if this master's etcd member must be defragmented before its steps. */
        bool (*needs_defragment)(const struct config *own, struct record *rec);
        /* Verifies this master after its last step. */
        int (*finish)(const struct feature_context *c, struct error *e);
        /* Run on one master, before and after it updates the ConfigMaps and add-ons. To request a snapshot,
         * set *snapshot to the words that follow "a snapshot". */
        int (*before_publish)(const struct feature_context *c, struct error *e);
        int (*publish)(const struct feature_context *c, const char **snapshot, struct error *e);

        /* ---- at any time ---- */
        /* Run in triarch-watch.service: whenever it has read the record, and every second even without etcd.
         */
        void (*watch)(const struct session *s);
        void (*tick)(const struct config *own);
        /* Adds fields to rollout_status_json(). */
        void (*status)(const struct session *s, json_t *status);
};

/* Ends with NULL. It is defined above the engine, in agent/lifecycle/features/list.c. */
extern const struct feature *const feature_list[];

/* Loops over the features that have a member. */
#define FEATURE_FOREACH(f, member)                                                                           \
        for (const struct feature *const *at_ = feature_list, *(f); ((f) = *at_); at_++)                     \
                if ((f)->member)
/* Calls a hook of each feature. */
#define FEATURE_CALL(hook, ...) ({ FEATURE_FOREACH(f_, hook) f_->hook(__VA_ARGS__); })
/* Does so up to the first error. Yields that error, or else the highest result. */
#define FEATURE_TRY(hook, ...)                                                                               \
        ({                                                                                                   \
                int all_ = 0, one_;                                                                          \
                FEATURE_FOREACH(f_, hook) {                                                                  \
                        if (all_ >= 0 && ((one_ = f_->hook(__VA_ARGS__)) < 0 || one_ > all_))                \
                                all_ = one_;                                                                 \
                }                                                                                            \
                all_;                                                                                        \
        })

#endif
