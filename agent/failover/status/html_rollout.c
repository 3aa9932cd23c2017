/* The status page's section on the rollout and the maintenance lock. */
#include "agent/failover/status/html_page.h"
#include <sys/param.h>

static bool is_upgrade(const struct summary *s) {
        return !strcmp(s->kind, "upgrade") || !strcmp(s->kind, "downgrade");
}

static const char *stage_text(const char *stage) {
        static const char *const stages[][2] = {
                { "prepare", "Preparing files and pulling images" },
                { "snapshot", "Taking a snapshot" },
                { "rewrite", "Rewriting the Secrets" },
                { "masters", "Updating one master at a time" },
                { "kubelets", "Updating the kubelets" },
                { "publish", "Updating ConfigMaps and add-ons" },
        };

        for (size_t i = 0; i < ARRAY_SIZE(stages); i++)
                if (!strcmp(stage, stages[i][0]))
                        return stages[i][1];
        return stage;
}

static void headline(FILE *f, const struct summary *s) {
        static const struct {
                enum html_tone tone;
                const char *word;
        } states[SUMMARY_ROLLOUTS] = {
                { HTML_NEUTRAL, "idle" },
                { HTML_ACCENT, "running" },
                { HTML_WARNING, "rolling back" },
                { HTML_BAD, "halted" },
        };
        enum summary_rollout state = summary_rollout(s);

        html(f, "<p class=\"lead\">");
        html_badge(f, states[state].tone, states[state].word);
        if (state == SUMMARY_IDLE)
                html(f, " No rollout is in progress. Generation %lld is current.</p>\n",
                     (long long)s->current);
        else
                html(f, " <b>%s from generation %lld to %lld</b></p>\n",
                     is_upgrade(s) ? "Kubernetes version change" : "Configuration change",
                     (long long)s->current, (long long)s->desired);
}

static void progress(FILE *f, const struct summary *s) {
        html(f, "<p>%s", stage_text(s->stage));
        if (!strcmp(s->stage, "masters") && s->masters > 0)
                html(f,
                     ": %lld of %lld done.<svg class=\"meter accent\" aria-hidden=\"true\"><rect "
                     "width=\"%.2f%%\" height=\"100%%\"/></svg>",
                     (long long)MIN(s->masters_done, s->masters), (long long)s->masters,
                     100 * (double)s->masters_done / (double)s->masters);
        html(f, "</p>\n");
        if (!*s->waits_for)
                return;
        html(f, "<p>Waiting for <b>%s</b>%s%s%s", s->waits_for, *s->step ? ": " : "", s->step,
             *s->why ? ": " : "");
        html_prose(f, s->why);
        html(f, "</p>\n");
}

static void remedy(FILE *f, const struct summary *s) {
        html(f, "<p>Fix the cause, then run <code>triarch rollout retry</code>");
        if (!s->irreversible)
                html(f, ", or roll back with <code>triarch rollout undo</code>");
        html(f, ".</p>\n");
}

static void lock(FILE *f, const struct html_view *v, const struct summary *s) {
        html(f, "<p><b>%s</b> has held the maintenance lock for %s (step: %s).</p>\n", s->lock_holder,
             html_duration(v->now_s - s->lock_since_s).v, s->lock_step);
        if (s->lock_halted)
                html(f, "<p class=\"message bad\">Maintenance is halted, because the rollback of that step "
                        "failed. Run <code>triarch maintenance status</code>.</p>\n");
}

static void details(FILE *f, const struct html_view *v, const struct summary *s) {
        enum summary_rollout state = summary_rollout(s);

        if (v->now_s - s->checked_s > SUMMARY_STALE_S)
                html(f,
                     "<p class=\"message warning\">This state is %s old, because etcd or "
                     "triarch-watch.service does not respond.</p>\n",
                     html_duration(v->now_s - s->checked_s).v);
        headline(f, s);
        if (state == SUMMARY_RUNNING || state == SUMMARY_ROLLING_BACK)
                progress(f, s);
        if (*s->failed_on) {
                html(f, "<p class=\"message %s\">The %s failed on <b>%s</b>: ",
                     html_tone(s->desired ? HTML_BAD : HTML_NEUTRAL), s->desired ? "rollout" : "last change",
                     s->failed_on);
                html_prose(f, s->failure);
                html(f, "</p>\n");
        }
        if (s->irreversible)
                html(f, "<p>etcd can no longer be rolled back.</p>\n");
        if (state == SUMMARY_HALTED)
                remedy(f, s);
        if (*s->lock_holder)
                lock(f, v, s);
}

void html_rollout(FILE *f, const struct html_view *v) {
        const struct summary *s = v->report->summary;

        if (!v->cluster.status.kubernetes)
                return;
        html_section(f, "rollout", "Rollout and maintenance");
        html(f, "<div class=\"card text\">\n");
        if (s && s->checked_s) {
                details(f, v, s);
        } else {
                html(f, "<p class=\"lead\">");
                html_badge(f, HTML_NEUTRAL, "unknown");
                html(f, " %s</p>\n",
                     s ? "etcd has not responded yet." : "triarch-watch.service has not reported yet.");
        }
        html(f, "</div></section>\n");
}
