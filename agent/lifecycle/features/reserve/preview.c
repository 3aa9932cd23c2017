#include "agent/lifecycle/features/reserve/preview.h"
#include "agent/base/config/kubelet_document.h"
#include "agent/base/config/reserve.h"
#include "agent/lifecycle/features/reserve/answer.h"
#include "agent/lifecycle/node/report.h"
#include "templates/reserve.h"

enum { ROLLBACK_LIMIT_S = 5 };

/* What one configuration gives the nodes that do not report their own rules. */
struct cluster_rules {
        struct allocatable_rules master, worker;
        struct allocatable_rules exempt; /* a node that goes without the default reserve */
        bool has_reserve;
        char spec[NODE_SPEC_ID];
};

static bool read_master_rules(const struct config *c, struct allocatable_rules *ret) {
        CLEANUP(ynode_freep) struct ynode *kubelet = NULL;
        CLEANUP(freep) char *text = NULL;
        struct error unused;

        if (rendered_file(c, c, "kubelet-config", &text, &unused) < 0 ||
            kubelet_document_parse(text, &kubelet) < 0)
                return false;
        for (const struct allocatable_setting *s = allocatable_settings; s->field; s++) {
                const char *value = s->flag ? config_argument(&c->kubelet_extra_args, s->flag) : NULL;

                if (value && allocatable_apply_flag(kubelet, s, value) < 0)
                        return false;
        }
        *ret = allocatable_rules_of(kubelet);
        return true;
}

/* Returns false for a configuration that cannot be rendered, which the masters report. */
static bool read_rules(const struct config *c, struct cluster_rules *ret) {
        CLEANUP(ynode_freep) struct ynode *kubelet = NULL;
        CLEANUP(node_spec_done) struct node_spec spec = { 0 };
        struct error unused;

        if (node_spec_make(c, &spec, &unused) < 0 || kubelet_document_parse(spec.kubelet, &kubelet) < 0)
                return false;
        memcpy(ret->spec, spec.id, sizeof ret->spec);
        ret->worker = allocatable_rules_of(kubelet);
        ret->has_reserve = tmpl_reserve_is_chosen(kubelet);
        tmpl_reserve_remove(kubelet);
        ret->exempt = allocatable_rules_of(kubelet);
        return read_master_rules(c, &ret->master);
}

/* Infers the decision of kubelet_config_merge() from the Node's status. */
static bool is_exempt(const json_t *node, const struct node_info *n, const struct cluster_rules *from) {
        const json_t *capacity = json_at(node, "status", "capacity");
        const int64_t now = resources_parse(json_at(node, "status", "allocatable")).of[RESOURCE_MEMORY];
        const bool small = resources_parse(capacity).of[RESOURCE_MEMORY] >> 20 < MASTER_MEMORY_MB;
        const bool has_own =
                !from->has_reserve && now < allocatable_of(&from->worker, capacity).of[RESOURCE_MEMORY];

        return n->role == NODE_WITNESS || (n->syncs && (small || has_own));
}

static struct overflow_change assumed_change(const json_t *node, const struct node_info *n,
                                             const struct cluster_rules *from,
                                             const struct cluster_rules *to) {
        if (n->role == NODE_MASTER)
                return (struct overflow_change){ from->master, to->master, OVERFLOW_CLUSTER_RULES };
        if (is_exempt(node, n, from))
                return (struct overflow_change){ from->exempt, to->exempt, OVERFLOW_CLUSTER_RULES };
        return (struct overflow_change){ from->worker, to->worker, OVERFLOW_CLUSTER_RULES };
}

/* Returns false if the node's kubelet stays as it is. */
static bool change_of(const struct preview *p, const json_t *node, const struct cluster_rules *from,
                      const struct cluster_rules *to, struct overflow_change *ret) {
        const json_t *answer;
        struct node_info n;

        node_info_read(node, &n);
        answer = json_find(p->answers, "node", n.name);
        if (reserve_answer_read(answer, ret))
                return true;
        *ret = assumed_change(node, &n, from, to);
        if (answer)
                return names_have(json_object_get(answer, "restarts"), plan_part_name(PLAN_KUBELET));
        /* A worker that is behind also gets the earlier changes. */
        if (*n.report.applied && strcmp(n.report.applied, from->spec) != 0)
                *ret = (struct overflow_change){ .new = ret->new, .basis = OVERFLOW_UNKNOWN_START };
        return !p->options.masters_only && strcmp(n.report.applied, to->spec) != 0;
}

/* A change of only the masters does not list the pods of a large cluster. */
static int read_pods(struct kube *k, struct overflow *o, unsigned limit_s, struct error *e) {
        enum { FEW_NODES = 5 };
        const struct waiting limit = wait_begin(limit_s * UINT64_C(1000000), 0);
        struct survey_scope scope = { .fields = REQUESTS_POD_FIELDS, .limit = &limit };
        int r = 0;

        if (o->nodes.n > FEW_NODES)
                return survey_pods(k, scope, overflow_add_pod, o, e);
        scope.cached = true;
        for (size_t i = 0; i < o->nodes.n && r == 0; i++) {
                const struct overflow_node *n = o->nodes.v[i];

                scope.node = n->name;
                r = survey_pods(k, scope, overflow_add_pod, o, e);
        }
        return r;
}

static void check_pods(struct kube *k, struct overflow *o, unsigned limit_s, json_t *findings) {
        struct error e;

        if (read_pods(k, o, limit_s, &e) < 0)
                finding_add(findings, FINDING_WARNING,
                            "the change lowers the nodes' allocatable resources, and triarch failed to check "
                            "that their pods still fit: %s",
                            e.message);
        overflow_finish(o);
}

void reserve_preview(const struct preview_check *c, bool blocks) {
        CLEANUP(overflow_done) struct overflow o = { 0 };
        struct preview *p = c->preview;
        struct overflow_change change;
        struct cluster_rules from, to;
        const json_t *node;
        size_t i;

        if (!read_rules(c->from.config, &from) || !read_rules(c->to.config, &to))
                return;
        json_array_foreach(c->nodes, i, node) {
                if (change_of(p, node, &from, &to, &change))
                        overflow_add_node(&o, node, &change);
        }
        check_pods(c->kube, &o, PREVIEW_SURVEY_S, p->findings);
        overflow_report(&o, blocks, p->findings);
        p->overflows = overflow_json(&o);
}

/* ---- the rollback of a change in progress ---- */

/* This master may be at either generation. */
static bool read_generation(const struct session *s, const json_t *generation, const json_t *other,
                            struct cluster_rules *ret) {
        const struct transition t = { .own = s->own, .from = generation, .to = other };
        CLEANUP(rendered_done) struct rendered rendered = { 0 };
        struct error unused;

        return rendered_before(&t, &rendered, &unused) == 0 && read_rules(rendered.config, ret);
}

void reserve_preview_rollback(const struct session *s, json_t *findings) {
        const json_t *desired = record_desired(&s->record), *current = s->record.current_gen;
        CLEANUP(overflow_done) struct overflow o = { 0 };
        CLEANUP(jread_decref) json_t *nodes = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct cluster_rules from, to;
        struct error unused;
        const json_t *node;
        size_t i;

        if (!desired || !read_generation(s, desired, current, &from) ||
            !read_generation(s, current, desired, &to))
                return;
        if (!memcmp(&from.master, &to.master, sizeof to.master) &&
            !memcmp(&from.worker, &to.worker, sizeof to.worker))
                return;
        if (kube_open_local(s->own, &k, &unused) < 0 ||
            kube_list(k, &(struct kube_ref){ "v1", "Node", NULL, NULL }, &nodes, &unused) < 0)
                return;
        json_array_foreach(nodes, i, node) {
                struct overflow_change change;
                struct node_info n;

                node_info_read(node, &n);
                change = assumed_change(node, &n, &from, &to);
                change.basis = OVERFLOW_UNKNOWN_START; /* the rollout may not have reached it */
                overflow_add_node(&o, node, &change);
        }
        check_pods(k, &o, ROLLBACK_LIMIT_S, findings);
        overflow_report(&o, false, findings);
}
