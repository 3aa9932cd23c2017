#include "agent/failover/nodes/out_of_service.h"
#include "agent/base/clients/kube_event.h"
#include "agent/base/clients/kube_node.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/wait.h"
#include "agent/failover/nodes/account.h"
#include "agent/failover/nodes/probe.h"
#include "agent/failover/nodes/successor.h"
#include <errno.h>

enum {
        RENEWALS_PER_LEASE = 4, /* as the kubelet does */
        DEFAULT_LEASE_S = 40,
        RENEWAL_LATE_S = 5, /* after it was due */
        POLL_MS = 300,
        CALL_MS = 3000, /* after a longer wait, the API may have been unavailable to the kubelet too */
};

#define SWITCH_OFF "Nothing was changed. Power the machine off, or use `kubectl drain` to move its pods"

bool out_of_service_is_our_taint(const json_t *taint) {
        return !strcmp(json_text(taint, "key"), OUT_OF_SERVICE_TAINT) &&
               !strcmp(json_text(taint, "value"), OUT_OF_SERVICE_VALUE);
}

bool out_of_service_is_ours(const json_t *node) {
        const json_t *taint;
        size_t i;

        json_array_foreach(json_at(node, "spec", "taints"), i, taint) {
                if (out_of_service_is_our_taint(taint))
                        return true;
        }
        return false;
}

bool out_of_service_is_set(const json_t *node) {
        return json_find(json_at(node, "spec", "taints"), "key", OUT_OF_SERVICE_TAINT);
}

void out_of_service_warn(const char *name, FILE *to) {
        clean_line(
                to,
                "%s does not answer. Make sure that it is powered off: if it is only disconnected, two pods "
                "may write to one volume.",
                name);
}

static int read_node(struct kube *k, const char *name, json_t **ret, struct error *e) {
        int r = kube_get(k, &(struct kube_ref){ "v1", "Node", NULL, name }, ret, e);

        return r == -ENOENT
                       ? error_file(e, r, NULL,
                                    "there is no node %s. Run `triarch node list` to see the nodes", name)
                       : r;
}

static int require_silence(struct kube *k, const json_t *node, const char *name, struct error *e) {
        const json_t *address;
        bool probed = false;
        struct vrrp_ip ip;
        size_t i;

        json_array_foreach(json_at(node, "status", "addresses"), i, address) {
                if (vrrp_ip_parse(json_text(address, "address"), &ip) < 0)
                        continue; /* a host name */
                if (node_answers(&ip) && !node_address_is_reused(k, node, &ip))
                        return error_set(e, EXIT_FAILED,
                                         "%s answers at %s, so it is still running. " SWITCH_OFF, name,
                                         vrrp_ip_text(&ip).v);
                probed = true;
        }
        return probed ? 0
                      : error_set(e, EXIT_FAILED,
                                  "cannot check whether %s is running, because its Node has no IP address. "
                                  "Nothing was changed. If the machine is gone, delete the Node",
                                  name);
}

int out_of_service_check(struct kube *k, const char *name, struct error *e) {
        CLEANUP(jread_decref) json_t *node = NULL;
        int r = read_node(k, name, &node, e);

        if (r < 0)
                return r;
        return out_of_service_is_set(node) ? 1 : require_silence(k, node, name, e);
}

struct node_lease {
        char renewed[48]; /* only compared for equality, because the node's clock may be wrong; "": no Lease
                           */
        unsigned period_s;
};

static int read_lease(struct kube *k, const char *name, struct node_lease *ret, struct error *e) {
        const struct kube_ref ref = { "coordination.k8s.io/v1", "Lease", "kube-node-lease", name };
        CLEANUP(jread_decref) json_t *lease = NULL;
        int r = kube_get(k, &ref, &lease, e);
        const json_t *spec = json_object_get(lease, "spec");

        snprintf(ret->renewed, sizeof ret->renewed, "%s", json_text(spec, "renewTime"));
        ret->period_s =
                (unsigned)(json_int(spec, "leaseDurationSeconds") ?: DEFAULT_LEASE_S) / RENEWALS_PER_LEASE;
        return r == -ENOENT ? 0 : r;
}

/* A firewall can hide a machine from the probes while its kubelet still reaches the API. */
static int require_missed_renewal(struct kube *k, const json_t *node, const char *name, struct error *e) {
        struct node_lease first, now;
        struct waiting w;
        int r;

        if ((r = read_lease(k, name, &first, e)) < 0)
                return r;
        progress_print("[check] watching %s and its kubelet's Lease for %u s", name,
                       first.period_s + RENEWAL_LATE_S);
        w = wait_begin((first.period_s + RENEWAL_LATE_S) * UINT64_C(1000000), POLL_MS);
        do {
                if ((r = require_silence(k, node, name, e)) < 0 || (r = read_lease(k, name, &now, e)) < 0)
                        return r;
                if (strcmp(first.renewed, now.renewed) != 0)
                        return error_set(e, EXIT_FAILED,
                                         "%s does not answer, but its kubelet renews its Lease, so it is "
                                         "still running. " SWITCH_OFF,
                                         name);
        } while (wait_more(&w));
        return 0;
}

static void write_event(struct kube *k, const json_t *node, const char *own_node) {
        const json_t *meta = json_object_get(node, "metadata");
        const struct kube_event event = {
                .object = { "v1", "Node", NULL, json_text(meta, "name") },
                .uid = json_text(meta, "uid"),
                .component = LOSS_OBJECT,
                .host = own_node,
                .type = "Warning",
                .reason = "NodeOutOfService",
                .message = "The operator has confirmed that the machine is off. It does not answer, and its "
                           "kubelet has not renewed its Lease, so the Node is tainted as out of service",
                .occasion = json_text(meta, "resourceVersion"),
        };
        struct error unused;

        (void)kube_event_write(k, &event, &unused);
}

int out_of_service_set(struct kube *k, const char *name, const char *own_node, struct error *e) {
        char key[] = OUT_OF_SERVICE_TAINT, value[] = OUT_OF_SERVICE_VALUE, effect[] = "NoExecute";
        const struct taints taints = { &(struct taint){ key, value, effect }, 1 };
        const struct kube_node_marks marks = { .taints = &taints };
        CLEANUP(jread_decref) json_t *node = NULL;
        enum kube_outcome unused;
        int r;

        kube_limits(k, CALL_MS, 0);
        if ((r = read_node(k, name, &node, e)) < 0 || (r = require_missed_renewal(k, node, name, e)) < 0 ||
            (r = kube_node_mark(k, name, &marks, 0, &unused, e)) < 0)
                return r;
        write_event(k, node, own_node);
        return 0;
}
