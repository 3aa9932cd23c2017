#include "agent/setup/approver/review.h"
#include "agent/base/common/jread.h"
#include "agent/setup/approver/addresses.h"
#include "pki/base64.h"
#include "vrrp/link/address.h"

#define NODE_USER "system:node:"

/* ---- addresses that no node owns ---- */

static bool ends_with(const char *s, const char *end) {
        return strlen(s) >= strlen(end) && !strcasecmp(s + strlen(s) - strlen(end), end);
}

static bool is_same(const char *address, const char *text) {
        char other[PKI_SERVING_NAME_SIZE];

        return text && pki_serving_name(text, other) && !strcmp(address, other);
}

static bool in_networks(const char *networks, const struct vrrp_ip *ip) {
        for (const char *s = networks; s; s = (s = strchr(s, ',')) ? s + 1 : NULL) {
                size_t n = strcspn(s, "/");
                char text[INET6_ADDRSTRLEN];
                struct vrrp_ip base;

                snprintf(text, sizeof text, "%.*s", (int)n, s);
                if (s[n] && vrrp_ip_parse(text, &base) == 0 && base.family == ip->family &&
                    vrrp_ip_same_network(ip, &base, (uint8_t)strtoul(s + n + 1, NULL, 10)))
                        return true;
        }
        return false;
}

static const char *reserved_ip(const struct config *c, const struct vrrp_ip *ip) {
        for (size_t i = 0; i < c->vips.n; i++)
                if (config_is_vip(&c->vips.items[i], ip))
                        return "a VIP";
        if (in_networks("127.0.0.0/8,0.0.0.0/8,::/127", ip))
                return "a local address on every machine";
        if (pool_find(&c->pool, ip) >= 0)
                return "one of the serviceAddresses";
        return in_networks(c->service_subnet, ip) ? "in the Service network" : NULL;
}

static const char *reserved_name(const struct config *c, const char *name) {
        char services[PKI_SERVING_NAME_SIZE + 8];

        snprintf(services, sizeof services, ".svc.%s", c->dns_domain);
        if (!strcmp(name, "localhost"))
                return "a local name on every machine";
        return !strcmp(name, "kubernetes") || !strcmp(name, "kubernetes.default") ||
                               ends_with(name, ".svc") || ends_with(name, services)
                       ? "the name of a Service"
                       : NULL;
}

static bool in_cert_sans(const struct config *c, const char *address) {
        for (size_t i = 0; i < c->cert_sans.n; i++)
                if (is_same(address, c->cert_sans.items[i]))
                        return true;
        return false;
}

const char *review_reserved(const struct config *c, const char *address, bool master) {
        struct vrrp_ip ip;
        const char *what = vrrp_ip_parse(address, &ip) == 0 ? reserved_ip(c, &ip) : reserved_name(c, address);

        if (what || master)
                return what;
        if (in_cert_sans(c, address))
                return "in the API server's certSANs";
        return is_same(address, c->endpoint_host) ? "the control plane endpoint" : NULL;
}

const char *review_remedy(const struct config *c, const char *address, bool master) {
        struct vrrp_ip ip;
        bool is_ip = vrrp_ip_parse(address, &ip) == 0;

        if (!review_reserved(c, address, master))
                return "If that node no longer exists, remove it with `triarch node remove`, or `triarch "
                       "master remove` for a master, and approve this node. Otherwise correct the kubelet's "
                       "--node-ip or the node's name";
        if (is_ip && pool_find(&c->pool, &ip) >= 0)
                return "If it is the node's own address, remove it from serviceAddresses with `triarch "
                       "config apply`. Otherwise set the kubelet's --node-ip";
        if (review_reserved(c, address, true))
                return is_ip ? "Set the kubelet's --node-ip to another address of the node"
                             : "Give the machine another name, and join it again";
        if (is_same(address, c->endpoint_host))
                return "A worker with that certificate could impersonate the API server. Give the node "
                       "another --node-ip or name, or move controlPlaneEndpoint to an address of its own";
        return "A worker with that certificate could impersonate the API server. Remove the workers' names "
               "and addresses from apiServer.certSANs with `triarch config apply`, then approve the node";
}

/* ---- ownership ---- */

bool review_is_own_name(const struct config *c, const char *node, const char *address) {
        const char *domain = strchr(address, '.');
        struct vrrp_ip unused;

        for (size_t i = 0; domain && i < c->cert_sans.n; i++)
                if (c->cert_sans.items[i][0] == '*' && !strcasecmp(c->cert_sans.items[i] + 1, domain))
                        return false;
        return !strcmp(address, node) && vrrp_ip_parse(address, &unused) < 0;
}

bool review_owns(const struct config *c, const json_t *record, const char *node, const char *address) {
        const char *owner = addresses_owner(record, address);

        return *owner ? !strcmp(owner, node)
                      : review_is_own_name(c, node, address) && addresses_know(record, node);
}

bool review_is_master(const json_t *node) {
        return kube_string(node, "metadata", "labels", "node-role.kubernetes.io/control-plane", NULL) ||
               kube_string(node, "metadata", "labels", CONFIG_WITNESS_ROLE, NULL);
}

bool review_is_of_this_master(const struct config *c, const char *address) {
        struct vrrp_ip ip;

        return !strcmp(address, c->node_name) || is_same(address, c->advertise_address) ||
               (vrrp_ip_parse(address, &ip) == 0 && vrrp_address_is_here(&ip));
}

/* ---- requests ---- */

static void decide(struct review *r, enum review_verdict verdict, const char *fmt, ...) PRINTF_LIKE(3, 4);
static void decide(struct review *r, enum review_verdict verdict, const char *fmt, ...) {
        va_list ap;

        va_start(ap, fmt);
        vsnprintf(r->why, sizeof r->why, fmt, ap);
        va_end(ap);
        r->verdict = verdict;
}

static size_t count(const json_t *list, const char *text) {
        size_t n = 0;

        for (size_t i = 0; i < json_array_size(list); i++)
                n += json_is_string(json_array_get(list, i)) &&
                     !strcmp(json_string_value(json_array_get(list, i)), text);
        return n;
}

static bool is_for_server_only(const json_t *usages) {
        size_t server = count(usages, "server auth");

        return server > 0 &&
               server + count(usages, "digital signature") + count(usages, "key encipherment") ==
                       json_array_size(usages);
}

static void review_names(const struct config *c, const json_t *record, const struct pki_serving_request *q,
                         struct review *ret) {
        bool self = !strcmp(q->node, c->node_name);

        ret->verdict = REVIEW_APPROVED;
        for (size_t i = 0; i < q->n && ret->verdict != REVIEW_REFUSED; i++) {
                const char *name = q->names[i], *what = review_reserved(c, name, self);
                const char *owner = addresses_owner(record, name);

                if (what)
                        decide(ret, REVIEW_REFUSED, "%s is %s. %s", name, what, review_remedy(c, name, self));
                else if (review_owns(c, record, q->node, name) || (self && review_is_of_this_master(c, name)))
                        continue;
                else if (*owner)
                        decide(ret, REVIEW_REFUSED,
                               "%s belongs to the node %s. If the address has moved, run `triarch node "
                               "approve %s` on a master",
                               name, owner, q->node);
                else
                        decide(ret, REVIEW_UNKNOWN, "triarch has not verified that %s belongs to this node",
                               name);
        }
}

/* The API server sets the user and the groups. */
const char *review_sender(const json_t *csr) {
        const json_t *spec = json_object_get(csr, "spec");
        const char *user = json_text(spec, "username");

        if (strncmp(user, NODE_USER, strlen(NODE_USER)) != 0 ||
            !count(json_object_get(spec, "groups"), "system:nodes"))
                return NULL;
        return user + strlen(NODE_USER);
}

void review_request(const struct config *c, const json_t *record, const json_t *csr, struct review *ret) {
        const json_t *spec = json_object_get(csr, "spec"), *status = json_object_get(csr, "status");
        const char *user = review_sender(csr);
        CLEANUP(freep) char *pem = NULL;
        struct pki_serving_request q;
        struct pki_error why = { 0 };

        *ret = (struct review){ 0 };
        if (strcmp(json_text(spec, "signerName"), "kubernetes.io/kubelet-serving") != 0 ||
            json_array_size(json_object_get(status, "conditions")) > 0 || !user)
                return;
        snprintf(ret->node, sizeof ret->node, "%s", user);
        if (!is_for_server_only(json_object_get(spec, "usages")))
                decide(ret, REVIEW_REFUSED, "the usages are not those of a serving certificate");
        else if (pki_base64_decode(json_text(spec, "request"), &pem) < 0)
                decide(ret, REVIEW_REFUSED, "the request is not text in base64");
        else if (pki_serving_parse(pem, &q, &why) < 0)
                decide(ret, REVIEW_REFUSED, "%s", why.reason);
        else if (strcmp(q.node, user) != 0)
                decide(ret, REVIEW_REFUSED, "the request is for another node, %s", q.node);
        else
                review_names(c, record, &q, ret);
}
