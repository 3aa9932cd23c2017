/* The masters' part in a preview: each master is asked what it would do there. The question and
 * the answers are keys in etcd that expire with a lease. A master that does not answer is powered off, or
 * runs a triarch release that could not follow the change (rules 11 and 12).
 *
 *      question/ID      {"format": 1, "id", "kind", "overwrite", "fetch", "archive", "from", "route",
 *                        "release"}
 *      answer/ID/NODE   {"format": 1, "node", "done": false} immediately, and later the full answer:
 *
 *      {"format": 1, "node", "release", "done": true, "witness": false, "late": false, "differences": TEXT,
 *       "restarts": ["kube-apiserver"], "findings": [...], "files": {...} (change_files.h),
 *       "work": [["kube-apiserver"]] (for each generation of the route, as in forecast.h),
 *       "runs": {"apiServer": "v1.33.4", "etcd": "3.5.21-0", "kubelet": "v1.33.4",
 *                "runtime": "containerd 2.1.4"}}
 *
 * "late" means that the kubelet connects to the control plane endpoint, not to the local API server.
 * Each feature adds the fields of its hook `answer`. */
#ifndef AGENT_ROLLOUT_PREVIEW_WIRE_H
#define AGENT_ROLLOUT_PREVIEW_WIRE_H

#include "agent/lifecycle/rollout/core/rendered.h"

struct preview_request { /* all fields are borrowed */
        enum record_kind kind;
        bool overwrite;
        bool fetch; /* pull missing images now */
        const char *archive;
        json_t *from, *route; /* with an empty route, the drift from `from` is reported */
        bool lacks_release;   /* the question does not have that field */
};

/* Asks all masters. *ret is an array with the answer of each master in `listed`, in that order. A master
 * that does not answer gets an error finding. */
[[nodiscard]] int preview_ask(const struct etcd_client *c, const struct preview_request *q,
                              const json_t *listed, json_t **ret, struct error *e);
/* Answers all questions that this master has not answered yet. Errors are as in agent/base/clients/etcd.h. */
[[nodiscard]] int preview_answer_all(const struct etcd_client *c, const struct config *own, struct error *e);

/* Parses a question; *ret borrows from `o`. Returns -EBADMSG or -EPROTO on errors. Pure. */
int preview_request_read(const json_t *o, struct preview_request *ret);
/* Returns the transition over the whole route. */
struct transition preview_transition(const struct preview_request *q, const struct config *own,
                                     json_t *findings);
/* Returns this master's answer, or NULL if out of memory. It changes nothing, but may pull images. */
json_t *preview_answer(const struct config *own, const struct preview_request *q);

#endif
