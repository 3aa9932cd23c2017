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

        return k < 0 || (r->guest = guest_new(r->config)) ? k : error_memory(e);
}

int upkeep_start_service(struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *bus = NULL;
        int r = unit_bus_open(&bus, e);

        return r < 0 ? r : unit_start(bus, UNIT_UPKEEP, START_S, e);
}

bool upkeep_same_why(struct turn_action *said, const struct turn_action *a) {
        bool same = said->what == a->what && said->why == a->why && !strcmp(said->whom, a->whom);

        *said = *a;
        return same;
}

static const char *detail_of(const struct look *l, const struct turn_action *a) {
        if ((a->why == TURN_WHY_PROOF || a->why == TURN_WHY_UNPROVEN) && !l->well)
                return l->unwell;
        for (size_t i = 0; i < l->n; i++)
                if (!strcmp(l->v[i].name, a->whom))
                        return a->why == TURN_WHY_APISERVER ? l->v[i].api_why
                               : a->why == TURN_WHY_VOTERS || a->why == TURN_WHY_FULL_SILENT
                                       ? l->v[i].etcd_why
                                       : "";
        return "";
}

bool upkeep_deed_text(const struct runner *r, const struct turn_action *a, char *out, size_t size) {
        const struct look_master *self = look_self(&r->look);
        bool step = a->what == TURN_ACT && r->turn.journal.due.step == TURN_STEP_DEFRAGMENT;
        char before[SNAPSHOT_TEXT], after[SNAPSHOT_TEXT];
        struct etcd_space now;
        struct error e;

        if (a->what == TURN_END_ALARM)
                snprintf(out, size, "the alarm NOSPACE is ended: etcd takes writes again");
        else if (!step && a->what != TURN_MAKE_ROOM)
                return false;
        else if (self && etcd_space_ask(&r->etcd.client, &now, &e) == 0)
                snprintf(out, size, "this member of etcd is defragmented: from %s to %s",
                         snapshot_size_text(self->space.size, before), snapshot_size_text(now.size, after));
        else
                snprintf(out, size, "this member of etcd is defragmented");
        return true;
}

/* Where the turn's own words would not fit a defragmentation. */
static bool space_text(const struct runner *r, const struct turn_action *a, char *out, size_t size) {
        const struct look_master *self = look_self(&r->look);
        bool due = r->facts.due.step == TURN_STEP_DEFRAGMENT;
        bool failed = due && r->turn.journal.phase == TURN_LATER &&
                      (a->why == TURN_WHY_LATER || a->why == TURN_WHY_UNPROVEN);
        struct space_try last = space_last();

        if (r->facts.full && self && strstr(self->etcd_why, "CORRUPT"))
                snprintf(out, size,
                         "etcd has the alarm CORRUPT, too, so triarch leaves it alone: repair that member, "
                         "or recover from a snapshot (%s)",
                         self->etcd_why);
        else if (due && a->why == TURN_WHY_COMMAND)
                snprintf(out, size,
                         "a defragmentation is due; it stops the service for a moment, so say when it suits: "
                         "triarch upkeep defragment");
        else if (*last.problem && (failed || a->why == TURN_WHY_FULL_DATA))
                snprintf(out, size,
                         "the defragmentation has failed, and is tried again: look at etcd's log (%s)",
                         last.problem);
        else
                return false;
        return true;
}

/* The same of a change, which knows best what it waits for. */
static bool change_text(const struct runner *r, const struct turn_action *a, char *out, size_t size) {
        bool proving = a->why == TURN_WHY_PROOF && turn_step_is_new(r->turn.journal.due.step);
        const char *why = r->guest ? r->guest->why : "";

        if (*why && (proving || a->why == TURN_WHY_NOTHING))
                snprintf(out, size, "%s", why);
        else if (proving && r->look.well)
                snprintf(out, size, "all is well, and has to stay so for a while");
        else if (proving) /* without what varies from look to look */
                snprintf(out, size, "not well yet (%.*s)", (int)strcspn(r->look.unwell, ":/"),
                         r->look.unwell);
        else
                return false;
        return true;
}

void upkeep_why_text(const struct runner *r, const struct turn_action *a, char *out, size_t size) {
        const char *detail = detail_of(&r->look, a);
        struct error disk;
        size_t n;

        if (change_text(r, a, out, size) || space_text(r, a, out, size))
                return;
        if (a->why == TURN_WHY_DISK && space_no_disk(r->config, &r->look, &disk))
                detail = disk.message;
        if (a->why == TURN_WHY_RUNNING && r->turn.journal.due.step == TURN_STEP_COMMAND) {
                snprintf(out, size, "the command runs, or the machine goes down");
                return;
        }
        turn_why_text(a, out, size);
        n = strlen(out);
        if (*detail)
                snprintf(out + n, size - n, " (%s)", detail);
}
