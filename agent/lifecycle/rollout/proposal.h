/* A change that the operator proposes, and how it relates to the rollout in progress. */
#ifndef AGENT_ROLLOUT_PROPOSAL_H
#define AGENT_ROLLOUT_PROPOSAL_H

#include "agent/lifecycle/rollout/desired.h"
#include "agent/lifecycle/rollout/session.h"
#include "agent/state/keys/ring.h"

struct proposal {
        enum declared_kind kind;
        json_t *route, *findings; /* owned */
        bool undoes;
        const struct file_set *files; /* new shared files; borrowed, may be NULL */
        struct ring ring;             /* a new key, which is stored only when the rollout starts */
};
void proposal_done(struct proposal *p);

/* The operator's file. It is read once, because it may be a pipe. */
struct proposal_file {
        const char *name; /* for messages; borrowed */
        char *text;
};
void proposal_file_done(struct proposal_file *f);
int proposal_file_read(const char *file, struct proposal_file *ret, struct error *e);

/* Parses the operator's file on top of generation `base`. `findings` may be NULL. */
int proposal_parse(const struct session *s, const json_t *base, const struct proposal_file *file,
                   struct desired *ret, json_t *findings, struct error *e);
/* Uses a stored generation as the desired configuration. */
int proposal_read_generation(const struct session *s, const json_t *generation, struct desired *ret,
                             struct error *e);
/* Builds the route to the desired configuration; `p` borrows the files of `w`. With `overwrite`, even an
 * unchanged configuration gets a new generation, so that files with drift are restored. */
int proposal_route(const struct session *s, bool overwrite, struct desired *w, struct proposal *p,
                   struct error *e);

/* Returns true if the file describes the change in progress. In a route of two generations, the first may
 * already be current, while the file is still based on the generation before the route. */
bool proposal_is_in_progress(const struct session *s, const struct proposal_file *file);
/* Returns true if the file describes the last change, which is complete on the masters. */
bool proposal_is_last_change(const struct session *s, const struct proposal_file *file);
/* Returns true if an `undo` is in progress and the file matches the current generation. Applying such a
 * file cancels the `undo`; repeating `undo` would only follow it. */
bool proposal_cancels_undo(const struct session *s, const struct proposal_file *file);
/* Fails if returning to `before` would change the Kubernetes version or etcd's minor version. */
int proposal_check_undo(const struct session *s, const struct config *before, struct error *e);

#endif
