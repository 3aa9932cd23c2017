/* Have the servers of this machine taken up their new certificates? Does what verify_state.h decides: asks
 * the ports, keeps the trials on disk, takes back. Blocking; the caller has the lock of `certs renew`. */
#ifndef AGENT_CERTS_VERIFY_H
#define AGENT_CERTS_VERIFY_H

#include "agent/certs/verify_state.h"

enum { SERVING_MAX = 8, SERVING_TEXT = 512 };
struct serving {
        const struct pki_params *p; /* borrowed, as is the next; the caller sets these three */
        const struct due *due;
        unsigned limit_ms; /* that a server has to take up a file */
        struct serving_cert {
                struct pki_leaf leaf; /* as it is in the file now */
                struct served_port port;
                struct served served;
                struct verification verification;
                bool awaited;
                char refusal[SERVING_TEXT]; /* after serving_evaluate(): what happened, and what was done; "":
                                             nothing */
        } v[SERVING_MAX];
        size_t n;
};

/* A leaf that this port serves, with the trial that an earlier run has left. */
void serving_add(struct serving *t, const struct pki_leaf *leaf, const struct served_port *port);
/* NULL: it was not added. */
struct serving_cert *serving_find(struct serving *t, const char *name);
/* On trial, and its port did not serve it at the last look. False for NULL. */
bool serving_is_pending(const struct serving_cert *x);

/* pki_renew(), with a trial where the leaf was added. */
int serving_renew(struct serving *t, const char *name, struct pki_error *e);
/* Until no trial is open, at most limit_ms. True: one still is. */
bool serving_wait(struct serving *t, unsigned limit_ms);
/* Is a server with an open trial away that had to start anew, by a boot or in its turn? That takes longer. */
bool serving_is_starting(const struct serving *t);
/* Ends the trials by the last look. Waits until the ports serve what was put back, at most limit_ms. */
void serving_evaluate(struct serving *t);

#endif
