#include "agent/diagnostics/check/address.h"
#include "agent/base/config/local_addresses.h"
#include "agent/base/util/macros.h"
#include "vrrp/link/neighbour.h"

enum { PROBE_MS = 2000 }; /* an ARP proxy delays its answer by up to 0.8 s */

bool check_address_is_unused(const char *address) {
        CLEANUP(local_addresses_done) struct local_addresses all = { 0 };
        struct vrrp_ip ip;
        uint8_t mac[6];

        if (vrrp_ip_parse(address, &ip) < 0 || local_addresses_read(&all) < 0 ||
            local_addresses_find(&all, &ip))
                return false;
        for (const struct local_address *a = all.v; a < all.v + all.n; a++)
                if (a->up && !a->loopback && local_address_subnet_has(a, &ip))
                        return vrrp_neighbour_probe(a->interface, &ip, PROBE_MS, mac) == 0;
        return false;
}
