#include "agent/lifecycle/maintenance/restart.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/paths.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/lifecycle/certs/verify_file.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/maintenance/handover.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/setup/pods/control.h"
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>

constexpr int64_t DAY_S = 86400;

/* The same grace period that the kubelet gives its pods. */
enum { GRACE_S = 30 };
/* Days within the one-year lifetime of the loopback certificate. */
enum { API_DAYS = 270, API_SPREAD_DAYS = 45, API_ALL_DAYS = 365 };
/* A server that reloads its files has done so within this time. */
enum { RELOAD_S = 300 };

static const struct restart_row {
        enum lock_step step;
        const char *component;
        const char *reads;     /* a file that it reads only at startup */
        const char *serves[2]; /* leaf certificates that it should reload automatically */
} rows[RESTARTS] = {
        { LOCK_STEP_CONTROLLER_MANAGER, "kube-controller-manager",
          .reads = KUBE_DIR "/controller-manager.conf" },
        { LOCK_STEP_SCHEDULER, "kube-scheduler", .reads = KUBE_DIR "/scheduler.conf" },
        { LOCK_STEP_APISERVER, "kube-apiserver", .serves = { "apiserver" } },
        /* etcd is last: with one or two masters it waits for the operator, and would block the others. */
        { LOCK_STEP_ETCD, "etcd", .serves = { "etcd-server", "etcd-peer" } },
};

int64_t restart_api_due(const char *node, int64_t started_s) {
        uint32_t hash = 2166136261; /* FNV-1a */

        for (; *node; node++)
                hash = (hash ^ (uint8_t)*node) * 16777619;
        return started_s + (API_DAYS + hash % API_SPREAD_DAYS) * DAY_S;
}

/* A container that started in the same second in which the file was written may have read either version. */
static int64_t written_since(const char *path, int64_t started_s) {
        struct stat st;

        return stat(path, &st) == 0 && st.st_mtim.tv_sec >= started_s ? st.st_mtim.tv_sec : INT64_MAX;
}

/* Checks whether the port serves an outdated certificate. A second restart would not fix what the first
 * did not, so only a file that is newer than the server counts. */
static void check_port(const struct config *c, const char *name, struct restart *x) {
        struct pki_params p = leaves_params("", c);
        struct served_port port;
        struct pki_leaf leaf;
        struct served served;
        struct verification verification;
        int64_t due_s;

        if (pki_leaf_named(&p, name, &leaf) <= 0 || !served_port_of(c, name, &port))
                return;
        due_s = written_since(leaf.path, x->started_s);
        if (due_s == INT64_MAX)
                return;
        served_fetch(&port, 1, SERVED_TIMEOUT_MS, &served);
        verification = verify_file_load("", name);
        if (!verify_wants_restart(&verification, &leaf, &served, p.now))
                return;
        if (verify_state(&verification, &leaf) != VERIFY_OPEN)
                due_s += RELOAD_S;
        if (due_s < x->due_s)
                x->due_s = due_s;
        if (served.ends < x->ends_s)
                x->ends_s = served.ends;
}

static void find_due(const struct config *c, const struct restart_row *row, struct restart *x) {
        if (row->reads)
                x->due_s = written_since(row->reads, x->started_s);
        if (row->step == LOCK_STEP_APISERVER) {
                x->due_s = restart_api_due(c->node_name, x->started_s);
                x->ends_s = x->started_s + API_ALL_DAYS * DAY_S;
        }
        for (size_t i = 0; i < ARRAY_SIZE(row->serves) && row->serves[i]; i++)
                check_port(c, row->serves[i], x);
}

enum component_state { COMPONENT_STOPPED, COMPONENT_RUNNING };

/* Returns an enum component_state, or a negative errno. */
static int find(const struct config *c, struct cri *cri, const struct restart_row *row, struct restart *ret,
                struct cri_container *container, struct error *e) {
        int r = cri_container_find(cri, row->component, c->node_name, container, e);

        *ret = (struct restart){
                .step = row->step, .component = row->component, .due_s = INT64_MAX, .ends_s = INT64_MAX
        };
        if (r <= 0)
                return r < 0 ? r : COMPONENT_STOPPED;
        ret->started_s = container->started_us / 1000000;
        find_due(c, row, ret);
        return COMPONENT_RUNNING;
}

int restart_list(const struct config *c, struct restart ret[RESTARTS], struct error *e) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct cri_container container;
        int r = cri_new(c->cri_socket, &cri, e);

        for (size_t i = 0; i < RESTARTS && r >= 0; i++)
                r = find(c, cri, &rows[i], &ret[i], &container, e);
        return r < 0 ? r : 0;
}

/* Names the change with a date, so that a failure today does not block next year's restart. */
static void name_change(const struct restart *x, char out[LOCK_CHANGE]) {
        time_t since = x->step == LOCK_STEP_APISERVER ? x->started_s : x->due_s;
        char day[16] = "";
        struct tm tm;

        if (gmtime_r(&since, &tm))
                strftime(day, sizeof day, "%Y-%m-%d", &tm);
        snprintf(out, LOCK_CHANGE, "%s of %s", x->component, day);
}

void restart_plan(const struct restart list[RESTARTS], int64_t now_s, struct lock_due *ret) {
        *ret = (struct lock_due){ 0 };
        for (size_t i = 0; i < RESTARTS; i++) {
                const struct restart *x = &list[i];

                if (x->due_s > now_s)
                        continue;
                ret->step = x->step;
                ret->last_week = now_s >= x->ends_s - 7 * DAY_S;
                name_change(x, ret->change);
                return;
        }
}

bool restart_is_early(const struct restart list[RESTARTS], enum lock_step step, int64_t now_s) {
        for (size_t i = 0; i < RESTARTS; i++)
                if (list[i].step == step)
                        return list[i].due_s > now_s;
        return false;
}

/* Calls find() for the component that a step restarts. */
static int find_step(const struct config *c, struct cri *cri, enum lock_step step, struct restart *ret,
                     struct cri_container *container, struct error *e) {
        for (size_t i = 0; i < RESTARTS; i++)
                if (rows[i].step == step)
                        return find(c, cri, &rows[i], ret, container, e);
        return error_set(e, EXIT_FAILED, "step \"%s\" is not a restart", lock_step_word(step));
}

enum lock_effect restart_effect(const struct config *c, enum lock_step step) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct cri_container container;
        struct restart now = { 0 };
        struct error e;
        int r;

        if (step == LOCK_STEP_NONE)
                return LOCK_DONE;
        r = cri_new(c->cri_socket, &cri, &e);
        if (r >= 0)
                r = find_step(c, cri, step, &now, &container, &e);
        if (r < 0)
                return LOCK_RUNNING; /* unknown: something may be stopped, so keep the lock */
        if (r == COMPONENT_STOPPED)
                return LOCK_DONE;
        return now.due_s <= time(NULL) ? LOCK_NOT_DONE : LOCK_DONE;
}

/* Starts the certificate service, so that a server that fails to start with its new certificate gets the
 * old one back now rather than tomorrow. */
static void start_cert_verification(void) {
        unit_wake(UNIT_CERTS, 0);
}

/* Takes at most half of the time for which the probe stays valid. */
static void transfer_leadership(const struct config *c, uint64_t until_us) {
        const uint64_t now_us = facts_now_us();

        if (now_us < until_us)
                handover_etcd(&(struct handover){
                        .config = c, .limit_us = MIN((until_us - now_us) / 2, HANDOVER_STEP_US) });
}

enum lock_result restart_act(const struct config *c, enum lock_step step, uint64_t until_us,
                             struct error *e) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct cri_container container;
        struct restart now = { 0 };
        bool quick;
        int r;

        if (cri_new(c->cri_socket, &cri, e) < 0)
                return LOCK_ERROR;
        if ((r = find_step(c, cri, step, &now, &container, e)) < 0)
                return LOCK_ERROR;
        if (r == COMPONENT_STOPPED || now.due_s > time(NULL))
                return LOCK_OK;
        if (step == LOCK_STEP_ETCD)
                transfer_leadership(c, until_us);
        if (facts_now_us() >= until_us) {
                error_set(e, EXIT_FAILED, "the health probe expired before the restart could begin");
                return LOCK_ERROR;
        }
        quick = step == LOCK_STEP_APISERVER && control_api_stops_quickly();
        r = cri_container_stop(cri, container.id, quick ? CONTROL_API_DRAIN_S : GRACE_S, e);
        if (lock_step_stops(step) >= LOCK_STOPS_APISERVER)
                start_cert_verification();
        return r < 0 ? LOCK_IN_DOUBT : LOCK_OK;
}
