/* `triarch status`: reads the agent's report, adds its own findings, and prints both. */
#include "agent/cli/command.h"
#include "agent/base/clients/agent.h"
#include "agent/base/clients/clock_trust.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/needs.h"
#include "agent/cli/parse.h"
#include "agent/cli/status/priv.h"
#include "agent/failover/health/summary.h"
#include "agent/lifecycle/readdress/job.h"
#include "agent/lifecycle/recheck/checks.h"
#include "agent/lifecycle/recheck/service.h"
#include "agent/state/members/retired.h"
#include <errno.h>

static bool read_fresh_summary(struct summary *ret) {
        CLEANUP(freep) char *text = NULL;
        size_t size;

        return file_read(SUMMARY_FILE, SUMMARY_FILE_MAX, &text, &size) == 0 &&
               summary_parse(text, size, ret) == 0 && summary_is_fresh(ret, time(NULL));
}

/* The owners of the strings in struct status_options. */
struct local_state {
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
static void read_local_state(const struct config *c, struct local_state *s, struct status_options *options) {
        struct error e;

        options->chrony_unit = chrony_unit_here();
        options->external_etcd = c && c->etcd_external.endpoints.n > 0;
        options->no_etcd_data = c && etcd_data_is_missing(c);
        if (root_has("", TRIARCH_RETIRED_FILE))
                options->retired = retired_load("", &s->retired, &e) == 0 ? s->retired.reason
                                                                          : TRIARCH_RETIRED_FILE " exists";
        if (read_fresh_summary(&s->summary)) {
                options->lock_holder = s->summary.lock_holder;
                options->lock_step = s->summary.lock_step;
                options->lock_note = s->summary.lock_note;
                options->lock_halted = s->summary.lock_halted;
        }
}

/* `c` is NULL if the configuration has failed to load with `why`. The watcher then exits too. */
static void collect(struct status *s, struct config *c, const struct error *why) {
        struct recheck_request request = recheck_request();

        if (c && c->cluster)
                status_collect(s, c);
        else if (c)
                s->found.facts = facts_all(status_fact_failed("the configuration file describes no cluster"));
        else
                s->found.facts = facts_all(status_fact_of(-EINVAL, why));
        recheck_await(&request);
        node_findings_load(&s->found.nodes);
        status_lost_manifest_explain(s);
        if (s->report->unchecked_since_s)
                node_findings_add_unchecked(&s->found.nodes, s->report->node, false,
                                            s->report->unchecked_since_s);
        if (!c && !strcmp(why->file, TRIARCH_CONFIG_FILE) && access(why->file, R_OK) == 0)
                recheck_invalid_config(s->report->node, why, &s->found.nodes);
}

/* The watcher finds the workers' releases. This node is not a member if it uses plain VRRP. */
static void check_releases(const struct status_report *r, struct node_findings *out) {
        node_findings_check_release(out, r->node, r->version);
        for (size_t i = 0; i < r->members.n; i++)
                node_findings_check_release(out, r->members.v[i].name, r->members.v[i].version);
}

static void print_text(const struct status *s) {
        status_text(stdout, s);
        fflush(stdout);
}

static int print(const struct status *s, json_t *response, bool json, struct error *e) {
        if (!json) {
                print_text(s);
                return 0;
        }
        status_json_add(response, s);
        return print_json(json_incref(response), e);
}

static int show_without_agent(bool json, bool address_changed, enum status_check *ret_state) {
        struct error e;

        if (needs_machine_role() == MACHINE_NO_CLUSTER) {
                (void)needs_cluster("status", "master", &e);
                return error_print(&e);
        }
        return status_worker_show(json, address_changed, ret_state, &e) < 0 ? error_print(&e) : EXIT_DONE;
}

/* Returns the exit status without --check. Sets *ret_state only if it has printed a report. */
static int show(const char *socket_path, const char *config_file, const struct common *common,
                enum status_check *ret_state) {
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(jread_decref) json_t *response = NULL;
        CLEANUP(status_report_done) struct status_report report = { 0 };
        CLEANUP(status_done) struct status s = { .options.verbose = common->verbose > 0 };
        struct local_state local = { 0 };
        struct status_verdict verdict;
        struct error e, other;
        int r = agent_status(socket_path, &response, &e);

        if (readdress_diagnose(config_file, &other) < 0) {
                error_print(&other);
                /* The advice to start the agent would not help, nor would a clone's view of the cluster. */
                if (r < 0 || other.status == EXIT_PREFLIGHT)
                        return EXIT_FAILED;
                s.options.address_changed = true;
        }
        if (r == -ENOENT && !strcmp(socket_path, TRIARCH_SOCKET) && needs_machine_role() != MACHINE_OTHER)
                return show_without_agent(common->json, s.options.address_changed, ret_state);
        (void)config_load(config_file, NULL, &c, &other); /* the user may not be allowed to read it */
        read_local_state(c, &local, &s.options);
        status_recovery_collect(c, &s.found.recovery);
        if (r == -ENOENT && !common->json)
                print_text(&s);
        if (r < 0)
                return error_print(&e);
        if (status_report_read(response, common->json ? STATUS_VERBATIM : STATUS_SANITIZED, &report, &e) < 0)
                return error_print(&e);
        s.report = &report;
        check_releases(&report, &s.found.nodes);
        if (report.kubernetes)
                collect(&s, c, &other);
        if (print(&s, response, common->json, &e) < 0)
                return error_print(&e);
        *ret_state = status_check(&s, &verdict);
        return EXIT_DONE;
}

int cmd_status(int argc, char **argv) {
        const char *socket_path = TRIARCH_SOCKET, *config_file = TRIARCH_CONFIG_FILE;
        struct common common = { .without = OPT_NO_ROOT };
        enum status_check state = STATUS_CHECK_UNKNOWN;
        bool check = false, clock_step = false;
        struct error e;
        int r;
        const struct binding table[] = {
                { "socket", &socket_path },
                { "config", &config_file },
                { "check", &check },
                { "clock-step", &clock_step },
                { 0 },
        };

        r = command_parse_only(argc, argv, "status", table, &common, &e);
        if (r)
                return r < 0 ? error_print(&e) : EXIT_DONE;
        if (clock_step && (check || common.json)) {
                error_set(&e, EXIT_INPUT, "status: --clock-step cannot be combined with --check or -o json");
                return error_print(&e);
        }
        if (clock_step)
                return status_clock_step(socket_path, &e) < 0 ? error_print(&e) : EXIT_DONE;
        r = show(socket_path, config_file, &common, &state);
        return check ? (int)state : r;
}
