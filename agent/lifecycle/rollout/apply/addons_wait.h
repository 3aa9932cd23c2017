/* The wait for the pods of updated add-ons. It has no overall time limit, because a DaemonSet updates one
 * node at a time: it ends when the add-ons are ready, or when they stop making progress. */
#ifndef AGENT_ROLLOUT_ADDONS_WAIT_H
#define AGENT_ROLLOUT_ADDONS_WAIT_H

#include "agent/lifecycle/rollout/apply/addons.h"

enum { ADDONS_STALL_S = 180 }; /* long enough for one node to pull an image */

/* Times are in seconds of one monotonic clock. */
struct addons_wait {
        unsigned addons;    /* a mask of ADDON_BIT() */
        int64_t stall_s;    /* how long to wait for the next pod */
        int64_t steady_s;   /* how long all pods must stay ready: kube-proxy is ready until it crashes */
        int64_t progress_s; /* when the wait began, or when `pods` last increased */
        int64_t pods;       /* the highest count of updated pods so far */
        int64_t ready_s;    /* since when all add-ons are ready; 0: they are not */
};

/* Returns the add-ons of which at least one pod has ever started. The others lack something that the change
 * is not to blame for, such as a pod network, and get a warning if they have pods. Call it before the
 * update. Errors are as in agent/base/clients/kube.h. */
[[nodiscard]] int addons_in_service(struct kube *k, json_t *findings, struct error *e);

enum addons_verdict { ADDONS_WAITING, ADDONS_READY, ADDONS_STALLED };
/* Checks the add-ons once. For ADDONS_WAITING, *e says what is awaited. For ADDONS_STALLED, `findings` gets
 * an error for each add-on that is not ready. An add-on that only unreachable nodes hold up counts as ready
 * after the same wait, with a warning. An API that does not respond counts as no progress. */
[[nodiscard]] enum addons_verdict addons_check(struct kube *k, struct addons_wait *w, int64_t now_s,
                                               json_t *findings, struct error *e);

#endif
