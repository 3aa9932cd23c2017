/* The plan: what one generation changes on this master, in parts that are applied and verified in steps
 * (pace.h). It is made before anything changes, and contains the old and new content of each file. A rollback
 * therefore restores the same bytes, and a newer release can finish what this one began. plan_file.c
 * specifies its stored form. */
#ifndef AGENT_ROLLOUT_PLAN_H
#define AGENT_ROLLOUT_PLAN_H

#include "agent/base/common/text_file.h"
#include "agent/lifecycle/maintenance/state.h"
#include "agent/lifecycle/rollout/core/rendered.h"

#define PLAN_FILE        UPKEEP_DIR "/plan.json"
#define PLAN_OVERWRITTEN UPKEEP_DIR "/overwritten" /* copies of drifted files: GENERATION-PATH */

/* The parts in upgrade order. */
enum plan_part {
        PLAN_HOST,
        PLAN_CREDENTIALS,
        PLAN_ETCD,
        PLAN_APISERVER,
        PLAN_CONTROLLER_MANAGER,
        PLAN_SCHEDULER,
        PLAN_KUBELET,
        PLAN_AGENT, /* TRIARCH_CONFIG_FILE; the agent may have to restart to load it */
        PLAN_PARTS,
};
const char *plan_part_name(enum plan_part p); /* for a pod, the pod's name */
static inline bool plan_part_is_pod(enum plan_part p) {
        return p >= PLAN_ETCD && p <= PLAN_SCHEDULER;
}

enum plan_direction { PLAN_OLD, PLAN_NEW };
enum { PLAN_DIRECTIONS = 2 };
static inline enum plan_direction plan_other_direction(enum plan_direction w) {
        return w == PLAN_NEW ? PLAN_OLD : PLAN_NEW;
}

/* The state of a part other than a pod. Both directions apply a part that is in between. */
enum plan_at { PLAN_AT_OLD = PLAN_OLD, PLAN_AT_NEW = PLAN_NEW, PLAN_AT_BETWEEN };

struct plan_file {
        const char *path;
        mode_t mode;
        const char *text[PLAN_DIRECTIONS]; /* NULL: the file does not exist in that state */
        bool drifted;                      /* the old text was not written by triarch, so a copy is kept */
};
struct plan_names {
        const char *v[ETCD_MAX_MEMBERS];
        size_t n;
};
/* The changes in one part. */
struct plan_work {
        bool present; /* false: nothing changes in this part */
        enum plan_at at;
        struct plan_file files[4]; /* a pod has exactly one: its manifest */
        size_t n_files;
        struct plan_names certificates, kubeconfigs; /* see credentials.h */
        bool time, names, runtime;                   /* PLAN_HOST: chrony, /etc/hosts, containerd */
        bool programs;                               /* PLAN_HOST: the runtime's programs */
        bool restarts;                               /* PLAN_AGENT: the agent must restart */
};
/* Arrays of two are indexed by enum plan_direction. `storage` owns everything that the plan points to. */
struct plan {
        int64_t id, round; /* of the change, as in agent/state/generation/record.h */
        int64_t generation;
        const char *config[PLAN_DIRECTIONS];   /* the content of TRIARCH_CONFIG_FILE */
        json_t *patches[PLAN_DIRECTIONS];      /* as in a generation; may be NULL */
        const char *endpoint[PLAN_DIRECTIONS]; /* NULL: the control plane endpoint stays */
        const char *kubelet[PLAN_DIRECTIONS];  /* NULL: the kubelet's version stays */
        bool drains;                           /* the kubelet's minor version changes */
        bool upgrade;                          /* an upgrade or a downgrade: the next two fields are set */
        bool etcd_minor;                       /* etcd's minor version changes */
        unsigned etcd_to;                      /* etcd's minor version afterwards */
        struct plan_names members;             /* client URLs of the other etcd members (no_return.h) */
        struct plan_work parts[PLAN_PARTS];
        json_t *storage;
};
/* Returns an empty plan, or NULL if out of memory. */
struct plan *plan_new(void);
void plan_free(struct plan *plan);
static inline void plan_freep(struct plan **plan) {
        plan_free(*plan);
}
/* Copies `text`, which may be NULL, into the plan's storage. Returns false if it is not valid UTF-8, or if
 * out of memory. */
bool plan_keep(struct plan *plan, const char *text, const char **ret);

/* Returns a part, or NULL if nothing changes in it. `plan` may be NULL. */
const struct plan_work *plan_part(const struct plan *plan, enum plan_part p);
/* Returns a part, and marks it as present. */
struct plan_work *plan_part_add(struct plan *plan, enum plan_part p);
/* Appends a name, which must live as long as the plan. The caller ensures that there is room. */
void plan_names_add(struct plan_names *names, const char *name);
bool plan_names_have(const struct plan_names *names, const char *name);

/* Makes the plan without changing anything. Blocking problems go to t->findings. Returns a negative errno
 * with *e if no plan can be made. */
[[nodiscard]] int plan_make(const struct transition *t, struct plan **ret, struct error *e);
/* Describe the plan for the operator: the diff of each file, and an array of the programs that restart. */
void plan_print(const struct plan *plan, FILE *f);
json_t *plan_restarts(const struct plan *plan);

/* Parses the stored form. Returns 0, -EBADMSG, -ENOMEM, or -EPROTO for a newer format. Pure. */
int plan_parse(const char *text, size_t size, struct plan **ret);
/* Returns the stored form, malloc'ed, or NULL if out of memory. */
char *plan_render(const struct plan *plan);
/* Loads the plan. Returns NULL if it is missing or not recognized. */
struct plan *plan_load(void);
/* Returns true if the plan belongs to the desired generation. `plan` may be NULL. */
bool plan_is_of(const struct plan *plan, const struct record *rec);
[[nodiscard]] int plan_store(const struct plan *plan, struct error *e);

/* Returns true if the part is completely in state `w`. For pods the files decide; for other parts `at`
 * does. */
bool plan_is_at(const struct plan *plan, enum plan_part p, enum plan_direction w);
/* Returns a file of the part that has drifted, matching neither the old nor the new content, or NULL.
 * Borrowed. */
const char *plan_drift(const struct plan *plan, enum plan_part p);
/* Returns the malloc'ed text with ETCD_GUARD_FLAG if the file is etcd's manifest and has that flag now, and
 * otherwise NULL. The flag may be newer than the plan. It is not drift, and neither direction may remove it.
 */
char *plan_guarded_text(const struct plan_file *file, enum plan_direction w);
/* Sets a part's `at`, and stores the plan. */
[[nodiscard]] int plan_mark(struct plan *plan, enum plan_part p, enum plan_at at, struct error *e);
/* Writes the part's files. Drifted files are first copied to PLAN_OVERWRITTEN. */
[[nodiscard]] int plan_put_files(const struct plan *plan, enum plan_part p, enum plan_direction w,
                                 struct error *e);
/* Makes that copy of one file that is about to get its content of state `w`, if it needs one. */
[[nodiscard]] int plan_keep_drifted(const struct plan *plan, const struct plan_file *file,
                                    enum plan_direction w, struct error *e);

/* Copies the parts that `before` has begun or completed into a newly made plan, so that their rollback
 * stays the same. `before` may be NULL. Returns 0 or -ENOMEM. */
int plan_keep_begun(struct plan *plan, const struct plan *before);

/* Returns false if the new configuration lacks a field, such as "bundle.id". It does not validate, so that a
 * feature cannot block a change that does not concern it. Pure. */
bool plan_may_set(const struct plan *plan, const char *path);
[[nodiscard]] int plan_rendered(const struct plan *plan, enum plan_direction w, struct rendered *ret,
                                struct error *e);
/* Only parses the configuration, which works before the network is up. */
[[nodiscard]] int plan_config(const struct plan *plan, enum plan_direction w, struct config **ret,
                              struct error *e);

#endif
