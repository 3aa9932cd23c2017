/* The model of the masters' servers and their faults: what each probe gets, and what a client would get. */
#ifndef TESTS_SIM_USABILITY_SERVERS_H
#define TESTS_SIM_USABILITY_SERVERS_H

#include "agent/failover/health/checks.h"
#include "agent/failover/health/reads.h"

enum us_fault {
        /* Of any member: */
        US_POWER,
        US_ISOLATED,
        US_ETCD_EXITS,
        US_ETCD_HANGS,
        US_KUBELET,
        US_DISK_SPACE,
        US_SLOW_DISK, /* each fsync takes 300 ms longer */
        US_PATH,      /* it cannot connect to the API server of the next master */
        /* Of a master: */
        US_CRASH,
        US_HANG,
        US_NO_ETCD,   /* its API server cannot reach an etcd that works */
        US_CLIENT_CA, /* only anonymous requests succeed */
        US_FIREWALL,
        US_CERTIFICATE,
        US_VIP_FIREWALL,
        US_KMS,
        US_STANDBY,
        US_SLOW,   /* answers take longer than the local check waits */
        US_STALLS, /* a busy server that stops for 4 s of every 5 */
        /* Of the master that has the clients: */
        US_LOAD_SLOW,
        US_LOAD_STALLS,
        US_LOAD_HANG,
        US_FAULTS,
};
enum { US_ETCD_CHECKS = 2, US_CHECK_TIMEOUT_US = 500000, US_ETCD_TIMEOUT_US = 1000000 };

struct us_server {
        unsigned faults;              /* bits 1 << enum us_fault */
        uint64_t since_us[US_FAULTS]; /* of the last change */
        /* /readyz has two checks of etcd. Each asks etcd at most once a second, waits 2 s for it, and gives
         * its last result to the requests in between. */
        struct us_etcd_check {
                uint64_t asked_us, fails_from_us; /* 0: it passes */
        } etcd_checks[US_ETCD_CHECKS];
};
struct us_reply {
        enum takeover_answer answer;
        uint64_t took_us;
};

struct us_world;
bool us_has(const struct us_world *w, size_t i, enum us_fault fault);
/* Returns the result of a local check that starts now. */
struct health_result us_check(const struct us_world *w, size_t i, enum health_check c);
/* Returns the result of a request for /readyz that starts now. */
struct us_reply us_request(struct us_world *w, size_t from, size_t master, bool by_vip);
/* Tells whether a read that began at started_us has its result by now. */
bool us_read(const struct us_world *w, size_t i, uint64_t started_us, enum read_result *ret);
/* Tells whether a client could write through the VIP if this master held it. */
bool us_can_serve(const struct us_world *w, size_t i);
bool us_etcd_works(const struct us_world *w, size_t i);
bool us_is_connected(const struct us_world *w, size_t i);

#endif
