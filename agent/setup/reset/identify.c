/* The check that keeps the reset of a clone or an old copy from removing the real node. */
#include "agent/base/common/clean.h"
#include "agent/base/common/rootpath.h"
#include "agent/setup/journal/installed.h"
#include "agent/setup/reset/steps.h"

const char *reset_node_name(const struct reset *r) {
        if (*r->node_name)
                return r->node_name;
        return r->config ? r->config->node_name : NULL;
}

/* A failure is only a warning: the probe also fails on an unplugged link, where a clone should be reset. */
static void probe_shared(struct reset *r, struct self_facts *f) {
        const int k = self_probe_shared(f);

        if (k < 0)
                reset_warn(r, "failed to check whether a clone has this machine's node IP: %s", strerror(-k));
}

static void identify_worker(struct reset *r) {
        CLEANUP(installed_node_done) struct installed_node node;

        installed_node_read(TRIARCH_CONFIG_FILE, &node);
        probe_shared(r, &node.facts);
        r->self = self_decide(&node.facts, &r->not_self);
}

/* The steps take the node IP from the configuration and from etcd's manifest. The operator may have adapted
 * only one of them on a clone, so the machine must have both. */
static struct self_facts read_master(const struct reset *r, struct reset_etcd *manifest) {
        struct self_facts configured =
                r->config ? self_facts_of_master(r->root, r->config) : (struct self_facts){ 0 };
        struct vrrp_ip peer;

        configured.name = reset_node_name(r);
        if (configured.node_ip_missing || !r->own_etcd || !reset_etcd_load(r, manifest))
                return configured;
        peer = reset_etcd_address(manifest);
        if (vrrp_ip_none(&peer) || (configured.name && vrrp_ip_equal(&peer, &configured.node_ip)))
                return configured;
        return self_facts_of(configured.name ?: manifest->name, vrrp_ip_text(&peer).v);
}

static void identify_master(struct reset *r, const struct etcd_members *masters) {
        struct reset_etcd manifest;
        struct reset_cluster cluster;
        struct error unused;
        struct self_facts f = read_master(r, &manifest);

        f.id = self_stored_id(r->root);
        f.masters = masters;
        self_probe_original(&f);
        probe_shared(r, &f);
        if (!masters && !f.original_answers && !f.node_ip_shared &&
            reset_ask_cluster(r, &cluster, &unused) == 0)
                f.masters = &cluster.masters;
        r->self = self_decide(&f, &r->not_self);
}

void reset_identify(struct reset *r, const struct etcd_members *masters) {
        if (root_has(r->root, TRIARCH_RETIRED_FILE)) /* such a master changes nothing in the cluster anyway */
                return;
        if (r->worker)
                identify_worker(r);
        else
                identify_master(r, masters);
}

void reset_print_spared(const struct reset *r) {
        const char *name = reset_node_name(r) ?: "NAME", *noun = r->worker ? "node" : "master";

        if (r->self == SELF_GENUINE)
                return;
        clean_line(stdout, "The cluster was not changed, because %s.", r->not_self.message);
        if (r->self != SELF_CLONE)
                clean_line(stdout,
                           "Check `triarch %s list` on a master. Only if it still lists %s, and no other "
                           "machine is "
                           "that %s, run there: triarch %s remove %s",
                           noun, name, noun, noun, name);
}
