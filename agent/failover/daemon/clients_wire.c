#include "agent/failover/daemon/clients_wire.h"
#include "agent/failover/health/exchange_wire.h"
#include "vrrp/protocol/bytes.h"

static void write_endpoint(struct vrrp_writer *w, const struct vrrp_endpoint *e) {
        vrrp_write_bytes(w, e->ip.b, vrrp_ip_size(&e->ip));
        vrrp_write_uint(w, e->port, 2);
}

size_t clients_encode(const struct clients_page *page, uint8_t buf[CLIENTS_MESSAGE_MAX]) {
        struct vrrp_writer w = { .p = buf, .left = CLIENTS_MESSAGE_MAX };

        vrrp_write_uint(&w, EXCHANGE_VERSION, 1);
        vrrp_write_uint(&w, EXCHANGE_CLIENTS, 1);
        vrrp_write_uint(&w, 0, 8);
        vrrp_write_uint(&w, page->index, 1);
        vrrp_write_uint(&w, page->pages, 1);
        vrrp_write_uint(&w, page->server.ip.family == AF_INET6 ? 6 : 4, 1);
        write_endpoint(&w, &page->server);
        vrrp_write_uint(&w, page->n, 1);
        for (size_t i = 0; i < page->n; i++)
                write_endpoint(&w, &page->clients[i]);
        return CLIENTS_MESSAGE_MAX - w.left;
}

static struct vrrp_endpoint read_endpoint(struct vrrp_reader *r, uint8_t family) {
        struct vrrp_endpoint e = { .ip.family = family == 6 ? AF_INET6 : AF_INET };

        vrrp_read_bytes(r, e.ip.b, vrrp_ip_size(&e.ip));
        e.port = vrrp_read_u16(r);
        return e;
}

bool clients_decode(const uint8_t *body, size_t size, struct clients_page *ret) {
        struct vrrp_reader r = { .p = body, .left = size };
        uint8_t version = vrrp_read_u8(&r), family;

        if (version != EXCHANGE_VERSION || vrrp_read_u8(&r) != EXCHANGE_CLIENTS)
                return false;
        vrrp_read_zero(&r, 8);
        ret->index = vrrp_read_u8(&r);
        ret->pages = vrrp_read_u8(&r);
        family = vrrp_read_u8(&r);
        ret->server = read_endpoint(&r, family);
        ret->n = vrrp_read_u8(&r);
        if ((family != 4 && family != 6) || ret->index >= ret->pages || ret->pages > CLIENTS_PAGES ||
            ret->n > CLIENTS_PER_PAGE)
                return false;
        for (size_t i = 0; i < ret->n; i++)
                ret->clients[i] = read_endpoint(&r, family);
        return !r.bad;
}
