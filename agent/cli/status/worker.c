/* `triarch status` on a worker, which has no agent. */
#include "agent/base/clients/clock_trust.h"
#include "agent/base/common/clean.h"
#include "agent/base/util/text.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/status/priv.h"
#include "agent/failover/status/report_findings.h"
#include "agent/lifecycle/node/phases.h"
#include "agent/lifecycle/node/self_status.h"
#include "agent/lifecycle/recheck/checks.h"
#include <curl/curl.h>

enum { VERDICT_SIZE = 2048 };

static int run_checks(struct phase_ctx *ctx, void *userdata, struct error *e) {
        (void)e;
        recheck_run(ctx, &(struct recheck_cluster){ 0 }, userdata);
        return 0;
}

static enum status_check classify(const struct worker_status *w, const struct clock_check *clock,
                                  bool address_changed) {
        if (clock->trust != CLOCK_TRUSTED) /* the kubelet's own requests fail, too, if ours do */
                return w->node.ready ? STATUS_CHECK_DEGRADED : STATUS_CHECK_UNAVAILABLE;
        if (*w->unknown)
                return STATUS_CHECK_UNKNOWN;
        if (!w->node.ready)
                return STATUS_CHECK_UNAVAILABLE;
        return w->current && !address_changed ? STATUS_CHECK_HEALTHY : STATUS_CHECK_DEGRADED;
}

static void describe(const struct worker_status *w, const struct clock_check *clock, char out[VERDICT_SIZE]) {
        snprintf(out, VERDICT_SIZE, "%s is a worker. ", w->name);
        if (clock->trust == CLOCK_DISPUTED) {
                text_append(out, VERDICT_SIZE,
                            "Its clock is %s, but agrees with its time server. Check `chronyc sources` here, "
                            "and `triarch status` on a master.",
                            clock_error_text(&clock->finding).v);
                return;
        }
        if (clock->trust == CLOCK_CONTRADICTED) {
                text_append(out, VERDICT_SIZE, "Its clock is %s. Run `%s` on %s.",
                            clock_error_text(&clock->finding).v, clock_remedy(chrony_unit_here()).v, w->name);
                return;
        }
        if (*w->unknown) {
                text_append(out, VERDICT_SIZE, "Its state is unknown: %s.", w->unknown);
                return;
        }
        text_append(out, VERDICT_SIZE, "It is %sReady%s, and ", w->node.ready ? "" : "not ",
                    w->node.cordoned ? " (cordoned)" : "");
        if (!w->node.syncs)
                text_append(out, VERDICT_SIZE,
                            "does not follow rollouts. `triarch node enable` changes that.");
        else if (w->current)
                text_append(out, VERDICT_SIZE, "synced with the cluster's configuration.");
        else
                text_append(out, VERDICT_SIZE, "not synced (%s%s%s). See `journalctl -u triarch-node-sync`.",
                            w->state, *w->node.report.why ? ": " : "", w->node.report.why);
        if (!w->node.ready)
                text_append(out, VERDICT_SIZE, " Check `journalctl -u kubelet`.");
}

/* `findings` is NULL if the checks did not run. */
static json_t *worker_json(const struct worker_status *w, enum status_check state, const char *verdict,
                           const struct node_findings *findings) {
        json_t *worker = *w->unknown ? json_null()
                                     : json_pack("{s:b, s:b, s:s}", "ready", w->node.ready, "cordoned",
                                                 w->node.cordoned, "state", w->state);

        return json_pack("{s:s, s:s, s:o, s:{s:s, s:s}, s:o}", "node", w->name, "role", "worker", "worker",
                         worker, "verdict", "state", status_check_word(state), "message", verdict,
                         "nodeFindings", findings ? node_findings_json(findings) : json_null());
}

int status_worker_show(bool json, bool address_changed, enum status_check *ret_state, struct error *e) {
        CLEANUP(node_findings_done) struct node_findings findings = { 0 };
        char verdict[VERDICT_SIZE];
        struct clock_check clock;
        struct worker_status w;
        struct error unchecked;
        bool checked;
        int r;

        if (geteuid() != 0)
                return error_set(e, EXIT_FAILED,
                                 "this machine is a worker. Run the command as root to see its state");
        curl_global_init(CURL_GLOBAL_DEFAULT);
        if ((r = worker_status_read(&w, e)) < 0)
                return r;
        checked = node_with_context("", run_checks, &findings, &unchecked) == 0;
        if (w.node.syncs) /* the masters know only what the service publishes */
                node_findings_load_expiry(&findings);
        clock_check_worker(w.name, &clock);
        describe(&w, &clock, verdict);
        if (address_changed)
                text_append(verdict, sizeof verdict, " The masters may not reach it at its node IP.");
        *ret_state = classify(&w, &clock, address_changed);
        if (json)
                return print_json(worker_json(&w, *ret_state, verdict, checked ? &findings : NULL), e);
        clean_line(stdout, "%s", verdict);
        if (clock.trust != CLOCK_TRUSTED)
                return 0;
        report_findings_text(stdout, &findings);
        if (!checked)
                clean_line(stdout, "This machine's settings were not checked%s%s.", w.node.syncs ? ": " : "",
                           w.node.syncs ? unchecked.message : "");
        puts("For the control plane's health, run `triarch status` on a master.");
        return 0;
}
