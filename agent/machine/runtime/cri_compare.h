/* The comparison of a running container with its static pod's manifest. Calls block, as in
 * agent/machine/runtime/cri.h. */
#ifndef AGENT_RUNTIME_CRI_COMPARE_H
#define AGENT_RUNTIME_CRI_COMPARE_H

#include "agent/machine/runtime/cri.h"
#include "agent/state/render/static_pod.h"

enum { CRI_DIFFERENCE_SIZE = 320 };

/* Compares the image and the command line of the container `id` with those of the container `name` in `pod`.
 * Writes the first difference, or "". The text has no flag's value, which may be a secret.
 *
 * CRI has no field for the command line. containerd and CRI-O report it in their verbose status, and with
 * another runtime only the image is compared. */
[[nodiscard]] int cri_compare(struct cri *c, const char *id, const struct static_pod *pod, const char *name,
                              char ret[CRI_DIFFERENCE_SIZE], struct error *e);

#endif
