/* The parts of `triarch status`. A function _warning() returns a phrase for the verdict, or NULL. A function
 * _text() prints only what needs attention, unless its last argument is true. */
#ifndef AGENT_CLI_STATUS_PRIV_H
#define AGENT_CLI_STATUS_PRIV_H

#include "agent/cli/status/text.h"

enum { STATUS_MEMBER_MS = 1000 }; /* the timeout of a request to one etcd member */

/* The exit statuses of `triarch status --check`, which are those of a Nagios plugin. */
enum status_check {
        STATUS_CHECK_HEALTHY,
        STATUS_CHECK_DEGRADED,
        STATUS_CHECK_UNAVAILABLE,
        STATUS_CHECK_UNKNOWN
};

/* masters.c */
/* Merges the VIP's members and etcd's members into the input of the verdict, which borrows from *s. */
void status_masters_read(const struct status *s, struct status_cluster *ret);
/* Computes the verdict that status_text() prints, and classifies it. */
enum status_check status_check(const struct status *s, struct status_verdict *ret);
void status_masters_text(FILE *f, const struct status_cluster *c, const struct status_report *r);

/* unknown.c */
/* These return the fact of a read. Without root, a failure is expected. */
struct fact status_fact_failed(const char *why);
struct fact status_fact_of(int r, const struct error *e);
/* Merges the agent's facts and the command's. Needs s->report. */
struct facts status_facts(const struct status *s);
/* Prints the missing facts, except those that the verdict has. */
void status_unknown_text(FILE *f, const struct facts *all, const struct status_verdict *verdict);

/* worker.c */
/* Prints the whole status of a worker. Sets *ret_state only if it has a verdict. */
[[nodiscard]] int status_worker_show(bool json, bool address_changed, enum status_check *ret_state,
                                     struct error *e);

/* clock_step.c */
/* Prints the step that corrects this machine's clock. Fails if the clock is not known to be wrong. */
[[nodiscard]] int status_clock_step(const char *socket_path, struct error *e);

/* json.c */
const char *status_check_word(enum status_check state);
/* Adds the findings and the verdict to the agent's own JSON, whose unknown fields thus reach the output. */
void status_json_add(json_t *o, const struct status *s);

/* etcd.c */
void status_members_collect(struct status *s, const struct config *c);
void status_space_collect(struct status *s, const struct config *c); /* needs the members */
bool status_space_is_low(const struct status *s);
void status_etcd_text(FILE *f, const struct status *s, bool verbose);

/* endpoint.c */
void status_endpoint_collect(struct status *s, const struct config *c); /* needs the members */
/* Derives the health of each master from its probe, and sets ret->masters. Pure. */
void status_endpoint_judge(const struct cluster_probe *probe, struct status_endpoint *ret);
void status_endpoint_text(FILE *f, const struct status_endpoint *endpoint); /* also if it is ready */

/* repair.c */
void status_repair_collect(struct status *s, struct config *c); /* needs the members */

/* recovery.c */
void status_recovery_collect(const struct config *c, struct status_recovery *ret); /* `c` may be NULL */
void status_lost_key_collect(const struct config *c,
                             struct status_recovery *ret); /* reads the Secrets in etcd */

/* pods.c */
bool status_check_fails(const struct status_report *r, const char *name);
void status_pods_collect(const struct status_report *r, struct status_pods *ret);

/* lost_manifest.c */
void status_lost_manifest_explain(struct status *s); /* needs the nodes' findings */

/* addons.c */
void status_addons_collect(const struct config *c, struct status_addons *ret);
const char *status_addons_warning(const struct status_addons *addons);
size_t status_addons_ignored_policies(const struct status_addons *addons);
void status_addons_text(FILE *f, const struct status_addons *addons, bool always);

/* findings.c */
bool status_snapshot_is_overdue(const struct status_snapshot *snapshot);
const char *status_capacity_warning(const struct capacity *capacity);

/* vip.c */
/* Prints the protocol details: this node, each virtual router, and the members or peers. */
void status_vip_details(FILE *f, const struct status_report *r);
/* Prints problems with the VIP keys and, if `rejected` is set, the numbers of rejected datagrams. */
void status_vip_keys_text(FILE *f, const struct status_report *r, bool rejected);

/* services.c */
/* The agent keeps the last table of an allocator that has stopped, so this asks systemd. */
struct fact status_services_fact(const struct status_services *services, const struct config *c);
void status_services_text(FILE *f, const struct status_services *services, bool all);

#endif
