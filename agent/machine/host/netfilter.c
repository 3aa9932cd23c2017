/* The search for chains that block traffic by default, in iptables-legacy and in nf_tables. nf_tables holds
 * the rules of nft, ufw and iptables-nft. */
#include "agent/base/common/root_file.h"
#include "agent/machine/host/parts.h"
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nf_tables_compat.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/xt_conntrack.h>
#include <linux/netfilter_ipv4/ip_tables.h>

enum { TRIES = 8, MAX_JUMPS = 4, SEQ = 1 };

enum netfilter_verdict { NETFILTER_CONTINUE, NETFILTER_RETURN, NETFILTER_ACCEPT, NETFILTER_BLOCK };
enum { NETFILTER_STATE_NEW = 1 << 3 }; /* in a mask of connection states */

struct netfilter_search {
        int hook;
        char (*out)[HOST_CHAIN_SIZE];
        size_t max, n;
};

struct chain {
        uint8_t family;
        const char *table, *name;
        unsigned depth;
        enum netfilter_verdict verdict; /* of the first rule that applies to all new connections */
};

/* ---- iptables-legacy ---- */

/* The filter table of iptables-legacy. The kernel has validated its offsets and sizes. */

/* Tests whether an iptables match (-m NAME) applies to every new connection. */
static bool matches_all(const char *name, const void *info, size_t size) {
        struct xt_conntrack_mtinfo2 ct; /* revision 3 only appends fields */

        if (strcmp(name, "conntrack") != 0 || size < sizeof ct)
                return !strcmp(name, "comment");
        memcpy(&ct, info, sizeof ct);
        return (ct.match_flags & ~XT_CONNTRACK_STATE_ALIAS) == XT_CONNTRACK_STATE && !ct.invert_flags &&
               ct.state_mask & NETFILTER_STATE_NEW;
}

static const void *at(const void *base, size_t offset) {
        return (const char *)base + offset;
}

static bool is_unconditional(const struct ipt_entry *rule) {
        const struct xt_entry_match *m;

        for (size_t i = sizeof *rule; i < rule->target_offset; i += m->u.match_size) {
                m = at(rule, i);
                if (!matches_all(m->u.user.name, m->data, m->u.match_size - sizeof *m))
                        return false;
        }
        return !rule->ip.smsk.s_addr && !rule->ip.dmsk.s_addr && !rule->ip.proto && !*rule->ip.iniface &&
               !*rule->ip.outiface && !(rule->ip.flags & IPT_F_FRAG);
}

/* Evaluates the rules between two offsets. A verdict that is not negative is the offset of a jump. */
static enum netfilter_verdict evaluate_legacy(const struct ipt_get_entries *table, size_t from, size_t to,
                                              unsigned depth) {
        enum netfilter_verdict v = NETFILTER_CONTINUE;

        while (from < to && v == NETFILTER_CONTINUE && depth <= MAX_JUMPS) {
                const struct ipt_entry *rule = at(table, sizeof *table + from);
                const struct xt_standard_target *t = at(rule, rule->target_offset);

                from += rule->next_offset;
                if (!is_unconditional(rule))
                        continue;
                if (*t->target.u.user.name)
                        v = strcmp(t->target.u.user.name, "REJECT") ? NETFILTER_CONTINUE : NETFILTER_BLOCK;
                else if (t->verdict >= 0)
                        v = evaluate_legacy(table, (size_t)t->verdict, table->size, depth + 1);
                else if (t->verdict == XT_RETURN)
                        break;
                else
                        v = t->verdict == -NF_DROP - 1 ? NETFILTER_BLOCK : NETFILTER_ACCEPT;
        }
        return v;
}

/* A query would create the table, so its existence is checked first. */
static struct ipt_get_entries *read_table(struct ipt_getinfo *info) {
        CLEANUP(freep) struct ipt_get_entries *table = NULL;
        CLEANUP(closep) int fd = -1;
        socklen_t size = sizeof *info;

        if (!root_grep("", "/proc/net/ip_tables_names", "^filter$"))
                return NULL;
        if ((fd = socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW)) < 0)
                return NULL;
        if (getsockopt(fd, IPPROTO_IP, IPT_SO_GET_INFO, info, &size) < 0)
                return NULL;
        size = (socklen_t)(sizeof *table + info->size);
        if (!(table = calloc(1, size)))
                return NULL;
        memcpy(table->name, info->name, sizeof table->name);
        table->size = info->size;
        return getsockopt(fd, IPPROTO_IP, IPT_SO_GET_ENTRIES, table, &size) < 0 ? NULL : TAKE_PTR(table);
}

/* Adds the IPv4 chain of iptables-legacy if it blocks by default. The policy is the rule at `underflow`. As
 * in nf_tables, that of FORWARD does not count. */
static void search_legacy(struct netfilter_search *s) {
        struct ipt_getinfo info = { .name = "filter" };
        CLEANUP(freep) struct ipt_get_entries *table = read_table(&info);
        bool input = s->hook == NF_INET_LOCAL_IN;

        if (table && s->n < s->max &&
            evaluate_legacy(table, info.hook_entry[s->hook], info.underflow[s->hook] + input, 0) ==
                    NETFILTER_BLOCK)
                snprintf(s->out[s->n++], HOST_CHAIN_SIZE, "iptables-legacy %s", input ? "INPUT" : "FORWARD");
}

/* ---- netlink ---- */

/* A list of attributes. It is empty if its parent is missing. */
struct attributes {
        const char *data;
        size_t size;
};

static struct attributes attributes_of(const struct nlmsghdr *nlh) {
        return (struct attributes){ mnl_nlmsg_get_payload_offset(nlh, sizeof(struct nfgenmsg)),
                                    mnl_nlmsg_get_payload_len(nlh) - sizeof(struct nfgenmsg) };
}

/* Returns the payload of the next attribute of that type, and removes it from the list. */
static struct attributes take(struct attributes *list, unsigned type) {
        while (list->data && mnl_attr_ok((const void *)list->data, (int)list->size)) {
                const struct nlattr *a = (const void *)list->data;
                size_t n = MNL_ALIGN((size_t)a->nla_len);

                n = n < list->size ? n : list->size;
                *list = (struct attributes){ list->data + n, list->size - n };
                if (mnl_attr_get_type(a) == type)
                        return (struct attributes){ mnl_attr_get_payload(a), mnl_attr_get_payload_len(a) };
        }
        return (struct attributes){ 0 };
}

static struct attributes get(struct attributes list, unsigned type) {
        return take(&list, type);
}

static const char *get_text(struct attributes list, unsigned type) {
        struct attributes a = get(list, type);

        return a.size && !a.data[a.size - 1] ? a.data : "";
}

/* Returns -1 if the attribute is missing. */
static int32_t get_number(struct attributes list, unsigned type) {
        struct attributes a = get(list, type);
        uint32_t value = UINT32_MAX;

        if (a.size == sizeof value)
                memcpy(&value, a.data, sizeof value);
        return (int32_t)ntohl(value);
}

DEFINE_CLEANUP(struct mnl_socket *, mnl_socket_close)

/* Dumps the rules of a chain, or all chains if `of` is NULL. The callback may start another dump. */
static int dump(const struct chain *of, mnl_cb_t callback, void *userdata) {
        CLEANUP(mnl_socket_closep) struct mnl_socket *s = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC);
        alignas(struct nlmsghdr) char buffer[32768];
        struct nlmsghdr *nlh = mnl_nlmsg_put_header(buffer);
        struct nfgenmsg *g = mnl_nlmsg_put_extra_header(nlh, sizeof *g);
        int r = MNL_CB_OK;

        nlh->nlmsg_type = NFNL_SUBSYS_NFTABLES << 8 | (of ? NFT_MSG_GETRULE : NFT_MSG_GETCHAIN);
        nlh->nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
        nlh->nlmsg_seq = SEQ;
        if (of) {
                g->nfgen_family = of->family;
                mnl_attr_put_strz(nlh, NFTA_RULE_TABLE, of->table);
                mnl_attr_put_strz(nlh, NFTA_RULE_CHAIN, of->name);
        }
        if (!s || mnl_socket_bind(s, 0, MNL_SOCKET_AUTOPID) < 0 ||
            mnl_socket_sendto(s, nlh, nlh->nlmsg_len) < 0)
                return -errno;
        while (r == MNL_CB_OK) {
                ssize_t n = mnl_socket_recvfrom(s, buffer, sizeof buffer);

                if (n < 0)
                        return -errno;
                r = mnl_cb_run(buffer, (size_t)n, SEQ, mnl_socket_get_portid(s), callback, userdata);
        }
        return r < 0 ? -errno : 0;
}

/* ---- rules ---- */

/* How much of the traffic between the nodes a rule matches. */
enum scope { SCOPE_ALL, SCOPE_BROAD /* a whole interface, or all of TCP or UDP */, SCOPE_NARROW };

static struct attributes take_data(struct attributes *expressions, const char *name) {
        struct attributes x = take(expressions, NFTA_LIST_ELEM);

        return strcmp(get_text(x, NFTA_EXPR_NAME), name) ? (struct attributes){ 0 } : get(x, NFTA_EXPR_DATA);
}

static enum scope scope_of_meta(int32_t key, struct attributes *rest) {
        struct attributes value = get(get(take_data(rest, "cmp"), NFTA_CMP_DATA), NFTA_DATA_VALUE);

        if (key == NFT_META_L4PROTO && value.size &&
            (*value.data == IPPROTO_TCP || *value.data == IPPROTO_UDP))
                return SCOPE_BROAD;
        return key == NFT_META_IIF || key == NFT_META_IIFNAME ? SCOPE_BROAD : SCOPE_NARROW;
}

/* "ct state new" is compiled to "(state & mask) != 0", with the mask in host byte order. */
static enum scope scope_of_state(struct attributes *rest) {
        struct attributes mask = get(take_data(rest, "bitwise"), NFTA_BITWISE_MASK);

        return mask.size && htonl((uint32_t)get_number(mask, NFTA_DATA_VALUE)) & NETFILTER_STATE_NEW &&
                               get_number(take_data(rest, "cmp"), NFTA_CMP_OP) == NFT_CMP_NEQ
                       ? SCOPE_ALL
                       : SCOPE_NARROW;
}

/* Also consumes the expressions that compare what this one loads. */
static enum scope scope_of(const char *name, struct attributes data, struct attributes *rest) {
        if (!strcmp(name, "match")) {
                struct attributes info = get(data, NFTA_MATCH_INFO);

                return matches_all(get_text(data, NFTA_MATCH_NAME), info.data, info.size) ? SCOPE_ALL
                                                                                          : SCOPE_NARROW;
        }
        if (!strcmp(name, "meta"))
                return scope_of_meta(get_number(data, NFTA_META_KEY), rest);
        if (!strcmp(name, "ct") && get_number(data, NFTA_CT_KEY) == NFT_CT_STATE)
                return scope_of_state(rest);
        return !strcmp(name, "counter") || !strcmp(name, "log") ? SCOPE_ALL : SCOPE_NARROW;
}

static int on_rule(const struct nlmsghdr *nlh, void *userdata);

static enum netfilter_verdict evaluate(struct chain c) {
        for (unsigned i = 0; i < TRIES && c.depth <= MAX_JUMPS; i++)
                if (dump(&c, on_rule, &c) != -EINTR) /* EINTR: the rules changed during the dump */
                        break;
        return c.verdict == NETFILTER_RETURN ? NETFILTER_CONTINUE : c.verdict;
}

static enum netfilter_verdict verdict_of(const struct chain *c, const char *name, struct attributes data) {
        if (!strcmp(name, "reject") ||
            (!strcmp(name, "target") && !strcmp(get_text(data, NFTA_TARGET_NAME), "REJECT")))
                return NETFILTER_BLOCK;
        if (strcmp(name, "immediate") != 0)
                return NETFILTER_CONTINUE;
        data = get(get(data, NFTA_IMMEDIATE_DATA), NFTA_DATA_VERDICT);
        switch (get_number(data, NFTA_VERDICT_CODE)) {
        case NF_DROP:
                return NETFILTER_BLOCK;
        case NF_ACCEPT:
                return NETFILTER_ACCEPT;
        case NFT_RETURN:
                return NETFILTER_RETURN;
        case NFT_JUMP:
        case NFT_GOTO:
                return evaluate((struct chain){ c->family, c->table, get_text(data, NFTA_VERDICT_CHAIN),
                                                c->depth + 1, NETFILTER_CONTINUE });
        default:
                return NETFILTER_CONTINUE;
        }
}

static int on_rule(const struct nlmsghdr *nlh, void *userdata) {
        struct attributes rest = get(attributes_of(nlh), NFTA_RULE_EXPRESSIONS), x;
        struct chain *c = userdata;
        unsigned scope = SCOPE_ALL; /* two broad conditions add up to a narrow one */

        while (scope < SCOPE_NARROW && (x = take(&rest, NFTA_LIST_ELEM)).data) {
                const char *name = get_text(x, NFTA_EXPR_NAME);
                enum netfilter_verdict v = verdict_of(c, name, get(x, NFTA_EXPR_DATA));

                if (v == NETFILTER_BLOCK || (v != NETFILTER_CONTINUE && scope == SCOPE_ALL)) {
                        c->verdict = v;
                        return MNL_CB_STOP;
                }
                scope += scope_of(name, get(x, NFTA_EXPR_DATA), &rest);
        }
        return MNL_CB_OK;
}

/* ---- chains ---- */

static const char *family_name(unsigned family) {
        return family == NFPROTO_INET   ? "inet"
               : family == NFPROTO_IPV4 ? "ip"
               : family == NFPROTO_IPV6 ? "ip6"
                                        : NULL;
}

static int on_chain(const struct nlmsghdr *nlh, void *userdata) {
        const struct nfgenmsg *g = mnl_nlmsg_get_payload(nlh);
        const struct attributes a = attributes_of(nlh);
        const struct chain c = { .family = g->nfgen_family,
                                 .table = get_text(a, NFTA_CHAIN_TABLE),
                                 .name = get_text(a, NFTA_CHAIN_NAME) };
        const char *family = family_name(c.family);
        struct netfilter_search *s = userdata;
        enum netfilter_verdict v;

        if (!family || get_number(get(a, NFTA_CHAIN_HOOK), NFTA_HOOK_HOOKNUM) != s->hook)
                return MNL_CB_OK;
        v = evaluate(c);
        /* Pod networks append their own rules to the FORWARD chain of iptables, so its policy does no harm.
         */
        if (v == NETFILTER_CONTINUE && get_number(a, NFTA_CHAIN_POLICY) == NF_DROP &&
            strcmp(c.name, "FORWARD") != 0)
                v = NETFILTER_BLOCK;
        if (v == NETFILTER_BLOCK && s->n < s->max)
                snprintf(s->out[s->n++], HOST_CHAIN_SIZE, "%s %.60s %.60s", family, c.table, c.name);
        return MNL_CB_OK;
}

int host_dropping_chains(bool forward, char (*out)[HOST_CHAIN_SIZE], size_t n) {
        struct netfilter_search s = { forward ? NF_INET_FORWARD : NF_INET_LOCAL_IN, out, n, 0 };
        int r = -EINTR;

        for (unsigned i = 0; i < TRIES && r == -EINTR; i++) {
                s.n = 0;
                r = dump(NULL, on_chain, &s);
        }
        search_legacy(&s);
        return r < 0 && !s.n ? r : (int)s.n;
}
