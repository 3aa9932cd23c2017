/* The use of a mapping on YAML, JSON and command lines. */
#include "agent/base/common/address_search.h"
#include "agent/lifecycle/readdress/mapping.h"
#include <ctype.h>

static struct vrrp_ip network_of(struct vrrp_ip ip, unsigned prefix) {
        for (unsigned i = prefix; i < vrrp_ip_bits(&ip); i++)
                ip.b[i / 8] &= (uint8_t)~(0x80U >> i % 8);
        return ip;
}

/* Writes the replacement of "IP/PREFIX" if that is a VIP or its network. `rest` follows the address. Returns
 * how much of it was replaced. */
static size_t replace_with_prefix(const struct mapping *m, const struct vrrp_ip *ip, const char *rest,
                                  FILE *out) {
        const struct mapping_pair *listed = mapping_from(m, ip);
        char *end = NULL;
        unsigned long prefix =
                *rest == '/' && isdigit((unsigned char)rest[1]) ? strtoul(rest + 1, &end, 10) : 0;

        for (size_t i = 0; prefix && i < m->n; i++) {
                const struct mapping_pair *p = &m->v[i];
                const struct vrrp_ip old = network_of(p->from, p->from_prefix),
                                     new = network_of(p->to, p->to_prefix);

                if (p->from_prefix == prefix && p->to_prefix &&
                    (listed ? p == listed : vrrp_ip_equal(ip, &old))) {
                        fprintf(out, "%s/%u", vrrp_ip_text(listed ? &p->to : &new).v, p->to_prefix);
                        return (size_t)(end - rest);
                }
        }
        return 0;
}

char *mapping_apply(const struct mapping *m, const char *text) {
        CLEANUP(freep) char *result = NULL;
        const char *s = text, *at;
        size_t size, n, more;
        struct vrrp_ip ip;
        FILE *out = open_memstream(&result, &size);

        if (!out)
                return NULL;
        for (; (at = address_search_next(text, s, &ip, &n)); s = at + n + more) {
                const struct mapping_pair *pair = mapping_from(m, &ip);

                fwrite(s, 1, (size_t)(at - s), out);
                if ((more = replace_with_prefix(m, &ip, at + n, out)))
                        continue;
                if (pair)
                        fputs(vrrp_ip_text(&pair->to).v, out);
                else
                        fwrite(at, 1, n, out);
        }
        fputs(s, out);
        return fclose(out) == 0 ? TAKE_PTR(result) : NULL;
}

const struct mapping_pair *mapping_find_stale(const struct mapping *m, const char *text) {
        struct vrrp_ip ip;
        size_t n;

        for (const char *s = text; (s = address_search_next(text, s, &ip, &n)); s += n)
                if (mapping_from(m, &ip) && !mapping_to(m, &ip))
                        return mapping_from(m, &ip);
        return NULL;
}

static bool is_outdated(const struct mapping *m, const struct vrrp_ip *ip, uint8_t prefix) {
        const bool listed = mapping_from(m, ip) || mapping_to(m, ip);

        for (const struct mapping_pair *p = m->v; p < m->v + m->n; p++) {
                if (vrrp_ip_same_network(ip, &p->from, prefix) && !vrrp_ip_same_network(ip, &p->to, prefix))
                        return true;
                if (!listed && p->from_prefix && p->to_prefix && prefix >= p->from_prefix &&
                    vrrp_ip_same_network(ip, &p->from, p->from_prefix) &&
                    !vrrp_ip_same_network(ip, &p->to, p->to_prefix))
                        return true;
        }
        return false;
}

bool mapping_find_outdated(const struct mapping *m, const char *text, char out[MAPPING_WORD]) {
        struct vrrp_ip ip;
        size_t n;

        for (const char *s = text; (s = address_search_next(text, s, &ip, &n)); s += n) {
                const size_t digits = s[n] == '/' ? strspn(s + n + 1, "0123456789") : 0;
                const unsigned long prefix = digits ? strtoul(s + n + 1, NULL, 10) : ULONG_MAX;
                const bool is_cidr = prefix < vrrp_ip_bits(&ip) && !mapping_from(m, &ip);

                if (is_outdated(m, &ip, is_cidr ? (uint8_t)prefix : vrrp_ip_bits(&ip))) {
                        snprintf(out, MAPPING_WORD, "%.*s", (int)(is_cidr ? n + 1 + digits : n), s);
                        return true;
                }
        }
        return false;
}
