/* The Kubernetes objects that contain addresses. Each change also writes the move's ID into an annotation of
 * the object, so that a repeated run skips it. */
#include "agent/base/common/jread.h"
#include "agent/base/util/text.h"
#include "agent/failover/services/claims.h"
#include "agent/lifecycle/node/spec.h"
#include "agent/lifecycle/readdress/priv.h"
#include "agent/setup/init/phase_kube.h"

#define STATUS_ANNOTATION READDRESS_ANNOTATION "-status"

enum { CONFLICTS_MAX = 10 };

static const struct config_map {
        const char *namespace, *name;
        char colon;  /* its keys are addresses with this character for ":"; 0: its values have addresses */
        bool always; /* workers read the annotation */
} config_maps[] = {
        { "kube-system", "kube-proxy", 0, false },
        { "kube-system", "kubelet-config", 0, false },
        { "kube-public", "cluster-info", 0, false },
        { "kube-system", NODE_CONFIG_MAP, 0, false },
        { "kube-system", "triarch-node-addresses", '_', false },
        { SERVICES_NAMESPACE, SERVICES_OBJECT, '-', false },
        { "kube-system", "kubeadm-config", 0, true },
};

/* An empty ConfigMap, whose annotation says that all objects are mapped. */
static const struct kube_ref completion = { "v1", "ConfigMap", "kube-system", "triarch-readdress" };

struct mapper {
        const struct readdress_journal *journal;
        struct kube *kube;
        bool failed; /* out of memory */
};

static bool is_marked(const struct mapper *m, const json_t *object, const char *annotation) {
        return !strcmp(json_text(json_at(object, "metadata", "annotations"), annotation), m->journal->id);
}

/* Begins a patch that marks the object, and that fails if the object has changed since it was read. */
static json_t *new_patch(const struct mapper *m, const json_t *object, const char *annotation) {
        return json_pack("{s:{s:O, s:{s:s}}}", "metadata", "resourceVersion",
                         json_at(object, "metadata", "resourceVersion"), "annotations", annotation,
                         m->journal->id);
}

/* Sets to[key] to the mapped from[key], and returns true, if that is another value. */
static bool map_field(struct mapper *m, const json_t *from, const char *key, json_t *to) {
        const json_t *value = json_object_get(from, key);
        CLEANUP(freep) char *old = value ? json_dumps(value, JSON_ENCODE_ANY) : strdup("");
        CLEANUP(freep) char *new = old ? mapping_apply(&m->journal->mapping, old) : NULL;

        if (new && !strcmp(old, new))
                return false;
        m->failed |= !new || json_object_set_new(to, key, json_loads(new, JSON_DECODE_ANY, NULL)) < 0;
        return true;
}

static char *replace_all(char *text, char old, char new) {
        for (char *s = text; (s = strchr(s, old));)
                *s++ = new;
        return text;
}

static void map_name(struct mapper *m, const char *key, json_t *value, char colon, json_t *to) {
        const struct mapping_pair *pair;
        struct vrrp_ip_text text;
        struct vrrp_ip ip;

        snprintf(text.v, sizeof text.v, "%s", key);
        if (vrrp_ip_parse(replace_all(text.v, colon, ':'), &ip) < 0 ||
            !(pair = mapping_from(&m->journal->mapping, &ip)))
                return;
        text = vrrp_ip_text(&pair->to);
        if (!json_object_get(to, key))
                m->failed |= json_object_set_new(to, key, json_null()) < 0;
        m->failed |= json_object_set(to, replace_all(text.v, ':', colon), value) < 0;
}

static int map_config_map(struct mapper *m, const struct config_map *c, struct error *e) {
        const struct kube_ref ref = { "v1", "ConfigMap", c->namespace, c->name };
        CLEANUP(jread_decref) json_t *object = NULL, *patch = NULL, *data = json_object();
        int r = kube_get(m->kube, &ref, &object, e);
        const char *key;
        json_t *value;

        if (r < 0 || is_marked(m, object, READDRESS_ANNOTATION))
                return r == -ENOENT ? 0 : r;
        json_object_foreach(json_object_get(object, "data"), key, value) {
                if (c->colon)
                        map_name(m, key, value, c->colon, data);
                else
                        map_field(m, json_object_get(object, "data"), key, data);
        }
        if (m->failed ||
            json_object_set(patch = new_patch(m, object, READDRESS_ANNOTATION), "data", data) < 0)
                return error_memory(e);
        return json_object_size(data) || c->always
                       ? kube_patch(m->kube, &ref, KUBE_PATCH_MERGE, patch, NULL, e)
                       : 0;
}

/* ---- Services ---- */

/* Maps the addresses that a Service requests. *service is replaced with the result. */
static int map_requests(struct mapper *m, const struct kube_ref *ref, json_t **service, struct error *e) {
        CLEANUP(jread_decref)
        json_t *patch = new_patch(m, *service, READDRESS_ANNOTATION), *spec = json_object();
        json_t *annotations = json_at(*service, "metadata", "annotations"), *value, *result;
        bool changes = map_field(m, json_object_get(*service, "spec"), "loadBalancerIP", spec);
        const char *key;
        int r;

        changes |= map_field(m, json_object_get(*service, "spec"), "externalIPs", spec);
        json_object_foreach(annotations, key, value) {
                if (text_has_suffix(key, "IPs") || text_has_suffix(key, "ips"))
                        changes |= map_field(m, annotations, key, json_at(patch, "metadata", "annotations"));
        }
        if (m->failed || json_object_set(patch, "spec", spec) < 0)
                return error_memory(e);
        if (!changes || is_marked(m, *service, READDRESS_ANNOTATION))
                return 0;
        if ((r = kube_patch(m->kube, ref, KUBE_PATCH_MERGE, patch, &result, e)) < 0)
                return r;
        json_decref(*service);
        *service = result;
        return 0;
}

static int map_service(struct mapper *m, json_t *listed, struct error *e) {
        const struct kube_ref ref = { "v1", "Service", kube_string(listed, "metadata", "namespace", NULL),
                                      kube_string(listed, "metadata", "name", NULL) };
        CLEANUP(jread_decref) json_t *service = json_incref(listed), *patch = NULL;
        int r = map_requests(m, &ref, &service, e);

        if (r == -EBUSY)
                return r;
        if (r <
            0) /* a webhook may reject the write, because its pods cannot run before the move is complete */
                readdress_log(
                        "warning: %s. Replace the old address later with `kubectl edit service -n %s %s`",
                        e->message, ref.namespace, ref.name);
        patch = new_patch(m, service, STATUS_ANNOTATION);
        if (is_marked(m, service, STATUS_ANNOTATION) || !map_field(m, service, "status", patch))
                return 0;
        return m->failed ? error_memory(e) : kube_patch_status(m->kube, &ref, patch, e);
}

/* ---- add-ons ---- */

static const struct daemon {
        const char *namespace, *name, *label, *value;
} daemons[] = {
        { "kube-system", "kube-proxy", "k8s-app", "kube-proxy" },
        { "kube-flannel", "kube-flannel-ds", "app", "flannel" },
};

/* Maps the containers' environment, which has the control plane endpoint or NO_PROXY. */
static int map_daemon(struct mapper *m, const struct daemon *d, struct error *e) {
        const struct kube_ref ref = { "apps/v1", "DaemonSet", d->namespace, d->name };
        CLEANUP(jread_decref) json_t *object = NULL, *patch = NULL;
        int r = kube_get(m->kube, &ref, &object, e);
        const json_t *containers = json_at(json_at(object, "spec", "template"), "spec", "containers");
        bool changes = false;

        if (r < 0 || is_marked(m, object, READDRESS_ANNOTATION))
                return r == -ENOENT ? 0 : r;
        for (size_t i = 0; i < json_array_size(containers); i++)
                changes |= map_field(m, json_array_get(containers, i), "env", json_array_get(containers, i));
        patch = new_patch(m, object, READDRESS_ANNOTATION);
        if (m->failed || json_object_set(patch, "spec", json_object_get(object, "spec")) < 0)
                return error_memory(e);
        return changes ? kube_patch(m->kube, &ref, KUBE_PATCH_MERGE, patch, NULL, e) : 0;
}

/* kube-proxy and flannel read their addresses only at startup. A rolling restart would stall at the first
 * worker that has not moved yet. */
static int delete_pods(struct kube *k, const struct daemon *d, struct error *e) {
        struct kube_ref ref = { "v1", "Pod", d->namespace, NULL };
        CLEANUP(jread_decref) json_t *pods = NULL;
        int r = kube_list_cached(k, &ref, d->label, d->value, &pods, e);

        for (size_t i = 0; i < json_array_size(pods) && (r == 0 || r == -ENOENT); i++) {
                ref.name = kube_string(json_array_get(pods, i), "metadata", "name", NULL);
                r = kube_delete_now(k, &ref, e);
        }
        return r == -ENOENT ? 0 : r;
}

/* ---- all objects ---- */

static int map_objects(struct mapper *m, struct error *e) {
        CLEANUP(jread_decref) json_t *old = NULL, *new = NULL, *services = NULL;
        int r = kube_get(m->kube, &completion, &old, e);

        if ((r < 0 && r != -ENOENT) || is_marked(m, old, READDRESS_ANNOTATION))
                return r;
        if (m->journal->stage == READDRESS_DONE &&
            strcmp(json_text(json_at(old, "metadata", "annotations"), READDRESS_ANNOTATION),
                   m->journal->previous) != 0)
                return error_file(
                        e, -ESTALE, NULL,
                        "the data is older than the last two moves, so no mapping applies to it. Correct the "
                        "addresses in the ConfigMaps, DaemonSets and Services manually");
        readdress_log("writing the new addresses into the cluster's objects");
        for (size_t i = 0; i < ARRAY_SIZE(config_maps); i++)
                if ((r = map_config_map(m, &config_maps[i], e)) < 0)
                        return r;
        r = kube_list(m->kube, &(struct kube_ref){ "v1", "Service", NULL, NULL }, &services, e);
        for (size_t i = 0; i < json_array_size(services) && r == 0; i++)
                r = map_service(m, json_array_get(services, i), e);
        for (size_t i = 0; i < ARRAY_SIZE(daemons) && r == 0; i++)
                r = map_daemon(m, &daemons[i], e);
        for (size_t i = 0; i < ARRAY_SIZE(daemons) && r == 0; i++)
                r = delete_pods(m->kube, &daemons[i], e);
        if (r < 0)
                return r;
        new = json_pack("{s:s, s:s, s:{s:s, s:s, s:{s:s}}}", "apiVersion", completion.api_version, "kind",
                        completion.kind, "metadata", "namespace", completion.namespace, "name",
                        completion.name, "annotations", READDRESS_ANNOTATION, m->journal->id);
        return new ? kube_server_apply(m->kube, new, true, NULL, e) : error_memory(e);
}

int readdress_objects(const struct readdress *x, struct error *e) {
        struct phase_ctx ctx = { .config = x->config, .root = "" };
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r = phase_kube_open(&ctx, &k, e);

        for (unsigned i = 0; k && i < CONFLICTS_MAX && (i == 0 || r == -EBUSY); i++)
                r = map_objects(&(struct mapper){ &x->journal, k, false }, e);
        return r;
}

int readdress_restored(struct error *e) {
        CLEANUP(readdress_done) struct readdress x = { 0 };
        int r = readdress_journal_load(&x.journal, e);

        if (r < 0 || x.journal.stage != READDRESS_DONE || x.journal.witness ||
            (r = readdress_machine_read(&x, e)) < 0)
                return r;
        return x.config ? readdress_objects(&x, e) : 0;
}
