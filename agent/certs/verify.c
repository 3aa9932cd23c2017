#include "agent/certs/verify.h"
#include "agent/base/state_file.h"
#include "agent/base/time_text.h"
#include "agent/base/wait.h"
#include "agent/certs/verify_file.h"
#include "pki/fail.h"
#include "pki/renew.h"

enum { PAUSE_MS = 500 };

static void ask(struct taken_one *x) {
        served_ask(&x->port, 1, SERVED_TIMEOUT_MS, &x->served);
}

static void read_again(const struct taken *t, struct taken_one *x) {
        struct pki_leaf leaf;

        if (pki_leaf_named(t->p, x->leaf.name, &leaf) > 0)
                x->leaf = leaf;
}

static bool is_served(const struct taken_one *x) {
        return served_is(&x->served, x->leaf.hash);
}

void taken_add(struct taken *t, const struct pki_leaf *leaf, const struct served_port *port) {
        struct taken_one *x = &t->v[t->n];

        if (t->n == TAKEN_MAX)
                return;
        t->n++;
        *x = (struct taken_one){ .leaf = *leaf, .port = *port, .trial = trial_load(t->p->root, leaf->name) };
        x->awaited = trial_state(&x->trial, leaf) == TRIAL_OPEN;
        if (x->awaited)
                ask(x);
}

struct taken_one *taken_find(struct taken *t, const char *name) {
        for (size_t i = 0; i < t->n; i++)
                if (strcmp(t->v[i].leaf.name, name) == 0)
                        return &t->v[i];
        return NULL;
}

bool taken_is_open(const struct taken_one *x) {
        return x && x->awaited && !is_served(x);
}

/* ---- a trial begins ---- */

struct beginning {
        const struct taken *t;
        struct taken_one *x;
};

/* In the end a certificate is worth more than a note about it. */
static int on_signed(void *userdata, const unsigned char hash[32], struct pki_error *e) {
        const struct beginning *b = userdata;
        struct taken_one *x = b->x;
        int r = 0;

        if (trial_begin(&x->trial, &x->leaf, b->t->due, &x->served, hash))
                r = trial_store(b->t->p->root, x->leaf.name, &x->trial);
        return r < 0 && b->t->p->now < x->trial.last_weeks_s ? pki_fail_errno(e, r, UPKEEP_DIR, "written")
                                                             : 0;
}

int taken_renew(struct taken *t, const char *name, struct pki_error *e) {
        struct beginning b = { t, taken_find(t, name) };
        int r;

        if (!b.x)
                return pki_renew(t->p, name, e);
        /* One that is not proven must not become "the one before". */
        if (taken_is_open(b.x) && pki_renew_undo(t->p, &b.x->leaf, NULL) == 0) {
                b.x->trial.refusals += b.x->trial.refusals == 0;
                read_again(t, b.x);
        }
        ask(b.x);
        r = pki_renew_watched(t->p, name, &(struct pki_renew_watch){ on_signed, &b }, e);
        read_again(t, b.x);
        b.x->awaited = trial_state(&b.x->trial, &b.x->leaf) == TRIAL_OPEN;
        return r;
}

/* ---- and ends ---- */

static bool look(struct taken *t) {
        bool open = false;

        for (struct taken_one *x = t->v; x < t->v + t->n; x++) {
                if (taken_is_open(x))
                        ask(x);
                open = open || taken_is_open(x);
        }
        return open;
}

bool taken_wait(struct taken *t, unsigned limit_ms) {
        struct waiting w = wait_begin(limit_ms * UINT64_C(1000), PAUSE_MS);

        while (look(t))
                if (!wait_more(&w))
                        return true;
        return false;
}

bool taken_is_starting(const struct taken *t) {
        for (const struct taken_one *x = t->v; x < t->v + t->n; x++)
                if (taken_is_open(x) && x->served.state != SERVED_CERT &&
                    (x->trial.stays || t->due->only_to_start))
                        return true;
        return false;
}

static void explain(struct taken_one *x) {
        char ends[TIME_TEXT_SIZE];

        if (x->served.state == SERVED_CERT)
                snprintf(x->trial.why, TRIAL_WHY, "port %u still serves one that ends %.10s", x->port.port,
                         time_text((struct timespec){ .tv_sec = x->served.ends }, ends));
        else
                snprintf(x->trial.why, TRIAL_WHY, "port %u %s", x->port.port,
                         x->served.state == SERVED_CLOSED ? "is closed since" : "answers no handshake since");
}

static void tell(struct taken_one *x, const char *done, const char *detail) {
        snprintf(x->refusal, sizeof x->refusal, "%s. %s%.200s", x->trial.why, done, detail);
}

/* True: the old one is back. A disk without room for the trial may still have some for that. */
static bool judge(const struct taken *t, struct taken_one *x) {
        enum trial_verdict verdict = trial_judge(&x->trial, &x->served, t->p->now);
        struct pki_error e = { 0 };

        if (verdict == TRIAL_PROVEN) {
                trial_remove(t->p->root, x->leaf.name);
                return false;
        }
        explain(x);
        (void)trial_store(t->p->root, x->leaf.name, &x->trial);
        if (verdict == TRIAL_STAYS) {
                tell(x, "The new one stays, as the one before ends soon", "");
                return false;
        }
        if (pki_renew_undo(t->p, &x->leaf, &e) < 0) {
                tell(x, "The one before is not put back: it ", e.reason);
                return false;
        }
        read_again(t, x);
        return true;
}

void taken_judge(struct taken *t) {
        for (struct taken_one *x = t->v; x < t->v + t->n; x++) {
                enum trial_state state;

                if (x->awaited) /* somebody else may have written it meanwhile */
                        read_again(t, x);
                state = trial_state(&x->trial, &x->leaf);
                if (state == TRIAL_NONE)
                        trial_remove(t->p->root, x->leaf.name);
                x->awaited = state == TRIAL_OPEN && judge(t, x);
        }
        taken_wait(t, t->limit_ms);
        for (struct taken_one *x = t->v; x < t->v + t->n; x++)
                if (x->awaited)
                        tell(x, "The one before is back in its place",
                             is_served(x) ? ", and is served" : ", but is not served either");
}
