#include "agent/failover/nodes/state.h"
#include "agent/base/common/fact.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include <errno.h>

enum { WORD_SIZE = 32, FILE_MAX = 64 * 1024 };
constexpr int64_t TIME_MAX = INT64_C(1) << 40;

const char *const loss_mode_words[LOSS_MODES] = {
        [NODE_FAILOVER_REPORT] = "report",
        [NODE_FAILOVER_ENABLED] = "enabled",
        [NODE_FAILOVER_DISABLED] = "disabled",
};
const char *const loss_action_words[LOSS_ACTIONS] = {
        [LOSS_NONE] = "none",
        [LOSS_REPORTED] = "reported",
        [LOSS_TOO_MANY] = "too-many",
        [LOSS_HELD_DOWN] = "held-down",
        [LOSS_BLOCKED] = "blocked",
        [LOSS_WITHDRAWN] = "withdrawn",
        [LOSS_NOT_READY] = "marked-not-ready",
};

/* A node reports the time of its Ready condition itself, so any value is possible. */
static json_t *entry_json(const struct loss_entry *x) {
        return json_pack("{s:s, s:b, s:b, s:s, s:I, s:I, s:b}", "name", x->name, "ready", x->ready,
                         "outOfService", x->out_of_service, "action", loss_action_words[x->action], "since",
                         (json_int_t)(x->since < 0 || x->since > TIME_MAX ? 0 : x->since), "votes",
                         (json_int_t)x->votes, "leaseStale", x->lease_stale);
}

void loss_names_add(struct loss_names *names, const char *name) {
        if (names->n < LOSS_STATE_NAMES && strlen(name) < NODE_NAME_SIZE)
                snprintf(names->v[names->n++], NODE_NAME_SIZE, "%s", name);
}

static json_t *names_json(const struct loss_names *names) {
        json_t *list = json_array();

        for (size_t i = 0; i < names->n; i++)
                json_array_append_new(list, json_string(names->v[i]));
        return list;
}

json_t *loss_state_json(const struct loss_state *s) {
        json_t *list = json_array();

        for (size_t i = 0; i < s->n; i++)
                json_array_append_new(list, entry_json(&s->v[i]));
        return json_pack("{s:I, s:s, s:I, s:I, s:I, s:I, s:b, s:s, s:o, s:o, s:o, s:o}", "updated",
                         (json_int_t)s->updated, "failover", loss_mode_words[s->mode], "members",
                         (json_int_t)s->members, "total", (json_int_t)s->nodes, "notReady",
                         (json_int_t)s->not_ready, "unreachable", (json_int_t)s->unreachable, "tooLarge",
                         s->too_large, "registration", registration_words[s->registration], "failures", list,
                         "diskPressure", names_json(&s->pressured), "shuttingDown", names_json(&s->departing),
                         "notAnswering", names_json(&s->not_answering));
}

static int find_word(const char *const *words, int n, const char *word) {
        for (int i = 0; i < n; i++)
                if (!strcmp(words[i], word))
                        return i;
        return -EBADMSG;
}

static int read_entry(const json_t *o, struct loss_entry *ret) {
        char action[WORD_SIZE];
        int64_t since, votes;
        const struct jread_field fields[] = {
                JFIELD_STRING("name", ret->name),
                JFIELD_BOOL("ready", &ret->ready),
                JFIELD_BOOL("outOfService", &ret->out_of_service),
                JFIELD_STRING("action", action),
                JFIELD_INT("since", &since, 0, TIME_MAX),
                JFIELD_INT("votes", &votes, 0, INT_MAX),
                JFIELD_BOOL("leaseStale", &ret->lease_stale),
                { 0 },
        };
        int r;

        if ((r = jread_object(o, fields, NULL)) < 0 ||
            (r = find_word(loss_action_words, LOSS_ACTIONS, action)) < 0)
                return r;
        ret->action = (enum loss_action)r;
        ret->since = since;
        ret->votes = (unsigned)votes;
        return 0;
}

static void read_names(const json_t *list, struct loss_names *ret) {
        for (size_t i = 0; i < json_array_size(list); i++)
                if (json_is_string(json_array_get(list, i)))
                        loss_names_add(ret, json_string_value(json_array_get(list, i)));
}

int loss_state_read(const json_t *o, struct loss_state *ret) {
        int64_t updated, members, nodes, not_ready, unreachable;
        char mode[WORD_SIZE];
        bool too_large;
        json_t *list;
        const struct jread_field fields[] = {
                JFIELD_INT("updated", &updated, 0, TIME_MAX),
                JFIELD_STRING("failover", mode),
                JFIELD_INT("members", &members, 0, INT_MAX),
                JFIELD_INT("total", &nodes, 0, INT_MAX),
                JFIELD_INT("notReady", &not_ready, 0, INT_MAX),
                JFIELD_INT("unreachable", &unreachable, 0, INT_MAX),
                JFIELD_BOOL("tooLarge", &too_large),
                JFIELD_ARRAY("failures", &list, LOSS_STATE_NODES),
                { 0 },
        };
        int r;

        if ((r = jread_object(o, fields, NULL)) < 0 || (r = find_word(loss_mode_words, LOSS_MODES, mode)) < 0)
                return r;
        *ret = (struct loss_state){ .updated = updated,
                                    .mode = (enum node_failover)r,
                                    .members = (unsigned)members,
                                    .nodes = (unsigned)nodes,
                                    .not_ready = (unsigned)not_ready,
                                    .unreachable = (unsigned)unreachable,
                                    .too_large = too_large,
                                    .registration = registration_read(json_text(o, "registration")),
                                    .n = json_array_size(list) };
        read_names(json_object_get(o, "diskPressure"), &ret->pressured);
        read_names(json_object_get(o, "notAnswering"), &ret->not_answering);
        read_names(json_object_get(o, "shuttingDown"), &ret->departing);
        for (size_t i = 0; i < ret->n; i++)
                if ((r = read_entry(json_array_get(list, i), &ret->v[i])) < 0)
                        return r;
        return 0;
}

int loss_state_store(const struct loss_state *s, struct error *e) {
        CLEANUP(jread_decref) json_t *o = loss_state_json(s);
        CLEANUP(freep) char *text = json_dumps(o, JSON_COMPACT);
        int r = text ? file_write_text(LOSS_STATE_FILE, 0644, text) : -ENOMEM;

        return r < 0 ? error_errno(e, r, LOSS_STATE_FILE, "failed to write the file") : 0;
}

int loss_state_load(struct loss_state *ret) {
        CLEANUP(jread_decref) json_t *o = NULL;
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r;

        if ((r = file_read(LOSS_STATE_FILE, FILE_MAX, &text, &size)) < 0)
                return r;
        o = jread_parse(text, size);
        if ((r = loss_state_read(o, ret)) < 0)
                return r;
        return fact_is_stale(time(NULL) - ret->updated, LOSS_STATE_STALE_S) ? -ESTALE : 0;
}
