#include "agent/failover/nodes/release.h"
#include "agent/base/common/monotonic.h"
#include "agent/failover/nodes/probe.h"
#include "agent/machine/host/conntrack.h"
#include <poll.h>
#include <sys/param.h>

enum { REST_FACTOR = 4 }; /* a huge table must not keep a core busy */

static bool has_api_servers(const struct loss_notice *n) {
        return n->n_api_servers > 0;
}

static bool has_dead(const struct loss_notice *n) {
        return n->dead.n + n->n_dead_ports > 0;
}

static const struct kind {
        bool (*is_needed)(const struct loss_notice *n);
        bool (*matches)(const struct loss_notice *n, const struct vrrp_endpoint *backend);
        unsigned probe_ms, repeat_ms;
} kinds[RELEASE_KINDS] = {
        /* A lost probe costs such a client only a new connection. */
        [RELEASE_API_SERVERS] = { has_api_servers, loss_notice_is_api_server, 600, 400 },
        /* The probe covers a retransmission of the SYN. */
        [RELEASE_APPLICATIONS] = { has_dead, loss_notice_is_dead, 2500, 2000 },
};

struct sweep {
        const struct kind *kind;
        struct release_open *release;
        const struct loss_notice *notice;
};

static void abandon_probes(struct release_open *r) {
        while (r->n_probes > 0)
                close(r->probes[--r->n_probes].fd);
        ip_set_done(&r->probed);
}

void release_done(struct release *r) {
        for (size_t i = 0; i < RELEASE_KINDS; i++)
                abandon_probes(&r->open[i]);
}

static struct waiting rest_after(int64_t begun_us, unsigned least_ms) {
        const int64_t rest_us = REST_FACTOR * (monotonic_us() - begun_us);

        return wait_begin((uint64_t)MAX(rest_us, least_ms * INT64_C(1000)), 0);
}

/* ---- unanswered SYNs ---- */

static bool is_listed(void *userdata, const struct conntrack_entry *entry) {
        const struct loss_notice *n = ((const struct sweep *)userdata)->notice;

        return ip_set_has(&n->silent, &entry->backend.ip) || ip_set_has(&n->dead, &entry->backend.ip);
}

static int sweep_connecting(struct release *release, const struct loss_notice *notice) {
        const int64_t begun_us = monotonic_us();
        struct sweep s = { .notice = notice };
        const int r =
                conntrack_sweep(CONNTRACK_CONNECTING, &(struct conntrack_visitor){ is_listed, NULL, &s });

        release->connecting = rest_after(begun_us, RELEASE_STEP_MS);
        return r;
}

/* ---- open connections ---- */

/* Uses the port of the connection, which a NetworkPolicy is most likely to allow. Deletes nothing. */
static bool start_probe(void *userdata, const struct conntrack_entry *entry) {
        const struct sweep *s = userdata;
        const struct vrrp_ip *ip = &entry->backend.ip;
        struct release_open *r = s->release;
        int fd;

        if (!s->kind->matches(s->notice, &entry->backend) || !ip_set_add(&r->probed, ip, RELEASE_PROBES))
                return false;
        fd = node_probe_connect(ip, entry->backend.port);
        if (fd >= 0)
                r->probes[r->n_probes++] = (struct release_probe){ *ip, fd };
        else if (!node_probe_is_silence(-fd))
                ip_set_remove(&r->probed, ip);
        return false;
}

static int start_probes(struct sweep *s) {
        const int64_t begun_us = monotonic_us();
        const int r = conntrack_sweep(CONNTRACK_OPEN, &(struct conntrack_visitor){ start_probe, NULL, s });

        if (s->release->probed.n > 0)
                s->release->pause = wait_begin(s->kind->probe_ms * UINT64_C(1000), 0);
        else
                s->release->pause = rest_after(begun_us, s->kind->repeat_ms);
        return r;
}

static bool is_unanswered(int fd) {
        socklen_t size = sizeof(int);
        int error = 0;

        if (poll(&(struct pollfd){ .fd = fd, .events = POLLOUT }, 1, 0) == 0)
                return true;
        getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
        return node_probe_is_silence(error);
}

/* The notice may have changed since the probe began. */
static bool is_dead(void *userdata, const struct conntrack_entry *entry) {
        const struct sweep *s = userdata;

        return ip_set_has(&s->release->probed, &entry->backend.ip) &&
               s->kind->matches(s->notice, &entry->backend);
}

/* By now, the pauses between the client's own retransmissions have grown to many seconds. */
static void tickle(void *userdata, const struct conntrack_entry *entry) {
        (void)userdata;
        (void)vrrp_tickle_send_as(&entry->service, &entry->client);
}

static int finish_probes(struct sweep *s) {
        const int64_t begun_us = monotonic_us();
        struct release_open *r = s->release;
        int released;

        for (const struct release_probe *p = r->probes; p < r->probes + r->n_probes; p++)
                if (!is_unanswered(p->fd))
                        ip_set_remove(&r->probed, &p->ip);
        released = conntrack_sweep(CONNTRACK_OPEN, &(struct conntrack_visitor){ is_dead, tickle, s });
        abandon_probes(r);
        r->pause = rest_after(begun_us, s->kind->repeat_ms);
        return released;
}

static int sweep_open(struct sweep *s) {
        if (!wait_is_over(&s->release->pause))
                return 0;
        if (s->release->probed.n > 0)
                return finish_probes(s);
        return s->kind->is_needed(s->notice) ? start_probes(s) : 0;
}

int release_step(struct release *r, const struct loss_notice *notice) {
        int released = 0;

        if (wait_is_over(&r->connecting)) {
                const int deleted = sweep_connecting(r, notice);

                if (deleted < 0)
                        return deleted;
        }
        for (size_t i = 0; i < RELEASE_KINDS; i++) {
                const int n = sweep_open(&(struct sweep){ &kinds[i], &r->open[i], notice });

                if (n < 0)
                        return n;
                released += n;
        }
        return released;
}
