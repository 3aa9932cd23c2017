/* What the masters tell one another about their certificates. Renewal has the keys of the CAs and no network,
 * so triarch-upkeep.service carries the news: from this disk into etcd, and what the others' servers have
 * refused from etcd to this disk. It does so each hour and whenever a renewal asks. Without etcd, what was
 * heard last counts. Blocking.
 *
 * Each master writes PEER_STATUS_KEYS + its name; times in seconds since 1970, 0: none.
 *
 *      {"format": 1, "due": SECONDS, "renewed": {"at": SECONDS, "count": 13},
 *       "refused": {"apiserver": "port 6443 is closed since"},
 *       "held": {"etcd-peer": {"by": NODE, "until": SECONDS}}}
 *
 * Only "refused" decides anything, and only while its master is listed. */
#ifndef AGENT_CERTS_PEER_STATUS_H
#define AGENT_CERTS_PEER_STATUS_H

#include "agent/base/node_name.h"
#include "agent/certs/verify_state.h"
#include "agent/clients/etcd.h"
#include <jansson.h>

#define PEER_STATUS_KEYS "/triarch/upkeep/leaves/"

/* Both ways. Errors as in agent/clients/etcd.h. */
int peer_status_exchange(const struct config *c, const struct etcd_client *client, struct error *e);
/* Of one master, for the caller to free; NULL: none, or not understood. Errors as in agent/clients/etcd.h. */
int peer_status_load(const struct etcd_client *client, const char *node, json_t **ret, struct error *e);

/* Starts the service, and waits for its end, at most so long. Whether it went is nobody's concern. */
void peer_status_ask(unsigned limit_ms);
/* For the next news. */
void peer_status_note_renewed(time_t at, size_t count);

/* When a leaf of this master is signed by itself. */
struct peer_status_due {
        time_t at;
        bool here;               /* it is later than due_at(), because its own server has refused it */
        char by[NODE_NAME_SIZE]; /* the master whose server has; "": it is not later */
};
struct peer_status_due peer_status_due(const struct config *c, const struct verification *t,
                                       const struct pki_leaf *leaf, const struct due *d);

#endif
