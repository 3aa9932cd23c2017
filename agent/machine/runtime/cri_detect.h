/* The detection of the container runtime, for a machine whose operator names no socket. Like kubeadm, it
 * tries the sockets of containerd, CRI-O and cri-dockerd. Unlike kubeadm, it accepts several runtimes if the
 * default one is among them. */
#ifndef AGENT_RUNTIME_CRI_DETECT_H
#define AGENT_RUNTIME_CRI_DETECT_H

#include <limits.h>

#define CRI_CONTAINERD "unix:///var/run/containerd/containerd.sock"

/* Copies nodeRegistration.criSocket from a configuration's text, which may be NULL. Returns false, and leaves
 * `out` unchanged, if the text does not set it. */
bool cri_configured_socket(const char *text, char out[PATH_MAX]);
/* Tests whether the operator has chosen a socket, with --cri-socket or in a file. Both may be NULL. */
bool cri_socket_is_given(const char *flag, const char *text);

/* Returns the socket that replaces `preferred`, as a static string. Returns NULL if `preferred` accepts
 * connections, if no other socket does, or under --root. If several others do, it warns and returns NULL. */
const char *cri_detect(const char *root, const char *preferred);

#endif
