#include "agent/lifecycle/certs/clock.h"
#include "agent/base/clients/agent.h"
#include "agent/base/clients/chrony.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/lifecycle/certs/due.h"
#include "vrrp/protocol/list.h"

enum { CLOCK_TIMEOUT_MS = 1000 };
static const double clock_limit_s = 300;

/* Gets the clock offsets of the currently reachable masters, as measured by the agent. */
static size_t peer_offsets(double out[VRRP_LIST_MEMBERS]) {
        json_t *status = NULL;
        const json_t *member;
        struct error unused;
        size_t n = 0, i;

        if (agent_status(TRIARCH_SOCKET, &status, &unused) < 0)
                return 0;
        json_array_foreach(json_object_get(status, "members"), i, member) {
                const json_t *offset = json_object_get(member, "clockOffsetSeconds");

                if (json_is_number(offset) && n < VRRP_LIST_MEMBERS)
                        out[n++] = json_number_value(offset);
        }
        json_decref(status);
        return n;
}

int clock_may_sign(const char *root, const struct config *c, double *ret_back_s, struct error *e) {
        static const char advice[] = "Correct the system time, then run this command again";
        double offsets[VRRP_LIST_MEMBERS] = { 0 };
        size_t n = is_offline_root(root) ? 0 : peer_offsets(offsets);
        struct clock_state s;

        *ret_back_s = due_clock_of_half(offsets, n);
        if (n > 0 && !due_clock_agrees(offsets, n))
                return error_set(e, EXIT_FAILED,
                                 "refusing to sign certificates: this machine's clock differs from most "
                                 "masters by more than five minutes. %s",
                                 advice);
        if (n > 0)
                return 0;
        clock_read(c->health.clock.port, CLOCK_TIMEOUT_MS, clock_limit_s, &s);
        if (!clock_is_wrong(&s))
                return 0;
        *ret_back_s = s.correction < 0 ? s.correction : 0;
        return error_set(e, EXIT_FAILED,
                         "refusing to sign certificates while this machine's clock is wrong: %s. %s",
                         s.reason, advice);
}
