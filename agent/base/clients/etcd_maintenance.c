#include "agent/base/clients/etcd_maintenance.h"
#include "agent/base/clients/etcd_call.h"
#include "agent/base/clients/etcd_reply.h"
#include <errno.h>

bool etcd_sends_snapshot(const struct etcd_client *c) {
        CLEANUP(freep) char *reply = NULL;
        struct error unused;
        size_t size;

        return etcd_call_get(c, "/metrics", &reply, &size, &unused) >= 0 &&
               etcd_space_is_sending(reply, size);
}

int etcd_space_ask(const struct etcd_client *c, struct etcd_space *ret, struct error *e) {
        CLEANUP(freep) char *reply = NULL;
        size_t size;
        int r = etcd_call_get(c, "/metrics", &reply, &size, e);

        if (r < 0)
                return r;
        *ret = etcd_space_parse(reply, size);
        if (ret->size)
                return 0;
        error_set(e, EXIT_FAILED, "%s/metrics does not report the size of the etcd database", c->endpoint);
        return -EBADMSG;
}

int etcd_move_leader(const struct etcd_client *c, uint64_t to, struct error *e) {
        return etcd_call(c, etcd_pb_move_leader(to), NULL, e);
}

int etcd_compact(const struct etcd_client *c, uint64_t revision, struct error *e) {
        int r = etcd_call(c, etcd_pb_compact(revision), NULL, e);

        return r == -EALREADY ? 0 : r;
}

int etcd_defragment(const struct etcd_client *c, struct error *e) {
        return etcd_call(c, etcd_pb_defragment(), NULL, e);
}

/* Iterates over the alarms instead of the members, because the alarm of a removed member stays in effect. */
int etcd_disarm_nospace(const struct etcd_client *c, struct error *e) {
        enum { ALARMS = 2, MEMBER_ID = 1 };
        CLEANUP(etcd_response_done) struct etcd_response reply = { 0 };
        struct pb_value alarm;
        struct pb_in in;
        int r = etcd_call(c, etcd_pb_nospace(ETCD_ALARM_GET, 0), &reply, e);

        if (r < 0)
                return r;
        for (in = pb_in(reply.data, reply.size); (r = pb_next_of(&in, ALARMS, &alarm)) > 0;) {
                uint64_t member = 0;
                const struct pb_field fields[] = { { MEMBER_ID, .number = &member }, { 0 } };

                if ((r = pb_read(pb_within(&alarm), fields)) < 0)
                        break;
                if ((r = etcd_call(c, etcd_pb_nospace(ETCD_ALARM_DEACTIVATE, member), NULL, e)) < 0)
                        return r;
        }
        return r < 0 ? etcd_reply_malformed("maintenance/alarm", e) : 0;
}
