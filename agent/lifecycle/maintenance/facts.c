#include "agent/lifecycle/maintenance/facts.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/clients/shutdown.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/time_text.h"
#include "agent/failover/nodes/verdict.h"
#include "agent/lifecycle/maintenance/defrag.h"
#include "agent/lifecycle/maintenance/delay.h"
#include "agent/lifecycle/maintenance/restart.h"
#include "agent/lifecycle/maintenance/standby.h"
#include "agent/lifecycle/maintenance/state.h"
#include "agent/lifecycle/maintenance/work.h"
#include <sys/random.h>
#include <time.h>

enum { CALL_MS = 9000 }; /* long enough for a write to receive etcd's own result */

uint64_t facts_now_us(void) {
        struct timespec t;

        clock_gettime(CLOCK_BOOTTIME, &t);
        return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

char *facts_paused_text(const struct config *c) {
        char now[TIME_TEXT_SIZE];
        CLEANUP(json_decrefp)
        json_t *o = json_pack("{s:i, s:s, s:s}", "format", 1, "node", c->node_name, "since",
                              time_text((struct timespec){ .tv_sec = time(NULL) }, now));

        return o ? json_dumps(o, JSON_COMPACT) : NULL;
}

int facts_etcd_init(struct facts_etcd *x, const struct config *c, struct error *e) {
        *x->detour = '\0';
        x->detour_until_us = 0;
        return etcd_own_client(c, "", CALL_MS, &x->files, &x->client, e);
}

struct etcd_client facts_store(const struct facts_etcd *x) {
        struct etcd_client client = x->client;

        if (*x->detour)
                client.endpoint = x->detour;
        return client;
}

/* Returns a client with a short timeout, because a probe is valid for only a few seconds. */
static struct etcd_client reader(const struct facts_etcd *x) {
        struct etcd_client client = facts_store(x);

        client.timeout_ms = PROBE_TIMEOUT_MS;
        return client;
}

enum lock_read facts_record(struct facts_etcd *x, struct lock_record *ret, uint64_t *ret_revision) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        struct etcd_client client = reader(x);
        struct error e;

        *ret = (struct lock_record){ 0 };
        *ret_revision = x->at = 0;
        if (etcd_get(&client, LOCK_KEY, &v, &e) < 0)
                return LOCK_RECORD_UNREAD;
        *ret_revision = v.revision;
        x->at = v.at;
        /* An invalid record must not count as a free lock. */
        return v.revision == 0 || lock_record_parse(v.data, v.size, ret) == 0 ? LOCK_RECORD_READ
                                                                              : LOCK_RECORD_NEWER;
}

static bool is_paused(const struct facts_etcd *x) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        struct etcd_client client = reader(x);
        struct error e;

        return etcd_get(&client, FACTS_PAUSED_KEY, &v, &e) == 0 && v.revision > 0;
}

/* Asks the local agent whether this master's agent is reachable and has a step in progress. If the agents
 * do not communicate (no VIP, or plain VRRP), any master that responds counts as reachable. */
static void read_agent_state(const struct standby_state *standby_now, struct lock_master *m) {
        const json_t *entry = standby_member(standby_now, m->name);
        bool no_peers = json_array_size(json_object_get(standby_now->report, "members")) < 2;

        m->reachable = m->self || json_flag(entry, "session") || (no_peers && (m->answers || m->in_sync));
        m->busy = !m->self && m->reachable && json_flag(entry, "upkeep");
}

/* Either sign can be missing: the agents need a VIP, and the announcement needs node failover and the API. */
static bool is_leaving(const struct standby_state *standby_now, const struct loss_names *departing,
                       const struct lock_master *m) {
        const json_t *age_ms = json_object_get(standby_member(standby_now, m->name), "ageMs");

        for (size_t i = 0; i < departing->n; i++)
                if (!strcmp(departing->v[i], m->name))
                        return true;
        return !m->reachable && json_is_integer(age_ms) && json_integer_value(age_ms) < LOSS_DEPARTURE_MS;
}

static void read_delay(const struct standby_state *standby_now, struct master_probe *probed,
                       struct lock_master *m) {
        const struct delay delay = delay_without_self(standby_now, m->name);

        m->slow = m->in_sync && !m->self && delay_is_harmful(delay.ms, delay_of(standby_now, NULL).ms);
        if (m->slow)
                snprintf(probed->etcd_why, sizeof probed->etcd_why, "%s", delay.why);
}

void facts_masters(struct cluster_probe *probe, const struct standby_state *standby_now,
                   struct lock_facts *f) {
        struct loss_state nodes;

        if (loss_state_load(&nodes) < 0)
                nodes.departing.n = 0;
        for (f->n_masters = 0; f->n_masters < probe->n && f->n_masters < LOCK_MASTERS; f->n_masters++) {
                struct master_probe *from = &probe->v[f->n_masters];
                struct lock_master *m = &f->masters[f->n_masters];

                *m = (struct lock_master){ .self = from->self,
                                           .witness = from->witness,
                                           .voter = from->votes,
                                           .in_sync = from->in_sync,
                                           .room = etcd_space_has_room(&from->space),
                                           .answers = from->serves };
                snprintf(m->name, sizeof m->name, "%s", *from->name ? from->name : from->address);
                read_agent_state(standby_now, m);
                m->leaving = is_leaving(standby_now, &nodes.departing, m);
                read_delay(standby_now, from, m);
        }
}

/* The sizes are in etcd's metrics, which are expensive to read. A rollout's verification needs them only
 * during the NOSPACE alarm, and then also those of a member that has not reported the alarm yet. */
static void probe_for(const struct config *c, const struct lock_journal *j, struct probe_connections *kept,
                      struct cluster_probe *ret) {
        struct error unused;

        kept->skip_space = j->due.step == LOCK_STEP_ROLLOUT && j->phase == LOCK_VERIFYING && !j->rescue;
        (void)probe_masters(c, kept, ret, &unused); /* *ret shows a failure */
        if (!kept->skip_space || !ret->full)
                return;
        kept->skip_space = false;
        (void)probe_masters(c, kept, ret, &unused);
}

void facts_gather(const struct config *c, struct facts_etcd *x, struct probe_connections *kept,
                  const struct lock_journal *j, struct cluster_probe *probe, struct lock_facts *ret) {
        CLEANUP(standby_done) struct standby_state standby_now;
        struct state_note note;
        struct error e;

        etcd_own_pick(c, &x->client);
        *ret = (struct lock_facts){ .probed_us = facts_now_us(), .wall_s = time(NULL) };
        snprintf(ret->node, sizeof ret->node, "%s", c->node_name);
        boot_id(ret->boot);
        if (getrandom(&ret->random, sizeof ret->random, 0) != sizeof ret->random || !ret->random)
                ret->random = ret->probed_us | 1;
        standby_read(c, &standby_now);
        standby_set_busy(c, &standby_now, lock_busy(j), work_is_step(j->due.step));
        ret->lease = config_by_majority(c);
        ret->standby = standby_now.standby;
        ret->address = standby_now.address;
        kept->list_url = *x->detour ? x->detour : NULL;
        probe_for(c, j, kept, probe);
        ret->healthy = probe->healthy;
        ret->full = probe->full;
        ret->no_disk = defrag_needs_disk(c, probe, &e);
        facts_masters(probe, &standby_now, ret);
        ret->read = facts_record(x, &ret->record, &ret->revision);
        ret->paused = ret->read != LOCK_RECORD_UNREAD && is_paused(x);
        if (state_note_load(&note, &e) < 0)
                note = (struct state_note){ 0 };
        ret->ended = note.id && note.id == j->id && note.ended;
        if (work_is_step(j->due.step))
                ret->step.effect = work_effect(work_read(j).state);
        else if (j->due.step == LOCK_STEP_DEFRAGMENT)
                ret->step.effect = defrag_effect(j, probe);
        else if (j->due.step == LOCK_STEP_ROLLOUT)
                ret->step.effect = LOCK_RUNNING; /* unless the runner's step_ops report it */
        else
                ret->step.effect = restart_effect(c, j->due.step);
        ret->step.check = probe->healthy ? LOCK_CHECK_PASSED : LOCK_CHECK_PENDING;
        ret->now_us = facts_now_us();
}
