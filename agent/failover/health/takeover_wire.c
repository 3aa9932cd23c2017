#include "agent/failover/health/takeover_wire.h"
#include "agent/failover/health/exchange_wire.h"
#include "agent/failover/health/wire_text.h"

constexpr uint32_t FNV_BASIS = 2166136261;
constexpr uint32_t FNV_PRIME = 16777619;
enum { LEADS = 1, WITHDREW = 2, READS_STALL = 4, READS_QUICK = 8, STUCK = 16, RELIEVED = 32 };

uint32_t takeover_checksum(uint8_t vrid, const struct vrrp_ip *vip) {
        uint32_t hash = (FNV_BASIS ^ vrid) * FNV_PRIME;

        for (size_t i = 0; i < vrrp_ip_size(vip); i++)
                hash = (hash ^ vip->b[i]) * FNV_PRIME;
        return hash;
}

static void write_answers(struct vrrp_writer *w, const struct takeover_answers *a) {
        vrrp_write_uint(w, a->holder, 8);
        vrrp_write_uint(w, a->vip, 1);
        vrrp_write_uint(w, a->n_nodes, 1);
        for (size_t i = 0; i < a->n_nodes; i++) {
                vrrp_write_uint(w, a->nodes[i].id, 8);
                vrrp_write_uint(w, a->nodes[i].answer, 1);
        }
}

static void write_rest(struct vrrp_writer *w, uint8_t routes, const struct takeover_roles *roles) {
        static const unsigned reads[] = { [TAKEOVER_READS_STALL] = READS_STALL,
                                          [TAKEOVER_READS_QUICK] = READS_QUICK };
        const unsigned flags = (roles->leads ? LEADS : 0U) | (roles->withdrew ? WITHDREW : 0U) |
                               reads[roles->reads] | (roles->stuck ? STUCK : 0U) |
                               (roles->relieved ? RELIEVED : 0U);

        if (!routes && !flags && !roles->fault && !roles->fsync_ms && !roles->pause_s)
                return;
        vrrp_write_uint(w, routes, 1);
        vrrp_write_uint(w, flags, 1);
        vrrp_write_uint(w, roles->fault, 1);
        vrrp_write_uint(w, roles->fsync_ms, 2);
        if (roles->pause_s)
                vrrp_write_uint(w, roles->pause_s, 2);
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
        if (report->answers.present)
                write_answers(&w, &report->answers);
        write_rest(&w, report->routes, &report->roles);
        return TAKEOVER_MESSAGE_MAX - w.left;
}

static enum takeover_answer read_answer(struct vrrp_reader *r) {
        const uint8_t answer = vrrp_read_u8(r);

        return answer < TAKEOVER_ANSWERS ? (enum takeover_answer)answer : TAKEOVER_ANSWER_NONE;
}

/* Reads from a copy of the reader, because a message is also valid without this part. */
static struct takeover_answers read_answers(struct vrrp_reader *from) {
        struct vrrp_reader r = *from;
        struct takeover_answers a = { .present = true };

        a.holder = vrrp_read_u64(&r);
        a.vip = read_answer(&r);
        a.n_nodes = vrrp_read_u8(&r);
        r.bad |= a.n_nodes > VRRP_LIST_MEMBERS;
        for (size_t i = 0; i < a.n_nodes && !r.bad; i++) {
                a.nodes[i].id = vrrp_read_u64(&r);
                a.nodes[i].answer = read_answer(&r);
        }
        if (r.bad)
                return (struct takeover_answers){ 0 };
        *from = r;
        return a;
}

static enum takeover_reads reads_of(uint8_t flags) {
        if (flags & READS_STALL)
                return TAKEOVER_READS_STALL;
        return flags & READS_QUICK ? TAKEOVER_READS_QUICK : TAKEOVER_READS_NONE;
}

static struct takeover_roles read_roles(struct vrrp_reader r) {
        const uint8_t flags = vrrp_read_u8(&r), fault = vrrp_read_u8(&r);
        struct takeover_roles roles = { .leads = flags & LEADS,
                                        .withdrew = flags & WITHDREW,
                                        .stuck = flags & STUCK,
                                        .relieved = flags & RELIEVED,
                                        .reads = reads_of(flags),
                                        .fault = fault < ROLE_FAULTS ? (enum role_fault)fault
                                                                     : ROLE_FAULT_NONE,
                                        .fsync_ms = vrrp_read_u16(&r) };

        if (r.left >= sizeof roles.pause_s)
                roles.pause_s = vrrp_read_u16(&r);
        return r.bad ? (struct takeover_roles){ 0 } : roles;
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
        ret->answers = read_answers(&r);
        ret->routes = r.left ? vrrp_read_u8(&r) : 0;
        ret->roles = read_roles(r);
        return !r.bad;
}
