#include "agent/setup/enroll/proto.h"
#include "agent/base/common/jread.h"
#include "agent/base/tls/conn.h"
#include "vrrp/protocol/ip.h"
#include <arpa/inet.h>
#include <errno.h>

static const char *const type_names[] = {
        [ENROLL_HELLO] = "hello",
        [ENROLL_REQUEST] = "request",
        [ENROLL_GRANT] = "grant",
        [ENROLL_REFUSAL] = "refusal",
};
static const char *const code_names[ENROLL_CODES] = {
        [ENROLL_DENIED] = "denied",   [ENROLL_NO_TOKEN] = "no-token",
        [ENROLL_EXPIRED] = "expired", [ENROLL_USED_UP] = "used-up",
        [ENROLL_BOUND] = "bound",     [ENROLL_ROLE] = "role",
        [ENROLL_ADDRESS] = "address", [ENROLL_NAME_EXISTS] = "name-exists",
        [ENROLL_CLOCK] = "clock",     [ENROLL_SLOW_DOWN] = "slow-down",
        [ENROLL_BUSY] = "busy",       [ENROLL_MALFORMED] = "malformed",
        [ENROLL_FAILED] = "failed",   [ENROLL_FAMILY] = "family",
};

const char *enroll_code_name(enum enroll_code code) {
        return code < ENROLL_CODES ? code_names[code] : "unknown";
}

/* Maps an unknown code from a newer release to ENROLL_FAILED. The refusal's message still explains it. */
static enum enroll_code code_from_name(const char *name) {
        for (size_t i = 0; i < ENROLL_CODES; i++)
                if (!strcmp(code_names[i], name))
                        return (enum enroll_code)i;
        return ENROLL_FAILED;
}

/* Encoding. */

static json_t *hello_to_json(const struct enroll_hello *h) {
        return json_pack("{s:s, s:I}", "cluster", h->cluster_id, "clock_ns", (json_int_t)h->clock_ns);
}

static json_t *request_to_json(const struct enroll_request *q) {
        char pub[2 * PKI_X25519_SIZE + 1], proof[2 * PKI_MAC_SIZE + 1];
        json_t *node_ips = q->node_ips.n ? json_array() : NULL;

        hex_encode(q->joiner_pub, PKI_X25519_SIZE, pub);
        hex_encode(q->proof, PKI_MAC_SIZE, proof);
        for (size_t i = 0; i < q->node_ips.n; i++)
                json_array_append_new(node_ips, json_string(q->node_ips.v[i]));
        return json_pack("{s:s, s:s, s:s, s:s, s:s, s:I, s:s, s:s, s:o*}", "token", q->token_id, "role",
                         enroll_role_name(q->role), "name", q->node_name, "address", q->node_address, "csr",
                         q->csr, "clock_ns", (json_int_t)q->clock_ns, "joiner_key", pub, "proof", proof,
                         "node_ips", node_ips);
}

static json_t *grant_to_json(const struct enroll_grant *g) {
        CLEANUP(freep) char *hex = malloc(2 * g->size + 1);

        if (!hex)
                return NULL;
        hex_encode(g->sealed, g->size, hex);
        return json_pack("{s:s}", "bundle", hex);
}

static json_t *refusal_to_json(const struct enroll_refusal *f) {
        return json_pack("{s:s, s:s, s:i}", "code", enroll_code_name(f->code), "message", f->message,
                         "retry_s", (int)f->retry_s);
}

static json_t *body_to_json(const struct enroll_message *m) {
        switch (m->type) {
        case ENROLL_HELLO:
                return hello_to_json(&m->hello);
        case ENROLL_REQUEST:
                return request_to_json(&m->request);
        case ENROLL_GRANT:
                return grant_to_json(&m->grant);
        case ENROLL_REFUSAL:
                return refusal_to_json(&m->refusal);
        }
        return NULL;
}

static int dump(const json_t *o, char **ret, size_t *ret_size) {
        char *text = o ? json_dumps(o, JSON_COMPACT) : NULL;

        if (!text)
                return -ENOMEM;
        if (strlen(text) > TLS_FRAME_MAX) {
                free(text);
                return -EMSGSIZE;
        }
        *ret = text;
        *ret_size = strlen(text);
        return 0;
}

int enroll_encode(const struct enroll_message *m, char **ret, size_t *ret_size) {
        CLEANUP(jread_decref) json_t *body = body_to_json(m);
        CLEANUP(jread_decref) json_t *o = NULL;

        if (!body)
                return -ENOMEM;
        o = json_pack("{s:i, s:s, s:O}", "version", ENROLL_VERSION, "type", type_names[m->type], "body",
                      body);
        return dump(o, ret, ret_size);
}

/* Decoding. */

static int hello_from_json(const json_t *o, struct enroll_hello *h) {
        const struct jread_field fields[] = {
                JFIELD_STRING("cluster", h->cluster_id),
                JFIELD_INT("clock_ns", &h->clock_ns, 0, INT64_MAX),
                { 0 },
        };

        return jread_object(o, fields, NULL);
}

/* Validates a Kubernetes node name, which is an RFC 1123 subdomain. */
static int check_name(const char *s) {
        static const char inner[] = "abcdefghijklmnopqrstuvwxyz0123456789";
        size_t run;

        for (;; s += run + 1) {
                run = strcspn(s, ".");
                if (run == 0 || run > 63 || !strchr(inner, s[0]) || !strchr(inner, s[run - 1]))
                        return -EBADMSG;
                for (size_t i = 0; i < run; i++)
                        if (s[i] != '-' && !strchr(inner, s[i]))
                                return -EBADMSG;
                if (!s[run])
                        return 0;
        }
}

/* Accepts only the canonical form, because addresses are compared as text. */
static int check_address(const char *s) {
        struct vrrp_ip a;

        return vrrp_ip_parse(s, &a) < 0 || strcmp(s, vrrp_ip_text(&a).v) != 0 ? -EBADMSG : 0;
}

/* Accepts only PEM characters and line breaks. A worker must send a CSR, and a master must not. */
static int take_csr(const char *csr, struct enroll_request *q) {
        static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+/=- \n";

        if ((*csr != '\0') != (q->role == ENROLL_WORKER) || csr[strspn(csr, letters)])
                return -EBADMSG;
        snprintf(q->csr, sizeof q->csr, "%s", csr);
        return 0;
}

static int take_node_ips(const json_t *list, struct enroll_node_ips *ret) {
        if (list && (!json_is_array(list) || json_array_size(list) > ENROLL_NODE_IPS))
                return -EBADMSG;
        for (; ret->n < json_array_size(list); ret->n++) {
                const char *text = json_string_value(json_array_get(list, ret->n));

                if (!text || check_address(text) < 0)
                        return -EBADMSG;
                snprintf(ret->v[ret->n], sizeof ret->v[0], "%s", text);
        }
        return 0;
}

static int request_from_json(const json_t *o, struct enroll_request *q) {
        char role[ENROLL_ROLE_SIZE];
        const char *csr = NULL;
        const struct jread_field fields[] = {
                JFIELD_STRING("token", q->token_id),
                JFIELD_STRING("role", role),
                JFIELD_TEXT("csr", &csr, sizeof q->csr - 1),
                JFIELD_STRING("name", q->node_name),
                JFIELD_STRING("address", q->node_address),
                JFIELD_INT("clock_ns", &q->clock_ns, 0, INT64_MAX),
                JFIELD_HEX("joiner_key", q->joiner_pub),
                JFIELD_HEX("proof", q->proof),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        if (r < 0)
                return r;
        if ((r = enroll_role_parse(role, &q->role)) < 0 || (r = take_csr(csr, q)) < 0 ||
            (r = check_name(q->node_name)) < 0 ||
            (r = take_node_ips(json_object_get(o, "node_ips"), &q->node_ips)) < 0)
                return r;
        if (strlen(q->token_id) != PKI_TOKEN_ID ||
            strspn(q->token_id, "abcdefghijklmnopqrstuvwxyz0123456789") != PKI_TOKEN_ID)
                return -EBADMSG;
        return check_address(q->node_address);
}

static int grant_from_json(const json_t *o, struct enroll_grant *g) {
        const char *hex = NULL;
        const struct jread_field fields[] = {
                JFIELD_TEXT("bundle", &hex, (size_t)2 * ENROLL_SEALED_MAX),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        if (r < 0)
                return r;
        g->size = strlen(hex) / 2;
        g->sealed = malloc(g->size + 1);
        if (!g->sealed)
                return -ENOMEM;
        return hex_decode(hex, g->sealed, g->size);
}

static int refusal_from_json(const json_t *o, struct enroll_refusal *f) {
        char code[32];
        int64_t retry;
        const struct jread_field fields[] = {
                JFIELD_STRING("code", code),
                JFIELD_STRING("message", f->message),
                JFIELD_INT("retry_s", &retry, 0, 3600),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        if (r < 0)
                return r;
        f->retry_s = (unsigned)retry;
        f->code = code_from_name(code);
        return 0;
}

static int body_from_json(const char *type, const json_t *body, struct enroll_message *m) {
        size_t i = 0;

        while (i < ARRAY_SIZE(type_names) && strcmp(type, type_names[i]) != 0)
                i++;
        m->type = (enum enroll_type)i;
        switch (m->type) {
        case ENROLL_HELLO:
                return hello_from_json(body, &m->hello);
        case ENROLL_REQUEST:
                return request_from_json(body, &m->request);
        case ENROLL_GRANT:
                return grant_from_json(body, &m->grant);
        case ENROLL_REFUSAL:
                return refusal_from_json(body, &m->refusal);
        }
        return -EBADMSG;
}

int enroll_decode(const void *data, size_t size, struct enroll_message *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(data, size);
        struct enroll_message m = { 0 };
        json_t *body = NULL;
        int64_t version;
        char type[16];
        const struct jread_field fields[] = {
                JFIELD_INT("version", &version, 1, INT64_MAX),
                JFIELD_STRING("type", type),
                JFIELD_OBJECT("body", &body),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        if (r < 0)
                return r;
        if (version != ENROLL_VERSION)
                return -EPROTO;
        if ((r = body_from_json(type, body, &m)) < 0) {
                enroll_message_done(&m);
                return r;
        }
        *ret = m;
        return 0;
}

void enroll_message_done(struct enroll_message *m) {
        if (m->type == ENROLL_GRANT) {
                free(m->grant.sealed);
                m->grant.sealed = NULL;
        }
}
