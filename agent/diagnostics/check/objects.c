#include "agent/diagnostics/check/objects.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/clients/kube_apply.h"
#include "agent/base/clients/kube_raw.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/ports.h"
#include "agent/state/render/values.h"
#include <errno.h>

static const char *const roles[CHECK_ROLES] = { "server", "isolated", "client", "host" };

struct check_pod_name check_pod_name(const struct check_survey *s, size_t node, enum check_role role) {
        struct check_pod_name name;

        snprintf(name.v, sizeof name.v, "%s-%s-%u", s->name, roles[role], (unsigned)node);
        return name;
}

static int render(const char *template, const struct tmpl_pair *pairs, json_t **ret, struct error *e) {
        CLEANUP(jread_decref) json_t *all = NULL;
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r;

        if ((r = render_objects(template, pairs, &text, &size, e)) < 0 ||
            (r = kube_objects_parse(text, size, template, &all, e)) < 0)
                return r;
        *ret = json_incref(json_array_get(all, 0));
        return 0;
}

static int create_when_admitted(struct check_objects *o, const json_t *object, json_t **ret,
                                struct error *e) {
        struct error why;
        int r;

        do {
                r = kube_create(o->kube, object, ret, e);
                if (r == 0 || !admission_webhook_is_down(e))
                        return r;
        } while (!*o->stop && wait_more(&o->startup));
        why = *e;
        return error_set(e, EXIT_FAILED,
                         "an admission webhook is down, so the tests cannot run. Check its pods, and the "
                         "path from this master to its Service. %s",
                         why.message);
}

static int create(struct check_objects *o, json_t *object, json_t **ret, struct error *e) {
        struct kube_ref ref;
        int r;

        if (*o->job_uid &&
            json_object_set_new(json_object_get(object, "metadata"), "ownerReferences",
                                json_pack("[{s:s, s:s, s:s, s:s}]", "apiVersion", "batch/v1", "kind", "Job",
                                          "name", o->survey->name, "uid", o->job_uid)) < 0)
                return error_memory(e);
        if ((r = create_when_admitted(o, object, ret, e)) != -EEXIST)
                return r;
        /* The name is random, so the response to an earlier attempt was lost. */
        return (r = kube_ref_of(object, &ref, e)) < 0 ? r : kube_get(o->kube, &ref, ret, e);
}

static int create_from(struct check_objects *o, const char *template, const struct tmpl_pair *pairs,
                       json_t **ret, struct error *e) {
        CLEANUP(jread_decref) json_t *object = NULL;
        int r = render(template, pairs, &object, e);

        return r < 0 ? r : create(o, object, ret, e);
}

int check_objects_create(struct check_objects *o, const char *image, struct error *e) {
        CLEANUP(jread_decref) json_t *job = NULL, *service = NULL;
        char lifetime[16];
        const struct tmpl_pair pairs[] = {
                { "name", o->survey->name },
                { "lifetime", lifetime },
                { "image", image },
                { "port", PORT_TEXT(CHECK_PORT) },
                { "allowed_port", PORT_TEXT(CHECK_CLOSED_PORT) },
                { 0 },
        };
        int r;

        snprintf(lifetime, sizeof lifetime, "%u", o->lifetime_s);
        if ((r = create_from(o, "check-job", pairs, &job, e)) < 0)
                return r;
        snprintf(o->job_uid, sizeof o->job_uid, "%s", json_text(json_object_get(job, "metadata"), "uid"));
        if ((r = create_from(o, "check-account", pairs, NULL, e)) < 0 ||
            (r = create_from(o, "check-service", pairs, &service, e)) < 0)
                return r;
        o->survey->service = check_read_addresses(json_at(service, "spec", "clusterIPs"));
        if (o->survey->policies < CHECK_POLICIES_EXPECTED)
                return 0;
        return create_from(o, "check-policy", pairs, NULL, e);
}

static int render_pod(const struct check_objects *o, size_t node, enum check_role role, json_t **ret,
                      struct error *e) {
        const struct check_pod_name name = check_pod_name(o->survey, node, role);
        const struct check_node *n = &o->survey->nodes[node];
        char lifetime[16];
        const struct tmpl_pair pairs[] = {
                { "name", o->survey->name },
                { "pod", name.v },
                { "role", roles[role] },
                { "client", role == CHECK_CLIENT ? "yes" : NULL },
                { "host", role == CHECK_HOST ? "yes" : NULL },
                { "node", n->name },
                { "image", n->image },
                { "lifetime", lifetime },
                { "loader", n->platform->loader },
                { "multiarch", n->platform->multiarch },
                { "lib64", n->platform->lib64 },
                { 0 },
        };

        snprintf(lifetime, sizeof lifetime, "%u", o->lifetime_s);
        return render("check-pod", pairs, ret, e);
}

static int set_arguments(json_t *containers, const struct check_pod *p, enum check_role role) {
        json_t *command = json_object_get(json_array_get(containers, 0), "command");

        if (check_role_serves(role))
                return json_array_append_new(command, json_string("--serve"));
        for (const struct check_probe *q = p->probes; q < p->probes + p->n_probes; q++)
                if (json_array_append_new(command, json_string(check_kind_names[q->kind])) < 0 ||
                    json_array_append_new(command, json_string(q->target)) < 0 ||
                    json_array_append_new(command, json_sprintf("%u", q->port)) < 0)
                        return -ENOMEM;
        return json_array_remove(containers, 1); /* pause */
}

int check_objects_add_pod(struct check_objects *o, size_t node, enum check_role role, struct error *e) {
        struct check_pod *p = &o->survey->nodes[node].pods[role];
        CLEANUP(jread_decref) json_t *pod = NULL;
        int r = render_pod(o, node, role, &pod, e);

        if (r < 0)
                return r;
        if (set_arguments(json_at(pod, "spec", "containers"), p, role) < 0)
                return error_memory(e);
        p->state = CHECK_POD_PENDING;
        if ((r = create(o, pod, NULL, e)) != -EPERM && r != -EINVAL)
                return r;
        p->state = CHECK_POD_REJECTED;
        snprintf(p->reason, sizeof p->reason, "%.*s", CHECK_REASON_SIZE - 1, e->message);
        return 0;
}

int check_objects_refresh(struct check_objects *o, struct error *e) {
        const struct kube_ref ref = { "v1", "Pod", CHECK_NAMESPACE, NULL };
        CLEANUP(jread_decref) json_t *pods = NULL;
        struct check_survey *s = o->survey;
        int r = kube_list_cached(o->kube, &ref, "triarch.dev/check", s->name, &pods, e);
        const json_t *pod;
        size_t i;

        json_array_foreach(pods, i, pod) {
                const char *name = json_text(json_object_get(pod, "metadata"), "name");

                for (size_t node = 0; node < s->n_nodes; node++)
                        for (enum check_role role = 0; role < CHECK_ROLES; role++)
                                if (!strcmp(name, check_pod_name(s, node, role).v))
                                        check_read_pod(&s->nodes[node].pods[role], pod);
        }
        return r;
}

void check_objects_explain(struct check_objects *o, size_t node, enum check_role role) {
        struct check_pod *p = &o->survey->nodes[node].pods[role];
        CLEANUP(jread_decref) json_t *list = NULL;
        CLEANUP(freep) char *text = NULL;
        const json_t *event;
        char path[256];
        size_t i;

        snprintf(path, sizeof path,
                 "/api/v1/namespaces/" CHECK_NAMESPACE
                 "/events?fieldSelector=type%%3DWarning,involvedObject.name%%3D%s",
                 check_pod_name(o->survey, node, role).v);
        if (kube_get_raw(o->kube, path, &text, &(struct error){ 0 }) < 0)
                return;
        list = jread_parse(text, strlen(text));
        json_array_foreach(json_object_get(list, "items"), i, event) {
                snprintf(p->reason, sizeof p->reason, "%s", json_text(event, "message"));
        }
        if (strstr(p->reason, "hostPath type check failed")) /* a system without glibc */
                p->state = CHECK_POD_NO_PROGRAM;
}

static int delete_one(struct check_objects *o, const char *version, const char *kind, const char *name,
                      struct error *e) {
        int r = kube_delete_now(o->kube, &(struct kube_ref){ version, kind, CHECK_NAMESPACE, name }, e);

        return r == -ENOENT ? 0 : r;
}

static int delete_dependents(struct check_objects *o, struct error *e) {
        const struct check_survey *s = o->survey;
        int r = delete_one(o, "v1", "Service", s->name, e);

        for (size_t node = 0; node < s->n_nodes; node++)
                for (enum check_role role = 0; r == 0 && role < CHECK_ROLES; role++)
                        if (s->nodes[node].pods[role].state != CHECK_POD_ABSENT)
                                r = delete_one(o, "v1", "Pod", check_pod_name(s, node, role).v, e);
        if (r == 0 && s->policies >= CHECK_POLICIES_EXPECTED)
                r = delete_one(o, "networking.k8s.io/v1", "NetworkPolicy", s->name, e);
        return r < 0 ? r : delete_one(o, "v1", "ServiceAccount", s->name, e);
}

/* The Job alone would be enough, but the garbage collector takes its time, and may be what is broken. */
int check_objects_delete(struct check_objects *o, struct error *e) {
        const int dependents = delete_dependents(o, e);
        const int job = delete_one(o, "batch/v1", "Job", o->survey->name, e);

        return job < 0 ? job : dependents;
}
