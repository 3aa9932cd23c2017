#include "agent/setup/enroll/admit.h"
#include "agent/base/common/ports.h"
#include "agent/base/util/file.h"
#include "agent/setup/enroll/build.h"
#include "agent/setup/enroll/clock.h"
#include "agent/setup/enroll/family.h"
#include "agent/setup/enroll/name_claim.h"
#include <errno.h>
#include <syslog.h>
#include <time.h>

enum { MAX_ROUND_TRIP_MS = 2000, RIVAL_RETRY_S = 10, CHANGE_RETRY_S = 10, NODE_RETRY_S = 5 };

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
        session->server->ops.audit(session->server->ops.userdata, LOG_ERR, line);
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
        int r = token_get(&session->store, session->request.token_id, &session->token, &e);
        const bool known = r == 0;

        if (r == -EAGAIN)
                return refuse_without_etcd(session);
        if (r < 0 && r != -ENOENT)
                return refuse_failed(session, &e);
        r = pki_kp_unwrap(session->server->ca_key, known ? session->token.id : ENROLL_DECOY_ID,
                          known ? session->token.wrapped : session->server->decoy, session->kp);
        if (r < 0 && r != -EBADMSG) { /* -EBADMSG: the previous CA's key has wrapped it */
                error_set(&e, EXIT_FAILED, "failed to unwrap the token with the CA key: %s", strerror(-r));
                return refuse_failed(session, &e);
        }
        if (r == 0)
                r = pki_proof_check(session->kp, &session->transcript, session->request.proof);
        if (known && r == 0)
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

        if (!strcmp(session->request.node_address, session->peer))
                return 0;
        error_set(&e, EXIT_FAILED,
                  "the joining node advertises the address %s, but its connection comes from %s. Connect "
                  "from the advertised address (--apiserver-advertise-address), without NAT in between",
                  session->request.node_address, session->peer);
        return refuse(session, ENROLL_ADDRESS, 0, &e);
}

static int check_family(struct session *session) {
        struct error e;

        if (enroll_check_family(session->server->config, session->request.node_address, &e) == 0)
                return 0;
        return refuse(session, ENROLL_FAMILY, 0, &e);
}

static int check_role(struct session *session) {
        bool worker = session->token.role == ENROLL_WORKER;
        struct error e;

        if (session->request.role == session->token.role)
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

        switch (token_usable(&session->token, time(NULL), &session->request, &e)) {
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

static int refuse_name(struct session *session, enum name_claim claim) {
        const char *name = session->request.node_name;
        struct error e;

        if (claim == NAME_STILL_READY) {
                error_set(&e, EXIT_FAILED,
                          "the node %s at this address is still Ready. If you have reinstalled it, it times "
                          "out "
                          "within a minute",
                          name);
                return refuse(session, ENROLL_BUSY, NODE_RETRY_S, &e);
        }
        if (claim == NAME_RESERVED)
                error_set(&e, EXIT_FAILED,
                          "the node name is in use: the worker %s had another address, and may only be "
                          "restarting. "
                          "Choose a different --node-name. If this machine replaces it, first run `triarch "
                          "node "
                          "remove %s` on a master",
                          name, name);
        else
                error_set(&e, EXIT_FAILED,
                          "the node name is in use: the cluster already has a node %s. Choose a different "
                          "--node-name. Only if you no longer need that node, run `triarch reset` on it and "
                          "then "
                          "`kubectl delete node %s`",
                          name, name);
        return refuse(session, ENROLL_NAME_EXISTS, 0, &e);
}

/* A master token gives access to all Secrets anyway. A joining master does not need the API server to be
 * available, because etcd's members are checked too. */
static int check_node(struct session *session) {
        const bool is_master = session->request.role == ENROLL_MASTER;
        const struct enroll_ops *ops = &session->server->ops;
        struct error e = { 0 }, why = { 0 };
        int r;

        if (!ops->node)
                return 0;
        r = ops->node(ops->userdata, session->request.node_name, is_master ? NULL : session->peer, &why);
        if (r == NAME_FREE || (r < 0 && is_master))
                return 0;
        if (r > 0)
                return refuse_name(session, r);
        error_set(&e, EXIT_FAILED,
                  "failed to check with the API server whether the node name is in use: %.900s", why.message);
        return refuse(session, ENROLL_BUSY, NODE_RETRY_S, &e);
}

/* Refuses the name or address of the replaced master, whose certificates remain valid for both until they
 * expire. */
static int check_successor(struct session *session) {
        const struct master_ref *old = &session->token.replaces;
        bool named = !strcmp(old->name, session->request.node_name);
        struct error e;

        if (!old->id || old->destroyed ||
            (!named && strcmp(old->address, session->request.node_address) != 0))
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

        if (vrrp_ip_parse(session->request.node_address, &ip) < 0 ||
            pool_find(&session->server->config->pool, &ip) < 0)
                return 0;
        error_set(&e, EXIT_FAILED,
                  "the joining node's address %s is one of the cluster's serviceAddresses. Give the node "
                  "another "
                  "address, or remove this one from the pool with `triarch config apply`",
                  session->request.node_address);
        return refuse(session, ENROLL_ADDRESS, 0, &e);
}

static int check_name(struct session *session) {
        struct error e = { 0 };

        if (session->server->ops.members(session->server->ops.userdata, &session->members, &e) < 0) {
                char line[1200];

                snprintf(line, sizeof line, "failed to list the etcd members: %.1000s", e.message);
                error_set(&e, EXIT_FAILED, "%s", line);
                return refuse(session, ENROLL_BUSY, 5, &e);
        }
        omit_replaced(session);
        if (token_was_used_by(&session->token, &session->request))
                return 0;
        for (size_t i = 0; i < session->members.n; i++) {
                const struct etcd_member *m = &session->members.v[i];

                if (!is_taken_by(m, &session->request))
                        continue;
                error_set(&e, EXIT_FAILED,
                          "the %s is in use: the cluster already has the member %s at %s. Choose a different "
                          "--node-name or address. To replace that master with this machine, run "
                          "`triarch master replace %s`",
                          strcmp(m->name, session->request.node_name) ? "address" : "name", m->name,
                          m->peer_url, m->name);
                return refuse(session, ENROLL_NAME_EXISTS, 0, &e);
        }
        if (!strcmp(session->token.replaces.name, session->request.node_name))
                return 0;
        return check_node(session);
}

/* Refuses during a rollout. The joiner would receive an outdated configuration, and the rollout would not
 * include it. */
static int check_change(struct session *session) {
        struct error e;

        if (!session->server->ops.changes ||
            !session->server->ops.changes(session->server->ops.userdata, &session->generation, &e))
                return 0;
        return refuse(session, ENROLL_BUSY, CHANGE_RETRY_S, &e);
}

static int check_clock(struct session *session) {
        double off = enroll_clock_distance(session->request.clock_ns, session->sent_ns, session->received_ns);
        char theirs[TIME_TEXT_SIZE], ours[TIME_TEXT_SIZE];
        struct error e;

        if (session->received_ns - session->sent_ns > MAX_ROUND_TRIP_MS * INT64_C(1000000)) {
                error_set(&e, EXIT_FAILED,
                          "the joining node took %.1f s to respond, which is too long to compare the clocks",
                          (double)(session->received_ns - session->sent_ns) / 1e9);
                return refuse(session, ENROLL_BUSY, 2, &e);
        }
        if (off <= session->server->max_offset_s && off >= -session->server->max_offset_s)
                return 0;
        error_set(&e, EXIT_FAILED,
                  "the clocks differ by %.3f s, but the limit is %.3f s: the joining node has %s, and the "
                  "master has %s. Correct the wrong clock (chrony), then join again",
                  off < 0 ? -off : off, session->server->max_offset_s,
                  enroll_time_text(session->request.clock_ns, theirs),
                  enroll_time_text(session->received_ns, ours));
        return refuse(session, ENROLL_CLOCK, 0, &e);
}

/* Comes last, because it is the only one that writes. A master can join without it, because its own approver
 * records the address later. */
static int record_address(struct session *session) {
        struct error e, why = { 0 };
        const struct enroll_ops *ops = &session->server->ops;
        int r;

        if (!ops->record)
                return 0;
        r = ops->record(ops->userdata, &session->request, &why);
        if (r == 0 || session->request.role != ENROLL_WORKER)
                return 0;
        if (r == -EADDRINUSE)
                return refuse(session, ENROLL_ADDRESS, 0, &why);
        error_set(&e, EXIT_FAILED, "failed to record the node's address for its serving certificate: %.900s",
                  why.message);
        return refuse(session, ENROLL_BUSY, BUSY_RETRY_S, &e);
}

/* The proof comes first, so that no other refusal tells an unauthenticated client about the cluster. The
 * clock comes before the token, which a wrong clock would call expired. */
static int (*const checks[])(struct session *session) = {
        check_proof, check_family,    check_address, check_role,   check_clock,    check_token,
        check_pool,  check_successor, check_name,    check_change, record_address,
};

/* Everything that can fail happens before the token's use is consumed, and the use is consumed before the
 * payload is sent. */
static int grant(struct session *session, struct enroll_grant *ret) {
        struct error e = { 0 };
        char *plain = NULL;
        size_t size = 0;
        int r = enroll_build_payload(session, &plain, &size, &e);

        if (r == -EAGAIN)
                return refuse_without_etcd(session);
        if (r == -EBUSY)
                return refuse(session, ENROLL_BUSY, RIVAL_RETRY_S, &e);
        if (r == -ENOTSUP)
                return refuse(session, ENROLL_FAILED, 0, &e);
        if (r < 0)
                return refuse_failed(session, &e);
        r = pki_payload_seal(session->kp, &session->transcript, plain, size, &ret->sealed, &ret->size);
        secret_free(plain);
        if (r < 0) {
                error_set(&e, EXIT_FAILED, "failed to encrypt the enrollment bundle: %s", strerror(-r));
                return refuse_failed(session, &e);
        }
        r = token_consume(&session->store, time(NULL), &session->request, &e);
        if (r == 0)
                return 0;
        free(ret->sealed);
        ret->sealed = NULL;
        if (r == -EAGAIN) /* possibly consumed; the same joiner retries for free */
                return refuse_without_etcd(session);
        if (r == -EDQUOT)
                return refuse(session, ENROLL_USED_UP, 0, &e);
        if (r == -EKEYEXPIRED)
                return refuse(session, ENROLL_EXPIRED, 0, &e);
        return refuse(session, ENROLL_FAILED, 0, &e);
}

int enroll_admit(struct session *session, struct enroll_grant *ret) {
        int r;

        for (size_t i = 0; i < ARRAY_SIZE(checks); i++)
                if ((r = checks[i](session)) < 0)
                        return r;
        return grant(session, ret);
}
