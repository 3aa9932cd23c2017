#include "agent/cli/status/report.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/time_text.h"
#include "agent/failover/status/report.h"

static json_t *clean_string(const char *s) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *f = open_memstream(&text, &size);

        if (!f)
                return NULL;
        clean_print(f, s, false);
        fclose(f);
        return json_string(text);
}

/* Returns a deep copy with sanitized strings. Names and reasons come from other machines, and must not be
 * able to inject lines into the output. */
static json_t *clean_copy(const json_t *o) {
        json_t *copy;
        const char *key;
        json_t *value;
        size_t i;

        if (json_is_string(o))
                return clean_string(json_string_value(o));
        copy = json_copy((json_t *)o);
        if (json_is_object(o))
                json_object_foreach((json_t *)o, key, value)
                        json_object_set_new(copy, key, clean_copy(value));
        else
                json_array_foreach(o, i, value) json_array_set_new(copy, i, clean_copy(value));
        return copy;
}

/* Allocates *n elements that the report owns. Without memory, sets *n to 0. */
static void *allocate(struct status_report *r, size_t *n, size_t size) {
        void *v;

        if (*n == 0)
                return NULL;
        v = ARRAY_RESIZE(r->lists.v, r->lists.n + 1) ? calloc(*n, size) : NULL;
        if (!v) {
                r->out_of_memory = true;
                *n = 0;
                return NULL;
        }
        r->lists.v[r->lists.n++] = v;
        return v;
}

/* Fills a STATUS_LIST from a JSON array. The expression `value` converts the element `item`. */
#define READ_LIST(r, list, array, value)                                                                     \
        do {                                                                                                 \
                (list).n = json_array_size(array);                                                           \
                (list).v = allocate(r, &(list).n, sizeof *(list).v);                                         \
                for (size_t i_ = 0; i_ < (list).n; i_++) {                                                   \
                        const json_t *item = json_array_get(array, i_);                                      \
                        (list).v[i_] = (value);                                                              \
                }                                                                                            \
        } while (0)

static bool has(const json_t *o, const char *key, const char *value) {
        return !strcmp(json_text(o, key), value);
}

static const char *read_string(const json_t *o) {
        return json_string_value(o) ?: "";
}

static enum status_flag read_flag(const json_t *o) {
        if (json_is_boolean(o))
                return json_is_true(o) ? STATUS_FLAG_YES : STATUS_FLAG_NO;
        return json_is_null(o) ? STATUS_FLAG_UNKNOWN : STATUS_FLAG_ABSENT;
}

static struct status_health_check read_check(const json_t *o) {
        return (struct status_health_check){
                .name = json_text(o, "name"),
                .class = json_text(o, "class"),
                .reason = json_text(o, "reason"),
                .last = json_text(o, "last"),
                .last_detail = json_text(o, "lastDetail"),
                .last_ok = has(o, "last", "ok"),
        };
}

static struct status_node_health read_health(struct status_report *r, const json_t *o) {
        struct status_node_health x = {
                .class = json_text(o, "class"),
                .reason = json_text(o, "reason"),
                .fault = health_fault_read(json_text(o, "fault"), json_text(o, "reason")),
        };

        READ_LIST(r, x.checks, json_object_get(o, "checks"), read_check(item));
        return x;
}

/* ---- the VIP ---- */

static struct status_router read_router(struct status_report *r, const json_t *o) {
        struct status_router x = {
                .address = json_text(o, "address"),
                .interface = json_text(o, "interface"),
                .owner = json_text(o, "owner"),
                .owner_name = json_text(o, "ownerName"),
                .promised_to = json_text(o, "promisedTo"),
                .problem = json_text(o, "problem"),
                .obstacle = json_text(o, "obstacle"),
                .id = json_int(o, "virtualRouterID"),
                .state_ms = json_int(o, "stateMs"),
                .priority = json_int(o, "priority"),
                .priority_configured = json_int(o, "priorityConfigured"),
                .majority = json_int(o, "majority"),
                .members = json_int(o, "members"),
                .generation = json_int(o, "generation"),
                .lease_ms = json_int(o, "leaseMs"),
                .standby = json_flag(o, "standby"),
                .state = json_text(o, *json_text(o, "phase") ? "phase" : "state"),
                .active = has(o, "state", "active"),
                .majority_election = has(o, "election", "majority"),
                .link_down = json_is_false(json_object_get(o, "linkUp")),
        };

        READ_LIST(r, x.addresses, json_object_get(o, "addresses"), read_string(item));
        return x;
}

static struct status_decision read_decision(const json_t *member) {
        const json_t *decision = json_object_get(member, "decision");

        return (struct status_decision){
                .rank = json_text(member, "rank"),
                .cause = json_text(member, "rankCause"),
                .message = json_text(decision, "message"),
                .wait_ms = json_int(decision, "waitMs"),
                .penalty_ms = json_int(member, "penaltyMs"),
                .has_penalty = json_is_integer(json_object_get(member, "penaltyMs")),
        };
}

static struct status_member read_member(struct status_report *r, const json_t *o) {
        const json_t *offset = json_object_get(o, "clockOffsetSeconds");

        return (struct status_member){
                .name = json_text(o, "name"),
                .address = json_text(o, "address"),
                .role = json_text(o, "role"),
                .version = json_text(o, "version"),
                .priority = json_int(o, "priority"),
                .key_id = json_int(o, "keyID"),
                .generation = json_int(o, "generation"),
                .age_ms = json_int(o, "ageMs"),
                .self = json_flag(o, "self"),
                .session = json_flag(o, "session"),
                .witness = json_flag(o, "witness"),
                .standby = json_flag(o, "standby"),
                .maintenance = json_flag(o, "upkeep"),
                .health = read_health(r, o),
                .components = components_read(json_object_get(o, "components")),
                .registration = registration_read(json_text(o, "registration")),
                .decision = read_decision(o),
                .has_age = json_is_integer(json_object_get(o, "ageMs")),
                .has_clock_offset = json_is_real(offset),
                .clock_offset_s = json_real_value(offset),
        };
}

static struct status_peer read_peer(const json_t *o) {
        return (struct status_peer){
                .name = json_text(o, "name"),
                .address = json_text(o, "address"),
                .class = json_text(o, "class"),
                .priority = json_int(o, "priority"),
                .age_ms = json_int(o, "ageMs"),
        };
}

static struct status_transport read_transport(const json_t *o) {
        const json_t *refused = json_object_get(o, "refused"), *age = json_object_get(o, "generationAgeMs");

        return (struct status_transport){
                .interface = json_text(o, "interface"),
                .key_file = json_text(o, "keyFile"),
                .keys_problem = json_text(o, "keysProblem"),
                .generation_age_ms = json_is_integer(age) ? json_integer_value(age) : -1,
                .unknown_sender = { json_int(refused, "stranger"), json_int(o, "unknownSenderAgeMs") },
                .unauthenticated = { json_int(refused, "key") + json_int(refused, "tag"),
                                     json_int(o, "unauthenticatedAgeMs") },
        };
}

static void read_takeover(const json_t *list, struct takeover_problems *ret) {
        for (; ret->n < json_array_size(list) && ret->n < TAKEOVER_PROBLEMS_MAX; ret->n++) {
                const json_t *o = json_array_get(list, ret->n);
                struct takeover_problem *p = &ret->v[ret->n];

                p->kind = takeover_kind_parse(json_text(o, "kind"));
                snprintf(p->node, sizeof p->node, "%s", json_text(o, "node"));
                snprintf(p->seen_by, sizeof p->seen_by, "%s", json_text(o, "seenBy"));
                snprintf(p->message, sizeof p->message, "%s", json_text(o, "message"));
                p->untrusted = json_flag(o, "untrusted");
                p->server_in_doubt = json_flag(o, "serverInDoubt");
        }
}

static void read_vip(struct status_report *r, const json_t *o) {
        const json_t *first = json_object_get(o, "vip");

        report_conflicts_read(json_object_get(o, "addressConflicts"), &r->conflicts);
        r->vip_self = json_text(first, "self");
        r->vip_standby = json_flag(first, "standby");
        READ_LIST(r, r->routers, json_object_get(o, "vips"), read_router(r, item));
        READ_LIST(r, r->members, json_object_get(o, "members"), read_member(r, item));
        READ_LIST(r, r->peers, json_object_get(o, "peers"), read_peer(item));
        READ_LIST(r, r->transports, json_object_get(o, "transports"), read_transport(item));
        read_takeover(json_object_get(o, "takeoverProblems"), &r->takeover);
}

/* ---- the cluster ---- */

struct status_space status_space_read(const json_t *o) {
        return (struct status_space){
                .name = json_text(o, "name"),
                .usage.size = (uint64_t)json_int(o, "sizeBytes"),
                .usage.in_use = (uint64_t)json_int(o, "inUseBytes"),
                .usage.quota = (uint64_t)json_int(o, "quotaBytes"),
                .data_near_quota = has(o, "warning", "data"),
                .file_near_quota = has(o, "warning", "file"),
        };
}

static void read_etcd(struct status_report *r, const json_t *o) {
        const json_t *etcd = json_object_get(o, "etcd"), *space = json_object_get(o, "etcdSpace");

        r->etcd.present = json_is_object(etcd);
        r->etcd.is_learner = json_flag(etcd, "isLearner");
        r->etcd.has_leader = read_flag(json_object_get(etcd, "hasLeader"));
        r->etcd.is_leader = read_flag(json_object_get(etcd, "isLeader"));
        r->has_space = json_is_array(space);
        READ_LIST(r, r->space, space, status_space_read(item));
}

static struct status_service_address read_address(struct status_report *r, const json_t *o) {
        struct status_service_address x = {
                .address = json_text(o, "address"),
                .service = json_text(o, "service"),
                .policy = json_text(o, "policy"),
                .owner = json_text(o, "owner"),
                .message = json_text(o, "message"),
                .class_reason = json_text(o, "classReason"),
                .degraded_here = has(o, "reason", "degraded") && has(o, "class", "degraded"),
        };

        READ_LIST(r, x.shared_with, json_object_get(o, "sharedWith"), read_string(item));
        return x;
}

static struct status_refusal read_refusal(const json_t *o) {
        return (struct status_refusal){
                .service = json_text(o, "service"),
                .message = json_text(o, "message"),
        };
}

static struct status_services read_services(struct status_report *r, const json_t *o) {
        struct status_services x = {
                .configured = json_is_object(o),
                .problem = json_text(o, "problem"),
                .warning = json_text(o, "warning"),
                .refused = json_int(o, "refused"),
                .known = json_flag(o, "servicesKnown"),
        };

        READ_LIST(r, x.addresses, json_object_get(o, "addresses"), read_address(r, item));
        READ_LIST(r, x.refusals, json_object_get(o, "refusals"), read_refusal(item));
        return x;
}

static void read_cluster(struct status_report *r, const json_t *o) {
        const json_t *cluster = json_object_get(o, "cluster"), *nodes = json_object_get(o, "nodes");
        const json_t *balance = json_object_get(o, "loadBalancing");

        r->kubernetes = json_is_object(cluster);
        r->advertise_address = json_text(cluster, "advertiseAddress");
        r->has_nodes = loss_state_read(nodes, &r->nodes) == 0;
        r->nodes_unknown = r->kubernetes && json_is_null(nodes);
        r->balance.spreads = json_flag(balance, "spreads");
        r->balance.problem = json_text(balance, "problem");
        READ_LIST(r, r->balance.targets, json_object_get(balance, "targets"), read_string(item));
        r->services = read_services(r, json_object_get(o, "services"));
}

/* ---- the report ---- */

static struct status_event read_event(const json_t *o) {
        return (struct status_event){
                .time = json_text(o, "time"),
                .what = json_text(o, "what"),
                .from = json_text(o, "from"),
                .to = json_text(o, "to"),
                .reason = json_text(o, "reason"),
        };
}

static void read_node(struct status_report *r, const json_t *o) {
        const json_t *clock = json_object_get(o, "clock");

        r->node = json_text(o, "node");
        r->version = json_text(o, "version");
        r->uptime_ms = json_int(o, "uptimeMs");
        r->unchecked_since_s = time_text_seconds(json_text(o, "notCheckedSince"));
        r->health = read_health(r, o);
        r->facts = facts_read(json_object_get(o, "unknown"));
        r->components = components_read(json_object_get(o, "components"));
        r->clock_faulty = json_is_object(clock) && !has(clock, "verdict", "good");
        r->clock_times = json_text(clock, "times");
        clock_findings_read(json_object_get(o, "clockFindings"), &r->clocks);
        READ_LIST(r, r->history, json_object_get(o, "history"), read_event(item));
}

int status_report_read(json_t *o, enum status_strings strings, struct status_report *ret, struct error *e) {
        *ret = (struct status_report){ .source =
                                               strings == STATUS_SANITIZED ? clean_copy(o) : json_incref(o) };
        read_node(ret, ret->source);
        read_vip(ret, ret->source);
        read_etcd(ret, ret->source);
        read_cluster(ret, ret->source);
        return !ret->source || ret->out_of_memory ? error_memory(e) : 0;
}

void status_report_done(struct status_report *r) {
        for (size_t i = 0; i < r->lists.n; i++)
                free(r->lists.v[i]);
        free(r->lists.v);
        json_decref(r->source);
}

size_t status_reachable(const struct status_report *r) {
        size_t n = 0;

        for (size_t i = 0; i < r->members.n; i++)
                n += r->members.v[i].self || r->members.v[i].session;
        return n;
}

bool status_quorum_lost(const struct status_report *r) {
        /* If etcd has a leader, the other masters are running, and only their agents are unreachable. */
        if (r->etcd.has_leader == STATUS_FLAG_YES)
                return false;
        if (r->etcd.has_leader == STATUS_FLAG_NO)
                return true;
        return r->members.n > 0 && status_reachable(r) <= r->members.n / 2;
}

bool status_api_may_respond(const struct status_report *r) {
        for (size_t i = 0; i < r->health.checks.n; i++) {
                const struct status_health_check *check = &r->health.checks.v[i];

                /* After a single failed probe, the findings would be unknown for no reason. */
                if (check->last_ok || !strcmp(check->class, "healthy"))
                        continue;
                if (!strcmp(check->name, "apiServer") || !strcmp(check->name, "etcd"))
                        return false;
        }
        return !status_quorum_lost(r);
}
