#include "agent/base/clients/etcd_own.h"
#include "agent/base/clients/served.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/setup/reset/steps.h"
#include "agent/state/members/masters.h"
#include "agent/state/members/minority.h"
#include "agent/state/members/vip_record.h"
#include "agent/state/render/static_pod.h"
#include <arpa/inet.h>
#include <errno.h>

enum { TRIES = 10, CALL_TIMEOUT_MS = 10000, QUICK_TIMEOUT_MS = 2000, MAX_ENDPOINTS = 2 * ETCD_MAX_MEMBERS };

int reset_etcd_parse(const char *text, size_t size, struct reset_etcd *ret, struct error *e) {
        const struct {
                const char *flag;
                char *target;
                size_t size;
        } flags[] = {
                { "name", ret->name, sizeof ret->name },
                { "initial-advertise-peer-urls", ret->peer_url, sizeof ret->peer_url },
                { "initial-cluster", ret->initial_cluster, sizeof ret->initial_cluster },
                { "data-dir", ret->data_dir, sizeof ret->data_dir },
                { "trusted-ca-file", ret->ca_file, sizeof ret->ca_file },
        };
        CLEANUP(static_pod_done) struct static_pod pod;
        int r;

        memset(ret, 0, sizeof *ret);
        if ((r = static_pod_parse(text, size, KUBE_ETCD_MANIFEST, &pod, e)) < 0)
                return r;
        for (size_t i = 0; i < ARRAY_SIZE(flags); i++) {
                const char *value = static_pod_flag(&pod, flags[i].flag);

                snprintf(flags[i].target, flags[i].size, "%s", value ? value : "");
        }
        return 0;
}

/* Assumes kubeadm's ports: a member with peer port 2380 serves clients on 2379. */
bool reset_etcd_other(const struct reset_etcd *m, size_t i, char out[256]) {
        for (const char *s = m->initial_cluster; *s;) {
                size_t n = strcspn(s, ",");
                const char *url = memchr(s, '=', n);
                int len = url ? (int)(n - (size_t)(++url - s)) : 0;

                if (len > 5 && len < 250 && !strncmp(url + len - 5, ":" PORT_TEXT(PORT_ETCD_MEMBERS), 5) &&
                    (strlen(m->peer_url) != (size_t)len || strncmp(url, m->peer_url, (size_t)len) != 0) &&
                    i-- == 0) {
                        snprintf(out, 256, "%.*s:" PORT_TEXT(PORT_ETCD_CLIENTS), len - 5, url);
                        return true;
                }
                s += n + (s[n] == ',');
        }
        return false;
}

struct endpoints {
        char v[MAX_ENDPOINTS][256];
        size_t n;
};

static void add_endpoint(struct endpoints *l, const char *url) {
        for (size_t i = 0; i < l->n; i++)
                if (!strcmp(l->v[i], url))
                        return;
        if (*url && l->n < MAX_ENDPOINTS)
                snprintf(l->v[l->n++], sizeof l->v[0], "%s", url);
}

/* Adds the VIP members, which are also the etcd members. After `kubeadm upgrade`, a manifest lists only
 * its own machine. */
static void add_listed(const struct reset *r, const char *name, struct endpoints *l) {
        char url[CONFIG_HOST_PORT_SIZE + 8];
        struct vrrp_list list;

        minority_load_list(r->root, &list);
        for (size_t i = 0; i < list.n; i++) {
                config_url(vrrp_ip_text(&list.v[i].address).v, PORT_ETCD_CLIENTS, url);
                if (strcmp(list.v[i].name, name) != 0)
                        add_endpoint(l, url);
        }
}

/* Collects the endpoints, other members first: they must agree to the removal, and the local etcd may be
 * down. */
static void collect(const struct reset *r, const struct reset_etcd *m, struct endpoints *l) {
        const struct vip_config *vip = r->config ? config_vip(r->config) : NULL;
        char url[256], own[256] = "";
        size_t n = strlen(m->peer_url);

        for (size_t i = 0; reset_etcd_other(m, i, url); i++)
                add_endpoint(l, url);
        add_listed(r, m->name, l);
        for (size_t i = 0; vip && i < vip->n_members; i++) {
                const struct member *member = &vip->members[i];

                snprintf(url, sizeof url, "https://%s:" PORT_TEXT(PORT_ETCD_CLIENTS),
                         vrrp_ip_text(&member->address).v);
                if (strcmp(member->name, m->name) != 0)
                        add_endpoint(l, url);
        }
        if (n > 5)
                snprintf(own, sizeof own, "%.*s:" PORT_TEXT(PORT_ETCD_CLIENTS), (int)(n - 5), m->peer_url);
        add_endpoint(l, own);
}

static int find_files(const struct reset *r, const struct reset_etcd *m, struct etcd_files *f,
                      struct error *e) {
        char dir[PATH_MAX];
        const char *slash = strrchr(m->ca_file, '/');

        if (!slash)
                return error_set(e, EXIT_FAILED, "%s does not set --trusted-ca-file", KUBE_ETCD_MANIFEST);
        snprintf(dir, sizeof dir, "%s%.*s", r->root, (int)(slash - m->ca_file), m->ca_file);
        if (root_path(f->ca, r->root, m->ca_file) < 0 ||
            root_path(f->crt, dir, "/healthcheck-client.crt") < 0 ||
            root_path(f->key, dir, "/healthcheck-client.key") < 0)
                return error_set(e, EXIT_FAILED,
                                 "the path of an etcd certificate is longer than 4095 bytes. Use a shorter "
                                 "certificatesDir or etcd.external path");
        return 0;
}

static const struct etcd_member *find_self(const struct etcd_members *list, const struct reset_etcd *m) {
        for (size_t i = 0; i < list->n; i++)
                if (!strcmp(list->v[i].peer_url, m->peer_url))
                        return &list->v[i];
        for (size_t i = 0; i < list->n; i++)
                if (*list->v[i].name && !strcmp(list->v[i].name, m->name))
                        return &list->v[i];
        return NULL;
}

struct vrrp_ip reset_etcd_address(const struct reset_etcd *m) {
        struct etcd_member own = { 0 };
        struct vrrp_ip ip;

        snprintf(own.peer_url, sizeof own.peer_url, "%s", m->peer_url);
        return vip_record_address(&own, &ip) == 0 ? ip : (struct vrrp_ip){ 0 };
}

/* Decides again with the list on which the removal is based, because reset_identify() may not have had one.
 */
static bool was_replaced(struct reset *r, const char *name, struct vrrp_ip node_ip,
                         const struct etcd_members *list) {
        const struct self_facts f = {
                .name = name, .node_ip = node_ip, .id = self_stored_id(r->root), .masters = list
        };

        r->self = self_decide(&f, &r->not_self);
        return r->self != SELF_GENUINE;
}

/* Gets the member list from the first endpoint that can answer for the cluster. A partitioned or removed
 * member cannot, so asking only this node is not enough. */
static int ask_local(const struct reset *r, const struct reset_etcd *m, unsigned timeout_ms,
                     struct reset_cluster *ret, struct error *e) {
        struct endpoints endpoints = { 0 };
        int k = find_files(r, m, &ret->files, e);

        if (k < 0)
                return k;
        collect(r, m, &endpoints);
        ret->client = etcd_client_with(&ret->files, ret->endpoint, timeout_ms);
        ret->node_ip = reset_etcd_address(m);
        k = error_file(e, -ENOENT, KUBE_ETCD_MANIFEST, "does not name any etcd member");
        for (size_t i = 0; i < endpoints.n && k != 0; i++) {
                memcpy(ret->endpoint, endpoints.v[i], sizeof ret->endpoint);
                k = minority_list_checked(r->root, &ret->client, &ret->masters, e);
        }
        ret->own = k == 0 ? find_self(&ret->masters, m) : NULL;
        return k;
}

/* Tries the removal once through each of the other voters, until one succeeds. */
static int remove_once(const char *root, const struct etcd_files *f, const struct etcd_members *list,
                       const struct etcd_member *self, struct error *e) {
        int r = -ENOENT;

        for (size_t i = 0; i < list->n; i++) {
                const struct etcd_member *m = &list->v[i];
                struct etcd_client c = etcd_client_with(f, m->client_url, CALL_TIMEOUT_MS);
                struct etcd_members theirs;

                if (m == self || m->learner || !*m->client_url)
                        continue;
                r = etcd_member_remove(&c, self->id, e);
                /* A master that has lost its data does not know this member either. */
                if (r == -ENOENT && minority_list_checked(root, &c, &theirs, e) == -ENOLINK)
                        r = -EAGAIN;
                if (r == 0 || r == -ENOENT)
                        return 0;
        }
        return r;
}

static int remove_self(const char *root, const struct etcd_files *f, const struct etcd_members *list,
                       const struct etcd_member *self, struct error *e) {
        int r = -EAGAIN;

        for (unsigned i = 0; i < TRIES && r == -EAGAIN; i++) {
                if (i)
                        wait_pause(1000);
                r = remove_once(root, f, list, self, e);
        }
        return r;
}

static bool other_api_responds(const struct config *c, const struct etcd_members *list,
                               const struct vrrp_ip *own) {
        for (const struct etcd_member *m = list->v; m < list->v + list->n; m++) {
                struct served_port port = { .port = c->bind_port };
                struct served served;
                struct vrrp_ip ip;

                if (vip_record_address(m, &ip) < 0 || vrrp_ip_equal(&ip, own))
                        continue;
                snprintf(port.address, sizeof port.address, "%s", vrrp_ip_text(&ip).v);
                served_fetch(&port, 1, SERVED_TIMEOUT_MS, &served);
                if (served.state == SERVED_CERT)
                        return true;
        }
        return false;
}

static int delist(struct reset *r, const struct etcd_client *client, size_t *ret_left, struct error *e) {
        const struct config *c = r->config;
        struct vrrp_ip ip = { 0 };
        struct etcd_members list;
        int k;

        if ((k = masters_list(c, client, &list, e)) < 0)
                return k;
        (void)vrrp_ip_parse(c->advertise_address ?: "", &ip);
        if (was_replaced(r, c->node_name, ip, &list))
                return 0;
        r->journal.others_silent = !other_api_responds(c, &list, &ip);
        return masters_delist(c, client, ret_left, e);
}

/* Removes this machine from the list of masters in an external etcd. That etcd keeps its members and the
 * cluster's objects. */
static void leave_external(struct reset *r) {
        const struct external_etcd *x = &r->config->etcd_external;
        struct etcd_client client;
        struct etcd_files files;
        struct error e = { 0 };
        char prefix[256];
        size_t left = 0;

        if (config_resolve(r->config, &e) < 0 ||
            etcd_own_client(r->config, r->root, CALL_TIMEOUT_MS, &files, &client, &e) < 0 ||
            delist(r, &client, &left, &e) < 0) {
                reset_warn(r, "the external etcd still lists this machine in " MASTERS_KEY ": %s", e.message);
                return;
        }
        if (r->self != SELF_GENUINE)
                return;
        r->journal.left = left > 0;
        printf("[reset] removed this machine from the list of masters in the external etcd (%zu remaining)\n",
               left);
        if (left == 0)
                printf("[reset] kept the cluster's objects in the external etcd. To delete them, run: "
                       "etcdctl --endpoints %s del %s --prefix\n",
                       client.endpoint, etcd_objects_prefix(r->config, prefix));
        if (x->key_file)
                printf("[reset] kept the client files for the external etcd: %s, %s, %s\n", x->ca_file,
                       x->cert_file, x->key_file);
}

/* Reset moves the manifest to RESET_ETCD_MANIFEST only after it has tried to remove the member. */
static bool manifest_describes_member(const struct reset *r) {
        if (r->worker || !*r->etcd_manifest || !strcmp(r->etcd_manifest, RESET_ETCD_MANIFEST))
                return false;
        return r->config || r->own_etcd;
}

bool reset_etcd_load(const struct reset *r, struct reset_etcd *ret) {
        CLEANUP(freep) char *text = NULL;
        size_t size;

        return *r->etcd_manifest && root_load(r->root, r->etcd_manifest, YAML_MAX_SIZE, &text, &size) >= 0 &&
               reset_etcd_parse(text, size, ret, NULL) == 0;
}

static int ask_external(const struct reset *r, struct reset_cluster *ret, struct error *e) {
        int k;

        if ((k = etcd_own_client(r->config, r->root, QUICK_TIMEOUT_MS, &ret->files, &ret->client, e)) < 0 ||
            (k = masters_list(r->config, &ret->client, &ret->masters, e)) < 0)
                return k;
        ret->node_ip = (struct vrrp_ip){ 0 };
        (void)vrrp_ip_parse(r->config->advertise_address ?: "", &ret->node_ip);
        ret->own = vip_record_voter(&ret->masters, &ret->node_ip);
        return 0;
}

int reset_ask_cluster(const struct reset *r, struct reset_cluster *ret, struct error *e) {
        struct reset_etcd m;

        if (!r->worker && r->config && r->config->etcd_external.endpoints.n)
                return ask_external(r, ret, e);
        if (r->worker || (!r->config && !r->own_etcd) || !reset_etcd_load(r, &m))
                return error_file(e, -ENOENT, KUBE_ETCD_MANIFEST, "is missing or not valid");
        return ask_local(r, &m, QUICK_TIMEOUT_MS, ret, e);
}

static int leave_local(struct reset *r, const struct reset_etcd *m, struct error *e) {
        struct reset_cluster c;
        int k = ask_local(r, m, CALL_TIMEOUT_MS, &c, e);

        if (k < 0)
                return k;
        if (was_replaced(r, m->name, c.node_ip, &c.masters))
                return 0;
        if (!c.own) {
                reset_note_standing(r, &c);
                puts("[reset] this node is no longer an etcd member");
                return 0;
        }
        if (c.masters.n == 1) {
                puts("[reset] this node is the only etcd member; skipping member removal");
                return 0;
        }
        if ((k = remove_self(r->root, &c.files, &c.masters, c.own, e)) < 0)
                return k;
        r->journal.left = true;
        clean_line(stdout, "[reset] removed etcd member %s (%zu remaining)", m->name, c.masters.n - 1);
        return 0;
}

int reset_etcd_member(struct reset *r, void (*leave_by_journal)(struct reset *r), struct error *e) {
        CLEANUP(freep) char *text = NULL;
        struct reset_etcd m;
        size_t size;
        int k;

        if (r->self != SELF_GENUINE || root_has(r->root, TRIARCH_RETIRED_FILE))
                return 0;
        if (r->config && !r->worker && r->config->etcd_external.endpoints.n) {
                leave_external(r);
                return 0;
        }
        if (!manifest_describes_member(r) ||
            root_load(r->root, r->etcd_manifest, YAML_MAX_SIZE, &text, &size) < 0) {
                leave_by_journal(r);
                return 0;
        }
        if ((k = reset_etcd_parse(text, size, &m, e)) < 0)
                return k;
        return leave_local(r, &m, e);
}
