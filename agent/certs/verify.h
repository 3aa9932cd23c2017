/* Have the servers of this machine taken up their new certificates? Does what verify_state.h decides: asks
 * the ports, keeps the trials on disk, takes back. Blocking; the caller has the lock of `certs renew`. */
#ifndef AGENT_CERTS_VERIFY_H
#define AGENT_CERTS_VERIFY_H

#include "agent/certs/verify_state.h"

enum { TAKEN_MAX = 8, TAKEN_TEXT = 512 };
struct taken {
        const struct pki_params *p; /* borrowed, as is the next; the caller sets these three */
        const struct due *due;
        unsigned limit_ms; /* that a server has to take up a file */
        struct taken_one {
                struct pki_leaf leaf; /* as it is in the file now */
                struct served_port port;
                struct served served;
                struct trial trial;
                bool awaited;
                char refusal[TAKEN_TEXT]; /* after taken_judge(): what happened, and what was done; "":
                                             nothing */
        } v[TAKEN_MAX];
        size_t n;
};

/* A leaf that this port serves, with the trial that an earlier run has left. */
void taken_add(struct taken *t, const struct pki_leaf *leaf, const struct served_port *port);
/* NULL: it was not added. */
struct taken_one *taken_find(struct taken *t, const char *name);
/* On trial, and its port did not serve it at the last look. False for NULL. */
bool taken_is_open(const struct taken_one *x);

/* pki_renew(), with a trial where the leaf was added. */
int taken_renew(struct taken *t, const char *name, struct pki_error *e);
/* Until no trial is open, at most limit_ms. True: one still is. */
bool taken_wait(struct taken *t, unsigned limit_ms);
/* Is a server with an open trial away that had to start anew, by a boot or in its turn? That takes longer. */
bool taken_is_starting(const struct taken *t);
/* Ends the trials by the last look. Waits until the ports serve what was put back, at most limit_ms. */
void taken_judge(struct taken *t);

#endif
