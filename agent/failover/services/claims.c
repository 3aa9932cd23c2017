#include "agent/failover/services/claims.h"
#include "agent/base/common/jread.h"

#define SHARING_PREFIX "sharing."

enum { KEY_SIZE = 254 }; /* the API server's limit */

static void replace(char *text, char from, char to) {
        while ((text = strchr(text, from)))
                *text++ = to;
}

static bool parse_claim(const char *key, const char *value, struct claim *ret) {
        const char *blank = value ? strchr(value, ' ') : NULL;
        char address[INET6_ADDRSTRLEN];

        if (!blank || snprintf(address, sizeof address, "%s", key) >= (int)sizeof address ||
            snprintf(ret->service, sizeof ret->service, "%.*s", (int)(blank - value), value) >=
                    (int)sizeof ret->service ||
            snprintf(ret->uid, sizeof ret->uid, "%s", blank + 1) >= (int)sizeof ret->uid)
                return false;
        replace(address, '-', ':');
        return service_name_is_valid(ret->service) && vrrp_ip_parse(address, &ret->ip) == 0;
}

void claims_parse(const json_t *config_map, struct claims *ret) {
        const char *key;
        json_t *value;

        ret->n = 0;
        json_object_foreach(json_object_get(config_map, "data"), key, value) {
                struct claim claim;

                if (ret->n < CLAIMS_MAX && parse_claim(key, json_string_value(value), &claim) &&
                    !claims_find(ret, &claim.ip))
                        ret->v[ret->n++] = claim;
        }
}

json_t *claims_data(const struct claims *c) {
        CLEANUP(jread_decref) json_t *data = json_object();

        for (size_t i = 0; i < c->n; i++) {
                struct vrrp_ip_text key = vrrp_ip_text(&c->v[i].ip);

                replace(key.v, ':', '-');
                if (json_object_set_new(data, key.v, json_sprintf("%s %s", c->v[i].service, c->v[i].uid)) < 0)
                        return NULL;
        }
        return TAKE_PTR(data);
}

static const char *sharing_key(const char *node, char out[KEY_SIZE]) {
        snprintf(out, KEY_SIZE, SHARING_PREFIX "%.240s", node);
        return out;
}

bool claims_announce_sharing(const json_t *config_map, const char *node, json_t *data) {
        char own[KEY_SIZE];
        const char *key;
        json_t *value;

        json_object_foreach(json_object_get(config_map, "data"), key, value) {
                if (!strncmp(key, SHARING_PREFIX, strlen(SHARING_PREFIX)) &&
                    json_object_set(data, key, value) < 0)
                        return false;
        }
        return json_object_set_new(data, sharing_key(node, own), json_string("true")) == 0;
}

const struct claim *claims_find(const struct claims *c, const struct vrrp_ip *ip) {
        for (size_t i = 0; i < c->n; i++)
                if (vrrp_ip_equal(&c->v[i].ip, ip))
                        return &c->v[i];
        return NULL;
}

bool claims_add(struct claims *c, const struct vrrp_ip *ip, const struct service *s) {
        if (c->n == CLAIMS_MAX || claims_find(c, ip))
                return false;
        c->v[c->n].ip = *ip;
        memcpy(c->v[c->n].service, s->name, sizeof s->name);
        memcpy(c->v[c->n].uid, s->uid, sizeof s->uid);
        c->n++;
        return true;
}

void claims_remove(struct claims *c, const struct vrrp_ip *ip) {
        const struct claim *found = claims_find(c, ip);

        if (found)
                c->v[found - c->v] = c->v[--c->n];
}
