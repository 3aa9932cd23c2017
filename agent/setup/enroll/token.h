/* The stored form of an enrollment token (token_store.h): the wrapped Kp, never the secret, and the terms
 * of its use. Pure. */
#ifndef AGENT_ENROLL_TOKEN_H
#define AGENT_ENROLL_TOKEN_H

#include "agent/base/config/settings.h"
#include "agent/setup/enroll/proto.h"

/* Each use is bound to the machine that made it, so that only that machine can repeat it. The limit is
 * above the number of masters in a cluster, and bounds the damage from a leaked token. */
enum { TOKEN_MAX_USES = 8 };

struct token {
        char id[PKI_TOKEN_ID + 1];
        uint8_t wrapped[PKI_WRAPPED_SIZE];
        enum enroll_role role;        /* the role that it grants */
        int64_t created_s, expires_s; /* wall clock, UTC */
        unsigned uses_left;
        char node[254], address[46]; /* "" if not restricted */
        struct token_binding {       /* past uses; resuming with the same key is free */
                uint8_t pub[PKI_X25519_SIZE];
                char node[254];
        } bound[TOKEN_MAX_USES];
        unsigned n_bound;
        struct master_ref replaces; /* the master that the joiner replaces */
};
typedef int (*token_fn)(void *userdata, const struct token *t);

/* The terms of a new token. */
struct token_terms {
        enum enroll_role role;
        unsigned ttl_s;
        unsigned uses;              /* 1 to TOKEN_MAX_USES */
        const char *node, *address; /* NULL or "": any */
        struct master_ref replaces;
};

/* Returns true if the ID is six letters or digits. IDs come from the network, and are used in file names
 * and etcd keys. */
bool token_id_ok(const char *id);
[[nodiscard]] int token_unknown(const char *id, struct error *e); /* sets *e; returns -ENOENT */
/* Convert a token to and from one JSON object. */
char *token_render(const struct token *t);                       /* malloc'ed; NULL if out of memory */
int token_parse(const char *text, size_t size, struct token *t); /* -EBADMSG, -EPROTO */

/* Checks whether token_use() would accept the joiner's name, address and key. Returns 0 or the errors of
 * token_use(). */
[[nodiscard]] int token_usable(const struct token *t, int64_t now_s, const struct enroll_request *q,
                               struct error *e);
/* Returns true if this name and key have used the token before, which means that a join is being resumed. */
bool token_was_used_by(const struct token *t, const struct enroll_request *q);
/* Consumes one use. Returns 1 if it did, 0 if this name and key already have one, -EKEYEXPIRED, -EDQUOT
 * (used up), or -EPERM (restricted to another node or address). */
[[nodiscard]] int token_use(struct token *t, int64_t now_s, const struct enroll_request *q, struct error *e);

#endif
