#include "agent/cli/status/voters.h"
#include "agent/base/common/jread.h"
#include "agent/state/members/minority.h"
#include "agent/state/members/vip_record.h"

static bool is_listed(const json_t *listed, const struct vrrp_ip *address) {
        const json_t *m;
        size_t i;

        json_array_foreach(listed, i, m) {
                const char *text = json_string_value(json_object_get(m, "address"));
                struct vrrp_ip a;

                if (text && vrrp_ip_parse(text, &a) == 0 && vrrp_ip_equal(&a, address))
                        return true;
        }
        return false;
}

static bool votes(const struct etcd_members *members, const char *address) {
        struct vrrp_ip wanted, a;

        for (size_t i = 0; i < members->n && address && vrrp_ip_parse(address, &wanted) == 0; i++)
                if (!members->v[i].learner && vip_record_address(&members->v[i], &a) == 0 &&
                    vrrp_ip_equal(&a, &wanted))
                        return true;
        return false;
}

json_t *status_voters_json(const struct etcd_members *members, const json_t *listed) {
        json_t *etcd = json_array(), *address = json_array();
        const json_t *m;
        size_t i;

        for (i = 0; i < members->n; i++) {
                struct vrrp_ip a;

                if (!members->v[i].learner && vip_record_address(&members->v[i], &a) == 0 &&
                    !is_listed(listed, &a))
                        json_array_append_new(etcd, json_string(members->v[i].name));
        }
        json_array_foreach(listed, i,
                           m) if (!votes(members, json_string_value(json_object_get(m, "address"))))
                json_array_append(address, json_object_get(m, "name"));
        return json_pack("{s:o, s:o, s:b}", "etcdOnly", etcd, "addressOnly", address, "minority",
                         minority_by_count(members->n, json_array_size(listed)));
}

static void print_names(FILE *f, const json_t *names, const char *what) {
        const json_t *name;
        size_t i;

        if (json_array_size(names) == 0)
                return;
        fputs("warning  ", f);
        json_array_foreach(names, i, name)
                fprintf(f, "%s%s", i ? ", " : "", json_string_value(name) ? json_string_value(name) : "?");
        fprintf(f, ": %s\n", what);
}

void status_voters_text(FILE *f, const json_t *voters) {
        if (json_flag(voters, "minority")) {
                print_names(f, json_object_get(voters, "addressOnly"),
                            "unknown to this master's etcd, which may have started with empty or old "
                            "data. " MINORITY_ADVICE);
                return;
        }
        print_names(f, json_object_get(voters, "etcdOnly"),
                    "voting in etcd, but not in the VIP's member list. Run `triarch reconcile` or `triarch "
                    "join` there");
        print_names(f, json_object_get(voters, "addressOnly"),
                    "in the VIP's member list, but not voting in etcd. This is normal during a repair or a "
                    "removal. If it lasts, run `triarch status` there");
}

static bool is_reachable(const json_t *member) {
        return json_flag(member, "self") || json_flag(member, "session");
}

size_t status_voters_reachable(const json_t *report) {
        const json_t *members = json_object_get(report, "members");
        size_t n = 0;

        for (size_t i = 0; i < json_array_size(members); i++)
                n += is_reachable(json_array_get(members, i));
        return n;
}

static bool missing_majority(const json_t *report) {
        size_t all = json_array_size(json_object_get(report, "members"));

        return all > 0 && status_voters_reachable(report) <= all / 2;
}

/* If etcd has a leader, the other masters are running, and only their agents are unreachable. */
bool status_quorum_lost(const json_t *report) {
        const json_t *leader = json_at(report, "etcd", "hasLeader");

        return json_is_false(leader) || (!json_is_true(leader) && missing_majority(report));
}
