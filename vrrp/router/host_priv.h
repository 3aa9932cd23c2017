/* The host's internals, for use by the routers: host.c (life cycle, late wake-ups), host_timer.c (the
 * shared timer) and link.c (interfaces and their sockets). */
#ifndef VRRP_ROUTER_HOST_PRIV_H
#define VRRP_ROUTER_HOST_PRIV_H

#include "vrrp/link/announce.h"
#include "vrrp/link/macs.h"
#include "vrrp/link/netlink.h"
#include "vrrp/link/port.h"
#include "vrrp/router/guard.h"
#include "vrrp/router/host.h"

struct vrrp_router;

/* The order of event sources within one iteration of the event loop. */
enum {
        VRRP_AT_ELECTION = SD_EVENT_PRIORITY_IMPORTANT,     /* timer, advertisements */
        VRRP_AT_KERNEL = SD_EVENT_PRIORITY_IMPORTANT + 1,   /* links and addresses */
        VRRP_AT_NEIGHBOUR = SD_EVENT_PRIORITY_IMPORTANT + 2 /* other hosts' claims to a VIP */
};
enum { VRRP_IPV4, VRRP_IPV6, VRRP_FAMILIES };
static inline unsigned vrrp_family(const struct vrrp_ip *a) {
        return a->family == AF_INET6 ? VRRP_IPV6 : VRRP_IPV4;
}

/* An interface, identified by name and shared by all routers on it. It may appear, disappear or be
 * replaced. */
struct vrrp_link {
        struct vrrp_link *next;
        struct vrrp_host *host;
        unsigned refs;
        char name[IF_NAMESIZE];
        struct vrrp_interface now;  /* the last scan, plus this process's own changes since then */
        struct vrrp_interface then; /* the result of a new scan; the thread may write it while `scanning` */
        struct vrrp_job scan_job;
        int scan_error;
        bool scanning;     /* until the result has been applied */
        bool scanned;      /* `now` is the result of a scan */
        unsigned changing; /* jobs that add or remove an address, and that `now` does not reflect yet */
        bool rescan, filters_due;
        bool forwards; /* IPv6: the Router flag of announcements */
        struct {
                int fd; /* -1: none */
                sd_event_source *io;
        } neighbours[VRRP_FAMILIES];
        struct vrrp_port *ports[VRRP_FAMILIES][2]; /* unicast, multicast */
};

struct vrrp_host {
        sd_event *loop;
        struct vrrp_queue *queue;
        struct vrrp_netlink netlink; /* only for the queue's jobs */
        struct mnl_socket *events;
        sd_event_source *events_io, *timer, *later, *announce_timer;
        uint64_t armed_us; /* VRRP_NEVER: the timer is off */
        struct vrrp_link *links;
        struct {
                struct vrrp_macs now, then; /* as in struct vrrp_link; events keep `now` current */
                struct vrrp_job job;
                bool rescan;
                unsigned repeats;
        } macs;
        struct vrrp_router *routers; /* linked by next */
        struct vrrp_router **heap;   /* ordered by next_us, the earliest first */
        size_t n_heap, heap_size;
        uint32_t shortest_us; /* shortest interval of all routers */
        struct vrrp_sealed **sealed;
        size_t n_sealed;
        struct vrrp_guard *guard; /* created with the first router that uses a lease */
        struct vrrp_abort *abort; /* aborts the connections of lost VIPs */
        bool abort_told;
        uint64_t late_removals; /* see struct vrrp_router_status */
        /* For all interfaces together, because VLANs and virtual MACs share a port of the switch. */
        struct vrrp_announcer announcers[VRRP_FAMILIES];
        int64_t suspended_us;
        bool waking;
};

/* host.c: detects and handles a resume from suspend (lease rule 1) or a late wake-up (rule 14). Every
 * handler must call it first, before it reads any input. */
void vrrp_host_wake(struct vrrp_host *h);
void vrrp_host_on_io(void *userdata); /* the same, as a callback for transports */
/* Requests a scan of all MAC addresses, which follows any that is in progress. */
void vrrp_host_scan_macs(struct vrrp_host *h);

/* host_timer.c: updates the heap and the timer after r->next_us has changed. */
void vrrp_host_schedule(struct vrrp_host *h, struct vrrp_router *r);
int vrrp_host_heap_add(struct vrrp_host *h, struct vrrp_router *r); /* -ENOMEM */
void vrrp_host_heap_remove(struct vrrp_host *h, struct vrrp_router *r);
int vrrp_host_timer_new(struct vrrp_host *h);

/* group_announce.c */
int vrrp_host_on_announce(sd_event_source *s, uint64_t usec, void *userdata);

/* link.c */
/* Finds a link, or creates it. Until a scan has found the interface, now.ifindex is 0. */
int vrrp_link_get(struct vrrp_host *h, const char *name, struct vrrp_link **ret);
void vrrp_link_put(struct vrrp_link *l); /* accepts NULL */
/* Requests a scan of the interface. Its routers act on the changes when the scan has completed. */
void vrrp_link_scan(struct vrrp_link *l);
void vrrp_link_scan_all(struct vrrp_host *h, bool all); /* !all: only links that had an event */
int vrrp_link_on_events(sd_event_source *s, int fd, uint32_t revents, void *userdata);
/* Returns the raw socket for protocol 112, and opens it if necessary. The caller joins the multicast group.
 */
int vrrp_link_port(struct vrrp_link *l, uint8_t family, bool multicast, struct vrrp_port **ret);
/* Opens the sockets that announce these VIPs and detect other hosts' claims to them. The filter is set in
 * the next iteration of the event loop, because one filter covers the VIPs of all routers. Returns 0 or a
 * negative errno. */
int vrrp_link_watch(struct vrrp_link *l, const struct vrrp_ip *vips, size_t n);
int vrrp_link_on_later(sd_event_source *s, void *userdata);

#endif
