/* Transport for blocking etcd calls, over gRPC. etcd's JSON gateway is not suitable: it may be disabled, and
 * if the client certificate has a common name, etcd logs a warning for each request or rejects it. */
#ifndef AGENT_CLIENTS_ETCD_CALL_H
#define AGENT_CLIENTS_ETCD_CALL_H

#include "agent/base/clients/etcd.h"
#include "agent/base/clients/etcd_pb.h"
#include "agent/base/clients/grpc.h"

struct etcd_idle;

/* A response. It is wiped when freed, because values may be secrets. */
struct etcd_response {
        uint8_t *data;
        size_t size;
};
void etcd_response_done(struct etcd_response *x);

/* Makes a unary call. ret may be NULL. Errors are as in agent/base/clients/etcd.h. */
[[nodiscard]] int etcd_call(const struct etcd_client *client, struct etcd_request request,
                            struct etcd_response *ret, struct error *e);

/* Sends GET for a path outside the v3 API, such as "/version". *ret receives the body for any HTTP
 * status, malloc'ed and NUL-terminated. Errors are as for etcd_call(). */
[[nodiscard]] int etcd_call_get(const struct etcd_client *client, const char *path, char **ret,
                                size_t *ret_size, struct error *e);

/* Makes a call that returns one response immediately and another for each event. Returns 1 as soon as a
 * second one arrives, or 0 if none arrives within timeout_ms. `idle` (etcd_kv.h) may be NULL. */
[[nodiscard]] int etcd_call_events(const struct etcd_client *client, struct etcd_request request,
                                   unsigned timeout_ms, const struct etcd_idle *idle, struct error *e);

/* Makes a streaming call and passes each message to `take` as it arrives. `take` aborts the call by
 * returning a negative errno. The client's timeout_ms limits connecting and idle time. */
[[nodiscard]] int etcd_call_stream(const struct etcd_client *client, struct etcd_request request,
                                   grpc_reply_fn take, void *userdata, struct error *e);

#endif
