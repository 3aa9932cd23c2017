/* The checks for serviceAddresses. */
#include "agent/failover/services/availability.h"
#include "agent/setup/preflight/checks.h"
#include <net/if.h>

struct run {
        struct preflight *p;
        const struct preflight_check *check;
};

static void add_finding(void *userdata, bool error, const char *text) {
        const struct run *r = userdata;

        preflight_add(r->p, error ? r->check->level : PREFLIGHT_WARNING, r->check->name, "%s", text);
}

void preflight_pool_library(struct preflight *p, const struct preflight_check *c) {
        struct run run = { p, c };

        if (p->ctx->config->pool.n > 0 && !p->ctx->worker && !p->ctx->config->witness)
                pool_check_machine(&(struct pool_findings){ add_finding, &run });
}

void preflight_pool(struct preflight *p, const struct preflight_check *c) {
        const struct config *config = p->ctx->config;
        const struct vip_config *vip = config_vip(config);
        struct run run = { p, c };

        if (!p->rerun && vip && vip->interface && if_nametoindex(vip->interface))
                pool_check_network(vip, &(struct pool){ 0 }, &config->pool,
                                   &(struct pool_findings){ add_finding, &run });
}
