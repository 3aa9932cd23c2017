#include "agent/lifecycle/maintenance/detour.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/ports.h"
#include "agent/lifecycle/maintenance/delay.h"
#include "agent/state/members/list.h"

enum {
        PROMPT_MS = 1000,
        DISTRUST_US = 60000000, /* a slow member also answers in time now and then */
};

static bool has_leader(const struct etcd_client *own) {
        struct etcd_status status;
        struct error unused;

        return etcd_status(own, &status, &unused) == 0 && status.leader;
}

/* Uses the VIP's member list if the local member does not respond. */
static void list_candidates(const struct etcd_client *own, struct etcd_members *ret) {
        char url[CONFIG_URL_SIZE];
        struct vrrp_list listed;
        struct error unused;

        if (etcd_member_list_local(own, ret, &unused) == 0)
                return;
        ret->n = 0;
        if (members_load(TRIARCH_MEMBERS_FILE, &listed, NULL) < 0)
                return;
        for (; ret->n < listed.n && ret->n < ETCD_MAX_MEMBERS; ret->n++) {
                const struct vrrp_list_member *from = &listed.v[ret->n];
                struct etcd_member *to = &ret->v[ret->n];

                snprintf(to->name, sizeof to->name, "%s", from->name);
                snprintf(to->client_url, sizeof to->client_url, "%.255s",
                         config_url(vrrp_ip_text(&from->address).v, PORT_ETCD_CLIENTS, url));
        }
}

/* A master that was removed must not take the lock of its former cluster. */
static bool lists_master(struct etcd_client client, const char *url, const char *name) {
        struct etcd_members members;
        struct error unused;

        client.endpoint = url;
        if (etcd_member_list(&client, &members, &unused) < 0)
                return false;
        for (size_t i = 0; i < members.n; i++)
                if (!strcmp(members.v[i].name, name))
                        return true;
        return false;
}

static void find_other(const struct config *c, const struct standby_state *agent,
                       const struct etcd_client *own, struct facts_etcd *x) {
        struct etcd_members all;

        list_candidates(own, &all);
        for (const struct etcd_member *m = all.v; m < all.v + all.n && !*x->detour; m++) {
                if (!*m->client_url || !strcmp(m->name, c->node_name) || delay_is_noticeable(agent, m->name))
                        continue;
                if (lists_master(*own, m->client_url, c->node_name))
                        snprintf(x->detour, sizeof x->detour, "%s", m->client_url);
        }
}

void detour_choose(const struct config *c, bool by_operator, struct facts_etcd *x) {
        CLEANUP(standby_done) struct standby_state agent = { 0 };
        struct etcd_client own = x->client;
        const bool distrusted = *x->detour && facts_now_us() < x->detour_until_us;
        struct etcd_members members;
        struct error unused;

        *x->detour = '\0';
        if (c->etcd_external.endpoints.n) /* etcd_own_pick() chooses among those */
                return;
        own.timeout_ms = PROMPT_MS;
        standby_read(c, &agent);
        if (!distrusted && !delay_is_noticeable(&agent, NULL)) {
                if (etcd_member_list(&own, &members, &unused) == 0)
                        return;
                x->detour_until_us = facts_now_us() + DISTRUST_US;
        }
        if (by_operator || has_leader(&own))
                find_other(c, &agent, &own, x);
}

int detour_open(struct facts_etcd *x, const struct config *c, struct error *e) {
        int r = facts_etcd_init(x, c, e);

        if (r < 0)
                return r;
        detour_choose(c, true, x);
        x->client = facts_store(x);
        return 0;
}
