#include "agent/lifecycle/certs/serving.h"
#include "agent/base/common/state_file.h"
#include "agent/base/common/time_text.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/certs/verify_file.h"
#include "pki/fail.h"
#include "pki/renew.h"
#include <assert.h>

enum { PAUSE_MS = 500 };

static void ask(struct serving_cert *x) {
        served_fetch(&x->port, 1, SERVED_TIMEOUT_MS, &x->served);
}

static void read_again(const struct serving *s, struct serving_cert *x) {
        struct pki_leaf leaf;

        if (pki_leaf_named(s->p, x->leaf.name, &leaf) > 0)
                x->leaf = leaf;
}

static bool is_served(const struct serving_cert *x) {
        return served_is(&x->served, x->leaf.hash);
}

void serving_add(struct serving *s, const struct pki_leaf *leaf, const struct served_port *port) {
        struct serving_cert *x = &s->v[s->n];

        if (s->n == SERVING_MAX)
                return;
        s->n++;
        *x = (struct serving_cert){ .leaf = *leaf,
                                    .port = *port,
                                    .verification = verify_file_load(s->p->root, leaf->name) };
        x->awaited = verify_state(&x->verification, leaf) == VERIFY_OPEN;
        if (x->awaited)
                ask(x);
}

struct serving_cert *serving_find(struct serving *s, const char *name) {
        for (size_t i = 0; i < s->n; i++)
                if (strcmp(s->v[i].leaf.name, name) == 0)
                        return &s->v[i];
        return NULL;
}

bool serving_is_pending(const struct serving_cert *x) {
        return x && x->awaited && !is_served(x);
}

/* ---- starting a verification ---- */

struct beginning {
        const struct serving *t;
        struct serving_cert *x;
};

/* Stores the verification record. In the last two weeks a failure to store it is ignored, because the
 * certificate matters more. */
static int on_signed(void *userdata, const unsigned char hash[32], struct pki_error *e) {
        const struct beginning *b = userdata;
        struct serving_cert *x = b->x;
        int r = 0;

        if (verify_begin(&x->verification, &x->leaf, b->t->due, &x->served, hash))
                r = verify_file_store(b->t->p->root, x->leaf.name, &x->verification);
        return r < 0 && b->t->p->now < x->verification.last_weeks_s
                       ? pki_fail_errno(e, r, UPKEEP_DIR, "write")
                       : 0;
}

int serving_renew(struct serving *s, const char *name, struct pki_error *e) {
        struct beginning b = { s, serving_find(s, name) };
        int r;

        if (!b.x)
                return pki_renew(s->p, name, e);
        /* An unverified certificate must not become the rollback target. */
        if (serving_is_pending(b.x) && pki_renew_undo(s->p, &b.x->leaf, NULL) == 0) {
                b.x->verification.refusals += b.x->verification.refusals == 0;
                read_again(s, b.x);
        }
        ask(b.x);
        r = pki_renew_watched(s->p, name, &(struct pki_renew_watch){ on_signed, &b }, e);
        read_again(s, b.x);
        b.x->awaited = verify_state(&b.x->verification, &b.x->leaf) == VERIFY_OPEN;
        return r;
}

/* ---- concluding a verification ---- */

static bool probe_pending(struct serving *s) {
        bool open = false;

        for (struct serving_cert *x = s->v; x < s->v + s->n; x++) {
                if (serving_is_pending(x))
                        ask(x);
                open = open || serving_is_pending(x);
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
        for (const struct serving_cert *x = s->v; x < s->v + s->n; x++)
                if (serving_is_pending(x) && x->served.state != SERVED_CERT &&
                    (x->verification.stays || s->due->only_to_start))
                        return true;
        return false;
}

static void explain(struct serving_cert *x) {
        char ends[TIME_TEXT_SIZE];

        assert(!served_is(&x->served, x->verification.new));
        if (x->served.state == SERVED_CERT)
                snprintf(x->verification.why, VERIFY_WHY,
                         "port %u still serves a certificate that expires on %.10s", x->port.port,
                         time_text((struct timespec){ .tv_sec = x->served.ends }, ends));
        else
                snprintf(x->verification.why, VERIFY_WHY, "port %u %s", x->port.port,
                         x->served.state == SERVED_CLOSED
                                 ? "has been closed since the renewal"
                                 : "has not completed a TLS handshake since the renewal");
}

static void set_refusal(struct serving_cert *x, const char *done, const char *detail) {
        snprintf(x->refusal, sizeof x->refusal, "%s. %s%.200s", x->verification.why, done, detail);
}

/* Returns true if the old certificate was restored. A disk that is too full for the record may still have
 * room for the rollback. */
static bool conclude(const struct serving *s, struct serving_cert *x) {
        enum verify_verdict verdict = verify_judge(&x->verification, &x->served, s->p->now);
        struct pki_error e = { 0 };

        if (verdict == VERIFY_PASSED) {
                verify_file_remove(s->p->root, x->leaf.name);
                return false;
        }
        explain(x);
        (void)verify_file_store(s->p->root, x->leaf.name, &x->verification);
        if (verdict == VERIFY_UNCHANGED) {
                set_refusal(x, "The new certificate is kept, because the previous one expires soon", "");
                return false;
        }
        if (pki_renew_undo(s->p, &x->leaf, &e) < 0) {
                set_refusal(x, "Failed to restore the previous certificate: ", e.reason);
                return false;
        }
        read_again(s, x);
        return true;
}

void serving_evaluate(struct serving *s) {
        for (struct serving_cert *x = s->v; x < s->v + s->n; x++) {
                enum verify_state state;

                if (x->awaited) /* the file may have been written externally in the meantime */
                        read_again(s, x);
                state = verify_state(&x->verification, &x->leaf);
                if (state == VERIFY_NONE)
                        verify_file_remove(s->p->root, x->leaf.name);
                x->awaited = state == VERIFY_OPEN && conclude(s, x);
        }
        serving_wait(s, s->limit_ms);
        for (struct serving_cert *x = s->v; x < s->v + s->n; x++)
                if (x->awaited)
                        set_refusal(x, "The previous certificate was restored",
                                    is_served(x) ? " and is being served"
                                                 : ", but is not being served either");
}
