/* The conversion of keepalived's virtual routers into an AgentConfiguration. */
#include "agent/base/common/duration.h"
#include "agent/lifecycle/adopt/master.h"
#include "agent/state/members/passwords.h"
#include "templates/yaml_out.h"
#include <arpa/inet.h>

enum {
        ADDRESS_TEXT = INET6_ADDRSTRLEN + 4,
        PRIORITY_MAX = 254,
        V2_INTERVAL_MAX_US = 40000000,
        MIN_PREFIX = 8
};

static void pair(struct yaml_out *o, const char *key, const char *value) {
        yaml_out_plain(o, key);
        yaml_out_plain(o, value);
}

static void text(struct yaml_out *o, const char *key, const char *value) {
        yaml_out_plain(o, key);
        yaml_out_text(o, value);
}

static void number(struct yaml_out *o, const char *key, unsigned value) {
        char digits[16];

        snprintf(digits, sizeof digits, "%u", value);
        pair(o, key, digits);
}

static void duration(struct yaml_out *o, const char *key, uint32_t us) {
        char value[DURATION_SIZE];

        duration_format(us, value);
        pair(o, key, value);
}

/* Returns the longest prefix, at most the usual /24 or /64, that contains both addresses. If there is
 * none, the VIP is routed to this machine, and another address of the virtual router identifies the
 * interface. */
static uint8_t common_prefix(const struct vrrp_ip *ip, const char *self) {
        uint8_t usual = ip->family == AF_INET ? 24 : 64, n = usual;
        struct vrrp_ip own;

        if (vrrp_ip_parse(self, &own) < 0 || own.family != ip->family)
                return usual;
        while (n > 0 && !vrrp_ip_same_network(ip, &own, n))
                n--;
        return n < MIN_PREFIX ? usual : n;
}

/* Returns the prefix length for the configuration. keepalived adds an address that has no prefix length as
 * a host address (/32), and triarch does that with every VIP. But triarch's configuration needs the
 * network's prefix length to find the interface. */
static uint8_t network_prefix(const struct adopt_vip *v, const struct keepalived_address *a) {
        uint8_t known;

        if (a->prefix != vrrp_ip_bits(&a->ip))
                return a->prefix;
        known = v->prefix_of ? v->prefix_of(&a->ip) : 0;
        return known ? known : common_prefix(&a->ip, v->self);
}

static bool is_endpoint(const char *host, const struct vrrp_ip *ip) {
        struct vrrp_ip endpoint;

        return host && vrrp_ip_parse(host, &endpoint) == 0 && vrrp_ip_equal(ip, &endpoint);
}

static void address(struct yaml_out *o, const struct adopt_vip *v, const struct keepalived_address *a) {
        char value[ADDRESS_TEXT];

        snprintf(value, sizeof value, "%s/%u", vrrp_ip_text(&a->ip).v, network_prefix(v, a));
        yaml_out_text(o, value);
}

/* Writes the addresses with the endpoint's address first. In IPv6, keepalived has a link-local address
 * first, but the order does not matter to it. */
static void addresses(struct yaml_out *o, const struct adopt_vip *v, const struct keepalived_instance *i) {
        yaml_out_plain(o, "address");
        yaml_out_list(o);
        for (size_t k = 0; k < i->n_addresses; k++)
                if (is_endpoint(v->endpoint, &i->addresses[k].ip))
                        address(o, v, &i->addresses[k]);
        for (size_t k = 0; k < i->n_addresses; k++)
                if (!is_endpoint(v->endpoint, &i->addresses[k].ip))
                        address(o, v, &i->addresses[k]);
        yaml_out_list_end(o);
}

static void member(struct yaml_out *o, const char *name, const char *address) {
        yaml_out_map(o);
        text(o, "name", name);
        text(o, "address", address);
        yaml_out_map_end(o);
}

/* Tells whether peer k is this machine or a duplicate. Many operators give all machines the same list,
 * which includes the machine's own address. */
static bool is_listed(const struct keepalived_instance *i, size_t k, const char *self) {
        if (!strcmp(vrrp_ip_text(&i->peers[k]).v, self))
                return true;
        for (size_t n = 0; n < k; n++)
                if (vrrp_ip_equal(&i->peers[n], &i->peers[k]))
                        return true;
        return false;
}

/* Writes the member list. keepalived knows its peers only by address, so their names are derived from it
 * until the list is replaced. */
static void members(struct yaml_out *o, const struct adopt_vip *v, const struct keepalived_instance *i) {
        struct vrrp_ip_text source = vrrp_ip_text(&i->source);
        const char *self = vrrp_ip_none(&i->source) ? v->self : source.v;

        yaml_out_plain(o, "members");
        yaml_out_list(o);
        member(o, v->node_name, self);
        for (size_t k = 0; k < i->n_peers; k++) {
                struct vrrp_ip_text address = vrrp_ip_text(&i->peers[k]), name = address;

                if (is_listed(i, k, self))
                        continue;
                for (char *c = name.v; *c; c++)
                        if (*c == '.' || *c == ':')
                                *c = '-';
                if (*name.v == '-' || (*name.v && name.v[strlen(name.v) - 1] == '-'))
                        snprintf(name.v, sizeof name.v, "peer-%zu", k + 1);
                member(o, name.v, address.v);
        }
        yaml_out_list_end(o);
}

static bool has_endpoint(const char *host, const struct keepalived_instance *i) {
        for (size_t k = 0; k < i->n_addresses; k++)
                if (is_endpoint(host, &i->addresses[k].ip))
                        return true;
        return false;
}

/* Writes one group. An unsupported setting has already produced a preflight error, and is written as the
 * nearest supported value. */
static void group(struct yaml_out *o, const struct adopt_vip *v, const struct keepalived_instance *i) {
        yaml_out_map(o);
        addresses(o, v, i);
        if (*i->interface)
                text(o, "interface", i->interface);
        number(o, "virtualRouterID", i->vrid);
        duration(o, "advertisementInterval",
                 i->version == 2 && i->interval_us > V2_INTERVAL_MAX_US ? V2_INTERVAL_MAX_US
                                                                        : i->interval_us);
        pair(o, "transport", "ip");
        pair(o, "election", "priority");
        pair(o, "preempt", i->nopreempt ? "never" : "always");
        if (i->preempt_delay_us > 0)
                duration(o, "preemptDelay", i->preempt_delay_us);
        number(o, "version", i->version);
        if (vrrp_password_is_set(&i->password))
                text(o, "keyFile", PASSWORDS_FILE);
        if (i->use_vmac)
                pair(o, "virtualMAC", "true");
        /* A running cluster's endpoint does answer, so strict mode cannot have installed its firewall
         * rules here. */
        if (i->no_accept && !(i->strict && has_endpoint(v->endpoint, i)))
                pair(o, "accept", "false");
        number(o, "priority", i->priority < PRIORITY_MAX ? i->priority : PRIORITY_MAX);
        if (v->balancer_port && i == adopt_instance(v->keepalived, v->endpoint, 0))
                number(o, "balancerPort", v->balancer_port);
        if (i->n_peers > 0) {
                pair(o, "unicast", "true");
                members(o, v, i);
        }
        yaml_out_map_end(o);
}

const struct keepalived_instance *adopt_instance(const struct keepalived_conf *k, const char *endpoint,
                                                 size_t i) {
        size_t first = 0;

        for (size_t n = k->n_instances; n-- > 0;)
                if (has_endpoint(endpoint, &k->instances[n]))
                        first = n;
        return &k->instances[i == 0 ? first : i <= first ? i - 1 : i];
}

int adopt_vip_text(const struct adopt_vip *v, char **ret, size_t *ret_size) {
        struct yaml_out o;

        yaml_out_begin(&o);
        yaml_out_document(&o);
        yaml_out_map(&o);
        pair(&o, "apiVersion", "triarch.dev/v1alpha1");
        pair(&o, "kind", "AgentConfiguration");
        pair(&o, "cni", "none"); /* the cluster already has a pod network */
        yaml_out_plain(&o, "vip");
        yaml_out_list(&o);
        for (size_t i = 0; i < v->keepalived->n_instances; i++)
                group(&o, v, adopt_instance(v->keepalived, v->endpoint, i));
        yaml_out_list_end(&o);
        yaml_out_map_end(&o);
        yaml_out_document_end(&o);
        return yaml_out_end(&o, ret, ret_size);
}
