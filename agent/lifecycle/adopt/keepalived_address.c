/* The virtual_ipaddress block: one address per line, followed by options in the syntax of ip(8). */
#include "agent/base/common/decimal.h"
#include "agent/lifecycle/adopt/keepalived_priv.h"

static int address_option(struct keepalived_parsing *p, const struct kstatement *s, size_t i,
                          size_t *ret_skip) {
        static const char *const with_value[] = { "brd", "broadcast", "scope", "track_group",
                                                  "preferred_lft" };
        const char *w = s->words[i];
        struct vrrp_ip other;

        *ret_skip = 1;
        for (size_t k = 0; k < ARRAY_SIZE(with_value); k++)
                if (!strcmp(w, with_value[k]))
                        *ret_skip = 2;
        if (!strcmp(w, "label")) {
                keepalived_add_note(p, s, NULL, "label %.20s: triarch does not label VIPs",
                                    i + 1 < s->n_words ? s->words[i + 1] : "");
                *ret_skip = 2;
        } else if (!strcmp(w, "dev")) {
                *ret_skip = 2;
                if (i + 1 == s->n_words)
                        return error_at(p->e, s->file, s->line, 0, "dev requires an interface name");
                if (!*p->instance->interface)
                        snprintf(p->instance->interface, sizeof p->instance->interface, "%.15s",
                                 s->words[i + 1]);
                else if (strcmp(s->words[i + 1], p->instance->interface) != 0)
                        keepalived_add_note(
                                p, s, "AddressInterface",
                                "%.64s is on %.15s, but triarch adds a VIP to the interface of its "
                                "virtual router, %s",
                                s->words[0], s->words[i + 1], p->instance->interface);
        } else if (!strcmp(w, "peer")) {
                keepalived_add_note(p, s, "PeerAddress",
                                    "%.64s is a point-to-point address, which triarch does not support",
                                    s->words[0]);
                *ret_skip = 2;
        } else if (vrrp_ip_parse(w, &other) == 0)
                keepalived_read_as(
                        p, s, "%.64s follows another address on the same line, so keepalived ignores it", w);
        return 0;
}

/* Parses an address. Like keepalived, replaces a prefix length that is invalid for the family with /32 or
 * /128. */
static bool parse_address(struct keepalived_parsing *p, const struct kstatement *s,
                          struct keepalived_address *ret) {
        const char *text = s->words[0], *slash = strchr(text, '/');
        char host[64];
        uint64_t prefix;

        snprintf(host, sizeof host, "%.*s", slash && slash - text < 63 ? (int)(slash - text) : 63, text);
        if (vrrp_ip_parse(host, &ret->ip) < 0) {
                keepalived_read_as(p, s, "%.64s is not a valid IP address, so keepalived ignores it", text);
                if (!p->no_address)
                        p->no_address = s;
                return false;
        }
        prefix = vrrp_ip_bits(&ret->ip);
        if (slash && !decimal_parse(slash + 1, 1, prefix, &prefix))
                keepalived_read_as(p, s, "%.64s has an invalid prefix length, so keepalived uses /%u", text,
                                   (unsigned)prefix);
        ret->prefix = (uint8_t)prefix;
        return true;
}

static bool is_duplicate(const struct keepalived_instance *i, const struct vrrp_ip *ip) {
        for (size_t k = 0; k < i->n_addresses; k++)
                if (vrrp_ip_equal(&i->addresses[k].ip, ip))
                        return true;
        return false;
}

static int take_address(struct keepalived_parsing *p, const struct kstatement *s) {
        struct keepalived_instance *i = p->instance;
        struct keepalived_address a;
        size_t skip;
        int r;

        if (i->n_addresses == KEEPALIVED_ADDRESSES)
                return error_at(p->e, s->file, s->line, 0, "too many virtual addresses: the limit is %d",
                                KEEPALIVED_ADDRESSES);
        if (!parse_address(p, s, &a))
                return 0;
        if (i->n_addresses > 0 && a.ip.family != i->addresses[0].ip.family) {
                keepalived_read_as(p, s,
                                   "%.64s is not in the same address family as the first address, so "
                                   "keepalived ignores it. It needs its own vrrp_instance",
                                   s->words[0]);
                return 0;
        }
        if (is_duplicate(i, &a.ip)) {
                keepalived_add_note(
                        p, s, "RepeatedAddress",
                        "%.64s is listed twice, so it also appears twice in the advertisements that the "
                        "other routers compare with their lists. Remove the "
                        "duplicate. " KEEPALIVED_SAFE_CHANGE,
                        s->words[0]);
                return 0;
        }
        i->addresses[i->n_addresses++] = a;
        for (size_t k = 1; k < s->n_words; k += skip)
                if ((r = address_option(p, s, k, &skip)) < 0)
                        return r;
        return 0;
}

int keepalived_take_addresses(struct keepalived_parsing *p, const struct kstatement *s) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < s->n_block; i++)
                r = take_address(p, s->block[i]);
        return r;
}
