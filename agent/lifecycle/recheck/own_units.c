/* The checks that triarch's own units are installed, and that those which should always run do. */
#include "agent/base/clients/shutdown.h"
#include "agent/base/clients/unit_table.h"
#include "agent/base/config/profile.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/recheck/checks.h"
#include "agent/machine/host/software.h"
#include "agent/setup/approver/service.h"

/* ---- the unit files ---- */

enum unit_place { UNIT_NOWHERE, UNIT_IN_ETC, UNIT_IN_PACKAGE };

static enum unit_place find_unit(const char *root, const char *unit) {
        static const char *const dirs[] = { "/usr/lib/systemd/system", "/lib/systemd/system",
                                            "/usr/local/lib/systemd/system" };

        for (size_t i = 0; i < ARRAY_SIZE(dirs); i++)
                if (root_has_below(root, dirs[i], unit))
                        return UNIT_IN_PACKAGE;
        return root_has_below(root, "/etc/systemd/system", unit) ? UNIT_IN_ETC : UNIT_NOWHERE;
}

/* No command, because only the operator knows where the package is. */
void recheck_unit_files(const struct phase_ctx *ctx, struct node_findings *out) {
        char names[400] = "";
        bool installed = false;

        for (const struct unit_row *u = unit_table; u->name; u++) {
                const enum unit_place place = find_unit(ctx->root, u->name);

                installed |= place == UNIT_IN_PACKAGE;
                if (place == UNIT_NOWHERE)
                        text_append(names, sizeof names, "%s%s", *names ? ", " : "", u->name);
        }
        if (installed && *names)
                node_findings_add(out,
                                  "systemd has lost the file of %s, so a part of triarch no longer starts. "
                                  "Install the package of this triarch version again",
                                  names);
}

/* ---- the units that run on a master ---- */

enum {
        ENABLED_BY_INIT = 1,
        IF_ENABLED = 2, /* only some clusters use it */
        BY_MAJORITY = 4,
        NO_WITNESS = 8,
        NO_CONTAINER = 16,
        ENABLED_ON_DEMAND = 32, /* before its first start, so a unit that runs must be enabled */
        SIGNED_KUBELETS = 64,
};

/* Nothing restarts these after `systemctl stop`. The agent and the watcher are missed in other ways. */
static const struct duty {
        const char *unit, *effect;
        unsigned when;
} duties[] = {
        { UNIT_RECONCILE, "the VIP's members and keys are not updated", BY_MAJORITY | IF_ENABLED },
        { UNIT_ENROLL_SOCKET, "no node can join through this master", ENABLED_BY_INIT | NO_WITNESS },
        { UNIT_BUNDLE_SOCKET, "no node gets the bundle or the images from this master", ENABLED_ON_DEMAND },
        { UNIT_LOGS_SOCKET, "the other masters cannot read this master's logs", NO_WITNESS },
        { UNIT_APPROVER, "this master approves no kubelet's serving certificate",
          SIGNED_KUBELETS | NO_WITNESS },
        { "triarch-dns.service", "this master takes no part in a node failover", 0 },
        { "triarch-retire.path", "this master does not shut down if it is removed", BY_MAJORITY },
        { "triarch-time.path", "chrony does not learn of new masters", IF_ENABLED },
        { "triarch-node-shutdown.service", "the pods are not stopped in order at a shutdown", 0 },
        { "triarch-certs.timer", "no certificate is renewed", 0 },
        { "triarch-snapshot.timer", "no daily snapshot is taken", NO_WITNESS },
        { "triarch-upkeep.timer", "maintenance that is due may not start", 0 },
        { "triarch-clock.timer", "a clock that is wrong after a boot may go unnoticed", NO_CONTAINER },
};

static bool applies(const struct duty *d, const struct config *c) {
        if (d->when & BY_MAJORITY && !config_by_majority(c))
                return false;
        if (d->when & NO_WITNESS && c->witness)
                return false;
        if (d->when & SIGNED_KUBELETS && !profile_signs_kubelets(c))
                return false;
        if (d->when & NO_CONTAINER && root_has("", "/run/systemd/container"))
                return false;
        return !(d->when & IF_ENABLED) || software_service_enabled("", d->unit);
}

static bool has_state(struct unit_bus *b, const char *unit, const char *wanted) {
        char state[32];

        return unit_state(b, unit, state, NULL) == 0 && !strcmp(state, wanted);
}

/* A mask is the documented way to turn a unit off. */
static bool is_masked(const char *unit) {
        struct software_service s;

        software_service_load("", unit, &s);
        return s.masked;
}

static bool is_stopped(struct unit_bus *b, const char *unit) {
        char state[32];

        if (unit_state(b, unit, state, NULL) < 0 ||
            (strcmp(state, "inactive") != 0 && strcmp(state, "failed") != 0))
                return false;
        /* At boot, a unit is inactive while it waits for the units before it. */
        return !unit_will_start(b, unit) && has_state(b, unit, state);
}

/* Most of the units stop together with the agent. */
static bool is_in_service(struct unit_bus *b) {
        struct error unused;

        return has_state(b, UNIT_AGENT, "active") && shutdown_in_progress(&unused) <= 0;
}

static void check_duty(struct unit_bus *b, const struct duty *d, struct node_findings *out) {
        const bool disabled =
                d->when & (ENABLED_BY_INIT | ENABLED_ON_DEMAND) && !software_service_enabled("", d->unit);
        char name[64];

        if (disabled && d->when & ENABLED_ON_DEMAND && !has_state(b, d->unit, "active"))
                return;
        if (find_unit("", d->unit) == UNIT_NOWHERE || (!disabled && !is_stopped(b, d->unit)))
                return;
        if (is_masked(d->unit) || !is_in_service(b))
                return;
        snprintf(name, sizeof name, "Service-%.*s", (int)strcspn(d->unit, "."), d->unit);
        out->check = name;
        node_findings_add(out, "%s is %s, so %s%s. If that is intended, mask the unit", d->unit,
                          disabled ? "disabled" : "stopped", d->effect, disabled ? " after a boot" : "");
        out->check = NULL;
        node_findings_remedy(out, "systemctl %s %s", disabled ? "enable --now" : "start", d->unit);
}

static void check_socket(struct unit_bus *b, const struct config *c, struct node_findings *out) {
        if (access(c->socket_path, F_OK) == 0 || errno != ENOENT || !is_in_service(b))
                return;
        out->check = "Service-triarch-agent";
        node_findings_add(out, "%s is missing, so commands and maintenance cannot reach the agent",
                          c->socket_path);
        node_findings_remedy(out, "systemctl restart " UNIT_AGENT);
}

void recheck_running_units(const struct phase_ctx *ctx, struct node_findings *out) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;

        if (is_offline_root(ctx->root) || find_unit("", UNIT_AGENT) != UNIT_IN_PACKAGE ||
            unit_bus_open(&b, NULL) < 0)
                return;
        for (size_t i = 0; i < ARRAY_SIZE(duties); i++)
                if (applies(&duties[i], ctx->config))
                        check_duty(b, &duties[i], out);
        check_socket(b, ctx->config, out);
}
