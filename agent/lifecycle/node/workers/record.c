#include "agent/lifecycle/node/workers/record.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/decimal.h"
#include <errno.h>
#include <sys/param.h>

enum { FIELDS_MAX = 25 };

static const char *const steps[WORKERS_STEPS] = {
        "cordon", "drain", "signal", "wait", "release", "deferred"
};
static const char *const phases[WORKERS_PHASES] = { "preparing", "prepared", "updating", "paused",
                                                    "skipped",   "halted",   "done" };

const char *workers_phase_word(enum workers_phase p) {
        return phases[p];
}

const char *workers_step_word(enum workers_step s) {
        return steps[s];
}

/* ---- one table for reading and writing ---- */

#define NUMBER(field, member) JFIELD_INT((field), &(member), 0, INT64_MAX / 2)

struct table {
        struct jread_field v[FIELDS_MAX];
};

static struct table options_table(struct workers_options *o) {
        return (struct table){ {
                NUMBER("round", o->round),
                NUMBER("maxUnavailable", o->max_unavailable),
                JFIELD_BOOL("percent", &o->percent),
                JFIELD_BOOL("noEviction", &o->no_eviction),
                NUMBER("skipFrom", o->skip_from),
                NUMBER("skipTo", o->skip_to),
                NUMBER("resumed", o->resumed),
        } };
}

/* A member also has "step" and "deadlineS". */
static struct table member_table(struct workers_member *m) {
        return (struct table){ {
                JFIELD_STRING("name", m->name),
                JFIELD_BOOL("drains", &m->drains),
                JFIELD_BOOL("defers", &m->defers),
                NUMBER("sinceS", m->since_s),
                JFIELD_STRING("why", m->why),
        } };
}

/* The record also has "phase" and "members". */
static struct table record_table(struct workers_record *r) {
        return (struct table){ {
                JFIELD_STRING("coordinator", r->coordinator),
                NUMBER("beat", r->beat),
                JFIELD_BOOL("active", &r->active),
                NUMBER("generation", r->generation),
                NUMBER("round", r->round),
                JFIELD_BOOL("applies", &r->applies),
                JFIELD_STRING("spec", r->spec),
                JFIELD_BOOL("prepared", &r->prepared),
                JFIELD_BOOL("verified", &r->verified),
                JFIELD_BOOL("ended", &r->ended),
                NUMBER("settled", r->settled),
                NUMBER("progressS", r->progress_s),
                JFIELD_STRING("batchSpec", r->batch_spec),
                NUMBER("attempt", r->attempt),
                JFIELD_STRING("lastChosen", r->last_chosen),
                JFIELD_STRING("failedSpec", r->failed_spec),
                JFIELD_STRING("failedOn", r->failed_on),
                JFIELD_STRING("why", r->why),
                NUMBER("total", r->total),
                NUMBER("updated", r->updated),
                NUMBER("stuck", r->stuck),
                JFIELD_STRING("text", r->text),
                JFIELD_STRING("package", r->package),
                JFIELD_STRING("off", r->off),
        } };
}

/* A text that was cut inside a character, or has a control character, must not make the record unreadable. */
static json_t *text_json(const char *text) {
        char copy[WORKERS_TEXT];

        snprintf(copy, sizeof copy, "%s", text);
        clean_blank(copy);
        return json_string(copy);
}

static json_t *table_json(const struct table *t) {
        CLEANUP(jread_decref) json_t *o = json_object();

        for (const struct jread_field *f = t->v; f->name; f++)
                if (json_object_set_new(o, f->name,
                                        f->type == JREAD_INT    ? json_integer(*(int64_t *)f->target)
                                        : f->type == JREAD_BOOL ? json_boolean(*(bool *)f->target)
                                                                : text_json(f->target)) < 0)
                        return NULL;
        return TAKE_PTR(o);
}

static int find_word(const char *const *words, int n, const char *text) {
        while (n-- > 0)
                if (!strcmp(words[n], text))
                        return n;
        return -EPROTO;
}

static int unknown_format(const char *key, struct error *e) {
        return error_file(e, -EPROTO, NULL,
                          "etcd key %s has a format that this release does not recognize. Update triarch",
                          key);
}

/* ---- the options ---- */

int workers_options_parse(const char *text, size_t size, struct workers_options *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        const struct table t = options_table(ret);

        *ret = (struct workers_options)WORKERS_DEFAULTS;
        if (jread_object(o, t.v, NULL) < 0)
                return -EPROTO;
        ret->application_timeout_us = json_int(o, "applicationTimeoutUs");
        return 0;
}

int workers_options_load(const struct etcd_client *c, struct workers_options *ret, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        int r = etcd_get(c, WORKERS_OPTIONS_KEY, &v, e);

        *ret = (struct workers_options)WORKERS_DEFAULTS;
        if (r < 0 || !v.data)
                return r;
        r = workers_options_parse(v.data, v.size, ret);
        ret->revision = v.revision;
        return r < 0 ? unknown_format(WORKERS_OPTIONS_KEY, e) : 0;
}

int workers_options_store(const struct etcd_client *c, const struct workers_options *o, struct error *e) {
        const struct table t = options_table((struct workers_options *)o);
        CLEANUP(jread_decref) json_t *object = table_json(&t);
        CLEANUP(freep) char *text = NULL;
        int r;

        if (json_object_set_new(object, "applicationTimeoutUs", json_integer(o->application_timeout_us)) == 0)
                text = json_dumps(object, JSON_COMPACT);
        if (!text)
                return error_memory(e);
        r = etcd_put_if(c, WORKERS_OPTIONS_KEY, o->revision, text, strlen(text), e);
        if (r == 0)
                return error_file(e, -EAGAIN, NULL,
                                  "another command changed the workers' rollout at the same time. Try again");
        return r < 0 ? r : 0;
}

int workers_parse_max_unavailable(const char *text, struct workers_options *o, struct error *e) {
        const char *begin = text + strspn(text, " \t"), *end = begin + strspn(begin, "0123456789");
        const char *sign = end + strspn(end, " \t");
        bool percent = *sign == '%';
        char digits[16];
        uint64_t n;

        snprintf(digits, sizeof digits, "%.*s", (int)(end - begin), begin);
        sign += percent;
        if (sign[strspn(sign, " \t")] || !decimal_parse(digits, 1, percent ? 100 : INT32_MAX, &n))
                return error_set(e, EXIT_INPUT,
                                 "--max-unavailable: invalid value \"%.60s\": expected a number of workers, "
                                 "such as 3, "
                                 "or a percentage from 1%% to 100%%",
                                 text);
        o->max_unavailable = (int64_t)n;
        o->percent = percent;
        return 0;
}

size_t workers_batch_size(const struct workers_options *o, size_t workers) {
        size_t n = (size_t)o->max_unavailable;

        if (o->percent)
                n = workers * MIN(n, 100) / 100;
        return n < 1 ? 1 : MIN(n, WORKERS_BATCH_MAX);
}

/* ---- the record ---- */

void workers_record_done(struct workers_record *r) {
        free(r->members);
}

static int read_member(const json_t *o, struct workers_member *ret) {
        const struct table t = member_table(ret);
        int step = find_word(steps, WORKERS_STEPS, json_text(o, "step"));

        ret->deadline_s = json_int(o, "deadlineS");
        if (step < 0)
                return step;
        ret->step = (enum workers_step)step;
        return jread_object(o, t.v, NULL);
}

int workers_record_parse(const char *text, size_t size, struct workers_record *ret) {
        CLEANUP(jread_decref) json_t *o = text ? jread_parse(text, size) : NULL;
        const json_t *members = json_object_get(o, "members");
        const struct table t = record_table(ret);
        int r;

        *ret = (struct workers_record){ .members = ret->members };
        if (!ret->members) {
                if (!(ret->members = calloc(WORKERS_MEMBERS_MAX, sizeof *ret->members)))
                        return -ENOMEM;
        }
        if (!text)
                return 0;
        if ((r = jread_object(o, t.v, NULL)) < 0 ||
            (r = find_word(phases, WORKERS_PHASES, json_text(o, "phase"))) < 0)
                return r;
        ret->phase = (enum workers_phase)r;
        snprintf(ret->warning, sizeof ret->warning, "%s", json_text(o, "warning"));
        if (json_array_size(members) > WORKERS_MEMBERS_MAX)
                return -EBADMSG;
        for (; ret->n_members < json_array_size(members); ret->n_members++)
                if ((r = read_member(json_array_get(members, ret->n_members),
                                     &ret->members[ret->n_members])) < 0)
                        return r;
        return 0;
}

char *workers_record_render(const struct workers_record *r) {
        const struct table t = record_table((struct workers_record *)r);
        CLEANUP(jread_decref) json_t *o = table_json(&t), *members = json_array();

        for (size_t i = 0; i < r->n_members; i++) {
                const struct table one = member_table(&r->members[i]);
                json_t *member = table_json(&one);

                if (json_array_append_new(members, member) < 0 ||
                    json_object_set_new(member, "deadlineS", json_integer(r->members[i].deadline_s)) < 0 ||
                    json_object_set_new(member, "step", json_string(steps[r->members[i].step])) < 0)
                        return NULL;
        }
        if (json_object_set_new(o, "phase", json_string(phases[r->phase])) < 0 ||
            json_object_set(o, "members", members) < 0)
                return NULL;
        if (*r->warning && json_object_set_new(o, "warning", text_json(r->warning)) < 0)
                return NULL;
        return json_dumps(o, JSON_COMPACT);
}

int workers_record_load(const struct etcd_client *c, struct workers_record *ret, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        int r = etcd_get(c, WORKERS_RECORD_KEY, &v, e);

        if (r < 0)
                return r;
        if ((r = workers_record_parse(v.data, v.size, ret)) < 0)
                return r == -ENOMEM ? error_memory(e) : unknown_format(WORKERS_RECORD_KEY, e);
        ret->revision = v.revision;
        return 0;
}
