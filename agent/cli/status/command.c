#include "agent/cli/command.h"
#include "agent/base/clients/agent.h"
#include "agent/base/clients/etcd_maintenance.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/cli/change/follow.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/parse.h"
#include "agent/cli/status/addons.h"
#include "agent/cli/status/capacity.h"
#include "agent/cli/status/certs.h"
#include "agent/cli/status/masters.h"
#include "agent/cli/status/repair.h"
#include "agent/cli/status/shutdown.h"
#include "agent/cli/status/snapshot.h"
#include "agent/cli/status/space.h"
#include "agent/cli/status/text.h"
#include "agent/cli/status/voters.h"
#include "agent/failover/health/summary.h"
#include "agent/lifecycle/readdress/job.h"
#include "agent/state/members/retired.h"
#include <errno.h>

enum { ETCD_TIMEOUT_MS = 3000, MEMBER_MS = 1000 };

static json_t *member_json(const struct etcd_member *m) {
        char id[24];

        snprintf(id, sizeof id, "%llx", (unsigned long long)m->id);
        return json_pack("{s:s, s:s, s:s, s:b, s:s, s:s}", "id", id, "name", m->name, "role",
                         m->learner ? "learner" : "voter", "started", *m->name != '\0', "peerURL",
                         m->peer_url, "clientURL", m->client_url);
}

/* Returns whether a master that is reachable has its etcd check disabled. */
static bool etcd_is_unchecked(const json_t *report) {
        struct status_cluster cluster;

        status_masters_read(report, false, &cluster);
        for (size_t i = 0; i < cluster.n; i++)
                if (cluster.masters[i].etcd_unchecked)
                        return true;
        return false;
}

/* Sets "responds" in each of the members. */
static void ask_members(const struct config *c, json_t *list) {
        struct facts_etcd etcd;
        struct error e;
        json_t *m;
        size_t i;

        if (facts_etcd_init(&etcd, c, &e) < 0)
                return;
        json_array_foreach(list, i, m) {
                struct etcd_client client =
                        etcd_client_with(&etcd.files, json_text(m, "clientURL"), MEMBER_MS);
                struct etcd_space unused;

                if (*client.endpoint)
                        json_object_set_new(m, "responds",
                                            json_boolean(etcd_space_ask(&client, &unused, &e) == 0));
        }
}

static json_t *certificates(const struct config *c) {
        struct pki_params p = { .root = "", .kube_dir = KUBE_DIR, .now = time(NULL) };

        p.cert_dir = c->cert_dir;
        p.external_etcd = c->etcd_external.endpoints.n > 0;
        return status_certs_json(&p);
}

/* Returns {"members": [...], "differ": ...} or {"error": "..."}, or JSON null if this machine or user has
 * no access to etcd. The VIP's member list in the report is empty unless the VIP owner is elected by
 * majority. */
static json_t *etcd_members(const struct config *c, const json_t *report) {
        const json_t *listed = json_object_get(report, "members");
        struct etcd_members members;
        struct error e = { 0 };
        json_t *list, *differ = NULL;
        int r;

        if (!c->cluster)
                return json_null();
        if ((r = etcd_own_members(c, ETCD_TIMEOUT_MS, &members, &e)) < 0)
                return r == -ENOENT ? json_null() : json_pack("{s:s}", "error", e.message);
        list = json_array();
        for (size_t i = 0; i < members.n; i++)
                json_array_append_new(list, member_json(&members.v[i]));
        if (c->etcd_external.endpoints.n == 0 && etcd_is_unchecked(report))
                ask_members(c, list);
        /* The members of an external etcd are not the masters, so there is nothing to compare. */
        if (json_array_size(listed) > 0 && c->etcd_external.endpoints.n == 0)
                differ = status_voters_json(&members, listed);
        return json_pack("{s:o, s:o?}", "members", list, "differ", differ);
}

static bool read_fresh_summary(struct summary *ret) {
        CLEANUP(freep) char *text = NULL;
        size_t size;

        return file_read(SUMMARY_FILE, SUMMARY_FILE_MAX, &text, &size) == 0 &&
               summary_parse(text, size, ret) == 0 && time(NULL) - ret->checked_s <= SUMMARY_STALE_S;
}

/* What the verdict needs beyond the report. `options` borrows from the other fields. */
struct local_state {
        struct status_options options;
        struct retired retired;
        struct summary summary;
};

/* A running etcd does not notice that its files were deleted. */
static bool etcd_data_is_missing(const struct config *c) {
        char path[PATH_MAX];

        if (!c->etcd_data_dir)
                return false;
        snprintf(path, sizeof path, "%s/member/snap/db", c->etcd_data_dir);
        return access(path, F_OK) < 0 && errno == ENOENT;
}

/* `c` may be NULL. */
static void read_local_state(const struct config *c, struct local_state *s) {
        struct error e;

        s->options.external_etcd = c && c->etcd_external.endpoints.n > 0;
        s->options.no_etcd_data = c && etcd_data_is_missing(c);
        if (root_has("", TRIARCH_RETIRED_FILE))
                s->options.retired = retired_load("", &s->retired, &e) == 0 ? s->retired.reason
                                                                            : TRIARCH_RETIRED_FILE " exists";
        if (read_fresh_summary(&s->summary)) {
                s->options.lock_holder = s->summary.lock_holder;
                s->options.lock_halted = s->summary.lock_halted;
        }
}

/* `report` is NULL if the agent is not running. */
static void print_text(const json_t *report, const struct status_options *options) {
        status_shutdown_text(stdout, json_object_get(report, "shutdown"));
        status_text(stdout, report, options);
        fflush(stdout);
}

/* Adds what the agent cannot know. `c` may be NULL. */
static void complete_report(json_t *report, struct config *c) {
        struct error e;
        bool cluster = c && json_is_object(json_object_get(report, "cluster"));
        json_t *members = cluster ? etcd_members(c, report) : json_null();

        json_object_set_new(report, "etcdMembers", members);
        json_object_set_new(report, "quorumLost", json_boolean(status_quorum_lost(report)));
        json_object_set_new(report, "etcdRepair",
                            json_is_object(members) ? status_repair_json(report, c) : json_null());
        status_space_add(report, c);
        json_object_set_new(report, "certificates", cluster ? certificates(c) : json_null());
        json_object_set_new(report, "snapshot", cluster ? status_snapshot_json(c) : json_null());
        /* Skip this query if the first one to etcd failed, to avoid a second timeout. */
        json_object_set_new(report, "configuration",
                            json_object_get(members, "members") ? rollout_status_of(c) : json_null());
        /* The agent reads the version only at startup, and an upgrade does not restart the agent. */
        if (cluster && json_is_object(json_object_get(report, "configuration")))
                json_object_set_new(json_object_get(report, "cluster"), "kubernetesVersion",
                                    json_string(c->kubernetes_version));
        json_object_set_new(report, "capacity",
                            cluster && config_resolve(c, &e) >= 0 ? status_capacity_json(report, c)
                                                                  : json_null());
        json_object_set_new(report, "addons", status_addons_json(report, c));
        json_object_set_new(report, "shutdown",
                            json_object_get(members, "members") && !status_quorum_lost(report)
                                    ? status_shutdown_json(c)
                                    : json_null());
}

static enum status_check add_verdict(json_t *report, const struct status_options *options) {
        static const char *const states[] = { "healthy", "degraded", "unavailable", "unknown" };
        struct status_verdict v;
        enum status_check state = status_check(report, options, &v);

        json_object_set_new(report, "verdict",
                            json_pack("{s:s, s:o?, s:s}", "state", states[state], "failureTolerance",
                                      v.tolerance < 0 ? NULL : json_integer(v.tolerance), "message", v.line));
        return state;
}

/* Returns the exit status without --check. Sets *ret_state only if it has printed a report. */
static int show(const char *socket_path, const char *config_file, const struct common *common,
                enum status_check *ret_state) {
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(jread_decref) json_t *report = NULL;
        struct local_state local = { .options.verbose = common->verbose > 0 };
        struct error e, other;
        enum status_check state;
        int r = agent_status(socket_path, &report, &e);

        if (readdress_diagnose(config_file, &other) < 0) {
                error_print(&other);
                if (r < 0) /* the advice to start the agent would not help */
                        return EXIT_FAILED;
                local.options.address_changed = true;
        }
        (void)config_load(config_file, NULL, &c, &other); /* the user may not be allowed to read it */
        read_local_state(c, &local);
        if (r == -ENOENT && !common->json)
                print_text(NULL, &local.options);
        if (r < 0)
                return error_print(&e);
        complete_report(report, c);
        state = add_verdict(report, &local.options);
        if (!common->json)
                print_text(report, &local.options);
        else if (print_json(json_incref(report), &e) < 0)
                return error_print(&e);
        *ret_state = state;
        return EXIT_DONE;
}

int cmd_status(int argc, char **argv) {
        const char *socket_path = TRIARCH_SOCKET, *config_file = TRIARCH_CONFIG_FILE;
        struct common common = { .without = OPT_NO_ROOT };
        enum status_check state = STATUS_CHECK_UNKNOWN;
        bool check = false;
        struct error e;
        int r;
        const struct binding table[] = {
                { "socket", &socket_path },
                { "config", &config_file },
                { "check", &check },
                { 0 },
        };

        r = command_parse_only(argc, argv, "status", table, &common, &e);
        if (r)
                return r < 0 ? error_print(&e) : EXIT_DONE;
        r = show(socket_path, config_file, &common, &state);
        return check ? (int)state : r;
}
