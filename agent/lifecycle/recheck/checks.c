#include "agent/lifecycle/recheck/checks.h"
#include "agent/base/config/skips.h"
#include "agent/lifecycle/rollout/core/behind.h"
#include "agent/machine/host/neighbors.h"
#include "agent/machine/runtime/stale.h"
#include "agent/machine/runtime/verify.h"
#include "agent/setup/preflight/again.h"

enum {
        ON_MASTER = 1,
        ON_WITNESS = 2,
        ON_WORKER = 4,
        ON_ALL = ON_MASTER | ON_WITNESS | ON_WORKER,
        SETTLED = 8,  /* not during a rollout, which changes the check's subject before the configuration */
        KUBELET = 16, /* only if the kubelet's settings are known */
};

static const struct check {
        const char *name; /* of its findings, unless the function sets another */
        unsigned when;
        void (*run)(const struct phase_ctx *ctx, struct node_findings *out);
        const char *phase; /* if skipPhases has it, the check is skipped too; may be NULL */
} checks[] = {
        { "ContainerdConfig", ON_ALL | SETTLED, runtime_verify, "runtime" },
        { "ImagePull", ON_ALL | SETTLED, runtime_verify_images, "images" },
        { "StaleContainer", ON_ALL, stale_verify, NULL },
        { "LostFiles", ON_ALL, recheck_lost_files, NULL },
        { "Service", ON_ALL, recheck_units, NULL },
        { "Service", ON_MASTER | ON_WITNESS, recheck_running_units, NULL },
        { "UnitFiles", ON_ALL, recheck_unit_files, NULL },
        { "Hostname", ON_ALL | KUBELET, recheck_host_name, NULL },
        { "KubeletFiles", ON_ALL, recheck_kubelet_files, "kubelet-start" },
        { "FileRequired", ON_MASTER | ON_WITNESS | SETTLED, recheck_master_files, NULL },
        { "FileRequired", ON_ALL, recheck_manifests, NULL },
        { "ManifestCopy", ON_MASTER | ON_WITNESS, recheck_manifest_copies, NULL },
        { "AgentFiles", ON_MASTER | ON_WITNESS, recheck_agent_files, NULL },
        { "Snapshot", ON_MASTER, recheck_snapshot, NULL },
        { "SnapshotCopy", ON_MASTER, recheck_snapshot_copy, NULL },
        { "SnapshotCopy", ON_MASTER, recheck_share, NULL },
        { "ServiceRules", ON_MASTER | SETTLED, recheck_service_rules, NULL },
        { "KernelModule", ON_ALL | SETTLED, host_modules_verify, "host/modules" },
        { "Sysctl", ON_ALL, host_sysctls_verify, "host/sysctls" },
        { "NeighborTable", ON_ALL, host_neighbors_verify, NULL },
        { "Sysctl", ON_MASTER, recheck_interface_forwarding, "host/sysctls" },
        { "Swap", ON_ALL | KUBELET, host_swap_verify, "host/swap" },
        { "ControlPlaneEndpoint", ON_ALL | SETTLED, host_names_verify, "host/names" },
        { "ResolvConf", ON_ALL | KUBELET, host_dns_verify, "host/dns" },
        { "Firewall", ON_ALL, host_firewall_verify, "host/firewall" },
        { "TimeSync", ON_ALL | SETTLED, host_time_verify, "host/time" },
        { "KubeletVersion", ON_ALL | SETTLED, preflight_kubelet_again, "preflight" },
        { "Preflight", ON_ALL, preflight_run_again, "preflight" },
};

static bool is_skipped(const struct config *c, const char *entry) {
        char phase[32] = "", sub[32] = "";

        return entry && sscanf(entry, "%31[^/]/%31s", phase, sub) > 0 && config_skips_phase(c, phase, sub);
}

static bool applies(const struct check *check, const struct phase_ctx *ctx, bool in_rollout) {
        const unsigned role = ctx->worker ? ON_WORKER : ctx->config->witness ? ON_WITNESS : ON_MASTER;

        if (check->when & KUBELET && !host_kubelet_is_known(ctx->root))
                return false;
        return check->when & role && !(check->when & SETTLED && in_rollout) &&
               !is_skipped(ctx->config, check->phase) && !preflight_is_silenced(ctx, check->name);
}

static void check_generation(const struct config *own, const json_t *current, struct node_findings *out) {
        struct behind b;

        if (!behind_find(own, current, &b))
                return;
        out->check = "Generation";
        node_findings_add(out, "%s", b.message);
        if (!b.needs_join)
                node_findings_remedy(out, BEHIND_REMEDY);
}

void recheck_run(const struct phase_ctx *ctx, const struct recheck_cluster *cluster,
                 struct node_findings *out) {
        CLEANUP(node_findings_done) struct node_findings all = { .node = ctx->config->node_name };

        if (!cluster->in_rollout)
                check_generation(ctx->config, cluster->current, &all);
        for (size_t i = 0; i < ARRAY_SIZE(checks); i++) {
                all.check = checks[i].name;
                if (applies(&checks[i], ctx, cluster->in_rollout))
                        checks[i].run(ctx, &all);
        }
        recheck_reserve(ctx, cluster->scheduling, &all);
        for (size_t i = 0; i < all.n; i++)
                if (!preflight_is_silenced(ctx, all.v[i].check))
                        node_findings_copy(out, &all.v[i]);
}

/* The error may quote the file, which only root can read. */
void recheck_invalid_config(const char *node, const struct error *e, struct node_findings *out) {
        out->node = node;
        out->check = "Configuration";
        node_findings_add(
                out,
                "%s%s%.0u is missing or not valid, so the agent fails at its next start. Correct the "
                "file: `triarch config show` on that master prints the error",
                e->file, e->line ? ":" : "", e->line);
}
