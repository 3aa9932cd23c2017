#include "agent/lifecycle/snapshot/save.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/clients/etcd_snapshot.h"
#include "agent/base/clients/etcd_status.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/base/config/key_state.h"
#include "agent/lifecycle/snapshot/data_lock.h"
#include "agent/lifecycle/snapshot/store.h"
#include "agent/state/keys/cluster_id.h"
#include "agent/state/render/static_pod.h"
#include "version.h"
#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>

enum { TIMEOUT_MS = 20000, READ_MS = 5000, ELECTION_US = 8000000 };

struct save {
        const struct snapshot_job *job;
        bool marks_failure;
        struct etcd_files files;
        struct etcd_client client;
        struct snapshot_metadata metadata;
        struct snapshot_pack *pack;
        struct snapshot_check *check;
        struct timespec keyring; /* keyring_changed() before the files were listed */
        struct error *e;         /* receives errors from the callbacks of etcd's stream */
};

/* ---- archive members ---- */

static int member(struct save *s, const char *name, uint64_t size, unsigned mode, time_t mtime,
                  struct error *e) {
        if (snapshot_check_begin(s->check, name) < 0)
                return error_memory(e);
        return snapshot_pack_member(s->pack, name, size, mode, mtime, e);
}

static int data(struct save *s, const void *bytes, size_t size, struct error *e) {
        if (snapshot_check_data(s->check, bytes, size) < 0)
                return error_memory(e);
        return snapshot_pack_data(s->pack, bytes, size, e);
}

static int add_metadata(struct save *s, struct error *e) {
        CLEANUP(jread_decref) json_t *o = snapshot_metadata_write(&s->metadata);
        CLEANUP(freep) char *text = o ? json_dumps(o, JSON_INDENT(2)) : NULL;
        int r;

        if (!text)
                return error_memory(e);
        if ((r = member(s, SNAPSHOT_METADATA, strlen(text), 0600, s->metadata.time_s, e)) < 0 ||
            (r = data(s, text, strlen(text), e)) < 0)
                return r;
        return snapshot_check_end(s->check) < 0 ? error_set(e, EXIT_FAILED, SNAPSHOT_METADATA " is not valid")
                                                : 0;
}

static int add_file(struct save *s, const char *path, struct error *e) {
        char real[PATH_MAX], name[SNAPSHOT_NAME_MAX];
        char *text = NULL;
        struct stat st;
        size_t size = 0;
        int r = root_path(real, s->job->root, path);

        snprintf(name, sizeof name, SNAPSHOT_FILES "%s", path);
        if (r == 0)
                r = file_read_stat(real, SNAPSHOT_FILE_MAX, &text, &size, &st);
        if (r == -ENOENT) /* the file was removed in the meantime, or only hidden */
                return snapshot_files_check_restarts(s->job->root, e);
        if (r < 0)
                return error_errno(e, r, real, "failed to read");
        r = member(s, name, size, st.st_mode & 0777, st.st_mtime, e);
        if (r == 0)
                r = data(s, text, size, e);
        if (r == 0)
                snapshot_check_end(s->check);
        secret_free_bytes(text, size);
        return r;
}

static int on_size(void *userdata, uint64_t size) {
        struct save *s = userdata;

        return member(s, SNAPSHOT_ETCD, size, 0600, s->metadata.time_s, s->e) < 0 ? -EIO : 0;
}

static int on_data(void *userdata, const void *bytes, size_t size) {
        struct save *s = userdata;

        return data(s, bytes, size, s->e) < 0 ? -EIO : 0;
}

/* Streams the database into the archive. An error from a callback takes precedence, because it is closer
 * to the cause than the connection error that follows it. */
static int add_database(struct save *s, struct error *e) {
        const struct etcd_snapshot_to to = { .size = on_size, .data = on_data, .userdata = s };
        struct error own = { 0 };
        int r;

        s->e = &own;
        r = etcd_snapshot(&s->client, &to, e);
        s->e = NULL;
        if (r < 0 && *own.message)
                *e = own;
        if (r == 0 && snapshot_check_end(s->check) < 0)
                return error_memory(e);
        return r;
}

/* ---- metadata ---- */

/* Reads the Kubernetes version from the API server's manifest, because config.yaml may date from init. */
static void read_version(const struct save *s, char *ret, size_t size) {
        CLEANUP(static_pod_done) struct static_pod pod;
        struct static_pod_image image;

        if (static_pod_load(s->job->root, "kube-apiserver", &pod, NULL) == 0 &&
            static_pod_image(&pod, &image) == 0)
                snprintf(ret, size, "%.*s", (int)size - 1, image.tag);
        else
                snprintf(ret, size, "%s", s->job->config->kubernetes_version);
}

static int query_etcd(struct save *s, struct error *e) {
        struct snapshot_metadata *a = &s->metadata;
        struct etcd_version version;
        struct etcd_store store;
        int r = etcd_own_client(s->job->config, s->job->root, TIMEOUT_MS, &s->files, &s->client, e);

        if (r < 0)
                return r;
        if ((r = etcd_version(&s->client, &version, e)) < 0 ||
            (r = etcd_store_now(&s->client, &store, e)) < 0)
                return r;
        snprintf(a->etcd, sizeof a->etcd, "%s", version.server);
        snprintf(a->etcd_cluster, sizeof a->etcd_cluster, "%016" PRIx64, store.cluster);
        snprintf(a->etcd_member, sizeof a->etcd_member, "%016" PRIx64, store.member);
        a->revision = (int64_t)store.revision;
        a->keys = (int64_t)store.keys;
        return 0;
}

/* A linearizable read returns only once the member has applied every committed write, and the stream follows
 * it. An election may be in progress, so it is tried for some seconds. */
static bool is_current(const struct save *s) {
        const struct waiting w = wait_begin(ELECTION_US, 500);
        struct etcd_client client = s->client;
        struct error unused;

        client.timeout_ms = READ_MS;
        do {
                CLEANUP(etcd_value_done) struct etcd_value value = { 0 };

                if (etcd_get(&client, "health", &value, &unused) == 0)
                        return true;
        } while (wait_more(&w));
        return false;
}

static const char *find_doubt(const struct save *s) {
        struct etcd_status status;
        struct error unused;

        if (etcd_status(&s->client, &status, &unused) == 0 && strstr(status.problem, "CORRUPT"))
                return "etcd had a CORRUPT alarm, so keys in this snapshot may be missing or wrong";
        if (!is_current(s))
                return "the etcd member had no quorum, so the data may be much older than the snapshot. All "
                       "writes since the member was cut off are missing";
        return "";
}

static int describe(struct save *s, struct error *e) {
        const struct config *c = s->job->config;
        struct snapshot_metadata *a = &s->metadata;
        int r;

        a->time_s = time(NULL);
        a->external_etcd = c->etcd_external.endpoints.n > 0;
        snprintf(a->node, sizeof a->node, "%s", c->node_name);
        snprintf(a->triarch, sizeof a->triarch, "%s", TRIARCH_VERSION);
        snprintf(a->cert_dir, sizeof a->cert_dir, "%s", c->cert_dir);
        read_version(s, a->kubernetes, sizeof a->kubernetes);
        if ((r = cluster_id_of(s->job->root, c, a->cluster, e)) < 0)
                return r;
        if ((r = query_etcd(s, e)) < 0)
                return r;
        a->has_doubt_field = true;
        snprintf(a->doubt, sizeof a->doubt, "%s", find_doubt(s));
        return 0;
}

/* Returns when the key ring last changed, or zeros if there is none. */
static struct timespec keyring_changed(const struct snapshot_job *job) {
        char dir[PATH_MAX];
        struct stat st;

        return root_path_below(dir, job->root, job->config->cert_dir, KEY_RING_DIR) == 0 &&
                               stat(dir, &st) == 0
                       ? st.st_mtim
                       : (struct timespec){ 0 };
}

/* A key reaches every master before it encrypts anything. So the data needs no other keys than those in the
 * archive, unless one has arrived since the files were listed. */
static int check_keyring(const struct save *s, struct error *e) {
        const struct timespec now = keyring_changed(s->job);

        if (now.tv_sec == s->keyring.tv_sec && now.tv_nsec == s->keyring.tv_nsec)
                return 0;
        return error_file(e, -EAGAIN, NULL,
                          "the encryption keys changed while the snapshot was being taken. Try again");
}

static int write_all(struct save *s, const struct snapshot_files *files, struct error *e) {
        int r;

        if ((r = add_metadata(s, e)) < 0)
                return r;
        for (size_t i = 0; i < files->n; i++)
                if ((r = add_file(s, files->v[i], e)) < 0)
                        return r;
        if ((r = add_database(s, e)) < 0)
                return r;
        /* After the database, which may need a key that is newer than the list of files. */
        if ((r = check_keyring(s, e)) < 0)
                return r;
        return snapshot_pack_end(s->pack, e);
}

/* Writes the snapshot. The archive writer must be freed before its output is released. */
static int save(struct save *s, const struct snapshot_files *files, struct snapshot_verdict *ret,
                struct error *e) {
        char marked[PATH_MAX];
        CLEANUP(snapshot_out_done) struct snapshot_out out = { 0 };
        int r = snapshot_out_open(&out, &s->job->to, e);

        if (r < 0)
                return r;
        if ((r = snapshot_pack_new(&out, &s->pack, e)) == 0)
                r = write_all(s, files, e);
        snapshot_pack_free(s->pack);
        if (r < 0) /* etcd's stream hides the errno of a failed write */
                return out.failed < 0 ? out.failed : r;
        snapshot_check_verdict(s->check, ret);
        if (s->marks_failure) {
                snprintf(marked, sizeof marked, "%s", s->job->to.path);
                snapshot_store_mark(marked, ret->grade);
                snapshot_out_rename(&out, strrchr(marked, '/') + 1);
        }
        return snapshot_out_end(&out, e);
}

static int run(const struct snapshot_job *job, bool marks_failure, struct snapshot_verdict *ret,
               struct error *e) {
        CLEANUP(snapshot_files_done) struct snapshot_files files = { 0 };
        CLEANUP(snapshot_check_freep) struct snapshot_check *check = NULL;
        CLEANUP(closep) int lock = -1;
        struct save s = { .job = job, .marks_failure = marks_failure };
        int r;

        if (!job->config->cluster)
                return error_set(
                        e, EXIT_FAILED,
                        "cannot take a snapshot: this machine runs only the agent and has no cluster");
        s.keyring = keyring_changed(job);
        if ((r = snapshot_files_find(job->root, job->config, job->warn, &files, e)) < 0)
                return r;
        snprintf(s.metadata.encryption, sizeof s.metadata.encryption, "%s", files.encryption);
        if (snapshot_check_new(&check) < 0)
                return error_memory(e);
        s.check = check;
        snapshot_check_trust_hash(check); /* etcd_snapshot() verifies it */
        lock = snapshot_data_lock(job->root, job->config, LOCK_SH);
        if ((r = describe(&s, e)) < 0)
                return r;
        return save(&s, &files, ret, e);
}

int snapshot_save(const struct snapshot_job *job, struct snapshot_verdict *ret, struct error *e) {
        return run(job, false, ret, e);
}

int snapshot_save_marked(const struct snapshot_job *job, struct snapshot_verdict *ret, struct error *e) {
        return run(job, true, ret, e);
}
