#include "agent/diagnostics/logs/server.h"
#include "agent/base/common/readdress_paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/diagnostics/logs/local.h"
#include "agent/diagnostics/logs/masters.h"
#include "agent/diagnostics/logs/tls.h"
#include <errno.h>
#include <netinet/tcp.h>

/* The operator may read the output in a pager, which stops the transfer for a long time. */
enum { REQUEST_MS = 5000, WRITE_MS = 3600 * 1000 };

static void put_notes(FILE *out, const struct log_notes *notes) {
        for (size_t i = 0; i < notes->n; i++)
                log_put_frame(out, LOG_FRAME_NOTE, notes->failed ? "\1" : "", 1, notes->v[i],
                              strlen(notes->v[i]));
}

static int put_lines(const char *root, const struct log_query *q, FILE *out, struct error *e) {
        CLEANUP(log_local_done) struct log_local local;
        struct log_line line;
        int r = 0;

        log_local_init(&local, root, q);
        while (!ferror(out) && (r = log_local_next(&local, &line)) > 0)
                log_put_line(out, &line);
        put_notes(out, &local.notes);
        return r < 0 ? error_memory(e) : 0;
}

static int put_move(const char *root, FILE *out, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r = root_load(root, READDRESS_JOURNAL, LOG_FRAME_MAX, &text, &size);

        if (r == 0)
                log_put_frame(out, LOG_FRAME_MOVE, "", 0, text, size);
        return r == 0 || r == -ENOENT ? 0 : error_errno(e, r, NULL, "failed to read " READDRESS_JOURNAL);
}

static int respond(const char *root, const struct log_frame *frame, log_report_fn report, FILE *out,
                   struct error *e) {
        CLEANUP(log_notes_done) struct log_notes notes = { 0 };
        struct log_request request;
        int r = log_get_request(frame, &request, &notes);

        log_put_number(out, LOG_FRAME_HELLO, log_now_ns());
        fflush(out);
        put_notes(out, &notes);
        if (r < 0)
                error_set(e, EXIT_FAILED, "%s",
                          r == -EPROTO ? "the request needs a newer release of triarch on this master"
                                       : "the request is invalid");
        else if (request.move)
                r = put_move(root, out, e);
        else
                r = request.report_lines ? report(root, request.report_lines, out, e)
                                         : put_lines(root, &request.query, out, e);
        if (r < 0)
                log_put_frame(out, LOG_FRAME_ERROR, "", 0, e->message, strlen(e->message));
        else
                log_put_number(out, LOG_FRAME_END, r);
        return r < 0 ? r : 0;
}

static int peer_of(int fd, struct vrrp_ip_text *ret, struct error *e) {
        struct sockaddr_storage sa = { 0 };
        socklen_t size = sizeof sa;
        struct vrrp_ip ip;

        if (getpeername(fd, (void *)&sa, &size) < 0)
                return error_set(
                        e, EXIT_FAILED,
                        "standard input is not a connection: %s. Only triarch-logs.socket runs this command",
                        strerror(errno));
        ip = vrrp_ip_of_sockaddr(&sa);
        *ret = vrrp_ip_text(&ip);
        if (!strncmp(ret->v, "::ffff:", strlen("::ffff:"))) /* IPv4 on a dual-stack socket */
                memmove(ret->v, ret->v + strlen("::ffff:"), sizeof ret->v - strlen("::ffff:"));
        return 0;
}

static int refuse(FILE *out, const char *peer, const char *why) {
        printf("refused %s: %s\n", peer, why);
        log_put_number(out, LOG_FRAME_HELLO, log_now_ns());
        log_put_frame(out, LOG_FRAME_ERROR, "", 0, why, strlen(why));
        return 0;
}

static int serve(const char *root, struct log_conn *c, const char *peer, log_report_fn report,
                 struct error *e) {
        CLEANUP(fclosep) FILE *out = log_conn_stream(c);
        CLEANUP(log_notes_done) struct log_notes unused = { 0 };
        struct log_masters masters;
        struct log_frame frame;
        const char *why;
        int r;

        if (!out)
                return error_memory(e);
        if ((r = log_conn_recv(c, LOG_REQUEST_MAX, &frame, e)) < 0 ||
            (r = log_masters_find(root, NULL, NULL, &masters, &unused, e)) < 0)
                return r;
        if ((why = log_tls_refusal(c->tls.ssl, peer, &masters)))
                return refuse(out, peer, why);
        printf("serving a request from %s\n", peer);
        c->timeout_ms = WRITE_MS;
        return respond(root, &frame, report, out, e);
}

int log_serve(const char *root, int fd, log_report_fn report, struct error *e) {
        CLEANUP(SSL_CTX_freep) SSL_CTX *ctx = NULL;
        struct log_conn c = { .timeout_ms = REQUEST_MS };
        struct error why = { 0 };
        struct vrrp_ip_text peer;
        char cert_dir[PATH_MAX];
        int r;

        log_cert_dir(root, NULL, cert_dir);
        if ((r = peer_of(fd, &peer, e)) < 0 || (r = log_tls_new(root, cert_dir, &ctx, e)) < 0)
                return r;
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)); /* HELLO measures the clock */
        if (tls_conn_open(&c.tls, ctx, fd, true, REQUEST_MS, &why) < 0)
                printf("refused %s, which did not present a master's certificate: %s\n", peer.v, why.message);
        else
                r = serve(root, &c, peer.v, report, e);
        tls_conn_close(&c.tls);
        free(c.payload);
        return r;
}
