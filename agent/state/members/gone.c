#include "agent/state/members/gone.h"
#include "agent/base/common/jread.h"
#include "agent/state/members/list.h"
#include <errno.h>

enum { JUMP = 1000 }; /* more generations than the lost machines can have created on their own */

static int machine_from_json(const json_t *o, struct gone_machine *m) {
        const struct vrrp_list_member *own;
        json_t *knows = NULL;
        uint64_t id = 0;
        const struct jread_field fields[] = {
                { .name = "id", .type = JREAD_ID, .target = &id },
                { .name = "knows", .type = JREAD_OBJECT, .target = &knows },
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

int gone_parse(const char *text, size_t size, struct gone *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        int64_t version, since, key;
        json_t *machines = NULL;
        const struct jread_field fields[] = {
                { .name = "version", .type = JREAD_INT, .target = &version, .min = 1, .max = INT64_MAX },
                { .name = "since", .type = JREAD_INT, .target = &since, .min = 1, .max = INT64_MAX },
                { .name = "oldKey",
                  .type = JREAD_INT,
                  .target = &key,
                  .min = GONE_KEY_DUE,
                  .max = UINT16_MAX },
                { .name = "machines", .type = JREAD_ARRAY, .target = &machines, .size = GONE_MAX },
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        if (r < 0)
                return r;
        *ret = (struct gone){ .version = (uint64_t)version, .since = (uint64_t)since, .old_key = (int)key };
        for (; ret->n < json_array_size(machines); ret->n++)
                if ((r = machine_from_json(json_array_get(machines, ret->n), &ret->v[ret->n])) < 0)
                        return r;
        return 0;
}

char *gone_render(const struct gone *g) {
        CLEANUP(jread_decref)
        json_t *o = json_pack("{s:I, s:I, s:i, s:[]}", "version", (json_int_t)g->version, "since",
                              (json_int_t)g->since, "oldKey", g->old_key, "machines");

        for (size_t i = 0; i < g->n; i++)
                if (json_array_append_new(json_object_get(o, "machines"),
                                          json_pack("{s:o, s:o}", "id", json_id(g->v[i].member.id), "knows",
                                                    members_to_json(&g->v[i].knows))) < 0)
                        return NULL;
        return o ? json_dumps(o, 0) : NULL;
}

int gone_find(const struct gone *g, const char *machine) {
        for (size_t i = 0; i < g->n; i++)
                if (members_is(&g->v[i].member, machine))
                        return (int)i;
        return -1;
}

void gone_drop(struct gone *g, size_t i) {
        g->n--;
        memmove(&g->v[i], &g->v[i + 1], (g->n - i) * sizeof g->v[0]);
        g->version++;
}

static void drop_at(struct gone *g, const struct vrrp_ip *address) {
        int i = gone_find(g, vrrp_ip_text(address).v);

        if (i >= 0)
                gone_drop(g, (size_t)i);
}

int gone_plan(struct gone *g, const struct vrrp_list *last, const struct vrrp_list_member *self,
              uint64_t now_s, struct vrrp_list *ret) {
        uint64_t gen = (last->gen > g->version ? last->gen : g->version) + JUMP;

        *ret = (struct vrrp_list){ .gen = gen > now_s ? gen : now_s, .n = 1, .v = { *self } };
        drop_at(g, &self->address);
        for (size_t i = 0; i < last->n; i++) {
                const struct vrrp_list_member *m = &last->v[i];

                if (vrrp_ip_equal(&m->address, &self->address)) {
                        ret->v[0].id = m->id; /* a running agent cannot change its ID */
                        ret->v[0].witness = m->witness;
                        continue;
                }
                drop_at(g, &m->address);
                if (g->n == GONE_MAX)
                        return -E2BIG;
                g->v[g->n++] = (struct gone_machine){ *m, *last };
        }
        g->version = g->since = ret->gen;
        g->old_key = GONE_KEY_DUE;
        return vrrp_list_check(ret);
}
