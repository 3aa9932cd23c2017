#include "agent/cli/operate/maintenance_defragment.h"
#include "agent/base/common/clean.h"
#include "agent/cli/common/maintenance.h"
#include "agent/lifecycle/maintenance/control.h"
#include "agent/lifecycle/maintenance/defrag.h"
#include "agent/lifecycle/maintenance/loop.h"
#include "agent/lifecycle/maintenance/runner_text.h"
#include <errno.h>
#include <time.h>

/* Returns whether this machine has done its part to clear a NOSPACE alarm. Its triarch-upkeep.service may
 * have done the work. */
static bool has_freed_space(const struct runner *r, const struct lock_action *a) {
        const struct master_probe *self = probe_self(&r->probe);

        return self && etcd_space_has_room(&self->space) && !r->lock_state.journal.rescue &&
               (!r->facts.full || (a->what == LOCK_WAIT && a->why == LOCK_WHY_FULL));
}

static int check_done(struct runner *r, const struct lock_action *a, enum lock_result result,
                      struct error *e) {
        bool *was_full = r->userdata;
        char text[1024];

        *was_full |= r->facts.full;
        if (result == LOCK_OK && runner_text_action(r, a, text, sizeof text)) {
                clean_line(stdout, "%s", text);
                return a->what == LOCK_FREE_SPACE ? LOOP_CONTINUE : LOOP_DONE;
        }
        if (result == LOCK_IN_DOUBT && (a->what == LOCK_ACT || a->what == LOCK_FREE_SPACE))
                return -EIO;
        if (a->what == LOCK_WAIT && (a->why == LOCK_WHY_DISK || a->why == LOCK_WHY_FULL_DATA)) {
                runner_text_why(r, a, text, sizeof text);
                return error_set(e, EXIT_FAILED, "%s", text);
        }
        if (!*was_full || !has_freed_space(r, a))
                return LOOP_CONTINUE;
        if (r->facts.full)
                clean_line(stdout, "this etcd member has enough free space; %s is next", a->whom);
        else
                puts("etcd accepts writes again");
        return LOOP_DONE;
}

int maintenance_defragment(const struct config *c, bool force, struct error *e) {
        bool was_full = false;
        CLEANUP(runner_done) struct runner r = { .lock = -1, .config = c, .userdata = &was_full };
        struct error later;
        int k;

        if (c->etcd_external.endpoints.n)
                return error_set(e, EXIT_FAILED,
                                 "etcd is external, so triarch does not defragment it. Ask its administrator "
                                 "to run `etcdctl defrag`");
        r.request = defrag_step(time(NULL));
        r.request.by_command = r.request.again = true;
        r.force = force;
        if ((k = maintenance_runner(&r, e)) < 0 || (k = loop_request(&r, check_done, e)) < 0)
                return k;
        if (!was_full)
                puts("the next master can start after this one has been healthy for two minutes");
        if (maintenance_start_service(&later) < 0)
                clean_line(stderr, "triarch: %s", later.message);
        return 0;
}
