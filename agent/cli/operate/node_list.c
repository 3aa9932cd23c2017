#include "agent/cli/operate/node_list.h"
#include "agent/base/common/clean.h"
#include "agent/cli/common/table.h"
#include "agent/machine/host/identity.h"

static void print_table(const struct node_list *l, FILE *f) {
        struct table t = { .columns = 7 };

        TABLE_CELLS(&t, "NAME", "ROLE", "STATUS", "KUBELET", "TRIARCH", "GENERATION", "STATE");
        for (const struct node_info *n = l->nodes.v; n < l->nodes.v + l->nodes.n; n++) {
                const struct node_row row = node_row_of(l, n);

                TABLE_CELLS(&t, n->name, row.role);
                table_cell(&t, "%s%s", n->ready ? "Ready" : "NotReady", n->cordoned ? ",cordoned" : "");
                TABLE_CELLS(&t, n->kubelet);
                /* A build's version ends with "+DATE.TIME.COMMIT", of which the date is enough here. */
                table_cell(&t, "%.*s", (int)(strchrnul(strchrnul(row.release, '+'), '.') - row.release),
                           row.release);
                table_cell(&t, "%.0lld", (long long)row.generation); /* empty for 0 */
                TABLE_CELLS(&t, row.state);
        }
        table_flush(&t, f);
}

void node_list_warn_clones(const struct node_cache *nodes, FILE *f) {
        bool found = false;

        for (const struct node_info *n = nodes->v; n < nodes->v + nodes->n; n++) {
                const struct node_info *first = nodes->v;

                while (strcmp(first->machine_id, n->machine_id) != 0)
                        first++;
                if (first == n || !*n->machine_id)
                        continue;
                clean_line(f, "triarch: warning: the node %s has the same /etc/machine-id as %s", n->name,
                           first->name);
                found = true;
        }
        if (found)
                fputs(HOST_CLONE_ADVICE ".\n", f);
}

void node_list_text(const struct node_list *l, FILE *f) {
        const struct workers_record *r = &l->workers.record;
        const char *gap = "\n";
        bool manual = false;

        print_table(l, f);
        for (const struct node_info *n = l->nodes.v; n < l->nodes.v + l->nodes.n; n++) {
                const struct node_row row = node_row_of(l, n);

                manual |= n->role == NODE_WORKER && !n->syncs;
                if (!*row.why)
                        continue;
                fputs(gap, f);
                gap = "";
                clean_line(f, "%s: %s", n->name, row.why);
        }
        if (r->revision && r->phase != WORKERS_DONE) {
                fputs(gap, f);
                gap = "";
                clean_line(f, "rollout of generation %lld: %s, %s", (long long)r->generation,
                           workers_phase_word(r->phase), r->text);
        }
        if (*r->package)
                clean_line(f, "%s", r->package);
        if (manual)
                fprintf(f,
                        "%sA manual worker does not follow rollouts. To change that, run `triarch node "
                        "enable` on it.\n",
                        gap);
}

json_t *node_list_json(const struct node_list *l) {
        json_t *nodes = json_array();

        for (const struct node_info *n = l->nodes.v; n < l->nodes.v + l->nodes.n; n++) {
                const struct node_row row = node_row_of(l, n);

                json_array_append_new(nodes,
                                      json_pack("{s:s, s:s, s:b, s:b, s:s, s:s, s:s, s:o, s:s, s:s}", "name",
                                                n->name, "role", row.role, "ready", n->ready, "cordoned",
                                                n->cordoned, "kubelet", n->kubelet, "runtime", n->runtime,
                                                "triarch", row.release, "generation",
                                                row.generation ? json_integer(row.generation) : json_null(),
                                                "state", row.state, "reason", row.why));
        }
        return json_pack("{s:o, s:o}", "nodes", nodes, "workerRollout",
                         workers_status_json(&l->workers.record));
}
