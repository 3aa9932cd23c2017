/* The kubelet's package, which is the system's package manager's business: what is installed, and what a
 * person has to run. */
#ifndef AGENT_ROLLOUT_KUBELET_H
#define AGENT_ROLLOUT_KUBELET_H

#include "agent/rollout/plan.h"

enum { KUBELET_VERSION = 64, KUBELET_TEXT = 256 };

/* "v1.34.2" by `kubelet --version`; "": it does not tell. */
const char *kubelet_installed(char out[KUBELET_VERSION]);
/* Pure. Will `installed` do, on the way from `other` to `goal`? */
bool kubelet_will_do(const char *installed, const char *other, const char *goal);

/* Does the package manager below `root` keep the package at its version? */
bool kubelet_is_held(const char *root);
/* The command that installs that version there, held or not. A hold stays. */
const char *kubelet_command(const char *root, const char *version, bool down, char out[KUBELET_TEXT]);
/* Is a package installed that will do for that side of the plan? If not, *e has the command. */
bool kubelet_is_there(const json_t *plan, enum plan_direction w, struct error *e);

#endif
