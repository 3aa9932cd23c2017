/* The proof that a master's servers have loaded the keys of a stage. Each port gets a request with a fresh
 * certificate of each version of its CA. */
#include "agent/base/clients/http_fetch.h"
#include "agent/base/clients/kube_raw.h"
#include "agent/base/clients/served.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/lifecycle/features/rotation/feature.h"
#include "pki/probe.h"
#include <errno.h>

enum { ASK_MS = 3000, HTTP_OK = 200, HTTP_FORBIDDEN = 403, HTTP_BUSY = 429, HTTP_SERVER_ERROR = 500 };

static const struct server {
        enum pki_kind kind;
        const char *title, *leaf, *path;
        bool loads_both; /* it accepts both versions without a cross certificate as soon as the files do */
        bool required;   /* false: the operator may have configured it to ignore certificates */
} servers[] = {
        { PKI_KIND_CLUSTER, "the API server", "apiserver", "/api/v1/secrets?limit=1", true, true },
        { PKI_KIND_CLUSTER, "the kubelet", "kubelet-server", "/pods", false, false },
        { PKI_KIND_ETCD, "etcd", "etcd-server", "/version", false, true },
        { PKI_KIND_ETCD, "etcd", "etcd-peer", "/version", false, false },
};

/* Returns the HTTP status, a negative errno, or 0 if the connection or the handshake was refused. The server
 * is not verified, because the request is about its own verification and reveals nothing. */
static long status_for(const char *url, char *crt, char *key) {
        const struct http_fetch request = { .url = url,
                                            .protocols = "https",
                                            .timeout_ms = ASK_MS,
                                            .http_1_1 = true,
                                            .skip_verify = true,
                                            .cert_pem = crt,
                                            .key_pem = key };
        const struct http_fetch_result result = http_fetch(&request);

        if (result.code == CURLE_OUT_OF_MEMORY)
                return -ENOMEM;
        if (result.code == CURLE_OPERATION_TIMEDOUT)
                return -ETIMEDOUT;
        return result.code == CURLE_OK ? result.status : 0;
}

struct expectation {
        struct pki_id ca;
        bool bridged, accepted;
};

/* Nothing can be shown for an external CA. A closed port counts as a rejection, because its server will start
 * with the current files. A server that hangs, is busy or fails may still have the old keys. */
static bool meets(const struct config *c, const struct server *s, struct expectation x, struct error *e) {
        const struct pki_params p = leaves_params("", c);
        CLEANUP(pki_authority_done) struct pki_authority ca = { 0 };
        char url[CONFIG_URL_SIZE + 64], at[CONFIG_HOST_PORT_SIZE];
        CLEANUP(secret_freep) char *crt = NULL, *key = NULL;
        struct served_port port;
        long status;

        if (!served_port_of(c, s->leaf, &port) || pki_authority_load(&p, x.ca, &ca, NULL) < 0 ||
            pki_probe_client(&ca, x.bridged, p.now, &crt, &key) < 0)
                return true;
        snprintf(url, sizeof url, "https://%s%s", config_host_port(port.address, port.port, at), s->path);
        if ((status = status_for(url, crt, key)) < 0) {
                error_set(e, EXIT_FAILED, "cannot verify the keys of %s on port %u: %s", s->title, port.port,
                          strerror((int)-status));
                return false;
        }
        if (status == HTTP_BUSY || status >= HTTP_SERVER_ERROR) {
                error_set(e, EXIT_FAILED, "cannot verify the keys of %s on port %u: HTTP %ld", s->title,
                          port.port, status);
                return false;
        }
        error_set(e, EXIT_FAILED, "%s on port %u %s certificates of the %s %s", s->title, port.port,
                  x.accepted ? "does not accept" : "still accepts", pki_kind_title(s->kind), x.ca.v);
        return (status == HTTP_OK || status == HTTP_FORBIDDEN) ==
               x.accepted; /* the probe's user has no rights */
}

static bool is_verified(const struct config *c, const struct server *s, const struct rotation *to,
                        struct error *e) {
        const struct pki_trust_set v = rotation_trust(to);

        if (c->witness && !strcmp(s->leaf, "apiserver"))
                return true;
        if (s->required && !meets(c, s, (struct expectation){ v.issuer, !s->loads_both, true }, e))
                return false;
        if (v.both)
                return !s->loads_both || meets(c, s, (struct expectation){ v.other, false, true }, e);
        return to->stage == ROTATION_EXTENDED ||
               meets(c, s, (struct expectation){ v.other, false, false }, e);
}

/* The API server publishes the keys with which it verifies tokens, unless its issuer is not an HTTPS URL. */
static bool has_token_keys(const struct config *c, const struct pki_trust_set *v, struct error *e) {
        CLEANUP(jread_decref) json_t *set = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        CLEANUP(freep) char *text = NULL;
        bool issuer = false, other = false;
        const json_t *key;
        struct pki_id id;
        size_t i;
        int r;

        if (kube_open_local(c, &k, e) < 0)
                return false;
        if ((r = kube_get_raw(k, "/openid/v1/jwks", &text, e)) < 0)
                return r == -ENOENT;
        set = jread_parse(text, strlen(text));
        json_array_foreach(json_object_get(set, "keys"), i, key) {
                if (!pki_probe_key_id(json_text(key, "kid"), &id))
                        continue;
                issuer |= pki_id_same(id, v->issuer);
                other |= pki_id_same(id, v->other);
        }
        error_set(e, EXIT_FAILED, "the API server has not loaded the service account keys of this stage");
        return issuer && other == v->both;
}

bool rotation_verified(const struct plan *plan, struct error *e) {
        CLEANUP(config_freep) struct config *goal = NULL;
        struct rotation_change change;
        struct pki_trust_set tokens;
        int r = rotation_change_of(plan, PLAN_NEW, &change, &goal, e);

        if (r != ROTATION_KEYS_CHANGE)
                return r == ROTATION_KEYS_STAY;
        for (const struct server *s = servers; s < servers + ARRAY_SIZE(servers); s++)
                if (rotation_changes(&change, s->kind) &&
                    !is_verified(goal, s, &change.v[PLAN_NEW].v[s->kind], e))
                        return false;
        tokens = rotation_change_trust(&change, PKI_KIND_SERVICE_ACCOUNT, PLAN_NEW);
        return !rotation_changes(&change, PKI_KIND_SERVICE_ACCOUNT) || goal->witness ||
               has_token_keys(goal, &tokens, e);
}
