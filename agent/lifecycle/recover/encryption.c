#include "agent/lifecycle/recover/encryption.h"
#include "agent/base/util/file.h"
#include "templates/manifest.h"

#define MARK "k8s:enc:"

struct used {
        char provider[32], version[8], name[200];
};

/* Compares only the part of the name before the first colon, because a key name may contain colons. */
static bool is_named(const struct ynode *key, const char *name) {
        const struct ynode *n = ynode_get(key, "name");

        return n && n->value && strcspn(n->value, ":") == strlen(name) &&
               span_begins(span_of(n->value), name);
}

/* Finds a provider's key by name. A KMS provider has a name of its own, and its keys are external. */
static const struct ynode *key_of(const struct ynode *provider, const char *name, const struct ynode *like) {
        const struct ynode *key;

        for (size_t i = 0; (key = ynode_item(ynode_get(provider, "keys"), i)); i++)
                if (is_named(key, name) && (!like || ynode_equal(key, like)))
                        return key;
        return is_named(provider, name) ? provider : NULL;
}

static const struct ynode *find(const struct ydocs *config, const struct used *u, const struct ynode *like) {
        const struct ynode *resource, *provider, *key;

        for (size_t i = 0; config->n && (resource = ynode_item(ynode_get(config->items[0], "resources"), i));
             i++)
                for (size_t k = 0; (provider = ynode_item(ynode_get(resource, "providers"), k)); k++)
                        if ((key = key_of(ynode_get(provider, u->provider), u->name, like)))
                                return key;
        return NULL;
}

static void wipe(struct ynode *n) {
        if (n->value)
                secret_wipe(n->value, strlen(n->value));
        for (size_t i = 0; i < n->n; i++)
                wipe(n->items[i]);
}

static void forget(struct ydocs *d) {
        for (size_t i = 0; i < d->n; i++)
                wipe(d->items[i]);
        ydocs_done(d);
}

/* Parses an EncryptionConfiguration. An invalid one is treated as having no keys. */
static struct ydocs parse(const char *text) {
        struct ydocs d = { 0 };
        struct tmpl_error unused;

        if (text && tmpl_docs_parse(text, strlen(text), "", &d, &unused) < 0)
                forget(&d);
        return d;
}

static bool is_encrypted(struct span value, struct used *ret) {
        char head[ENCRYPTION_TEXT] = "";

        if (!span_begins(value, MARK))
                return false;
        memcpy(head, value.data, value.size < sizeof head ? value.size : sizeof head - 1);
        return sscanf(head, MARK "%31[^:]:%7[^:]:%199[^:]", ret->provider, ret->version, ret->name) == 3;
}

struct search {
        const struct ydocs *now, *then;
        struct used used;
};

static int missing_key(void *userdata, const struct database_key *key) {
        struct search *s = userdata;

        if (!is_encrypted(key->value, &s->used))
                return ENCRYPTION_READABLE;
        return find(s->now, &s->used, find(s->then, &s->used, NULL)) ? ENCRYPTION_READABLE
                                                                     : ENCRYPTION_KEY_MISSING;
}

int encryption_find_missing(const struct database *d, const char *have, const char *had,
                            char ret_missing[ENCRYPTION_TEXT]) {
        CLEANUP(forget) struct ydocs now = parse(have);
        CLEANUP(forget) struct ydocs then = parse(had);
        struct search s = { .now = &now, .then = &then };
        int r = database_each(d, missing_key, &s);

        if (r == ENCRYPTION_KEY_MISSING)
                snprintf(ret_missing, ENCRYPTION_TEXT, "%s:%s:%s", s.used.provider, s.used.version,
                         s.used.name);
        return r;
}
