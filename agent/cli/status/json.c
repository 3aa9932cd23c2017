/* The fields that `triarch status -o json` adds to the agent's report (docs/reference/json.md). */
#include "agent/base/common/time_text.h"
#include "agent/cli/status/priv.h"

static json_t *strings_json(const char *const *v, size_t n) {
        json_t *list = json_array();

        for (size_t i = 0; i < n; i++)
                json_array_append_new(list, json_string(v[i]));
        return list;
}

static json_t *member_json(const struct etcd_member *m, enum status_flag responds) {
        char id[24];

        snprintf(id, sizeof id, "%llx", (unsigned long long)m->id);
        return json_pack("{s:s, s:s, s:s, s:b, s:s, s:s, s:o*}", "id", id, "name", m->name, "role",
                         m->learner ? "learner" : "voter", "started", *m->name != '\0', "peerURL",
                         m->peer_url, "clientURL", m->client_url, "responds",
                         responds == STATUS_FLAG_ABSENT ? NULL : json_boolean(responds == STATUS_FLAG_YES));
}

static json_t *voters_json(const struct status_voters *v) {
        if (!v->compared)
                return json_null();
        return json_pack("{s:o, s:o, s:b}", "etcdOnly", strings_json(v->etcd_only.v, v->etcd_only.n),
                         "addressOnly", strings_json(v->vip_only.v, v->vip_only.n), "minority", v->minority);
}

static json_t *members_json(const struct status_etcd *etcd) {
        json_t *list;

        if (etcd->listing == STATUS_MEMBERS_NO_ACCESS)
                return json_null();
        if (etcd->listing == STATUS_MEMBERS_FAILED)
                return json_pack("{s:s}", "error", etcd->error.message);
        list = json_array();
        for (size_t i = 0; i < etcd->members.n; i++)
                json_array_append_new(list, member_json(&etcd->members.v[i], etcd->responds[i]));
        return json_pack("{s:o, s:o}", "members", list, "differ", voters_json(&etcd->voters));
}

static json_t *repair_json(const struct status_repair *r) {
        if (!r->state)
                return json_null();
        return json_pack("{s:s, s:s, s:s, s:s}", "state", r->state, "node", r->node, "problem", r->problem,
                         "advice", r->advice);
}

static json_t *recovery_json(const struct status_recovery *r) {
        if (!r->cause)
                return json_null();
        return json_pack("{s:s, s:s, s:s}", "cause", r->cause, "problem", r->problem, "advice", r->advice);
}

static json_t *pods_json(const struct status_pods *pods) {
        json_t *list = json_array();

        for (const struct status_pod *p = pods->v; p < pods->v + pods->n; p++)
                json_array_append_new(list, json_pack("{s:s, s:s}", "name", p->name, "cause", p->cause));
        return list;
}

static void add_space(json_t *o, const struct status_etcd *etcd) {
        json_object_set_new(o, "etcdFull",
                            etcd->nospace ? json_pack("{s:s}", "why", etcd->nospace_why) : json_null());
        for (const struct status_space *m = etcd->space; m < etcd->space + etcd->n_space; m++)
                json_array_append_new(json_object_get(o, "etcdSpace"), etcd_space_json(m->name, &m->usage));
}

static json_t *cert_json(const struct status_cert *c) {
        char text[TIME_TEXT_SIZE];

        time_text((struct timespec){ .tv_sec = c->leaf.ends }, text);
        return json_pack("{s:s, s:s, s:b, s:s, s:I}", "name", c->leaf.name, "file", c->leaf.path, "authority",
                         c->authority, "notAfter", text, "daysLeft", (json_int_t)c->days_left);
}

static json_t *certs_json(const struct status_certs *certs) {
        json_t *list = certs->known ? json_array() : json_null();

        for (size_t i = 0; i < certs->n; i++)
                json_array_append_new(list, cert_json(&certs->v[i]));
        return list;
}

static json_t *snapshot_json(const struct status_snapshot *s) {
        if (!s->expected)
                return json_null();
        if (!s->exists)
                return json_pack("{s:n, s:n}", "file", "ageSeconds");
        return json_pack("{s:s, s:I}", "file", s->file, "ageSeconds", (json_int_t)s->age_s);
}

static void add_rollout(json_t *o, const struct status_rollout *rollout) {
        json_object_set(o, "configuration", rollout->json ?: json_null());
        /* The agent reads the version only at startup, and an upgrade does not restart the agent. */
        if (rollout->kubernetes_version)
                json_object_set_new(json_object_get(o, "cluster"), "kubernetesVersion",
                                    json_string(rollout->kubernetes_version));
}

static json_t *capacity_json(const struct capacity *x) {
        return json_pack("{s:I, s:o, s:b, s:o}", "nodes", (json_int_t)x->nodes, "maxNodes",
                         x->max_nodes == UINT_MAX ? json_null() : json_integer(x->max_nodes), "podNetworkLow",
                         x->pod_network_low, "defaultLimits", strings_json(x->defaults, x->n_defaults));
}

static json_t *addon_json(const struct status_addon *a) {
        const struct addon_health *h = &a->health;

        return json_pack("{s:s, s:s, s:i, s:i, s:s, s:o*}", "name", h->name, "state",
                         addon_state_name(h->state), "ready", h->ready, "desired", h->desired, "cause",
                         h->cause, "ignoredPolicies",
                         a->policies_counted ? json_integer((json_int_t)a->ignored_policies) : NULL);
}

static json_t *addons_json(const struct status_addons *addons) {
        json_t *list = addons->known ? json_array() : json_null();

        for (size_t i = 0; i < addons->n; i++)
                json_array_append_new(list, addon_json(&addons->v[i]));
        return list;
}

static json_t *shutdown_json(const struct status_shutdown *s) {
        if (s->state == SHUTDOWN_NONE)
                return json_null();
        return json_pack("{s:s, s:i, s:i}", "state", shutdown_state_word(s->state), "nodes", s->nodes,
                         "restarted", s->restarted);
}

static json_t *endpoint_json(const struct status_endpoint *endpoint) {
        if (!*endpoint->url)
                return json_null();
        return json_pack("{s:s, s:b, s:s}", "url", endpoint->url, "ready", endpoint->ready, "reason",
                         endpoint->failure);
}

static json_t *masters_json(const struct status *s) {
        json_t *list = json_array();
        struct status_cluster c;

        status_masters_read(s, &c);
        for (const struct status_master *m = c.masters; m < c.masters + c.n; m++)
                json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:s}", "name", m->name, "address",
                                                      m->address, "health", status_health_name(m->health),
                                                      "reason", m->reason));
        return list;
}

const char *status_check_word(enum status_check state) {
        static const char *const words[] = { "healthy", "degraded", "unavailable", "unknown" };

        return words[state];
}

static json_t *verdict_json(const struct status *s) {
        struct status_verdict v;
        const enum status_check state = status_check(s, &v);

        return json_pack("{s:s, s:o?, s:s}", "state", status_check_word(state), "failureTolerance",
                         v.tolerance < 0 ? NULL : json_integer(v.tolerance), "message", v.line);
}

void status_json_add(json_t *o, const struct status *s) {
        const struct status_findings *found = &s->found;
        const struct facts facts = status_facts(s);

        json_object_set_new(o, "etcdMembers", members_json(&found->etcd));
        json_object_set_new(o, "quorumLost", json_boolean(status_quorum_lost(s->report)));
        json_object_set_new(o, "etcdRepair", repair_json(&found->repair));
        json_object_set_new(o, "recoveryNeeded", recovery_json(&found->recovery));
        json_object_set_new(o, "startFailures", pods_json(&found->pods));
        add_space(o, &found->etcd);
        json_object_set_new(o, "certificates", certs_json(&found->certs));
        json_object_set_new(o, "snapshot", snapshot_json(&found->snapshot));
        add_rollout(o, &found->rollout);
        json_object_set_new(o, "kubernetesEndOfLife", json_string(found->end_of_life.date) ?: json_null());
        json_object_set_new(o, "capacity",
                            found->has_capacity ? capacity_json(&found->capacity) : json_null());
        json_object_set_new(o, "addons", addons_json(&found->addons));
        json_object_set_new(o, "shutdown", shutdown_json(&found->shutdown));
        json_object_set_new(o, "endpoint", endpoint_json(&found->endpoint));
        json_object_set_new(o, "nodeFindings", node_findings_json(&found->nodes));
        json_object_set_new(o, "unknown", facts_json(&facts));
        json_object_set_new(o, "masters", masters_json(s));
        json_object_set_new(o, "verdict", verdict_json(s));
}
