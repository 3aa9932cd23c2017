#include "agent/cli/upkeep_defragment.h"
#include "agent/base/clean.h"
#include "agent/cli/upkeep_common.h"
#include "agent/cli/upkeep_request.h"
#include "agent/maintenance/defrag.h"
#include <errno.h>
#include <time.h>

/* Under the alarm: is this machine's part done? Its service may have done it. */
static bool has_made_room(const struct runner *r, const struct turn_action *a) {
        const struct look_master *self = look_self(&r->look);

        return self && etcd_space_has_room(&self->space) && !r->turn.journal.rescue &&
               (!r->facts.full || (a->what == TURN_WAIT && a->why == TURN_WHY_FULL));
}

static int over(struct runner *r, const struct turn_action *a, enum turn_result result, struct error *e) {
        bool *was_full = r->userdata;
        char text[1024];

        *was_full |= r->facts.full;
        if (result == TURN_WENT && upkeep_deed_text(r, a, text, sizeof text)) {
                clean_line(stdout, "%s", text);
                return a->what != TURN_MAKE_ROOM;
        }
        if (result == TURN_UNSURE && (a->what == TURN_ACT || a->what == TURN_MAKE_ROOM))
                return -EIO;
        if (a->what == TURN_WAIT && (a->why == TURN_WHY_DISK || a->why == TURN_WHY_FULL_DATA)) {
                upkeep_why_text(r, a, text, sizeof text);
                return error_set(e, EXIT_FAILED, "%s", text);
        }
        if (!*was_full || !has_made_room(r, a))
                return 0;
        if (r->facts.full)
                clean_line(stdout, "this member has room; %s is next", a->whom);
        else
                puts("etcd takes writes again");
        return 1;
}

int upkeep_defragment(const struct config *c, bool force, struct error *e) {
        bool was_full = false;
        CLEANUP(runner_done) struct runner r = { .lock = -1, .config = c, .userdata = &was_full };
        struct error later;
        int k;

        if (c->etcd_external.endpoints.n)
                return error_set(e, EXIT_FAILED,
                                 "etcd is external: its administrator defragments it, by etcdctl defrag");
        r.wish = space_step(time(NULL));
        r.wish.by_command = r.wish.again = true;
        r.force = force;
        if ((k = upkeep_runner(&r, e)) < 0 || (k = wish_follow(&r, over, e)) < 0)
                return k;
        if (!was_full)
                puts("the next master follows when this one has been well for two minutes");
        if (upkeep_start_service(&later) < 0)
                clean_line(stderr, "triarch: %s", later.message);
        return 0;
}
