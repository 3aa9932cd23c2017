#include "agent/base/clients/etcd_call.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_reply.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/util/file.h"
#include <errno.h>

struct call {
        const struct etcd_client *client;
        struct etcd_request request;
        struct kept_connection *kept; /* NULL: the call has a connection of its own */
        struct grpc_call grpc;
        struct grpc_status status;

        struct etcd_response reply;   /* of a unary call */
        unsigned responses;           /* of a watch */
        const struct etcd_idle *idle; /* of a watch; may be NULL */
        grpc_reply_fn take;           /* of a stream */
        void *userdata;
        int take_result;
};

void etcd_response_done(struct etcd_response *x) {
        secret_free_bytes(x->data, x->size);
        *x = (struct etcd_response){ 0 };
}

static void call_done(struct call *c) {
        pb_out_done(&c->request.message);
        etcd_response_done(&c->reply);
}

/* Repeats the call once, within the same timeout, if a reused connection turns out to be closed. */
static int run_on(struct grpc *g, struct call *c) {
        const int64_t start_us = monotonic_us();
        const bool reused = grpc_is_connected(g);
        const int r = grpc_run(g, &c->grpc, &c->status);
        const unsigned took_ms = (unsigned)((monotonic_us() - start_us) / 1000);

        if (r != -ECONNRESET || !reused || took_ms >= c->grpc.timeout_ms)
                return r;
        c->grpc.timeout_ms -= took_ms;
        return grpc_run(g, &c->grpc, &c->status);
}

/* Makes the call. Returns the same values as grpc_run(). */
static int run(struct call *c) {
        const struct etcd_client *client = c->client;
        const struct grpc_server server = { client->endpoint, client->ca_file, client->cert_file ?: "",
                                            client->key_file ?: "" };
        CLEANUP(kept_connection_done) struct kept_connection own = { 0 };
        struct grpc *g = kept_connection_grpc(c->kept ?: &own, &server);

        if (!g || c->request.message.failed) {
                snprintf(c->status.message, sizeof c->status.message, "cannot build the request");
                return -ENOMEM;
        }
        c->grpc.method = c->request.method;
        c->grpc.userdata = c;
        c->grpc.request = &c->request.message;
        return run_on(g, c);
}

/* Maps an error of run() to one of etcd.h, and sets *e. */
static int failed(const struct call *c, int r, struct error *e) {
        if (r == -EREMOTEIO)
                return etcd_reply_error(c->request.name, c->status.code, c->status.message, e);
        error_set(e, EXIT_FAILED, "etcd %s at %s failed: %s", c->request.name, c->client->endpoint,
                  c->status.message);
        switch (r) {
        case -EACCES:
        case -ENOKEY:
        case -ENOMEM:
        case -EMSGSIZE:
                return r;
        case -EPROTO:
        case -EBADMSG:
                return -EBADMSG;
        case -EDESTADDRREQ:
                return -EIO;
        default:
                return -EAGAIN; /* a timeout, or any failure of the connection */
        }
}

/* ---- unary calls ---- */

static int on_reply(void *userdata, const uint8_t *data, size_t size) {
        struct call *c = userdata;
        struct etcd_header unused;

        if (etcd_reply_header(data, size, &unused) < 0)
                return -EBADMSG;
        etcd_response_done(&c->reply);
        if (!(c->reply.data = malloc(size + 1)))
                return -ENOMEM;
        memcpy(c->reply.data, data, size);
        c->reply.size = size;
        return 0;
}

int etcd_call(const struct etcd_client *client, struct etcd_request request, struct etcd_response *ret,
              struct error *e) {
        CLEANUP(call_done) struct call c = { .client = client, .request = request };
        int r;

        /* A write never reuses a connection, so it is never sent twice and a stale connection cannot make its
         * result unknown. */
        c.kept = request.is_read ? client->kept : NULL;
        c.grpc = (struct grpc_call){ .reply = on_reply, .timeout_ms = client->timeout_ms };
        if ((r = run(&c)) < 0)
                return failed(&c, r, e);
        if (!c.reply.data) {
                error_set(e, EXIT_FAILED, "etcd %s at %s failed: the response is empty", request.name,
                          client->endpoint);
                return -EBADMSG;
        }
        if (ret)
                *ret = (struct etcd_response){ TAKE_PTR(c.reply.data), c.reply.size };
        return 0;
}

/* ---- watches ---- */

static int on_event(void *userdata, const uint8_t *data, size_t size) {
        struct call *c = userdata;

        (void)data, (void)size;
        return ++c->responses > 1 ? -ECANCELED : 0;
}

static bool on_tick(void *userdata) {
        const struct call *c = userdata;

        if (c->client->cancel && *c->client->cancel)
                return false;
        return !c->idle || c->idle->run(c->idle->userdata);
}

int etcd_call_events(const struct etcd_client *client, struct etcd_request request, unsigned timeout_ms,
                     const struct etcd_idle *idle, struct error *e) {
        CLEANUP(call_done) struct call c = { .client = client, .request = request, .idle = idle };
        int r;

        c.grpc = (struct grpc_call){ .reply = on_event,
                                     .timeout_ms = timeout_ms,
                                     .keep_open = true,
                                     .tick = client->cancel || idle ? on_tick : NULL };
        r = run(&c);
        if (c.responses > 1)
                return 1;
        if (r == -ECANCELED || (r == -ETIMEDOUT && c.responses == 1))
                return 0;
        if (r < 0 && r != -EREMOTEIO)
                return failed(&c, r, e);
        error_set(e, EXIT_FAILED, "etcd %s at %s failed: %s", request.name, client->endpoint,
                  *c.status.message ? c.status.message : "etcd closed the stream");
        return -EAGAIN; /* whether a key has changed is unknown */
}

/* ---- streams ---- */

static int on_message(void *userdata, const uint8_t *data, size_t size) {
        struct call *c = userdata;

        c->take_result = c->take(c->userdata, data, size);
        return c->take_result;
}

int etcd_call_stream(const struct etcd_client *client, struct etcd_request request, grpc_reply_fn take,
                     void *userdata, struct error *e) {
        CLEANUP(call_done)
        struct call c = { .client = client, .request = request, .take = take, .userdata = userdata };
        int r;

        c.grpc = (struct grpc_call){ .reply = on_message,
                                     .timeout_ms = client->timeout_ms,
                                     .limit_silence = true };
        r = run(&c);
        return r == 0 || c.take_result < 0 ? r : failed(&c, r, e);
}
