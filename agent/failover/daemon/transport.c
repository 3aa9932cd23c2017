/* The sealed transports. There is one per interface, with a member list that all its groups share. */
#include "agent/failover/daemon/priv.h"
#include "agent/failover/daemon/services.h"
#include "agent/state/members/list.h"
#include <errno.h>

enum { CHALLENGES_PER_INTERVAL = 4 };

/* ---- opening ---- */

static struct agent_transport *find(struct agent *a, const char *interface) {
        for (size_t i = 0; i < a->n_transports; i++)
                if (!strcmp(a->transports[i]->vip->interface, interface))
                        return a->transports[i];
        return NULL;
}

static uint32_t fastest_us(const struct agent *a, const char *interface) {
        uint32_t least = UINT32_MAX;

        for (size_t i = 0; i < a->config->vips.n; i++) {
                const struct vip_config *v = &a->config->vips.items[i];

                if (v->transport == VIP_TRANSPORT_SEALED &&
                    (!v->interface || !strcmp(v->interface, interface)) && v->interval_us < least)
                        least = v->interval_us;
        }
        return least;
}

/* Opens sockets for all members, or for as many as is possible now. */
void agent_transport_connect(struct agent_transport *t) {
        int r = vrrp_sealed_set_list(t->sealed, &t->list);
        char text[HISTORY_REASON];

        if (r < 0 && !t->incomplete) {
                snprintf(text, sizeof text, "failed to open a socket for at least one member, retrying: %s",
                         strerror(-r));
                agent_note(t->agent, LOG_WARNING, "notice", text);
        }
        t->incomplete = r < 0;
}

static int open_sealed(struct agent_transport *t, struct error *e) {
        const struct vrrp_list_member *self = vrrp_list_find(&t->list, t->self);
        struct vrrp_sealed_params p = {
                .interface = t->vip->interface,
                .port = t->vip->port,
                .self = t->self,
                .challenge_gap_us = fastest_us(t->agent, t->vip->interface) / CHALLENGES_PER_INTERVAL,
        };
        struct vrrp_keyring *ring = NULL;
        int r;

        static_assert((int)CONFIG_CLUSTER_TAG == (int)VRRP_SEAL_CLUSTER, "the cluster tag sizes must match");
        config_cluster_tag(t->agent->config, p.cluster);
        if (self)
                p.address = self->address;
        else if ((r = vrrp_ip_parse(t->agent->config->advertise_address, &p.address)) < 0)
                return error_set(e, EXIT_FAILED, "the node IP of this machine is unknown");
        t->address = p.address;
        if ((r = vrrp_keyring_new(&t->keys->keys, &ring)) == 0 &&
            (r = vrrp_host_sealed(t->agent->host, &p, ring, &t->sealed)) < 0)
                vrrp_keyring_free(ring);
        if (r == 0) {
                agent_transport_connect(t);
                r = agent_exchange_join(t->agent, t);
        }
        if (r == 0)
                return 0;
        error_set(e, EXIT_FAILED, "failed to start the sealed transport on %s (%s, port %u): %s", p.interface,
                  vrrp_ip_text(&p.address).v, p.port, strerror(-r));
        return r == -ENODEV || r == -EADDRNOTAVAIL ? 1 : r; /* 1: it may appear later */
}

static int new_transport(struct agent *a, const struct vip_config *v, struct agent_transport **ret,
                         struct error *e) {
        struct agent_transport *t;

        if (a->n_transports == AGENT_TRANSPORTS)
                return error_set(e, EXIT_FAILED,
                                 "groups with the sealed transport can use at most %d interfaces",
                                 AGENT_TRANSPORTS);
        t = calloc(1, sizeof *t);
        if (!t)
                return error_memory(e);
        *t = (struct agent_transport){ .agent = a, .vip = v, .keys = agent_keys_find(a, v->key_file) };
        a->transports[a->n_transports++] = *ret = t;
        return 0;
}

int agent_transport_prepare(struct agent *a, const struct vip_config *v, struct error *e) {
        struct agent_transport *t = find(a, v->interface);
        int r;

        if (!t && (r = new_transport(a, v, &t, e)) < 0)
                return r;
        if (t->sealed || t->loading)
                return 0;
        if (!t->keys->good) {
                error_set(e, EXIT_FAILED, "%s", t->keys->problem);
                agent_keys_retry(a);
                return 1;
        }
        if ((r = agent_members_first(t)) < 0)
                error_set(e, EXIT_FAILED, "failed to read the member list: %s", strerror(-r));
        return r < 0;
}

int agent_transport_open(struct agent *a, const struct vip_config *v, struct agent_transport **ret,
                         struct error *e) {
        struct agent_transport *t = find(a, v->interface);
        int r;

        if (!t || *t->problem) {
                error_set(e, EXIT_FAILED, "%s",
                          t ? t->problem : "the node IP is moving to another interface");
                return 1;
        }
        if (!t->sealed) {
                if ((r = open_sealed(t, e)) != 0)
                        return r;
                agent_members_warn(a, v, &t->list);
                if (a->config->cluster) /* the root services may have written another list meanwhile */
                        (void)agent_transport_store(t, &a->root_list);
        }
        *ret = t;
        return 0;
}

void agent_transports_done(struct agent *a) {
        for (size_t i = 0; i < a->n_transports; i++)
                free(a->transports[i]);
}

/* ---- adopting a newer list ---- */

struct store {
        struct agent_transport *t;
        struct vrrp_list list;
        char path[PATH_MAX];
        struct error e;
};

static int store_work(void *arg) {
        struct store *s = arg;

        return members_store(s->path, &s->list, &s->e);
}

static void adopt(struct agent_transport *t, const struct vrrp_list *list) {
        struct agent *a = t->agent;
        char text[HISTORY_REASON];

        t->list = *list;
        agent_members_text(list, text, sizeof text);
        agent_note(a, LOG_NOTICE, "list", text);
        agent_members_warn(a, t->vip, list);
        agent_transport_connect(t);
        for (size_t i = 0; i < a->n_groups; i++)
                if (a->groups[i].router && a->groups[i].transport == t)
                        vrrp_router_list(a->groups[i].router, list);
        agent_services_list(a, t);
        agent_exchange_changed(a);
}

static void store_done(void *arg, int r) {
        CLEANUP(freep) struct store *s = arg;
        char text[HISTORY_REASON];

        if (s->t->storing == s->list.gen)
                s->t->storing = 0;
        if (r < 0) {
                snprintf(text, sizeof text, "%.80s: %.120s", s->path, s->e.message);
                agent_note(s->t->agent, LOG_ERR, "notice", text);
        } else if (s->list.gen > s->t->list.gen)
                adopt(s->t, &s->list);
}

int agent_transport_store(struct agent_transport *t, const struct vrrp_list *list) {
        struct store *s;
        int r;

        if (list->gen <= t->list.gen || list->gen <= t->storing)
                return 0; /* this list is already stored or being stored */
        agent_services_storing(t->agent, t, list);
        if (!(s = calloc(1, sizeof *s)))
                return -ENOMEM;
        s->t = t;
        s->list = *list;
        memcpy(s->path, t->path, sizeof s->path);
        r = worker_run(t->agent->worker, &(struct worker_job){ store_work, store_done, free, s });
        if (r < 0)
                free(s);
        else
                t->storing = list->gen;
        return r;
}
