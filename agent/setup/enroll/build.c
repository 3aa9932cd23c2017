#include "agent/setup/enroll/build.h"
#include "agent/base/util/file.h"
#include "agent/setup/enroll/position.h"
#include "agent/state/members/passwords.h"
#include "agent/state/members/vip_key.h"
#include "agent/state/render/named_files.h"
#include "pki/node.h"
#include "version.h"
#include <assert.h>
#include <errno.h>

static bool uses_vip_key(const struct config *c) {
        for (size_t i = 0; i < c->vips.n; i++)
                if (c->vips.items[i].transport == VIP_TRANSPORT_SEALED)
                        return true;
        return false;
}

static bool uses_passwords(const struct config *c) {
        for (size_t i = 0; i < c->vips.n; i++)
                if (c->vips.items[i].key_file && !strcmp(c->vips.items[i].key_file, PASSWORDS_FILE))
                        return true;
        return false;
}

static int read_entries(const struct enroll_server *s, struct enroll_payload *payload, struct error *e) {
        bool external = s->external_etcd->endpoints.n > 0;

        for (enum enroll_entry i = 0; i < ENROLL_ENTRIES; i++) {
                char path[PATH_MAX] = "";
                int r;

                if (!enroll_entry_of(payload->role, external, i))
                        continue;
                if (i == ENROLL_VRRP_PASSWORDS && !uses_passwords(s->config))
                        continue;
                r = enroll_entry_path(i, s->root, s->cert_dir, s->external_etcd, path);
                if (r == -ENOENT)
                        continue;
                if (r == 0)
                        r = file_read(path, ENROLL_TEXT_MAX, &payload->entries[i], NULL);
                /* An adopted master on plain VRRP has no key, but the protocol requires one. It stays unused.
                 */
                if (r == -ENOENT && i == ENROLL_VIP_KEY && !uses_vip_key(s->config)) {
                        if ((r = vip_key_new_text(&payload->entries[i], e)) < 0)
                                return r;
                } else if (r < 0) {
                        error_set(e, EXIT_FAILED, "failed to read %s for the joining node: %s%s", path,
                                  strerror(-r),
                                  r == -ENOENT && i == ENROLL_VIP_KEY
                                          ? ". Run `triarch init phase certs vip-key` to create it"
                                          : "");
                        return r;
                }
        }
        return 0;
}

/* Signs the certificate of a worker's kubelet, for the name that the token proof covers. */
static int sign_worker(struct session *session, struct enroll_payload *payload, struct error *e) {
        const struct pki_params p = { .root = session->server->root,
                                      .cert_dir = session->server->cert_dir,
                                      .now = (time_t)(session->received_ns / 1000000000) };
        struct pki_error pe = { 0 };

        if (pki_node_issue(&p, session->request.csr, session->request.node_name, &payload->certificate, &pe) <
            0)
                return error_from_pki(e, EXIT_FAILED, &pe);
        return 0;
}

static int find_config(const struct enroll_server *s, enum enroll_role role, char **ret, struct error *e) {
        int r = 0;

        if (s->ops.config)
                r = s->ops.config(s->ops.userdata, role, ret, e);
        if (r < 0) {
                char why[sizeof e->message];

                snprintf(why, sizeof why, "%.200s%s%.700s", e->file, *e->file ? ": " : "", e->message);
                error_set(e, EXIT_FAILED,
                          "this master cannot provide a configuration for the joining node: %s", why);
                return -ENOTSUP;
        }
        if (*ret)
                return 0;
        *ret = strdup(role == ENROLL_WORKER ? s->worker_config : s->shared_config);
        return *ret ? 0 : -ENOMEM;
}

/* The joiner gets the shared files, and compares its own copies of the other files that flags name. */
static int add_files(const struct enroll_server *s, struct enroll_payload *payload, struct error *e) {
        CLEANUP(named_files_done) struct named_files named = { .root = s->root, .config = s->config };
        const char *dir = s->config->files_dir;

        named_files_add_running(&named);
        payload->digests = named_files_digests(&named);
        if (!file_set_is_stored(dir))
                return 0;
        if (file_set_load(s->root, dir, &payload->files, e) == 0)
                return 0;
        error_set(e, EXIT_FAILED,
                  "the shared files in %s are missing or edited on this master. Run `triarch config diff` "
                  "there, or join through another master",
                  dir);
        return -ENOTSUP;
}

/* A witness gets the keys too, because its snapshots must contain them. */
static int add_keys(const struct enroll_server *s, struct enroll_payload *payload, struct error *e) {
        const struct key_state keys = key_state_of(s->config);
        const struct rotations rotations = rotations_of(s->config);
        const struct pki_id *signer;
        const struct key_id *missing;

        keyring_load(s->root, s->cert_dir, &keys, &payload->keys);
        ring_files_load(s->root, s->cert_dir, &payload->ring);
        keyring_load_signers(s->root, s->cert_dir, NULL, &rotations, &payload->keys);
        if ((signer = keyring_missing_signer(&payload->keys, NULL, &rotations))) {
                error_set(e, EXIT_FAILED,
                          "the signing key %s is missing or damaged on this master. Join through another "
                          "master",
                          signer->v);
                return -ENOTSUP;
        }
        if (!(missing = keyring_missing(&payload->keys, &keys)))
                return 0;
        error_set(e, EXIT_FAILED,
                  "the encryption key %s is missing or damaged on this master. Join through another master",
                  missing->v);
        return -ENOTSUP;
}

static int add_master_parts(struct session *session, struct enroll_payload *payload, struct error *e) {
        const struct enroll_newcomer joiner = { session->request.node_name, session->request.node_address,
                                                payload->replaces.name, &session->members };
        int r;

        if ((r = add_files(session->server, payload, e)) < 0 ||
            (r = add_keys(session->server, payload, e)) < 0)
                return r;
        /* Last, because it reserves the position and the name. */
        return enroll_position_take(&session->store, &joiner, &payload->position, e);
}

int enroll_build_payload(struct session *session, char **ret, size_t *ret_size, struct error *e) {
        CLEANUP(enroll_payload_done)
        struct enroll_payload payload = { .role = session->token.role,
                                          .generation = session->generation,
                                          .members = session->members,
                                          .replaces = session->token.replaces };
        int r;

        assert(!session->wrong && session->request.role == payload.role);
        if ((r = read_entries(session->server, &payload, e)) < 0)
                return r;
        host_identity(session->server->root, payload.machine);
        snprintf(payload.release, sizeof payload.release, "%.47s", TRIARCH_VERSION);
        if (payload.role == ENROLL_WORKER)
                r = sign_worker(session, &payload, e);
        else
                r = add_master_parts(session, &payload, e);
        if (r < 0)
                return r;
        if ((r = find_config(session->server, payload.role, &payload.config, e)) < 0)
                return r;
        if ((r = enroll_payload_encode(&payload, ret, ret_size)) < 0)
                return error_errno(e, r, NULL, "failed to encode the enrollment bundle");
        return 0;
}
