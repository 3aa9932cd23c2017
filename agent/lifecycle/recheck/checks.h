/* The checks that a node in service repeats: those of preflight and of the host phases whose subject can
 * change later, and would keep the node from serving now or after a reboot. They change nothing, and need no
 * capability. Each reads files as their real reader does, and assumes nothing about a file that it cannot
 * read. */
#ifndef AGENT_RECHECK_CHECKS_H
#define AGENT_RECHECK_CHECKS_H

#include "agent/base/common/node_findings.h"
#include "agent/base/config/context.h"
#include "agent/lifecycle/recheck/reserve.h"

#define CHECK_STATIC_POD "StaticPod" /* a missing manifest */

struct recheck_cluster {
        bool in_rollout;
        json_t *current;                 /* the current generation; NULL: unknown, or on a worker */
        enum node_scheduling scheduling; /* of a master */
};
/* Adds this node's findings, except those that the operator has ignored or skipped. Blocks. */
void recheck_run(const struct phase_ctx *ctx, const struct recheck_cluster *cluster,
                 struct node_findings *out);
/* Adds the finding for a configuration file that failed to load with this error. */
void recheck_invalid_config(const char *node, const struct error *e, struct node_findings *out);

/* The checks of startup.c. */
void recheck_units(const struct phase_ctx *ctx, struct node_findings *out);
void recheck_host_name(const struct phase_ctx *ctx, struct node_findings *out);
void recheck_kubelet_files(const struct phase_ctx *ctx, struct node_findings *out);
void recheck_master_files(const struct phase_ctx *ctx, struct node_findings *out);

/* Those of lost_files.c and own_units.c. */
void recheck_lost_files(const struct phase_ctx *ctx, struct node_findings *out);
bool recheck_reports_as_lost(const struct phase_ctx *ctx, const char *file);
void recheck_unit_files(const struct phase_ctx *ctx, struct node_findings *out);
void recheck_running_units(const struct phase_ctx *ctx, struct node_findings *out);

/* Those of files.c, snapshots.c, share.c and traffic.c. */
void recheck_manifests(const struct phase_ctx *ctx, struct node_findings *out);
void recheck_manifest_copies(const struct phase_ctx *ctx, struct node_findings *out);
void recheck_agent_files(const struct phase_ctx *ctx, struct node_findings *out);
void recheck_snapshot(const struct phase_ctx *ctx, struct node_findings *out);
void recheck_snapshot_copy(const struct phase_ctx *ctx, struct node_findings *out);
void recheck_share(const struct phase_ctx *ctx, struct node_findings *out);
void recheck_interface_forwarding(const struct phase_ctx *ctx, struct node_findings *out);
void recheck_service_rules(const struct phase_ctx *ctx, struct node_findings *out);

#endif
