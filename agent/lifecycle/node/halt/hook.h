/* A container's preStop hook, run as the kubelet runs it: a command, an HTTP request or a sleep. */
#ifndef AGENT_HALT_HOOK_H
#define AGENT_HALT_HOOK_H

#include "agent/machine/runtime/cri_running.h"

/* Runs the hook, if there is one, for at most `limit_s`. `node_ip` is the address of a pod in the host's
 * network. Call curl_global_init() first. Returns 0, or a negative errno with *e. */
[[nodiscard]] int halt_hook_run(struct cri *c, const struct cri_running *x, const char *node_ip,
                                unsigned limit_s, struct error *e);

enum { HALT_URL_SIZE = 4096 };
/* Formats the URL of an httpGet hook. Returns false if it has no valid port or is too long. Pure. */
bool halt_hook_url(const struct cri_running *x, const char *node_ip, char out[HALT_URL_SIZE]);

#endif
