/* The timeline of the status page: how the masters' health and the VIPs' owners changed, as this agent saw
 * it. It stores only changes, in the order in which they were seen. Pure; it does not allocate memory. */
#ifndef AGENT_STATUS_TIMELINE_H
#define AGENT_STATUS_TIMELINE_H

#include "agent/failover/status/info_wire.h"
#include "vrrp/protocol/list.h"

enum { TIMELINE_SIZE = 128 };

enum timeline_kind {
        TIMELINE_GAP,    /* the agent stopped; everything is unknown until its next change */
        TIMELINE_HEALTH, /* subject: a master; value: status_health_name() */
        TIMELINE_OWNER,  /* subject: a VIP; value: its owner, or "" if none is known */
        TIMELINE_KINDS,
};
struct timeline_change {
        enum timeline_kind kind;
        int64_t at_ms;    /* when it was seen, since 1970 */
        int64_t since_ms; /* when it really began, which may be during a gap; 0: unknown */
        char subject[VRRP_LIST_NAME], value[VRRP_LIST_NAME];
        char reason[INFO_REASON]; /* why the owner has the VIP, or "" */
};
struct timeline {
        struct timeline_change v[TIMELINE_SIZE];
        size_t n;
        uint64_t edits; /* grows with every modification */
};

/* Appends a change. If the timeline is full, drops the oldest change that a later one has replaced. */
struct timeline_change *timeline_add(struct timeline *t, const struct timeline_change *change);
/* Appends a change unless the subject already has this value. Returns the subject's current change. */
struct timeline_change *timeline_set(struct timeline *t, enum timeline_kind kind, const char *subject,
                                     const char *value, int64_t now_ms);
/* Returns the subject's last change since the last gap, or NULL. */
const struct timeline_change *timeline_current(const struct timeline *t, enum timeline_kind kind,
                                               const char *subject);
/* Returns the later change or gap that ends `c`, or NULL if `c` still applies. */
const struct timeline_change *timeline_end(const struct timeline *t, const struct timeline_change *c);
/* Returns the last change before the owner change `c` in which the VIP had an owner, or NULL. */
const struct timeline_change *timeline_previous_owner(const struct timeline *t,
                                                      const struct timeline_change *c);

#endif
