/* The operator and the faults. */
#include "tests/sim/rotation_world.h"

enum { EVENTS = 5000, CALM_ROUNDS = 1000, SPARE = 24 };
enum verb { START, FINISH, UNDO };

static struct rs_master *any_master(struct rs_world *w) {
        return &w->masters[rs_below(w, RS_MASTERS)];
}

/* ---- the operator ---- */

static json_t *generation_with(struct rs_world *w, const struct rotations *s) {
        w->generations[++w->record.last] = *s;
        return json_pack("{s:I}", "number", (json_int_t)w->record.last);
}

static void start(struct rs_world *w, const struct rotations *route, size_t n) {
        struct record *d = &w->record;

        for (size_t i = 0; i < n; i++)
                json_array_append_new(d->route, generation_with(w, &route[i]));
        json_decref(d->order);
        d->order = rs_listed(w);
        progress_begin(d, d->id + 1);
}

static enum rotation_method method_of(const struct rs_world *w, enum pki_kind kind,
                                      const struct rotation *r) {
        return kind == PKI_KIND_SERVICE_ACCOUNT || !rotation_is_open(r) ||
                               w->versions[rs_index(r->new)].crosses
                       ? ROTATION_BRIDGED
                       : ROTATION_UNBRIDGED;
}

/* The checks of agent/lifecycle/features/rotation/users.c. The operator abandons some workers that are off.
 */
static bool is_allowed(struct rs_world *w, const struct rotations *now, const struct rotations *next) {
        const struct rotation *from = &now->v[PKI_KIND_CLUSTER], *to = &next->v[PKI_KIND_CLUSTER];
        const enum rotation_method method = method_of(w, PKI_KIND_CLUSTER, from);

        if ((rotation_needs_pods(from, to, method, w->pod.returned) && !w->pod.fresh) ||
            (rotation_drops(&now->v[PKI_KIND_SERVICE_ACCOUNT], &next->v[PKI_KIND_SERVICE_ACCOUNT]) &&
             !w->tokens_fresh && RS_RULE(TOKENS)))
                return false;
        for (struct rs_worker *x = w->workers; x < w->workers + RS_WORKERS; x++) {
                if (rotation_same(from, to) || !rotation_needs_workers(from, to, method) || x->abandoned ||
                    rotation_same(&x->report, from))
                        continue;
                if (x->on || rs_below(w, 4) > 0)
                        return false;
                w->count[RS_ABANDONED]++;
                x->abandoned = true;
        }
        w->count[RS_UNBRIDGED] += method == ROTATION_UNBRIDGED && to->stage == ROTATION_ISSUE;
        return true;
}

static void begin(struct rs_world *w, struct rs_master *m, enum pki_kind kind, enum rotation_method method,
                  struct rotation *r) {
        const unsigned old = m->files[kind].key, new = w->n_versions++;
        const struct rotation now = *r;

        if (kind == PKI_KIND_SERVICE_ACCOUNT)
                method = ROTATION_BRIDGED;
        w->versions[new] = method == ROTATION_SAME_KEY ? w->versions[old]
                           : method == ROTATION_BRIDGED
                                   ? (struct rs_version){ new, RS_BIT(w->versions[old].key) }
                                   : (struct rs_version){ new, 0 };
        m->ring |= RS_BIT(new);
        (void)rotation_begin(&now, rs_id(old), rs_id(new), method, r);
}

/* Follows agent/lifecycle/features/rotation/route.c. `kinds` is a mask. */
static void request(struct rs_world *w, struct rs_master *m, enum verb verb, unsigned kinds,
                    enum rotation_method method) {
        static bool (*const next[])(const struct rotation *,
                                    struct rotation *) = { rotation_issue, rotation_finish, rotation_undo };
        const struct rotations *now = rs_state(w, w->record.current_gen);
        struct rotations route[2], s = *now;
        bool stops = false;
        size_t n = 0;

        for (enum pki_kind k = 0; k < PKI_KINDS; k = rs_next_kind(k))
                if (verb == START && kinds >> k & 1 && !rotation_is_open(&s.v[k])) {
                        begin(w, m, k, method, &s.v[k]);
                        stops |= s.v[k].stage == ROTATION_TRUST;
                }
        if (!rotations_same(&s, now))
                route[n++] = s;
        for (enum pki_kind k = 0; k < PKI_KINDS; k = rs_next_kind(k))
                if (kinds >> k & 1 && !stops)
                        (void)next[verb](&(struct rotation[]){ s.v[k] }[0], &s.v[k]);
        if (!rotations_same(&s, n ? &route[0] : now))
                route[n++] = s;
        if (n == 0 || !is_allowed(w, now, &s))
                return;
        rs_tell(w, "the operator on %s asks for %s, %s, %s", m->name, rotation_stage_word(s.v[0].stage),
                rotation_stage_word(s.v[PKI_KIND_ETCD].stage),
                rotation_stage_word(s.v[PKI_KIND_SERVICE_ACCOUNT].stage));
        start(w, route, n);
}

/* The model has no files for a kind that loses its record, so it uses only files that have all records. */
static void apply_old_file(struct rs_world *w) {
        const struct rotations *given = &w->generations[1 + rs_below(w, (unsigned)w->record.last)];
        const struct rotations s = rotation_kept(rs_state(w, w->record.current_gen), given);

        for (enum pki_kind k = 0; k < PKI_KINDS; k = rs_next_kind(k))
                if (given->v[k].stage == ROTATION_NONE)
                        return;
        rs_tell(w, "the operator applies an old file");
        start(w, &s, 1);
}

static void operate(struct rs_world *w, struct rs_master *m) {
        static const enum verb verbs[] = { START, START, START, FINISH, FINISH, FINISH, FINISH, UNDO, UNDO };
        CLEANUP(jread_decref) json_t *listed = rs_listed(w);
        struct record *d = &w->record;
        const unsigned choice = rs_below(w, 40), way = rs_below(w, 8);

        if (!record_desired(d)) {
                if (w->n_versions + SPARE / 2 >= RS_VERSIONS || d->last + SPARE >= RS_GENERATIONS)
                        return;
                if (choice < 4)
                        apply_old_file(w);
                else
                        request(w, m, verbs[choice % ARRAY_SIZE(verbs)],
                                rs_below(w, 2) ? ~0U : rs_below(w, 16),
                                way < 3 ? (enum rotation_method)way : ROTATION_BRIDGED);
        } else if (d->stage == RECORD_HALTED && choice > 10) {
                rs_tell(w, "the operator retries");
                progress_again(d);
        } else if ((choice == 0 || d->stage == RECORD_HALTED) && (!d->back || d->alone)) {
                rs_tell(w, "the operator rolls back");
                w->count[RS_ROLLED_BACK]++;
                progress_undo(d, listed);
        }
}

/* ---- machines ---- */

static void switch_off(struct rs_master *m) {
        m->on = m->booted = m->etcd.runs = m->api.runs = m->kubelet.runs = false;
}

static void lose_power(struct rs_world *w, struct rs_master *m) {
        w->count[RS_LOSS_PREPARE] += record_desired(&w->record) && w->record.stage == RECORD_PREPARE;
        for (enum pki_kind k = 0; k < PKI_KINDS; k = rs_next_kind(k)) {
                w->count[RS_LOSS_CA] +=
                        m->role == RS_LISTED && m->files[k].key != rs_index(m->files[k].view.issuer);
                w->count[RS_LOSS_LEAF] += m->files[k].leaf.half;
        }
        rs_tell(w, "%s loses power", m->name);
        switch_off(m);
}

static void wipe(struct rs_world *w, struct rs_master *m) {
        *m = (struct rs_master){ .on = true };
        snprintf(m->name, sizeof m->name, "%c%u", (char)('a' + (m - w->masters)), rs_below(w, 1000000));
}

static void give_files(const struct rs_world *w, struct rs_master *m, enum pki_kind kind,
                       struct pki_trust_set view) {
        const struct rs_version *v = &w->versions[rs_index(view.issuer)];

        m->files[kind] = (struct rs_files){ .key = rs_index(view.issuer),
                                            .view = view,
                                            .leaf = { v->key, v->crosses, RS_BIT(v->key), false } };
        m->ring |= RS_BIT(rs_index(view.issuer)) | (*view.other.v ? RS_BIT(rs_index(view.other)) : 0);
}

static bool is_settled(const struct rs_master *m) {
        for (enum pki_kind k = 0; k < PKI_KINDS; k = rs_next_kind(k))
                if (m->files[k].marked)
                        return false;
        return rs_is_up(m) && m->api.runs;
}

/* Any time may pass between the enrollment and the addition to the member list. */
static void join(struct rs_world *w, struct rs_master *m, const struct rs_master *from) {
        const struct rotations *now = rs_state(w, w->record.current_gen);

        if (m->role == RS_ABSENT && is_settled(from) && !record_desired(&w->record)) {
                m->role = RS_ENROLLED;
                m->manifests = m->config = from->config;
                for (enum pki_kind k = 0; k < PKI_KINDS; k = rs_next_kind(k))
                        give_files(w, m, k, from->files[k].view);
        } else if (m->role == RS_ENROLLED &&
                   !rotation_may_join(&m->config, now,
                                      record_desired(&w->record) ? rs_state(w, record_desired(&w->record))
                                                                 : now)) {
                w->count[RS_REFUSED]++;
                wipe(w, m);
        } else if (m->role == RS_ENROLLED) {
                rs_tell(w, "%s joins", m->name);
                w->count[RS_JOINED] += rotation_is_open(&now->v[PKI_KIND_CLUSTER]);
                m->role = RS_LISTED;
        }
}

static void remove_master(struct rs_world *w, struct rs_master *m, const struct rs_master *by) {
        if (m->role != RS_LISTED || m == by || !rs_is_up(by))
                return;
        rs_tell(w, "%s is removed", m->name);
        wipe(w, m);
}

/* A restored master is broken by itself. The claim is that no rollout takes it for a sound one. */
static void use_image(struct rs_world *w, struct rs_master *m, const struct rs_master *other) {
        if (record_desired(&w->record) || !is_settled(m))
                return;
        if (strcmp(w->image.name, m->name) != 0) {
                w->image = *m;
        } else if (m != other && rs_is_up(other) && !rotations_same(&w->image.config, &m->config)) {
                rs_tell(w, "%s is restored from an image", m->name);
                w->count[RS_RESTORED]++;
                *m = w->image;
                switch_off(m);
                m->stale = true;
                w->image = (struct rs_master){ 0 };
        }
}

static void restart_record(struct rs_world *w, const struct rotations *s) {
        struct record *d = &w->record;

        json_decref(d->current_gen);
        d->current_gen = generation_with(w, s);
        json_array_clear(d->route);
}

/* The control plane is stopped meanwhile, so the writes count as one. */
static void match_configuration(struct rs_world *w, struct rs_master *m) {
        const struct rotations *from = &m->plan.from, *to = &m->plan.to;
        const bool new = rotations_same(&m->config, to);

        for (enum pki_kind k = 0; k < PKI_KINDS; k = rs_next_kind(k))
                while (!rotation_same(&from->v[k], &to->v[k]) &&
                       rs_install(w, m, k,
                                  new ? rotation_trust(&to->v[k])
                                      : rotation_trust_before(&from->v[k], &to->v[k])))
                        ;
        m->manifests = m->config;
}

/* The age of the data does not matter, because the master's files and configuration stay. */
static void recover(struct rs_world *w, struct rs_master *m) {
        if (w->record.last + SPARE >= RS_GENERATIONS || !rs_is_up(m))
                return;
        rs_tell(w, "%s recovers", m->name);
        w->count[RS_RECOVERED] += record_desired(&w->record) != NULL;
        for (struct rs_master *o = w->masters; o < w->masters + RS_MASTERS; o++)
                if (o != m)
                        wipe(w, o);
        switch_off(m);
        if (RS_RULE(RECOVER))
                match_configuration(w, m);
        w->pod.fresh = w->tokens_fresh = false;
        w->pod.returned = true;
        restart_record(w, &m->config);
}

static void rejoin_worker(struct rs_world *w, struct rs_worker *x, const struct rs_master *from) {
        const struct pki_trust_set *view = &from->files[PKI_KIND_CLUSTER].view;

        if (is_settled(from) && !record_desired(&w->record))
                *x = (struct rs_worker){ .on = true,
                                         .trust = RS_RULE(BUNDLE) ? rs_trust(w, view)
                                                                  : RS_BIT(rs_key(w, view->issuer)),
                                         .signer = rs_key(w, view->issuer) };
}

static void disturb_worker(struct rs_world *w, struct rs_worker *x) {
        if (x->abandoned) {
                rejoin_worker(w, x, any_master(w));
                return;
        }
        w->count[RS_LOSS_WORKER] += x->on && x->applying;
        x->on = !x->on && rs_below(w, 3) > 0;
        x->applying = x->kubelet.runs = false;
}

/* A token comes from any API server. An hour has passed only if no rollout is in progress. */
static void disturb_pod(struct rs_world *w, const struct rs_master *m, bool restart) {
        if (!rs_is_up(m) || !m->api.runs)
                return;
        w->pod.token = m->api.token_signer;
        w->tokens_fresh = !record_desired(&w->record);
        if (restart) {
                w->pod.trust = m->api.pod_trust;
                w->pod.fresh = true;
        }
        rs_tell(w, "the pod has a token of %u, and accepts %#llx", w->pod.token,
                (unsigned long long)w->pod.trust);
}

/* ---- one history ---- */

static void happen(struct rs_world *w) {
        struct rs_master *m = any_master(w);
        struct rs_worker *x = &w->workers[rs_below(w, RS_WORKERS)];
        const unsigned dice = rs_below(w, 2000);

        if (dice < 1500)
                rs_step(w, m);
        else if (dice < 1720)
                rs_step_worker(w, x, m);
        else if (dice < 1735 && m->on)
                lose_power(w, m);
        else if (dice >= 1735 && dice < 1850)
                m->on = true;
        else if (dice >= 1850 && dice < 1920 && rs_is_up(m))
                operate(w, m);
        else if (dice >= 1920 && dice < 1935)
                join(w, m, any_master(w));
        else if (dice >= 1935 && dice < 1939)
                remove_master(w, m->stale ? m : any_master(w), any_master(w));
        else if (dice >= 1939 && dice < 1955 && (x->on ? rs_below(w, 3) == 0 : true))
                disturb_worker(w, x);
        else if (dice >= 1955 && dice < 1985)
                disturb_pod(w, m, dice < 1963);
        else if (dice >= 1985 && dice < 1998)
                m->stale ? remove_master(w, m, any_master(w)) : use_image(w, m, any_master(w));
        else if (dice >= 1998)
                recover(w, m);
}

static bool settle(struct rs_world *w, const struct rs_master *first) {
        for (unsigned i = 0, rest = 0; i < CALM_ROUNDS && rest < 20 && rs_check(w); i++) {
                for (struct rs_master *m = w->masters; m < w->masters + RS_MASTERS; m++)
                        rs_step(w, m);
                for (struct rs_worker *x = w->workers; x < w->workers + RS_WORKERS; x++)
                        rs_step_worker(w, x, first);
                rest = record_desired(&w->record) ? 0 : rest + 1;
        }
        disturb_pod(w, first, true);
        return !record_desired(&w->record);
}

static struct rs_master *calm_down(struct rs_world *w) {
        struct rs_master *first = NULL;

        w->calm = true;
        for (struct rs_master *m = w->masters; m < w->masters + RS_MASTERS; m++) {
                if (m->stale)
                        wipe(w, m);
                m->on = true;
                first = m->role == RS_LISTED ? m : first;
        }
        for (struct rs_worker *x = w->workers; x < w->workers + RS_WORKERS; x++)
                x->on = true;
        return first;
}

static unsigned open_kinds(const struct rs_world *w) {
        unsigned kinds = 0;

        for (enum pki_kind k = 0; k < PKI_KINDS; k = rs_next_kind(k))
                kinds |= (unsigned)rotation_is_open(&rs_state(w, w->record.current_gen)->v[k]) << k;
        return kinds;
}

/* The operator rolls back what cannot complete, and completes each open rotation. A whole rotation follows.
 */
static bool complete(struct rs_world *w) {
        static const enum verb verbs[] = { START, FINISH, UNDO, FINISH };
        struct rs_master *first = calm_down(w);
        CLEANUP(jread_decref) json_t *listed = rs_listed(w);

        if (first && !settle(w, first))
                progress_undo(&w->record, listed);
        for (unsigned i = 0; first && i < PKI_KINDS * ARRAY_SIZE(verbs) && settle(w, first); i++)
                request(w, first, verbs[i % ARRAY_SIZE(verbs)], open_kinds(w) & 1U << i / ARRAY_SIZE(verbs),
                        ROTATION_BRIDGED);
        if (!first || !settle(w, first) || open_kinds(w))
                return false;
        first->etcd.stops = 0;
        for (enum verb verb = START; verb <= FINISH; verb++) {
                request(w, first, verb, ~0U, ROTATION_BRIDGED);
                if (!record_desired(&w->record) || !settle(w, first) || w->record.result != RECORD_VERIFIED)
                        return false;
        }
        return first->etcd.stops == 1;
}

static void create(struct rs_world *w) {
        restart_record(w, &(struct rotations){ 0 });
        for (; w->n_versions < PKI_KINDS; w->n_versions++)
                w->versions[w->n_versions].key = w->n_versions;
        for (unsigned i = 0; i < RS_MASTERS; i++) {
                wipe(w, &w->masters[i]);
                w->masters[i].role = i < 3 ? RS_LISTED : RS_ABSENT;
                for (enum pki_kind k = 0; k < PKI_KINDS; k = rs_next_kind(k))
                        give_files(w, &w->masters[i], k, (struct pki_trust_set){ .issuer = rs_id(k) });
        }
        for (unsigned i = 0; i < RS_WORKERS; i++)
                w->workers[i] = (struct rs_worker){ .on = true, .trust = RS_BIT(PKI_KIND_CLUSTER) };
        w->pod.trust = RS_BIT(PKI_KIND_CLUSTER);
        w->pod.token = PKI_KIND_SERVICE_ACCOUNT;
        w->pod.fresh = true;
}

void rs_history(struct rs_world *w, unsigned long seed, FILE *story) {
        *w = (struct rs_world){ .random = seed, .story = story, .record.route = json_array() };
        create(w);
        for (unsigned i = 0; i < EVENTS && rs_check(w); i++)
                happen(w);
        if (rs_check(w) && !complete(w) && rs_check(w))
                w->violated[RS_K5] = true;
        record_done(&w->record);
}
