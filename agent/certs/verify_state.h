/* A new certificate is on trial until its server's port serves it (rule 3 of leaf_rules.h). How far a trial
 * is follows from which certificate is in the file, so no kill can leave the two at odds. Pure. */
#ifndef AGENT_CERTS_VERIFY_STATE_H
#define AGENT_CERTS_VERIFY_STATE_H

#include "agent/certs/due.h"
#include "agent/clients/served.h"

enum { VERIFY_TRIES = 3, VERIFY_WHY = 160 };

struct verification {                      /* zeros: there is none */
        unsigned char old[32], new[32];    /* as the hash of struct pki_leaf */
        int64_t last_weeks_s, last_days_s; /* when those of the old one begin */
        int64_t refusals;
        bool stays;           /* refused, and too late to take it back */
        char why[VERIFY_WHY]; /* of the last refusal, for people */
};

enum verify_state {
        VERIFY_NONE,        /* also: somebody else has written the file since */
        VERIFY_OPEN,        /* the new one is in the file */
        VERIFY_ROLLED_BACK, /* it was refused, and the old one is in the file again */
};
enum verify_state verify_state(const struct verification *t, const struct pki_leaf *leaf);
/* Is it for the other masters to wait? They do from the beginning of a trial until its proof. */
bool verify_holds_others(const struct verification *t, const struct pki_leaf *leaf);

/* When the leaf is signed without anybody asking: due_at(), or later after refusals. */
time_t verify_due_at(const struct verification *t, const struct pki_leaf *leaf, const struct due *d,
                     bool refused_elsewhere);

/* Before `leaf` is replaced by the certificate with that hash. False: there is nobody to prove anything, as
 * the port does not serve this file. Else *t goes to the disk first. */
bool verify_begin(struct verification *t, const struct pki_leaf *leaf, const struct due *d,
                  const struct served *port, const unsigned char hash[32]);

enum verify_verdict {
        VERIFY_PASSED,    /* forget the trial */
        VERIFY_ROLL_BACK, /* *t goes to the disk first */
        VERIFY_UNCHANGED, /* *t goes to the disk */
};
/* Of an open one, when its server has had its time. */
enum verify_verdict verify_judge(struct verification *t, const struct served *port, time_t now);

/* Does this server need a restart to take up its file, whoever wrote it? Not before the last two weeks of
 * what it serves: it may have reasons, or another file. */
bool verify_wants_restart(const struct verification *t, const struct pki_leaf *leaf,
                          const struct served *port, time_t now);

#endif
