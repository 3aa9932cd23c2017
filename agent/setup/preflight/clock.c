/* The preflight checks of the clock and of chrony. */
#include "agent/base/clients/chrony.h"
#include "agent/base/clients/clock_trust.h"
#include "agent/base/common/wait.h"
#include "agent/machine/host/parts.h"
#include "agent/machine/host/software.h"
#include "agent/setup/preflight/checks.h"

/* With iburst, a new chronyd selects a server after three samples, which are two seconds apart. It then steps
 * the clock, or slews an offset of up to one second away within twelve seconds. */
enum { SETTLE_S = 30, POLL_MS = 250, QUERY_MS = 1000 };

static void read_clock(const struct config *c, struct clock_state *ret) {
        clock_read(c->health.clock.port, QUERY_MS, c->time_max_offset_s, ret);
}

static void wait_until_settled(const struct config *c, struct clock_state *s) {
        struct waiting w = wait_begin(SETTLE_S * UINT64_C(1000000), POLL_MS);
        bool settling = clock_is_settling(NULL, s), announced = false;

        while (settling && wait_more(&w)) {
                struct clock_state before = *s;

                read_clock(c, s);
                settling = clock_is_settling(&before, s);
                if (settling && !announced)
                        fprintf(stderr, "[preflight] waiting up to %d s for chrony to synchronize\n",
                                SETTLE_S);
                announced = true;
        }
}

void preflight_time(struct preflight *p, const struct preflight_check *c) {
        const struct config *config = p->ctx->config;
        const char *unit = chrony_unit_here();
        struct clock_state s;
        struct timespec now;
        char both[160];

        read_clock(config, &s);
        /* The phase host will configure chrony's servers and wait for synchronization. */
        if (!clock_is_wrong(&s) && config->time_servers.n > 0 && host_will_do(p->ctx, "time"))
                return;
        if (!phase_ignored(config, c->name))
                wait_until_settled(config, &s);
        if (s.verdict == CLOCK_GOOD)
                return;
        clock_gettime(CLOCK_REALTIME, &now);
        clock_both_times(&s, now, both, sizeof both);
        /* makestep applies only an offset that chronyd has measured. A restart makes it measure at once. */
        if (clock_is_wrong(&s))
                preflight_add(p, c->level, c->name,
                              "the clock is wrong (%s): %s. If the time source is right, set the clock with "
                              "`chronyc makestep && systemctl restart %s`",
                              s.reason, both, *unit ? unit : "chronyd");
        else if (*unit)
                preflight_add(p, c->level, c->name,
                              "cannot verify the clock (%s). Run `systemctl restart %s`. If the problem "
                              "remains, check `chronyc sources`, or name a reachable NTP server in "
                              "timeSync.servers",
                              s.reason, unit);
        else
                preflight_add(p, c->level, c->name, "cannot verify the clock (%s). %s", s.reason,
                              s.from_chronyd ? "Check `chronyc sources`, or name a reachable NTP server in "
                                               "timeSync.servers"
                                             : "Install and start chrony");
}

static bool has_other_time_service(const char *root) {
        static const char *const units[] = { "systemd-timesyncd.service",
                                             "ntp.service",
                                             "ntpd.service",
                                             "ntpsec.service",
                                             "phc2sys.service",
                                             "timemaster.service",
                                             "chronyd-restricted.service" };

        for (size_t i = 0; i < ARRAY_SIZE(units); i++)
                if (software_service_enabled(root, units[i]))
                        return true;
        return false;
}

void preflight_chrony_service(struct preflight *p, const struct preflight_check *c) {
        static const char *const units[] = { "chronyd.service",
                                             "chrony.service" }; /* Debian has both names */
        const char *installed = NULL;
        struct software_service s;

        /* The phase enables it. */
        if (!p->again && p->ctx->config->time_servers.n > 0 && host_will_do(p->ctx, "time"))
                return;
        /* The remedy would displace the service that the operator has chosen. */
        if (p->again && p->ctx->config->time_servers.n == 0 && has_other_time_service(p->ctx->root))
                return;
        for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
                if (software_service_enabled(p->ctx->root, units[i]))
                        return;
                software_service_load(p->ctx->root, units[i], &s);
                if (*s.unit_file)
                        installed = units[i];
        }
        if (installed) {
                preflight_add(p, c->level, c->name, "%s does not start at boot. Run `systemctl enable %s`",
                              installed, installed);
                node_findings_remedy(p->again, "systemctl unmask %s && systemctl enable --now %s", installed,
                                     installed);
        }
}
