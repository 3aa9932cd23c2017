/* The reservation of a machine's entry in the member list while its etcd member is replaced. */
#include "agent/base/clients/etcd_kv.h"
#include "agent/state/members/reconcile_priv.h"

#define PREFIX VIP_ETCD_PREFIX "reserved/" /* + node IP; the value is unused */
enum { KEY_SIZE = 96, TTL_S = 900 };

static const char *key_of(const struct vrrp_ip *address, char out[KEY_SIZE]) {
        snprintf(out, KEY_SIZE, PREFIX "%s", vrrp_ip_text(address).v);
        return out;
}

int reconcile_reserve(struct reconcile *x, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        char key[KEY_SIZE];
        int r = etcd_get(&x->client, key_of(&x->self, key), &v, e);

        if (r < 0 || (r = etcd_lease_grant(&x->client, TTL_S, &v.lease, e)) < 0)
                return r;
        return (r = etcd_put_over(&x->client, key, &v, "{}", 2, e)) < 0 ? r : 0;
}

int reconcile_unreserve(struct reconcile *x, struct error *e) {
        char key[KEY_SIZE];

        return etcd_delete(&x->client, key_of(&x->self, key), e);
}

int reconcile_is_reserved(struct reconcile *x, const struct vrrp_ip *address, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        char key[KEY_SIZE];
        int r = etcd_get(&x->client, key_of(address, key), &v, e);

        return r < 0 ? r : v.revision > 0;
}

int reconcile_rebind(struct reconcile *x, uint64_t member, struct error *e) {
        struct reconcile_current now;
        int r, self;

        do {
                if ((r = reconcile_read(x, &now, e)) < 0 ||
                    (self = vip_record_find(&now.record, &x->self)) < 0)
                        return r;
                now.record.etcd[self] = member;
        } while ((r = reconcile_write(x, &now.record, now.revision, e)) == 0);
        return r < 0 ? r : 0;
}
