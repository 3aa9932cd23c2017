/* What one generation changes on this master, in parts that are done and proven one after the other. It is
 * made before anything changes, and has each file as it is and as it will be: the way back is by the same
 * bytes, and a later release can end what this one began. On disk as PLAN_FILE; a JSON object:
 *
 *      {"id": CHANGE, "round": 0, "generation": 4, "old": CONFIG, "new": CONFIG,
 *       "patches": {"old": [...], "new": [...]},
 *       "kubelet": {"old": "v1.33.4", "new": "v1.34.3"}, "drains": true, "etcdMinor": true, "etcdTo": 6,
 *       "members": [URL],
 *       "parts": {"kube-apiserver": {"files": [{"path", "mode", "old", "new"}]},
 *                 "credentials": {"certificates": [NAME], "kubeconfigs": [PATH], "at": "old"}, ...}}
 *
 * A file that is not to be there has no "old", or no "new". */
#ifndef AGENT_ROLLOUT_PLAN_H
#define AGENT_ROLLOUT_PLAN_H

#include "agent/maintenance/state.h"
#include "agent/rollout/rendered.h"

#define PLAN_FILE        UPKEEP_DIR "/plan.json"
#define PLAN_OVERWRITTEN UPKEEP_DIR "/overwritten" /* others' files that gave way: GENERATION-PATH */

/* In the order of the way up, which is that of their steps in the turn's journal. */
enum plan_part {
        PLAN_HOST,
        PLAN_CREDENTIALS,
        PLAN_ETCD,
        PLAN_APISERVER,
        PLAN_CONTROLLER_MANAGER,
        PLAN_SCHEDULER,
        PLAN_KUBELET,
        PLAN_AGENT, /* TRIARCH_CONFIG_FILE; with "restarts" the agent has to take it up */
        PLAN_PARTS,
};
const char *plan_part_name(enum plan_part p); /* of a pod: its name */
static inline bool plan_part_is_pod(enum plan_part p) {
        return p >= PLAN_ETCD && p <= PLAN_SCHEDULER;
}

enum plan_direction { PLAN_OLD, PLAN_NEW };
static inline const char *plan_direction_word(enum plan_direction w) {
        return w == PLAN_NEW ? "new" : "old";
}
static inline enum plan_direction plan_other_direction(enum plan_direction w) {
        return w == PLAN_NEW ? PLAN_OLD : PLAN_NEW;
}

static inline bool plan_flag(const json_t *o, const char *key) {
        return json_is_true(json_object_get(o, key));
}
/* NULL: nothing changes there. Borrowed. */
json_t *plan_part(const json_t *plan, enum plan_part p);
/* The same, made where it is not there yet. */
json_t *plan_part_add(json_t *plan, enum plan_part p);
/* One more in a list of a part. Takes `item`. */
void plan_append(json_t *plan, enum plan_part p, const char *list, json_t *item);

/* Changes nothing. What stands against it is in l->findings; negative with *e: there can be no plan. */
int plan_make(const struct hop *l, json_t **ret, struct error *e);
/* For people: each file's difference, and what restarts, as an array of names. */
void plan_print(const json_t *plan, FILE *f);
json_t *plan_restarts(const json_t *plan);

/* NULL: there is none that is understood. */
json_t *plan_load(void);
/* Of the generation that is wanted? plan may be NULL. */
bool plan_is_of(const json_t *plan, const struct declared *d);
int plan_store(const json_t *plan, struct error *e);

/* Is all of it done that way? Pods tell by their files, the others by "at". */
bool plan_is_at(const json_t *plan, enum plan_part p, enum plan_direction w);
/* A file of it that is neither old nor new; NULL: there is none. Borrowed. */
const char *plan_foreign(const json_t *plan, enum plan_part p);
/* It is neither old nor new: each way does it again. Of what is no pod. */
#define PLAN_BETWEEN "between"
/* Sets "at", and stores the plan. */
int plan_mark(json_t *plan, enum plan_part p, const char *at, struct error *e);
/* Its files. What is foreign is kept in PLAN_OVERWRITTEN. */
int plan_put_files(const json_t *plan, enum plan_part p, enum plan_direction w, struct error *e);
/* A text in the place of a file, which keeps its owner and mode; a new one gets `mode`. */
int plan_replace_file(const char *path, mode_t mode, const char *text, struct error *e);
/* malloc'ed; NULL: there is no such file. */
int plan_read_file(const char *path, char **ret, struct error *e);

/* Into a plan that was made anew go the parts that `before` has begun or done: their way back stays the same.
 */
void plan_keep_begun(json_t *plan, const json_t *before);

int plan_side(const json_t *plan, enum plan_direction w, struct rendered *ret, struct error *e);

#endif
