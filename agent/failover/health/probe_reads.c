#include "agent/failover/health/probe_reads.h"

enum { BODY_SIZE = 64 }; /* only the status matters */

static enum read_result result_of(const struct http_result *r) {
        if (r->failure == HTTP_TIMEOUT)
                return READ_FAILED;
        if (r->failure != HTTP_ANSWERED)
                return READ_DOWN;
        if (r->status == 200)
                return READ_COMPLETED;
        return r->status >= 500 ? READ_FAILED : READ_REFUSED;
}

static void on_result(void *userdata, const struct http_result *r) {
        const enum read_result result = result_of(r);
        struct read_call *c = userdata;
        struct reads_probe *p = c->probe;

        c->call = NULL;
        p->request.fresh = r->failure == HTTP_ANSWERED && r->status == 401;
        if (result != READ_FAILED)
                reads_probe_reset(p);
        p->done(p->userdata, result, c->started_us);
}

int reads_probe_start(struct reads_probe *p, struct http *http, const struct config *c, uint64_t now_us) {
        const struct http_check *check = &c->health.api_server;
        struct read_call *call = &p->calls[p->next++ % READS_PENDING];
        char url[CONFIG_URL_SIZE];

        snprintf(p->url, sizeof p->url,
                 "%s/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/" READS_LEASE,
                 config_url(c->advertise_address, c->bind_port, url));
        p->request = (struct http_request){ .url = p->url,
                                            .ca_file = check->ca_file,
                                            .cert_file = check->cert_file,
                                            .key_file = check->key_file,
                                            .timeout_us = READS_TIMEOUT_US,
                                            .fresh = p->request.fresh,
                                            .max_body = BODY_SIZE };
        http_call_free(call->call);
        *call = (struct read_call){ .probe = p, .started_us = now_us };
        return http_get(http, &p->request, on_result, call, &call->call);
}

void reads_probe_reset(struct reads_probe *p) {
        for (size_t i = 0; i < READS_PENDING; i++)
                http_call_free(TAKE_PTR(p->calls[i].call));
}
