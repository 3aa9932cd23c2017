/* The journal that records the progress of an unfinished recovery. RECOVER_JOURNAL has this format:
 *
 *   {"next": WORD, "from": TEXT, "cluster": N, "revision": N, "goneBefore": N, "masters": LIST,
 *    "former": LIST, "ownRevision": N, "disks": TEXT}
 *
 * LIST is a member list (members/list.h). The last three are optional. */
#ifndef AGENT_RECOVER_JOURNAL_H
#define AGENT_RECOVER_JOURNAL_H

#include "agent/base/common/paths.h"
#include "agent/state/members/list.h"

#define RECOVER_DIR     TRIARCH_STATE_DIR "/recover"
#define RECOVER_JOURNAL RECOVER_DIR "/journal.json"

struct recover_journal {
        char next[32];             /* the first unfinished step; "": there is no journal */
        char from[65];             /* SHA-256 of the snapshot's database; "": from a member */
        int64_t cluster, revision; /* of the new etcd */
        int64_t lost_before;       /* `since` of the list `lost`; while unchanged, no node is removed yet */
        struct vrrp_list masters;  /* before the recovery */
        struct vrrp_list former;   /* masters that were removed since the data was saved */
        int64_t own_revision;      /* of the data that the recovery replaces; 0: unknown */
        char disks[1024];          /* --disk */
};
/* Parses a journal; a pure function. Returns 0, -EBADMSG or -EPROTO. */
int recover_journal_parse(const char *text, size_t size, struct recover_journal *ret);
[[nodiscard]] int recover_journal_load(const char *root, struct recover_journal *ret, struct error *e);
[[nodiscard]] int recover_journal_store(const char *root, const struct recover_journal *j, struct error *e);

#endif
