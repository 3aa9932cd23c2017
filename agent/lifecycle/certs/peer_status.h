/* The certificate status that the masters exchange. The renewal process has the CA keys and no network
 * access, so triarch-upkeep.service carries the status: it publishes this master's status to etcd, and
 * copies the rejections on other masters from etcd to this disk. It does so hourly and whenever a renewal
 * asks. If etcd is unavailable, the last known status applies. Blocking.
 *
 * Each master writes the key PEER_STATUS_KEYS + its name. Times are seconds since 1970, and 0 means none.
 *
 *      {"format": 1, "due": SECONDS, "renewed": {"at": SECONDS, "count": 13},
 *       "refused": {"apiserver": "port 6443 has been closed since the renewal"},
 *       "held": {"etcd-peer": {"by": NODE, "until": SECONDS}}}
 *
 * Only "refused" affects decisions, and only while its master is in the member list. */
#ifndef AGENT_CERTS_PEER_STATUS_H
#define AGENT_CERTS_PEER_STATUS_H

#include "agent/base/clients/etcd.h"
#include "agent/base/common/node_name.h"
#include "agent/lifecycle/certs/verify.h"
#include <jansson.h>

#define PEER_STATUS_KEYS "/triarch/upkeep/leaves/"

/* Reads the other masters' status and publishes this master's. Errors are as in agent/base/clients/etcd.h. */
[[nodiscard]] int peer_status_exchange(const struct config *c, const struct etcd_client *client,
                                       struct error *e);
/* Loads one master's status, which the caller frees. *ret is NULL if it is missing or not recognized.
 * Errors are as in agent/base/clients/etcd.h. */
[[nodiscard]] int peer_status_load(const struct etcd_client *client, const char *node, json_t **ret,
                                   struct error *e);

/* Starts the service and waits up to limit_ms for it to finish. Failures are ignored. */
void peer_status_ask(unsigned limit_ms);
/* Records a renewal for the next status update. */
void peer_status_note_renewed(time_t at, size_t count);

/* The time at which a leaf certificate of this master is renewed automatically. */
struct peer_status_due {
        time_t at;
        bool here;               /* later than due_at() because the local server rejected it */
        char by[NODE_NAME_SIZE]; /* the master whose server rejected it; "" if it is not postponed */
};
struct peer_status_due peer_status_due(const struct config *c, const struct verification *v,
                                       const struct pki_leaf *leaf, const struct due *d);

#endif
