#include "agent/failover/balance/forwarded.h"
#include "agent/machine/host/conntrack.h"

struct search {
        struct forwarded *forwarded;
        const struct vrrp_endpoint *server;
        struct vrrp_endpoint *clients;
        size_t n, max;
};

/* Returns true to have the entry deleted. */
static bool visit(void *userdata, const struct conntrack_entry *entry) {
        struct search *s = userdata;

        if (entry->service.port != s->server->port || !vrrp_ip_equal(&entry->service.ip, &s->server->ip))
                return false;
        for (size_t i = 0; i < s->forwarded->n_failed; i++)
                if (vrrp_ip_equal(&entry->backend.ip, &s->forwarded->failed[i]))
                        return true;
        if (s->n < s->max)
                s->clients[s->n++] = entry->client;
        return false;
}

/* The client's answer finds neither an entry nor a socket here, so the kernel sends a reset. */
static void tickle(void *userdata, const struct conntrack_entry *entry) {
        const struct search *s = userdata;

        s->forwarded->resets++;
        (void)vrrp_tickle_send(s->server, &entry->client, 1);
}

int forwarded_sweep(struct forwarded *f, const struct vrrp_endpoint *server, struct vrrp_endpoint *clients,
                    size_t max) {
        struct search s = { f, server, clients, 0, max };
        int r = conntrack_sweep(CONNTRACK_OPEN, &(struct conntrack_visitor){ visit, tickle, &s });

        /* Without its entry, the next retransmission of an unanswered SYN passes the rules again. */
        if (r >= 0 && (f->diverted || f->n_failed > 0))
                r = conntrack_sweep(CONNTRACK_CONNECTING, &(struct conntrack_visitor){ visit, NULL, &s });
        return r < 0 ? r : (int)s.n;
}

int forwarded_check(void) {
        return forwarded_sweep(&(struct forwarded){ 0 }, &(struct vrrp_endpoint){ 0 }, NULL, 0);
}
