#include "agent/lifecycle/recheck/lease_clocks.h"
#include "agent/base/clients/clock_compare.h"

enum { RENEWAL_S = 10 };

static const struct lease_clock *find(const struct lease_clocks *all, const char *node) {
        for (size_t i = 0; i < all->n; i++)
                if (!strcmp(all->v[i].node, node))
                        return &all->v[i];
        return NULL;
}

/* Returns the time of the listing that shows an error of this Lease, or 0. */
static int64_t wrong_since(const struct lease_clocks *now, const struct lease_clocks *before,
                           const char *node, int64_t renewed_s) {
        const struct lease_clock *last = find(before, node);
        const bool is_ahead = renewed_s > now->at_s;

        if (last && last->renewed_s == renewed_s && last->wrong_s)
                return is_ahead || now->at_s - last->wrong_s <= CLOCK_SERIOUS_S ? last->wrong_s : 0;
        if (is_ahead)
                return now->at_s;
        if (!last || last->renewed_s == renewed_s)
                return 0;
        return renewed_s < before->at_s - CLOCK_SERIOUS_S ? now->at_s : 0;
}

void lease_clocks_observe(struct lease_clocks *now, const struct lease_clocks *before, const char *node,
                          int64_t renewed_s, int64_t now_s) {
        const bool differs = renewed_s > now_s + CLOCK_SERIOUS_S || renewed_s < now->at_s - CLOCK_SERIOUS_S;
        struct lease_clock *x;

        if (!renewed_s || !differs || now->n == LEASE_CLOCKS_MAX)
                return;
        x = &now->v[now->n++];
        *x = (struct lease_clock){ .renewed_s = renewed_s,
                                   .wrong_s = wrong_since(now, before, node, renewed_s) };
        snprintf(x->node, sizeof x->node, "%s", node);
}

void lease_clocks_report(const struct lease_clocks *all, const char *master, struct node_findings *out) {
        for (const struct lease_clock *x = all->v; x < all->v + all->n; x++) {
                const int64_t ahead_s = x->renewed_s + RENEWAL_S / 2 - x->wrong_s;
                /* Whole minutes, because the age of the Lease is not known more exactly. */
                const int64_t minutes = (ahead_s + (ahead_s < 0 ? -30 : 30)) / 60;
                struct clock_finding f = { .reference = CLOCK_BY_ONE_MASTER,
                                           .ahead_s = 60 * (double)minutes };

                if (!x->wrong_s)
                        continue;
                snprintf(f.other, sizeof f.other, "%s", master);
                out->node = x->node;
                out->check = NODE_FINDING_CLOCK;
                node_findings_add(out, "its clock is %s", clock_error_text(&f).v);
                node_findings_remedy(out, "%s", CLOCK_REMEDY);
        }
}
