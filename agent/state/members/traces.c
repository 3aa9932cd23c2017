#include "agent/state/members/traces.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_tenant.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/jread.h"
#include <errno.h>

enum { NAME_SIZE = 254 };

static int discard(struct kube *k, const struct kube_ref *ref, struct error *e) {
        int r = kube_delete_now(k, ref, e);

        return r == -ENOENT ? 0 : r;
}

static int remove_mirrors(struct kube *k, const char *node, struct error *e) {
        static const char *const pods[] = { "etcd", "kube-apiserver", "kube-controller-manager",
                                            "kube-scheduler" };
        char name[NAME_SIZE];
        int r = 0;

        for (size_t i = 0; i < ARRAY_SIZE(pods) && r == 0; i++)
                if (snprintf(name, sizeof name, "%s-%s", pods[i], node) < NAME_SIZE)
                        r = discard(k, &(struct kube_ref){ "v1", "Pod", "kube-system", name }, e);
        return r;
}

static bool is_pending_of(const json_t *request, const char *node) {
        static const char prefix[] = "system:node:";
        const char *user = json_text(json_object_get(request, "spec"), "username");

        return !strncmp(user, prefix, strlen(prefix)) && !strcmp(user + strlen(prefix), node) &&
               json_array_size(json_at(request, "status", "conditions")) == 0;
}

static const struct kube_query requests = {
        .ref = { .api_version = "certificates.k8s.io/v1", .kind = "CertificateSigningRequest" },
        .fields = "metadata{name} spec{username} status{conditions{type}}",
};

struct removal {
        struct kube *kube;
        const char *node;
        int result;
        struct error *error;
};

static int on_request(void *userdata, const json_t *request, bool deleted) {
        struct removal *x = userdata;
        struct kube_ref ref = requests.ref;

        ref.name = kube_string(request, "metadata", "name", NULL);
        if (!deleted && x->result == 0 && is_pending_of(request, x->node))
                x->result = discard(x->kube, &ref, x->error);
        return 0;
}

static int remove_requests(struct kube *k, const char *node, struct error *e) {
        struct removal x = { .kube = k, .node = node, .error = e };
        int r = kube_query_each(k, &requests, on_request, &x, NULL, e);

        return r < 0 ? r : x.result;
}

int traces_remove_node(struct kube *k, const char *name, struct error *e) {
        const struct kube_ref node = { "v1", "Node", NULL, name };
        const struct kube_ref lease = { "coordination.k8s.io/v1", "Lease", "kube-node-lease", name };
        int r;

        if ((r = discard(k, &node, e)) < 0 || (r = discard(k, &lease, e)) < 0 ||
            (r = remove_mirrors(k, name, e)) < 0)
                return r;
        return remove_requests(k, name, e);
}

int traces_remove_endpoint(const struct config *c, const struct etcd_client *client, const char *address,
                           struct error *e) {
        char prefix[256], key[PATH_MAX];

        snprintf(key, sizeof key, "%smasterleases/%s", etcd_objects_prefix(c, prefix), address);
        return etcd_delete(client, key, e);
}
