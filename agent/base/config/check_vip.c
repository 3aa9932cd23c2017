/* Validation of the constraints within a VIP group and between groups. */
#include "agent/base/config/fields.h"
#include <arpa/inet.h>

constexpr uint32_t IP_INTERVAL_STEP_US = 10000;
constexpr uint32_t SECOND_US = 1000000;

static bool is_sealed(const struct vip_config *v) {
        return v->transport == VIP_TRANSPORT_SEALED;
}

/* ---- members ---- */

static int check_unique(struct config_reader *r, const struct vip_config *v, size_t i) {
        const struct member *m = &v->members[i];

        for (size_t j = 0; j < i; j++) {
                const struct member *o = &v->members[j];

                if (!strcmp(o->name, m->name))
                        return config_blame(r, BLAME(&m->name), "vip.members: duplicate member name \"%s\"",
                                            m->name);
                if (vrrp_ip_equal(&o->address, &m->address))
                        return config_blame(r, BLAME(&m->address),
                                            "vip.members: %s is already the address of \"%s\"",
                                            vrrp_ip_text(&m->address).v, o->name);
                if (o->address.family != m->address.family)
                        return config_blame(
                                r, BLAME(&m->address),
                                "vip.members: %s and the address of \"%s\" (%s) have different address "
                                "families. All members of a group must use the same family",
                                vrrp_ip_text(&m->address).v, o->name, vrrp_ip_text(&o->address).v);
                if (config_member_id(o) == config_member_id(m))
                        return config_blame(r, BLAME(&m->id, &o->id),
                                            "vip.members: \"%s\" and \"%s\" have the same id. Each member "
                                            "needs a unique id",
                                            o->name, m->name);
        }
        return 0;
}

static int check_member(struct config_reader *r, const struct vip_config *v, size_t i) {
        const struct config *c = r->c;
        const struct member *m = &v->members[i];
        struct vrrp_ip self;
        int k = check_unique(r, v, i);

        if (k < 0)
                return k;
        if (config_is_vip(v, &m->address))
                return config_blame(r, BLAME(&m->address),
                                    "vip.members: %s is the VIP. Use the member's node IP",
                                    vrrp_ip_text(&m->address).v);
        if (c->cluster && v == config_vip(c) && vrrp_ip_link_local(&m->address))
                return config_blame(r, BLAME(&m->address),
                                    "vip.members: %s is link-local. In a cluster, a member's address is also "
                                    "its API server's advertise address, which cannot be link-local",
                                    vrrp_ip_text(&m->address).v);
        if (v == config_vip(c) && !strcmp(m->name, c->node_name) && c->advertise_address &&
            vrrp_ip_parse(c->advertise_address, &self) == 0 && !vrrp_ip_equal(&self, &m->address))
                return config_blame(r, BLAME(&c->advertise_address, &m->address),
                                    "the advertise address %s does not match the address that vip.members "
                                    "lists for \"%s\"",
                                    c->advertise_address, m->name);
        return 0;
}

static int check_members(struct config_reader *r, const struct vip_config *v) {
        const struct config *c = r->c;
        size_t witnesses = 0;
        int k;

        if (v->n_members > CONFIG_MAX_MEMBERS)
                return config_blame(r, BLAME(&v->members), "vip.members: too many members; the limit is %d",
                                    CONFIG_MAX_MEMBERS);
        for (size_t i = 0; i < v->n_members; witnesses += v->members[i++].witness)
                if ((k = check_member(r, v, i)) < 0)
                        return k;
        if (v->n_members && witnesses == v->n_members)
                return config_blame(r, BLAME(&v->members),
                                    "vip.members: all members are witnesses, so no node can hold the VIP");
        if (c->cluster || !v->n_members || config_member(v, c->node_name))
                return 0; /* in a cluster, a node is listed after it joins */
        return config_blame(r, BLAME(&c->node_name, &v->members),
                            "this node, \"%s\", is not listed in vip.members. Add it, or set nodeName to its "
                            "name in the list",
                            c->node_name);
}

/* ---- transports ---- */

static int check_version_2(struct config_reader *r, const struct vip_config *v) {
        for (size_t i = 0; i < v->n_addresses; i++)
                if (v->addresses[i].ip.family != AF_INET)
                        return config_blame(r, BLAME(&v->version, &v->addresses),
                                            "vip.version: VRRPv2 does not support IPv6, but the group "
                                            "contains %s. Use version 3",
                                            vrrp_ip_text(&v->addresses[i].ip).v);
        if (v->interval_us % SECOND_US)
                return config_blame(r, BLAME(&v->interval_us, &v->version),
                                    "vip.advertisementInterval: VRRPv2 requires whole seconds, but the "
                                    "interval is %u us. Use a multiple of 1s, or use version 3",
                                    v->interval_us);
        if (v->checksum != VIP_CHECKSUM_PSEUDO_HEADER)
                return config_blame(r, BLAME(&v->checksum), "vip.checksum: can be set only with version 3");
        return 0;
}

static int check_ip(struct config_reader *r, const struct vip_config *v) {
        if (v->election == VIP_ELECTION_MAJORITY)
                return config_blame(r, BLAME(&v->election, &v->transport),
                                    "vip.election: majority requires transport: sealed. With transport: ip, "
                                    "use election: priority");
        if (v->key_file && v->version != 2)
                return config_blame(r, BLAME(&v->key_file, &v->transport),
                                    "vip.keyFile: transport: ip has no authentication (RFC 9568). Remove the "
                                    "field, or use transport: sealed");
        if (v->interval_us % IP_INTERVAL_STEP_US)
                return config_blame(
                        r, BLAME(&v->interval_us),
                        "vip.advertisementInterval: %u us is not a multiple of 10ms, which VRRP requires",
                        v->interval_us);
        if (v->unicast && !v->n_members)
                return config_blame(r, BLAME(&v->unicast),
                                    "vip.unicast: requires vip.members, the peers to send advertisements to");
        return v->version == 2 ? check_version_2(r, v) : 0;
}

static int check_sealed(struct config_reader *r, const struct vip_config *v) {
        static const char remedy[] =
                "or use transport: ip with election: priority, which has no authentication";
        const struct {
                const void *target;
                bool given;
                const char *key;
        } ip_only[] = {
                { &v->unicast, v->unicast, "unicast" },
                { &v->version, v->version != 3, "version" },
                { &v->checksum, v->checksum != VIP_CHECKSUM_PSEUDO_HEADER, "checksum" },
        };

        for (size_t i = 0; i < ARRAY_SIZE(ip_only); i++)
                if (ip_only[i].given)
                        return config_blame(r, BLAME(ip_only[i].target),
                                            "vip.%s: applies only to transport: ip. The sealed transport "
                                            "always uses unicast and has a single packet format",
                                            ip_only[i].key);
        if (!v->key_file)
                return config_blame(r, BLAME(&v->transport, v),
                                    "vip.keyFile is missing: the sealed transport needs the VIP key that all "
                                    "members share, and the member list. Set it, %s",
                                    remedy);
        if (!v->n_members && !r->c->cluster)
                return config_blame(r, BLAME(&v->transport, v),
                                    "vip.members is missing: the sealed transport needs the name and address "
                                    "of each member. List the members, %s",
                                    remedy);
        return 0;
}

/* Requires D - e - R >= 2 A. Otherwise a lease would barely outlast the claim that creates it
 * (vrrp/protocol/lease_rules.h). */
static int check_lease(struct config_reader *r, const struct vip_config *v) {
        uint64_t interval = v->interval_us, down = 3 * interval, error = down / 50 + 1000;

        if (v->election != VIP_ELECTION_MAJORITY || down >= error + v->removal_us + 2 * interval)
                return 0;
        return config_blame(
                r, BLAME(&v->removal_us, &v->interval_us, v),
                "vip.removalBudget: %u us is too large for an advertisementInterval of %u us. The budget "
                "must not exceed 94%% of the interval minus 1ms. Increase the interval or reduce the budget",
                v->removal_us, v->interval_us);
}

/* ---- groups ---- */

static int check_addresses(struct config_reader *r, const struct vip_config *v) {
        const struct config *c = r->c;
        struct vrrp_ip self;

        for (size_t i = 0; i < v->n_addresses; i++) {
                const struct vrrp_ip *ip = &v->addresses[i].ip;

                if (c->advertise_address && vrrp_ip_parse(c->advertise_address, &self) == 0 &&
                    vrrp_ip_equal(&self, ip))
                        return config_blame(r, BLAME(&c->advertise_address, &v->addresses),
                                            "the advertise address %s is the VIP. Use the node IP",
                                            c->advertise_address);
                for (size_t j = 0; j < i; j++)
                        if (vrrp_ip_equal(&v->addresses[j].ip, ip))
                                return config_blame(r, BLAME(&v->addresses),
                                                    "vip.address: duplicate address %s", vrrp_ip_text(ip).v);
        }
        return 0;
}

/* A link-local address is unique only within its link. */
static bool on_two_links(const struct vip_config *a, const struct vip_config *b, const struct vrrp_ip *ip) {
        return vrrp_ip_link_local(ip) && a->interface && b->interface &&
               strcmp(a->interface, b->interface) != 0;
}

static int check_pair(struct config_reader *r, const struct vip_config *a, const struct vip_config *b) {
        const char *conflict = config_conflict(a, b);

        for (size_t i = 0; i < b->n_addresses; i++)
                if (config_is_vip(a, &b->addresses[i].ip) && !on_two_links(a, b, &b->addresses[i].ip))
                        return config_blame(r, BLAME(&b->addresses), "vip.address: %s is in two groups",
                                            vrrp_ip_text(&b->addresses[i].ip).v);
        return !conflict ? 0
                         : config_blame(r, BLAME(&b->vrid, &b->members, &b->key_file, &b->port, b),
                                        "vip: %s and %s are on the same interface: %s",
                                        vrrp_ip_text(&a->addresses[0].ip).v,
                                        vrrp_ip_text(&b->addresses[0].ip).v, conflict);
}

static int check_group(struct config_reader *r, const struct vip_config *v) {
        int k;

        if ((k = check_members(r, v)) < 0 || (k = check_addresses(r, v)) < 0 ||
            (k = is_sealed(v) ? check_sealed(r, v) : check_ip(r, v)) < 0)
                return k;
        return check_lease(r, v);
}

int config_check_vips(struct config_reader *r) {
        const struct config *c = r->c;
        int k;

        if (!c->vips.n)
                return c->cluster
                               ? 0
                               : config_blame(r, BLAME(NULL),
                                              "\"vip\" is missing: a standalone agent needs a VIP to manage");
        for (size_t i = 0; i < c->vips.n; i++) {
                if ((k = check_group(r, &c->vips.items[i])) < 0)
                        return k;
                for (size_t j = 0; j < i; j++)
                        if ((k = check_pair(r, &c->vips.items[j], &c->vips.items[i])) < 0)
                                return k;
        }
        return 0;
}
