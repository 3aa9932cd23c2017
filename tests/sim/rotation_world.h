/* A cluster whose CAs and service account key are rotated, for the claims of
 * agent/state/keys/rotation_rules.h. The rules, the record's progress and the message that carries keys are
 * the product's. The files follow pki/install.h, and the components load them when the real ones do. Each
 * event makes at most one write to a disk or to etcd, so a power loss can fall between any two writes. The
 * claims are checked after every event.
 *
 * The front proxy CA is left out, because its users reload it as those of the cluster CA do. */
#ifndef TESTS_SIM_ROTATION_WORLD_H
#define TESTS_SIM_ROTATION_WORLD_H

#include "agent/state/generation/progress.h"
#include "agent/state/keys/rotation_rules.h"
#include "tests/sim/random.h"

#define RS_CLAIMS(X)                                                                                         \
        X(K1, "components that communicate accept each other")                                               \
        X(K2, "a key issues only while all masters accept it, and nothing old works after finish")           \
        X(K3, "a master's ring, and so its snapshot, has the keys of its files")                             \
        X(K4, "no key is in etcd unencrypted")                                                               \
        X(K5, "once faults stop, a rotation completes, and stops each etcd once")
#define RS_COUNTERS(X)                                                                                       \
        X(FINISHED, "finished rotations")                                                                    \
        X(UNBRIDGED, "issue stages without a cross certificate")                                             \
        X(EXTENDED, "extensions with the same key")                                                          \
        X(CANCELED, "canceled rotations")                                                                    \
        X(REOPENED, "undos after finish")                                                                    \
        X(LOSS_PREPARE, "power losses while a key is fetched")                                               \
        X(LOSS_CA, "power losses between a CA's key and its certificate")                                    \
        X(LOSS_LEAF, "power losses between a leaf's key and its certificate")                                \
        X(LOSS_WORKER, "power losses while a worker syncs")                                                  \
        X(FAILED, "failed steps")                                                                            \
        X(ROLLED_BACK, "rollbacks by the operator")                                                          \
        X(JOINED, "joins between the stages")                                                                \
        X(REFUSED, "joins that a stage has overtaken")                                                       \
        X(ABANDONED, "abandoned workers")                                                                    \
        X(RESTORED, "masters restored from an old disk image")                                               \
        X(RECOVERED, "recoveries during a rotation")
/* What the product does outside of agent/state/keys/rotation_rules.c, with switches as for ROTATION_RULES. */
#define RS_RULES(X)                                                                                          \
        X(CROSS, "a new leaf lacks the cross certificate")                                                   \
        X(REKEY, "a leaf keeps its key")                                                                     \
        X(BOOT, "a boot does not complete interrupted writes")                                               \
        X(MANIFESTS, "a boot leaves the keys ahead of the manifests")                                        \
        X(KUBELET, "a rollback does not restart a kubelet that has loaded new files at a boot")              \
        X(FILES_FIRST, "components restart before the files are written")                                    \
        X(CONVERGE, "a rollback that restarts nothing leaves the files")                                     \
        X(RECOVER, "a recovery leaves the files ahead of the configuration")                                 \
        X(BUNDLE, "a joining worker accepts only the CA that issues")                                        \
        X(TOKENS, "finish does not wait for new tokens")

#define X(name, text) RS_##name,
enum rs_claim { RS_CLAIMS(X) RS_N_CLAIMS };
enum rs_counter { RS_COUNTERS(X) RS_N_COUNTERS };
#undef X
#define X(name, text) RS_RULE_##name,
enum rs_rule { RS_RULES(X) RS_N_RULES };
#undef X
extern uint64_t rs_rules_off;
#define RS_RULE(name) (!(rs_rules_off >> RS_RULE_##name & 1))

enum { RS_MASTERS = 4, RS_WORKERS = 2, RS_VERSIONS = 64, RS_GENERATIONS = 256 };
typedef uint64_t rs_set; /* of versions or of keys */
#define RS_BIT(i) (UINT64_C(1) << (i))
static inline enum pki_kind rs_next_kind(enum pki_kind k) {
        return k + 1 == PKI_KIND_FRONT_PROXY ? k + 2 : k + 1;
}

struct rs_version {     /* its ID is its index */
        unsigned key;   /* the first version with the same key */
        rs_set crosses; /* the key that has signed its cross certificate, or 0 */
};

struct rs_leaf {
        unsigned signer; /* a key */
        rs_set crosses;
        rs_set exposed; /* the keys of the CAs that have certified its private key */
        bool half;      /* the key file is newer than the certificate */
};

struct rs_files {                  /* of one kind */
        unsigned key;              /* the version in the key file */
        struct pki_trust_set view; /* of the CA file */
        struct rs_leaf leaf;
        bool marked;
        struct pki_trust_set marker;
};

struct rs_kubelet { /* what it has loaded */
        bool runs;
        rs_set trust;
        unsigned signer;
};

struct rs_master {
        char name[8];
        enum { RS_ABSENT, RS_ENROLLED, RS_LISTED } role;
        bool on;
        bool stale; /* restored from an old image, so the claims do not cover it */
        /* On its disk. */
        rs_set ring;
        struct rs_files files[PKI_KINDS];
        struct rotations manifests, config;
        struct {
                int64_t id, generation;
                struct rotations manifests, config; /* before */
                struct rotations from, to;
                enum { RS_AT_OLD, RS_AT_NEW, RS_AT_BETWEEN } kubelet;
        } plan;
        /* In its memory. */
        bool booted; /* triarch-certs.service is done */
        struct {
                bool runs;
                rs_set trust;
                unsigned stops;
        } etcd;
        struct { /* with kube-controller-manager */
                bool runs;
                rs_set etcd_trust, token_trust, pod_trust;
                unsigned token_signer, csr_signer;
        } api;
        struct rs_kubelet kubelet;
};

struct rs_worker {
        bool on, abandoned;
        /* On its disk. */
        rs_set trust;
        unsigned signer;
        bool applying;
        /* On its Node. */
        struct rotation report;
        /* In its memory. */
        struct rs_kubelet kubelet;
        struct rotation job;
};

struct rs_world {
        uint64_t random;
        FILE *story; /* may be NULL */
        bool calm;   /* faults have stopped */
        struct rs_master masters[RS_MASTERS], image;
        struct rs_worker workers[RS_WORKERS];
        struct { /* it reads ca.crt only when it starts */
                rs_set trust;
                unsigned token;
                bool fresh;    /* it started after the last new CA was published */
                bool returned; /* that was the rollback of a finish */
        } pod;
        bool tokens_fresh; /* an hour has passed since the last issue stage */
        struct rs_version versions[RS_VERSIONS];
        unsigned n_versions;
        rs_set retired; /* the keys that a finished rotation has replaced */
        struct record record;
        struct rotations generations[RS_GENERATIONS]; /* by number */
        bool violated[RS_N_CLAIMS];
        unsigned long count[RS_N_COUNTERS];
};

static inline unsigned rs_below(struct rs_world *w, unsigned n) {
        return (unsigned)(sim_splitmix(&w->random) % n);
}
static inline const struct rotations *rs_state(const struct rs_world *w, const json_t *generation) {
        return &w->generations[generation_number(generation)];
}
static inline struct pki_id rs_id(unsigned version) {
        return (struct pki_id){ { (char)('0' + version) } };
}
static inline unsigned rs_index(struct pki_id id) {
        return (unsigned)(id.v[0] - '0');
}
static inline unsigned rs_key(const struct rs_world *w, struct pki_id id) {
        return w->versions[rs_index(id)].key;
}
/* Returns the keys that a view accepts. */
static inline rs_set rs_trust(const struct rs_world *w, const struct pki_trust_set *v) {
        return RS_BIT(rs_key(w, v->issuer)) | (v->both ? RS_BIT(rs_key(w, v->other)) : 0);
}
static inline bool rs_is_up(const struct rs_master *m) {
        return m->role == RS_LISTED && m->on && !m->stale;
}

/* rotation_machine.c */
void rs_tell(const struct rs_world *w, const char *fmt, ...) PRINTF_LIKE(2, 3);
json_t *rs_listed(const struct rs_world *w);
/* Makes the next write that brings the files of a kind to a view. Returns false if none is left. */
bool rs_install(struct rs_world *w, struct rs_master *m, enum pki_kind kind, struct pki_trust_set view);
/* Perform the machine's next action. */
void rs_step(struct rs_world *w, struct rs_master *m);
void rs_step_worker(struct rs_world *w, struct rs_worker *x, const struct rs_master *signer);

/* rotation_claims.c: returns false if a claim is violated. */
bool rs_check(struct rs_world *w);

/* rotation_history.c: runs one history from the beginning, up to the first violation. */
void rs_history(struct rs_world *w, unsigned long seed, FILE *story);

#endif
