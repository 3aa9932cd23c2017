/* The collector of what the status page shows beyond the agent's own state. It runs once a second at idle
 * priority, and leaves all files to the worker. */
#include "agent/base/common/node_findings.h"
#include "agent/base/util/file.h"
#include "agent/failover/daemon/conflicts.h"
#include "agent/failover/daemon/priv.h"
#include "agent/failover/status/events_file.h"
#include "agent/failover/status/report_facts.h"
#include "agent/failover/status/timeline_observe.h"
#include "version.h"
#include "vrrp/link/clock.h"
#include <errno.h>
#include <sys/stat.h>
#include <systemd/sd-daemon.h>

enum {
        EVERY_US = 1000000,
        SOON_US = 50000, /* after a change of role: the failover comes first */
        ACCURACY_US = 20000,
        SEND_US = 2000000,
        PEER_FRESH_US = 10000000,
        FINDINGS_RELOAD_US = 15000000, /* their stamp expires without a change of the file */
        WATCHER_START_US = 45000000,
        STORE_US = 2000000,        /* at most this often */
        STORE_IDLE_US = 300000000, /* at least this often, so that a gap after a power loss starts on time */
};

struct peer {
        uint64_t id; /* 0: unused */
        struct member_info info;
};

struct agent_overview {
        sd_event_source *timer;
        struct worker *writer; /* a stalled disk must not hold up the jobs of the agent's worker */
        struct member_info own;
        uint64_t send_us; /* when the next INFO is due */
        struct summary summary;
        struct loss_state nodes;
        struct components components;
        struct node_findings findings;
        struct timespec findings_written;
        uint64_t findings_us; /* when they were loaded */
        uint64_t watched_us;  /* when their file was last seen, or first expected; 0: never */
        int64_t watched_s;
        bool unchecked;
        struct facts_tracker facts;
        bool has_summary, has_nodes, has_components, reading, storing, store_failed, stopping;
        uint64_t stored, stored_us; /* the count of events and edits in the file, and its time */
        struct timeline timeline;
        struct peer peers[VRRP_LIST_MEMBERS];
};

static int64_t wall_ms(void) {
        return agent_health_now().system_ns / 1000000;
}

/* ---- this node's information ---- */

static void describe_groups(const struct agent *a, struct member_info *info) {
        for (size_t i = 0; i < a->n_groups && info->n_groups < INFO_GROUPS; i++) {
                const struct agent_group *g = &a->groups[i];
                const struct timeline_change *c =
                        timeline_current(&a->overview->timeline, TIMELINE_OWNER, agent_group_name(g).v);
                struct info_group *entry = &info->groups[info->n_groups];
                struct vrrp_router_status s = { .state = VRRP_INIT };

                if (g->router)
                        vrrp_router_status(g->router, &s);
                entry->vrid = g->vip->vrid;
                entry->holds = s.state == VRRP_ACTIVE;
                entry->age_ms = (vrrp_now_us() - (entry->holds ? s.since_us : g->released_us)) / 1000;
                if (!entry->holds && (!g->released_us || entry->age_ms > TIMELINE_EXPLAIN_MS))
                        continue;
                snprintf(entry->reason, sizeof entry->reason, "%s",
                         !entry->holds ? g->released
                         : c           ? c->reason
                                       : "");
                info->n_groups++;
        }
}

static void describe_self(const struct agent *a) {
        struct agent_overview *o = a->overview;
        const char *kubernetes = o->has_summary ? o->summary.kubernetes : a->config->kubernetes_version;
        const struct expiry_one *first = NULL;

        o->own = (struct member_info){
                .takes_snapshots = o->has_summary && o->summary.takes_snapshots,
                .snapshot_s = o->has_summary ? o->summary.snapshot_s : 0,
                .registration = o->has_nodes ? o->nodes.registration : REGISTRATION_UNKNOWN,
                .components = o->components,
                .missing = o->facts.observed ? (uint8_t)facts_missing(&o->facts.now) : 0
        };
        snprintf(o->own.version, sizeof o->own.version, "%.47s", TRIARCH_VERSION);
        if (a->config->cluster)
                snprintf(o->own.kubernetes, sizeof o->own.kubernetes, "%s", kubernetes);
        for (size_t i = 0; i < a->expiry.n; i++)
                if (!first || a->expiry.v[i].ends < first->ends)
                        first = &a->expiry.v[i];
        if (first) {
                snprintf(o->own.certificate, sizeof o->own.certificate, "%s", first->name);
                o->own.certificate_ends_s = first->ends;
        }
        describe_groups(a, &o->own);
        agent_conflicts_list(a, &o->own.conflicts);
}

static void send_info(struct agent *a) {
        uint8_t message[INFO_MESSAGE_MAX];

        describe_self(a);
        if (a->exchange)
                agent_exchange_send(a, 0, message, info_encode(&a->overview->own, message));
        a->overview->send_us = agent_now_us(a) + SEND_US - EVERY_US / 2;
}

/* ---- the summary, and the state of the nodes and the components ---- */

struct reading {
        struct agent *agent;
        struct summary summary;
        struct loss_state nodes;
        struct components components;
        struct node_findings findings;
        struct timespec findings_written;
        bool has_nodes, has_components, findings_changed;
};

static void reading_free(void *arg) {
        struct reading *x = arg;

        node_findings_done(&x->findings);
        free(x);
}

/* The file can be large, and rarely changes. */
static void read_findings(struct reading *x) {
        struct stat st = { 0 };

        (void)stat(NODE_FINDINGS_FILE, &st);
        x->findings_changed |= st.st_mtim.tv_sec != x->findings_written.tv_sec ||
                               st.st_mtim.tv_nsec != x->findings_written.tv_nsec;
        x->findings_written = st.st_mtim;
        if (x->findings_changed)
                node_findings_load(&x->findings);
}

static int read_work(void *arg) {
        CLEANUP(freep) char *text = NULL;
        struct reading *x = arg;
        size_t size;
        int r = file_read(SUMMARY_FILE, SUMMARY_FILE_MAX, &text, &size);

        x->has_nodes = loss_state_load(&x->nodes) == 0;
        x->has_components = components_load(&x->components);
        read_findings(x);
        return r < 0 ? r : summary_parse(text, size, &x->summary);
}

/* A stopped watcher leaves no file, so only the agent knows since when. */
static void track_watcher(struct agent *a) {
        struct agent_overview *o = a->overview;

        if (o->findings_written.tv_sec) {
                o->watched_us = agent_now_us(a);
                o->watched_s = o->findings_written.tv_sec;
        }
        o->unchecked = o->watched_us && agent_now_us(a) > o->watched_us + WATCHER_START_US;
        if (o->unchecked)
                node_findings_add_unchecked(&o->findings, a->config->node_name, false, o->watched_s);
}

static void read_done(void *arg, int r) {
        CLEANUP(freep) struct reading *x = arg;
        struct agent_overview *o = x->agent->overview;
        const bool changed = x->nodes.registration != o->nodes.registration ||
                             memcmp(&x->components, &o->components, sizeof o->components) != 0;

        o->reading = false;
        o->has_summary = r == 0;
        o->summary = x->summary;
        o->has_nodes = x->has_nodes;
        o->nodes = x->nodes;
        o->has_components = x->has_components;
        o->components = x->components;
        if (x->findings_changed) {
                node_findings_done(&o->findings);
                o->findings = x->findings;
                o->findings_written = x->findings_written;
                o->findings_us = agent_now_us(x->agent);
        }
        track_watcher(x->agent);
        if (changed && !o->stopping) /* when `join` ends, the other masters must already know */
                send_info(x->agent);
}

static void read_summary(struct agent *a) {
        struct agent_overview *o = a->overview;
        struct reading *x;

        if (!a->config->cluster || o->reading || !(x = calloc(1, sizeof *x)))
                return;
        x->agent = a;
        x->findings_written = o->findings_written;
        x->findings_changed = agent_now_us(a) > o->findings_us + FINDINGS_RELOAD_US;
        if (!(o->reading = worker_run(a->worker,
                                      &(struct worker_job){ read_work, read_done, reading_free, x }) == 0))
                free(x);
}

/* ---- the file of events ---- */

struct storing {
        struct agent *agent;
        const char *dir;
        struct history history;
        struct timeline timeline;
};

static int store_work(void *arg) {
        const struct storing *x = arg;

        return events_store(x->dir, &x->history, &x->timeline, wall_ms());
}

static void store_done(void *arg, int r) {
        CLEANUP(freep) struct storing *x = arg;
        struct agent_overview *o = x->agent->overview;
        char text[HISTORY_REASON];

        o->storing = false;
        if (r < 0 && !o->store_failed) {
                snprintf(text, sizeof text, "failed to store the events in %.150s: %s", x->dir, strerror(-r));
                agent_note(x->agent, LOG_INFO, "agent", text);
        }
        o->store_failed = r < 0;
}

static void store_if_due(struct agent *a) {
        struct agent_overview *o = a->overview;
        uint64_t count = a->history.n + o->timeline.edits;
        struct storing *x;

        if (o->storing || agent_now_us(a) < o->stored_us + (count != o->stored ? STORE_US : STORE_IDLE_US) ||
            !(x = malloc(sizeof *x)))
                return;
        x->agent = a;
        x->dir = a->config->state_dir;
        x->history = a->history;
        x->timeline = o->timeline;
        o->stored = count;
        o->stored_us = agent_now_us(a);
        if (!(o->storing =
                      worker_run(o->writer, &(struct worker_job){ store_work, store_done, free, x }) == 0))
                free(x);
}

/* ---- the timer ---- */

static void observe(struct agent *a, const struct report *r) {
        const struct report_transport *seen = r->transports;

        timeline_observe(&a->overview->timeline, r);
        facts_track(&a->overview->facts, r);
        for (size_t i = 0; i < a->n_transports; i++) {
                struct agent_transport *t = a->transports[i];

                if (!t->sealed)
                        continue;
                t->unknown_senders = (struct agent_growth){ seen->counters.unknown, seen->unknown_sender_us };
                t->unauthenticated =
                        (struct agent_growth){ report_unauthenticated(seen), seen->unauthenticated_us };
                t->generation = (struct agent_growth){ seen->gen, seen->gen_us };
                seen++;
        }
}

static int on_timer(sd_event_source *s, uint64_t usec, void *userdata) {
        struct agent *a = userdata;
        struct agent_overview *o = a->overview;
        uint64_t edits = o->timeline.edits;

        (void)usec;
        sd_event_source_set_time(s, agent_now_us(a) + EVERY_US);
        sd_event_source_set_enabled(s, SD_EVENT_ONESHOT);
        agent_conflicts_tick(a);
        describe_self(a);
        agent_with_report(a, observe);
        if (edits != o->timeline.edits || agent_now_us(a) >= o->send_us)
                send_info(a);
        read_summary(a);
        store_if_due(a);
        return 0;
}

static void refresh_soon(struct agent *a) {
        uint64_t due_us, soon_us = agent_now_us(a) + SOON_US;

        if (sd_event_source_get_time(a->overview->timer, &due_us) >= 0 && due_us > soon_us)
                sd_event_source_set_time(a->overview->timer, soon_us);
}

void agent_overview_role_changed(struct agent_group *g, enum vrrp_state from, const char *reason) {
        if (from == VRRP_ACTIVE) {
                snprintf(g->released, sizeof g->released, "%s", reason);
                g->released_us = vrrp_now_us();
        }
        g->agent->overview->send_us = 0;
        refresh_soon(g->agent);
}

/* ---- the peers' information ---- */

static bool same_roles(const struct member_info *a, const struct member_info *b) {
        for (size_t i = 0; i < a->n_groups && i < b->n_groups; i++)
                if (a->groups[i].vrid != b->groups[i].vrid || a->groups[i].holds != b->groups[i].holds)
                        return false;
        return a->n_groups == b->n_groups;
}

void agent_overview_receive(struct agent *a, uint64_t src, const uint8_t *body, size_t size) {
        struct peer *peers = a->overview->peers, *p = peers;
        struct member_info info;

        if (!info_decode(body, size, &info))
                return;
        for (size_t i = 0; i < VRRP_LIST_MEMBERS && p->id != src; i++) /* its own entry, or else the oldest */
                if (peers[i].id == src || peers[i].info.at_us < p->info.at_us)
                        p = &peers[i];
        if (!same_roles(&p->info, &info))
                refresh_soon(a);
        info.at_us = vrrp_now_us();
        *p = (struct peer){ .id = src, .info = info };
}

const struct member_info *agent_overview_peer(const struct agent *a, uint64_t id) {
        for (const struct peer *p = a->overview->peers; p < a->overview->peers + VRRP_LIST_MEMBERS; p++)
                if (p->id == id && vrrp_now_us() < p->info.at_us + PEER_FRESH_US)
                        return &p->info;
        return NULL;
}

/* ---- start and stop ---- */

int agent_overview_init(struct agent *a) {
        struct agent_overview *o = a->overview = calloc(1, sizeof *o);
        int r;

        if (!o)
                return -ENOMEM;
        (void)events_load(a->config->state_dir, &a->history, &o->timeline); /* a damaged file is replaced */
        if (a->config->cluster && sd_booted() > 0) { /* systemd starts the watcher with the agent */
                o->watched_us = agent_now_us(a);
                o->watched_s = wall_ms() / 1000;
        }
        o->stored_us = agent_now_us(a);
        describe_self(a);
        if ((r = worker_new(a->loop, &o->writer)) < 0 ||
            (r = sd_event_add_time(a->loop, &o->timer, CLOCK_MONOTONIC, agent_now_us(a) + EVERY_US,
                                   ACCURACY_US, on_timer, a)) < 0)
                return r;
        return sd_event_source_set_priority(o->timer, SD_EVENT_PRIORITY_IDLE);
}

const struct summary *agent_overview_summary(const struct agent *a) {
        return a->overview->has_summary ? &a->overview->summary : NULL;
}

void agent_overview_fill(const struct agent *a, struct report *r) {
        r->timeline = &a->overview->timeline;
        r->summary = agent_overview_summary(a);
        r->nodes = a->overview->has_nodes ? &a->overview->nodes : NULL;
        r->findings = &a->overview->findings;
        r->unchecked_since_s = a->overview->unchecked ? a->overview->watched_s : 0;
        r->info = &a->overview->own;
        r->facts = a->overview->facts.observed ? &a->overview->facts.now : NULL;
        r->sources.watcher_is_due = a->overview->watched_us;
        r->sources.components = a->overview->has_components;
        r->sources.findings = a->overview->findings_written.tv_sec;
        agent_conflicts_list(a, &r->conflicts);
        for (const struct peer *p = a->overview->peers; p < a->overview->peers + VRRP_LIST_MEMBERS; p++)
                for (size_t i = 0; i < p->info.conflicts.n && agent_overview_peer(a, p->id); i++)
                        conflicts_add(&r->conflicts, &p->info.conflicts.v[i]);
}

void agent_overview_stopping(struct agent *a) {
        send_info(a);
        a->overview->stopping = true;
}

/* An agent that failed to start stores nothing, because another agent may be running. */
void agent_overview_done(struct agent *a) {
        struct agent_overview *o = a->overview;

        if (!o)
                return;
        worker_free(o->writer);
        if (o->stopping)
                (void)events_store(a->config->state_dir, &a->history, &o->timeline, wall_ms());
        sd_event_source_disable_unref(o->timer);
        node_findings_done(&o->findings);
        free(TAKE_PTR(a->overview));
}
