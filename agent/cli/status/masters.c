/* The input of the verdict, and the table of masters. */
#include "agent/base/util/text.h"
#include "agent/cli/common/table.h"
#include "agent/cli/status/priv.h"
#include "agent/failover/status/report_nodes.h"
#include "agent/failover/status/tolerance.h"
#include "agent/failover/status/verdict_components.h"
#include "agent/state/members/vip_record.h"

/* ---- masters ---- */

static bool matches(const struct status_master *m, const char *name, const char *address) {
        return (*name && !strcmp(m->name, name)) || (*address && !strcmp(m->address, address));
}

/* Finds a master by name or node IP, or adds it. Returns NULL if the list is full. */
static struct status_master *find_or_add(struct status_cluster *c, const char *name, const char *address) {
        struct status_master *m = c->masters;

        while (m < c->masters + c->n && !matches(m, name, address))
                m++;
        if (m == c->masters + STATUS_MASTERS_MAX)
                return NULL;
        if (m == c->masters + c->n)
                c->masters[c->n++] = (struct status_master){ .name = "", .reason = "" };
        if (!*m->name)
                m->name = name;
        if (!*m->address)
                snprintf(m->address, sizeof m->address, "%s", address);
        return m;
}

static bool missing_check(const struct status_node_health *h, const char *name) {
        for (size_t i = 0; i < h->checks.n; i++)
                if (!strcmp(h->checks.v[i].name, name))
                        return false;
        return h->checks.n > 0; /* without any, the member has not reported yet */
}

static void read_health(const struct status_node_health *h, struct status_master *m) {
        status_master_health(m, h->class, h->fault, h->reason);
        for (size_t i = 0; i < h->checks.n; i++)
                if (!strcmp(h->checks.v[i].name, "clock"))
                        status_master_clock(m, h->checks.v[i].last);
        m->api_unchecked = missing_check(h, "apiServer");
        m->etcd_unchecked = missing_check(h, "etcd");
}

static void read_vip_member(const struct status_member *member, struct status_cluster *c) {
        struct status_master *m = find_or_add(c, member->name, member->address);

        if (!m || m->vip_member) /* a member is listed once for each interface */
                return;
        m->vip_member = true;
        m->self = member->self;
        m->witness = member->witness;
        if (!m->self && !member->session) {
                m->health = STATUS_UNREACHABLE;
                return;
        }
        m->standby = member->standby;
        m->maintenance = member->maintenance;
        m->components = member->components;
        m->registration = member->registration;
        read_health(&member->health, m);
}

/* Adds this node if there is no member list, as with plain VRRP. Backups send no advertisements there, so
 * the health of the other nodes stays unknown. */
static void read_without_members(const struct status_report *r, struct status_cluster *c) {
        struct status_master *m =
                find_or_add(c, r->node, *r->advertise_address ? r->advertise_address : r->vip_self);

        m->self = true;
        m->standby = r->vip_standby;
        m->components = r->components;
        m->registration = r->has_nodes ? r->nodes.registration : REGISTRATION_UNKNOWN;
        read_health(&r->health, m);
        for (size_t i = 0; i < r->peers.n; i++)
                find_or_add(c, r->peers.v[i].name, r->peers.v[i].address);
}

static void read_etcd_member(const struct status_etcd *etcd, size_t i, struct status_cluster *c) {
        const struct etcd_member *member = &etcd->members.v[i];
        const enum status_flag responds = etcd->responds[i];
        struct vrrp_ip ip = { 0 };
        const bool has_ip = vip_record_address(member, &ip) == 0;
        struct status_master *m = find_or_add(c, member->name, has_ip ? vrrp_ip_text(&ip).v : "");

        if (!m)
                return;
        m->etcd = member->learner ? STATUS_ETCD_LEARNER : STATUS_ETCD_VOTER;
        if (etcd->leader && member->id == etcd->leader)
                m->etcd = STATUS_ETCD_LEADER;
        m->etcd_down = responds == STATUS_FLAG_NO;
        m->etcd_unchecked &= responds == STATUS_FLAG_ABSENT;
}

static void read_etcd(const struct status_report *r, const struct status_etcd *etcd,
                      struct status_cluster *c) {
        if (!c->kubernetes || c->external_etcd)
                return;
        for (size_t i = 0; etcd->listing == STATUS_MEMBERS_LISTED && i < c->n; i++)
                c->masters[i].etcd = STATUS_ETCD_NONE;
        for (size_t i = 0; i < etcd->members.n; i++)
                read_etcd_member(etcd, i, c);
        c->complete |= etcd->members.n > 0;
        for (struct status_master *m = c->masters; m < c->masters + c->n; m++)
                if (m->self && !etcd->leader && r->etcd.is_leader == STATUS_FLAG_YES)
                        m->etcd = STATUS_ETCD_LEADER;
                else if (m->self && r->etcd.is_learner)
                        m->etcd = STATUS_ETCD_LEARNER;
}

static void read_probed_master(const struct status_probed_master *p, struct status_cluster *c) {
        struct status_master *m = find_or_add(c, p->probe.name, p->probe.address);

        if (!m)
                return;
        m->probed = true;
        m->witness = p->probe.witness;
        m->api_unchecked = m->etcd_unchecked = false;
        /* This master's agent checks more, but waits before it reports a fault. */
        if (!m->self || (status_master_works(m) && p->health != STATUS_HEALTHY)) {
                m->health = p->health;
                m->reason = p->reason;
                m->fault = p->fault;
                m->minor_fault = false;
        }
        m->maintenance = m->health != STATUS_UNREACHABLE && c->lock_holder && matches(m, c->lock_holder, "");
}

static void read_endpoint(const struct status_endpoint *endpoint, struct status_cluster *c) {
        if (!*endpoint->url)
                return;
        c->endpoint.url = endpoint->url;
        c->endpoint.fails = !endpoint->ready;
        c->endpoint.is_master = endpoint->is_master;
        c->complete |= endpoint->n > 0;
        for (size_t i = 0; i < endpoint->n; i++)
                read_probed_master(&endpoint->masters[i], c);
}

/* ---- the cluster ---- */

static void read_vip(const struct status_router *vip, struct status_cluster *c) {
        c->has_vip = true;
        c->majority_election |= vip->majority_election;
        if (*vip->obstacle)
                c->vip_problem = vip->obstacle;
        if (*vip->problem)
                c->vip_problem = vip->problem;
        else if (!*vip->owner && !*vip->owner_name)
                c->unowned_vip = vip->address;
}

static bool has_failing_check(const struct status_node_health *h) {
        for (size_t i = 0; i < h->checks.n; i++)
                if (*h->checks.v[i].class && strcmp(h->checks.v[i].class, "healthy") != 0)
                        return true;
        return false;
}

static bool has_keys_problem(const struct status_report *r) {
        for (size_t i = 0; i < r->transports.n; i++)
                if (*r->transports.v[i].keys_problem)
                        return true;
        return false;
}

static const char *find_warning(const struct status *s) {
        const struct status_findings *found = &s->found;
        const struct status_report *r = s->report;

        if (found->recovery.cause)
                return "this master needs a recovery";
        if (found->etcd.listing == STATUS_MEMBERS_FAILED)
                return "etcd's members cannot be listed";
        if (has_failing_check(&r->health))
                return "a health check is failing on this node";
        if (found->etcd.voters.etcd_only.n || found->etcd.voters.vip_only.n)
                return "etcd and the VIP have different members";
        if (status_space_is_low(s))
                return "etcd is close to its quota";
        if (status_addons_warning(&found->addons))
                return status_addons_warning(&found->addons);
        if (status_certs_expire_soon(&found->certs))
                return "a certificate expires soon";
        if (has_keys_problem(r))
                return "the VIP keys cannot be loaded";
        if (*r->balance.problem)
                return "connections are not load-balanced";
        if (status_snapshot_is_overdue(&found->snapshot))
                return "the daily snapshot is overdue";
        if (*r->services.warning)
                return r->services.warning;
        if (status_capacity_warning(&found->capacity))
                return status_capacity_warning(&found->capacity);
        if (status_certs_ca_expires(&found->certs))
                return "a CA expires within a year";
        return status_addons_ignored_policies(&found->addons) > 0 ? "NetworkPolicies are not enforced" : NULL;
}

static int by_name(const void *a, const void *b) {
        return strcmp(status_master_name(a), status_master_name(b));
}

/* Without a local etcd member, only a majority election needs a quorum of masters. */
static bool misses_quorum(const struct status_report *r, const struct status_cluster *c) {
        if (!status_quorum_lost(r))
                return false;
        return c->recoverable || (c->majority_election && status_reachable(r) <= r->members.n / 2);
}

static void read_report(const struct status_report *r, struct status_cluster *c) {
        c->complete = r->members.n > 0;
        c->kubernetes = r->kubernetes;
        c->conflicts = r->conflicts;
        c->clocks = r->clocks;
        c->recoverable = !c->external_etcd && r->etcd.present;
        c->local_fault |= r->etcd.has_leader == STATUS_FLAG_UNKNOWN;
        c->takeover = r->takeover;
        for (size_t i = 0; i < r->members.n; i++)
                read_vip_member(&r->members.v[i], c);
        if (c->n == 0)
                read_without_members(r, c);
        for (size_t i = 0; i < r->routers.n; i++)
                read_vip(&r->routers.v[i], c);
        if (r->has_nodes || r->nodes_unknown)
                report_nodes_warning(r->has_nodes ? &r->nodes : NULL, c->nodes, sizeof c->nodes);
        for (size_t i = 0; i < r->transports.n; i++) {
                const struct status_transport *t = &r->transports.v[i];

                if (t->unauthenticated.count && t->unauthenticated.age_ms < STATUS_KEY_MISMATCH_MS)
                        c->mismatched_key_file = t->key_file;
        }
        c->quorum_lost = misses_quorum(r, c);
}

static void read_findings(const struct status_findings *found, struct status_cluster *c) {
        const struct change_summary *rollout = &found->rollout.summary;

        c->unprivileged =
                !c->external_etcd && found->etcd.listing == STATUS_MEMBERS_NO_ACCESS && !found->etcd.is_root;
        c->has_findings = found->nodes.n > 0;
        status_note_worker_clocks(c, &found->nodes);
        c->pods_explained = found->pods.n > 0;
        c->nospace = found->etcd.nospace;
        c->rollout_halted = rollout->halted;
        c->rollout_running = rollout->running;
        status_note_drain(c, rollout->failed_on, rollout->why, true);
        status_note_drain(c, rollout->progress.node, rollout->progress.waiting, false);
        for (size_t i = 0; i < found->certs.n; i++) {
                const bool expired = found->certs.v[i].days_left < 0;

                c->ca_expired |= expired && found->certs.v[i].authority;
                c->cert_expired |= expired;
        }
}

/* Returns the options, with the lock from etcd if it was read. */
static struct status_options with_current_lock(const struct status *s) {
        const struct status_lock *lock = &s->found.lock;
        struct status_options options = s->options;

        if (lock->known) {
                options.lock_holder = lock->record.node;
                options.lock_step = lock->record.step;
                options.lock_note = lock->note;
                options.lock_halted = *lock->record.node && lock->record.held;
        }
        return options;
}

void status_masters_read(const struct status *s, struct status_cluster *ret) {
        const struct status_options options = with_current_lock(s);

        *ret = (struct status_cluster){
                .no_agent = !s->report,
                .retired = s->options.retired,
                .chrony_unit = options.chrony_unit,
                .lock_holder = options.lock_holder,
                .lock_halted = options.lock_halted,
                .local_fault =
                        s->options.address_changed || s->options.no_etcd_data || s->found.recovery.cause,
        };
        if (!s->report)
                return;
        ret->facts = status_facts(s);
        ret->external_etcd = s->options.external_etcd;
        ret->warning = find_warning(s);
        read_report(s->report, ret);
        read_findings(&s->found, ret);
        read_etcd(s->report, &s->found.etcd, ret);
        read_endpoint(&s->found.endpoint, ret);
        status_note_lock(ret, options.lock_step, options.lock_note);
        qsort(ret->masters, ret->n, sizeof *ret->masters, by_name);
}

enum status_check status_check(const struct status *s, struct status_verdict *ret) {
        struct status_cluster cluster;

        status_masters_read(s, &cluster);
        status_verdict(&cluster, ret);
        if (ret->unavailable)
                return STATUS_CHECK_UNAVAILABLE;
        /* These have lines of their own beside the verdict. */
        if (s->options.address_changed || s->found.shutdown.state != SHUTDOWN_NONE || s->found.repair.state)
                return STATUS_CHECK_DEGRADED;
        if (ret->unknown)
                return STATUS_CHECK_UNKNOWN;
        return ret->healthy ? STATUS_CHECK_HEALTHY : STATUS_CHECK_DEGRADED;
}

/* ---- the table ---- */

enum { CELL_SIZE = 1200 };

static void add(char cell[CELL_SIZE], const char *separator, const char *text) {
        if (*text)
                text_append(cell, CELL_SIZE, "%s%s", *cell ? separator : "", text);
}

static void add_addresses(char cell[CELL_SIZE], const struct status_router *vip) {
        for (size_t i = 0; i < vip->addresses.n; i++)
                add(cell, ",", vip->addresses.v[i]);
}

static void add_faults(char cell[CELL_SIZE], const struct status_cluster *c, const struct status_master *m) {
        for (unsigned i = 0; i < COMPONENTS; i++) {
                if (!status_component_fails(c, m, i))
                        continue;
                add(cell, ", ", component_name(i));
                add(cell, " ", status_component_fault(m->components.v[i].state));
        }
        if (registration_is_faulty(m->registration)) {
                add(cell, ", ", "its Node");
                add(cell, " ", status_registration_fault(m->registration));
        }
}

static void add_row(const struct status_cluster *c, const struct status_master *m,
                    const struct status_report *r, struct table *t) {
        static const char *const roles[] = { "unknown", "", "learner", "voter", "leader" };
        const char *etcd = c->external_etcd ? "external" : roles[m->etcd];
        char vips[CELL_SIZE] = "", notes[CELL_SIZE] = "";
        struct clock_text buffer;

        for (size_t i = 0; i < r->routers.n; i++) {
                const struct status_router *vip = &r->routers.v[i];

                if (m->self ? vip->active : matches(m, vip->owner_name, vip->owner))
                        add_addresses(vips, vip);
        }
        add(notes, ", ", m->self ? "this node" : "");
        add(notes, ", ", m->witness ? "witness" : m->standby ? "in standby" : "");
        add(notes, ", ", m->maintenance ? "in maintenance" : "");
        if (!clock_finding_is_serious(clock_findings_about(&c->clocks, m->name))) {
                add(notes, ", ", m->etcd_down ? "etcd does not respond" : "");
                add_faults(notes, c, m);
        }
        add(notes, ", ", status_master_reason(c, m, &buffer));
        TABLE_CELLS(t, m->name, m->address, status_health_name(m->health), vips, c->kubernetes ? etcd : "",
                    notes);
}

void status_masters_text(FILE *f, const struct status_cluster *c, const struct status_report *r) {
        struct table t = { .columns = 6 };

        TABLE_CELLS(&t, "NAME", "NODE IP", "HEALTH", "VIP", "ETCD", "NOTES");
        for (size_t i = 0; i < c->n; i++)
                add_row(c, &c->masters[i], r, &t);
        table_flush(&t, f);
}
