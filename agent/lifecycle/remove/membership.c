#include "agent/lifecycle/remove/membership.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/maintenance/standby.h"
#include "agent/state/members/masters.h"
#include "agent/state/members/vip_record.h"
#include <errno.h>

/* Reads the member list. It tries twice, because a read fails if it coincides with an election. */
static int read_members(const struct config *c, struct etcd_client client, struct etcd_members *m,
                        struct membership *ret, struct error *e) {
        int r;

        client.timeout_ms = PROBE_TIMEOUT_MS;
        if ((r = masters_list_checked("", c, &client, m, e)) == -EAGAIN)
                r = masters_list_checked("", c, &client, m, e);
        ret->agreed = r == 0;
        ret->minority = r == -ENOLINK;
        if (ret->minority)
                return 0;
        return r == -EAGAIN && !ret->external ? etcd_member_list_local(&client, m, e) : r;
}

/* Uses the VIP's member list in etcd, because a joining machine has no local copy yet. */
static int find_witnesses(const struct etcd_client *client, struct membership *ret, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        struct vip_record record;
        int r = etcd_get(client, VIP_ETCD_MEMBERS, &v, e);

        if (r < 0 || !v.data || vip_record_parse(v.data, v.size, &record) < 0)
                return r;
        for (size_t i = 0; i < ret->n; i++)
                for (size_t k = 0; k < record.list.n; k++)
                        if (record.etcd[k] == ret->v[i].who.id)
                                ret->v[i].who.witness = record.list.v[k].witness;
        return 0;
}

static void fill(const struct etcd_member *m, const struct master_probe *seen, const json_t *entry,
                 bool external, struct membership_master *ret) {
        bool reachable = json_flag(entry, "self") || json_flag(entry, "session");
        bool witness = entry ? json_flag(entry, "witness") : seen->witness;

        *ret = (struct membership_master){ .who = { .id = m->id, .witness = witness },
                                           .self = seen->self,
                                           .learner = m->learner,
                                           .leads = seen->leads,
                                           .up = external ? seen->serves || reachable : seen->in_sync,
                                           .answers = seen->runs || seen->serves,
                                           .serves = seen->serves,
                                           .unreachable = entry && !reachable,
                                           .owner = json_array_size(json_object_get(entry, "owns")) > 0 };
        snprintf(ret->who.name, sizeof ret->who.name, "%s", *m->name ? m->name : seen->address);
        snprintf(ret->who.address, sizeof ret->who.address, "%.45s", seen->address);
        memcpy(ret->client_url, m->client_url, sizeof ret->client_url);
        if (!external && !ret->up)
                memcpy(ret->why, seen->etcd_why, sizeof ret->why);
        else if (!ret->serves && !ret->who.witness)
                memcpy(ret->why, seen->api_why, sizeof ret->why);
}

static int by_name(const void *a, const void *b) {
        return strverscmp(((const struct membership_master *)a)->who.name,
                          ((const struct membership_master *)b)->who.name);
}

int membership_read(const struct config *c, const struct etcd_client *client, struct membership *ret,
                    struct error *e) {
        CLEANUP(standby_done) struct standby_state standby_now = { 0 };
        struct etcd_members m;
        struct cluster_probe probe;
        int r;

        *ret = (struct membership){ .external = c->etcd_external.endpoints.n > 0 };
        if ((r = read_members(c, *client, &m, ret, e)) < 0 || (r = probe_master_at(c, &m, &probe, e)) < 0)
                return r;
        standby_read(c, &standby_now);
        for (ret->n = 0; ret->n < m.n; ret->n++) {
                fill(&m.v[ret->n], &probe.v[ret->n], standby_member(&standby_now, m.v[ret->n].name),
                     ret->external, &ret->v[ret->n]);
                if (!ret->external)
                        ret->v[ret->n].delay = delay_of(&standby_now, m.v[ret->n].name);
                ret->v[ret->n].unreachable |= ret->v[ret->n].self && !standby_now.report;
                ret->v[ret->n].unreachable &= config_by_majority(c);
        }
        qsort(ret->v, ret->n, sizeof ret->v[0], by_name);
        return ret->agreed ? find_witnesses(client, ret, e) : 0;
}
