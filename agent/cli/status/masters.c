#include "agent/cli/status/masters.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/text.h"
#include "agent/cli/common/table.h"
#include "agent/cli/status/addons.h"
#include "agent/cli/status/capacity.h"
#include "agent/cli/status/certs.h"
#include "agent/cli/status/nodes.h"
#include "agent/cli/status/snapshot.h"
#include "agent/cli/status/space.h"
#include "agent/cli/status/voters.h"
#include "agent/state/members/vip_record.h"

static bool has(const json_t *o, const char *key, const char *value) {
        return !strcmp(json_text(o, key), value);
}

/* ---- masters ---- */

static bool matches(const struct status_master *m, const char *name, const char *address) {
        return (*name && !strcmp(m->name, name)) || (*address && !strcmp(m->address, address));
}

/* Finds a master by name or node IP, or adds it. Returns NULL if the list is full. */
static struct status_master *find_or_add(struct status_cluster *c, const char *name, const char *address) {
        struct status_master *m = c->masters;

        while (m < c->masters + c->n && !matches(m, name, address))
                m++;
        if (m == c->masters + STATUS_MASTERS_MAX)
                return NULL;
        if (m == c->masters + c->n)
                c->masters[c->n++] = (struct status_master){ .name = "", .reason = "" };
        if (!*m->name)
                m->name = name;
        if (!*m->address)
                snprintf(m->address, sizeof m->address, "%s", address);
        return m;
}

static bool missing_check(const json_t *checks, const char *name) {
        for (size_t i = 0; i < json_array_size(checks); i++)
                if (has(json_array_get(checks, i), "name", name))
                        return false;
        return json_array_size(checks) > 0; /* older agents do not list the checks of a member */
}

/* Reads "class", "reason" and "checks", of the report or of a member. */
static void read_health(const json_t *o, struct status_master *m) {
        status_master_health(m, json_text(o, "class"), json_text(o, "reason"));
        m->api_unchecked = missing_check(json_object_get(o, "checks"), "apiServer");
        m->etcd_unchecked = missing_check(json_object_get(o, "checks"), "etcd");
}

static void read_vip_member(const json_t *o, struct status_cluster *c) {
        struct status_master *m = find_or_add(c, json_text(o, "name"), json_text(o, "address"));

        if (!m || m->vip_member) /* a member is listed once for each interface */
                return;
        m->vip_member = true;
        m->self = json_flag(o, "self");
        m->witness = json_flag(o, "witness");
        if (!m->self && !json_flag(o, "session")) {
                m->health = STATUS_UNREACHABLE;
                return;
        }
        m->standby = json_flag(o, "standby");
        m->maintenance = json_flag(o, "upkeep");
        read_health(o, m);
}

/* Adds this node if there is no member list, as with plain VRRP. Backups send no advertisements there, so
 * the health of the other nodes stays unknown. */
static void read_without_members(const json_t *report, struct status_cluster *c) {
        const json_t *vip = json_object_get(report, "vip"), *peer;
        const char *address = json_text(json_object_get(report, "cluster"), "advertiseAddress");
        struct status_master *m =
                find_or_add(c, json_text(report, "node"), *address ? address : json_text(vip, "self"));
        size_t i;

        m->self = true;
        m->standby = json_flag(vip, "standby");
        read_health(report, m);
        json_array_foreach(json_object_get(report, "peers"), i, peer)
                find_or_add(c, json_text(peer, "name"), json_text(peer, "address"));
}

static void read_etcd_member(const json_t *o, struct status_cluster *c) {
        struct etcd_member member = { 0 };
        struct vrrp_ip ip = { 0 };
        struct status_master *m;
        bool has_ip;

        snprintf(member.peer_url, sizeof member.peer_url, "%s", json_text(o, "peerURL"));
        has_ip = vip_record_address(&member, &ip) == 0;
        if (!(m = find_or_add(c, json_text(o, "name"), has_ip ? vrrp_ip_text(&ip).v : "")))
                return;
        m->etcd = has(o, "role", "learner") ? STATUS_ETCD_LEARNER : STATUS_ETCD_VOTER;
        m->etcd_down = json_is_false(json_object_get(o, "responds"));
        m->etcd_unchecked &= !json_object_get(o, "responds");
}

static void read_etcd(const json_t *report, struct status_cluster *c) {
        const json_t *members = json_at(report, "etcdMembers", "members"), *o;
        const json_t *local = json_object_get(report, "etcd");
        size_t i;

        if (!c->kubernetes || c->external_etcd)
                return;
        for (i = 0; members && i < c->n; i++)
                c->masters[i].etcd = STATUS_ETCD_NONE;
        json_array_foreach(members, i, o) read_etcd_member(o, c);
        c->complete |= json_array_size(members) > 0;
        for (struct status_master *m = c->masters; m < c->masters + c->n; m++)
                if (m->self && json_flag(local, "isLeader"))
                        m->etcd = STATUS_ETCD_LEADER;
                else if (m->self && json_flag(local, "isLearner"))
                        m->etcd = STATUS_ETCD_LEARNER;
}

/* ---- the cluster ---- */

/* Returns the i-th VIP group, or NULL. Older agents report only "vip". */
static const json_t *group_at(const json_t *report, size_t i) {
        const json_t *vips = json_object_get(report, "vips"), *vip = json_object_get(report, "vip");

        if (json_array_size(vips))
                return json_array_get(vips, i);
        return i == 0 && json_is_object(vip) ? vip : NULL;
}

static void read_vips(const json_t *report, struct status_cluster *c) {
        const json_t *vip;

        for (size_t i = 0; (vip = group_at(report, i)); i++) {
                c->has_vip = true;
                c->majority_election |= has(vip, "election", "majority");
                if (*json_text(vip, "obstacle"))
                        c->vip_problem = json_text(vip, "obstacle");
                if (*json_text(vip, "problem"))
                        c->vip_problem = json_text(vip, "problem");
                else if (!*json_text(vip, "owner") && !*json_text(vip, "ownerName"))
                        c->unowned_vip = json_text(vip, "address");
        }
}

static void read_certificates(const json_t *report, struct status_cluster *c) {
        const json_t *cert;
        size_t i;

        json_array_foreach(json_object_get(report, "certificates"), i, cert) {
                bool expired = json_int(cert, "daysLeft") < 0;

                c->ca_expired |= expired && json_flag(cert, "authority");
                c->cert_expired |= expired;
        }
}

static void read_takeover(const json_t *list, struct takeover_problems *ret) {
        for (; ret->n < json_array_size(list) && ret->n < TAKEOVER_PROBLEMS_MAX; ret->n++) {
                const json_t *o = json_array_get(list, ret->n);
                struct takeover_problem *p = &ret->v[ret->n];

                p->kind = takeover_kind_parse(json_text(o, "kind"));
                snprintf(p->node, sizeof p->node, "%s", json_text(o, "node"));
                snprintf(p->seen_by, sizeof p->seen_by, "%s", json_text(o, "seenBy"));
                snprintf(p->message, sizeof p->message, "%s", json_text(o, "message"));
        }
}

static bool any(const json_t *list, const char *key, const char *except) {
        for (size_t i = 0; i < json_array_size(list); i++)
                if (*json_text(json_array_get(list, i), key) && !has(json_array_get(list, i), key, except))
                        return true;
        return false;
}

static const char *find_warning(const json_t *report) {
        const json_t *etcd = json_object_get(report, "etcdMembers"),
                     *differ = json_object_get(etcd, "differ");

        if (*json_text(etcd, "error"))
                return "etcd's members cannot be listed";
        if (any(json_object_get(report, "checks"), "class", "healthy"))
                return "a health check is failing on this node";
        if (json_array_size(json_object_get(differ, "etcdOnly")) ||
            json_array_size(json_object_get(differ, "addressOnly")))
                return "etcd and the VIP have different members";
        if (status_space_is_low(report))
                return "etcd is close to its quota";
        if (status_addons_warning(json_object_get(report, "addons")))
                return status_addons_warning(json_object_get(report, "addons"));
        if (status_certs_expire_soon(json_object_get(report, "certificates")))
                return "a certificate expires soon";
        if (any(json_object_get(report, "transports"), "keysProblem", ""))
                return "the VIP keys cannot be loaded";
        if (*json_text(json_object_get(report, "loadBalancing"), "problem"))
                return "connections are not load-balanced";
        if (status_snapshot_is_overdue(json_object_get(report, "snapshot")))
                return "the daily snapshot is overdue";
        if (*json_text(json_object_get(report, "services"), "warning"))
                return json_text(json_object_get(report, "services"), "warning");
        if (status_capacity_warning(json_object_get(report, "capacity")))
                return status_capacity_warning(json_object_get(report, "capacity"));
        if (status_certs_ca_expires(json_object_get(report, "certificates")))
                return "a CA expires within a year";
        return status_addons_ignored_policies(json_object_get(report, "addons")) > 0
                       ? "NetworkPolicies are not enforced"
                       : NULL;
}

static int by_name(const void *a, const void *b) {
        return strcmp(status_master_name(a), status_master_name(b));
}

void status_masters_read(const json_t *report, bool external_etcd, struct status_cluster *ret) {
        const json_t *members = json_object_get(report, "members"), *o;
        const json_t *rollout = json_object_get(report, "configuration");
        size_t i;

        *ret = (struct status_cluster){
                .complete = json_array_size(members) > 0,
                .kubernetes = json_is_object(json_object_get(report, "cluster")),
                .external_etcd = external_etcd,
                .recoverable = !external_etcd && json_is_object(json_object_get(report, "etcd")),
                .local_fault = json_is_null(json_at(report, "etcd", "hasLeader")),
                .unprivileged = !external_etcd && !json_is_object(json_object_get(report, "etcdMembers")),
                .nospace = json_is_object(json_object_get(report, "etcdFull")),
                .rollout_halted = has(rollout, "stage", "halted"),
                .rollout_running = json_is_integer(json_object_get(rollout, "wanted")),
                .warning = find_warning(report),
        };
        json_array_foreach(members, i, o) read_vip_member(o, ret);
        if (ret->n == 0)
                read_without_members(report, ret);
        read_etcd(report, ret);
        read_vips(report, ret);
        read_certificates(report, ret);
        read_takeover(json_object_get(report, "takeoverProblems"), &ret->takeover);
        status_nodes_warning(report, ret->nodes, sizeof ret->nodes);
        /* Without a local etcd member, only a majority election needs a quorum of masters. */
        ret->quorum_lost =
                status_quorum_lost(report) &&
                (ret->recoverable ||
                 (ret->majority_election && status_voters_reachable(report) <= json_array_size(members) / 2));
        qsort(ret->masters, ret->n, sizeof *ret->masters, by_name);
}

/* ---- the table ---- */

enum { CELL_SIZE = 1200 };

static void add(char cell[CELL_SIZE], const char *separator, const char *text) {
        if (*text)
                text_append(cell, CELL_SIZE, "%s%s", *cell ? separator : "", text);
}

static void add_row(const struct status_cluster *c, const struct status_master *m, const json_t *report,
                    struct table *t) {
        static const char *const roles[] = { "unknown", "", "learner", "voter", "leader" };
        const json_t *vip;
        const char *etcd = c->external_etcd ? "external" : roles[m->etcd];
        char vips[CELL_SIZE] = "", notes[CELL_SIZE] = "";

        for (size_t i = 0; (vip = group_at(report, i)); i++)
                if (m->self ? has(vip, "state", "active")
                            : matches(m, json_text(vip, "ownerName"), json_text(vip, "owner")))
                        add(vips, ",", json_text(vip, "address"));
        add(notes, ", ", m->self ? "this node" : "");
        add(notes, ", ", m->witness ? "witness" : m->standby ? "in standby" : "");
        add(notes, ", ", m->maintenance ? "in maintenance" : "");
        add(notes, ", ", m->etcd_down ? "etcd does not respond" : "");
        add(notes, ", ", m->reason);
        TABLE_CELLS(t, m->name, m->address, status_health_name(m->health), vips, c->kubernetes ? etcd : "",
                    notes);
}

void status_masters_text(FILE *f, const struct status_cluster *c, const json_t *report) {
        struct table t = { .columns = 6 };

        TABLE_CELLS(&t, "NAME", "NODE IP", "HEALTH", "VIP", "ETCD", "NOTES");
        for (size_t i = 0; i < c->n; i++)
                add_row(c, &c->masters[i], report, &t);
        table_flush(&t, f);
}
