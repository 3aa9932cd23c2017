/* The join journal, which records the progress of `triarch join` on this machine in /var/lib/triarch/join
 * (0700). Its files have mode 0600 and are written atomically. The next run resumes an interrupted join
 * from it. */
#ifndef AGENT_JOURNAL_JOIN_H
#define AGENT_JOURNAL_JOIN_H

#include "agent/base/clients/etcd.h"
#include "agent/base/common/error.h"
#include "agent/base/common/paths.h"
#include "agent/setup/enroll/role.h"
#include "pki/pki.h"
#include "pki/proof.h"

#define JOIN_DIR TRIARCH_STATE_DIR "/join"

enum { JOIN_STEPS_MAX = 64, JOIN_WORD_SIZE = 32 };

struct join_state {
        char done[JOIN_STEPS_MAX][JOIN_WORD_SIZE]; /* the words of the completed steps (join/run.h) */
        size_t n_done;
        bool finished;
        enum enroll_role role;
        char node_name[254], address[46];
        char cluster_id[PKI_CLUSTER_ID_SIZE]; /* "" until enrolled; the fields below are also unset */
        unsigned position;
        char endpoints[ETCD_MAX_MEMBERS][256]; /* client URLs of the voting members */
        size_t n_endpoints;
        char initial_cluster[4096];   /* "" until this machine's member was added */
        uint8_t key[PKI_X25519_SIZE]; /* private key; allows resuming with a used-up token */
};

[[nodiscard]] int join_state_load(const char *root, struct join_state *ret,
                                  struct error *e); /* -ENOENT: no join */
[[nodiscard]] int join_state_save(const char *root, const struct join_state *s, struct error *e);

bool join_state_has(const struct join_state *s, const char *word);
void join_state_add(struct join_state *s, const char *word);
void join_state_drop(struct join_state *s, const char *word);
/* Returns true if the step also has a number. The first releases stored only that number.
 * COMPAT(0.7.0): it rejects a journal without the number, so that is still written alongside the words. */
bool join_word_has_number(enum enroll_role role, const char *word);

#define JOIN_PAYLOAD "bundle.json"
#define JOIN_CONFIG  "config.yaml"
#define JOIN_KEY     "kubelet.key" /* a worker's key, until it is installed */
#define JOIN_FOUND   "found"       /* what existed before: one path or enabled unit per line */

#define JOIN_REPLACES   "replaces.json" /* as in agent/state/members/master_ref.h */
#define JOIN_GENERATION "generation"    /* its number at enrollment, in decimal; missing if it is unknown */
[[nodiscard]] int join_file_put(const char *root, const char *name, const void *data, size_t size,
                                struct error *e);
[[nodiscard]] int join_file_get(const char *root, const char *name, char **ret, size_t *ret_size,
                                struct error *e);
[[nodiscard]] int join_file_remove(const char *root, const char *name, struct error *e);

/* Empty marker files. */
#define JOIN_MEMBER "member" /* this machine is about to be added to etcd */
#define JOIN_UNDO   "undo"   /* the join is being undone */
#define JOIN_LEFT   "left"   /* the undo has removed this machine from the cluster */
[[nodiscard]] int join_mark(const char *root, const char *name, struct error *e);
bool join_has(const char *root, const char *name);
bool join_may_be_member(const char *root, const struct join_state *s);

#define JOIN_FIRST "first-start" /* holds the runtime's socket while the pod may exist */
/* Removes the pod for etcd's first start that an interrupted join left behind, if any. */
[[nodiscard]] int join_first_end(const char *root, struct error *e);

/* Returns true if /var/lib/triarch exists. A refused join removes only what it created itself. */
bool join_base_exists(const char *root);
void join_journal_remove(const char *root, bool base_too);

#endif
