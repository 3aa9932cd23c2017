#include "vrrp/protocol/pack.h"

bool vrrp_pack_add(struct vrrp_pack *p, const struct vrrp_packed *m) {
        struct vrrp_writer w = { .p = p->v + p->size, .left = sizeof p->v - p->size };

        vrrp_write_uint(&w, m->group, 4);
        vrrp_write_uint(&w, m->type, 1);
        vrrp_write_uint(&w, m->size, 2);
        vrrp_write_bytes(&w, m->body, m->size);
        if (!w.bad)
                p->size = sizeof p->v - w.left;
        return !w.bad;
}

bool vrrp_pack_next(struct vrrp_reader *r, struct vrrp_packed *ret) {
        if (r->left == 0)
                return false;
        ret->group = vrrp_read_u32(r);
        ret->type = vrrp_read_u8(r);
        ret->size = vrrp_read_u16(r);
        ret->body = vrrp_read(r, ret->size);
        r->bad = r->bad || ret->group == 0;
        return !r->bad;
}
