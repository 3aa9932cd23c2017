#include "agent/failover/status/verdict_components.h"
#include "agent/base/util/text.h"
#include <string.h>

static const char *const consequences[COMPONENTS] = {
        [COMPONENT_CONTROLLER_MANAGER] = "Deployments and other controllers do not work",
        [COMPONENT_SCHEDULER] = "new pods are not scheduled",
};

const char *status_component_fault(enum component_state state) {
        static const char *const texts[COMPONENT_STATES] = {
                [COMPONENT_NO_MANIFEST] = "has no valid manifest",
                [COMPONENT_NOT_RUNNING] = "is not running",
                [COMPONENT_UNHEALTHY] = "fails its liveness probe",
                [COMPONENT_NO_ACCESS] = "cannot use the API",
        };

        return texts[state] ?: "";
}

const char *status_registration_fault(enum node_registration registration) {
        static const char *const texts[REGISTRATION_STATES] = {
                [REGISTRATION_NO_NODE] = "does not exist",
                [REGISTRATION_NO_LABEL] = "lacks its role label",
        };

        return texts[registration] ?: "";
}

/* ---- the components ---- */

static bool restarts_on_purpose(const struct status_cluster *c, const struct status_master *m) {
        const bool holds_lock = c->lock_holder && *m->name && !strcmp(c->lock_holder, m->name);

        return (m->maintenance || holds_lock) && !c->lock_halted && !c->rollout_halted;
}

bool status_component_fails(const struct status_cluster *c, const struct status_master *m,
                            unsigned component) {
        return component_is_faulty(m->components.v[component].state) && !restarts_on_purpose(c, m);
}

/* A master that restarts on purpose may be the only one that can lead, and is about to. */
enum leader_state status_component_leader(const struct status_cluster *c, unsigned component) {
        bool none = false, planned = false, all_fail = c->complete, any_fails = false;

        for (const struct status_master *m = c->masters; m < c->masters + c->n; m++) {
                const bool fails = status_component_fails(c, m, component);

                if (m->witness)
                        continue;
                if (m->components.v[component].leader == LEADER_ELECTED)
                        return LEADER_ELECTED;
                none |= m->components.v[component].leader == LEADER_NONE;
                planned |= restarts_on_purpose(c, m);
                all_fail &= fails;
                any_fails |= fails;
        }
        return (none && !planned) || (all_fail && any_fails) ? LEADER_NONE : LEADER_UNKNOWN;
}

/* Lists the masters on which the component has this fault. */
static void name_masters(const struct status_cluster *c, unsigned component, enum component_state state,
                         char *out, size_t size) {
        *out = '\0';
        for (const struct status_master *m = c->masters; m < c->masters + c->n; m++)
                if (status_component_fails(c, m, component) && m->components.v[component].state == state)
                        text_append(out, size, "%s%s", *out ? ", " : "", status_master_name(m));
}

static void add_remedy(unsigned component, enum component_state state, struct status_problem *p) {
        if (state == COMPONENT_NO_MANIFEST)
                text_append(
                        p->text, sizeof p->text,
                        "Restore it with `triarch config apply -f /etc/triarch/config.yaml --overwrite`.");
        else if (state == COMPONENT_NO_ACCESS)
                text_append(p->text, sizeof p->text, "Check its kubeconfig there, and `triarch logs %s`.",
                            component_name(component));
        else
                text_append(p->text, sizeof p->text, "Check `triarch logs %s kubelet`.",
                            component_name(component));
}

/* Appends the fault and its remedy. Returns false if no master has that fault. */
static bool add_fault(const struct status_cluster *c, unsigned component, enum component_state state,
                      const char *subject, struct status_problem *p) {
        char masters[STATUS_LINE_SIZE / 4];

        name_masters(c, component, state, masters, sizeof masters);
        if (!*masters)
                return false;
        text_append(p->text, sizeof p->text, "%s %s on %s. ", subject, status_component_fault(state),
                    masters);
        add_remedy(component, state, p);
        return true;
}

static void describe_outage(const struct status_cluster *c, unsigned component, struct status_problem *ret) {
        *ret = (struct status_problem){ .kind = STATUS_PROBLEM_OUTAGE };
        text_append(ret->text, sizeof ret->text, "%s has no leader, so %s. ", component_name(component),
                    consequences[component]);
        for (enum component_state state = COMPONENT_NO_MANIFEST; state < COMPONENT_STATES; state++)
                if (add_fault(c, component, state, "It", ret))
                        return;
        text_append(ret->text, sizeof ret->text, "Check `triarch logs %s`.", component_name(component));
}

/* ---- the Nodes ---- */

#define MARK "`triarch init phase mark-control-plane`"

/* A kubelet registers its Node only when it starts, and may not give it a role label. */
static void describe_node(const struct status_master *m, struct status_problem *ret) {
        const char *name = status_master_name(m);

        *ret = (struct status_problem){ .kind = STATUS_PROBLEM_NODE };
        if (m->registration == REGISTRATION_NO_NODE)
                text_append(ret->text, sizeof ret->text,
                            "the Node %s does not exist. Run `systemctl restart kubelet` and then " MARK
                            " on %s.",
                            name, name);
        else
                text_append(
                        ret->text, sizeof ret->text,
                        "the Node %s lacks its role label and may lack its taint, so applications can run "
                        "there. Run " MARK " on %s.",
                        name, name);
}

/* ---- the list ---- */

bool status_problem_at(const struct status_cluster *c, size_t i, struct status_problem *ret) {
        for (unsigned component = 0; component < COMPONENTS; component++)
                if (status_component_leader(c, component) == LEADER_NONE && i-- == 0) {
                        describe_outage(c, component, ret);
                        return true;
                }
        for (unsigned component = 0; component < COMPONENTS; component++) {
                bool described = status_component_leader(c, component) == LEADER_NONE; /* the first fault */

                for (enum component_state state = COMPONENT_NO_MANIFEST; state < COMPONENT_STATES; state++) {
                        *ret = (struct status_problem){ .kind = STATUS_PROBLEM_COMPONENT };
                        if (!add_fault(c, component, state, component_name(component), ret))
                                continue;
                        if (!described && i-- == 0)
                                return true;
                        described = false;
                }
        }
        for (const struct status_master *m = c->masters; m < c->masters + c->n; m++)
                if (registration_is_faulty(m->registration) && i-- == 0) {
                        describe_node(m, ret);
                        return true;
                }
        return false;
}
