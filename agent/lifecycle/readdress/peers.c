/* The other masters' progress, according to their journals. */
#include "agent/base/common/wait.h"
#include "agent/base/util/text.h"
#include "agent/diagnostics/logs/peer_journal.h"
#include "agent/lifecycle/readdress/priv.h"
#include "pki/ossl.h"

enum { PAUSE_MS = 700, SLOW_PAUSE_MS = 3000 };
constexpr double SLOW_AFTER_S = 60;

static bool is_self(const struct readdress_journal *j, size_t i) {
        return vrrp_ip_equal(&j->masters[i], &j->address);
}

static bool is_left_out(int64_t lost, size_t i) {
        return lost >> i & 1;
}

/* A master proves its identity by the old address in its certificate. That certificate is replaced in the
 * move, but only after all masters have verified each other. */
static void read_peer(const struct readdress *x, const struct vrrp_ip *old, const struct peer_journal *answer,
                      struct readdress_peer *ret) {
        CLEANUP(readdress_journal_done) struct readdress_journal j = { 0 };
        bool same;

        if (!answer->certificate) {
                snprintf(ret->why, sizeof ret->why, "%.*s", (int)sizeof ret->why - 1, answer->failure);
                return;
        }
        if (answer->text && readdress_journal_parse(answer->text, answer->size, &j) < 0) {
                snprintf(ret->why, sizeof ret->why, "it sent an invalid message");
                return;
        }
        same = !strcmp(j.id, x->journal.id);
        ret->verified = same && j.stage >= READDRESS_COMMITTED
                                ? vrrp_ip_equal(&j.address, old)
                                : X509_check_ip(answer->certificate, old->b, vrrp_ip_size(old), 0) == 1;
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
        struct peer_journal answers[ETCD_MAX_MEMBERS] = { 0 };

        for (size_t i = 0; i < j->n_masters; i++) {
                answers[i].address = mapping_ip(&j->mapping, &j->masters[i]);
                answers[i].wanted = !is_self(j, i) && !is_left_out(j->lost, i);
        }
        peer_journals_fetch(x->config->cert_dir, answers, j->n_masters);
        for (size_t i = 0; i < j->n_masters; i++) {
                ret[i] = (struct readdress_peer){ .witness = j->witness };
                snprintf(ret[i].name, sizeof ret[i].name, "%s", vrrp_ip_text(&answers[i].address).v);
                if (is_self(j, i)) {
                        ret[i].verified = true;
                        ret[i].stage = j->stage;
                        ret[i].lost = j->lost;
                } else if (answers[i].wanted) {
                        read_peer(x, &j->masters[i], &answers[i], &ret[i]);
                }
                peer_journal_done(&answers[i]);
        }
}

static bool publishes(const struct readdress_journal *j, const struct readdress_peer *peers) {
        for (size_t i = 0; i < j->n_masters; i++)
                if (!peers[i].witness && !is_left_out(j->lost, i))
                        return is_self(j, i);
        return false;
}

int readdress_check_included(const struct readdress_journal *j, const struct readdress_peer *peers,
                             struct error *e) {
        for (const struct readdress_peer *p = peers; p < peers + j->n_masters; p++)
                for (size_t i = 0; i < j->n_masters; i++)
                        if (is_left_out(p->lost, i) && is_self(j, i))
                                return error_set(
                                        e, EXIT_FAILED,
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
                return error_set(e, EXIT_FAILED,
                                 "%s has another mapping. Run `triarch cluster readdress --cancel` where "
                                 "the mapping is wrong",
                                 p->name);
        if (p->verified && *p->why)
                return error_set(
                        e, EXIT_FAILED,
                        "the move failed on %.64s: %.800s. Fix the cause, then run the command again there",
                        p->name, p->why);
        return 0;
}

struct awaited {
        char names[512]; /* "for A, B"; "" if all masters have arrived */
        char remedy[192];
        const char *why; /* borrowed from a peer, or NULL */
};

/* Fills a zeroed *ret. Fails if waiting would not help. */
static int find_awaited(const struct readdress *x, const struct readdress_peer *peers, struct awaited *ret,
                        struct error *e) {
        const struct readdress_journal *j = &x->journal;
        int r;

        if ((r = readdress_check_included(j, peers, e)) < 0)
                return r;
        for (size_t i = 0; i < j->n_masters; i++) {
                const struct readdress_peer *p = &peers[i];

                if (is_left_out(j->lost, i) || has_arrived(j, p))
                        continue;
                if (!x->service) {
                        if ((r = check_peer(p, e)) < 0)
                                return r;
                }
                text_append(ret->names, sizeof ret->names, "%s%s", *ret->names ? ", " : "for ", p->name);
                if (*p->why)
                        ret->why = p->why;
                if (!p->verified)
                        snprintf(ret->remedy, sizeof ret->remedy,
                                 ". If a master is broken, repeat the command with --lost %s on the others",
                                 vrrp_ip_text(&j->masters[i]).v);
        }
        return 0;
}

enum barrier_result readdress_barrier(const struct readdress *x, unsigned timeout_s, struct error *e) {
        struct waiting w = wait_begin(timeout_s * UINT64_C(1000000), PAUSE_MS);
        struct progress progress = { .phase = "readdress" };
        struct readdress_peer peers[ETCD_MAX_MEMBERS];

        if (x->journal.n_masters == 0)
                return BARRIER_PASSED;
        for (;;) {
                struct awaited a = { 0 };

                readdress_peers(x, peers);
                if (find_awaited(x, peers, &a, e) < 0)
                        return BARRIER_BLOCKED;
                if (!*a.names)
                        return publishes(&x->journal, peers) ? BARRIER_PASSED_AS_PUBLISHER : BARRIER_PASSED;
                if (!x->service && wait_is_over(&w)) {
                        error_set(e, EXIT_FAILED, "this master is waiting %s. Run the same command there%s",
                                  a.names, a.remedy);
                        return BARRIER_TIMED_OUT;
                }
                text_append(a.names, sizeof a.names, "%s", a.remedy);
                progress_update(&progress, &w, a.names, a.why);
                wait_pause(wait_seconds(&w) < SLOW_AFTER_S ? PAUSE_MS : SLOW_PAUSE_MS);
        }
}
