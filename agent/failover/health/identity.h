/* The cluster identity check: whether the local etcd and API server belong to the cluster that this master
 * joined. etcd's cluster ID cannot show that, because it is a hash of the first member's URL. The identity is
 * the UID of the Namespace kube-system, which is random and survives a recovery and a move. Each master
 * records it once, as one line in TRIARCH_CLUSTER_UID.
 *
 * The agent has no credentials for either, so triarch-watch.service does the check (identity_probe.h) and
 * writes the result to IDENTITY_FILE as "STATE REASON". */
#ifndef AGENT_HEALTH_IDENTITY_H
#define AGENT_HEALTH_IDENTITY_H

#include "vrrp/protocol/list.h"

#define IDENTITY_FILE "/run/triarch-watch/identity"

enum identity_state {
        IDENTITY_UNRECORDED, /* there is nothing to compare with yet */
        IDENTITY_UNVERIFIED, /* neither etcd nor the API server has answered since the check started */
        IDENTITY_VERIFIED,
        /* The faults: */
        IDENTITY_NO_DATA,
        IDENTITY_OTHER_ETCD,
        IDENTITY_SEPARATE_ETCD, /* a copy of the right data that runs without the other masters */
        IDENTITY_OTHER_API_SERVER,
        IDENTITY_STATES,
};
enum { IDENTITY_REASON = 148 }; /* with the check's name, it fits into a health report */
struct identity {
        enum identity_state state;
        char reason[IDENTITY_REASON]; /* "" unless the state is a fault; a remedy may follow after ". " */
};
/* Returns the length of the reason without its remedy. */
int identity_problem_size(const struct identity *id);

static inline bool identity_is_fault(enum identity_state s) {
        return s >= IDENTITY_NO_DATA;
}
const char *identity_state_name(enum identity_state s); /* "otherEtcd" */

/* Reads the latest result. Returns false, and leaves *ret unchanged, if there is none. The file is in memory,
 * so the call does not wait for a disk. */
bool identity_read(const char *root, struct identity *ret);
int identity_write(const struct identity *id);

/* ---- the rules: pure ---- */

enum identity_evidence {
        IDENTITY_NO_ANSWER,
        IDENTITY_SAME,
        IDENTITY_DIFFERENT,
        IDENTITY_NO_KEY, /* etcd has data, but not the key of the Namespace */
        IDENTITY_EMPTY,  /* nothing was ever written to etcd */
};
struct identity_facts {
        bool recorded;
        const char *missing_from;                /* the directory whose data is missing, or NULL */
        enum identity_evidence etcd, api_server; /* the last answer of each */
        bool key_confirmed;              /* the key has held the recorded UID, or an encrypted object */
        char apart_from[VRRP_LIST_NAME]; /* a master in another, larger etcd cluster, or "" */
};
/* etcd's key is a guess from the API server's manifest, and a wrong guess would fail all masters at once.
 * Until the key is confirmed, its absence therefore proves nothing, and the API server overrules etcd. */
struct identity identity_judge(const struct identity_facts *f);
/* Compares the Namespace as etcd stores it. `value` is NULL if the key does not exist. `revision` is that of
 * the whole store. */
enum identity_evidence identity_of_stored(const char *value, size_t size, uint64_t revision, const char *uid);

#endif
