/* Services of type LoadBalancer, reduced to what the allocator needs. A tenant controls the whole object, so
 * a Service has a fixed size here, and no content is an error. Pure. */
#ifndef AGENT_SERVICES_SERVICE_H
#define AGENT_SERVICES_SERVICE_H

#include "agent/base/clients/kube.h"
#include "agent/failover/services/sharing.h"
#include "agent/failover/services/table.h"

#define SERVICE_CLASS "triarch.dev/load-balancer"

enum { SERVICE_UID_SIZE = 40, SERVICE_VERSION_SIZE = 32, FAMILIES = 2 };

/* Returns the index of an address in the arrays below: 0 for IPv4, 1 for IPv6. */
static inline size_t family_index(const struct vrrp_ip *ip) {
        return ip->family == AF_INET6;
}

struct service {
        char name[SERVICE_NAME_SIZE], uid[SERVICE_UID_SIZE], version[SERVICE_VERSION_SIZE];
        time_t created;
        bool ours;                          /* triarch assigns its addresses, and it is not being deleted */
        bool names_class;                   /* its loadBalancerClass is SERVICE_CLASS */
        bool wants[FAMILIES];               /* spec.ipFamilies */
        bool prefers_dual;                  /* one family is enough */
        uint16_t health_port;               /* 0: externalTrafficPolicy is Cluster */
        struct vrrp_ip requested[FAMILIES]; /* or none */
        struct refusal bad_request;         /* if set, nothing is requested */
        struct vrrp_ip current[FAMILIES];   /* in its status, or none */
        bool more_in_status;                /* such as a host name */
        struct sharing sharing;

        /* The result of plan_addresses(). */
        struct vrrp_ip assigned[FAMILIES];
        bool needs_status; /* its status must change to `assigned` */
        struct refusal refusal;
        struct refusal not_shared; /* why it has an address of its own despite its sharing key */

        /* The allocator's state, which an update of the Service preserves. */
        struct refusal reported; /* the last event */
        unsigned without_pod;    /* consecutive checks that found no pod on any master */
};

/* Reads an object. Returns false if it is not a Service of type LoadBalancer. With `class_only`, a Service
 * without a loadBalancerClass is not ours. */
bool service_parse(const json_t *object, bool class_only, struct service *ret);
/* Builds a reference to "NAMESPACE/NAME" that borrows from `name` and `buffer`. */
struct kube_ref service_ref(const char *name, char buffer[SERVICE_NAME_SIZE]);

struct services {
        struct service *v;
        size_t n, room;
        bool class_only;
        bool listing; /* each object is new, so services_update() need not search for it */
};
void services_done(struct services *s);
struct service *services_find(const struct services *s, const char *uid);
/* Adds, updates or removes the Service. Returns 1 if the object is or was of type LoadBalancer, 0 if not, or
 * -ENOMEM. */
int services_update(struct services *s, const json_t *object, bool deleted);

#endif
