/* The journal of this machine's current or last move, in READDRESS_JOURNAL. The other masters read it through
 * the log server.
 *
 *   {"id": HEX, "stage": WORD, "mapping": TEXT, "node": NAME, "address": IP, "witness": false,
 *    "masters": [IP], "members": N, "lost": BITS, "previous": HEX, "failure": TEXT}
 *
 * Its addresses are the old ones. */
#ifndef AGENT_READDRESS_JOURNAL_H
#define AGENT_READDRESS_JOURNAL_H

#include "agent/base/clients/etcd.h"
#include "agent/base/common/node_name.h"
#include "agent/base/common/readdress_paths.h"
#include "agent/lifecycle/readdress/mapping.h"

enum readdress_stage {
        READDRESS_NONE,
        READDRESS_PROPOSED,  /* the mapping is valid here; the files are unchanged */
        READDRESS_STAGED,    /* everything is stopped, and the new files are next to the old ones */
        READDRESS_COMMITTED, /* all masters have staged, so the move can no longer be canceled */
        READDRESS_STARTED,   /* the new files are in use */
        READDRESS_PUBLISHED, /* this machine has mapped its part of what triarch's services write */
        READDRESS_DONE,
        READDRESS_STAGES,
};

struct readdress_journal {
        char id[2 * MAPPING_DIGEST +
                1]; /* mapping_digest(), then a digest of the members and the VIP's prefix */
        char previous[2 * MAPPING_DIGEST + 1]; /* the ID of this machine's move before this one, or "" */
        enum readdress_stage stage;
        struct mapping mapping;
        char node[NODE_NAME_SIZE];
        struct vrrp_ip address; /* may be unset on a worker */
        bool witness;
        struct vrrp_ip masters[ETCD_MAX_MEMBERS]; /* that take part, in the same order everywhere; none on a
                                                     worker */
        size_t n_masters;
        int64_t members; /* of etcd, including those that never took part */
        int64_t lost;    /* bit i: masters[i] was left out after the move began. Bits are never cleared */
        char failure[768];
};
void readdress_journal_done(struct readdress_journal *j);

static inline bool readdress_is_open(const struct readdress_journal *j) {
        return j->stage != READDRESS_NONE && j->stage != READDRESS_DONE;
}
/* Tells whether the move with this ID has that mapping. */
bool readdress_id_has(const char *id, const struct mapping *m);

/* Parses a journal into a zeroed *ret. Returns 0 or a negative errno. Pure. */
int readdress_journal_parse(const char *text, size_t size, struct readdress_journal *ret);
/* Frees what *j held, and loads the file. Without one, the stage is READDRESS_NONE. */
[[nodiscard]] int readdress_journal_load(struct readdress_journal *j, struct error *e);
[[nodiscard]] int readdress_journal_store(const struct readdress_journal *j, struct error *e);
/* Creates or removes one of the empty files. */
[[nodiscard]] int readdress_flag(const char *path, bool set, struct error *e);

#endif
