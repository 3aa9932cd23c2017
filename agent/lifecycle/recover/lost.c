/* The checks that the other masters are really lost. Being unreachable does not prove that: they may still
 * be running on the other side of a network partition. So the operator must name each of them, and the
 * recovery is rejected if this machine can reach one. */
#include "agent/state/members/lost.h"
#include "agent/base/common/destroy.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/lifecycle/recover/survivors.h"
#include "agent/state/members/list.h"
#include "agent/state/members/minority.h"
#include "agent/state/members/self.h"

enum { OTHER_TIMEOUT_MS = 1000 }; /* survivors_probe() catches a slower master */

/* Without its node IP, this machine cannot tell whether the others are lost, and its etcd cannot start. */
static int refuse_moved(const struct recover *x, struct error *e) {
        struct self_facts self = self_facts_of_master("", x->config);

        self_probe_original(&self);
        if (self_decide(&self, NULL) != SELF_NO_NODE_IP)
                return self_refuse(&self, e);
        return error_set(e, EXIT_PREFLIGHT,
                         "this machine no longer has its node IP %s, so the other masters may only seem "
                         "lost. Restore that address, or see `triarch cluster readdress --help`",
                         x->config->advertise_address);
}

/* The local member may be the only one that has failed. */
static int refuse_other_quorum(const struct recover *x, struct error *e) {
        char url[CONFIG_HOST_PORT_SIZE + 8];
        struct etcd_client other = x->client;
        struct etcd_members members;
        struct vrrp_list list;

        other.endpoint = url;
        other.timeout_ms = OTHER_TIMEOUT_MS;
        minority_load_list(x->root, &list);
        for (const struct vrrp_list_member *m = list.v; m < list.v + list.n; m++) {
                if (recover_is_self(x, m))
                        continue;
                config_url(vrrp_ip_text(&m->address).v, PORT_ETCD_CLIENTS, url);
                if (minority_list_checked(x->root, &other, &members, e) == 0)
                        return error_set(e, EXIT_PREFLIGHT,
                                         "%s is not lost: its etcd has a quorum without this master, and a "
                                         "recovery would discard its data. Keep it running, and run `triarch "
                                         "master repair` here",
                                         m->name);
        }
        return 0;
}

/* The old data is always kept. A cluster of one member keeps its quorum too, but it loses its latest writes,
 * so the operator must ask for that. */
static bool may_replace(const struct recover *x, const struct etcd_members *working) {
        const bool is_wanted = working->n == 1 && (x->go_back || x->drop_unreadable);
        const struct destroy_facts facts = { .at_risk = DESTROY_ETCD_DATA | (is_wanted ? 0 : DESTROY_QUORUM),
                                             .keepable = DESTROY_ETCD_DATA };

        return destroy_decide(facts).action == DESTROY_PROCEED;
}

int recover_refuse_quorum(struct recover *x, struct error *e) {
        struct etcd_members members;
        int r;

        if (is_offline_root(x->root))
                return 0;
        if ((r = refuse_moved(x, e)) < 0 || x->files_only)
                return r;
        if (minority_list_checked(x->root, &x->client, &members, e) < 0)
                return refuse_other_quorum(x, e);
        x->has_quorum = true;
        if (may_replace(x, &members))
                return 0;
        return error_set(
                e, EXIT_PREFLIGHT, "etcd has a quorum, so there is nothing to recover. %s",
                x->restores_files ? "To restore only the missing files, run `triarch recover` without options"
                : members.n == 1
                        ? "To restore a snapshot and discard all later writes, use --from FILE --go-back"
                        : "To replace a failed master, run `triarch master replace NAME`");
}

bool recover_is_self(const struct recover *x, const struct vrrp_list_member *m) {
        return survivors_is_self(x->config, m);
}

/* ---- identifying the masters ---- */

/* Returns the index of the member with this name or IP address, or -1. */
static int find(const struct vrrp_list *l, const char *word) {
        for (size_t i = 0; i < l->n; i++)
                if (members_is(&l->v[i], word))
                        return (int)i;
        return -1;
}

static void add_voters(struct vrrp_list *l, const struct etcd_members *members) {
        for (const struct etcd_member *m = members->v; m < members->v + members->n; m++) {
                struct vrrp_list_member new = { .id = m->id };

                if (m->learner || l->n == VRRP_LIST_MEMBERS || vip_record_address(m, &new.address) < 0 ||
                    find(l, vrrp_ip_text(&new.address).v) >= 0 || find(l, m->name) >= 0)
                        continue;
                snprintf(new.name, sizeof new.name, "%.*s", VRRP_LIST_NAME - 1,
                         *m->name ? m->name : vrrp_ip_text(&new.address).v);
                l->v[l->n++] = new;
        }
}

void recover_name_members(const struct recover *x) {
        const struct source_file *f = source_file(x->source, TRIARCH_MEMBERS_FILE);
        struct etcd_members *members = &x->source->db.members;
        struct vrrp_list list = { 0 };
        struct error unused;
        struct vrrp_ip ip;

        if (!f || members_parse(f->text, f->size, f->path, &list, &unused) < 0)
                minority_load_list(x->root, &list);
        for (struct etcd_member *m = members->v; m < members->v + members->n; m++) {
                if (*m->name || vip_record_address(m, &ip) < 0)
                        continue;
                const int i = find(&list, vrrp_ip_text(&ip).v);

                snprintf(m->name, sizeof m->name, "%s", i < 0 ? vrrp_ip_text(&ip).v : list.v[i].name);
        }
}

/* Lists the masters that only the data knows. Their Nodes return with it, and would block their join. */
static void list_former(struct recover *x, const struct vrrp_list *listed) {
        struct vrrp_list all = *listed, *former = &x->journal.former;

        add_voters(&all, &x->source->db.members);
        *former = (struct vrrp_list){ .gen = 1 };
        for (const struct vrrp_list_member *m = all.v; m < all.v + all.n; m++) {
                if (find(&x->journal.masters, m->name) >= 0 || !strcmp(m->name, x->config->node_name))
                        continue;
                former->v[former->n++] = *m;
                if (vrrp_list_check(former) < 0)
                        former->n--; /* the journal must stay readable */
        }
}

/* Lists the masters from the VIP's member list and from etcd's members. The member list may lack a voter
 * that has just joined, and does not exist if no lease is used. The members of data that is older than
 * this machine's are ignored, because they may have been removed long ago. */
static int list_masters(struct recover *x, struct error *e) {
        const struct source_file *f = source_file(x->source, TRIARCH_MEMBERS_FILE);
        struct vrrp_list theirs = { 0 }, *ret = &x->journal.masters;
        const struct vrrp_list earlier = *ret; /* of an interrupted recovery, which has removed them */
        int r;

        if (f) {
                if ((r = members_parse(f->text, f->size, f->path, &theirs, e)) < 0)
                        return r;
        }
        if ((r = lost_last_list(x->root, x->config, NULL, ret, e)) < 0)
                return r;
        if (theirs.gen > ret->gen) /* the same generation may have the addresses from before a move */
                *ret = theirs;
        add_voters(ret, &x->own_members);
        if (!x->from || (x->source->db.revision > x->own_revision && ret->gen == theirs.gen))
                add_voters(ret, &x->source->db.members);
        ret->gen += !ret->gen;
        if (earlier.n)
                *ret = earlier;
        if (vrrp_list_check(ret) < 0)
                return error_file(e, -EBADMSG, x->source->name,
                                  "cannot determine the cluster's masters from this data. Use a snapshot");
        if (x->from)
                list_former(x, &theirs);
        return 0;
}

/* Writes the names of the other masters, separated by commas. Returns their number. */
static size_t name_others(const struct recover *x, const struct vrrp_list *l, char *out, size_t size) {
        size_t n = 0;

        *out = '\0';
        for (size_t i = 0; i < l->n; i++)
                if (!recover_is_self(x, &l->v[i]))
                        text_append(out, size, "%s%s", n++ ? "," : "", l->v[i].name);
        return n;
}

/* Returns how many other masters --lost names. */
static int count_named(const struct recover *x, const struct vrrp_list *l, const char *others,
                       struct error *e) {
        char words[4096], *rest = words;
        unsigned named = 0;

        snprintf(words, sizeof words, "%s", x->lost ? x->lost : "");
        for (const char *word; (word = strtok_r(rest, ", \t\n", &rest));) {
                int i = find(l, word);

                if (i < 0 || recover_is_self(x, &l->v[i]))
                        return error_set(e, EXIT_INPUT, "--lost: %s is %s. %s%s", word,
                                         i < 0 ? "not a master of this cluster" : "this machine",
                                         *others ? "The other masters are "
                                                 : "There are no other masters, so omit --lost",
                                         others);
                named |= 1U << i;
        }
        return __builtin_popcount(named);
}

/* ---- what the other masters show ---- */

static const struct survivor *find_survivor(const struct recover *x, const struct config *c,
                                            const struct vrrp_list *l, struct survivors *ret) {
        *ret = (struct survivors){ 0 };
        if (!is_offline_root(x->root))
                survivors_probe(c, l, ret);
        return ret->n ? ret->v : NULL;
}

void recover_name_survivor(const struct recover *x, const struct config *c, struct error *e) {
        const struct survivor *s;
        struct survivors found;
        struct vrrp_list list;

        minority_load_list(x->root, &list);
        if ((s = find_survivor(x, c, &list, &found)))
                text_append(e->message, sizeof e->message,
                            ". %s is not lost: %s. Keep it running. If its cluster works, you can also run "
                            "`triarch master replace %s` there",
                            s->name, s->sign, c->node_name);
}

int recover_expect_quorum(struct recover *x, struct error *e) {
        char others[VRRP_LIST_MEMBERS * VRRP_LIST_NAME];
        struct survivors found;
        struct vrrp_list list;

        minority_load_list(x->root, &list);
        add_voters(&list, &x->own_members);
        const size_t n_others = name_others(x, &list, others, sizeof others);

        if (n_others == 0)
                return 0;
        if (find_survivor(x, x->config, &list, &found)) {
                x->awaits_others = 2 * (found.with_etcd + 1) <= n_others + 1;
                return 0;
        }
        return error_set(
                e, EXIT_PREFLIGHT,
                "the files are restored, but etcd has no quorum, because no other master responds. Start "
                "them. If they are lost for good, make sure that they are wiped or disconnected, and "
                "list them all: --lost %s",
                others);
}

int recover_find_lost(struct recover *x, struct error *e) {
        char others[VRRP_LIST_MEMBERS * VRRP_LIST_NAME];
        const struct vrrp_list *l = &x->journal.masters;
        const bool were_named = l->n > 0; /* for an interrupted recovery */
        const struct survivor *s;
        struct survivors found;
        int r;

        if ((r = list_masters(x, e)) < 0)
                return r;
        const size_t n_others = name_others(x, l, others, sizeof others);

        if ((r = count_named(x, l, others, e)) < 0 || n_others == 0)
                return r;
        /* Before the advice below, which must never be followed for a master that runs. */
        if ((s = find_survivor(x, x->config, l, &found)))
                return error_set(
                        e, EXIT_PREFLIGHT,
                        "%s is not lost: %s. Run `triarch status` there: it may have newer data, and "
                        "repairing it may restore the quorum. %s",
                        s->name, s->sign,
                        x->restores_files
                                ? "To restore only this master's files, run `triarch recover` without --lost"
                                : "To discard its data, power it off and run this command again");
        if ((size_t)r == n_others || were_named)
                return 0;
        return error_set(
                e, EXIT_PREFLIGHT,
                "the recovery would leave %s as the only member of the cluster. Make sure that every other "
                "master is wiped or disconnected, and not just unreachable. Wiping destroys its local "
                "volumes. Then list them all: --lost %s",
                x->config->node_name, others);
}
