/* A cluster whose encryption of Secrets changes, for the claims of agent/state/keys/rules.h. The rules, the
 * record's progress and the messages that carry keys are the product's. Each event makes at most one write to
 * a disk or to etcd, so a power loss can fall between any two writes. The claims are checked after every
 * event. */
#ifndef TESTS_SIM_KEY_WORLD_H
#define TESTS_SIM_KEY_WORLD_H

#include "agent/state/generation/keys.h"
#include "agent/state/generation/progress.h"
#include "agent/state/keys/rules.h"
#include "tests/sim/random.h"

#define KS_CLAIMS(X)                                                                                         \
        X(K2, "no provider encrypts before all masters accept it")                                           \
        X(K3, "API servers and snapshots have the keys for all data")                                        \
        X(K4, "no key is in etcd unencrypted")                                                               \
        X(END, "once faults stop, the operator can complete the change")
#define KS_COUNTERS(X)                                                                                       \
        X(CLOSED, "completed changes")                                                                       \
        X(LOSS_PREPARE, "power losses while a key is fetched")                                               \
        X(LOSS_READ, "power losses in a read stage")                                                         \
        X(LOSS_WRITE, "power losses in a write stage")                                                       \
        X(LOSS_REWRITE, "power losses during a rewrite")                                                     \
        X(LOSS_CLOSE, "power losses in a close stage")                                                       \
        X(FAILED, "failed API servers")                                                                      \
        X(UNDONE, "rollbacks by the operator")                                                               \
        X(RESTORED, "files restored from before a stage")                                                    \
        X(JOINED, "joins")                                                                                   \
        X(JOINED_LATE, "joins during a change")                                                              \
        X(REMOVED, "removed masters")                                                                        \
        X(RECOVERED, "recoveries")                                                                           \
        X(RECOVERED_OLD, "recoveries of data under a dropped provider")

#define X(name, text) KS_##name,
enum ks_claim { KS_CLAIMS(X) KS_N_CLAIMS };
enum ks_counter { KS_COUNTERS(X) KS_N_COUNTERS };
#undef X

enum { KS_MASTERS = 4, KS_SECRETS = 3, KS_PROVIDERS = 32, KS_GENERATIONS = 256 };
typedef uint32_t ks_set; /* of providers; bit 0 is KEY_IDENTITY */

struct ks_master {
        char name[8];
        enum { KS_ABSENT, KS_ENROLLED, KS_LISTED } role;
        bool on;
        /* On its disk. */
        ks_set ring;
        struct key_state manifest, config;
        struct {
                int64_t id, generation;
                struct key_state manifest, config; /* before */
        } plan;
        /* In its memory. */
        bool serves;
        struct key_state api; /* what the API server has loaded */
        struct ks_purge {
                int64_t id, round, generation;
                unsigned next, stale;
                bool clean, compacted;
        } purge;
};

struct ks_data {
        unsigned secrets[KS_SECRETS]; /* the provider of each */
        ks_set history;               /* the providers of old revisions */
};

struct ks_world {
        uint64_t random;
        FILE *story; /* may be NULL */
        bool calm;   /* faults have stopped */
        struct ks_master masters[KS_MASTERS];
        struct keyring providers[KS_PROVIDERS]; /* each has one key, except the first */
        unsigned n_providers;
        struct record record;
        struct key_state generations[KS_GENERATIONS]; /* by number */
        struct ks_data data;
        struct {
                bool taken;
                struct ks_data data;
                ks_set ring;
        } snapshot;
        bool violated[KS_N_CLAIMS];
        unsigned long count[KS_N_COUNTERS];
};

static inline unsigned ks_below(struct ks_world *w, unsigned n) {
        return (unsigned)(sim_splitmix(&w->random) % n);
}
static inline const struct key_state *ks_state(const struct ks_world *w, const json_t *generation) {
        return &w->generations[generation_number(generation)];
}

/* key_master.c */
void ks_tell(const struct ks_world *w, const char *fmt, ...) PRINTF_LIKE(2, 3);
unsigned ks_index(const struct ks_world *w, struct key_id id);
ks_set ks_set_of(const struct ks_world *w, const struct key_state *s);
json_t *ks_listed(const struct ks_world *w);
/* Stores a Secret through the master's API server. */
void ks_write(struct ks_world *w, const struct ks_master *m, unsigned secret);
/* Performs the master's next action. */
void ks_step(struct ks_world *w, struct ks_master *m);

/* key_history.c: runs one history from the beginning, up to the first violation. */
void ks_history(struct ks_world *w, unsigned long seed, FILE *story);

#endif
