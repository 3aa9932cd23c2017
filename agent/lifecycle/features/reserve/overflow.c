#include "agent/lifecycle/features/reserve/overflow.h"
#include "agent/base/common/quantity.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/rollout/core/finding.h"
#include <sys/param.h>

enum { NODES_SHOWN = 3, NAMES_SHOWN = 10, PODS_SHOWN = 3, TEXT_SIZE = 4096, MIB = 1 << 20 };

struct overflow_pod {
        struct overflow_node *node;
        struct overflow_pod *next;
        struct resources requests;
        time_t created;
        char name[]; /* with its namespace */
};

void overflow_done(struct overflow *o) {
        survey_table_done(&o->nodes);
        survey_table_done(&o->pods);
}

/* ---- nodes ---- */

static bool has_own_settings(const json_t *node, const struct allocatable_rules *rules, enum resource r) {
        const struct resources expected = allocatable_of(rules, json_at(node, "status", "capacity"));
        const struct resources now = resources_parse(json_at(node, "status", "allocatable"));
        const int64_t rounding = now.of[r] / 100000; /* the kubelet keeps a percentage as a float */

        return llabs(expected.of[r] - now.of[r]) > rounding;
}

static void project(struct overflow_node *n, const json_t *node, const struct overflow_change *change,
                    enum resource r) {
        const json_t *capacity = json_at(node, "status", "capacity");
        const int64_t now = resources_parse(json_at(node, "status", "allocatable")).of[r];
        const int64_t old = allocatable_of(&change->old, capacity).of[r];
        const int64_t new = allocatable_of(&change->new, capacity).of[r];
        const bool estimated = change->basis != OVERFLOW_OWN_RULES && has_own_settings(node, &change->old, r);
        int64_t after = new;

        /* A node's own reserve may be in another field, and then adds to the new one. */
        if (estimated && change->basis == OVERFLOW_CLUSTER_RULES && r != RESOURCE_PODS && now < old)
                after = MAX(new - (old - now), 0);
        n->allocatable.of[r] = QUANTITY_MAX;
        if (new >= old || after >= now)
                return;
        n->allocatable.of[r] = after;
        n->estimated |= estimated;
}

void overflow_add_node(struct overflow *o, const json_t *node, const struct overflow_change *change) {
        const struct survey_node facts = survey_node_parse(node);
        struct overflow_node n = { .ready = facts.ready }, *record;
        bool shrinks = false;

        for (enum resource r = 0; r < RESOURCES; r++) {
                project(&n, node, change, r);
                shrinks |= n.allocatable.of[r] < QUANTITY_MAX;
        }
        if (!shrinks)
                return;
        text_append(n.name, sizeof n.name, "%s", facts.name);
        if ((record = survey_table_ensure(&o->nodes, n.name, sizeof n)))
                *record = n;
}

/* ---- pods ---- */

/* The sums stay right even if there is no room for the pod's name. */
int overflow_add_pod(void *overflow, const struct survey_pod *pod) {
        struct overflow *o = overflow;
        struct overflow_node *n = survey_table_find(&o->nodes, pod->node);
        char name[SURVEY_NAMESPACE_SIZE + SURVEY_NAME_SIZE] = "";
        struct overflow_pod *record;
        struct resources requests;

        if (!n || pod->role == SURVEY_POD_FINISHED)
                return 0;
        requests = requests_of(pod);
        n->requested = resources_add(n->requested, requests);
        if (pod->critical) {
                n->admitted = resources_add(n->admitted, requests);
                return 0;
        }
        text_append(name, sizeof name, "%s/%s", pod->ref.namespace, pod->ref.name);
        if (!(record = survey_table_ensure(&o->pods, name, sizeof *record + strlen(name) + 1)))
                return 0;
        *record = (struct overflow_pod){ .node = n, .requests = requests, .created = pod->created };
        memcpy(record->name, name, strlen(name) + 1);
        return 0;
}

static int compare_age(const void *left, const void *right) {
        const struct overflow_pod *a = *(void *const *)left, *b = *(void *const *)right;

        if (a->created != b->created)
                return a->created < b->created ? -1 : 1;
        return strcmp(a->name, b->name);
}

static bool fits(const struct overflow_pod *pod) {
        const struct overflow_node *n = pod->node;

        for (enum resource r = 0; r < RESOURCES; r++)
                if (pod->requests.of[r] > 0 && n->admitted.of[r] + pod->requests.of[r] > n->allocatable.of[r])
                        return false;
        return true;
}

/* The kubelet admits the oldest pod first (HandlePodAdditions). No pod is looked up by name after the sort.
 */
void overflow_finish(struct overflow *o) {
        if (o->pods.n > 0)
                qsort(o->pods.v, o->pods.n, sizeof *o->pods.v, compare_age);
        for (size_t i = 0; i < o->pods.n; i++) {
                struct overflow_pod *pod = o->pods.v[i];
                struct overflow_node *n = pod->node;

                if (fits(pod)) {
                        n->admitted = resources_add(n->admitted, pod->requests);
                } else {
                        pod->next = n->rejected;
                        n->rejected = pod;
                }
        }
}

/* ---- output ---- */

static bool lacks(const struct overflow_node *n, enum resource r) {
        return n->requested.of[r] > n->allocatable.of[r];
}

static bool overflows(const struct overflow_node *n) {
        for (enum resource r = 0; r < RESOURCES; r++)
                if (lacks(n, r))
                        return true;
        return false;
}

static void append_shortage(const struct overflow_node *n, enum resource r, char out[TEXT_SIZE]) {
        static const struct {
                const char *suffix;
                long long size;
        } units[RESOURCES] = { { "Mi", MIB }, { "m", 1 }, { "Mi", MIB }, { "", 1 } };
        const long long size = units[r].size;

        text_append(out, TEXT_SIZE, "%s%s: %lld%s requested, %lld%s allocatable", *out ? "; " : "",
                    resource_names[r], (n->requested.of[r] + size - 1) / size, units[r].suffix,
                    n->allocatable.of[r] / size, units[r].suffix);
}

/* `index` counts from 0. */
static void append_name(char out[TEXT_SIZE], const char *name, size_t index, size_t shown) {
        if (index < shown)
                text_append(out, TEXT_SIZE, "%s%s", index ? ", " : "", name);
        else if (index == shown)
                text_append(out, TEXT_SIZE, " and more");
}

static void report_node(const struct overflow_node *n, json_t *findings) {
        char shortage[TEXT_SIZE] = "", pods[TEXT_SIZE] = "";
        size_t i = 0;

        for (enum resource r = 0; r < RESOURCES; r++)
                if (lacks(n, r))
                        append_shortage(n, r, shortage);
        for (const struct overflow_pod *pod = n->rejected; pod; pod = pod->next)
                append_name(pods, pod->name, i++, PODS_SHOWN);
        finding_add(findings, FINDING_WARNING, "the pods on %s %s no longer fit (%s)%s%s%s", n->name,
                    n->estimated ? "may" : "will", shortage,
                    n->estimated ? ", depending on its own kubelet settings" : "",
                    *pods ? ". Likely to be stopped: " : "", pods);
}

void overflow_report(const struct overflow *o, bool blocks, json_t *findings) {
        char others[TEXT_SIZE] = "";
        bool certain = false;
        size_t count = 0;

        for (size_t i = 0; i < o->nodes.n; i++) {
                const struct overflow_node *n = o->nodes.v[i];

                if (!overflows(n))
                        continue;
                if (count < NODES_SHOWN)
                        report_node(n, findings);
                else
                        append_name(others, n->name, count - NODES_SHOWN, NAMES_SHOWN);
                count++;
                certain |= n->ready && !n->estimated;
        }
        if (count > NODES_SHOWN)
                finding_add(findings, FINDING_WARNING, "%zu nodes are affected in total. The others are: %s",
                            count, others);
        if (count > 0)
                finding_add(findings, blocks && certain ? FINDING_ERROR : FINDING_WARNING,
                            "a restarted kubelet stops the pods that no longer fit, regardless of disruption "
                            "budgets. "
                            "First move pods to other nodes or lower their requests%s",
                            blocks ? ", or set a smaller reserve in the KubeletConfiguration" : "");
}

static json_t *node_json(const struct overflow_node *n) {
        json_t *resources = json_array(), *pods = json_array();

        for (enum resource r = 0; r < RESOURCES; r++)
                if (lacks(n, r))
                        json_array_append_new(resources,
                                              json_pack("{s:s, s:I, s:I}", "name", resource_names[r],
                                                        "requested", (json_int_t)n->requested.of[r],
                                                        "allocatable", (json_int_t)n->allocatable.of[r]));
        for (const struct overflow_pod *pod = n->rejected; pod; pod = pod->next)
                json_array_append_new(pods, json_string(pod->name));
        return json_pack("{s:s, s:b, s:o, s:o}", "node", n->name, "estimated", n->estimated, "resources",
                         resources, "pods", pods);
}

json_t *overflow_json(const struct overflow *o) {
        json_t *list = json_array();

        for (size_t i = 0; i < o->nodes.n; i++)
                if (overflows(o->nodes.v[i]))
                        json_array_append_new(list, node_json(o->nodes.v[i]));
        return list;
}
