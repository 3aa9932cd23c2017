#include "tests/sim/usability_world.h"
#include <sys/param.h>

enum { IDLE_US = 20000, BUSY_US = 80000, SLOW_US = 700000 };
#define FOREVER_US   US_SEC(1000)
#define ETCD_WAIT_US US_SEC(2)

bool us_has(const struct us_world *w, size_t i, enum us_fault fault) {
        return w->servers[i].faults >> fault & 1;
}

static bool has_load(const struct us_world *w, size_t i, enum us_fault fault) {
        return w->m[i].has_vip && us_has(w, i, fault);
}

bool us_is_connected(const struct us_world *w, size_t i) {
        return !us_has(w, i, US_POWER) && !us_has(w, i, US_ISOLATED);
}

static bool etcd_votes(const struct us_world *w, size_t i) {
        return us_is_connected(w, i) && !us_has(w, i, US_ETCD_EXITS) && !us_has(w, i, US_ETCD_HANGS);
}

bool us_etcd_works(const struct us_world *w, size_t i) {
        size_t votes = 0;

        for (size_t k = 0; k < w->n; k++)
                votes += etcd_votes(w, k);
        return etcd_votes(w, i) && 2 * votes > w->n;
}

static uint64_t etcd_latency_us(const struct us_world *w, size_t i) {
        if (!us_etcd_works(w, i))
                return FOREVER_US;
        if (w->etcd_elects_until_us > w->now_us)
                return w->etcd_elects_until_us - w->now_us;
        /* A read waits for the fsync in progress, on the leader and on this member, and then for another. */
        return (us_fsync_us(w, w->leader) + (i == w->leader ? 0 : us_fsync_us(w, i))) * 3 / 2;
}

static uint64_t stall_us(const struct us_world *w, uint64_t since_us) {
        const uint64_t phase_us = (w->now_us - since_us) % US_SEC(5);

        return phase_us < US_SEC(1) ? BUSY_US : BUSY_US + US_SEC(5) - phase_us;
}

static uint64_t api_latency_us(const struct us_world *w, size_t i) {
        const uint64_t *since_us = w->servers[i].since_us;

        if (us_has(w, i, US_HANG) || has_load(w, i, US_LOAD_HANG))
                return FOREVER_US;
        if (us_has(w, i, US_STALLS))
                return stall_us(w, since_us[US_STALLS]);
        if (has_load(w, i, US_LOAD_STALLS))
                return stall_us(w, MAX(since_us[US_LOAD_STALLS], w->moved_us));
        return us_has(w, i, US_SLOW) || has_load(w, i, US_LOAD_SLOW) ? SLOW_US : w->m[i].own_check_us;
}

/* A server caches a good result of its KMS for 20 s, and a bad one for 3 s. The first master has the oldest
 * good result, and the newest bad one. */
static bool kms_check_fails(const struct us_world *w, size_t i) {
        const uint64_t since_us = w->servers[i].since_us[US_KMS];

        if (us_has(w, i, US_KMS))
                return w->now_us >= since_us + (i ? US_SEC(20) : 0);
        return since_us && w->now_us < since_us + (i ? 0 : US_SEC(3));
}

/* ---- local checks ---- */

static struct health_result result(enum health_outcome outcome, uint64_t took_us, uint64_t timeout_us) {
        if (took_us >= timeout_us)
                outcome = HEALTH_TIMEOUT;
        return (struct health_result){ .outcome = outcome,
                                       .detail = health_outcome_name(outcome),
                                       .took_us = (uint32_t)MIN(took_us, timeout_us),
                                       .status = outcome == HEALTH_ERROR ? 401 : 0 };
}

/* Adds a fault that the agent finds beside the probe. */
static struct health_result amend(struct health_result r, bool fails, enum health_impact impact) {
        if (r.outcome != HEALTH_OK || !fails)
                return r;
        return (struct health_result){
                HEALTH_ERROR, "impaired", 0, r.took_us, impact, 200, HEALTH_FAULT_NONE
        };
}

static struct health_result check_api_server(const struct us_world *w, size_t i) {
        const enum health_outcome outcome = us_has(w, i, US_CLIENT_CA) ? HEALTH_ERROR : HEALTH_OK;

        if (us_has(w, i, US_CRASH))
                return result(HEALTH_REFUSED, 0, US_CHECK_TIMEOUT_US);
        if (w->roles[i].balancer_exited)
                return amend(result(HEALTH_OK, IDLE_US, US_CHECK_TIMEOUT_US), true, HEALTH_MAJOR);
        return amend(result(outcome, api_latency_us(w, i), US_CHECK_TIMEOUT_US), kms_check_fails(w, i),
                     HEALTH_KMS);
}

static struct health_result check_etcd(const struct us_world *w, size_t i) {
        if (us_has(w, i, US_ETCD_EXITS))
                return result(HEALTH_REFUSED, 0, US_ETCD_TIMEOUT_US);
        return amend(result(HEALTH_OK, IDLE_US + etcd_latency_us(w, i), US_ETCD_TIMEOUT_US),
                     us_has(w, i, US_DISK_SPACE), HEALTH_MINOR);
}

struct health_result us_check(const struct us_world *w, size_t i, enum health_check c) {
        if (c == HEALTH_API_SERVER)
                return check_api_server(w, i);
        if (c == HEALTH_ETCD)
                return check_etcd(w, i);
        return result(us_has(w, i, US_KUBELET) ? HEALTH_REFUSED : HEALTH_OK, 0, FOREVER_US);
}

/* ---- the members' requests ---- */

static struct us_reply readyz(struct us_world *w, size_t i) {
        const uint64_t etcd_us = us_has(w, i, US_NO_ETCD) ? FOREVER_US : etcd_latency_us(w, i);
        struct us_reply reply = { TAKEOVER_ANSWER_READY, api_latency_us(w, i) };

        for (size_t k = 0; k < US_ETCD_CHECKS; k++) {
                struct us_etcd_check *check = &w->servers[i].etcd_checks[k];

                if (w->now_us < check->asked_us + US_SEC(1)) {
                        if (check->fails_from_us && w->now_us >= check->fails_from_us)
                                reply.answer = TAKEOVER_ANSWER_NOT_READY;
                        continue;
                }
                check->asked_us = w->now_us;
                if (etcd_us >= ETCD_WAIT_US) {
                        if (!check->fails_from_us)
                                check->fails_from_us = w->now_us + ETCD_WAIT_US;
                        return (struct us_reply){ TAKEOVER_ANSWER_NOT_READY, reply.took_us + ETCD_WAIT_US };
                }
                check->fails_from_us = 0;
                reply.took_us = MAX(reply.took_us, etcd_us);
        }
        return reply;
}

static bool is_dropped(const struct us_world *w, size_t from, size_t master, bool by_vip) {
        if (from == master)
                return false;
        if (!us_is_connected(w, from) || !us_is_connected(w, master) || us_has(w, master, US_FIREWALL))
                return true;
        if (us_has(w, from, US_PATH) && master == (from + 1) % (w->n - w->witness))
                return true;
        return by_vip && (!w->m[master].has_vip || us_has(w, master, US_VIP_FIREWALL));
}

struct us_reply us_request(struct us_world *w, size_t from, size_t master, bool by_vip) {
        const enum takeover_answer forced = by_vip ? w->by_vip[from][master] : w->by_node_ip[from][master];

        if (is_dropped(w, from, master, by_vip) || forced == TAKEOVER_ANSWER_TIMEOUT)
                return (struct us_reply){ TAKEOVER_ANSWER_TIMEOUT, FOREVER_US };
        if (forced != TAKEOVER_ANSWER_NONE)
                return (struct us_reply){ forced,
                                          forced == TAKEOVER_ANSWER_NOT_READY ? ETCD_WAIT_US : IDLE_US };
        if (us_has(w, master, US_CRASH))
                return (struct us_reply){ TAKEOVER_ANSWER_REFUSED, IDLE_US };
        if (us_has(w, master, US_CERTIFICATE))
                return (struct us_reply){ TAKEOVER_ANSWER_UNTRUSTED, api_latency_us(w, master) };
        return readyz(w, master);
}

/* ---- the reads ---- */

/* TCP retransmits after 0.2, 0.6, 1.4 and 3 s. */
static bool has_resumed(const struct us_world *w, size_t i, enum us_fault fault, uint64_t started_us) {
        uint64_t sent_us = started_us;

        for (uint64_t pause_us = 200000; sent_us < w->servers[i].since_us[fault]; pause_us *= 2)
                sent_us += pause_us;
        return !us_has(w, i, fault) && w->now_us >= sent_us;
}

bool us_read(const struct us_world *w, size_t i, uint64_t started_us, enum read_result *ret) {
        const uint64_t age_us = w->now_us - started_us, api_us = api_latency_us(w, i);
        const bool is_stalled = api_us > SLOW_US || w->etcd_elects_until_us > w->now_us;

        if (us_has(w, i, US_CRASH))
                *ret = READ_DOWN;
        else if (age_us >= READS_TIMEOUT_US)
                *ret = READ_FAILED;
        else if (us_has(w, i, US_CLIENT_CA) && age_us >= api_us)
                *ret = READ_REFUSED;
        else if (is_stalled || !has_resumed(w, i, US_NO_ETCD, started_us) ||
                 !has_resumed(w, i, US_ISOLATED, started_us))
                return false;
        else if (age_us >= api_us + etcd_latency_us(w, i))
                *ret = READ_COMPLETED;
        else
                return false;
        return true;
}

bool us_can_serve(const struct us_world *w, size_t i) {
        const unsigned fatal = 1U << US_CRASH | 1U << US_HANG | 1U << US_NO_ETCD | 1U << US_CLIENT_CA |
                               1U << US_FIREWALL | 1U << US_CERTIFICATE | 1U << US_VIP_FIREWALL |
                               1U << US_LOAD_HANG;

        return i < w->n - w->witness && !(w->servers[i].faults & fatal) && us_etcd_works(w, i);
}
