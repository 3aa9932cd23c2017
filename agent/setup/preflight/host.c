#include "agent/base/clients/unit.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/reserve.h"
#include "agent/base/util/file.h"
#include "agent/machine/host/parts.h"
#include "agent/setup/preflight/checks.h"
#include <dirent.h>
#include <grp.h>
#include <sched.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/sysinfo.h>
#include <sys/un.h>
#include <sys/utsname.h>

enum { MIN_CPUS = 2 }; /* the same limit as kubeadm */
/* On a 512 MiB machine, the kernel and firmware reserve up to a fifth of the memory. */
enum { WITNESS_MEMORY_MB = 400 };

void preflight_privileged(struct preflight *p, const struct preflight_check *c) {
        if (geteuid() != 0)
                preflight_add(
                        p, c->level, c->name,
                        "user is not running as root. This command changes the machine and requires root");
}

void preflight_cpus(struct preflight *p, const struct preflight_check *c) {
        cpu_set_t set;
        int n = sched_getaffinity(0, sizeof set, &set) == 0 ? CPU_COUNT(&set)
                                                            : (int)sysconf(_SC_NPROCESSORS_ONLN);

        if (n < MIN_CPUS)
                preflight_add(p, c->level, c->name,
                              "the number of available CPUs, %d, is less than the required %d", n, MIN_CPUS);
}

void preflight_memory(struct preflight *p, const struct preflight_check *c) {
        unsigned least = p->ctx->config->witness ? WITNESS_MEMORY_MB : MASTER_MEMORY_MB;
        struct sysinfo info;
        unsigned long long mb;

        if (sysinfo(&info) < 0)
                return;
        mb = (unsigned long long)info.totalram * info.mem_unit / (1024ULL * 1024);
        if (mb < least)
                preflight_add(p, c->level, c->name,
                              "this machine's memory, %llu MB, is less than the required %u MB", mb, least);
}

void preflight_firewalld(struct preflight *p, const struct preflight_check *c) {
        char state[32];

        if (p->bus && !host_will_do(p->ctx, "firewall") &&
            unit_state(p->bus, "firewalld.service", state, NULL) == 0 && !strcmp(state, "active"))
                preflight_add(p, c->level, c->name,
                              "firewalld is active. Open TCP ports %u, %d, %d, %d, %d and %u, and IP "
                              "protocol 112 (VRRP), between the masters",
                              p->ctx->config->bind_port, PORT_KUBELET, PORT_ETCD_CLIENTS, PORT_ETCD_MEMBERS,
                              PORT_LOGS, p->ctx->config->enroll_port);
}

/* Accepts a manifest that an earlier run wrote from the same configuration. On join the configuration is
 * not known yet, so only the journal of an earlier join (rerun) makes an existing manifest acceptable. */
void preflight_manifest(struct preflight *p, const struct preflight_check *c) {
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        const char *path = tmpl_path(c->arg, NULL);
        struct error e = { 0 };
        char name[96], real[PATH_MAX];

        preflight_path_name(name, c->name, path);
        if (p->rerun || !phase_path(p->ctx, path, real) || access(real, F_OK) < 0)
                return;
        if (p->ctx->join)
                preflight_add(p, c->level, name, "%s already exists", path);
        else if (render_values_new(p->ctx, &v, &e) < 0 ||
                 (render_wanted(v, c->arg) && output_compare_template(p->ctx, v, c->arg, &e) < 0))
                preflight_add(p, c->level, name, "%s: %s", path, e.message);
}

void preflight_no_file(struct preflight *p, const struct preflight_check *c) {
        char name[96], real[PATH_MAX];

        preflight_path_name(name, c->name, c->arg);
        if (!p->rerun && phase_path(p->ctx, c->arg, real) && access(real, F_OK) == 0)
                preflight_add(p, c->level, name,
                              "%s already exists. Run `triarch reset` to undo an earlier init or join. If "
                              "reset keeps the file, move it away",
                              c->arg);
}

/* A new ext4 file system has an empty lost+found. */
static bool dir_is_empty(const char *path) {
        CLEANUP(closedirp) DIR *d = opendir(path);
        const struct dirent *entry;
        char below[PATH_MAX];
        bool empty = true;

        while (d && empty && (entry = readdir(d)))
                empty = !strcmp(entry->d_name, ".") || !strcmp(entry->d_name, "..") ||
                        (!strcmp(entry->d_name, "lost+found") && root_path(below, path, "/lost+found") == 0 &&
                         dir_is_empty(below));
        return empty;
}

void preflight_etcd_dir(struct preflight *p, const struct preflight_check *c) {
        const char *dir = p->ctx->config->etcd_data_dir;
        char name[96], real[PATH_MAX];

        preflight_path_name(name, c->name, dir);
        if (!p->ctx->config->etcd_external.endpoints.n && !p->rerun && phase_path(p->ctx, dir, real) &&
            !dir_is_empty(real))
                preflight_add(p, c->level, name,
                              "%s is not empty and may contain etcd data. Move its contents away. If triarch "
                              "created them, `triarch reset` deletes them",
                              dir);
}

/* /proc/swaps has a header line, followed by one line per swap area. */
void preflight_swap(struct preflight *p, const struct preflight_check *c) {
        CLEANUP(freep) char *text = NULL;
        const char *nl;

        if (!host_will_do(p->ctx, "swap") && file_read("/proc/swaps", 65536, &text, NULL) == 0 &&
            (nl = strchr(text, '\n')) && nl[1])
                preflight_add(
                        p, c->level, c->name,
                        "swap is enabled. The kubelet does not start with swap unless failSwapOn is false");
}

void preflight_program(struct preflight *p, const struct preflight_check *c) {
        static const char *const dirs[] = { "/usr/sbin", "/usr/bin",        "/sbin",
                                            "/bin",      "/usr/local/sbin", "/usr/local/bin" };
        char path[64], name[96];

        for (size_t i = 0; i < ARRAY_SIZE(dirs); i++) {
                snprintf(path, sizeof path, "%s/%s", dirs[i], c->arg);
                if (access(path, X_OK) == 0)
                        return;
        }
        preflight_path_name(name, c->name, c->arg);
        preflight_add(p, c->level, name, "%s is not installed, but the kubelet requires it", c->arg);
}

void preflight_hostname(struct preflight *p, const struct preflight_check *c) {
        const char *node = p->ctx->config->node_name;
        char host[256] = "";

        if (!strncasecmp(node, "localhost", 9) && strchr(".", node[9 + strspn(node + 9, "46")]))
                preflight_add(p, c->level, c->name,
                              "the node name %s is the default of a machine without a host name. Each node "
                              "needs a unique name, which cannot be changed later. Run `hostnamectl "
                              "set-hostname NAME`, or use --node-name",
                              node);
        else if (!is_offline_root(p->ctx->root) && gethostname(host, sizeof host - 1) == 0 &&
                 strcasecmp(host, p->ctx->config->node_name) != 0)
                preflight_add(p, c->level, c->name,
                              "the node name %s differs from the host name %s. Make sure that both resolve "
                              "to this machine",
                              p->ctx->config->node_name, host);
}

void preflight_kubelet(struct preflight *p, const struct preflight_check *c) {
        char state[32];
        bool enabled;

        if (!p->bus || p->ctx->gets & PHASE_GETS_KUBELET || unit_state(p->bus, UNIT_KUBELET, state, NULL) < 0)
                return;
        if (!strcmp(state, "not-found"))
                preflight_add(p, c->level, c->name,
                              "kubelet.service does not exist. Install the kubelet, or a later phase will "
                              "fail to start it. `triarch init` installs it if you add --download or "
                              "--bundle FILE");
        else if ((p->ctx->verbose || phase_is_dry(p->ctx)) &&
                 unit_enabled(p->bus, UNIT_KUBELET, &enabled, NULL) == 0 && !enabled)
                preflight_add(p, c->level, c->name, "kubelet.service is not enabled; triarch will enable it");
}

void preflight_is_one(struct preflight *p, const struct preflight_check *c) {
        CLEANUP(freep) char *text = NULL;
        char name[96];

        if (host_will_do(p->ctx, "sysctls"))
                return;
        preflight_path_name(name, c->name, c->arg);
        if (file_read(c->arg, 64, &text, NULL) < 0)
                preflight_add(p, c->level, name, "failed to read %s", c->arg);
        else if (strcmp(text, "1\n") != 0)
                preflight_add(p, c->level, name, "%s is set to %.*s, but pod networking requires 1", c->arg,
                              (int)strcspn(text, "\n"), text);
}

void preflight_agent_user(struct preflight *p, const struct preflight_check *c) {
        struct group g, *found = NULL;
        char buffer[4096];

        if (p->ctx->worker)
                return;
        if (getgrnam_r("triarch", &g, buffer, sizeof buffer, &found) || !found) {
                preflight_add(p, c->level, c->name,
                              "the agent's group \"triarch\" does not exist. Install the triarch package, or "
                              "run systemd-sysusers");
                node_findings_remedy(p->again, "systemd-sysusers");
        }
}

/* ---- the kernel's version ---- */

/* The check for configured features that need a newer kernel. It compares versions, because a probe would
 * load modules and create tables. Vendors backport features, so a finding is only a warning. */

static bool drops_vip_packets(const struct phase_ctx *ctx) {
        for (size_t i = 0; i < ctx->config->vips.n; i++)
                if (!ctx->config->vips.items[i].accept)
                        return !ctx->worker && !ctx->config->witness;
        return false;
}

static bool balances(const struct phase_ctx *ctx) {
        return ctx->config->api_load_balancing && !ctx->worker && !ctx->config->witness;
}

static bool holds_service_addresses(const struct phase_ctx *ctx) {
        return ctx->config->pool.n > 0 && !ctx->worker && !ctx->config->witness;
}

static bool uses_wireguard(const struct phase_ctx *ctx) {
        return ctx->config->cni == CNI_FLANNEL && ctx->config->flannel_backend == FLANNEL_WIREGUARD;
}

static const struct feature {
        bool (*used)(const struct phase_ctx *ctx);
        unsigned major, minor;
        const char *setting, *kernel_feature, *effect;
} features[] = {
        { drops_vip_packets, 5, 12, "accept: false", "nftables tables that belong to a process",
          "this master cannot hold that VIP" },
        { balances, 5, 12, "apiServerLoadBalancing", "nftables tables that belong to a process",
          "this master serves all API connections itself while it holds the VIP" },
        { holds_service_addresses, 5, 12, "serviceAddresses", "nftables tables that belong to a process",
          "this master cannot hold a Service address" },
        { uses_wireguard, 5, 6, "flannel's wireguard backend", "WireGuard",
          "the pod network does not start on this node" },
};

void preflight_kernel_release(struct preflight *p, const struct preflight_check *c, const char *release) {
        char *end;
        unsigned long major = strtoul(release, &end, 10), minor;

        if (*end != '.')
                return;
        minor = strtoul(end + 1, NULL, 10);
        for (const struct feature *f = features; f < features + ARRAY_SIZE(features); f++)
                if ((major < f->major || (major == f->major && minor < f->minor)) && f->used(p->ctx))
                        preflight_add(p, c->level, c->name,
                                      "%s needs Linux %u.%u or later (%s), but this machine runs %s. Unless "
                                      "your distribution has backported the feature, %s. Upgrade the kernel, "
                                      "or remove the setting",
                                      f->setting, f->major, f->minor, f->kernel_feature, release, f->effect);
}

void preflight_kernel(struct preflight *p, const struct preflight_check *c) {
        struct utsname u;

        if (uname(&u) == 0)
                preflight_kernel_release(p, c, u.release);
}
