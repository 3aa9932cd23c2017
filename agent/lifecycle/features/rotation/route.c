#include "agent/lifecycle/features/rotation/route.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/state/generation/keys.h"
#include "agent/state/keys/cluster_id.h"
#include "pki/probe.h"

struct routing {
        const char *root;
        const struct session *s;
        const struct rotation_request *q;
        struct proposal *p;
        struct config *config; /* of the current generation, with the last state that was added */
        struct rotations state;
};

static void routing_done(struct routing *x) {
        config_free(x->config);
}

static bool is_requested(const struct routing *x, enum pki_kind kind) {
        if (x->q->kind != PKI_KINDS)
                return kind == x->q->kind;
        return !(kind == PKI_KIND_ETCD && x->config->etcd_external.endpoints.n) &&
               !(kind == PKI_KIND_SERVICE_ACCOUNT && x->q->same_key);
}

static int add_generation(struct routing *x, struct error *e) {
        const struct record *rec = &x->s->record;
        const struct rotations before = rotations_of(x->config);

        if (rotations_same(&before, &x->state))
                return 0;
        if (rotations_put(&x->state, x->config) < 0)
                return error_memory(e);
        return route_add(rec, x->p->route, x->config, generation_patches(rec->current_gen), e);
}

static int add_stage(struct routing *x, bool (*next)(const struct rotation *, struct rotation *),
                     struct error *e) {
        for (enum pki_kind k = 0; k < PKI_KINDS; k++) {
                const struct rotation now = x->state.v[k];

                if (is_requested(x, k))
                        (void)next(&now, &x->state.v[k]);
        }
        return add_generation(x, e);
}

/* ---- a new rotation ---- */

static enum rotation_method method_with(enum pki_kind kind, const struct pki_authority *new) {
        return kind == PKI_KIND_SERVICE_ACCOUNT || pki_probe_end(new->cross) > time(NULL)
                       ? ROTATION_BRIDGED
                       : ROTATION_UNBRIDGED;
}

enum rotation_method rotation_method_of(const char *root, const struct config *own, enum pki_kind kind,
                                        const struct rotation *r) {
        CLEANUP(pki_authority_done) struct pki_authority new = { 0 };
        const struct pki_params p = leaves_params(root, own);

        (void)pki_authority_load(&p, r->new, &new, NULL);
        return method_with(kind, &new);
}

static int make_successor(const struct routing *x, enum pki_kind kind, const struct pki_authority *old,
                          struct pki_authority *ret, bool *ret_same_key, struct pki_error *e) {
        const struct pki_params p = leaves_params(x->root, x->s->own);

        if (x->q->crt_file) {
                int r = pki_authority_import(&p, x->q->crt_file, x->q->key_file, old, ret, e);

                *ret_same_key = r > 0;
                return r < 0 ? r : 0;
        }
        *ret_same_key = x->q->same_key;
        return x->q->same_key ? pki_authority_extend(&p, kind, old, ret, e)
                              : pki_authority_generate(&p, kind, old, ret, e);
}

static int begin(struct routing *x, enum pki_kind kind, struct error *e) {
        CLEANUP(pki_authority_done) struct pki_authority old = { 0 }, new = { 0 };
        const struct pki_params p = leaves_params(x->root, x->s->own);
        const struct rotation now = x->state.v[kind];
        struct pki_error why = { 0 };
        bool same_key;

        if (pki_authority_current(&p, kind, true, &old, &why) < 0 ||
            make_successor(x, kind, &old, &new, &same_key, &why) < 0)
                return error_from_pki(e, EXIT_PREFLIGHT, &why);
        if (x->q->same_key && !same_key)
                return error_at(e, x->q->crt_file, 0, 0,
                                "the certificate has another key than the current CA. Omit --same-key");
        (void)rotation_begin(&now, old.id, new.id, same_key ? ROTATION_SAME_KEY : method_with(kind, &new),
                             &x->state.v[kind]);
        if (kind == PKI_KIND_ETCD)
                rotation_outlast_cross(&x->state.v[kind], pki_probe_end(new.cross) - p.now);
        return keyring_take_signer(&x->p->ring, &old) && keyring_take_signer(&x->p->ring, &new)
                       ? 0
                       : error_memory(e);
}

static int check_start(const struct routing *x, enum pki_kind kind, struct error *e) {
        const struct rotation_request *q = x->q;

        if (kind == PKI_KIND_ETCD && x->config->etcd_external.endpoints.n)
                return error_set(e, EXIT_PREFLIGHT, "etcd is external, so its administrator rotates its CA");
        if (kind == PKI_KIND_SERVICE_ACCOUNT && (q->same_key || q->crt_file))
                return error_set(e, EXIT_INPUT,
                                 "the service account key has no certificate and does not expire. Omit %s",
                                 q->same_key ? "--same-key" : "--cert");
        if (rotation_is_open(&x->state.v[kind]) && (q->same_key || q->crt_file))
                return error_set(e, EXIT_PREFLIGHT,
                                 "a rotation of the %s is not finished. Run `triarch certs rotate-ca status` "
                                 "to see the next step",
                                 pki_kind_title(kind));
        return 0;
}

static int start(struct routing *x, struct error *e) {
        bool stops = x->q->same_key;
        int r = 0;

        for (enum pki_kind k = 0; k < PKI_KINDS && r == 0; k++) {
                if (!is_requested(x, k) || (r = check_start(x, k, e)) < 0 || rotation_is_open(&x->state.v[k]))
                        continue;
                r = begin(x, k, e);
                stops |= x->state.v[k].stage == ROTATION_TRUST;
        }
        if (r < 0 ||
            (!*x->state.cluster_id && (r = cluster_id_of(x->root, x->s->own, x->state.cluster_id, e)) < 0) ||
            (r = add_generation(x, e)) < 0 || stops)
                return r;
        return add_stage(x, rotation_issue, e);
}

/* ---- undo ---- */

static bool undo_open(const struct rotation *now, struct rotation *ret) {
        return rotation_is_open(now) && rotation_undo(now, ret);
}

/* A key stays at `finished` for years, and its predecessor may have been stolen. So the undo of another key's
 * rotation leaves it alone. */
static int undo(struct routing *x, struct error *e) {
        bool open = false, finished = false;

        for (enum pki_kind k = 0; k < PKI_KINDS; k++) {
                open |= is_requested(x, k) && rotation_is_open(&x->state.v[k]);
                finished |= is_requested(x, k) && x->state.v[k].stage == ROTATION_FINISHED;
        }
        if (!open && finished && x->q->keeps_finished)
                return error_set(
                        e, EXIT_PREFLIGHT,
                        "the last rotation is finished; nothing was changed. To accept the dropped keys "
                        "again, name them: `triarch certs rotate-ca undo all`, or one key instead of all");
        return add_stage(x, open ? undo_open : rotation_undo, e);
}

int rotation_route(const char *root, const struct session *s, const struct rotation_request *q,
                   struct proposal *p, struct error *e) {
        CLEANUP(routing_done) struct routing x = { .root = root, .s = s, .q = q, .p = p };
        int r = generation_config(s->record.current_gen, s->own, &x.config, e);

        if (r < 0)
                return r;
        x.state = rotations_of(x.config);
        p->undoes_rotation = q->verb == ROTATION_DO_UNDO;
        if (q->verb == ROTATION_DO_START)
                return start(&x, e);
        return q->verb == ROTATION_DO_FINISH ? add_stage(&x, rotation_finish, e) : undo(&x, e);
}

/* ---- a route that exists ---- */

static enum rotation_verb verb_of(enum rotation_stage stage) {
        if (stage == ROTATION_FINISHED || stage == ROTATION_CANCELED)
                return ROTATION_DO_FINISH;
        return stage == ROTATION_UNDONE || stage == ROTATION_REOPENED ? ROTATION_DO_UNDO : ROTATION_DO_START;
}

enum rotation_progress rotation_progress_of(const struct session *s, const struct rotation_request *q) {
        enum rotation_progress progress = ROTATION_OF_OTHER_KEYS;
        const struct record *rec = &s->record;
        struct rotations from, to;
        struct error unused;

        if (!record_desired(rec) || generation_rotations(rec->current_gen, s->own, &from, &unused) < 0 ||
            generation_rotations(record_desired(rec), s->own, &to, &unused) < 0)
                return progress;
        for (enum pki_kind k = 0; k < PKI_KINDS; k++) {
                const enum rotation_stage stage = to.v[k].stage;

                if (rotation_same(&from.v[k], &to.v[k]) || (q->kind != PKI_KINDS && k != q->kind))
                        continue;
                if (verb_of(stage) == q->verb && (q->crt_file || q->same_key == (stage == ROTATION_EXTENDED)))
                        return ROTATION_AS_REQUESTED;
                progress = ROTATION_OTHER_REQUEST;
        }
        return progress;
}

void rotation_describe(const struct transition *t, struct preview_generation *ret) {
        char *out = ret->purpose;
        struct rotations before, after;
        struct error unused;
        size_t n = 0;

        if (generation_rotations(t->from, t->own, &before, &unused) < 0 ||
            generation_rotations(t->to, t->own, &after, &unused) < 0)
                return;
        for (enum rotation_stage s = 0; s < ROTATION_STAGES; s++) {
                const size_t began = n;

                for (enum pki_kind k = 0; k < PKI_KINDS; k++)
                        if (after.v[k].stage == s && !rotation_same(&before.v[k], &after.v[k]))
                                n += (size_t)snprintf(out + n, PREVIEW_PURPOSE - n, "%s%s",
                                                      n > began ? ", "
                                                      : n       ? "; "
                                                                : "",
                                                      pki_kind_title(k));
                if (n > began)
                        n += (size_t)snprintf(out + n, PREVIEW_PURPOSE - n, " (%s)", rotation_stage_word(s));
        }
        if (n > 0)
                ret->key = "rotation";
}
