#include "agent/base/common/paths.h"
#include "agent/failover/daemon/bringup.h"
#include "agent/failover/daemon/conflicts.h"
#include "agent/failover/daemon/copies.h"
#include "agent/failover/daemon/heartbeat.h"
#include "agent/failover/daemon/memory.h"
#include "agent/failover/daemon/priv.h"
#include "agent/failover/daemon/realtime.h"
#include "agent/failover/daemon/rescue.h"
#include "agent/failover/daemon/services.h"
#include "version.h"
#include "vrrp/link/vmac.h"
#include "vrrp/protocol/keyring.h"

#include <errno.h>
#include <openssl/evp.h>
#include <signal.h>
#include <systemd/sd-daemon.h>
#include <time.h>

uint64_t agent_now_us(const struct agent *a) {
        uint64_t t = 0;

        if (sd_event_now(a->loop, CLOCK_MONOTONIC, &t) < 0)
                return 0;
        return t;
}

void agent_record(struct agent *a, const struct journal_entry *e) {
        struct journal_entry entry = *e;
        char text[512];
        struct timespec now;

        clock_gettime(CLOCK_REALTIME, &now);
        history_add(&a->history, now, e->what, e->from ? e->from : "", e->to ? e->to : "", e->reason);
        if (e->to)
                snprintf(text, sizeof text, "%s: %s -> %s: %s", e->what, e->from, e->to, e->reason);
        else
                snprintf(text, sizeof text, "%s", e->reason);
        entry.message = text;
        journal_send(&a->journal, &entry);
}

void agent_note(struct agent *a, int priority, const char *what, const char *text) {
        agent_record(a, &(struct journal_entry){ .priority = priority, .what = what, .reason = text });
}

static void notify_group(struct agent *a, const struct agent_group *g) {
        struct vrrp_router_status s;

        if (!g->router) {
                heartbeat_notify(a->heartbeat, "STATUS=waiting for %s: %s", agent_group_name(g).v,
                                 g->problem);
                return;
        }
        vrrp_router_status(g->router, &s);
        heartbeat_notify(a->heartbeat, "STATUS=%s for %s, %s: %s", vrrp_fsm_state_name(s.state),
                         agent_group_name(g).v, health_class_name(a->health.published), a->health.reason);
}

static void notify_groups(struct agent *a) {
        size_t active = 0, waiting = 0;

        for (size_t i = 0; i < a->n_groups; i++) {
                struct vrrp_router_status s = { .state = VRRP_INIT };

                if (a->groups[i].router)
                        vrrp_router_status(a->groups[i].router, &s);
                waiting += !a->groups[i].router;
                active += s.state == VRRP_ACTIVE;
        }
        heartbeat_notify(a->heartbeat, "STATUS=active for %zu of %zu groups, %zu waiting, %s: %s", active,
                         a->n_groups, waiting, health_class_name(a->health.published), a->health.reason);
}

void agent_notify_status(struct agent *a) {
        if (a->n_groups == 0)
                heartbeat_notify(a->heartbeat, "STATUS=%s: %s", health_class_name(a->health.published),
                                 a->health.reason);
        else if (a->n_groups == 1)
                notify_group(a, &a->groups[0]);
        else
                notify_groups(a);
}

/* Initializing libcrypto touches 2 MiB that are never used again. Do it before memory_lock(), which
 * releases those pages. Errors are reported later, when the keys are loaded. */
static void set_up_libcrypto(const struct config *c) {
        unsigned char key[VRRP_KEY_SIZE] = { 0 }, tag[VRRP_TAG_SIZE];
        size_t size;

        for (size_t i = 0; i < c->vips.n; i++)
                if (c->vips.items[i].transport == VIP_TRANSPORT_SEALED) {
                        (void)EVP_Q_mac(NULL, "HMAC", NULL, "SHA256", NULL, key, sizeof key, key, sizeof key,
                                        tag, sizeof tag, &size);
                        return;
                }
}

/* Returns the longest time for which the loop normally sleeps. */
static uint64_t longest_sleep_us(const struct agent *a) {
        uint64_t us = heartbeat_gap_us(a->heartbeat);

        for (size_t i = 0; i < a->config->vips.n; i++)
                if (a->config->vips.items[i].interval_us < us)
                        us = a->config->vips.items[i].interval_us;
        return us;
}

/* Locks the memory and sets the real-time policy. Correctness depends on neither, so a failure, such as
 * missing privileges, is only logged. */
static void enable_realtime(struct agent *a) {
        char text[160];
        int r;

        if ((r = memory_lock()) < 0) {
                snprintf(text, sizeof text, "failed to lock memory: %s", strerror(-r));
                agent_note(a, LOG_INFO, "agent", text);
        }
        if ((r = realtime_policy()) < 0) {
                snprintf(text, sizeof text, "failed to enable real-time scheduling: %s", strerror(-r));
                agent_note(a, LOG_INFO, "agent", text);
        } else if ((r = rescue_new(a->loop, longest_sleep_us(a), &a->rescue)) < 0) {
                snprintf(text, sizeof text, "failed to watch for stalled CPUs: %s", strerror(-r));
                agent_note(a, LOG_INFO, "agent", text);
        }
}

/* Gives up all addresses, and waits until the kernel has removed them. */
static void stop_routers(struct agent *a) {
        agent_groups_stop(a);
        agent_services_stop(a);
        if (a->host)
                vrrp_queue_settle(vrrp_host_queue(a->host));
}

static int on_stop(sd_event_source *s, const struct signalfd_siginfo *si, void *userdata) {
        struct agent *a = userdata;

        (void)s;
        heartbeat_notify(a->heartbeat, "STOPPING=1"); /* ends the watchdog, because the kernel may be slow */
        stop_routers(a);                              /* first, so that another node can take over now */
        agent_overview_stopping(a);
        agent_note(a, LOG_NOTICE, "agent",
                   si->ssi_signo == SIGTERM ? "stopped by SIGTERM" : "stopped by SIGINT");
        sd_event_exit(a->loop, EXIT_DONE);
        return 0;
}

static int on_hangup(sd_event_source *s, const struct signalfd_siginfo *si, void *userdata) {
        (void)s;
        (void)si;
        agent_keys_reload(userdata);
        return 0;
}

static int prepare_loop(struct agent *a) {
        sigset_t stop;
        int r;

        sigemptyset(&stop);
        sigaddset(&stop, SIGTERM);
        sigaddset(&stop, SIGINT);
        sigaddset(&stop, SIGHUP);
        if (sigprocmask(SIG_BLOCK, &stop, NULL) < 0 || signal(SIGPIPE, SIG_IGN) == SIG_ERR)
                return -errno;
        if ((r = sd_event_new(&a->loop)) < 0 ||
            (r = heartbeat_new(a->loop, &a->cleaner, &a->heartbeat)) < 0 ||
            (r = sd_event_add_signal(a->loop, &a->sigterm, SIGTERM, on_stop, a)) < 0 ||
            (r = sd_event_source_set_priority(a->sigterm, SD_EVENT_PRIORITY_IMPORTANT)) < 0 ||
            (r = sd_event_add_signal(a->loop, &a->sigint, SIGINT, on_stop, a)) < 0 ||
            (r = sd_event_add_signal(a->loop, &a->sighup, SIGHUP, on_hangup, a)) < 0 ||
            (r = worker_new(a->loop, &a->worker)) < 0 || (r = agent_move_init(a)) < 0 ||
            (r = agent_bringup_init(a)) < 0)
                return r;
        return 0;
}

static int copy_tls_files(struct agent *a) {
        const struct http_check *h = &a->config->health.api_server;
        const char *const files[] = { h->ca_file, h->cert_file, h->key_file,
                                      a->config->cluster ? TRIARCH_HEALTH_CSR : NULL };
        int r;

        if (!a->http)
                return 0;
        if ((r = copies_new(a->worker, a->config->state_dir, &a->copies)) < 0)
                return r;
        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                copies_preload(a->copies, files[i]);
        http_use_copies(a->http, copies_for_http(a->copies));
        return 0;
}

static void flush(struct agent *a, const struct vrrp_ip *ip) {
        unsigned removed = 0;
        char text[160];
        int r = vrrp_address_flush(ip, NULL, &removed);

        if (r < 0)
                snprintf(text, sizeof text, "failed to remove stale VIP %s: %s", vrrp_ip_text(ip).v,
                         strerror(-r));
        else
                snprintf(text, sizeof text, "removed stale VIP %s from %u interface%s", vrrp_ip_text(ip).v,
                         removed, removed == 1 ? "" : "s");
        if (r < 0 || removed > 0)
                agent_note(a, LOG_WARNING, "notice", text);
}

static void flush_vmacs(struct agent *a) {
        unsigned removed = 0;
        char text[160];
        int r = vrrp_vmac_flush(0, &removed);

        if (r < 0)
                snprintf(text, sizeof text, "failed to remove stale virtual MAC interfaces: %s",
                         strerror(-r));
        else
                snprintf(text, sizeof text, "removed %u stale virtual MAC interface%s", removed,
                         removed == 1 ? "" : "s");
        if (r < 0 || removed > 0)
                agent_note(a, LOG_WARNING, "notice", text);
}

/* Removes the VIPs that a killed agent left behind. They must not respond while another node holds them,
 * even if the rest of the startup fails. */
static void remove_stale_vips(struct agent *a) {
        const struct vip_list *vips = &a->config->vips;

        flush_vmacs(a);
        for (size_t i = 0; i < vips->n; i++)
                for (size_t j = 0; j < vips->items[i].n_addresses; j++)
                        flush(a, &vips->items[i].addresses[j].ip);
        for (size_t i = 0; i < a->config->pool.n; i++)
                flush(a, &a->config->pool.v[i]);
}

static void agent_done(struct agent *a) {
        stop_routers(a); /* also completes the jobs in the kernel queue, which use what is freed below */
        rescue_free(a->rescue);
        agent_conflicts_done(a);
        agent_disk_done(a);
        agent_certs_done(a);
        agent_takeover_done(a);
        agent_probes_close(a);
        worker_free(a->worker);
        copies_free(a->copies);
        agent_balance_done(a);
        agent_clients_done(a);
        agent_move_done(a);
        agent_members_done(a);
        agent_services_done(a);
        agent_groups_done(a);
        agent_transports_done(a);
        agent_keys_done(a);
        agent_pages_close(a);
        agent_overview_done(a);
        agent_bringup_done(a);
        heartbeat_free(a->heartbeat);
        sd_event_source_disable_unref(a->sigterm);
        sd_event_source_disable_unref(a->sigint);
        sd_event_source_disable_unref(a->sighup);
        journal_close(&a->journal);
        sd_event_unref(a->loop);
        cleaner_stop(&a->cleaner);
}

static int start(struct agent *a, struct error *e) {
        int r;

        if ((r = cleaner_start(a->config, &a->cleaner)) < 0)
                return error_set(e, EXIT_FAILED, "failed to start the agent: %s", strerror(-r));
        if ((r = prepare_loop(a)) < 0 || (r = agent_overview_init(a)) < 0)
                return error_set(e, EXIT_FAILED, "failed to start the event loop: %s", strerror(-r));
        a->started_us = agent_now_us(a);
        journal_open(&a->journal, a->config->node_name);
        agent_record(a, &(struct journal_entry){ .priority = LOG_NOTICE,
                                                 .message_id = JOURNAL_ID_STARTED,
                                                 .what = "agent",
                                                 .reason = "started, version " TRIARCH_VERSION });
        if ((r = agent_groups_init(a)) < 0 || (r = agent_keys_init(a)) < 0 ||
            (r = agent_health_init(a)) < 0 || (r = copy_tls_files(a)) < 0 || (r = agent_disk_init(a)) < 0 ||
            (r = agent_certs_init(a)) < 0 || (r = agent_balance_init(a)) < 0 ||
            (r = agent_clients_init(a)) < 0 || (r = agent_services_init(a)) < 0 ||
            (r = agent_takeover_init(a)) < 0 || (r = agent_conflicts_init(a)) < 0)
                return error_set(e, EXIT_FAILED, "failed to start the agent: %s", strerror(-r));
        /* This detects another running agent, whose VIP must not be removed as stale. */
        if ((r = agent_pages_open(a, e)) < 0)
                return r;
        cleaner_arm(&a->cleaner);
        if (!a->keep)
                remove_stale_vips(a);
        if ((r = agent_members_init(a, e)) < 0)
                return r;
        set_up_libcrypto(a->config);
        enable_realtime(a);
        agent_bringup_first(
                a); /* before the watchdog starts, and before a client can see a half-started agent */
        sd_notify(0, "READY=1");
        return 0;
}

int agent_run(struct config *c, bool keep) {
        CLEANUP(freep) struct agent *a = calloc(1, sizeof *a);
        struct error e;
        int r;

        if (!a) {
                error_set(&e, EXIT_FAILED, "out of memory");
                return error_print(&e);
        }
        a->config = c;
        a->keep = keep;
        a->journal.fd = -1;
        r = start(a, &e) < 0 ? error_print(&e) : sd_event_loop(a->loop);
        agent_done(a);
        return r < 0 ? EXIT_FAILED : r;
}
