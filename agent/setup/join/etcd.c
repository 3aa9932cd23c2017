#include "agent/setup/join/etcd.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/ports.h"
#include "agent/state/members/minority.h"
#include <errno.h>

enum { PAUSE_MS = 50, BRISK_S = 10, LATE_PAUSE_MS = 300 };

static void own_url(const struct join *j, unsigned port, char out[256]) {
        bool ipv6 = strchr(j->state.address, ':') != NULL;

        snprintf(out, 256, ipv6 ? "https://[%s]:%u" : "https://%s:%u", j->state.address, port);
}

int join_etcd_begin(struct join_etcd *x, struct join *j, const char *what, int64_t limit_us,
                    struct error *e) {
        *x = (struct join_etcd){ .join = j,
                                 .what = what,
                                 .progress = { .phase = "etcd", .verbose = j->verbose },
                                 .limit_us = limit_us,
                                 .waiting = wait_begin((uint64_t)limit_us, PAUSE_MS) };
        own_url(j, PORT_ETCD_MEMBERS, x->peer_url);
        own_url(j, PORT_ETCD_CLIENTS, x->client_url);
        if (j->state.n_endpoints == 0 && !join_etcd_is_external(j))
                return error_set(e, EXIT_FAILED, "the master did not list any voting etcd member");
        if (etcd_files_init(&x->files, j->root, j->config->cert_dir) < 0)
                return error_set(
                        e, EXIT_FAILED,
                        "the path of a certificate is longer than 4095 bytes. Use a shorter certificatesDir");
        return 0;
}

/* Updates the stored endpoints, because the voters may have changed by the time the join is resumed or
 * undone. The endpoint that responded comes first. */
static void note_members(struct join_etcd *x, size_t answered) {
        struct join_state *s = &x->join->state;

        memmove(s->endpoints[0], s->endpoints[answered], sizeof s->endpoints[0]);
        x->client.endpoint = s->endpoints[0];
        s->n_endpoints = 1;
        for (const struct etcd_member *m = x->members.v; m < x->members.v + x->members.n; m++)
                if (!strcmp(m->peer_url, x->peer_url))
                        x->own = m;
                else if (!m->learner && *m->client_url && m->id != x->members.from &&
                         s->n_endpoints < ETCD_MAX_MEMBERS)
                        memcpy(s->endpoints[s->n_endpoints++], m->client_url, sizeof m->client_url);
}

static bool ask(struct join_etcd *x, size_t endpoint) {
        x->client = etcd_client_with(&x->files, x->join->state.endpoints[endpoint], JOIN_ETCD_CALL_MS);
        return minority_list_checked(x->join->root, &x->client, &x->members, &x->why) == 0;
}

/* A master that has lost its data may respond as a cluster of its own, and a new machine has no member list
 * to detect that. But the cluster may also have shrunk, so a short list counts if there is no other. */
bool join_etcd_list(struct join_etcd *x) {
        const size_t n = x->join->state.n_endpoints;
        size_t fallback = n;

        x->own = NULL;
        for (size_t i = 0; i < n; i++) {
                if (!ask(x, i))
                        continue;
                if (!minority_by_count(x->members.n, n)) {
                        note_members(x, i);
                        return true;
                }
                fallback = i;
        }
        if (fallback == n || !ask(x, fallback))
                return false;
        note_members(x, fallback);
        return true;
}

int join_etcd_pause(struct join_etcd *x, struct error *e) {
        if (wait_is_over(&x->waiting))
                return error_file(e, -ETIMEDOUT, NULL, "timed out after %.0f s waiting %s: %.800s. %s",
                                  wait_seconds(&x->waiting), x->what, x->why.message,
                                  x->join->remedy
                                          ?: "Run `triarch join` again to resume, or `triarch join --undo` "
                                             "to undo the join");
        progress_update(&x->progress, &x->waiting, x->what, x->why.message);
        wait_pause(wait_seconds(&x->waiting) < BRISK_S ? PAUSE_MS : LATE_PAUSE_MS);
        return 0;
}

void join_etcd_moved(struct join_etcd *x) {
        x->waiting.end_us = monotonic_us() + x->limit_us;
}
