#include "agent/lifecycle/features/profile/pod_security.h"
#include "agent/base/clients/kube_watch.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/rollout/core/finding.h"
#include "templates/words.h"
#include <errno.h>

#define ENFORCE_LABEL       "pod-security.kubernetes.io/enforce"
#define APPARMOR_ANNOTATION "container.apparmor.security.beta.kubernetes.io/"

#define EXEMPT "kube-system kube-flannel" /* as in templates/admission.yaml */
#define CAPABILITIES                                                                                         \
        "AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE SETFCAP SETGID SETPCAP "   \
        "SETUID SYS_CHROOT"
#define SELINUX_TYPES      "container_t container_init_t container_kvm_t"
#define SELINUX_TYPES_1_31 "container_engine_t"
#define SYSCTLS                                                                                              \
        "kernel.shm_rmid_forced net.ipv4.ip_local_port_range net.ipv4.ip_local_reserved_ports "              \
        "net.ipv4.ip_unprivileged_port_start net.ipv4.ping_group_range net.ipv4.tcp_fin_timeout "            \
        "net.ipv4.tcp_keepalive_intvl net.ipv4.tcp_keepalive_probes net.ipv4.tcp_keepalive_time "            \
        "net.ipv4.tcp_syncookies"
#define SYSCTLS_1_32 "net.ipv4.tcp_rmem net.ipv4.tcp_wmem"

struct check {
        unsigned minor;
        bool user_namespace;
        char *out;
};

static bool has_word(const char *words, const char *word) {
        return word && words_have(words, word);
}

static void note(const struct check *c, bool violates, const char *reason) {
        if (violates && !strstr(c->out, reason))
                text_append(c->out, POD_SECURITY_TEXT, "%s%s", *c->out ? ", " : "", reason);
}

static bool is_unconfined(const json_t *context, const char *profile) {
        return !strcmp(json_text(json_object_get(context, profile), "type"), "Unconfined");
}

/* Checks the fields that the security contexts of pods and containers have in common. */
static void check_context(const struct check *c, const json_t *context) {
        const json_t *selinux = json_object_get(context, "seLinuxOptions");
        const char *type = json_text(selinux, "type");

        note(c, json_is_true(json_at(context, "windowsOptions", "hostProcess")), "hostProcess");
        note(c, is_unconfined(context, "seccompProfile"), "seccompProfile");
        note(c, is_unconfined(context, "appArmorProfile"), "AppArmor profile");
        note(c,
             *json_text(selinux, "user") || *json_text(selinux, "role") ||
                     (*type && !has_word(SELINUX_TYPES, type) &&
                      !(c->minor >= 31 && has_word(SELINUX_TYPES_1_31, type))),
             "seLinuxOptions");
}

static void check_handlers(const struct check *c, const json_t *container) {
        const json_t *const handlers[] = { json_object_get(container, "livenessProbe"),
                                           json_object_get(container, "readinessProbe"),
                                           json_object_get(container, "startupProbe"),
                                           json_at(container, "lifecycle", "postStart"),
                                           json_at(container, "lifecycle", "preStop") };

        for (size_t i = 0; i < ARRAY_SIZE(handlers) && c->minor >= 34; i++)
                note(c,
                     *json_text(json_object_get(handlers[i], "httpGet"), "host") ||
                             *json_text(json_object_get(handlers[i], "tcpSocket"), "host"),
                     "probe or lifecycle host");
}

static void check_container(const struct check *c, const json_t *container) {
        const json_t *context = json_object_get(container, "securityContext"), *item;
        size_t i;

        note(c, json_flag(context, "privileged"), "privileged");
        json_array_foreach(json_at(context, "capabilities", "add"), i, item) {
                note(c, !has_word(CAPABILITIES, json_string_value(item)), "capabilities");
        }
        json_array_foreach(json_object_get(container, "ports"), i, item) {
                note(c, json_int(item, "hostPort") != 0, "hostPort");
        }
        note(c,
             !strcmp(json_text(context, "procMount"), "Unmasked") && !(c->minor >= 35 && c->user_namespace),
             "procMount");
        check_context(c, context);
        check_handlers(c, container);
}

static void check_annotations(const struct check *c, const json_t *annotations) {
        const json_t *value;
        const char *key;

        json_object_foreach((json_t *)annotations, key, value) {
                note(c,
                     !strncmp(key, APPARMOR_ANNOTATION, strlen(APPARMOR_ANNOTATION)) &&
                             has_word("unconfined", json_string_value(value)),
                     "AppArmor profile");
        }
}

bool pod_security_rejects(const json_t *pod, unsigned minor, char out[POD_SECURITY_TEXT]) {
        static const char *const namespaces[] = { "hostNetwork", "hostPID", "hostIPC" };
        static const char *const lists[] = { "containers", "initContainers", "ephemeralContainers" };
        const json_t *spec = json_object_get(pod, "spec"), *item;
        const struct check c = { minor, json_is_false(json_object_get(spec, "hostUsers")), out };
        size_t i;

        *out = '\0';
        for (size_t k = 0; k < ARRAY_SIZE(namespaces); k++)
                note(&c, json_flag(spec, namespaces[k]), namespaces[k]);
        json_array_foreach(json_object_get(spec, "volumes"), i, item) {
                note(&c, json_object_get(item, "hostPath") != NULL, "hostPath");
        }
        json_array_foreach(json_at(spec, "securityContext", "sysctls"), i, item) {
                const char *name = json_text(item, "name");

                note(&c, !has_word(SYSCTLS, name) && !(minor >= 32 && has_word(SYSCTLS_1_32, name)),
                     "sysctls");
        }
        check_context(&c, json_object_get(spec, "securityContext"));
        check_annotations(&c, json_at(pod, "metadata", "annotations"));
        for (size_t k = 0; k < ARRAY_SIZE(lists); k++)
                for (i = 0; i < json_array_size(json_object_get(spec, lists[k])); i++)
                        check_container(&c, json_array_get(json_object_get(spec, lists[k]), i));
        return *out != '\0';
}

/* ---- the cluster ---- */

struct search {
        unsigned minor;
        json_t *labeled;   /* the namespaces with a level of their own, as keys */
        json_t *workloads; /* {KEY: {"pod", "owner", "reasons", "count"}} */
        json_t *owners;    /* the workloads that those pods stand for, as keys */
        const char *kind;  /* of the workloads that are being listed */
        json_t *findings;
};

static int on_namespace(void *userdata, const json_t *object, bool deleted) {
        const json_t *metadata = json_object_get(object, "metadata");
        const struct search *s = userdata;

        if (deleted || !json_at(metadata, "labels", ENFORCE_LABEL))
                return 0;
        return json_object_set_new(s->labeled, json_text(metadata, "name"), json_true()) < 0 ? -ENOMEM : 0;
}

static bool is_enforced(const struct search *s, const char *namespace) {
        return !has_word(EXEMPT, namespace) && !json_object_get(s->labeled, namespace);
}

/* Records the pod's workload. The name of a Deployment's ReplicaSet ends with the hash of the template. */
static int note_owner(const struct search *s, const json_t *metadata, const json_t *owner) {
        const char *name = json_text(owner, "name"), *dash = strrchr(name, '-');
        bool deployed = dash && !strcmp(dash + 1,
                                        json_text(json_object_get(metadata, "labels"), "pod-template-hash"));
        char key[KUBE_SUBJECT_SIZE];

        snprintf(key, sizeof key, "%s %s/%.*s", deployed ? "Deployment" : json_text(owner, "kind"),
                 json_text(metadata, "namespace"), deployed ? (int)(dash - name) : (int)strlen(name), name);
        return json_object_set_new(s->owners, key, json_true());
}

/* A finished pod matters only as the evidence of what a controller without a known template creates. */
static bool is_past(const json_t *pod, const json_t *owner) {
        return has_word("Succeeded Failed", kube_string(pod, "status", "phase", NULL)) &&
               (!owner || has_word("v1 apps/v1 batch/v1", json_text(owner, "apiVersion")));
}

static int on_pod(void *userdata, const json_t *pod, bool deleted) {
        const json_t *metadata = json_object_get(pod, "metadata");
        const json_t *owner = json_array_get(json_object_get(metadata, "ownerReferences"), 0);
        const char *namespace = json_text(metadata, "namespace"), *name = json_text(metadata, "name");
        char reasons[POD_SECURITY_TEXT], key[1024];
        const struct search *s = userdata;
        json_t *count;

        if (deleted || !is_enforced(s, namespace) || is_past(pod, owner) ||
            !pod_security_rejects(pod, s->minor, reasons))
                return 0;
        if (note_owner(s, metadata, owner) < 0)
                return -ENOMEM;
        snprintf(key, sizeof key, "%s/%s/%s/%s", namespace, json_text(owner, "kind"),
                 owner ? json_text(owner, "name") : name, reasons);
        if ((count = json_at(s->workloads, key, "count")))
                return json_integer_set(count, json_integer_value(count) + 1);
        return json_object_set_new(
                       s->workloads, key,
                       json_pack("{s:o, s:o, s:s, s:i}", "pod", json_sprintf("%s/%s", namespace, name),
                                 "owner",
                                 json_sprintf("%s %s", json_text(owner, "kind"), json_text(owner, "name")),
                                 "reasons", reasons, "count", 1)) < 0
                       ? -ENOMEM
                       : 0;
}

static void report(const json_t *workload, json_t *findings) {
        json_int_t more = json_int(workload, "count") - 1;
        char others[400] = "";

        if (more > 0)
                snprintf(others, sizeof others, " and %lld more of %s", (long long)more,
                         json_text(workload, "owner"));
        finding_add(findings, FINDING_WARNING, "Pod Security would reject pod %s%s: %s",
                    json_text(workload, "pod"), others, json_text(workload, "reasons"));
}

/* Skips finished Jobs, and the ReplicaSets and Jobs whose owner has the current template. */
static bool creates_pods(const json_t *workload) {
        const json_t *owner = json_array_get(json_at(workload, "metadata", "ownerReferences"), 0), *condition;
        size_t i;

        json_array_foreach(json_at(workload, "status", "conditions"), i, condition) {
                if (has_word("Complete Failed", json_text(condition, "type")) &&
                    !strcmp(json_text(condition, "status"), "True"))
                        return false;
        }
        return !owner || !has_word("Deployment CronJob", json_text(owner, "kind"));
}

/* These provisioners meet the baseline themselves, but start a short-lived pod with a hostPath for each
 * volume. */
static bool starts_helper_pods(const json_t *template) {
        const char *image = json_text(json_array_get(json_at(template, "spec", "containers"), 0), "image");

        return strstr(image, "local-path-provisioner") || strstr(image, "provisioner-localpv");
}

static int on_workload(void *userdata, const json_t *workload, bool deleted) {
        const json_t *metadata = json_object_get(workload, "metadata"),
                     *job = json_at(workload, "spec", "jobTemplate");
        const json_t *template = json_at(job ? job : workload, "spec", "template");
        const char *namespace = json_text(metadata, "namespace");
        char reasons[POD_SECURITY_TEXT], name[KUBE_SUBJECT_SIZE];
        const struct search *s = userdata;

        snprintf(name, sizeof name, "%s %s/%s", s->kind, namespace, json_text(metadata, "name"));
        if (deleted || !is_enforced(s, namespace) || json_object_get(s->owners, name) ||
            !creates_pods(workload))
                return 0;
        if (pod_security_rejects(template, s->minor, reasons))
                finding_add(s->findings, FINDING_WARNING, "Pod Security would reject the pods of %s: %s",
                            name, reasons);
        else if (starts_helper_pods(template))
                finding_add(
                        s->findings, FINDING_WARNING,
                        "Pod Security would reject the helper pods with which %s creates volumes: hostPath",
                        name);
        return 0;
}

static int check_templates(struct kube *k, struct search *s, struct error *e) {
        static const char *const kinds[][2] = {
                { "apps/v1", "Deployment" },       { "apps/v1", "StatefulSet" }, { "apps/v1", "DaemonSet" },
                { "apps/v1", "ReplicaSet" },       { "batch/v1", "CronJob" },    { "batch/v1", "Job" },
                { "v1", "ReplicationController" },
        };
        int r = 0;

        for (size_t i = 0; i < ARRAY_SIZE(kinds) && r == 0; i++) {
                s->kind = kinds[i][1];
                r = kube_each(k, &(struct kube_ref){ .api_version = kinds[i][0], .kind = s->kind },
                              on_workload, s, NULL, e);
        }
        return r;
}

int pod_security_check(struct kube *k, unsigned minor, json_t *findings, struct error *e) {
        CLEANUP(jread_decref)
        json_t *labeled = json_object(), *workloads = json_object(), *owners = json_object();
        struct search s = { minor, labeled, workloads, owners, NULL, findings };
        const size_t before = json_array_size(findings);
        const json_t *workload;
        const char *key;
        int r;

        if ((r = kube_each(k, &(struct kube_ref){ .api_version = "v1", .kind = "Namespace" }, on_namespace,
                           &s, NULL, e)) < 0 ||
            (r = kube_each(k, &(struct kube_ref){ .api_version = "v1", .kind = "Pod" }, on_pod, &s, NULL,
                           e)) < 0)
                return r;
        json_object_foreach(workloads, key, workload) {
                report(workload, findings);
        }
        if ((r = check_templates(k, &s, e)) < 0)
                return r;
        if (json_array_size(findings) > before)
                finding_add(findings, FINDING_WARNING,
                            "existing pods keep running, but new ones cannot be created. To allow them, run "
                            "`kubectl label namespace NAME " ENFORCE_LABEL "=privileged`");
        return 0;
}
