/* The NO_PROXY variable of the static pods.
 *
 * The pods inherit the proxy variables of the shell that runs init or join, as they do with kubeadm. Without
 * exceptions, the control plane would ask the proxy for its own nodes, services and pods. */
#ifndef AGENT_RENDER_NO_PROXY_H
#define AGENT_RENDER_NO_PROXY_H

#include "agent/base/config/context.h"
#include "templates/render.h"

struct no_proxy {
        char *missing; /* the exceptions that the environment lacks, with commas; NULL: none, or no proxy */
        char *value;   /* the environment's exceptions and the missing ones */
        bool applied;  /* the pods get `value` */
};
void no_proxy_done(struct no_proxy *p);

/* Adds the cluster's own addresses to NO_PROXY in envs, which has room for one more item and then borrows
 * from *ret. Changes nothing if extraEnvs sets NO_PROXY, or if this machine already has pods with another
 * value. Returns 0 or -ENOMEM. */
int no_proxy_complete(const struct phase_ctx *ctx, struct tmpl_pair *envs, size_t *n, struct no_proxy *ret);
/* Tells the operator what was added, or what is still missing. */
void no_proxy_warn(const struct no_proxy *p, void (*warn)(void *userdata, const char *text), void *userdata);

#endif
