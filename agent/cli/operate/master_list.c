#include "agent/cli/operate/master_list.h"
#include "agent/base/common/clean.h"
#include "agent/cli/common/table.h"
#include "agent/state/members/minority.h"
#include <inttypes.h>

static const char *role_word(const struct membership_master *m) {
        return m->who.witness ? "witness" : "master";
}

static const char *etcd_word(const struct membership *all, const struct membership_master *m) {
        if (all->external)
                return "external";
        if (m->learner)
                return "learner";
        if (!m->up)
                return m->answers ? "unwell" : "down";
        return m->leads ? "leader" : "voter";
}

static const char *etcd_cell(const struct membership *all, const struct membership_master *m) {
        const char *word = etcd_word(all, m);

        return strcmp(word, "unwell") ? word : "unhealthy";
}

static void print_table(const struct membership *all) {
        const struct membership_master *m;
        struct table t = { .columns = 7 };

        TABLE_CELLS(&t, "NAME", "NODE IP", "ROLE", "ETCD", "API", "VIP", "ID");
        for (m = all->v; m < all->v + all->n; m++) {
                const char *api = m->serves ? "ready" : "down", *vip = m->unreachable ? "unreachable" : "";

                TABLE_CELLS(&t, m->who.name, m->who.address, role_word(m), etcd_cell(all, m),
                            m->who.witness ? "" : api, m->owner ? "owner" : vip);
                table_cell(&t, "%" PRIx64, m->who.id);
        }
        table_flush(&t, stdout);
        putchar('\n');
        for (m = all->v; m < all->v + all->n; m++)
                if (*m->why)
                        clean_line(stdout, "%s: %s", m->who.name, m->why);
}

void master_list_text(const struct removal *r, const struct lost *lost) {
        print_table(&r->members);
        if (r->members.minority) {
                puts("This master's etcd does not list a majority of the masters, so it may have started "
                     "with empty or old data. " MINORITY_ADVICE ".");
                return;
        }
        removal_print_quorum(r, NULL, stdout);
        if (!r->members.agreed)
                puts("This is the last member list known to this machine, and it may be out of date. This "
                     "master may only be cut off, so run `triarch status` on the others. If most masters are "
                     "permanently lost, see: triarch recover --help");
        for (const struct master_ref *m = r->open; m < r->open + r->n_open; m++)
                clean_line(stdout,
                           "%s at %s is being removed. If the removal was interrupted, run: triarch master "
                           "remove %s",
                           m->name, m->address, m->name);
        for (const struct lost_machine *g = lost->v; g < lost->v + lost->n; g++)
                clean_line(stdout,
                           "%s at %s was removed by a recovery. After you have wiped that machine, run: "
                           "triarch master remove %s --old-machine-destroyed",
                           g->member.name, vrrp_ip_text(&g->member.address).v,
                           vrrp_ip_text(&g->member.address).v);
}

static json_t *master_json(const struct membership *all, const struct membership_master *m) {
        return json_pack("{s:s, s:s, s:o, s:s, s:b, s:s, s:b, s:b, s:b, s:s}", "name", m->who.name, "address",
                         m->who.address, "id", json_sprintf("%" PRIx64, m->who.id), "role", role_word(m),
                         "self", m->self, "etcd", etcd_word(all, m), "up", m->up, "serves", m->serves,
                         "owner", m->owner, "reason", m->why);
}

static void add_machine(json_t *list, const char *name, const char *address) {
        json_array_append_new(list, json_pack("{s:s, s:s}", "name", name, "address", address));
}

json_t *master_list_json(const struct removal *r, const struct lost *lost) {
        json_t *masters = json_array(), *leaving = json_array(), *machines = json_array();
        struct membership_count n = membership_count(&r->members, NULL);

        for (size_t i = 0; i < r->members.n; i++)
                json_array_append_new(masters, master_json(&r->members, &r->members.v[i]));
        for (size_t i = 0; i < r->n_open; i++)
                add_machine(leaving, r->open[i].name, r->open[i].address);
        for (size_t i = 0; i < lost->n; i++)
                add_machine(machines, lost->v[i].member.name, vrrp_ip_text(&lost->v[i].member.address).v);
        return json_pack("{s:o, s:{s:b, s:i, s:i, s:i}, s:o, s:o}", "masters", masters, "quorum", "held",
                         r->members.agreed && n.up >= n.needed, "voters", (int)n.voters, "up", (int)n.up,
                         "needed", (int)n.needed, "leaving", leaving, "gone", machines);
}
