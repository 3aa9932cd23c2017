#include "agent/failover/health/fault.h"
#include <assert.h>
#include <string.h>

static const struct {
        const char *name;
        enum health_check check;
} faults[HEALTH_FAULTS] = {
        [HEALTH_FAULT_NONE] = { "none", HEALTH_CHECKS },
        [HEALTH_FAULT_API_SERVER] = { "apiServer", HEALTH_API_SERVER },
        [HEALTH_FAULT_ETCD] = { "etcd", HEALTH_ETCD },
        [HEALTH_FAULT_CLOCK] = { "clock", HEALTH_CLOCK },
        [HEALTH_FAULT_KUBELET] = { "kubelet", HEALTH_KUBELET },
        [HEALTH_FAULT_LINK] = { "link", HEALTH_LINK },
        [HEALTH_FAULT_UNUSABLE] = { "unusable", HEALTH_API_SERVER },
        [HEALTH_FAULT_BALANCER] = { "loadBalancer", HEALTH_API_SERVER },
        [HEALTH_FAULT_CLIENT_CERT] = { "clientCertificate", HEALTH_API_SERVER },
        [HEALTH_FAULT_SLOW_DISK] = { "slowDisk", HEALTH_ETCD },
        [HEALTH_FAULT_DISK_TIMEOUT] = { "slowDiskTimeout", HEALTH_ETCD },
        [HEALTH_FAULT_DEFAULT_ROUTE] = { "defaultRoute", HEALTH_LINK },
        [HEALTH_FAULT_DISK_FULL] = { "diskFull", HEALTH_ETCD },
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

enum health_fault health_fault_read(const char *name, const char *reason) {
        enum health_fault f = find(name, strlen(name));

        if (f == HEALTH_FAULTS)
                f = find(reason, strcspn(reason, ":"));
        return f < HEALTH_FAULTS ? f : HEALTH_FAULT_NONE;
}
