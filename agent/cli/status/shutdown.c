#include "agent/cli/status/shutdown.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/shutdown/resume.h"

#define TO_RESUME "To resume now, run `triarch cluster shutdown --cancel`.\n"

json_t *status_shutdown_json(const struct config *c) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        CLEANUP(jread_decref) json_t *nodes = NULL;
        struct shutdown_census census = { 0 };
        struct shutdown_record record;
        struct facts_etcd etcd;
        struct error e;

        if (facts_etcd_init(&etcd, c, &e) < 0 || shutdown_record_load(&etcd.client, &record, &e) < 0 ||
            record.state == SHUTDOWN_NONE)
                return json_null();
        if (kube_open_local(c, &k, &e) == 0 && shutdown_nodes_list(k, &nodes, &e) == 0)
                census = shutdown_census_of(nodes);
        return json_pack("{s:s, s:i, s:i}", "state", shutdown_state_word(record.state), "nodes",
                         (int)census.expected, "restarted", (int)census.returned);
}

void status_shutdown_text(FILE *f, const json_t *shutdown) {
        const char *state = json_text(shutdown, "state");

        if (!strcmp(state, shutdown_state_word(SHUTDOWN_RESUMING)))
                fputs("Cluster is resuming after a shutdown, on each node that is ready. Start or remove any "
                      "other node. If all are ready, see `journalctl -u triarch-watch`.\n",
                      f);
        else if (json_int(shutdown, "restarted") > 0)
                fprintf(f,
                        "Cluster is starting after a shutdown: %d of %d nodes have restarted. The "
                        "applications start within %d minutes after the first node that can run them.\n",
                        (int)json_int(shutdown, "restarted"), (int)json_int(shutdown, "nodes"),
                        SHUTDOWN_WAIT_S / 60);
        else if (!strcmp(state, shutdown_state_word(SHUTDOWN_STOPPED)))
                fputs("Cluster is shut down, and resumes when the machines have restarted. " TO_RESUME, f);
        else if (*state)
                fputs("Cluster is shutting down, and applications may still be running. " TO_RESUME, f);
}
