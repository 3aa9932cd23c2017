/* The workers in the preview of a change. */
#include "agent/base/config/profile.h"
#include "agent/lifecycle/node/report.h"
#include "agent/lifecycle/rollout/rendered.h"
#include "agent/lifecycle/rollout/survey.h"
#include "agent/setup/preflight/checks.h"
#include "agent/state/render/live_config.h"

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

/* Each command ends with " && ". */
static void write_settings(FILE *f, const struct config *from, const struct config *to) {
        const struct vrrp_ip_text was = behind_name(from), is = behind_name(to);
        CLEANUP(profiled_done) struct profiled before = { 0 }, after = { 0 };
        const char *name = to->endpoint_host;
        char old[CONFIG_URL_SIZE], new[CONFIG_URL_SIZE];

        if (*is.v && strcmp(from->endpoint_host, name) != 0)
                fprintf(f, "{ getent hosts %s || echo '%s %s' >>/etc/hosts; } && ", name, is.v, name);
        else if (*is.v && strcmp(was.v, is.v) != 0)
                fprintf(f, "sed -i 's|^%s %s$|%s %s|' /etc/hosts && ", was.v, name, is.v, name);
        if (strcmp(rendered_endpoint(from, old), rendered_endpoint(to, new)) != 0)
                fprintf(f, "sed -i 's|%s%s|%s|' /etc/kubernetes/kubelet.conf && ",
                        strchr(old, '[') ? "https://\\" : "https://", old + strlen("https://"), new);
        if (strcmp(kubelet_text(from, &before), kubelet_text(to, &after)) != 0)
                fputs("kubeadm upgrade node phase kubelet-config && ", f);
}

static json_t *command_for(const char *name, const char *kubelet, const struct config *from,
                           const struct config *to) {
        const struct rotations before = rotations_of(from), after = rotations_of(to);
        const char *version = to->kubernetes_version;
        CLEANUP(freep) char *settings = NULL;
        char upstream[TMPL_VERSION_SIZE];
        size_t size = 0;
        FILE *f;

        if (strcmp(from->kubernetes_version, version) != 0 &&
            live_config_compare(kubelet, tmpl_version_upstream(version, upstream)) < 0)
                return json_sprintf(
                        "kubectl drain %s --ignore-daemonsets; on the node, install kubeadm and kubelet %s, "
                        "then run kubeadm upgrade node && systemctl restart kubelet; kubectl uncordon %s",
                        name, version, name);
        if (!rotation_same(&before.v[PKI_KIND_CLUSTER], &after.v[PKI_KIND_CLUSTER]))
                return json_string("install triarch and run triarch node enable, or run kubeadm reset and "
                                   "join the node again");
        if (!(f = open_memstream(&settings, &size)))
                return NULL;
        write_settings(f, from, to);
        fclose(f);
        return size ? json_sprintf("%ssystemctl restart kubelet", settings) : json_string("");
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

static bool is_behind(const struct node_view *n, const struct synced_change *c) {
        return *n->report.applied && strcmp(n->report.applied, c->from.id) != 0;
}

static json_t *synced_worker(const struct node_view *n, const struct synced_change *c, const char *version) {
        bool updated = *c->to.id && !strcmp(n->report.applied, c->to.id);
        unsigned changes = updated ? 0 : c->changes;
        char text[NODE_CHANGES_TEXT];

        node_changes_text(changes & NODE_CHANGE_VERSION ? changes & ~(unsigned)NODE_CHANGE_SANDBOX : changes,
                          text);
        return json_pack("{s:s, s:s, s:s, s:b, s:o, s:b}", "name", n->name, "kubelet", n->kubelet, "command",
                         "", "sync", true, "changes",
                         updated || !is_behind(n, c)
                                 ? json_string(text)
                                 : json_sprintf("%s%searlier changes", text, *text ? ", " : ""),
                         "drains",
                         !updated && (changes & NODE_CHANGE_VERSION || is_behind(n, c)) &&
                                 kubelet_minor(n->kubelet) != kubelet_minor(version));
}

/* ---- all nodes ---- */

/* A downgrade takes the kubelets of masters, and of reachable workers that sync, down first. It does not
 * change a worker that reports the goal's spec already. */
static void check_skew(const struct node_view *n, const struct config *from, const struct config *to,
                       const char *goal_id, json_t *findings) {
        const char *version = to->kubernetes_version, *skew;
        bool older = kubelet_minor(n->kubelet) < kubelet_minor(version);
        bool follows = n->syncs && n->ready && strcmp(n->report.applied, goal_id) != 0;

        if (!*n->kubelet || !strcmp(from->kubernetes_version, version) ||
            (!older && (n->role != NODE_WORKER || follows)))
                return;
        if ((skew = preflight_kubelet_skew(kubelet_minor(n->kubelet), version)))
                finding_add(findings, FINDING_ERROR,
                            "with Kubernetes %s, kubelet %s on node %s %s. Install kubelet %s there "
                            "first, or delete the node",
                            version, n->kubelet, n->name, skew, older ? from->kubernetes_version : version);
}

static bool drops_vip(const struct config *from, const struct config *to) {
        const struct vip_config *old = config_vip(from), *new = config_vip(to);

        for (size_t i = 0; old && new &&i < old->n_addresses; i++)
                if (!config_is_vip(new, &old->addresses[i].ip))
                        return true;
        return false;
}

json_t *survey_workers(const json_t *nodes, const struct config *from, const struct config *to,
                       json_t *findings) {
        CLEANUP(synced_change_done) struct synced_change change = { 0 };
        json_t *workers = json_array();
        struct error unused;
        const json_t *node;
        size_t i;

        if (node_spec_make(from, &change.from, &unused) == 0 && node_spec_make(to, &change.to, &unused) == 0)
                change.changes = node_spec_changes(&change.from, &change.to);
        json_array_foreach(nodes, i, node) {
                struct node_view n;

                node_view_read(node, &n);
                check_skew(&n, from, to, change.to.id, findings);
                if (n.syncs && is_behind(&n, &change) && drops_vip(from, to))
                        finding_add(findings, FINDING_WARNING,
                                    "worker %s is behind, and may still use the VIP that this change "
                                    "removes. Update it first",
                                    n.name);
                if (n.syncs)
                        json_array_append_new(workers, synced_worker(&n, &change, to->kubernetes_version));
                else if (n.role == NODE_WORKER)
                        json_array_append_new(workers, json_pack("{s:s, s:s, s:o, s:b}", "name", n.name,
                                                                 "kubelet", n.kubelet, "command",
                                                                 command_for(n.name, n.kubelet, from, to),
                                                                 "sync", false));
        }
        return workers;
}

size_t survey_count_synced(const json_t *workers) {
        size_t n = 0;

        for (size_t i = 0; i < json_array_size(workers); i++)
                n += json_is_true(json_object_get(json_array_get(workers, i), "sync"));
        return n;
}

bool survey_changes_synced(const json_t *workers) {
        for (size_t i = 0; i < json_array_size(workers); i++)
                if (*json_text(json_array_get(workers, i), "changes"))
                        return true;
        return false;
}
