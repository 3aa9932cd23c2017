#include "vrrp/router/group_priv.h"

#include <errno.h>

enum { NEIGHBOUR_BOUND = 64 };

static const uint8_t families[VRRP_FAMILIES] = { AF_INET, AF_INET6 };

static void close_sockets(struct vrrp_link *l) {
        for (unsigned i = 0; i < VRRP_FAMILIES; i++) {
                l->neighbours[i].io = sd_event_source_disable_unref(l->neighbours[i].io);
                vrrp_queue_close(l->host->queue, l->neighbours[i].fd);
                l->neighbours[i].fd = -1;
                for (unsigned k = 0; k < 2; k++) {
                        vrrp_queue_close(l->host->queue, vrrp_port_detach(l->ports[i][k]));
                        l->ports[i][k] = NULL;
                }
        }
}

static void scan(void *arg);
static void scanned(void *arg);

int vrrp_link_get(struct vrrp_host *h, const char *name, struct vrrp_link **ret) {
        struct vrrp_link *l = h->links;

        while (l && strcmp(l->name, name) != 0)
                l = l->next;
        if (l) {
                l->refs++;
                *ret = l;
                return 0;
        }
        if (!(l = calloc(1, sizeof *l)))
                return -ENOMEM;
        l->refs = 1;
        l->host = h;
        l->next = h->links;
        h->links = l;
        l->neighbours[VRRP_IPV4].fd = l->neighbours[VRRP_IPV6].fd = -1;
        memcpy(l->name, name, strnlen(name, sizeof l->name - 1));
        l->scan_job = (struct vrrp_job){ .work = scan, .done = scanned, .arg = l };
        *ret = l;
        return 0;
}

void vrrp_link_put(struct vrrp_link *l) {
        struct vrrp_link **at;

        if (!l || --l->refs > 0)
                return;
        close_sockets(l);
        at = &l->host->links;
        while (*at != l)
                at = &(*at)->next;
        *at = l->next;
        vrrp_interface_done(&l->now);
        vrrp_interface_done(&l->then);
        free(l);
}

int vrrp_link_port(struct vrrp_link *l, uint8_t family, bool multicast, struct vrrp_port **ret) {
        struct vrrp_port **port = &l->ports[family == AF_INET6][multicast];
        struct vrrp_port_params p = {
                .interface = l->name,
                .ifindex = l->now.ifindex,
                .family = family,
                .multicast = multicast,
                .joins_later = true,
        };
        int r = *port ? 0 : vrrp_port_new(l->host->loop, &p, vrrp_host_on_io, l->host, port);

        *ret = *port;
        return r;
}

static int on_neighbour(sd_event_source *s, int fd, uint32_t revents, void *userdata) {
        struct vrrp_link *l = userdata;
        unsigned family = fd == l->neighbours[VRRP_IPV6].fd ? VRRP_IPV6 : VRRP_IPV4;
        struct vrrp_neighbour seen;

        (void)s;
        (void)revents;
        vrrp_host_wake(l->host);
        for (int i = 0; i < NEIGHBOUR_BOUND && l->neighbours[family].fd == fd &&
                        vrrp_neighbour_receive(fd, families[family], &seen) > 0;
             i++)
                for (struct vrrp_router *r = l->host->routers; r; r = r->next)
                        if (r->carrier == l)
                                vrrp_router_neighbour(r, &seen);
        return 0;
}

static int open_neighbours(struct vrrp_link *l, unsigned family) {
        int fd, r;

        if (l->neighbours[family].fd >= 0 || l->now.ifindex == 0)
                return 0;
        if ((r = vrrp_neighbour_open(l->now.ifindex, families[family], &fd)) < 0)
                return r;
        l->neighbours[family].fd = fd;
        if ((r = sd_event_add_io(l->host->loop, &l->neighbours[family].io, fd, EPOLLIN, on_neighbour, l)) < 0)
                return r;
        return sd_event_source_set_priority(l->neighbours[family].io, VRRP_AT_NEIGHBOUR);
}

static size_t count_vips(const struct vrrp_link *l) {
        size_t n = 0;

        for (const struct vrrp_router *r = l->host->routers; r; r = r->next)
                n += r->carrier == l ? r->p.n_vips : 0;
        return n;
}

/* Sets the filters of both families to the VIPs of the link's routers. */
static void set_filters(struct vrrp_link *l) {
        size_t n = count_vips(l), k = 0;
        CLEANUP(freep) struct vrrp_ip *all = calloc(n + 1, sizeof *all);

        l->filters_due = !all; /* out of memory: retry later */
        if (!all)
                return;
        for (const struct vrrp_router *o = l->host->routers; o; o = o->next)
                for (size_t i = 0; o->carrier == l && i < o->p.n_vips; i++)
                        all[k++] = o->p.vips[i];
        for (unsigned f = 0; f < VRRP_FAMILIES; f++)
                if (l->neighbours[f].fd >= 0)
                        vrrp_neighbour_watch(l->neighbours[f].fd, families[f], all, n);
}

int vrrp_link_on_later(sd_event_source *s, void *userdata) {
        struct vrrp_host *h = userdata;

        (void)s;
        vrrp_host_wake(h);
        for (struct vrrp_link *l = h->links; l; l = l->next)
                if (l->filters_due)
                        set_filters(l);
        return 0;
}

int vrrp_link_watch(struct vrrp_link *l, const struct vrrp_ip *vips, size_t n) {
        int r = 0;

        for (size_t i = 0; i < n && r >= 0; i++)
                r = open_neighbours(l, vrrp_family(&vips[i]));
        if (r >= 0)
                l->forwards = vrrp_neighbour_forwards(l->name);
        l->filters_due = true;
        sd_event_source_set_enabled(l->host->later, SD_EVENT_ONESHOT);
        return r;
}

/* Makes the routers leave that can no longer use the link. They do so while l->now still describes the old
 * interface, so that a resignation may still be sent. */
static void leave_all(struct vrrp_link *l) {
        for (struct vrrp_router *r = l->host->routers; r; r = r->next)
                if (r->link == l)
                        vrrp_router_leave_if_unusable(r, &l->then);
}

/* Checks whether a removal is pending that must still find the old interface in l->now, for example after a
 * rename. */
static bool removal_needs_old_state(const struct vrrp_link *l) {
        if (l->then.ifindex == l->now.ifindex)
                return false;
        for (const struct vrrp_router *r = l->host->routers; r; r = r->next)
                if (r->link == l && vrrp_router_awaits(r, VRRP_CHANGE_RELEASE))
                        return true;
        return false;
}

/* Closes the sockets of an interface that is gone. The routers open new ones as soon as its replacement is
 * usable. */
static void close_all(struct vrrp_link *l) {
        for (struct vrrp_router *r = l->host->routers; r; r = r->next)
                if (r->link == l && r->open)
                        vrrp_router_close(r);
        close_sockets(l);
}

struct membership {
        int fd;
        uint8_t family;
        unsigned ifindex;
};

static void rejoin(void *data) {
        const struct membership *m = data;

        (void)vrrp_port_rejoin(m->fd, m->family, m->ifindex);
}

/* Applies the new scan, and rejoins the multicast groups if necessary. The kernel leaves them when the
 * link goes down, and leaves the IPv6 groups when the MTU drops below 1280. */
static void adopt(struct vrrp_link *l) {
        bool other = l->then.ifindex != l->now.ifindex,
             came = (l->then.running && !l->now.running) || l->then.mtu > l->now.mtu;
        struct vrrp_interface before;

        if (other)
                close_all(l);
        before = l->now;
        l->now = l->then;
        l->then = before; /* the next scan reuses its memory */
        for (unsigned i = 0; i < VRRP_FAMILIES && came && !other; i++)
                if (l->ports[i][1]) {
                        struct membership m = { vrrp_port_fd(l->ports[i][1]), families[i], l->now.ifindex };

                        vrrp_queue_post(l->host->queue, rejoin, &m, sizeof m);
                }
        l->scanned = true;
}

static void scan(void *arg) {
        struct vrrp_link *l = arg;

        l->scan_error = vrrp_netlink_scan(&l->host->netlink, l->name, &l->then);
}

static void apply_scan(struct vrrp_link *l) {
        const int error = l->scan_error;

        if (error == 0) {
                leave_all(l);
                if (removal_needs_old_state(l)) {
                        l->rescan = true;
                        return;
                }
                adopt(l);
        }
        for (struct vrrp_router *r = l->host->routers; r; r = r->next)
                if (r->link == l || r->carrier == l)
                        vrrp_router_scanned(r, l, error);
}

static void scanned(void *arg) {
        struct vrrp_link *l = arg;

        apply_scan(l);
        l->scanning = false;
        if (l->rescan && l->refs > 1)
                vrrp_link_scan(l);
        vrrp_link_put(l);
}

void vrrp_link_scan(struct vrrp_link *l) {
        l->rescan = l->scanning;
        if (l->scanning)
                return;
        l->scanning = true;
        l->refs++;
        vrrp_queue_submit(l->host->queue, &l->scan_job);
}

void vrrp_link_scan_all(struct vrrp_host *h, bool all) {
        for (struct vrrp_link *l = h->links; l; l = l->next)
                if (all || l->rescan)
                        vrrp_link_scan(l);
}

/* Checks whether an event may be newer than a job whose result is not yet part of l->now. */
static bool may_overtake_job(const struct vrrp_link *l, const struct vrrp_nl *m) {
        if (m->kind == VRRP_NL_LINK)
                return l->scanning &&
                       (m->ifindex == l->now.ifindex || strcmp(m->name, l->name) == 0 || l->now.ifindex == 0);
        return l->scanning || (l->changing > 0 && m->ifindex == l->now.ifindex);
}

/* Checks whether an event changes the known state. Other events, such as a lifetime refresh, cause no
 * scan. */
static bool changes_state(const struct vrrp_link *l, const struct vrrp_nl *m) {
        const struct vrrp_interface *now = &l->now;
        const struct vrrp_found *f;

        if (m->kind == VRRP_NL_LINK)
                return m->ifindex == now->ifindex
                               ? m->removed || m->running != now->running || m->mtu != now->mtu ||
                                         (m->port ? m->master : 0) != now->port_of ||
                                         memcmp(m->mac, now->mac, sizeof m->mac) != 0 ||
                                         strcmp(m->name, l->name) != 0
                               : !m->removed && strcmp(m->name, l->name) == 0;
        if (m->kind != VRRP_NL_ADDRESS || m->ifindex != now->ifindex)
                return false;
        f = vrrp_interface_find(now, &m->address, m->prefix);
        if (m->removed)
                return f != NULL;
        return !f || f->unusable != m->unusable || f->secondary != m->secondary;
}

static void on_event(const struct vrrp_nl *m, void *userdata) {
        struct vrrp_host *h = userdata;

        for (struct vrrp_link *l = h->links; l; l = l->next)
                l->rescan |= may_overtake_job(l, m) || changes_state(l, m);
        vrrp_macs_update(&h->macs.now, m);
        if (m->kind == VRRP_NL_LINK && h->macs.job.busy) /* its result may be older than the event */
                vrrp_host_scan_macs(h);
}

int vrrp_link_on_events(sd_event_source *s, int fd, uint32_t revents, void *userdata) {
        struct vrrp_host *h = userdata;
        int r;

        (void)s;
        (void)fd;
        (void)revents;
        vrrp_host_wake(h);
        r = vrrp_netlink_read(h->events, on_event, h);
        vrrp_link_scan_all(h, r < 0); /* -ENOBUFS: events were lost, so scan all links */
        if (r < 0)
                vrrp_host_scan_macs(h);
        return 0;
}
