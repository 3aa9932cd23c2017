#include "agent/lifecycle/remove/assessment.h"
#include "agent/base/common/jread.h"
#include "agent/failover/dns/pods.h"
#include "agent/failover/nodes/out_of_service.h"
#include "agent/failover/nodes/probe.h"
#include "agent/failover/nodes/successor.h"
#include "agent/setup/enroll/name_claim.h"
#include <errno.h>

/* CoreDNS does not count: it has no state, and each removal moves it if it can. */
static int note_pod(void *userdata, const struct survey_pod *pod) {
        struct evacuation_state *s = userdata;
        struct dns_pod dns;
        const bool is_dns = dns_pod_parse(pod->object, &dns) && *dns.replica_set;

        if (!*s->pod && survey_pod_is_drained(pod) && !is_dns)
                snprintf(s->pod, sizeof s->pod, "%s/%s", pod->ref.namespace, pod->ref.name);
        return 0;
}

static bool ready_is(const json_t *node, const char *status) {
        return !strcmp(json_text(kube_condition(node, "Ready"), "status"), status);
}

/* Any machine at that address answers a probe, but only the master itself answers as its etcd or API server.
 */
static bool is_running(struct kube *k, const json_t *node, bool known_alive) {
        const json_t *address = json_find(json_at(node, "status", "addresses"), "type", "InternalIP");
        struct vrrp_ip ip;

        if (known_alive)
                return true;
        if (vrrp_ip_parse(json_text(address, "address"), &ip) < 0)
                return false;
        return node_answers(&ip) && !node_address_is_reused(k, node, &ip);
}

static enum evacuation_need need_with_pods(struct kube *k, const json_t *node, bool known_alive) {
        if (node_was_reset(node))
                return EVACUATION_STOPPED;
        if (!is_running(k, node, known_alive))
                return out_of_service_is_set(node) ? EVACUATION_STOPPED : EVACUATION_SILENT;
        /* A kubelet that reports a fault can usually stop its pods, and even a broken runtime may return. */
        return ready_is(node, "Unknown") ? EVACUATION_NO_KUBELET : EVACUATION_DRAIN;
}

int evacuation_assess(struct kube *k, const char *node, bool known_alive, struct evacuation_state *ret,
                      struct error *e) {
        CLEANUP(jread_decref) json_t *object = NULL;
        int r = kube_get(k, &(struct kube_ref){ "v1", "Node", NULL, node }, &object, e);

        *ret = (struct evacuation_state){ .need = EVACUATION_NO_PODS };
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if ((r = survey_pods(k, (struct survey_scope){ .node = node, .cached = true }, note_pod, ret, e)) < 0)
                return r;
        if (*ret->pod)
                ret->need = need_with_pods(k, object, known_alive);
        return 0;
}

int evacuation_check(const struct evacuation_state *s, const char *node, struct error *e) {
        if (s->need != EVACUATION_NO_KUBELET)
                return 0;
        return error_set(
                e, EXIT_FAILED,
                "%s is still running, but its kubelet does not report, so pods such as %s cannot be "
                "stopped and would run twice. Start its kubelet, or power the machine off, and repeat "
                "the command. If the machine was reset, reinstalled or deleted, first run `kubectl "
                "delete node %s`",
                node, s->pod, node);
}

const char *evacuation_advice(struct kube *k, const char *node, char out[EVACUATION_ADVICE_SIZE]) {
        CLEANUP(jread_decref) json_t *object = NULL;
        struct error unused;

        *out = '\0';
        if (kube_get(k, &(struct kube_ref){ "v1", "Node", NULL, node }, &object, &unused) < 0)
                return out;
        if (!ready_is(object, "True"))
                snprintf(out, EVACUATION_ADVICE_SIZE,
                         ". It is not Ready, so its kubelet may be unable to stop pods: \"%.200s\". Repair "
                         "the "
                         "node, or power the machine off, and repeat the command",
                         json_text(kube_condition(object, "Ready"), "message"));
        return out;
}
