/* The enrollment server (agent/setup/enroll/proto.h), which handles a connection from the handshake to the
 * encrypted payload.
 *
 * The checks run in this order, so that a client learns nothing until it has proved that it has the token:
 * proof, address, role, expiry, binding and uses, name, clocks. An unknown token takes the same work as a
 * wrong proof, and gets the same response at the same time. The token's use is consumed before the payload
 * is sent. */
#ifndef AGENT_ENROLL_SERVER_H
#define AGENT_ENROLL_SERVER_H

#include "agent/base/config/settings.h"
#include "agent/setup/enroll/conn.h"
#include "agent/setup/enroll/token_store.h"
#include <stdatomic.h>

/* The ID under which the decoy is wrapped. A real token that happens to have this ID is not affected. */
#define ENROLL_DECOY_ID "decoy0"

/* The callbacks through which the server accesses its environment. */
struct enroll_ops {
        int64_t (*clock_ns)(void *userdata); /* this node's clock: enroll_clock_now() */
        int (*members)(void *userdata, struct etcd_members *ret, struct error *e);
        /* Returns an enum name_claim, or a negative errno with *e if the API server is unavailable. Without
         * `worker_address`, only a master or a Ready node keeps its name. */
        int (*node)(void *userdata, const char *name, const char *worker_address, struct error *e);
        /* Logs one line per refusal and grant, without secrets. The priority is as in syslog(3). */
        void (*audit)(void *userdata, int priority, const char *line);
        void *userdata;
        /* Renders the current configuration for a joiner. *ret is malloc'ed, or NULL to use the
         * configuration given to enroll_server_init(). May be NULL. */
        int (*config)(void *userdata, enum enroll_role role, char **ret, struct error *e);
        /* Returns a client for the etcd that stores tokens and positions. With `pick`, selects an endpoint
         * that responds, which may take seconds. If this callback is NULL, only this master's files are
         * used. */
        struct etcd_client (*etcd)(void *userdata, bool pick);
        /* Returns true, with a message in *e, if a configuration rollout is in progress. Otherwise writes the
         * number of the current generation, if it is known. May be NULL. */
        bool (*changes)(void *userdata, int64_t *ret_generation, struct error *e);
        /* Records the addresses of an admitted node for its serving certificate. Returns -EADDRINUSE if the
         * one that it connects from belongs to a master or to a Ready node. May be NULL. */
        int (*record)(void *userdata, const struct enroll_request *q, struct error *e);
};

enum { ENROLL_TOLD_MAX = 20 }; /* refusals logged per minute */
struct enroll_reported {       /* shared by the child processes */
        _Atomic int64_t minute;
        _Atomic unsigned n;
};

struct enroll_server { /* constant while serving */
        const char *root, *cert_dir;
        char ca_key[PATH_MAX];
        char cluster_id[PKI_CLUSTER_ID_SIZE];
        char *shared_config, *worker_config;       /* owned */
        const struct config *config;               /* borrowed */
        const struct external_etcd *external_etcd; /* borrowed */
        double max_offset_s;
        unsigned wrong_delay_ms;         /* failed attempts are answered this long after the request */
        uint8_t decoy[PKI_WRAPPED_SIZE]; /* used in place of a token whose ID is unknown */
        SSL_CTX *ctx;
        struct enroll_ops ops;
        /* These fields belong to the process that serves one connection. The pointers may be NULL. */
        struct enroll_reported *told; /* counts logged refusals */
        _Atomic bool *requested;      /* set when the peer has sent its request */
        bool busy;                    /* tell the peer to retry */
};
/* Initializes the server. `c` is this master's own configuration; it is borrowed, like root and ops. */
[[nodiscard]] int enroll_server_init(struct enroll_server *s, const char *root, const struct config *c,
                                     const struct enroll_ops *ops, struct error *e);
void enroll_server_done(struct enroll_server *s);

/* The callbacks that query this machine's chronyd, etcd and API server, and log to the journal. */
struct enroll_host {
        const struct config *config;
        const char *root;
        uint16_t chrony_port;
        struct etcd_files etcd;
        const char *etcd_endpoint; /* borrowed from config, or static */
        char admin_conf[PATH_MAX];
};
[[nodiscard]] int enroll_host_init(struct enroll_host *h, const char *root, const struct config *c,
                                   struct enroll_ops *ret, struct error *e);

enum enroll_outcome {
        ENROLL_OUT_GRANTED,
        ENROLL_OUT_REFUSED,
        ENROLL_OUT_WRONG, /* wrong token or proof; the source is throttled */
        ENROLL_OUT_BROKEN /* the exchange did not complete */
};
/* Serves one connection, in at most about 30 s, and leaves fd open. `peer` is the peer's address in
 * canonical form. If hold_s > 0, the peer is told to wait that long, and its request is not read. */
enum enroll_outcome enroll_serve(const struct enroll_server *s, int fd, const char *peer, unsigned hold_s);

/* Runs the accept loop of `triarch enroll` on `fds`. Forks one child per connection, at most two at a time
 * per address, and returns after idle_s without a connection. With one process per connection, a silent
 * joiner or an unresponsive etcd delays no other client, and a hostile peer can break only its own
 * process. */
[[nodiscard]] int enroll_listen(const struct enroll_server *s, const int *fds, size_t n_fds, unsigned idle_s,
                                struct error *e);

#endif
