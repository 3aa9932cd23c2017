#include "agent/lifecycle/adopt/finish_record.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/rollout/control/watch.h"
#include "agent/state/members/list.h"
#include <errno.h>

enum { RETRY_MS = 100 };

size_t finish_record_behind(const struct finish_record *f, enum finish_state state) {
        size_t n = 0;

        for (size_t i = 0; i < f->list.n; i++)
                n += f->masters[i].state < state;
        return n;
}

bool finish_record_only_unhealthy(const struct finish_record *f) {
        bool any = false;

        for (const struct finish_master *m = f->masters; m < f->masters + f->list.n; m++) {
                if (m->state != FINISH_READY ||
                    (*m->problem && strncmp(m->problem, FINISH_UNHEALTHY, strlen(FINISH_UNHEALTHY)) != 0))
                        return false;
                any |= *m->problem != '\0';
        }
        return any;
}

static enum finish_action next_in_switch(const struct finish_record *f, size_t self) {
        enum finish_state own = f->masters[self].state;

        if (own < FINISH_LISTED)
                return FINISH_DO_LIST;
        if (own > FINISH_LISTED || finish_record_behind(f, FINISH_LISTED) > 0)
                return FINISH_DO_NOTHING;
        if (self != f->last)
                return FINISH_DO_STANDBY;
        return finish_record_behind(f, FINISH_SWITCHED) > 1 ? FINISH_DO_KEY : FINISH_DO_COMMIT;
}

enum finish_action finish_record_next(const struct finish_record *f, size_t self) {
        enum finish_state own = f->masters[self].state;

        if (own == FINISH_DONE)
                return FINISH_DO_NOTHING;
        switch (f->phase) {
        case FINISH_CHECK:
                return own == FINISH_ASKED ? FINISH_DO_CHECK : FINISH_DO_PROBE;
        case FINISH_SWITCH:
                return next_in_switch(f, self);
        case FINISH_COMMIT:
                if (own < FINISH_SWITCHED)
                        return FINISH_DO_RELEASE;
                return finish_record_behind(f, FINISH_SWITCHED) == 0 ? FINISH_DO_RESUME : FINISH_DO_NOTHING;
        case FINISH_ABORT:
                return FINISH_DO_ROLLBACK;
        }
        return FINISH_DO_NOTHING;
}

static int parse_master(const json_t *o, struct finish_master *ret) {
        const char *problem = "";
        int64_t state = 0;
        const struct jread_field fields[] = {
                JFIELD_INT("state", &state, 0, FINISH_DONE),
                JFIELD_TEXT("problem", &problem, FINISH_PROBLEM - 1),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        if (r < 0)
                return r;
        ret->state = (enum finish_state)state;
        snprintf(ret->problem, sizeof ret->problem, "%s", problem);
        return 0;
}

int finish_record_parse(const char *text, size_t size, struct finish_record *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        json_t *list = NULL, *masters = NULL;
        int64_t phase = 0, last = 0;
        const struct jread_field fields[] = {
                JFIELD_INT("id", &ret->id, 0, INT64_MAX),
                JFIELD_INT("phase", &phase, 0, FINISH_ABORT),
                JFIELD_INT("last", &last, 0, VRRP_LIST_MEMBERS),
                JFIELD_OBJECT("list", &list),
                JFIELD_ARRAY("masters", &masters, VRRP_LIST_MEMBERS),
                { 0 },
        };
        int r;

        *ret = (struct finish_record){ 0 };
        if ((r = jread_object(o, fields, NULL)) < 0 || (r = members_from_json(list, &ret->list)) < 0)
                return r;
        if (json_array_size(masters) != ret->list.n || (size_t)last >= ret->list.n)
                return -EBADMSG;
        ret->phase = (enum finish_phase)phase;
        ret->last = (size_t)last;
        for (size_t i = 0; i < ret->list.n && r == 0; i++)
                r = parse_master(json_array_get(masters, i), &ret->masters[i]);
        return r;
}

static json_t *render_master(const struct finish_master *m) {
        json_t *problem = json_string(m->problem); /* fails if the text was cut inside a UTF-8 character */

        return json_pack("{s:i, s:o}", "state", (int)m->state, "problem",
                         problem ? problem : json_string("see `journalctl -u " UNIT_ADOPT "`"));
}

char *finish_record_render(const struct finish_record *f) {
        CLEANUP(jread_decref) json_t *masters = json_array(), *o = NULL;

        for (size_t i = 0; i < f->list.n; i++)
                if (json_array_append_new(masters, render_master(&f->masters[i])) < 0)
                        return NULL;
        o = json_pack("{s:i, s:I, s:i, s:i, s:o, s:O}", "format", 1, "id", (json_int_t)f->id, "phase",
                      (int)f->phase, "last", (int)f->last, "list", members_to_json(&f->list), "masters",
                      masters);
        return o ? json_dumps(o, JSON_COMPACT) : NULL;
}

int finish_record_load(const struct etcd_client *c, struct finish_record *ret, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        int r = etcd_get(c, SESSION_ADOPTION_KEY, &v, e);

        *ret = (struct finish_record){ 0 };
        if (r < 0)
                return r;
        if (v.revision > 0 && finish_record_parse(v.data, v.size, ret) < 0)
                return error_set(e, EXIT_FAILED,
                                 "etcd key %s has a format that this release does not recognize. Update "
                                 "triarch",
                                 SESSION_ADOPTION_KEY);
        ret->revision = v.revision;
        ret->at = v.at;
        ret->lease = v.lease;
        return 0;
}

int finish_record_store(const struct etcd_client *c, const struct finish_record *f, struct error *e) {
        const struct etcd_value before = { .revision = f->revision, .lease = f->lease };
        CLEANUP(freep) char *text = finish_record_render(f);

        return text ? etcd_put_over(c, SESSION_ADOPTION_KEY, &before, text, strlen(text), e)
                    : error_memory(e);
}

void finish_record_wait(const struct etcd_client *c, const struct finish_record *f, unsigned timeout_ms) {
        struct error unused; /* the next load reports a lasting failure */

        if (etcd_watch(c, SESSION_ADOPTION_KEY, f->at, timeout_ms, &unused) < 0)
                wait_pause(RETRY_MS);
}
