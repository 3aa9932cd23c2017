/* The responses of etcd: an accepted value fits its field. */
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_reply.h"
#include "agent/base/clients/etcd_status.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_members(const struct etcd_members *m) {
        if (m->n > ETCD_MAX_MEMBERS)
                abort();
        for (size_t i = 0; i < m->n; i++)
                if (!memchr(m->v[i].name, '\0', sizeof m->v[i].name) ||
                    !memchr(m->v[i].peer_url, '\0', sizeof m->v[i].peer_url))
                        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        struct etcd_status status;
        struct etcd_members m;
        struct error e;
        uint64_t id;
        bool done;

        if (etcd_kv_parse_range(data, size, &v, &e) == 0 && v.data && v.data[v.size] != '\0')
                abort();
        (void)etcd_kv_parse_txn(data, size, &done, &e);
        (void)etcd_status_parse(data, size, &status, &e);
        if (etcd_reply_member_list(data, size, &m, &e) == 0)
                check_members(&m);
        if (etcd_reply_member_add(data, size, &m, &id, &e) == 0)
                check_members(&m);
        return 0;
}
