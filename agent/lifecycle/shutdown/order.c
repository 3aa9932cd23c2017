#include "agent/lifecycle/shutdown/order.h"
#include "agent/base/common/jread.h"

/* ---- StatefulSets ---- */

struct set {
        int64_t start, replicas;
};

/* Returns the pod's position in the set, from 0. It is negative for a pod that the set does not want. */
static int64_t position(const struct set *set, const struct shutdown_pod *pod) {
        const char *dash = strrchr(pod->ref.name, '-');
        int64_t at;

        if (!dash)
                return -1;
        at = strtoll(dash + 1, NULL, 10) - set->start;
        return at < set->replicas ? at : -1;
}

struct members {
        struct shutdown_pod *last; /* the highest one that has a node */
        int64_t last_at, existing, ready_below;
};

static struct members members_of(const struct set *set, struct shutdown_pods pods) {
        struct members m = { .last_at = -1 };

        for (size_t i = 0; i < pods.n; i++) {
                const int64_t at = position(set, &pods.v[i]);

                m.existing += at >= 0;
                if (*pods.v[i].node && at > m.last_at) {
                        m.last = &pods.v[i];
                        m.last_at = at;
                }
        }
        for (size_t i = 0; i < pods.n; i++) {
                const int64_t at = position(set, &pods.v[i]);

                m.ready_below += at >= 0 && at < m.last_at && pods.v[i].ready && !pods.v[i].terminating;
        }
        return m;
}

/* Makes all members except `next` wait, or exempts them if there is a reason. */
static void hold(const struct set *set, struct shutdown_pods pods, const struct shutdown_pod *next,
                 const char *reason) {
        for (size_t i = 0; i < pods.n; i++) {
                struct shutdown_pod *pod = &pods.v[i];

                if (pod == next || pod->exemption || pod->terminating || position(set, pod) < 0)
                        continue;
                pod->waits = true;
                pod->exemption = reason;
        }
}

enum shutdown_set_state shutdown_order_set(struct shutdown_pods all, const json_t *object, bool patient) {
        static const char reason[] =
                "its StatefulSet is degraded, and might not recreate it (podManagementPolicy: OrderedReady)";
        const json_t *meta = json_object_get(object, "metadata"), *spec = json_object_get(object, "spec");
        const struct shutdown_pods pods =
                shutdown_pods_of(all, json_text(meta, "namespace"), json_text(meta, "uid"));
        const struct set set = { .start = json_int(json_object_get(spec, "ordinals"), "start"),
                                 .replicas = json_int(spec, "replicas") };
        struct members m;
        bool healthy, leaving;

        if (set.replicas < 2 || !strcmp(json_text(spec, "podManagementPolicy"), "Parallel"))
                return SHUTDOWN_SET_SETTLED;
        m = members_of(&set, pods);
        if (!m.last)
                return SHUTDOWN_SET_SETTLED;
        healthy = m.last->ready && m.ready_below == m.last_at;
        if (m.existing < set.replicas) {
                hold(&set, pods, NULL, healthy && patient ? NULL : reason);
                return SHUTDOWN_SET_INCOMPLETE;
        }
        /* A deleted pod is completed, and so idle, for a moment before it disappears. */
        leaving = m.last->terminating && (!m.last->exemption || m.last->role == SHUTDOWN_POD_IDLE);
        if (leaving || m.last_at == 0 || (healthy && !m.last->exemption)) {
                hold(&set, pods, m.last, NULL);
                return leaving ? SHUTDOWN_SET_TERMINATING : SHUTDOWN_SET_SETTLED;
        }
        hold(&set, pods, NULL, reason);
        return SHUTDOWN_SET_SETTLED;
}

/* ---- volumes ---- */

/* A pod with a claim is more likely a database, which must not lose its grace period to a slow client. */
static bool may_serve(const struct shutdown_pod *pod, int64_t client_rank) {
        if (pod->has_claim || pod->mounts.served)
                return false;
        return pod->rank > client_rank || (pod->rank == client_rank && pod->mounts.host_path);
}

void shutdown_order_volumes(struct shutdown_pods pods) {
        int64_t stopping = INT64_MAX, staying = INT64_MAX; /* the lowest ranks of such clients */

        for (size_t i = 0; i < pods.n; i++) {
                const struct shutdown_pod *pod = &pods.v[i];
                int64_t *lowest = pod->exemption ? &staying : &stopping;

                if (pod->started && pod->rank < *lowest && pod->mounts.served)
                        *lowest = pod->rank;
        }
        for (size_t i = 0; i < pods.n; i++) {
                struct shutdown_pod *pod = &pods.v[i];

                pod->waits |= may_serve(pod, stopping);
                if (!pod->exemption && !pod->terminating && may_serve(pod, staying))
                        pod->exemption = "it may serve the volume of a pod that is not stopped";
        }
}
