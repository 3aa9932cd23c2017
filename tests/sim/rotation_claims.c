/* The check of K1 to K3 in one state. The events check K4 and K5. */
#include "tests/sim/rotation_world.h"

static bool accepts(rs_set trust, const struct rs_leaf *leaf) {
        return trust & (RS_BIT(leaf->signer) | leaf->crosses);
}

static bool counts(const struct rs_master *m) {
        return m->role == RS_LISTED && !m->stale;
}

/* An API server reloads its leaves and its client CAs, and a kubelet its client CAs. */
static bool kubelet_works(const struct rs_world *w, const struct rs_kubelet *k, rs_set client_cas,
                          const struct rs_master *server) {
        const struct rs_files *f = &server->files[PKI_KIND_CLUSTER];

        return !k->runs || (accepts(k->trust, &f->leaf) && accepts(client_cas, &f->leaf) &&
                            rs_trust(w, &f->view) & RS_BIT(k->signer));
}

static bool masters_communicate(const struct rs_world *w, const struct rs_master *a,
                                const struct rs_master *b) {
        const struct rs_leaf *etcd_of_b = &b->files[PKI_KIND_ETCD].leaf;

        if (a->etcd.runs && (b->etcd.runs || b->api.runs) && !accepts(a->etcd.trust, etcd_of_b))
                return false;
        if (a->api.runs && b->etcd.runs && !accepts(a->api.etcd_trust, etcd_of_b))
                return false;
        if (a->api.runs && b->api.runs &&
            (!(a->api.token_trust & RS_BIT(b->api.token_signer)) ||
             !(rs_trust(w, &a->files[PKI_KIND_CLUSTER].view) & RS_BIT(b->api.csr_signer))))
                return false;
        return !b->api.runs ||
               kubelet_works(w, &a->kubelet, rs_trust(w, &a->files[PKI_KIND_CLUSTER].view), b);
}

static bool serves_everyone(const struct rs_world *w, const struct rs_master *m) {
        for (const struct rs_master *o = w->masters; o < w->masters + RS_MASTERS; o++)
                if (counts(o) && !masters_communicate(w, o, m))
                        return false;
        if (!m->api.runs)
                return true;
        for (const struct rs_worker *x = w->workers; x < w->workers + RS_WORKERS; x++)
                if (!x->abandoned && !kubelet_works(w, &x->kubelet, x->trust, m))
                        return false;
        return accepts(w->pod.trust, &m->files[PKI_KIND_CLUSTER].leaf) &&
               m->api.token_trust & RS_BIT(w->pod.token);
}

/* Returns the keys that would let the thief of an old disk in. */
static rs_set open_to(const struct rs_world *w, const struct rs_master *m, enum pki_kind kind) {
        const rs_set files = rs_trust(w, &m->files[kind].view) | m->files[kind].leaf.exposed;

        if (kind == PKI_KIND_CLUSTER)
                return files | (m->kubelet.runs ? m->kubelet.trust : 0);
        if (kind == PKI_KIND_ETCD)
                return files | (m->etcd.runs ? m->etcd.trust : 0) | (m->api.runs ? m->api.etcd_trust : 0);
        return rs_trust(w, &m->files[kind].view) | (m->api.runs ? m->api.token_trust : 0);
}

/* A master that is off counts with its files, because it may start at any moment. */
static void check_keys(struct rs_world *w, enum pki_kind kind) {
        const struct rotation *now = &rs_state(w, w->record.current_gen)->v[kind];
        const bool closed = now->stage == ROTATION_FINISHED && !record_desired(&w->record);
        rs_set accepted = ~(rs_set)0, issuing = 0;

        for (const struct rs_master *m = w->masters; m < w->masters + RS_MASTERS; m++) {
                const struct rs_files *f = &m->files[kind];

                if (!counts(m))
                        continue;
                accepted &= rs_trust(w, &f->view);
                issuing |= RS_BIT(w->versions[f->key].key);
                w->violated[RS_K2] |= closed && open_to(w, m, kind) & RS_BIT(rs_key(w, now->old));
                w->violated[RS_K3] |= !(m->ring & RS_BIT(f->key)) ||
                                      (f->view.both && !(m->ring & RS_BIT(rs_index(f->view.other))));
        }
        w->violated[RS_K2] |= issuing & (~accepted | w->retired);
}

bool rs_check(struct rs_world *w) {
        for (const struct rs_master *m = w->masters; m < w->masters + RS_MASTERS; m++)
                w->violated[RS_K1] |= counts(m) && !serves_everyone(w, m);
        for (enum pki_kind k = 0; k < PKI_KINDS; k = rs_next_kind(k))
                check_keys(w, k);
        return !memchr(w->violated, true, sizeof w->violated);
}
