/* Support for keepalived in a static pod, as described in kubeadm's guide to load balancers. The manifest
 * is moved out of the kubelet's directory and kept unchanged. */
#ifndef AGENT_ADOPT_POD_H
#define AGENT_ADOPT_POD_H

#include "agent/base/common/error.h"

#define ADOPT_KEPT "/etc/kubernetes/adopted" /* same file system, so moves are atomic */

enum { ADOPT_POD_FILE = 256 };

struct adopt_pods {
        char keepalived[ADOPT_POD_FILE]; /* name of the manifest; "": there is none */
        char config[ADOPT_POD_FILE];     /* host path of its keepalived.conf; "": none is mounted */
        char kube_vip[ADOPT_POD_FILE];   /* manifest of kube-vip, which holds a VIP without keepalived */
        char balancer[ADOPT_POD_FILE];   /* manifest of haproxy or nginx, which stays in place */
        bool kube_vip_services;          /* kube-vip also holds the addresses of LoadBalancer Services */
};

/* Finds these pods in the manifests under `root`, including manifests that an adoption has moved. Like the
 * kubelet, ignores files that are not pods. */
void adopt_pods_find(const char *root, struct adopt_pods *ret);

/* Returns the steps that replace kube-vip, and their consequences, as a static string. */
const char *adopt_kube_vip_advice(const struct adopt_pods *pods);

/* Move a manifest out of the kubelet's directory, or back. It is not an error if it was already moved. An
 * existing file at the destination is not replaced: -EEXIST. */
[[nodiscard]] int adopt_pod_remove(const char *root, const char *manifest, struct error *e);
[[nodiscard]] int adopt_pod_restore(const char *root, const char *manifest, struct error *e);

/* pod_process.c: sends a signal to all processes of the static pod that `manifest` (an absolute path)
 * describes, and returns their number. Signal 0 only counts them. The pod's ID is taken from the name of
 * the log directory that the kubelet creates, and the processes are found by their cgroup. POD_ASKED sends
 * no signal either, and counts the frozen processes that have a pending SIGTERM. */
enum { POD_ASKED = -1 };
int pod_signal(const char *manifest, int signal);

#endif
