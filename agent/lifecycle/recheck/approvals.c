#include "agent/lifecycle/recheck/approvals.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/config/profile.h"
#include "agent/setup/approver/addresses.h"
#include "agent/setup/preflight/again.h"

#define EFFECT "so `kubectl logs` and `exec` fail, at the latest after the next renewal"

enum {
        LISTING_US_PER_NODE = 300000,
        NODES_NAMED = 8, /* more nodes share one message, which `status` prints once */
        NODES_MAX = NODE_FINDINGS_MAX / 2,
};

void approvals_done(struct approvals *a) {
        node_findings_done(&a->cluster);
        node_findings_done(&a->own);
        json_decref(a->suspects);
        *a = (struct approvals){};
}

/* ---- from claims to findings ---- */

/* Returns the claim that describes the node of claim i, or NULL if an earlier claim has the same node. One
 * refused address blocks the approval of all others. */
static const struct node_claim *leading_claim(const struct node_claims *claims, size_t i) {
        const struct node_claim *first = &claims->v[i];

        if (i > 0 && !strcmp(claims->v[i - 1].node, first->node))
                return NULL;
        for (; i < claims->n && !strcmp(claims->v[i].node, first->node); i++)
                if (*claims->v[i].refusal)
                        return &claims->v[i];
        return first;
}

/* The remedy is in the message, because a finding's command runs on the node itself. */
static void report(const struct node_claim *c, size_t n_nodes, struct node_findings *out) {
        out->node = c->node;
        out->check = CHECK_SERVING_CERTIFICATE;
        if (n_nodes > NODES_NAMED)
                node_findings_add(out,
                                  "%zu kubelets report addresses that are not approved for their serving "
                                  "certificates, " EFFECT ". Run `triarch node approve` on a master to list "
                                  "them",
                                  n_nodes);
        else if (*c->refusal)
                node_findings_add(
                        out, "the kubelet cannot get a serving certificate, because %s %s, " EFFECT ". %s",
                        c->address, c->refusal, c->remedy);
        else
                node_findings_add(
                        out,
                        "the address %s is not approved for the kubelet's serving certificate, " EFFECT
                        ". If the node has that address, run `triarch node approve %s` on a master",
                        c->address, c->node);
        out->node = NULL;
}

static bool is_confirmed(const json_t *suspects, const char *node, int64_t now_us) {
        return now_us - json_int(suspects, node) >= APPROVALS_CONFIRM_US;
}

bool approvals_observe(struct approvals *a, const struct node_claims *claims, const char *self,
                       int64_t now_us) {
        json_t *suspects = json_object();
        size_t n_confirmed = 0;

        for (size_t i = 0; i < claims->n; i++) {
                const char *node = claims->v[i].node;
                const int64_t since_us = json_int(a->suspects, node);

                if (!leading_claim(claims, i))
                        continue;
                json_object_set_new(suspects, node, json_integer(since_us ? since_us : now_us));
                n_confirmed += is_confirmed(suspects, node, now_us);
        }
        json_decref(a->suspects);
        a->suspects = suspects;
        node_findings_done(&a->cluster);
        node_findings_done(&a->own);
        for (size_t i = 0; i < claims->n; i++) {
                const struct node_claim *c = leading_claim(claims, i);

                if (!c || !is_confirmed(suspects, c->node, now_us))
                        continue;
                if (!strcmp(c->node, self))
                        report(c, 1, &a->own);
                else if (a->cluster.n < NODES_MAX)
                        report(c, n_confirmed, &a->cluster);
        }
        return n_confirmed < json_object_size(suspects);
}

/* ---- one round ---- */

static const char *version_of(const json_t *record) {
        return json_text(json_object_get(record, "metadata"), "resourceVersion");
}

static bool is_due(const struct approvals *a, struct kube *k) {
        CLEANUP(jread_decref) json_t *record = NULL;
        struct error unused;

        if (monotonic_us() >= a->listing_us)
                return true;
        if (a->cluster.n + a->own.n == 0 || addresses_load(k, &record, &unused) < 0)
                return false;
        return strcmp(version_of(record), a->version) != 0;
}

void approvals_update(struct approvals *a, struct kube *k, const struct config *c) {
        CLEANUP(jread_decref) json_t *nodes = NULL, *record = NULL;
        CLEANUP(node_claims_done) struct node_claims claims = {};
        const struct phase_ctx ctx = { .config = c, .root = "" };
        struct error unused;

        if (!profile_signs_kubelets(c) || preflight_is_silenced(&ctx, CHECK_SERVING_CERTIFICATE)) {
                approvals_done(a);
                return;
        }
        if (!is_due(a, k))
                return;
        /* In this order, because a join writes the record before its kubelet creates the Node. */
        if (node_claims_list_nodes(k, true, &nodes, &unused) < 0 || addresses_load(k, &record, &unused) < 0 ||
            node_claims_find(c, record, nodes, NULL, &claims) < 0)
                return;

        const int64_t now_us = monotonic_us();
        const int64_t pause_us = (int64_t)json_array_size(nodes) * LISTING_US_PER_NODE;
        const bool confirms = approvals_observe(a, &claims, c->node_name, now_us);

        a->listing_us = now_us + (confirms ? APPROVALS_CONFIRM_US : pause_us);
        snprintf(a->version, sizeof a->version, "%s", version_of(record));
}
