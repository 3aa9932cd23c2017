/* One master in the order of agent/lifecycle/rollout/apply/stage.h, and one worker in that of
 * agent/lifecycle/node/ca.c. */
#include "agent/state/generation/keys.h"
#include "tests/sim/rotation_world.h"
#include <stdarg.h>

void rs_tell(const struct rs_world *w, const char *fmt, ...) {
        va_list ap;

        if (!w->story)
                return;
        va_start(ap, fmt);
        vfprintf(w->story, fmt, ap);
        va_end(ap);
        fputc('\n', w->story);
}

json_t *rs_listed(const struct rs_world *w) {
        json_t *names = json_array();

        for (const struct rs_master *m = w->masters; m < w->masters + RS_MASTERS; m++)
                if (m->role == RS_LISTED)
                        json_array_append_new(names, json_string(m->name));
        return names;
}

/* ---- the files ---- */

static void write_leaf(const struct rs_world *w, struct rs_leaf *leaf, struct pki_id issuer) {
        const unsigned key = rs_key(w, issuer);

        if (!leaf->half && RS_RULE(REKEY))
                *leaf = (struct rs_leaf){ leaf->signer, leaf->crosses, 0, true };
        else
                *leaf = (struct rs_leaf){ key, RS_RULE(CROSS) ? w->versions[rs_index(issuer)].crosses : 0,
                                          leaf->exposed | RS_BIT(key), false };
}

bool rs_install(struct rs_world *w, struct rs_master *m, enum pki_kind kind, struct pki_trust_set view) {
        struct rs_files *f = &m->files[kind];
        const bool leaf_due = kind != PKI_KIND_SERVICE_ACCOUNT &&
                              (f->leaf.half || f->leaf.signer != rs_key(w, view.issuer));
        const bool due = f->key != rs_index(view.issuer) || !rotation_trust_same(&f->view, &view) || leaf_due;

        if (!due && !f->marked)
                return false;
        if (!due) {
                f->marked = false;
        } else if (!f->marked || !rotation_trust_same(&f->marker, &view)) {
                f->marked = true;
                f->marker = view;
        } else if (f->key != rs_index(view.issuer)) {
                f->key = rs_index(view.issuer);
        } else if (!rotation_trust_same(&f->view, &view)) {
                f->view = view;
        } else {
                write_leaf(w, &f->leaf, view.issuer);
        }
        rs_tell(w, "%s: %s: key %u, accepts %#llx, leaf of %u%s", m->name, pki_kind_title(kind), f->key,
                (unsigned long long)rs_trust(w, &f->view), f->leaf.signer, f->leaf.half ? " (half)" : "");
        return true;
}

static bool put(struct rs_world *w, struct rs_master *m) {
        const struct record *d = &w->record;
        const struct rotations *from = rs_state(w, d->current_gen), *to = rs_state(w, record_desired(d));

        for (enum pki_kind k = 0; k < PKI_KINDS; k = rs_next_kind(k))
                if (!rotation_same(&from->v[k], &to->v[k]) &&
                    rs_install(w, m, k,
                               d->back ? rotation_trust_before(&from->v[k], &to->v[k])
                                       : rotation_trust(&to->v[k])))
                        return true;
        return false;
}

/* ---- the components ---- */

static bool etcd_differs(const struct rotations *a, const struct rotations *b) {
        return rotation_etcd_restarts(&a->v[PKI_KIND_ETCD]) != rotation_etcd_restarts(&b->v[PKI_KIND_ETCD]);
}

static bool api_differs(const struct rotations *a, const struct rotations *b) {
        for (enum pki_kind k = 0; k < PKI_KINDS; k = rs_next_kind(k)) {
                const struct pki_trust_set x = rotation_trust(&a->v[k]), y = rotation_trust(&b->v[k]);

                if (!rotation_trust_same(&x, &y))
                        return true;
        }
        return false;
}

static bool match_manifests(struct rs_world *w, struct rs_master *m) {
        const struct rotations *from = &m->plan.from, *to = &m->plan.to;
        const bool new = rotations_same(&m->manifests, to);

        for (enum pki_kind k = 0; k < PKI_KINDS; k = rs_next_kind(k)) {
                const struct rs_files *f = &m->files[k];
                const struct pki_trust_set views[] = { rotation_trust_before(&from->v[k], &to->v[k]),
                                                       rotation_trust(&to->v[k]) };

                if (!rotation_same(&from->v[k], &to->v[k]) &&
                    (api_differs(from, to) || etcd_differs(from, to)) &&
                    rotation_trust_same(f->marked ? &f->marker : &f->view, &views[!new]) &&
                    rs_install(w, m, k, views[new]))
                        return true;
        }
        return false;
}

static bool boot(struct rs_world *w, struct rs_master *m) {
        if (RS_RULE(MANIFESTS) && match_manifests(w, m))
                return true;
        for (enum pki_kind k = 0; k < PKI_KINDS; k = rs_next_kind(k))
                if (m->files[k].marked && RS_RULE(BOOT) && rs_install(w, m, k, m->files[k].marker))
                        return true;
        m->booted = true;
        for (enum pki_kind k = 0; k < PKI_KINDS;
             k = rs_next_kind(k)) /* nothing starts with a key that does not match */
                w->violated[RS_K1] |= !m->stale && (m->files[k].leaf.half ||
                                                    m->files[k].key != rs_index(m->files[k].view.issuer));
        return true;
}

static bool start_component(struct rs_world *w, struct rs_master *m) {
        const struct rs_files *cluster = &m->files[PKI_KIND_CLUSTER], *etcd = &m->files[PKI_KIND_ETCD],
                              *tokens = &m->files[PKI_KIND_SERVICE_ACCOUNT];

        if (!m->booted)
                return boot(w, m);
        if (!m->kubelet.runs) {
                m->kubelet = (struct rs_kubelet){ true, rs_trust(w, &cluster->view), cluster->leaf.signer };
        } else if (!m->etcd.runs) {
                m->etcd.runs = true;
                m->etcd.trust = rs_trust(w, &etcd->view);
        } else if (!m->api.runs) {
                m->api.runs = true;
                m->api.etcd_trust = rs_trust(w, &etcd->view);
                m->api.token_trust = rs_trust(w, &tokens->view);
                m->api.pod_trust = rs_trust(w, &cluster->view);
                m->api.token_signer = w->versions[tokens->key].key;
                m->api.csr_signer = w->versions[cluster->key].key;
        } else {
                return false;
        }
        rs_tell(w, "%s starts a component", m->name);
        return true;
}

/* ---- preparing ---- */

static rs_set needed(const struct rotations *from, const struct rotations *to) {
        rs_set set = 0;

        for (enum pki_kind k = 0; k < PKI_KINDS; k = rs_next_kind(k))
                if (!rotation_same(&from->v[k], &to->v[k]))
                        set |= RS_BIT(rs_index(to->v[k].old)) | RS_BIT(rs_index(to->v[k].new));
        return set;
}

/* Stores one missing version, if a running master has all that are needed. */
static void fetch(struct rs_world *w, struct rs_master *m, rs_set wanted) {
        static const uint8_t public[PKI_X25519_SIZE] = { 9 };
        char certificate[] = "certificate", secret[] = "private key";
        const struct keyring ring = { .signers = { { .public = certificate, .key = secret } },
                                      .n_signers = 1 };
        CLEANUP(freep) char *answer = NULL;
        bool answered = false;

        for (const struct rs_master *o = w->masters; o < w->masters + RS_MASTERS; o++)
                answered |= o->role == RS_LISTED && o->on && !(wanted & ~o->ring);
        if (!answered)
                return;
        if (rs_below(w, 16) == 0) /* encrypting takes most of the time */
                w->violated[RS_K4] |= keys_answer_make(public, &ring, &answer) < 0 || strstr(answer, secret);
        m->ring |= RS_BIT(__builtin_ctzll(wanted & ~m->ring));
}

static bool may_begin(const struct rs_master *m, const struct rotations *from, const struct rotations *to) {
        for (enum pki_kind k = 0; k < PKI_KINDS; k = rs_next_kind(k))
                if (!rotation_may_begin(&m->config.v[k], &from->v[k], &to->v[k]))
                        return false;
        return true;
}

static void prepare(struct rs_world *w, struct rs_master *m, const json_t *listed) {
        struct record *d = &w->record;
        const struct rotations *from = rs_state(w, d->current_gen), *to = rs_state(w, record_desired(d));

        if (d->back) {
                progress_done(d, listed, m->name);
        } else if (!may_begin(m, from, to)) {
                rs_tell(w, "%s refuses the stage", m->name);
                progress_fail(d, listed, m->name, "other keys");
        } else if (needed(from, to) & ~m->ring) {
                fetch(w, m, needed(from, to));
        } else {
                m->plan.id = d->id;
                m->plan.generation = generation_number(record_desired(d));
                m->plan.manifests = m->manifests;
                m->plan.config = m->config;
                m->plan.from = *from;
                m->plan.to = *to;
                m->plan.kubelet = RS_AT_OLD;
        }
}

/* ---- changing ---- */

static bool restarts_kubelet(const struct rs_world *w) {
        const struct record *d = &w->record;

        return rotation_kubelet_restarts(&rs_state(w, d->current_gen)->v[PKI_KIND_CLUSTER]) !=
               rotation_kubelet_restarts(&rs_state(w, record_desired(d))->v[PKI_KIND_CLUSTER]);
}

/* Returns false if no part is left. */
static bool move_part(struct rs_world *w, struct rs_master *m) {
        const struct record *d = &w->record;
        const struct rotations *to = rs_state(w, record_desired(d));
        const struct rotations *manifests = d->back ? &m->plan.manifests : to,
                               *config = d->back ? &m->plan.config : to;
        const unsigned at = d->back ? RS_AT_OLD : RS_AT_NEW;
        const bool pods = etcd_differs(&m->manifests, manifests) || api_differs(&m->manifests, manifests);
        const bool kubelet = restarts_kubelet(w) && m->plan.kubelet != at;

        if (!pods && !kubelet && rotations_same(&m->config, config))
                return false;
        if (pods && kubelet && m->plan.kubelet != RS_AT_BETWEEN && RS_RULE(KUBELET)) {
                m->plan.kubelet = RS_AT_BETWEEN;
                return true;
        }
        if (RS_RULE(FILES_FIRST) && put(w, m))
                return true;
        if (pods) {
                m->etcd.stops += etcd_differs(&m->manifests, manifests);
                m->etcd.runs &= !etcd_differs(&m->manifests, manifests);
                m->api.runs = false;
                m->manifests = *manifests;
        } else if (kubelet && m->plan.kubelet != RS_AT_BETWEEN) {
                m->plan.kubelet = RS_AT_BETWEEN;
        } else if (kubelet) {
                m->kubelet.runs = false;
                m->plan.kubelet = at;
        } else {
                m->config = *config;
        }
        return true;
}

static void move(struct rs_world *w, struct rs_master *m, const json_t *listed) {
        struct record *d = &w->record;

        if (!d->back && progress_touch(d, m->name))
                return;
        if (!d->back && !w->calm && rs_below(w, 400) == 0) {
                rs_tell(w, "a step fails on %s", m->name);
                w->count[RS_FAILED]++;
                progress_fail(d, listed, m->name, "exited");
        } else if (!move_part(w, m) && !((RS_RULE(CONVERGE) || !d->back) && put(w, m))) {
                if (d->back &&
                    rotation_drops(&m->plan.from.v[PKI_KIND_CLUSTER], &m->plan.to.v[PKI_KIND_CLUSTER])) {
                        w->pod.fresh = false;
                        w->pod.returned = true;
                }
                progress_done(d, listed, m->name);
        }
}

static void publish(struct rs_world *w, const struct rotations *from, const struct rotations *to) {
        static const enum rs_counter counters[ROTATION_STAGES] = { [ROTATION_EXTENDED] = RS_EXTENDED,
                                                                   [ROTATION_CANCELED] = RS_CANCELED,
                                                                   [ROTATION_REOPENED] = RS_REOPENED };

        for (enum pki_kind k = 0; k < PKI_KINDS; k = rs_next_kind(k)) {
                const enum rotation_stage s = to->v[k].stage;

                if (rotation_same(&from->v[k], &to->v[k]))
                        continue;
                w->tokens_fresh &= s != ROTATION_ISSUE && s != ROTATION_UNDONE;
                if (k == PKI_KIND_CLUSTER && (s == ROTATION_ACCEPT || s == ROTATION_TRUST))
                        w->pod.fresh = w->pod.returned = false;
                w->count[counters[s]] += counters[s] || s == ROTATION_FINISHED;
                if (s == ROTATION_FINISHED)
                        w->retired |= RS_BIT(rs_key(w, to->v[k].old));
        }
}

void rs_step(struct rs_world *w, struct rs_master *m) {
        CLEANUP(jread_decref) json_t *listed = NULL;
        struct record *d = &w->record;
        const struct rotations *before = rs_state(w, d->current_gen);

        if (m->role != RS_LISTED || !m->on || start_component(w, m) || !record_desired(d) ||
            !progress_concerns(d, listed = rs_listed(w), m->name))
                return;
        if (!progress_next_master(d, listed))
                progress_advance(d, listed);
        else if (m->plan.id != d->id || m->plan.generation != generation_number(record_desired(d)))
                prepare(w, m, listed);
        else if (d->stage == RECORD_MASTERS)
                move(w, m, listed);
        else if (d->stage != RECORD_PUBLISH || d->back || !progress_touch(d, m->name))
                progress_done(d, listed, m->name);
        if (before == rs_state(w, d->current_gen))
                return;
        rs_tell(w, "generation %lld is current", (long long)generation_number(d->current_gen));
        publish(w, before, rs_state(w, d->current_gen));
        /* The rollout has counted a restored master as a master with this state. */
        for (struct rs_master *o = w->masters; o < w->masters + RS_MASTERS; o++)
                o->stale = false;
}

/* ---- a worker ---- */

static void apply(struct rs_world *w, struct rs_worker *x, const struct rs_master *signer) {
        const struct pki_trust_set view = rotation_trust(&x->job);

        if (x->signer != rs_key(w, view.issuer)) {
                if (rs_is_up(signer) && signer->api.runs && signer->api.csr_signer == rs_key(w, view.issuer))
                        x->signer = signer->api.csr_signer;
                else if (w->calm || rs_below(w, 8) == 0)
                        x->applying = x->kubelet.runs = false; /* the change fails */
        } else if (x->trust != rs_trust(w, &view)) {
                x->trust = rs_trust(w, &view);
        } else {
                x->applying = x->kubelet.runs = false;
        }
        rs_tell(w, "worker %td has a certificate of %u, and accepts %#llx", x - w->workers, x->signer,
                (unsigned long long)x->trust);
}

void rs_step_worker(struct rs_world *w, struct rs_worker *x, const struct rs_master *signer) {
        const struct rotation *now = &rs_state(w, w->record.current_gen)->v[PKI_KIND_CLUSTER];
        const struct pki_trust_set view = rotation_trust(now);

        if (!x->on || x->abandoned)
                return;
        if (!x->kubelet.runs) {
                x->kubelet = (struct rs_kubelet){ true, x->trust, x->signer };
        } else if (x->applying) {
                apply(w, x, signer);
        } else if (now->stage == ROTATION_NONE || record_desired(&w->record)) {
                return;
        } else if (x->signer == rs_key(w, view.issuer) && x->trust == rs_trust(w, &view)) {
                x->report = *now;
        } else {
                x->report = (struct rotation){ 0 };
                x->job = *now;
                x->applying = true;
        }
}
