/* The effect of a change's drains on the applications. */
#include "agent/lifecycle/drain/impact.h"
#include "agent/lifecycle/drain/sequence.h"
#include "agent/lifecycle/rollout/propose/preview_check.h"

constexpr uint64_t WAITS_LIMIT_US = 2000000;

enum { FIRST_NODES = 3, ASKED_NODES = 12 };

static void add_drained_nodes(const struct preview_check *c, struct impact *m) {
        const struct preview *p = c->preview;
        const unsigned from = rendered_minor(c->from.config->kubernetes_version);
        const unsigned to = rendered_minor(c->to.config->kubernetes_version);
        const bool changes_minor = p->request.kind >= RECORD_UPGRADE && from != to;

        for (size_t i = 0; changes_minor && i < p->n_masters; i++)
                impact_add_node(m, p->masters[i].node);
        if (p->options.skip_workers || p->options.masters_only)
                return;
        for (size_t i = 0; i < p->workers.n; i++) {
                const struct preview_worker *w = &p->workers.v[i];
                const bool by_operator = !w->syncs && changes_minor && *w->action;

                if (w->drains || by_operator)
                        impact_add_node(m, w->name);
        }
}

/* Names a node that would have to wait. Each question costs requests, so it is asked only for the nodes that
 * leave first, and for a few whose applications lack a pod. */
static void check_waits(const struct preview_check *c, const struct impact *m) {
        const struct waiting limit = wait_begin(WAITS_LIMIT_US, 0);
        const struct etcd_client etcd = facts_store(&c->session->etcd);
        CLEANUP(survey_table_done) struct survey_table nodes = { 0 };
        size_t position = 0;
        struct error wait;

        for (size_t i = 0; i < m->nodes.n && i < FIRST_NODES; i++)
                survey_table_add_text(&nodes, m->nodes.v[i]);
        while (nodes.n < ASKED_NODES) {
                const char *node = impact_next_short(m, &position);

                if (!node)
                        break;
                survey_table_add_text(&nodes, node);
        }
        for (size_t i = 0; i < nodes.n && !wait_is_over(&limit); i++)
                if (sequence_preview(c->kube, &etcd, nodes.v[i], c->preview->application_timeout_us, &wait)) {
                        finding_add(c->preview->findings, FINDING_WARNING, "%s", wait.message);
                        return;
                }
}

void preview_check_drains(const struct preview_check *c) {
        struct preview *p = c->preview;
        CLEANUP(impact_done) struct impact m = { .outage = p->no_eviction ? IMPACT_DELETE : IMPACT_DRAIN };
        char text[IMPACT_TEXT_SIZE];
        struct error e;

        add_drained_nodes(c, &m);
        if (impact_read(c->kube, &m, PREVIEW_SURVEY_S, &e) < 0)
                finding_add(p->findings, FINDING_WARNING, "failed to check all applications: %s", e.message);
        for (enum impact_reason reason = 0; reason < IMPACT_REASONS; reason++)
                if (impact_warning(&m, reason, text))
                        finding_add(p->findings, FINDING_WARNING, "%s", text);
        check_waits(c, &m);
        p->disruptions = impact_json(&m);
}
