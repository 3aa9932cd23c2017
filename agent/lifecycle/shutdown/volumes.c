#include "agent/lifecycle/shutdown/volumes.h"
#include "agent/lifecycle/drain/storage.h"

void shutdown_volumes_done(struct shutdown_volumes *v) {
        for (size_t i = 0; i < v->nodes.n; i++)
                storage_kept_done(v->nodes.v[i]);
        survey_table_done(&v->nodes);
}

/* A node that is down never updates its status. */
static int add_node(void *userdata, const struct survey_node *node) {
        struct shutdown_volumes *v = userdata;

        if (node->ready && survey_node_volume_in_use(node, 0))
                survey_table_ensure(&v->nodes, node->name, sizeof(struct storage_kept));
        return 0;
}

static int add_pod(void *userdata, const struct survey_pod *pod) {
        const struct shutdown_volumes *v = userdata;
        struct storage_kept *kept = survey_table_find(&v->nodes, pod->node);

        if (kept)
                storage_keep_pod(kept, pod);
        return 0;
}

static int add_volume(void *userdata, const struct survey_volume *volume) {
        const struct shutdown_volumes *v = userdata;
        int r = 0;

        for (size_t i = 0; i < v->nodes.n && r == 0; i++) {
                struct storage_kept *kept = v->nodes.v[i];

                if (kept->claims.n > 0)
                        r = storage_keep_volume(kept, volume);
        }
        return r;
}

static int read_kept(struct kube *k, struct shutdown_volumes *v, const struct waiting *limit,
                     struct error *e) {
        int r;

        shutdown_volumes_done(v); /* an earlier attempt may have failed */
        if ((r = survey_nodes(k, NULL, add_node, v, e)) < 0)
                return r;
        if (v->nodes.n == 0)
                return 0;
        if ((r = survey_pods(k, (struct survey_scope){ .limit = limit }, add_pod, v, e)) < 0)
                return r;
        return survey_volumes(k, add_volume, v, e);
}

struct check {
        const struct shutdown_volumes *volumes;
        bool waiting;
        struct error *error;
};

static int check_node(void *userdata, const struct survey_node *node) {
        struct check *c = userdata;
        const struct storage_kept *kept = survey_table_find(&c->volumes->nodes, node->name);
        const char *volume = kept && node->ready ? storage_find_mounted(kept, node) : NULL;

        if (volume && !c->waiting) {
                error_set(c->error, EXIT_FAILED, "volume %.300s is still mounted on %s", volume, node->name);
                c->waiting = true;
        }
        return 0;
}

int shutdown_volumes_check(struct kube *k, struct shutdown_volumes *v, const struct waiting *limit,
                           struct error *e) {
        struct check c = { .volumes = v, .error = e };
        int r = v->surveyed ? 0 : read_kept(k, v, limit, e);

        if (r < 0)
                return r;
        v->surveyed = true;
        if (v->nodes.n == 0)
                return SHUTDOWN_STEP_DONE;
        if ((r = survey_nodes(k, NULL, check_node, &c, e)) < 0)
                return r;
        return c.waiting ? SHUTDOWN_STEP_WAITING : SHUTDOWN_STEP_DONE;
}
