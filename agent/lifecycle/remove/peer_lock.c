#include "agent/lifecycle/remove/peer_lock.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/lifecycle/certs/peer_status.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/maintenance/node_state.h"
#include <errno.h>

enum { TRIES = 5 };

int peer_lock_read(const struct etcd_client *c, struct lock_record *ret, uint64_t *ret_revision,
                   struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        int r = etcd_get(c, LOCK_KEY, &v, e);

        *ret = (struct lock_record){ 0 };
        *ret_revision = v.revision;
        if (r < 0 || v.revision == 0 || lock_record_parse(v.data, v.size, ret) == 0)
                return r;
        error_set(e, EXIT_FAILED,
                  "etcd key %s has a format that this release does not recognize. Update triarch", LOCK_KEY);
        return -EPROTO;
}

int peer_lock_holder(const struct etcd_client *c, struct lock_record *ret, struct error *e) {
        uint64_t revision;
        int r = peer_lock_read(c, ret, &revision, e);

        return r < 0 ? r : *ret->node != '\0';
}

int peer_lock_holder_name(const struct config *c, unsigned timeout_ms, char *out, size_t size,
                          struct error *e) {
        struct lock_record record;
        struct facts_etcd etcd;
        int r = facts_etcd_init(&etcd, c, e);

        if (r < 0)
                return r;
        etcd.client.timeout_ms = timeout_ms;
        if ((r = peer_lock_holder(&etcd.client, &record, e)) >= 0)
                snprintf(out, size, "%s", record.node);
        return r;
}

static bool release(struct lock_record *record, const char *node, const char *step) {
        return step ? !strcmp(record->step, step) && lock_record_clear(record, node, 0) == 0
                    : lock_record_drop(record, node);
}

int peer_lock_release(const struct etcd_client *c, const char *node, const char *step, struct error *e) {
        for (unsigned i = 0; i < TRIES; i++) {
                char text[LOCK_RECORD_MAX];
                struct lock_record record;
                uint64_t revision;
                int r = peer_lock_read(c, &record, &revision, e);
                bool had = !strcmp(record.node, node);

                if (r < 0 || !release(&record, node, step))
                        return r;
                if ((r = lock_record_render(&record, text, sizeof text)) < 0)
                        return error_memory(e);
                if ((r = etcd_put_if(c, LOCK_KEY, revision, text, (size_t)r, e)) != 0)
                        return r < 0 ? r : had;
        }
        error_set(e, EXIT_FAILED,
                  "failed to update the maintenance lock, because it keeps changing. Try again");
        return -EAGAIN;
}

int peer_lock_forget(const struct etcd_client *c, const char *node, struct error *e) {
        static const char *const prefixes[] = { NODE_STATE_PREFIX, PEER_STATUS_KEYS };
        char key[512];
        int r = 0;

        for (size_t i = 0; i < ARRAY_SIZE(prefixes) && r == 0; i++) {
                snprintf(key, sizeof key, "%s%s", prefixes[i], node);
                r = etcd_delete(c, key, e);
        }
        return r < 0 ? r : peer_lock_release(c, node, NULL, e);
}
