/* An etcd that fills up, members that are defragmented, and claim S7. */
#include "tests/sim/turn_world.h"

#define WINDOW_US TS_S(16) /* what a look may have missed */

static bool is_tight(const struct ts_world *w, unsigned n) {
        return w->nodes[n].tight_us && w->now_us >= w->nodes[n].tight_us;
}

/* Files differ, and deletions let them grow under the alarm, too. */
void ts_fill_etcd(struct ts_world *w, unsigned n) {
        if (w->external || w->alarm_us || !ts_in_step(w, n))
                return;
        w->alarm_us = w->nodes[n].tight_us = w->now_us;
        w->live = ts_random(w, 4) == 0;
        for (unsigned m = 0; m < w->n; m++)
                if (!w->nodes[m].tight_us && ts_random(w, 4))
                        w->nodes[m].tight_us = w->now_us + (ts_random(w, 2) ? 0 : ts_random(w, TS_S(90)));
        w->count.nospace++;
        ts_tell(w, n, "raises NOSPACE%s", w->live ? ", by live data" : "");
}

/* Those that had room at its last look lose it now. */
void ts_fill_aimed(struct ts_world *w, unsigned n) {
        w->nodes[n].at_us += TS_S(12);
        for (unsigned m = 0; m < w->n; m++)
                if (!w->nodes[m].tight_us && w->nodes[m].blocked_us < w->alarm_us)
                        w->nodes[m].tight_us = w->now_us;
}

void ts_fill_etcd_disk(struct ts_world *w, unsigned n) {
        if (!w->nodes[n].no_disk_us)
                w->nodes[n].no_disk_us = w->now_us;
}

void ts_look_space(const struct ts_world *w, unsigned n, struct lock_facts *f) {
        const struct ts_node *d = &w->nodes[n];

        for (unsigned m = 0, i = 0; m < w->n; m++)
                if (w->listed[m])
                        f->masters[i++].room = ts_in_step(w, m) && !is_tight(w, m);
        f->full = w->alarm_us && ts_in_step(w, n);
        f->no_disk = d->no_disk_us != 0;
        f->ineffective = w->live && d->blocked_us > w->alarm_us;
        f->force = w->force;
        if (w->now_us < d->blocked_us)
                f->read = LOCK_RECORD_UNREAD;
}

void ts_defragment(struct ts_world *w, unsigned n) {
        struct ts_node *d = &w->nodes[n];

        for (unsigned m = 0; m < w->n; m++)
                if (m != n && w->now_us < w->nodes[m].blocked_us && ts_on(w, m) && !ts_member_runs(w, m) &&
                    !w->set_back)
                        ts_violated(w, TS_S7, n, "another member is being defragmented");
        if (d->no_disk_us && w->now_us > d->no_disk_us + WINDOW_US)
                ts_violated(w, TS_S7, n, "defragments on a full disk");
        d->blocked_us = w->now_us + TS_S(1) + ts_random(w, TS_S(90));
        if (d->etcd_us < d->blocked_us)
                d->etcd_us = d->blocked_us;
        if (!w->live)
                d->tight_us = 0;
        w->count.defragmented++;
}

enum lock_result ts_make_room(struct ts_world *w, unsigned n) {
        struct ts_node *d = &w->nodes[n];

        if (w->now_us - d->boot_us >= d->action.until_us || !ts_in_step(w, n))
                return LOCK_ERROR;
        if (w->live && d->blocked_us > w->alarm_us)
                ts_violated(w, TS_L4, n, "blocks its member again for nothing");
        ts_tell(w, n, "MAKES ROOM");
        ts_defragment(w, n);
        return LOCK_OK;
}

/* The next put to a member without room raises it again. */
enum lock_result ts_end_alarm(struct ts_world *w, unsigned n) {
        if (w->now_us - w->nodes[n].boot_us >= w->nodes[n].action.until_us || !ts_quorum(w))
                return LOCK_ERROR;
        for (unsigned m = 0; m < w->n; m++) {
                if (!w->listed[m] || !is_tight(w, m) || (w->force && w->nodes[m].gone))
                        continue;
                if (w->now_us > w->nodes[m].tight_us + WINDOW_US && !w->force)
                        ts_violated(w, TS_S7, n, "ends the alarm, and a member has no room");
                return LOCK_OK;
        }
        for (unsigned m = 0; m < w->n; m++)
                w->nodes[m].tight_us = 0;
        w->count.forced += w->force;
        w->alarm_us = 0;
        w->live = w->force = false;
        ts_tell(w, n, "ends the alarm");
        return LOCK_OK;
}
