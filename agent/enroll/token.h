/* An enrolment token as it is kept (token_store.h): the wrapped Kp, never the secret, and whom it lets in.
 * Pure. */
#ifndef AGENT_ENROLL_TOKEN_H
#define AGENT_ENROLL_TOKEN_H

#include "agent/config/settings.h"
#include "agent/enroll/proto.h"

/* Each use is bound to the machine that made it, so that it alone may come again; the few masters of a
 * cluster are below this, and a token that leaks lets no more in. */
enum { TOKEN_MAX_USES = 8 };

struct token {
        char id[PKI_TOKEN_ID + 1];
        uint8_t wrapped[PKI_WRAPPED_SIZE];
        enum enroll_role role;        /* what its joiners become */
        int64_t created_s, expires_s; /* wall clock, UTC */
        unsigned uses_left;
        char node[254], address[46]; /* "" not bound */
        struct token_binding {       /* consumed by: a resumed join with the same key costs nothing */
                uint8_t pub[PKI_X25519_SIZE];
                char node[254];
        } bound[TOKEN_MAX_USES];
        unsigned n_bound;
        struct leaver replaces; /* whom its joiner takes out of the cluster */
};
typedef int (*token_fn)(void *userdata, const struct token *t);

/* Whom a new token lets in. */
struct token_terms {
        enum enroll_role role;
        unsigned ttl_s;
        unsigned uses;              /* 1 to TOKEN_MAX_USES */
        const char *node, *address; /* NULL or "": any */
        struct leaver replaces;
};

/* Ids reach us from the wire: nothing but six letters and digits may name a file or a key. */
bool token_id_ok(const char *id);
int token_unknown(const char *id, struct error *e); /* says so; -ENOENT */
/* One JSON object. */
char *token_render(const struct token *t);                       /* malloc'ed; NULL: no memory */
int token_parse(const char *text, size_t size, struct token *t); /* -EBADMSG, -EPROTO */

/* Would token_use() let the joiner in, by its name, address and key? 0 or its errors. */
int token_usable(const struct token *t, int64_t now_s, const struct enroll_request *q, struct error *e);
/* That name and key have used the token before (a join that is being resumed). */
bool token_was_used_by(const struct token *t, const struct enroll_request *q);
/* 1: a use was taken; 0: that name and key have one already; -EKEYEXPIRED, -EDQUOT (used up), -EPERM (bound
 * to another node or address). */
int token_use(struct token *t, int64_t now_s, const struct enroll_request *q, struct error *e);

#endif
