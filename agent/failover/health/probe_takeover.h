/* The probes of the takeover checks (takeover.h). They run on the event loop without blocking. Their structs
 * start zeroed, and must not be moved. */
#ifndef AGENT_HEALTH_PROBE_TAKEOVER_H
#define AGENT_HEALTH_PROBE_TAKEOVER_H

#include "agent/base/config/settings.h"
#include "agent/failover/health/http.h"
#include "agent/failover/health/takeover_wire.h"

/* A TCP handshake that is reset before it completes. The kernel answers it, so the server's load makes no
 * difference, and the server logs nothing. */
enum port_state { PORT_NOT_PROBED, PORT_NO_CONNECTION, PORT_CONNECTED };
struct port_probe {
        sd_event_source *source;
        enum port_state state;
};
void port_probe_start(struct port_probe *p, sd_event *loop, const struct vrrp_ip *ip, uint16_t port);
/* Returns the result so far, and resets the probe. */
enum port_state port_probe_finish(struct port_probe *p);

/* A request for /readyz of the local API server. Unlike the apiServer check, it covers the server's
 * connection to etcd, and whether its certificate is valid for the VIP. It does nothing if that check is
 * disabled or has an endpoint of the operator's. */
struct ready_probe {
        char url[CONFIG_URL_SIZE + sizeof "/readyz"], connect_to[CONFIG_URL_SIZE];
        struct http_request request;
        struct http_call *call;
        unsigned rest_rounds, failures;
        char fault[TAKEOVER_REASON]; /* the result; "": ready or unknown */
};
/* Sends a request if one is due. Call it once in each round. */
void ready_probe_step(struct ready_probe *p, struct http *http, const struct config *c);
void ready_probe_done(struct ready_probe *p);

#endif
