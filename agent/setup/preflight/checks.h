/* Preflight checks, which run before anything is written and change nothing. They use kubeadm's names
 * where kubeadm has the same check. All checks run before the result is printed, so that one run reports
 * every problem. */
#ifndef AGENT_PREFLIGHT_CHECKS_H
#define AGENT_PREFLIGHT_CHECKS_H

#include "agent/base/clients/unit.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/node_findings.h"
#include "agent/state/render/output.h"
#include "templates/versions.h"

enum preflight_level { PREFLIGHT_WARNING, PREFLIGHT_ERROR };

struct preflight_finding {
        enum preflight_level level;
        char name[96];
        char text[1024];
};

enum { PREFLIGHT_MAX_FINDINGS = 48 };
struct preflight {
        const struct phase_ctx *ctx; /* ctx->join and ctx->worker select the checks */
        /* An earlier run of the same command set up this machine. What that run left behind (ports in use,
         * files, the VIP) is not an error. */
        bool rerun;
        /* Receives the findings on a node in service (again.h), which omits mere advice. Otherwise NULL. */
        struct node_findings *again;
        struct unit_bus *bus; /* NULL with --root, or if unavailable (reported separately) */
        int vrid_fd;          /* VRRP listener, open since vrid_since_us, or a negative errno */
        int64_t vrid_since_us;
        const json_t *digests; /* of the enrolling master's files (named_files_digests()); may be NULL */
        struct preflight_finding v[PREFLIGHT_MAX_FINDINGS];
        size_t n;
};

/* Runs all checks and prints the findings in kubeadm's format: "[ERROR Port-6443]: ...". Returns 0, or
 * -EPERM with *e (EXIT_PREFLIGHT) if there is an error that --ignore-preflight-errors does not name. With
 * --root, only the checks that concern the tree are run. */
[[nodiscard]] int preflight_run(const struct phase_ctx *ctx, bool rerun, struct error *e);

/* The phases "preflight" and "images" of init and join. */
[[nodiscard]] int phase_preflight(struct phase_ctx *ctx, const char *sub, struct error *e);
[[nodiscard]] int phase_images(struct phase_ctx *ctx, const char *sub, struct error *e);

/* Run the checks that a join can perform only after it has received the cluster's configuration, and the
 * checks of an external etcd, which also need the etcd client files. Both return as preflight_run() does. */
[[nodiscard]] int preflight_run_joined(const struct phase_ctx *ctx, struct error *e);
[[nodiscard]] int preflight_run_external_etcd(const struct phase_ctx *ctx, struct error *e);
/* Checks the files that flags name, for a joining machine. `digests` may be NULL. */
#define PREFLIGHT_FILE_CHECK "FileRequired"
[[nodiscard]] int preflight_run_files(const struct phase_ctx *ctx, const json_t *digests, struct error *e);
/* Returns true if this etcd version ("3.5.26") is new enough for the Kubernetes version ("v1.36.2").
 * *ret_least is set to the minimum version, a static string. Pure. */
bool preflight_etcd_version(const char *version, const char *kubernetes, const char **ret_least);
/* Checks the version skew between a kubelet's minor version and the Kubernetes version. Returns NULL if it
 * is supported, else the reason. Pure. */
const char *preflight_kubelet_skew(unsigned kubelet, const char *kubernetes);
/* Parses the output of `kubelet --version`: "Kubernetes v1.36.2". Returns false for any other text. */
bool preflight_kubelet_minor(const char *said, unsigned *ret_minor);
/* Returns the installed kubelet's version if it is not compatible with the default Kubernetes version, else
 * NULL. The result is meant for config_flags.kubelet_version. */
const char *preflight_kubelet_fallback(char out[TMPL_VERSION_SIZE]);
/* Tells the operator if the configuration uses that version. */
void preflight_kubelet_print_fallback(const struct config *c);
/* Returns true if this KubeletConfiguration (may be NULL) sets failCgroupV1: false. */
bool preflight_takes_cgroup_v1(const char *kubelet_config);

/* Tests whether a TCP server can listen on the address and port. INADDR_ANY means all IPv4 and IPv6
 * addresses. Returns 0, -EADDRINUSE or another negative errno. */
int preflight_try_listen(uint16_t port, struct in_addr address);
int preflight_try_datagrams(uint16_t port); /* the same for UDP, on any address */

/* The rest is internal to the checks. */
struct preflight_check {
        const char *name; /* name of the findings; port, file and program checks add a suffix */
        unsigned when;    /* PREFLIGHT_INIT, PREFLIGHT_JOIN, ... */
        enum preflight_level level;
        void (*run)(struct preflight *p, const struct preflight_check *c);
        unsigned port;
        const char *arg; /* path, program or template */
};
enum {
        PREFLIGHT_INIT = 1,
        PREFLIGHT_JOIN = 2, /* as a master */
        PREFLIGHT_BOTH = PREFLIGHT_INIT | PREFLIGHT_JOIN,
        PREFLIGHT_WORKER = 8,
        PREFLIGHT_ALL = PREFLIGHT_BOTH | PREFLIGHT_WORKER,
        PREFLIGHT_ROOT = 4,          /* also with --root */
        PREFLIGHT_LATE = 16,         /* joining master, once it has the external etcd's files */
        PREFLIGHT_JOINED = 32,       /* joining node, once it has the cluster's configuration */
        PREFLIGHT_FULL = 64,         /* not on a witness */
        PREFLIGHT_FILES = 128,       /* preflight_run_files() */
        PREFLIGHT_JOINED_TREE = 256, /* join with --root, which runs no checks before it enrolls */
        PREFLIGHT_AGAIN = 512,       /* preflight_run_again() */
};
/* Returns the level of a host problem. It is only a warning on a machine that is already set up, and in a
 * tree, which the operator may still change before it boots. */
enum preflight_level preflight_level_if(const struct preflight *p, bool fatal);
/* Tests whether the command will run the phase. */
bool preflight_will_run(const struct preflight *p, const char *phase);
void preflight_add(struct preflight *p, enum preflight_level level, const char *name, const char *fmt, ...)
        PRINTF_LIKE(4, 5);
/* Builds a check name as kubeadm does: "FileAvailable" and "/etc/x/y.yaml" give
 * "FileAvailable--etc-x-y.yaml". */
void preflight_path_name(char out[96], const char *prefix, const char *path);
/* Prints the findings, and returns the number of errors that are not ignored. */
unsigned preflight_verdict(const struct config *c, const struct preflight_finding *v, size_t n, FILE *out);

void preflight_privileged(struct preflight *p, const struct preflight_check *c);
void preflight_cpus(struct preflight *p, const struct preflight_check *c);
void preflight_memory(struct preflight *p, const struct preflight_check *c);
void preflight_firewalld(struct preflight *p, const struct preflight_check *c);
void preflight_manifest(struct preflight *p, const struct preflight_check *c);
void preflight_no_file(struct preflight *p, const struct preflight_check *c);
void preflight_etcd_dir(struct preflight *p, const struct preflight_check *c);
void preflight_external_etcd_files(struct preflight *p, const struct preflight_check *c);
void preflight_external_etcd(struct preflight *p, const struct preflight_check *c);
void preflight_files(struct preflight *p, const struct preflight_check *c);
void preflight_swap(struct preflight *p, const struct preflight_check *c);
void preflight_program(struct preflight *p, const struct preflight_check *c);
void preflight_hostname(struct preflight *p, const struct preflight_check *c);
void preflight_kubelet(struct preflight *p, const struct preflight_check *c);
void preflight_kubelet_version(struct preflight *p, const struct preflight_check *c);
void preflight_cgroups(struct preflight *p, const struct preflight_check *c);
void preflight_kernel(struct preflight *p, const struct preflight_check *c);
/* The same for a given release, as `uname -r` prints it. */
void preflight_kernel_release(struct preflight *p, const struct preflight_check *c, const char *release);
void preflight_host_paths(struct preflight *p, const struct preflight_check *c);
void preflight_kubelet_service(struct preflight *p, const struct preflight_check *c);
void preflight_kubelet_flags(struct preflight *p, const struct preflight_check *c);
void preflight_kubelet_files(struct preflight *p, const struct preflight_check *c);
void preflight_containerd_service(struct preflight *p, const struct preflight_check *c);
void preflight_containerd_config(struct preflight *p, const struct preflight_check *c);
void preflight_kubelet_state(struct preflight *p, const struct preflight_check *c);
void preflight_static_pods(struct preflight *p, const struct preflight_check *c);
void preflight_cni_config(struct preflight *p, const struct preflight_check *c);
void preflight_other_kubernetes(struct preflight *p, const struct preflight_check *c);
void preflight_mounts(struct preflight *p, const struct preflight_check *c);
void preflight_boot_mounts(struct preflight *p, const struct preflight_check *c);
void preflight_read_only(struct preflight *p, const struct preflight_check *c);
void preflight_data_places(struct preflight *p, const struct preflight_check *c);
void preflight_disk_space(struct preflight *p, const struct preflight_check *c);
void preflight_etcd_space(struct preflight *p, const struct preflight_check *c);
void preflight_site_networks(struct preflight *p, const struct preflight_check *c);
void preflight_cgroup_controllers(struct preflight *p, const struct preflight_check *c);
void preflight_chrony_service(struct preflight *p, const struct preflight_check *c);
void preflight_fapolicyd(struct preflight *p, const struct preflight_check *c);
void preflight_fips(struct preflight *p, const struct preflight_check *c);
void preflight_bridge_filter(struct preflight *p, const struct preflight_check *c);
void preflight_cri(struct preflight *p, const struct preflight_check *c);
void preflight_images(struct preflight *p, const struct preflight_check *c);
void preflight_runtime_version(struct preflight *p, const struct preflight_check *c);
void preflight_is_one(struct preflight *p, const struct preflight_check *c);
void preflight_agent_user(struct preflight *p, const struct preflight_check *c);
void preflight_cni(struct preflight *p, const struct preflight_check *c);
void preflight_port(struct preflight *p, const struct preflight_check *c);
void preflight_api_port(struct preflight *p, const struct preflight_check *c);
void preflight_enroll_port(struct preflight *p, const struct preflight_check *c);
void preflight_metrics_port(struct preflight *p, const struct preflight_check *c);
void preflight_flannel_ports(struct preflight *p, const struct preflight_check *c);
void preflight_sealed_port(struct preflight *p, const struct preflight_check *c);
void preflight_time(struct preflight *p, const struct preflight_check *c);
void preflight_endpoint(struct preflight *p, const struct preflight_check *c);
void preflight_vip_interface(struct preflight *p, const struct preflight_check *c);
void preflight_vip_subnet(struct preflight *p, const struct preflight_check *c);
void preflight_node_ip(struct preflight *p, const struct preflight_check *c);
void preflight_vip(struct preflight *p, const struct preflight_check *c);
void preflight_pool(struct preflight *p, const struct preflight_check *c);
void preflight_pool_library(struct preflight *p, const struct preflight_check *c);
/* Starts listening for VRRP advertisements. This takes time, so it starts before the other checks, and
 * preflight_vrid() waits only for the remainder. */
void preflight_listen(struct preflight *p);
void preflight_vrid(struct preflight *p, const struct preflight_check *c);

#endif
