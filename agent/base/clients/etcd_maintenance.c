#include "agent/base/clients/etcd_maintenance.h"
#include "agent/base/clients/etcd_call.h"
#include "agent/base/clients/etcd_reply.h"
#include "agent/base/common/jread.h"
#include <errno.h>
#include <inttypes.h>

/* Makes one call and takes ownership of `request`. ret may be NULL. */
static int call_json(const struct etcd_client *c, const char *name, json_t *request, json_t **ret,
                     struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        CLEANUP(freep) char *reply = NULL;
        size_t size;
        int r = etcd_call(c, name, request, &reply, &size, e);

        json_decref(request);
        return r < 0 ? r : etcd_reply_open(name, reply, size, ret ? ret : &o, e);
}

static json_t *u64(uint64_t v) {
        return json_sprintf("%" PRIu64, v);
}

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
        return call_json(c, "maintenance/transfer-leadership", json_pack("{s:o}", "targetID", u64(to)), NULL,
                         e);
}

int etcd_compact(const struct etcd_client *c, uint64_t revision, struct error *e) {
        int r = call_json(c, "kv/compaction",
                          json_pack("{s:o, s:b}", "revision", u64(revision), "physical", 1), NULL, e);

        return r == -EALREADY ? 0 : r;
}

int etcd_defragment(const struct etcd_client *c, struct error *e) {
        return call_json(c, "maintenance/defragment", json_object(), NULL, e);
}

/* Iterates over the alarms instead of the members, because the alarm of a removed member stays in effect. */
int etcd_disarm_nospace(const struct etcd_client *c, struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        int r = call_json(c, "maintenance/alarm",
                          json_pack("{s:s, s:s}", "action", "GET", "alarm", "NOSPACE"), &o, e);
        const json_t *alarms = json_object_get(o, "alarms");

        for (size_t i = 0; i < json_array_size(alarms) && r == 0; i++)
                r = call_json(c, "maintenance/alarm",
                              json_pack("{s:s, s:s, s:O*}", "action", "DEACTIVATE", "alarm", "NOSPACE",
                                        "memberID", json_object_get(json_array_get(alarms, i), "memberID")),
                              NULL, e);
        return r;
}
