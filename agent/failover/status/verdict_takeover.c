#include "agent/failover/status/verdict_takeover.h"
#include <stdio.h>
#include <string.h>

static bool is_about_path(const struct takeover_problem *p) {
        return p->kind <= TAKEOVER_ELECTION || p->kind == TAKEOVER_UNUSABLE;
}

/* Tells whether the member's paths to at least two others fail. */
static bool fails_several(const struct takeover_problems *all, const char *name) {
        const char *first = NULL;

        for (const struct takeover_problem *p = all->v; p < all->v + all->n; p++) {
                const bool is_node = !strcmp(p->node, name);
                const char *other = is_node ? p->seen_by : p->node;

                if (!is_about_path(p) || (!is_node && strcmp(p->seen_by, name) != 0))
                        continue;
                if (first && strcmp(first, other) != 0)
                        return true;
                first = other;
        }
        return false;
}

/* Both directions of a single path give the same member. */
static const char *suspect(const struct takeover_problems *all, const struct takeover_problem *p) {
        if (!is_about_path(p) || fails_several(all, p->node))
                return p->node;
        return fails_several(all, p->seen_by) || strcmp(p->seen_by, p->node) > 0 ? p->seen_by : p->node;
}

static bool in_group(const struct takeover_problems *all, const struct takeover_problem *p,
                     const struct takeover_finding *f) {
        return (p->kind == TAKEOVER_OTHER_VIP) == (f->first->kind == TAKEOVER_OTHER_VIP) &&
               !strcmp(suspect(all, p), f->member);
}

static const struct status_master *find_master(const struct status_cluster *c, const char *name) {
        for (const struct status_master *m = c->masters; m < c->masters + c->n; m++)
                if (!strcmp(m->name, name))
                        return m;
        return NULL;
}

static void describe_paths(unsigned kinds, struct takeover_finding *f) {
        static const char *const services[] = { [TAKEOVER_ETCD] = "etcd",
                                                [TAKEOVER_API] = "API server",
                                                [TAKEOVER_ELECTION] = "VIP election" };
        char list[64] = "";
        size_t used = 0;

        if (kinds >> TAKEOVER_UNUSABLE & 1)
                kinds |= 1U << TAKEOVER_API;
        for (enum takeover_kind kind = 0; kind <= TAKEOVER_ELECTION; kind++)
                if (kinds >> kind & 1)
                        used += (size_t)snprintf(list + used, sizeof list - used, "%s%s", used ? ", " : "",
                                                 services[kind]);
        snprintf(f->text, sizeof f->text, "traffic between %s and other members is blocked (%s)", f->member,
                 list);
        snprintf(f->advice, sizeof f->advice,
                 "Check the firewall and the %s of %s. `triarch status -v` lists the paths.",
                 kinds == 1U << TAKEOVER_ELECTION ? "VIP key" : "network", f->member);
}

static const char *path_advice(const struct takeover_problem *p) {
        if (p->kind == TAKEOVER_OTHER_VIP)
                return "Compare `vip` in their configuration files.";
        if (p->kind == TAKEOVER_ELECTION)
                return "Check the firewalls and the VIP keys of both.";
        if (p->kind == TAKEOVER_UNUSABLE)
                return "Check the firewalls, the MTU and the clocks of both.";
        return "Check the firewalls of both, and the network between them.";
}

/* The network is at fault only if the server answers on its own machine. */
static void advise_on_server(struct takeover_finding *f) {
        const struct takeover_problem *p = f->first;
        const bool is_remote = strcmp(p->node, p->seen_by) != 0;

        if (p->untrusted)
                snprintf(f->advice, sizeof f->advice, "Run `triarch certs check-expiration` on %s.", p->node);
        else if (p->server_in_doubt && is_remote)
                snprintf(
                        f->advice, sizeof f->advice,
                        "If the API server is starting, wait a minute. Otherwise run `triarch logs --node %s "
                        "kube-apiserver etcd`.",
                        p->node);
        else if (is_remote)
                snprintf(f->advice, sizeof f->advice,
                         "Check the firewalls and the MTU. To try another master, run `triarch vip move`.");
        else
                snprintf(f->advice, sizeof f->advice, "Run `triarch logs --node %s kube-apiserver etcd`.",
                         p->node);
}

bool takeover_finding_at(const struct status_cluster *c, size_t index, struct takeover_finding *ret) {
        const struct takeover_problems *all = &c->takeover;
        const unsigned of_members = 1U << TAKEOVER_ETCD | 1U << TAKEOVER_ELECTION | 1U << TAKEOVER_OTHER_VIP;
        const struct takeover_problem *first = &all->v[index];
        const struct status_master *m;
        unsigned kinds = 0;

        *ret = (struct takeover_finding){ .first = first, .member = suspect(all, first) };
        for (const struct takeover_problem *p = all->v; p < all->v + all->n; p++) {
                if (!in_group(all, p, ret))
                        continue;
                if (p < first)
                        return false;
                kinds |= 1U << p->kind;
        }
        m = find_master(c, ret->member);
        ret->is_known = m && *m->reason && !m->minor_fault && !(kinds & of_members);
        snprintf(ret->text, sizeof ret->text, "%s", first->message);
        if (first->kind != TAKEOVER_VIP_UNUSABLE && first->kind != TAKEOVER_OTHER_VIP &&
            fails_several(all, ret->member))
                describe_paths(kinds, ret);
        else if (first->kind == TAKEOVER_NOT_READY || first->kind == TAKEOVER_VIP_UNUSABLE ||
                 first->server_in_doubt)
                advise_on_server(ret);
        else
                snprintf(ret->advice, sizeof ret->advice, "%s", path_advice(first));
        return true;
}
