#include "agent/failover/nodes/cache.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/time_text.h"
#include "agent/base/config/settings.h"
#include "agent/failover/dns/pods.h"
#include "agent/failover/nodes/out_of_service.h"
#include <errno.h>

enum { KEY_SIZE = 2 * NODE_NAME_SIZE, TABLE_STEP = 256 };

#define CONTROL_PLANE_ROLE "node-role.kubernetes.io/control-plane"
#define MANAGED_BY         "endpointslice.kubernetes.io/managed-by"
#define SERVICE_NAME       "kubernetes.io/service-name"

const char cache_node_fields[] =
        "metadata{name uid resourceVersion annotations{" LOSS_RECORD " " LOSS_OPT_OUT " " LOSS_DEPARTURE "} "
        "labels{" CONTROL_PLANE_ROLE " " CONFIG_WITNESS_ROLE " " LOSS_OPT_OUT "}} "
        "spec{taints{key value}} "
        "status{addresses nodeInfo{bootID} conditions{type status reason lastTransitionTime}}";
const char cache_slice_fields[] =
        "metadata{namespace name resourceVersion labels{" MANAGED_BY " " SERVICE_NAME "}} "
        "addressType ports{port} endpoints{addresses nodeName hostname targetRef{name} conditions{ready}}";
const char cache_service_fields[] = "metadata{namespace name} spec{clusterIP publishNotReadyAddresses}";

/* ---- tables ---- */

static char *key_of(const void *object) {
        return *(char *const *)object;
}

/* Returns the index at which the key is, or belongs. */
static size_t position(const struct cache_table *t, const char *key) {
        size_t low = 0, high = t->n;

        while (low < high) {
                size_t middle = (low + high) / 2;

                if (strcmp(key_of(t->v[middle]), key) < 0)
                        low = middle + 1;
                else
                        high = middle;
        }
        return low;
}

void *cache_find(const struct cache_table *t, const char *key) {
        size_t i = position(t, key);

        return i < t->n && !strcmp(key_of(t->v[i]), key) ? t->v[i] : NULL;
}

/* Adds a zeroed object with a copy of the key behind it. Returns NULL if memory runs out. */
static void *add(struct cache_table *t, const char *key, size_t size) {
        size_t i = position(t, key), key_size = strlen(key) + 1;
        void *object;

        if ((t->n % TABLE_STEP == 0 && !ARRAY_RESIZE(t->v, t->n + TABLE_STEP)) ||
            !(object = calloc(1, size + key_size)))
                return NULL;
        *(char **)object = memcpy((char *)object + size, key, key_size);
        memmove(t->v + i + 1, t->v + i, (t->n++ - i) * sizeof *t->v);
        return t->v[i] = object;
}

/* Removes and frees an object of the table. Accepts NULL. */
static void drop(struct cache_table *t, void *object) {
        size_t i;

        if (!object)
                return;
        i = position(t, key_of(object));
        memmove(t->v + i, t->v + i + 1, (--t->n - i) * sizeof *t->v);
        free(object);
}

static void clear(struct cache_table *t) {
        for (size_t i = 0; i < t->n; i++)
                free(t->v[i]);
        free(t->v);
        *t = (struct cache_table){ 0 };
}

static void drop_node(struct cache *c, struct cached_node *n) {
        if (n)
                ip_set_done(&n->addresses);
        drop(&c->nodes, n);
}

void cache_forget(struct cache *c) {
        clear(&c->namespaces);
        clear(&c->slices);
        clear(&c->publishing);
        clear(&c->headless);
        c->endpoints = c->dropped = 0;
        c->too_large = false;
        for (size_t i = 0; i < c->nodes.n; i++)
                ((struct cached_node *)c->nodes.v[i])->listed = false;
}

void cache_prune(struct cache *c) {
        for (size_t i = c->nodes.n; i-- > 0;)
                if (!((struct cached_node *)c->nodes.v[i])->listed)
                        drop_node(c, c->nodes.v[i]);
}

void cache_done(struct cache *c) {
        cache_forget(c);
        cache_prune(c);
        clear(&c->nodes);
}

/* ---- nodes ---- */

/* Copies an ID, and returns true if it has changed. */
static bool update_id(char id[LOSS_ID_SIZE], const char *text) {
        bool changed = strncmp(id, text, LOSS_ID_SIZE - 1) != 0;

        snprintf(id, LOSS_ID_SIZE, "%s", text);
        return changed;
}

static void read_identity(struct cached_node *n, const json_t *object) {
        const json_t *address = json_find(json_at(object, "status", "addresses"), "type", "InternalIP");
        struct vrrp_ip ip;

        if (vrrp_ip_parse(json_text(address, "address"), &ip) < 0)
                ip = (struct vrrp_ip){ 0 };
        if (update_id(n->uid, json_text(json_object_get(object, "metadata"), "uid")) ||
            !vrrp_ip_equal(&ip, &n->ip)) {
                n->evidence = (struct evidence){ 0 };
                n->progress = (struct loss_progress){ 0 };
        }
        n->ip = ip;
        if (update_id(n->boot_id, json_text(json_at(object, "status", "nodeInfo"), "bootID")))
                evidence_reboot(&n->evidence);
}

static bool opts_out(const json_t *map) {
        return json_object_get(map, LOSS_OPT_OUT) && strcmp(json_text(map, LOSS_OPT_OUT), "enabled") != 0;
}

static void read_state(struct cached_node *n, const json_t *object) {
        const json_t *meta = json_object_get(object, "metadata");
        const json_t *labels = json_object_get(meta, "labels"), *notes = json_object_get(meta, "annotations");
        const struct dns_node parsed = dns_node_parse(object);

        snprintf(n->version, sizeof n->version, "%s", json_text(meta, "resourceVersion"));
        if (update_id(n->record, json_text(notes, LOSS_RECORD)) && *n->record) /* new marks to check */
                n->evidence.lease.alive_ms = 0;
        n->departure = time_text_seconds(json_text(notes, LOSS_DEPARTURE));
        n->member =
                json_object_get(labels, CONTROL_PLANE_ROLE) || json_object_get(labels, CONFIG_WITNESS_ROLE);
        n->evidence.exempt = opts_out(labels) || opts_out(notes);
        n->ready = parsed.ready;
        n->ready_since = parsed.ready_since;
        n->marked = !n->ready && !strcmp(json_text(kube_condition(object, "Ready"), "reason"), LOSS_REASON);
        n->disk_pressure = !strcmp(json_text(kube_condition(object, "DiskPressure"), "status"), "True");
        n->all_marked &= n->marked;
        n->out_of_service = json_find(json_at(object, "spec", "taints"), "key", OUT_OF_SERVICE_TAINT);
        n->tainted_by_triarch = out_of_service_is_ours(object);
        n->listed = true;
}

int cache_node(void *userdata, const json_t *object, bool deleted) {
        const char *name = json_text(json_object_get(object, "metadata"), "name");
        struct cache *c = userdata;
        struct cached_node *n = cache_find(&c->nodes, name);

        c->changes++;
        if (deleted || !*name) {
                drop_node(c, n);
                return 0;
        }
        if (!n && c->nodes.n == LOSS_MAX_NODES) {
                c->too_large = true;
                return 0;
        }
        if (!n && !(n = add(&c->nodes, name, sizeof *n)))
                return -ENOMEM;
        read_identity(n, object);
        read_state(n, object);
        return 0;
}

/* ---- namespaces ---- */

const struct cached_node *cache_find_member(const struct cache *c, const struct vrrp_ip *ip) {
        for (size_t i = 0; i < c->nodes.n; i++) {
                const struct cached_node *n = c->nodes.v[i];

                if (n->member && vrrp_ip_equal(&n->ip, ip))
                        return n;
        }
        return NULL;
}

bool cache_has_dropped(const struct cache *c, const char *namespace) {
        const struct cached_namespace *n = cache_find(&c->namespaces, namespace);

        return n && n->dropped;
}

static void drop_prefix(struct cache_table *t, const char *prefix, const void *except) {
        size_t kept = position(t, prefix), i = kept;

        for (; i < t->n && !strncmp(key_of(t->v[i]), prefix, strlen(prefix)); i++) {
                if (t->v[i] == except)
                        t->v[kept++] = t->v[i];
                else
                        free(t->v[i]);
        }
        if (i > kept)
                memmove(t->v + kept, t->v + i, (t->n - i) * sizeof *t->v);
        t->n -= i - kept;
}

static void drop_largest_namespace(struct cache *c) {
        struct cached_namespace *largest = NULL;
        char prefix[KEY_SIZE];

        for (size_t i = 0; i < c->namespaces.n; i++) {
                struct cached_namespace *n = c->namespaces.v[i];

                if (n->endpoints > (largest ? largest->endpoints : 0) && strcmp(n->name, DNS_NAMESPACE) != 0)
                        largest = n;
        }
        if (!largest)
                return;
        snprintf(prefix, sizeof prefix, "%s/", largest->name);
        drop_prefix(&c->slices, prefix, cache_find(&c->slices, API_SLICE));
        drop_prefix(&c->publishing, prefix, cache_find(&c->publishing, API_SLICE));
        drop_prefix(&c->headless, prefix, cache_find(&c->headless, API_SLICE));
        c->endpoints -= largest->endpoints;
        c->dropped++;
        largest->endpoints = 0;
        largest->dropped = true;
}

/* Records that an object has changed its size, and enforces the limit. */
static int resize(struct cache *c, const char *namespace, size_t before, size_t after) {
        struct cached_namespace *n = cache_find(&c->namespaces, namespace);

        if (before == after)
                return 0;
        if (!n && !(n = add(&c->namespaces, namespace, sizeof *n)))
                return -ENOMEM;
        n->endpoints += after - before;
        c->endpoints += after - before;
        if (n->endpoints == 0)
                drop(&c->namespaces, n);
        if (c->endpoints > LOSS_MAX_ENDPOINTS)
                drop_largest_namespace(c);
        return 0;
}

/* ---- EndpointSlices and Services ---- */

static const char *qualify(const json_t *meta, const char *name, char out[KEY_SIZE]) {
        snprintf(out, KEY_SIZE, "%s/%s", json_text(meta, "namespace"), name);
        return out;
}

static enum slice_owner owner_of(const char *key, const json_t *labels) {
        const char *manager = json_text(labels, MANAGED_BY);

        if (!strcmp(manager, "endpointslice-controller.k8s.io"))
                return SLICE_OF_CONTROLLER;
        return !*manager && !strcmp(key, API_SLICE) ? SLICE_OF_API_SERVERS : SLICE_FOREIGN;
}

static const char *address_of(const json_t *endpoint) {
        const char *address = json_string_value(json_array_get(json_object_get(endpoint, "addresses"), 0));

        return address ? address : "";
}

static const char *target_of(const json_t *endpoint, enum slice_owner owner) {
        return owner == SLICE_OF_API_SERVERS ? address_of(endpoint)
                                             : json_text(json_object_get(endpoint, "targetRef"), "name");
}

static char *pack(char **space, const char *text) {
        char *copy = *space;

        *space = stpcpy(copy, text) + 1;
        return copy;
}

/* Stores the slice and all its strings in one allocation. */
static int add_slice(struct cache *c, const char *key, const json_t *object) {
        const json_t *meta = json_object_get(object, "metadata"), *labels = json_object_get(meta, "labels");
        const json_t *endpoints = json_object_get(object, "endpoints"), *endpoint;
        const enum slice_owner owner = owner_of(key, labels);
        char service[KEY_SIZE], *space;
        struct cached_slice *s;
        size_t i, size = sizeof *s + strlen(qualify(meta, json_text(labels, SERVICE_NAME), service)) + 1;

        json_array_foreach(endpoints, i, endpoint) {
                size += sizeof *s->v + strlen(json_text(endpoint, "nodeName")) +
                        strlen(target_of(endpoint, owner)) + 2;
        }
        if (!(s = add(&c->slices, key, size)))
                return -ENOMEM;
        s->n = json_array_size(endpoints);
        space = (char *)(s->v + s->n);
        s->service = pack(&space, service);
        s->owner = owner;
        s->ipv6 = !strcmp(json_text(object, "addressType"), "IPv6");
        snprintf(s->version, sizeof s->version, "%s", json_text(meta, "resourceVersion"));
        for (i = 0; i < LOSS_SLICE_PORTS; i++)
                s->ports[i] = (uint16_t)json_int(json_array_get(json_object_get(object, "ports"), i), "port");
        json_array_foreach(endpoints, i, endpoint) {
                s->v[i].node = pack(&space, json_text(endpoint, "nodeName"));
                s->v[i].pod = pack(&space, target_of(endpoint, owner));
                s->v[i].has_hostname = *json_text(endpoint, "hostname");
                s->v[i].ready = !json_is_false(json_at(endpoint, "conditions", "ready")); /* missing: true */
                if (vrrp_ip_parse(address_of(endpoint), &s->v[i].ip) < 0)
                        s->v[i].ip = (struct vrrp_ip){ 0 };
        }
        return 0;
}

static size_t slice_size(const struct cached_slice *s) {
        return s ? s->n + 1 : 0;
}

static int update_slice(struct cache *c, const char *key, const json_t *object) {
        drop(&c->slices, cache_find(&c->slices, key));
        return object ? add_slice(c, key, object) : 0;
}

int cache_slice(void *userdata, const json_t *object, bool deleted) {
        const json_t *meta = json_object_get(object, "metadata");
        const char *namespace = json_text(meta, "namespace");
        struct cache *c = userdata;
        char key[KEY_SIZE];
        size_t before;
        int r;

        qualify(meta, json_text(meta, "name"), key);
        if (strcmp(key, API_SLICE) != 0 && cache_has_dropped(c, namespace))
                return 0;
        c->changes++;
        before = slice_size(cache_find(&c->slices, key));
        if ((r = update_slice(c, key, deleted ? NULL : object)) < 0 || !strcmp(key, API_SLICE))
                return r;
        return resize(c, namespace, before, slice_size(cache_find(&c->slices, key)));
}

static int set_membership(struct cache_table *t, const char *key, bool member) {
        drop(t, cache_find(t, key));
        return !member || add(t, key, sizeof(char *)) ? 0 : -ENOMEM;
}

static int update_service(struct cache *c, const char *key, const json_t *spec) {
        int r = set_membership(&c->publishing, key, json_flag(spec, "publishNotReadyAddresses"));

        return r < 0 ? r : set_membership(&c->headless, key, !strcmp(json_text(spec, "clusterIP"), "None"));
}

static size_t service_size(const struct cache *c, const char *key) {
        return (size_t)(cache_find(&c->publishing, key) != NULL) + (cache_find(&c->headless, key) != NULL);
}

int cache_service(void *userdata, const json_t *object, bool deleted) {
        const json_t *meta = json_object_get(object, "metadata");
        const char *namespace = json_text(meta, "namespace");
        struct cache *c = userdata;
        char key[KEY_SIZE];
        size_t before;
        int r;

        qualify(meta, json_text(meta, "name"), key);
        if (strcmp(key, API_SLICE) != 0 && cache_has_dropped(c, namespace))
                return 0;
        c->changes++;
        before = service_size(c, key);
        if ((r = update_service(c, key, deleted ? NULL : json_object_get(object, "spec"))) < 0 ||
            !strcmp(key, API_SLICE))
                return r;
        return resize(c, namespace, before, service_size(c, key));
}
