/* How far a recovery has come, while it is under way. RECOVER_JOURNAL:
 *
 *   {"next": WORD, "from": TEXT, "cluster": N, "revision": N, "goneBefore": N, "masters": as members/list.h}
 */
#ifndef AGENT_RECOVER_JOURNAL_H
#define AGENT_RECOVER_JOURNAL_H

#include "agent/base/paths.h"
#include "agent/members/list.h"

#define RECOVER_DIR     TRIARCH_STATE_DIR "/recover"
#define RECOVER_JOURNAL RECOVER_DIR "/journal.json"

struct recover_journal {
        char next[32];             /* the step that is not done yet; "": there is no journal */
        char from[65];             /* SHA-256 of the snapshot's database; "": from a member */
        int64_t cluster, revision; /* of the new etcd */
        int64_t gone_before;      /* `since` of the list `gone`: while that is the same, nobody is given up */
        struct vrrp_list masters; /* before the recovery */
};
/* Pure. -EBADMSG, -EPROTO. */
int recover_journal_parse(const char *text, size_t size, struct recover_journal *ret);
int recover_journal_load(const char *root, struct recover_journal *ret, struct error *e);
int recover_journal_store(const char *root, const struct recover_journal *j, struct error *e);

#endif
