/* Before a change begins each master is asked what it would mean there. Question and answers are keys in etcd
 * that end with a lease. Who does not answer is off, or has a triarch that could not follow (rules 11 and
 * 12).
 *
 *      question/ID      {"format": 1, "id", "kind", "overwrite", "fetch", "archive", "from", "route"}
 *      answer/ID/NODE   {"format": 1, "node", "done": false}, at once; then all of preview_local.h
 */
#ifndef AGENT_ROLLOUT_PREVIEW_H
#define AGENT_ROLLOUT_PREVIEW_H

#include "agent/generation/record.h"

struct preview_request { /* borrows all */
        enum declared_kind kind;
        bool overwrite;
        bool fetch; /* missing images are had now */
        const char *archive;
        json_t *from, *route; /* the route may be empty: what differs from `from` is told */
};

/* *ret: an array with the answer of each of `listed`, in their order. For who is silent it has an error. */
int preview_ask(const struct etcd_client *c, const struct preview_request *q, const json_t *listed,
                json_t **ret, struct error *e);
/* All that this master has not answered yet. Errors as in agent/clients/etcd.h. */
int preview_answer_all(const struct etcd_client *c, const struct config *own, struct error *e);

/* Pure; borrows from o. -EBADMSG, -EPROTO. */
int preview_request_read(const json_t *o, struct preview_request *ret);

#endif
