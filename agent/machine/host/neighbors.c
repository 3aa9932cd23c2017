#include "agent/machine/host/neighbors.h"
#include "agent/base/common/root_file.h"
#include "agent/machine/host/netlink.h"
#include "vrrp/link/nlraw.h"
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>

/* The name sorts after 99-sysctl.conf, which may set a lower limit. */
#define REMEDY_FILE "/etc/sysctl.d/zz-neighbors.conf"

enum { WARN_PERCENT = 80, ADVISED_MIN = 16384, ADVISED_FACTOR = 4 };
enum { EXEMPT_SINCE_LINUX = 5 };

static const struct table {
        uint8_t family;
        const char *title, *sysctl, *statistics;
} tables[] = {
        { AF_INET, "IPv4", "ipv4", "/proc/net/stat/arp_cache" },
        { AF_INET6, "IPv6", "ipv6", "/proc/net/stat/ndisc_cache" },
};

/* Returns the number with which a file begins, or 0. */
static int64_t read_number(const char *root, const char *path) {
        CLEANUP(freep) char *text = root_read(root, path);

        return text ? (int32_t)strtol(text, NULL, 10) : 0;
}

/* Counts the entries of all namespaces. Each line after the heading begins with that number. */
static int64_t count_entries(const char *root, const struct table *t) {
        CLEANUP(freep) char *text = root_read(root, t->statistics);

        return text ? (int32_t)strtol(text + strcspn(text, "\n"), NULL, 16) : 0;
}

static int on_entry(const struct nlmsghdr *h, void *userdata) {
        const struct ndmsg *entry = mnl_nlmsg_get_payload(h);
        int64_t *exempt = userdata;

        if (mnl_nlmsg_get_payload_len(h) >= sizeof *entry)
                *exempt += entry->ndm_state & NUD_PERMANENT || entry->ndm_flags & NTF_EXT_LEARNED;
        return MNL_CB_OK;
}

/* Counts the entries to which the limit does not apply. flannel adds one for each node. */
static int64_t count_exempt(const char *root, const struct table *t) {
        CLEANUP(mnl_socket_closep) struct mnl_socket *nl = mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC);
        alignas(struct nlmsghdr) uint8_t buf[NLMSG_SPACE(sizeof(struct ndmsg))];
        struct nlmsghdr *h = vrrp_nl_request(buf, sizeof buf, RTM_GETNEIGH, NLM_F_DUMP, 0);
        struct ndmsg *filter = mnl_nlmsg_put_extra_header(h, sizeof *filter);
        int64_t exempt = 0;

        filter->ndm_family = t->family;
        if (nl && read_number(root, "/proc/sys/kernel/osrelease") >= EXEMPT_SINCE_LINUX)
                (void)netlink_transact(nl, h, on_entry,
                                       &exempt); /* a failure only brings the warning earlier */
        return exempt;
}

static bool is_nearly_full(const char *root, const struct table *t, int64_t limit) {
        const int64_t excess = count_entries(root, t) - limit * WARN_PERCENT / 100;

        return excess > 0 && excess > count_exempt(root, t);
}

static void verify_table(const char *root, const struct table *t, struct node_findings *out) {
        long long limit, advised;
        char path[64];

        snprintf(path, sizeof path, "/proc/sys/net/%s/neigh/default/gc_thresh3", t->sysctl);
        limit = read_number(root, path);
        if (limit <= 0 || !is_nearly_full(root, t, limit))
                return;
        advised = ADVISED_FACTOR * limit > ADVISED_MIN ? ADVISED_FACTOR * limit : ADVISED_MIN;
        node_findings_add(out,
                          "the %s neighbor table uses over %d%% of its %lld entries (gc_thresh3). When it is "
                          "full, packets to further nodes are dropped, and healthy nodes seem to be down",
                          t->title, WARN_PERCENT, limit);
        node_findings_remedy(out,
                             "printf 'net.%s.neigh.default.%%s\\n' gc_thresh2=%lld gc_thresh3=%lld >>%s && "
                             "sysctl -p %s",
                             t->sysctl, advised / 2, advised, REMEDY_FILE, REMEDY_FILE);
}

void host_neighbors_verify(const struct phase_ctx *ctx, struct node_findings *out) {
        for (size_t i = 0; i < ARRAY_SIZE(tables); i++)
                verify_table(ctx->root, &tables[i], out);
}
