/* `triarch node`. */
#include "agent/base/clients/clock_trust.h"
#include "agent/base/clients/curl.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/prompt.h"
#include "agent/base/config/profile.h"
#include "agent/cli/change/workers_follow.h"
#include "agent/cli/change/workflow.h"
#include "agent/cli/command.h"
#include "agent/cli/common/maintenance.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/common/table.h"
#include "agent/cli/needs.h"
#include "agent/cli/operate/node_list.h"
#include "agent/cli/operate/removal_prompt.h"
#include "agent/cli/parse.h"
#include "agent/failover/nodes/out_of_service.h"
#include "agent/lifecycle/node/sync.h"
#include "agent/lifecycle/node/workers/run.h"
#include "agent/lifecycle/recheck/service.h"
#include "agent/machine/runtime/stale.h"
#include "agent/setup/approver/claims.h"

/* ---- approve ---- */

static void print_claims(const struct node_claims *claims) {
        struct table t = { .columns = 3 };

        TABLE_CELLS(&t, "NODE", "ADDRESS", "STATE");
        for (const struct node_claim *c = claims->v; c < claims->v + claims->n; c++) {
                TABLE_CELLS(&t, c->node, c->address);
                table_cell(&t, "%s%s",
                           *c->refusal ? "refused: the address "
                           : *c->rival ? "not approved; also reported by "
                                       : "not approved",
                           *c->refusal ? c->refusal : c->rival);
        }
        table_flush(&t, stdout);
}

/* Only the operator can tell which of two nodes has an address. */
static int refuse_rivals(const struct node_claims *claims, struct error *e) {
        for (const struct node_claim *c = claims->v; c < claims->v + claims->n; c++)
                if (*c->rival)
                        return error_set(e, EXIT_FAILED,
                                         "both %s and %s report the address %s. Nothing was changed. Approve "
                                         "the node that has it, without --yes",
                                         c->node, c->rival, c->address);
        return 0;
}

/* Approves the addresses of the named nodes, or of all nodes, after a confirmation. Without names and `all`,
 * only lists the addresses that are not approved. */
static int node_approve(char *const *names, size_t n_names, bool all, bool yes, struct error *e) {
        CLEANUP(node_claims_done) struct node_claims claims = { 0 };
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r;

        if (all && n_names > 0)
                return error_set(e, EXIT_INPUT, "node approve takes either node names or --all");
        if ((r = maintenance_config(&c, e)) < 0 || (r = kube_open_local(c, &k, e)) < 0 ||
            (r = node_claims_load(k, c, names, n_names, &claims, e)) < 0)
                return r;
        if (claims.n == 0) {
                puts("No address needs approval.");
                return 0;
        }
        print_claims(&claims);
        fflush(stdout);
        if (!all && n_names == 0) {
                puts("\nCheck that each address belongs to its node, then run: triarch node approve "
                     "NAME\nFor a refused address, that command shows the remedy.");
                return 0;
        }
        if ((r = node_claims_check(&claims, e)) < 0 || (yes && (r = refuse_rivals(&claims, e)) < 0))
                return r;
        if (!yes)
                puts("\nThe nodes report these addresses themselves. Approve them only if they are correct.");
        fflush(stdout);
        if ((r = change_confirm(&(struct change_flags){ .yes = yes }, e)) < 0 ||
            (r = node_claims_approve(k, &claims, e)) < 0)
                return r;
        if (profile_signs_kubelets(c))
                printf("Approved %zu address%s.\n", claims.n, claims.n == 1 ? "" : "es");
        else /* the operator approves the workers before the setting is enabled */
                printf("Recorded %zu address%s. The kubelets get no serving certificates until you set "
                       "`kubeletServingCertificates` to `signed` or `verified` with `triarch config "
                       "apply`.\n",
                       claims.n, claims.n == 1 ? "" : "es");
        return 0;
}

struct input {
        struct common common;
        struct workers_request request;
        const char *timeout;
        bool wait, no_wait, all, yes, ignore_clock;
};

/* ---- on a master ---- */

static int list(const struct input *in, struct error *e) {
        CLEANUP(session_done) struct session s = { 0 };
        CLEANUP(node_list_done) struct node_list l = { 0 };
        int r;

        if ((r = change_open(&s, e)) < 0 || (r = node_list_load(&s, &l, e)) < 0)
                return r;
        if (in->common.json)
                return print_json(node_list_json(&l), e);
        node_list_text(&l, stdout);
        fflush(stdout);
        node_list_warn_clones(&l.nodes, stderr);
        return 0;
}

static int remove_worker(const struct input *in, struct error *e) {
        struct node_removal q = { .name = in->common.args[1],
                                  .options.no_eviction = in->request.no_eviction,
                                  .yes = in->yes,
                                  .confirm = removal_prompt };
        CLEANUP(config_freep) struct config *own = NULL;
        int r;

        if ((r = evacuation_parse_timeouts(in->timeout, in->request.application_timeout, &q.options, e)) < 0)
                return r;
        if ((r = maintenance_config(&own, e)) < 0)
                return r;
        /* The waits for applications compare this clock with the dates of their pods. */
        if (!in->ignore_clock && (r = clock_require("", own, CLOCK_DISPUTED, "remove a node", e)) < 0)
                return r;
        if ((r = node_remove(own, &q, e)) < 0)
                return r;
        clean_line(stdout,
                   "%s was removed. Run `triarch reset` on it, or its kubelet registers it again when it "
                   "restarts.",
                   q.name);
        return 0;
}

static int out_of_service(const struct input *in, struct error *e) {
        CLEANUP(config_freep) struct config *own = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        const char *name = in->common.args[1];
        int r;

        if ((r = maintenance_config(&own, e)) < 0 || (r = kube_open_local(own, &k, e)) < 0 ||
            (r = out_of_service_check(k, name, e)) < 0)
                return r;
        if (r > 0) {
                clean_line(stdout, "%s is already out of service; nothing was changed.", name);
                return 0;
        }
        if (!in->yes)
                out_of_service_warn(name, stdout);
        if ((r = prompt_confirm(in->yes, stdout, e)) < 0 ||
            (r = out_of_service_set(k, name, own->node_name, e)) < 0)
                return r;
        clean_line(stdout,
                   "%s is out of service. Kubernetes deletes its pods and detaches their volumes. triarch "
                   "removes the taint when the node is back.",
                   name);
        return 0;
}

static int rollout(const struct input *in, struct error *e) {
        struct reporter reporter = { .out = stdout, .json = in->common.json };
        struct workers_options unused = WORKERS_DEFAULTS;
        CLEANUP(session_done) struct session s = { 0 };
        int r;

        if ((in->request.max_unavailable &&
             (r = workers_parse_max_unavailable(in->request.max_unavailable, &unused, e)) < 0) ||
            (r = change_open(&s, e)) < 0)
                return r;
        /* A downgrade waits for the workers, so their rollout must be open to a retry. */
        if (!workers_goal_of(&s.record, &unused).applies && (r = rollout_check_idle(&s, e)) < 0)
                return r;
        return workers_continue_and_follow(&s, &in->request, in->no_wait, &reporter, e);
}

static int approve(const struct input *in, struct error *e) {
        return node_approve(in->common.args + 1, (size_t)in->common.n_args - 1, in->all, in->yes, e);
}

static int coordinate(const struct input *in, struct error *e) {
        CLEANUP(session_done) struct session s = { 0 };
        int r = maintenance_config(&s.own, e);

        (void)in;
        return r < 0 ? r : workers_run(&s, e);
}

/* ---- on a worker ---- */

static int run_sync(const struct input *in, struct error *e) {
        return node_sync(in->common.root, in->wait ? SYNC_WAIT : SYNC_ONCE, e);
}

static int watch_images(const struct input *in, struct error *e) {
        CLEANUP(recheck_stopp) struct recheck *recheck = NULL;
        CLEANUP(stale_remover_stopp) struct stale_remover *remover = NULL;
        int r = recheck_start(RECHECK_WORKER, &recheck, e);

        (void)in;
        if (r < 0)
                return r;
        if ((r = stale_remover_start(&remover, e)) < 0)
                return r;
        return node_watch("", e);
}

static int enable(const struct input *in, struct error *e) {
        int r = node_sync_enable(e);

        (void)in;
        if (r == 0)
                puts("This worker now follows the cluster's upgrades and settings. To check it, run `triarch "
                     "node list` on a master.");
        return r;
}

static int disable(const struct input *in, struct error *e) {
        int r = node_sync_disable(e);

        (void)in;
        if (r == 0)
                puts("This worker no longer follows the cluster. Rollouts now print the commands that you "
                     "must run on it.");
        return r;
}

static const struct verb {
        const char *name;
        int (*run)(const struct input *in, struct error *e);
        const char *argument; /* NULL: none */
} verbs[] = {
        { "list", list, NULL },
        { "remove", remove_worker, "the name of one worker" },
        { "out-of-service", out_of_service, "the name of one node" },
        { "rollout", rollout, NULL },
        { "approve", approve, NULL },
        { "coordinate", coordinate, NULL },
        { "sync", run_sync, NULL },
        { "watch-images", watch_images, NULL },
        { "enable", enable, NULL },
        { "disable", disable, NULL },
};

static int run(const struct input *in, const struct binding *table, struct error *e) {
        const struct common *c = &in->common;
        const struct verb *v = verbs;
        int r;

        while (v + 1 < verbs + ARRAY_SIZE(verbs) &&
               strcmp(v->name, c->args[0]) != 0) /* the parser has checked it */
                v++;
        if (v->run != approve && c->n_args != (v->argument ? 2 : 1))
                return error_set(e, EXIT_INPUT, "node %s expects %s", v->name,
                                 v->argument ? v->argument : "no arguments");
        if ((r = command_check_options("node", table, c, e)) < 0 || (r = needs_check(c, e)) < 0)
                return r;
        curl_global_init(CURL_GLOBAL_DEFAULT);
        return v->run(in, e);
}

int cmd_node(int argc, char **argv) {
        struct error e = { .status = EXIT_FAILED };
        struct input in = { 0 };
        const struct binding table[] = {
                { "max-unavailable", &in.request.max_unavailable },
                { "disable-eviction", &in.request.no_eviction },
                { "application-timeout", &in.request.application_timeout },
                { "again", &in.request.again },
                { "no-wait", &in.no_wait },
                { "timeout", &in.timeout },
                { "wait", &in.wait },
                { "all", &in.all },
                { "yes", &in.yes },
                { "ignore-clock", &in.ignore_clock },
                { 0 },
        };
        int r = command_parse(argc, argv, "node", table, &in.common, &e);

        if (r == 0)
                r = run(&in, table, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
