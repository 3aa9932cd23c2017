#include "agent/lifecycle/maintenance/standby.h"
#include "agent/base/clients/agent.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/wait.h"
#include "vrrp/protocol/list.h"
#include <errno.h>

/* SETTLE_MS: a VIP owner that balances connections across the masters excludes this one as soon as it
 * learns of the standby. The delay lets connections in flight still reach their server. */
enum { FOLLOW_MS = 5000, PAUSE_MS = 20, SETTLE_MS = 500 };

/* With plain VRRP the backups are unknown, so the agent requires "force". By this point another API server
 * is known to respond. */
static int post(const struct config *c, bool on, bool force, struct error *e) {
        bool plain_vrrp = c->vips.n && c->vips.items[0].transport == VIP_TRANSPORT_IP;

        return agent_post(c->socket_path, "/v1/vip/standby",
                          !on                   ? "{\"on\": false, \"upkeep\": true}"
                          : plain_vrrp || force ? "{\"on\": true, \"upkeep\": true, \"force\": true}"
                                                : "{\"on\": true, \"upkeep\": true}",
                          NULL, e);
}

void standby_done(struct standby_state *a) {
        json_decref(a->report);
}

static bool is_here(const json_t *vip) {
        const char *owner = json_text(vip, "owner");

        return json_flag(vip, "addressPresent") || (*owner && !strcmp(owner, json_text(vip, "self")));
}

/* Returns true if another node holds each VIP that was here. With plain VRRP the new owner is unknown. */
static bool all_followed(const json_t *before, const json_t *report) {
        const json_t *old = json_object_get(before, "vips"), *vip;
        size_t i;

        json_array_foreach(json_object_get(report, "vips"), i, vip) {
                bool sealed = strcmp(json_text(vip, "transport"), "ip") != 0;

                if (is_here(vip) || (sealed && is_here(json_array_get(old, i)) && !*json_text(vip, "owner")))
                        return false;
        }
        return true;
}

void standby_read(const struct config *c, struct standby_state *ret) {
        const json_t *vip;
        struct error e;
        size_t i;

        *ret = (struct standby_state){ .standby = true };
        if (agent_status(c->socket_path, &ret->report, &e) < 0)
                ret->report = NULL;
        json_array_foreach(json_object_get(ret->report, "vips"), i, vip) {
                ret->standby &= json_flag(vip, "standby");
                ret->address |= is_here(vip);
        }
}

const json_t *standby_member(const struct standby_state *a, const char *name) {
        const json_t *m;
        size_t i;

        json_array_foreach(json_object_get(a->report, "members"), i, m) {
                if (name ? !strncmp(json_text(m, "name"), name,
                                    VRRP_LIST_NAME - 1) /* the agent truncates names */
                         : json_flag(m, "self"))
                        return m;
        }
        return NULL;
}

enum health_fault standby_member_fault(const json_t *member) {
        return health_fault_read(json_text(member, "fault"), json_text(member, "reason"));
}

void standby_set_busy(const struct config *c, const struct standby_state *now, bool busy,
                      bool stops_machine) {
        const json_t *self = standby_member(now, NULL);
        const char *on = stops_machine && c->pool.n ? "{\"on\": true, \"services\": true}" : "{\"on\": true}";

        /* After a failure, the next call still sees the difference. */
        if (self && json_flag(self, "upkeep") != busy)
                (void)agent_post(c->socket_path, "/v1/upkeep", busy ? on : "{\"on\": false}", NULL, NULL);
}

static bool accepts_degraded(const struct standby_state *a, bool shared) {
        const json_t *m;
        size_t i;

        json_array_foreach(json_object_get(a->report, "members"), i, m) {
                const bool serves = !json_flag(m, "self") && health_fault_is_lasting(standby_member_fault(m));

                if (!shared && !serves)
                        continue;
                if (json_flag(m, "session") && !json_flag(m, "standby") && !json_flag(m, "witness") &&
                    !strcmp(json_text(m, "class"), "degraded"))
                        return true;
        }
        return false;
}

enum standby_result standby_enter(const struct config *c, bool shared, struct error *e) {
        struct waiting w = wait_begin(FOLLOW_MS * UINT64_C(1000), PAUSE_MS);
        CLEANUP(standby_done) struct standby_state before;
        bool followed;
        int r;

        standby_read(c, &before);
        if (!c->vips.n)
                return STANDBY_ENTERED;
        r = post(c, true, accepts_degraded(&before, shared), e);
        if (r == -ENOENT)
                return STANDBY_ENTERED;
        if (r < 0)
                return r == -EBUSY ? STANDBY_NO_SUCCESSOR : STANDBY_FAILED;
        do {
                CLEANUP(standby_done) struct standby_state now;

                standby_read(c, &now);
                followed = all_followed(before.report, now.report);
        } while (!followed && wait_more(&w));
        if (followed) {
                wait_pause(SETTLE_MS);
                return STANDBY_ENTERED;
        }
        post(c, false, false, NULL);
        error_set(e, EXIT_FAILED, "no other node took over the VIP");
        return STANDBY_NO_SUCCESSOR;
}

int standby_leave(const struct config *c, struct error *e) {
        int r = c->vips.n ? post(c, false, false, e) : 0;

        return r == -ENOENT ? 0 : r;
}

void standby_move_vips_from(const struct config *c, const char *name) {
        CLEANUP(standby_done) struct standby_state now;
        const json_t *vip;
        char body[48];
        size_t i;

        standby_read(c, &now);
        json_array_foreach(json_object_get(now.report, "vips"), i, vip) {
                snprintf(body, sizeof body, "{\"group\": %d}", (int)json_int(vip, "virtualRouterID"));
                if (!strncmp(json_text(vip, "ownerName"), name, VRRP_LIST_NAME - 1))
                        (void)agent_post(c->socket_path, "/v1/vip/move", body, NULL, NULL);
        }
}
