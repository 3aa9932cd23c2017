/* The plan: what one generation changes on this master, in parts that are applied and verified one at a
 * time. It is made before anything changes, and contains the old and new content of each file. A rollback
 * therefore restores the same bytes, and a newer release can finish what this one began. It is stored in
 * PLAN_FILE as a JSON object:
 *
 *      {"id": CHANGE, "round": 0, "generation": 4, "old": CONFIG, "new": CONFIG,
 *       "patches": {"old": [...], "new": [...]},
 *       "kubelet": {"old": "v1.33.4", "new": "v1.34.3"}, "drains": true, "etcdMinor": true, "etcdTo": 6,
 *       "members": [URL],
 *       "parts": {"kube-apiserver": {"files": [{"path", "mode", "old", "new"}]},
 *                 "credentials": {"certificates": [NAME], "kubeconfigs": [PATH], "at": "old"}, ...}}
 *
 * A file that does not exist before or after the change has no "old" or no "new". */
#ifndef AGENT_ROLLOUT_PLAN_H
#define AGENT_ROLLOUT_PLAN_H

#include "agent/maintenance/state.h"
#include "agent/rollout/rendered.h"

#define PLAN_FILE        UPKEEP_DIR "/plan.json"
#define PLAN_OVERWRITTEN UPKEEP_DIR "/overwritten" /* copies of drifted files: GENERATION-PATH */

/* The parts in upgrade order, which is also the order of their steps in enum lock_step. */
enum plan_part {
        PLAN_HOST,
        PLAN_CREDENTIALS,
        PLAN_ETCD,
        PLAN_APISERVER,
        PLAN_CONTROLLER_MANAGER,
        PLAN_SCHEDULER,
        PLAN_KUBELET,
        PLAN_AGENT, /* TRIARCH_CONFIG_FILE; with "restarts", the agent must restart to load it */
        PLAN_PARTS,
};
const char *plan_part_name(enum plan_part p); /* for a pod, the pod's name */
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
/* Returns a part, or NULL if nothing changes in it. Borrowed. */
json_t *plan_part(const json_t *plan, enum plan_part p);
/* Returns a part, and creates it if necessary. */
json_t *plan_part_add(json_t *plan, enum plan_part p);
/* Appends `item` to a list in a part, and takes ownership of it. */
void plan_append(json_t *plan, enum plan_part p, const char *list, json_t *item);

/* Makes the plan without changing anything. Blocking problems go to l->findings. Returns a negative errno
 * with *e if no plan can be made. */
int plan_make(const struct hop *l, json_t **ret, struct error *e);
/* Describe the plan for the operator: the diff of each file, and an array of the programs that restart. */
void plan_print(const json_t *plan, FILE *f);
json_t *plan_restarts(const json_t *plan);

/* Loads the plan. Returns NULL if it is missing or not recognized. */
json_t *plan_load(void);
/* Returns true if the plan belongs to the desired generation. `plan` may be NULL. */
bool plan_is_of(const json_t *plan, const struct declared *d);
int plan_store(const json_t *plan, struct error *e);

/* Returns true if the part is completely in state `w`. For pods the files decide; for other parts "at"
 * does. */
bool plan_is_at(const json_t *plan, enum plan_part p, enum plan_direction w);
/* Returns a file of the part that has drifted, matching neither the old nor the new content, or NULL.
 * Borrowed. */
const char *plan_drift(const json_t *plan, enum plan_part p);
/* The "at" of a part that is neither old nor new, so that both directions apply it again. Not used for
 * pods. */
#define PLAN_BETWEEN "between"
/* Sets "at", and stores the plan. */
int plan_mark(json_t *plan, enum plan_part p, const char *at, struct error *e);
/* Writes the part's files. Drifted files are first copied to PLAN_OVERWRITTEN. */
int plan_put_files(const json_t *plan, enum plan_part p, enum plan_direction w, struct error *e);
/* Replaces a file's content, preserving its owner and mode. A new file gets `mode`. */
int plan_replace_file(const char *path, mode_t mode, const char *text, struct error *e);
/* Reads a file. *ret is malloc'ed, or NULL if the file does not exist. */
int plan_read_file(const char *path, char **ret, struct error *e);

/* Copies the parts that `before` has begun or completed into a newly made plan, so that their rollback
 * stays the same. */
void plan_keep_begun(json_t *plan, const json_t *before);

int plan_rendered(const json_t *plan, enum plan_direction w, struct rendered *ret, struct error *e);

#endif
