/* The control plane endpoint of a cluster without a VIP, and the masters behind it. */
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/cli/status/priv.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/state/members/masters.h"

static enum status_health health_of(const struct master_probe *p, bool etcd_fails) {
        if (!p->runs && !p->api_runs)
                return p->self ? STATUS_FAILED : STATUS_UNREACHABLE;
        if (!p->serves && !p->witness)
                return STATUS_FAILED;
        return etcd_fails ? STATUS_DEGRADED : STATUS_HEALTHY;
}

static struct status_probed_master judge_master(const struct master_probe *p, bool external_etcd) {
        const bool etcd_fails = !external_etcd && !p->in_sync;
        struct status_probed_master m = { .probe = *p, .health = health_of(p, etcd_fails) };

        /* etcd comes first, because an API server is not ready without its member. */
        if (etcd_fails) {
                m.fault = HEALTH_FAULT_ETCD;
                snprintf(m.reason, sizeof m.reason, "etcd: %s", p->etcd_why);
        } else if (m.health != STATUS_HEALTHY) {
                m.fault = HEALTH_FAULT_API_SERVER;
                snprintf(m.reason, sizeof m.reason, "apiServer: %s", p->api_why);
        }
        clean_blank(m.reason);
        return m;
}

void status_endpoint_judge(const struct cluster_probe *probe, struct status_endpoint *ret) {
        ret->n = 0;
        for (const struct master_probe *p = probe->v; p < probe->v + probe->n; p++)
                if (p->votes || probe->external)
                        ret->masters[ret->n++] = judge_master(p, probe->external);
}

static bool list_masters(const struct status_etcd *etcd, const struct config *c, struct etcd_members *ret) {
        struct facts_etcd x;
        struct error e;

        if (etcd->listing != STATUS_MEMBERS_LISTED)
                return false;
        if (c->etcd_external.endpoints.n == 0) {
                *ret = etcd->members;
                return true;
        }
        if (facts_etcd_init(&x, c, &e) < 0)
                return false;
        x.client.timeout_ms = PROBE_TIMEOUT_MS;
        return masters_list(c, &x.client, ret, &e) == 0;
}

void status_endpoint_collect(struct status *s, const struct config *c) {
        struct status_endpoint *endpoint = &s->found.endpoint;
        struct fact *fact = &s->found.facts.v[SUBJECT_ENDPOINT];
        struct etcd_members masters;
        struct cluster_probe probe;
        struct error e;

        if (config_vip(c)) {
                *fact = fact_skipped(FACT_DISABLED);
                return;
        }
        if (access(TRIARCH_HEALTH_KEY, R_OK) < 0) {
                *fact = status_fact_failed("failed to read " TRIARCH_HEALTH_KEY);
                return;
        }
        *fact = fact_good();
        config_endpoint_url(c, endpoint->url);
        endpoint->ready = probe_endpoint(c, endpoint->failure);
        if (!list_masters(&s->found.etcd, c, &masters) || probe_master_at(c, &masters, &probe, &e) < 0)
                return;
        status_endpoint_judge(&probe, endpoint);
        for (const struct master_probe *p = probe.v; p < probe.v + probe.n; p++)
                endpoint->is_master |=
                        !strcmp(c->endpoint_host, p->address) || !strcmp(c->endpoint_host, p->name);
}

void status_endpoint_text(FILE *f, const struct status_endpoint *endpoint) {
        if (endpoint->ready)
                clean_line(f, "endpoint %s is ready", endpoint->url);
        else if (*endpoint->url)
                clean_line(f, "endpoint %s fails: %s", endpoint->url, endpoint->failure);
}
