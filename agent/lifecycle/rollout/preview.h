/* The preview of a change: before it begins, each master is asked what it would do there. The question and
 * the answers are keys in etcd that expire with a lease. A master that does not answer is powered off, or
 * runs a triarch release that could not follow the change (rules 11 and 12).
 *
 *      question/ID      {"format": 1, "id", "kind", "overwrite", "fetch", "archive", "from", "route"}
 *      answer/ID/NODE   {"format": 1, "node", "done": false} immediately, and later the full answer of
 *                       preview_local.h */
#ifndef AGENT_ROLLOUT_PREVIEW_H
#define AGENT_ROLLOUT_PREVIEW_H

#include "agent/state/generation/record.h"

struct preview_request { /* all fields are borrowed */
        enum declared_kind kind;
        bool overwrite;
        bool fetch; /* pull missing images now */
        const char *archive;
        json_t *from, *route; /* with an empty route, the drift from `from` is reported */
};

/* Asks all masters. *ret is an array with the answer of each master in `listed`, in that order. A master
 * that does not answer gets an error finding. */
int preview_ask(const struct etcd_client *c, const struct preview_request *q, const json_t *listed,
                json_t **ret, struct error *e);
/* Answers all questions that this master has not answered yet. Errors are as in agent/base/clients/etcd.h. */
int preview_answer_all(const struct etcd_client *c, const struct config *own, struct error *e);

/* Parses a question; *ret borrows from `o`. Returns -EBADMSG or -EPROTO on errors. Pure. */
int preview_request_read(const json_t *o, struct preview_request *ret);

#endif
