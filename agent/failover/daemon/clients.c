/* The API server's clients on the control plane's VIP. The holder lists them for the other masters
 * (clients_wire.h), and a new holder resets the connections of its predecessor (vrrp/link/tickle.h).
 * Otherwise kube-proxy and the kubelets would miss all changes until their HTTP/2 ping after 30 s.
 * The holder also resets the connections that it has forwarded to a master that fails (decision/diversion.h).
 *
 * The worker thread asks the kernel. The loop handles one page per tick, so advertisements are never late. */
#include "agent/base/util/file.h"
#include "agent/failover/balance/forwarded.h"
#include "agent/failover/daemon/clients_wire.h"
#include "agent/failover/daemon/priv.h"
#include "vrrp/link/clock.h"
#include <errno.h>
#include <limits.h>
#include <sys/param.h>

enum {
        TICK_US = 5000,
        URGENT_US = 50000, /* for each page */
        /* Packets get lost, and Linux answers such segments at most once in 500 ms. */
        TICKLE_ROUNDS = 3,
        TICKLE_US = 600000,
        REST_FACTOR = 20, /* a huge conntrack table must not keep the worker busy */
        MAX_CLIENTS = CLIENTS_PAGES * CLIENTS_PER_PAGE,
};
constexpr uint64_t REST_MAX_US = 10000000;

/* Sized to its content, because the agent's memory is locked. */
struct pages {
        struct clients_page *v;
        size_t n;
};

struct agent_clients {
        struct agent *agent;
        sd_event_source *timer;
        struct pages theirs, own; /* of the previous holder, and of this one */
        size_t next;              /* page of `theirs` to tickle; once they are gone, page of `own` to send */
        unsigned round;           /* of tickling */
        bool listing;             /* the worker has a job */
        bool urgent;              /* a handover is likely */
        uint64_t rest_us;         /* after the last list */
        int error;                /* the last one that was logged */
};

struct job {
        struct agent_clients *owner;
        struct vrrp_endpoint servers[VRRP_MAX_VIPS];
        size_t n_servers;
        struct pages pages;
        bool translates; /* the holder may have forwarded connections, which have no socket here */
        struct forwarded forwarded;
        bool needs_rules;
        uint64_t begun_us;
};

static int resize(struct pages *p, size_t n) {
        struct clients_page *v = n ? reallocarray(p->v, n, sizeof *v) : NULL;

        if (n && !v)
                return -ENOMEM;
        if (!n)
                free(p->v);
        if (n > p->n)
                memset(v + p->n, 0, (n - p->n) * sizeof *v);
        *p = (struct pages){ v, n };
        return 0;
}

/* Returns the control plane's group while this master holds its VIP, else NULL. */
static const struct agent_group *held_group(const struct agent *a) {
        for (const struct agent_group *g = a->groups; g < a->groups + a->n_groups; g++) {
                struct vrrp_router_status s;

                if (g->vip != config_vip(a->config) || !g->transport || !g->router)
                        continue;
                vrrp_router_status(g->router, &s);
                return s.state == VRRP_ACTIVE ? g : NULL;
        }
        return NULL;
}

static void arm(struct agent_clients *c, uint64_t after_us) {
        sd_event_source_set_time_relative(c->timer, after_us);
        sd_event_source_set_enabled(c->timer, SD_EVENT_ONESHOT);
}

static void report(struct agent_clients *c, int r, const char *what) {
        char text[HISTORY_REASON];

        if (r >= 0 || r == c->error)
                return;
        c->error = r;
        snprintf(text, sizeof text, "failed to %s the connections to the VIP: %s", what, strerror(-r));
        agent_note(c->agent, LOG_WARNING, "notice", text);
}

/* ---- in the worker ---- */

/* Adds at least one page, so that an empty list replaces the previous one. */
static int add_pages(struct pages *p, const struct vrrp_endpoint *server, const struct vrrp_endpoint *clients,
                     size_t n) {
        for (size_t at = 0; (at == 0 || at < n) && p->n < CLIENTS_PAGES; at += CLIENTS_PER_PAGE) {
                struct clients_page *page;

                if (resize(p, p->n + 1) < 0)
                        return -ENOMEM;
                page = &p->v[p->n - 1];
                page->server = *server;
                page->n = (uint8_t)(n - at < CLIENTS_PER_PAGE ? n - at : CLIENTS_PER_PAGE);
                memcpy(page->clients, clients + at, page->n * sizeof *clients);
        }
        return 0;
}

static int list_server(struct job *j, const struct vrrp_endpoint *server, struct vrrp_endpoint *clients) {
        const int served = vrrp_tickle_list(server, clients, MAX_CLIENTS);
        int forwarded = 0;

        if (served < 0)
                return served;
        if (j->translates)
                forwarded = forwarded_sweep(&j->forwarded, server, clients + served,
                                            (size_t)(MAX_CLIENTS - served));
        /* Without the kernel's module, the others are still worth a reset, and the rules must stay. */
        j->needs_rules |= forwarded != 0;
        return add_pages(&j->pages, server, clients, (size_t)served + (size_t)MAX(forwarded, 0));
}

static int list(void *arg) {
        CLEANUP(freep) struct vrrp_endpoint *clients = malloc(MAX_CLIENTS * sizeof *clients);
        struct job *j = arg;
        int r = clients ? 0 : -ENOMEM;

        j->begun_us = vrrp_now_us();
        for (size_t i = 0; i < j->n_servers && r >= 0; i++)
                r = list_server(j, &j->servers[i], clients);
        return r;
}

static int abort_local(void *arg) {
        const struct job *j = arg;
        int r = 0;

        for (size_t i = 0; i < j->n_servers && r == 0; i++)
                if (j->servers[i].ip.family == AF_INET6)
                        r = vrrp_tickle_abort_local(&j->servers[i]);
        return r;
}

static void drop(void *arg) {
        struct job *j = arg;

        free(j->pages.v);
        free(j);
}

static void log_resets(const struct agent_clients *c, size_t n) {
        char text[HISTORY_REASON];

        snprintf(text, sizeof text, "reset %zu %s connection%s to a master that has failed", n,
                 c->agent->config->api_load_balancing ? "balanced" : "diverted", n == 1 ? "" : "s");
        agent_note(c->agent, LOG_WARNING, "balance", text);
}

static void listed(void *arg, int r) {
        struct job *j = arg;
        struct agent_clients *c = j->owner;

        c->listing = false;
        report(c, r, "list");
        if (j->forwarded.resets)
                log_resets(c, j->forwarded.resets);
        c->rest_us = j->translates ? MIN(REST_FACTOR * (vrrp_now_us() - j->begun_us), REST_MAX_US) : 0;
        if (r >= 0 && j->translates && !j->needs_rules)
                agent_balance_unused(c->agent, j->begun_us);
        if (r >= 0 && !c->theirs.n && held_group(c->agent)) {
                free(c->own.v);
                c->own = (struct pages){ TAKE_PTR(j->pages.v), j->pages.n };
                c->next = 0;
                arm(c, 0);
        }
        drop(j);
}

static void aborted(void *arg, int r) {
        report(((struct job *)arg)->owner, r, "reset");
        drop(arg);
}

static bool submit(struct agent_clients *c, int (*work)(void *), void (*done)(void *, int)) {
        const struct vip_config *vip = config_vip(c->agent->config);
        struct job *j = calloc(1, sizeof *j);

        if (!j)
                return false;
        j->owner = c;
        j->translates = agent_balance_translates(c->agent);
        j->forwarded.diverted = j->translates && !c->agent->config->api_load_balancing;
        if (j->translates || c->agent->config->api_load_balancing)
                j->forwarded.n_failed = agent_roles_failed_targets(c->agent, j->forwarded.failed);
        j->translates |= j->forwarded.n_failed > 0; /* the rules are removed with the last other target */
        for (size_t i = 0; i < vip->n_addresses && i < ARRAY_SIZE(j->servers); i++)
                j->servers[j->n_servers++] =
                        (struct vrrp_endpoint){ vip->addresses[i].ip, c->agent->config->bind_port };
        if (worker_run(c->agent->worker, &(struct worker_job){ work, done, drop, j }) == 0)
                return true;
        free(j);
        return false;
}

/* ---- in the loop ---- */

/* Returns the time until the next tick, like send_page(). */
static uint64_t tickle_page(struct agent_clients *c, const struct vip_config *vip) {
        const struct clients_page *page = &c->theirs.v[c->next++];

        if (page->n && config_is_vip(vip, &page->server.ip))
                report(c, vrrp_tickle_send(&page->server, page->clients, page->n), "reset");
        if (c->next < c->theirs.n)
                return TICK_US;
        c->next = 0;
        if (c->round == 0)
                submit(c, abort_local, aborted);
        if (++c->round < TICKLE_ROUNDS)
                return TICKLE_US;
        resize(&c->theirs, 0);
        return TICK_US;
}

static uint64_t send_page(struct agent_clients *c) {
        struct clients_page *page = &c->own.v[c->next];
        uint8_t message[CLIENTS_MESSAGE_MAX];

        page->index = (uint8_t)c->next++;
        page->pages = (uint8_t)c->own.n;
        agent_exchange_send(c->agent, 0, message, clients_encode(page, message));
        if (c->next < c->own.n)
                return TICK_US;
        return MAX(c->urgent ? MIN(c->own.n * URGENT_US, AGENT_ROUTINE_US) : AGENT_ROUTINE_US, c->rest_us);
}

static int on_tick(sd_event_source *s, uint64_t usec, void *userdata) {
        struct agent_clients *c = userdata;
        const struct agent_group *g = held_group(c->agent);
        uint64_t pause_us = AGENT_ROUTINE_US;

        (void)s, (void)usec;
        if (!g)
                return 0;
        if (c->theirs.n)
                pause_us = tickle_page(c, g->vip);
        else if (c->next < c->own.n)
                pause_us = send_page(c);
        else if (!c->listing)
                c->listing = submit(c, list, listed);
        arm(c, pause_us);
        return 0;
}

void agent_clients_receive(struct agent *a, const uint8_t *body, size_t size) {
        struct clients_page page;

        if (a->clients && clients_decode(body, size, &page) && !held_group(a) &&
            resize(&a->clients->theirs, page.pages) == 0)
                a->clients->theirs.v[page.index] = page;
}

void agent_clients_role_changed(struct agent_group *g) {
        struct agent_clients *c = g->agent->clients;

        if (!c || g->vip != config_vip(g->agent->config))
                return;
        /* This master may be its own successor, and the clients do not learn that their sockets are gone. */
        if (c->own.n) {
                resize(&c->theirs, 0);
                c->theirs = c->own;
                c->own = (struct pages){ 0 };
        }
        c->next = c->round = 0;
        arm(c, TICK_US); /* after the gratuitous ARP, which directs the clients' answers here */
}

/* The clients of a failing server keep reconnecting. A connection that is newer than the last list would not
 * be reset, and its client would wait for one more timeout. */
void agent_clients_health_changed(struct agent *a) {
        const struct standing *s = &a->node.standing;
        const bool hangs = s->failing >> HEALTH_API_SERVER & 1 &&
                           a->health.item[HEALTH_API_SERVER].last == HEALTH_TIMEOUT;
        const bool urgent = !rank_serves(s->facts.rank) || hangs || agent_roles_diverts(a);
        struct agent_clients *c = a->clients;

        if (!c || urgent == c->urgent)
                return;
        c->urgent = urgent;
        if (urgent)
                agent_clients_list_now(a);
}

void agent_clients_list_now(struct agent *a) {
        if (a->clients && !a->clients->theirs.n)
                arm(a->clients, 0);
}

/* ---- across a restart ---- */

/* If all agents restart together, as after a library update, no running agent has the list. So it is kept
 * in a file beside the control socket, as messages that are padded to CLIENTS_MESSAGE_MAX. An outdated list
 * is harmless, because a live connection ignores a tickle. */

static void list_path(const struct agent *a, char path[PATH_MAX]) {
        snprintf(path, PATH_MAX, "%s.clients", a->config->socket_path);
}

static int save_list(const struct agent_clients *c) {
        CLEANUP(freep) uint8_t *messages = calloc(c->theirs.n + 1, CLIENTS_MESSAGE_MAX);
        char path[PATH_MAX];
        size_t size = 0;

        list_path(c->agent, path);
        (void)file_remove(path);
        if (!messages)
                return -ENOMEM;
        for (size_t i = 0; i < c->theirs.n; i++) {
                struct clients_page page = c->theirs.v[i];

                if (page.n == 0)
                        continue;
                page.index = (uint8_t)i;
                page.pages = (uint8_t)c->theirs.n;
                clients_encode(&page, messages + size);
                size += CLIENTS_MESSAGE_MAX;
        }
        return size ? file_write(path, 0600, (gid_t)-1, messages, size, 0) : 0;
}

static void load_list(struct agent *a) {
        CLEANUP(freep) char *messages = NULL;
        char path[PATH_MAX];
        size_t size;

        list_path(a, path);
        if (file_read(path, (size_t)CLIENTS_PAGES * CLIENTS_MESSAGE_MAX, &messages, &size) < 0)
                return;
        for (size_t at = 0; at + CLIENTS_MESSAGE_MAX <= size; at += CLIENTS_MESSAGE_MAX)
                agent_clients_receive(a, (const uint8_t *)messages + at, CLIENTS_MESSAGE_MAX);
}

int agent_clients_init(struct agent *a) {
        if (!a->config->cluster)
                return 0;
        if (!(a->clients = calloc(1, sizeof *a->clients)))
                return -ENOMEM;
        a->clients->agent = a;
        load_list(a);
        return sd_event_add_time(a->loop, &a->clients->timer, CLOCK_MONOTONIC, UINT64_MAX, TICK_US / 5,
                                 on_tick, a->clients);
}

void agent_clients_done(struct agent *a) {
        struct agent_clients *c = TAKE_PTR(a->clients);

        if (!c)
                return;
        report(c, save_list(c), "save the list of");
        sd_event_source_disable_unref(c->timer);
        free(c->theirs.v);
        free(c->own.v);
        free(c);
}
