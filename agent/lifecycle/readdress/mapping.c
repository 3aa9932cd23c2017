#include "agent/lifecycle/readdress/mapping.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/lookalike.h"
#include <errno.h>
#include <openssl/evp.h>

#define SEPARATORS " \t\r=,"

struct parser {
        struct mapping *mapping;
        const char *file, *line;
        unsigned number;
        struct error *e;
};
/* One column of a line. */
struct range {
        struct vrrp_ip first, last;
        uint8_t prefix;
};

#define FAIL(p, at, ...)                                                                                     \
        error_at((p)->e, (p)->file, (p)->number, (unsigned)((at) - (p)->line) + 1, __VA_ARGS__)

void mapping_done(struct mapping *m) {
        free(m->v);
        *m = (struct mapping){ 0 };
}

struct mapping_pair *mapping_from(const struct mapping *m, const struct vrrp_ip *ip) {
        for (size_t i = 0; i < m->n; i++)
                if (vrrp_ip_equal(&m->v[i].from, ip))
                        return &m->v[i];
        return NULL;
}

struct mapping_pair *mapping_to(const struct mapping *m, const struct vrrp_ip *ip) {
        for (size_t i = 0; i < m->n; i++)
                if (vrrp_ip_equal(&m->v[i].to, ip))
                        return &m->v[i];
        return NULL;
}

struct vrrp_ip mapping_ip(const struct mapping *m, const struct vrrp_ip *ip) {
        const struct mapping_pair *pair = mapping_from(m, ip);

        return pair ? pair->to : *ip;
}

bool mapping_is_ambiguous(const struct mapping *m, const struct vrrp_ip *masters, size_t n) {
        for (size_t i = 0; i < n; i++) {
                const struct vrrp_ip to = mapping_ip(m, &masters[i]);

                if (!vrrp_ip_equal(&to, &masters[i]))
                        return false;
        }
        for (size_t i = 0; i < m->n; i++) {
                const struct vrrp_ip back = mapping_ip(m, &m->v[i].to);

                if (!vrrp_ip_equal(&back, &m->v[i].from))
                        return false;
        }
        return true;
}

static int insert(struct mapping *m, const struct mapping_pair *pair) {
        size_t i = m->n;

        if ((m->n & (m->n - 1)) == 0 && !ARRAY_RESIZE(m->v, m->n ? 2 * m->n : 1))
                return -ENOMEM;
        for (; i > 0 && memcmp(&m->v[i - 1].from, &pair->from, sizeof pair->from) > 0; i--)
                m->v[i] = m->v[i - 1];
        m->v[i] = *pair;
        m->n++;
        return 0;
}

int mapping_permutation(const struct mapping *m, struct mapping *ret) {
        *ret = (struct mapping){ 0 };
        for (size_t i = 0; i < m->n; i++) {
                struct mapping_pair closing = { .from = m->v[i].to, .to = m->v[i].from };

                if (insert(ret, &m->v[i]) < 0)
                        return -ENOMEM;
                if (mapping_from(m, &closing.from))
                        continue;
                for (const struct mapping_pair *before; (before = mapping_to(m, &closing.to));)
                        closing.to = before->from;
                if (insert(ret, &closing) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* ---- parsing ---- */

bool mapping_is_host_address(const struct vrrp_ip *ip) {
        if (ip->family == AF_INET)
                return ip->b[0] != 0 && ip->b[0] != 127 && ip->b[0] < 224;
        return ip->b[0] != 0 && ip->b[0] != 0xff;
}

static int parse_address(const struct parser *p, const char *word, struct vrrp_ip *ret) {
        if (vrrp_ip_parse(word, ret) == 0)
                return 0;
        return FAIL(p, word, "\"%.60s\" is not an IP address. Write ADDRESS, ADDRESS/PREFIX or FIRST-LAST",
                    word);
}

static int parse_range(const struct parser *p, char *word, struct range *ret) {
        char *rest = word + strcspn(word, "-/"), kind = *rest, *end;
        unsigned long prefix;
        int r;

        *rest++ = '\0';
        if ((r = parse_address(p, word, &ret->first)) < 0 ||
            (r = parse_address(p, kind == '-' ? rest : word, &ret->last)) < 0)
                return r;
        if (ret->first.family != ret->last.family || vrrp_ip_compare(&ret->first, &ret->last) > 0)
                return FAIL(p, word,
                            "%s-%s is not a valid range. Write two addresses of one IP family, the lower one "
                            "first",
                            word, rest);
        if (kind != '/')
                return 0;
        prefix = strtoul(rest, &end, 10);
        if (*end || prefix < 1 || prefix > vrrp_ip_bits(&ret->first))
                return FAIL(p, rest, "\"%.20s\" is not a valid prefix length. Write a number from 1 to %u",
                            rest, vrrp_ip_bits(&ret->first));
        ret->prefix = (uint8_t)prefix;
        return 0;
}

static int add_pair(const struct parser *p, const struct mapping_pair *pair) {
        const struct mapping_pair *other;

        if (!mapping_is_host_address(&pair->from) || !mapping_is_host_address(&pair->to))
                return FAIL(p, p->line, "%s cannot be the address of a machine. Use a unicast address",
                            vrrp_ip_text(mapping_is_host_address(&pair->to) ? &pair->from : &pair->to).v);
        if ((other = mapping_from(p->mapping, &pair->from)))
                return FAIL(p, p->line, "the old address %s is already in line %u. List each address once",
                            vrrp_ip_text(&pair->from).v, other->line);
        if ((other = mapping_to(p->mapping, &pair->to)))
                return FAIL(p, p->line, "the new address %s is already in line %u. Use each address once",
                            vrrp_ip_text(&pair->to).v, other->line);
        if (p->mapping->n == MAPPING_MAX)
                return FAIL(p, p->line,
                            "the mapping has more than %d addresses. List only those that the cluster uses",
                            MAPPING_MAX);
        return insert(p->mapping, pair) < 0 ? error_memory(p->e) : 0;
}

static void increment(struct vrrp_ip *ip) {
        for (size_t i = vrrp_ip_size(ip); i > 0; i--)
                if (++ip->b[i - 1] != 0)
                        return;
}

static int add_ranges(const struct parser *p, const struct range *from, const struct range *to) {
        struct mapping_pair pair = { from->first, to->first, from->prefix, to->prefix, p->number };
        int r;

        if (pair.from.family != pair.to.family)
                return FAIL(p, p->line, "%s and %s have different IP families. A cluster keeps its IP family",
                            vrrp_ip_text(&pair.from).v, vrrp_ip_text(&pair.to).v);
        for (;; increment(&pair.from), increment(&pair.to)) {
                bool last = vrrp_ip_equal(&pair.from, &from->last);

                if (last != vrrp_ip_equal(&pair.to, &to->last))
                        return FAIL(p, p->line,
                                    "the two ranges differ in size. Give each old address exactly one new "
                                    "address");
                if ((r = add_pair(p, &pair)) < 0)
                        return r;
                if (last)
                        return 0;
        }
}

static int parse_line(const struct parser *p, char *line) {
        struct range from = { 0 }, to = { 0 };
        char *old, *new, *extra, *arrow, *rest, lookalike[80];
        int r;

        line[strcspn(line, "#")] = '\0';
        if (lookalike_find(line, strlen(line), lookalike, sizeof lookalike))
                return FAIL(p, line, "%s. Use ASCII characters", lookalike);
        arrow = strstr(line, "->") ?: strstr(line, "=>");
        if (arrow)
                memset(arrow, ' ', 2);
        if (!(old = strtok_r(line, SEPARATORS, &rest)))
                return 0;
        if (!(new = strtok_r(NULL, SEPARATORS, &rest)))
                return FAIL(p, old, "\"%.100s\" has no new address. Write OLD NEW on each line", old);
        if ((extra = strtok_r(NULL, SEPARATORS, &rest)))
                return FAIL(p, extra,
                            "unexpected \"%.60s\". Write OLD NEW on each line, and begin a comment with #",
                            extra);
        if ((r = parse_range(p, old, &from)) < 0 || (r = parse_range(p, new, &to)) < 0)
                return r;
        return add_ranges(p, &from, &to);
}

int mapping_parse(const char *text, size_t size, const char *file, struct mapping *ret, struct error *e) {
        CLEANUP(freep) char *copy = strndup(text, size);
        struct parser p = { ret, file, NULL, 0, e };
        int r;

        *ret = (struct mapping){ 0 };
        if (!copy)
                return error_memory(e);
        if (strlen(copy) != size)
                return error_at(e, file, 0, 0, "the mapping contains a NUL byte. Save it as plain text");
        for (char *rest = copy, *line; (line = strsep(&rest, "\n"));) {
                p.line = line;
                p.number++;
                if ((r = parse_line(&p, line)) < 0)
                        return r;
        }
        for (size_t i = 0; i < ret->n; i++)
                if (!vrrp_ip_equal(&ret->v[i].from, &ret->v[i].to))
                        return 0;
        return error_at(e, file, 0, 0, "the mapping changes no address. Write OLD NEW on each line");
}

/* ---- formatting ---- */

static void print_address(FILE *f, const struct vrrp_ip *ip, unsigned prefix, char end) {
        fputs(vrrp_ip_text(ip).v, f);
        if (prefix)
                fprintf(f, "/%u", prefix);
        fputc(end, f);
}

char *mapping_render(const struct mapping *m) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *f = open_memstream(&text, &size);

        for (size_t i = 0; f && i < m->n; i++) {
                print_address(f, &m->v[i].from, m->v[i].from_prefix, ' ');
                print_address(f, &m->v[i].to, m->v[i].to_prefix, '\n');
        }
        return f && fclose(f) == 0 ? TAKE_PTR(text) : NULL;
}

void mapping_digest(const struct mapping *m, char out[MAPPING_DIGEST + 1]) {
        struct {
                uint8_t digest[32];
                struct vrrp_ip from, to;
        } chain = { 0 };

        for (size_t i = 0; i < m->n; i++) {
                chain.from = m->v[i].from;
                chain.to = m->v[i].to;
                if (!vrrp_ip_equal(&chain.from, &chain.to))
                        EVP_Digest(&chain, sizeof chain, chain.digest, NULL, EVP_sha256(), NULL);
        }
        hex_encode(chain.digest, MAPPING_DIGEST / 2, out);
}
