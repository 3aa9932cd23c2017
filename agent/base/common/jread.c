#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include <endian.h>
#include <errno.h>
#include <malloc.h>
#include <string.h>

int hex_decode_id(const char *text, uint64_t *ret) {
        uint64_t id = 0;
        int r = hex_decode(text, &id, sizeof id);

        if (r == 0)
                *ret = be64toh(id);
        return r;
}

json_t *json_id(uint64_t id) {
        return json_sprintf("%016llx", (unsigned long long)id);
}

static int read_string(const json_t *v, char *out, size_t size) {
        size_t n = json_string_length(v);

        if (!json_is_string(v) || n >= size)
                return -EBADMSG;
        memcpy(out, json_string_value(v), n + 1);
        for (size_t i = 0; i < n; i++)
                if ((uint8_t)out[i] < 0x20 || out[i] == 0x7f)
                        return -EBADMSG;
        return 0;
}

static int read_text(const json_t *v, const char **out, size_t size) {
        if (!json_is_string(v) || json_string_length(v) > size)
                return -EBADMSG;
        *out = json_string_value(v);
        return 0;
}

static int read_int(const json_t *v, int64_t min, int64_t max, int64_t *out) {
        if (!json_is_integer(v))
                return -EBADMSG;
        *out = json_integer_value(v);
        return *out >= min && *out <= max ? 0 : -EBADMSG;
}

static int read_borrowed(json_t *v, int ok, json_t **out) {
        *out = v;
        return ok ? 0 : -EBADMSG;
}

static int read_field(json_t *v, const struct jread_field *f) {
        switch (f->type) {
        case JREAD_STRING:
                return read_string(v, f->target, f->size);
        case JREAD_TEXT:
                return read_text(v, f->target, f->size);
        case JREAD_INT:
                return read_int(v, f->min, f->max, f->target);
        case JREAD_BOOL:
                *(bool *)f->target = json_is_true(v);
                return json_is_boolean(v) ? 0 : -EBADMSG;
        case JREAD_HEX:
                return json_is_string(v) ? hex_decode(json_string_value(v), f->target, f->size) : -EBADMSG;
        case JREAD_ID:
                return json_is_string(v) ? hex_decode_id(json_string_value(v), f->target) : -EBADMSG;
        case JREAD_ARRAY:
                return read_borrowed(v, json_is_array(v) && json_array_size(v) <= f->size, f->target);
        case JREAD_OBJECT:
                return read_borrowed(v, json_is_object(v), f->target);
        }
        return -EBADMSG;
}

static bool has_newer_format(const json_t *o) {
        const json_t *format = json_object_get(o, "format");

        return format && json_integer_value(format) != 1;
}

int jread_object(const json_t *o, const struct jread_field *fields, const char **ret_bad) {
        const char *unused, **bad = ret_bad ? ret_bad : &unused;

        *bad = "";
        if (!json_is_object(o))
                return -EBADMSG;
        *bad = "format";
        if (has_newer_format(o))
                return -EPROTO;
        for (const struct jread_field *f = fields; f->name; f++) {
                json_t *v = json_object_get(o, f->name);

                *bad = f->name;
                if (!v || read_field(v, f) < 0)
                        return -EBADMSG;
        }
        *bad = NULL;
        return 0;
}

json_t *jread_parse(const void *data, size_t size) {
        return json_loadb(data, size, JSON_REJECT_DUPLICATES, NULL);
}

static void wiping_free(void *p) {
        secret_free_bytes(p, malloc_usable_size(p));
}

void jread_wipe_on_free(void) {
        json_set_alloc_funcs(malloc, wiping_free);
}

bool json_flag(const json_t *o, const char *key) {
        return json_is_true(json_object_get(o, key));
}

json_int_t json_int(const json_t *o, const char *key) {
        return json_integer_value(json_object_get(o, key));
}

json_t *json_at(const json_t *o, const char *outer, const char *inner) {
        return json_object_get(json_object_get(o, outer), inner);
}

const json_t *json_find(const json_t *array, const char *key, const char *value) {
        for (size_t i = 0; i < json_array_size(array); i++)
                if (!strcmp(json_text(json_array_get(array, i), key), value))
                        return json_array_get(array, i);
        return NULL;
}
