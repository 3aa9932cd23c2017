#include "agent/failover/services/sharing.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/macros.h"
#include <openssl/sha.h>

/* Our own annotation, and those that Helm charts set for MetalLB and Cilium. */
static const char *const key_annotations[] = {
        "triarch.dev/sharing-key",
        "metallb.io/allow-shared-ip",
        "metallb.universe.tf/allow-shared-ip",
        "lbipam.cilium.io/sharing-key",
        "io.cilium/lb-ipam-sharing-key",
};

static bool digest(const char *text, uint8_t out[SHARING_DIGEST]) {
        return text && *text && SHA256((const unsigned char *)text, strlen(text), out);
}

static int ascending(const void *a, const void *b) {
        const uint32_t *x = a, *y = b;

        return (*x > *y) - (*x < *y);
}

static void read_ports(const json_t *ports, struct sharing *s) {
        s->n_ports = json_array_size(ports);
        if (s->n_ports > SHARING_PORTS)
                return;
        for (size_t i = 0; i < s->n_ports; i++) {
                const json_t *port = json_array_get(ports, i);
                const char *name = json_text(port, "protocol");
                uint32_t protocol = !strcmp(name, "UDP")    ? IPPROTO_UDP
                                    : !strcmp(name, "SCTP") ? IPPROTO_SCTP
                                                            : IPPROTO_TCP;

                s->ports[i] = protocol << 16 | (uint16_t)json_int(port, "port");
        }
        qsort(s->ports, s->n_ports, sizeof *s->ports, ascending);
}

void sharing_parse(const json_t *object, struct sharing *ret) {
        const json_t *meta = json_object_get(object, "metadata"), *spec = json_object_get(object, "spec");
        const json_t *selector = json_object_get(spec, "selector");
        CLEANUP(freep) char *labels = NULL;
        const char *key = "";

        *ret = (struct sharing){ 0 };
        for (size_t i = 0; i < ARRAY_SIZE(key_annotations) && !*key; i++)
                key = json_text(json_object_get(meta, "annotations"), key_annotations[i]);
        ret->has_key = digest(key, ret->key) && digest(json_text(meta, "namespace"), ret->namespace);
        if (!ret->has_key)
                return;
        labels = json_object_size(selector) > 0 ? json_dumps(selector, JSON_SORT_KEYS) : NULL;
        ret->has_selector = digest(labels, ret->selector);
        ret->local = !strcmp(json_text(spec, "externalTrafficPolicy"), "Local");
        read_ports(json_object_get(spec, "ports"), ret);
}

bool sharing_same_key(const struct sharing *a, const struct sharing *b) {
        return a->has_key && b->has_key && !memcmp(a->key, b->key, sizeof a->key);
}

static bool have_common_port(const struct sharing *a, const struct sharing *b) {
        for (size_t i = 0, j = 0; i < a->n_ports && j < b->n_ports;) {
                if (a->ports[i] == b->ports[j])
                        return true;
                if (a->ports[i] < b->ports[j])
                        i++;
                else
                        j++;
        }
        return false;
}

static bool have_same_pods(const struct sharing *a, const struct sharing *b) {
        return a->has_selector && b->has_selector && !memcmp(a->selector, b->selector, sizeof a->selector);
}

enum refusal_kind sharing_conflict(const struct sharing *a, const struct sharing *b) {
        if (!sharing_same_key(a, b))
                return REFUSAL_TAKEN;
        if (memcmp(a->namespace, b->namespace, sizeof a->namespace) != 0)
                return REFUSAL_SHARING_NAMESPACE;
        if (a->n_ports > SHARING_PORTS || b->n_ports > SHARING_PORTS)
                return REFUSAL_SHARING_LIMIT;
        if (have_common_port(a, b))
                return REFUSAL_SHARING_PORT;
        if (a->local != b->local || (a->local && !have_same_pods(a, b)))
                return REFUSAL_SHARING_POLICY;
        return REFUSAL_NONE;
}
