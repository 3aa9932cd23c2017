#include "agent/setup/join/settle.h"
#include "agent/base/clients/agent.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/progress.h"
#include "agent/failover/health/components.h"

enum { LIMIT_S = 30, PAUSE_MS = 200 };

#define EXPLAIN(why, ...) (snprintf(why, JOIN_OBSTACLE_SIZE, __VA_ARGS__), true)

static bool is_healthy(const json_t *o) {
        return !strcmp(json_text(o, "class"), "healthy");
}

/* The VIP's holder may withhold a fault from its status, so each check is read too. */
static bool health_is_bad(const json_t *report, char why[JOIN_OBSTACLE_SIZE]) {
        const json_t *check;
        size_t i;

        if (!is_healthy(report))
                return EXPLAIN(why, "%s", json_text(report, "reason"));
        json_array_foreach(json_object_get(report, "checks"), i, check) {
                if (!is_healthy(check))
                        return EXPLAIN(why, "%s: %s", json_text(check, "name"), json_text(check, "reason"));
        }
        return false;
}

static bool election_is_unsettled(const json_t *report, char why[JOIN_OBSTACLE_SIZE]) {
        const json_t *members = json_object_get(report, "members"), *item;
        const json_t *problem = json_array_get(json_object_get(report, "takeoverProblems"), 0);
        bool listed = json_array_size(members) == 0; /* plain VRRP has no list */
        size_t i;

        json_array_foreach(members, i, item) {
                listed |= json_flag(item, "self");
                if (!json_object_get(item, "class"))
                        return EXPLAIN(why, "%s is unreachable", json_text(item, "name"));
        }
        if (!listed)
                return EXPLAIN(why, "the agent's member list lacks this machine");
        json_array_foreach(json_object_get(report, "vips"), i, item) {
                if (!*json_text(item, "owner") && !*json_text(item, "ownerName"))
                        return EXPLAIN(why, "the holder of the VIP %s is unknown",
                                       json_text(item, "address"));
        }
        return problem && EXPLAIN(why, "%s", json_text(problem, "message"));
}

/* If other Nodes are not ready either, the cluster probably has no pod network yet. */
static bool only_own_node_is_unready(const json_t *report) {
        const json_t *nodes = json_object_get(report, "nodes");
        const json_t *own = json_find(json_object_get(nodes, "failures"), "name", json_text(report, "node"));

        return own && !json_flag(own, "ready") && json_int(nodes, "notReady") == 1;
}

static bool cluster_status_is_behind(const json_t *report, char why[JOIN_OBSTACLE_SIZE]) {
        const struct components components = components_read(json_object_get(report, "components"));
        const json_t *nodes = json_object_get(report, "nodes");

        for (unsigned i = 0; i < COMPONENTS; i++)
                if (component_is_faulty(components.v[i].state))
                        return EXPLAIN(why, "%s is not healthy", component_name(i));
        if (json_is_null(nodes))
                return EXPLAIN(why, "triarch-dns.service has not reported on the nodes");
        if (registration_is_faulty(registration_read(json_text(nodes, "registration"))))
                return EXPLAIN(why, "the Node is missing or lacks its role label");
        return only_own_node_is_unready(report) && EXPLAIN(why, "the Node is not ready yet");
}

bool join_find_obstacle(const json_t *report, char why[JOIN_OBSTACLE_SIZE]) {
        return health_is_bad(report, why) || election_is_unsettled(report, why) ||
               cluster_status_is_behind(report, why);
}

static bool agent_objects(const char *socket_path, char why[JOIN_OBSTACLE_SIZE]) {
        CLEANUP(jread_decref) json_t *report = NULL;
        struct error e;

        if (agent_status(socket_path, &report, &e) < 0)
                return EXPLAIN(why, "%.*s", JOIN_OBSTACLE_SIZE - 1, e.message);
        return join_find_obstacle(report, why);
}

void join_settle(const char *socket_path, bool verbose) {
        const struct waiting w = wait_begin(LIMIT_S * UINT64_C(1000000), PAUSE_MS);
        struct progress progress = { .phase = "agent", .verbose = verbose };
        char why[JOIN_OBSTACLE_SIZE];

        while (agent_objects(socket_path, why)) {
                progress_update(&progress, &w, "for the agent to report this machine as healthy", why);
                if (!wait_more(&w)) {
                        progress_print("[agent] warning: the agent still reports a problem after %d s: %s",
                                       LIMIT_S, why);
                        return;
                }
        }
        progress_clear();
}
