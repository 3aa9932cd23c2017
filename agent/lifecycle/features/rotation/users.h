/* What still depends on the keys that a stage of a rotation would drop or stop using. Kubeconfigs outside
 * the masters cannot be found, and neither can tokens outside pods, Secrets and the files of CNI plugins. */
#ifndef AGENT_ROTATION_USERS_H
#define AGENT_ROTATION_USERS_H

#include "agent/base/clients/kube.h"
#include "agent/lifecycle/features/rotation/publish.h"
#include "agent/lifecycle/rollout/core/session.h"

enum user_type {
        USER_WORKER,       /* it has not synced */
        USER_POD,          /* it started before the newest cluster CA was published */
        USER_FRESH_TOKENS, /* kubelets have not replaced all tokens yet */
        USER_STALE_TOKENS, /* an API server gets tokens that their pods have not reloaded */
        USER_TOKEN_SECRET,
        USER_CA_BUNDLE,
        USER_TOKEN_FILE, /* "NODE:PATH" */
        USER_TOKEN_POD,  /* see tokens.h */
        USER_TOKEN_COPY, /* a Secret that Kubernetes does not fill */
        USER_TYPES,
};
const char *users_type_word(enum user_type type);

struct users { /* must be zero-initialized */
        struct user {
                enum user_type type;
                char *name; /* owned; from the cluster, so it must be cleaned for output */
        } *v;
        size_t n;
};
void users_done(struct users *u);
size_t users_count(const struct users *u, enum user_type type);

struct users_question {
        const char *root;
        const struct config *own;
        struct kube *kube;
        struct rotation_times times;
        struct rotations now;
        struct rotations next; /* the state that the operator asks for */
};
/* Lists what would stop working on the way from q->now to q->next. */
[[nodiscard]] int users_find(const struct users_question *q, struct users *ret, struct error *e);
/* Lists what stands in the way of the operator's next step from q->now, and ignores q->next. Between two
 * rotations, these are the workers and pods that have not loaded the current cluster CA. */
[[nodiscard]] int users_find_pending(const struct users_question *q, struct users *ret, struct error *e);
/* Asks this master's cluster one of these questions, the second if `next` is NULL. */
[[nodiscard]] int rotation_users_of(const struct session *s, const struct rotations *next, struct users *ret,
                                    struct error *e);

#endif
