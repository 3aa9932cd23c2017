/* The other masters' progress. Their log servers need neither etcd nor the old network, and both sides
 * present a master's certificate from the cluster's CA. */
#include "agent/base/common/wait.h"
#include "agent/base/util/text.h"
#include "agent/diagnostics/logs/remote.h"
#include "agent/lifecycle/readdress/priv.h"
#include "pki/ossl.h"

enum { PAUSE_MS = 700, SLOW_PAUSE_MS = 3000, SLOW_AFTER_S = 60 };

static int receive(struct log_remote *remote, struct readdress_journal *ret) {
        struct log_frame f;
        int r;

        while ((r = log_remote_next(remote, &f)) > 0)
                if (f.type == LOG_FRAME_MOVE &&
                    (*ret->id || ret->mapping.n || readdress_journal_parse(f.data, f.size, ret) < 0))
                        return log_remote_reject(remote);
        return r;
}

/* A master proves its identity by the old address in its certificate. That certificate is replaced in the
 * move, but only after all masters have verified each other. */
static void read_peer(const struct readdress *x, const struct vrrp_ip *old, struct log_remote *remote,
                      struct readdress_peer *ret) {
        CLEANUP(X509_freep) X509 *crt = remote->open ? SSL_get_peer_certificate(remote->conn.tls.ssl) : NULL;
        CLEANUP(readdress_journal_done) struct readdress_journal j = { 0 };
        bool same;

        if (!crt || receive(remote, &j) < 0) {
                snprintf(ret->why, sizeof ret->why, "%s", remote->failure.message);
                return;
        }
        same = !strcmp(j.id, x->journal.id);
        ret->verified = same && j.stage >= READDRESS_COMMITTED
                                ? vrrp_ip_equal(&j.address, old)
                                : X509_check_ip(crt, old->b, vrrp_ip_size(old), 0) == 1;
        if (!ret->verified) {
                snprintf(ret->why, sizeof ret->why, "another master of this cluster has that address");
                return;
        }
        if (*j.node)
                memcpy(ret->name, j.node, sizeof ret->name);
        ret->differs = !same && readdress_is_open(&j);
        ret->stage = same ? j.stage : READDRESS_NONE;
        ret->witness = j.witness;
        ret->lost = same ? j.lost : 0;
        snprintf(ret->why, sizeof ret->why, "%s", same ? j.failure : "");
}

void readdress_peers(const struct readdress *x, struct readdress_peer ret[ETCD_MAX_MEMBERS]) {
        const struct readdress_journal *j = &x->journal;
        struct log_masters masters = { .n = j->n_masters };
        struct log_remote remotes[ETCD_MAX_MEMBERS];

        snprintf(masters.cert_dir, sizeof masters.cert_dir, "%s", x->config->cert_dir);
        for (size_t i = 0; i < j->n_masters; i++) {
                struct log_master *m = &masters.v[i];

                m->address = mapping_ip(&j->mapping, &j->masters[i]);
                m->local = vrrp_ip_equal(&j->masters[i], &j->address);
                snprintf(m->name, sizeof m->name, "%s", vrrp_ip_text(&m->address).v);
                ret[i] = (struct readdress_peer){ .verified = m->local,
                                                  .witness = j->witness,
                                                  .stage = m->local ? j->stage : READDRESS_NONE };
                memcpy(ret[i].name, m->name, sizeof ret[i].name);
                ret[i].lost = m->local ? j->lost : 0;
                m->local = m->local || (j->lost >> i & 1); /* no connection is opened */
        }
        log_remotes_open("", &masters, &(struct log_request){ .move = true }, remotes);
        for (size_t i = 0; i < j->n_masters; i++) {
                if (!masters.v[i].local)
                        read_peer(x, &j->masters[i], &remotes[i], &ret[i]);
                log_remote_close(&remotes[i]);
        }
}

static bool publishes(const struct readdress_journal *j, const struct readdress_peer *peers) {
        for (size_t i = 0; i < j->n_masters; i++)
                if (!peers[i].witness && !(j->lost >> i & 1))
                        return vrrp_ip_equal(&j->masters[i], &j->address);
        return false;
}

int readdress_check_included(const struct readdress_journal *j, const struct readdress_peer *peers,
                             struct error *e) {
        for (const struct readdress_peer *p = peers; p < peers + j->n_masters; p++)
                for (size_t i = 0; i < j->n_masters; i++)
                        if ((p->lost >> i & 1) && vrrp_ip_equal(&j->masters[i], &j->address))
                                return error_file(
                                        e, -EINPROGRESS, NULL,
                                        "%s has left this master out of the move with --lost. Complete the "
                                        "move on the other masters, and run `triarch master remove %s` "
                                        "there. Then run `triarch reset` here, and join again",
                                        p->name, j->node);
        return 0;
}

/* Masters that leave out different ones would disagree on who publishes, and on when a cancel is safe. */
static bool has_arrived(const struct readdress_journal *j, const struct readdress_peer *p) {
        return p->stage == READDRESS_DONE || (p->stage >= j->stage && p->lost == j->lost);
}

/* The service outlasts such a problem, because the operator fixes it on the other master. */
static int check_peer(const struct readdress_peer *p, struct error *e) {
        if (p->differs)
                return error_file(e, -EINPROGRESS, NULL,
                                  "%s has another mapping. Run `triarch cluster readdress --cancel` where "
                                  "the mapping is wrong",
                                  p->name);
        if (p->verified && *p->why)
                return error_file(
                        e, -EINPROGRESS, NULL,
                        "the move failed on %.64s: %.800s. Fix the cause, then run the command again there",
                        p->name, p->why);
        return 0;
}

int readdress_barrier(const struct readdress *x, unsigned timeout_s, struct error *e) {
        struct waiting w = wait_begin(timeout_s * UINT64_C(1000000), PAUSE_MS);
        const struct readdress_journal *j = &x->journal;
        struct progress progress = { .phase = "readdress" };
        struct readdress_peer peers[ETCD_MAX_MEMBERS];
        int r;

        while (j->n_masters > 0) {
                const char *why = NULL;
                char what[512] = "", remedy[192] = "";

                readdress_peers(x, peers);
                if ((r = readdress_check_included(j, peers, e)) < 0)
                        return r;
                for (const struct readdress_peer *p = peers; p < peers + j->n_masters; p++) {
                        if ((j->lost >> (p - peers) & 1) || has_arrived(j, p))
                                continue;
                        if (!x->service && (r = check_peer(p, e)) < 0)
                                return r;
                        text_append(what, sizeof what, "%s%s", *what ? ", " : "for ", p->name);
                        why = *p->why ? p->why : why;
                        if (!p->verified)
                                snprintf(remedy, sizeof remedy,
                                         ". If a master is broken, repeat the command with --lost %s on the "
                                         "others",
                                         vrrp_ip_text(&j->masters[p - peers]).v);
                }
                if (!*what)
                        break;
                if (!x->service && wait_is_over(&w))
                        return error_file(e, -ETIME, NULL,
                                          "this master is waiting %s. Run the same command there%s", what,
                                          remedy);
                text_append(what, sizeof what, "%s", remedy);
                progress_update(&progress, &w, what, why);
                wait_pause(wait_seconds(&w) < SLOW_AFTER_S ? PAUSE_MS : SLOW_PAUSE_MS);
        }
        return publishes(j, peers);
}
