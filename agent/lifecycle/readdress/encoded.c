#include "agent/lifecycle/readdress/encoded.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"

#define MAGIC        "k8s" /* with its NUL, it precedes a runtime.Unknown */
#define LAST_APPLIED "kubectl.kubernetes.io/last-applied-configuration"
#define POD_TARGET   "\x0a\x03Pod" /* the kind in an ObjectReference */

enum { UNKNOWN_RAW = 2, META_ANNOTATIONS = 12, META_OWNERS = 13, ENTRY_KEY = 1, ENTRY_VALUE = 2 };
enum { SERVICE_SOURCE_RANGES = 9, SERVICE_EXTERNAL_NAME = 10 };
enum { DEPTH_MAX = 16 };

bool encoded_next(struct pb_in *in, unsigned field, struct span *ret) {
        struct pb_value v;

        while (pb_next(in, &v) > 0)
                if (v.field == field && v.is_data) {
                        *ret = (struct span){ v.data, v.size };
                        return true;
                }
        return false;
}

struct span encoded_field(struct span message, unsigned field) {
        struct pb_in in = encoded_fields(message);
        struct span found;

        return encoded_next(&in, field, &found) ? found : span_of("");
}

struct span encoded_object(struct span value) {
        if (value.size < sizeof MAGIC || memcmp(value.data, MAGIC, sizeof MAGIC) != 0)
                return span_of("");
        return encoded_field((struct span){ value.data + sizeof MAGIC, value.size - sizeof MAGIC },
                             UNKNOWN_RAW);
}

/* ---- the search for addresses ---- */

struct search {
        const struct mapping *mapping;
        char found[MAPPING_WORD];
};

/* The text may be a part of a Secret. */
static void search_text(struct search *s, struct span span) {
        CLEANUP(secret_freep) char *text = NULL;

        for (size_t i = 0; i < span.size; i++)
                if (span.data[i] < '\t' || (span.data[i] > '\r' && span.data[i] < ' '))
                        return;
        text = *s->found ? NULL : strndup((const char *)span.data, span.size);
        if (!text)
                return;
        /* In JSON, the letter of an escape sequence would join the address after it. */
        for (char *at = text; (at = strchr(at, '\\')) && at[1]; at += 2)
                at[1] = ' ';
        (void)mapping_find_outdated(s->mapping, text, s->found);
}

/* Without the schema, a string and a message look alike, so each value is read as both. */
static void search_value(struct search *s, struct span value, unsigned depth) {
        struct pb_in in = encoded_fields(value);
        struct pb_value v;

        search_text(s, value);
        if (depth == DEPTH_MAX || pb_find(in, 1, &v) < 0)
                return;
        while (!*s->found && pb_next(&in, &v) > 0)
                if (v.is_data)
                        search_value(s, (struct span){ v.data, v.size }, depth + 1);
}

static void search_field(struct search *s, struct span message, unsigned field) {
        struct span value;

        for (struct pb_in in = encoded_fields(message); encoded_next(&in, field, &value);)
                search_value(s, value, 0);
}

static void search_annotations(struct search *s, struct span metadata) {
        struct span entry;

        for (struct pb_in in = encoded_fields(metadata); encoded_next(&in, META_ANNOTATIONS, &entry);)
                if (!span_is(encoded_field(entry, ENTRY_KEY), LAST_APPLIED))
                        search_text(s, encoded_field(entry, ENTRY_VALUE));
}

static void search_custom(struct search *s, struct span value) {
        CLEANUP(jread_decref) json_t *object = json_loadb((const char *)value.data, value.size, 0, NULL);
        CLEANUP(freep) char *text = NULL;

        json_object_del(object, "metadata");
        json_object_del(object, "status");
        text = object ? json_dumps(object, JSON_COMPACT) : NULL;
        if (text)
                search_text(s, span_of(text));
}

static bool is_derived(struct span key, struct span object) {
        static const struct {
                const char *prefix;
                bool if_owned;
        } rows[] = {
                { "apiextensions.k8s.io/", false },
                { "certificatesigningrequests/", false },
                { "controllerrevisions/", false },
                { "endpointslices/default/kubernetes", false },
                { "endpointslices/", true },
                { "events/", false },
                { "jobs/", true },
                { "leases/", false },
                { "masterleases/", false },
                { "minions/", false },
                { "peerserverleases/", false },
                { "pods/", true },
                { "replicasets/", true },
                { "services/endpoints/default/kubernetes", false },
        };
        const bool owned = encoded_field(encoded_field(object, ENCODED_METADATA), META_OWNERS).size > 0;

        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                if (span_begins(key, rows[i].prefix))
                        return owned || !rows[i].if_owned;
        return span_begins(key, "services/endpoints/") &&
               memmem(object.data, object.size, POD_TARGET, strlen(POD_TARGET));
}

bool encoded_find_outdated(const struct mapping *m, const char *key, struct span value,
                           char out[MAPPING_WORD]) {
        const struct span name = span_of(key), object = encoded_object(value);
        struct search s = { .mapping = m };

        if (is_derived(name, object))
                return false;
        if (span_begins(value, "{"))
                search_custom(&s, value);
        else if (span_begins(name, "services/specs/")) {
                search_field(&s, encoded_field(object, ENCODED_SPEC), SERVICE_SOURCE_RANGES);
                search_field(&s, encoded_field(object, ENCODED_SPEC), SERVICE_EXTERNAL_NAME);
        } else {
                search_annotations(&s, encoded_field(object, ENCODED_METADATA));
                search_field(&s, object, ENCODED_SPEC);
                /* This field has the parameters of a StorageClass, or the binary data of a ConfigMap. */
                if (span_begins(name, "storageclasses/") || span_begins(name, "configmaps/"))
                        search_field(&s, object, ENCODED_STATUS);
        }
        memcpy(out, s.found, MAPPING_WORD);
        return *out;
}
