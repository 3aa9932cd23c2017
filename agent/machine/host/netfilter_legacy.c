/* The filter table of iptables-legacy. The kernel has validated its offsets and sizes. */
#include "agent/base/common/root_file.h"
#include "agent/machine/host/netfilter.h"
#include <linux/netfilter/xt_conntrack.h>
#include <linux/netfilter_ipv4/ip_tables.h>

enum { MAX_JUMPS = 4 };

bool netfilter_matches_all(const char *name, const void *info, size_t size) {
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
                if (!netfilter_matches_all(m->u.user.name, m->data, m->u.match_size - sizeof *m))
                        return false;
        }
        return !rule->ip.smsk.s_addr && !rule->ip.dmsk.s_addr && !rule->ip.proto && !*rule->ip.iniface &&
               !*rule->ip.outiface && !(rule->ip.flags & IPT_F_FRAG);
}

/* Evaluates the rules between two offsets. A verdict that is not negative is the offset of a jump. */
static enum netfilter_verdict evaluate(const struct ipt_get_entries *table, size_t from, size_t to,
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
                        v = evaluate(table, (size_t)t->verdict, table->size, depth + 1);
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

        if (!root_grep("", "/proc/net/ip_tables_names", "^filter$") ||
            (fd = socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW)) < 0 ||
            getsockopt(fd, IPPROTO_IP, IPT_SO_GET_INFO, info, &size) < 0)
                return NULL;
        size = (socklen_t)(sizeof *table + info->size);
        if (!(table = calloc(1, size)))
                return NULL;
        memcpy(table->name, info->name, sizeof table->name);
        table->size = info->size;
        return getsockopt(fd, IPPROTO_IP, IPT_SO_GET_ENTRIES, table, &size) < 0 ? NULL : TAKE_PTR(table);
}

/* The policy is the rule at `underflow`. As in nf_tables, that of FORWARD does not count. */
void netfilter_search_legacy(struct netfilter_search *s) {
        struct ipt_getinfo info = { .name = "filter" };
        CLEANUP(freep) struct ipt_get_entries *table = read_table(&info);
        bool input = s->hook == NF_INET_LOCAL_IN;

        if (table && s->n < s->max &&
            evaluate(table, info.hook_entry[s->hook], info.underflow[s->hook] + input, 0) == NETFILTER_BLOCK)
                snprintf(s->out[s->n++], HOST_CHAIN_SIZE, "iptables-legacy %s", input ? "INPUT" : "FORWARD");
}
