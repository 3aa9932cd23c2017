/* Whatever runs keepalived: systemd, or the kubelet as a static pod. */
#include "agent/adopt/master.h"
#include "agent/base/rootpath.h"
#include "agent/base/wait.h"
#include <errno.h>
#include <signal.h>

enum { UNIT_S = 90, POLL_MS = 50 };

/* ---- a static pod ---- */

static const char *manifest_name(const char *unit) {
        return strrchr(unit, '/') + 1;
}

/* Wherever its manifest is now. */
static int signal_pod(const char *unit, int signal) {
        char kept[PATH_MAX];

        snprintf(kept, sizeof kept, ADOPT_KEPT "/%s", manifest_name(unit));
        return pod_signal(access(kept, F_OK) == 0 ? kept : unit, signal);
}

/* One that is frozen, and that the kubelet has asked to stop, is not started again when it is killed. */
static int wait_for_pod(const char *unit, bool runs, struct error *e) {
        struct waiting w = wait_begin(UNIT_S * UINT64_C(1000000), POLL_MS);

        while ((signal_pod(unit, 0) > 0) != runs) {
                if (!runs && signal_pod(unit, POD_ASKED) > 0)
                        signal_pod(unit, SIGKILL);
                if (!wait_more(&w))
                        return error_set(
                                       e, EXIT_FAILED,
                                       "%s: the kubelet has not %s the pod after %d s; look at its log, then "
                                       "run this again",
                                       unit, runs ? "started" : "ended", UNIT_S),
                               -ETIMEDOUT;
        }
        return 0;
}

/* The kubelet asks a pod to stop, and keepalived would take the address away: frozen, it hears of nothing.
 * Killed at once it would be started anew, if the kubelet had not seen yet that the manifest is gone. */
static int end_pod(const char *unit, bool active, struct error *e) {
        int r;

        if (active)
                signal_pod(unit, SIGSTOP);
        if ((r = adopt_pod_remove("", manifest_name(unit), e)) < 0)
                return r;
        printf("[adopt] waiting for the kubelet to end the pod of %s\n", unit);
        fflush(stdout);
        return wait_for_pod(unit, false, e);
}

static int start_pod(const char *unit, struct error *e) {
        int r;

        signal_pod(unit, SIGCONT);
        r = adopt_pod_restore("", manifest_name(unit), e);
        return r < 0 ? r : wait_for_pod(unit, true, e);
}

/* ---- a service ---- */

/* A keepalived that is asked to stop tells the others and takes its address away: one whose address the agent
 * has is not asked. Its process for VRRP is told when the main one dies, and would do the same: they are
 * stopped all at once first, and hear of nothing any more. */
static int kill_unit(struct unit_bus *bus, const char *unit, struct error *e) {
        int r = unit_kill(bus, unit, SIGSTOP, e);

        return r < 0 ? r : unit_kill(bus, unit, SIGKILL, e);
}

static int end_unit(struct unit_bus *bus, const char *unit, bool active, struct error *e) {
        char state[32];
        int r;

        if ((r = unit_mask(bus, unit, e)) < 0 || (r = unit_state(bus, unit, state, e)) < 0)
                return r;
        if (!strcmp(state, "inactive") || !strcmp(state, "failed") || !strcmp(state, "not-found"))
                return 0;
        if (active && (r = kill_unit(bus, unit, e)) < 0)
                return r;
        return unit_stop(bus, unit, UNIT_S, e);
}

static int start_unit(struct unit_bus *bus, const struct adopt_state *s, struct error *e) {
        bool changed;
        int r;

        if ((r = unit_unmask(bus, s->unit, e)) < 0 ||
            (s->was_enabled && (r = unit_enable(bus, s->unit, &changed, e)) < 0))
                return r;
        if (!s->was_active)
                return 0;
        /* One that was stopped by kill_unit() and not killed is active to systemd. */
        (void)unit_kill(bus, s->unit, SIGCONT, NULL);
        return unit_start(bus, s->unit, UNIT_S, e);
}

/* ---- either ---- */

int adopt_supervisor_state(struct unit_bus *bus, const char *unit, char out[32], struct error *e) {
        if (!adopt_is_pod(unit))
                return unit_state(bus, unit, out, e);
        snprintf(out, 32, "%s", access(unit, F_OK) == 0 ? "active" : "inactive");
        return 0;
}

int adopt_supervisor_end(struct unit_bus *bus, const char *unit, bool active, struct error *e) {
        return adopt_is_pod(unit) ? end_pod(unit, active, e) : end_unit(bus, unit, active, e);
}

int adopt_supervisor_start(struct unit_bus *bus, const struct adopt_state *s, struct error *e) {
        return adopt_is_pod(s->unit) ? start_pod(s->unit, e) : start_unit(bus, s, e);
}
