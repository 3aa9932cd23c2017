/* The leader election of kube-controller-manager or kube-scheduler, as the pod's flags and the scheduler's
 * configuration file define it. */
#ifndef AGENT_RENDER_LEADER_ELECTION_H
#define AGENT_RENDER_LEADER_ELECTION_H

#include "agent/state/render/static_pod.h"

enum { LEADER_ELECTION_NAME_SIZE = 256 };
struct leader_election {
        bool enabled; /* also false if the configuration file cannot be read */
        char namespace[LEADER_ELECTION_NAME_SIZE], lease[LEADER_ELECTION_NAME_SIZE];
        char kubeconfig[PATH_MAX]; /* on the host; "": unknown */
};

/* `component` is a name such as "kube-scheduler". Cannot fail. */
void leader_election_read(const struct static_pod *pod, const char *component, struct leader_election *ret);

#endif
