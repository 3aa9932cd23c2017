/* The paths of triarch's own files and of the Kubernetes files in kubeadm's layout, all without the --root
 * prefix. Files that pki/ creates (pki_triarch_ensure()) or templates/ renders are repeated here, because
 * other modules read them. */
#ifndef AGENT_BASE_PATHS_H
#define AGENT_BASE_PATHS_H

#define TRIARCH_CONFIG_DIR  "/etc/triarch"
#define TRIARCH_CONFIG_FILE "/etc/triarch/config.yaml"
#define TRIARCH_PKI_DIR     "/etc/triarch/pki"
#define TRIARCH_ENROLL_CRT  TRIARCH_PKI_DIR "/enroll.crt"
#define TRIARCH_ENROLL_KEY  TRIARCH_PKI_DIR "/enroll.key"
#define TRIARCH_HEALTH_CRT  TRIARCH_PKI_DIR "/healthcheck-client.crt"
#define TRIARCH_HEALTH_CSR  TRIARCH_PKI_DIR "/healthcheck-client.csr"
#define TRIARCH_HEALTH_KEY  TRIARCH_PKI_DIR "/healthcheck-client.key"
#define TRIARCH_PATCHES_DIR                                                                                  \
        "/etc/triarch/generations" /* their patches: agent/state/generation/document.h                       \
                                    */
#define TRIARCH_STATE_DIR        "/var/lib/triarch"
#define TRIARCH_TOKEN_DIR        TRIARCH_STATE_DIR "/tokens"
#define TRIARCH_SNAPSHOT_DIR     TRIARCH_STATE_DIR "/snapshots"
#define TRIARCH_FAILED_LOGS_DIR  TRIARCH_STATE_DIR "/failed-logs" /* agent/diagnostics/logs/keep.h */
#define TRIARCH_MEMBER_ID        "/etc/triarch/member.id"    /* a joining node's ID in the next member list */
#define TRIARCH_MEMBERS_FILE     "/etc/triarch/members.json" /* the VIP's member list: lease rule 12 */
#define TRIARCH_LOST_FILE        "/etc/triarch/gone.json"    /* agent/state/members/lost.h */
#define TRIARCH_SERVICES_FILE    "/etc/triarch/services.json" /* agent/failover/services/table.h */
#define TRIARCH_MASTER_ID        "/etc/triarch/master.id"     /* this machine's ID as etcd last listed it */
#define TRIARCH_CLUSTER_UID      "/etc/triarch/cluster.uid"   /* agent/failover/health/identity.h */
#define TRIARCH_RETIRED_FILE     "/etc/triarch/retired.json"  /* no longer a master; kept until `reset` */
#define TRIARCH_VIP_KEY          "/etc/triarch/vip.key"
#define TRIARCH_VIP_ENVELOPE_KEY "/etc/triarch/vip.box.key" /* decrypts the VIP key sent through etcd */
#define TRIARCH_AGENT_DIR        "/var/lib/triarch-agent"
#define TRIARCH_SOCKET           "/run/triarch/agent.sock"
/* The systemd drop-in for an enrollPort that differs from the socket unit's default. */
#define TRIARCH_ENROLL_DROPIN_DIR "/etc/systemd/system/triarch-enroll.socket.d"
#define TRIARCH_ENROLL_DROPIN     "/etc/systemd/system/triarch-enroll.socket.d/10-triarch.conf"

#define KUBE_DIR           "/etc/kubernetes"
#define KUBE_ADMIN_CONF    "/etc/kubernetes/admin.conf"
#define KUBE_KUBELET_CONF  "/etc/kubernetes/kubelet.conf"
#define KUBE_MANIFESTS_DIR "/etc/kubernetes/manifests"
#define KUBE_RETIRED_DIR   "/etc/kubernetes/retired" /* the manifests of a master that shut itself down */
#define KUBE_ETCD_MANIFEST "/etc/kubernetes/manifests/etcd.yaml"
#define KUBE_PKI_DIR       "/etc/kubernetes/pki" /* default of certificatesDir */
#define KUBE_CA_CRT        "/etc/kubernetes/pki/ca.crt"
#define KUBE_ETCD_DIR      "/var/lib/etcd" /* default of etcd's dataDir */
/* The directories in which runtimes look for CNI plugins: the upstream default and Debian's. */
#define CNI_BIN_DIR        "/opt/cni/bin"
#define CNI_BIN_DIR_DEBIAN "/usr/lib/cni"

#endif
