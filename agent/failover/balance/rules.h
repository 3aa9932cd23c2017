/* The nftables rules with which the owner of the control plane's VIP distributes new API server connections
 * among the healthy masters by destination NAT: always with apiServerLoadBalancing, and otherwise as a
 * "diversion" while its own API server stalls (decision/roles.h). The rules are in a dedicated table,
 * which the kernel removes when our socket closes, even if the process crashes. Generating the rules is
 * pure. Applying them uses libnftables, which is loaded on first use and blocks, so it belongs in the
 * worker thread. */
#ifndef AGENT_BALANCE_RULES_H
#define AGENT_BALANCE_RULES_H

#include "agent/base/util/macros.h"
#include "vrrp/protocol/ip.h"
#include <stdint.h>

enum { BALANCE_TARGETS = 16, BALANCE_VIPS = 32, BALANCE_TEXT = 8192, BALANCE_ERROR = 256 };
#define BALANCE_TABLE "triarch_api"

/* All addresses have the same family. */
struct balance {
        struct vrrp_ip vips[BALANCE_VIPS];
        size_t n_vips;
        uint16_t port;
        struct vrrp_ip self, targets[BALANCE_TARGETS]; /* targets include self if it is eligible */
        size_t n_targets;
        /* Only a diversion has these. It leaves out the members, whose requests decide about the VIP, and
         * clients that this machine's firewall does not admit. Without targets, it keeps its open
         * connections. */
        struct vrrp_ip members[BALANCE_TARGETS];
        size_t n_members;
};

/* Returns true if new connections have a target other than this machine. */
bool balance_spreads(const struct balance *b);
/* Returns true if any rules are needed. */
bool balance_translates(const struct balance *b);
bool balance_equal(const struct balance *a, const struct balance *b);
/* Writes one nft transaction that replaces any previous rules with these, or with none unless
 * balance_translates(). Existing connections keep their target, because each has its own NAT entry, so no
 * state needs to be kept in sync. Returns 0 or -ENOBUFS. */
int balance_text(const struct balance *b, char *out, size_t size);

struct balance_kernel;
/* Loads libnftables. Requires CAP_NET_ADMIN. Returns 0, -ENOSYS if the library is unavailable, or another
 * negative errno. `why` explains a failure. */
int balance_kernel_new(struct balance_kernel **ret, char why[BALANCE_ERROR]);
/* Applies the rules. A failure removes all rules, because the previous ones may point to an unhealthy
 * master. */
int balance_kernel_set(struct balance_kernel *k, const struct balance *b, char why[BALANCE_ERROR]);
/* Runs any nft commands on a new handle, for other rules that must disappear with the agent. */
int balance_kernel_run(struct balance_kernel *k, const char *commands, char why[BALANCE_ERROR]);
void balance_kernel_free(struct balance_kernel *k); /* also removes the table */
DEFINE_CLEANUP(struct balance_kernel *, balance_kernel_free)

#endif
