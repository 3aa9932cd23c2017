#include "agent/failover/health/summary.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/fact.h"
#include "agent/base/common/jread.h"

enum { FIELDS = 25 };
constexpr int64_t NUMBER_MAX = INT64_C(1) << 40; /* a time in milliseconds still fits */

struct table {
        struct jread_field v[FIELDS + 1];
};

#define NUMBER(field, member) JFIELD_INT((field), &s->member, 0, NUMBER_MAX)

static struct table table_of(struct summary *s) {
        return (struct table){ {
                NUMBER("written", written_s),
                JFIELD_STRING("kubernetesVersion", s->kubernetes),
                JFIELD_STRING("endpointHost", s->endpoint_host),
                JFIELD_INT("endpointPort", &s->endpoint_port, 0, UINT16_MAX),
                JFIELD_BOOL("takesSnapshots", &s->takes_snapshots),
                NUMBER("snapshot", snapshot_s),
                NUMBER("checked", checked_s),
                NUMBER("current", current),
                NUMBER("desired", desired),
                JFIELD_STRING("kind", s->kind),
                JFIELD_STRING("stage", s->stage),
                JFIELD_BOOL("back", &s->back),
                JFIELD_BOOL("irreversible", &s->irreversible),
                NUMBER("mastersDone", masters_done),
                NUMBER("masters", masters),
                JFIELD_STRING("waitsFor", s->waits_for),
                JFIELD_STRING("step", s->step),
                JFIELD_STRING("why", s->why),
                JFIELD_STRING("failedOn", s->failed_on),
                JFIELD_STRING("failure", s->failure),
                JFIELD_STRING("lockHolder", s->lock_holder),
                JFIELD_STRING("lockStep", s->lock_step),
                NUMBER("lockSince", lock_since_s),
                JFIELD_BOOL("lockHalted", &s->lock_halted),
                JFIELD_STRING("lockNote", s->lock_note),
        } };
}

bool summary_is_fresh(const struct summary *s, int64_t now_s) {
        return !fact_is_stale(now_s - s->checked_s, SUMMARY_STALE_S);
}

enum summary_rollout summary_rollout(const struct summary *s) {
        if (!s->desired)
                return SUMMARY_IDLE;
        return !strcmp(s->stage, "halted") ? SUMMARY_HALTED
               : s->back                   ? SUMMARY_ROLLING_BACK
                                           : SUMMARY_RUNNING;
}

static json_t *value_of(const struct jread_field *f) {
        if (f->type == JREAD_INT)
                return json_integer(*(const int64_t *)f->target);
        if (f->type == JREAD_BOOL)
                return json_boolean(*(const bool *)f->target);
        clean_blank(f->target);
        return json_string(f->target);
}

char *summary_render(const struct summary *s) {
        CLEANUP(jread_decref) json_t *o = json_object();
        struct summary copy = *s;
        const struct table t = table_of(&copy);

        for (const struct jread_field *f = t.v; f->name; f++)
                if (json_object_set_new(o, f->name, value_of(f)) < 0)
                        return NULL;
        return json_dumps(o, JSON_COMPACT);
}

int summary_parse(const char *text, size_t size, struct summary *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);

        *ret = (struct summary){ 0 };
        return jread_object(o, table_of(ret).v, NULL);
}
