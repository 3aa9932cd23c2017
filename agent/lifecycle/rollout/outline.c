#include "agent/lifecycle/rollout/outline.h"
#include "agent/base/clients/etcd_kv.h"

#define OUTLINE_KEY DECLARED_PREFIX "outline"

enum { KEY = 24 };

void outline_done(struct outline *o) {
        json_decref(o->work);
}

/* Returns the stored name of a bit of work, other than WORK_UNKNOWN. */
static const char *name_of(unsigned bit) {
        return bit == WORK_DRAIN        ? "drain"
               : bit == WORK_ETCD_MINOR ? "etcd-minor"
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

json_t *outline_work_names(const struct plan *plan, const struct plan *earlier) {
        unsigned work = (plan->drains ? WORK_DRAIN : 0) | (plan->etcd_minor ? WORK_ETCD_MINOR : 0);
        json_t *names = json_array();

        for (enum plan_part p = 0; p < PLAN_PARTS; p++)
                if (plan_part(plan, p) && (p != PLAN_AGENT || plan->parts[p].restarts) &&
                    !was_done(plan, earlier, p))
                        work |= WORK_PART(p);
        for (unsigned bit = 1; bit < WORK_UNKNOWN; bit <<= 1)
                if (work & bit)
                        json_array_append_new(names, json_string(name_of(bit)));
        return names;
}

static const char *key_of(int64_t generation, char out[KEY]) {
        snprintf(out, KEY, "%lld", (long long)generation);
        return out;
}

void outline_of_preview(const json_t *preview, struct outline *ret) {
        const json_t *hop, *master;
        char key[KEY];
        size_t i, k;

        *ret = (struct outline){ .addons = *json_text(preview, "addons") != '\0', .work = json_object() };
        json_array_foreach(json_object_get(preview, "route"), i, hop) {
                json_t *nodes = json_object();

                json_array_foreach(json_object_get(preview, "masters"), k, master) {
                        json_t *names = json_array_get(json_object_get(master, "work"), i);

                        if (names)
                                json_object_set(nodes, json_text(master, "node"), names);
                }
                json_object_set_new(ret->work,
                                    key_of(json_integer_value(json_object_get(hop, "generation")), key),
                                    nodes);
        }
}

unsigned outline_work(const struct outline *o, int64_t generation, const char *node) {
        char key[KEY];
        const json_t *names = json_object_get(json_object_get(o->work, key_of(generation, key)), node);
        unsigned work = json_is_array(names) ? 0 : WORK_UNKNOWN;

        for (size_t i = 0; i < json_array_size(names); i++) {
                const char *name = json_string_value(json_array_get(names, i));

                for (unsigned bit = 1; name && bit < WORK_UNKNOWN; bit <<= 1)
                        if (!strcmp(name, name_of(bit)))
                                work |= bit;
        }
        return work;
}

void outline_load(const struct etcd_client *c, int64_t id, struct outline *ret) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        CLEANUP(jread_decref) json_t *o = NULL;
        int64_t its_id = 0, steps = 0;
        json_t *work = NULL;
        bool addons = false;
        const struct jread_field fields[] = {
                { .name = "id", .type = JREAD_INT, .target = &its_id, .max = INT64_MAX },
                { .name = "steps", .type = JREAD_INT, .target = &steps, .max = INT16_MAX },
                { .name = "addons", .type = JREAD_BOOL, .target = &addons },
                { .name = "work", .type = JREAD_OBJECT, .target = &work },
                { 0 },
        };
        struct error unused;

        *ret = (struct outline){ 0 };
        if (etcd_get(c, OUTLINE_KEY, &v, &unused) == 0 && v.revision > 0 &&
            jread_object(o = jread_parse(v.data, v.size), fields, NULL) == 0 && its_id == id)
                *ret = (struct outline){ (unsigned)steps, addons, json_incref(work) };
}

void outline_store(const struct etcd_client *c, int64_t id, const struct outline *o) {
        CLEANUP(jread_decref)
        json_t *all = json_pack("{s:i, s:I, s:i, s:b, s:O}", "format", 1, "id", (json_int_t)id, "steps",
                                (int)o->steps, "addons", o->addons, "work", o->work);
        CLEANUP(freep) char *text = json_dumps(all, JSON_COMPACT);
        struct error unused;

        if (text)
                (void)etcd_put_own(c, OUTLINE_KEY, text, &unused);
}
