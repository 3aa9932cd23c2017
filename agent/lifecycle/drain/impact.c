/* The rules. Pure. */
#include "agent/lifecycle/drain/impact.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/text.h"
#include "agent/failover/dns/move.h"
#include "agent/lifecycle/drain/selector.h"

enum {
        KEY_SIZE = SURVEY_APPLICATION_TEXT_SIZE + SURVEY_NAME_SIZE,
        QUORUM_PODS = 3, /* two pods are usually a primary and its standby */
};

/* The record with a namespace as its key is the head of that namespace's list. */
struct budget {
        struct budget *next;
        const json_t *selector;
        bool allows_ready, allows_unready; /* the eviction of such a running pod, at this moment */
        char name[];
};

/* The ready pods of one application on one node that is taken out. */
struct share {
        const char *node;
        unsigned ready, pinned;
};

struct application {
        struct survey_application id;
        unsigned pods, ready;
        struct share largest;
        bool stateful;
        bool has_budget, blocked;
};

void impact_done(struct impact *m) {
        survey_table_done(&m->budgets);
        survey_table_done(&m->items);
        survey_table_done(&m->nodes);
        survey_table_done(&m->applications);
        survey_table_done(&m->shares);
        local_claims_done(&m->claims);
}

void impact_add_node(struct impact *m, const char *name) {
        survey_table_add_text(&m->nodes, name);
}

static void add_item(struct impact *m, enum impact_reason reason, const struct survey_application *subject,
                     const char *node, const char *pod) {
        char text[SURVEY_APPLICATION_TEXT_SIZE], key[KEY_SIZE] = "";
        struct impact_item *item;

        text_append(key, sizeof key, "%d %s", (int)reason, survey_application_text(subject, text));
        item = survey_table_ensure(&m->items, key, sizeof *item);
        if (!item || *item->node)
                return;
        item->reason = reason;
        item->subject = *subject;
        clean_blank(item->subject.kind); /* the API server does not validate an owner's kind and name */
        clean_blank(item->subject.name);
        text_append(item->node, sizeof item->node, "%s", node);
        text_append(item->pod, sizeof item->pod, "%s", pod);
}

/* ---- budgets ---- */

/* Follows the API server's pkg/registry/core/pod/storage/eviction.go. */
int impact_add_budget(void *impact, const json_t *object, bool deleted) {
        const json_t *meta = json_object_get(object, "metadata"), *spec = json_object_get(object, "spec");
        const json_t *status = json_object_get(object, "status"),
                     *selector = json_object_get(spec, "selector");
        const char *namespace = json_text(meta, "namespace"), *name = json_text(meta, "name");
        const json_int_t desired = json_int(status, "desiredHealthy");
        const bool is_met = desired > 0 && json_int(status, "currentHealthy") >= desired;
        const bool always = !strcmp(json_text(spec, "unhealthyPodEvictionPolicy"), "AlwaysAllow");
        struct impact *m = impact;
        struct budget *head, *b;
        char key[KEY_SIZE] = "";

        (void)deleted;
        text_append(key, sizeof key, "%s/%s", namespace, name);
        if (!selector || survey_table_find(&m->budgets, key))
                return 0;
        head = survey_table_ensure(&m->budgets, namespace, sizeof *head);
        b = survey_table_ensure(&m->budgets, key, sizeof *b + strlen(name) + 1);
        if (!head || !b)
                return 0;
        b->selector = survey_table_retain(&m->budgets, selector);
        b->allows_ready = json_int(status, "disruptionsAllowed") > 0;
        b->allows_unready = b->allows_ready || is_met || always;
        memcpy(b->name, name, strlen(name) + 1);
        b->next = head->next;
        head->next = b;
        return 0;
}

enum protection { UNPROTECTED, PROTECTED, BLOCKED };

static enum protection check_budgets(struct impact *m, const struct survey_pod *pod) {
        enum protection protection = UNPROTECTED;
        unsigned matches = 0;

        if (m->outage == IMPACT_STOP || pod->pending) /* no budget applies */
                return UNPROTECTED;
        for (const struct budget *b = survey_table_find(&m->budgets, pod->ref.namespace); b; b = b->next) {
                const bool allows = pod->ready ? b->allows_ready : b->allows_unready;
                struct survey_application subject = { .kind = "PodDisruptionBudget" };

                if (!selector_matches_labels(b->selector, pod->labels))
                        continue;
                matches++;
                protection = allows && matches == 1 ? PROTECTED : BLOCKED;
                if (allows)
                        continue;
                text_append(subject.namespace, sizeof subject.namespace, "%s", pod->ref.namespace);
                text_append(subject.name, sizeof subject.name, "%s", b->name);
                add_item(m, IMPACT_BUDGET, &subject, pod->node, pod->ref.name);
        }
        if (m->outage == IMPACT_DELETE)
                return UNPROTECTED;
        if (matches > 1)
                add_item(m, IMPACT_TWO_BUDGETS, &pod->application, pod->node, pod->ref.name);
        return protection;
}

/* ---- applications ---- */

/* A stateless application matters only if one node has all of it, so its first node is enough. */
static struct share *share_of(struct impact *m, struct application *a, const char *node) {
        char key[KEY_SIZE];

        if (!a->stateful)
                return !a->largest.node || a->largest.node == node ? &a->largest : NULL;
        survey_application_text(&a->id, key);
        text_append(key, sizeof key, " %s", node);
        return survey_table_ensure(&m->shares, key, sizeof(struct share));
}

/* `node` is the record of the pod's node, or NULL if that node stays. */
static void count_replica(struct impact *m, const struct survey_pod *pod, const char *node,
                          enum protection protection) {
        char key[SURVEY_APPLICATION_TEXT_SIZE];
        struct application *a;
        struct share *share;

        a = survey_table_ensure(&m->applications, survey_application_text(&pod->application, key), sizeof *a);
        if (!a)
                return;
        a->id = pod->application;
        a->stateful |= survey_pod_is_stateful(pod);
        a->pods++;
        a->ready += pod->ready;
        if (!node || !pod->ready)
                return;
        a->has_budget |= protection != UNPROTECTED;
        a->blocked |= protection == BLOCKED;
        if (!(share = share_of(m, a, node)))
                return;
        share->node = node;
        share->ready++;
        share->pinned += local_claims_pin(&m->claims, pod);
        if (share->ready > a->largest.ready)
                a->largest = *share;
}

void impact_add_pod(struct impact *m, const struct survey_pod *pod) {
        const char *node = survey_table_find(&m->nodes, pod->node);
        const bool must_go = node && !pod->terminating;
        enum protection protection = UNPROTECTED;
        struct dns_pod unused;

        if (!survey_pod_is_drained(pod))
                return;
        if (must_go)
                protection = check_budgets(m, pod);
        if (dns_pod_parse(pod->object, &unused)) /* triarch moves CoreDNS first, by means of a bare pod */
                return;
        if (must_go && pod->role == SURVEY_POD_BARE)
                add_item(m, IMPACT_BARE, &pod->application, node, "");
        if (pod->role == SURVEY_POD_REPLICA)
                count_replica(m, pod, node, protection);
}

/* Returns IMPACT_REASONS if the application survives, or is down already. */
static enum impact_reason judge(const struct application *a, enum impact_outage outage) {
        const struct share *lost = &a->largest;
        const unsigned left = a->ready - lost->ready, majority = a->pods / 2 + 1;
        const bool moves_in_turn = a->has_budget && lost->ready > 1;

        if (lost->ready == 0)
                return IMPACT_REASONS;
        if (lost->pinned == 0 && (moves_in_turn || a->blocked))
                return IMPACT_REASONS;
        if (left == 0)
                return outage == IMPACT_STOP || lost->pinned == lost->ready ? IMPACT_DOWN : IMPACT_RESTART;
        if (a->stateful && a->pods >= QUORUM_PODS && a->ready >= majority && left < majority)
                return IMPACT_MAJORITY;
        return IMPACT_REASONS;
}

bool impact_finish(struct impact *m) {
        for (size_t i = 0; i < m->applications.n; i++) {
                const struct application *a = m->applications.v[i];
                const enum impact_reason reason = judge(a, m->outage);

                if (reason != IMPACT_REASONS)
                        add_item(m, reason, &a->id, a->largest.node, "");
        }
        return !m->items.incomplete && !m->nodes.incomplete && !m->budgets.incomplete &&
               !m->applications.incomplete && !m->shares.incomplete;
}

const char *impact_next_short(const struct impact *m, size_t *position) {
        while (*position < m->applications.n) {
                const struct application *a = m->applications.v[(*position)++];

                if (a->largest.node && a->ready < a->pods)
                        return a->largest.node;
        }
        return NULL;
}
