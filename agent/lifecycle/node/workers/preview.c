#include "agent/lifecycle/node/workers/preview.h"
#include "agent/base/clients/kube_raw.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/release.h"
#include "agent/base/common/wait.h"
#include "agent/base/config/profile.h"
#include "agent/lifecycle/node/report.h"
#include "agent/lifecycle/node/workers/record.h"
#include "agent/lifecycle/rollout/core/rollout_bundle.h"
#include "agent/machine/runtime/images.h"
#include "agent/setup/preflight/checks.h"
#include "agent/state/generation/fields.h"
#include "agent/state/render/live_config.h"
#include "templates/removed.h"
#include "templates/versions.h"
#include "version.h"

/* ---- workers that the operator updates ---- */

/* Returns the first VIP if the endpoint is a host name, or else "". A join pins a name that does not
 * resolve in /etc/hosts. */
static struct vrrp_ip_text behind_name(const struct config *c) {
        struct vrrp_ip unused;

        if (!config_vip(c) || vrrp_ip_parse(c->endpoint_host, &unused) == 0)
                return (struct vrrp_ip_text){ "" };
        return vrrp_ip_text(&config_vip(c)->addresses[0].ip);
}

static const char *kubelet_text(const struct config *c, struct profiled *p) {
        (void)profile_expand(c, p); /* after a failure, p has the operator's text */
        return p->config.kubelet_config_text ? p->config.kubelet_config_text : "";
}

static void write_settings(FILE *f, const struct config *from, const struct config *to) {
        const struct vrrp_ip_text was = behind_name(from), is = behind_name(to);
        CLEANUP(profiled_done) struct profiled before = { 0 }, after = { 0 };
        const char *name = to->endpoint_host;
        char old[CONFIG_URL_SIZE], new[CONFIG_URL_SIZE];

        if (*is.v && strcmp(from->endpoint_host, name) != 0)
                fprintf(f, "{ getent hosts %s || echo '%s %s' >>/etc/hosts; } && ", name, is.v, name);
        else if (*is.v && strcmp(was.v, is.v) != 0)
                fprintf(f, "sed -i 's|^%s %s$|%s %s|' /etc/hosts && ", was.v, name, is.v, name);
        if (strcmp(config_endpoint_url(from, old), config_endpoint_url(to, new)) != 0)
                fprintf(f, "sed -i 's|%s%s|%s|' /etc/kubernetes/kubelet.conf && ",
                        strchr(old, '[') ? "https://\\" : "https://", old + strlen("https://"), new);
        if (strcmp(kubelet_text(from, &before), kubelet_text(to, &after)) != 0)
                fputs("kubeadm upgrade node phase kubelet-config && ", f);
        if (ftell(f) > 0)
                fputs("systemctl restart kubelet", f);
}

static void write_command(FILE *f, const char *name, const char *kubelet, const struct config *from,
                          const struct config *to) {
        const struct rotations before = rotations_of(from), after = rotations_of(to);
        const char *version = to->kubernetes_version;
        char upstream[TMPL_VERSION_SIZE];

        if (strcmp(from->kubernetes_version, version) != 0 &&
            live_config_compare(kubelet, tmpl_version_upstream(version, upstream)) < 0)
                fprintf(f,
                        "kubectl drain %s --ignore-daemonsets; on the node, install kubeadm and kubelet %s, "
                        "then run kubeadm upgrade node && systemctl restart kubelet; kubectl uncordon %s",
                        name, version, name);
        else if (!rotation_same(&before.v[PKI_KIND_CLUSTER], &after.v[PKI_KIND_CLUSTER]))
                fputs("install triarch and run triarch node enable, or run kubeadm reset and "
                      "join the node again",
                      f);
        else
                write_settings(f, from, to);
}

/* ---- workers that sync ---- */

struct synced_change {
        struct node_spec from, to;
        unsigned changes;
};

static void synced_change_done(struct synced_change *c) {
        node_spec_done(&c->from);
        node_spec_done(&c->to);
}

static bool is_behind(const struct node_info *n, const struct synced_change *c) {
        return *n->report.applied && strcmp(n->report.applied, c->from.id) != 0;
}

/* Returns true if the worker is drained. */
static bool write_changes(FILE *f, const struct node_info *n, const struct synced_change *c,
                          const char *version) {
        bool updated = *c->to.id && !strcmp(n->report.applied, c->to.id);
        unsigned changes = updated ? 0 : c->changes;
        char text[NODE_CHANGES_TEXT];

        node_changes_text(changes & NODE_CHANGE_VERSION ? changes & ~(unsigned)NODE_CHANGE_SANDBOX : changes,
                          text);
        fputs(text, f);
        if (!updated && is_behind(n, c))
                fprintf(f, "%searlier changes", *text ? ", " : "");
        return !updated && (changes & NODE_CHANGE_VERSION || is_behind(n, c)) &&
               package_minor(n->kubelet) != package_minor(version);
}

/* ---- cgroup v1 ---- */

/* The check for workers with cgroup v1, before an upgrade to a kubelet that does not start there. */

#define METRIC "\nkubelet_cgroup_version "

enum { CALL_MS = 2000, TOTAL_S = 10, NAMES_SHOWN = 10 };

struct worker_names {
        char text[NAMES_SHOWN * (NODE_NAME_SIZE + RELEASE_SIZE + 8) + 32];
        size_t length, n;
};

static void add_name(struct worker_names *l, const char *name) {
        char *end = l->text + l->length;
        size_t room = sizeof l->text - l->length;

        if (++l->n > NAMES_SHOWN)
                snprintf(end, room, " and %zu more", l->n - NAMES_SHOWN);
        else
                l->length += (size_t)snprintf(end, room, "%s%s", l->length ? ", " : "", name);
}

/* Kubelets have this metric since 1.31. */
static enum node_cgroups ask_kubelet(struct kube *k, const char *node) {
        CLEANUP(freep) char *metrics = NULL;
        char path[NODE_NAME_SIZE + 64];
        struct error unused;
        const char *line;

        snprintf(path, sizeof path, "/api/v1/nodes/%s/proxy/metrics", node);
        kube_limits(k, CALL_MS, 0);
        if (kube_get_raw(k, path, &metrics, &unused) < 0 || !(line = strstr(metrics, METRIC)))
                return CGROUPS_UNKNOWN;
        return line[strlen(METRIC)] == '1' ? CGROUPS_V1 : CGROUPS_V2;
}

/* These are warnings, because the masters can be upgraded while such a worker keeps its kubelet. */
void workers_preview_cgroups(struct kube *k, const json_t *nodes, const struct config *to, json_t *findings) {
        const struct waiting limit = wait_begin(TOTAL_S * UINT64_C(1000000), 0);
        struct worker_names found[CGROUPS_KINDS] = { 0 };
        const char *version = to->kubernetes_version;
        const json_t *node;
        size_t i;

        if (!tmpl_version_has(version, NULL, 0, TMPL_CGROUP_V2) ||
            preflight_takes_cgroup_v1(to->kubelet_config_text))
                return;
        json_array_foreach(nodes, i, node) {
                struct node_info n;

                node_info_read(node, &n);
                if (n.role != NODE_WORKER || tmpl_version_has(n.kubelet, NULL, 0, TMPL_CGROUP_V2))
                        continue;
                if (n.report.cgroups == CGROUPS_UNKNOWN && k && n.ready && !wait_is_over(&limit))
                        n.report.cgroups = ask_kubelet(k, n.name);
                add_name(&found[n.report.cgroups], n.name);
        }
        if (found[CGROUPS_V1].n)
                finding_add(findings, FINDING_WARNING,
                            "kubelet %s does not start with cgroup v1, so these workers cannot be upgraded: "
                            "%s. Boot them with systemd.unified_cgroup_hierarchy=1, or apply a "
                            "KubeletConfiguration with failCgroupV1: false",
                            version, found[CGROUPS_V1].text);
        if (found[CGROUPS_UNKNOWN].n)
                finding_add(
                        findings, FINDING_WARNING,
                        "kubelet %s does not start with cgroup v1, and these workers could not be checked: "
                        "%s. Make sure that `stat -fc %%T /sys/fs/cgroup` prints cgroup2fs there",
                        version, found[CGROUPS_UNKNOWN].text);
}

/* ---- the runtime ---- */

void workers_preview_runtimes(const json_t *nodes, const char *version, json_t *findings) {
        struct worker_names old = { 0 };
        char why[160] = "";
        const json_t *node;
        size_t i;

        json_array_foreach(nodes, i, node) {
                struct node_info n;

                node_info_read(node, &n);
                if (n.role == NODE_WORKER && tmpl_removed_runtime(version, n.runtime, why, sizeof why))
                        add_name(&old, n.name);
        }
        if (old.n)
                finding_add(findings, FINDING_WARNING, "%s on these workers: %s", why, old.text);
}

/* ---- triarch's release ---- */

void workers_preview_releases(const json_t *nodes, json_t *findings) {
        struct worker_names old = { 0 };
        const json_t *node;
        size_t i;

        json_array_foreach(nodes, i, node) {
                struct node_info n;
                char entry[NODE_NAME_SIZE + RELEASE_SIZE + 4];

                node_info_read(node, &n);
                if (!n.syncs || release_support_of(n.report.release) != RELEASE_TOO_OLD)
                        continue;
                snprintf(entry, sizeof entry, "%s (%s)", n.name, n.report.release);
                add_name(&old, entry);
        }
        if (old.n)
                finding_add(findings, FINDING_WARNING,
                            "triarch is too old on these workers: %s. " RELEASE_ADVICE, old.text);
}

/* ---- all nodes ---- */

/* A downgrade takes the kubelets of masters, and of reachable workers that sync, down first. It does not
 * change a worker that reports the goal's spec already. */
static void check_skew(const struct node_info *n, const struct config *from, const struct config *to,
                       const char *goal_id, json_t *findings) {
        const char *version = to->kubernetes_version, *skew;
        bool older = package_minor(n->kubelet) < package_minor(version);
        bool follows = n->syncs && n->ready && strcmp(n->report.applied, goal_id) != 0;

        if (!*n->kubelet || !strcmp(from->kubernetes_version, version) ||
            (!older && (n->role != NODE_WORKER || follows)))
                return;
        if ((skew = preflight_kubelet_skew(package_minor(n->kubelet), version)))
                finding_add(findings, FINDING_ERROR,
                            "with Kubernetes %s, kubelet %s on node %s %s. Install kubelet %s there "
                            "first, or delete the node",
                            version, n->kubelet, n->name, skew, older ? from->kubernetes_version : version);
}

static bool drops_vip(const struct config *from, const struct config *to) {
        const struct vip_config *old = config_vip(from), *new = config_vip(to);

        for (size_t i = 0; old && new && i < old->n_addresses; i++)
                if (!config_is_vip(new, &old->addresses[i].ip))
                        return true;
        return false;
}

static bool add_worker(struct preview_workers *all, const struct node_info *n, const struct config *from,
                       const struct config *to, const struct synced_change *change) {
        struct preview_worker *w = &all->v[all->n];
        size_t size;
        FILE *f = open_memstream(&w->action, &size);

        if (!f)
                return false;
        memcpy(w->name, n->name, sizeof w->name);
        memcpy(w->kubelet, n->kubelet, sizeof w->kubelet);
        if ((w->syncs = n->syncs))
                w->drains = write_changes(f, n, change, to->kubernetes_version);
        else
                write_command(f, n->name, n->kubelet, from, to);
        if (fclose(f) != 0 || !w->action)
                return false;
        all->n++;
        all->synced += w->syncs;
        all->changed += w->syncs && *w->action;
        return true;
}

struct preview_workers workers_preview_list(const json_t *nodes, const struct config *from,
                                            const struct config *to, json_t *findings) {
        CLEANUP(synced_change_done) struct synced_change change = { 0 };
        struct preview_workers workers = { .v = calloc(json_array_size(nodes) + 1, sizeof *workers.v) };
        struct error unused;
        const json_t *node;
        size_t i;

        if (node_spec_make(from, &change.from, &unused) == 0 && node_spec_make(to, &change.to, &unused) == 0)
                change.changes = node_spec_changes(&change.from, &change.to);
        json_array_foreach(nodes, i, node) {
                struct node_info n;

                node_info_read(node, &n);
                check_skew(&n, from, to, change.to.id, findings);
                if (n.syncs && is_behind(&n, &change) && drops_vip(from, to))
                        finding_add(findings, FINDING_WARNING,
                                    "worker %s is behind, and may still use the VIP that this change "
                                    "removes. Update it first",
                                    n.name);
                if (n.role == NODE_WORKER && change.changes & NODE_CHANGE_RUNTIME &&
                    (!n.syncs || strcmp(n.report.release, TRIARCH_VERSION) != 0))
                        finding_add(findings, FINDING_WARNING,
                                    "worker %s may keep its container runtime until it runs this release of "
                                    "triarch and follows the cluster",
                                    n.name);
                if (n.role == NODE_WORKER && (!workers.v || !add_worker(&workers, &n, from, to, &change)))
                        finding_add(findings, FINDING_ERROR, "failed to list the workers: out of memory");
        }
        return workers;
}

void workers_preview_nodes(const struct preview_check *c) {
        c->preview->workers =
                workers_preview_list(c->nodes, c->from.config, c->to.config, c->preview->findings);
}

bool workers_preview_due(const struct session *s, struct preview_workers *ret) {
        CLEANUP(config_freep) struct config *from = NULL, *to = NULL;
        CLEANUP(jread_decref) json_t *nodes = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        const struct record *rec = &s->record;
        struct error e;

        if (generation_config(rec->previous, s->own, &from, &e) == 0 &&
            generation_config(rec->current_gen, s->own, &to, &e) == 0 &&
            kube_open_local(s->own, &k, &e) == 0 &&
            kube_list(k, &(struct kube_ref){ "v1", "Node", NULL, NULL }, &nodes, &e) == 0) {
                *ret = workers_preview_list(nodes, from, to, NULL);
                return true;
        }
        clean_line(stderr, "warning: failed to check the workers: %s", e.message);
        return false;
}

/* Warns about add-on images: add-ons also run on workers, but the archive is loaded only on masters. */
static void warn_worker_images(const struct config *from, const struct config *to, json_t *findings) {
        CLEANUP(str_list_done) struct str_list images = { 0 }, present = { 0 };
        struct error unused;

        (void)images_list(from, &present, &unused);
        (void)images_list(to, &images, &unused);
        for (size_t i = 0; i < images.n; i++)
                if (strstr(images.items[i], "/kube-proxy:") || strstr(images.items[i], "/coredns:") ||
                    (strstr(images.items[i], "/flannel") && !str_list_has(&present, images.items[i])))
                        finding_add(findings, FINDING_WARNING,
                                    "the workers will need image %s. If they cannot reach a registry, first "
                                    "run `triarch config images load FILE` on each",
                                    images.items[i]);
}

/* Workers that sync get their images from a bundle, but not from an image archive. */
static void warn(const struct preview_check *c) {
        static const char *const of_join[] = { "registryMirrors", "registries", "timeSync.servers", NULL };
        const struct preview *p = c->preview;
        const struct preview_request *q = &p->request;
        bool manual = p->workers.synced < p->workers.n;

        if (p->workers.n == 0)
                return;
        workers_preview_releases(c->nodes, p->findings);
        if (q->kind == RECORD_UPGRADE) {
                workers_preview_cgroups(c->kube, c->nodes, c->to.config, p->findings);
                workers_preview_runtimes(c->nodes, c->to.config->kubernetes_version, p->findings);
        }
        if (manual && fields_differ_in(c->from.text, c->to.text, of_join))
                finding_add(
                        p->findings, FINDING_WARNING,
                        "workers that do not follow the cluster keep their registries and time servers. Run "
                        "`triarch node enable` on each of them");
        if (q->kind == RECORD_UPGRADE && (manual || !rollout_bundle_is_reference(q->archive)) &&
            (*q->archive || c->to.config->image_pull_policy == IMAGE_PULL_NEVER))
                warn_worker_images(c->from.config, c->to.config, p->findings);
}

void workers_preview_finish(const struct preview_check *c) {
        struct workers_options o = WORKERS_DEFAULTS;
        struct preview *p = c->preview;

        warn(c);
        if (p->options.masters_only)
                preview_workers_done(&p->workers);
        if (p->options.max_unavailable)
                (void)workers_parse_max_unavailable(p->options.max_unavailable, &o, NULL);
        p->workers.batch = p->options.skip_workers ? 0 : workers_batch_size(&o, p->workers.synced);
}
