#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/state/members/reconcile_priv.h"
#include <errno.h>

enum { HEX = 2 * PKI_X25519_SIZE };

void reconcile_envelope_done(struct reconcile_envelope *b) {
        secret_free(b->text);
        b->text = NULL;
}

static int own_pair(const struct reconcile *x, struct vip_envelope_pair *ret, struct error *e) {
        char path[PATH_MAX];

        if (root_path(path, x->root, TRIARCH_VIP_ENVELOPE_KEY) < 0)
                return error_set(e, EXIT_FAILED, "--root: the path is too long");
        return vip_envelope_pair(path, ret, e);
}

/* Returns 1 with the member's public key in *ret. Returns 0 if the member has none, for example because
 * its release does not encrypt the keys. */
static int read_public(struct reconcile *x, uint64_t id, const struct vip_envelope_pair *own,
                       uint8_t ret[PKI_X25519_SIZE], struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        char key[64], text[HEX + 1];
        int r;

        snprintf(key, sizeof key, "%s%016llx", VIP_ETCD_ENVELOPES, (unsigned long long)id);
        if ((r = etcd_get(&x->client, key, &v, e)) < 0)
                return r;
        if (!own)
                return v.size == HEX && hex_decode(v.data, ret, PKI_X25519_SIZE) == 0;
        memcpy(ret, own->public, PKI_X25519_SIZE);
        hex_encode(own->public, sizeof own->public, text);
        if (v.size == HEX && !memcmp(v.data, text, HEX))
                return 1;
        r = etcd_put_if(&x->client, key, v.revision, text, HEX, e);
        return r < 0 ? r : 1; /* a concurrent writer can only be another service on this machine */
}

/* Collects the public keys of the listed members. Sets *ret_all if every member has one. */
static int read_listed(struct reconcile *x, const struct vip_envelope_pair *own, struct vip_envelope_to *ret,
                       bool *ret_all, bool *ret_self, struct error *e) {
        struct reconcile_current now;
        int r = reconcile_read(x, &now, e);

        *ret = (struct vip_envelope_to){ 0 };
        *ret_self = false;
        for (size_t i = 0; r >= 0 && i < now.record.list.n; i++) {
                const struct vrrp_list_member *m = &now.record.list.v[i];
                bool self = vrrp_ip_equal(&m->address, &x->self);

                *ret_self |= self;
                if ((r = read_public(x, m->id, self ? own : NULL, ret->v[ret->n], e)) == 1)
                        ret->n++;
        }
        *ret_all = ret->n > 0 && ret->n == now.record.list.n;
        return r < 0 ? r : 0;
}

static int take_plain(struct reconcile_envelope *b, struct etcd_value *v, bool all) {
        b->text = TAKE_PTR(v->data);
        b->size = v->size;
        b->due = all;
        if (!all)
                b->to.n = 0;
        return 0;
}

static int open_sealed(struct reconcile_envelope *b, const struct etcd_value *v,
                       const struct vip_envelope_to *to, const struct vip_envelope_pair *own, bool listed) {
        int r = vip_envelope_open(v->data, v->size, own, &b->text, &b->size);

        b->due = !vip_envelope_same(to, &b->to);
        b->lost = listed;
        for (size_t i = 0; i < to->n; i++)
                b->lost &= !vip_envelope_has(&b->to, to->v[i]);
        return r == -EACCES ? 0 : r;
}

int reconcile_envelope_read(struct reconcile *x, struct reconcile_envelope *ret, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        struct vip_envelope_pair own = { 0 };
        struct vip_envelope_to to;
        bool all, listed;
        int r;

        *ret = (struct reconcile_envelope){ 0 };
        if ((r = own_pair(x, &own, e)) < 0 || (r = read_listed(x, &own, &ret->to, &all, &listed, e)) < 0 ||
            (r = etcd_get(&x->client, VIP_ETCD_KEYS, &v, e)) < 0) {
                secret_wipe(&own, sizeof own);
                return r;
        }
        ret->revision = v.revision;
        if (v.revision == 0)
                ret->to.n = all ? ret->to.n : 0;
        else if ((r = vip_envelope_read_to(v.data, v.size, &to)) == -EPROTO)
                error_set(e, EXIT_FAILED,
                          "etcd key %s was written by a newer version of triarch than this machine runs. "
                          "Upgrade triarch on this machine",
                          VIP_ETCD_KEYS);
        else if (r < 0)
                r = take_plain(ret, &v, all);
        else if ((r = open_sealed(ret, &v, &to, &own, listed)) < 0)
                error_set(e, EXIT_FAILED, "failed to decrypt etcd key %s: %s", VIP_ETCD_KEYS, strerror(-r));
        secret_wipe(&own, sizeof own);
        return r < 0 ? r : 0;
}

int reconcile_envelope_write(struct reconcile *x, const struct reconcile_envelope *b, const char *text,
                             size_t size, struct error *e) {
        CLEANUP(freep) char *sealed = NULL;
        size_t n;
        int r;

        if (b->to.n == 0) /* a listed member has published no key for the envelope */
                return etcd_put_if(&x->client, VIP_ETCD_KEYS, b->revision, text, size, e);
        if ((r = vip_envelope_seal(&b->to, text, size, &sealed, &n)) < 0)
                return error_errno(e, r, NULL, "failed to encrypt the VIP keys");
        return etcd_put_if(&x->client, VIP_ETCD_KEYS, b->revision, sealed, n, e);
}
