#include "agent/failover/status/info_wire.h"
#include "agent/failover/health/exchange_wire.h"
#include "agent/failover/health/wire_text.h"
#include "agent/failover/status/subjects.h"
#include <sys/param.h>

enum { FLAG_IPV6 = 1, FLAG_SERVICE = 2 };
enum { NUMBER_SIZE = 5, SHARED_BITS = (1 << SUBJECTS_SHARED) - 1 };
constexpr uint64_t NUMBER_MAX = (UINT64_C(1) << 8 * NUMBER_SIZE) - 1;

static void write_number(struct vrrp_writer *w, uint64_t n) {
        vrrp_write_uint(w, MIN(n, NUMBER_MAX), NUMBER_SIZE);
}

static void write_conflicts(struct vrrp_writer *w, const struct conflicts *all) {
        const size_t n = all->n < INFO_CONFLICTS ? all->n : INFO_CONFLICTS;

        vrrp_write_uint(w, n, 1);
        for (const struct conflict *c = all->v; c < all->v + n; c++) {
                vrrp_write_uint(
                        w, (c->address.family == AF_INET6 ? FLAG_IPV6 : 0) | (c->service ? FLAG_SERVICE : 0),
                        1);
                vrrp_write_bytes(w, c->address.b, vrrp_ip_size(&c->address));
                vrrp_write_bytes(w, c->mac, sizeof c->mac);
        }
}

size_t info_encode(const struct member_info *info, uint8_t buf[INFO_MESSAGE_MAX]) {
        struct vrrp_writer w = { .p = buf, .left = INFO_MESSAGE_MAX };

        vrrp_write_uint(&w, EXCHANGE_VERSION, 1);
        vrrp_write_uint(&w, EXCHANGE_INFO, 1);
        vrrp_write_uint(&w, 0, 8);
        wire_text_write(&w, info->version);
        wire_text_write(&w, info->kubernetes);
        wire_text_write(&w, info->certificate);
        write_number(&w, (uint64_t)info->certificate_ends_s);
        vrrp_write_uint(&w, info->takes_snapshots, 1);
        write_number(&w, (uint64_t)info->snapshot_s);
        vrrp_write_uint(&w, info->n_groups, 1);
        for (const struct info_group *g = info->groups; g < info->groups + info->n_groups; g++) {
                vrrp_write_uint(&w, g->vrid, 1);
                vrrp_write_uint(&w, g->holds, 1);
                write_number(&w, g->age_ms);
                wire_text_write(&w, g->reason);
        }
        vrrp_write_uint(&w, info->registration, 1);
        for (unsigned i = 0; i < COMPONENTS; i++) {
                vrrp_write_uint(&w, info->components.v[i].state, 1);
                vrrp_write_uint(&w, info->components.v[i].leader, 1);
        }
        write_conflicts(&w, &info->conflicts);
        vrrp_write_uint(&w, info->missing & SHARED_BITS, 1);
        return INFO_MESSAGE_MAX - w.left;
}

static unsigned read_enum(struct vrrp_reader *r, unsigned values) {
        const unsigned value = vrrp_read_u8(r);

        return value < values ? value : 0;
}

static void read_components(struct vrrp_reader *r, struct member_info *ret) {
        ret->registration = read_enum(r, REGISTRATION_STATES);
        for (unsigned i = 0; i < COMPONENTS; i++) {
                ret->components.v[i].state = read_enum(r, COMPONENT_STATES);
                ret->components.v[i].leader = read_enum(r, LEADER_STATES);
        }
}

static void read_conflicts(struct vrrp_reader *r, struct conflicts *ret) {
        for (unsigned n = vrrp_read_u8(r); n > 0; n--) {
                const uint8_t flags = vrrp_read_u8(r);
                struct conflict c = { .address.family = flags & FLAG_IPV6 ? AF_INET6 : AF_INET,
                                      .service = flags & FLAG_SERVICE };

                vrrp_read_bytes(r, c.address.b, vrrp_ip_size(&c.address));
                vrrp_read_bytes(r, c.mac, sizeof c.mac);
                conflicts_add(ret, &c);
        }
}

bool info_decode(const uint8_t *body, size_t size, struct member_info *ret) {
        struct vrrp_reader r = { .p = body, .left = size };
        uint8_t version = vrrp_read_u8(&r);

        if (version != EXCHANGE_VERSION || vrrp_read_u8(&r) != EXCHANGE_INFO)
                return false;
        memset(ret, 0, sizeof *ret);
        vrrp_read_zero(&r, 8);
        wire_text_read(&r, ret->version, sizeof ret->version);
        wire_text_read(&r, ret->kubernetes, sizeof ret->kubernetes);
        wire_text_read(&r, ret->certificate, sizeof ret->certificate);
        ret->certificate_ends_s = (int64_t)vrrp_read_uint(&r, NUMBER_SIZE);
        ret->takes_snapshots = vrrp_read_u8(&r) & 1;
        ret->snapshot_s = (int64_t)vrrp_read_uint(&r, NUMBER_SIZE);
        if ((ret->n_groups = vrrp_read_u8(&r)) > INFO_GROUPS)
                return false;
        for (struct info_group *g = ret->groups; g < ret->groups + ret->n_groups; g++) {
                g->vrid = vrrp_read_u8(&r);
                g->holds = vrrp_read_u8(&r) & 1;
                g->age_ms = vrrp_read_uint(&r, NUMBER_SIZE);
                wire_text_read(&r, g->reason, sizeof g->reason);
        }
        if (r.left > 0)
                read_components(&r, ret);
        if (r.left > 0)
                read_conflicts(&r, &ret->conflicts);
        if (r.left > 0)
                ret->missing = vrrp_read_u8(&r) & SHARED_BITS;
        return !r.bad;
}

const struct info_group *info_group(const struct member_info *info, uint8_t vrid) {
        for (size_t i = 0; info && i < info->n_groups; i++)
                if (info->groups[i].vrid == vrid)
                        return &info->groups[i];
        return NULL;
}
