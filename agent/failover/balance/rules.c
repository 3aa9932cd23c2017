#include "agent/failover/balance/rules.h"
#include <errno.h>
#include <stdarg.h>

struct writer {
        char *out;
        size_t size, used;
};

static void put(struct writer *w, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void put(struct writer *w, const char *fmt, ...) {
        va_list ap;
        int n;

        if (w->used >= w->size)
                return;
        va_start(ap, fmt);
        n = vsnprintf(w->out + w->used, w->size - w->used, fmt, ap);
        va_end(ap);
        w->used += n > 0 ? (size_t)n : 0;
}

static void put_list(struct writer *w, const struct vrrp_ip *v, size_t n, const struct vrrp_ip *without) {
        const char *separator = "";

        put(w, "{ ");
        for (size_t i = 0; i < n; i++) {
                if (without && vrrp_ip_equal(&v[i], without))
                        continue;
                put(w, "%s%s", separator, vrrp_ip_text(&v[i]).v);
                separator = ", ";
        }
        put(w, " }");
}

bool balance_spreads(const struct balance *b) {
        return b->n_vips > 0 &&
               (b->n_targets > 1 || (b->n_targets == 1 && !vrrp_ip_equal(&b->targets[0], &b->self)));
}

bool balance_translates(const struct balance *b) {
        return balance_spreads(b) || b->n_members > 0;
}

static bool same(const struct vrrp_ip *a, size_t na, const struct vrrp_ip *b, size_t nb) {
        if (na != nb)
                return false;
        for (size_t i = 0; i < na; i++)
                if (!vrrp_ip_equal(&a[i], &b[i]))
                        return false;
        return true;
}

bool balance_equal(const struct balance *a, const struct balance *b) {
        return a->port == b->port && vrrp_ip_equal(&a->self, &b->self) &&
               same(a->vips, a->n_vips, b->vips, b->n_vips) &&
               same(a->targets, a->n_targets, b->targets, b->n_targets) &&
               same(a->members, a->n_members, b->members, b->n_members);
}

/* `flush table` leaves the sets of an earlier diversion, with their elements. */
static void put_sets(struct writer *w, const struct balance *b, const char *ip) {
        static const char *const names[] = { "clients", "tried", "passed", "vips" };
        const char *type = b->self.family == AF_INET6 ? "ipv6_addr" : "ipv4_addr";

        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
                put(w, "add set %s " BALANCE_TABLE " %s { type %s; flags dynamic; size 65535; }\n", ip,
                    names[i], type);
                put(w, "flush set %s " BALANCE_TABLE " %s\n", ip, names[i]);
        }
        put(w, "add element %s " BALANCE_TABLE " vips ", ip);
        put_list(w, b->vips, b->n_vips, NULL);
        put(w, "\n");
}

/* A forwarded connection does not pass this machine's input chains, and reaches its target from a master's
 * address. So a client is diverted only after one of its packets has passed all of those chains. */
static void put_admission(struct writer *w, const struct balance *b, const char *ip) {
        put(w, "chain admit { type filter hook input priority 10000; %s daddr @vips", ip);
        put(w, " tcp dport %u iif != lo %s saddr != ", b->port, ip);
        put_list(w, b->members, b->n_members, NULL);
        put(w, " add @clients { %s saddr }; }\n", ip);
}

/* A firewall may forbid forwarding, as ufw and Docker do by default. So a client is diverted again only if
 * its first SYN has passed all forward chains. Otherwise its retransmission reaches the local API server,
 * provided that it does not see the firewall's rejection. */
static void put_fallback(struct writer *w, const char *ip) {
        put(w, "chain pass { type filter hook forward priority 10000; ct original %s daddr @vips", ip);
        put(w, " %s saddr @tried add @passed { %s saddr }; }\n", ip, ip);
        put(w, "chain hide { type filter hook output priority 0; ct state related ct status dnat");
        put(w, " ct original %s daddr @vips %s daddr @tried %s daddr != @passed drop; }\n", ip, ip, ip);
}

/* Writes the NAT rules. A target must reply through this machine, or the client would get a reply from an
 * unexpected address. Connections are therefore masqueraded, except for those that stay on this machine. */
static void put_rules(struct writer *w, const struct balance *b, const char *ip) {
        const bool diverts = b->n_members > 0;

        if (diverts) {
                put_admission(w, b, ip);
                put_fallback(w, ip);
        }
        put(w, "chain spread { ");
        if (diverts)
                put(w, "%s saddr @tried %s saddr != @passed return; %s saddr @clients ", ip, ip, ip);
        put(w, "%s daddr ", ip);
        put_list(w, b->vips, b->n_vips, NULL);
        /* Any other packet without a conntrack entry belongs to a lost connection, and gets a reset. */
        put(w, " tcp dport %u tcp flags & (syn | ack) == syn ", b->port);
        if (diverts)
                put(w, "add @tried { %s saddr } ", ip);
        put(w, "dnat to numgen inc mod %zu map { ", b->n_targets);
        for (size_t i = 0; i < b->n_targets; i++)
                put(w, "%s%zu : %s", i ? ", " : "", i, vrrp_ip_text(&b->targets[i]).v);
        put(w,
            " }; }\n"
            "chain in { type nat hook prerouting priority -100; jump spread; }\n"
            "chain out { type nat hook output priority -100; jump spread; }\n"
            "chain back { type nat hook postrouting priority 100; ct status dnat ct original %s daddr ",
            ip);
        put_list(w, b->vips, b->n_vips, NULL);
        put(w, " %s daddr ", ip);
        put_list(w, b->targets, b->n_targets, &b->self);
        put(w, " tcp dport %u masquerade; }\n", b->port);
}

int balance_text(const struct balance *b, char *out, size_t size) {
        const char *ip = b->self.family == AF_INET6 ? "ip6" : "ip";
        struct writer w = { out, size, 0 };

        /* The chains stay. When a base chain is deleted, the kernel drops all packets that wait for a verdict
         * from user space, such as that of kube-network-policies. */
        put(&w, "add table %s " BALANCE_TABLE " { flags owner; }\nflush table %s " BALANCE_TABLE "\n", ip,
            ip);
        if (balance_spreads(b) && b->n_members > 0)
                put_sets(&w, b, ip);
        if (balance_translates(b)) {
                put(&w, "table %s " BALANCE_TABLE " {\nflags owner;\n", ip);
                if (balance_spreads(b))
                        put_rules(&w, b, ip);
                else /* the kernel translates only while a NAT chain uses conntrack */
                        put(&w,
                            "chain in { type nat hook prerouting priority -100; ct status dnat accept; }\n");
                put(&w, "}\n");
        }
        return w.used < w.size ? 0 : -ENOBUFS;
}
