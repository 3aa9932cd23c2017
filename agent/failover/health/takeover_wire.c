#include "agent/failover/health/takeover_wire.h"
#include "agent/failover/health/exchange_wire.h"
#include "agent/failover/health/wire_text.h"

#define FNV_BASIS UINT32_C(2166136261)
#define FNV_PRIME UINT32_C(16777619)

uint32_t takeover_checksum(uint8_t vrid, const struct vrrp_ip *vip) {
        uint32_t hash = (FNV_BASIS ^ vrid) * FNV_PRIME;

        for (size_t i = 0; i < vrrp_ip_size(vip); i++)
                hash = (hash ^ vip->b[i]) * FNV_PRIME;
        return hash;
}

size_t takeover_encode(const struct takeover_report *report, uint8_t buf[TAKEOVER_MESSAGE_MAX]) {
        struct vrrp_writer w = { .p = buf, .left = TAKEOVER_MESSAGE_MAX };

        vrrp_write_uint(&w, EXCHANGE_VERSION, 1);
        vrrp_write_uint(&w, EXCHANGE_TAKEOVER, 1);
        vrrp_write_uint(&w, 0, 8);
        for (size_t i = 0; i < TAKEOVER_PORTS; i++)
                vrrp_write_uint(&w, report->ports[i], 2);
        vrrp_write_uint(&w, report->vips, 4);
        vrrp_write_uint(&w, report->n_blocked, 1);
        for (size_t i = 0; i < report->n_blocked; i++) {
                vrrp_write_uint(&w, report->blocked[i].id, 8);
                vrrp_write_uint(&w, report->blocked[i].kinds, 1);
        }
        wire_text_write(&w, report->not_ready);
        return TAKEOVER_MESSAGE_MAX - w.left;
}

bool takeover_decode(const uint8_t *body, size_t size, struct takeover_report *ret) {
        struct vrrp_reader r = { .p = body, .left = size };
        uint8_t version = vrrp_read_u8(&r);

        if (version != EXCHANGE_VERSION || vrrp_read_u8(&r) != EXCHANGE_TAKEOVER)
                return false;
        vrrp_read_zero(&r, 8);
        for (size_t i = 0; i < TAKEOVER_PORTS; i++)
                ret->ports[i] = vrrp_read_u16(&r);
        ret->vips = vrrp_read_u32(&r);
        ret->n_blocked = vrrp_read_u8(&r);
        if (ret->n_blocked > VRRP_LIST_MEMBERS)
                return false;
        for (size_t i = 0; i < ret->n_blocked; i++) {
                ret->blocked[i].id = vrrp_read_u64(&r);
                ret->blocked[i].kinds = vrrp_read_u8(&r);
        }
        wire_text_read(&r, ret->not_ready, sizeof ret->not_ready);
        return !r.bad;
}
