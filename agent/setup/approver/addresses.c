#include "agent/setup/approver/addresses.h"
#include "agent/base/common/jread.h"
#include "pki/serving.h"
#include <errno.h>

const struct kube_ref addresses_ref = { "v1", "ConfigMap", "kube-system", "triarch-node-addresses" };

static const char *key_of(const char *address, char out[PKI_SERVING_NAME_SIZE]) {
        snprintf(out, PKI_SERVING_NAME_SIZE, "%s", address);
        for (char *s = out; (s = strchr(s, ':'));)
                *s = '_';
        return out;
}

int addresses_load(struct kube *k, json_t **ret, struct error *e) {
        int r = kube_get(k, &addresses_ref, ret, e);

        if (r < 0)
                *ret = NULL;
        return r == -ENOENT ? 0 : r;
}

const char *addresses_owner(const json_t *record, const char *address) {
        char key[PKI_SERVING_NAME_SIZE];

        return json_text(json_object_get(record, "data"), key_of(address, key));
}

static bool is_text(const json_t *value, const char *text) {
        return json_is_string(value) && !strcmp(json_string_value(value), text);
}

bool addresses_know(const json_t *record, const char *node) {
        const json_t *owner;
        const char *key;

        json_object_foreach(json_object_get(record, "data"), key, owner) {
                if (is_text(owner, node))
                        return true;
        }
        return false;
}

int addresses_assign(json_t *change, const char *address, const char *node) {
        char key[PKI_SERVING_NAME_SIZE];

        return json_object_set_new(change, key_of(address, key), node ? json_string(node) : json_null()) < 0
                       ? -ENOMEM
                       : 0;
}

int addresses_store(struct kube *k, json_t *change, struct error *e) {
        CLEANUP(jread_decref) json_t *patch = json_pack("{s:O}", "data", change), *empty = NULL;
        int r = patch ? kube_patch(k, &addresses_ref, KUBE_PATCH_MERGE, patch, NULL, e) : error_memory(e);

        if (r != -ENOENT)
                return r;
        empty = json_pack("{s:s, s:s, s:{s:s, s:s}}", "apiVersion", "v1", "kind", "ConfigMap", "metadata",
                          "namespace", addresses_ref.namespace, "name", addresses_ref.name);
        r = empty ? kube_create(k, empty, NULL, e) : error_memory(e);
        return r < 0 && r != -EEXIST ? r : kube_patch(k, &addresses_ref, KUBE_PATCH_MERGE, patch, NULL, e);
}

int addresses_reset(struct kube *k, const char *node, const char *const *addresses, struct error *e) {
        CLEANUP(jread_decref) json_t *record = NULL, *change = json_object();
        const json_t *owner;
        const char *key;
        int r = addresses_load(k, &record, e);

        if (r < 0)
                return r;
        json_object_foreach(json_object_get(record, "data"), key, owner) {
                if (is_text(owner, node) && addresses_assign(change, key, NULL) < 0)
                        return error_memory(e);
        }
        for (; addresses && *addresses; addresses++)
                if (addresses_assign(change, *addresses, node) < 0)
                        return error_memory(e);
        return json_object_size(change) ? addresses_store(k, change, e) : 0;
}
