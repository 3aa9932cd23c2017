#include "agent/state/generation/fields.h"
#include <errno.h>

#define AGREE   "all masters must agree on it at all times, but a rollout changes one master at a time"
#define NEW_ONE ". Changing it requires a new cluster"

/* Each entry matches its path and all fields below it. The first match applies. */
static const struct {
        const char *path, *why;
} fixed[] = {
        { "clusterName", "the masters identify each other by it" NEW_ONE },
        { "kubernetesVersion", "only `triarch upgrade apply VERSION` changes it" },
        { "networking.serviceSubnet", "every Service has an IP address from this range" NEW_ONE },
        { "networking.podSubnet", "every Node has a pod CIDR from this range" NEW_ONE },
        { "networking.dnsDomain", "every pod and every token contains it" NEW_ONE },
        { "certificatesDir", "the keys would have to move while they are in use" },
        { "encryptionAlgorithm", "the existing keys are not replaced" },
        { "caCertificateValidityPeriod", "the existing CAs are not replaced" },
        { "etcd.local.dataDir",
          "etcd would start without its data. To use another disk, see docs/operations/etcd-space.md" },
        { "flannel.backend", "pods on nodes with different backends cannot reach each other" },
        { "localAPIEndpoint.bindPort", "clients use this port, and the masters probe each other on it" },
        { "nodeRegistration.criSocket",
          "the pods are running in the current runtime. Replace the master instead" },
        { "nodeRegistration.taints", "they apply only when a node registers. Use `kubectl taint` instead" },
        { "health.etcd.endpoint", "every step is verified through this endpoint" },
        { "health.kubelet.endpoint", "every step is verified through this endpoint" },
        { "vip.address", NULL },
        { "vip.accept", NULL },
        { "vip.balancerPort", NULL },
        { "vip.preempt", NULL },
        { "vip.preemptDelay", NULL },
        { "vip", AGREE },
        { "membersGeneration", AGREE },
        { "enrollPort", "the join commands that `token create` has printed use this port" },
        { "socket", "the services reach the agent through this socket" },
        { "stateDir", "the agent is not allowed to write anywhere else" },
};

static const struct {
        const char *path, *name, *why;
} fixed_arguments[] = {
        { "apiServer.extraArgs", "etcd-prefix", "the API server would find none of its objects" },
        { "etcd.local.extraArgs", "data-dir", "etcd would start without its data" },
        { "etcd.local.extraArgs", "wal-dir", "etcd would start without its write-ahead log" },
        { "etcd.local.extraArgs", "initial-advertise-peer-urls",
          "the other members keep using the current URL" },
        { "controllerManager.extraArgs", "node-cidr-mask-size", "every Node keeps its current pod CIDR" },
        { "controllerManager.extraArgs", "node-cidr-mask-size-ipv4",
          "every Node keeps its current pod CIDR" },
        { "controllerManager.extraArgs", "node-cidr-mask-size-ipv6",
          "every Node keeps its current pod CIDR" },
};

static bool is_below(const char *path, const char *top) {
        size_t n = strlen(top);

        return !strncmp(path, top, n) && (!path[n] || path[n] == '.');
}

const char *field_fixed(const char *path) {
        for (size_t i = 0; i < ARRAY_SIZE(fixed); i++)
                if (is_below(path, fixed[i].path))
                        return fixed[i].why;
        return NULL;
}

const char *field_text(const struct ynode *n) {
        return n && n->kind == YNODE_SCALAR ? n->value : "";
}

bool field_equal(const struct ynode *a, const struct ynode *b) {
        return a && b ? ynode_equal(a, b) : a == b;
}

static const char *argument(const struct ynode *list, const char *name) {
        for (size_t i = list ? list->n : 0; i-- > 0;)
                if (!strcmp(field_text(ynode_get(list->items[i], "name")), name))
                        return field_text(ynode_get(list->items[i], "value"));
        return "";
}

const char *field_fixed_argument(const struct field_difference *d, const char **ret_name) {
        for (size_t i = 0; i < ARRAY_SIZE(fixed_arguments); i++) {
                *ret_name = fixed_arguments[i].name;
                if (!strcmp(d->path, fixed_arguments[i].path) &&
                    strcmp(argument(d->old, *ret_name), argument(d->new, *ret_name)) != 0)
                        return fixed_arguments[i].why;
        }
        return NULL;
}

struct ynode *fields_document(const struct ydocs *docs, const char *kind) {
        for (size_t i = 0; i < docs->n; i++)
                if (!strcmp(field_text(ynode_get(docs->items[i], "kind")), kind))
                        return docs->items[i];
        return NULL;
}

const struct ynode *fields_value(const struct ynode *n, const char *path) {
        size_t length = strcspn(path, ".");
        const struct ynode *found = NULL;
        char key[FIELD_PATH];

        if (!n || !*path)
                return n;
        if (n->kind == YNODE_LIST) {
                for (size_t i = 0; i < n->n && !found; i++)
                        found = fields_value(n->items[i], path);
                return found;
        }
        snprintf(key, sizeof key, "%.*s", (int)length, path);
        return fields_value(ynode_get(n, key), path + length + (path[length] == '.'));
}

/* ---- the walk ---- */

bool field_is_groups(const char *path, const struct ynode *a, const struct ynode *b) {
        return !strcmp(path, "vip") && a && b && a->kind == YNODE_LIST && b->kind == YNODE_LIST &&
               a->n == b->n;
}

struct walk {
        const char *kind;
        field_fn fn;
        void *userdata;
};

static int walk(const struct walk *w, const char *path, const struct ynode *old, const struct ynode *new);

/* Walks the keys of `map`, except those that `seen` has. */
static int walk_keys(const struct walk *w, const char *path, const struct ynode *map,
                     const struct ynode *seen, const struct ynode *old, const struct ynode *new) {
        int r = 0;

        for (size_t i = 0; map && i < map->n && r == 0; i++) {
                const char *key = map->keys[i]->value;
                char below[FIELD_PATH];

                if (ynode_get(seen, key) || (!*path && (!strcmp(key, "kind") || !strcmp(key, "apiVersion"))))
                        continue;
                snprintf(below, sizeof below, "%.127s%s%.127s", path, *path ? "." : "", key);
                r = walk(w, below, ynode_get(old, key), ynode_get(new, key));
        }
        return r;
}

static int walk(const struct walk *w, const char *path, const struct ynode *old, const struct ynode *new) {
        int r = 0;

        if (field_equal(old, new))
                return 0;
        if (field_is_groups(path, old, new)) {
                for (size_t i = 0; i < old->n && r == 0; i++)
                        r = walk(w, path, old->items[i], new->items[i]);
                return r;
        }
        if ((old && old->kind != YNODE_MAP) || (new && new->kind != YNODE_MAP))
                return w->fn(w->userdata, &(struct field_difference){ w->kind, path, old, new });
        r = walk_keys(w, path, old, NULL, old, new);
        return r != 0 ? r : walk_keys(w, path, new, old, old, new);
}

int fields_differing(const char *old, const char *new, field_fn fn, void *userdata) {
        CLEANUP(ydocs_done) struct ydocs a = { 0 }, b = { 0 };
        struct walk w = { .fn = fn, .userdata = userdata };
        int r = 0;

        if (ydocs_parse(old, strlen(old), "", &a, NULL) < 0 ||
            ydocs_parse(new, strlen(new), "", &b, NULL) < 0)
                return -EINVAL;
        for (size_t i = 0; i < a.n && r == 0; i++) {
                w.kind = field_text(ynode_get(a.items[i], "kind"));
                r = walk(&w, "", a.items[i], fields_document(&b, w.kind));
        }
        for (size_t i = 0; i < b.n && r == 0; i++) {
                w.kind = field_text(ynode_get(b.items[i], "kind"));
                if (!fields_document(&a, w.kind))
                        r = walk(&w, "", NULL, b.items[i]);
        }
        return r;
}

static int is_among(void *userdata, const struct field_difference *d) {
        for (const char *const *top = userdata; *top; top++)
                if (is_below(d->path, *top))
                        return 1;
        return 0;
}

bool fields_differ_in(const char *old, const char *new, const char *const *paths) {
        return fields_differing(old, new, is_among, (void *)paths) > 0;
}

static int note_fixed(void *userdata, const struct field_difference *d) {
        const char *why = strcmp(d->path, "kubernetesVersion") ? field_fixed(d->path) : NULL, *name;

        if (why)
                snprintf(userdata, FIELD_REFUSAL, "%s cannot be changed: %s", d->path, why);
        else if ((why = field_fixed_argument(d, &name)))
                snprintf(userdata, FIELD_REFUSAL, "%s: %s cannot be changed: %s", d->path, name, why);
        return why != NULL;
}

bool fields_fixed_differ(const char *old, const char *new, char out[FIELD_REFUSAL]) {
        return fields_differing(old, new, note_fixed, out) > 0;
}
