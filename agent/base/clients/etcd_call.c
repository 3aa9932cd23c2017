/* Transport for etcd calls. The JSON gateway is tried first. It may be disabled, and while etcd's
 * authentication is enabled it rejects a client certificate with a common name, because it cannot forward
 * the name. In both cases the same request is sent to etcd's gRPC interface on the same port. A rejected
 * request was not executed, so nothing is executed twice.
 *
 * gRPC also uses libcurl, with one connection per call. A call has one request and one response, and TLS,
 * timeouts and errors are handled in the same way as for the gateway. */
#include "agent/base/clients/etcd_call.h"
#include "agent/base/clients/curl.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_pb.h"
#include "agent/base/clients/etcd_reply.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include <arpa/inet.h>
#include <errno.h>

enum { MAX_REPLY = 1 << 20, PREFIX = 5, NO_STATUS = -1 };

struct call {
        const struct etcd_client *client;
        const char *name; /* "member/add" */
        CURL *easy;
        char error[CURL_ERROR_SIZE];
        bool refused; /* the server has sent a TLS alert */
        char *reply;
        size_t size;
        bool get;  /* `name` is a path */
        bool grpc; /* false: use the gateway. The fields below are for gRPC */
        bool more; /* keep the request stream open, as a watch requires */
        char *frame;
        size_t frame_size, sent;
        int status; /* grpc-status; NO_STATUS until it is received */
        char message[512];
        const struct etcd_idle *idle; /* of a watch; may be NULL */
};

/* Returns the connection that the call may reuse, or NULL. */
static struct kept_connection *kept_for(const struct call *c) {
        bool reads = c->get || !strcmp(c->name, "kv/range") || !strcmp(c->name, "member/list") ||
                     !strcmp(c->name, "maintenance/status");

        return reads && !c->grpc ? c->client->kept : NULL;
}

static void call_done(struct call *c) {
        kept_connection_return(kept_for(c), c->easy);
        secret_free_bytes(c->reply, c->size);
        secret_free_bytes(c->frame, c->frame_size);
}

static size_t on_reply(char *data, size_t size, size_t n, void *userdata) {
        struct call *c = userdata;
        char *reply;

        if (n > MAX_REPLY - c->size)
                return 0; /* libcurl then returns CURLE_WRITE_ERROR */
        reply = realloc(c->reply, c->size + n + 1);
        if (!reply)
                return 0;
        memcpy(reply + c->size, data, n * size);
        c->reply = reply;
        c->size += n * size;
        reply[c->size] = '\0';
        return n * size;
}

/* Detects a TLS alert in libcurl's trace. With TLS 1.3, the rejection of a client certificate becomes
 * visible only after the handshake. If the server's alert is read, the trace shows it reliably. If the
 * server resets the connection first, the cause is lost and only a retry can reveal it. */
static int on_trace(CURL *easy, curl_infotype type, char *data, size_t size, void *userdata) {
        static const char alert[] = "(IN), TLS alert", close_notify[] = "close notify";
        struct call *c = userdata;

        (void)easy;
        if (type == CURLINFO_TEXT && memmem(data, size, alert, strlen(alert)) &&
            !memmem(data, size, close_notify, strlen(close_notify)))
                c->refused = true;
        return 0;
}

static void set_tls(const struct call *c) {
        const struct etcd_client *e = c->client;

        if (*e->ca_file) /* otherwise the system trust store or plain HTTP is used */
                curl_mutual_tls(c->easy, e->ca_file, *e->cert_file ? e->cert_file : NULL,
                                *e->key_file ? e->key_file : NULL);
        curl_set(c->easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
        curl_set(c->easy, CURLOPT_DEBUGFUNCTION, on_trace);
        curl_set(c->easy, CURLOPT_DEBUGDATA, c);
        curl_set(c->easy, CURLOPT_VERBOSE, 1L); /* the output goes only to on_trace() */
}

/* Handles both headers and trailers. A server that rejects a call immediately sends only one block. */
static size_t on_header(char *data, size_t size, size_t n, void *userdata) {
        static const char status[] = "grpc-status: ", message[] = "grpc-message: ";
        struct call *c = userdata;
        char line[sizeof c->message];

        snprintf(line, sizeof line, "%.*s", (int)n, data);
        line[strcspn(line, "\r\n")] = '\0';
        if (!strncasecmp(line, status, strlen(status)))
                c->status = atoi(line + strlen(status));
        else if (!strncasecmp(line, message, strlen(message)))
                grpc_unescape(line + strlen(message), strlen(line) - strlen(message), c->message,
                              sizeof c->message);
        return n * size;
}

static size_t on_send(char *to, size_t size, size_t n, void *userdata) {
        struct call *c = userdata;
        size_t left = c->frame_size - c->sent, room = size * n;

        if (!left && c->more)
                return CURL_READFUNC_PAUSE;
        left = left < room ? left : room;
        memcpy(to, c->frame + c->sent, left);
        c->sent += left;
        return left;
}

static void set_grpc(struct call *c) {
        bool tls = !strncmp(c->client->endpoint, "https:", 6);

        curl_set(c->easy, CURLOPT_HTTP_VERSION,
                 (long)(tls ? CURL_HTTP_VERSION_2TLS : CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE));
        curl_set(c->easy, CURLOPT_POST, 1L);
        /* With a known size, the request stream ends with its last byte. Otherwise etcd may respond before
         * the end and reset the stream, and libcurl 7.88 drops that response. */
        if (!c->more)
                curl_set(c->easy, CURLOPT_POSTFIELDSIZE, (long)c->frame_size);
        curl_set(c->easy, CURLOPT_READFUNCTION, on_send);
        curl_set(c->easy, CURLOPT_READDATA, c);
        curl_set(c->easy, CURLOPT_HEADERFUNCTION, on_header);
        curl_set(c->easy, CURLOPT_HEADERDATA, c);
}

static int make_url(const struct call *c, char *out, size_t size) {
        const char *endpoint = c->client->endpoint, *area = !strncmp(c->name, "member/", 7) ? "cluster/" : "";
        int n = c->get    ? snprintf(out, size, "%s%s", endpoint, c->name)
                : c->grpc ? snprintf(out, size, "%s%s", endpoint, etcd_pb_method(c->name))
                          : snprintf(out, size, "%s/v3/%s%s", endpoint, area, c->name);

        return n < 0 || (size_t)n >= size ? -ENAMETOOLONG : 0;
}

static int set_request(struct call *c, const char *body, struct curl_slist *headers) {
        char url[512];
        int r = make_url(c, url, sizeof url);

        if (r < 0)
                return r;
        curl_defaults(c->easy, url, *c->client->ca_file ? "https" : "http,https");
        curl_set(c->easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
        curl_set(c->easy, CURLOPT_TIMEOUT_MS, (long)c->client->timeout_ms);
        curl_set(c->easy, CURLOPT_HTTPHEADER, headers);
        if (c->grpc)
                set_grpc(c);
        else if (!c->get)
                curl_set(c->easy, CURLOPT_COPYPOSTFIELDS, body);
        curl_set(c->easy, CURLOPT_WRITEFUNCTION, on_reply);
        curl_set(c->easy, CURLOPT_WRITEDATA, c);
        curl_set(c->easy, CURLOPT_ERRORBUFFER, c->error);
        set_tls(c);
        return 0;
}

/* Maps a libcurl code to a negative errno. -EAGAIN means that a retry may succeed. */
static int error_of(const struct call *c, CURLcode code) {
        if (c->refused)
                return -EACCES;
        switch (code) {
        case CURLE_COULDNT_CONNECT:
        case CURLE_OPERATION_TIMEDOUT:
        case CURLE_GOT_NOTHING:
        case CURLE_RECV_ERROR:
        case CURLE_SEND_ERROR:
        case CURLE_PARTIAL_FILE:
                return -EAGAIN;
        case CURLE_SSL_CERTPROBLEM:
        case CURLE_SSL_CACERT_BADFILE:
                return -ENOKEY;
        case CURLE_PEER_FAILED_VERIFICATION:
        case CURLE_SSL_CONNECT_ERROR:
                return -EACCES;
        case CURLE_OUT_OF_MEMORY:
                return -ENOMEM;
        default:
                return -EIO;
        }
}

static int failed(const struct call *c, CURLcode code, struct error *e) {
        error_set(e, EXIT_FAILED, "etcd %s at %s failed: %s%s", c->name, c->client->endpoint,
                  *c->error ? c->error : curl_easy_strerror(code),
                  c->refused ? ". Check that etcd accepts this client certificate" : "");
        return error_of(c, code);
}

static int perform(struct call *c, struct error *e) {
        CURLcode code = curl_easy_perform(c->easy);

        return code == CURLE_OK ? 0 : failed(c, code, e);
}

/* Encodes the request as the only message of a gRPC stream. */
static int make_frame(struct call *c, const json_t *request) {
        CLEANUP(pb_out_done) struct pb_out out = { 0 };
        uint32_t size;

        if (etcd_pb_request(c->name, request, &out) < 0 || out.failed ||
            !(c->frame = malloc(PREFIX + out.size)))
                return -ENOMEM;
        size = htonl((uint32_t)out.size);
        c->frame[0] = 0; /* not compressed */
        memcpy(c->frame + 1, &size, sizeof size);
        if (out.size)
                memcpy(c->frame + PREFIX, out.data, out.size);
        c->frame_size = PREFIX + out.size;
        return 0;
}

static struct curl_slist *make_headers(bool grpc) {
        struct curl_slist *list = curl_slist_append(NULL, grpc ? "Content-Type: application/grpc"
                                                               : "Content-Type: application/json");

        return grpc && list ? curl_slist_append(list, "TE: trailers") : list;
}

static int prepare(struct call *c, const json_t *request, struct curl_slist **headers, char **body,
                   struct error *e) {
        int r = c->grpc ? make_frame(c, request) : 0;

        c->status = NO_STATUS;
        c->easy = kept_connection_take(kept_for(c));
        *body = json_dumps(request, JSON_COMPACT);
        *headers = make_headers(c->grpc);
        if (r < 0 || !c->easy || !*body || !*headers) {
                error_set(e, EXIT_FAILED, "etcd %s: failed to build the request", c->name);
                return -ENOMEM;
        }
        if ((r = set_request(c, *body, *headers)) < 0)
                error_set(e, EXIT_INPUT, "etcd %s: endpoint %s is too long", c->name, c->client->endpoint);
        return r;
}

/* Tests whether the gateway itself rejected the call. Its rejections are plain text, whereas etcd's errors
 * are JSON. */
static bool wants_grpc(const struct call *c) {
        static const char named[] = "CommonName of client";
        long status = 0;

        curl_easy_getinfo(c->easy, CURLINFO_RESPONSE_CODE, &status);
        return !c->grpc && !c->get && etcd_pb_method(c->name) && c->reply &&
               ((status == 400 && !strncmp(c->reply, named, strlen(named))) ||
                (status == 404 && *c->reply != '{'));
}

static int on_message(void *userdata, const uint8_t *data, size_t size) {
        struct call *c = userdata;
        CLEANUP(jread_decref) json_t *o = NULL;
        int r = etcd_pb_reply(c->name, data, size, &o);

        if (r < 0)
                return r;
        secret_free_bytes(c->frame, c->frame_size);
        c->frame = json_dumps(o, JSON_COMPACT);
        c->frame_size = c->frame ? strlen(c->frame) : 0;
        return c->frame ? 0 : -ENOMEM;
}

/* Replaces the gRPC response with the JSON that the gateway would have returned. */
static int to_json(struct call *c, struct error *e) {
        CLEANUP(jread_decref) json_t *refusal = NULL;
        struct grpc_frames frames = { 0 };
        char *text = NULL;
        int r = -EBADMSG;

        if (c->status > 0) {
                refusal = json_pack("{s:i, s:s}", "code", c->status, "message", c->message);
                text = json_dumps(refusal, JSON_COMPACT);
                r = text ? 0 : -ENOMEM;
        } else if (c->status == 0) {
                secret_free_bytes(c->frame, c->frame_size);
                c->frame = NULL;
                r = grpc_frames_feed(&frames, c->reply, c->size, on_message, c);
                grpc_frames_done(&frames);
                text = TAKE_PTR(c->frame);
                r = r == 0 && !text ? -EBADMSG : r;
        }
        if (r < 0) {
                free(text);
                error_set(
                        e, EXIT_FAILED,
                        "etcd %s at %s failed: no valid response from the JSON gateway or the gRPC interface",
                        c->name, c->client->endpoint);
                return r;
        }
        secret_free_bytes(c->reply, c->size);
        c->reply = text;
        c->size = strlen(text);
        return 0;
}

/* Performs the call. Returns 1 if it must be repeated over gRPC. */
static int run(struct call *c, const json_t *request, char **ret, size_t *ret_size, struct error *e) {
        CLEANUP(curl_slist_free_allp) struct curl_slist *headers = NULL;
        CLEANUP(secret_freep) char *body = NULL;
        int r;

        if ((r = prepare(c, request, &headers, &body, e)) < 0 || (r = perform(c, e)) < 0)
                return r;
        if (wants_grpc(c))
                return 1;
        if (c->grpc && (r = to_json(c, e)) < 0)
                return r;
        if (!c->reply && !(c->reply = strdup("")))
                return -ENOMEM;
        *ret = TAKE_PTR(c->reply);
        *ret_size = c->size;
        return 0;
}

int etcd_call(const struct etcd_client *client, const char *name, const json_t *request, char **ret,
              size_t *ret_size, struct error *e) {
        CLEANUP(call_done) struct call gateway = { .client = client, .name = name };
        CLEANUP(call_done) struct call grpc = { .client = client, .name = name, .grpc = true };
        int r = run(&gateway, request, ret, ret_size, e);

        return r == 1 ? run(&grpc, request, ret, ret_size, e) : r;
}

int etcd_call_get(const struct etcd_client *client, const char *path, char **ret, size_t *ret_size,
                  struct error *e) {
        CLEANUP(call_done) struct call c = { .client = client, .name = path, .get = true };
        CLEANUP(jread_decref) json_t *none = json_object();

        return run(&c, none, ret, ret_size, e);
}

static int count(void *userdata, const uint8_t *data, size_t size) {
        (void)data;
        (void)size;
        ++*(unsigned *)userdata;
        return 0;
}

/* Counts the responses received so far: lines from the gateway, or gRPC messages. */
static unsigned answers(const struct call *c) {
        struct grpc_frames frames = { 0 };
        unsigned n = 0;

        if (c->grpc) {
                (void)grpc_frames_feed(&frames, c->reply, c->size, count, &n);
                grpc_frames_done(&frames);
                return n;
        }
        for (size_t i = 0; i < c->size; i++)
                n += c->reply[i] == '\n';
        return n;
}

static size_t on_answer(char *data, size_t size, size_t n, void *userdata) {
        struct call *c = userdata;

        if (on_reply(data, size, n, c) != n)
                return 0;
        return answers(c) > 1 ? 0 : n; /* 0 makes libcurl abort the transfer */
}

static int on_progress(void *userdata, curl_off_t to_receive, curl_off_t received, curl_off_t to_send,
                       curl_off_t sent) {
        const struct call *c = userdata;

        (void)to_receive, (void)received, (void)to_send, (void)sent;
        return (c->client->cancel && *c->client->cancel) || (c->idle && !c->idle->run(c->idle->userdata));
}

/* Returns 1 or 0 like etcd_call_events(), or 2 if the call must be repeated over gRPC. */
static int events_by(bool grpc, const struct etcd_client *client, const char *name, const json_t *request,
                     unsigned timeout_ms, const struct etcd_idle *idle, struct error *e) {
        CLEANUP(curl_slist_free_allp) struct curl_slist *headers = NULL;
        CLEANUP(call_done)
        struct call c = { .client = client, .name = name, .grpc = grpc, .more = grpc, .idle = idle };
        CLEANUP(secret_freep) char *body = NULL;
        CURLcode code;
        int r;

        if ((r = prepare(&c, request, &headers, &body, e)) < 0)
                return r;
        curl_set(c.easy, CURLOPT_TIMEOUT_MS, (long)timeout_ms);
        curl_set(c.easy, CURLOPT_WRITEFUNCTION, on_answer);
        curl_set(c.easy, CURLOPT_XFERINFOFUNCTION, on_progress);
        curl_set(c.easy, CURLOPT_XFERINFODATA, &c);
        curl_set(c.easy, CURLOPT_NOPROGRESS, (long)(!client->cancel && !idle));
        code = curl_easy_perform(c.easy);
        if (code == CURLE_OK && wants_grpc(&c))
                return 2;
        if (code == CURLE_WRITE_ERROR && answers(&c) > 1)
                return 1;
        if (code == CURLE_ABORTED_BY_CALLBACK || (code == CURLE_OPERATION_TIMEDOUT && answers(&c) == 1))
                return 0;
        r = failed(&c, code, e);
        return code == CURLE_OK ? -EAGAIN : r; /* etcd closed the stream, so the result is unknown */
}

int etcd_call_events(const struct etcd_client *client, const char *name, const json_t *request,
                     unsigned timeout_ms, const struct etcd_idle *idle, struct error *e) {
        int r = events_by(false, client, name, request, timeout_ms, idle, e);

        return r == 2 ? events_by(true, client, name, request, timeout_ms, idle, e) : r;
}

struct stream {
        struct grpc_frames frames;
        grpc_reply_fn take;
        void *userdata;
        int r;
};

static size_t on_stream(char *data, size_t size, size_t n, void *userdata) {
        struct stream *s = userdata;

        s->r = grpc_frames_feed(&s->frames, data, n * size, s->take, s->userdata);
        return s->r < 0 ? 0 : n * size;
}

/* Returns the server's status, which is in the trailers. */
static int stream_status(struct call *c, struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        int r;

        if (c->status == 0)
                return 0;
        if ((r = to_json(c, e)) < 0)
                return r;
        r = etcd_reply_open(c->name, c->reply, c->size, &o, e);
        return r < 0 ? r : -EBADMSG;
}

int etcd_call_stream(const struct etcd_client *client, const char *name, const json_t *request,
                     grpc_reply_fn take, void *userdata, struct error *e) {
        CLEANUP(curl_slist_free_allp) struct curl_slist *headers = NULL;
        CLEANUP(call_done) struct call c = { .client = client, .name = name, .grpc = true };
        CLEANUP(secret_freep) char *body = NULL;
        struct stream s = { .take = take, .userdata = userdata };
        int r = prepare(&c, request, &headers, &body, e);

        if (r < 0)
                return r;
        curl_set(c.easy, CURLOPT_TIMEOUT_MS, 0L);
        curl_set(c.easy, CURLOPT_CONNECTTIMEOUT_MS, (long)client->timeout_ms);
        curl_set(c.easy, CURLOPT_LOW_SPEED_LIMIT, 1L);
        curl_set(c.easy, CURLOPT_LOW_SPEED_TIME, (long)client->timeout_ms / 1000 + 1);
        curl_set(c.easy, CURLOPT_WRITEFUNCTION, on_stream);
        curl_set(c.easy, CURLOPT_WRITEDATA, &s);
        r = perform(&c, e);
        grpc_frames_done(&s.frames);
        if (s.r < 0)
                return s.r;
        return r < 0 ? r : stream_status(&c, e);
}
