#include "agent/base/clients/clock_trust.h"
#include "agent/base/clients/agent.h"
#include "agent/base/clients/chrony.h"
#include "agent/base/clients/kube_clock.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/settings.h"
#include <math.h>
#include <unistd.h>

enum { CHRONY_MS = 1000 };
constexpr double DAY_S = 86400;

void clock_check_of(const struct clock_readings *all, double tolerance_s, struct clock_check *ret) {
        const struct clock_finding *own;
        struct clock_findings found;

        *ret = (struct clock_check){ .trust = CLOCK_TRUSTED };
        for (size_t i = 1; i < all->n; i++)
                ret->offsets_s[ret->n_offsets++] = all->v[i].offset_s;
        clock_findings_of(all, tolerance_s, &found);
        if (found.n == 0 || !(own = clock_findings_about(&found, all->v[0].node)))
                return;
        ret->finding = *own;
        ret->trust = own->reference == CLOCK_BY_MAJORITY ? CLOCK_CONTRADICTED : CLOCK_DISPUTED;
}

static bool has_reading(const struct clock_readings *all, const char *node) {
        for (size_t i = 0; i < all->n; i++)
                if (!strcmp(all->v[i].node, node))
                        return true;
        return false;
}

/* A member is listed once for each interface. */
static void add_member(struct clock_readings *all, const json_t *member) {
        const json_t *offset = json_object_get(member, "systemClockOffsetSeconds");
        const json_t *error = json_object_get(member, "clockOffsetErrorSeconds");

        if (json_is_number(offset) && !has_reading(all, json_text(member, "name")))
                clock_readings_add(all, (struct clock_reading){ .node = json_text(member, "name"),
                                                                .offset_s = json_number_value(offset),
                                                                .error_s = json_number_value(error) });
}

/* Only the agent knows what each master's chronyd has measured. */
static void apply_time_sources(const json_t *status, struct clock_check *check) {
        const struct clock_finding *own, *other;
        struct clock_findings found;

        clock_findings_read(json_object_get(status, "clockFindings"), &found);
        own = clock_findings_about(&found, json_text(status, "node"));
        other = clock_findings_about(&found, check->finding.other);
        if (own)
                check->finding.doubt = own->doubt;
        if (check->trust == CLOCK_DISPUTED && other && other->reference == CLOCK_BY_TIME_SOURCE)
                check->trust = CLOCK_TRUSTED;
}

void clock_check_status(const json_t *status, double tolerance_s, struct clock_check *ret) {
        struct clock_readings all = { .n = 1 };
        const json_t *member;
        size_t i;

        all.v[0].node = json_text(status, "node");
        json_array_foreach(json_object_get(status, "members"), i, member) add_member(&all, member);
        clock_check_of(&all, tolerance_s, ret);
        apply_time_sources(status, ret);
}

void clock_check_agent(const char *socket_path, double tolerance_s, struct clock_check *ret) {
        CLEANUP(jread_decref) json_t *status = NULL;
        struct error unused;

        (void)agent_status(socket_path, &status, &unused);
        clock_check_status(status, tolerance_s, ret);
}

bool clock_doubts_date(const struct clock_check *check) {
        return check->trust != CLOCK_TRUSTED && fabs(check->finding.ahead_s) >= DAY_S;
}

void clock_check_master(const char *root, const struct config *c, struct clock_check *ret) {
        struct clock_readings alone = { .v[0].node = c->node_name ?: "this machine", .n = 1 };
        struct clock_state s;

        if (!is_offline_root(root)) {
                clock_check_agent(c->socket_path ?: TRIARCH_SOCKET, CLOCK_TOLERANCE_S, ret);
                if (ret->n_offsets > 0)
                        return;
        }
        clock_read(c->health.clock.port, CHRONY_MS, CLOCK_TOLERANCE_S, &s);
        alone.v[0].correction_s = clock_is_wrong(&s) ? s.correction : 0;
        clock_check_of(&alone, CLOCK_TOLERANCE_S, ret);
}

bool chrony_confirms_clock(uint16_t port) {
        struct clock_state s;

        clock_read(port, CHRONY_MS, CLOCK_SERIOUS_S / 2.0, &s);
        return s.from_chronyd && !s.orphan && s.verdict == CLOCK_GOOD;
}

static void weigh_by_own_source(const char *node, struct clock_finding *f) {
        struct clock_readings alone = { .n = 1 };
        struct clock_state s;

        clock_read(PORT_CHRONY, CHRONY_MS, CLOCK_SERIOUS_S / 2.0, &s);
        alone.v[0] = (struct clock_reading){ .node = node,
                                             .correction_s = s.correction,
                                             .has_server = clock_has_server(&s),
                                             .source = s.source };
        clock_finding_weigh(f, &alone, 0, CLOCK_SERIOUS_S / 2.0);
}

void clock_check_worker(const char *node, struct clock_check *ret) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        double ahead_s;

        *ret = (struct clock_check){ .trust = CLOCK_TRUSTED };
        if (kube_open(KUBE_KUBELET_CONF, NULL, &k, NULL) < 0 ||
            !kube_clock_differs(k, CLOCK_SERIOUS_S, &ahead_s))
                return;
        ret->finding = (struct clock_finding){ .reference = CLOCK_BY_API_SERVER, .ahead_s = ahead_s };
        snprintf(ret->finding.node, sizeof ret->finding.node, "%s", node);
        weigh_by_own_source(node, &ret->finding);
        ret->trust = ret->finding.doubt == CLOCK_DOUBT_NONE ? CLOCK_CONTRADICTED : CLOCK_DISPUTED;
}

int clock_refuse(const struct clock_check *check, const char *action, struct error *e) {
        return error_set(e, EXIT_FAILED,
                         "refusing to %s, because %s. `triarch status` shows how to correct it. If this "
                         "machine's clock is right, run the command with " CLOCK_OVERRIDE,
                         action, clock_finding_text(&check->finding).v);
}

int clock_require(const char *root, const struct config *c, enum clock_trust least, const char *action,
                  struct error *e) {
        struct clock_check check;

        clock_check_master(root, c, &check);
        return check.trust >= least ? 0 : clock_refuse(&check, action, e);
}

int clock_allows_step(const struct config *c, enum clock_trust least, struct error *e) {
        struct clock_check check;

        clock_check_master("", c, &check);
        if (check.trust >= least)
                return 0;
        return error_set(e, EXIT_FAILED, "%s. `triarch status` shows how to correct it",
                         clock_finding_text(&check.finding).v);
}

const char *chrony_unit_here(void) {
        static const char *const units[] = { "chrony", "chronyd" }; /* on Debian and on Fedora */
        static const char *const dirs[] = { "/usr/lib", "/lib", "/usr/local/lib", "/etc" };
        char path[64];

        for (size_t d = 0; d < ARRAY_SIZE(dirs); d++)
                for (size_t u = 0; u < ARRAY_SIZE(units); u++) {
                        snprintf(path, sizeof path, "%s/systemd/system/%s.service", dirs[d], units[u]);
                        if (access(path, F_OK) == 0)
                                return units[u];
                }
        return "";
}
