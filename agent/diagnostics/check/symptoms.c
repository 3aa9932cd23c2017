#include "agent/diagnostics/check/symptoms.h"
#include "agent/base/common/ports.h"
#include <stdarg.h>

/* etcd's heartbeat interval, and the first bucket of its histogram above the recommended 10 ms. */
enum { FSYNC_MEAN_LIMIT_US = 100000, FSYNC_P99_LIMIT_US = 16000 };

/* The symptoms so far, and the position in the survey. */
struct cursor {
        const struct check_survey *survey;
        struct check_symptoms found;
        enum check_role role;
        size_t from, to;
};

static void PRINTF_LIKE(3, 4) report(struct cursor *c, enum check_problem_id id, const char *fmt, ...) {
        const struct check_problem *problem = &check_problems[id];
        struct check_symptom *s;
        va_list ap;

        if (!ARRAY_RESIZE(c->found.v, c->found.n + 1)) {
                c->found.out_of_memory = true;
                return;
        }
        s = &c->found.v[c->found.n++];
        *s = (struct check_symptom){ problem, c->from, problem->scope == CHECK_ON ? c->from : c->to, "" };
        c->found.affected[problem->test] |= CHECK_NODE(s->from) | CHECK_NODE(s->to);
        va_start(ap, fmt);
        vsnprintf(s->detail, sizeof s->detail, fmt, ap);
        va_end(ap);
}

static void mark_tested(struct cursor *c, enum check_test test) {
        c->found.tested[test] |= CHECK_NODE(c->from);
}

/* Two pods of one node say nothing about the traffic between nodes. */
static void mark_pair_tested(struct cursor *c, enum check_test test) {
        if (c->from != c->to)
                c->found.tested[test] |= CHECK_NODE(c->from) | CHECK_NODE(c->to);
}

static bool is_affected(const struct cursor *c, enum check_test test) {
        return c->found.affected[test] & CHECK_NODE(c->from);
}

static const char *failure_text(const struct check_reading *r) {
        static const char *const texts[CHECK_ERROR] = { "", "", "no response", "connection refused",
                                                        "unreachable" };

        return r->outcome == CHECK_ERROR ? r->detail : texts[r->outcome];
}

static const char *family_of(const struct check_probe *p) {
        return strchr(p->target, ':') ? "IPv6" : "IPv4";
}

static void judge_pods(struct cursor *c, const struct check_node *n) {
        static const enum check_problem_id by_state[] = {
                [CHECK_POD_PENDING] = PROBLEM_NO_START,      [CHECK_POD_RUNNING] = PROBLEM_TOO_SLOW,
                [CHECK_POD_NO_PROGRAM] = PROBLEM_NO_PROGRAM, [CHECK_POD_NO_IMAGE] = PROBLEM_NO_IMAGE,
                [CHECK_POD_REJECTED] = PROBLEM_REJECTED,     [CHECK_POD_FAILED] = PROBLEM_NO_START,
        };

        mark_tested(c, CHECK_TEST_PODS);
        if (!n->ready)
                report(c, PROBLEM_NOT_READY, "%zu of %zu nodes", c->survey->unready_nodes,
                       c->survey->cluster_nodes);
        else if (!n->platform)
                report(c, PROBLEM_UNSUPPORTED, "%s", "");
        for (enum check_role role = 0; role < CHECK_ROLES; role++) {
                const struct check_pod *p = &n->pods[role];
                /* A server that started after the timeout has no client. */
                bool serves = check_role_serves(role) && p->state == CHECK_POD_RUNNING &&
                              n->pods[CHECK_CLIENT].state != CHECK_POD_ABSENT;

                /* Both servers usually fail alike. */
                if (role == CHECK_ISOLATED && p->state == n->pods[CHECK_SERVER].state)
                        continue;
                if (!serves && p->state != CHECK_POD_ABSENT && p->state != CHECK_POD_COMPLETED)
                        report(c, by_state[p->state], "%s", p->reason);
        }
}

static void judge_logs(struct cursor *c, const struct check_node *n) {
        const char *text = n->logs_error;

        if (n->logs != CHECK_UNTESTED)
                mark_tested(c, CHECK_TEST_LOGS);
        if (n->address_unused)
                report(c, PROBLEM_ADDRESS_UNUSED, "%s", n->kubelet_ip);
        else if (n->logs == CHECK_TIMEOUT)
                report(c, PROBLEM_LOGS_PORT, "no response");
        else if (n->logs == CHECK_ERROR && (strstr(text, "tls:") || strstr(text, "x509:")))
                report(c, PROBLEM_LOGS_TLS, "%s", text);
        else if (n->logs == CHECK_ERROR && strstr(text, "dial tcp"))
                report(c, PROBLEM_LOGS_PORT, "%s", strstr(text, "dial tcp"));
        else if (n->logs == CHECK_ERROR)
                report(c, PROBLEM_LOGS_OTHER, "%s", text);
}

static enum check_problem_id blocked_network(const struct config *c) {
        if (c->cni != CNI_FLANNEL || c->flannel_backend == FLANNEL_HOST_GW)
                return PROBLEM_BLOCKED;
        return c->flannel_backend == FLANNEL_VXLAN ? PROBLEM_BLOCKED_VXLAN : PROBLEM_BLOCKED_WIREGUARD;
}

static void judge_mtu(struct cursor *c, const struct check_reading *r) {
        bool discovered = r->path.path_mtu > 0 && r->path.path_mtu <= r->path.largest;

        mark_pair_tested(c, CHECK_TEST_MTU);
        if (r->path.largest < r->path.mtu)
                report(c, discovered ? PROBLEM_LOWER_MTU : PROBLEM_BLACK_HOLE,
                       "the pods' MTU is %d, but only %d bytes get through", r->path.mtu, r->path.largest);
        if (c->found.smallest_mtu == 0 || r->path.mtu < c->found.smallest_mtu)
                c->found.smallest_mtu = r->path.mtu;
}

static void judge_path(struct cursor *c, const struct check_probe *p) {
        const struct check_pod *server = &c->survey->nodes[c->to].pods[CHECK_SERVER];
        const struct check_reading *r = &p->reading;
        bool pings = r->path.largest > 0;
        /* A pod without a program refuses connections. So does a firewall, and only a ping tells which. */
        bool passive = r->outcome == CHECK_REFUSED && server->state != CHECK_POD_RUNNING;
        bool connects = r->outcome == CHECK_OK || passive;

        if (r->outcome == CHECK_UNTESTED || server->ips.n == 0 || (passive && !pings))
                return;
        mark_pair_tested(c, CHECK_TEST_NETWORK);
        if (c->from == c->to) {
                if (!connects)
                        report(c, PROBLEM_BLOCKED_LOCALLY, "%s", family_of(p));
                return;
        }
        if (!connects)
                report(c, pings ? PROBLEM_ONLY_PINGS : blocked_network(c->survey->config), "%s",
                       family_of(p));
        if (pings)
                judge_mtu(c, r);
        else if (connects)
                report(c, PROBLEM_NO_PINGS, "%s", family_of(p));
}

static bool any_address_is_unused(const struct check_survey *s) {
        for (size_t i = 0; i < s->n_nodes; i++)
                if (s->nodes[i].address_unused)
                        return true;
        return false;
}

static void judge_repeated(struct cursor *c, const struct check_reading *r, enum check_problem_id id) {
        /* That node has backends of the Service, and may have some of CoreDNS. */
        if (r->outcome > CHECK_OK && id != PROBLEM_API_DENIED && any_address_is_unused(c->survey))
                return;
        if (r->outcome != CHECK_UNTESTED && c->role == CHECK_CLIENT)
                mark_tested(c, check_problems[id].test);
        if (r->outcome > CHECK_OK)
                report(c, id, "%s%s", failure_text(r), r->repeated.tries > 0 ? " for some requests" : "");
}

static void judge_service(struct cursor *c, const struct check_probe *p) {
        const struct check_reading *r = &p->reading;
        bool no_route = r->outcome == CHECK_UNREACHABLE && r->repeated.tries == 0;

        if (c->role == CHECK_HOST && is_affected(c, CHECK_TEST_SERVICE))
                return;
        if (is_affected(c, CHECK_TEST_NETWORK))
                judge_repeated(c, r, PROBLEM_SERVICE_NETWORK);
        else if (c->role == CHECK_HOST)
                judge_repeated(c, r, no_route ? PROBLEM_SERVICE_ROUTE : PROBLEM_SERVICE_HOST);
        else
                judge_repeated(c, r, PROBLEM_SERVICE_POD);
}

static void judge_dns(struct cursor *c, const struct check_probe *p) {
        const struct check_addresses *service = &c->survey->service;
        const struct check_reading *r = &p->reading;
        bool correct = false;

        for (size_t i = 0; i < service->n; i++)
                correct = correct || !strcmp(r->detail, service->v[i]);
        if (r->outcome == CHECK_OK && !correct)
                report(c, PROBLEM_DNS_WRONG, "%s instead of %s", r->detail, service->v[0]);
        judge_repeated(c, r,
                       r->outcome == CHECK_ERROR            ? PROBLEM_DNS_WRONG
                       : is_affected(c, CHECK_TEST_NETWORK) ? PROBLEM_DNS_NETWORK
                                                            : PROBLEM_DNS_SILENT);
}

static void judge_api(struct cursor *c, const struct check_probe *p) {
        judge_repeated(c, &p->reading,
                       p->reading.outcome == CHECK_ERROR ? PROBLEM_API_DENIED : PROBLEM_API_SILENT);
}

static const char *port_purpose(const struct check_node *n, uint16_t port) {
        if (port == n->kubelet_port)
                return "kubelet";
        if (port == PORT_ETCD_CLIENTS || port == PORT_ETCD_MEMBERS)
                return "etcd";
        return port == n->api_port ? "API server" : NULL;
}

static void judge_port(struct cursor *c, const struct check_probe *p) {
        const char *purpose = port_purpose(&c->survey->nodes[c->to], p->port);
        enum check_problem_id closed = purpose ? PROBLEM_PORT_CLOSED : PROBLEM_SOCKET_CLOSED;

        if (p->reading.outcome != CHECK_UNTESTED)
                mark_tested(c, CHECK_TEST_PORTS);
        if (p->reading.outcome > CHECK_OK)
                report(c, p->reading.outcome == CHECK_REFUSED ? closed : PROBLEM_PORT_BLOCKED,
                       "%s, TCP port %u of %s: %s", purpose ? purpose : "triarch", p->port, p->target,
                       failure_text(&p->reading));
}

static void judge_session(struct cursor *c, const struct check_probe *p) {
        if (p->reading.outcome != CHECK_OK)
                report(c, p->reading.outcome == CHECK_UNTESTED ? PROBLEM_NO_AGENT : PROBLEM_NO_SESSION,
                       "VIP election, UDP port %u", config_vip(c->survey->config)->port);
}

static void judge_fsync(struct cursor *c, const struct check_probe *p) {
        const struct check_reading *r = &p->reading;
        bool recent = r->fsync.recent_us > r->fsync.mean_us;
        int mean_us = recent ? r->fsync.recent_us : r->fsync.mean_us;

        if (r->outcome != CHECK_OK) {
                report(c, PROBLEM_NO_METRICS, "%s", p->target);
                return;
        }
        mark_tested(c, CHECK_TEST_DISK);
        if (mean_us > FSYNC_MEAN_LIMIT_US)
                report(c, PROBLEM_DISK_TOO_SLOW, "fsync took %d ms on average %s", mean_us / 1000,
                       recent ? "during the test" : "since etcd started");
        else if (r->fsync.p99_us > FSYNC_P99_LIMIT_US)
                report(c, PROBLEM_DISK_SLOW, "99%% of fsync calls took up to %d ms", r->fsync.p99_us / 1000);
        if (r->fsync.p99_us > c->found.slowest_p99_us)
                c->found.slowest_p99_us = r->fsync.p99_us;
}

/* Where pods cannot connect at all, a failed connection proves nothing about the policy. */
static bool connects_locally(const struct cursor *c) {
        const struct check_pod *client = &c->survey->nodes[c->from].pods[CHECK_CLIENT];

        for (size_t i = 0; i < client->n_probes; i++)
                if (client->probes[i].kind == CHECK_PATH && client->peers[i] == c->from &&
                    client->probes[i].reading.outcome != CHECK_OK)
                        return false;
        return true;
}

static void judge_allowed(struct cursor *c, const struct check_probe *p) {
        if (p->reading.outcome > CHECK_OK && connects_locally(c))
                report(c, PROBLEM_POLICY_BLOCKS, "%s", family_of(p));
}

static void judge_denied(struct cursor *c, const struct check_probe *p) {
        const bool required = c->survey->policies == CHECK_POLICIES_REQUIRED;

        if (p->reading.outcome == CHECK_UNTESTED || !connects_locally(c))
                return;
        mark_tested(c, CHECK_TEST_POLICY);
        if (p->reading.outcome == CHECK_OK)
                report(c, required ? PROBLEM_POLICY_IGNORED : PROBLEM_POLICY_UNUSABLE, "%s", family_of(p));
}

/* All traffic of a node without its address may fail, and would look like the work of a firewall. */
static bool is_explained_by_address(const struct cursor *c, const struct check_probe *p) {
        const struct check_node *nodes = c->survey->nodes;
        const bool has_peer = p->kind == CHECK_PATH || p->kind == CHECK_TCP || p->kind == CHECK_SESSION;

        return nodes[c->from].address_unused || (has_peer && nodes[c->to].address_unused);
}

static void judge_probes(struct cursor *c, const struct check_pod *pod, enum check_kind kind) {
        static void (*const judges[CHECK_KINDS])(struct cursor *, const struct check_probe *) = {
                [CHECK_PATH] = judge_path,   [CHECK_SERVICE] = judge_service, [CHECK_DNS] = judge_dns,
                [CHECK_API] = judge_api,     [CHECK_TCP] = judge_port,        [CHECK_SESSION] = judge_session,
                [CHECK_FSYNC] = judge_fsync, [CHECK_ALLOWED] = judge_allowed, [CHECK_DENIED] = judge_denied,
        };

        for (size_t i = 0; pod->state == CHECK_POD_COMPLETED && i < pod->n_probes; i++)
                if (pod->probes[i].kind == kind) {
                        c->to = pod->peers[i];
                        if (!is_explained_by_address(c, &pod->probes[i]))
                                judges[kind](c, &pod->probes[i]);
                }
}

struct check_symptoms check_symptoms_find(const struct check_survey *s) {
        struct cursor c = { .survey = s };

        for (c.from = 0; c.from < s->n_nodes; c.from++) {
                judge_pods(&c, &s->nodes[c.from]);
                judge_logs(&c, &s->nodes[c.from]);
        }
        /* Kind by kind, because a broken path explains the failures of the kinds after it. */
        for (enum check_kind kind = 0; kind < CHECK_KINDS; kind++)
                for (c.from = 0; c.from < s->n_nodes; c.from++)
                        for (c.role = 0; c.role < CHECK_ROLES; c.role++)
                                judge_probes(&c, &s->nodes[c.from].pods[c.role], kind);
        return c.found;
}

bool check_service_seems_unknown(const struct check_survey *s) {
        struct check_symptoms all = check_symptoms_find(s);
        bool unknown = false;

        for (size_t i = 0; i < all.n; i++)
                unknown |= all.v[i].problem == &check_problems[PROBLEM_DNS_WRONG] ||
                           all.v[i].problem == &check_problems[PROBLEM_SERVICE_POD];
        free(all.v);
        return unknown;
}
