#include "agent/base/common/jread.h"
#include "agent/lifecycle/adopt/drill.h"
#include <errno.h>
#include <stdarg.h>

enum { DOWN_MS = 3 * DRILL_FRESH_MS }; /* a member that is silent this long is not just slow */

/* Collects all problems into one message, so that a single run reports them all. */
struct faults {
        char text[900];
        size_t used;
        bool lasting; /* one of them needs the operator */
};

static void fault(struct faults *f, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void fault(struct faults *f, const char *fmt, ...) {
        va_list ap;
        int n;

        if (f->used >= sizeof f->text - 1)
                return;
        f->used += (size_t)snprintf(f->text + f->used, sizeof f->text - f->used, "%s", f->used ? "; " : "");
        if (f->used >= sizeof f->text)
                return;
        va_start(ap, fmt);
        n = vsnprintf(f->text + f->used, sizeof f->text - f->used, fmt, ap);
        va_end(ap);
        f->used += n > 0 ? (size_t)n : 0;
}

static const json_t *find_group(const json_t *report, unsigned vrid, size_t *ret_n) {
        const json_t *vip, *found = NULL;
        size_t i;

        *ret_n = 0;
        json_array_foreach(json_object_get(report, "vips"), i, vip) {
                if (vrid && json_int(vip, "virtualRouterID") != vrid)
                        continue;
                found = vip;
                ++*ret_n;
        }
        return found;
}

static void check_group(const json_t *vip, struct faults *f) {
        bool plain_vrrp = strcmp(json_text(vip, "transport"), "sealed") != 0;

        f->lasting |= plain_vrrp;
        if (plain_vrrp)
                fault(f, "with transport ip, the next VIP holder cannot be chosen because the highest "
                         "priority wins");
        if (*json_text(vip, "problem"))
                fault(f, "VIP %s is not running on this node: %s", json_text(vip, "address"),
                      json_text(vip, "problem"));
        else if (!*json_text(vip, "ownerName"))
                fault(f, "VIP %s has no known holder", json_text(vip, "address"));
}

static void check_member(const json_t *m, struct faults *f) {
        const json_t *age = json_object_get(m, "ageMs");
        const char *name = json_text(m, "name");

        f->lasting |= json_flag(m, "standby") || json_integer_value(age) >= DOWN_MS ||
                      (!json_flag(m, "self") && !json_flag(m, "session"));
        if (!json_flag(m, "self") &&
            (!json_flag(m, "session") || !json_is_integer(age) || json_integer_value(age) >= DRILL_FRESH_MS))
                fault(f, "%s is unreachable", name);
        else if (json_flag(m, "standby"))
                fault(f, "%s is in standby (run `triarch vip standby off` there)", name);
        else if (!json_flag(m, "witness") && strcmp(json_text(m, "class"), "healthy") != 0)
                fault(f, "%s is %s%s%s", name,
                      *json_text(m, "class") ? json_text(m, "class") : "in an unknown state",
                      *json_text(m, "reason") ? ": " : "", json_text(m, "reason"));
}

/* Checks that all members use the same generation of the member list, which may be in the middle of a
 * change. */
static void check_generations(const json_t *members, const char *interface, struct faults *f) {
        json_int_t seen = -1;
        const json_t *m;
        size_t i;

        json_array_foreach(members, i, m) {
                json_int_t g = json_int(m, "generation");

                if (strcmp(json_text(m, "interface"), interface) != 0)
                        continue;
                if (seen >= 0 && g != seen) {
                        fault(f, "the nodes have different member lists (wait until they are in sync)");
                        return;
                }
                seen = g;
        }
}

static void check_etcd(const struct etcd_members *etcd, struct faults *f) {
        for (size_t i = 0; etcd && i < etcd->n; i++) {
                const struct etcd_member *m = &etcd->v[i];

                if (!*m->name)
                        fault(f, "the etcd member at %s has not started", m->peer_url);
                else if (m->learner)
                        fault(f, "etcd member %s is still a learner", m->name);
        }
}

static void add_step(struct drill_plan *p, const char *name) {
        if (p->n < CONFIG_MAX_MEMBERS)
                snprintf(p->to[p->n++], sizeof p->to[0], "%s", name);
}

static void check_members(const json_t *report, const json_t *vip, struct drill_plan *p, struct faults *f) {
        const json_t *members = json_object_get(report, "members"), *m;
        size_t i;

        json_array_foreach(members, i, m) {
                if (strcmp(json_text(m, "interface"), json_text(vip, "interface")) != 0)
                        continue;
                check_member(m, f);
                if (!json_flag(m, "witness") && strcmp(json_text(m, "name"), p->owner) != 0 &&
                    p->n < CONFIG_MAX_MEMBERS - 1)
                        add_step(p, json_text(m, "name"));
        }
        check_generations(members, json_text(vip, "interface"), f);
        f->lasting |= p->n == 0;
        if (p->n == 0)
                fault(f, "there is no other master to move the VIP to");
}

int drill_plan(const json_t *report, const struct etcd_members *etcd, unsigned vrid, struct drill_plan *ret,
               struct error *e) {
        struct faults f = { 0 };
        const json_t *vip;
        size_t n;

        *ret = (struct drill_plan){ 0 };
        if (!(vip = find_group(report, vrid, &n)))
                return error_set(e, EXIT_INPUT,
                                 vrid ? "--group: no VIP on this node has virtualRouterID %u"
                                      : "the agent on this node has no VIP",
                                 vrid);
        if (n > 1)
                return error_set(e, EXIT_INPUT,
                                 "there are %zu VIPs. Select one by its virtualRouterID with --group N; "
                                 "`triarch vip status` lists them",
                                 n);
        snprintf(ret->address, sizeof ret->address, "%s", json_text(vip, "address"));
        snprintf(ret->owner, sizeof ret->owner, "%s", json_text(vip, "ownerName"));
        ret->vrid = (unsigned)json_int(vip, "virtualRouterID");
        check_group(vip, &f);
        check_members(report, vip, ret, &f);
        check_etcd(etcd, &f);
        add_step(ret, ret->owner);
        if (!f.used)
                return 0;
        ret->transient = !f.lasting;
        error_set(e, EXIT_PREFLIGHT, "the cluster is not healthy enough for a drill: %s", f.text);
        return -EPERM;
}
