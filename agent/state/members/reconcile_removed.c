/* Detection that the cluster continues without this machine. The only valid evidence is an entry that an
 * operator's command created, read from an etcd with quorum. A member list without this machine is not
 * enough: joins and resets also produce such lists, and anyone with the VIP key can forge one. */
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/rootpath.h"
#include "agent/state/members/list.h"
#include "agent/state/members/lost.h"
#include "agent/state/members/masters.h"
#include "agent/state/members/reconcile_priv.h"
#include "agent/state/members/retired.h"
#include "agent/state/members/self.h"
#include <errno.h>

enum { OTHER_TIMEOUT_MS = 1500 }; /* how long a powered-off master delays this one */

/* The state on this machine's disk. Missing values are zero. */
struct known {
        struct vrrp_list list;
        uint64_t id;
};

static void load_known(const struct reconcile *x, struct known *ret) {
        char path[PATH_MAX];

        *ret = (struct known){ .id = self_stored_id(x->root) };
        if (root_path(path, x->root, TRIARCH_MEMBERS_FILE) == 0)
                (void)members_load(path, &ret->list, NULL);
}

enum removal { REMOVAL_NONE, REMOVAL_BY_RECOVERY, REMOVAL_BY_OPERATOR };

/* Returns -EOWNERDEAD once the retirement is recorded, or the error that prevented it. */
static int retire(const struct reconcile *x, const struct etcd_client *by, enum removal removal,
                  struct error *e) {
        const char *reason = removal == REMOVAL_BY_RECOVERY ? RETIRED_BY_RECOVERY : RETIRED_BY_OPERATOR;
        struct retired note = { 0 };
        int r;

        snprintf(note.reason, sizeof note.reason, "%s", reason);
        snprintf(note.told_by, sizeof note.told_by, "%s", by->endpoint);
        if ((r = retired_store(x->root, &note, e)) < 0)
                return r;
        return retired_refuse(x->root, e);
}

int reconcile_marked(const struct etcd_client *client, uint64_t id, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        char key[64];
        int r;

        snprintf(key, sizeof key, LOST_REMOVED_PREFIX "%016llx", (unsigned long long)id);
        return (r = etcd_get(client, key, &v, e)) < 0 ? r : v.revision > 0;
}

/* Sets *ret if a recovery has removed this machine. */
static int check_lost(const struct reconcile *x, const struct etcd_client *client, const struct known *k,
                      enum removal *ret, struct error *e) {
        struct lost l;
        const int r = lost_read(client, &l, NULL, e);

        if (r >= 0 && lost_has_machine(&l, &x->self, &k->list))
                *ret = REMOVAL_BY_RECOVERY;
        return r;
}

/* Sets *ret if the operator has removed this machine. It keeps running while it is still a member,
 * because the quorum may depend on it. */
static int check_removed(const struct reconcile *x, const struct etcd_client *client, const struct known *k,
                         enum removal *ret, struct error *e) {
        struct etcd_members members;
        int r;

        if (!k->id)
                return 0;
        if ((r = reconcile_marked(client, k->id, e)) <= 0)
                return r;
        if ((r = masters_list_checked(x->root, x->config, client, &members, e)) < 0)
                return r;
        for (size_t i = 0; i < members.n; i++)
                if (members.v[i].id == k->id)
                        return 0;
        *ret = REMOVAL_BY_OPERATOR;
        return 0;
}

static int find_removal(const struct reconcile *x, const struct etcd_client *client, const struct known *k,
                        enum removal *ret, struct error *e) {
        int r;

        *ret = REMOVAL_NONE;
        if ((r = check_lost(x, client, k, ret, e)) < 0)
                return r;
        if (*ret != REMOVAL_NONE)
                return 0;
        return check_removed(x, client, k, ret, e);
}

static int retire_if_removed(const struct reconcile *x, const struct etcd_client *client,
                             const struct known *k, struct error *e) {
        enum removal removal;
        int r = find_removal(x, client, k, &removal, e);

        if (removal == REMOVAL_NONE)
                return r;
        return retire(x, client, removal, e);
}

/* Adds the lost machines to those that are asked, but only if the agent's list is newer than the one on
 * disk. The agent may then have received it from a lost machine that was recovered later than this one.
 * Otherwise the lost machines are usually powered off and not worth waiting for. */
static void add_lost(const struct reconcile *x, struct vrrp_list *asked) {
        struct error unused;
        struct lost l;
        uint64_t gen;

        if (lost_load(x->root, &l, &unused) < 0 || l.n == 0 || reconcile_agent_gen(x, 0, &gen, &unused) < 0 ||
            gen <= asked->gen)
                return;
        for (size_t i = 0; i < l.n && asked->n < ARRAY_SIZE(asked->v); i++)
                asked->v[asked->n++] = l.v[i].member;
}

int reconcile_ask_others(struct reconcile *x, struct error *e) {
        char url[CONFIG_HOST_PORT_SIZE + 8] = "";
        struct etcd_client other = etcd_client_with(&x->files, url, OTHER_TIMEOUT_MS);
        int r = retired_refuse(x->root, e);
        bool silent = false;
        enum removal removal;
        struct known k;

        if (r < 0 || x->config->etcd_external.endpoints.n)
                return r;
        other.kept = x->client.kept;
        load_known(x, &k);
        add_lost(x, &k.list);
        for (size_t i = 0; i < k.list.n; i++) {
                if (vrrp_ip_equal(&k.list.v[i].address, &x->self))
                        continue;
                config_url(vrrp_ip_text(&k.list.v[i].address).v, PORT_ETCD_CLIENTS, url);
                r = find_removal(x, &other, &k, &removal, e);
                if (removal != REMOVAL_NONE)
                        return retire(x, &other, removal, e);
                silent |= r < 0;
        }
        return silent;
}

/* Stores the master's ID on disk, because a removed member can no longer get it from its own etcd. */
static int note_id(const struct reconcile *x, const struct etcd_member *own, const struct known *k,
                   struct error *e) {
        char path[PATH_MAX];

        if (!own || own->id == k->id || root_path(path, x->root, TRIARCH_MASTER_ID) < 0)
                return 0;
        return members_id_store(path, own->id, e);
}

/* A machine whose own list has only itself was set up by init. */
static int enlist(struct reconcile *x, const struct known *k, struct error *e) {
        bool first = k->list.n == 1 && vrrp_ip_equal(&k->list.v[0].address, &x->self);

        return first ? masters_enlist_first(x->root, x->config, &x->client, e)
                     : masters_enlist(x->config, &x->client, e);
}

/* An old copy of a replaced master must not adopt the ID of the successor at its node IP. Without a mark, the
 * ID has changed in a recovery or a repair. */
static int retire_if_replaced(const struct reconcile *x, const struct etcd_members *masters,
                              const struct known *k, struct error *e) {
        const struct self_facts self = { .node_ip = x->self, .id = k->id, .masters = masters };
        enum removal removal = REMOVAL_NONE;
        int r;

        if (self_decide(&self, NULL) != SELF_REPLACED)
                return 0;
        r = check_removed(x, &x->client, k, &removal, e);
        if (removal == REMOVAL_NONE)
                return r;
        return retire(x, &x->client, removal, e);
}

int reconcile_belong(struct reconcile *x, struct etcd_members *ret, struct error *e) {
        struct known k;
        int r;

        if ((r = retired_refuse(x->root, e)) < 0 || (r = reconcile_masters(x, ret, e)) < 0)
                return r;
        load_known(x, &k);
        if ((r = retire_if_replaced(x, ret, &k, e)) < 0)
                return r;
        /* The order matters: the mark is written before the entry is removed. A missing entry without a
         * mark means that etcd has lost its latest changes. */
        if (!vip_record_voter(ret, &x->self)) {
                if ((r = retire_if_removed(x, &x->client, &k, e)) < 0 || (r = enlist(x, &k, e)) < 0 ||
                    (r = reconcile_masters(x, ret, e)) < 0)
                        return r;
        }
        masters_note_owner(&x->client);
        return note_id(x, vip_record_voter(ret, &x->self), &k, e);
}
