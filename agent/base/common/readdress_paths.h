/* The files of a move to new addresses (agent/lifecycle/readdress/journal.h), without the --root prefix. */
#ifndef AGENT_BASE_READDRESS_PATHS_H
#define AGENT_BASE_READDRESS_PATHS_H

#include "agent/base/common/paths.h"

#define READDRESS_DIR     TRIARCH_STATE_DIR "/readdress"
#define READDRESS_JOURNAL READDRESS_DIR "/journal.json" /* the other masters can read it */
/* Empty files for the conditions of systemd units. */
#define READDRESS_PENDING READDRESS_DIR "/pending" /* triarch-readdress.service may start */
#define READDRESS_HOLD    READDRESS_DIR "/hold"    /* the other services must not start */
#define READDRESS_AGENT   READDRESS_DIR "/agent"   /* the agent is exempt from the hold */

#endif
