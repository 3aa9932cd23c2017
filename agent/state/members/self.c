#include "agent/state/members/self.h"
#include "agent/base/clients/served.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/local_addresses.h"
#include "agent/state/members/list.h"
#include "agent/state/members/translation.h"
#include "agent/state/members/vip_record.h"
#include "vrrp/link/duplicate.h"

/* ---- the decision ---- */

static bool is_at(const struct etcd_member *m, const struct vrrp_ip *ip) {
        struct vrrp_ip listed;

        return vip_record_address(m, &listed) == 0 && vrrp_ip_equal(&listed, ip);
}

static const struct etcd_member *member_at_node_ip(const struct self_facts *f) {
        for (size_t i = 0; f->masters && i < f->masters->n; i++)
                if (is_at(&f->masters->v[i], &f->node_ip))
                        return &f->masters->v[i];
        return NULL;
}

/* A learner's ID proves nothing, because an interrupted repair may not have stored it. */
static const struct etcd_member *find_successor(const struct self_facts *f) {
        const struct etcd_member *m = member_at_node_ip(f);
        struct vrrp_ip listed;

        if (m)
                return f->id && m->id != f->id && !m->learner ? m : NULL;
        if (!f->masters || !f->name || !*f->name || vrrp_ip_none(&f->node_ip))
                return NULL;
        for (m = f->masters->v; m < f->masters->v + f->masters->n; m++)
                if (!strcmp(m->name, f->name) && vip_record_address(m, &listed) == 0)
                        return m;
        return NULL;
}

/* A join that has lost its address must be able to remove its learner, which blocks other joins. */
static bool needs_node_ip(const struct self_facts *f) {
        const struct etcd_member *m = member_at_node_ip(f);
        const bool joining = m && m->learner && !f->id;

        return !f->node_ip_floats && !joining;
}

static const struct vrrp_ip *interface_ip(const struct self_facts *f) {
        return vrrp_ip_none(&f->private_ip) ? &f->node_ip : &f->private_ip;
}

enum self_verdict self_decide(const struct self_facts *f, struct error *why) {
        const struct etcd_member *successor = find_successor(f);
        const struct vrrp_ip_text ip = vrrp_ip_text(&f->node_ip);

        if (f->original_answers) {
                error_set(why, EXIT_FAILED, "this machine is a copy of the node %s, which is running at %s",
                          f->name, ip.v);
                return SELF_CLONE;
        }
        if (successor) {
                error_set(why, EXIT_FAILED,
                          "the master %s at %s is a different machine, or has a newer disk than this one",
                          successor->name, successor->peer_url);
                return SELF_REPLACED;
        }
        if (f->node_ip_shared) {
                error_set(why, EXIT_FAILED, "another machine also has the node IP %s",
                          vrrp_ip_text(interface_ip(f)).v);
                return SELF_SHARED_NODE_IP;
        }
        if (f->node_ip_missing && needs_node_ip(f)) {
                error_set(why, EXIT_FAILED, "this machine no longer has its node IP %s", ip.v);
                return SELF_NO_NODE_IP;
        }
        return SELF_GENUINE;
}

int self_refuse(const struct self_facts *f, struct error *e) {
        struct error why;
        const enum self_verdict verdict = self_decide(f, &why);

        if (verdict == SELF_GENUINE)
                return 0;
        /* A move stops all masters, and one worker's new address needs none. */
        if (verdict == SELF_NO_NODE_IP && f->worker)
                return error_set(
                        e, EXIT_FAILED,
                        "%s. If it is a clone, run only `triarch reset`. Otherwise restore the address, "
                        "or join again: drain it with kubectl, run `triarch reset` here and `triarch node "
                        "remove %s` on a master, "
                        "and then `triarch join`. Only if the masters have moved too, run `triarch cluster "
                        "readdress`",
                        why.message, f->name ?: "NAME");
        if (verdict == SELF_NO_NODE_IP)
                return error_set(
                        e, EXIT_FAILED,
                        "%s. If its address has changed, run `triarch cluster readdress`. If it is a "
                        "clone, run `triarch reset`. Otherwise check the network",
                        why.message);
        if (verdict == SELF_SHARED_NODE_IP)
                return error_set(e, EXIT_FAILED, "%s. Disconnect the machine that should not have it",
                                 why.message);
        return error_set(e, EXIT_PREFLIGHT, "%s. Run `triarch reset` here, which cleans only this machine",
                         why.message);
}

/* ---- the facts ---- */

/* Finds the interface on which this machine can use the address. An IPv6 address stays on its interface after
 * duplicate address detection has failed. */
static bool find_interface(const struct vrrp_ip *ip, char ret[IF_NAMESIZE]) {
        CLEANUP(local_addresses_done) struct local_addresses all = { 0 };

        if (vrrp_ip_none(ip) || local_addresses_read(&all) < 0)
                return false;
        for (size_t i = 0; i < all.n; i++) {
                const struct local_address *a = &all.v[i];

                if (a->up && a->kind != ADDRESS_DUPLICATE && vrrp_ip_equal(&a->ip, ip)) {
                        memcpy(ret, a->interface, IF_NAMESIZE);
                        return true;
                }
        }
        return false;
}

struct self_facts self_facts_of(const char *name, const char *node_ip) {
        struct self_facts f = { .name = name };
        char interface[IF_NAMESIZE];
        struct vrrp_ip ip;

        if (!node_ip || vrrp_ip_parse(node_ip, &ip) < 0)
                return f;
        f.node_ip = ip;
        f.node_ip_missing = !find_interface(&ip, interface);
        return f;
}

struct self_facts self_facts_of_master(const char *root, const struct config *c) {
        const uint16_t ports[] = { PORT_KUBELET, c->bind_port, PORT_ETCD_CLIENTS };
        struct self_facts f = self_facts_of(c->node_name, c->advertise_address);
        char interface[IF_NAMESIZE];

        if (!f.node_ip_missing || !translation_is_possible(root, c))
                return f;
        f.private_ip = translation_private_ip(c, &f.node_ip);
        f.node_ip_missing = !find_interface(&f.private_ip, interface) &&
                            !translation_leads_here(&f.node_ip, ports, ARRAY_SIZE(ports));
        return f;
}

/* A kubelet's self-signed certificate is for "NAME@TIME", and one from the CA is for "system:node:NAME". */
static bool names_node(const char *common_name, const char *node) {
        static const char prefix[] = "system:node:";

        if (!strncmp(common_name, prefix, strlen(prefix)))
                return !strcmp(common_name + strlen(prefix), node);
        return !strncmp(common_name, node, strlen(node)) && common_name[strlen(node)] == '@';
}

/* The certificate is usually self-signed, and is not verified. It only tells the original from another node
 * that has received the address. */
void self_probe_original(struct self_facts *f) {
        struct served_port port = { .port = PORT_KUBELET };
        struct served served;

        if (!f->node_ip_missing || !f->name)
                return;
        snprintf(port.address, sizeof port.address, "%s", vrrp_ip_text(&f->node_ip).v);
        served_fetch(&port, 1, SERVED_TIMEOUT_MS, &served);
        if (served.state != SERVED_CERT || !names_node(served.common_name, f->name))
                return;
        if (translation_leads_here(&f->node_ip, &port.port, 1))
                f->node_ip_missing = false;
        else
                f->original_answers = true;
}

/* With IPv6, the kernel has already denied the address to the second machine. */
int self_probe_shared(struct self_facts *f) {
        const struct vrrp_ip *ip = interface_ip(f);
        char interface[IF_NAMESIZE];
        int r;

        if (ip->family != AF_INET || !find_interface(ip, interface))
                return 0;
        r = vrrp_duplicate_of_own(interface, ip);
        f->node_ip_shared = r > 0;
        return r < 0 && r != -EOPNOTSUPP ? r : 0;
}

uint64_t self_stored_id(const char *root) {
        static const char *const files[] = { TRIARCH_MASTER_ID, TRIARCH_MEMBER_ID };
        char path[PATH_MAX];
        uint64_t id;

        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                if (root_path(path, root, files[i]) == 0 && members_id_load(path, &id) >= 0)
                        return id;
        return 0;
}

int self_require(const struct config *c, struct error *e) {
        const struct self_facts f = self_facts_of_master("", c);

        return self_refuse(&f, e);
}

int self_require_unique(const struct config *c, struct error *e) {
        struct self_facts f = self_facts_of_master("", c);

        (void)self_probe_shared(&f);
        return self_refuse(&f, e);
}
