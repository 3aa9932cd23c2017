/* Where triarch keeps what is its own, and where kubeadm has Kubernetes' files: each path as it is without
 * --root. What pki/ makes there (pki_triarch_ensure()) is named again here, because others read it; so is
 * what templates/ has a file for. */
#ifndef AGENT_BASE_PATHS_H
#define AGENT_BASE_PATHS_H

#define TRIARCH_CONFIG_DIR   "/etc/triarch"
#define TRIARCH_CONFIG_FILE  "/etc/triarch/config.yaml"
#define TRIARCH_PKI_DIR      "/etc/triarch/pki"
#define TRIARCH_ENROLL_CRT   TRIARCH_PKI_DIR "/enroll.crt"
#define TRIARCH_ENROLL_KEY   TRIARCH_PKI_DIR "/enroll.key"
#define TRIARCH_HEALTH_CRT   TRIARCH_PKI_DIR "/healthcheck-client.crt"
#define TRIARCH_HEALTH_CSR   TRIARCH_PKI_DIR "/healthcheck-client.csr"
#define TRIARCH_HEALTH_KEY   TRIARCH_PKI_DIR "/healthcheck-client.key"
#define TRIARCH_PATCHES_DIR  "/etc/triarch/generations" /* their patches: agent/generation/document.h */
#define TRIARCH_STATE_DIR    "/var/lib/triarch"
#define TRIARCH_TOKEN_DIR    TRIARCH_STATE_DIR "/tokens"
#define TRIARCH_SNAPSHOT_DIR TRIARCH_STATE_DIR "/snapshots"
#define TRIARCH_MEMBER_ID    "/etc/triarch/member.id" /* of who joins: its place in a list that is to come */
#define TRIARCH_MEMBERS_FILE "/etc/triarch/members.json" /* of the virtual address: lease rule 12 */
#define TRIARCH_GONE_FILE    "/etc/triarch/gone.json"    /* agent/members/gone.h */
#define TRIARCH_MASTER_ID    "/etc/triarch/master.id"    /* as etcd last listed this machine */
#define TRIARCH_RETIRED_FILE "/etc/triarch/retired.json" /* it is no master any more, until `reset` */
#define TRIARCH_VIP_KEY      "/etc/triarch/vip.key"
#define TRIARCH_VIP_BOX_KEY  "/etc/triarch/vip.box.key" /* opens the one above where etcd hands it on */
#define TRIARCH_AGENT_DIR    "/var/lib/triarch-agent"
#define TRIARCH_SOCKET       "/run/triarch/agent.sock"
/* What systemd is told where enrollPort is another than the unit's. */
#define TRIARCH_ENROLL_DROPIN_DIR "/etc/systemd/system/triarch-enroll.socket.d"
#define TRIARCH_ENROLL_DROPIN     "/etc/systemd/system/triarch-enroll.socket.d/10-triarch.conf"

#define KUBE_DIR           "/etc/kubernetes"
#define KUBE_ADMIN_CONF    "/etc/kubernetes/admin.conf"
#define KUBE_KUBELET_CONF  "/etc/kubernetes/kubelet.conf"
#define KUBE_MANIFESTS_DIR "/etc/kubernetes/manifests"
#define KUBE_RETIRED_DIR   "/etc/kubernetes/retired" /* the manifests of a master that has retired */
#define KUBE_ETCD_MANIFEST "/etc/kubernetes/manifests/etcd.yaml"
#define KUBE_PKI_DIR       "/etc/kubernetes/pki" /* default of certificatesDir */
#define KUBE_CA_CRT        "/etc/kubernetes/pki/ca.crt"
#define KUBE_ETCD_DIR      "/var/lib/etcd" /* default of etcd's dataDir */
/* Where runtimes look for CNI's programs: as upstream has it, and Debian. */
#define CNI_BIN_DIR        "/opt/cni/bin"
#define CNI_BIN_DIR_DEBIAN "/usr/lib/cni"

#endif
