/* The handover from keepalived to the agent. Two routers with the same VRID on one host do not receive
 * each other's advertisements, and their peers see them as one router. So the agent starts alongside
 * keepalived, as active if the VIP is on this machine, and keepalived is stopped once the agent has taken
 * over. If this program is killed in between, both keep running, which is harmless. */
#include "agent/base/clients/agent.h"
#include "agent/base/clients/gap_meter.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/adopt/master.h"
#include "vrrp/link/address.h"
#include <errno.h>

#define DROPIN_DIR "/run/systemd/system/triarch-agent.service.d"
#define DROPIN     DROPIN_DIR "/50-adopt.conf"

enum {
        UNIT_S = 90,
        HEALTHY_MS = 60000,
        POLL_MS = 50,
        SETTLE_MS = 3000,
        PROBE_INTERVAL_MS = 10,
        PROBE_TIMEOUT_MS = 1000
};

struct handover {
        struct adopt *a;
        struct unit_bus *bus;
        struct gap_meter *probe; /* NULL: the VIP does not respond, so nothing is measured */
        char url[512], ca_file[PATH_MAX];
        bool active; /* the agent holds at least one VIP */
};

static void handover_done(struct handover *h) {
        gap_meter_free(h->probe);
        unit_bus_free(h->bus);
}

/* ---- measuring the outage that a client sees ---- */

static int measure_begin(struct handover *h, const struct config *c, struct error *e) {
        const struct vip_config *v = config_vip(c);
        struct gap_meter_request q = { .url = h->url,
                                       .ca_file = h->ca_file,
                                       .interval_ms = PROBE_INTERVAL_MS,
                                       .timeout_ms = PROBE_TIMEOUT_MS };
        char host[CONFIG_HOST_PORT_SIZE];
        struct gap_meter_measure m;
        int r;

        if (!v)
                return 0;
        snprintf(h->url, sizeof h->url, "https://%s/livez",
                 config_host_port(vrrp_ip_text(&v->addresses[0].ip).v, c->bind_port, host));
        snprintf(h->ca_file, sizeof h->ca_file, "%.4000s/ca.crt", c->cert_dir);
        if ((r = gap_meter_new(&q, &h->probe, e)) < 0)
                return r;
        wait_pause(SETTLE_MS / 3);
        gap_meter_take(h->probe, &m);
        if (m.answered > 0)
                return 0;
        clean_line(stdout, "[adopt] %s does not respond (%s), so the outage will not be measured", h->url,
                   m.problem);
        gap_meter_free(TAKE_PTR(h->probe));
        return 0;
}

static void measure_end(struct handover *h) {
        struct gap_meter_measure m;

        if (!h->probe)
                return;
        wait_pause(SETTLE_MS);
        gap_meter_take(h->probe, &m);
        printf("[adopt] probed %s from this machine every %d ms with a new connection: longest time without "
               "a response %.1f ms, %u responses\n",
               h->url, PROBE_INTERVAL_MS, (double)m.gap_us / 1000, m.answered);
}

/* ---- the agent alongside keepalived ---- */

/* Writes a drop-in that applies until keepalived has stopped. With it, the agent keeps an existing VIP,
 * and leaves the VIP in place if it is stopped. */
static int put_dropin(struct handover *h, struct error *e) {
        char self[PATH_MAX] = "", text[PATH_MAX + 512];
        int n, r;

        if (readlink("/proc/self/exe", self, sizeof self - 1) < 0)
                return error_set(e, EXIT_FAILED, "/proc/self/exe: %s", strerror(errno));
        n = snprintf(
                text, sizeof text,
                "# Written by triarch adopt, and removed by it.\n[Service]\nExecStart=\nExecStart=%s agent "
                "--keep-address\nExecStopPost=\nRestart=no\nKillSignal=SIGKILL\n",
                self);
        if ((r = file_mkdir_p(DROPIN_DIR, 0755)) < 0 ||
            (r = file_write(DROPIN, 0644, (gid_t)-1, text, (size_t)n, 0)) < 0)
                return error_set(e, EXIT_FAILED, "%s: %s", DROPIN, strerror(-r)), r;
        return unit_daemon_reload(h->bus, e);
}

static int remove_dropin(struct handover *h, struct error *e) {
        int r = file_remove(DROPIN);

        rmdir(DROPIN_DIR);
        if (r < 0 && r != -ENOENT)
                return error_set(e, EXIT_FAILED, "%s: %s", DROPIN, strerror(-r)), r;
        return unit_daemon_reload(h->bus, e);
}

/* Tells whether every virtual router is running and has taken over its VIP if that is on this machine. */
static bool is_ready(struct handover *h, const json_t *report, char why[256]) {
        const json_t *vip;
        bool ready = true;
        size_t i;

        h->active = false;
        json_array_foreach(json_object_get(report, "vips"), i, vip) {
                const char *state = json_string_value(json_object_get(vip, "state"));
                const char *problem = json_string_value(json_object_get(vip, "problem"));
                const char *address = json_string_value(json_object_get(vip, "address"));
                struct vrrp_ip ip;
                bool active = state && !strcmp(state, "active");

                h->active |= active;
                if (active || (state && !strcmp(state, "backup") && address &&
                               vrrp_ip_parse(address, &ip) == 0 && !vrrp_address_is_here(&ip)))
                        continue;
                ready = false;
                snprintf(why, 256, "%s: %s", address ? address : "",
                         problem && *problem
                                 ? problem
                                 : "the VIP is on this machine, but the agent has not taken it over");
        }
        return ready;
}

static int wait_for_agent(struct handover *h, struct error *e) {
        struct waiting w = wait_begin(HEALTHY_MS * UINT64_C(1000), POLL_MS);
        char why[256] = "it does not respond";
        struct error unused;
        json_t *report = NULL;
        bool ready = false;

        do {
                if (agent_status(TRIARCH_SOCKET, &report, &unused) < 0)
                        continue;
                ready = is_ready(h, report, why);
                if (!ready)
                        text_append(why, sizeof why, " (%.100s)",
                                    json_string_value(json_object_get(report, "reason")));
                json_decref(TAKE_PTR(report));
        } while (!ready && wait_more(&w));
        return ready ? 0
                     : error_set(e, EXIT_FAILED, "the agent is not ready after %d s: %s", HEALTHY_MS / 1000,
                                 why);
}

static int start_agent(struct handover *h, struct error *e) {
        struct adopt *a = h->a;
        int r;

        if ((r = adopt_own_certs(a, e)) < 0 || (r = adopt_passwords_save(a, e)) < 0 ||
            (r = put_dropin(h, e)) < 0 || (r = phase_agent(&a->ctx, NULL, e)) < 0)
                return r;
        return wait_for_agent(h, e);
}

/* ---- keepalived ---- */

/* Makes the VIPs permanent again. keepalived added them without a lifetime, but the agent has set one of
 * a few seconds. */
static void restore_addresses(const struct adopt *a) {
        for (size_t i = 0; i < a->keepalived->n_instances; i++) {
                const struct keepalived_instance *k = &a->keepalived->instances[i];

                for (size_t n = 0; n < k->n_addresses; n++)
                        if (vrrp_address_is_here(&k->addresses[n].ip))
                                (void)vrrp_address_make_permanent(&k->addresses[n].ip, k->interface);
        }
}

static int remove_created_config(const struct adopt_state *s, struct error *e) {
        const int r = s->made_config ? file_remove(TRIARCH_CONFIG_FILE) : 0;

        return r < 0 ? error_errno(e, r, TRIARCH_CONFIG_FILE, "failed to remove the file") : 0;
}

/* The journal goes last, because `adopt --undo` needs it to complete the work. */
static int remove_files(const char *root, const struct adopt_state *s, struct error *e) {
        int r;

        if ((r = remove_created_config(s, e)) < 0 || (r = adopt_passwords_remove(e)) < 0)
                return r;
        return adopt_state_remove(root, e);
}

static bool agent_is_off(struct handover *h) {
        char state[32];
        bool enabled;

        if (unit_state(h->bus, UNIT_AGENT, state, NULL) < 0 ||
            unit_enabled(h->bus, UNIT_AGENT, &enabled, NULL) < 0)
                return false;
        return !enabled &&
               (!strcmp(state, "inactive") || !strcmp(state, "failed") || !strcmp(state, "not-found"));
}

/* Rolls back a failed start of the agent. keepalived has not been touched at this point. A step may fail
 * because the start has not come that far, so only the result counts. Returns false if work remains. */
static bool roll_back(struct handover *h) {
        struct adopt *a = h->a;
        bool changed, active;
        char state[32] = "";

        (void)unit_stop(h->bus, UNIT_AGENT, UNIT_S, NULL);
        active = adopt_supervisor_state(h->bus, a->state.unit, state, NULL) == 0 && !strcmp(state, "active");
        if (active)
                restore_addresses(a);
        (void)unit_disable(h->bus, UNIT_AGENT, &changed, NULL);
        (void)unit_stop(h->bus, UNIT_LOGS_SOCKET, UNIT_S, NULL);
        (void)unit_stop(h->bus, UNIT_ENROLL_SOCKET, UNIT_S, NULL);
        (void)unit_disable(h->bus, UNIT_ENROLL_SOCKET, &changed, NULL);
        if (!agent_is_off(h))
                return false;
        (void)remove_dropin(h, NULL);
        return remove_files(a->root, &a->state, NULL) == 0;
}

static int stop_keepalived(struct handover *h, struct error *e) {
        struct adopt_state *s = &h->a->state;
        int r;

        s->step = ADOPT_MASKED;
        r = adopt_state_save(h->a->root, s, e);
        if (r < 0)
                return r;
        return adopt_supervisor_stop(h->bus, s->unit, h->active, e);
}

/* Removes the addresses that keepalived left behind, which have its prefix length. The agent's own
 * addresses stay. */
static int remove_leftover_addresses(const struct adopt *a, struct error *e) {
        for (size_t i = 0; i < a->keepalived->n_instances; i++) {
                const struct keepalived_instance *k = &a->keepalived->instances[i];

                for (size_t n = 0; n < k->n_addresses; n++) {
                        const struct keepalived_address *v = &k->addresses[n];
                        int r = v->prefix == vrrp_ip_bits(&v->ip)
                                        ? 0
                                        : vrrp_address_remove(&v->ip, v->prefix, k->interface);

                        if (r < 0)
                                return error_errno(e, r, NULL, "failed to remove %s/%u from %s",
                                                   vrrp_ip_text(&v->ip).v, v->prefix, k->interface);
                }
        }
        return 0;
}

/* ---- the adoption ---- */

/* A resumed run would stop only the recorded unit, and leave the other one with the VIP. */
static int check_same_unit(const struct adopt *a, struct error *e) {
        if (a->state.step == ADOPT_DONE || !a->in->unit || !strcmp(a->unit, a->state.unit))
                return 0;
        return error_set(
                e, EXIT_INPUT,
                "an interrupted adoption has begun to stop %s, not %s. Run `triarch adopt --undo` first",
                a->state.unit, a->unit);
}

static int begin(struct handover *h, struct error *e) {
        struct adopt *a = h->a;
        struct adopt_state *s = &a->state;
        char state[32];
        int r = adopt_state_load(a->root, s, e);

        if (r < 0 && r != -ENOENT)
                return r;
        if (r == 0 && s->step != ADOPT_BEGUN)
                return check_same_unit(a, e);
        /* keepalived is still unchanged, so its present state counts, not that of an interrupted run. */
        *s = (struct adopt_state){ .step = ADOPT_BEGUN,
                                   .made_config =
                                           r == 0 ? s->made_config : access(TRIARCH_CONFIG_FILE, F_OK) < 0 };
        snprintf(s->unit, sizeof s->unit, "%.255s", a->unit);
        if ((r = adopt_supervisor_state(h->bus, s->unit, state, e)) < 0)
                return r;
        if (!adopt_is_pod(s->unit)) {
                if ((r = unit_enabled(h->bus, s->unit, &s->was_enabled, e)) < 0)
                        return r;
        }
        s->was_active = !strcmp(state, "active");
        return adopt_state_save(a->root, s, e);
}

static int hand_over(struct handover *h, struct error *e) {
        struct adopt *a = h->a;
        struct adopt_state *s = &a->state;
        int r;

        if ((r = measure_begin(h, a->config, e)) < 0)
                return r;
        if ((r = start_agent(h, e)) < 0) {
                if (s->step != ADOPT_BEGUN)
                        return r;
                text_append(e->message, sizeof e->message, "; keepalived is unchanged");
                if (!roll_back(h))
                        text_append(e->message, sizeof e->message,
                                    ", but the rollback has failed, and the agent may still run. Run "
                                    "`triarch adopt --undo`");
                return r;
        }
        printf("[adopt] the agent is %s, alongside %s\n", h->active ? "active" : "a backup", s->unit);
        fflush(stdout);
        if ((r = stop_keepalived(h, e)) < 0 || (r = remove_leftover_addresses(a, e)) < 0 ||
            (r = remove_dropin(h, e)) < 0)
                return r;
        printf("[adopt] %s is %s\n", s->unit,
               adopt_is_pod(s->unit) ? "stopped, and its manifest is kept in " ADOPT_KEPT
                                     : "stopped and masked");
        measure_end(h);
        s->step = ADOPT_DONE;
        return adopt_state_save(a->root, s, e);
}

/* Writes only the files, for --root. */
static int under_root(struct adopt *a, struct error *e) {
        int r;

        a->state = (struct adopt_state){ .step = ADOPT_BEGUN, .made_config = true };
        snprintf(a->state.unit, sizeof a->state.unit, "%.255s", a->unit);
        if ((r = adopt_state_save(a->root, &a->state, e)) < 0 || (r = adopt_own_certs(a, e)) < 0 ||
            (r = adopt_passwords_save(a, e)) < 0)
                return r;
        return phase_agent(&a->ctx, NULL, e);
}

int adopt_run(struct adopt *a, struct error *e) {
        CLEANUP(handover_done) struct handover h = { .a = a };
        int r;

        if (is_offline_root(a->root))
                return under_root(a, e);
        if ((r = unit_bus_open(&h.bus, e)) < 0 || (r = begin(&h, e)) < 0)
                return r;
        if (a->state.step == ADOPT_DONE) {
                puts("This machine is already adopted. Nothing was changed.");
                return 0;
        }
        if ((r = hand_over(&h, e)) < 0)
                return r;
        printf("This machine is now managed by triarch. To return the VIP to %s, run `triarch adopt "
               "--undo`.\nWhen all masters are adopted, run `triarch adopt --finish` on one of them.\n",
               a->state.unit);
        return 0;
}

/* ---- undo ---- */

static int stop_agent(struct handover *h, struct error *e) {
        bool changed;
        int r;

        if ((r = remove_dropin(h, e)) < 0 || (r = unit_stop(h->bus, UNIT_AGENT, UNIT_S, e)) < 0 ||
            (r = unit_disable(h->bus, UNIT_AGENT, &changed, e)) < 0 ||
            (r = unit_stop(h->bus, UNIT_LOGS_SOCKET, UNIT_S, e)) < 0 ||
            (r = unit_stop(h->bus, UNIT_ENROLL_SOCKET, UNIT_S, e)) < 0)
                return r;
        return unit_disable(h->bus, UNIT_ENROLL_SOCKET, &changed, e);
}

/* Unmasks keepalived before disabling the agent, so that a power failure in between leaves both able to
 * start, rather than neither. */
static int restore_keepalived(struct handover *h, const struct adopt_state *s, struct error *e) {
        int r;

        if (!adopt_is_pod(s->unit)) {
                if ((r = unit_unmask(h->bus, s->unit, e)) < 0)
                        return r;
        }
        if ((r = stop_agent(h, e)) < 0 || (r = adopt_supervisor_start(h->bus, s, e)) < 0)
                return r;
        printf("[adopt] the agent is stopped and disabled; %s is %s\n", s->unit,
               s->was_active ? "started" : "restored to its previous state");
        measure_end(h);
        return remove_files("", s, e);
}

/* Tells whether the command line alone ignores a check. */
static bool flag_ignores(const struct adopt_input *in, const char *check) {
        const struct config_flags flags = { .ignore_preflight_errors = in->flags.ignore_preflight_errors,
                                            .node_name = "any",
                                            .cluster = true,
                                            .any_address = true };
        CLEANUP(config_freep) struct config *c = NULL;
        struct error unused;

        return config_load(NULL, &flags, &c, &unused) == 0 && phase_ignored(c, check);
}

/* Without a valid configuration (`c` is NULL), the member list shows the switch, because only the lease has
 * one. */
static int refuse_after_switch(const struct adopt_input *in, const struct config *c, struct error *e) {
        const bool switched = c ? config_by_majority(c) : root_has("", TRIARCH_MEMBERS_FILE);
        const bool ignored = c ? phase_ignored(c, "Lease") : flag_ignores(in, "Lease");

        if (!switched || ignored)
                return 0;
        return error_set(e, EXIT_PREFLIGHT,
                         "the adoption cannot be undone after the switch to the lease: keepalived does not "
                         "see the lease, so two masters would hold the VIP. To undo it anyway, stop "
                         "triarch-agent on the other masters, and add --ignore-preflight-errors=Lease");
}

int adopt_undo(const struct adopt_input *in, struct error *e) {
        CLEANUP(handover_done) struct handover h = { 0 };
        CLEANUP(config_freep) struct config *c = NULL;
        struct adopt_state s;
        const struct config_flags flags = { .ignore_preflight_errors = in->flags.ignore_preflight_errors };
        struct error unused;
        int r = adopt_state_load(in->common.root, &s, e);

        if (r == -ENOENT)
                return error_set(e, EXIT_FAILED,
                                 "this machine was not adopted: " ADOPT_FILE " does not exist");
        if (r < 0)
                return r;
        if ((r = unit_bus_open(&h.bus, e)) < 0)
                return r;
        /* An earlier attempt may have removed the configuration. In that case nothing is measured. */
        (void)config_load(TRIARCH_CONFIG_FILE, &flags, &c, &unused);
        if ((r = refuse_after_switch(in, c, e)) < 0)
                return r;
        if (c) {
                if ((r = measure_begin(&h, c, e)) < 0)
                        return r;
        }
        if ((r = restore_keepalived(&h, &s, e)) < 0)
                return r;
        printf("The adoption is undone, and keepalived is back in its previous role. The files that triarch "
               "created in %s are unused, and are kept for the next attempt.\n",
               TRIARCH_PKI_DIR);
        return 0;
}
