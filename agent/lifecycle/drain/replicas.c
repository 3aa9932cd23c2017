#include "agent/lifecycle/drain/replicas.h"
#include "agent/base/common/jread.h"
#include "agent/failover/dns/pods.h"
#include "agent/lifecycle/drain/refusal.h"
#include "agent/lifecycle/drain/update.h"
#include <errno.h>
#include <sys/param.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-."
#define SET_LABEL       "statefulset.kubernetes.io/pod-name"

/* Both are below the time after which another master takes over the workers. */
enum { NODES_LIMIT_S = 4, LISTS_LIMIT_S = 8 };

struct application { /* a record of rule_facts.applications */
        struct rule_application facts;
        struct update_course update;
        int64_t listed_ready;
        bool has_set_label, is_listing;
        bool frees_quota;    /* one of its pods is terminating, and still counts against a quota */
        struct own_replica { /* of its unready pods on the first node, the one with the highest position */
                int64_t position;
                enum replica_state state;
                struct missing_replica replica;
        } own;
};

struct share { /* the pods of one application on one node */
        struct application *application;
        size_t node;
        int64_t ready, unready;
        int64_t restarting; /* 1 + the highest ordinal of its pods that are is_restarting() */
};

struct census {
        struct kube *kube;
        struct rule_facts *facts;
        struct survey_table shares; /* in the order of the nodes */
        size_t node;                /* whose pods are being listed */
        size_t slot;                /* in the record, likewise */
        bool is_batch;
};

static void census_done(struct census *c) {
        survey_table_done(&c->shares);
}

static struct application *find(const struct census *c, const struct survey_application *id) {
        char key[SURVEY_APPLICATION_TEXT_SIZE];

        return survey_table_find(&c->facts->applications, survey_application_text(id, key));
}

static struct application *ensure(const struct census *c, const struct survey_application *id) {
        char key[SURVEY_APPLICATION_TEXT_SIZE];
        struct application *a =
                survey_table_ensure(&c->facts->applications, survey_application_text(id, key), sizeof *a);

        if (a)
                a->facts.id = *id;
        return a;
}

/* ---- the node's own applications ---- */

static bool is_name(const char *text) {
        return *text && !text[strspn(text, NAME_CHARACTERS)];
}

/* The network's DaemonSets serve only their own node, and CoreDNS moves before a node stops. The API server
 * does not validate the owner that a tenant names. */
static bool is_own(const struct survey_pod *pod) {
        const char *namespace = pod->ref.namespace;
        struct dns_pod unused;

        if (pod->terminating || pod->pending || !is_name(pod->application.kind) ||
            !is_name(pod->application.name))
                return false;
        if (pod->role == SURVEY_POD_DAEMON)
                return strcmp(namespace, "kube-system") != 0 && strcmp(namespace, "kube-flannel") != 0;
        return pod->role == SURVEY_POD_REPLICA && !dns_pod_parse(pod->object, &unused);
}

static int64_t family_of(const struct survey_pod *pod) {
        const char *name = json_text(pod->labels, "app.kubernetes.io/name");
        uint32_t hash = 0;

        for (const char *c = *name ? name : json_text(pod->labels, "app"); *c; c++)
                hash = hash * 33 + (unsigned char)*c;
        return hash;
}

/* Such a pod serves no one, but an update may be waiting for it. */
static bool is_restarting(const struct survey_pod *pod) {
        return (pod->terminating || pod->pending) && !strcmp(pod->application.kind, "StatefulSet") &&
               is_name(pod->application.name);
}

static int on_own_pod(void *userdata, const struct survey_pod *pod) {
        struct census *c = userdata;
        struct application *a = is_own(pod) || is_restarting(pod) ? ensure(c, &pod->application) : NULL;
        struct share *share;
        char key[64];

        snprintf(key, sizeof key, "%zu %p", c->node, (void *)a);
        if (!a || !(share = survey_table_ensure(&c->shares, key, sizeof *share)))
                return 0;
        share->application = a;
        share->node = c->node;
        a->facts.daemon = pod->role == SURVEY_POD_DAEMON;
        a->facts.stateful |= !a->facts.daemon && survey_pod_is_stateful(pod);
        a->has_set_label = *json_text(pod->labels, SET_LABEL) != '\0';
        if (is_restarting(pod)) {
                share->restarting =
                        MAX(share->restarting, update_course_position(&(struct update_course){ 0 }, pod));
                return 0;
        }
        share->ready += pod->ready;
        share->unready += !pod->ready;
        a->facts.here += pod->ready; /* at most; admit() corrects it */
        a->facts.family = family_of(pod);
        return 0;
}

static int on_controller(void *userdata, const json_t *object, bool) {
        const json_t *spec = json_object_get(object, "spec"), *status = json_object_get(object, "status");
        struct application *a = userdata;
        struct rule_application *app = &a->facts;

        app->by_pods = false;
        app->wanted = json_int(spec, "replicas") + json_int(status, "desiredNumberScheduled");
        app->ready = json_int(status, "readyReplicas") + json_int(status, "numberReady");
        a->update = update_course_parse(object);
        refusal_parse(object, app);
        return 0;
}

/* Another API group may have a kind of the same name, and then there is no such object. */
static int read_controller(struct kube *k, struct application *a, struct error *e) {
        static const char *const kinds[] = { "DaemonSet", "Deployment", "ReplicaSet", "StatefulSet" };
        const struct kube_query q = {
                .ref = { "apps/v1", a->facts.id.kind, a->facts.id.namespace, a->facts.id.name },
                .fields = "metadata{generation} spec{replicas " UPDATE_SPEC_FIELDS
                          "} status{readyReplicas numberReady desiredNumberScheduled " UPDATE_STATUS_FIELDS
                          " " REFUSAL_STATUS_FIELDS "}",
        };
        int r = 0;

        a->facts.by_pods = true;
        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                if (!strcmp(a->facts.id.kind, kinds[i]))
                        r = kube_query_each(k, &q, on_controller, a, NULL, e);
        if (a->facts.daemon || (!a->facts.stateful && a->facts.wanted > 1))
                a->facts.family = 0;
        return r == -EINVAL ? 0 : r; /* no object can have that name */
}

/* Adds the recorded applications that are other replicas of this one, as Rook's monitors are. */
static void add_siblings(const struct census *c, const struct rule_application *own) {
        const struct survey_table *known = &c->facts->record.applications;

        for (size_t i = 0; own->family && i < known->n; i++) {
                const struct absent_application *other = known->v[i];
                struct application *a;

                if (other->family != own->family || strcmp(other->id.namespace, own->id.namespace) != 0)
                        continue;
                if (other->slots && !find(c, &other->id) && (a = ensure(c, &other->id)))
                        a->facts.sibling = true;
        }
}

static int read_node(struct census *c, const char *node, struct error *e) {
        const struct survey_table *all = &c->facts->applications;
        size_t next = all->n;
        int r = survey_pods(c->kube, (struct survey_scope){ .node = node, .cached = true }, on_own_pod, c, e);

        for (; r == 0 && next < all->n; next++) {
                r = read_controller(c->kube, all->v[next], e);
                add_siblings(c, all->v[next]);
        }
        return r;
}

/* ---- their pods on other nodes ---- */

/* An ordered StatefulSet keeps the pods beyond its size until all others are ready. */
static bool is_surplus(const struct application *a, const struct survey_pod *pod) {
        return !a->facts.by_pods && a->facts.stateful &&
               update_course_position(&a->update, pod) > a->facts.wanted;
}

static enum replica_state state_of(const struct survey_pod *pod) {
        if (pod->terminating)
                return REPLICA_TERMINATING;
        if (pod->unschedulable)
                return REPLICA_UNSCHEDULABLE;
        return pod->running ? REPLICA_UNREADY : REPLICA_DOWN;
}

static void add_missing(struct rule_application *app, enum replica_state state,
                        const struct missing_replica *replica) {
        if (replica->since_s > app->missing[state].since_s)
                app->missing[state] = *replica;
}

static void add_unready(const struct census *c, struct application *a, const struct survey_pod *pod) {
        const enum replica_state state = state_of(pod);
        const int64_t position = update_course_position(&a->update, pod);
        /* In a batch, a pod that the first node's share lacks is missing for the other nodes. */
        const bool is_here = !strcmp(pod->node, c->facts->self.node) && (!c->is_batch || is_own(pod));
        struct missing_replica replica = { .since_s = pod->changed };
        struct rule_application *app = &a->facts;

        app->unschedulable += state == REPLICA_UNSCHEDULABLE;
        if (state == REPLICA_UNREADY && (!app->standby_s || pod->changed < app->standby_s))
                app->standby_s = pod->changed;
        if (pod->crash_loops)
                return;
        snprintf(replica.pod, sizeof replica.pod, "%.63s", pod->ref.name);
        if (!is_here)
                add_missing(app, state, &replica);
        else if (position > a->own.position)
                a->own = (struct own_replica){ position, state, replica };
}

static int on_replica(void *userdata, const struct survey_pod *pod) {
        const struct census *c = userdata;
        struct application *a = find(c, &pod->application);

        if (!a || !a->is_listing || is_surplus(a, pod))
                return 0;
        a->frees_quota |= pod->grace_ends > c->facts->now_s;
        /* A ReplicaSet replaces a pod as soon as it terminates. */
        if (pod->terminating ? !a->facts.stateful && !a->facts.by_pods : pod->role == SURVEY_POD_FINISHED)
                return 0;
        a->facts.pods++;
        a->listed_ready += pod->ready;
        update_course_add(&a->update, pod);
        if (!pod->ready)
                add_unready(c, a, pod);
        return 0;
}

static void end_listing(const struct census *c, struct application *a, const struct waiting *limit) {
        struct rule_application *app = &a->facts;

        a->is_listing = false;
        app->listed = true;
        app->ready = a->listed_ready;
        app->wanted = app->by_pods ? app->pods : app->wanted;
        update_course_judge(&a->update, c->facts->now_s, app);
        /* If that pod became ready just before its node stops, the update would take a second one. */
        if (update_course_awaits(&a->update, a->own.position))
                add_missing(app, a->own.state, &a->own.replica);
        if (app->stateful && app->ready > 0 && app->pods < app->wanted && !wait_is_over(limit))
                refusal_read(c->kube, c->facts->now_s, app);
        app->over_quota &= !a->frees_quota;
}

/* Lists the namespace of the application at `first`, for all that need it. */
static int list_namespace(struct census *c, size_t first, const struct waiting *limit, struct error *e) {
        const struct survey_table *all = &c->facts->applications;
        const struct rule_application *own = all->v[first];
        struct survey_scope scope = { .namespace = own->id.namespace, .label = SET_LABEL, .limit = limit };
        int r;

        for (size_t i = first; i < all->n; i++) {
                struct application *a = all->v[i];

                a->is_listing = !strcmp(a->facts.id.namespace, scope.namespace) &&
                                rule_needs_pods(c->facts, &a->facts);
                if (a->is_listing && !a->has_set_label)
                        scope.label = NULL;
        }
        r = survey_pods(c->kube, scope, on_replica, c, e);
        for (size_t i = first; r == 0 && i < all->n; i++) {
                struct application *a = all->v[i];

                if (a->is_listing)
                        end_listing(c, a, limit);
        }
        return r;
}

/* Without a drain, a master also gets new pods while it is out. */
static int on_absent_pod(void *userdata, const struct survey_pod *pod) {
        const struct census *c = userdata;
        const struct absence *absence = &c->facts->record.v[c->slot];
        struct application *a = find(c, &pod->application);
        const bool is_stale = pod->started > 0 && pod->started < absence->stale_before_s;

        if (!a || pod->terminating || !(absence->out || is_stale))
                return 0;
        a->facts.stale |= is_stale;
        a->facts.slots |= INT64_C(1) << c->slot;
        return 0;
}

static int on_node(void *userdata, const struct survey_node *node) {
        struct rule_facts *f = userdata;

        f->node_away |= (node->cordoned || !node->ready) && strcmp(node->name, f->self.node) != 0;
        return 0;
}

static int read_others(struct census *c, struct error *e) {
        const struct waiting limit = wait_begin(LISTS_LIMIT_S * UINT64_C(1000000), 0);
        struct rule_facts *f = c->facts;
        bool lacks_node = false;
        int r = 0;

        for (c->slot = 0; r == 0 && f->applications.n > 0 && c->slot < ABSENCE_SLOTS; c->slot++) {
                const struct absence *a = &f->record.v[c->slot];
                const struct survey_scope scope = { .node = a->node, .cached = true };
                const bool is_master_out = a->out && !a->batch && !a->removal;

                if ((is_master_out || a->stale_before_s) && !absence_is_same(a, &f->self))
                        r = survey_pods(c->kube, scope, on_absent_pod, c, e);
        }
        for (size_t i = 0; r == 0 && i < f->applications.n; i++) {
                const struct rule_application *app = f->applications.v[i];

                if (!app->listed && rule_needs_pods(f, app))
                        r = list_namespace(c, i, &limit, e);
                lacks_node |= app->unschedulable > 0;
        }
        return r == 0 && lacks_node ? survey_nodes(c->kube, NULL, on_node, f, e) : r;
}

/* ---- the batch ---- */

static void add_share(const struct share *s, int sign) {
        s->application->facts.here += sign * s->ready;
        s->application->facts.unready_here += sign * s->unready;
}

/* Adds the shares from `begin` to `end`, which are those of one node, unless that node is postponed. */
static void admit(const struct census *c, struct sequence_node *node, size_t begin, size_t end) {
        for (size_t i = begin; i < end; i++) {
                struct share *s = c->shares.v[i];
                const struct update_course *update = &s->application->update;
                const struct rule_application *app = &s->application->facts;
                const bool is_shared = app->here + app->unready_here > 0;

                s->unready += update_course_awaits(update, s->restarting - update->first_ordinal);
                if (s->ready + s->unready == 0)
                        continue;
                add_share(s, 1);
                if (s->node > 0 && !rule_admits(c->facts, app, is_shared && node->drains))
                        node->postponed = true;
        }
        for (size_t i = begin; node->postponed && i < end; i++)
                add_share(c->shares.v[i], -1);
}

int replicas_survey(struct kube *k, struct sequence_node *nodes, size_t n_nodes, struct rule_facts *f,
                    struct error *e) {
        const struct waiting limit = wait_begin(NODES_LIMIT_S * UINT64_C(1000000), 0);
        CLEANUP(census_done) struct census c = { .kube = k, .facts = f, .is_batch = n_nodes > 1 };
        int r = 0;

        for (; c.node < n_nodes; c.node++) {
                const bool is_late = c.node > 0 && (r < 0 || wait_is_over(&limit));

                if (!is_late)
                        r = read_node(&c, nodes[c.node].name, e);
                nodes[c.node].postponed = is_late || (c.node > 0 && f->applications.n > ABSENCE_APPLICATIONS);
        }
        if (r == 0)
                r = read_others(&c, e);
        for (size_t i = 0; i < f->applications.n; i++)
                ((struct rule_application *)f->applications.v[i])->here = 0;
        for (size_t node = 0, begin = 0, end = 0; node < n_nodes; node++, begin = end) {
                while (end < c.shares.n && ((const struct share *)c.shares.v[end])->node == node)
                        end++;
                admit(&c, &nodes[node], begin, end);
        }
        return r;
}
