#include "agent/setup/join/etcd.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/ports.h"
#include "agent/state/members/minority.h"
#include <errno.h>

enum { PAUSE_MS = 50, LATE_PAUSE_MS = 300 };
constexpr double BRISK_S = 10;

static void own_url(const struct join *join, unsigned port, char out[256]) {
        bool ipv6 = strchr(join->state.address, ':') != NULL;

        snprintf(out, 256, ipv6 ? "https://[%s]:%u" : "https://%s:%u", join->state.address, port);
}

int join_etcd_begin(struct join_etcd *etcd, struct join *join, const char *what, int64_t limit_us,
                    struct error *e) {
        *etcd = (struct join_etcd){ .join = join,
                                    .what = what,
                                    .progress = { .phase = "etcd", .verbose = join->verbose },
                                    .limit_us = limit_us,
                                    .waiting = wait_begin((uint64_t)limit_us, PAUSE_MS) };
        own_url(join, PORT_ETCD_MEMBERS, etcd->peer_url);
        own_url(join, PORT_ETCD_CLIENTS, etcd->client_url);
        if (join->state.n_endpoints == 0 && !join_etcd_is_external(join))
                return error_set(e, EXIT_FAILED, "the master did not list any voting etcd member");
        if (etcd_files_init(&etcd->files, join->root, join->config->cert_dir) < 0)
                return error_set(
                        e, EXIT_FAILED,
                        "the path of a certificate is longer than 4095 bytes. Use a shorter certificatesDir");
        return 0;
}

/* Updates the stored endpoints, because the voters may have changed by the time the join is resumed or
 * undone. The endpoint that responded comes first. */
static void note_members(struct join_etcd *etcd, size_t answered) {
        struct join_state *s = &etcd->join->state;

        memmove(s->endpoints[0], s->endpoints[answered], sizeof s->endpoints[0]);
        etcd->client.endpoint = s->endpoints[0];
        s->n_endpoints = 1;
        for (const struct etcd_member *m = etcd->members.v; m < etcd->members.v + etcd->members.n; m++)
                if (!strcmp(m->peer_url, etcd->peer_url))
                        etcd->own = m;
                else if (!m->learner && *m->client_url && m->id != etcd->members.from &&
                         s->n_endpoints < ETCD_MAX_MEMBERS)
                        memcpy(s->endpoints[s->n_endpoints++], m->client_url, sizeof m->client_url);
}

static bool ask(struct join_etcd *etcd, size_t endpoint) {
        etcd->client =
                etcd_client_with(&etcd->files, etcd->join->state.endpoints[endpoint], JOIN_ETCD_CALL_MS);
        return minority_list_checked(etcd->join->root, &etcd->client, &etcd->members, &etcd->why) == 0;
}

/* A master that has lost its data may respond as a cluster of its own, and a new machine has no member list
 * to detect that. But the cluster may also have shrunk, so a short list counts if there is no other. */
bool join_etcd_list(struct join_etcd *etcd) {
        const size_t n = etcd->join->state.n_endpoints;
        size_t fallback = n;

        etcd->own = NULL;
        for (size_t i = 0; i < n; i++) {
                if (!ask(etcd, i))
                        continue;
                if (!minority_by_count(etcd->members.n, n)) {
                        note_members(etcd, i);
                        return true;
                }
                fallback = i;
        }
        if (fallback == n || !ask(etcd, fallback))
                return false;
        note_members(etcd, fallback);
        return true;
}

int join_etcd_pause(struct join_etcd *etcd, struct error *e) {
        if (wait_is_over(&etcd->waiting))
                return error_file(e, -ETIMEDOUT, NULL, "timed out after %.0f s waiting %s: %.800s. %s",
                                  wait_seconds(&etcd->waiting), etcd->what, etcd->why.message,
                                  etcd->join->remedy
                                          ?: "Run `triarch join` again to resume, or `triarch join --undo` "
                                             "to undo the join");
        progress_update(&etcd->progress, &etcd->waiting, etcd->what, etcd->why.message);
        wait_pause(wait_seconds(&etcd->waiting) < BRISK_S ? PAUSE_MS : LATE_PAUSE_MS);
        return 0;
}

void join_etcd_moved(struct join_etcd *etcd) {
        etcd->waiting.end_us = monotonic_us() + etcd->limit_us;
}
