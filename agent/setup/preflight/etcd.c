/* Preflight checks of an external etcd. */
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/clients/etcd_tenant.h"
#include "agent/setup/preflight/checks.h"
#include "templates/versions.h"
#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

enum { STATUS_MS = 5000 };

DEFINE_CLEANUP(SSL_CTX *, SSL_CTX_free)

bool preflight_etcd_version(const char *version, const char *kubernetes, const char **ret_least) {
        const struct tmpl_version *row = tmpl_version_find(kubernetes);
        unsigned have[3], least[3];

        *ret_least = row ? row->least_etcd : "";
        if (sscanf(version, "%3u.%3u.%3u", &have[0], &have[1], &have[2]) != 3 ||
            sscanf(*ret_least, "%3u.%3u.%3u", &least[0], &least[1], &least[2]) != 3)
                return false;
        for (size_t i = 0; i < ARRAY_SIZE(have); i++)
                if (have[i] != least[i])
                        return have[i] > least[i];
        return true;
}

static void check_version(struct preflight *p, const struct preflight_check *c, const char *endpoint,
                          const char *version) {
        const char *least;

        if (!preflight_etcd_version(version, p->ctx->config->kubernetes_version, &least))
                preflight_add(
                        p, c->level, c->name,
                        "etcd at %s has version %s, but Kubernetes %s requires at least %s. Upgrade etcd",
                        endpoint, version, p->ctx->config->kubernetes_version, least);
}

/* Checks the client's permissions. If etcd authentication is enabled, the client certificate names a user,
 * who needs access to the key prefixes of the API server and of triarch. */
static void check_permissions(struct preflight *p, const struct preflight_check *c,
                              const struct etcd_client *client) {
        char places[2][256] = { "", "/triarch/" };

        etcd_objects_prefix(p->ctx->config, places[0]);
        for (size_t i = 0; i < ARRAY_SIZE(places); i++) {
                CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
                struct error e;

                if (etcd_get(client, places[i], &v, &e) == -EACCES)
                        preflight_add(p, c->level, c->name,
                                      "the etcd user named in certFile has no permission on %s at %s (%s). "
                                      "Grant it to the user's role: etcdctl role grant-permission ROLE "
                                      "--prefix=true readwrite %s",
                                      places[i], client->endpoint, e.message, places[i]);
        }
}

/* An unreachable endpoint is only a warning as long as another endpoint responds. */
void preflight_external_etcd(struct preflight *p, const struct preflight_check *c) {
        const struct str_list *l = &p->ctx->config->etcd_external.endpoints;
        struct etcd_files files;
        const char *first;
        struct etcd_version version;
        size_t answered = 0, before = p->n;
        struct error e;

        if (!l->n || etcd_own(p->ctx->config, p->ctx->root, &files, &first) < 0)
                return;
        for (size_t i = 0; i < l->n; i++) {
                const struct etcd_client client = etcd_client_with(&files, l->items[i], STATUS_MS);

                if (etcd_version(&client, &version, &e) < 0) {
                        preflight_add(p, PREFLIGHT_WARNING, c->name, "%s", e.message);
                        continue;
                }
                answered++;
                check_version(p, c, l->items[i], version.server);
                if (answered == 1) /* all endpoints share the same users */
                        check_permissions(p, c, &client);
        }
        for (size_t i = before; !answered && i < p->n; i++)
                p->v[i].level = c->level;
}

/* Reports OpenSSL's last error for the file. */
static void report_tls_error(struct preflight *p, const struct preflight_check *c, const char *file) {
        char why[200];

        ERR_error_string_n(ERR_peek_last_error(), why, sizeof why);
        ERR_clear_error();
        preflight_add(p, c->level, c->name, "failed to load %s for the external etcd: %s", file, why);
}

void preflight_external_etcd_files(struct preflight *p, const struct preflight_check *c) {
        CLEANUP(SSL_CTX_freep) SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
        struct etcd_files f;
        const char *first;

        if (!p->ctx->config->etcd_external.endpoints.n || !ctx ||
            etcd_own(p->ctx->config, p->ctx->root, &f, &first) < 0)
                return;
        if (*f.ca && SSL_CTX_load_verify_file(ctx, f.ca) != 1)
                report_tls_error(p, c, f.ca);
        if (!*f.crt)
                return;
        if (SSL_CTX_use_certificate_chain_file(ctx, f.crt) != 1)
                report_tls_error(p, c, f.crt);
        else if (SSL_CTX_use_PrivateKey_file(ctx, f.key, SSL_FILETYPE_PEM) != 1)
                report_tls_error(p, c, f.key); /* also if it does not match the certificate */
}
