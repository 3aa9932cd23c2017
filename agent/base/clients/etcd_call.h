/* Transport for blocking etcd calls: the JSON gateway, with gRPC as a fallback (etcd_call.c). */
#ifndef AGENT_CLIENTS_ETCD_CALL_H
#define AGENT_CLIENTS_ETCD_CALL_H

#include "agent/base/clients/etcd.h"
#include "agent/base/clients/grpc.h"
#include <jansson.h>

struct etcd_idle;

/* Sends `request` with POST to /v3/NAME, for example "kv/range". Names that begin with "member/" are below
 * /v3/cluster/. `request` is NULL if building it failed. *ret receives the malloc'ed, NUL-terminated body
 * for any HTTP status, because etcd's errors are in the body. If there is no response, returns a negative
 * errno as in agent/base/clients/etcd.h. */
int etcd_call(const struct etcd_client *client, const char *name, const json_t *request, char **ret,
              size_t *ret_size, struct error *e);

/* Sends GET for a path outside the v3 API, such as "/version". Otherwise like etcd_call(). */
int etcd_call_get(const struct etcd_client *client, const char *path, char **ret, size_t *ret_size,
                  struct error *e);

/* Makes a call that returns one line immediately and another line for each event. Returns 1 as soon as a
 * second line arrives, or 0 if none arrives within timeout_ms. `idle` (agent/base/clients/etcd_kv.h) may be
 * NULL.
 */
int etcd_call_events(const struct etcd_client *client, const char *name, const json_t *request,
                     unsigned timeout_ms, const struct etcd_idle *idle, struct error *e);

/* Makes a streaming call and passes each message to `take` as it arrives. `take` aborts the call by
 * returning a negative errno. Always uses gRPC, whose bytes need no base64 decoding. The client's
 * timeout_ms limits connecting and idle time. */
int etcd_call_stream(const struct etcd_client *client, const char *name, const json_t *request,
                     grpc_reply_fn take, void *userdata, struct error *e);

#endif
