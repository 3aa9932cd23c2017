/* Coordination of etcd's single learner slot. A machine that waits for the slot removes a learner that
 * makes no progress towards promotion.
 *
 * etcd has no conditional operation "remove only if it is still a learner". Promotion and removal are
 * therefore each announced first, by compare-and-set on the learner's note. No promotion starts after a
 * removal is announced. The removing machine waits until an earlier promotion has finished, and then reads
 * the member list again.
 *
 * The note is stored at LEARNER_NOTES + the peer URL:
 *   { "member": HEX, "promoting": BOOL, "progress": N, "cause": TEXT, "removedBy": NODE or "" } */
#ifndef AGENT_JOIN_LEARNER_H
#define AGENT_JOIN_LEARNER_H

#include "agent/base/clients/etcd.h"

#define LEARNER_NOTES "/triarch/learners/"
constexpr uint64_t LEARNER_SILENT = UINT64_MAX;
enum { LEARNER_CAUSE_SIZE = 600 };

struct learner_note {
        char member[17];
        bool promoting;   /* its join has requested promotion, or is about to */
        int64_t progress; /* incremented when its join sees progress */
        char cause[LEARNER_CAUSE_SIZE], removed_by[254];
        uint64_t revision; /* of the key when it was read */
};
/* Reads the learner's note. A missing note, or that of an earlier member with the same URL, reads as
 * empty. Errors are those of agent/base/clients/etcd.h. */
[[nodiscard]] int learner_note_get(const struct etcd_client *c, const struct etcd_member *m,
                                   struct learner_note *ret, struct error *e);
[[nodiscard]] int learner_note_delete(const struct etcd_client *c, const char *peer_url, struct error *e);

/* Report status and request promotion, for the learner's own join. Return -ECANCELED if the learner's
 * removal has been announced. */
[[nodiscard]] int learner_describe(const struct etcd_client *c, const struct etcd_member *own,
                                   const char *cause, bool progress, struct error *e);
[[nodiscard]] int learner_promote(const struct etcd_client *c, const struct etcd_member *own,
                                  struct error *e);

/* Builds the paths of the peer certificate, which members use between each other. May return
 * -ENAMETOOLONG. */
int learner_peer_files(const char *root, const char *cert_dir, struct etcd_files *ret);
/* Returns how many of the voter's committed entries the learner has not applied, or LEARNER_SILENT if that
 * cannot be read. */
uint64_t learner_behind(const struct etcd_client *voter, const struct etcd_member *m);

/* The state of a join that waits for the learner slot. */
struct learner_watch {
        const char *name; /* of this machine */
        int64_t patience_us;
        struct etcd_files peer;

        uint64_t id;      /* of the learner; 0 restarts the watch */
        int64_t moved_us; /* time of its last progress */
        uint64_t behind;  /* smallest lag so far */
        int64_t progress;
        double failures; /* failed snapshot transfers to it, at moved_us */
};
/* Checks the learner `m` in `members` once, and removes it if it has made no progress for patience_us.
 * Returns true if it made progress, is new or was removed. *why describes its state. */
[[nodiscard]] bool learner_watch(struct learner_watch *w, const struct etcd_client *c,
                                 const struct etcd_members *members, const struct etcd_member *m,
                                 struct error *why);

#endif
