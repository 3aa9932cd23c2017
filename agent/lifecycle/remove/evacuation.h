/* The drain of a master or worker before its Node is deleted, if assessment.h asks for one. Calls block,
 * print their progress, and return 0 or a negative errno with *e. */
#ifndef AGENT_REMOVE_EVACUATION_H
#define AGENT_REMOVE_EVACUATION_H

#include "agent/lifecycle/drain/sequence.h"
#include "agent/lifecycle/remove/assessment.h"

constexpr uint64_t EVACUATION_TIMEOUT_US = 300000000;

struct evacuation_options {
        uint64_t timeout_us;            /* of the drain */
        int64_t application_timeout_us; /* as in struct sequence */
        bool no_eviction;
};
/* Parses --timeout and --application-timeout, which may be NULL. Pure. */
[[nodiscard]] int evacuation_parse_timeouts(const char *drain, const char *applications,
                                            struct evacuation_options *ret, struct error *e);

struct evacuation {
        struct kube *kube;
        const struct etcd_client *etcd;
        const char *node;
        struct evacuation_options options;
        bool deletes_bare, moves_dns; /* as in struct drain */
        /* Runs before each round of the drain, which pauses while it fails. May be NULL. */
        int (*guard)(void *userdata, struct error *e);
        void *userdata;
};
/* Follows agent/lifecycle/drain/sequence.h. The node stays cordoned, unless the drain times out or is
 * interrupted by SIGINT, SIGTERM or SIGHUP. Such a signal is delivered after the cleanup. */
[[nodiscard]] int evacuation_run(const struct evacuation *x, struct error *e);

#endif
