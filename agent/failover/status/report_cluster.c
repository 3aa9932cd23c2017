#include "agent/failover/status/report_cluster.h"
#include "agent/base/common/node_findings.h"
#include "agent/failover/status/report_facts.h"

void report_own_checks(const struct health *h, struct report_member *m) {
        for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                m->checks[c] = (struct exchange_check){ .enabled = h->params.enabled[c],
                                                        .class = health_check_class(h, c),
                                                        .last = health_check_outcome(h, c) };
}

bool report_certificate_expires_soon(const struct report *r, const struct member_info *info) {
        return info && *info->certificate &&
               info->certificate_ends_s - r->wall.tv_sec < expiry_notice_s(r->config->certificate_validity_s);
}

bool report_snapshot_is_overdue(const struct report *r, const struct member_info *info) {
        return info && info->snapshot_s && r->wall.tv_sec - info->snapshot_s > SUMMARY_SNAPSHOT_LATE_S;
}

/* ---- masters ---- */

/* Lists this node and, with plain VRRP, the configured members, whose health stays unknown. */
static size_t members_without_list(const struct report *r, struct report_member ret[VRRP_LIST_MEMBERS]) {
        const struct report_group *g = r->n_groups ? &r->groups[0] : NULL;
        size_t n = 1;

        ret[0] = (struct report_member){ .name = r->config->node_name,
                                         .self = true,
                                         .witness = r->config->witness,
                                         .standby = g && g->standby };
        if (!r->config->advertise_address || vrrp_ip_parse(r->config->advertise_address, &ret->address) < 0)
                ret->address = g ? g->router.self : (struct vrrp_ip){ 0 };
        for (size_t i = 0; g && i < g->vip->n_members && n < VRRP_LIST_MEMBERS; i++) {
                const struct member *m = &g->vip->members[i];

                if (strcmp(m->name, r->config->node_name) != 0)
                        ret[n++] = (struct report_member){ .name = m->name, .address = m->address };
        }
        return n;
}

static void complete_self(const struct report *r, struct report_member *m) {
        m->known = m->session = true;
        m->class = r->health->published;
        m->reason = r->health->reason;
        m->fault = r->health->fault;
        m->space = r->space;
        m->info = r->info;
        report_own_checks(r->health, m);
}

static void read_master(const struct report *r, const struct report_member *m, bool listed,
                        struct status_master *ret) {
        bool reported = m->self || m->checks[HEALTH_LINK].enabled; /* every member of a VIP has this check */

        *ret = (struct status_master){
                .name = m->name, .reason = "", .vip_member = listed, .self = m->self, .witness = m->witness
        };
        snprintf(ret->address, sizeof ret->address, "%s", vrrp_ip_text(&m->address).v);
        if (listed && !m->session)
                ret->health = STATUS_UNREACHABLE;
        if (!m->session || !m->known)
                return;
        status_master_health(ret, health_class_name(m->class), m->fault, m->reason);
        status_master_clock(ret, health_outcome_name(m->checks[HEALTH_CLOCK].last));
        ret->standby = m->standby;
        ret->maintenance = m->maintenance;
        ret->api_unchecked = reported && !m->checks[HEALTH_API_SERVER].enabled;
        ret->etcd_unchecked = reported && !m->checks[HEALTH_ETCD].enabled;
        if (m->info) {
                ret->components = m->info->components;
                ret->registration = m->info->registration;
        }
        if (m->self && r->etcd && r->etcd->is_learner == ETCD_FLAG_YES)
                ret->etcd = STATUS_ETCD_LEARNER;
}

static int by_name(const void *a, const void *b) {
        return strcmp(((const struct report_member *)a)->name, ((const struct report_member *)b)->name);
}

/* All transports have the same members, so the first one is used. */
static void read_masters(const struct report *r, struct report_cluster *c) {
        bool listed = r->n_transports && r->transports->n_members;

        c->status.complete = listed;
        c->status.n = listed ? r->transports->n_members : members_without_list(r, c->members);
        if (listed)
                memcpy(c->members, r->transports->members, c->status.n * sizeof *c->members);
        qsort(c->members, c->status.n, sizeof *c->members, by_name);
        for (size_t i = 0; i < c->status.n; i++) {
                if (c->members[i].self)
                        complete_self(r, &c->members[i]);
                read_master(r, &c->members[i], listed, &c->status.masters[i]);
        }
}

/* ---- the cluster ---- */

static void read_vips(const struct report *r, struct report_cluster *c) {
        for (const struct report_group *g = r->groups; g && g < r->groups + r->n_groups; g++) {
                c->status.has_vip = true;
                c->status.majority_election |= g->vip->election == VIP_ELECTION_MAJORITY;
                if (g->problem && *g->problem)
                        c->status.vip_problem = g->problem;
                if (g->routing && !*report_owner_name(r, g) && vrrp_ip_none(&g->router.active)) {
                        c->unowned_vip = vrrp_ip_text(report_group_address(g));
                        c->status.unowned_vip = c->unowned_vip.v;
                }
        }
}

static const char *mismatched_key_file(const struct report *r) {
        for (size_t i = 0; i < r->n_transports; i++) {
                const struct report_transport *t = &r->transports[i];

                if (t->unauthenticated_us && report_age_ms(r, t->unauthenticated_us) < STATUS_KEY_MISMATCH_MS)
                        return t->key_file;
        }
        return NULL;
}

static void read_certificates(const struct report *r, struct status_cluster *c) {
        for (size_t i = 0; r->expiry && i < r->expiry->n; i++) {
                const struct expiry_one *x = &r->expiry->v[i];
                const char *dash = strrchr(x->name, '-');
                bool expired = x->ends && x->ends < r->wall.tv_sec;

                c->cert_expired |= expired;
                c->ca_expired |= expired && !strcmp(dash ? dash + 1 : x->name, "ca");
        }
}

/* If etcd has a leader, the other masters are running, and only their agents are unreachable. */
static bool quorum_is_lost(const struct report *r, const struct status_cluster *c) {
        enum etcd_flag leader = r->etcd ? r->etcd->has_leader : ETCD_FLAG_UNKNOWN;
        size_t reachable = 0;
        bool minority;

        for (size_t i = 0; i < c->n; i++)
                reachable += c->masters[i].health != STATUS_UNREACHABLE;
        minority = c->complete && reachable <= c->n / 2;
        return (leader == ETCD_FLAG_NO || (leader != ETCD_FLAG_YES && minority)) &&
               (c->recoverable || (c->majority_election && minority));
}

static const char *member_warning(const struct report *r, const struct report_member *m) {
        for (enum health_check k = 0; m->self && k < HEALTH_CHECKS; k++)
                if (m->checks[k].enabled && m->checks[k].class != VRRP_HEALTHY)
                        return "a health check is failing on this node";
        if (m->session && etcd_space_is_low(&m->space))
                return "etcd is close to its quota";
        if (report_certificate_expires_soon(r, m->info))
                return m->info->certificate_ends_s > r->wall.tv_sec ? "a certificate expires soon"
                                                                    : "a certificate is not valid";
        return report_snapshot_is_overdue(r, m->info) ? "the daily snapshot is overdue" : NULL;
}

static const char *find_warning(const struct report *r, const struct report_cluster *c) {
        const char *warning = r->summary && r->summary->lock_halted ? "maintenance is halted" : NULL;

        for (size_t i = 0; i < c->status.n && !warning; i++)
                warning = member_warning(r, &c->members[i]);
        for (size_t i = 0; i < r->n_transports && !warning; i++)
                if (*r->transports[i].keys_problem)
                        warning = "the VIP keys cannot be loaded";
        if (!warning && r->balance_problem && *r->balance_problem)
                warning = "connections are not load-balanced";
        return warning ? warning : report_services_warning(r->services);
}

void report_cluster(const struct report *r, struct report_cluster *ret) {
        enum summary_rollout rollout = r->summary ? summary_rollout(r->summary) : SUMMARY_IDLE;
        const bool is_fresh = r->summary && summary_is_fresh(r->summary, r->wall.tv_sec);
        bool external_etcd = r->config->etcd_external.endpoints.n > 0;

        /* An old summary may still report a fault, but it must not excuse one. */
        ret->status = (struct status_cluster){ .facts = report_facts(r),
                                               .kubernetes = r->config->cluster,
                                               .external_etcd = external_etcd,
                                               .recoverable = !external_etcd && r->etcd,
                                               .rollout_halted = rollout == SUMMARY_HALTED,
                                               .rollout_running = is_fresh && rollout != SUMMARY_IDLE };
        read_masters(r, ret);
        if (is_fresh) {
                ret->status.lock_holder = r->summary->lock_holder;
                ret->status.lock_halted = r->summary->lock_halted;
                status_note_lock(&ret->status, r->summary->lock_step, r->summary->lock_note);
                status_note_drain(&ret->status, r->summary->failed_on, r->summary->failure, true);
                status_note_drain(&ret->status, r->summary->waits_for, r->summary->why, false);
        }
        if (r->takeover)
                ret->status.takeover = *r->takeover;
        ret->status.local_fault = r->etcd && r->etcd->has_leader == ETCD_FLAG_UNKNOWN;
        read_vips(r, ret);
        ret->status.has_findings = r->findings && r->findings->n > 0;
        ret->status.mismatched_key_file = mismatched_key_file(r);
        ret->status.conflicts = r->conflicts;
        report_clock_findings(r, &ret->status.clocks);
        read_certificates(r, &ret->status);
        ret->status.quorum_lost = quorum_is_lost(r, &ret->status);
        ret->status.warning = find_warning(r, ret);
        if (r->config->cluster)
                report_nodes_warning(r->nodes, ret->status.nodes, sizeof ret->status.nodes);
        status_note_worker_clocks(&ret->status, r->findings);
}
