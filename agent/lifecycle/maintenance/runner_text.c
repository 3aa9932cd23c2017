#include "agent/lifecycle/maintenance/runner_text.h"
#include "agent/base/clients/etcd_maintenance.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/maintenance/defrag.h"
#include "agent/lifecycle/maintenance/work.h"
#include "agent/lifecycle/snapshot/size.h"

bool runner_text_repeats(struct lock_action *said, const struct lock_action *a) {
        bool same = said->what == a->what && said->why == a->why && !strcmp(said->whom, a->whom);

        *said = *a;
        return same;
}

static const char *detail_of(const struct cluster_probe *p, const struct lock_action *a) {
        bool about_member = a->why == LOCK_WHY_VOTERS || a->why == LOCK_WHY_SLOW ||
                            a->why == LOCK_WHY_STUCK || a->why == LOCK_WHY_FULL_SILENT;

        if ((a->why == LOCK_WHY_VERIFYING || a->why == LOCK_WHY_UNVERIFIED) && !p->healthy)
                return p->unhealthy_reason;
        for (size_t i = 0; i < p->n; i++)
                if (!strcmp(p->v[i].name, a->whom))
                        return a->why == LOCK_WHY_APISERVER ? p->v[i].api_why
                               : about_member               ? p->v[i].etcd_why
                                                            : "";
        return "";
}

bool runner_text_action(const struct runner *r, const struct lock_action *a, char *out, size_t size) {
        const struct master_probe *self = probe_self(&r->probe);
        bool step = a->what == LOCK_ACT && r->lock_state.journal.due.step == LOCK_STEP_DEFRAGMENT;
        char before[SNAPSHOT_TEXT], after[SNAPSHOT_TEXT];
        struct etcd_space now;
        struct error e;

        if (a->what == LOCK_DISARM_ALARM)
                snprintf(out, size, "cleared the NOSPACE alarm; etcd accepts writes again");
        else if (!step && a->what != LOCK_FREE_SPACE)
                return false;
        else if (self && etcd_space_ask(&r->etcd.client, &now, &e) == 0)
                snprintf(out, size, "defragmented the local etcd member from %s to %s",
                         snapshot_size_text(self->space.size, before), snapshot_size_text(now.size, after));
        else
                snprintf(out, size, "defragmented the local etcd member");
        return true;
}

/* Formats the reason for waiting in cases where the lock's generic text does not fit a defragmentation.
 * Returns false in all other cases. */
static bool space_text(const struct runner *r, const struct lock_action *a, char *out, size_t size) {
        const struct master_probe *self = probe_self(&r->probe);
        bool due = r->facts.due.step == LOCK_STEP_DEFRAGMENT;
        bool failed = due && r->lock_state.journal.phase == LOCK_LATER &&
                      (a->why == LOCK_WHY_LATER || a->why == LOCK_WHY_UNVERIFIED);
        struct defrag_attempt last = defrag_last();

        if (r->facts.full && self && self->corrupt)
                snprintf(out, size,
                         "etcd also has a CORRUPT alarm, so triarch does not free space. Repair the affected "
                         "member, or recover from a snapshot (%s)",
                         self->etcd_why);
        else if (due && a->why == LOCK_WHY_COMMAND)
                snprintf(out, size,
                         "a defragmentation is due, but it briefly interrupts service. At a convenient time, "
                         "run: triarch maintenance defragment");
        else if (*last.problem && (failed || a->why == LOCK_WHY_FULL_DATA))
                snprintf(out, size, "the defragmentation failed and will be retried. Check the etcd log (%s)",
                         last.problem);
        else
                return false;
        return true;
}

/* Does the same for a rollout, which provides a more specific reason than the lock. */
static bool rollout_text(const struct runner *r, const struct lock_action *a, char *out, size_t size) {
        bool verifying = a->why == LOCK_WHY_VERIFYING && r->lock_state.journal.due.step == LOCK_STEP_ROLLOUT;
        bool requested = request_step_of(&r->lock_state.journal, r->facts.step.effect) == REQUEST_VERIFY;
        const char *why = r->ops ? r->ops->why : "";

        if (*why && (verifying || a->why == LOCK_WHY_NOTHING))
                snprintf(out, size, "%s", why);
        else if ((verifying || (requested && a->why == LOCK_WHY_VERIFYING)) && r->probe.healthy)
                snprintf(out, size, "healthy; verifying that this master stays healthy");
        else if (verifying) /* omit details that vary between probes */
                snprintf(out, size, "waiting for this master to become healthy (%.*s)",
                         (int)strcspn(r->probe.unhealthy_reason, ":/"), r->probe.unhealthy_reason);
        else
                return false;
        return true;
}

/* Does the same for the operator's work on this master. */
static bool work_text(const struct runner *r, const struct lock_action *a, char *out, size_t size) {
        char text[WORK_TEXT_SIZE];
        struct work_status work;

        if (a->why != LOCK_WHY_RUNNING || !work_is_step(r->lock_state.journal.due.step))
                return false;
        work = work_read(&r->lock_state.journal);
        if (work.state == WORK_OPEN)
                return false;
        if (work.state == WORK_SHUTDOWN_SCHEDULED)
                snprintf(out, size, "%s", work_schedule_text(r->config->node_name, &work.schedule, text));
        else if (work.state == WORK_SHUTTING_DOWN)
                snprintf(out, size, "the machine is shutting down, or systemd does not respond");
        else
                snprintf(out, size, "the command is running, or the machine is shutting down");
        return true;
}

/* Does the same for another master that keeps the lock for a scheduled shutdown. What an unreachable master
 * has published is out of date. */
static bool holder_text(const struct runner *r, const struct lock_action *a, char *out, size_t size) {
        struct etcd_client store = facts_store(&r->etcd);
        char text[WORK_TEXT_SIZE];
        bool reachable = false;

        for (size_t i = 0; i < r->facts.n_masters; i++)
                reachable |= r->facts.masters[i].reachable && !strcmp(r->facts.masters[i].name, a->whom);
        store.timeout_ms = PROBE_TIMEOUT_MS;
        if (a->why != LOCK_WHY_LOCKED || !reachable || !work_schedule_text_load(&store, a->whom, text))
                return false;
        snprintf(out, size, "%s", text);
        return true;
}

void runner_text_why(const struct runner *r, const struct lock_action *a, char *out, size_t size) {
        const char *detail = detail_of(&r->probe, a);
        struct error disk;

        if (rollout_text(r, a, out, size) || space_text(r, a, out, size))
                return;
        if (work_text(r, a, out, size) || holder_text(r, a, out, size))
                return;
        if (a->why == LOCK_WHY_DISK && defrag_needs_disk(r->config, &r->probe, &disk))
                detail = disk.message;
        if (a->why == LOCK_WHY_APPLICATIONS) {
                snprintf(out, size, "%s", r->blocker);
                return;
        }
        lock_why_text(a, out, size);
        if (*detail)
                text_append(out, size, " (%s)", detail);
}
