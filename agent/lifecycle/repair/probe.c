/* The collection of the facts for rules.h. */
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_maintenance.h"
#include "agent/base/clients/etcd_snapshot.h"
#include "agent/base/clients/unit.h"
#include "agent/base/clients/unit_stopped.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/rootpath.h"
#include "agent/diagnostics/logs/masters.h"
#include "agent/failover/health/identity.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/repair/damage.h"
#include "agent/lifecycle/repair/job.h"
#include "agent/lifecycle/repair/manifest.h"
#include "agent/lifecycle/rollout/core/rendered.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/setup/pods/data_dir.h"
#include "agent/state/members/minority.h"
#include "agent/state/members/retired.h"
#include "agent/state/members/self.h"
#include "agent/state/render/etcd_data.h"
#include <libgen.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

enum { CONFIRM_US = 10000000, RETRY_US = 30000000 };

static void describe_missing(struct repair_facts *f, const char *dir) {
        const struct disk disk = disk_of("", dir);

        snprintf(f->last_error, sizeof f->last_error,
                 disk.unmounted ? "%.80s has no data, and the disk %.60s is not mounted at %.50s"
                                : "%.80s has no data; it is on the disk %.60s, mounted at %.50s",
                 dir, disk.device, disk.mount_point);
}

static void probe_damage(struct repair_facts *f) {
        struct identity id = { 0 };
        struct etcd_dirs dirs;

        (void)identity_read("", &id);
        f->missing = etcd_data_find_missing("", &dirs);
        f->other_cluster =
                !f->missing && (id.state == IDENTITY_OTHER_ETCD || id.state == IDENTITY_SEPARATE_ETCD);
        f->other_uid = f->other_cluster && id.state == IDENTITY_OTHER_ETCD;
        if (f->missing)
                describe_missing(f, dirs.wal);
        else if (f->other_cluster)
                snprintf(f->last_error, sizeof f->last_error, "%.*s", identity_problem_size(&id), id.reason);
        f->damaged = f->missing || f->other_cluster || damage_find("", f->last_error);
}

bool repair_is_needed(struct repair_facts *ret) {
        struct error unused;

        probe_damage(ret);
        return (repair_journal_load(&ret->journal, &unused) == 0 && ret->journal.open) || ret->damaged;
}

const char *repair_stopped_unit(const struct config *c) {
        if (unit_is_stopped_or_failed(UNIT_KUBELET))
                return UNIT_KUBELET;
        return runtime_is_containerd(c) && unit_is_stopped_or_failed(RUNTIME_UNIT) ? RUNTIME_UNIT : NULL;
}

/* The first sign only starts a delay, in which the kubelet restarts etcd: a single crash is not damage. */
void repair_wake(uint64_t *due_us) {
        CLEANUP(config_freep) struct config *c = NULL;
        const uint64_t now_us = facts_now_us();
        struct repair_facts facts;
        struct error unused;

        if (now_us < *due_us || !repair_is_needed(&facts))
                return;
        if (unit_is_stopped_or_failed(UNIT_KUBELET)) {
                *due_us = 0; /* etcd gets the same delay to start with the operator's data */
                return;
        }
        if (*due_us == 0 || now_us > *due_us + UINT64_C(2) * RETRY_US) {
                *due_us = now_us + CONFIRM_US;
                return;
        }
        *due_us = now_us + RETRY_US;
        if (config_load(TRIARCH_CONFIG_FILE, NULL, &c, &unused) == 0 && c->etcd_auto_repair)
                unit_wake(UNIT_REPAIR, 0);
}

/* Renaming a link or a mount point, or its parent, would put the new data on another disk. */
static int check_movable(const char *dir, const char *below, struct error *e) {
        char path[PATH_MAX], copy[PATH_MAX];
        struct stat st, parent;

        if (root_path(path, dir, below) < 0 || lstat(path, &st) < 0 ||
            stat(dirname(memcpy(copy, path, sizeof copy)), &parent) < 0 ||
            (!S_ISLNK(st.st_mode) && st.st_dev == parent.st_dev))
                return 0;
        return error_file(
                e, -EXDEV, NULL,
                "cannot move %.256s aside, because it is a link or a mount point. Use `triarch master "
                "replace` on another master",
                path);
}

static int probe_disk(struct repair *x, struct error *e) {
        static const char *const moved[] = { "/member", "/member/snap", "/member/wal" };
        struct statvfs fs;
        int r = *x->wal_dir ? check_movable(x->wal_dir, "", e) : 0;

        for (size_t i = 0; i < ARRAY_SIZE(moved) && r == 0; i++)
                r = check_movable(x->data_dir, moved[i], e);
        if (r < 0)
                return r;
        x->facts.missing_directory = access(x->data_dir, F_OK) < 0 && errno == ENOENT ? x->data_dir : NULL;
        if (x->facts.missing_directory)
                return 0;
        if (access(x->data_dir, W_OK) < 0 || statvfs(x->data_dir, &fs) < 0)
                return error_errno(e, -errno, NULL, "cannot write to %.256s", x->data_dir);
        x->facts.free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
        return 0;
}

/* The database and the write-ahead log may each have a disk. One that is not mounted comes first. */
static struct disk disk_of_data(const struct repair *x) {
        char dir[PATH_MAX + sizeof "/member/snap"];
        struct disk disk;

        snprintf(dir, sizeof dir, "%s/member/snap", x->data_dir);
        disk = disk_of("", dir);
        if (disk.unmounted)
                return disk;
        snprintf(dir, sizeof dir, "%s/member/wal", x->data_dir);
        return disk_of("", *x->wal_dir ? x->wal_dir : dir);
}

static int probe_pod(struct repair *x, struct error *e) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        struct static_pod_image image;
        int r = static_pod_load("", "etcd", &pod, e);

        if (r == -ENOENT)
                return error_file(e, r, KUBE_ETCD_MANIFEST,
                                  "the etcd manifest is missing. Put it back first");
        if (r < 0)
                return r;
        if ((r = data_dir_of_pod("", &pod, x->data_dir, x->wal_dir, e)) < 0)
                return r;
        if (static_pod_image(&pod, &image) == 0)
                x->facts.minor = rendered_minor(image.tag);
        return repair_manifest_check(e);
}

/* Looks for another master whose etcd has a quorum, and leaves its URL in x->endpoint. */
static int find_majority(struct repair *x, bool *ret_found, struct error *e) {
        struct log_masters masters;
        struct etcd_members unused;
        struct facts_etcd etcd;
        int r;

        if ((r = log_masters_find("", NULL, x->via, &masters, NULL, e)) < 0 ||
            (r = facts_etcd_init(&etcd, x->config, e)) < 0)
                return r;
        x->facts.knows_masters = masters.complete;
        etcd.client = etcd_client_with(&etcd.files, x->endpoint, PROBE_TIMEOUT_MS);
        for (const struct log_master *m = masters.v; m < masters.v + masters.n; m++) {
                config_url(vrrp_ip_text(&m->address).v, PORT_ETCD_CLIENTS, x->endpoint);
                if (m->local)
                        continue;
                r = minority_list_checked("", &etcd.client, &unused, e);
                *ret_found = r == 0;
                if (*ret_found)
                        return 0;
                if (r == -EACCES || r == -ENOKEY) /* a rejected certificate is no reason for a recovery */
                        return r;
        }
        return 0;
}

static int probe_versions(struct repair *x, struct error *e) {
        struct repair_facts *f = &x->facts;

        for (const struct membership_master *m = f->members.v; m < f->members.v + f->members.n; m++) {
                struct etcd_client client =
                        etcd_client_with(&x->cluster.x.files, m->client_url, PROBE_TIMEOUT_MS);
                struct etcd_version version;
                int r;

                if (m->self || !m->up)
                        continue;
                if ((r = etcd_version(&client, &version, e)) < 0)
                        return r;
                if (!f->others_minor || rendered_minor(version.server) < f->others_minor)
                        f->others_minor = rendered_minor(version.server);
        }
        return 0;
}

static int probe_marks(struct repair *x, struct error *e) {
        struct repair_facts *f = &x->facts;
        const struct membership_master *own = repair_own_member(&f->members);
        const uint64_t ids[] = { f->id, f->journal.member, own ? own->who.id : 0 };

        for (size_t i = 0; i < ARRAY_SIZE(ids) && !f->marked; i++) {
                int r = ids[i] ? reconcile_marked(&x->cluster.x.client, ids[i], e) : 0;

                if (r < 0)
                        return r;
                f->marked = r > 0;
        }
        return 0;
}

static int probe_cluster(struct repair *x, struct error *e) {
        const struct etcd_client *client = &x->cluster.x.client;
        struct repair_facts *f = &x->facts;
        struct etcd_space space;
        struct etcd_store store;
        int r;

        if ((r = removal_probe(&x->cluster, x->config, x->endpoint, e)) < 0)
                return r;
        if (!x->cluster.members.agreed)
                return 0;
        f->members = x->cluster.members;
        f->lock = x->cluster.lock;
        if ((r = etcd_store_now(client, &store, e)) < 0)
                return r;
        if ((r = etcd_space_ask(client, &space, e)) < 0)
                return r;
        if ((r = probe_marks(x, e)) < 0)
                return r;
        if ((r = etcd_any(client, FACTS_PAUSED_KEY, e)) < 0)
                return r;
        f->paused = r > 0;
        f->cluster = store.cluster;
        f->database_bytes = space.size;
        return probe_versions(x, e);
}

int repair_probe(struct repair *x, struct error *e) {
        struct repair_facts *f = &x->facts;
        bool has_majority = false;
        int r;

        *f = (struct repair_facts){ .node = x->config->node_name,
                                    .enabled = x->config->etcd_auto_repair,
                                    .now_s = time(NULL),
                                    .uptime_s = (int64_t)(facts_now_us() / 1000000) };
        if (x->config->etcd_external.endpoints.n)
                return error_set(e, EXIT_FAILED,
                                 "the cluster uses an external etcd. Repair it with its own tools");
        if ((r = retired_refuse("", e)) < 0)
                return r;
        /* A clone's data soon looks damaged, and its repair would remove the original's member. */
        if ((r = self_require_unique(x->config, e)) < 0)
                return r;
        if ((r = repair_journal_load(&f->journal, e)) < 0)
                return r;
        if ((r = probe_pod(x, e)) < 0)
                return r;
        if ((r = probe_disk(x, e)) < 0)
                return r;
        probe_damage(f);
        f->disk = disk_of_data(x);
        f->stopped = repair_stopped_unit(x->config);
        f->id = self_stored_id("");
        if ((r = find_majority(x, &has_majority, e)) < 0)
                return r;
        return has_majority ? probe_cluster(x, e) : 0;
}
