#include "agent/base/clients/etcd_status.h"
#include "agent/base/clients/etcd_call.h"
#include "agent/base/clients/etcd_reply.h"
#include "agent/base/common/jread.h"
#include <errno.h>
#include <inttypes.h>

static const char call_name[] = "maintenance/status";

/* The number of entries that a member may lag behind. Two members are never queried at the same moment,
 * and a busy cluster writes a few thousand entries per second. A member that was down for longer, or is
 * receiving a snapshot, lags further. */
enum { MAX_LAG = 5000 };

static void read_errors(const json_t *errors, struct etcd_status *s) {
        for (size_t i = 0; i < json_array_size(errors); i++) {
                const char *text = json_string_value(json_array_get(errors, i));

                if (text && strstr(text, "NOSPACE"))
                        s->full = true;
                else if (!*s->problem)
                        snprintf(s->problem, sizeof s->problem, "%s",
                                 text && *text ? text : "an alarm is raised");
        }
}

int etcd_status_parse(const char *body, size_t size, struct etcd_status *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        struct etcd_status s = { 0 };
        int r = etcd_reply_open(call_name, body, size, &o, e);

        if (r < 0)
                return r;
        if (etcd_reply_u64(json_at(o, "header", "member_id"), &s.id) < 0 ||
            etcd_reply_u64(json_object_get(o, "leader"), &s.leader) < 0 ||
            etcd_reply_u64(json_object_get(o, "raftIndex"), &s.committed) < 0 ||
            etcd_reply_u64(json_object_get(o, "raftAppliedIndex"), &s.applied) < 0 || !s.committed) {
                error_set(e, EXIT_FAILED, "etcd %s: malformed response", call_name);
                return -EBADMSG;
        }
        s.learner = json_flag(o, "isLearner");
        read_errors(json_object_get(o, "errors"), &s);
        *ret = s;
        return 0;
}

int etcd_status(const struct etcd_client *c, struct etcd_status *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *request = json_object();
        CLEANUP(freep) char *reply = NULL;
        size_t size;
        int r = etcd_call(c, call_name, request, &reply, &size, e);

        return r < 0 ? r : etcd_status_parse(reply, size, ret, e);
}

bool etcd_status_in_sync(const struct etcd_status *s, uint64_t leader, uint64_t committed,
                         char why[ETCD_STATUS_WHY]) {
        *why = '\0';
        if (s->learner)
                snprintf(why, ETCD_STATUS_WHY, "the member is still a learner");
        else if (!s->leader)
                snprintf(why, ETCD_STATUS_WHY, "the member has no leader");
        else if (*s->problem)
                snprintf(why, ETCD_STATUS_WHY, "%s", s->problem);
        else if (s->leader != leader)
                snprintf(why, ETCD_STATUS_WHY, "the member follows a different leader");
        else if (s->applied + MAX_LAG < committed)
                snprintf(why, ETCD_STATUS_WHY, "the member is %" PRIu64 " entries behind",
                         committed - s->applied);
        return !*why;
}
