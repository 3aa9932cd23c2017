/* The state of the rotation of each CA and of the service account key. The configuration holds only IDs:
 *
 *      keys:
 *        rotation:
 *          {cluster: RECORD, etcd: RECORD, frontProxy: RECORD, serviceAccount: RECORD, clusterID: HEX}
 *
 *      RECORD: STAGE:OLD-ID:NEW-ID:EPOCH
 *
 * A kind that was never rotated has no record. agent/state/keys/rotation_rules.h has the rules by which a
 * record changes.
 * Pure. */
#ifndef AGENT_CONFIG_ROTATION_STATE_H
#define AGENT_CONFIG_ROTATION_STATE_H

#include "agent/base/config/settings.h"
#include "pki/kind.h"

/* The words are stored, and never change. */
enum rotation_stage {
        ROTATION_NONE,
        ROTATION_ACCEPT,   /* the old key issues, and both are accepted */
        ROTATION_TRUST,    /* the same without a cross certificate, so every component loads both */
        ROTATION_ISSUE,    /* the new key issues, and both are accepted */
        ROTATION_UNDONE,   /* the old key issues again, and both are accepted */
        ROTATION_FINISHED, /* only the new key is accepted */
        ROTATION_REOPENED, /* the old key is accepted again, but it never issues again */
        ROTATION_CANCELED, /* only the old key is accepted */
        ROTATION_EXTENDED, /* a new certificate for the same key has replaced the old one */
        ROTATION_STAGES,
};
const char *rotation_stage_word(enum rotation_stage stage);

struct rotation {
        enum rotation_stage stage;
        struct pki_id old, new;
        unsigned epoch; /* counts the stages after which every component must have loaded the CA file again */
};
bool rotation_same(const struct rotation *a, const struct rotation *b);
/* Returns what a master's files contain in this state, which must not be ROTATION_NONE. */
struct pki_trust_set rotation_trust(const struct rotation *r);
/* Returns true if two keys are accepted. */
static inline bool rotation_is_open(const struct rotation *r) {
        return rotation_trust(r).both;
}

enum { ROTATION_TEXT = 64 };
/* "" stands for ROTATION_NONE in both. Parsing returns false for an invalid record. */
bool rotation_parse(const char *text, struct rotation *ret);
const char *rotation_format(const struct rotation *r, char out[ROTATION_TEXT]);

struct rotations {
        struct rotation v[PKI_KINDS];
        /* The cluster's ID from before its first rotation, or "". It would otherwise change with the CA. */
        char cluster_id[33];
};
struct rotations rotations_of(const struct config *c);
/* Writes the state into the configuration. Returns 0 or -ENOMEM. */
int rotations_put(const struct rotations *all, struct config *c);
bool rotations_same(const struct rotations *a, const struct rotations *b);
/* Returns true if the cluster has ever rotated a key. */
static inline bool rotations_exist(const struct rotations *all) {
        return !rotations_same(all, &(struct rotations){ 0 });
}

#endif
