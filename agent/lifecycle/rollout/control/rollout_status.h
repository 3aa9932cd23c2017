/* The status of the rollout in progress, or of the last one, for commands that show or follow it. */
#ifndef AGENT_ROLLOUT_STATUS_H
#define AGENT_ROLLOUT_STATUS_H

#include "agent/lifecycle/rollout/apply/forecast.h"
#include "agent/lifecycle/rollout/core/session.h"

enum rollout_phase {
        ROLLOUT_RUNNING,
        ROLLOUT_HELD,   /* --hold has stopped it before the point of no return */
        ROLLOUT_HALTED, /* it has failed, and the operator decides */
        ROLLOUT_OVER,
};
struct rollout_status {
        enum rollout_phase phase;
        const char *master;      /* the master that it waits for, or NULL; borrowed from the session */
        struct node_state state; /* of that master */
        struct step_progress progress;
};

/* Reads the status of s->record. Details that etcd does not provide now are left out. */
void rollout_status_read(const struct session *s, struct rollout_status *ret);
/* Returns the object that docs/reference/json.md describes under "Rollout status". */
json_t *rollout_status_json(const struct session *s, const struct rollout_status *status);
/* Loads the record into a session that has only s->own, and reads its status. Returns false if the record is
 * missing or unreadable. */
bool rollout_status_load(struct session *s, struct rollout_status *ret);
/* Returns the remaining steps of s->record as a list of step_list_add(). */
json_t *rollout_steps_left(const struct session *s);

/* Returns what the operator can do about a halted rollout. */
const char *rollout_halt_advice(bool passed);
/* Judges a rollout that is over or halted. Returns 0 if it has reached what the operator asked for, which was
 * a rollback if `rollback` is set. Otherwise returns a negative value with *e. Pure. */
[[nodiscard]] int rollout_verdict(const struct record *rec, bool rollback, struct error *e);

enum { ROLLOUT_REVERTS = 1024 };
/* Formats what a rollback from one generation to another reverts: the versions, or else the names of the
 * fields. Pure. */
const char *rollout_reverts(const json_t *from, const json_t *to, char out[ROLLOUT_REVERTS]);

#endif
