#include "agent/diagnostics/logs/masters.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/state/members/list.h"
#include "agent/state/members/masters.h"
#include "agent/state/render/static_pod.h"
#include <ctype.h>
#include <strings.h>

enum { ETCD_MS = 2000 };

/* Returns NULL if the file is absent or invalid. `file` is NULL for the default file below `root`. */
static struct config *load_config(const char *root, const char *file) {
        struct config *c = NULL;
        char path[PATH_MAX];
        struct error unused;

        if (!file && root_path(path, root, TRIARCH_CONFIG_FILE) < 0)
                return NULL;
        return config_load(file ? file : path, NULL, &c, &unused) < 0 ? NULL : c;
}

static void cert_dir_of(const struct config *c, char out[PATH_MAX]) {
        snprintf(out, PATH_MAX, "%s", c && c->cert_dir ? c->cert_dir : KUBE_PKI_DIR);
}

void log_cert_dir(const char *root, const char *config_file, char out[PATH_MAX]) {
        CLEANUP(config_freep) struct config *c = load_config(root, config_file);

        cert_dir_of(c, out);
}

static const struct log_master *find(const struct log_masters *m, const char *name,
                                     const struct vrrp_ip *ip) {
        for (size_t i = 0; i < m->n; i++)
                if (!strcasecmp(m->v[i].name, name) ||
                    (!vrrp_ip_none(ip) && vrrp_ip_equal(&m->v[i].address, ip)))
                        return &m->v[i];
        return NULL;
}

/* Names become directories of a report and a column of the output, so other characters are replaced. */
static void add(struct log_masters *m, const char *name, struct vrrp_ip ip, bool local) {
        struct log_master new = { .address = ip, .local = local };

        snprintf(new.name, sizeof new.name, "%s", *name ? name : vrrp_ip_text(&ip).v);
        for (char *s = new.name; *s; s++)
                if (!isalnum((unsigned char)*s) && !strchr(s == new.name ? ":" : "-_.:", *s))
                        *s = '_';
        if (m->n < LOG_MAX_MASTERS && !find(m, new.name, &ip))
                m->v[m->n++] = new;
}

static void add_self(struct log_masters *m, const struct config *c) {
        char host[NODE_NAME_SIZE] = "";
        struct vrrp_ip ip = { 0 };

        gethostname(host, sizeof host - 1);
        for (char *s = host; *s; s++)
                *s = (char)tolower((unsigned char)*s);
        if (c && c->advertise_address)
                (void)vrrp_ip_parse(c->advertise_address, &ip);
        add(m, c ? c->node_name : *host ? host : "localhost", ip, true);
}

/* Adds the master of a peer URL such as "https://192.0.2.11:2380" or "https://[2001:db8::11]:2380". */
static void add_url(struct log_masters *m, const char *name, const char *url) {
        const char *host = strstr(url, "://");
        char text[INET6_ADDRSTRLEN];
        struct vrrp_ip ip;

        if (!host)
                return;
        host += strlen("://");
        if (*host == '[')
                snprintf(text, sizeof text, "%.*s", (int)strcspn(host + 1, "]"), host + 1);
        else
                snprintf(text, sizeof text, "%.*s", (int)strcspn(host, ":/"), host);
        if (vrrp_ip_parse(text, &ip) == 0)
                add(m, name, ip, false);
}

static bool add_from_member_list(struct log_masters *m, const char *root) {
        struct vrrp_list list;
        char path[PATH_MAX];

        if (root_path(path, root, TRIARCH_MEMBERS_FILE) < 0 || members_load(path, &list, NULL) < 0)
                return false;
        for (size_t i = 0; i < list.n; i++)
                add(m, list.v[i].name, list.v[i].address, false);
        return true;
}

/* The local etcd member lists the members even without a quorum. */
static bool add_from_etcd(struct log_masters *m, const struct config *c) {
        struct etcd_members members;
        struct etcd_client client;
        struct etcd_files files;
        struct error unused;

        if (c->etcd_external.endpoints.n == 0
                    ? etcd_own_members(c, ETCD_MS, &members, &unused) < 0
                    : etcd_own_client(c, "", ETCD_MS, &files, &client, &unused) < 0 ||
                              masters_list(c, &client, &members, &unused) < 0)
                return false;
        for (size_t i = 0; i < members.n; i++)
                add_url(m, members.v[i].name, members.v[i].peer_url);
        return true;
}

/* Adds the members that etcd had when this master joined: --initial-cluster=NAME=URL,... */
static void add_from_manifest(struct log_masters *m, const char *root) {
        struct static_pod pod;
        const char *s;

        if (static_pod_load(root, "etcd", &pod, NULL) < 0)
                return;
        for (s = static_pod_flag(&pod, "initial-cluster"); s && *s; s += strcspn(s, ","), s += *s == ',') {
                char entry[2 * NODE_NAME_SIZE], *url;

                snprintf(entry, sizeof entry, "%.*s", (int)strcspn(s, ","), s);
                if ((url = strchr(entry, '='))) {
                        *url++ = '\0';
                        add_url(m, entry, url);
                }
        }
        static_pod_done(&pod);
}

/* Returns false if the list may be incomplete. A cluster with plain VRRP or without a VIP has no member list.
 */
static bool add_others(struct log_masters *m, const char *root, const struct config *c) {
        const struct vip_config *vip = c ? config_vip(c) : NULL;

        if (add_from_member_list(m, root) ||
            (c && c->cluster && !is_offline_root(root) && add_from_etcd(m, c)))
                return true;
        for (size_t i = 0; vip && c->cluster && i < vip->n_members; i++)
                add(m, vip->members[i].name, vip->members[i].address, false);
        add_from_manifest(m, root);
        return c ? !c->cluster : !root_has(root, TRIARCH_CONFIG_FILE);
}

static int unknown_node(const struct log_masters *all, const char *word, struct error *e) {
        char names[600] = "";

        for (size_t i = 0, n = 0; i < all->n && n < sizeof names; i++)
                n += (size_t)snprintf(names + n, sizeof names - n, "%s, ", all->v[i].name);
        return error_set(e, EXIT_INPUT, "--node: unknown master \"%s\": expected %sor a master's IP address",
                         word, names);
}

static int select_nodes(const struct log_masters *all, const char *nodes, struct log_masters *ret,
                        struct error *e) {
        for (const char *s = nodes + strspn(nodes, ", "); *s; s += strcspn(s, ", "), s += strspn(s, ", ")) {
                char word[NODE_NAME_SIZE];
                const struct log_master *found;
                struct vrrp_ip ip;

                snprintf(word, sizeof word, "%.*s", (int)strcspn(s, ", "), s);
                if (vrrp_ip_parse(word, &ip) < 0)
                        ip = (struct vrrp_ip){ 0 };
                if ((found = find(all, word, &ip)))
                        add(ret, found->name, found->address, found->local);
                else if (!vrrp_ip_none(&ip))
                        add(ret, "", ip, false);
                else
                        return unknown_node(all, word, e);
        }
        return ret->n > 0 ? 0 : unknown_node(all, nodes, e);
}

static int compare_names(const void *a, const void *b) {
        return strverscmp(((const struct log_master *)a)->name, ((const struct log_master *)b)->name);
}

int log_masters_find(const char *root, const char *config_file, const char *nodes, struct log_masters *ret,
                     struct log_notes *notes, struct error *e) {
        CLEANUP(config_freep) struct config *c = load_config(root, config_file);
        struct log_masters all = { 0 };
        bool complete;
        int r;

        add_self(&all, c);
        complete = add_others(&all, root, c);
        qsort(all.v, all.n, sizeof *all.v, compare_names);
        *ret = nodes ? (struct log_masters){ 0 } : all;
        if (nodes && (r = select_nodes(&all, nodes, ret, e)) < 0)
                return r;
        qsort(ret->v, ret->n, sizeof *ret->v, compare_names);
        cert_dir_of(c, ret->cert_dir);
        ret->complete = complete;
        if (!complete && !nodes && notes)
                log_note(notes, false,
                         "masters may be missing, because this machine has no member list and etcd did not "
                         "provide one. To read another master's logs, use `triarch logs --node ADDRESS`");
        return 0;
}
