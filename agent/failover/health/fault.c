#include "agent/failover/health/fault.h"
#include <assert.h>
#include <string.h>

static const struct {
        const char *name;
        enum health_check check;
        const char *released; /* the wording of releases without codes; never change it */
} faults[HEALTH_FAULTS] = {
        [HEALTH_FAULT_NONE] = { "none", HEALTH_CHECKS, NULL },
        [HEALTH_FAULT_API_SERVER] = { "apiServer", HEALTH_API_SERVER, NULL },
        [HEALTH_FAULT_ETCD] = { "etcd", HEALTH_ETCD, NULL },
        [HEALTH_FAULT_CLOCK] = { "clock", HEALTH_CLOCK, NULL },
        [HEALTH_FAULT_KUBELET] = { "kubelet", HEALTH_KUBELET, NULL },
        [HEALTH_FAULT_LINK] = { "link", HEALTH_LINK, NULL },
        [HEALTH_FAULT_UNUSABLE] = { "unusable", HEALTH_API_SERVER, "clients cannot use" },
        [HEALTH_FAULT_BALANCER] = { "loadBalancer", HEALTH_API_SERVER, "the load balancer on this master" },
        [HEALTH_FAULT_CLIENT_CERT] = { "clientCertificate", HEALTH_API_SERVER, "triarch certs renew" },
        [HEALTH_FAULT_SLOW_DISK] = { "slowDisk", HEALTH_ETCD, "etcd: slow disk" },
        [HEALTH_FAULT_DISK_TIMEOUT] = { "slowDiskTimeout", HEALTH_ETCD, "no response, and a slow disk" },
        [HEALTH_FAULT_DEFAULT_ROUTE] = { "defaultRoute", HEALTH_LINK, "default route, unlike most members" },
};

enum health_fault health_fault_of(enum health_check c) {
        assert(c < HEALTH_CHECKS);
        return (enum health_fault)(HEALTH_FAULT_API_SERVER + c);
}

enum health_check health_fault_check(enum health_fault f) {
        return faults[f].check;
}

const char *health_fault_name(enum health_fault f) {
        return faults[f].name;
}

bool health_fault_is_lasting(enum health_fault f) {
        return f == HEALTH_FAULT_SLOW_DISK || f == HEALTH_FAULT_DEFAULT_ROUTE;
}

static enum health_fault find(const char *name, size_t length) {
        enum health_fault f = 0;

        while (f < HEALTH_FAULTS &&
               (strlen(faults[f].name) != length || strncmp(name, faults[f].name, length) != 0))
                f++;
        return f;
}

static enum health_fault from_released_reason(const char *reason) {
        const enum health_fault general = find(reason, strcspn(reason, ":"));

        if (general == HEALTH_FAULTS)
                return HEALTH_FAULT_NONE;
        for (enum health_fault f = 0; f < HEALTH_FAULTS; f++)
                if (faults[f].check == faults[general].check && faults[f].released &&
                    strstr(reason, faults[f].released))
                        return f;
        return general;
}

enum health_fault health_fault_read(const char *name, const char *reason) {
        const enum health_fault f = find(name, strlen(name));

        return f < HEALTH_FAULTS ? f : from_released_reason(reason);
}
