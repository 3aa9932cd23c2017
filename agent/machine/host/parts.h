/* The sub-phases of the phase `host`, each in its own file. Each prepares one aspect of the machine for
 * running a node, keeps what is already correct, and records its changes through managed.h. With --root,
 * only files are changed.
 *
 * The host's own settings are never overridden silently: a conflict is reported with file and line. */
#ifndef AGENT_HOST_PARTS_H
#define AGENT_HOST_PARTS_H

#include "agent/base/clients/unit.h"
#include "agent/base/config/context.h"

#define HOST_MODULES_FILE "/etc/modules-load.d/triarch.conf"
#define HOST_SYSCTL_FILE  "/etc/sysctl.d/99-triarch.conf"
#define HOST_CHRONY_FILE  "/etc/chrony/conf.d/triarch.conf"

/* The phase and its sub-phases. */
[[nodiscard]] int phase_host(struct phase_ctx *ctx, const char *sub, struct error *e);
[[nodiscard]] int host_modules(struct phase_ctx *ctx, struct error *e);
[[nodiscard]] int host_sysctls(struct phase_ctx *ctx, struct error *e);
[[nodiscard]] int host_swap(struct phase_ctx *ctx, struct error *e);
[[nodiscard]] int host_names(struct phase_ctx *ctx, struct error *e);
[[nodiscard]] int host_dns(struct phase_ctx *ctx, struct error *e);
[[nodiscard]] int host_time(struct phase_ctx *ctx, struct error *e);
[[nodiscard]] int host_firewall(struct phase_ctx *ctx, struct error *e);
[[nodiscard]] int host_selinux(struct phase_ctx *ctx, struct error *e);

/* Prints "[host] warning: ..." on stdout. The phase continues. */
void host_warn(const char *fmt, ...) PRINTF_LIKE(1, 2);

/* --- host settings derived from the configuration (pure) --- */

/* Copy a top-level scalar of the passed-through KubeletConfiguration or KubeProxyConfiguration as text.
 * Return false if it is not set. */
bool host_kubelet_value(const struct config *c, const char *key, char *out, size_t size);
bool host_proxy_value(const struct config *c, const char *key, char *out, size_t size);
/* Returns true if the cluster uses IPv6 addresses. */
bool host_has_ipv6(const struct config *c);
/* Returns true if init or join will run this sub-phase of host ("sysctls", ...). Preflight skips the
 * checks for problems that the sub-phase will fix. */
bool host_will_do(const struct phase_ctx *ctx, const char *part);
/* Returns true if the pod network needs the kernel module br_netfilter. */
bool host_needs_bridge_filter(const struct config *c);

/* --- pure parts, for tests ------------------------------------------------------------------ */

/* Finds the i-th swap entry in fstab, and gives its line number and device path ("UUID=x" becomes
 * "/dev/disk/by-uuid/x"). Returns false past the last entry. */
bool host_fstab_swap(const char *fstab, size_t i, unsigned *ret_line, char path[256]);

struct host_name {
        const char *name, *address;
};
/* Returns the text of /etc/hosts with exactly these names in triarch's block at the end, or without the
 * block if there are no names. The result is malloc'ed; NULL means out of memory. */
char *host_names_text(const char *hosts, const struct host_name *names, size_t n);
/* Returns the start of triarch's block and sets its end, or returns NULL. */
const char *host_names_block(const char *hosts, const char **ret_end);
/* Returns true if `name` is in triarch's block. */
bool host_names_ours(const char *hosts, const char *name);

enum host_time_role {
        HOST_TIME_MASTER,            /* serves the time to all addresses */
        HOST_TIME_RESTRICTED_MASTER, /* the operator's own rules say whom it serves */
        HOST_TIME_WORKER,            /* serves no clients */
};
/* Renders chrony's configuration: the servers except the node IP `self` (may be NULL), and the other masters.
 * The result is malloc'ed; NULL means out of memory. */
char *host_time_text(const struct str_list *servers, const char *const *peers, size_t n_peers,
                     const char *self, enum host_time_role role);

/* --- after init or join --- */

/* Updates chrony's files after a change of the masters, the VIP or triarch's package, and restarts chrony if
 * they differed. Does nothing unless the phase configured chrony. */
[[nodiscard]] int host_time_refresh(struct phase_ctx *ctx, struct error *e);
/* Restarts chrony, without waiting for it to synchronize. */
[[nodiscard]] int host_time_restart(struct phase_ctx *ctx, struct error *e);
/* Returns chrony to the host's own configuration after timeSync.servers has become empty. */
[[nodiscard]] int host_time_end(struct phase_ctx *ctx, struct error *e);
/* Undoes all changes that the phases host and runtime made on this machine; *ret receives their number. b
 * is NULL with --root. */
[[nodiscard]] int host_undo(const char *root, struct unit_bus *b,
                            void (*on_warning)(void *userdata, const char *text), void *userdata,
                            unsigned *ret, struct error *e);

/* Callbacks that restore runtime values, for managed_undo(). */
[[nodiscard]] int host_sysctl_undo(void *userdata, const char *key, const char *before, struct error *why);
[[nodiscard]] int host_swap_undo(void *userdata, const char *key, const char *before, struct error *why);
[[nodiscard]] int host_firewall_undo(void *userdata, const char *key, const char *before, struct error *why);
[[nodiscard]] int host_selinux_undo(void *userdata, const char *key, const char *before, struct error *why);

/* Returns NULL if br_netfilter is or can be loaded, or else a static text with the reason and a remedy. */
#define HOST_BRIDGE_CHECK "KernelModule-br_netfilter"
const char *host_bridge_filter_problem(const char *root);

/* Lists up to n input or forward chains that block by default, through their policy or a catch-all rule, as
 * "family table chain". Returns their number, or a negative errno if the query fails. */
enum { HOST_CHAIN_SIZE = 160 };
int host_dropping_chains(bool forward, char (*out)[HOST_CHAIN_SIZE], size_t n);

/* Tests whether the kernel supports this kind of link ("vxlan"). Returns 1, 0, or a negative errno if the
 * query fails (EPERM without CAP_NET_ADMIN). The query makes the kernel load the module, even from a
 * container that has no modules of its own. Use it only for kinds that require further attributes: a link
 * of any other kind would really be created. */
int host_link_kind(const char *kind);

/* A port that the firewall must allow between the nodes. */
struct host_port {
        char port[8], protocol[8]; /* port is "" for an IP protocol */
        const char *what;
};
enum { HOST_MAX_PORTS = 24 };
size_t host_ports(const struct config *c, bool worker, struct host_port out[HOST_MAX_PORTS]);

/* Works like unit_state(), but returns -ENOENT with *e if the unit does not exist. */
[[nodiscard]] int host_unit_state(struct unit_bus *b, const char *unit, char out[32], struct error *e);
/* Returns true if any of the files (NULL, or a NULL-terminated list) was modified after that wall clock
 * time. */
bool host_files_newer(const char *const *files, uint64_t since_us);
/* Starts or restarts the unit, prints "[phase] restarting U", and counts the change. */
[[nodiscard]] int host_unit_start(struct phase_ctx *ctx, const char *phase, struct unit_bus *b,
                                  const char *unit, bool restart, struct error *e);
/* Starts or restarts `unit` if `force` is set, or if one of the files (real paths; NULL, or a
 * NULL-terminated list) was modified after the unit started. Prints "[phase] restarting U", and records
 * the unit so that reset restarts it too. Returns -ENOENT with *e if the unit does not exist. */
[[nodiscard]] int host_converge_unit(struct phase_ctx *ctx, const char *phase, const char *unit,
                                     const char *const *files, bool force, struct error *e);

#endif
