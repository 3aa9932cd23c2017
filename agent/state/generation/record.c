#include "agent/state/generation/record.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/state/generation/files.h"
#include <errno.h>

enum { NOTES_MAX = 64 };

static const char *const kinds[DECLARED_KINDS] = { "config", "adopt", "upgrade", "downgrade" };
static const char *const stages[DECLARED_STAGES] = { "prepare",  "snapshot", "rewrite", "masters",
                                                     "kubelets", "publish",  "halted" };
static const char *const results[DECLARED_RESULTS] = { "open", "proven", "undone", "refuted" };

const char *declared_kind_word(enum declared_kind k) {
        return kinds[k];
}

const char *declared_stage_word(enum declared_stage s) {
        return stages[s];
}

const char *declared_result_word(enum declared_result r) {
        return results[r];
}

void declared_done(struct declared *d) {
        json_t *const owned[] = { d->current_gen, d->previous, d->route, d->order,   d->witnesses, d->late,
                                  d->done,        d->touched,  d->notes, d->settled, d->observed };

        for (size_t i = 0; i < ARRAY_SIZE(owned); i++)
                json_decref(owned[i]);
        *d = (struct declared){ 0 };
}

/* Returns the index of `text` in a table of words, or n. */
static unsigned find_word(const char *const *words, unsigned n, const char *text) {
        unsigned i = 0;

        while (i < n && strcmp(words[i], text) != 0)
                i++;
        return i;
}

static int read_words(const json_t *o, struct declared *d) {
        unsigned kind = find_word(kinds, DECLARED_KINDS, json_text(o, "kind"));
        unsigned stage = find_word(stages, DECLARED_STAGES, json_text(o, "stage"));
        unsigned result = find_word(results, DECLARED_RESULTS, json_text(o, "result"));

        if (kind == DECLARED_KINDS || stage == DECLARED_STAGES || result == DECLARED_RESULTS)
                return -EPROTO;
        d->kind = (enum declared_kind)kind;
        d->stage = (enum declared_stage)stage;
        d->result = (enum declared_result)result;
        return 0;
}

static int take_list(const json_t *o, const char *key, size_t most, json_t **ret) {
        json_t *list = json_object_get(o, key);

        if (!json_is_array(list) || json_array_size(list) > most)
                return -EBADMSG;
        *ret = json_incref(list);
        return 0;
}

static int take_texts(const json_t *o, const char *key, size_t most, json_t **ret) {
        int r = take_list(o, key, most, ret);

        for (size_t i = 0; r == 0 && i < json_array_size(*ret); i++)
                if (!json_is_string(json_array_get(*ret, i)))
                        r = -EBADMSG;
        return r;
}

static int take_optional_texts(const json_t *o, const char *key, size_t most, json_t **ret) {
        if (json_object_get(o, key))
                return take_texts(o, key, most, ret);
        return (*ret = json_array()) ? 0 : -ENOMEM;
}

static int read_lists(const json_t *o, struct declared *d) {
        enum { NAMES = 4 * ETCD_MAX_MEMBERS }; /* masters may join and leave during a change */
        int r;

        d->current_gen = json_incref(json_object_get(o, "proven"));
        d->previous = json_incref(json_object_get(o, "previous"));
        if ((r = take_list(o, "route", DECLARED_ROUTE, &d->route)) < 0 ||
            (r = take_texts(o, "order", NAMES, &d->order)) < 0 ||
            (r = take_texts(o, "witnesses", NAMES, &d->witnesses)) < 0 ||
            (r = take_texts(o, "late", NAMES, &d->late)) < 0 ||
            (r = take_texts(o, "done", NAMES, &d->done)) < 0 ||
            (r = take_texts(o, "touched", NAMES, &d->touched)) < 0 ||
            (r = take_optional_texts(o, "settled", NAMES, &d->settled)) < 0 ||
            (r = take_optional_texts(o, "observed", NAMES, &d->observed)) < 0 ||
            (r = take_texts(o, "notes", NOTES_MAX, &d->notes)) < 0)
                return r;
        for (size_t i = 0; i < json_array_size(d->route); i++)
                if (!generation_is_valid(json_array_get(d->route, i)))
                        return -EBADMSG;
        return generation_is_valid(d->current_gen) && (!d->previous || generation_is_valid(d->previous))
                       ? 0
                       : -EBADMSG;
}

#define NUMBER(field, member, most)                                                                          \
        { .name = (field), .type = JREAD_INT, .target = &(member), .max = (most) }
#define FLAG(field, member)                                                                                  \
        { .name = (field), .type = JREAD_BOOL, .target = &(member) }
#define TEXT(field, member)                                                                                  \
        { .name = (field), .type = JREAD_STRING, .target = (member), .size = sizeof(member) }

int declared_parse(const char *text, size_t size, struct declared *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        const struct jread_field fields[] = {
                NUMBER("last", ret->last, INT32_MAX),
                NUMBER("id", ret->id, INT64_MAX),
                NUMBER("round", ret->round, INT32_MAX),
                NUMBER("settleUs", ret->options.settle_us, INT64_MAX / 4),
                FLAG("overwrite", ret->options.overwrite),
                FLAG("noEviction", ret->options.no_eviction),
                FLAG("hold", ret->options.hold),
                TEXT("archive", ret->options.archive),
                FLAG("firstLeg", ret->first_hop),
                FLAG("back", ret->back),
                FLAG("alone", ret->alone),
                FLAG("published", ret->published),
                FLAG("passed", ret->passed),
                TEXT("refuter", ret->failed_on),
                TEXT("why", ret->why),
                { 0 },
        };
        int r;

        *ret = (struct declared){ 0 };
        if ((r = jread_object(o, fields, NULL)) < 0 || (r = read_lists(o, ret)) < 0)
                return r;
        ret->options.undoes = json_is_true(json_object_get(o, "undoes"));
        ret->compacted = json_integer_value(json_object_get(o, "compacted"));
        ret->addons_failed = json_is_true(json_object_get(o, "addonsFailed"));
        return read_words(o, ret);
}

static json_t *list_of(json_t *list) {
        return list ? json_incref(list) : json_array();
}

char *declared_render(const struct declared *d) {
        const struct declared_options *x = &d->options;
        CLEANUP(jread_decref) json_t *o = NULL, *progress = NULL;

        o = json_pack("{s:i, s:I, s:O, s:O*, s:I, s:s, s:I, s:b, s:b, s:b, s:b, s:s, s:o}", "format", 1,
                      "last", (json_int_t)d->last, "proven", d->current_gen, "previous", d->previous, "id",
                      (json_int_t)d->id, "kind", kinds[d->kind], "settleUs", (json_int_t)x->settle_us,
                      "overwrite", x->overwrite, "noEviction", x->no_eviction, "undoes", x->undoes, "hold",
                      x->hold, "archive", x->archive, "route", list_of(d->route));
        progress = json_pack(
                "{s:o, s:o, s:o, s:s, s:o, s:o, s:I, s:b, s:b, s:b, s:b, s:b, s:s, s:s, s:s, s:o, s:o, s:o}",
                "order", list_of(d->order), "witnesses", list_of(d->witnesses), "late", list_of(d->late),
                "stage", stages[d->stage], "done", list_of(d->done), "touched", list_of(d->touched), "round",
                (json_int_t)d->round, "firstLeg", d->first_hop, "back", d->back, "alone", d->alone,
                "published", d->published, "passed", d->passed, "result", results[d->result], "refuter",
                d->failed_on, "why", d->why, "notes", list_of(d->notes), "settled", list_of(d->settled),
                "observed", list_of(d->observed));
        if (d->addons_failed && json_object_set_new(progress, "addonsFailed", json_true()) < 0)
                return NULL;
        if (d->compacted && json_object_set_new(progress, "compacted", json_integer(d->compacted)) < 0)
                return NULL;
        return json_object_update(o, progress) == 0 ? json_dumps(o, JSON_COMPACT) : NULL;
}

int declared_copy(const struct declared *d, struct declared *ret) {
        CLEANUP(freep) char *text = declared_render(d);

        return text ? declared_parse(text, strlen(text), ret) : -ENOMEM;
}

int declared_load(const struct etcd_client *c, struct declared *ret, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        int r = etcd_get(c, DECLARED_KEY, &v, e);

        declared_done(ret);
        if (r < 0)
                return r;
        if (v.revision > 0 && declared_parse(v.data, v.size, ret) < 0) {
                declared_done(ret);
                error_set(e, EXIT_FAILED,
                          "etcd key %s has a format that this release does not recognize. Update triarch",
                          DECLARED_KEY);
                return -EPROTO;
        }
        ret->revision = v.revision;
        ret->at = v.at;
        return 0;
}

int declared_store(const struct etcd_client *c, const struct declared *d, struct error *e) {
        CLEANUP(declared_done) struct declared again = { 0 };
        CLEANUP(freep) char *text = declared_render(d);

        /* An unreadable record would block every change and every join. */
        if (!text || strlen(text) > ETCD_VALUE_MAX || declared_parse(text, strlen(text), &again) < 0)
                return error_set(e, EXIT_FAILED,
                                 "failed to write etcd key %s: the record is invalid or too large",
                                 DECLARED_KEY);
        return etcd_put_if(c, DECLARED_KEY, d->revision, text, strlen(text), e);
}

int declared_assume(struct declared *d, const struct config *own, struct error *e) {
        CLEANUP(jread_decref) json_t *patches = NULL;
        struct error unused;
        int r;

        if (d->current_gen)
                return 0;
        /* After a recovery, etcd has none of triarch's keys, but this master still has the declared
         * patches. */
        if (generation_owns_dir(own->patches_dir) &&
            (r = generation_patches_read(own->patches_dir, &patches, e)) < 0)
                return r;
        d->last = 1;
        if ((r = generation_new(d->last, own, patches, &d->current_gen, e)) < 0)
                return r;
        /* Lost files must not block every command: the change that needs them reports it. */
        (void)generation_files_attach(d->current_gen, NULL, d, "", own, &unused);
        return 0;
}
