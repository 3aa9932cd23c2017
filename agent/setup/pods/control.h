/* Stopping and starting the static pods of the control plane. A pod stays down for as long as its manifest is
 * in one of three places. An interrupted command of an earlier release may have left it in any of them:
 *
 *   hidden    STATIC_POD_HIDDEN_FORMAT   in a rollout, a repair or a move; maintenance puts it back
 *   parked    POD_PARKED_DIR             in a recovery, which alone puts it back
 *   retired   KUBE_RETIRED_DIR           on a master that was removed; it never comes back
 *
 * Removing the manifest is not enough, because the kubelet
 *
 *  1. waits 30 seconds for a stopping API server, and may be down itself. Containers are therefore stopped
 *     through the runtime;
 *  2. ignores the removal until it has reached an API server, and might start the old pod again;
 *  3. asks the API server before it starts a pod, so a local API server without etcd delays etcd's start;
 *  4. cannot start a pod while the previous one terminates, and tries again only after 10 to 15 seconds.
 *
 * control_pod_hide(), _park() and _retire() also hide the operator's copies of the manifest, permanently
 * (agent/state/render/manifest_copy.h).
 *
 * Calls block. An int result is 0, or a negative errno with *e. Every call may be repeated, and a missing
 * manifest is not an error unless a function says so. */
#ifndef AGENT_PODS_CONTROL_H
#define AGENT_PODS_CONTROL_H

#include "agent/base/common/paths.h"
#include "agent/base/config/settings.h"

#define POD_PARKED_DIR TRIARCH_STATE_DIR "/recover" KUBE_MANIFESTS_DIR
/* Where reset keeps etcd's manifest until etcd's data is deleted. It tells a repeated reset where the data
 * is, and that it belongs to triarch. The kubelet ignores names that begin with a dot. */
#define RESET_ETCD_MANIFEST (KUBE_MANIFESTS_DIR "/.etcd.yaml.reset")

enum control_pod { POD_ETCD, POD_APISERVER, POD_CONTROLLER_MANAGER, POD_SCHEDULER, CONTROL_PODS };
const char *control_pod_name(enum control_pod p); /* "etcd" */
const char *control_pod_file(enum control_pod p); /* "etcd.yaml" */

/* ---- the manifest of one pod ---- */

/* Hides the manifest. The second function fails if there is none. */
[[nodiscard]] int control_pod_hide(enum control_pod p, struct error *e);
[[nodiscard]] int control_pod_hide_existing(enum control_pod p, struct error *e);
/* Hides the manifest and gives it another text, which is on disk before the pod stops. */
[[nodiscard]] int control_pod_hide_as(enum control_pod p, mode_t mode, const char *text, struct error *e);
/* Tells whether control_pod_hide_as() may replace the manifest: it is a regular file that root owns. */
bool control_pod_is_replaceable(enum control_pod p, mode_t *ret_mode);
/* Moves the manifest, also a hidden one. */
[[nodiscard]] int control_pod_park(const char *root, enum control_pod p, struct error *e);
[[nodiscard]] int control_pod_retire(const char *root, enum control_pod p, struct error *e);
/* Put a hidden or a parked manifest back, durably. If the operator has written another one in the meantime,
 * they keep that one and delete the copy. */
[[nodiscard]] int control_pod_show(const char *root, enum control_pod p, struct error *e);
[[nodiscard]] int control_pod_unpark(const char *root, enum control_pod p, struct error *e);
/* Finds etcd's manifest in any place. Writes its path without the root, or "". */
void control_pod_find_etcd(const char *root, char out[PATH_MAX]);

/* The time that a stopping API server gets for its requests in flight. After them it would only wait for its
 * watches, which never end; their clients reconnect to another server. */
enum { CONTROL_API_DRAIN_S = 3 };
/* Returns true if the API server has a manifest in which the operator has not asked for a slower shutdown, as
 * an external load balancer needs. */
bool control_api_stops_quickly(void);

/* ---- the container of one pod ---- */

struct cri;
enum container_state { CONTAINER_DOWN, CONTAINER_UP, CONTAINER_UNKNOWN /* the runtime failed */ };
enum container_state control_pod_state(struct cri *cri, const char *node, enum control_pod p);
/* Waits up to ten seconds, and only while the runtime responds. Returns true if the state was reached. */
bool control_pod_await(struct cri *cri, const char *node, enum control_pod p, enum container_state wanted);
/* Tries once to stop the container, and returns the state that it had before. */
enum container_state control_pod_stop(struct cri *cri, const char *node, enum control_pod p,
                                      unsigned grace_s);
/* Waits until the kubelet has noticed that containers have exited (4). */
void control_pods_settle(void);

/* ---- several pods. Functions with a `data_dir` return once etcd has released it ---- */

/* Hides and stops etcd and the API server. Restarts the kubelet, which also clears its back-off. */
[[nodiscard]] int control_pods_stop_member(const struct config *c, const char *data_dir, struct error *e);
/* Shows both again, without waiting. */
[[nodiscard]] int control_pods_start_member(struct error *e);
/* Stops all pods while the kubelet is stopped. Hides only etcd, which then stays down after a reboot. */
[[nodiscard]] int control_pods_stop_all(const struct config *c, const char *data_dir, struct error *e);
/* Parks and stops all pods. With a root, only moves the manifests. */
[[nodiscard]] int control_pods_park(const char *root, const struct config *c, const char *data_dir,
                                    struct error *e);

/* The last three skip an external etcd, which belongs to the operator even if it is a static pod here. */
[[nodiscard]] int control_pods_retire(const char *root, const struct config *c, struct error *e);
/* Stops the retired pods, and the kubelet. */
[[nodiscard]] int control_pods_stop_retired(const struct config *c, const struct vrrp_ip *node_ip,
                                            struct error *e);
/* Returns the port of the first pod that still accepts connections, or 0. */
unsigned control_pods_open_port(const struct config *c, const struct vrrp_ip *node_ip);

#endif
