/* The agent's part in taking roles from a sick master (decision/roles.h): it gives the orders to
 * triarch-dns.service, aborts connections, and logs and counts each action. */
#include "agent/base/common/jread.h"
#include "agent/failover/daemon/takeover_priv.h"
#include "agent/failover/nodes/orders.h"
#include "vrrp/link/tickle.h"
#include <stdarg.h>
#include <sys/param.h>

enum { EARLY_ABORTS = 4 };
constexpr unsigned ABORT_STEPS = 5;
constexpr uint64_t ABORT_EVERY_US = 3000000;

PRINTF_LIKE(3, 4) static void note(struct agent *a, int priority, const char *format, ...) {
        char text[HISTORY_REASON];
        va_list ap;

        va_start(ap, format);
        vsnprintf(text, sizeof text, format, ap);
        va_end(ap);
        agent_note(a, priority, "notice", text);
}

struct evidence_text {
        char v[HEALTH_REASON / 2];
};

static struct evidence_text describe(const struct takeover *t, size_t node, enum role_fault fault) {
        const struct takeover_votes votes = takeover_votes(t, node, TAKEOVER_BY_NODE_IP);
        struct evidence_text text = { "its API server fails its health check" };

        if (fault == ROLE_FAULT_DISK)
                snprintf(text.v, sizeof text.v, "its disk is slow (fsync takes %u ms)",
                         t->members[node].report.roles.fsync_ms);
        else if (fault == ROLE_FAULT_DOWN)
                snprintf(text.v, sizeof text.v, "its API server refuses connections");
        else if (fault == ROLE_FAULT_UNUSABLE)
                snprintf(text.v, sizeof text.v, "the members cannot use its API server (%s)",
                         votes.unusable ? takeover_failure_text(votes.cause) : "requests fail");
        return text;
}

static struct evidence_text describe_self(const struct agent *a, enum role_fault fault) {
        const struct takeover *t = &a->takeover->state;

        return describe(t, takeover_index(t, a->exchange->self), fault);
}

/* ---- aborting connections ---- */

struct abort_job {
        struct agent *agent;
        struct vrrp_endpoint server;
        struct evidence_text why;
};

static int abort_work(void *arg) {
        return vrrp_tickle_abort_served(&((const struct abort_job *)arg)->server);
}

static void abort_done(void *arg, int r) {
        CLEANUP(freep) struct abort_job *job = arg;
        struct agent_takeover *t = job->agent->takeover;

        if (r > 0)
                job->agent->role_actions.aborted += (unsigned)r;
        if (r == 0 || t->abort_logged)
                return;
        t->abort_logged = true;
        if (r < 0)
                note(job->agent, LOG_ERR, "failed to reset the connections to this master's API server: %s",
                     strerror(-r));
        else
                note(job->agent, LOG_WARNING, "reset %d connection%s to this master's API server: %s", r,
                     r == 1 ? "" : "s", job->why.v);
}

static void abort_connections(struct agent *a) {
        struct abort_job *job = malloc(sizeof *job);

        if (!job)
                return;
        *job = (struct abort_job){ .agent = a,
                                   .server = { a->exchange->address, a->config->bind_port },
                                   .why = describe_self(a, a->takeover->roles.endpoint_fault) };
        if (worker_run(a->worker, &(struct worker_job){ abort_work, abort_done, free, job }) < 0)
                free(job);
}

/* The API server returns to the Service for a moment every 10 s, and may get new pods. But while it is ready,
 * a load balancer keeps sending its clients there too, so the pauses grow to 51 minutes. */
static uint64_t abort_pause_us(const struct agent *a) {
        const unsigned steps = a->node.standing.view.node_ip.unusable ? 0 : a->takeover->aborts;

        /* A kube-proxy that used this API server learns of the withdrawal only after the first reset, and
         * sends some pods back here until then. */
        if (a->takeover->roles.stuck && a->takeover->aborts < EARLY_ABORTS)
                return KUBE_PROXY_US;
        return ABORT_EVERY_US << 2 * MIN(steps, ABORT_STEPS);
}

/* ---- the rounds ---- */

const struct etcd_disk *agent_roles_disk(const struct agent *a) {
        static const struct etcd_disk none;
        const bool is_stacked = a->config->cluster && a->config->etcd_external.endpoints.n == 0;

        return a->etcd && is_stacked ? etcd_probe_disk(a->etcd) : &none;
}

static void log_pause(struct agent *a, uint64_t now_us) {
        struct agent_takeover *t = a->takeover;
        const uint64_t left_us = reset_pause_left_us(&t->roles.pause, now_us);

        if (left_us && !t->pause_logged)
                note(a, LOG_WARNING,
                     "paused the resets of pods' connections for %u min, because a hang followed the pods "
                     "from one API server to the next. Look for a pod that overloads the API",
                     (unsigned)howmany(left_us, UINT64_C(60000000)));
        else if (!left_us && t->pause_logged)
                note(a, LOG_NOTICE, "resumed the resets of pods' connections");
        t->pause_logged = left_us > 0;
}

void agent_roles_step(struct agent *a, uint64_t now_us) {
        struct agent_takeover *t = a->takeover;
        const bool diverted = t->roles.diverts;
        const unsigned failed = t->roles.diversion.failed;

        roles_step(&t->roles, &a->node, &t->state, agent_roles_disk(a), &t->reads, now_us);
        if (diverted || t->roles.diverts)
                agent_balance_changed(a);
        if (t->roles.diversion.failed & ~failed && agent_balance_translates(a))
                agent_clients_list_now(a);
        log_pause(a, now_us);
        for (size_t i = 0; i < t->state.list.n; i++)
                t->withdrawal_logged[i] &= roles_withdraws(&t->roles, &t->state, i);
        if (!t->roles.endpoint_fault) {
                t->abort_logged = false;
                t->aborts = 0;
        }
        if (t->roles.aborts && now_us >= t->aborted_us + abort_pause_us(a)) {
                t->aborted_us = now_us;
                t->aborts++;
                abort_connections(a);
        }
}

bool agent_roles_diverts(const struct agent *a) {
        return a->takeover && a->takeover->roles.diverts;
}

bool agent_roles_diverts_to(const struct agent *a, uint64_t id) {
        const struct agent_takeover *t = a->takeover;

        return t && t->roles.diversion.targets >> takeover_index(&t->state, id) & 1;
}

size_t agent_roles_failed_targets(const struct agent *a, struct vrrp_ip ret[VRRP_LIST_MEMBERS]) {
        const struct agent_takeover *t = a->takeover;
        const bool balances = a->config->api_load_balancing;
        size_t n = 0;

        for (size_t i = 0; t && i < t->state.list.n; i++)
                if ((balances ? t->roles.diversion.lost : t->roles.diversion.failed) >> i & 1)
                        ret[n++] = t->state.list.v[i].address;
        return n;
}

/* ---- the orders ---- */

static void record_transfer(struct agent *a, const struct vrrp_list_member *to,
                            const struct orders_result *result) {
        struct roles *r = &a->takeover->roles;
        /* The votes are of no use as evidence now, because an election changes them. */
        const struct evidence_text lossy = { "the members' requests to it time out, but its own succeed" };
        const struct evidence_text why =
                r->leader_fault == ROLE_FAULT_DISK ? describe_self(a, ROLE_FAULT_DISK) : lossy;
        const bool succeeded = !*result->error;
        const enum transfer_result failure = result->forced ? TRANSFER_ELECTION_FAILED : TRANSFER_FAILED;

        roles_transferred(r, to->id, succeeded ? TRANSFER_DONE : failure, agent_health_now().us);
        a->role_actions.transfers += succeeded;
        if (!succeeded)
                note(a, LOG_ERR, "failed to transfer the etcd leadership to %s: %s", to->name, result->error);
        else if (result->forced)
                note(a, LOG_WARNING,
                     "ended this master's etcd leadership by pausing its peer traffic, because a transfer "
                     "timed out: %s",
                     why.v);
        else
                note(a, LOG_WARNING, "transferred the etcd leadership from this master to %s: %s", to->name,
                     why.v);
}

static void record_withdrawal(struct agent *a, size_t node) {
        struct agent_takeover *t = a->takeover;

        if (t->withdrawal_logged[node])
                return;
        t->withdrawal_logged[node] = true;
        a->role_actions.withdrawals++;
        note(a, LOG_WARNING, "withdrew %s from the kubernetes Service: %s", t->state.list.v[node].name,
             describe(&t->state, node, t->state.members[node].report.roles.fault).v);
}

static void record_result(struct agent *a, const struct orders_result *result) {
        const struct vrrp_list *list = &a->takeover->state.list;
        const struct vrrp_list_member *successor = vrrp_list_at(list, &result->successor);
        const struct vrrp_list_member *withdrawn = vrrp_list_at(list, &result->withdrawn);

        if (successor)
                record_transfer(a, successor, result);
        if (withdrawn)
                record_withdrawal(a, (size_t)(withdrawn - list->v));
        if (result->all_withdrawn)
                roles_withdrew(&a->takeover->roles, agent_health_now().us);
}

static void make_orders(const struct agent *a, struct orders *ret) {
        const struct agent_takeover *t = a->takeover;

        ret->self = a->exchange->address;
        ret->loses_packets = t->roles.leader_fault == ROLE_FAULT_UNUSABLE;
        for (size_t i = 0; i < t->state.list.n; i++) {
                if (t->state.list.v[i].id == t->roles.successor)
                        ret->successor = t->state.list.v[i].address;
                if (roles_withdraws(&t->roles, &t->state, i))
                        ret->withdraw[ret->n_withdraw++] = t->state.list.v[i].address;
        }
}

void agent_control_roles(void *userdata, const struct control_request *q, struct control_page *ret) {
        CLEANUP(jread_decref) json_t *request = jread_parse(q->body, q->size);
        struct agent *a = userdata;
        struct orders orders = { 0 };
        struct orders_result result;

        if (!json_is_object(request)) {
                control_refuse(ret, 400, "invalid request: expected a JSON object");
                return;
        }
        if (a->exchange && vrrp_list_find(&a->takeover->state.list, a->exchange->self)) {
                orders_result_read(request, &result);
                record_result(a, &result);
                make_orders(a, &orders);
        }
        agent_answer(ret, orders_json(&orders));
}
