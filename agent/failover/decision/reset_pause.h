/* The pause of the resets (roles.h), which keeps a pod that makes its API server hang from visiting all
 * masters in turn. Pure. Times are as in since.h.
 *
 * A pause leaves all other pods on a server that hangs, so it needs evidence that the hang follows the pods:
 * a master was "relieved", which means that its hang ended soon after its reset; then a second master began
 * to hang, and was relieved too. Repeated hangs of one master, and hangs that begin together, are no
 * evidence. The second master starts the pause, and all others adopt it from its TAKEOVER message. */
#ifndef AGENT_DECISION_RESET_PAUSE_H
#define AGENT_DECISION_RESET_PAUSE_H

#include "agent/failover/decision/since.h"
#include "agent/failover/health/takeover.h"

enum own_server { /* the state of this master's API server */
                  SERVER_WORKS,
                  SERVER_TROUBLED, /* from the first symptom of any fault */
                  SERVER_RELIEVED,
};
struct reset_pause { /* starts zeroed */
        struct backoff backoff;
        uint64_t relieved_us; /* the last time */
        unsigned earlier;     /* the members whose fault came before the trouble here; bits 1 << position */
        bool follows;         /* one of them has been relieved */
};

/* Decides for the member at the position `self`. */
void reset_pause_step(struct reset_pause *p, const struct takeover *t, size_t self, enum own_server state,
                      uint64_t now_us);
/* Returns the rest of the pause, or 0. */
uint64_t reset_pause_left_us(const struct reset_pause *p, uint64_t now_us);
/* Sets `relieved` and `pause_s`. */
void reset_pause_report(const struct reset_pause *p, uint64_t now_us, struct takeover_roles *ret);

#endif
