/* How far `triarch join` has come on this machine: /var/lib/triarch/join (0700), files 0600, each written
 * as a whole. A run that was killed is taken up by the next from here. */
#ifndef AGENT_JOIN_JOURNAL_H
#define AGENT_JOIN_JOURNAL_H

#include "agent/base/error.h"
#include "agent/base/paths.h"
#include "agent/clients/etcd.h"
#include "agent/enroll/role.h"
#include "pki/pki.h"
#include "pki/proof.h"

#define JOIN_DIR TRIARCH_STATE_DIR "/join"

enum { JOIN_STEPS_MAX = 64, JOIN_WORD_SIZE = 32 };

struct join_state {
        char done[JOIN_STEPS_MAX][JOIN_WORD_SIZE]; /* the words of the steps that are done (join.h) */
        size_t n_done;
        bool finished;
        enum enroll_role role;
        char node_name[254], address[46];
        char cluster_id[PKI_CLUSTER_ID_SIZE]; /* "" until enrolled, like what follows */
        unsigned position;
        char endpoints[ETCD_MAX_MEMBERS][256]; /* client URLs of the voting members */
        size_t n_endpoints;
        char initial_cluster[4096];   /* "" until this machine's member was added */
        uint8_t key[PKI_X25519_SIZE]; /* private: who holds it may resume with a token that is used up */
};

int join_state_load(const char *root, struct join_state *ret, struct error *e); /* -ENOENT: no join */
int join_state_save(const char *root, const struct join_state *s, struct error *e);

bool join_state_has(const struct join_state *s, const char *word);
void join_state_add(struct join_state *s, const char *word);
void join_state_drop(struct join_state *s, const char *word);
/* Release 0.1.0 counts steps. Its number is read and written beside the words. */
bool join_word_has_number(enum enroll_role role, const char *word);

#define JOIN_BUNDLE "bundle.json"
#define JOIN_CONFIG "config.yaml"
#define JOIN_KEY    "kubelet.key" /* a worker's, until it is where the kubelet looks */
#define JOIN_FOUND  "found"       /* what the machine had before: a path, or an enabled unit, in each line */

#define JOIN_REPLACES "replaces.json" /* as in agent/members/leaver.h */
int join_file_put(const char *root, const char *name, const void *data, size_t size, struct error *e);
int join_file_get(const char *root, const char *name, char **ret, size_t *ret_size, struct error *e);
int join_file_remove(const char *root, const char *name, struct error *e);

/* Empty files. */
#define JOIN_MEMBER "member" /* etcd is about to be asked to take this machine in */
#define JOIN_UNDO   "undo"   /* the join is being taken back */
#define JOIN_LEFT   "left"   /* and the cluster has nothing of it any more */
int join_mark(const char *root, const char *name, struct error *e);
bool join_has(const char *root, const char *name);
bool join_may_be_member(const char *root, const struct join_state *s);

/* Is /var/lib/triarch there? What join makes, and nothing else, goes when it is refused. */
bool join_base_exists(const char *root);
void join_journal_remove(const char *root, bool base_too);

#endif
