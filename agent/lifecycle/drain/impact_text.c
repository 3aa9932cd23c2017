/* The warnings and the JSON output. Pure. */
#include "agent/base/util/text.h"
#include "agent/lifecycle/drain/impact.h"

enum { NAMES_SHOWN = 4 };

static const char *const words[IMPACT_REASONS] = {
        [IMPACT_BUDGET] = "budgetAllowsNoEviction",
        [IMPACT_TWO_BUDGETS] = "multipleBudgets",
        [IMPACT_BARE] = "noController",
        [IMPACT_DOWN] = "downWithNode",
        [IMPACT_MAJORITY] = "losesMajority",
        [IMPACT_RESTART] = "downUntilReplaced",
};

struct wording {
        const char *problem, *remedy; /* before and after the names */
};

static struct wording wording_of(enum impact_reason reason, enum impact_outage outage) {
        switch (reason) {
        case IMPACT_BUDGET:
                if (outage == IMPACT_DELETE)
                        return (struct wording){ "--disable-eviction overrides these PodDisruptionBudgets, "
                                                 "which allow no eviction",
                                                 NULL };
                return (struct wording){
                        "these PodDisruptionBudgets allow no eviction now, and may block the drain",
                        "Unless their application releases them during a drain, add or repair a replica first"
                };
        case IMPACT_TWO_BUDGETS:
                return (struct wording){ "these applications block the drain, because several "
                                         "PodDisruptionBudgets select the same pod",
                                         "Correct the selectors" };
        case IMPACT_BARE:
                if (outage == IMPACT_STOP)
                        return (struct wording){
                                "these pods have no controller, and may be lost if the node stops", NULL
                        };
                if (outage == IMPACT_DELETE)
                        return (struct wording){
                                "these pods have no controller, and will be deleted permanently", NULL
                        };
                return (struct wording){
                        "these pods have no controller, and block the drain",
                        "If a pod is no longer needed, run `kubectl delete pod -n NAMESPACE NAME`"
                };
        case IMPACT_DOWN:
                if (outage == IMPACT_STOP)
                        return (struct wording){ "these applications have no ready pod on another node, and "
                                                 "will be down if the node stops",
                                                 NULL };
                return (struct wording){ "these applications have their volumes on one node, and will be "
                                         "down until it is back",
                                         NULL };
        case IMPACT_MAJORITY:
                return (struct wording){ "without one node, at most half of the pods of these applications "
                                         "are ready, so they may lose their quorum",
                                         NULL };
        default:
                return (struct wording){ "these applications run on only one node, and will be down until "
                                         "their pods have restarted",
                                         NULL };
        }
}

static void append_item(const struct impact_item *item, char out[IMPACT_TEXT_SIZE]) {
        if (item->reason != IMPACT_BUDGET && item->reason != IMPACT_BARE)
                text_append(out, IMPACT_TEXT_SIZE, "%s ", item->subject.kind);
        text_append(out, IMPACT_TEXT_SIZE, "%s/%s ", item->subject.namespace, item->subject.name);
        if (*item->pod)
                text_append(out, IMPACT_TEXT_SIZE, "(pod %s on %s)", item->pod, item->node);
        else
                text_append(out, IMPACT_TEXT_SIZE, "(%s)", item->node);
}

bool impact_warning(const struct impact *m, enum impact_reason reason, char out[IMPACT_TEXT_SIZE]) {
        const struct wording wording = wording_of(reason, m->outage);
        size_t n = 0;

        snprintf(out, IMPACT_TEXT_SIZE, "%s", wording.problem);
        for (size_t i = 0; i < m->items.n; i++) {
                const struct impact_item *item = m->items.v[i];

                if (item->reason != reason)
                        continue;
                if (++n > NAMES_SHOWN)
                        continue;
                text_append(out, IMPACT_TEXT_SIZE, "%s ", n == 1 ? ":" : ",");
                append_item(item, out);
        }
        if (n > NAMES_SHOWN)
                text_append(out, IMPACT_TEXT_SIZE, " and %zu more", n - NAMES_SHOWN);
        if (wording.remedy)
                text_append(out, IMPACT_TEXT_SIZE, ". %s", wording.remedy);
        return n > 0;
}

json_t *impact_json(const struct impact *m) {
        json_t *list = json_array();

        for (size_t i = 0; i < m->items.n; i++) {
                const struct impact_item *item = m->items.v[i];

                json_array_append_new(list,
                                      json_pack("{s:s, s:s, s:s, s:s, s:s, s:s*}", "reason",
                                                words[item->reason], "kind", item->subject.kind, "namespace",
                                                item->subject.namespace, "name", item->subject.name, "node",
                                                item->node, "pod", *item->pod ? item->pod : NULL));
        }
        return list;
}
