/* Masters with one served leaf each, for years on virtual time (agent/lifecycle/certs/leaf_rules.h). What is
 * decided is the product's: due.c and agent/lifecycle/certs/verify.c. The order of a run is that of
 * renewal.c, and a restart stands for a whole turn, which turn_sim simulates. */
#ifndef TESTS_SIM_LEAF_WORLD_H
#define TESTS_SIM_LEAF_WORLD_H

#include "agent/lifecycle/certs/verify.h"

#define LS_DAY   ((time_t)86400)
#define LS_YEAR  (365 * LS_DAY)
#define LS_WEEKS (14 * LS_DAY)
#define LS_BEGIN (20000 * LS_DAY)
#define LS_TICK  (LS_DAY / 8)

#define LS_CLAIMS(X)                                                                                         \
        X(S3, "who runs serves a certificate that holds; no clock signs against most masters")               \
        X(S4, "what was refused begins nowhere else; what others wrote stays")                               \
        X(L1, "renewed 30 days before the end, with a master dead for ever and without etcd")                \
        X(L2, "all off for 400 days, then on: they serve without a person")                                  \
        X(L3, "a server that a certificate stops comes back; three times at most")
#define LS_COUNTERS(X)                                                                                       \
        X(SIGNED, "certificates signed")                                                                     \
        X(BACK, "taken back")                                                                                \
        X(HELD, "runs that waited after a refusal")                                                          \
        X(RESTARTS, "restarts for a certificate")                                                            \
        X(KILLED, "runs killed between two writes")                                                          \
        X(FOREIGN, "certificates written by others")                                                         \
        X(FULL, "full disks")                                                                                \
        X(IMAGES, "disks set back")                                                                          \
        X(CLOCKS, "clocks at 1970, ten years or six minutes ahead")                                          \
        X(NO_ETCD, "times without etcd")                                                                     \
        X(SET_BACK, "times that etcd was set back")                                                          \
        X(OFF, "masters switched off")                                                                       \
        X(DEAD, "masters dead for ever")                                                                     \
        X(ALL_OFF, "clusters off for 400 days")
#define LS_NAME(name, text) LS_##name,
enum ls_claim { LS_CLAIMS(LS_NAME) LS_N_CLAIMS };
enum ls_counter { LS_COUNTERS(LS_NAME) LS_N_COUNTERS };

/* What the servers do with a certificate that is signed before somebody has mended them. */
enum ls_server {
        LS_TAKES,
        LS_DEAF,    /* reads it only when it starts */
        LS_REJECTS, /* goes on with the old one, and does not start with the new one */
        LS_DIES,
        LS_SERVERS,
};

struct ls_cert {
        unsigned id; /* 0: none */
        time_t ends;
        bool bad, foreign;
        bool watched; /* signed while its server ran: it can be proven */
};
struct ls_disk {
        struct ls_cert file, before;
        struct verification verification;
        bool heard; /* of a refusal elsewhere */
};
struct ls_node {
        struct ls_disk disk, image;
        struct ls_cert served;
        bool written;   /* the file, since the server started */
        bool off, told; /* told: etcd has its refusal */
        time_t off_until, full_until, offset, offset_until;
        unsigned slot; /* of its daily timer */

        /* The oracle's own. */
        time_t excused_until; /* a fault kept it from signing */
        time_t booted, down_since;
        unsigned stops;
        bool refused, known; /* its server has refused one; etcd was there to be told since */
};
struct ls_world {
        struct ls_node nodes[5];
        unsigned n, ids;
        enum ls_server server;
        time_t now, mended, etcd_until, etcd_missed;
        bool calm; /* no fault at all */
        bool late; /* a refusal or a clock has given reason to renew late */
        uint64_t random;
        FILE *story; /* may be NULL */
        bool violated[LS_N_CLAIMS];
        unsigned count[LS_N_COUNTERS];
};

/* leaf_history.c */
void ls_history(struct ls_world *w, uint64_t seed, FILE *story);
bool ls_fault(struct ls_world *w, unsigned one_in);
bool ls_etcd(const struct ls_world *w);
void ls_tell(const struct ls_world *w, const struct ls_node *d, const char *what);
void ls_violated(struct ls_world *w, const struct ls_node *d, enum ls_claim claim, const char *what);

/* leaf_master.c */
void ls_write(struct ls_world *w, struct ls_node *d, struct ls_cert cert);
void ls_renewal(struct ls_world *w, struct ls_node *d, bool boots);
void ls_upkeep(struct ls_world *w, struct ls_node *d);

#endif
