/* etcd has one learner at a time. A machine that waits for the place removes a learner that comes no nearer
 * to its vote.
 *
 * etcd cannot remove "only if it is a learner still". So a promotion and a removal are each announced first,
 * by compare-and-set on the learner's note. No promotion begins once the removal is announced. The remover
 * waits until one that began before is over, and then reads the members again.
 *
 * The note, at LEARNER_NOTES + the peer URL:
 *   { "member": HEX, "promoting": BOOL, "progress": N, "cause": TEXT, "removedBy": NODE or "" } */
#ifndef AGENT_JOIN_LEARNER_H
#define AGENT_JOIN_LEARNER_H

#include "agent/clients/etcd.h"

#define LEARNER_NOTES  "/triarch/learners/"
#define LEARNER_SILENT UINT64_MAX
enum { LEARNER_CAUSE_SIZE = 600 };

struct learner_note {
        char member[17];
        bool promoting;   /* its join has asked for the vote, or is about to */
        int64_t progress; /* grows when its join sees it come nearer */
        char cause[LEARNER_CAUSE_SIZE], removed_by[254];
        uint64_t revision; /* of the key when it was read */
};
/* Errors as in agent/clients/etcd.h. No note, or one of an earlier member at that URL, reads as empty. */
int learner_note_get(const struct etcd_client *c, const struct etcd_member *m, struct learner_note *ret,
                     struct error *e);
int learner_note_delete(const struct etcd_client *c, const char *peer_url, struct error *e);

/* The learner's own join. -ECANCELED: its removal is announced. */
int learner_tell(const struct etcd_client *c, const struct etcd_member *own, const char *cause, bool progress,
                 struct error *e);
int learner_promote(const struct etcd_client *c, const struct etcd_member *own, struct error *e);

/* The certificate with which members call one another. -ENAMETOOLONG. */
int learner_peer_files(const char *root, const char *cert_dir, struct etcd_files *ret);
/* Entries that the voter has and the learner has not applied; LEARNER_SILENT: it does not say. */
uint64_t learner_behind(const struct etcd_client *voter, const struct etcd_member *m);

/* The join that waits. */
struct learner_watch {
        const char *name; /* of this machine */
        int64_t patience_us;
        struct etcd_files peer;

        uint64_t id;      /* of the learner; 0: the watch begins anew */
        int64_t moved_us; /* when it last came nearer */
        uint64_t behind;  /* the least so far */
        int64_t progress;
        double failures; /* of snapshots to it, at moved_us */
};
/* One look at the learner `m` among `members`, which is removed when the patience is over. True: it came
 * nearer, or is new. *why says how it is. */
bool learner_watch(struct learner_watch *w, const struct etcd_client *c, const struct etcd_members *members,
                   const struct etcd_member *m, struct error *why);

#endif
