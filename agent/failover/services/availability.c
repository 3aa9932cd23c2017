#include "agent/failover/services/availability.h"
#include "agent/base/clients/kube_watch.h"
#include "agent/base/common/jread.h"
#include "agent/base/config/local_addresses.h"
#include "agent/base/config/vip_network.h"
#include "agent/failover/services/service.h"
#include "vrrp/link/address.h"
#include "vrrp/link/neighbour.h"
#include <dlfcn.h>
#include <pthread.h>
#include <stdarg.h>

enum { PROBE_MS = 1000 };

static void report(const struct pool_findings *findings, bool error, const char *fmt, ...) PRINTF_LIKE(3, 4);
static void report(const struct pool_findings *findings, bool error, const char *fmt, ...) {
        char text[768];
        va_list ap;

        va_start(ap, fmt);
        vsnprintf(text, sizeof text, fmt, ap);
        va_end(ap);
        findings->add(findings->userdata, error, text);
}

/* Tells whether the address is in `a` but not in `b`. */
static bool only_in(const struct pool *a, const struct pool *b, const struct vrrp_ip *ip) {
        return pool_find(a, ip) >= 0 && pool_find(b, ip) < 0;
}

void pool_check_machine(const struct pool_findings *findings) {
        void *library = dlopen("libnftables.so.1", RTLD_LAZY | RTLD_LOCAL);

        if (library)
                dlclose(library);
        else
                report(findings, true,
                       "serviceAddresses needs libnftables.so.1 on every master. Install libnftables1, or "
                       "nftables on Fedora and RHEL");
}

/* ---- the network ---- */

struct probe {
        const char *interface;
        const struct vrrp_ip *ip;
        pthread_t thread;
        bool in_thread;
        uint8_t mac[6];
        int result;
};

static void *run_probe(void *arg) {
        struct probe *p = arg;

        p->result = vrrp_neighbour_probe(p->interface, p->ip, PROBE_MS, p->mac);
        return NULL;
}

static void report_probe(const struct probe *p, const struct pool_findings *findings) {
        const struct vrrp_ip_text ip = vrrp_ip_text(p->ip);
        const uint8_t *m = p->mac;

        if (vrrp_address_is_here(p->ip))
                report(findings, true,
                       "serviceAddresses: %s is already assigned to this machine. Choose unused addresses",
                       ip.v);
        else if (p->result > 0)
                report(findings, true,
                       "serviceAddresses: %s is already in use by %02x:%02x:%02x:%02x:%02x:%02x on %s. "
                       "Choose "
                       "unused addresses",
                       ip.v, m[0], m[1], m[2], m[3], m[4], m[5], p->interface);
        else if (p->result < 0)
                report(findings, false, "serviceAddresses: failed to check whether %s is in use on %s: %s",
                       ip.v, p->interface, strerror(-p->result));
}

/* Returns the interface whose network has the address, `preferred` if there are several, or NULL. */
static const char *interface_for(const struct local_addresses *all, const char *preferred,
                                 const struct vrrp_ip *ip) {
        const char *found = NULL;

        for (size_t i = 0; i < all->n && found != preferred; i++)
                if (local_address_subnet_has(&all->v[i], ip))
                        found = !strcmp(all->v[i].interface, preferred) ? preferred : all->v[i].interface;
        return found;
}

static void check_links(const struct vip_config *vip, const struct pool *from, const struct pool *to,
                        const struct pool_findings *findings) {
        const char *interface = vip->interface;
        CLEANUP(local_addresses_done) struct local_addresses all = { 0 };

        if (local_addresses_read(&all) < 0)
                return;
        for (size_t i = 0; i < to->n;) {
                const char *found = interface_for(&all, interface, &to->v[i]);
                char range[POOL_RANGE_SIZE];

                if (found == interface || pool_find(from, &to->v[i]) >= 0 ||
                    config_outside_vip_network(vip, &to->v[i])) {
                        i++;
                        continue;
                }
                i = pool_range(to, i, range);
                report(findings, false,
                       "serviceAddresses: %s is in no network of the VIP's interface %s%s%s. Clients will "
                       "probably not reach it. Choose addresses in a network of %s",
                       range, interface, found ? ", but in that of " : "", found ? found : "", interface);
        }
}

void pool_check_network(const struct vip_config *vip, const struct pool *from, const struct pool *to,
                        const struct pool_findings *findings) {
        struct probe probes[POOL_MAX];
        size_t n = 0;

        check_links(vip, from, to, findings);
        for (size_t i = 0; i < to->n; i++)
                if (pool_find(from, &to->v[i]) < 0)
                        probes[n++] = (struct probe){ .interface = vip->interface, .ip = &to->v[i] };
        for (size_t i = 0; i < n; i++)
                probes[i].in_thread = pthread_create(&probes[i].thread, NULL, run_probe, &probes[i]) == 0;
        for (size_t i = 0; i < n; i++) {
                if (probes[i].in_thread)
                        pthread_join(probes[i].thread, NULL);
                else
                        run_probe(&probes[i]);
                report_probe(&probes[i], findings);
        }
}

/* ---- the VIPs ---- */

static void check_moves(const struct vip_list *vips, const struct pool *pool,
                        const struct pool_findings *findings) {
        for (size_t g = 0; g < vips->n; g++)
                for (size_t i = 0; i < pool->n; i++)
                        if (config_is_vip(&vips->items[g], &pool->v[i]))
                                report(findings, true,
                                       "%s cannot move between vip.address and serviceAddresses in one "
                                       "change. "
                                       "Remove it with one change, and add it with a second",
                                       vrrp_ip_text(&pool->v[i]).v);
}

void pool_check_vips(const struct config *from, const struct config *to,
                     const struct pool_findings *findings) {
        check_moves(&from->vips, &to->pool, findings);
        check_moves(&to->vips, &from->pool, findings);
}

/* ---- the cluster ---- */

struct change {
        const struct pool *from, *to;
        const struct pool_findings *findings;
};

static bool is_added(const struct change *c, const char *text) {
        struct vrrp_ip ip;

        return text && vrrp_ip_parse(text, &ip) == 0 && only_in(c->to, c->from, &ip);
}

static int check_node(void *userdata, const json_t *node, bool deleted) {
        const struct change *c = userdata;
        const json_t *entry;
        size_t i;

        (void)deleted;
        json_array_foreach(json_at(node, "status", "addresses"), i, entry) {
                if (is_added(c, json_text(entry, "address")))
                        report(c->findings, true,
                               "serviceAddresses: %s is an address of the node %.253s. Choose unused "
                               "addresses",
                               json_text(entry, "address"),
                               json_text(json_object_get(node, "metadata"), "name"));
        }
        return 0;
}

static int check_service(void *userdata, const json_t *object, bool deleted) {
        const json_t *meta = json_object_get(object, "metadata"), *entry;
        const struct change *c = userdata;
        struct service s;
        size_t i;

        (void)deleted;
        json_array_foreach(json_at(object, "spec", "externalIPs"), i, entry) {
                if (is_added(c, json_string_value(entry)))
                        report(c->findings, true,
                               "serviceAddresses: %s is in spec.externalIPs of the Service %.63s/%.63s. "
                               "Remove it "
                               "there, or choose unused addresses",
                               json_string_value(entry), json_text(meta, "namespace"),
                               json_text(meta, "name"));
        }
        if (!service_parse(object, false, &s))
                return 0;
        for (size_t f = 0; f < FAMILIES; f++)
                if (only_in(c->from, c->to, &s.current[f]))
                        report(c->findings, true,
                               "serviceAddresses: %s cannot be removed, because it is assigned to the "
                               "Service %s. "
                               "Delete the Service or give it another address first",
                               vrrp_ip_text(&s.current[f]).v, s.name);
        return 0;
}

int pool_check_cluster(struct kube *k, const struct pool *from, const struct pool *to,
                       const struct pool_findings *findings, struct error *e) {
        const struct kube_ref nodes = { .api_version = "v1", .kind = "Node" };
        const struct kube_ref services = { .api_version = "v1", .kind = "Service" };
        struct change c = { from, to, findings };
        int r = kube_each(k, &nodes, check_node, &c, NULL, e);

        return r < 0 ? r : kube_each(k, &services, check_service, &c, NULL, e);
}
