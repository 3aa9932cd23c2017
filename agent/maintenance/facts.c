#include "agent/maintenance/facts.h"
#include "agent/base/jread.h"
#include "agent/base/time_text.h"
#include "agent/clients/etcd_kv.h"
#include "agent/clients/etcd_own.h"
#include "agent/clients/shutdown.h"
#include "agent/maintenance/defrag.h"
#include "agent/maintenance/restart.h"
#include "agent/maintenance/standby.h"
#include "agent/maintenance/state.h"
#include <errno.h>
#include <sys/random.h>
#include <time.h>

enum { CALL_MS = 9000 }; /* a write has to hear etcd's own verdict */

uint64_t upkeep_now_us(void) {
        struct timespec t;

        clock_gettime(CLOCK_BOOTTIME, &t);
        return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

char *upkeep_paused_text(const struct config *c) {
        char now[TIME_TEXT_SIZE];
        CLEANUP(json_decrefp)
        json_t *o = json_pack("{s:i, s:s, s:s}", "format", 1, "node", c->node_name, "since",
                              time_text((struct timespec){ .tv_sec = time(NULL) }, now));

        return o ? json_dumps(o, JSON_COMPACT) : NULL;
}

int upkeep_etcd_init(struct upkeep_etcd *x, const struct config *c, struct error *e) {
        return etcd_own_client(c, "", CALL_MS, &x->files, &x->client, e);
}

/* What was seen of the others counts for some seconds only. */
static struct etcd_client reader(const struct upkeep_etcd *x) {
        struct etcd_client client = x->client;

        client.timeout_ms = LOOK_MS;
        return client;
}

enum turn_read facts_record(struct upkeep_etcd *x, struct turn_record *ret, uint64_t *ret_revision) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        struct etcd_client client = reader(x);
        struct error e;

        *ret = (struct turn_record){ 0 };
        *ret_revision = x->at = 0;
        if (etcd_get(&client, TURN_KEY, &v, &e) < 0)
                return TURN_UNREAD;
        *ret_revision = v.revision;
        x->at = v.at;
        /* What is no record at all is no free turn either. */
        return v.revision == 0 || turn_record_parse(v.data, v.size, ret) == 0 ? TURN_READ : TURN_NEWER;
}

static bool is_paused(const struct upkeep_etcd *x) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        struct etcd_client client = reader(x);
        struct error e;

        return etcd_get(&client, UPKEEP_PAUSED, &v, &e) == 0 && v.revision > 0;
}

/* Whether its agent speaks, and is in a step, by the agent of this machine. Where agents do not speak with
 * one another (no virtual address, plain VRRP), who answers is heard. */
static void hear(const struct aside *aside, struct turn_master *m) {
        const json_t *said = aside_member(aside, m->name);
        bool silent = json_array_size(json_object_get(aside->report, "members")) < 2;

        m->heard = m->self || json_is_true(json_object_get(said, "session")) ||
                   (silent && (m->answers || m->in_step));
        m->busy = !m->self && m->heard && json_is_true(json_object_get(said, "upkeep"));
}

static void take_masters(const struct look *l, const struct aside *aside, struct turn_facts *f) {
        for (f->n_masters = 0; f->n_masters < l->n && f->n_masters < TURN_MASTERS; f->n_masters++) {
                const struct look_master *from = &l->v[f->n_masters];
                struct turn_master *m = &f->masters[f->n_masters];

                *m = (struct turn_master){ .self = from->self,
                                           .witness = from->witness,
                                           .voter = from->votes,
                                           .in_step = from->in_step,
                                           .room = etcd_space_has_room(&from->space),
                                           .answers = from->serves };
                snprintf(m->name, sizeof m->name, "%s", *from->name ? from->name : from->address);
                hear(aside, m);
        }
}

static bool goes_down(void) {
        struct error e;

        return shutdown_pending(&e) != 0; /* a systemd that does not answer is on its way */
}

/* Of what a person asked for: by the note, which is written when it begins. */
static enum turn_effect effect_of_command(const struct turn_journal *j, const struct upkeep_note *n,
                                          const char *boot) {
        if (n->id != j->id)
                return TURN_NOT_DONE;
        if (j->due.step == TURN_STEP_COMMAND) {
                if (strcmp(n->boot, boot) != 0)
                        return TURN_DONE;
                return upkeep_note_runs(n, boot) || goes_down() ? TURN_RUNNING : TURN_DONE;
        }
        return !n->ended || goes_down() ? TURN_RUNNING : TURN_DONE;
}

void facts_gather(const struct config *c, struct upkeep_etcd *x, const struct turn_journal *j,
                  struct look *look, struct turn_facts *ret) {
        CLEANUP(aside_done) struct aside aside;
        struct upkeep_note note;
        struct error e;

        etcd_own_pick(c, &x->client);
        *ret = (struct turn_facts){ .looked_us = upkeep_now_us(), .wall_s = time(NULL) };
        snprintf(ret->node, sizeof ret->node, "%s", c->node_name);
        boot_id(ret->boot);
        if (getrandom(&ret->random, sizeof ret->random, 0) != sizeof ret->random || !ret->random)
                ret->random = ret->looked_us | 1;
        aside_read(c, &aside);
        aside_tell(c, &aside, turn_busy(j));
        ret->lease = config_by_majority(c);
        ret->standby = aside.standby;
        ret->address = aside.address;
        look_around(c, look, &e);
        ret->well = look->well;
        ret->full = look->full;
        ret->no_disk = space_no_disk(c, look, &e);
        take_masters(look, &aside, ret);
        ret->read = facts_record(x, &ret->record, &ret->revision);
        ret->paused = ret->read != TURN_UNREAD && is_paused(x);
        if (upkeep_note_load(&note, &e) < 0)
                note = (struct upkeep_note){ 0 };
        ret->ended = note.id && note.id == j->id && note.ended;
        if (j->due.step == TURN_STEP_COMMAND || j->due.step == TURN_STEP_MAINTENANCE)
                ret->effect = effect_of_command(j, &note, ret->boot);
        else if (j->due.step == TURN_STEP_DEFRAGMENT)
                ret->effect = space_effect(j, look);
        else if (turn_step_is_new(j->due.step))
                ret->effect = TURN_RUNNING; /* unless the runner's guest knows better */
        else
                ret->effect = restart_effect(c, j->due.step);
        ret->proof = look->well ? TURN_IS_PROVEN : TURN_NO_PROOF;
        ret->now_us = upkeep_now_us();
}
