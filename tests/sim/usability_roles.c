#include "tests/sim/usability_world.h"

enum { LEADER_POLL_US = 500000, ROUND_US = 300000, SLOW_DISK_US = 300000 };

uint64_t us_fsync_us(const struct us_world *w, size_t i) {
        const uint64_t fault_us = us_has(w, i, US_SLOW_DISK) ? SLOW_DISK_US : 0;

        return w->roles[i].fsync_us + fault_us + (i == w->leader ? w->roles[i].leader_fsync_us : 0);
}

static void trace(const struct us_world *w, size_t i, const char *text) {
        if (w->trace)
                fprintf(w->trace, "%8.2f n%zu %s\n", (double)w->now_us / 1e6, i, text);
}

/* etcd counts an fsync when it ends. */
static void run_disk(struct us_world *w, size_t i) {
        struct us_roles *r = &w->roles[i];

        if (w->now_us < r->fsync_ends_us || !us_etcd_works(w, i))
                return;
        r->sum_us += r->fsync_ends_us - r->fsync_began_us;
        r->count++;
        r->fsync_began_us = w->now_us;
        r->fsync_ends_us = w->now_us + us_fsync_us(w, i);
}

void us_read_metrics(struct us_world *w, size_t i, uint64_t check_us) {
        const struct us_roles *r = &w->roles[i];
        char text[256];
        int size;

        if (!etcd_disk_is_due(&w->m[i].disk, check_us, w->now_us))
                return;
        size = snprintf(text, sizeof text,
                        "etcd_disk_defrag_inflight %d\netcd_disk_wal_fsync_duration_seconds_sum %llue-06\n"
                        "etcd_disk_wal_fsync_duration_seconds_count %llu\netcd_server_is_leader %d\n",
                        r->busy, (unsigned long long)r->sum_us, (unsigned long long)r->count, i == w->leader);
        etcd_disk_read(&w->m[i].disk, text, (size_t)size, w->now_us);
}

static bool writes(const struct us_world *w, size_t i) {
        const unsigned fatal = 1U << US_CRASH | 1U << US_HANG | 1U << US_NO_ETCD;

        return i < w->n - w->witness && !(w->servers[i].faults & fatal) && us_etcd_works(w, i);
}

/* An API server adds itself every 10 s. Its lease lasts 15 s, and the others notice that within 10 s. */
static void run_reconciler(struct us_world *w, size_t i) {
        struct us_roles *r = &w->roles[i];

        if (writes(w, i) && w->now_us >= r->renewed_us + US_SEC(10)) {
                r->renewed_us = w->now_us;
                r->in_service = r->has_pods = true;
        }
        if (w->now_us >= r->renewed_us + US_SEC(25))
                r->in_service = false;
}

static void transfer(struct us_world *w, size_t i) {
        const uint64_t id = w->m[i].roles.successor;
        bool succeeds;

        if (!id || w->leader != i || w->now_us % LEADER_POLL_US != 0)
                return;
        succeeds = us_etcd_works(w, id - 1) && !w->roles[id - 1].refuses_leadership;
        roles_transferred(&w->m[i].roles, id, succeeds ? TRANSFER_DONE : TRANSFER_FAILED, w->now_us);
        trace(w, i, succeeds ? "transfers the leadership" : "fails to transfer the leadership");
        w->roles[i].attempts++;
        w->roles[i].transfers += succeeds;
        if (succeeds)
                w->leader = id - 1;
}

static void withdraw(struct us_world *w, size_t i) {
        struct us_member *m = &w->m[i];

        if (w->keeps_endpoints || w->now_us % ROUND_US != 0 || !writes(w, i) || !w->roles[i].in_service)
                return;
        for (size_t k = 0; k < w->n; k++) {
                if (k == i || !roles_withdraws(&m->roles, &m->takeover, k))
                        continue;
                if (w->roles[k].in_service)
                        trace(w, k, "is withdrawn");
                w->roles[k].withdrawals += w->roles[k].in_service;
                w->roles[k].in_service = false;
                roles_withdrew(&m->roles, w->now_us);
        }
}

/* The pods reconnect to any endpoint. */
static void abort_connections(struct us_world *w, size_t i) {
        struct us_roles *r = &w->roles[i];

        if (us_has(w, i, US_CRASH))
                r->has_pods = r->in_service;
        if (!w->m[i].roles.aborts || !r->has_pods)
                return;
        trace(w, i, "aborts its connections");
        r->aborts++;
        r->has_pods = r->in_service;
}

void us_run_roles(struct us_world *w) {
        for (size_t i = 0; i < w->n; i++) {
                if (!us_etcd_works(w, w->leader) && us_etcd_works(w, i))
                        w->leader = i;
                run_disk(w, i);
                run_reconciler(w, i);
                if (us_has(w, i, US_POWER))
                        continue;
                abort_connections(w, i);
                if (w->roles[i].service_stopped)
                        continue;
                transfer(w, i);
                withdraw(w, i);
        }
}
