/* The operator, the faults, and the check of the claims. */
#include "tests/sim/key_world.h"

enum { EVENTS = 2500, CALM_ROUNDS = 400, SPARE = 16 };

static struct ks_master *any_master(struct ks_world *w) {
        return &w->masters[ks_below(w, KS_MASTERS)];
}

static bool is_up(const struct ks_master *m) {
        return m->role == KS_LISTED && m->on;
}

static ks_set set_of_data(const struct ks_data *data) {
        ks_set set = data->history;

        for (unsigned i = 0; i < KS_SECRETS; i++)
                set |= 1U << data->secrets[i];
        return set;
}

/* A master that is off counts with its manifest, because it may start at any moment. */
static bool check(struct ks_world *w) {
        const ks_set used = set_of_data(&w->data);
        ks_set accepted = ~0U, active = 0;

        for (const struct ks_master *m = w->masters; m < w->masters + KS_MASTERS; m++) {
                const struct key_state *states[] = { &m->manifest, m->serves ? &m->api : &m->manifest };

                for (size_t i = 0; m->role == KS_LISTED && i < ARRAY_SIZE(states); i++) {
                        const ks_set set = ks_set_of(w, states[i]);

                        w->violated[KS_K3] |= (set & ~m->ring) != 0;
                        accepted &= set;
                        active |= 1U << ks_index(w, states[i]->v[0]);
                }
        }
        w->violated[KS_K2] |= (active & ~accepted) != 0;
        w->violated[KS_K3] |= (used & ~accepted) != 0;
        return !memchr(w->violated, true, sizeof w->violated);
}

/* ---- the operator ---- */

static json_t *generation_with(struct ks_world *w, const struct key_state *s) {
        w->generations[++w->record.last] = *s;
        return json_pack("{s:I}", "number", (json_int_t)w->record.last);
}

static void start(struct ks_world *w) {
        struct record *d = &w->record;

        json_decref(d->order);
        d->order = ks_listed(w);
        if (record_desired(d))
                progress_begin(d, d->id + 1);
}

static void request(struct ks_world *w, struct ks_master *m, enum key_request what, bool hold) {
        struct key_state now = *ks_state(w, w->record.current_gen), stages[KEY_STAGES];
        struct key_id goal;
        struct error e;
        int n;

        if (!key_goal(&now, what, &goal)) {
                if (keyring_generate(&w->providers[w->n_providers], &goal, &e) < 0)
                        abort();
                m->ring |= 1U << w->n_providers++;
        }
        n = key_stages(&now, goal, stages);
        ks_tell(w, "the operator on %s asks for provider %u%s", m->name, ks_index(w, goal),
                hold ? ", --hold" : "");
        for (int i = 0; i < n && (!hold || stages[i].has_next); now = stages[i++]) {
                json_t *g = generation_with(w, &stages[i]);

                if (key_drops(&now, &stages[i]))
                        generation_set_rewrites(g);
                json_array_append_new(w->record.route, g);
        }
        start(w);
}

/* Applies the file of an earlier generation with --overwrite, as `config undo` also may. */
static void apply_old_file(struct ks_world *w) {
        const struct key_state *given = &w->generations[1 + ks_below(w, (unsigned)w->record.last)];
        const struct key_state s = key_kept(ks_state(w, w->record.current_gen), given);

        ks_tell(w, "the operator applies an old file");
        json_array_append_new(w->record.route, generation_with(w, &s));
        start(w);
}

static void operate(struct ks_world *w, struct ks_master *m) {
        CLEANUP(jread_decref) json_t *listed = ks_listed(w);
        struct record *d = &w->record;
        const unsigned choice = ks_below(w, 12);

        if (!record_desired(d)) {
                if (w->n_providers + 2 >= KS_PROVIDERS || d->last + SPARE >= KS_GENERATIONS)
                        return;
                if (choice < 3)
                        apply_old_file(w);
                else
                        request(w, m, (enum key_request)(choice % 3), choice > 8);
        } else if (d->stage == RECORD_HALTED && choice > 3) {
                ks_tell(w, "the operator retries");
                progress_again(d);
        } else if (choice == 0 && (!d->back || d->alone)) {
                ks_tell(w, "the operator rolls back");
                w->count[KS_UNDONE]++;
                progress_undo(d, listed);
        }
}

/* Puts back a master's manifest and configuration from before a held read stage. */
static void restore_files(struct ks_world *w, struct ks_master *m) {
        struct key_state s = *ks_state(w, w->record.current_gen);

        if (record_desired(&w->record) || !s.has_next ||
            set_of_data(&w->data) & 1U << ks_index(w, s.v[s.n - 1]))
                return;
        ks_tell(w, "the operator restores old files on %s", m->name);
        w->count[KS_RESTORED]++;
        s.n--;
        s.has_next = false;
        m->manifest = m->config = s;
}

/* ---- machines ---- */

static void lose_power(struct ks_world *w, struct ks_master *m) {
        const struct record *d = &w->record;
        const json_t *g = record_desired(d);

        if (g && m->role == KS_LISTED)
                w->count[d->stage == RECORD_PREPARE   ? KS_LOSS_PREPARE
                         : d->stage == RECORD_REWRITE ? KS_LOSS_REWRITE
                         : generation_rewrites(g)     ? KS_LOSS_CLOSE
                         : ks_state(w, g)->has_next   ? KS_LOSS_READ
                                                      : KS_LOSS_WRITE]++;
        ks_tell(w, "%s loses power", m->name);
        m->on = m->serves = false;
        m->purge = (struct ks_purge){ 0 };
}

static void wipe(struct ks_world *w, struct ks_master *m) {
        const unsigned name = ks_below(w, 1000000);

        *m = (struct ks_master){ .on = true, .ring = 1, .manifest = KEY_STATE_OFF, .config = KEY_STATE_OFF };
        snprintf(m->name, sizeof m->name, "%c%u", (char)('a' + (m - w->masters)), name);
}

/* Any time may pass between the enrollment and the addition to the member list. */
static void join(struct ks_world *w, struct ks_master *m, const struct ks_master *from) {
        const struct key_state *current = ks_state(w, w->record.current_gen);
        const json_t *desired = record_desired(&w->record);

        if (m->role == KS_ABSENT && is_up(from) && !record_desired(&w->record)) {
                m->role = KS_ENROLLED;
                m->manifest = m->config = from->config;
                m->ring |= ks_set_of(w, &from->config) & from->ring;
        } else if (m->role == KS_ENROLLED &&
                   !key_may_join(&m->config, current, desired ? ks_state(w, desired) : current)) {
                wipe(w, m);
        } else if (m->role == KS_ENROLLED) {
                ks_tell(w, "%s joins", m->name);
                w->count[record_desired(&w->record) ? KS_JOINED_LATE : KS_JOINED]++;
                m->role = KS_LISTED;
        }
}

static void remove_master(struct ks_world *w, struct ks_master *m, const struct ks_master *by) {
        if (m->role != KS_LISTED || m == by || !is_up(by))
                return;
        ks_tell(w, "%s is removed", m->name);
        w->count[KS_REMOVED]++;
        wipe(w, m);
}

static void take_snapshot(struct ks_world *w, const struct ks_master *m) {
        w->snapshot.taken = true;
        w->snapshot.data = w->data;
        w->snapshot.ring = m->ring;
        w->violated[KS_K3] |= (set_of_data(&w->data) & ~m->ring) != 0;
}

static void restart_record(struct ks_world *w, const struct key_state *s) {
        struct record *d = &w->record;

        json_decref(d->current_gen);
        d->current_gen = generation_with(w, s);
        json_array_clear(d->route);
}

/* The API server is stopped until the recovery is complete, so its writes count as one. */
static void recover(struct ks_world *w, struct ks_master *m) {
        struct key_state used = KEY_STATE_OFF, s;
        struct ks_data data = w->snapshot.taken && ks_below(w, 4) ? w->snapshot.data : w->data;

        data.history = 0;
        for (unsigned i = 0; i < KS_SECRETS; i++) {
                const struct key_id id =
                        data.secrets[i] ? w->providers[data.secrets[i]].v[0].id : KEY_STATE_OFF.v[0];

                if (i == 0)
                        used.v[0] = id;
                key_state_accept(&used, id);
        }
        if (w->record.last + SPARE >= KS_GENERATIONS || !key_recovered(&m->manifest, &m->config, &used, &s))
                return;
        ks_tell(w, "%s recovers", m->name);
        w->count[set_of_data(&data) & ~ks_set_of(w, &m->manifest) ? KS_RECOVERED_OLD : KS_RECOVERED]++;
        for (struct ks_master *o = w->masters; o < w->masters + KS_MASTERS; o++)
                if (o != m && o->role == KS_LISTED)
                        wipe(w, o);
        m->ring |= w->snapshot.ring & ks_set_of(w, &s);
        m->manifest = m->config = s;
        m->serves = false;
        w->data = data;
        restart_record(w, &s);
}

/* ---- one history ---- */

static void happen(struct ks_world *w) {
        struct ks_master *m = any_master(w);
        const unsigned dice = ks_below(w, 1000);

        if (dice < 800)
                ks_step(w, m);
        else if (dice < 860 && m->serves)
                ks_write(w, m, ks_below(w, KS_SECRETS));
        else if (dice >= 860 && dice < 880 && m->on)
                lose_power(w, m);
        else if (dice >= 880 && dice < 947)
                m->on = true;
        else if (dice >= 947 && dice < 950 && is_up(m))
                restore_files(w, m);
        else if (dice >= 950 && dice < 975 && is_up(m))
                operate(w, m);
        else if (dice >= 975 && dice < 992)
                join(w, m, any_master(w));
        else if (dice >= 992 && dice < 996)
                remove_master(w, m, any_master(w));
        else if (dice >= 996 && dice < 999 && is_up(m))
                take_snapshot(w, m);
        else if (dice == 999 && is_up(m))
                recover(w, m);
}

static bool settle(struct ks_world *w) {
        for (unsigned i = 0; i < CALM_ROUNDS && record_desired(&w->record) && check(w); i++)
                for (struct ks_master *m = w->masters; m < w->masters + KS_MASTERS; m++)
                        ks_step(w, m);
        return !record_desired(&w->record);
}

/* The operator rolls back what cannot complete, repairs all masters, and enables encryption. */
static bool complete(struct ks_world *w) {
        CLEANUP(jread_decref) json_t *listed = ks_listed(w);
        struct ks_master *first = NULL;

        w->calm = true;
        for (struct ks_master *m = w->masters; m < w->masters + KS_MASTERS; m++) {
                m->on = true;
                first = m->role == KS_LISTED ? m : first;
        }
        if (!settle(w))
                progress_undo(&w->record, listed);
        if (!first || !settle(w))
                return false;
        apply_old_file(w);
        if (!settle(w))
                return false;
        request(w, first, KEY_ENABLE, false);
        return settle(w) && first->manifest.n == 1 && !(set_of_data(&w->data) & 1);
}

void ks_history(struct ks_world *w, unsigned long seed, FILE *story) {
        *w = (struct ks_world){
                .random = seed, .story = story, .n_providers = 1, .record.route = json_array()
        };
        restart_record(w, &KEY_STATE_OFF);
        for (unsigned i = 0; i < KS_MASTERS; i++) {
                wipe(w, &w->masters[i]);
                w->masters[i].role = i < 3 ? KS_LISTED : KS_ABSENT;
        }
        for (unsigned i = 0; i < EVENTS && check(w); i++)
                happen(w);
        if (check(w) && !complete(w) && check(w))
                w->violated[KS_END] = true;
        record_done(&w->record);
}
