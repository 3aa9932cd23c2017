/* The protocol details of the VIPs, for `triarch vip status` and `triarch status -v`. */
#include "agent/cli/common/table.h"
#include "agent/cli/status/priv.h"
#include "agent/failover/decision/explanation.h"

/* Formats a duration: "83 ms", "4.2 s", "12m05s", "3h07m" or "2d04h". */
static const char *span(long long ms, char out[32]) {
        unsigned long long s = ms > 0 ? (unsigned long long)ms / 1000 : 0;

        if (ms < 1000)
                snprintf(out, 32, "%lld ms", ms);
        else if (s < 60)
                snprintf(out, 32, "%.1f s", (double)ms / 1000);
        else if (s < 3600)
                snprintf(out, 32, "%llum%02llus", s / 60, s % 60);
        else if (s < 86400)
                snprintf(out, 32, "%lluh%02llum", s / 3600, s / 60 % 60);
        else
                snprintf(out, 32, "%llud%02lluh", s / 86400, s / 3600 % 24);
        return out;
}

/* Prints "n1 (172.18.0.154)", or whichever part is known. */
static void print_node(FILE *f, const char *name, const char *address) {
        if (*name && *address)
                fprintf(f, "%s (%s)", name, address);
        else
                fputs(*name ? name : *address ? address : "unknown", f);
}

/* Prints the group's VIPs, such as "10.0.0.9, fd00::9". */
static void print_addresses(FILE *f, const struct status_router *vip) {
        if (vip->addresses.n < 2) {
                fputs(vip->address, f);
                return;
        }
        for (size_t i = 0; i < vip->addresses.n; i++)
                fprintf(f, "%s%s", i ? ", " : "", vip->addresses.v[i]);
}

static void print_lease(FILE *f, const struct status_router *vip, size_t reachable) {
        if (!vip->majority_election)
                return;
        if (!vip->active && (long long)reachable < vip->majority)
                fprintf(f, "lease    no majority: %zu of %lld members reachable, %lld needed", reachable,
                        vip->members, vip->majority);
        else
                fprintf(f, "lease    a majority is %lld of %lld members", vip->majority, vip->members);
        fprintf(f, ", list generation %lld", vip->generation);
        if (vip->active)
                fprintf(f, ", %lld ms left", vip->lease_ms);
        else if (*vip->promised_to)
                fprintf(f, ", promised to %s", vip->promised_to);
        fputc('\n', f);
}

static void print_router(FILE *f, const struct status_router *vip, size_t reachable) {
        char age[32];

        fputs("vip      ", f);
        print_addresses(f, vip);
        fprintf(f, " on %s, router %lld: ", vip->interface, vip->id);
        if (*vip->problem) {
                fprintf(f, "waiting: %s\n", vip->problem);
                return;
        }
        fprintf(f, "%s for %s, priority %lld of %lld%s%s\n", vip->state, span(vip->state_ms, age),
                vip->priority, vip->priority_configured, vip->standby ? ", in standby" : "",
                vip->link_down ? ", link down" : "");
        fputs("holder   ", f);
        print_node(f, vip->owner_name, vip->owner);
        fputc('\n', f);
        print_lease(f, vip, reachable);
}

static void print_peers(FILE *f, const struct status_report *r) {
        struct table t = { .columns = 5, .indent = 2 };

        if (r->peers.n == 0)
                return;
        fputs("peers    seen advertising (backups send no advertisements)\n", f);
        for (size_t i = 0; i < r->peers.n; i++) {
                const struct status_peer *p = &r->peers.v[i];
                char age[32];

                TABLE_CELLS(&t, p->name, p->address);
                table_cell(&t, "priority %3lld", p->priority);
                TABLE_CELLS(&t, p->class);
                table_cell(&t, "%s ago", span(p->age_ms, age));
        }
        table_flush(&t, f);
}

/* Describes the last contact with a member: "this node", "20 ms ago" or "never seen". */
static const char *last_seen_text(const struct status_member *m, char out[48]) {
        char t[32];

        if (m->self)
                snprintf(out, 48, "this node");
        else if (!m->has_age)
                snprintf(out, 48, "never seen");
        else
                snprintf(out, 48, "%s ago%s", span(m->age_ms, t), m->session ? "" : ", no session");
        return out;
}

static void add_member(struct table *t, const struct status_member *m) {
        const char *class = *m->health.class ? m->health.class : "unknown";
        const char *reason = strcmp(class, "healthy") != 0 ? m->health.reason : "";
        char last_seen[48], clock[48] = "", key[32] = "", list[32] = "";

        if (m->has_clock_offset)
                snprintf(clock, sizeof clock, ", clock %+.3f s", m->clock_offset_s);
        if (m->key_id)
                snprintf(key, sizeof key, ", key %lld", m->key_id);
        if (m->generation)
                snprintf(list, sizeof list, ", list %lld", m->generation);
        TABLE_CELLS(t, m->name, m->address, m->role);
        table_cell(t, "priority %3lld", m->priority);
        TABLE_CELLS(t, class);
        table_cell(t, "%s%s%s%s%s%s%s", last_seen_text(m, last_seen), m->standby ? ", in standby" : "", clock,
                   key, list, *reason ? ": " : "", reason);
}

static void print_members(FILE *f, const struct status_report *r) {
        struct table t = { .columns = 6, .indent = 2 };

        fputs("members\n", f);
        for (size_t i = 0; i < r->members.n; i++)
                add_member(&t, &r->members.v[i]);
        table_flush(&t, f);
}

/* A newer agent may report another rank. */
static const char *rank_text(const char *name) {
        for (enum rank rank = 0; rank < RANKS; rank++)
                if (!strcmp(name, rank_words[rank].name))
                        return rank_words[rank].text;
        return name;
}

static void add_rank(struct table *t, const struct status_member *m, bool holds) {
        const struct status_decision *d = &m->decision;
        char left[32];

        TABLE_CELLS(t, m->name, rank_text(d->rank));
        if (holds)
                TABLE_CELLS(t, "(holds the VIP)");
        else if (d->wait_ms > 0)
                table_cell(t, "%s (%s left)", d->message, span(d->wait_ms, left));
        else
                TABLE_CELLS(t, d->message);
        TABLE_CELLS(t, d->cause);
}

static void print_penalty(FILE *f, const struct status_member *m) {
        char left[32];

        fprintf(f, "penalty  the VIP failed on %s, so other masters are preferred ", m->name);
        if (m->decision.penalty_ms > 0)
                fprintf(f, "for another %s\n", span(m->decision.penalty_ms, left));
        else
                fputs("until the VIP works\n", f);
}

static void print_decision(FILE *f, const struct status_report *r) {
        const char *holder = r->routers.n ? r->routers.v[0].owner_name : "";
        struct table t = { .columns = 4, .indent = 2 };
        const char *reason = "";

        for (size_t i = 0; i < r->members.n; i++) {
                const struct status_member *m = &r->members.v[i];
                const bool holds = !strcmp(m->name, holder);

                if (!*m->decision.rank)
                        continue;
                if (t.n == 0)
                        TABLE_CELLS(&t, "NAME", "RANK", "WHY THE VIP DOES NOT GO THERE", "CAUSE OF THE RANK");
                if (holds)
                        reason = m->decision.message;
                add_rank(&t, m, holds);
        }
        if (*reason)
                fprintf(f, "decision %s keeps the VIP: %s\n", holder, reason);
        else if (t.n > 0)
                fprintf(f, "decision unknown: %s\n",
                        *holder ? "the holder has not reported it" : "no holder is known");
        table_flush(&t, f);
        for (size_t i = 0; i < r->members.n; i++)
                if (r->members.v[i].decision.has_penalty)
                        print_penalty(f, &r->members.v[i]);
}

/* The counters run since the agent started. */
static bool is_recent(const struct status_rejections *x) {
        enum { RECENT_MS = 30000 };

        return x->count != 0 && x->age_ms < RECENT_MS;
}

/* During a join, the members get the new list one after another, and meanwhile refuse each other's datagrams.
 * The agent samples both ages once a second. */
static bool ended_with_new_list(const struct status_transport *t) {
        enum { MARGIN_MS = 2000 };

        return t->generation_age_ms >= 0 && t->unknown_sender.age_ms > t->generation_age_ms - MARGIN_MS;
}

void status_vip_keys_text(FILE *f, const struct status_report *r, bool rejected) {
        for (size_t i = 0; i < r->transports.n; i++) {
                const struct status_transport *t = &r->transports.v[i];

                if (*t->keys_problem)
                        fprintf(f, "keys     %s (the previous keys remain in use)\n", t->keys_problem);
                if (rejected && is_recent(&t->unknown_sender) && !ended_with_new_list(t))
                        fprintf(f,
                                "refused  %lld datagrams on %s from an unknown sender or for another "
                                "destination\n",
                                t->unknown_sender.count, t->interface);
                if (rejected && is_recent(&t->unauthenticated))
                        fprintf(f,
                                "refused  %lld datagrams on %s that failed authentication: they are forged, "
                                "or a member has different keys in %s\n",
                                t->unauthenticated.count, t->interface, t->key_file);
        }
}

static void print_election(FILE *f, const struct status_report *r) {
        for (size_t i = 0; i < r->routers.n; i++)
                print_router(f, &r->routers.v[i], status_reachable(r));
        if (r->routers.n == 0)
                fputs("vip      not configured\n", f);
        if (r->members.n > 0)
                print_members(f, r);
        else
                print_peers(f, r);
}

void status_vip_details(FILE *f, const struct status_report *r) {
        char age[32];

        fputs("node     ", f);
        print_node(f, r->node, r->vip_self);
        fprintf(f, ", agent %s up %s\n", r->version, span(r->uptime_ms, age));
        print_election(f, r);
}

void status_text_vip(FILE *f, const struct status_report *r) {
        print_election(f, r);
        print_decision(f, r);
        status_vip_keys_text(f, r, true);
}
