#include "agent/lifecycle/rollout/core/host.h"
#include "agent/base/clients/chrony.h"
#include "agent/base/config/automation.h"
#include "agent/lifecycle/node/host_change.h"
#include "agent/machine/bundle/runtime_update.h"
#include "agent/machine/host/firewall.h"
#include "agent/machine/host/managed.h"
#include "agent/machine/host/parts.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/state/generation/fields.h"
#include "agent/state/render/values.h"
#include <sys/mman.h>

enum { CHRONY_MS = 1000 };

static bool is_skipped(const struct config *c, const char *phase, const char *part) {
        return str_list_has(&c->skip_phases, phase) || str_list_has(&c->skip_phases, part);
}

static bool sandbox_differs(const struct config *a, const struct config *b) {
        struct static_pod_image x = { 0 }, y = { 0 };

        (void)render_image_named(&(struct phase_ctx){ .config = a, .root = "" }, "pause", &x);
        (void)render_image_named(&(struct phase_ctx){ .config = b, .root = "" }, "pause", &y);
        return strcmp(x.repository, y.repository) != 0 || strcmp(x.tag, y.tag) != 0;
}

static bool name_moves(const struct config *a, const struct config *b) {
        const struct vip_config *x = config_vip(a), *y = config_vip(b);
        struct vrrp_ip unused;

        if (!x || !y ||
            (vrrp_ip_parse(a->endpoint_host, &unused) == 0 && vrrp_ip_parse(b->endpoint_host, &unused) == 0))
                return false;
        return strcmp(a->endpoint_host, b->endpoint_host) != 0 ||
               !vrrp_ip_equal(&x->addresses[0].ip, &y->addresses[0].ip);
}

static void note_ports(const struct config *from, const struct config *to, json_t *findings) {
        struct host_port ports[HOST_MAX_PORTS];
        size_t n = host_ports_added(from, to, ports);

        for (const struct host_port *p = ports; p < ports + n; p++)
                finding_add(findings, FINDING_NOTE, "the change needs port %s/%s (%s). %s", p->port,
                            p->protocol, p->what,
                            is_skipped(to, "host", "host/firewall")
                                    ? "Open it in your firewall"
                                    : "triarch opens it in firewalld on the masters. Open it in any other "
                                      "firewall");
}

void host_plan(const struct transition *t, const struct rendered *before, const struct rendered *after,
               struct plan *plan) {
        static const char *const time[] = { "timeSync.servers", NULL };
        static const char *const registries[] = { "registryMirrors", "registries", NULL };
        const struct config *c = after->config;
        /* The operator manages the runtime of an adopted master, until a registry is configured in
         * triarch. */
        bool sandbox = t->kind != RECORD_ADOPT && sandbox_differs(before->config, c) &&
                       managed_noted("", "file", RUNTIME_CONFIG);
        bool mirrors = fields_differ_in(before->text, after->text, registries);

        note_ports(before->config, c, t->findings);
        if (fields_differ_in(before->text, after->text, time) && !is_skipped(c, "host", "host/time"))
                plan_part_add(plan, PLAN_HOST)->time = true;
        if (name_moves(before->config, c) && !is_skipped(c, "host", "host/names"))
                plan_part_add(plan, PLAN_HOST)->names = true;
        if (config_changes_runtime(before->config, c) && runtime_update_applies(""))
                plan_part_add(plan, PLAN_HOST)->programs = true;
        if ((sandbox || mirrors) && runtime_is_containerd(c) && !is_skipped(c, "runtime", "runtime"))
                plan_part_add(plan, PLAN_HOST)->runtime = true;
        else if (mirrors)
                finding_add(t->findings, FINDING_WARNING,
                            "triarch does not configure the container runtime at %s. Configure its "
                            "registries manually",
                            c->cri_socket);
}

static int run(const struct plan *plan, enum plan_direction w, bool dry, struct error *e) {
        CLEANUP(rendered_done) struct rendered goal = { 0 }, other = { 0 };
        const struct plan_work *part = &plan->parts[PLAN_HOST];
        struct host_change c = { .ctx.root = "",
                                 .parts = { [HOST_NAMES] = part->names,
                                            [HOST_TIME] = part->time,
                                            [HOST_RUNTIME] = part->runtime },
                                 .programs = part->programs };
        int r;

        if ((r = plan_rendered(plan, w, &goal, e)) < 0 ||
            (r = plan_rendered(plan, plan_other_direction(w), &other, e)) < 0)
                return r;
        goal.config->dry_run = dry;
        c.ctx.config = goal.config;
        c.other = other.config;
        return w == PLAN_NEW ? host_change_apply(&c, e) : host_change_roll_back(&c, e);
}

/* The phases print a dry run to standard output, so that output is captured. */
void host_print(const struct plan *plan, FILE *f) {
        CLEANUP(closep) int usual = -1, told = -1;
        char block[4096];
        struct error e;
        ssize_t n;

        if (!plan_part(plan, PLAN_HOST))
                return;
        fflush(stdout);
        if ((usual = dup(STDOUT_FILENO)) < 0 || (told = memfd_create("dry run", MFD_CLOEXEC)) < 0 ||
            dup2(told, STDOUT_FILENO) < 0)
                return;
        if (run(plan, PLAN_NEW, true, &e) < 0)
                printf("[host] this would fail: %s%s%s\n", e.file, *e.file ? ": " : "", e.message);
        fflush(stdout);
        dup2(usual, STDOUT_FILENO);
        for (off_t at = 0; (n = pread(told, block, sizeof block, at)) > 0; at += n)
                fwrite(block, 1, (size_t)n, f);
}

int host_put(const struct plan *plan, enum plan_direction w, struct error *e) {
        CLEANUP(closep) int lock = -1;
        int r = phase_lock_try("", &lock, e);

        return r < 0 ? r : run(plan, w, false, e);
}

int host_put_firewall(const char *from, const char *to, struct error *e) {
        CLEANUP(config_freep) struct config *before = NULL, *after = NULL;
        struct host_port ports[HOST_MAX_PORTS];
        CLEANUP(closep) int lock = -1;
        int r;

        if ((r = config_parse(from, strlen(from), TRIARCH_CONFIG_FILE, NULL, &before, e)) < 0 ||
            (r = config_parse(to, strlen(to), TRIARCH_CONFIG_FILE, NULL, &after, e)) < 0)
                return r;
        if (is_skipped(after, "host", "host/firewall") ||
            (!host_ports_added(before, after, ports) && !host_ports_added(after, before, ports)))
                return 0;
        if ((r = phase_lock_try("", &lock, e)) < 0)
                return r;
        (void)config_resolve(after, &(struct error){ 0 }); /* finds the interface, which selects the zone */
        return host_firewall_change(&(struct phase_ctx){ .config = after, .root = "" }, before, e);
}

/* containerd needs no check: it has already responded, or its files were restored. A rollback skips the
 * clock check, because a clock that was already wrong is not the old generation's fault. */
bool host_verified(const struct plan *plan, enum plan_direction w, struct error *e) {
        CLEANUP(rendered_done) struct rendered s = { 0 };
        struct clock_state clock;

        if (w == PLAN_OLD || !plan->parts[PLAN_HOST].time)
                return true;
        if (plan_rendered(plan, w, &s, e) < 0)
                return false;
        clock_read(s.config->health.clock.port, CHRONY_MS, s.config->time_max_offset_s, &clock);
        error_set(e, EXIT_FAILED, "chronyd: %s", clock.reason);
        return clock.verdict == CLOCK_GOOD || !s.config->time_servers.n;
}
