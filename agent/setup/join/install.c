#include "agent/setup/join/install.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/machine/bundle/fetch.h"
#include "agent/machine/bundle/install.h"
#include "agent/setup/join/shared_pki.h"
#include "agent/setup/join/worker.h"
#include "pki/node.h"
#include <assert.h>
#include <errno.h>

enum { HOST_SIZE = 256 };

struct credentials {
        char *key, *certificate;
        struct tls_pins pins;
};

static void credentials_done(struct credentials *c) {
        secret_free(c->key);
        free(c->certificate);
}

void join_install_expect(struct join *join) {
        unsigned needs = bundle_install_needs(&join->ctx);

        join->ctx.gets = needs && join->host && bundle_is_served(join->host, PORT_BUNDLE) ? needs : 0;
}

/* A master has no kubelet certificate yet. It signs one with the CA key that it has received, and keeps the
 * pair only in memory. */
static int sign_own(struct join *join, const struct enroll_payload *payload, struct credentials *c,
                    struct error *e) {
        CLEANUP(freep) char *csr = NULL;
        struct pki_error pe = { 0 };
        struct pki_params p;
        int r;

        if ((r = join_shared_pki(join, payload, e)) < 0 || (r = render_pki_params(&join->ctx, &p, e)) < 0)
                return r;
        if (pki_node_key(&c->key) < 0 || pki_node_request(c->key, &csr) < 0)
                return error_memory(e);
        r = pki_node_issue(&p, csr, join->state.node_name, &c->certificate, &pe);
        return r < 0 ? error_from_pki(e, EXIT_FAILED, &pe) : 0;
}

static int get_credentials(struct join *join, const struct enroll_payload *payload, struct credentials *c,
                           struct error *e) {
        if (enroll_payload_pin(payload, c->pins.v[c->pins.n++]) < 0)
                return error_set(e, EXIT_FAILED,
                                 "the join journal is corrupt. Run `triarch reset` to start over");
        if (!join->worker)
                return sign_own(join, payload, c, e);
        assert(payload->certificate); /* the decoder requires it for a worker */
        if (!(c->certificate = strdup(payload->certificate)))
                return error_memory(e);
        return join_worker_key(join, &c->key, NULL, e);
}

/* Names the i-th machine to ask: the one on the command line, the etcd members, and last the control plane
 * endpoint. Gives "" if there is none of that kind, and returns false past the end. */
static bool candidate(const struct join *join, size_t i, char out[HOST_SIZE]) {
        const char *host = i == 0 ? join->host : join->config->endpoint_host;
        size_t n = host ? strlen(host) : 0;

        if (i > 0 && i <= join->state.n_endpoints) {
                host = strstr(join->state.endpoints[i - 1], "://");
                host = host ? host + 3 : "";
                n = *host == '[' ? strcspn(++host, "]") : strcspn(host, ":");
        }
        snprintf(out, HOST_SIZE, "%.*s", (int)n, host ? host : "");
        return i <= join->state.n_endpoints + 1;
}

enum { NOT_SERVED, FETCHED };

/* Returns FETCHED, NOT_SERVED, or the last master's error. A machine that lacks nothing asks only
 * the master on the command line. */
static int fetch(struct join *join, const struct enroll_payload *payload, bool needed, struct bundle *ret,
                 struct error *e) {
        CLEANUP(credentials_done) struct credentials c = { 0 };
        struct bundle_peer peer = { .port = PORT_BUNDLE,
                                    .pins = &c.pins,
                                    .bundle_keys = &join->config->bundle_keys,
                                    .optional = !needed };
        char host[HOST_SIZE];
        struct store store;
        int r, last = NOT_SERVED;

        if ((r = store_of_machine(join->root, &store, e)) < 0)
                return r;
        for (size_t i = 0; (needed || i == 0) && candidate(join, i, host); i++) {
                if (!*host || (i > 0 && join->host && !strcmp(host, join->host)) ||
                    !bundle_is_served(host, PORT_BUNDLE))
                        continue;
                if (!c.key) {
                        if ((r = get_credentials(join, payload, &c, e)) < 0)
                                return r;
                }
                peer.host = host;
                peer.certificate = c.certificate;
                peer.key = c.key;
                bundle_done(ret);
                if ((last = bundle_fetch(&peer, join->config->kubernetes_version, &store, ret, e)) == 0)
                        return FETCHED;
                if (last == -ENOSPC || last == -ENOEXEC) /* another master cannot help */
                        break;
        }
        return last;
}

int join_install(struct join *join, const struct enroll_payload *payload, struct error *e) {
        CLEANUP(bundle_done) struct bundle b = { 0 };
        bool needed;
        int r;

        if (is_offline_root(join->root))
                return 0;
        needed = bundle_install_needs(&join->ctx) & (PHASE_GETS_KUBELET | PHASE_GETS_RUNTIME);
        join->ctx.gets = 0;
        r = fetch(join, payload, needed, &b, e);
        if (r < 0 && !needed) {
                if (r != -ENOENT)
                        progress_print("[install] warning: %s. Continuing with this machine's own programs",
                                       e->message);
                return 0;
        }
        if (r != FETCHED)
                return r;
        if ((r = bundle_install_check(&join->ctx, &b, e)) < 0)
                return r;
        return bundle_install(&join->ctx, &b, e);
}

/* A worker serves no bundle, so it frees the space. */
int join_worker_images(struct join *join, struct error *e) {
        static const char *const nothing[] = { NULL };
        struct store store;
        int r;

        if ((r = bundle_install_images(&join->ctx, e)) < 0 ||
            (r = store_of_machine(join->root, &store, e)) < 0)
                return r;
        store_prune(&store, nothing);
        return 0;
}
