/* A field set (FieldsV1 of meta/v1) is a tree with the keys "f:NAME" for a field, "k:{KEYS}" and "v:VALUE"
 * for a list item, and "." for the node itself. */
#include "agent/state/manifests/ownership.h"
#include "agent/base/common/jread.h"
#include "agent/state/manifests/object.h"

/* A manifest may omit a key that has a default, such as a port's protocol. */
static bool has_keys(const json_t *item, json_t *keys) {
        const char *name;
        json_t *value;

        json_object_foreach(keys, name, value) {
                if (json_object_get(item, name) && !json_equal(json_object_get(item, name), value))
                        return false;
        }
        return true;
}

/* Returns the part of `value` that a key of a field set names, or NULL. */
static const json_t *child_of(const json_t *value, const char *key) {
        CLEANUP(jread_decref) json_t *wanted = NULL;
        const json_t *item;
        size_t i;

        if (*key == 'f')
                return json_object_get(value, key + 2);
        wanted = json_loads(key + 2, JSON_DECODE_ANY, NULL);
        json_array_foreach(value, i, item) {
                if (*key == 'v' ? json_equal(item, wanted) : has_keys(item, wanted))
                        return item;
        }
        return NULL;
}

/* Tests whether a node has independent entries. The rest of any other node is mostly defaults, such as the
 * periods of a probe, which are invalid on their own. A field set does not tell maps from structures. */
static bool is_collection(const char *key, json_t *fields) {
        static const char *const maps[] = {
                "f:metadata",    "f:spec",   "f:template",   "f:labels",
                "f:annotations", "f:data",   "f:binaryData", "f:nodeSelector",
                "f:resources",   "f:limits", "f:requests",   "f:securityContext"
        };
        const char *first = json_object_iter_key(json_object_iter(fields));

        for (size_t i = 0; i < ARRAY_SIZE(maps); i++)
                if (!strcmp(key, maps[i]))
                        return true;
        return first && (*first == 'k' || *first == 'v');
}

static bool has_children(const json_t *fields) {
        return json_object_size(fields) > (json_object_get(fields, ".") ? 1U : 0U);
}

/* Removes from `theirs` what `ours` also has and `next` lacks. Returns true if there was any. */
static bool release(json_t *theirs, json_t *ours, const json_t *next) {
        bool released = false;
        const char *key;
        json_t *own;

        json_object_foreach(ours, key, own) {
                json_t *other = json_object_get(theirs, key);
                const json_t *value;
                bool shared;

                if (!other || strlen(key) < 2)
                        continue;
                value = child_of(next, key);
                shared = has_children(other) ? release(other, own, value) : !value;
                if (shared && (!has_children(other) || (!value && !is_collection(key, own))))
                        json_object_del(theirs, key);
                released |= shared;
        }
        return released;
}

/* Any other manager that applies a field shares it on purpose, for example to hand replicas to an autoscaler.
 */
static bool is_installer(const json_t *entry) {
        const char *manager = json_text(entry, "manager");

        return !*json_text(entry, "subresource") && (!strcmp(json_text(entry, "operation"), "Update") ||
                                                     !strcmp(manager, "kubectl") || !strcmp(manager, "helm"));
}

/* Earlier releases applied a Secret's stringData, which left the keys of its data without an owner. */
static bool own_string_data(json_t *ours) {
        json_t *keys = json_object_get(ours, "f:stringData");

        if (!keys)
                return false;
        json_object_update(keys, json_object_get(ours, "f:data"));
        json_object_set(ours, "f:data", keys);
        json_object_del(ours, "f:stringData");
        return true;
}

bool ownership_prepare(json_t *live, const json_t *next) {
        const json_t *entries = json_at(live, "metadata", "managedFields"), *entry;
        json_t *ours = json_object_get(json_find(entries, "manager", MANIFESTS_MANAGER), "fieldsV1");
        bool changed = false;
        size_t i;

        if (!strcmp(json_text(live, "kind"), "Secret") && !strcmp(json_text(live, "apiVersion"), "v1"))
                changed = own_string_data(ours);
        json_array_foreach(entries, i, entry) {
                json_t *theirs = json_object_get(entry, "fieldsV1");

                if (theirs != ours && is_installer(entry))
                        changed |= release(theirs, ours, next);
        }
        return changed;
}
