#include "agent/setup/init/addon_health.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/time_text.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include "agent/machine/runtime/log_tail.h"
#include "agent/setup/init/pod_network.h"
#include "agent/state/render/addon.h"
#include <errno.h>

enum { START_S = 120, LOG_MAX = 16 << 20, SELECTOR_SIZE = 254 };
enum { KUBE_PROXY, FLANNEL, COREDNS }; /* each needs those before it */

static const struct addon {
        const char *name, *selector;
        struct kube_ref ref;
        const char *uid; /* of the pods' owner, if the selector may match other pods too */
} addons[] = {
        [KUBE_PROXY] = { "kube-proxy",
                         "k8s-app%3Dkube-proxy",
                         { "apps/v1", "DaemonSet", "kube-system", "kube-proxy" },
                         NULL },
        [FLANNEL] = { "flannel",
                      "app%3Dflannel",
                      { "apps/v1", "DaemonSet", "kube-flannel", "kube-flannel-ds" },
                      NULL },
        [COREDNS] = { "CoreDNS",
                      "k8s-app%3Dkube-dns",
                      { "apps/v1", "Deployment", "kube-system", "coredns" },
                      NULL },
};

const char *addon_state_name(enum addon_state s) {
        static const char *const names[] = { "ready", "waiting", "starting", "failing" };

        return names[s];
}

static const char *text(const json_t *o, const char *outer, const char *inner) {
        return json_text(json_object_get(o, outer), inner);
}

static int number(const json_t *o, const char *outer, const char *inner) {
        return (int)json_integer_value(json_at(o, outer, inner));
}

/* ---- one pod ---- */

enum fault { FAULT_NONE, FAULT_NOT_READY, FAULT_CANNOT_START, FAULT_CRASH };

/* The strings are borrowed from the pod. */
struct pod {
        enum fault fault;
        time_t since;
        const char *name, *uid, *node, *container;
        const char *reason, *message;
        int exit_status, restarts;
};

/* A kubelet that has just started fails to create containers until it has listed the Services. */
static bool cannot_start(const struct pod *p) {
        if (strstr(p->message, "services have not yet been read"))
                return false;
        return strstr(p->reason, "Err") || strstr(p->reason, "Image");
}

/* One exit is not a crash loop, and a reboot terminates every container with the reason "Unknown". */
static void read_container(const json_t *c, struct pod *p) {
        const json_t *waiting = json_at(c, "state", "waiting"), *now = json_at(c, "state", "terminated");
        const json_t *before = json_at(c, "lastState", "terminated"), *last = now ?: before;
        bool twice = now && before && strcmp(json_text(now, "reason"), "Unknown") != 0 &&
                     strcmp(json_text(before, "reason"), "Unknown") != 0;

        p->container = json_text(c, "name");
        p->restarts = (int)json_int(c, "restartCount");
        p->exit_status = (int)json_int(last, "exitCode");
        p->reason = json_text(waiting, "reason");
        p->message = json_text(waiting, "message");
        if (!strcmp(p->reason, "CrashLoopBackOff") || (twice && p->exit_status != 0)) {
                p->fault = FAULT_CRASH;
                p->reason = strcmp(json_text(last, "reason"), "OOMKilled") ? "CrashLoopBackOff" : "OOMKilled";
                p->message = json_text(last, "message");
        } else if (cannot_start(p))
                p->fault = FAULT_CANNOT_START;
        else
                p->fault = FAULT_NOT_READY;
}

static const json_t *first_unready(const json_t *containers) {
        for (size_t i = 0; i < json_array_size(containers); i++)
                if (!json_flag(json_array_get(containers, i), "ready"))
                        return json_array_get(containers, i);
        return NULL;
}

/* A pod whose node is down, or that has no node, counts only if no other pod serves. */
static struct pod read_pod(const json_t *o, bool others_serve) {
        const json_t *container = first_unready(json_at(o, "status", "initContainerStatuses"))
                                          ?: first_unready(json_at(o, "status", "containerStatuses"));
        const json_t *ready = kube_condition(o, "Ready");
        struct pod p = { .name = text(o, "metadata", "name"),
                         .uid = text(o, "metadata", "uid"),
                         .node = text(o, "spec", "nodeName"),
                         .container = "",
                         .reason = "",
                         .message = json_text(kube_condition(o, "PodScheduled"), "message"),
                         .since = time_text_seconds(json_text(ready, "lastTransitionTime"))
                                          ?: time_text_seconds(text(o, "metadata", "creationTimestamp")) };

        if (json_at(o, "metadata", "deletionTimestamp") || !strcmp(text(o, "status", "phase"), "Failed") ||
            !strcmp(text(o, "status", "phase"), "Succeeded"))
                return p;
        if (container)
                read_container(container, &p);
        else if (!others_serve)
                p.fault = FAULT_NOT_READY;
        return p;
}

/* Among equal faults, a crash on this node comes first because its log is here, and then the oldest. */
static bool is_worse(const struct addon_query *q, const struct pod *a, const struct pod *b) {
        if (a->fault != b->fault)
                return a->fault > b->fault;
        return a->fault == FAULT_CRASH ? !strcmp(a->node, q->node) : a->since < b->since;
}

/* ---- causes ---- */

#define SET_CAUSE(h, ...) snprintf((h)->cause, sizeof((h)->cause), __VA_ARGS__)

static int keep_newest(void *userdata, const json_t *event, bool deleted) {
        json_t **newest = userdata;

        if (deleted || strcmp(json_text(event, "lastTimestamp"), json_text(*newest, "lastTimestamp")) < 0)
                return 0;
        json_decref(*newest);
        *newest = json_incref((json_t *)event);
        return 0;
}

/* Appends the object's newest warning, such as a sandbox that cannot be created or a probe that fails. A
 * normal start causes such warnings too, so they are shown only for an add-on that is failing. */
static int append_event(const struct addon_query *q, const struct addon *a, const char *object,
                        struct addon_health *h, struct error *e) {
        const struct kube_query events = { .ref = { "v1", "Event", a->ref.namespace, NULL },
                                           .warnings_of = object,
                                           .fields = "lastTimestamp message" };
        CLEANUP(jread_decref) json_t *newest = NULL;
        const size_t used = strlen(h->cause);
        int r;

        if (h->state != ADDON_FAILING)
                return 0;
        r = kube_query_each(q->kube, &events, keep_newest, &newest, NULL, e);
        const char *message = json_text(newest, "message"); /* a probe's output ends with a line break */

        if (newest)
                snprintf(h->cause + used, sizeof h->cause - used, ": %.*s", (int)strcspn(message, "\n"),
                         message);
        return r;
}

/* Reads the file itself, because the API server may be unable to reach the kubelet. */
static void read_log(const struct addon_query *q, const struct addon *a, const struct pod *p,
                     char out[LOG_TAIL_SIZE]) {
        CLEANUP(freep) char *log = NULL;
        char path[PATH_MAX];
        size_t size;

        if (!strchr(p->container, '/') &&
            snprintf(path, sizeof path, "%s/var/log/pods/%s_%s_%s/%s/%d.log", q->root, a->ref.namespace,
                     p->name, p->uid, p->container, p->restarts) < (int)sizeof path &&
            file_read(path, LOG_MAX, &log, &size) == 0)
                log_tail_pick(log, size, out);
}

static void describe_crash(const struct addon_query *q, const struct addon *a, const struct pod *p,
                           struct addon_health *h) {
        char line[LOG_TAIL_SIZE] = "";
        const char *detail;

        read_log(q, a, p, line);
        detail = *line ? line : p->message;
        SET_CAUSE(h,
                  "its pod on %.253s keeps exiting with status %d (%.20s)%s%.399s. See `kubectl -n %.63s "
                  "logs %.100s -c %.63s`",
                  p->node, p->exit_status, p->reason, *detail ? ": " : "", detail, a->ref.namespace, p->name,
                  p->container);
}

static int describe(const struct addon_query *q, const struct addon *a, const struct pod *p,
                    struct addon_health *h, struct error *e) {
        h->state =
                p->fault > FAULT_NOT_READY || q->now - p->since >= START_S ? ADDON_FAILING : ADDON_STARTING;
        if (p->fault == FAULT_CRASH)
                describe_crash(q, a, p, h);
        else if (p->fault == FAULT_CANNOT_START)
                SET_CAUSE(h, "its pod on %.253s cannot start (%.40s): %.600s", p->node, p->reason,
                          p->message);
        else if (!*p->node)
                SET_CAUSE(h, "pod %.253s is not scheduled%s%.600s", p->name, *p->message ? ": " : "",
                          p->message);
        else {
                SET_CAUSE(h, "pod %.253s on %.253s is not ready", p->name, p->node);
                return append_event(q, a, p->name, h, e);
        }
        return 0;
}

/* ---- one add-on ---- */

struct pod_search {
        const struct addon_query *query;
        const char *owner; /* its UID, or NULL for any */
        bool others_serve;
        struct pod worst;
        json_t *object; /* owns the strings of `worst` */
};

static void pod_search_done(struct pod_search *s) {
        json_decref(s->object);
}

static int keep_worst(void *userdata, const json_t *o, bool deleted) {
        struct pod_search *s = userdata;
        const struct pod p = read_pod(o, s->others_serve);

        if (s->owner && !json_find(json_at(o, "metadata", "ownerReferences"), "uid", s->owner))
                return 0;
        if (deleted || !is_worse(s->query, &p, &s->worst))
                return 0;
        json_decref(s->object);
        s->object = json_incref((json_t *)o);
        s->worst = p;
        return 0;
}

static int read_pods(const struct addon_query *q, const struct addon *a, struct addon_health *h,
                     struct error *e) {
        const struct kube_query pods = {
                .ref = { "v1", "Pod", a->ref.namespace, NULL },
                .label = a->selector,
                .fields = "metadata{name uid creationTimestamp deletionTimestamp ownerReferences{uid}} "
                          "spec{nodeName} status{phase conditions initContainerStatuses containerStatuses}",
        };
        CLEANUP(pod_search_done)
        struct pod_search s = {
                .query = q, .owner = a->uid, .others_serve = h->ready > 0, .worst = read_pod(NULL, true)
        };
        int r = kube_query_each(q->kube, &pods, keep_worst, &s, NULL, e);

        if (s.worst.fault != FAULT_NONE)
                return describe(q, a, &s.worst, h, e);
        if (r < 0 || h->ready > 0)
                return r;
        h->state = q->now - h->created >= START_S ? ADDON_FAILING : ADDON_STARTING;
        SET_CAUSE(h, "%s %s/%s has no pods", a->ref.kind, a->ref.namespace, a->ref.name);
        return append_event(q, a, a->ref.name, h, e);
}

static int read_workload(const struct addon_query *q, const struct addon *a, const json_t *o,
                         struct addon_health *h, struct error *e) {
        bool daemons = !strcmp(a->ref.kind, "DaemonSet");

        *h = (struct addon_health){ .created = time_text_seconds(text(o, "metadata", "creationTimestamp")),
                                    .ready = number(o, "status", daemons ? "numberReady" : "readyReplicas"),
                                    .desired = daemons ? number(o, "status", "desiredNumberScheduled")
                                                       : number(o, "spec", "replicas") };
        snprintf(h->name, sizeof h->name, "%s", a->name);
        /* A DaemonSet wants no pods until its controller has seen it. */
        if (daemons && h->desired == 0 && number(o, "status", "observedGeneration") == 0)
                h->desired = 1;
        if (h->ready >= h->desired)
                return 0;
        return read_pods(q, a, h, e);
}

/* ---- all add-ons ---- */

static int add(const struct addon_query *q, const struct addon *a, const json_t *o, struct addon_healths *all,
               struct error *e) {
        int r = read_workload(q, a, o, &all->v[all->n], e);

        all->n += r == 0;
        return r;
}

static int add_if_installed(const struct addon_query *q, const struct addon *a, struct addon_healths *all,
                            struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        int r = kube_get(q->kube, &a->ref, &o, e);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        return add(q, a, o, all, e);
}

static bool is_built_in(const struct kube_ref *ref) {
        for (size_t i = 0; i < COREDNS; i++)
                if (!strcmp(ref->namespace, addons[i].ref.namespace) &&
                    !strcmp(ref->name, addons[i].ref.name))
                        return true;
        return false;
}

/* Writes the labels that fit. Valid labels need no URL escaping. */
static const char *selector_of(const json_t *daemon_set, char out[SELECTOR_SIZE]) {
        json_t *labels = json_object_get(json_at(daemon_set, "spec", "selector"), "matchLabels");
        const json_t *value;
        const char *key;

        *out = '\0';
        json_object_foreach(labels, key, value) {
                if (strlen(out) + strlen(key) + json_string_length(value) + sizeof ",%3D" <= SELECTOR_SIZE)
                        text_append(out, SELECTOR_SIZE, "%s%s%%3D%s", *out ? "," : "", key,
                                    json_text(labels, key));
        }
        return out;
}

/* Leaves room for CoreDNS. Tenants can make the list too slow, which must not hide the other add-ons. */
static int add_other_networks(const struct addon_query *q, struct addon_healths *all, struct error *e) {
        CLEANUP(jread_decref) json_t *list = NULL;
        int r = 0;

        if (pod_network_list(q->kube, &list, &(struct error){ 0 }) < 0)
                return 0;
        for (size_t i = 0; r == 0 && i < json_array_size(list) && all->n < ADDONS_MAX - 1; i++) {
                const json_t *o = json_array_get(list, i);
                const struct kube_ref ref = { "apps/v1", "DaemonSet", text(o, "metadata", "namespace"),
                                              text(o, "metadata", "name") };
                char selector[SELECTOR_SIZE];
                const struct addon a = { ref.name, selector_of(o, selector), ref,
                                         text(o, "metadata", "uid") };

                if (!is_built_in(&ref))
                        r = add(q, &a, o, all, e);
        }
        return r;
}

/* Returns the name of the add-on in the most urgent state, from the position `first` on, or NULL. */
static const char *most_urgent(const struct addon_healths *all, size_t first) {
        const struct addon_health *worst = NULL;

        for (size_t i = first; i < all->n; i++)
                if (!worst || all->v[i].state > worst->state)
                        worst = &all->v[i];
        return worst ? worst->name : NULL;
}

/* CoreDNS cannot start without a pod network. That is not a failure if the operator has to install one. */
static int explain_by_network(const struct addon_query *q, const char *network, struct addon_health *h,
                              struct error *e) {
        CLEANUP(jread_decref) json_t *node = NULL;
        int r = kube_get(q->kube, &(struct kube_ref){ "v1", "Node", NULL, q->node }, &node, e);

        if (r < 0 || !strstr(json_text(kube_condition(node, "Ready"), "message"), "NetworkPluginNotReady"))
                return r == -ENOENT ? 0 : r;
        if (network)
                SET_CAUSE(h, "the pod network (%.253s) is not ready", network);
        else {
                h->state = ADDON_WAITING;
                SET_CAUSE(h, "it starts when you have installed a pod network");
        }
        return 0;
}

static int add_dns(const struct addon_query *q, const char *network, struct addon_healths *all,
                   struct error *e) {
        struct addon_health *h = &all->v[all->n]; /* stays ADDON_READY if CoreDNS is not installed */
        int r = add_if_installed(q, &addons[COREDNS], all, e);

        if (r < 0 || h->state == ADDON_READY || h->ready > 0)
                return r;
        return explain_by_network(q, network, h, e);
}

int addon_health_read(const struct addon_query *q, struct addon_healths *ret, struct error *e) {
        size_t first_network;
        int r;

        *ret = (struct addon_healths){ 0 };
        if ((r = add_if_installed(q, &addons[KUBE_PROXY], ret, e)) < 0)
                return r;
        first_network = ret->n;
        if ((r = add_if_installed(q, &addons[FLANNEL], ret, e)) < 0 ||
            (r = add_other_networks(q, ret, e)) < 0)
                return r;
        return add_dns(q, most_urgent(ret, first_network), ret, e);
}

int addon_health_read_policies(const struct addon_query *q, const json_t *daemon_set,
                               struct addon_health *ret, struct error *e) {
        const struct addon a = { "kube-network-policies", "app%3Dkube-network-policies", addon_policies_ref,
                                 text(daemon_set, "metadata", "uid") };

        return read_workload(q, &a, daemon_set, ret, e);
}
