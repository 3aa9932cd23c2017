#include "agent/lifecycle/certs/serving.h"
#include "agent/base/common/state_file.h"
#include "agent/base/common/time_text.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/certs/verify_file.h"
#include "pki/fail.h"
#include "pki/renew.h"
#include <assert.h>

enum { PAUSE_MS = 500, BEFORE_RENEWAL_TIMEOUT_MS = 5000 };

static void ask(struct serving_cert *cert) {
        served_fetch(&cert->port, 1, SERVED_TIMEOUT_MS, &cert->served);
}

static void read_again(const struct serving *s, struct serving_cert *cert) {
        struct pki_leaf leaf;

        if (pki_leaf_named(s->p, cert->leaf.name, &leaf) > 0)
                cert->leaf = leaf;
}

static bool is_served(const struct serving_cert *cert) {
        return served_is(&cert->served, cert->leaf.hash);
}

void serving_add(struct serving *s, const struct pki_leaf *leaf, const struct served_port *port) {
        struct serving_cert *cert = &s->v[s->n];

        if (s->n == SERVING_MAX)
                return;
        s->n++;
        *cert = (struct serving_cert){ .leaf = *leaf,
                                       .port = *port,
                                       .verification = verify_file_load(s->p->root, leaf->name) };
        cert->awaited = verify_state(&cert->verification, leaf) == VERIFY_OPEN;
        if (cert->awaited)
                ask(cert);
}

struct serving_cert *serving_find(struct serving *s, const char *name) {
        for (size_t i = 0; i < s->n; i++)
                if (strcmp(s->v[i].leaf.name, name) == 0)
                        return &s->v[i];
        return NULL;
}

bool serving_is_pending(const struct serving_cert *cert) {
        return cert && cert->awaited && !is_served(cert);
}

/* ---- starting a verification ---- */

struct beginning {
        const struct serving *t;
        struct serving_cert *cert;
};

/* Stores the verification record. In the last two weeks a failure to store it is ignored, because the
 * certificate matters more. */
static int on_signed(void *userdata, const unsigned char hash[32], struct pki_error *e) {
        const struct beginning *b = userdata;
        struct serving_cert *cert = b->cert;
        int r = 0;

        if (verify_begin(&cert->verification, &cert->leaf, b->t->due, &cert->served, hash))
                r = verify_file_store(b->t->p->root, cert->leaf.name, &cert->verification);
        return r < 0 && b->t->p->now < cert->verification.last_weeks_s
                       ? pki_fail_errno(e, r, UPKEEP_DIR, "write")
                       : 0;
}

int serving_renew(struct serving *s, const char *name, struct pki_error *e) {
        struct beginning b = { s, serving_find(s, name) };
        int r;

        if (!b.cert)
                return pki_renew(s->p, name, e);
        /* An unverified certificate must not become the rollback target. */
        if (serving_is_pending(b.cert) && pki_renew_undo(s->p, &b.cert->leaf, NULL) == 0) {
                b.cert->verification.refusals += b.cert->verification.refusals == 0;
                read_again(s, b.cert);
        }
        /* Without an answer the renewal is not verified, so a busy server gets more time than in the
         * repeated probes. */
        served_fetch(&b.cert->port, 1, BEFORE_RENEWAL_TIMEOUT_MS, &b.cert->served);
        r = pki_renew_watched(s->p, name, &(struct pki_renew_watch){ on_signed, &b }, e);
        read_again(s, b.cert);
        b.cert->awaited = verify_state(&b.cert->verification, &b.cert->leaf) == VERIFY_OPEN;
        return r;
}

/* ---- concluding a verification ---- */

static bool probe_pending(struct serving *s) {
        bool open = false;

        for (struct serving_cert *cert = s->v; cert < s->v + s->n; cert++) {
                if (serving_is_pending(cert))
                        ask(cert);
                open = open || serving_is_pending(cert);
        }
        return open;
}

bool serving_wait(struct serving *s, unsigned limit_ms) {
        struct waiting w = wait_begin(limit_ms * UINT64_C(1000), PAUSE_MS);

        while (probe_pending(s))
                if (!wait_more(&w))
                        return true;
        return false;
}

bool serving_is_starting(const struct serving *s) {
        for (const struct serving_cert *cert = s->v; cert < s->v + s->n; cert++)
                if (serving_is_pending(cert) && cert->served.state != SERVED_CERT &&
                    (cert->verification.stays || s->due->only_to_start))
                        return true;
        return false;
}

static void explain(struct serving_cert *cert) {
        char ends[TIME_TEXT_SIZE];

        assert(!served_is(&cert->served, cert->verification.new));
        if (cert->served.state == SERVED_CERT)
                snprintf(cert->verification.why, VERIFY_WHY,
                         "port %u still serves a certificate that expires on %.10s", cert->port.port,
                         time_text((struct timespec){ .tv_sec = cert->served.ends }, ends));
        else
                snprintf(cert->verification.why, VERIFY_WHY, "port %u %s", cert->port.port,
                         cert->served.state == SERVED_CLOSED
                                 ? "has been closed since the renewal"
                                 : "has not completed a TLS handshake since the renewal");
}

static void set_refusal(struct serving_cert *cert, const char *done, const char *detail) {
        snprintf(cert->refusal, sizeof cert->refusal, "%s. %s%.200s", cert->verification.why, done, detail);
}

/* Returns true if the old certificate was restored. A disk that is too full for the record may still have
 * room for the rollback. */
static bool conclude(const struct serving *s, struct serving_cert *cert) {
        enum verify_verdict verdict = verify_judge(&cert->verification, &cert->served, s->p->now);
        struct pki_error e = { 0 };

        if (verdict == VERIFY_PASSED) {
                verify_file_remove(s->p->root, cert->leaf.name);
                return false;
        }
        explain(cert);
        (void)verify_file_store(s->p->root, cert->leaf.name, &cert->verification);
        if (verdict == VERIFY_UNCHANGED) {
                set_refusal(cert, "The new certificate is kept, because the previous one expires soon", "");
                return false;
        }
        if (pki_renew_undo(s->p, &cert->leaf, &e) < 0) {
                set_refusal(cert, "Failed to restore the previous certificate: ", e.reason);
                return false;
        }
        read_again(s, cert);
        return true;
}

void serving_evaluate(struct serving *s) {
        for (struct serving_cert *cert = s->v; cert < s->v + s->n; cert++) {
                enum verify_state state;

                if (cert->awaited) /* the file may have been written externally in the meantime */
                        read_again(s, cert);
                state = verify_state(&cert->verification, &cert->leaf);
                if (state == VERIFY_NONE)
                        verify_file_remove(s->p->root, cert->leaf.name);
                cert->awaited = state == VERIFY_OPEN && conclude(s, cert);
        }
        serving_wait(s, s->limit_ms);
        for (struct serving_cert *cert = s->v; cert < s->v + s->n; cert++)
                if (cert->awaited)
                        set_refusal(cert, "The previous certificate was restored",
                                    is_served(cert) ? " and is being served"
                                                    : ", but is not being served either");
}
