#include "agent/lifecycle/readdress/inventory.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/clients/etcd_tenant.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/readdress/encoded.h"
#include "agent/state/generation/record.h"
#include "agent/state/members/vip_record.h"
#include <errno.h>

enum { ETCD_MS = 3000 };
enum { STATUS_ADDRESSES = 5, ADDRESS_VALUE = 2 };

struct reader {
        struct readdress_inventory *inv;
        const struct bolt *bolt;
};

void readdress_inventory_done(struct readdress_inventory *inv) {
        free(inv->v);
        secret_freep(&inv->generation);
        source_freep(&inv->source);
}

const struct inventory_address *inventory_find(const struct readdress_inventory *inv,
                                               const struct vrrp_ip *ip) {
        for (size_t i = 0; i < inv->n; i++)
                if (vrrp_ip_equal(&inv->v[i].ip, ip))
                        return &inv->v[i];
        return NULL;
}

static int add(struct readdress_inventory *inv, const struct vrrp_ip *ip, enum inventory_source source,
               const char *owner) {
        if (!ARRAY_RESIZE(inv->v, inv->n + 1))
                return -ENOMEM;
        inv->v[inv->n].ip = *ip;
        inv->v[inv->n].source = source;
        snprintf(inv->v[inv->n++].owner, sizeof inv->v->owner, "%s", owner);
        return 0;
}

static int on_node(void *userdata, const struct database_key *key) {
        struct readdress_inventory *inv = userdata;
        char owner[sizeof inv->v->owner], nodes[sizeof inv->prefix + sizeof "minions/"];
        struct span status, address;
        int r = 0;

        snprintf(nodes, sizeof nodes, "%sminions/", inv->prefix);
        if (!span_begins(key->name, nodes))
                return 0;
        status = encoded_field(encoded_object(key->value), ENCODED_STATUS);
        snprintf(owner, sizeof owner, "the node IP of %.*s", (int)(key->name.size - strlen(nodes)),
                 key->name.data + strlen(nodes));
        for (struct pb_in in = encoded_fields(status);
             r == 0 && encoded_next(&in, STATUS_ADDRESSES, &address);) {
                const struct span value = encoded_field(address, ADDRESS_VALUE);
                char text[MAPPING_WORD];
                struct vrrp_ip ip;

                snprintf(text, sizeof text, "%.*s", (int)value.size, value.data);
                if (vrrp_ip_parse(text, &ip) == 0)
                        r = add(inv, &ip, INVENTORY_NODE, owner);
        }
        inv->has_nodes |= status.size > 0;
        return r;
}

/* The revisions come in ascending order, so the last one decides. */
static int on_revision(void *userdata, struct span revision, struct span value) {
        struct readdress_inventory *inv = userdata;
        struct database_key key;

        if (database_key_parse(revision, value, &key) == 0 && span_is(key.name, RECORD_KEY)) {
                CLEANUP(record_done) struct record rec = { 0 };

                inv->in_rollout = record_parse((const char *)key.value.data, key.value.size, &rec) == 0 &&
                                  record_desired(&rec);
                secret_freep(&inv->generation);
                inv->generation = rec.current_gen ? strdup(generation_text(rec.current_gen)) : NULL;
        }
        return 0;
}

static int on_bucket(void *userdata, struct span name, struct span bucket) {
        const struct reader *reader = userdata;

        return span_is(name, "key") ? bolt_walk(reader->bolt, bucket, on_revision, reader->inv) : 0;
}

static int add_configured(struct readdress_inventory *inv, const struct config *c) {
        struct vrrp_ip ip;
        int r = 0;

        for (size_t i = 0; i < inv->members.n && r == 0; i++)
                if (vip_record_address(&inv->members.v[i], &ip) == 0)
                        r = add(inv, &ip, INVENTORY_MEMBER, "the address of an etcd member");
        for (size_t g = 0; g < c->vips.n; g++)
                for (size_t i = 0; i < c->vips.items[g].n_addresses && r == 0; i++)
                        r = add(inv, &c->vips.items[g].addresses[i].ip, INVENTORY_CONFIG, "the VIP");
        for (size_t i = 0; i < c->pool.n && r == 0; i++)
                r = add(inv, &c->pool.v[i], INVENTORY_CONFIG, "in serviceAddresses");
        return r;
}

int inventory_read(const struct config *c, const char *data_dir, struct readdress_inventory *ret,
                   struct error *e) {
        CLEANUP(source_freep) struct source *s = NULL;
        struct etcd_client client;
        struct etcd_files files;
        int r;

        if ((r = etcd_own_client(c, "", ETCD_MS, &files, &client, e)) < 0 ||
            (r = source_from_member(&client, data_dir, &s, e)) < 0)
                return r;
        etcd_objects_prefix(c, ret->prefix);
        ret->members = s->db.members;
        if ((r = database_each(&s->db, on_node, ret)) < 0 || (r = add_configured(ret, c)) < 0 ||
            (r = bolt_buckets(&s->db.bolt, on_bucket, &(struct reader){ ret, &s->db.bolt })) < 0)
                return source_read_failed(s, r, e);
        ret->source = TAKE_PTR(s);
        return 0;
}
