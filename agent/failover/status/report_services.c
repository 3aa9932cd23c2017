#include "agent/failover/status/report.h"

const char *report_services_warning(const struct report_services *s) {
        for (size_t i = 0; s && i < s->n; i++)
                if (*s->v[i].service && placement_drops_traffic(s->v[i].reason))
                        return "the traffic to a Service address is dropped";
        return s && *s->problem ? "this master cannot serve the Service addresses" : NULL;
}

/* ---- JSON ---- */

static json_t *shared_json(const struct service_table *t, const struct vrrp_ip *ip) {
        json_t *names = json_array();

        for (size_t i = 0; t && i < t->n_shared; i++)
                if (vrrp_ip_equal(&t->shared[i].ip, ip))
                        json_array_append_new(names, json_string(t->shared[i].service));
        return names;
}

static json_t *address_json(const struct service_table *t, const struct report_service_address *a) {
        return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:b, s:s, s:s, s:o}", "address",
                         vrrp_ip_text(&a->ip).v, "service", a->service, "policy", a->policy, "owner",
                         a->owner, "reason", placement_reason_word(a->reason), "message",
                         placement_reason_text(a->reason), "available", !placement_drops_traffic(a->reason),
                         "class", health_class_name(placement_class(a->health)), "classReason",
                         placement_health_text(a->health), "sharedWith", shared_json(t, &a->ip));
}

static json_t *refusal_json(const struct table_refusal *r) {
        char text[REFUSAL_TEXT_SIZE];

        return json_pack("{s:s, s:s, s:s}", "service", r->service, "reason", refusal_word(r->refusal.kind),
                         "message", refusal_text(&r->refusal, text));
}

json_t *report_services_json(const struct report_services *s) {
        json_t *addresses, *refusals;

        if (!s)
                return json_null();
        addresses = json_array();
        refusals = json_array();
        for (size_t i = 0; i < s->n; i++)
                json_array_append_new(addresses, address_json(s->table, &s->v[i]));
        for (size_t i = 0; s->table && i < s->table->n_refusals; i++)
                json_array_append_new(refusals, refusal_json(&s->table->refusals[i]));
        return json_pack("{s:o, s:b, s:o, s:I, s:s, s:s?}", "addresses", addresses, "servicesKnown",
                         s->table != NULL, "refusals", refusals, "refused",
                         (json_int_t)(s->table ? s->table->refused : 0), "problem", s->problem, "warning",
                         report_services_warning(s));
}

/* ---- metrics ---- */

static void info_metric(FILE *f, const struct report_service_address *a) {
        fprintf(f, "triarch_service_address_info{address=\"%s\",service=\"", vrrp_ip_text(&a->ip).v);
        report_metric_label(f, a->service);
        fprintf(f, "\",policy=\"%s\",owner=\"", a->policy);
        report_metric_label(f, a->owner);
        fprintf(f, "\",reason=\"%s\"} 1\n", placement_reason_word(a->reason));
}

void report_services_metrics(FILE *f, const struct report_services *s) {
        if (!s)
                return;
        report_metric_head(
                f, "service_address_info", "gauge",
                "Always 1; the labels give the Service, the holder and the reason for each address.");
        for (size_t i = 0; i < s->n; i++)
                info_metric(f, &s->v[i]);
        report_metric_head(f, "service_address_active", "gauge", "1 if this node holds the Service address.");
        for (size_t i = 0; i < s->n; i++)
                fprintf(f, "triarch_service_address_active{address=\"%s\"} %d\n", vrrp_ip_text(&s->v[i].ip).v,
                        s->v[i].active);
        report_metric_head(f, "service_address_available", "gauge",
                           "1 if the Service address has a holder that does not lack a required local pod.");
        for (size_t i = 0; i < s->n; i++)
                fprintf(f, "triarch_service_address_available{address=\"%s\"} %d\n",
                        vrrp_ip_text(&s->v[i].ip).v, !placement_drops_traffic(s->v[i].reason));
        if (!s->table)
                return;
        report_metric_head(f, "services_refused", "gauge",
                           "Number of Services of type LoadBalancer that did not get the address they need.");
        fprintf(f, "triarch_services_refused %u\n", s->table->refused);
}
