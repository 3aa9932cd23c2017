/* The agent's side of the cluster identity check. A fault fails this master and takes all addresses from it.
 * The health status alone would not do that, because a failed master holds the VIP if no other can. */
#include "agent/base/common/paths.h"
#include "agent/failover/daemon/services.h"

enum { EVERY_US = 250000, ACCURACY_US = 100000 };

static void apply(struct agent *a) {
        const bool fault = identity_is_fault(a->identity.state);
        char text[HEALTH_REASON] = "the cluster identity check no longer fails";

        if (fault)
                snprintf(text, sizeof text,
                         "the cluster identity check fails, so this master holds no address: %s",
                         a->identity.reason);
        agent_note(a, fault ? LOG_ERR : LOG_NOTICE, "notice", text);
        for (size_t i = 0; i < a->n_groups; i++)
                agent_group_standby(&a->groups[i], a->groups[i].standby);
        if (a->services)
                services_place(a->services);
}

/* The last result stands while triarch-watch.service restarts and has none. */
static int on_timer(sd_event_source *s, uint64_t usec, void *userdata) {
        struct agent *a = userdata;
        const bool had_fault = identity_is_fault(a->identity.state);
        struct identity latest;

        (void)usec;
        sd_event_source_set_time_relative(s, EVERY_US);
        sd_event_source_set_enabled(s, SD_EVENT_ONESHOT);
        if (!identity_read("", &latest) || latest.state == IDENTITY_UNVERIFIED)
                return 0;
        a->identity = latest;
        if (identity_is_fault(latest.state) != had_fault)
                apply(a);
        return 0;
}

int agent_identity_init(struct agent *a) {
        if (!a->config->cluster)
                return 0;
        if (access(TRIARCH_CLUSTER_UID, F_OK) == 0)
                a->identity.state = IDENTITY_UNVERIFIED;
        return sd_event_add_time_relative(a->loop, &a->identity_timer, CLOCK_MONOTONIC, 0, ACCURACY_US,
                                          on_timer, a);
}

/* The health reports have no room for another check, so the result is part of the etcd check, or of the API
 * server's if that is disabled. An unverified identity always affects the latter, which recovers faster. */
void agent_identity_amend(const struct agent *a, enum health_check c, struct health_result *r) {
        const enum health_check carrier =
                a->health.params.enabled[HEALTH_ETCD] ? HEALTH_ETCD : HEALTH_API_SERVER;

        if (c == carrier && identity_is_fault(a->identity.state)) {
                r->outcome = HEALTH_DOWN;
                r->detail = a->identity.reason;
        } else if (c == HEALTH_API_SERVER && r->outcome == HEALTH_OK &&
                   a->identity.state == IDENTITY_UNVERIFIED) {
                r->outcome = HEALTH_UNKNOWN;
                r->detail = "the cluster's identity is not verified yet. If this lasts, check etcd and "
                            "triarch-watch.service";
        }
}
