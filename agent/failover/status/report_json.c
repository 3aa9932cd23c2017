#include "agent/base/clients/clock_compare.h"
#include "agent/base/common/time_text.h"
#include "agent/failover/status/report.h"
#include "agent/failover/status/report_facts.h"
#include "version.h"
#include <errno.h>
#include <jansson.h>

enum { US_PER_MS = 1000 };

static json_t *time_of(struct timespec t) {
        char text[TIME_TEXT_SIZE];

        return json_string(time_text(t, text));
}

static uint64_t age_ms(const struct report *r, uint64_t us) {
        return us <= r->now_us ? (r->now_us - us) / US_PER_MS : 0;
}

static json_t *check_json(const struct report *r, enum health_check c) {
        const struct health_item *i = &r->health->item[c];
        json_t *o =
                json_pack("{s:s, s:s, s:s, s:s, s:I}", "name", health_check_name(c), "class",
                          health_class_name(health_check_class(r->health, c)), "last",
                          health_outcome_name(health_check_outcome(r->health, c)), "reason",
                          health_check_reason(r->health, c), "classMs", (json_int_t)age_ms(r, i->changed_us));

        json_object_set_new(o, "fault", json_string(health_fault_name(health_check_fault(r->health, c))));
        if (strcmp(i->detail, i->reason) != 0)
                json_object_set_new(o, "lastDetail", json_string(i->detail));
        if (i->last_us != VRRP_NEVER)
                json_object_set_new(o, "ageMs", json_integer((json_int_t)age_ms(r, i->last_us)));
        return o;
}

static json_t *checks_json(const struct report *r) {
        json_t *a = json_array();

        for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                if (r->health->params.enabled[c])
                        json_array_append_new(a, check_json(r, c));
        return a;
}

static json_t *clock_json(const struct report *r) {
        static const char *const verdicts[] = { "good", "offset", "unsynchronised", "stale", "unknown" };
        const struct clock_state *s = r->clock;
        char times[128];

        if (!s)
                return json_null();
        clock_both_times(s, r->wall, times, sizeof times);
        return json_pack("{s:s, s:f, s:f, s:f, s:f, s:s, s:s}", "verdict", verdicts[s->verdict],
                         "correctionSeconds", s->correction, "errorBoundSeconds", s->error_bound,
                         "ageSeconds", s->age, "maxOffsetSeconds", r->config->time_max_offset_s, "reason",
                         s->reason, "times", times);
}

static json_t *wrong_clocks_json(const struct report *r) {
        struct clock_findings all;

        report_clock_findings(r, &all);
        return clock_findings_json(&all);
}

static json_t *flag_json(enum etcd_flag f) {
        return f == ETCD_FLAG_UNKNOWN ? json_null() : json_boolean(f == ETCD_FLAG_YES);
}

static json_t *etcd_json(const struct report *r) {
        return !r->etcd ? json_null()
                        : json_pack("{s:o, s:o, s:o}", "hasLeader", flag_json(r->etcd->has_leader),
                                    "isLeader", flag_json(r->etcd->is_leader), "isLearner",
                                    flag_json(r->etcd->is_learner));
}

/* Lists the etcd database sizes, starting with this master. All transports have the same members, so the
 * first one is used. */
static json_t *space_json(const struct report *r) {
        json_t *a = json_array();

        if (r->space.size)
                json_array_append_new(a, etcd_space_json(r->config->node_name, &r->space));
        for (size_t i = 0; r->n_transports && i < r->transports->n_members; i++) {
                const struct report_member *m = &r->transports->members[i];

                if (m->space.size)
                        json_array_append_new(a, etcd_space_json(m->name, &m->space));
        }
        return a;
}

static json_t *history_json(const struct report *r) {
        json_t *a = json_array();

        for (size_t i = 0; i < history_count(r->history); i++) {
                const struct history_event *e = history_at(r->history, i);

                json_array_append_new(a,
                                      json_pack("{s:o, s:s, s:s, s:s, s:s}", "time", time_of(e->wall), "what",
                                                e->what, "from", e->from, "to", e->to, "reason", e->reason));
        }
        return a;
}

static json_t *takeover_json(const struct report *r) {
        json_t *a = json_array();

        for (size_t i = 0; r->takeover && i < r->takeover->n; i++) {
                const struct takeover_problem *p = &r->takeover->v[i];

                json_array_append_new(a, json_pack("{s:s, s:s, s:s, s:s, s:b, s:b}", "kind",
                                                   takeover_kind_name(p->kind), "node", p->node, "seenBy",
                                                   p->seen_by, "message", p->message, "untrusted",
                                                   p->untrusted, "serverInDoubt", p->server_in_doubt));
        }
        return a;
}

static json_t *cluster_json(const struct report *r) {
        const struct config *c = r->config;

        return !c->cluster
                       ? json_null()
                       : json_pack("{s:s, s:s, s:s?}", "certificatesDir", c->cert_dir, "kubernetesVersion",
                                   c->kubernetes_version, "advertiseAddress", c->advertise_address);
}

static json_t *own_components_json(const struct report *r) {
        return r->config->cluster && r->info ? components_json(&r->info->components) : json_null();
}

static int add(json_t *root, const char *key, json_t *value) {
        return json_object_set_new(root, key, value);
}

/* Describes where new connections to the VIP go. Returns null if load balancing is disabled. */
static json_t *balance_json(const struct report *r) {
        json_t *o, *targets;

        if (!r->config->api_load_balancing)
                return json_null();
        o = json_pack("{s:b, s:o, s:s}", "spreads", r->balance && balance_spreads(r->balance), "targets",
                      targets = json_array(), "problem", r->balance_problem);
        for (size_t i = 0; r->balance && i < r->balance->n_targets; i++)
                json_array_append_new(targets, json_string(vrrp_ip_text(&r->balance->targets[i]).v));
        return o;
}

int report_json(const struct report *r, char **ret, size_t *ret_size) {
        json_t *root = json_pack("{s:s, s:s, s:i, s:o, s:I, s:s, s:s}", "version", TRIARCH_VERSION, "node",
                                 r->config->node_name, "pid", (int)getpid(), "time", time_of(r->wall),
                                 "uptimeMs", (json_int_t)age_ms(r, r->started_us), "class",
                                 health_class_name(r->health->published), "reason", r->health->reason);
        const struct facts facts = report_facts(r);
        char *text = NULL;

        if (r->unchecked_since_s)
                (void)add(root, "notCheckedSince",
                          time_of((struct timespec){ .tv_sec = r->unchecked_since_s }));
        if (root && add(root, "vip", r->n_groups ? report_vip_json(r, &r->groups[0]) : json_null()) == 0 &&
            add(root, "vips", report_vips_json(r)) == 0 &&
            add(root, "addressConflicts", report_conflicts_json(&r->conflicts)) == 0 &&
            add(root, "members", report_members_json(r)) == 0 &&
            add(root, "transports", report_transports_json(r)) == 0 &&
            add(root, "fault", json_string(health_fault_name(r->health->fault))) == 0 &&
            add(root, "withheld", json_boolean(r->health->withheld)) == 0 &&
            add(root, "cluster", cluster_json(r)) == 0 && add(root, "checks", checks_json(r)) == 0 &&
            add(root, "clock", clock_json(r)) == 0 && add(root, "etcd", etcd_json(r)) == 0 &&
            add(root, "clockFindings", wrong_clocks_json(r)) == 0 &&
            add(root, "etcdSpace", space_json(r)) == 0 && add(root, "peers", report_peers_json(r)) == 0 &&
            add(root, "loadBalancing", balance_json(r)) == 0 &&
            add(root, "services", report_services_json(r->services)) == 0 &&
            add(root, "nodes", report_nodes_json(r->nodes)) == 0 &&
            add(root, "components", own_components_json(r)) == 0 &&
            add(root, "takeoverProblems", takeover_json(r)) == 0 &&
            add(root, "unknown", facts_json(&facts)) == 0 && add(root, "history", history_json(r)) == 0)
                text = json_dumps(root, JSON_INDENT(2));
        json_decref(root);
        if (!text)
                return -ENOMEM;
        *ret = text;
        *ret_size = strlen(text);
        return 0;
}
