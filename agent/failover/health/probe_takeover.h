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

/* Tells whether the kernel has a default route for this family, in any table. Sends no packet. */
bool route_probe(uint8_t family, const struct vrrp_ip *node_ip);

/* A request for /readyz as a client makes it: on a new connection, which verifies the certificate for the
 * control plane endpoint. Both directions carry a full Ethernet frame, so that a wrong MTU shows too. */
enum { READY_PADDING = 1600, READY_BODY = 16384 };
/* KMS v1 has a check for each provider, and two providers during a migration. See probe_kms.h. */
#define READY_PATH "/readyz?verbose&exclude=kms-providers&exclude=kms-provider-0&exclude=kms-provider-1"
struct ready_probe {
        /* Set by the caller. It gets READY, a failure, or NONE if this machine could not make the request. */
        void (*done)(struct ready_probe *p, enum takeover_answer answer);
        void *userdata;

        char url[CONFIG_URL_SIZE + sizeof READY_PATH + READY_PADDING];
        char header[READY_PADDING];
        char connect_to[CONFIG_URL_SIZE];
        struct http_request request;
        struct http_call *call;
        bool needs_certificate; /* the server rejects anonymous requests */
        bool has_kms;           /* by the last list of its checks */
        bool shuts_down;        /* by the last response */
        bool large_handshake;   /* that of the last response filled a frame */
        unsigned failures;
        char fault[TAKEOVER_REASON]; /* why the server is up, but repeatedly not ready; otherwise "" */
};
struct ready_target {
        const char *host; /* the name or address that the certificate must have */
        struct vrrp_ip ip;
        uint16_t port;
        uint32_t timeout_us;
};
/* Tells whether this node makes such requests: not if the apiServer check is disabled, or has an endpoint of
 * the operator's. */
bool ready_probe_is_enabled(const struct config *c);
/* Starts a request. Returns 0 or -ENOMEM. */
int ready_probe_start(struct ready_probe *p, struct http *http, const struct http_check *check,
                      const struct ready_target *target);
/* Updates the probe from the result of a request, and returns the answer for `done`. Pure. */
enum takeover_answer ready_probe_record(struct ready_probe *p, const struct http_result *r);
void ready_probe_reset(struct ready_probe *p); /* cancels the request, and forgets the fault */

#endif
