#include "agent/base/clients/etcd_own.h"
#include "agent/base/clients/etcd_tenant.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/rootpath.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>

enum { PICK_MS = 3000 };

static int external_file(char out[PATH_MAX], const char *root, const char *file) {
        *out = '\0';
        return file ? root_path(out, root, file) : 0;
}

int etcd_own(const struct config *c, const char *root, struct etcd_files *ret, const char **ret_endpoint) {
        const struct external_etcd *x = &c->etcd_external;
        bool ipv6 = c->advertise_address && strchr(c->advertise_address, ':');
        int r;

        if (!x->endpoints.n) {
                *ret_endpoint = ipv6 ? "https://[::1]:" PORT_TEXT(PORT_ETCD_CLIENTS)
                                     : "https://127.0.0.1:" PORT_TEXT(PORT_ETCD_CLIENTS);
                return etcd_files_init(ret, root, c->cert_dir);
        }
        *ret_endpoint = x->endpoints.items[0];
        if ((r = external_file(ret->ca, root, x->ca_file)) < 0 ||
            (r = external_file(ret->crt, root, x->cert_file)) < 0)
                return r;
        return external_file(ret->key, root, x->key_file);
}

/* Probes one endpoint. The key prefix is cached only for a listed master, because for any other it may
 * still change. */
static bool probe_endpoint(struct etcd_client *client, const char *endpoint) {
        struct etcd_client one = *client;
        enum etcd_place place;
        struct error why;
        int r;

        one.endpoint = endpoint;
        if (one.timeout_ms > PICK_MS)
                one.timeout_ms = PICK_MS;
        if ((r = etcd_tenant_find(&one, &place, &why)) > 0)
                client->tenant.place = place;
        return r >= 0;
}

void etcd_own_pick(const struct config *c, struct etcd_client *client) {
        const struct str_list *l = &c->etcd_external.endpoints;
        size_t first = 0;

        client->tenant = etcd_tenant_of(c);
        for (size_t i = 0; i < l->n; i++)
                if (!strcmp(l->items[i], client->endpoint))
                        first = i;
        for (size_t i = 0; i < l->n; i++)
                if (probe_endpoint(client, l->items[(first + i) % l->n])) {
                        client->endpoint = l->items[(first + i) % l->n];
                        return;
                }
}

int etcd_own_client(const struct config *c, const char *root, unsigned timeout_ms,
                    struct etcd_files *ret_files, struct etcd_client *ret, struct error *e) {
        const char *endpoint;

        if (etcd_own(c, root, ret_files, &endpoint) < 0)
                return error_set(e, EXIT_FAILED,
                                 "the path of an etcd certificate is longer than 4095 bytes. Use a shorter "
                                 "certificatesDir or etcd.external path"),
                       -ENAMETOOLONG;
        *ret = etcd_client_with(ret_files, endpoint, timeout_ms);
        etcd_own_pick(c, ret);
        return 0;
}

int etcd_own_members(const struct config *c, unsigned timeout_ms, struct etcd_members *ret, struct error *e) {
        struct etcd_client client;
        struct etcd_files files;
        const char *endpoint;

        if (etcd_own(c, "", &files, &endpoint) < 0)
                return error_set(e, EXIT_FAILED,
                                 "the path of an etcd certificate is longer than 4095 bytes. Use a shorter "
                                 "certificatesDir or etcd.external path"),
                       -ENAMETOOLONG;
        if (*files.key && access(files.key, R_OK) < 0) {
                error_at(e, files.key, 0, 0, "failed to read the client key for etcd at %s: %s", endpoint,
                         strerror(errno));
                return -ENOENT;
        }
        client = etcd_client_with(&files, endpoint, timeout_ms);
        etcd_own_pick(c, &client);
        return etcd_member_list_local(&client, ret, e);
}
