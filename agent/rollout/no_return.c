#include "agent/rollout/no_return.h"

enum { OTHER_MS = 500 }; /* a member that is down must not make the lock's probe expire */

int no_return_prepare(json_t *plan, const struct etcd_client *etcd, struct error *e) {
        struct etcd_members m;
        json_t *urls;
        int r;

        if (!plan_flag(plan, "etcdMinor"))
                return 0;
        if ((r = etcd_member_list(etcd, &m, e)) < 0)
                return r;
        json_object_set_new(plan, "members", urls = json_array());
        for (size_t i = 0; i < m.n; i++)
                if (m.v[i].id != m.from && *m.v[i].client_url)
                        json_array_append_new(urls, json_string(m.v[i].client_url));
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

int no_return_is_passed(const json_t *plan, const struct etcd_client *etcd, struct error *e) {
        unsigned minor = (unsigned)json_integer_value(json_object_get(plan, "etcdTo"));
        const json_t *members = json_object_get(plan, "members");
        struct etcd_version v;
        const char *url;
        int r;

        if (!plan_flag(plan, "etcdMinor") || minor == 0)
                return 0;
        if ((r = etcd_version(etcd, &v, e)) == 0)
                return rendered_minor(v.cluster) >= minor ||
                       (rendered_minor(v.server) >= minor && all_run(etcd, minor));
        for (size_t i = 0; r < 0 && (url = json_string_value(json_array_get(members, i))); i++)
                r = ask(etcd, url, &v, e);
        return r < 0 ? r : rendered_minor(v.cluster) >= minor;
}
