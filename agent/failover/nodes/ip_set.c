#include "agent/failover/nodes/ip_set.h"
#include "agent/base/util/macros.h"

enum { STEP = 64 };

void ip_set_done(struct ip_set *s) {
        free(s->v);
        *s = (struct ip_set){ 0 };
}

static int compare(const void *a, const void *b) {
        return memcmp(a, b, sizeof(struct vrrp_ip));
}

static struct vrrp_ip *find(const struct ip_set *s, const struct vrrp_ip *ip) {
        return s->n > 0 ? bsearch(ip, s->v, s->n, sizeof *s->v, compare) : NULL;
}

bool ip_set_has(const struct ip_set *s, const struct vrrp_ip *ip) {
        return find(s, ip) != NULL;
}

bool ip_set_add(struct ip_set *s, const struct vrrp_ip *ip, size_t max) {
        size_t i;

        if (s->n >= max || vrrp_ip_none(ip) || ip_set_has(s, ip))
                return false;
        if (s->n % STEP == 0 && !ARRAY_RESIZE(s->v, s->n + STEP))
                return false;
        for (i = s->n++; i > 0 && compare(&s->v[i - 1], ip) > 0; i--)
                s->v[i] = s->v[i - 1];
        s->v[i] = *ip;
        return true;
}

void ip_set_remove(struct ip_set *s, const struct vrrp_ip *ip) {
        struct vrrp_ip *found = find(s, ip);

        if (!found)
                return;
        s->n--;
        memmove(found, found + 1, (size_t)(s->v + s->n - found) * sizeof *found);
}
