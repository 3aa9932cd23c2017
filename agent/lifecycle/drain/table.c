#include "agent/lifecycle/drain/table.h"
#include "agent/base/util/macros.h"

enum {
        RECORD_OVERHEAD = 160, /* of the index and the allocator */
        PARSED_PER_BYTE = 30,  /* for the worst selector, a list of very short strings */
};

void survey_table_done(struct survey_table *t) {
        for (size_t i = 0; i < t->n; i++)
                free(t->v[i]);
        free(t->v);
        json_decref(t->positions);
        json_decref(t->retained);
        *t = (struct survey_table){ 0 };
}

void *survey_table_find(const struct survey_table *t, const char *key) {
        const json_t *position = json_object_get(t->positions, key);

        return position ? t->v[json_integer_value(position)] : NULL;
}

static bool charge(struct survey_table *t, size_t bytes) {
        if (bytes > SURVEY_TABLE_BYTES - t->bytes)
                return false;
        t->bytes += bytes;
        return true;
}

static void *append(struct survey_table *t, const char *key, size_t size) {
        CLEANUP(freep) void *record = NULL;

        if (!charge(t, size + strlen(key) + RECORD_OVERHEAD))
                return NULL;
        if (t->n == t->room) {
                if (!ARRAY_RESIZE(t->v, 2 * t->n + 1))
                        return NULL;
                t->room = 2 * t->n + 1;
        }
        if (!t->positions)
                t->positions = json_object();
        record = calloc(1, size);
        if (!record || json_object_set_new_nocheck(t->positions, key, json_integer((json_int_t)t->n)) < 0)
                return NULL;
        t->v[t->n++] = record;
        return TAKE_PTR(record);
}

void *survey_table_ensure(struct survey_table *t, const char *key, size_t size) {
        void *record = survey_table_find(t, key);

        if (!record)
                record = append(t, key, size);
        t->incomplete |= !record;
        return record;
}

void survey_table_add_text(struct survey_table *t, const char *key) {
        const size_t size = strlen(key) + 1;
        char *copy = survey_table_ensure(t, key, size);

        if (copy)
                memcpy(copy, key, size);
}

const json_t *survey_table_retain(struct survey_table *t, const json_t *value) {
        t->retained = t->retained ?: json_array();
        if (charge(t, PARSED_PER_BYTE * json_dumpb(value, NULL, 0, JSON_COMPACT)) &&
            json_array_append(t->retained, (json_t *)value) == 0)
                return value;
        t->incomplete = true;
        return NULL;
}
