/* The Node object during reset. A master's Node is deleted together with its etcd membership; otherwise a
 * later join of the same machine would look like the join of a master that is only offline. A worker's
 * kubelet may not delete its Node, but may update its status. Marking the Node not Ready frees the name
 * for the next join immediately, instead of after the node monitor's timeout. */
#include "agent/base/clients/kube.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/setup/enroll/name_claim.h"
#include "agent/setup/reset/steps.h"
#include "agent/state/members/traces.h"
#include <errno.h>
#include <time.h>

enum { CALL_MS = 5000, PATIENCE_MS = 15000 };

/* Returns -ENOENT if the Node is missing, or if its kubelet runs on another machine. That machine may have
 * joined with the name since this disk was last in use. */
static int find_own(const struct reset *r, struct kube *k, const struct kube_ref *ref, struct error *e) {
        CLEANUP(jread_decref) json_t *node = NULL;
        struct self_facts f;
        const json_t *address;
        int result;

        if (is_offline_root(r->root))
                return 0;
        if ((result = kube_get(k, ref, &node, e)) < 0)
                return result;
        address = json_find(json_at(node, "status", "addresses"), "type", "InternalIP");
        f = self_facts_of(ref->name, json_text(address, "address"));
        self_probe_original(&f);
        if (self_decide(&f, NULL) != SELF_CLONE)
                return 0;
        clean_line(stdout, "[reset] kept Node %s, which belongs to the machine at %s", ref->name,
                   vrrp_ip_text(&f.node_ip).v);
        return -ENOENT;
}

/* Deletes the Node through the server in admin.conf. That is the VIP, which another master holds by now. */
static int delete_node(const struct reset *reset, const char *conf, const char *name, struct error *e) {
        const struct kube_ref ref = { .api_version = "v1", .kind = "Node", .name = name };
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r = kube_open(conf, NULL, &k, e);

        if (r < 0)
                return r;
        kube_limits(k, CALL_MS, PATIENCE_MS);
        if ((r = find_own(reset, k, &ref, e)) < 0)
                return r;
        if ((r = kube_delete(k, &ref, e)) == 0)
                (void)traces_remove_node(k, name, e); /* on failure, Kubernetes collects them later */
        return r;
}

int reset_node_delete(const struct reset *r, const char *name, struct error *e) {
        char conf[PATH_MAX];
        int k = root_path(conf, r->root, KUBE_ADMIN_CONF);

        if (k < 0)
                return error_errno(e, k, KUBE_ADMIN_CONF, "failed to read");
        if ((k = delete_node(r, conf, name, e)) == 0)
                printf("[reset] deleted Node %s\n", name);
        return k == -ENOENT ? 0 : k;
}

void reset_node(struct reset *r) {
        const char *name = reset_node_name(r);
        struct error e = { 0 };

        if (r->self != SELF_GENUINE || !r->journal.left || r->journal.node_gone || r->last_master || !name)
                return;
        if (reset_node_delete(r, name, &e) < 0)
                reset_warn(r,
                           "%s. The Node still exists. To delete it, run on a master: kubectl delete node %s",
                           e.message, name);
        else
                r->journal.node_gone = true;
        *r->node_name = '\0'; /* suppresses further messages about the Node */
}

static int patch_ready(const struct reset *reset, const char *conf, const char *name, struct error *e) {
        const struct kube_ref ref = { .api_version = "v1", .kind = "Node", .name = name };
        CLEANUP(jread_decref) json_t *patch = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        char now[sizeof "2026-11-23T10:00:00Z"];
        time_t t = time(NULL);
        struct tm tm;
        int r = kube_open(conf, NULL, &k, e);

        if (r < 0)
                return r;
        strftime(now, sizeof now, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&t, &tm));
        patch = json_pack("{s:{s:[{s:s, s:s, s:s, s:s, s:s, s:s}]}, s:{s:{s:s}}}", "status", "conditions",
                          "type", "Ready", "status", "False", "reason", RESET_REASON, "message",
                          "triarch reset took this machine out of service", "lastHeartbeatTime", now,
                          "lastTransitionTime", now, "metadata", "annotations", RESET_MARK, now);
        if (!patch)
                return error_memory(e);
        kube_limits(k, CALL_MS, PATIENCE_MS);
        if ((r = find_own(reset, k, &ref, e)) < 0)
                return r;
        return kube_patch_status(k, &ref, patch, e);
}

void reset_node_not_ready(struct reset *r) {
        const char *name = reset_node_name(r);
        struct error e = { 0 };
        char conf[PATH_MAX];
        int k;

        if (r->self != SELF_GENUINE)
                return;
        if (!r->worker || !name || root_path(conf, r->root, KUBE_KUBELET_CONF) < 0 || access(conf, F_OK) < 0)
                return;
        k = patch_ready(r, conf, name, &e);
        if (k == 0)
                printf("[reset] marked Node %s as not Ready; its name can be used for a new join\n", name);
        else if (k == -ENOENT)
                *r->node_name = '\0'; /* suppresses the advice to delete the Node */
        else
                reset_warn(r,
                           "%s. To join with this name from another address, first run on a master: triarch "
                           "node remove %s",
                           e.message, name);
}
