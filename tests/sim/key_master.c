/* One master in a rollout, in the order of agent/lifecycle/rollout/apply/stage.h. */
#include "tests/sim/key_world.h"
#include <stdarg.h>

static const uint8_t shared[PKI_AEAD_KEY] = { 1 };

void ks_tell(const struct ks_world *w, const char *fmt, ...) {
        va_list ap;

        if (!w->story)
                return;
        va_start(ap, fmt);
        vfprintf(w->story, fmt, ap);
        va_end(ap);
        fputc('\n', w->story);
}

unsigned ks_index(const struct ks_world *w, struct key_id id) {
        for (unsigned i = 1; i < w->n_providers; i++)
                if (key_id_same(w->providers[i].v[0].id, id))
                        return i;
        return 0;
}

ks_set ks_set_of(const struct ks_world *w, const struct key_state *s) {
        ks_set set = 0;

        for (size_t i = 0; i < s->n; i++)
                set |= 1U << ks_index(w, s->v[i]);
        return set;
}

json_t *ks_listed(const struct ks_world *w) {
        json_t *names = json_array();

        for (const struct ks_master *m = w->masters; m < w->masters + KS_MASTERS; m++)
                if (m->role == KS_LISTED)
                        json_array_append_new(names, json_string(m->name));
        return names;
}

void ks_write(struct ks_world *w, const struct ks_master *m, unsigned secret) {
        w->data.history |= 1U << w->data.secrets[secret];
        w->data.secrets[secret] = ks_index(w, m->api.v[0]);
        ks_tell(w, "%s writes Secret %u under provider %u", m->name, secret, w->data.secrets[secret]);
}

/* ---- preparing ---- */

static void put_into_etcd(struct ks_world *w, const char *text) {
        char hex[2 * RING_KEY_SIZE + 1];

        for (unsigned i = 1; i < w->n_providers; i++) {
                hex_encode(w->providers[i].v[0].secret, RING_KEY_SIZE, hex);
                w->violated[KS_K4] |= strstr(text, hex) != NULL;
        }
}

/* Stores one missing key, if a running master has all that are needed. */
static void fetch(struct ks_world *w, struct ks_master *m, ks_set needed) {
        const unsigned key = (unsigned)__builtin_ctz(needed & ~m->ring);
        CLEANUP(freep) char *answer = NULL;
        char request[KEYS_REQUEST_SIZE];
        uint8_t public[PKI_X25519_SIZE];
        struct vip_envelope_pair pair;
        struct keyring got = { 0 };
        bool answered = false;

        for (const struct ks_master *o = w->masters; o < w->masters + KS_MASTERS; o++)
                answered |= o->role == KS_LISTED && o->on && !(needed & ~o->ring);
        if (!answered || keys_request_make(shared, &pair, request) < 0 ||
            keys_request_open(shared, request, public) < 0 ||
            keys_answer_make(public, &w->providers[key], &answer) < 0)
                return;
        put_into_etcd(w, request);
        put_into_etcd(w, answer);
        if (keys_answer_open(&pair, answer, &got) == 0)
                m->ring |= 1U << ks_index(w, got.v[0].id);
        ks_tell(w, "%s stores key %u", m->name, key);
}

static void prepare(struct ks_world *w, struct ks_master *m, const json_t *listed) {
        struct record *d = &w->record;
        const struct key_state *from = ks_state(w, d->current_gen), *to = ks_state(w, record_desired(d));

        if (d->back) {
                progress_done(d, listed, m->name);
        } else if (!key_may_begin(&m->manifest, from, to) || !key_may_begin(&m->config, from, to)) {
                ks_tell(w, "%s refuses the stage", m->name);
                progress_fail(d, listed, m->name, "other keys");
        } else if (ks_set_of(w, to) & ~m->ring) {
                fetch(w, m, ks_set_of(w, to));
        } else {
                m->plan.id = d->id;
                m->plan.generation = generation_number(record_desired(d));
                m->plan.manifest = m->manifest;
                m->plan.config = m->config;
        }
}

/* ---- changing ---- */

static void scan(struct ks_world *w, struct ks_master *m) {
        struct ks_purge *p = &m->purge;

        if (w->data.secrets[p->next] != ks_index(w, ks_state(w, record_desired(&w->record))->v[0])) {
                ks_write(w, m, p->next);
                p->stale++;
        }
        if (++p->next < KS_SECRETS)
                return;
        p->clean = p->stale == 0;
        p->next = p->stale = 0;
}

static void purge(struct ks_world *w, struct ks_master *m, const json_t *listed) {
        struct record *d = &w->record;
        const int64_t generation = generation_number(record_desired(d));
        struct ks_purge *p = &m->purge;

        if (p->id != d->id || p->round != d->round || p->generation != generation)
                *p = (struct ks_purge){ .id = d->id, .round = d->round, .generation = generation };
        switch (key_purge_next(p->clean, p->compacted)) {
        case KEY_PURGE_REWRITE:
                scan(w, m);
                break;
        case KEY_PURGE_COMPACT:
                ks_tell(w, "%s compacts etcd", m->name);
                w->data.history = 0;
                p->compacted = true;
                break;
        case KEY_PURGE_DONE:
                progress_done(d, listed, m->name);
                break;
        }
}

static void move(struct ks_world *w, struct ks_master *m, const json_t *listed) {
        struct record *d = &w->record;
        const struct key_state *to = ks_state(w, record_desired(d));
        const struct key_state *manifest = d->back ? &m->plan.manifest : to;
        const struct key_state *config = d->back ? &m->plan.config : to;

        if (!d->back && progress_touch(d, m->name))
                return;
        if (!key_state_same(&m->manifest, manifest)) {
                m->manifest = *manifest;
        } else if (!d->back && !w->calm && ks_below(w, 40) == 0) {
                ks_tell(w, "the API server of %s fails", m->name);
                w->count[KS_FAILED]++;
                progress_fail(d, listed, m->name, "exited");
        } else if (!key_state_same(&m->config, config)) {
                m->config = *config;
        } else {
                progress_done(d, listed, m->name);
        }
}

void ks_step(struct ks_world *w, struct ks_master *m) {
        CLEANUP(jread_decref) json_t *listed = NULL;
        struct record *d = &w->record;

        if (m->role != KS_LISTED || !m->on)
                return;
        if (!m->serves || !key_state_same(&m->api, &m->manifest)) {
                m->api = m->manifest;
                m->serves = true;
                ks_tell(w, "%s serves with provider %u of the set %#x", m->name, ks_index(w, m->api.v[0]),
                        ks_set_of(w, &m->api));
                return;
        }
        if (!record_desired(d) || !progress_concerns(d, listed = ks_listed(w), m->name))
                return;
        if (!progress_next_master(d, listed))
                progress_advance(d, listed);
        else if (m->plan.id != d->id || m->plan.generation != generation_number(record_desired(d)))
                prepare(w, m, listed);
        else if (d->stage == RECORD_REWRITE)
                purge(w, m, listed);
        else if (d->stage == RECORD_MASTERS)
                move(w, m, listed);
        else if (d->stage != RECORD_PUBLISH || d->back || !progress_touch(d, m->name))
                progress_done(d, listed, m->name);
        w->count[KS_CLOSED] +=
                !record_desired(d) && d->result == RECORD_VERIFIED && generation_rewrites(d->current_gen);
}
