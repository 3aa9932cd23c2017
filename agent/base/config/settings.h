/* The configuration as one constant struct. It is parsed, defaulted and validated before any action is
 * taken.
 *
 * The source is a multi-document YAML file, which flags override. The documents are AgentConfiguration
 * (triarch.dev/v1alpha1); ClusterConfiguration, InitConfiguration and JoinConfiguration (kubeadm.k8s.io
 * v1beta3 and v1beta4); and KubeletConfiguration and KubeProxyConfiguration, which are passed through.
 * Unknown keys are rejected, and known but unsupported keys are rejected with the reason. Each error has a
 * file, line and column. Parsing has no side effects. See docs/reference/configuration.md. */
#ifndef AGENT_CONFIG_SETTINGS_H
#define AGENT_CONFIG_SETTINGS_H

#include "agent/base/common/error.h"
#include "agent/base/config/pool.h"
#include "templates/tags.h"
#include "vrrp/protocol/ip.h"
#include <netinet/in.h>
#include <stdint.h>

struct str_list {
        char **items; /* owned; NULL, or NULL-terminated */
        size_t n;
};
/* Appends a copy of the value. Returns 0 or -ENOMEM. */
int str_list_add(struct str_list *list, const char *value);
bool str_list_has(const struct str_list *list, const char *value);
void str_list_done(struct str_list *list);

#define CONFIG_MANIFESTS_STORED "stored:" /* begins a reference of agent/state/manifests/set.h */
static inline bool config_manifests_are_stored(const char *entry) {
        return !strncmp(entry, CONFIG_MANIFESTS_STORED, strlen(CONFIG_MANIFESTS_STORED));
}
/* What the bundles have brought. triarch writes these fields, and each may be NULL. */
struct config_bundle {
        char *id;        /* the nodes run this bundle's container runtime. NULL: that of the first bundle */
        char *previous;  /* the bundle that `id` replaced, for a rollback to a generation without the field */
        char *manifests; /* a stored set, or "none" */
};

struct key_ids { /* agent/base/config/key_state.h; all fields may be empty */
        char *active, *next;
        struct str_list previous;
};
struct rotation_texts { /* agent/base/config/rotation_state.h; all fields may be NULL */
        char *records[4];
        char *cluster_id;
};
struct name_value {
        char *name, *value;
};
struct name_values {
        struct name_value *items;
        size_t n;
};
struct extra_volume {
        char *name, *host_path, *mount_path, *path_type;
        bool read_only;
};
struct extra_volumes {
        struct extra_volume *items;
        size_t n;
};
struct component {
        struct name_values extra_args; /* in the given order; names may repeat */
        struct extra_volumes extra_volumes;
        struct name_values extra_envs;
};

struct taint { /* a node taint; effect: NoSchedule, PreferNoSchedule or NoExecute */
        char *key, *value /* "" */, *effect;
};
struct taints {
        struct taint *items;
        size_t n;
};
struct feature_gate {
        char *name;
        bool on;
};
struct feature_gates {
        struct feature_gate *items;
        size_t n;
};
struct external_etcd {                        /* endpoints.n == 0: etcd runs on the masters */
        struct str_list endpoints;            /* URLs, as for --etcd-servers */
        struct str_list http_endpoints;       /* for /health and the version; default: endpoints */
        char *ca_file, *cert_file, *key_file; /* NULL: http, or no client certificate */
};
struct bootstrap_token { /* a Kubernetes bootstrap token, not an enrollment token; a secret */
        char *token /* NULL: none is created */, *description /* NULL */;
        uint32_t ttl_s;  /* 0: never expires; default 24 h */
        int64_t expires; /* Unix time; 0: use ttl_s */
        struct str_list usages, groups;
};
struct bootstrap_tokens {
        struct bootstrap_token *items;
        size_t n;
};
struct registry_mirror { /* mirrors to try in order for `registry` ("registry.k8s.io"; "*": any) */
        char *registry;
        struct str_list mirrors; /* URLs: http(s)://HOST[:PORT][/PATH] */
};
struct registry_mirrors {
        struct registry_mirror *items;
        size_t n;
};
struct registry { /* the connection settings for the HOST[:PORT] of an image or a mirror */
        char *host, *ca_file, *username, *password_file; /* NULL: default CAs, no credentials */
};
struct registries {
        struct registry *items;
        size_t n;
};
struct timeouts { /* kubeadm's timeouts, in microseconds */
        uint32_t control_plane_us, kubelet_us, api_call_us, etcd_call_us, tls_bootstrap_us, discovery_us;
};

struct member {
        char *name;
        struct vrrp_ip address;
        uint64_t id;  /* 0: not set; see config_member_id() */
        bool witness; /* never holds the VIP; votes if the election is by majority */
};

enum vip_transport { VIP_TRANSPORT_IP, VIP_TRANSPORT_SEALED };
enum vip_election { VIP_ELECTION_UNSET, VIP_ELECTION_PRIORITY, VIP_ELECTION_MAJORITY };
enum vip_preempt { VIP_PREEMPT_HEALTH, VIP_PREEMPT_ALWAYS, VIP_PREEMPT_NEVER };
enum vip_checksum { VIP_CHECKSUM_PSEUDO_HEADER, VIP_CHECKSUM_RFC9568 };

enum { CONFIG_MAX_VIPS = 255, CONFIG_MAX_ADDRESSES = 32, CONFIG_MAX_MEMBERS = 16 };

struct vip_address {
        struct vrrp_ip ip;
        uint8_t prefix; /* the prefix of its network; if none was given, 32 or 128 until resolved. The VIP
                           itself is installed as /32 or /128 */
};
struct vip_config { /* one group: the VIPs that fail over together */
        struct vip_address *addresses;
        size_t n_addresses;   /* 1 .. CONFIG_MAX_ADDRESSES; the first one selects the interface */
        char *interface;      /* NULL until resolved; default: the one in the first VIP's network */
        uint8_t vrid;         /* default: derived from the first address, 1..255 */
        uint32_t interval_us; /* advertisementInterval, 10 ms .. 40.95 s; ip: in 10 ms steps */
        enum vip_transport transport;
        enum vip_election election; /* default: majority with sealed, priority with ip */
        enum vip_preempt preempt;
        uint32_t preempt_delay_us;
        uint8_t version;            /* ip: 3, or 2 */
        enum vip_checksum checksum; /* ip, version 3 over IPv4: the form that is sent */
        bool unicast;               /* ip: send to the listed members instead of the multicast group */
        bool virtual_mac, accept, standby;
        uint32_t removal_us;    /* removalBudget: R of the lease */
        uint8_t priority;       /* 1..254; default 250 - 20 * position in members, at least 130 */
        uint16_t balancer_port; /* the port of another load balancer on every master, which the endpoint may
                                   use; 0: none */
        uint16_t port;          /* sealed: UDP; default: the first group's, 7644 */
        char *key_file;         /* sealed; default: the first group's, in a cluster TRIARCH_VIP_KEY */
        struct member *members; /* default: the first group's. In a cluster, the member list that the root
                                   services maintain overrides it (agent/state/members/list.h) */
        size_t n_members;
        struct vrrp_ip self; /* the node IP in this group; unset until resolved, or chosen by the router */
};
struct vip_list {
        struct vip_config *items;
        size_t n;
};

struct http_check { /* health.apiServer */
        bool enabled;
        char *endpoint, *ca_file, *cert_file, *key_file;
        uint32_t interval_us, timeout_us;
        unsigned fall, rise;
};
struct plain_check { /* health.etcd, health.kubelet: loopback HTTP */
        bool enabled;
        char *endpoint;
        uint32_t interval_us, timeout_us;
};
struct health_config {
        struct http_check api_server;
        struct plain_check etcd, kubelet;
        struct {
                bool enabled;
                uint16_t port; /* chronyd's command port on 127.0.0.1; 323 */
                uint32_t interval_us;
        } clock;
};

enum config_alg { ALG_ECDSA_P256, ALG_ECDSA_P384, ALG_RSA_2048, ALG_RSA_3072, ALG_RSA_4096 };
enum config_cni { CNI_FLANNEL, CNI_NONE };
enum flannel_backend { FLANNEL_VXLAN, FLANNEL_HOST_GW, FLANNEL_WIREGUARD };
enum config_profile { PROFILE_DEFAULT, PROFILE_HARDENED };
enum kubelet_certs {
        KUBELET_CERTS_UNSET,
        KUBELET_CERTS_UNMANAGED,
        KUBELET_CERTS_SIGNED,
        KUBELET_CERTS_VERIFIED
};
enum node_failover { NODE_FAILOVER_REPORT, NODE_FAILOVER_ENABLED, NODE_FAILOVER_DISABLED };
enum image_pull { IMAGE_PULL_IF_NOT_PRESENT, IMAGE_PULL_ALWAYS, IMAGE_PULL_NEVER };

/* The discovery settings of a JoinConfiguration. They apply to one run and are never written. */
struct join_config {
        char *endpoint_host; /* discovery.bootstrapToken.apiServerEndpoint; NULL: not set */
        uint16_t endpoint_port;
        char *token;          /* a secret */
        char *tls_token;      /* NULL, or equal to token */
        struct str_list pins; /* caCertHashes */
        bool control_plane;   /* join as a master; otherwise as a worker, as in kubeadm */
};

struct config {
        char *node_name; /* default: the host name in lower case */
        /* ClusterConfiguration */
        bool cluster;       /* false: a standalone agent without Kubernetes */
        char *cluster_name; /* default: "kubernetes"; for a standalone agent: "triarch" */
        char *kubernetes_version, *image_repository;
        bool version_from_kubelet; /* config_flags.kubelet_version replaced the default; never written */
        char *endpoint_host;       /* controlPlaneEndpoint; default: the VIP and bindPort */
        uint16_t endpoint_port;
        /* One network, or one of each family ("10.96.0.0/12,fd00:96::/112"), in the format of the flags.
         * The first is the primary. pod_subnet is NULL if there is none; with flannel, it defaults to
         * 10.244.0.0/16. */
        char *service_subnet, *pod_subnet, *dns_domain;
        char *service_ip, *cluster_dns; /* first and tenth address of the primary service network */
        char *cert_dir;
        struct str_list cert_sans;
        struct component api_server, controller_manager, scheduler, etcd;
        char *etcd_data_dir, *etcd_image_repository /* NULL */, *etcd_image_tag /* NULL */;
        struct str_list etcd_server_sans, etcd_peer_sans;
        struct external_etcd etcd_external;
        enum config_alg alg;
        uint32_t certificate_validity_s, ca_certificate_validity_s; /* 8760 h, 87600 h */
        struct feature_gates feature_gates;                         /* as given; all known to this version */
        bool proxy_disabled, dns_disabled;
        char *dns_image_repository,
                *dns_image_tag;      /* NULL: derived from image_repository and kubernetes_version */
        struct tmpl_tags image_tags; /* as recorded; image_tags.h has the values in effect */
        /* Whole documents as YAML text, with the keys in their original order. NULL if absent. */
        char *kubelet_config_text, *kube_proxy_config_text;
        /* InitConfiguration */
        char *advertise_address; /* default: the address of vip.interface in the VIP's network, never the VIP
                                    itself; NULL until resolved */
        uint16_t bind_port;
        char *cri_socket;
        struct name_values kubelet_extra_args;
        struct str_list ignore_preflight_errors, skip_phases;
        struct taints taints; /* see config_taints() */
        bool taints_given;    /* if true, an empty list means no taints */
        enum image_pull image_pull_policy;
        bool image_pull_serial; /* pull one image at a time */
        char *patches_dir;      /* NULL: none; applies to this node only */
        struct timeouts timeouts;
        struct bootstrap_tokens bootstrap_tokens; /* empty: none is created; never written */
        bool dry_run;                             /* never written */
        uint32_t token_ttl_s;                     /* 2 h for the token that init prints */
        struct join_config join;                  /* JoinConfiguration */
        /* AgentConfiguration */
        enum config_profile profile;
        enum kubelet_certs kubelet_certs; /* as given; profile.h has the value in effect */
        bool witness;         /* this machine votes in etcd and for the VIP, and has no control plane */
        struct vip_list vips; /* empty: the cluster uses an external load balancer */
        uint32_t members_generation; /* membersGeneration of the list in the file; default 1 */
        struct health_config health;
        double time_max_offset_s; /* timeSync.maxOffset, 0.1 */
        struct str_list
                time_servers; /* timeSync.servers: names or addresses; empty: chrony is left unchanged */
        struct registry_mirrors registry_mirrors;
        struct registries registries;
        enum config_cni cni; /* flannel by default in a cluster */
        enum flannel_backend flannel_backend;
        char *flannel_image_repository; /* ghcr.io/flannel-io */
        bool network_policies;          /* flannel.networkPolicies */
        bool network_policies_given;    /* see automation.h; never written */
        bool allow_network_overlap;     /* pod and service networks may overlap each other and the LAN */
        bool api_load_balancing;        /* apiServerLoadBalancing */
        struct pool pool;               /* serviceAddresses; empty: Services get no addresses */
        bool service_class_only;        /* serviceClassOnly */
        bool service_failback;          /* serviceFailback */
        bool api_service_on_vip;        /* kubernetesServiceOnVIP */
        char *snapshot_copies;          /* snapshotCopies: a directory, or NULL: no copies are made */
        char *snapshot_seal_to;         /* the public key that encrypts the copies */
        char *files_dir;                /* files.directory: agent/state/render/file_set.h; NULL: none */
        struct str_list manifests;      /* the operator's paths; in a stored configuration, only references */
        bool manifests_given;           /* never written */
        struct config_bundle bundle;
        struct key_ids encryption_keys; /* keys.encryption */
        struct rotation_texts rotation; /* keys.rotation */
        uint16_t enroll_port;           /* 7644 */
        uint16_t metrics_port;          /* 7645, on 127.0.0.1 */
        uint8_t metrics_family;         /* the metrics are also on all addresses of this family; 0: no */
        char *socket_path;              /* /run/triarch/agent.sock */
        char *state_dir; /* stateDir: the agent's own files; default TRIARCH_AGENT_DIR, or the socket's
                            directory if a standalone agent sets the socket */
        enum node_failover node_failover;
        bool etcd_auto_repair;
        bool node_failover_given, etcd_auto_repair_given; /* see automation.h; never written */
        struct str_list bundle_keys; /* bundleKeys (pki/ed25519.h); empty: bundles need no signature */
        bool bundle_keys_given;      /* if true, an empty list removes the keys; never written */
};

enum { CONFIG_TOKEN_TTL_MAX_S = 7 * 24 * 3600 }; /* applies to every token */

/* The values of command line flags, borrowed. NULL or 0 means not set. Errors name the flag instead of a
 * file. */
struct config_flags {
        const char *node_name, *vip, *interface, *advertise_address, *control_plane_endpoint;
        const char *kubernetes_version, *image_repository, *pod_subnet, *service_subnet, *dns_domain;
        const char *cert_dir, *cri_socket, *cert_sans, *ignore_preflight_errors, *skip_phases, *token_ttl;
        const char *bind_port, *patches, *service_addresses, *profile;
        const char *kubelet_version;       /* replaces the default kubernetesVersion if no version is given */
        const char *cni;                   /* for adopting a running cluster; no command has this flag */
        const char *allow_network_overlap; /* likewise */
        bool dry_run;
        bool cluster; /* require a cluster, whatever documents the file has (init) */
        bool join;    /* apply a JoinConfiguration over the rest; otherwise only validate it */
        bool worker;  /* ignore the InitConfiguration's taints and kubeletExtraArgs, which are for masters */
        bool witness; /* join --witness */
        bool judge;   /* reject conflicting settings, as `cluster` does; not for a running cluster */
        bool in_use;  /* the configuration of a running cluster: accept it as it is */
        bool any_address; /* accept a cluster without VIP or controlPlaneEndpoint; a flag may set them */
        bool join_alone;  /* accept a JoinConfiguration as the only document, and only validate it */
};

/* Parses and validates `file`; if it is NULL, uses only the flags and defaults. Reads nothing but the file
 * and the host name. The caller owns *ret. Returns 0, or -EINVAL with *e filled (EXIT_INPUT). */
[[nodiscard]] int config_load(const char *file, const struct config_flags *flags, struct config **ret,
                              struct error *e);
/* Does the same for a text in memory. `name` identifies the file in messages; if it is "", the text may be
 * empty. */
[[nodiscard]] int config_parse(const char *text, size_t size, const char *name,
                               const struct config_flags *flags, struct config **ret, struct error *e);
/* config_taints() returns a node's taints: the configured ones, or else kubeadm's default for a master and
 * none for a worker. A witness gets only its own taint, because the configured ones may be meant to allow
 * pods on the masters. */
#define CONFIG_WITNESS_ROLE "node-role.kubernetes.io/witness" /* label and taint */
const struct taints *config_taints(const struct config *c, bool worker);
/* config_host_port() formats "HOST:PORT" for a URL, with brackets around an IPv6 address. */
enum { CONFIG_HOST_PORT_SIZE = 272 };
const char *config_host_port(const char *host, unsigned port, char out[CONFIG_HOST_PORT_SIZE]);
/* config_api_url() formats "https://HOST:PORT" for the API server that this machine uses: the local one
 * or, on a witness, the control plane endpoint. */
enum { CONFIG_URL_SIZE = CONFIG_HOST_PORT_SIZE + 8 };
const char *config_api_url(const struct config *c, char out[CONFIG_URL_SIZE]);
/* Format such a URL for the control plane endpoint, and for any host. */
const char *config_endpoint_url(const struct config *c, char out[CONFIG_URL_SIZE]);
const char *config_url(const char *host, unsigned port, char out[CONFIG_URL_SIZE]);
/* Returns the value of the last argument with this name, or NULL. */
const char *config_argument(const struct name_values *args, const char *name);
/* Returns how many nodes can get a pod CIDR in every family, at most UINT_MAX. */
unsigned config_node_networks(const struct config *c);
/* Returns the configured value of a feature gate, or `otherwise` if it is not set. */
bool config_gate(const struct config *c, const char *name, bool otherwise);
/* Returns the file's name for messages. "-" is standard input. */
const char *config_file_name(const char *file);
/* Reads a configuration file, a pipe or standard input without parsing it. The text may contain secrets.
 * Returns 0, or -EINVAL with *e filled. */
[[nodiscard]] int config_read_file(const char *file, char **ret, size_t *ret_size, struct error *e);
/* Calls `warn` once for each setting that is valid but questionable. */
void config_warnings(const struct config *c, void (*warn)(void *userdata, const char *text), void *userdata);
/* Describes how failures affect the VIP if the number of members, including witnesses, is a poor choice.
 * Returns false if there is no warning. 256 bytes are enough for `out`. */
bool config_size_warning(enum vip_election election, size_t n, size_t witnesses, char *out, size_t size);
/* Fills interface and advertise_address from this host's interfaces (getifaddrs), unless they are set. */
[[nodiscard]] int config_resolve(struct config *c, struct error *e);
/* Resolves the missing interface and node IP of one group from the given host addresses. Also rejects a
 * group that conflicts with an already resolved group on the same interface. */
struct ifaddrs;
struct local_addresses;
[[nodiscard]] int config_resolve_vip(struct config *c, struct vip_config *v,
                                     const struct local_addresses *all, struct error *e);
/* Renders the configuration as YAML that config_parse() reads back into the same struct, except for
 * token_ttl_s, which applies to one run. If `shared` is set, as for the copy that join transfers, the
 * node-specific values are omitted: node name, interface, advertise address, priority,
 * health.apiServer.endpoint, skipPhases and ignorePreflightErrors. *ret is malloc'ed and NUL-terminated at
 * *ret_size. Returns 0 or -ENOMEM. */
int config_render(const struct config *c, bool shared, char **ret, size_t *ret_size);
/* Renders the shared configuration for a worker, without the settings of the control plane components,
 * etcd and kube-proxy. */
int config_render_worker(const struct config *c, char **ret, size_t *ret_size);
/* Renders only the ClusterConfiguration, in kubeadm's newest API version, as the source of the ConfigMap
 * kubeadm-config. It uses the reader's tables, so it includes every known field. *ret is malloc'ed.
 * Returns 0 or -ENOMEM. */
int config_render_cluster(const struct config *c, char **ret, size_t *ret_size);
/* Returns the control plane's VIP group, or NULL if there is none. */
const struct vip_config *config_vip(const struct config *c);
bool config_is_vip(const struct vip_config *v, const struct vrrp_ip *ip);
/* Tells whether any group elects its VIP owner by majority. */
bool config_by_majority(const struct config *c);
/* Returns the configured ID, or else the first 8 bytes of the SHA-256 of the name, big-endian. The result
 * is never 0 or UINT64_MAX. */
uint64_t config_member_id(const struct member *m);
const struct member *config_member(const struct vip_config *v, const char *name);
/* Returns the VRRP priority of the member at this position, counted from 0. Each has a lower one than its
 * predecessor, so that two backups do not claim the VIP at the same time. */
uint8_t config_default_priority(size_t position);
/* The cluster tag in authenticated datagrams: the beginning of the SHA-256 of the cluster's name. It is
 * not derived from the CA, because a new CA must not partition the members. The tag only distinguishes
 * clusters; the VIP key authenticates. */
enum { CONFIG_CLUSTER_TAG = 16 };
void config_cluster_tag(const struct config *c, uint8_t ret[CONFIG_CLUSTER_TAG]);
/* Returns the prefix length of the pod CIDR that kube-controller-manager assigns to each node. */
unsigned config_node_mask(const struct config *c, uint8_t family);
/* Returns the commented configuration that `triarch config print-defaults` prints. */
const char *config_defaults_text(void);

void config_free(struct config *c);
DEFINE_CLEANUP(struct config *, config_free)

#endif
