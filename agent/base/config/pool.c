#include "agent/base/config/pool.h"
#include "agent/base/config/fields.h"

#define BLANKS " \t\r\n"

static const char malformed[] = "must be an IP address, a range such as 172.18.0.240-172.18.0.247, or a CIDR";
static const char too_many[] = "makes the pool larger than 16 addresses, which is the limit. Use a smaller "
                               "range, or use MetalLB";

static struct vrrp_ip successor(struct vrrp_ip ip) {
        for (size_t i = vrrp_ip_size(&ip); i-- > 0 && ++ip.b[i] == 0;)
                ;
        return ip;
}

static bool precedes(const struct vrrp_ip *a, const struct vrrp_ip *b) {
        return a->family != b->family ? a->family == AF_INET : vrrp_ip_compare(a, b) < 0;
}

int pool_find(const struct pool *p, const struct vrrp_ip *ip) {
        for (size_t i = 0; i < p->n; i++)
                if (vrrp_ip_equal(&p->v[i], ip))
                        return (int)i;
        return -1;
}

bool pool_has_family(const struct pool *p, uint8_t family) {
        return p->n > 0 && (p->v[0].family == family || p->v[p->n - 1].family == family);
}

/* The first byte of an IPv4 host address is from 1 to 223, which leaves the higher numbers for IPv6. */
uint32_t pool_lease_group(const struct vrrp_ip *ip) {
        uint32_t last;

        memcpy(&last, ip->b + vrrp_ip_size(ip) - sizeof last, sizeof last);
        return ntohl(last) | (ip->family == AF_INET6 ? 0xf0000000 : 0);
}

static const char *insert(struct pool *p, const struct vrrp_ip *ip) {
        size_t at = p->n;

        if (!config_is_host(ip) || vrrp_ip_link_local(ip))
                return "contains a loopback, link-local, multicast or reserved address";
        if (pool_find(p, ip) >= 0)
                return NULL;
        for (size_t i = 0; i < p->n; i++)
                if (pool_lease_group(&p->v[i]) == pool_lease_group(ip))
                        return "has the same last 28 bits as another IPv6 address of the pool";
        if (p->n == POOL_MAX)
                return too_many;
        for (; at > 0 && precedes(ip, &p->v[at - 1]); at--)
                p->v[at] = p->v[at - 1];
        p->v[at] = *ip;
        p->n++;
        return NULL;
}

/* Copies the text up to `end` without the surrounding blanks. Text that does not fit becomes "". */
static const char *trimmed(const char *s, const char *end, char out[POOL_RANGE_SIZE]) {
        while (s < end && strchr(BLANKS, *s))
                s++;
        while (end > s && strchr(BLANKS, end[-1]))
                end--;
        snprintf(out, POOL_RANGE_SIZE, "%.*s", end - s < POOL_RANGE_SIZE ? (int)(end - s) : 0, s);
        return out;
}

static const char *parse_cidr(const char *text, struct vrrp_ip *first, struct vrrp_ip *last) {
        struct network net;

        if (!network_parse(text, &net))
                return malformed;
        if (network_has_host_bits(&net))
                return "is not the first address of its CIDR. Omit the prefix length for a single address, "
                       "or use a range";
        *first = *last = net.address;
        for (unsigned i = net.prefix; i < vrrp_ip_bits(last); i++)
                last->b[i / 8] |= (uint8_t)(0x80 >> i % 8);
        return NULL;
}

static const char *parse_range(const char *text, struct vrrp_ip *first, struct vrrp_ip *last) {
        const char *dash = strchrnul(text, '-');
        char part[POOL_RANGE_SIZE];

        if (vrrp_ip_parse(trimmed(text, dash, part), first) < 0 ||
            vrrp_ip_parse(*dash ? trimmed(dash + 1, dash + strlen(dash), part) : part, last) < 0 ||
            first->family != last->family)
                return malformed;
        return precedes(last, first) ? "must begin with the lower address" : NULL;
}

static const char *add_entry(struct pool *p, const char *text) {
        struct vrrp_ip ip, last;
        const char *problem =
                strchr(text, '/') ? parse_cidr(text, &ip, &last) : parse_range(text, &ip, &last);

        while (!problem && !(problem = insert(p, &ip)) && !vrrp_ip_equal(&ip, &last))
                ip = successor(ip);
        return problem;
}

const char *pool_add(struct pool *p, const char *text) {
        const char *problem = NULL;
        char entry[POOL_RANGE_SIZE];

        while (!problem && *(text += strspn(text, "," BLANKS))) {
                const char *end = strchrnul(text, ',');

                problem = add_entry(p, trimmed(text, end, entry));
                text = end;
        }
        return problem;
}

size_t pool_range(const struct pool *p, size_t first, char out[POOL_RANGE_SIZE]) {
        struct vrrp_ip next = successor(p->v[first]);
        size_t end = first + 1;

        for (; end < p->n && vrrp_ip_equal(&p->v[end], &next); end++)
                next = successor(next);
        if (end == first + 1)
                snprintf(out, POOL_RANGE_SIZE, "%s", vrrp_ip_text(&p->v[first]).v);
        else
                snprintf(out, POOL_RANGE_SIZE, "%s-%s", vrrp_ip_text(&p->v[first]).v,
                         vrrp_ip_text(&p->v[end - 1]).v);
        return end;
}

/* ---- the YAML reader ---- */

static int read_entry(struct config_reader *r, const struct ynode *n, struct pool *p) {
        const char *problem;
        int k = config_want_string(r, n);

        if (k < 0)
                return k;
        problem = pool_add(p, n->value);
        return problem ? config_bad_value(r, n, problem) : 0;
}

int config_read_pool(struct config_reader *r, const struct field *f, const struct ynode *n, void *target) {
        struct pool *p = target;
        int k = 0;

        (void)f;
        *p = (struct pool){ 0 };
        if (n->kind != YNODE_LIST)
                return ynode_is_null(n) ? 0 : read_entry(r, n, p);
        for (size_t i = 0; i < n->n && k == 0; i++)
                k = read_entry(r, n->items[i], p);
        return k;
}
