#include "agent/setup/preflight/checks.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/skips.h"
#include "agent/machine/host/parts.h"
#include "agent/setup/preflight/again.h"
#include <errno.h>
#include <stdarg.h>

#define BOTH PREFLIGHT_BOTH
#define ALL  PREFLIGHT_ALL
#define JOIN (PREFLIGHT_JOIN | PREFLIGHT_WORKER | PREFLIGHT_ROOT)
#define TREE (PREFLIGHT_BOTH | PREFLIGHT_ROOT)
#define FULL (PREFLIGHT_BOTH | PREFLIGHT_FULL)
/* Checks of any node's files, with --root too. CONFIGURED ones need the cluster's configuration. */
#define HOST       (PREFLIGHT_ALL | PREFLIGHT_ROOT | PREFLIGHT_JOINED_TREE)
#define CONFIGURED (PREFLIGHT_INIT | PREFLIGHT_JOINED | PREFLIGHT_ROOT)
#define AGAIN      PREFLIGHT_AGAIN
#define E          PREFLIGHT_ERROR
#define W          PREFLIGHT_WARNING

static const struct preflight_check checks[] = {
        { "NumCPU", FULL, E, preflight_cpus, 0, NULL },
        { "Mem", BOTH, E, preflight_memory, 0, NULL },
        { "Firewalld", BOTH, W, preflight_firewalld, 0, NULL },
        { "Port", FULL, E, preflight_api_port, 0, NULL },
        { "Port", FULL, E, preflight_port, PORT_SCHEDULER, "kube-scheduler" },
        { "Port", FULL, E, preflight_port, PORT_CONTROLLER_MANAGER, "kube-controller-manager" },
        { "Port", ALL, E, preflight_port, PORT_KUBELET, "the kubelet" },
        { "Port", BOTH, E, preflight_port, PORT_ETCD_CLIENTS, "etcd (clients)" },
        { "Port", BOTH, E, preflight_port, PORT_ETCD_MEMBERS, "etcd (peers)" },
        { "Port", BOTH, E, preflight_enroll_port, 0, NULL },
        { "Port", BOTH, E, preflight_metrics_port, 0, NULL },
        { "Port", BOTH, W, preflight_port, PORT_LOGS, "`triarch logs` on the other masters" },
        { "Port", BOTH, E, preflight_sealed_port, 0, NULL },
        { "Port", PREFLIGHT_INIT | PREFLIGHT_JOINED, W, preflight_flannel_ports, 0, NULL },
        { "FileAvailable", TREE, E, preflight_manifest, 0, "kube-apiserver" },
        { "FileAvailable", TREE, E, preflight_manifest, 0, "kube-controller-manager" },
        { "FileAvailable", TREE, E, preflight_manifest, 0, "kube-scheduler" },
        { "FileAvailable", TREE, E, preflight_manifest, 0, "etcd" },
        { "FileAvailable", JOIN, E, preflight_no_file, 0, KUBE_KUBELET_CONF },
        { "FileAvailable", JOIN, E, preflight_no_file, 0, "/etc/kubernetes/bootstrap-kubelet.conf" },
        { "FileAvailable", JOIN, E, preflight_no_file, 0, TRIARCH_CONFIG_FILE },
        { "FileAvailable", PREFLIGHT_WORKER, E, preflight_no_file, 0, KUBE_CA_CRT },
        { "FileAvailable", ALL | PREFLIGHT_ROOT, E, preflight_kubelet_files, 0, NULL },
        { "DirAvailable", TREE, E, preflight_etcd_dir, 0, NULL },
        { "ExternalEtcdClientCertificates", PREFLIGHT_INIT | PREFLIGHT_LATE | AGAIN, E,
          preflight_external_etcd_files, 0, NULL },
        { "ExternalEtcdVersion", PREFLIGHT_INIT | PREFLIGHT_LATE, E, preflight_external_etcd, 0, NULL },
        { PREFLIGHT_FILE_CHECK, PREFLIGHT_INIT | PREFLIGHT_FILES | PREFLIGHT_ROOT, E, preflight_files, 0,
          NULL },
        { "Swap", ALL, W, preflight_swap, 0, NULL },
        { "FileExisting", ALL | AGAIN, E, preflight_program, 0, "mount" },
        { "FileExisting", ALL | AGAIN, E, preflight_program, 0, "losetup" },
        { "FileExisting", ALL | AGAIN, E, preflight_program, 0, "cp" },
        { "Hostname", HOST, W, preflight_hostname, 0, NULL },
        { "Service-kubelet", ALL, W, preflight_kubelet, 0, NULL },
        { "Service-kubelet", HOST | AGAIN, E, preflight_kubelet_service, 0, NULL },
        { "KubeletFlags", CONFIGURED | AGAIN, W, preflight_kubelet_flags, 0, NULL },
        { "Service-containerd", HOST | AGAIN, E, preflight_containerd_service, 0, NULL },
        { "ContainerdConfig", ALL | PREFLIGHT_ROOT, E, preflight_containerd_config, 0, NULL },
        { "OtherKubernetes", HOST | AGAIN, W, preflight_other_kubernetes, 0, NULL },
        { "KubeletState", CONFIGURED | AGAIN, W, preflight_kubelet_state, 0, NULL },
        { "StaticPods", ALL | PREFLIGHT_ROOT, W, preflight_static_pods, 0, NULL },
        { "CNIConfig", CONFIGURED | AGAIN, W, preflight_cni_config, 0, NULL },
        { "MountOptions", HOST | AGAIN, E, preflight_mounts, 0, NULL },
        { "BootMounts", PREFLIGHT_INIT | PREFLIGHT_JOINED | AGAIN, W, preflight_boot_mounts, 0, NULL },
        { "ReadOnly", AGAIN, W, preflight_read_only, 0, NULL },
        { "DataDirectory", CONFIGURED | AGAIN, W, preflight_data_places, 0, NULL },
        { "DiskSpace", ALL | AGAIN, W, preflight_disk_space, 0, NULL },
        { "EtcdDiskSpace", AGAIN, W, preflight_etcd_space, 0, NULL },
        { "NetworkOverlap", CONFIGURED | AGAIN, W, preflight_site_networks, 0, NULL },
        { "Fapolicyd", HOST, W, preflight_fapolicyd, 0, NULL },
        { "FIPS", HOST, E, preflight_fips, 0, NULL },
        { HOST_BRIDGE_CHECK, CONFIGURED, E, preflight_bridge_filter, 0, NULL },
        { "KubeletVersion", CONFIGURED, E, preflight_kubelet_version, 0, NULL },
        { "SystemVerification", PREFLIGHT_INIT | PREFLIGHT_JOINED, E, preflight_cgroups, 0, NULL },
        { "SystemVerification", CONFIGURED | AGAIN, W, preflight_cgroup_controllers, 0, NULL },
        { "KernelVersion", PREFLIGHT_INIT | PREFLIGHT_JOINED, W, preflight_kernel, 0, NULL },
        { "HostPathWritable", CONFIGURED, E, preflight_host_paths, 0, NULL },
        { "CRI", ALL, E, preflight_cri, 0, NULL },
        { "ContainerRuntimeVersion", PREFLIGHT_INIT | PREFLIGHT_JOINED, W, preflight_runtime_version, 0,
          NULL },
        /* A joining node learns from the bundle whether flannel is used, and checks in the phase runtime. */
        { "CNIPlugins", PREFLIGHT_INIT | AGAIN, W, preflight_cni, 0, NULL },
        { "ImagePull", PREFLIGHT_INIT, E, preflight_images, 0, NULL }, /* on join: phase images */
        { "FileContent", ALL, E, preflight_is_one, 0, "/proc/sys/net/ipv4/ip_forward" },
        { "AgentUser", BOTH | AGAIN, E, preflight_agent_user, 0, NULL },
        { "TimeSync", ALL, E, preflight_time, 0, NULL },
        { "Service-chrony", HOST | AGAIN, W, preflight_chrony_service, 0, NULL },
        { "ControlPlaneEndpoint", PREFLIGHT_INIT | PREFLIGHT_JOINED | AGAIN, E, preflight_endpoint, 0, NULL },
        { "VIPInterface", BOTH, E, preflight_vip_interface, 0, NULL },
        { "VIPSubnet", PREFLIGHT_JOINED, W, preflight_vip_subnet, 0, NULL }, /* init: with its input */
        { "VIPAvailable", PREFLIGHT_INIT, E, preflight_vip, 0, NULL },
        { "ServiceAddressAvailable", PREFLIGHT_INIT, E, preflight_pool, 0, NULL },
        { "ServiceAddressFilter", PREFLIGHT_INIT | PREFLIGHT_JOINED, E, preflight_pool_library, 0, NULL },
        { "VRIDAvailable", PREFLIGHT_INIT, E, preflight_vrid, 0, NULL },
};

void preflight_add(struct preflight *p, enum preflight_level level, const char *name, const char *fmt, ...) {
        struct preflight_finding *f = &p->v[p->n];
        va_list ap;

        if (p->n < PREFLIGHT_MAX_FINDINGS)
                p->n++;
        else if (level == PREFLIGHT_ERROR && !phase_ignored(p->ctx->config, name))
                f--; /* it replaces the last finding, because the command must fail */
        else
                return;
        f->level = level;
        snprintf(f->name, sizeof f->name, "%s", name);
        va_start(ap, fmt);
        vsnprintf(f->text, sizeof f->text, fmt, ap);
        va_end(ap);
        if (p->again) {
                p->again->check = f->name;
                node_findings_add(p->again, "%s", f->text);
                p->n = 0;
        }
}

enum preflight_level preflight_level_if(const struct preflight *p, bool fatal) {
        return fatal && !p->rerun && !is_offline_root(p->ctx->root) ? PREFLIGHT_ERROR : PREFLIGHT_WARNING;
}

/* "kubelet" is an alias of kubelet-start. */
bool preflight_will_run(const struct preflight *p, const char *phase) {
        return !config_skips_phase(p->ctx->config, phase, "") &&
               (strcmp(phase, "kubelet-start") != 0 || !config_skips_phase(p->ctx->config, "kubelet", ""));
}

void preflight_path_name(char out[96], const char *prefix, const char *path) {
        snprintf(out, 96, "%s-%s", prefix, path);
        for (char *s = out; *s; s++)
                if (*s == '/')
                        *s = '-';
}

/* Prints one finding. Its text may span several lines. */
static void put(FILE *out, const char *level, const struct preflight_finding *f) {
        fprintf(out, "\t[%s %s]: ", level, f->name);
        clean_print(out, f->text, true);
        putc('\n', out);
}

unsigned preflight_verdict(const struct config *c, const struct preflight_finding *v, size_t n, FILE *out) {
        unsigned errors = 0;

        for (size_t i = 0; i < n; i++) {
                bool warning = v[i].level == PREFLIGHT_WARNING || phase_ignored(c, v[i].name);

                if (warning)
                        put(out, "WARNING", &v[i]);
                else
                        errors++;
        }
        if (errors)
                fputs("[preflight] Some fatal errors occurred:\n", out);
        for (size_t i = 0; i < n; i++)
                if (v[i].level == PREFLIGHT_ERROR && !phase_ignored(c, v[i].name))
                        put(out, "ERROR", &v[i]);
        return errors;
}

static void run_checks(struct preflight *p, unsigned column) {
        struct error e;

        if (!is_offline_root(p->ctx->root) && column != PREFLIGHT_FILES && unit_bus_open(&p->bus, &e) < 0)
                preflight_add(p, PREFLIGHT_ERROR, "SystemBus", "%s", e.message);
        p->vrid_fd = -EBADF;
        if (column == PREFLIGHT_INIT && !is_offline_root(p->ctx->root))
                preflight_listen(p);
        for (size_t i = 0; i < ARRAY_SIZE(checks); i++)
                if (checks[i].when & column &&
                    (!is_offline_root(p->ctx->root) || checks[i].when & PREFLIGHT_ROOT) &&
                    !(checks[i].when & PREFLIGHT_FULL && p->ctx->config->witness))
                        checks[i].run(p, &checks[i]);
        closep(&p->vrid_fd);
        unit_bus_free(TAKE_PTR(p->bus));
}

static int report_result(const struct preflight *p, const char *changed, struct error *e) {
        unsigned errors;

        fflush(stdout);
        if (!(errors = preflight_verdict(p->ctx->config, p->v, p->n, stderr)))
                return 0;
        error_set(e, EXIT_PREFLIGHT,
                  "%u preflight %s; %s. Use --ignore-preflight-errors=NAME,... to treat a check as a warning",
                  errors, errors == 1 ? "check failed" : "checks failed", changed);
        return -EPERM;
}

int preflight_run(const struct phase_ctx *ctx, bool rerun, struct error *e) {
        static const struct preflight_check privileged = { "IsPrivilegedUser",   BOTH, PREFLIGHT_ERROR,
                                                           preflight_privileged, 0,    NULL };
        CLEANUP(freep) struct preflight *p = calloc(1, sizeof *p);

        if (!p)
                return error_memory(e);
        p->ctx = ctx;
        p->rerun = rerun;
        /* Without root privileges, the other checks would report only their own permission errors. */
        if (!is_offline_root(ctx->root))
                preflight_privileged(p, &privileged);
        if (!p->n || phase_ignored(ctx->config, "IsPrivilegedUser"))
                run_checks(p, ctx->worker ? PREFLIGHT_WORKER : ctx->join ? PREFLIGHT_JOIN : PREFLIGHT_INIT);
        return report_result(p, "nothing was changed", e);
}

static int run_late(const struct phase_ctx *ctx, unsigned column, const json_t *digests, struct error *e) {
        CLEANUP(freep) struct preflight *p = calloc(1, sizeof *p);

        if (!p)
                return error_memory(e);
        p->ctx = ctx;
        p->digests = digests;
        run_checks(p, column);
        return report_result(p, "run `triarch join` again to resume from this step", e);
}

int preflight_run_joined(const struct phase_ctx *ctx, struct error *e) {
        return run_late(ctx, PREFLIGHT_JOINED | (is_offline_root(ctx->root) ? PREFLIGHT_JOINED_TREE : 0),
                        NULL, e);
}

int preflight_run_external_etcd(const struct phase_ctx *ctx, struct error *e) {
        return run_late(ctx, PREFLIGHT_LATE, NULL, e);
}

int preflight_run_files(const struct phase_ctx *ctx, const json_t *digests, struct error *e) {
        return run_late(ctx, PREFLIGHT_FILES, digests, e);
}

void preflight_run_again(const struct phase_ctx *ctx, struct node_findings *out) {
        CLEANUP(freep) struct preflight *p = calloc(1, sizeof *p);

        if (!p)
                return;
        p->ctx = ctx;
        p->rerun = true;
        p->again = out;
        for (const struct preflight_check *c = checks; c < checks + ARRAY_SIZE(checks); c++)
                if (c->when & PREFLIGHT_AGAIN && (!is_offline_root(ctx->root) || c->when & PREFLIGHT_ROOT))
                        c->run(p, c);
        out->check = NULL;
}

int phase_preflight(struct phase_ctx *ctx, const char *sub, struct error *e) {
        struct error differs = { 0 };
        int ours = output_is_ours(ctx, &differs);

        (void)sub;
        if (ours < 0 && ours != -EEXIST) {
                *e = differs;
                return ours;
        }
        /* Files that differ are detected again and reported by their own checks. */
        return preflight_run(ctx, ours == 1, e);
}
