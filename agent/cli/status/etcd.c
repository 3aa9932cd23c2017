/* The members of etcd and their space usage. */
#include "agent/base/clients/etcd_maintenance.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/common/jread.h"
#include "agent/cli/common/snapshot_text.h"
#include "agent/cli/common/table.h"
#include "agent/cli/status/priv.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/maintenance/nospace_alarm.h"
#include "agent/state/members/minority.h"
#include "agent/state/members/vip_record.h"
#include <errno.h>

enum { LIST_MS = 3000 };

/* ---- members ---- */

static bool is_listed(const struct status_report *r, const struct vrrp_ip *address) {
        struct vrrp_ip a;

        for (size_t i = 0; i < r->members.n; i++)
                if (vrrp_ip_parse(r->members.v[i].address, &a) == 0 && vrrp_ip_equal(&a, address))
                        return true;
        return false;
}

static bool votes(const struct etcd_members *members, const char *address) {
        struct vrrp_ip wanted, a;

        for (size_t i = 0; i < members->n && vrrp_ip_parse(address, &wanted) == 0; i++)
                if (!members->v[i].learner && vip_record_address(&members->v[i], &a) == 0 &&
                    vrrp_ip_equal(&a, &wanted))
                        return true;
        return false;
}

static void add_name(struct status_names *names, const char *name) {
        if (names->n < ARRAY_SIZE(names->v))
                names->v[names->n++] = name;
}

struct status_voters status_voters_compare(const struct etcd_members *members,
                                           const struct status_report *r) {
        struct status_voters v = { .compared = true,
                                   .minority = minority_by_count(members->n, r->members.n) };
        struct vrrp_ip a;

        for (const struct etcd_member *m = members->v; m < members->v + members->n; m++)
                if (!m->learner && vip_record_address(m, &a) == 0 && !is_listed(r, &a))
                        add_name(&v.etcd_only, m->name);
        for (size_t i = 0; i < r->members.n; i++)
                if (!votes(members, r->members.v[i].address))
                        add_name(&v.vip_only, r->members.v[i].name);
        return v;
}

/* Returns whether a master that is reachable has its etcd check disabled. */
static bool etcd_is_unchecked(const struct status *s) {
        struct status_cluster cluster;

        status_masters_read(s, &cluster);
        for (size_t i = 0; i < cluster.n; i++)
                if (cluster.masters[i].etcd_unchecked)
                        return true;
        return false;
}

static bool ask_space(const struct facts_etcd *x, const struct etcd_member *m, struct etcd_space *ret) {
        struct etcd_client client = etcd_client_with(&x->files, m->client_url, STATUS_MEMBER_MS);
        struct error e;

        return etcd_space_ask(&client, ret, &e) == 0;
}

static void probe_members(const struct config *c, struct status_etcd *etcd) {
        struct etcd_space unused;
        struct facts_etcd x;
        struct error e;

        if (facts_etcd_init(&x, c, &e) < 0)
                return;
        for (size_t i = 0; i < etcd->members.n; i++) {
                const struct etcd_member *m = &etcd->members.v[i];

                if (*m->client_url)
                        etcd->responds[i] = ask_space(&x, m, &unused) ? STATUS_FLAG_YES : STATUS_FLAG_NO;
        }
}

/* The agent knows only whether its own member leads. */
static int ask_leader_and_alarm(const struct config *c, struct status_etcd *etcd, struct error *e) {
        struct etcd_status status;
        struct facts_etcd x;
        int r = facts_etcd_init(&x, c, e);

        if (r < 0)
                return r;
        x.client.timeout_ms = LIST_MS;
        if ((r = etcd_status(&x.client, &status, e)) < 0)
                return r;
        etcd->leader = status.leader;
        etcd->nospace = status.full;
        return 0;
}

void status_members_collect(struct status *s, const struct config *c) {
        struct status_etcd *etcd = &s->found.etcd;
        const int r = etcd_own_members(c, LIST_MS, &etcd->members, &etcd->error);
        struct fact *facts = s->found.facts.v;
        struct error e;

        facts[SUBJECT_ETCD_MEMBERS] = status_fact_of(r, &etcd->error);
        facts[SUBJECT_ETCD_ALARMS] =
                c->etcd_external.endpoints.n ? fact_skipped(FACT_DISABLED) : facts[SUBJECT_ETCD_MEMBERS];
        if (r < 0) {
                const bool has_no_key = r == -ENOENT && !s->found.recovery.cause;

                etcd->listing = has_no_key ? STATUS_MEMBERS_NO_ACCESS : STATUS_MEMBERS_FAILED;
                etcd->is_root = geteuid() == 0;
                etcd->members.n = 0;
                return;
        }
        etcd->listing = STATUS_MEMBERS_LISTED;
        if (c->etcd_external.endpoints.n) /* its members are not the masters */
                return;
        facts[SUBJECT_ETCD_ALARMS] = status_fact_of(ask_leader_and_alarm(c, etcd, &e), &e);
        if (etcd_is_unchecked(s))
                probe_members(c, etcd);
        if (s->report->members.n > 0)
                etcd->voters = status_voters_compare(&etcd->members, s->report);
}

/* ---- space ---- */

/* Returns the i-th entry of the report and the findings together, or NULL. */
static const struct status_space *space_at(const struct status *s, size_t i) {
        if (i < s->report->space.n)
                return &s->report->space.v[i];
        i -= s->report->space.n;
        return i < s->found.etcd.n_space ? &s->found.etcd.space[i] : NULL;
}

static bool knows_space(const struct status *s, const char *name) {
        const struct status_space *m;

        for (size_t i = 0; (m = space_at(s, i)); i++)
                if (!strcmp(m->name, name))
                        return true;
        return false;
}

/* Goes through the agent's format, so that the same rule decides on the warning. */
static void add_space(struct status_etcd *etcd, const char *name, const struct etcd_space *usage) {
        CLEANUP(jread_decref) json_t *o = etcd_space_json(name, usage);
        struct status_space *space = &etcd->space[etcd->n_space++];

        *space = status_space_read(o);
        space->name = name;
}

static void ask_other_members(struct status *s, const struct config *c) {
        struct status_etcd *etcd = &s->found.etcd;
        struct etcd_space usage;
        struct facts_etcd x;
        struct error e;

        if (facts_etcd_init(&x, c, &e) < 0)
                return;
        for (const struct etcd_member *m = etcd->members.v; m < etcd->members.v + etcd->members.n; m++) {
                if (!*m->client_url || knows_space(s, m->name))
                        continue;
                if (ask_space(&x, m, &usage))
                        add_space(etcd, m->name, &usage);
        }
}

static void add_probed_space(struct status *s) {
        const struct status_endpoint *endpoint = &s->found.endpoint;

        for (size_t i = 0; i < endpoint->n; i++) {
                const struct master_probe *p = &endpoint->masters[i].probe;

                if (p->space.size && !knows_space(s, p->name))
                        add_space(&s->found.etcd, p->name, &p->space);
        }
}

void status_space_collect(struct status *s, const struct config *c) {
        struct status_etcd *etcd = &s->found.etcd;
        CLEANUP(jread_decref) json_t *alarm = etcd->nospace ? nospace_alarm_json(c) : NULL;

        snprintf(etcd->nospace_why, sizeof etcd->nospace_why, "%s", json_text(alarm, "why"));
        /* Agents without a member list do not exchange their status. */
        if (!s->report->has_space || s->report->members.n > 0 || c->etcd_external.endpoints.n)
                return;
        if (s->found.endpoint.n > 0)
                add_probed_space(s);
        else
                ask_other_members(s, c);
}

bool status_space_is_low(const struct status *s) {
        const struct status_space *m;

        for (size_t i = 0; (m = space_at(s, i)); i++)
                if (m->data_near_quota || m->file_near_quota)
                        return true;
        return false;
}

/* ---- text ---- */

static const char *leader_text(enum status_flag has_leader) {
        if (has_leader == STATUS_FLAG_YES)
                return "has a leader";
        return has_leader == STATUS_FLAG_NO ? "has no leader" : "leader status unknown";
}

static const char *role_text(const struct status_report *r) {
        if (r->etcd.is_learner)
                return "a learner";
        if (r->etcd.is_leader == STATUS_FLAG_YES)
                return "the leader";
        return r->etcd.is_leader == STATUS_FLAG_NO ? "a follower" : "unknown";
}

static void print_members(FILE *f, const struct status_report *r, const struct etcd_members *members) {
        struct table t = { .columns = 3, .indent = 2 };

        if (r->etcd.present)
                fprintf(f, "etcd     %s; this member is %s\n", leader_text(r->etcd.has_leader), role_text(r));
        for (const struct etcd_member *m = members->v; m < members->v + members->n; m++) {
                const char *role = m->learner ? "learner" : "voter";

                TABLE_CELLS(&t, m->name, *m->name ? role : "starting", m->peer_url);
        }
        table_flush(&t, f);
}

static void print_names(FILE *f, const struct status_names *names, const char *what) {
        for (size_t i = 0; i < names->n; i++) {
                fputs(i ? ", " : "warning  ", f);
                clean_print(f, names->v[i], false);
        }
        if (names->n > 0)
                fprintf(f, ": %s\n", what);
}

static void print_voters(FILE *f, const struct status_voters *voters) {
        if (voters->minority) {
                print_names(f, &voters->vip_only,
                            "unknown to this master's etcd, which may have started with empty or old "
                            "data. " MINORITY_ADVICE);
                return;
        }
        print_names(f, &voters->etcd_only,
                    "voting in etcd, but not in the VIP's member list. Run `triarch reconcile` or `triarch "
                    "join` there");
        print_names(f, &voters->vip_only,
                    "in the VIP's member list, but not voting in etcd. This is normal during a repair or a "
                    "removal. If it lasts, run `triarch status` there");
}

static void add_row(struct table *t, const struct status_space *m) {
        uint64_t size = m->usage.size, quota = m->usage.quota;
        char one[SNAPSHOT_TEXT], other[SNAPSHOT_TEXT], share[SNAPSHOT_TEXT + 32] = "no";

        if (quota)
                snprintf(share, sizeof share, "%u%% of the %s", (unsigned)(size * 100 / quota),
                         snapshot_size_text(quota, one));
        TABLE_CELLS(t, m->name);
        table_cell(t, "%s, %s in use, %s quota", snapshot_size_text(size, one),
                   snapshot_size_text(m->usage.in_use, other), share);
}

void status_nospace_text(FILE *f, const char *why) {
        clean_line(f, "alarm    NOSPACE, etcd rejects writes: %s",
                   *why ? why : "triarch-upkeep.service will free space");
}

static void print_space(FILE *f, const struct status *s) {
        struct table t = { .columns = 2, .indent = 2 };
        bool data_near_quota = false;
        const struct status_space *m;

        if (space_at(s, 0))
                fputs("space    used by the etcd database\n", f);
        for (size_t i = 0; (m = space_at(s, i)); i++) {
                add_row(&t, m);
                data_near_quota |= m->data_near_quota;
        }
        table_flush(&t, f);
        if (s->found.etcd.nospace)
                status_nospace_text(f, s->found.etcd.nospace_why);
        else if (data_near_quota)
                fputs("warning  etcd's data is close to the quota, at which etcd rejects writes. Delete "
                      "unneeded objects, or raise etcd's --quota-backend-bytes on each master\n",
                      f);
        else if (status_space_is_low(s))
                fputs("warning  etcd's database file is close to the quota, at which etcd rejects writes. To "
                      "shrink it now, run `triarch maintenance defragment` on each master\n",
                      f);
}

void status_etcd_text(FILE *f, const struct status *s, bool verbose) {
        const struct status_etcd *etcd = &s->found.etcd;

        if (verbose)
                print_members(f, s->report, &etcd->members);
        print_voters(f, &etcd->voters);
        if (etcd->listing == STATUS_MEMBERS_FAILED)
                clean_line(f, "etcd     failed to list the members: %s", etcd->error.message);
        if (verbose || etcd->nospace || status_space_is_low(s))
                print_space(f, s);
}
