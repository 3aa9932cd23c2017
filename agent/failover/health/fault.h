/* The fault codes. Each reason for a health status has one, so that no decision depends on the wording of a
 * message. Pure. */
#ifndef AGENT_HEALTH_FAULT_H
#define AGENT_HEALTH_FAULT_H

enum health_check {
        HEALTH_API_SERVER,
        HEALTH_ETCD,
        HEALTH_CLOCK,
        HEALTH_KUBELET,
        HEALTH_LINK,
        HEALTH_CHECKS,
};

/* The values are part of the wire format. */
enum health_fault {
        HEALTH_FAULT_NONE,
        /* Any fault of a check that has no code of its own: */
        HEALTH_FAULT_API_SERVER,
        HEALTH_FAULT_ETCD,
        HEALTH_FAULT_CLOCK,
        HEALTH_FAULT_KUBELET,
        HEALTH_FAULT_LINK,

        HEALTH_FAULT_UNUSABLE,      /* only clients fail to use the API server */
        HEALTH_FAULT_BALANCER,      /* the operator's load balancer accepts no connections */
        HEALTH_FAULT_CLIENT_CERT,   /* the check's own certificate has expired */
        HEALTH_FAULT_SLOW_DISK,     /* etcd has no other fault */
        HEALTH_FAULT_DISK_TIMEOUT,  /* etcd has a slow disk, and does not respond in time */
        HEALTH_FAULT_DEFAULT_ROUTE, /* most other members have one */
        HEALTH_FAULT_DISK_FULL,     /* etcd's disk lacks space or inodes */
        HEALTH_FAULTS,
};

/* Returns the general code of a check. */
enum health_fault health_fault_of(enum health_check c);
/* Returns the check that reports a fault, or HEALTH_CHECKS for HEALTH_FAULT_NONE. */
enum health_check health_fault_check(enum health_fault f);
/* Returns the word in the JSON report, such as "slowDisk". */
const char *health_fault_name(enum health_fault f);
/* Tells whether a master serves despite the fault, which may last for months. No restart causes or repairs
 * such a fault, so maintenance must not wait for its end. */
bool health_fault_is_lasting(enum health_fault f);

/* Returns the code with this name. A newer release may send an unknown name. The code is then the general one
 * of the check that begins the reason, "CHECK: DETAIL". */
enum health_fault health_fault_read(const char *name, const char *reason);

#endif
