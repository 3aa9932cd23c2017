#include "agent/lifecycle/rollout/propose/preview_wire.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/rollout/propose/route.h"
#include "version.h"
#include <errno.h>
#include <sys/random.h>

#define QUESTIONS RECORD_PREFIX "question/"
#define ANSWERS   RECORD_PREFIX "answer/"

enum { ID_BYTES = 8, KEY = 512, PAUSE_MS = 100, ACK_S = 20, ANSWER_S = 120, FETCH_S = 1800 };

static const char *answer_key(const char *id, const char *node, char out[KEY]) {
        snprintf(out, KEY, ANSWERS "%.32s/%.253s", id, node);
        return out;
}

/* Sets *ret to NULL if the key does not exist. */
static int get_json(const struct etcd_client *c, const char *key, json_t **ret, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        int r = etcd_get(c, key, &v, e);

        *ret = r == 0 && v.revision ? jread_parse(v.data, v.size) : NULL;
        return r;
}

static int put_json(const struct etcd_client *c, const char *key, uint64_t lease, const json_t *o,
                    struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        CLEANUP(freep) char *text = json_dumps(o, JSON_COMPACT);
        int r = text ? etcd_get(c, key, &v, e) : error_memory(e);

        v.lease = lease;
        r = r < 0 || !text ? r : etcd_put_over(c, key, &v, text, strlen(text), e);
        return r < 0 ? r : 0;
}

struct transition preview_transition(const struct preview_request *q, const struct config *own,
                                     json_t *findings) {
        const json_t *goal = route_goal(q->route);

        return (struct transition){ own, q->from, goal ? goal : q->from, q->kind, q->overwrite, findings };
}

/* ---- asking ---- */

static json_t *no_answer(const char *node, bool ack) {
        json_t *findings = json_array();

        if (ack)
                finding_add(findings, FINDING_ERROR,
                            "the master started to answer but did not finish. Check `journalctl -u "
                            "triarch-watch` on it");
        else
                finding_add(findings, FINDING_ERROR,
                            "the master did not respond, and a change needs every master. Power it on, "
                            "update triarch on it, or check triarch-watch.service. If it is permanently "
                            "lost, run `triarch master remove %s`",
                            node);
        return json_pack("{s:s, s:o}", "node", node, "findings", findings);
}

static int await(const struct etcd_client *c, const char *id, const char *node, struct waiting *ack,
                 struct waiting *whole, json_t *answers, struct error *e) {
        char key[KEY];

        for (;;) {
                CLEANUP(jread_decref) json_t *o = NULL;
                int r = get_json(c, answer_key(id, node, key), &o, e);

                if (r < 0)
                        return r;
                if (json_flag(o, "done"))
                        return json_array_append(answers, o) < 0 ? error_memory(e) : 0;
                if (!wait_more(o ? whole : ack))
                        return json_array_append_new(answers, no_answer(node, o != NULL)) < 0
                                       ? error_memory(e)
                                       : 0;
                if (wait_seconds(whole) > 5 && wait_should_report(whole))
                        fprintf(stderr, "triarch: waiting for %s to respond (up to %u s)\n", node,
                                wait_left_s(o ? whole : ack));
        }
}

int preview_ask(const struct etcd_client *c, const struct preview_request *q, const json_t *listed,
                json_t **ret, struct error *e) {
        unsigned limit_s = q->fetch ? FETCH_S : ANSWER_S;
        CLEANUP(jread_decref) json_t *o = NULL, *answers = json_array();
        struct waiting ack, whole;
        char id[2 * ID_BYTES + 1], key[KEY];
        uint8_t bytes[ID_BYTES];
        struct error unused;
        uint64_t lease;
        int r;

        if (getrandom(bytes, sizeof bytes, 0) != sizeof bytes)
                return error_errno(e, -errno, NULL, "failed to get random bytes");
        hex_encode(bytes, sizeof bytes, id);
        snprintf(key, sizeof key, QUESTIONS "%s", id);
        o = json_pack("{s:i, s:s, s:s, s:b, s:b, s:s, s:O, s:O, s:s}", "format", 1, "id", id, "kind",
                      record_kind_word(q->kind), "overwrite", q->overwrite, "fetch", q->fetch, "archive",
                      q->archive, "from", q->from, "route", q->route, "release", TRIARCH_VERSION);
        if ((r = etcd_lease_grant(c, limit_s, &lease, e)) < 0 || (r = put_json(c, key, lease, o, e)) < 0)
                return r;
        ack = wait_begin(ACK_S * UINT64_C(1000000), PAUSE_MS);
        whole = wait_begin(limit_s * UINT64_C(1000000), PAUSE_MS);
        for (size_t i = 0; i < json_array_size(listed) && r == 0; i++)
                r = await(c, id, json_string_value(json_array_get(listed, i)), &ack, &whole, answers, e);
        (void)etcd_delete(c, key, &unused);
        (void)etcd_delete_prefix(c, answer_key(id, "", key), &unused);
        if (r == 0)
                *ret = TAKE_PTR(answers);
        return r;
}

/* ---- answering ---- */

int preview_request_read(const json_t *o, struct preview_request *ret) {
        uint8_t id[ID_BYTES];
        const char *kind = "";
        const struct jread_field fields[] = {
                JFIELD_HEX("id", id),
                JFIELD_TEXT("kind", &kind, 32),
                JFIELD_BOOL("overwrite", &ret->overwrite),
                JFIELD_BOOL("fetch", &ret->fetch),
                JFIELD_TEXT("archive", &ret->archive, PATH_MAX - 1),
                JFIELD_OBJECT("from", &ret->from),
                JFIELD_ARRAY("route", &ret->route, RECORD_ROUTE),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        if (r < 0 || !generation_is_valid(ret->from))
                return r < 0 ? r : -EBADMSG;
        for (size_t i = 0; i < json_array_size(ret->route); i++)
                if (!generation_is_valid(json_array_get(ret->route, i)))
                        return -EBADMSG;
        ret->lacks_release = !json_object_get(o, "release");
        for (ret->kind = 0; ret->kind < RECORD_KINDS; ret->kind++)
                if (!strcmp(kind, record_kind_word(ret->kind)))
                        return 0;
        return -EPROTO;
}

struct answering {
        const struct etcd_client *client;
        const struct config *own;
        struct error *e;
};

/* Answers one question. A question that is not understood gets no answer. */
static int answer_one(void *userdata, const struct etcd_value *v) {
        CLEANUP(jread_decref)
        json_t *o = jread_parse(v->data, v->size), *before = NULL, *ack = NULL, *all = NULL;
        const struct answering *x = userdata;
        struct preview_request q;
        char key[KEY];
        int r;

        if (preview_request_read(o, &q) < 0)
                return 0;
        answer_key(json_text(o, "id"), x->own->node_name, key);
        if ((r = get_json(x->client, key, &before, x->e)) < 0 || json_flag(before, "done"))
                return r;
        ack = json_pack("{s:i, s:s, s:b}", "format", 1, "node", x->own->node_name, "done", false);
        if ((r = put_json(x->client, key, v->lease, ack, x->e)) < 0)
                return r;
        all = preview_answer(x->own, &q);
        return put_json(x->client, key, v->lease, all, x->e);
}

int preview_answer_all(const struct etcd_client *c, const struct config *own, struct error *e) {
        return etcd_each(c, QUESTIONS, answer_one, &(struct answering){ c, own, e }, e);
}
