/* Verification that this machine's servers are serving their new certificates. It carries out the
 * decisions of verify.h: it probes the ports, stores the verification records on disk, and rolls
 * back. Blocking; the caller holds the lock of `certs renew`. */
#ifndef AGENT_CERTS_SERVING_H
#define AGENT_CERTS_SERVING_H

#include "agent/lifecycle/certs/verify.h"

enum { SERVING_MAX = 8, SERVING_TEXT = 512 };
struct serving {
        const struct pki_params *p; /* borrowed, like `due`; the caller sets these three fields */
        const struct due *due;
        unsigned limit_ms; /* the time a server has to reload a file */
        struct serving_cert {
                struct pki_leaf leaf; /* as currently in the file */
                struct served_port port;
                struct served served;
                struct verification verification;
                bool awaited;
                char refusal[SERVING_TEXT]; /* set by serving_evaluate(): problem and action, or "" */
        } v[SERVING_MAX];
        size_t n;
};

/* Adds a certificate that this port serves, with any verification record from an earlier run. */
void serving_add(struct serving *s, const struct pki_leaf *leaf, const struct served_port *port);
/* Returns NULL if the certificate was not added. */
struct serving_cert *serving_find(struct serving *s, const char *name);
/* Returns true if the certificate is being verified and its port did not serve it at the last probe.
 * Returns false for NULL. */
bool serving_is_pending(const struct serving_cert *cert);

/* Calls pki_renew(), and starts a verification if the certificate was added. */
int serving_renew(struct serving *s, const char *name, struct pki_error *e);
/* Waits up to limit_ms until no verification is pending. Returns true if one still is. */
bool serving_wait(struct serving *s, unsigned limit_ms);
/* Returns true if a server with a pending verification is down because it is starting, after a boot or a
 * restart under the maintenance lock. That takes longer than a reload. */
bool serving_is_starting(const struct serving *s);
/* Concludes the verifications based on the last probe. Waits up to limit_ms until the ports serve the
 * certificates that were rolled back. */
void serving_evaluate(struct serving *s);

#endif
