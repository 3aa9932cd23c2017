#include "agent/state/members/leaver.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/macros.h"
#include "vrrp/protocol/ip.h"
#include <errno.h>
#include <inttypes.h>
#include <strings.h>

bool leaver_is(const struct leaver *l, const char *word) {
        struct vrrp_ip ip;
        char id[17];

        snprintf(id, sizeof id, "%" PRIx64, l->id);
        return !strcasecmp(word, l->name) || !strcasecmp(word + strspn(word, "0"), id) ||
               (vrrp_ip_parse(word, &ip) == 0 && !strcmp(vrrp_ip_text(&ip).v, l->address));
}

json_t *leaver_to_json(const struct leaver *l) {
        if (!l->id)
                return NULL;
        return json_pack("{s:o, s:s, s:s, s:b, s:b}", "id", json_id(l->id), "name", l->name, "address",
                         l->address, "witness", l->witness, "destroyed", l->destroyed);
}

int leaver_from_json(const json_t *o, struct leaver *ret) {
        struct leaver l = { 0 };
        const struct jread_field fields[] = {
                { .name = "id", .type = JREAD_ID, .target = &l.id },
                { .name = "name", .type = JREAD_STRING, .target = l.name, .size = sizeof l.name },
                { .name = "address", .type = JREAD_STRING, .target = l.address, .size = sizeof l.address },
                { .name = "witness", .type = JREAD_BOOL, .target = &l.witness },
                { .name = "destroyed", .type = JREAD_BOOL, .target = &l.destroyed },
                { 0 },
        };

        if (o && (jread_object(o, fields, NULL) < 0 || !l.id))
                return -EBADMSG;
        *ret = l;
        return 0;
}

char *leaver_render(const struct leaver *l) {
        CLEANUP(jread_decref) json_t *o = leaver_to_json(l);

        return o ? json_dumps(o, JSON_COMPACT) : NULL;
}

int leaver_parse(const char *text, size_t size, struct leaver *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);

        return o ? leaver_from_json(o, ret) : -EBADMSG;
}
