#include "agent/setup/enroll/admit.h"
#include "agent/base/common/ports.h"
#include "agent/base/util/file.h"
#include "agent/setup/enroll/clock.h"
#include "agent/setup/enroll/position.h"
#include "agent/state/members/passwords.h"
#include "agent/state/members/vip_key.h"
#include "agent/state/render/named_files.h"
#include "pki/node.h"
#include <errno.h>
#include <syslog.h>
#include <time.h>

enum { MAX_ROUND_TRIP_MS = 2000, RIVAL_RETRY_S = 10, CHANGE_RETRY_S = 10 };

static int refuse(struct session *session, enum enroll_code code, unsigned retry_s, const struct error *e) {
        session->refusal.code = code;
        session->refusal.retry_s = retry_s;
        snprintf(session->refusal.message, sizeof session->refusal.message, "%s", e->message);
        return -EACCES;
}

/* Refuses because of an internal error. The details go to the journal, not to the joiner. */
static int refuse_failed(struct session *session, const struct error *e) {
        char line[PATH_MAX + 1200];

        snprintf(line, sizeof line, "enrollment failed on this master: %s%s%s", e->file, *e->file ? ": " : "",
                 e->message);
        session->s->ops.audit(session->s->ops.userdata, LOG_ERR, line);
        session->refusal = (struct enroll_refusal){
                .code = ENROLL_FAILED,
                .message =
                        "internal error on the master. Run `journalctl -u triarch-enroll` there for details"
        };
        return -EACCES;
}

/* Refuses without including etcd's error, because the joiner may not be authenticated yet. */
static int refuse_without_etcd(struct session *session) {
        struct error e;

        error_set(&e, EXIT_FAILED,
                  "etcd is currently unavailable. Run `triarch status` on that master for details");
        return refuse(session, ENROLL_BUSY, BUSY_RETRY_S, &e);
}

/* Verifies the proof. An unknown ID takes the same path with the decoy, whose Kp is not known to anyone. */
static int check_proof(struct session *session) {
        struct error e = { 0 };
        int known = token_get(&session->store, session->q.token_id, &session->token, &e), r;
        const char *id = known == 0 ? session->token.id : ENROLL_DECOY_ID;

        if (known == -EAGAIN)
                return refuse_without_etcd(session);
        if (known < 0 && known != -ENOENT)
                return refuse_failed(session, &e);
        r = pki_kp_unwrap(session->s->ca_key, id, known == 0 ? session->token.wrapped : session->s->decoy,
                          session->kp);
        if (r < 0 && r != -EBADMSG) { /* -EBADMSG: the previous CA's key has wrapped it */
                error_set(&e, EXIT_FAILED, "failed to unwrap the token with the CA key: %s", strerror(-r));
                return refuse_failed(session, &e);
        }
        if (r == 0)
                r = pki_proof_check(session->kp, &session->transcript, session->q.proof);
        if (known == 0 && r == 0)
                return 0;
        session->wrong = true;
        error_set(&e, EXIT_FAILED,
                  "invalid token: it is mistyped, deleted, expired, older than the last rotation of the "
                  "cluster CA, or known only to the master that created it. Run `triarch token create "
                  "--print-join-command` on a master to create a new one");
        return refuse(session, ENROLL_DENIED, 0, &e);
}

static int check_address(struct session *session) {
        struct error e;

        if (!strcmp(session->q.node_address, session->peer))
                return 0;
        error_set(&e, EXIT_FAILED,
                  "the joining node advertises the address %s, but its connection comes from %s. Connect "
                  "from the advertised address (--apiserver-advertise-address), without NAT in between",
                  session->q.node_address, session->peer);
        return refuse(session, ENROLL_ADDRESS, 0, &e);
}

static int check_role(struct session *session) {
        bool worker = session->token.role == ENROLL_WORKER;
        struct error e;

        if (session->q.role == session->token.role)
                return 0;
        error_set(&e, EXIT_FAILED,
                  worker ? "the token %s is for workers. Join with --worker, or create a token for a master "
                           "with `triarch token create --print-join-command`"
                         : "the token %s is for masters. Create a token for a worker with `triarch token "
                           "create --worker --print-join-command`",
                  session->token.id);
        return refuse(session, ENROLL_ROLE, 0, &e);
}

static int check_token(struct session *session) {
        struct error e = { 0 };

        switch (token_usable(&session->token, time(NULL), &session->q, &e)) {
        case 0:
                return 0;
        case -EKEYEXPIRED:
                return refuse(session, ENROLL_EXPIRED, 0, &e);
        case -EDQUOT:
                return refuse(session, ENROLL_USED_UP, 0, &e);
        default:
                return refuse(session, ENROLL_BOUND, 0, &e);
        }
}

/* Returns true if a started member has the joiner's name or address. A learner that never started has no
 * name, data or vote, so a joiner at its address may take it over. */
static bool is_taken_by(const struct etcd_member *m, const struct enroll_request *q) {
        char url[CONFIG_HOST_PORT_SIZE + 8];

        config_url(q->node_address, PORT_ETCD_MEMBERS, url);
        return *m->name && (!strcmp(m->name, q->node_name) || !strcmp(m->peer_url, url));
}

/* Refuses the name of a Ready node, or of a master in any state. The name of any other node may be reused.
 * A joining master does not need the API server to be available, because etcd's members are checked
 * anyway. */
static int check_node(struct session *session) {
        struct error e = { 0 }, why = { 0 };
        int r = session->s->ops.node
                        ? session->s->ops.node(session->s->ops.userdata, session->q.node_name, &why)
                        : 0;

        if (r == 0 || (r < 0 && session->q.role == ENROLL_MASTER))
                return 0;
        if (r < 0) {
                error_set(&e, EXIT_FAILED,
                          "failed to check with the API server whether the node name is in use: %.900s",
                          why.message);
                return refuse(session, ENROLL_BUSY, 5, &e);
        }
        error_set(&e, EXIT_FAILED,
                  "the node name is in use: the cluster already has a node %s. Choose a different "
                  "--node-name. Only if you no longer need that node, run `triarch reset` on it and then "
                  "`kubectl delete node %s`",
                  session->q.node_name, session->q.node_name);
        return refuse(session, ENROLL_NAME_EXISTS, 0, &e);
}

/* Refuses the name or address of the replaced master, whose certificates remain valid for both until they
 * expire. */
static int check_successor(struct session *session) {
        const struct master_ref *old = &session->token.replaces;
        bool named = !strcmp(old->name, session->q.node_name);
        struct error e;

        if (!old->id || old->destroyed || (!named && strcmp(old->address, session->q.node_address) != 0))
                return 0;
        error_set(&e, EXIT_FAILED,
                  "this machine has the same %s as %s, which it replaces. Choose a different %s. If the old "
                  "machine will never run again, use the join command from `triarch master replace %s "
                  "--old-machine-destroyed`",
                  named ? "name" : "address", old->name, named ? "--node-name" : "address", old->name);
        return refuse(session, ENROLL_NAME_EXISTS, 0, &e);
}

/* Removes the replaced master from the list. The joiner must not contact it, and may reuse its name and
 * position. */
static void omit_replaced(struct session *session) {
        size_t kept = 0;

        if (!session->token.replaces.id || session->members.n == 1)
                return;
        for (size_t i = 0; i < session->members.n; i++)
                if (session->members.v[i].id != session->token.replaces.id)
                        session->members.v[kept++] = session->members.v[i];
        session->members.n = kept;
}

static int check_pool(struct session *session) {
        struct vrrp_ip ip;
        struct error e;

        if (vrrp_ip_parse(session->q.node_address, &ip) < 0 || pool_find(&session->s->config->pool, &ip) < 0)
                return 0;
        error_set(&e, EXIT_FAILED,
                  "the joining node's address %s is one of the cluster's serviceAddresses. Give the node "
                  "another "
                  "address, or remove this one from the pool with `triarch config apply`",
                  session->q.node_address);
        return refuse(session, ENROLL_ADDRESS, 0, &e);
}

static int check_name(struct session *session) {
        struct error e = { 0 };

        if (session->s->ops.members(session->s->ops.userdata, &session->members, &e) < 0) {
                char line[1200];

                snprintf(line, sizeof line, "failed to list the etcd members: %.1000s", e.message);
                error_set(&e, EXIT_FAILED, "%s", line);
                return refuse(session, ENROLL_BUSY, 5, &e);
        }
        omit_replaced(session);
        if (token_was_used_by(&session->token, &session->q))
                return 0;
        for (size_t i = 0; i < session->members.n; i++) {
                const struct etcd_member *m = &session->members.v[i];

                if (!is_taken_by(m, &session->q))
                        continue;
                error_set(&e, EXIT_FAILED,
                          "the %s is in use: the cluster already has the member %s at %s. Choose a different "
                          "--node-name or address. To replace that master with this machine, run "
                          "`triarch master replace %s`",
                          strcmp(m->name, session->q.node_name) ? "address" : "name", m->name, m->peer_url,
                          m->name);
                return refuse(session, ENROLL_NAME_EXISTS, 0, &e);
        }
        return strcmp(session->token.replaces.name, session->q.node_name) ? check_node(session) : 0;
}

/* Refuses during a rollout. The joiner would receive an outdated configuration, and the rollout would not
 * include it. */
static int check_change(struct session *session) {
        struct error e;

        if (!session->s->ops.changes ||
            !session->s->ops.changes(session->s->ops.userdata, &session->generation, &e))
                return 0;
        return refuse(session, ENROLL_BUSY, CHANGE_RETRY_S, &e);
}

static int check_clock(struct session *session) {
        double off = enroll_clock_distance(session->q.clock_ns, session->sent_ns, session->received_ns);
        char theirs[TIME_TEXT_SIZE], ours[TIME_TEXT_SIZE];
        struct error e;

        if (session->received_ns - session->sent_ns > MAX_ROUND_TRIP_MS * INT64_C(1000000)) {
                error_set(&e, EXIT_FAILED,
                          "the joining node took %.1f s to respond, which is too long to compare the clocks",
                          (double)(session->received_ns - session->sent_ns) / 1e9);
                return refuse(session, ENROLL_BUSY, 2, &e);
        }
        if (off <= session->s->max_offset_s && off >= -session->s->max_offset_s)
                return 0;
        error_set(&e, EXIT_FAILED,
                  "the clocks differ by %.3f s, but the limit is %.3f s: the joining node has %s, and the "
                  "master has %s. Correct the wrong clock (chrony), then join again",
                  off < 0 ? -off : off, session->s->max_offset_s,
                  enroll_time_text(session->q.clock_ns, theirs),
                  enroll_time_text(session->received_ns, ours));
        return refuse(session, ENROLL_CLOCK, 0, &e);
}

/* Comes last, because it is the only one that writes. A master can join without it, because its own approver
 * records the address later. */
static int record_address(struct session *session) {
        struct error e, why = { 0 };
        int r = session->s->ops.record ? session->s->ops.record(session->s->ops.userdata,
                                                                session->q.node_name, session->peer, &why)
                                       : 0;

        if (r == 0 || session->q.role != ENROLL_WORKER)
                return 0;
        if (r == -EADDRINUSE)
                return refuse(session, ENROLL_ADDRESS, 0, &why);
        error_set(&e, EXIT_FAILED, "failed to record the node's address for its serving certificate: %.900s",
                  why.message);
        return refuse(session, ENROLL_BUSY, BUSY_RETRY_S, &e);
}

static int (*const checks[])(struct session *session) = { check_proof,   check_address, check_role,
                                                          check_token,   check_pool,    check_successor,
                                                          check_name,    check_change,  check_clock,
                                                          record_address };

/* Building the payload. */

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
        const struct pki_params p = { .root = session->s->root,
                                      .cert_dir = session->s->cert_dir,
                                      .now = (time_t)(session->received_ns / 1000000000) };
        struct pki_error pe = { 0 };

        if (pki_node_issue(&p, session->q.csr, session->q.node_name, &payload->certificate, &pe) < 0)
                return error_from_pki(e, EXIT_FAILED, &pe);
        return 0;
}

static int find_config(const struct enroll_server *s, enum enroll_role role, char **ret, struct error *e) {
        int r = s->ops.config ? s->ops.config(s->ops.userdata, role, ret, e) : 0;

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
        if (!file_set_is_stored(dir) || file_set_load(s->root, dir, &payload->files, e) == 0)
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

static int make_payload(struct session *session, char **ret, size_t *ret_size, struct error *e) {
        struct enroll_payload payload = { .role = session->token.role,
                                          .generation = session->generation,
                                          .members = session->members,
                                          .replaces = session->token.replaces };
        int r = read_entries(session->s, &payload, e);

        host_identity(session->s->root, payload.machine);
        if (r == 0 && payload.role == ENROLL_WORKER)
                r = sign_worker(session, &payload, e);
        else if (r == 0 && (r = add_files(session->s, &payload, e)) == 0 &&
                 (r = add_keys(session->s, &payload, e)) == 0)
                r = enroll_position_take(
                        &session->store,
                        &(struct enroll_newcomer){ session->q.node_name, session->q.node_address,
                                                   payload.replaces.name, &session->members },
                        &payload.position, e);
        if (r == 0)
                r = find_config(session->s, payload.role, &payload.config, e);
        if (r == 0 && (r = enroll_payload_encode(&payload, ret, ret_size)) < 0)
                error_set(e, EXIT_FAILED, "failed to encode the enrollment bundle: %s", strerror(-r));
        enroll_payload_done(&payload);
        return r;
}

/* Everything that can fail happens before the token's use is consumed, and the use is consumed before the
 * payload is sent. */
static int grant(struct session *session, struct enroll_grant *ret) {
        struct error e = { 0 };
        char *plain = NULL;
        size_t size = 0;
        int r = make_payload(session, &plain, &size, &e);

        if (r == -EAGAIN)
                return refuse_without_etcd(session);
        if (r < 0)
                return r == -EBUSY     ? refuse(session, ENROLL_BUSY, RIVAL_RETRY_S, &e)
                       : r == -ENOTSUP ? refuse(session, ENROLL_FAILED, 0, &e)
                                       : refuse_failed(session, &e);
        r = pki_payload_seal(session->kp, &session->transcript, plain, size, &ret->sealed, &ret->size);
        secret_free(plain);
        if (r < 0) {
                error_set(&e, EXIT_FAILED, "failed to encrypt the enrollment bundle: %s", strerror(-r));
                return refuse_failed(session, &e);
        }
        r = token_consume(&session->store, time(NULL), &session->q, &e);
        if (r == 0)
                return 0;
        free(ret->sealed);
        ret->sealed = NULL;
        if (r == -EAGAIN) /* possibly consumed; the same joiner retries for free */
                return refuse_without_etcd(session);
        return refuse(session,
                      r == -EDQUOT        ? ENROLL_USED_UP
                      : r == -EKEYEXPIRED ? ENROLL_EXPIRED
                                          : ENROLL_FAILED,
                      0, &e);
}

int enroll_admit(struct session *session, struct enroll_grant *ret) {
        int r = 0;

        for (size_t i = 0; i < ARRAY_SIZE(checks) && r == 0; i++)
                r = checks[i](session);
        return r < 0 ? r : grant(session, ret);
}
