#include "agent/lifecycle/rollout/core/no_return.h"

enum { OTHER_MS = 500 }; /* a member that is down must not make the lock's probe expire */

int no_return_prepare(struct plan *plan, const struct etcd_client *etcd, struct error *e) {
        struct etcd_members m;
        int r;

        if (!plan->etcd_minor)
                return 0;
        if ((r = etcd_member_list(etcd, &m, e)) < 0)
                return r;
        for (size_t i = 0; i < m.n; i++)
                if (m.v[i].id != m.from && *m.v[i].client_url &&
                    !plan_keep(plan, m.v[i].client_url, &plan->members.v[plan->members.n++]))
                        return error_memory(e);
        return 0;
}

static int ask(const struct etcd_client *etcd, const char *url, struct etcd_version *ret, struct error *e) {
        struct etcd_client other = *etcd;

        other.endpoint = url;
        other.timeout_ms = OTHER_MS;
        return etcd_version(&other, ret, e);
}

/* Checks that every member runs the new minor version. The leader raises the cluster version at a time of
 * its own choosing, which can be minutes later if it is waiting for a lost member. */
static bool all_run(const struct etcd_client *etcd, unsigned minor) {
        struct etcd_version v;
        struct etcd_members m;
        struct error unused;

        if (etcd_member_list_local(etcd, &m, &unused) < 0)
                return false;
        for (size_t i = 0; i < m.n; i++)
                if (ask(etcd, m.v[i].client_url, &v, &unused) < 0 || rendered_minor(v.server) < minor)
                        return false;
        return true;
}

enum no_return no_return_check(const struct plan *plan, const struct etcd_client *etcd, struct error *e) {
        unsigned minor = plan->etcd_to;
        struct etcd_version v;
        int r;

        if (!plan->etcd_minor || minor == 0)
                return NO_RETURN_AHEAD;
        r = etcd_version(etcd, &v, e);
        if (r == 0 && rendered_minor(v.cluster) < minor && rendered_minor(v.server) >= minor)
                return all_run(etcd, minor) ? NO_RETURN_PASSED : NO_RETURN_AHEAD;
        for (size_t i = 0; r < 0 && i < plan->members.n; i++)
                r = ask(etcd, plan->members.v[i], &v, e);
        if (r < 0)
                return NO_RETURN_UNKNOWN;
        return rendered_minor(v.cluster) >= minor ? NO_RETURN_PASSED : NO_RETURN_AHEAD;
}
