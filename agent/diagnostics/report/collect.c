#include "agent/diagnostics/report/collect.h"
#include "agent/base/clients/agent.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/scrub.h"
#include "agent/base/common/time_text.h"
#include "agent/base/util/file.h"
#include "pki/kubelet.h"
#include "version.h"
#include <errno.h>
#include <ftw.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <sys/utsname.h>

enum { FILE_MAX = 1 << 20, TREE_DEPTH = 8, DIRS_OPEN = 16, ETCD_MS = 3000 };

int report_put(struct report_writer *w, const char *name, const char *clean, size_t size, struct error *e) {
        w->n_pieces++;
        return w->put(w->userdata, name, clean, size, e);
}

int report_add(struct report_writer *w, const char *name, const char *text, size_t size, struct error *e) {
        CLEANUP(freep) char *clean = NULL;
        size_t n;

        if (scrub(text, size, &clean, &n) < 0)
                return error_memory(e);
        return report_put(w, name, clean, n, e);
}

void report_missing(struct report_writer *w, const char *name, const char *fmt, ...) {
        va_list ap;

        w->n_missing++;
        fprintf(w->missing_stream, "%s: ", name);
        va_start(ap, fmt);
        vfprintf(w->missing_stream, fmt, ap);
        va_end(ap);
        fputc('\n', w->missing_stream);
}

/* ---- files ---- */

/* Files that are included in full, as "files/PATH". */
static const char *const files[] = {
        "/etc/os-release",
        "/etc/hosts",
        "/etc/resolv.conf",
        "/etc/fstab",
        TRIARCH_CONFIG_FILE,
        TRIARCH_MEMBERS_FILE,
        TRIARCH_LOST_FILE,
        TRIARCH_SERVICES_FILE,
        TRIARCH_RETIRED_FILE,
        (TRIARCH_AGENT_DIR "/members.json"),
        KUBE_ETCD_MANIFEST,
        "/etc/kubernetes/manifests/kube-apiserver.yaml",
        "/etc/kubernetes/manifests/kube-controller-manager.yaml",
        "/etc/kubernetes/manifests/kube-scheduler.yaml",
        "/var/lib/kubelet/config.yaml",
        "/var/lib/kubelet/kubeadm-flags.env",
        "/etc/chrony/chrony.conf",
        "/etc/containerd/config.toml",
        "/proc/meminfo",
        "/proc/loadavg",
        "/proc/uptime",
        "/proc/mounts",
        "/proc/swaps",
        "/proc/modules",
        "/proc/pressure/cpu",
        "/proc/pressure/io",
        "/proc/pressure/memory",
        "/proc/net/snmp",
        "/proc/net/softnet_stat",
        "/proc/sys/net/ipv4/ip_forward",
        "/proc/sys/net/bridge/bridge-nf-call-iptables",
};

static int read_any(const char *path, char **ret, size_t *ret_size) {
        CLEANUP(closep) int fd = file_open(path); /* the agent's files are not owned by root */
        CLEANUP(fclosep) FILE *f = fd < 0 ? NULL : fdopen(fd, "re");
        CLEANUP(freep) char *text = malloc(FILE_MAX);

        if (!f)
                return fd < 0 ? fd : -errno;
        fd = -1;
        if (!text)
                return -ENOMEM;
        *ret_size = fread(text, 1, FILE_MAX, f);
        if (ferror(f))
                return -EIO;
        *ret = TAKE_PTR(text);
        return 0;
}

static int add_file(struct report_writer *w, const char *path, struct error *e) {
        CLEANUP(freep) char *text = NULL, *mounts = NULL;
        char real[PATH_MAX], name[PATH_MAX + 8];
        size_t size = 0;
        int r;

        if (root_path(real, w->root, path) < 0 || (is_offline_root(w->root) && !strncmp(path, "/proc/", 6)))
                return 0;
        /* The log server has a mount namespace of its own, in which every file system is read-only. */
        if (!strcmp(path, "/proc/mounts") && access("/proc/1/mounts", R_OK) == 0)
                snprintf(real, sizeof real, "/proc/1/mounts");
        if ((r = read_any(real, &text, &size)) < 0) {
                report_missing(w, path, "%s", strerror(-r));
                return 0;
        }
        snprintf(name, sizeof name, "files%s", path);
        if (strcmp(path, "/etc/fstab") != 0 && strcmp(path, "/proc/mounts") != 0)
                return report_add(w, name, text, size, e);
        if (scrub_mounts(text, size, &mounts, &size) < 0)
                return error_memory(e);
        return report_add(w, name, mounts, size, e);
}

/* ---- directory listings ---- */

static const char *const trees[] = {
        TRIARCH_CONFIG_DIR,    KUBE_DIR,          TRIARCH_STATE_DIR,     (PKI_KUBELET_DIR),
        TRIARCH_AGENT_DIR,     "/etc/containerd", "/etc/chrony",         "/etc/sysctl.d",
        "/etc/modules-load.d", "/etc/cni/net.d",  "/var/lib/etcd/member"
};

static void print_entry(FILE *f, const struct stat *st, const char *path) {
        char when[TIME_TEXT_SIZE];

        fprintf(f, "%06o %5u %5u %10jd %s %s\n", (unsigned)st->st_mode, (unsigned)st->st_uid,
                (unsigned)st->st_gid, (intmax_t)st->st_size, time_text(st->st_mtim, when), path);
}

/* nftw() passes no user data to its callback, so the output stream is kept here. */
static thread_local FILE *walk_out;

static int on_entry(const char *path, const struct stat *st, int type, struct FTW *at) {
        (void)type;
        if (at->level <= TREE_DEPTH)
                print_entry(walk_out, st, path);
        return 0;
}

static int add_listing(struct report_writer *w, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        char real[PATH_MAX];
        size_t size;
        int r;

        if (!(walk_out = open_memstream(&text, &size)))
                return error_memory(e);
        fputs("  mode   uid   gid       size modified\n", walk_out);
        for (size_t i = 0; i < ARRAY_SIZE(trees); i++)
                if (root_path(real, w->root, trees[i]) == 0 &&
                    nftw(real, on_entry, DIRS_OPEN, FTW_PHYS | FTW_MOUNT) < 0 && errno != ENOENT)
                        report_missing(w, trees[i], "%s", strerror(errno));
        r = fclose(TAKE_PTR(walk_out)) == 0 ? 0 : error_set(e, EXIT_FAILED, "out of memory");
        return r < 0 ? r : report_add(w, "listing.txt", text, size, e);
}

/* ---- triarch's own status ---- */

static int add_json(struct report_writer *w, const char *name, json_t *o, struct error *e) {
        CLEANUP(freep) char *text = o ? json_dumps(o, JSON_INDENT(2)) : NULL;

        json_decref(o);
        return text ? report_add(w, name, text, strlen(text), e) : error_set(e, EXIT_FAILED, "out of memory");
}

static int add_status(struct report_writer *w, struct error *e) {
        json_t *report = NULL;
        struct error why;

        if (is_offline_root(w->root))
                return 0;
        if (agent_status(w->socket_path, &report, &why) == 0)
                return add_json(w, "status.json", report, e);
        report_missing(w, "status.json", "%s", why.message);
        return 0;
}

static void print_members(FILE *f, const struct etcd_members *m) {
        for (size_t i = 0; i < m->n; i++)
                fprintf(f, "%016llx %s %s %s %s\n", (unsigned long long)m->v[i].id,
                        *m->v[i].name ? m->v[i].name : "(not started)", m->v[i].learner ? "learner" : "voter",
                        m->v[i].peer_url, m->v[i].client_url);
}

/* Adds the etcd member list. The endpoints come from the configuration, because etcd may be external. */
static int add_etcd(struct report_writer *w, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(freep) char *text = NULL;
        struct etcd_members members;
        struct error why = { 0 };
        size_t size;
        FILE *f;

        if (is_offline_root(w->root))
                return 0;
        if (config_load(w->config_file, NULL, &c, &why) < 0 ||
            etcd_own_members(c, ETCD_MS, &members, &why) < 0) {
                report_missing(w, "etcd-members.txt", "%s%s%s", why.file, *why.file ? ": " : "", why.message);
                return 0;
        }
        if (!(f = open_memstream(&text, &size)))
                return error_memory(e);
        print_members(f, &members);
        return fclose(f) == 0 ? report_add(w, "etcd-members.txt", text, size, e)
                              : error_set(e, EXIT_FAILED, "out of memory");
}

static int add_about(struct report_writer *w, struct error *e) {
        struct utsname u = { 0 };
        struct timespec now;
        char when[TIME_TEXT_SIZE];

        uname(&u);
        clock_gettime(CLOCK_REALTIME, &now);
        return add_json(w, "about.json",
                        json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:i}", "version", TRIARCH_VERSION, "time",
                                  time_text(now, when), "host", u.nodename, "kernel", u.release, "machine",
                                  u.machine, "root", w->root, "cpus", (int)sysconf(_SC_NPROCESSORS_ONLN)),
                        e);
}

int report_collect(struct report_writer *w, struct error *e) {
        static int (*const pieces[])(struct report_writer *, struct error *) = {
                add_about, add_status, add_etcd, add_listing, report_network, report_journal, report_pods
        };
        int r = 0;

        if (!(w->missing_stream = open_memstream(&w->missing, &w->missing_size)))
                return error_memory(e);
        for (size_t i = 0; i < ARRAY_SIZE(pieces) && r == 0; i++)
                r = pieces[i](w, e);
        for (size_t i = 0; i < ARRAY_SIZE(files) && r == 0; i++)
                r = add_file(w, files[i], e);
        fflush(w->missing_stream);
        if (r == 0 && w->n_missing)
                r = report_add(w, "errors.txt", w->missing, w->missing_size, e);
        fclose(TAKE_PTR(w->missing_stream));
        free(TAKE_PTR(w->missing));
        return r;
}
