/* The operator's requests to rotate keys, as routes of generations (agent/state/keys/rotation_rules.h). */
#ifndef AGENT_ROTATION_ROUTE_H
#define AGENT_ROTATION_ROUTE_H

#include "agent/lifecycle/rollout/propose/preview.h"
#include "agent/state/keys/rotation_rules.h"

#define ROTATION_FIELD "keys.rotation"

enum rotation_verb { ROTATION_DO_START, ROTATION_DO_FINISH, ROTATION_DO_UNDO };

struct rotation_request {
        enum rotation_verb verb;
        enum pki_kind kind; /* PKI_KINDS: every kind to which the request applies */
        bool same_key;
        bool keeps_finished;             /* an undo must not accept dropped keys again */
        const char *crt_file, *key_file; /* the operator's new CA; may be NULL */
};

/* Appends the stages to p->route, and puts new keys into p->ring. The route stays empty if there is nothing
 * to do. `root` is the prefix of this master's files. */
[[nodiscard]] int rotation_route(const char *root, const struct session *s, const struct rotation_request *q,
                                 struct proposal *p, struct error *e);
/* Compares a request with the rollout in progress. */
enum rotation_progress {
        ROTATION_OF_OTHER_KEYS,
        ROTATION_OTHER_REQUEST, /* it changes a requested key in another way */
        ROTATION_AS_REQUESTED,
};
enum rotation_progress rotation_progress_of(const struct session *s, const struct rotation_request *q);
/* Returns how the new key of an open rotation reaches the clients that have loaded only the old one. */
enum rotation_method rotation_method_of(const char *root, const struct config *own, enum pki_kind kind,
                                        const struct rotation *r);

/* Describes a generation for the operator, as in "cluster CA, etcd CA (accept)". */
void rotation_describe(const struct transition *t, struct preview_generation *ret);

#endif
