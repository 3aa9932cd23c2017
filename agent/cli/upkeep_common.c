#include "agent/cli/upkeep_common.h"
#include "agent/base/paths.h"
#include "agent/cli/snapshot_text.h"
#include "agent/clients/etcd_maintenance.h"
#include "agent/clients/unit.h"
#include "agent/maintenance/defrag.h"
#include "agent/rollout/steps.h"
#include <errno.h>

enum { START_S = 10 };

int upkeep_config(struct config **ret, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        int r;

        if (geteuid() != 0)
                return error_set(e, EXIT_FAILED, "this needs root");
        if ((r = config_load(TRIARCH_CONFIG_FILE, NULL, &c, e)) < 0 || (r = config_resolve(c, e)) < 0)
                return r;
        if (!c->cluster) {
                error_set(e, EXIT_FAILED, "there is no Kubernetes here, and no turn to take");
                return -ENOENT;
        }
        *ret = TAKE_PTR(c);
        return 0;
}

int upkeep_runner(struct runner *r, struct error *e) {
        int k = runner_init(r, e);

        return k < 0 || (r->ops = rollout_ops_new(r->config)) ? k : error_memory(e);
}

int upkeep_start_service(struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *bus = NULL;
        int r = unit_bus_open(&bus, e);

        return r < 0 ? r : unit_start(bus, UNIT_UPKEEP, START_S, e);
}

bool upkeep_same_why(struct lock_action *said, const struct lock_action *a) {
        bool same = said->what == a->what && said->why == a->why && !strcmp(said->whom, a->whom);

        *said = *a;
        return same;
}

static const char *detail_of(const struct cluster_probe *l, const struct lock_action *a) {
        if ((a->why == LOCK_WHY_VERIFYING || a->why == LOCK_WHY_UNVERIFIED) && !l->well)
                return l->unwell;
        for (size_t i = 0; i < l->n; i++)
                if (!strcmp(l->v[i].name, a->whom))
                        return a->why == LOCK_WHY_APISERVER ? l->v[i].api_why
                               : a->why == LOCK_WHY_VOTERS || a->why == LOCK_WHY_FULL_SILENT
                                       ? l->v[i].etcd_why
                                       : "";
        return "";
}

bool upkeep_deed_text(const struct runner *r, const struct lock_action *a, char *out, size_t size) {
        const struct master_probe *self = probe_self(&r->cluster_probe);
        bool step = a->what == LOCK_ACT && r->lock_state.journal.due.step == LOCK_STEP_DEFRAGMENT;
        char before[SNAPSHOT_TEXT], after[SNAPSHOT_TEXT];
        struct etcd_space now;
        struct error e;

        if (a->what == LOCK_DISARM_ALARM)
                snprintf(out, size, "the alarm NOSPACE is ended: etcd takes writes again");
        else if (!step && a->what != LOCK_FREE_SPACE)
                return false;
        else if (self && etcd_space_ask(&r->etcd.client, &now, &e) == 0)
                snprintf(out, size, "this member of etcd is defragmented: from %s to %s",
                         snapshot_size_text(self->space.size, before), snapshot_size_text(now.size, after));
        else
                snprintf(out, size, "this member of etcd is defragmented");
        return true;
}

/* Where the turn's own words would not fit a defragmentation. */
static bool space_text(const struct runner *r, const struct lock_action *a, char *out, size_t size) {
        const struct master_probe *self = probe_self(&r->cluster_probe);
        bool due = r->facts.due.step == LOCK_STEP_DEFRAGMENT;
        bool failed = due && r->lock_state.journal.phase == LOCK_LATER &&
                      (a->why == LOCK_WHY_LATER || a->why == LOCK_WHY_UNVERIFIED);
        struct defrag_attempt last = defrag_last();

        if (r->facts.full && self && strstr(self->etcd_why, "CORRUPT"))
                snprintf(out, size,
                         "etcd has the alarm CORRUPT, too, so triarch leaves it alone: repair that member, "
                         "or recover from a snapshot (%s)",
                         self->etcd_why);
        else if (due && a->why == LOCK_WHY_COMMAND)
                snprintf(out, size,
                         "a defragmentation is due; it stops the service for a moment, so say when it suits: "
                         "triarch upkeep defragment");
        else if (*last.problem && (failed || a->why == LOCK_WHY_FULL_DATA))
                snprintf(out, size,
                         "the defragmentation has failed, and is tried again: look at etcd's log (%s)",
                         last.problem);
        else
                return false;
        return true;
}

/* The same of a change, which knows best what it waits for. */
static bool change_text(const struct runner *r, const struct lock_action *a, char *out, size_t size) {
        bool proving = a->why == LOCK_WHY_VERIFYING && lock_step_is_new(r->lock_state.journal.due.step);
        const char *why = r->ops ? r->ops->why : "";

        if (*why && (proving || a->why == LOCK_WHY_NOTHING))
                snprintf(out, size, "%s", why);
        else if (proving && r->cluster_probe.well)
                snprintf(out, size, "all is well, and has to stay so for a while");
        else if (proving) /* without what varies from look to look */
                snprintf(out, size, "not well yet (%.*s)", (int)strcspn(r->cluster_probe.unwell, ":/"),
                         r->cluster_probe.unwell);
        else
                return false;
        return true;
}

void upkeep_why_text(const struct runner *r, const struct lock_action *a, char *out, size_t size) {
        const char *detail = detail_of(&r->cluster_probe, a);
        struct error disk;
        size_t n;

        if (change_text(r, a, out, size) || space_text(r, a, out, size))
                return;
        if (a->why == LOCK_WHY_DISK && defrag_lacks_disk(r->config, &r->cluster_probe, &disk))
                detail = disk.message;
        if (a->why == LOCK_WHY_RUNNING && r->lock_state.journal.due.step == LOCK_STEP_COMMAND) {
                snprintf(out, size, "the command runs, or the machine goes down");
                return;
        }
        lock_why_text(a, out, size);
        n = strlen(out);
        if (*detail)
                snprintf(out + n, size - n, " (%s)", detail);
}
