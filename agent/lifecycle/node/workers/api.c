#include "agent/lifecycle/node/workers/api.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/text_file.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/machine/images/list.h"
#include <errno.h>

#define RBAC "rbac.authorization.k8s.io"
#define ROLE "triarch:workers"

enum { CALL_MS = 5000, ACT_MS = 3000, POLL_MS = 100, RESTART_S = 60 };

/* ---- the Nodes ---- */

void node_cache_done(struct node_cache *all) {
        free(all->v);
}

static size_t place_of(const struct node_cache *all, const char *name) {
        size_t low = 0, high = all->n;

        while (low < high) {
                size_t middle = low + (high - low) / 2;

                if (strcmp(all->v[middle].name, name) < 0)
                        low = middle + 1;
                else
                        high = middle;
        }
        return low;
}

static int insert(struct node_cache *all, size_t at) {
        if (all->n == all->room) {
                if (!ARRAY_RESIZE(all->v, 2 * all->room + 16))
                        return -ENOMEM;
                all->room = 2 * all->room + 16;
        }
        memmove(all->v + at + 1, all->v + at, (all->n++ - at) * sizeof *all->v);
        return 0;
}

int node_cache_update(void *userdata, const json_t *node, bool deleted) {
        struct node_cache *all = userdata;
        struct node_info info;
        bool known;
        size_t at;

        node_info_read(node, &info);
        at = place_of(all, info.name);
        known = at < all->n && !strcmp(all->v[at].name, info.name);
        if (deleted && known)
                memmove(all->v + at, all->v + at + 1, (--all->n - at) * sizeof *all->v);
        if (deleted)
                return 0;
        if (!known && insert(all, at) < 0)
                return -ENOMEM;
        all->v[at] = info;
        return 0;
}

/* ---- the connection ---- */

void workers_api_done(struct workers_api *a) {
        kube_watch_free(a->watch);
        kube_free(a->kube);
        pki_kubeconfig_done(&a->admin);
        node_cache_done(&a->nodes);
        free(a->published);
        *a = (struct workers_api){ 0 };
}

int workers_api_open(struct workers_api *a, const struct config *own, struct error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        char why[200] = "file not found";
        int r = text_file_read(KUBE_ADMIN_CONF, &text, e);

        if (r < 0)
                return r;
        if (!text || pki_kubeconfig_parse(text, strlen(text), &a->admin, why) < 0)
                return error_at(e, KUBE_ADMIN_CONF, 0, 0, "%s", why);
        a->who = (struct kube_identity){ .server = config_api_url(own, a->server),
                                         .ca_pem = a->admin.ca_pem,
                                         .crt_pem = a->admin.crt_pem,
                                         .key_pem = a->admin.key_pem,
                                         .crt_file = a->admin.crt_pem ? NULL : a->admin.crt_file,
                                         .key_file = a->admin.crt_pem ? NULL : a->admin.key_file,
                                         .token = a->admin.token };
        if ((r = kube_new(&a->who, &a->kube, e)) < 0 ||
            (r = kube_watch_new(&a->who, &a->nodes, &a->watch, e)) < 0)
                return r;
        kube_limits(a->kube, CALL_MS, 0);
        return kube_watch_add(a->watch, &(struct kube_ref){ "v1", "Node", NULL, NULL }, node_cache_update, e);
}

int workers_api_wait(struct workers_api *a, unsigned ms, struct error *e) {
        struct waiting w = wait_begin(ms * UINT64_C(1000), 0);
        int r;

        do
                r = kube_watch_run(a->watch, POLL_MS, e);
        while (r == 0 && !wait_is_over(&w));
        return r;
}

/* ---- the ConfigMap ---- */

json_t *workers_api_objects(const char *text) {
        return json_pack("[{s:s, s:s, s:{s:s, s:s}, s:[{s:[s], s:[s], s:[s], s:[s]}]},"
                         " {s:s, s:s, s:{s:s, s:s}, s:{s:s, s:s, s:s}, s:[{s:s, s:s, s:s}]},"
                         " {s:s, s:s, s:{s:s, s:s}, s:{s:s}}]",
                         /* clang-format off */
                         "apiVersion", RBAC "/v1", "kind", "Role", "metadata", "namespace", "kube-system", "name", ROLE,
                         "rules", "apiGroups", "", "resources", "configmaps", "resourceNames", NODE_CONFIG_MAP, "verbs", "get",
                         "apiVersion", RBAC "/v1", "kind", "RoleBinding", "metadata", "namespace", "kube-system", "name", ROLE,
                         "roleRef", "apiGroup", RBAC, "kind", "Role", "name", ROLE,
                         "subjects", "apiGroup", RBAC, "kind", "Group", "name", "system:nodes",
                         "apiVersion", "v1", "kind", "ConfigMap", "metadata", "namespace", "kube-system", "name", NODE_CONFIG_MAP,
                         "data", NODE_CONFIG_MAP_KEY, text);
        /* clang-format on */
}

int workers_api_publish(struct workers_api *a, const struct node_desired *d, struct error *e) {
        CLEANUP(freep) char *text = node_desired_render(d);
        CLEANUP(jread_decref) json_t *objects = NULL;
        int r = 0;

        if (!text)
                return error_memory(e);
        if (a->published && !strcmp(text, a->published))
                return 0;
        if (!(objects = workers_api_objects(text)))
                return error_memory(e);
        if (!a->published)
                r = image_list_allow(a->kube, e);
        for (size_t i = 0; i < json_array_size(objects) && r == 0; i++)
                r = kube_server_apply(a->kube, json_array_get(objects, i), true, NULL, e);
        if (r == 0) {
                free(a->published);
                a->published = TAKE_PTR(text);
        }
        return r;
}

/* ---- the batch ---- */

static int set_signal(struct kube *k, const char *name, const char *spec, int64_t attempt, struct error *e) {
        CLEANUP(jread_decref) json_t *patch = node_signal_patch(spec, attempt);
        int r;

        if (!patch)
                return error_memory(e);
        r = kube_patch(k, &(struct kube_ref){ "v1", "Node", NULL, name }, KUBE_PATCH_MERGE, patch, NULL, e);
        return r == -ENOENT ? 0 : r;
}

/* Returns true when the step is complete. */
static bool perform(struct kube *k, const struct workers_record *r, const struct workers_member *m,
                    const struct drain *d, struct error *e) {
        switch (m->step) {
        case WORKERS_CORDON:
                return drain_cordon(k, d, e) == 0;
        case WORKERS_DRAIN:
                return drain_node(k, d, e) > 0;
        case WORKERS_SIGNAL:
                return set_signal(k, m->name, r->batch_spec, r->attempt, e) == 0;
        default:
                return set_signal(k, m->name, NULL, 0, e) == 0 && drain_end(k, m->name, e) == 0;
        }
}

static size_t count_at(const struct workers_record *r, enum workers_step step) {
        size_t n = 0;

        for (size_t i = 0; i < r->n_members; i++)
                n += r->members[i].step == step;
        return n;
}

/* No pod is evicted before the whole batch is cordoned, or it could move to a worker that is drained next. */
static bool is_due(const struct workers_record *r, const struct workers_member *m, bool has_left) {
        if (m->step == WORKERS_CORDON)
                return has_left;
        return m->step != WORKERS_WAIT && m->step != WORKERS_DEFERRED &&
               !(m->step == WORKERS_DRAIN && count_at(r, WORKERS_CORDON) > 0);
}

static void take_warning(struct workers_record *r, char *warning) {
        if (*warning)
                snprintf(r->warning, sizeof r->warning, "%.*s", (int)sizeof r->warning - 1, warning);
        *warning = '\0';
}

static bool is_changing(const struct workers_record *r) {
        return count_at(r, WORKERS_DRAIN) + count_at(r, WORKERS_SIGNAL) + count_at(r, WORKERS_WAIT) > 0;
}

/* Returns true once the batch may be cordoned. A postponed member is released, and stays a candidate. */
static bool leave(struct workers_api *a, struct workers_record *r, const struct workers_action *how) {
        struct sequence_node nodes[WORKERS_MEMBERS_MAX];
        struct sequence s = { .kube = a->kube,
                              .etcd = how->etcd,
                              .nodes = nodes,
                              .batch = r->attempt,
                              .timeout_us = how->timeout_us,
                              .memory = &a->memory };
        struct error why;
        bool has_left;

        for (const struct workers_member *m = r->members; m < r->members + r->n_members; m++)
                if (m->step == WORKERS_CORDON)
                        nodes[s.n_nodes++] = (struct sequence_node){ .name = m->name, .drains = m->drains };
        if (s.n_nodes == 0 || a->left == r->attempt || is_changing(r))
                return true;
        /* The return of the previous batch may not be recorded yet. */
        has_left = sequence_return(how->etcd, NULL, 0, &why) == 0 && sequence_leave(&s, &why);
        take_warning(r, a->memory.warning);
        for (size_t i = 0; i < s.n_nodes; i++) {
                struct workers_member *m = workers_member(r, nodes[i].name);

                /* This wait has its own limit, and must not use up that of the step. */
                if (has_left || time(NULL) - m->since_s > RESTART_S)
                        workers_enter(m, has_left && nodes[i].postponed ? WORKERS_RELEASE : WORKERS_CORDON,
                                      time(NULL));
                if (!has_left)
                        snprintf(m->why, sizeof m->why, "%.255s", why.message);
        }
        if (has_left)
                a->left = r->attempt;
        return has_left;
}

static void perform_all(struct workers_api *a, struct workers_record *r, const struct workers_action *how,
                        bool has_left) {
        struct waiting w = wait_begin(ACT_MS * UINT64_C(1000), 0);

        for (size_t left = r->n_members; left > 0 && r->n_members > 0 && !wait_is_over(&w); left--) {
                struct workers_member *m = &r->members[a->next %= r->n_members];
                struct drain_report report = { 0 };
                const struct drain d = { .node = m->name,
                                         .reason = "rollout",
                                         .no_eviction = how->no_eviction,
                                         .moves_dns = how->moves_dns,
                                         .timeout_us = how->timeout_us,
                                         .report = &report };
                size_t before = r->n_members;
                struct error why;

                if (!is_due(r, m, has_left))
                        ;
                else if (!perform(a->kube, r, m, &d, &why)) {
                        snprintf(m->why, sizeof m->why, "%.255s", why.message);
                        m->deadline_s = report.deadline ?: m->deadline_s;
                } else if (m->step == WORKERS_RELEASE)
                        workers_released(r, m, time(NULL));
                else
                        workers_enter(m,
                                      m->step == WORKERS_CORDON && !m->drains ? WORKERS_SIGNAL : m->step + 1,
                                      time(NULL));
                take_warning(r, report.warning);
                a->next += r->n_members == before;
        }
}

void workers_api_act(struct workers_api *a, struct workers_record *r, const struct workers_action *how) {
        struct error unused; /* the next round tries again, and the record expires */

        perform_all(a, r, how, leave(a, r, how));
        if (count_at(r, WORKERS_DEFERRED) == r->n_members)
                (void)sequence_return(how->etcd, NULL, 0, &unused);
        else
                (void)sequence_renew(how->etcd, NULL, &unused);
}
