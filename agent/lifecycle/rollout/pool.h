/* The checks before a change of serviceAddresses. */
#ifndef AGENT_ROLLOUT_POOL_H
#define AGENT_ROLLOUT_POOL_H

#include "agent/base/config/settings.h"
#include "agent/lifecycle/rollout/finding.h"

/* Checks this master for the last generation of the route, and notes in its preview answer that its release
 * supports serviceAddresses. */
void pool_answer(const struct config *own, const json_t *route, json_t *answer);
/* Checks the addresses that are added or removed against the VIPs, the network and the cluster. */
void pool_survey(const struct config *own, const struct config *from, const struct config *to,
                 json_t *findings);
/* Names the masters whose release is too old for the last generation of the route. Pure. */
void pool_check_releases(const json_t *route, const json_t *answers, json_t *findings);

#endif
