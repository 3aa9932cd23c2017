/* The checks for conditions on this master that block a change, other than drift in its files. */
#include "agent/base/common/tcp_table.h"
#include "agent/base/config/image_tags.h"
#include "agent/lifecycle/node/package.h"
#include "agent/lifecycle/rollout/propose/preview_check.h"
#include "agent/machine/runtime/cri.h"
#include "agent/setup/preflight/checks.h"
#include "agent/state/generation/fields.h"
#include "templates/gates.h"
#include "templates/removed.h"
#include <linux/magic.h>
#include <sys/vfs.h>

enum { WHY = 320, CLIENTS = 8 };

static int ask_runtime(const struct config *c, struct cri_version *ret, struct error *e) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        int r = cri_new(c->cri_socket, &cri, e);

        return r < 0 ? r : cri_version(cri, ret, e);
}

static json_t *tag_of(const char *name) {
        CLEANUP(static_pod_done) struct static_pod pod;
        struct static_pod_image image;
        bool known = static_pod_load("", name, &pod, NULL) == 0 && static_pod_image(&pod, &image) == 0;

        return finding_string(known ? image.tag : "");
}

json_t *preview_check_versions(const struct config *own) {
        char kubelet[KUBELET_VERSION], runtime[160] = "";
        struct cri_version v;
        struct error unused;

        if (ask_runtime(own, &v, &unused) == 0)
                snprintf(runtime, sizeof runtime, "%s %s", v.name, v.version);
        return json_pack("{s:o, s:o, s:o, s:o}", "apiServer", tag_of("kube-apiserver"), "etcd",
                         tag_of("etcd"), "kubelet", finding_string(package_installed(kubelet)), "runtime",
                         finding_string(runtime));
}

/* ---- what the new version has removed ---- */

#define BY_APPLY ". Make this change with `triarch config apply` before the upgrade"

/* Checks every entry in a list of feature gates, not only the first. */
static void check_argument(const char *where, const char *component, const char *version, const char *name,
                           const char *value, const char *how, json_t *findings) {
        const char *s = value;
        char why[WHY];

        do {
                char one[256];

                snprintf(one, sizeof one, "%.*s", (int)strcspn(s, ","), s);
                if (tmpl_removed_arg(component, version, name, one, why, sizeof why) ||
                    (!strcmp(component, "kubelet") && !strcmp(name, "feature-gates") &&
                     tmpl_locked_gate(version, one, why, sizeof why)))
                        finding_add(findings, FINDING_ERROR, "%s: %s%s", where, why, how);
        } while ((s = strchr(s, ',')) && *++s);
}

void preview_check_flags(const char *file, const char *text, const char *version, json_t *findings) {
        CLEANUP(freep) char *copy = strdup(text);
        char *lines = NULL;

        for (char *line = copy ? strtok_r(copy, "\n", &lines) : NULL; line;
             line = strtok_r(NULL, "\n", &lines)) {
                char *words = NULL, *equals = strchr(line, '='), *name = NULL;

                if (!equals || line[strspn(line, " \t")] == '#')
                        continue;
                for (char *w = strtok_r(equals + 1, " \t\r\"'", &words); w;
                     w = strtok_r(NULL, " \t\r\"'", &words)) {
                        char *value = w;

                        if (!strncmp(w, "--", 2)) {
                                name = w + 2;
                                value = strchrnul(name, '=');
                                if (*value)
                                        *value++ = '\0';
                        }
                        if (name)
                                check_argument(file, "kubelet", version, name, value, "", findings);
                }
        }
}

static void check_pod(const struct config *next, const char *name, const char *text, json_t *findings) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        char flag[64], tag[RENDERED_TAG], why[WHY];
        const char *value;

        if (static_pod_parse(text, strlen(text), name, &pod, NULL) < 0)
                return;
        for (size_t i = 0; (value = static_pod_nth(&pod, i, flag)); i++) {
                if (!*flag && !strncmp(value, "--", 2)) /* a patch may add a flag without a value */
                        snprintf(flag, sizeof flag, "%s", value + 2);
                if (strcmp(name, "etcd") != 0)
                        check_argument(name, name, next->kubernetes_version, flag, value, BY_APPLY, findings);
                else if (tmpl_removed_etcd_arg(rendered_etcd_tag(next, tag), flag, why, sizeof why))
                        finding_add(findings, FINDING_ERROR, "etcd: %s" BY_APPLY, why);
        }
}

void preview_check_gates(const char *where, const char *text, const char *version, const char *how,
                         json_t *findings) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const struct ynode *gates = NULL;
        char why[WHY];

        if (text && ydocs_parse(text, strlen(text), "", &docs, NULL) == 0 && docs.n)
                gates = ynode_get(docs.items[0], "featureGates");
        for (size_t i = 0; gates && gates->kind == YNODE_MAP && i < gates->n; i++)
                if (tmpl_gate_entry_refused(version, gates->keys[i]->value, gates->items[i], why, sizeof why))
                        finding_add(findings, FINDING_ERROR, "%sfeatureGates: %s%s", where, why, how);
}

/* Checks the files as they would be rendered. This covers extra arguments and patches alike, and excludes
 * flags that triarch itself no longer sets. */
static void check_removed(const struct config *now, const struct config *next, json_t *findings) {
        static const char *const files[] = { "/etc/default/kubelet", "/etc/sysconfig/kubelet" };
        CLEANUP(freep) char *kubelet = NULL;
        const char *version = next->kubernetes_version;
        struct error unused;

        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++) {
                CLEANUP(freep) char *text = NULL;

                if (rendered_file(next, now, plan_part_name(p), &text, &unused) == 0 && text)
                        check_pod(next, plan_part_name(p), text, findings);
        }
        (void)rendered_file(next, now, "kubelet-config", &kubelet, &unused);
        preview_check_gates("KubeletConfiguration.", kubelet, version, BY_APPLY, findings);
        preview_check_gates("KubeProxyConfiguration.", next->kube_proxy_config_text, version, BY_APPLY,
                            findings);
        for (size_t i = 0; i < next->kubelet_extra_args.n; i++)
                check_argument("kubeletExtraArgs", "kubelet", version, next->kubelet_extra_args.items[i].name,
                               next->kubelet_extra_args.items[i].value, BY_APPLY, findings);
        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                CLEANUP(freep) char *text = NULL;

                if (text_file_read(files[i], &text, &unused) == 0 && text)
                        preview_check_flags(files[i], text, version, findings);
        }
}

/* ---- the machine ---- */

static void check_runtime(const struct config *now, const char *version, json_t *findings) {
        struct cri_version v;
        char runtime[sizeof v + sizeof "://"], why[WHY];
        struct error unused;

        if (ask_runtime(now, &v, &unused) < 0)
                return;
        snprintf(runtime, sizeof runtime, "%s://%s", v.name, v.version);
        if (tmpl_removed_runtime(version, runtime, why, sizeof why))
                finding_add(findings, tmpl_removed_cgroup_driver(version) ? FINDING_ERROR : FINDING_WARNING,
                            "%s, using `triarch maintenance run`", why);
}

static void check_machine(const struct config *now, const struct config *next, json_t *findings) {
        const char *version = next->kubernetes_version;
        char installed[KUBELET_VERSION], command[KUBELET_TEXT];
        struct statfs fs;

        if (tmpl_version_has(version, NULL, 0, TMPL_CGROUP_V2) && statfs("/sys/fs/cgroup", &fs) == 0 &&
            fs.f_type != CGROUP2_SUPER_MAGIC && !preflight_takes_cgroup_v1(next->kubelet_config_text))
                finding_add(findings, FINDING_ERROR,
                            "the machine uses cgroup v1, on which kubelet %s does not start. Boot it with "
                            "systemd.unified_cgroup_hierarchy=1, or apply a KubeletConfiguration with "
                            "failCgroupV1: false",
                            version);
        check_runtime(now, version, findings);
        if (rendered_minor(package_installed(installed)) > rendered_minor(now->kubernetes_version))
                finding_add(findings, FINDING_WARNING,
                            "kubelet %s is already installed, and must not start before the API server has "
                            "that version. Do not reboot until then",
                            installed);
        if (package_is_held(""))
                finding_add(findings, FINDING_WARNING,
                            "the kubelet package is held. When the upgrade asks for it, run: %s",
                            package_command("", version, false, command));
}

/* The new configuration may not even be valid, so the checks use the old one with the new versions. */
void preview_check_upgrade(const struct transition *t) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        CLEANUP(rendered_done) struct rendered now = { 0 };
        const char *text = generation_text(t->to);
        const struct ynode *cluster, *version, *tag;
        struct config next;
        struct error e;

        if (rendered_before(t, &now, &e) < 0 || ydocs_parse(text, strlen(text), "", &docs, &e) < 0) {
                finding_add_error(t->findings, &e);
                return;
        }
        cluster = fields_document(&docs, "ClusterConfiguration");
        version = fields_value(cluster, "kubernetesVersion");
        tag = fields_value(cluster, "etcd.local.imageTag");
        if (!tmpl_version_find(field_text(version))) {
                finding_add(t->findings, FINDING_ERROR,
                            "the installed triarch release does not support Kubernetes %s. Update triarch",
                            field_text(version));
                return;
        }
        next = *now.config;
        next.kubernetes_version = version->value;
        next.image_tags = config_tags_recorded(text);
        next.etcd_image_tag = tag ? tag->value : NULL;
        check_removed(now.config, &next, t->findings);
        check_machine(now.config, &next, t->findings);
}

/* ---- the plan ---- */

static void report_clients(const struct vrrp_ip *address, json_t *findings) {
        CLEANUP(tcp_table_done) struct tcp_table table = { 0 };
        size_t limit = json_array_size(findings) + CLIENTS;
        struct tcp_socket s;

        while (json_array_size(findings) < limit && tcp_table_next(&table, &s))
                if (s.established && vrrp_ip_equal(&s.local, address) && !vrrp_ip_equal(&s.remote, address))
                        finding_add(findings, FINDING_WARNING,
                                    "%s is still connected to %s, which will be removed. Switch that client "
                                    "to the new VIP first",
                                    vrrp_ip_text(&s.remote).v, vrrp_ip_text(address).v);
}

static void check_addresses(const struct transition *t, const struct plan *plan) {
        CLEANUP(rendered_done) struct rendered after = { 0 };
        const struct vip_list *now = &t->own->vips;
        struct error unused;

        if (plan_rendered(plan, PLAN_NEW, &after, &unused) < 0)
                return;
        for (size_t g = 0; g < now->n && g < after.config->vips.n; g++)
                for (size_t i = 0; i < now->items[g].n_addresses; i++) {
                        const struct vrrp_ip *ip = &now->items[g].addresses[i].ip;

                        if (!config_is_vip(&after.config->vips.items[g], ip))
                                report_clients(ip, t->findings);
                }
}

void preview_check_plan(const struct transition *t, const struct plan *plan) {
        struct cri_version unused;
        bool pods = false;
        struct error e;

        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++)
                pods |= plan_part(plan, p) != NULL;
        if (pods && ask_runtime(t->own, &unused, &e) < 0)
                finding_add(t->findings, FINDING_ERROR,
                            "new pods cannot be verified without the container runtime: %s", e.message);
        check_addresses(t, plan);
}
