#include "agent/setup/enroll/token.h"
#include "agent/base/common/jread.h"
#include <assert.h>
#include <errno.h>

enum { TOKEN_VERSION = 2 };

bool token_id_ok(const char *id) {
        return strlen(id) == PKI_TOKEN_ID &&
               strspn(id, "abcdefghijklmnopqrstuvwxyz0123456789") == PKI_TOKEN_ID;
}

int token_unknown(const char *id, struct error *e) {
        return error_file(e, -ENOENT, NULL,
                          "token \"%.32s\" not found. Run `triarch token list` to list the tokens", id);
}

static json_t *bindings_to_json(const struct token *t) {
        char hex[2 * PKI_X25519_SIZE + 1];
        json_t *list = json_array();

        for (unsigned i = 0; i < t->n_bound; i++) {
                json_t *one;

                hex_encode(t->bound[i].pub, PKI_X25519_SIZE, hex);
                one = json_pack("{s:s, s:s}", "pub", hex, "node", t->bound[i].node);
                if (json_array_append_new(list, one) < 0) {
                        json_decref(list);
                        return NULL;
                }
        }
        return list;
}

char *token_render(const struct token *t) {
        char hex[2 * PKI_WRAPPED_SIZE + 1];
        CLEANUP(jread_decref) json_t *o = NULL;

        hex_encode(t->wrapped, PKI_WRAPPED_SIZE, hex);
        o = json_pack("{s:i, s:s, s:s, s:s, s:I, s:I, s:i, s:s, s:s, s:o, s:o*}", "version", TOKEN_VERSION,
                      "id", t->id, "role", enroll_role_name(t->role), "wrapped", hex, "created",
                      (json_int_t)t->created_s, "expires", (json_int_t)t->expires_s, "uses",
                      (int)t->uses_left, "node", t->node, "address", t->address, "bound", bindings_to_json(t),
                      "replaces", master_ref_to_json(&t->replaces));
        return o ? json_dumps(o, JSON_INDENT(1)) : NULL;
}

static int bindings_from_json(const json_t *list, struct token *t) {
        int r;

        for (t->n_bound = 0; t->n_bound < json_array_size(list); t->n_bound++) {
                struct token_binding *b = &t->bound[t->n_bound];
                const struct jread_field fields[] = {
                        JFIELD_HEX("pub", b->pub),
                        JFIELD_STRING("node", b->node),
                        { 0 },
                };

                if ((r = jread_object(json_array_get(list, t->n_bound), fields, NULL)) < 0)
                        return r;
        }
        return 0;
}

int token_parse(const char *text, size_t size, struct token *t) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        json_t *bound = NULL;
        char role[ENROLL_ROLE_SIZE];
        int64_t version, uses;
        const struct jread_field fields[] = {
                JFIELD_INT("version", &version, TOKEN_VERSION, TOKEN_VERSION),
                JFIELD_STRING("role", role),
                JFIELD_STRING("id", t->id),
                JFIELD_HEX("wrapped", t->wrapped),
                JFIELD_INT("created", &t->created_s, 0, INT64_MAX),
                JFIELD_INT("expires", &t->expires_s, 0, INT64_MAX),
                JFIELD_INT("uses", &uses, 0, TOKEN_MAX_USES),
                JFIELD_STRING("node", t->node),
                JFIELD_STRING("address", t->address),
                JFIELD_ARRAY("bound", &bound, TOKEN_MAX_USES),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        if (r < 0)
                return r;
        if ((r = enroll_role_parse(role, &t->role)) < 0 ||
            (r = master_ref_from_json(json_object_get(o, "replaces"), &t->replaces)) < 0)
                return r;
        t->uses_left = (unsigned)uses;
        return bindings_from_json(bound, t);
}

bool token_was_used_by(const struct token *t, const struct enroll_request *q) {
        for (unsigned i = 0; i < t->n_bound; i++)
                if (!memcmp(t->bound[i].pub, q->joiner_pub, PKI_X25519_SIZE) &&
                    !strcmp(t->bound[i].node, q->node_name))
                        return true;
        return false;
}

static int spent(const struct token *t, int r, const char *how, struct error *e) {
        return error_file(e, r, NULL, "the token %s %s. Create a new one with `triarch %s%s` on a master",
                          t->id, how,
                          t->replaces.id             ? "master replace "
                          : t->role == ENROLL_WORKER ? "token create --worker "
                                                     : "token create ",
                          t->replaces.id ? t->replaces.name : "--print-join-command");
}

int token_usable(const struct token *t, int64_t now_s, const struct enroll_request *q, struct error *e) {
        if (now_s >= t->expires_s)
                return spent(t, -EKEYEXPIRED, "has expired", e);
        if (*t->node && strcmp(t->node, q->node_name) != 0) {
                error_set(e, EXIT_FAILED, "the token %s is for the node %s, not for %s", t->id, t->node,
                          q->node_name);
                return -EPERM;
        }
        if (*t->address && strcmp(t->address, q->node_address) != 0) {
                error_set(e, EXIT_FAILED, "the token %s is for the address %s, not for %s", t->id, t->address,
                          q->node_address);
                return -EPERM;
        }
        if (token_was_used_by(t, q))
                return 0;
        if (t->uses_left == 0 || t->n_bound == TOKEN_MAX_USES)
                return spent(t, -EDQUOT, "has no uses left", e);
        return 0;
}

int token_use(struct token *t, int64_t now_s, const struct enroll_request *q, struct error *e) {
        struct token_binding *b;
        int r = token_usable(t, now_s, q, e);

        if (r < 0 || token_was_used_by(t, q))
                return r;
        assert(t->uses_left > 0 && t->n_bound < TOKEN_MAX_USES);
        b = &t->bound[t->n_bound++];
        memcpy(b->pub, q->joiner_pub, PKI_X25519_SIZE);
        snprintf(b->node, sizeof b->node, "%s", q->node_name);
        t->uses_left--;
        return 1;
}
