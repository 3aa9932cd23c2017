#include "agent/diagnostics/logs/peer_journal.h"
#include "agent/diagnostics/logs/remote.h"
#include "pki/ossl.h"
#include <assert.h>

void peer_journal_done(struct peer_journal *p) {
        X509_free(TAKE_PTR(p->certificate));
        free(TAKE_PTR(p->text));
}

static int receive(struct log_remote *remote, struct peer_journal *p) {
        struct log_frame f;
        int r;

        while ((r = log_remote_next(remote, &f)) > 0) {
                if (f.type != LOG_FRAME_MOVE)
                        continue;
                if (p->text)
                        return log_remote_reject(remote);
                if (!(p->text = malloc(f.size + 1)))
                        return error_memory(&remote->failure);
                memcpy(p->text, f.data, f.size);
                p->size = f.size;
        }
        return r;
}

static void read_response(struct log_remote *remote, struct peer_journal *p) {
        /* First, because the last frame closes the connection. */
        p->certificate = remote->open ? SSL_get_peer_certificate(remote->conn.tls.ssl) : NULL;
        if (p->certificate && receive(remote, p) == 0)
                return;
        peer_journal_done(p);
        snprintf(p->failure, sizeof p->failure, "%s", remote->failure.message);
}

void peer_journals_fetch(const char *cert_dir, struct peer_journal *v, size_t n) {
        struct log_remote remotes[LOG_MAX_MASTERS];
        struct log_masters masters = { .n = n };

        assert(n <= LOG_MAX_MASTERS);
        snprintf(masters.cert_dir, sizeof masters.cert_dir, "%s", cert_dir);
        for (size_t i = 0; i < n; i++) {
                struct log_master *m = &masters.v[i];

                m->address = v[i].address;
                m->local = !v[i].wanted; /* no connection is opened */
                snprintf(m->name, sizeof m->name, "%s", vrrp_ip_text(&m->address).v);
        }
        log_remotes_open("", &masters, &(struct log_request){ .move = true }, remotes);
        for (size_t i = 0; i < n; i++) {
                if (v[i].wanted)
                        read_response(&remotes[i], &v[i]);
                log_remote_close(&remotes[i]);
        }
}
