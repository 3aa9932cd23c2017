/* What `triarch config` and `triarch upgrade` share: a change is shown, agreed to, declared, and followed. */
#ifndef AGENT_CLI_CHANGE_H
#define AGENT_CLI_CHANGE_H

#include "agent/render/file_set.h"
#include "agent/rollout/preview.h"
#include "agent/rollout/session.h"

/* Of the command line; borrowed. */
struct change_flags {
        bool json, yes, no_wait, again, overwrite, no_eviction, hold, pull;
        const char *settle, *archive;
};
/* Rows of a table of options (agent/base/opt.h). */
// clang-format off
#define CHANGE_OPTIONS(f)                                                                                    \
        { "yes", 'y', OPT_FLAG, &(f)->yes, NULL, "do not ask" },                                             \
        { "settle", 0, OPT_STRING, &(f)->settle, "TIME", "how long each step must be well; default 2m" },    \
        { "no-wait", 0, OPT_FLAG, &(f)->no_wait, NULL, "end once it has begun" },                            \
        { "again", 0, OPT_FLAG, &(f)->again, NULL, "go on with what was refuted, or is being undone" },      \
        { "overwrite", 0, OPT_FLAG, &(f)->overwrite, NULL, "what others have changed gives way; copies stay" }
// clang-format on

struct proposal {
        enum declared_kind kind;
        json_t *route, *findings; /* owned */
        bool undoes;
        const struct file_set *files; /* new shared files; borrowed, may be NULL */
};
void proposal_done(struct proposal *p);

/* For root on a master. */
int change_open(struct session *s, struct error *e);
/* -EBUSY with *e: something is under way. */
int change_check_idle(const struct session *s, struct error *e);

/* Asks the masters and prints what would happen. -EPERM with *e (EXIT_PREFLIGHT): something stands against
 * it. */
int change_show(const struct session *s, const struct proposal *p, const struct change_flags *f,
                struct error *e);
/* The same, then asks the person, declares it, and follows it to its end. */
int change_apply(struct session *s, const struct proposal *p, const struct change_flags *f, struct error *e);
/* The change that is under way is asked for once more: it gets these options, and is followed. */
int change_rejoin(struct session *s, const struct change_flags *f, struct error *e);
/* It goes back. */
int change_turn_back(struct session *s, const struct change_flags *f, struct error *e);
/* `undo` while something is under way: the same, but what an `undo` has begun is followed until it halts. */
int change_undo(struct session *s, const struct change_flags *f, struct error *e);

#endif
