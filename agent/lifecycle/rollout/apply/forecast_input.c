#include "agent/base/clients/etcd_kv.h"
#include "agent/lifecycle/rollout/apply/forecast.h"

#define INPUT_KEY RECORD_PREFIX "outline"

enum { KEY = 24 };

void forecast_input_done(struct forecast_input *in) {
        json_decref(in->work);
}

/* Returns the stored name of a bit of work, other than FORECAST_UNKNOWN. */
static const char *name_of(unsigned bit) {
        return bit == FORECAST_DRAIN        ? "drain"
               : bit == FORECAST_ETCD_MINOR ? "etcd-minor"
                                            : plan_part_name((enum plan_part)__builtin_ctz(bit));
}

/* A new endpoint or version can restart a part whose files stay the same. */
static bool was_done(const struct plan *plan, const struct plan *earlier, enum plan_part p) {
        const struct plan_work *now = plan_part(plan, p), *then = plan_part(earlier, p);
        bool same = then && now->n_files > 0 && now->n_files == then->n_files && p != PLAN_AGENT &&
                    !plan->endpoint[PLAN_NEW] && !plan->kubelet[PLAN_NEW];

        for (size_t i = 0; same && i < now->n_files; i++) {
                const char *a = now->files[i].text[PLAN_NEW], *b = then->files[i].text[PLAN_NEW];

                same = a && b && !strcmp(a, b);
        }
        return same;
}

json_t *forecast_work_names(const struct plan *plan, const struct plan *earlier) {
        unsigned work = (plan->drains ? FORECAST_DRAIN : 0) | (plan->etcd_minor ? FORECAST_ETCD_MINOR : 0);
        json_t *names = json_array();

        for (enum plan_part p = 0; p < PLAN_PARTS; p++)
                if (plan_part(plan, p) && (p != PLAN_AGENT || plan->parts[p].restarts) &&
                    !was_done(plan, earlier, p))
                        work |= PACE_PART(p);
        for (unsigned bit = 1; bit < FORECAST_UNKNOWN; bit <<= 1)
                if (work & bit)
                        json_array_append_new(names, json_string(name_of(bit)));
        return names;
}

static const char *key_of(int64_t generation, char out[KEY]) {
        snprintf(out, KEY, "%lld", (long long)generation);
        return out;
}

void forecast_input_set(struct forecast_input *in, int64_t generation, json_t *nodes) {
        char key[KEY];

        json_object_set_new(in->work, key_of(generation, key), nodes);
}

unsigned forecast_work(const struct forecast_input *in, int64_t generation, const char *node) {
        char key[KEY];
        const json_t *names = json_at(in->work, key_of(generation, key), node);
        unsigned work = json_is_array(names) ? 0 : FORECAST_UNKNOWN;

        for (size_t i = 0; i < json_array_size(names); i++) {
                const char *name = json_string_value(json_array_get(names, i));

                for (unsigned bit = 1; name && bit < FORECAST_UNKNOWN; bit <<= 1)
                        if (!strcmp(name, name_of(bit)))
                                work |= bit;
        }
        return work;
}

void forecast_input_load(const struct etcd_client *c, int64_t id, struct forecast_input *ret) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        CLEANUP(jread_decref) json_t *o = NULL;
        int64_t its_id = 0, steps = 0;
        json_t *work = NULL;
        bool addons = false;
        const struct jread_field fields[] = {
                JFIELD_INT("id", &its_id, 0, INT64_MAX),
                JFIELD_INT("steps", &steps, 0, INT16_MAX),
                JFIELD_BOOL("addons", &addons),
                JFIELD_OBJECT("work", &work),
                { 0 },
        };
        struct error unused;

        *ret = (struct forecast_input){ 0 };
        if (etcd_get(c, INPUT_KEY, &v, &unused) < 0 || v.revision == 0)
                return;
        o = jread_parse(v.data, v.size);
        if (jread_object(o, fields, NULL) == 0 && its_id == id)
                *ret = (struct forecast_input){ (unsigned)steps, addons, json_incref(work) };
}

void forecast_input_store(const struct etcd_client *c, int64_t id, const struct forecast_input *in) {
        CLEANUP(jread_decref)
        json_t *all = json_pack("{s:i, s:I, s:i, s:b, s:O}", "format", 1, "id", (json_int_t)id, "steps",
                                (int)in->steps, "addons", in->addons, "work", in->work);
        CLEANUP(freep) char *text = json_dumps(all, JSON_COMPACT);
        struct error unused;

        if (text)
                (void)etcd_put_own(c, INPUT_KEY, text, &unused);
}
