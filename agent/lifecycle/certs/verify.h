/* The state of a certificate's verification. A new certificate is unverified until its server's port
 * serves it (rule 3 of leaf_rules.h). The state is derived from the certificate that is in the file, so a
 * killed process cannot leave the two inconsistent. Pure. */
#ifndef AGENT_CERTS_VERIFY_H
#define AGENT_CERTS_VERIFY_H

#include "agent/base/clients/served.h"
#include "agent/lifecycle/certs/due.h"

enum { VERIFY_TRIES = 3, VERIFY_WHY = 160 };

struct verification {                      /* all zeros if there is none */
        unsigned char old[32], new[32];    /* hashes as in struct pki_leaf */
        int64_t last_weeks_s, last_days_s; /* when these periods begin for the old certificate */
        int64_t refusals;
        bool stays;           /* rejected, but too late for a rollback */
        char why[VERIFY_WHY]; /* the reason for the last rejection, for display */
};

enum verify_state {
        VERIFY_NONE,        /* also if the file has since been written externally */
        VERIFY_OPEN,        /* the new certificate is in the file */
        VERIFY_ROLLED_BACK, /* it was rejected, and the old certificate is back in the file */
};
enum verify_state verify_state(const struct verification *v, const struct pki_leaf *leaf);
/* Returns true if the other masters must postpone their renewal. They do so from the start of a
 * verification until it passes. */
bool verify_holds_others(const struct verification *v, const struct pki_leaf *leaf);

/* Returns when the certificate is renewed automatically: due_at(), or later after rejections. */
time_t verify_due_at(const struct verification *v, const struct pki_leaf *leaf, const struct due *d,
                     bool refused_elsewhere);

/* Starts a verification before `leaf` is replaced by the certificate with the given hash. Returns false if
 * nothing can be verified because the port does not serve this file. Otherwise the caller must store *v
 * before it writes the certificate. */
bool verify_begin(struct verification *v, const struct pki_leaf *leaf, const struct due *d,
                  const struct served *port, const unsigned char hash[32]);

enum verify_verdict {
        VERIFY_PASSED,    /* delete the record */
        VERIFY_ROLL_BACK, /* store *v, then roll back */
        VERIFY_UNCHANGED, /* store *v */
};
/* Decides an open verification after its server has had time to reload. */
enum verify_verdict verify_judge(struct verification *v, const struct served *port, time_t now);

/* Returns true if this server needs a restart to load its file, regardless of who wrote the file. This is
 * never the case before the last two weeks of the served certificate, because the server may have a reason
 * to keep it, or may use another file. */
bool verify_wants_restart(const struct verification *v, const struct pki_leaf *leaf,
                          const struct served *port, time_t now);

#endif
