/* The advice for faults that the failing component's own log does not explain. */
#include "agent/failover/status/verdict_priv.h"

/* Only datagrams from the node IPs of members are counted, but not for each member. The keys do not show
 * which side has the current one, so the advice assumes that the majority has. */
bool verdict_advise_on_key(const struct status_cluster *c, char line[STATUS_LINE_SIZE]) {
        const size_t unreachable = verdict_count(c, is_unreachable);
        const struct names who = verdict_names(c, is_unreachable, " or ");
        const char *restored = who.v;

        if (!c->mismatched_key_file || unreachable == 0)
                return false;
        if (2 * unreachable >= c->n)
                restored = 2 * unreachable > c->n ? "this machine" : "a machine";
        verdict_append(
                line,
                "Messages from %s fail authentication, so the VIP keys probably differ. If %s was restored "
                "from a backup, overwrite its %s with that of another %s, and run `triarch vip reload` on "
                "it.",
                who.v, restored, c->mismatched_key_file, noun(c));
        return true;
}

/* A pod that cannot start has no log, and only its own master can read the kubelet's reason. */
void verdict_advise_on_pod(const struct status_cluster *c, const struct status_master *m, const char *pod,
                           char line[STATUS_LINE_SIZE]) {
        if (m->self && c->pods_explained)
                return;
        verdict_append(line, " Run `triarch logs --node %s %s`.", status_master_name(m), pod);
        if (!m->self)
                verdict_append(line, " If the pod does not start, `triarch status` on %s shows why.",
                               status_master_name(m));
}
