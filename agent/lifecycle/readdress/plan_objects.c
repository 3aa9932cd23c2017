/* The warnings about the cluster's objects. They come from etcd's database, because no API server runs at the
 * new site before the move. */
#include "agent/lifecycle/readdress/encoded.h"
#include "agent/lifecycle/readdress/priv.h"

enum { KEY_SIZE = 1024 };

struct survey {
        const struct readdress *move;
        const struct readdress_inventory *inventory;
        struct span namespaces[WEBHOOK_NAMESPACES]; /* owned */
        size_t encrypted;
};

static void survey_done(struct survey *s) {
        for (size_t i = 0; i < WEBHOOK_NAMESPACES; i++)
                free((void *)s->namespaces[i].data);
}

static const char *after(const char *text, const char *prefix) {
        return strncmp(text, prefix, strlen(prefix)) ? NULL : text + strlen(prefix);
}

/* Returns the key without the API server's prefix, or "" if it has another prefix. */
static const char *name_of(const struct survey *s, const struct database_key *key, char buffer[KEY_SIZE]) {
        const char *name;

        snprintf(buffer, KEY_SIZE, "%.*s", (int)key->name.size, key->name.data);
        name = after(buffer, s->inventory->prefix);
        return name ? name : "";
}

static int keep_namespace(void *userdata, const struct database_key *key) {
        struct survey *s = userdata;
        char buffer[KEY_SIZE];
        const char *name = after(name_of(s, key, buffer), "namespaces/");

        for (size_t i = 0; name && i < WEBHOOK_NAMESPACES; i++)
                if (!strcmp(name, webhook_namespaces[i]) && !s->namespaces[i].data) {
                        const struct span object = encoded_object(key->value);
                        uint8_t *copy = malloc(object.size + 1);

                        if (!copy)
                                return -ENOMEM;
                        memcpy(copy, object.data, object.size);
                        s->namespaces[i] = (struct span){ copy, object.size };
                }
        return 0;
}

static void warn_of_webhook(const struct survey *s, const char *name, struct span value) {
        const char *write = webhook_blocked_write(encoded_object(value), s->namespaces);

        if (write)
                readdress_log("warning: %s fails closed for %s, which the move changes while the pod network "
                              "is down. %s, set `failurePolicy: Ignore` with `kubectl edit %s`, and restore "
                              "it after the move",
                              name, write,
                              s->move->old_site ? "Before the machines leave"
                                                : "If the move reports a rejected change",
                              name);
}

/* Converts a key to the RESOURCE/NAMESPACE/NAME that the operator knows. */
static void warn_of_address(const char *name, const char *address) {
        const char *service = after(name, "services/specs/"), *endpoints = after(name, "services/");

        readdress_log("warning: %s%s contains the old address %s. triarch does not change it there",
                      service ? "services/" : "",
                      service     ? service
                      : endpoints ? endpoints
                                  : name,
                      address);
}

static int inspect(void *userdata, const struct database_key *key) {
        struct survey *s = userdata;
        char buffer[KEY_SIZE], address[MAPPING_WORD];
        const char *name = name_of(s, key, buffer);

        if (!*name || readdress_maps_object(name))
                return 0;
        s->encrypted += span_begins(key->value, "k8s:enc:");
        if (after(name, "validatingwebhookconfigurations/") || after(name, "mutatingwebhookconfigurations/"))
                warn_of_webhook(s, name, key->value);
        if (encoded_find_outdated(&s->move->journal.mapping, name, key->value, address))
                warn_of_address(name, address);
        return 0;
}

int readdress_warn_of_objects(const struct readdress *x, const struct readdress_inventory *inv,
                              struct error *e) {
        CLEANUP(survey_done) struct survey s = { .move = x, .inventory = inv };
        int r;

        if ((r = database_each(&inv->source->db, keep_namespace, &s)) < 0 ||
            (r = database_each(&inv->source->db, inspect, &s)) < 0)
                return source_read_failed(inv->source, r, e);
        if (s.encrypted)
                readdress_log("encrypted objects were not searched for old addresses (%zu)", s.encrypted);
        return 0;
}
