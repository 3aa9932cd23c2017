#include "agent/state/members/lost.h"
#include "agent/base/common/jread.h"
#include "agent/state/members/list.h"
#include <errno.h>
#include <sys/param.h>

enum {
        JUMP = 1000,  /* more generations than the lost machines can have created on their own */
        SLOT = 64,    /* generations for one master's recovery and the joins that follow */
        LISTS = 1024, /* changes of the list that a master may have missed */
        PER_SECOND = LISTS * VRRP_LIST_MEMBERS * SLOT, /* until 2242, a generation also fits into a double */
};

static int machine_from_json(const json_t *o, struct lost_machine *m) {
        const struct vrrp_list_member *own;
        json_t *knows = NULL;
        uint64_t id = 0;
        const struct jread_field fields[] = {
                JFIELD_ID("id", &id),
                JFIELD_OBJECT("knows", &knows),
                { 0 },
        };
        int r;

        if ((r = jread_object(o, fields, NULL)) < 0 || (r = members_from_json(knows, &m->knows)) < 0)
                return r;
        if (!(own = vrrp_list_find(&m->knows, id)))
                return -EBADMSG;
        m->member = *own;
        return 0;
}

int lost_parse(const char *text, size_t size, struct lost *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        int64_t version, since, key;
        json_t *machines = NULL;
        const struct jread_field fields[] = {
                JFIELD_INT("version", &version, 1, INT64_MAX),
                JFIELD_INT("since", &since, 1, INT64_MAX),
                JFIELD_INT("oldKey", &key, LOST_KEY_DUE, UINT16_MAX),
                JFIELD_ARRAY("machines", &machines, LOST_MAX),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        if (r < 0)
                return r;
        *ret = (struct lost){ .version = (uint64_t)version, .since = (uint64_t)since, .old_key = (int)key };
        for (; ret->n < json_array_size(machines); ret->n++)
                if ((r = machine_from_json(json_array_get(machines, ret->n), &ret->v[ret->n])) < 0)
                        return r;
        return 0;
}

char *lost_render(const struct lost *l) {
        CLEANUP(jread_decref)
        json_t *o = json_pack("{s:I, s:I, s:i, s:[]}", "version", (json_int_t)l->version, "since",
                              (json_int_t)l->since, "oldKey", l->old_key, "machines");

        for (size_t i = 0; i < l->n; i++)
                if (json_array_append_new(json_object_get(o, "machines"),
                                          json_pack("{s:o, s:o}", "id", json_id(l->v[i].member.id), "knows",
                                                    members_to_json(&l->v[i].knows))) < 0)
                        return NULL;
        return o ? json_dumps(o, 0) : NULL;
}

int lost_find(const struct lost *l, const char *machine) {
        for (size_t i = 0; i < l->n; i++)
                if (members_is(&l->v[i].member, machine))
                        return (int)i;
        return -1;
}

bool lost_has_machine(const struct lost *l, const struct vrrp_ip *node_ip, const struct vrrp_list *own) {
        return own->gen != 0 && own->gen < l->since && lost_find(l, vrrp_ip_text(node_ip).v) >= 0;
}

void lost_drop(struct lost *l, size_t i) {
        l->n--;
        memmove(&l->v[i], &l->v[i + 1], (l->n - i) * sizeof l->v[0]);
        l->version++;
}

static void drop_at(struct lost *l, const struct vrrp_ip *address) {
        int i = lost_find(l, vrrp_ip_text(address).v);

        if (i >= 0)
                lost_drop(l, (size_t)i);
}

/* Two masters with equal generations would ignore each other, and both keep the VIP. So each has its own slot
 * within a second. Their positions differ if they start from the same list, and else the lists' generations
 * do. */
static uint64_t next_generation(const struct lost *l, const struct vrrp_list *last,
                                const struct vrrp_ip *self, uint64_t now_s) {
        const uint64_t least = MAX(last->gen, l->version) + JUMP;
        const uint64_t second = MAX(least / PER_SECOND + 1, now_s);
        size_t position = 0;

        while (position < last->n && !vrrp_ip_equal(&last->v[position].address, self))
                position++;
        return second * PER_SECOND + (last->gen % LISTS * VRRP_LIST_MEMBERS + position) * SLOT;
}

int64_t lost_recovered_s(const struct lost *l) {
        return (int64_t)(l->since / PER_SECOND);
}

int lost_plan(struct lost *l, const struct vrrp_list *last, const struct vrrp_list_member *self,
              uint64_t now_s, struct vrrp_list *ret) {
        *ret = (struct vrrp_list){ .n = 1, .v = { *self } };
        ret->gen = next_generation(l, last, &self->address, now_s);
        drop_at(l, &self->address);
        for (size_t i = 0; i < last->n; i++) {
                const struct vrrp_list_member *m = &last->v[i];

                if (vrrp_ip_equal(&m->address, &self->address)) {
                        ret->v[0].id = m->id; /* a running agent cannot change its ID */
                        ret->v[0].witness = m->witness;
                        continue;
                }
                drop_at(l, &m->address);
                if (l->n == LOST_MAX)
                        return -E2BIG;
                l->v[l->n++] = (struct lost_machine){ *m, *last };
        }
        l->version = l->since = ret->gen;
        l->old_key = LOST_KEY_DUE;
        return vrrp_list_check(ret);
}
