#include "agent/base/clients/etcd_tenant.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/ports.h"
#include <errno.h>
#include <openssl/sha.h>

static int prefix_of(const struct config *c, const char **ret) {
        const char *given = config_argument(&c->api_server.extra_args, "etcd-prefix");
        size_t n;

        *ret = given ? given + strspn(given, "/") : "registry";
        for (n = strlen(*ret); n > 0 && (*ret)[n - 1] == '/';)
                n--;
        return (int)n;
}

const char *etcd_objects_prefix(const struct config *c, char out[256]) {
        const char *prefix;
        int n = prefix_of(c, &prefix);

        snprintf(out, 256, "/%.*s%s", n, prefix, n ? "/" : "");
        return out;
}

struct etcd_tenant etcd_tenant_of(const struct config *c) {
        struct etcd_tenant t = { .node = c->node_name, .address = c->advertise_address };
        uint8_t sum[SHA256_DIGEST_LENGTH];
        const char *prefix;
        size_t n = (size_t)prefix_of(c, &prefix);

        if (!c->etcd_external.endpoints.n)
                return (struct etcd_tenant){ 0 };
        SHA256((const uint8_t *)prefix, n, sum);
        hex_encode(sum, sizeof t.id / 2, t.id);
        return t;
}

/* Tests whether the list contains this master. Both name and IP must match, because two clusters often
 * each have a "master1". */
static bool lists(const struct etcd_value *masters, const struct etcd_tenant *t) {
        CLEANUP(jread_decref) json_t *list = masters->data ? jread_parse(masters->data, masters->size) : NULL;
        char host[CONFIG_HOST_PORT_SIZE], url[sizeof host + 8] = "";
        const json_t *m;
        size_t i;

        if (t->address)
                snprintf(url, sizeof url, "https://%s",
                         config_host_port(t->address, PORT_ETCD_MEMBERS, host));
        json_array_foreach(list, i, m) if (t->node && !strcmp(json_text(m, "name"), t->node) &&
                                           (!*url || !strcmp(json_text(m, "url"), url))) return true;
        return false;
}

static int get_at(const struct etcd_client *c, enum etcd_place place, const char *key, struct etcd_value *ret,
                  struct error *e) {
        struct etcd_client there = *c;

        there.tenant.place = place;
        return etcd_get(&there, key, ret, e);
}

int etcd_tenant_find(const struct etcd_client *c, enum etcd_place *ret, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value top = { 0 };
        CLEANUP(etcd_value_done) struct etcd_value own = { 0 };
        CLEANUP(etcd_value_done) struct etcd_value owner = { 0 };
        int r;

        *ret = ETCD_PLACE_OWN;
        if ((r = get_at(c, ETCD_PLACE_OWN, ETCD_TENANT_MASTERS, &own, e)) < 0)
                return r;
        if (lists(&own, &c->tenant))
                return 1;
        if ((r = get_at(c, ETCD_PLACE_TOP, ETCD_TENANT_MASTERS, &top, e)) < 0)
                return r;
        if (lists(&top, &c->tenant)) {
                *ret = ETCD_PLACE_TOP;
                return 1;
        }
        if (own.revision || (r = get_at(c, ETCD_PLACE_TOP, ETCD_TENANT_OWNER, &owner, e)) < 0)
                return r;
        if (!owner.data || !strcmp(owner.data, c->tenant.id))
                *ret = ETCD_PLACE_TOP;
        return 0;
}

int etcd_tenant_key(const struct etcd_client *c, const char *key, char **ret, struct error *e) {
        const size_t n = strlen(ETCD_TENANT_TOP);
        enum etcd_place place =
                *c->tenant.id && !strncmp(key, ETCD_TENANT_TOP, n) ? c->tenant.place : ETCD_PLACE_TOP;
        int r = place == ETCD_PLACE_UNKNOWN ? etcd_tenant_find(c, &place, e) : 0;

        if (r < 0)
                return r;
        if (place == ETCD_PLACE_TOP)
                *ret = strdup(key);
        else if (asprintf(ret, ETCD_TENANT_TOP "clusters/%s/%s", c->tenant.id, key + n) < 0)
                *ret = NULL;
        return *ret ? 0 : (error_memory(e), -ENOMEM);
}
