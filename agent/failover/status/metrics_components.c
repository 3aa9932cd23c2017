/* The metrics of kube-controller-manager, kube-scheduler and this master's Node. */
#include "agent/failover/status/report_cluster.h"
#include "agent/failover/status/verdict_components.h"

static void state_metric(FILE *f, const struct components *own) {
        report_metric_head(f, "component_state", "gauge",
                           "1 for the state of kube-controller-manager and kube-scheduler on this master.");
        for (unsigned i = 0; i < COMPONENTS; i++)
                fprintf(f, "triarch_component_state{component=\"%s\",state=\"%s\"} 1\n", component_name(i),
                        component_state_words[own->v[i].state]);
}

static void leader_metric(FILE *f, const struct status_cluster *c) {
        bool first = true;

        for (unsigned i = 0; i < COMPONENTS; i++) {
                const enum leader_state leader = status_component_leader(c, i);

                if (leader == LEADER_UNKNOWN)
                        continue;
                if (first)
                        report_metric_head(f, "component_has_leader", "gauge",
                                           "1 if the component has a leader on any master.");
                first = false;
                fprintf(f, "triarch_component_has_leader{component=\"%s\"} %d\n", component_name(i),
                        leader == LEADER_ELECTED);
        }
}

void report_component_metrics(FILE *f, const struct report *r) {
        struct report_cluster c;

        if (!r->config->cluster || !r->info)
                return;
        if (!r->config->witness)
                state_metric(f, &r->info->components);
        report_cluster(r, &c);
        leader_metric(f, &c.status);
        report_metric_head(f, "node_registration", "gauge", "1 for the state of this machine's own Node.");
        fprintf(f, "triarch_node_registration{state=\"%s\"} 1\n", registration_words[r->info->registration]);
}
