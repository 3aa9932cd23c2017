#include "agent/base/clients/etcd_status.h"
#include "agent/base/clients/etcd_call.h"
#include "agent/base/clients/etcd_reply.h"
#include <errno.h>
#include <inttypes.h>

static const char call_name[] = "maintenance/status";

/* The number of entries that a member may lag behind. Two members are never queried at the same moment,
 * and a busy cluster writes a few thousand entries per second. A member that was down for longer, or is
 * receiving a snapshot, lags further. */
enum { MAX_LAG = 5000 };

/* Field numbers of StatusResponse. */
enum { LEADER = 4, RAFT_INDEX = 5, RAFT_APPLIED_INDEX = 7, ERRORS = 8, IS_LEARNER = 10 };

static int read_errors(struct pb_in in, struct etcd_status *s) {
        struct pb_value v;
        int r;

        while ((r = pb_next_of(&in, ERRORS, &v)) > 0) {
                if (!etcd_reply_is_text(&v))
                        return -EBADMSG;
                if (memmem(v.data, v.size, "NOSPACE", strlen("NOSPACE")))
                        s->full = true;
                else if (!*s->problem)
                        snprintf(s->problem, sizeof s->problem, "%.*s%s", (int)v.size, (const char *)v.data,
                                 v.size ? "" : "an alarm is raised");
        }
        return r;
}

int etcd_status_parse(const void *body, size_t size, struct etcd_status *ret, struct error *e) {
        struct etcd_status s = { 0 };
        const struct pb_field fields[] = { { LEADER, .number = &s.leader },
                                           { RAFT_INDEX, .number = &s.committed },
                                           { RAFT_APPLIED_INDEX, .number = &s.applied },
                                           { IS_LEARNER, .flag = &s.learner },
                                           { 0 } };
        struct etcd_header header;
        int r = etcd_reply_read(call_name, body, size, fields, &header, e);

        if (r < 0)
                return r;
        if (!s.committed || read_errors(pb_in(body, size), &s) < 0)
                return etcd_reply_malformed(call_name, e);
        s.id = header.member;
        *ret = s;
        return 0;
}

int etcd_status(const struct etcd_client *c, struct etcd_status *ret, struct error *e) {
        CLEANUP(etcd_response_done) struct etcd_response reply = { 0 };
        int r = etcd_call(c, etcd_pb_status(), &reply, e);

        return r < 0 ? r : etcd_status_parse(reply.data, reply.size, ret, e);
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
