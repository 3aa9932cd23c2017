#include "agent/lifecycle/certs/verify_file.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/state_file.h"

struct verification verify_file_from_json(const json_t *o) {
        struct verification v = { 0 };
        const struct jread_field fields[] = {
                JFIELD_HEX("old", v.old),
                JFIELD_HEX("new", v.new),
                JFIELD_INT("lastWeeks", &v.last_weeks_s, 0, INT64_MAX),
                JFIELD_INT("lastDays", &v.last_days_s, 0, INT64_MAX),
                JFIELD_INT("refusals", &v.refusals, 0, INT64_MAX),
                JFIELD_BOOL("stays", &v.stays),
                JFIELD_STRING("why", v.why),
                { 0 },
        };

        return jread_object(o, fields, NULL) == 0 ? v : (struct verification){ 0 };
}

json_t *verify_file_to_json(const struct verification *v) {
        char old[2 * sizeof v->old + 1], new[sizeof old];

        hex_encode(v->old, sizeof v->old, old);
        hex_encode(v->new, sizeof v->new, new);
        return json_pack("{s:s, s:s, s:I, s:I, s:I, s:b, s:s}", "old", old, "new", new, "lastWeeks",
                         (json_int_t)v->last_weeks_s, "lastDays", (json_int_t)v->last_days_s, "refusals",
                         (json_int_t)v->refusals, "stays", v->stays, "why", v->why);
}

static const char *file_of(const char *name, char out[NAME_MAX]) {
        snprintf(out, NAME_MAX, "trial-%s.json", name);
        return out;
}

struct verification verify_file_load(const char *root, const char *name) {
        char file[NAME_MAX];
        CLEANUP(jread_decref) json_t *o = state_file_load(root, file_of(name, file));

        return verify_file_from_json(o);
}

int verify_file_store(const char *root, const char *name, const struct verification *v) {
        CLEANUP(jread_decref) json_t *o = verify_file_to_json(v);
        char file[NAME_MAX];

        return state_file_store(root, file_of(name, file), o);
}

void verify_file_remove(const char *root, const char *name) {
        char file[NAME_MAX];

        state_file_remove(root, file_of(name, file));
}
