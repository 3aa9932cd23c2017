#include "agent/lifecycle/certs/verify_file.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/state_file.h"

struct verification verify_from_json(const json_t *o) {
        struct verification t = { 0 };
        const struct jread_field fields[] = {
                { .name = "old", .type = JREAD_HEX, .target = t.old, .size = sizeof t.old },
                { .name = "new", .type = JREAD_HEX, .target = t.new, .size = sizeof t.new },
                { .name = "lastWeeks", .type = JREAD_INT, .target = &t.last_weeks_s, .max = INT64_MAX },
                { .name = "lastDays", .type = JREAD_INT, .target = &t.last_days_s, .max = INT64_MAX },
                { .name = "refusals", .type = JREAD_INT, .target = &t.refusals, .max = INT64_MAX },
                { .name = "stays", .type = JREAD_BOOL, .target = &t.stays },
                { .name = "why", .type = JREAD_STRING, .target = t.why, .size = sizeof t.why },
                { 0 },
        };

        return jread_object(o, fields, NULL) == 0 ? t : (struct verification){ 0 };
}

json_t *verify_to_json(const struct verification *t) {
        char old[2 * sizeof t->old + 1], new[sizeof old];

        hex_encode(t->old, sizeof t->old, old);
        hex_encode(t->new, sizeof t->new, new);
        return json_pack("{s:s, s:s, s:I, s:I, s:I, s:b, s:s}", "old", old, "new", new, "lastWeeks",
                         (json_int_t)t->last_weeks_s, "lastDays", (json_int_t)t->last_days_s, "refusals",
                         (json_int_t)t->refusals, "stays", t->stays, "why", t->why);
}

static const char *file_of(const char *name, char out[NAME_MAX]) {
        snprintf(out, NAME_MAX, "trial-%s.json", name);
        return out;
}

struct verification verify_load(const char *root, const char *name) {
        char file[NAME_MAX];
        CLEANUP(jread_decref) json_t *o = state_file_load(root, file_of(name, file));

        return verify_from_json(o);
}

int verify_store(const char *root, const char *name, const struct verification *t) {
        CLEANUP(jread_decref) json_t *o = verify_to_json(t);
        char file[NAME_MAX];

        return state_file_store(root, file_of(name, file), o);
}

void verify_remove(const char *root, const char *name) {
        char file[NAME_MAX];

        state_file_remove(root, file_of(name, file));
}
