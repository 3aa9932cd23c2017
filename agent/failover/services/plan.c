#include "agent/failover/services/plan.h"

struct users { /* the Services on one address, beginning with the one that has the claim */
        const struct service *v[SHARING_SERVICES];
        size_t n;
};
struct planner {
        const struct pool *pool;
        struct claims *claims;
        struct users users[CLAIMS_MAX]; /* in the order of the claims */
};

static int by_age(const void *a, const void *b) {
        const struct service *x = a, *y = b;

        return x->created != y->created ? (x->created < y->created ? -1 : 1) : strcmp(x->name, y->name);
}

static bool has_claim(const struct claims *claims, const struct service *s, const struct vrrp_ip *ip) {
        const struct claim *claim = claims_find(claims, ip);

        return claim && !strcmp(claim->uid, s->uid);
}

static void refuse(struct service *s, enum refusal_kind kind, const struct vrrp_ip *ip) {
        if (!s->refusal.kind)
                s->refusal = (struct refusal){ kind, ip ? *ip : (struct vrrp_ip){ 0 } };
}

/* Returns the claimed address that the Service keeps in one family, or none. It has two claims while it moves
 * to a requested address, and a claim without a status if an allocator stopped between the two writes. */
static struct vrrp_ip kept_address(const struct claims *claims, const struct service *s, size_t f) {
        if (s->ours && !s->wants[f])
                return (struct vrrp_ip){ 0 };
        if (s->ours && has_claim(claims, s, &s->requested[f]))
                return s->requested[f];
        if (has_claim(claims, s, &s->current[f]))
                return s->current[f];
        for (size_t i = 0; s->ours && i < claims->n; i++)
                if (family_index(&claims->v[i].ip) == f && !strcmp(claims->v[i].uid, s->uid))
                        return claims->v[i].ip;
        return (struct vrrp_ip){ 0 };
}

/* Tells whether another load balancer serves the Service. Overwriting its status would cut off its clients,
 * and start a fight with that load balancer. */
static bool is_foreign(const struct pool *pool, const struct service *s) {
        bool other = s->more_in_status;

        for (size_t f = 0; f < FAMILIES; f++) {
                if (!vrrp_ip_none(&s->assigned[f]) || pool_find(pool, &s->requested[f]) >= 0)
                        return false;
                other |= !vrrp_ip_none(&s->current[f]) && pool_find(pool, &s->current[f]) < 0;
        }
        return other && !s->names_class;
}

static bool claim(struct planner *p, const struct service *s, const struct vrrp_ip *ip) {
        if (!claims_add(p->claims, ip, s))
                return false;
        p->users[p->claims->n - 1] = (struct users){ { s }, 1 };
        return true;
}

/* ---- shared addresses ---- */

/* Returns NULL if the address is not claimed. */
static struct users *users_of(struct planner *p, const struct vrrp_ip *ip) {
        const struct claim *found = claims_find(p->claims, ip);

        return found ? &p->users[found - p->claims->v] : NULL;
}

static enum refusal_kind conflict(const struct users *u, const struct service *s) {
        enum refusal_kind kind = s->sharing.has_key ? REFUSAL_NONE : REFUSAL_TAKEN;

        for (size_t i = 0; i < u->n && !kind; i++)
                kind = sharing_conflict(&u->v[i]->sharing, &s->sharing);
        return !kind && u->n == SHARING_SERVICES ? REFUSAL_SHARING_LIMIT : kind;
}

/* Tells whether a Service stays on the address, so that its claim is not about to be released. */
static bool is_kept(const struct users *u, const struct vrrp_ip *ip) {
        for (size_t i = 0; i < u->n; i++)
                if (u->v[i]->ours && vrrp_ip_equal(&u->v[i]->assigned[family_index(ip)], ip))
                        return true;
        return false;
}

/* Assigns an address that another Service has, or returns the reason against that. */
static enum refusal_kind share(struct planner *p, struct service *s, const struct vrrp_ip *ip) {
        struct users *u = users_of(p, ip);
        enum refusal_kind kind;

        if (!u || !is_kept(u, ip))
                return REFUSAL_TAKEN;
        if ((kind = conflict(u, s)))
                return kind;
        u->v[u->n++] = s;
        s->assigned[family_index(ip)] = *ip;
        return REFUSAL_NONE;
}

/* Keeps the address in the status although another Service has its claim. That Service may be deleted
 * already. */
static void keep_shared(struct planner *p, struct service *s, size_t f) {
        struct users *u = users_of(p, &s->current[f]);

        if (!u || !s->wants[f] || has_claim(p->claims, s, &s->current[f]) || conflict(u, s))
                return;
        u->v[u->n++] = s;
        if (!has_claim(p->claims, s, &s->requested[f]))
                s->assigned[f] = s->current[f];
}

/* Explains why the Service is alone on its address, although another one has the same sharing key. Of two
 * Services that request no address, only the newer one is told. */
static void explain_not_shared(struct planner *p, struct service *s, size_t f) {
        const struct users *own = users_of(p, &s->assigned[f]);

        if (!own || own->n > 1 || !vrrp_ip_none(&s->requested[f]))
                return;
        for (size_t i = 0; i < p->pool->n && !s->not_shared.kind; i++) {
                const struct vrrp_ip *ip = &p->pool->v[i];
                const struct users *u = users_of(p, ip);
                enum refusal_kind kind;

                if (!u || family_index(ip) != f || !is_kept(u, ip) ||
                    (by_age(u->v[0], s) >= 0 && vrrp_ip_none(&u->v[0]->requested[f])) ||
                    !sharing_same_key(&u->v[0]->sharing, &s->sharing))
                        continue;
                kind = conflict(u, s);
                s->not_shared = (struct refusal){ kind ? kind : REFUSAL_SHARING_LATE, *ip };
        }
}

/* ---- the passes over all Services ---- */

static void keep(struct planner *p, struct service *s) {
        s->refusal = s->not_shared = (struct refusal){ 0 };
        s->needs_status = false;
        for (size_t f = 0; f < FAMILIES; f++) {
                if (pool_find(p->pool, &s->current[f]) >= 0)
                        claim(p, s, &s->current[f]);
                s->assigned[f] = kept_address(p->claims, s, f);
                keep_shared(p, s, f);
        }
        if (s->ours && is_foreign(p->pool, s))
                refuse(s, REFUSAL_FOREIGN, NULL);
        else if (s->ours)
                s->refusal = s->bad_request;
}

static bool is_managed(const struct service *s) {
        return s->ours && s->refusal.kind != REFUSAL_FOREIGN;
}

static void assign_requested(struct planner *p, struct service *s) {
        for (size_t f = 0; f < FAMILIES; f++) {
                const struct vrrp_ip *ip = &s->requested[f];
                enum refusal_kind kind;

                if (vrrp_ip_none(ip) || vrrp_ip_equal(ip, &s->assigned[f]))
                        continue;
                if (pool_find(p->pool, ip) < 0)
                        refuse(s, REFUSAL_OUTSIDE, ip);
                else if (claim(p, s, ip))
                        s->assigned[f] = *ip;
                else if ((kind = share(p, s, ip)))
                        refuse(s, kind, ip);
        }
}

/* Returns true if the Service now shares an address. */
static bool assign_shared(struct planner *p, struct service *s, size_t f) {
        for (const struct vrrp_ip *ip = p->pool->v; ip < p->pool->v + p->pool->n; ip++)
                if (family_index(ip) == f && share(p, s, ip) == REFUSAL_NONE)
                        return true;
        return false;
}

static void assign_free(struct planner *p, struct service *s, size_t f) {
        const struct pool *pool = p->pool;
        bool other_family = s->wants[!f] && pool_has_family(pool, f ? AF_INET : AF_INET6);

        for (size_t i = 0; i < pool->n; i++)
                if (family_index(&pool->v[i]) == f && claim(p, s, &pool->v[i])) {
                        s->assigned[f] = pool->v[i];
                        return;
                }
        if (pool_has_family(pool, f ? AF_INET6 : AF_INET))
                refuse(s, REFUSAL_POOL_FULL, NULL);
        else if (!s->prefers_dual || !other_family)
                refuse(s, REFUSAL_POOL_FAMILY, NULL);
}

static void complete(struct planner *p, struct service *s) {
        s->needs_status = s->more_in_status;
        for (size_t f = 0; f < FAMILIES; f++) {
                const struct vrrp_ip *ip = &s->assigned[f];

                if (!vrrp_ip_none(ip) && pool_find(p->pool, ip) < 0)
                        refuse(s, REFUSAL_REMOVED, ip);
                if (vrrp_ip_none(ip) && s->wants[f] && vrrp_ip_none(&s->requested[f]) &&
                    !s->bad_request.kind && !assign_shared(p, s, f))
                        assign_free(p, s, f);
                explain_not_shared(p, s, f);
                s->needs_status |= !vrrp_ip_equal(ip, &s->current[f]);
        }
}

/* Tells whether the Service has requested another address that it can have. The same edit often removes its
 * sharing key, which must not drive the other Services off the address that it leaves. */
static bool is_leaving(const struct planner *p, const struct service *s, const struct vrrp_ip *ip) {
        const struct vrrp_ip *next = &s->requested[family_index(ip)];

        return s->ours && !vrrp_ip_equal(next, ip) && pool_find(p->pool, next) >= 0 &&
               (!claims_find(p->claims, next) || has_claim(p->claims, s, next));
}

void plan_addresses(const struct pool *pool, struct services *all, struct claims *claims) {
        struct planner p = { .pool = pool, .claims = claims };

        if (all->n > 0)
                qsort(all->v, all->n, sizeof *all->v, by_age);
        for (size_t i = 0; i < claims->n; i++)
                if ((p.users[i].v[0] = services_find(all, claims->v[i].uid)))
                        p.users[i].n = !is_leaving(&p, p.users[i].v[0], &claims->v[i].ip);
        for (size_t i = 0; i < all->n; i++)
                keep(&p, &all->v[i]);
        for (size_t i = 0; i < all->n; i++)
                if (is_managed(&all->v[i]))
                        assign_requested(&p, &all->v[i]);
        for (size_t i = 0; i < all->n; i++)
                if (is_managed(&all->v[i]))
                        complete(&p, &all->v[i]);
}

/* ---- the results ---- */

bool plan_uses_claim(const struct services *all, const struct claim *claim) {
        const struct service *s = services_find(all, claim->uid);
        size_t f = family_index(&claim->ip);

        return s && (vrrp_ip_equal(&s->assigned[f], &claim->ip) || vrrp_ip_equal(&s->current[f], &claim->ip));
}

static void add_address(struct service_table *t, const struct service *s, const struct vrrp_ip *ip) {
        struct table_address a = { .ip = *ip, .health_port = s->health_port };

        memcpy(a.service, s->name, sizeof s->name);
        if (!table_find(t, ip))
                t->addresses[t->n_addresses++] = a;
        else if (t->n_shared < TABLE_SHARED)
                t->shared[t->n_shared++] = a;
}

void plan_table(const struct pool *pool, const struct services *all, struct service_table *ret) {
        *ret = (struct service_table){ 0 };
        for (size_t i = 0; i < all->n; i++) {
                const struct service *s = &all->v[i];

                for (size_t f = 0; f < FAMILIES; f++)
                        if (pool_find(pool, &s->assigned[f]) >= 0)
                                add_address(ret, s, &s->assigned[f]);
                ret->refused += s->refusal.kind != REFUSAL_NONE;
                if (s->refusal.kind && ret->n_refusals < TABLE_REFUSALS) {
                        memcpy(ret->refusals[ret->n_refusals].service, s->name, sizeof s->name);
                        ret->refusals[ret->n_refusals++].refusal = s->refusal;
                }
        }
}
