/* The move of a cluster whose machines already have their new addresses
 * (docs/operations/shutdown-and-move.md).
 *
 * etcd has no quorum then, so the masters agree by a two-phase commit: each advances through the stages of
 * its journal (journal.h), and reads the others' journals. No master replaces a file before all have the same
 * mapping, have stopped etcd, and have staged their files. A worker follows once the cluster has moved.
 *
 * A majority may complete the move without masters that fail in the middle. Those then refuse to continue.
 *
 * Functions print their progress, and return a negative errno with *e on failure. */
#ifndef AGENT_READDRESS_JOB_H
#define AGENT_READDRESS_JOB_H

#include "agent/base/common/error.h"

/* Moves this machine, or resumes its move. If other masters do not have the mapping yet, leaves the work to
 * UNIT_READDRESS. `lost` has the old addresses of a minority that takes no part, or is NULL. */
[[nodiscard]] int readdress_run(const char *mapping_file, const char *lost, bool dry_run, struct error *e);
/* Runs UNIT_READDRESS, which waits for the other masters without a time limit. */
[[nodiscard]] int readdress_serve(struct error *e);
/* Withdraws this master's mapping, unless another master may have committed. */
[[nodiscard]] int readdress_cancel(struct error *e);
/* Stops UNIT_READDRESS, which may hold phase_lock(), before a reset. Does nothing without a pending move. */
[[nodiscard]] int readdress_abandon(struct error *e);
/* Fails with advice for the operator if a move is open, which rules out a recovery. */
[[nodiscard]] int readdress_refuse_recovery(struct error *e);
/* Maps the objects after a recovery, if its data is older than this master's last move. */
[[nodiscard]] int readdress_restored(struct error *e);
/* Applies this master's last move to a text. Returns a malloc'ed text, or NULL without a completed move. */
char *readdress_map_text(const char *text);
/* Fails with advice for the operator if this machine has lost its node IP, or if its move is incomplete. The
 * exit status in *e is EXIT_PREFLIGHT only on a clone of a running node. */
[[nodiscard]] int readdress_diagnose(const char *config_file, struct error *e);

#endif
