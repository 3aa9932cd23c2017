#include "agent/setup/join/learner_cause.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/tcp_table.h"
#include "agent/base/common/wait.h"
#include "agent/base/config/fields.h"
#include "agent/machine/runtime/pod_reason.h"
#include "agent/setup/enroll/client.h"
#include <dirent.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

enum { PROBE_MS = 2000, MIB = 1 << 20, WAL_BYTES = 64 * MIB /* preallocated by etcd */ };

bool learner_has_peers(void) {
        CLEANUP(tcp_table_done) struct tcp_table table = { 0 };

        for (struct tcp_socket s; tcp_table_next(&table, &s);)
                if (s.established && s.local_port == PORT_ETCD_MEMBERS)
                        return true;
        return false;
}

static void probe_disk(const char *root, struct learner_facts *f) {
        const struct dirent *entry;
        char path[PATH_MAX];
        struct statvfs fs;
        struct stat st;
        CLEANUP(closedirp) DIR *d = NULL;

        if (root_path(path, root, f->data_dir) == 0 && statvfs(path, &fs) == 0 && fs.f_blocks > 0)
                f->free_bytes = (uint64_t)fs.f_bfree * fs.f_frsize;
        if (root_path_below(path, root, f->data_dir, "member/snap") < 0 || !(d = opendir(path)))
                return;
        while ((entry = readdir(d)))
                if (fstatat(dirfd(d), entry->d_name, &st, 0) == 0 && S_ISREG(st.st_mode)) {
                        f->data_bytes += (uint64_t)st.st_size;
                        /* etcd extends its database by 16 MiB at a time, which a slow link takes minutes to
                         * fill. Some file systems count blocks late, so the size counts too. */
                        f->data_progress += (uint64_t)st.st_size + (uint64_t)st.st_blocks;
                }
}

static int try_connect(const char *url) {
        char host[256], local[ENROLL_ADDRESS_SIZE];
        const char *slashes = strstr(url, "//");
        CLEANUP(closep) int fd = -1;
        uint16_t port = 0;

        if (!slashes || config_parse_host_port(slashes + 2, host, &port))
                return -EINVAL;
        fd = enroll_connect(host, port, NULL, PROBE_MS, local, NULL);
        return fd < 0 ? fd : 0;
}

/* Connects as an etcd peer would. A voter that rejects the address in a certificate just closes the
 * connection. */
static void probe_peer(const struct etcd_files *files, const char *url, bool own, struct learner_facts *f) {
        struct etcd_client peer = etcd_client_with(files, url, PROBE_MS);
        struct etcd_version version;
        struct error why = { 0 };
        struct waiting almost_timeout;
        int r = try_connect(url);

        if (r < 0) {
                if (!own)
                        snprintf(f->unreached, sizeof f->unreached, "%.255s (%.60s)", url, strerror(-r));
                return;
        }
        /* The client returns -EAGAIN both for a timeout and for a closed connection, so the elapsed time
         * decides. */
        almost_timeout = wait_begin(PROBE_MS * UINT64_C(900), 0);
        r = etcd_version(&peer, &version, &why);
        if (own) {
                f->listens = true;
                f->answers = r == 0;
        }
        if (r == -EAGAIN && !own && wait_is_over(&almost_timeout))
                snprintf(f->unreached, sizeof f->unreached, "%.255s (connected, but no response)", url);
        else if (r < 0 && (!own || strstr(why.message, "certificate")))
                snprintf(f->refused, sizeof f->refused, "%.399s", why.message);
}

static void probe_pod(const char *root, struct learner_facts *f) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        char manifest[PATH_MAX];
        struct stat st;

        if (root_path(manifest, root, KUBE_ETCD_MANIFEST) < 0 || stat(manifest, &st) < 0)
                return;
        log_tail_of_pod(root, "etcd", st.st_mtime, f->etcd_said);
        if (is_offline_root(root) || f->listens || unit_bus_open(&b, NULL) < 0 ||
            unit_state(b, UNIT_KUBELET, f->kubelet, NULL) < 0)
                return;
        if (strcmp(f->kubelet, "active") != 0)
                log_tail_of_kubelet(st.st_mtime, f->kubelet_said);
        else
                pod_reason_find("etcd", st.st_mtime, f->kubelet_said);
}

void learner_probe(const char *root, const struct config *c, const struct etcd_client *voter,
                   const struct etcd_members *members, const struct etcd_member *own,
                   struct learner_facts *ret) {
        struct etcd_files peer;

        *ret = (struct learner_facts){ .data_dir = c->etcd_data_dir,
                                       .free_bytes = UINT64_MAX,
                                       .called = learner_has_peers() };
        if (learner_peer_files(root, c->cert_dir, &peer) == 0)
                for (const struct etcd_member *m = members->v; m < members->v + members->n; m++)
                        if (m == own || !m->learner)
                                probe_peer(&peer, m->peer_url, m == own, ret);
        ret->behind = ret->answers ? learner_behind(voter, own) : LEARNER_SILENT;
        probe_disk(root, ret);
        probe_pod(root, ret);
}

#define SET_CAUSE(...) snprintf(out, LEARNER_CAUSE_SIZE, __VA_ARGS__)

static void why_not_running(const struct learner_facts *f, char out[LEARNER_CAUSE_SIZE]) {
        const char *last_log = *f->kubelet_said ? f->kubelet_said : "none";

        if (*f->kubelet && strcmp(f->kubelet, "active") != 0)
                SET_CAUSE("the kubelet is not running (%s); see `journalctl -u kubelet`. Last log line: %s",
                          f->kubelet, last_log);
        else if (strstr(f->etcd_said, "incompatible with") || strstr(f->etcd_said, "downgrade"))
                SET_CAUSE("the etcd image's version is incompatible with the cluster. Last log line: %s",
                          f->etcd_said);
        else if (*f->etcd_said)
                SET_CAUSE("etcd keeps exiting; see its log in /var/log/pods. Last log line: %s",
                          f->etcd_said);
        else
                SET_CAUSE("the kubelet has not started the etcd pod; see `journalctl -u kubelet`. Last log "
                          "line: %s",
                          last_log);
}

/* The reasons why etcd exits are checked before the fact that it exits. */
void learner_cause(const struct learner_facts *f, char out[LEARNER_CAUSE_SIZE]) {
        if (f->free_bytes < WAL_BYTES || strstr(f->etcd_said, "no space left"))
                SET_CAUSE("the disk that holds %.256s is full (%" PRIu64 " MiB free). Free up space on it",
                          f->data_dir, f->free_bytes / MIB);
        else if (*f->refused)
                SET_CAUSE("a peer certificate was rejected. Check the clocks, and the dates and addresses in "
                          "etcd/peer.crt. The error was: %s",
                          f->refused);
        else if (*f->unreached)
                SET_CAUSE("cannot connect to the member %s. Open that port in the firewalls between the "
                          "masters",
                          f->unreached);
        else if (!f->listens)
                why_not_running(f, out);
        else if (!f->answers)
                SET_CAUSE("etcd is still starting. Last log line: %s", *f->etcd_said ? f->etcd_said : "none");
        else if (!f->called)
                SET_CAUSE("the other members cannot connect to the learner. Open TCP port %d to the new "
                          "machine in the firewalls between the masters",
                          PORT_ETCD_MEMBERS);
        else if (f->behind == LEARNER_SILENT)
                SET_CAUSE("etcd is connected and is receiving the cluster's data: %" PRIu64 " MiB so far",
                          f->data_bytes / MIB);
        else
                SET_CAUSE("etcd is connected and is catching up: %" PRIu64 " entries behind", f->behind);
}
