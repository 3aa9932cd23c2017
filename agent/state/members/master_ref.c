#include "agent/state/members/master_ref.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/macros.h"
#include "vrrp/protocol/ip.h"
#include <errno.h>
#include <inttypes.h>
#include <strings.h>

bool master_ref_is(const struct master_ref *m, const char *word) {
        struct vrrp_ip ip;
        char id[17];

        snprintf(id, sizeof id, "%" PRIx64, m->id);
        return !strcasecmp(word, m->name) || !strcasecmp(word + strspn(word, "0"), id) ||
               (vrrp_ip_parse(word, &ip) == 0 && !strcmp(vrrp_ip_text(&ip).v, m->address));
}

json_t *master_ref_to_json(const struct master_ref *m) {
        if (!m->id)
                return NULL;
        return json_pack("{s:o, s:s, s:s, s:b, s:b}", "id", json_id(m->id), "name", m->name, "address",
                         m->address, "witness", m->witness, "destroyed", m->destroyed);
}

int master_ref_from_json(const json_t *o, struct master_ref *ret) {
        struct master_ref m = { 0 };
        const struct jread_field fields[] = {
                JFIELD_ID("id", &m.id),
                JFIELD_STRING("name", m.name),
                JFIELD_STRING("address", m.address),
                JFIELD_BOOL("witness", &m.witness),
                JFIELD_BOOL("destroyed", &m.destroyed),
                { 0 },
        };

        if (o && (jread_object(o, fields, NULL) < 0 || !m.id))
                return -EBADMSG;
        *ret = m;
        return 0;
}

char *master_ref_render(const struct master_ref *m) {
        CLEANUP(jread_decref) json_t *o = master_ref_to_json(m);

        return o ? json_dumps(o, JSON_COMPACT) : NULL;
}

int master_ref_parse(const char *text, size_t size, struct master_ref *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);

        return o ? master_ref_from_json(o, ret) : -EBADMSG;
}
