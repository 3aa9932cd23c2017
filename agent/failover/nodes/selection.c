#include "agent/failover/nodes/selection.h"
#include "agent/base/common/jread.h"
#include <errno.h>

void selection_done(struct selection *s) {
        free(s->v);
        *s = (struct selection){ 0 };
}

static bool in_namespace(const struct cached_slice *s, const char *namespace, size_t length) {
        return !strncmp(s->key, namespace, length) && s->key[length] == '/';
}

static bool is_on(const struct cached_slice *s, const struct cached_endpoint *p,
                  const struct cached_node *node) {
        struct vrrp_ip ip;

        if (s->owner != SLICE_OF_API_SERVERS)
                return !strcmp(p->node, node->name);
        /* A kubelet reports its own address, so a worker could claim that of a master. */
        return node->member && vrrp_ip_parse(p->pod, &ip) == 0 && vrrp_ip_equal(&ip, &node->ip);
}

/* All endpoints of kube-dns count, because the list of pods may be some seconds old. */
static bool is_coredns(const struct dns_pods *pods, const struct cached_slice *s,
                       const struct cached_endpoint *p) {
        for (size_t i = 0; i < pods->n; i++)
                if (!strcmp(pods->v[i].name, p->pod))
                        return in_namespace(s, DNS_NAMESPACE, strlen(DNS_NAMESPACE));
        return !strcmp(s->service, DNS_NAMESPACE "/kube-dns");
}

static bool may_change(const struct cache *c, const struct cached_slice *s) {
        return !(LOSS_GUARD(FOREIGN) && s->owner == SLICE_FOREIGN) &&
               !(LOSS_GUARD(PUBLISHED) && cache_find(&c->publishing, s->service));
}

static bool has_survivor(const struct cache *c, const struct cached_slice *of,
                         const struct cached_node *lost) {
        for (size_t i = 0; i < c->slices.n; i++) {
                const struct cached_slice *s = c->slices.v[i];

                if (s->ipv6 != of->ipv6 || strcmp(s->service, of->service) != 0)
                        continue;
                for (const struct cached_endpoint *p = s->v; p < s->v + s->n; p++) {
                        const struct cached_node *node = cache_find(&c->nodes, p->node);

                        if (p->ready && !is_on(s, p, lost) &&
                            !(node && node->evidence.silent >= LOSS_SUSPECT_ROUNDS))
                                return true;
                }
        }
        return false;
}

static bool is_same_pod(const struct selected *a, const struct selected *b) {
        return !strcmp(a->endpoint->pod, b->endpoint->pod) &&
               in_namespace(a->slice, b->slice->key, strcspn(b->slice->key, "/"));
}

static void keep_pod(struct selection *s, const struct selected *last) {
        for (struct selected *x = s->v; x < s->v + s->n; x++)
                x->kept |= is_same_pod(x, last);
}

/* Checks whether the pod has a DNS name of its own, or is in no Service that kube-proxy forwards. */
static bool is_reached_by_name(const struct cache *c, const struct selection *s, const struct selected *of) {
        if (!cache_find(&c->headless, of->slice->service))
                return false;
        if (of->endpoint->has_hostname)
                return true;
        for (const struct selected *x = s->v; x < s->v + s->n; x++)
                if (is_same_pod(x, of) && !cache_find(&c->headless, x->slice->service))
                        return false;
        return true;
}

int selection_make(const struct cache *c, const struct cached_node *node, const struct dns_pods *only,
                   struct selection *ret) {
        for (size_t i = 0; i < c->slices.n; i++) {
                const struct cached_slice *s = c->slices.v[i];

                for (const struct cached_endpoint *p = s->v; p < s->v + s->n; p++) {
                        if (!is_on(s, p, node) || !may_change(c, s) || (only && !is_coredns(only, s, p)))
                                continue;
                        if (!ARRAY_RESIZE(ret->v, ret->n + 1))
                                return -ENOMEM;
                        ret->v[ret->n++] = (struct selected){ s, p, false };
                }
        }
        for (size_t i = 0; i < ret->n; i++)
                if ((LOSS_GUARD(LAST) && !has_survivor(c, ret->v[i].slice, node)) ||
                    (!node->progress.confirmed && is_reached_by_name(c, ret, &ret->v[i])))
                        keep_pod(ret, &ret->v[i]);
        return 0;
}

const struct selected *selection_find(const struct selection *s, const char *namespace, const char *pod) {
        for (size_t i = 0; i < s->n; i++)
                if (!strcmp(s->v[i].endpoint->pod, pod) &&
                    in_namespace(s->v[i].slice, namespace, strlen(namespace)))
                        return &s->v[i];
        return NULL;
}

int selection_patch(const struct selection *s, const struct cached_slice *slice, json_t **ret) {
        CLEANUP(jread_decref)
        json_t *patch = json_pack("[{s:s, s:s, s:s}]", "op", "replace", "path", "/metadata/resourceVersion",
                                  "value", slice->version);

        for (size_t i = 0; i < s->n; i++) {
                const struct selected *x = &s->v[i];

                if (x->slice == slice && x->endpoint->ready && !x->kept &&
                    json_array_append_new(
                            patch,
                            json_pack("{s:s, s:o, s:{s:b, s:b, s:b}}", "op", "add", "path",
                                      json_sprintf("/endpoints/%td/conditions", x->endpoint - slice->v),
                                      "value", "ready", false, "serving", false, "terminating", false)) < 0)
                        return -ENOMEM;
        }
        *ret = json_array_size(patch) > 1 ? TAKE_PTR(patch) : NULL;
        return 0;
}
