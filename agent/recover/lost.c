/* Is the cluster really lost? Silence proves nothing: the other masters may work on behind a broken network.
 * So the operator names each of them, and is refused where this machine knows better. */
#include "agent/base/jread.h"
#include "agent/base/ports.h"
#include "agent/base/wait.h"
#include "agent/clients/agent.h"
#include "agent/members/gone.h"
#include "agent/members/list.h"
#include "agent/recover/priv.h"
#include <poll.h>

enum { PORTS = 3, SILENT_US = 1500000 }; /* a lost SYN is sent again after a second */

int recover_refuse_quorum(const struct recover *x, struct error *e) {
        struct etcd_members members;

        if (*x->root || etcd_member_list(&x->client, &members, e) < 0 || (x->go_back && members.n == 1))
                return 0;
        return error_set(e, EXIT_PREFLIGHT, "etcd has a quorum: there is nothing to recover. %s",
                         members.n == 1
                                 ? "To drop what was written since a snapshot, give --from FILE --go-back"
                                 : "For a master that is dead, run `triarch master replace NAME`");
}

bool recover_is_self(const struct recover *x, const struct vrrp_list_member *m) {
        struct vrrp_ip self;

        return vrrp_ip_parse(x->config->advertise_address, &self) == 0 && vrrp_ip_equal(&self, &m->address);
}

/* ---- who they are ---- */

/* Position by name or address, or -1. */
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

/* The address's list may lack a voter who has just joined, and without a lease there is no list. The members
 * in data that is older than this machine's may be gone long since. */
static int list_masters(const struct recover *x, struct vrrp_list *ret, struct error *e) {
        const struct source_file *f = source_file(x->source, TRIARCH_MEMBERS_FILE);
        struct vrrp_list theirs = { 0 };
        int r;

        if ((f && (r = members_parse(f->text, f->size, f->path, &theirs, e)) < 0) ||
            (r = gone_last_list(x->root, x->config, &theirs, ret, e)) < 0)
                return r;
        add_voters(ret, &x->own_members);
        if (!x->from || (x->source->db.revision > x->own_revision && ret->gen == theirs.gen))
                add_voters(ret, &x->source->db.members);
        ret->gen += !ret->gen;
        if (vrrp_list_check(ret) < 0)
                return error_file(e, -EBADMSG, x->source->name,
                                  "does not tell who the masters were; use a snapshot");
        return 0;
}

static int check_named(const struct recover *x, const struct vrrp_list *l, struct error *e) {
        char words[4096], all[VRRP_LIST_MEMBERS * VRRP_LIST_NAME] = "", *rest = words;
        unsigned others = 0, named = 0;

        for (size_t i = 0; i < l->n; i++)
                if (!recover_is_self(x, &l->v[i])) {
                        snprintf(all + strlen(all), sizeof all - strlen(all), "%s%s", others ? "," : "",
                                 l->v[i].name);
                        others |= 1U << i;
                }
        snprintf(words, sizeof words, "%s", x->lost ? x->lost : "");
        for (const char *word; (word = strtok_r(rest, ", \t\n", &rest));) {
                int i = find(l, word);

                if (i < 0 || !(others & 1U << i))
                        return error_set(e, EXIT_INPUT, "--lost: %s is %s. %s%s", word,
                                         i < 0 ? "no master" : "this machine",
                                         others ? "The other masters are "
                                                : "There is no other master: leave --lost out",
                                         all);
                named |= 1U << i;
        }
        if (named == others)
                return 0;
        return error_set(
                e, EXIT_PREFLIGHT,
                "the cluster would go on with %s alone. Make sure that each other master is wiped or "
                "unplugged, and not only out of reach. Then name them all: --lost %s",
                x->config->node_name, all);
}

/* ---- are they silent ---- */

static int lives(const char *name, const char *sign, struct error *e) {
        return error_set(e, EXIT_PREFLIGHT,
                         "%s is not lost: %s. Mend it, and the quorum may come back. Or switch it off, and "
                         "run this again",
                         name, sign);
}

static int check_unheard(const struct recover *x, struct error *e) {
        CLEANUP(jread_decref) json_t *report = NULL;
        const json_t *m;
        size_t i;

        if (agent_status(x->config->socket_path, &report, e) < 0)
                return 0;
        json_array_foreach(json_object_get(report, "members"), i, m) {
                const json_t *age = json_object_get(m, "ageMs");

                if (json_is_integer(age) && json_integer_value(age) < SILENT_US / 1000)
                        return lives(json_text(m, "name"), "its agent is heard", e);
        }
        return 0;
}

static int knock(const struct vrrp_ip *ip, unsigned port) {
        int fd = socket(ip->family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        struct sockaddr_storage sa;

        if (fd >= 0)
                (void)connect(fd, (struct sockaddr *)&sa, vrrp_ip_sockaddr(ip, (uint16_t)port, 0, &sa));
        return fd;
}

/* A connection is enough: an etcd without a quorum may answer nothing. A wiped machine refuses it. */
static int check_closed(const struct recover *x, const struct vrrp_list *l, struct error *e) {
        static const char *const signs[PORTS] = { "its etcd answers", "its etcd answers",
                                                  "its API server answers" };
        const unsigned ports[PORTS] = { PORT_ETCD_MEMBERS, PORT_ETCD_CLIENTS, x->config->bind_port };
        struct pollfd v[VRRP_LIST_MEMBERS * PORTS];
        const struct waiting w = wait_begin(SILENT_US, 20);
        size_t n = l->n * PORTS;
        int r = 0;

        for (size_t i = 0; i < n; i++) {
                const struct vrrp_list_member *m = &l->v[i / PORTS];

                v[i] = (struct pollfd){ recover_is_self(x, m) ? -1 : knock(&m->address, ports[i % PORTS]),
                                        POLLOUT, 0 };
        }
        do {
                (void)poll(v, n, 0);
                for (size_t i = 0; i < n && r == 0; i++)
                        if (v[i].revents == POLLOUT)
                                r = lives(l->v[i / PORTS].name, signs[i % PORTS], e);
        } while (r == 0 && wait_more(&w));
        for (size_t i = 0; i < n; i++)
                closep(&v[i].fd);
        return r;
}

int recover_find_lost(struct recover *x, struct error *e) {
        struct vrrp_list *l = &x->journal.masters;
        int r;

        if ((r = list_masters(x, l, e)) < 0 || (r = check_named(x, l, e)) < 0 || *x->root || !x->lost)
                return r;
        return (r = check_closed(x, l, e)) < 0 ? r : check_unheard(x, e);
}
