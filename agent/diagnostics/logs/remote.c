#include "agent/diagnostics/logs/remote.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/ports.h"
#include "agent/base/tls/tcp.h"
#include <errno.h>
#include <openssl/err.h>
#include <pthread.h>

/* A server is silent while it searches, which can take long with --grep or --scan. */
enum { CONNECT_MS = 3000, HELLO_MS = 15000, SILENCE_MS = 120000 };

struct opening {
        struct log_remote *remote;
        SSL_CTX *ctx;
        const struct log_request *request;
        pthread_t thread;
        bool threaded;
};

static void disconnect(struct log_remote *r) {
        if (r->open) {
                SSL_free(TAKE_PTR(r->conn.tls.ssl));
                close(r->conn.tls.fd);
                ERR_clear_error();
        }
        r->open = false;
}

void log_remote_close(struct log_remote *r) {
        disconnect(r);
        free(TAKE_PTR(r->conn.payload));
        r->conn.allocated = 0;
}

int log_remote_reject(struct log_remote *r) {
        error_set(&r->failure, EXIT_FAILED, "it sent an invalid message");
        disconnect(r);
        return -EBADMSG;
}

int log_remote_next(struct log_remote *r, struct log_frame *ret) {
        int k = log_conn_recv(&r->conn, LOG_FRAME_MAX, ret, &r->failure);

        if (k == 0 && ret->type == LOG_FRAME_ERROR)
                k = error_set(&r->failure, EXIT_FAILED, "%.*s", (int)ret->size, ret->data);
        if (k == 0 && ret->type != LOG_FRAME_END)
                return 1;
        disconnect(r);
        return k;
}

static int connect_to(struct log_remote *r) {
        const struct vrrp_ip_text address = vrrp_ip_text(&r->master->address);
        int fd = tcp_connect(address.v, PORT_LOGS, NULL, CONNECT_MS, NULL);

        if (fd < 0)
                error_set(&r->failure, EXIT_FAILED, "failed to connect to %s on TCP port %d: %s. %s",
                          address.v, PORT_LOGS, strerror(-fd),
                          fd == -ECONNREFUSED ? "triarch-logs.socket is stopped there"
                                              : "That master is down, or a firewall blocks the port");
        return fd;
}

/* Sends the request, and compares the clocks by the time in the response. */
static int ask(struct log_remote *r, const struct log_request *request, struct error *e) {
        CLEANUP(fclosep) FILE *out = log_conn_stream(&r->conn);
        int64_t sent_us = monotonic_us(), theirs_ns;
        struct log_frame hello;
        int k;

        if (!out || log_put_request(out, request) < 0)
                return error_memory(e);
        fflush(out); /* a failure shows in the response, which has the better message */
        if ((k = log_conn_recv(&r->conn, LOG_REQUEST_MAX, &hello, e)) < 0)
                return k;
        if (hello.type != LOG_FRAME_HELLO || log_get_number(&hello, &theirs_ns) < 0)
                return error_set(e, EXIT_FAILED, "the peer is not a log server");
        r->offset_error_ns = (monotonic_us() - sent_us) * 1000 / 2;
        r->offset_ns = theirs_ns - (log_now_ns() - r->offset_error_ns);
        return 0;
}

static void *open_one(void *userdata) {
        const struct opening *o = userdata;
        struct log_remote *r = o->remote;
        struct error why = { 0 };
        int fd = connect_to(r);

        if (fd < 0)
                return NULL;
        r->open = true;
        r->conn.timeout_ms = HELLO_MS;
        if (tls_conn_open(&r->conn.tls, o->ctx, fd, false, HELLO_MS, &why) < 0 ||
            ask(r, o->request, &why) < 0) {
                error_set(&r->failure, EXIT_FAILED,
                          "%.600s. Check that it belongs to this cluster, and run `triarch logs --node %s "
                          "triarch-logs` there",
                          why.message, r->master->name);
                disconnect(r);
        }
        r->conn.timeout_ms = SILENCE_MS;
        return NULL;
}

void log_remotes_open(const char *root, const struct log_masters *m, const struct log_request *request,
                      struct log_remote *remotes) {
        CLEANUP(SSL_CTX_freep) SSL_CTX *ctx = NULL;
        struct opening openings[LOG_MAX_MASTERS] = { 0 };
        struct error why = { 0 };

        for (size_t i = 0; i < m->n; i++) {
                struct opening *o = &openings[i];

                remotes[i] = (struct log_remote){ .master = &m->v[i] };
                if (m->v[i].local)
                        continue;
                if (!ctx && log_tls_new(root, m->cert_dir, &ctx, &why) < 0) {
                        error_set(&remotes[i].failure, EXIT_FAILED,
                                  "only root on a master can request them: %.900s", why.message);
                        continue;
                }
                *o = (struct opening){ .remote = &remotes[i], .ctx = ctx, .request = request };
                if (!(o->threaded = pthread_create(&o->thread, NULL, open_one, o) == 0))
                        open_one(o);
        }
        for (size_t i = 0; i < m->n; i++)
                if (openings[i].threaded)
                        pthread_join(openings[i].thread, NULL);
}
