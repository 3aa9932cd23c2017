#include "agent/setup/enroll/server.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/monotonic.h"
#include "agent/setup/enroll/admit.h"
#include <errno.h>
#include <syslog.h>
#include <time.h>

enum { HELLO_TIMEOUT_MS = 10000, ANSWER_TIMEOUT_MS = 20000, TOKEN_CHECK_MS = 1000 };

/* Rate-limits the logging of refusals, so that a client cannot flood the journal. */
static bool may_log(const struct enroll_server *s) {
        struct enroll_reported *t = s->told;
        int64_t minute = monotonic_us() / 60000000;
        unsigned n;

        if (!t)
                return true;
        if (atomic_exchange(&t->minute, minute) != minute)
                atomic_store(&t->n, 0);
        n = atomic_fetch_add(&t->n, 1);
        if (n == ENROLL_TOLD_MAX)
                s->ops.audit(s->ops.userdata, LOG_WARNING,
                             "enrollment refused too often; suppressing further messages for this minute");
        return n < ENROLL_TOLD_MAX;
}

static void audit_refusal(const struct enroll_server *s, const char *peer, const struct enroll_request *q,
                          const struct enroll_refusal *f) {
        char line[1600];

        if (!may_log(s))
                return;

        if (q)
                snprintf(line, sizeof line,
                         "enrollment refused: from %s, token %s, role %s, name %s, address %s: %s: %s", peer,
                         q->token_id, enroll_role_name(q->role), q->node_name, q->node_address,
                         enroll_code_name(f->code), f->message);
        else
                snprintf(line, sizeof line, "enrollment refused: from %s: %s: %s", peer,
                         enroll_code_name(f->code), f->message);
        clean_blank(line);
        s->ops.audit(s->ops.userdata, LOG_WARNING, line);
}

static void answer_refusal(struct tls_conn *c, const struct enroll_refusal *f) {
        struct enroll_message m = { .type = ENROLL_REFUSAL, .refusal = *f };

        clean_blank(m.refusal.message);      /* it will be printed on a terminal */
        (void)enroll_conn_send(c, &m, NULL); /* the peer may be gone */
        tls_conn_close(c);
}

static void fill_transcript(struct session *session) {
        struct pki_transcript *t = &session->transcript;

        t->cluster_id = session->server->cluster_id;
        t->token_id = session->request.token_id;
        t->role = enroll_role_name(session->request.role);
        t->csr = session->request.csr;
        t->node_name = session->request.node_name;
        t->node_address = session->request.node_address;
        t->clock_ns = session->request.clock_ns;
        memcpy(t->joiner_pub, session->request.joiner_pub, sizeof t->joiner_pub);
}

static void sleep_until(int64_t when_us) {
        int64_t left = when_us - monotonic_us();

        if (left > 0)
                nanosleep(&(struct timespec){ left / 1000000, left % 1000000 * 1000 }, NULL);
}

static struct token_store open_store(const struct enroll_server *s, bool pick, struct etcd_client *etcd) {
        if (s->ops.etcd)
                *etcd = s->ops.etcd(s->ops.userdata, pick);
        return (struct token_store){ s->root, s->ops.etcd ? etcd : NULL };
}

static enum enroll_outcome answer(struct session *session, struct tls_conn *c, int64_t came_us) {
        struct enroll_message m = { .type = ENROLL_GRANT };
        char line[512];
        int r;

        session->store = open_store(session->server, true, &session->etcd);
        if (enroll_admit(session, &m.grant) < 0) {
                if (session->wrong) /* answer all failed attempts after the same delay, whatever the cause */
                        sleep_until(came_us + (int64_t)session->server->wrong_delay_ms * 1000);
                audit_refusal(session->server, session->peer, &session->request, &session->refusal);
                answer_refusal(c, &session->refusal);
                return session->wrong ? ENROLL_OUT_WRONG : ENROLL_OUT_REFUSED;
        }
        snprintf(line, sizeof line, "enrollment granted: %s at %s as %s, token %s",
                 session->request.node_name, session->request.node_address,
                 enroll_role_name(session->request.role), session->request.token_id);
        session->server->ops.audit(session->server->ops.userdata, LOG_NOTICE, line);
        r = enroll_conn_send(c, &m, NULL);
        enroll_message_done(&m);
        tls_conn_close(c);
        return r < 0 ? ENROLL_OUT_BROKEN : ENROLL_OUT_GRANTED;
}

static int exchange_hello(struct session *session, struct tls_conn *c, struct error *e) {
        struct enroll_message m = { .type = ENROLL_HELLO };
        int r = enroll_conn_exporter(c, session->transcript.exporter);

        if (r < 0)
                return r;
        memcpy(m.hello.cluster_id, session->server->cluster_id, sizeof m.hello.cluster_id);
        m.hello.clock_ns = session->sent_ns = session->server->ops.clock_ns(session->server->ops.userdata);
        if ((r = enroll_conn_send(c, &m, e)) < 0 || (r = enroll_conn_recv(c, &m, e)) < 0)
                return r;
        session->received_ns = session->server->ops.clock_ns(session->server->ops.userdata);
        if (m.type != ENROLL_REQUEST) {
                enroll_message_done(&m);
                return -EBADMSG;
        }
        session->request = m.request;
        fill_transcript(session);
        return 0;
}

static enum enroll_outcome handle_request(const struct enroll_server *s, struct tls_conn *c,
                                          const char *peer) {
        struct session session = { .server = s, .peer = peer };
        struct error e = { 0 };
        enum enroll_outcome out;
        int r = exchange_hello(&session, c, &e);

        if (r == -EBADMSG || r == -EMSGSIZE || r == -EPROTO) {
                session.refusal = (struct enroll_refusal){ .code = ENROLL_MALFORMED };
                snprintf(session.refusal.message, sizeof session.refusal.message,
                         "not a valid request for enrollment protocol version %d", ENROLL_VERSION);
                audit_refusal(s, peer, NULL, &session.refusal);
                answer_refusal(c, &session.refusal);
                return ENROLL_OUT_REFUSED;
        }
        if (r < 0)
                return ENROLL_OUT_BROKEN;
        if (s->requested)
                atomic_store(s->requested, true);
        c->deadline_us = monotonic_us() + ANSWER_TIMEOUT_MS * INT64_C(1000);
        out = answer(&session, c, monotonic_us());
        OPENSSL_cleanse(session.kp, sizeof session.kp);
        return out;
}

static bool has_tokens(const struct enroll_server *s) {
        struct etcd_client etcd;
        struct token_store store = open_store(s, false, &etcd);

        etcd.timeout_ms = TOKEN_CHECK_MS;
        return token_any(&store);
}

/* Returns true, and fills *f, if the connection is refused before its request is read. */
static bool refuse_early(const struct enroll_server *s, unsigned hold_s, struct enroll_refusal *f) {
        if (s->busy) {
                *f = (struct enroll_refusal){ .code = ENROLL_BUSY,
                                              .retry_s = BUSY_RETRY_S,
                                              .message =
                                                      "this master is handling the maximum number of joins" };
                return true;
        }
        if (hold_s > 0) {
                *f = (struct enroll_refusal){ .code = ENROLL_SLOW_DOWN, .retry_s = hold_s };
                snprintf(f->message, sizeof f->message,
                         "too many failed attempts from this address. Try again in %u s", hold_s);
                return true;
        }
        if (has_tokens(s))
                return false;
        *f = (struct enroll_refusal){ .code = ENROLL_NO_TOKEN,
                                      .message = "this master has no enrollment token. Run `triarch token "
                                                 "create --print-join-command` there to create one" };
        return true;
}

enum enroll_outcome enroll_serve(const struct enroll_server *s, int fd, const char *peer, unsigned hold_s) {
        enum enroll_outcome out = ENROLL_OUT_BROKEN;
        struct enroll_refusal f;
        struct tls_conn c;

        if (tls_conn_open(&c, s->ctx, fd, true, HELLO_TIMEOUT_MS, NULL) == 0) {
                if (refuse_early(s, hold_s, &f)) {
                        audit_refusal(s, peer, NULL, &f);
                        answer_refusal(&c, &f);
                        out = ENROLL_OUT_REFUSED;
                } else
                        out = handle_request(s, &c, peer);
        }
        tls_conn_close(&c);
        return out;
}
