/* The sources of the member list. In a cluster, the root services write the list; without one, it comes
 * from the configuration. In both cases the agent keeps its own copy of the newest list that it has used,
 * and never starts with an older one (lease rule 12). */
#include "agent/base/common/paths.h"
#include "agent/base/util/file.h"
#include "agent/failover/daemon/bringup.h"
#include "agent/failover/daemon/services.h"
#include "agent/state/members/list.h"
#include <errno.h>

enum { STATE_DIR_MODE = 0750 };

void agent_members_text(const struct vrrp_list *list, char *out, size_t size) {
        int n = snprintf(out, size, "member list generation %llu:", (unsigned long long)list->gen);

        for (size_t i = 0; i < list->n && n > 0 && (size_t)n < size; i++)
                n += snprintf(out + n, size - (size_t)n, "%s %s%s", i ? "," : "", list->v[i].name,
                              list->v[i].witness ? " (witness)" : "");
}

void agent_members_warn(struct agent *a, const struct vip_config *v, const struct vrrp_list *list) {
        char text[HISTORY_REASON];
        size_t witnesses = 0;

        for (size_t i = 0; i < list->n; i++)
                witnesses += list->v[i].witness;
        if (config_size_warning(v->election, list->n, witnesses, text, sizeof text))
                agent_note(a, LOG_WARNING, "notice", text);
}

/* ---- the list in the configuration ---- */

/* Sorts by ID, so that the order in the file does not matter. */
static int by_id(const void *a, const void *b) {
        const struct vrrp_list_member *x = a, *y = b;

        return x->id < y->id ? -1 : x->id > y->id;
}

void agent_members_of_config(const struct config *c, const struct vip_config *v, struct vrrp_list *ret) {
        *ret = (struct vrrp_list){ .gen = c->members_generation };
        for (; ret->n < v->n_members && ret->n < VRRP_LIST_MEMBERS; ret->n++) {
                const struct member *m = &v->members[ret->n];
                struct vrrp_list_member *l = &ret->v[ret->n];

                *l = (struct vrrp_list_member){ .id = config_member_id(m),
                                                .address = m->address,
                                                .witness = m->witness };
                snprintf(l->name, sizeof l->name, "%.*s", VRRP_LIST_NAME - 1, m->name);
        }
        qsort(ret->v, ret->n, sizeof ret->v[0], by_id);
}

/* Counts the members of `a` that are not in `b`. */
static size_t missing(const struct vrrp_list *a, const struct vrrp_list *b) {
        size_t n = 0;

        for (size_t i = 0; i < a->n; i++)
                n += vrrp_list_find(b, a->v[i].id) == NULL;
        return n;
}

/* Compares two lists. Names are informational and are ignored. */
static bool same(const struct vrrp_list *a, const struct vrrp_list *b) {
        for (size_t i = 0; i < a->n; i++) {
                const struct vrrp_list_member *m = &a->v[i], *o = vrrp_list_find(b, m->id);

                if (!o || !vrrp_ip_equal(&m->address, &o->address) || m->witness != o->witness)
                        return false;
        }
        return a->n == b->n;
}

/* If two lists differ by one member, every majority of one overlaps with every majority of the other. */
const char *agent_members_conflict(const struct vrrp_list *stored, const struct vrrp_list *given) {
        if (given->gen == stored->gen && !same(stored, given))
                return "the members changed but membersGeneration did not. Increase it by 1";
        if (given->gen == stored->gen + 1 && missing(stored, given) + missing(given, stored) > 1)
                return "more than one member was added or removed, which risks a split brain. Change one at "
                       "a time, increase membersGeneration by 1, and wait until all members use it";
        return NULL;
}

/* ---- startup ---- */

/* The stored lists are named after their interface only if the sealed groups use several interfaces. */
static bool several_interfaces(const struct config *c) {
        const struct vip_config *first = NULL;

        for (size_t i = 0; i < c->vips.n; i++) {
                const struct vip_config *v = &c->vips.items[i];

                if (v->transport != VIP_TRANSPORT_SEALED)
                        continue;
                if (first &&
                    (!first->interface || !v->interface || strcmp(first->interface, v->interface) != 0))
                        return true;
                first = v;
        }
        return false;
}

/* Prefers the configured name, so that the stored list is still found after the node IP has moved. */
static const char *list_name(const struct agent_transport *t) {
        const struct agent *a = t->agent;

        for (size_t i = 0; i < a->n_groups; i++)
                if (a->groups[i].vip == t->vip && *a->groups[i].configured)
                        return a->groups[i].configured;
        return t->vip->interface;
}

static void set_path(struct agent_transport *t) {
        const struct config *c = t->agent->config;

        if (t->agent->several_interfaces)
                snprintf(t->path, sizeof t->path, "%s/members-%s.json", c->state_dir, list_name(t));
        else
                snprintf(t->path, sizeof t->path, "%s/members.json", c->state_dir);
}

/* The job that determines a transport's first list. */
struct first {
        struct agent_transport *t; /* the worker reads only its path */
        const struct config *config;
        struct vrrp_list list; /* the given list, then the chosen one */
        uint64_t self;         /* 0: not configured */
        struct error e;
};

/* Chooses the newer of the stored list and the given one. */
static int choose(struct first *x) {
        const struct agent_transport *t = x->t;
        const struct vrrp_list *given = &x->list;
        struct vrrp_list stored = { 0 };
        struct error *e = &x->e;
        const char *conflict;
        int r = members_load(t->path, &stored, e);

        if (r < 0 && r != -ENOENT)
                return 1;
        conflict = stored.gen ? agent_members_conflict(&stored, given) : NULL;
        if (conflict && given->gen) {
                error_set(e, EXIT_INPUT,
                          "member list generation %llu conflicts with generation %llu in %s: %s",
                          (unsigned long long)given->gen, (unsigned long long)stored.gen, t->path, conflict);
                return 1;
        }
        if (given->gen > stored.gen)
                return members_store(t->path, given, e) < 0;
        x->list = stored;
        return 0;
}

static uint64_t id_by_name(const struct vrrp_list *l, const char *name) {
        for (size_t i = 0; i < l->n; i++)
                if (!strncmp(l->v[i].name, name, VRRP_LIST_NAME - 1))
                        return l->v[i].id;
        return 0;
}

/* Returns 0, or 1 with x->e if the transport cannot start yet. */
static int first_work(void *arg) {
        struct first *x = arg;
        const struct config *c = x->config;

        if (choose(x) != 0)
                return 1;
        if (!x->self)
                x->self = id_by_name(&x->list, c->node_name);
        if (x->list.gen && vrrp_list_find(&x->list, x->self))
                return 0;
        if (x->list.gen && c->cluster && c->advertise_address &&
            members_id_load(TRIARCH_MEMBER_ID, &x->self) == 0)
                return 0; /* it is joining, and must be ready to vote as soon as it is listed */
        if (!x->list.gen)
                error_set(&x->e, EXIT_FAILED, "the member list %s does not exist yet", TRIARCH_MEMBERS_FILE);
        else
                error_set(&x->e, EXIT_FAILED,
                          "this node, \"%s\", is not in the member list (generation %llu)", c->node_name,
                          (unsigned long long)x->list.gen);
        return 1;
}

static void first_done(void *arg, int r) {
        CLEANUP(freep) struct first *x = arg;
        struct agent_transport *t = x->t;

        t->loading = false;
        t->list = x->list;
        t->self = x->self;
        snprintf(t->problem, sizeof t->problem, "%.*s", AGENT_PROBLEM - 1, r == 0 ? "" : x->e.message);
        agent_bringup_job_ended(t->agent);
}

int agent_members_first(struct agent_transport *t) {
        CLEANUP(freep) struct first *x = calloc(1, sizeof *x);
        const struct config *c = t->agent->config;
        const struct member *self = config_member(t->vip, c->node_name);
        int r;

        if (!x)
                return -ENOMEM;
        set_path(t);
        x->t = t;
        x->config = c;
        x->self = c->cluster || !self ? 0 : config_member_id(self);
        if (c->cluster)
                x->list = t->agent->root_list;
        else
                agent_members_of_config(c, t->vip, &x->list);
        if ((r = worker_run(t->agent->worker, &(struct worker_job){ first_work, first_done, free, x })) < 0)
                return r;
        x = NULL;
        t->loading = true;
        agent_bringup_job_begun(t->agent);
        return 0;
}

/* ---- the file that the root services write ---- */

struct load {
        struct agent *a;
        struct vrrp_list list;
        struct error e;
};

static int load_work(void *arg) {
        struct load *l = arg;

        return members_load(TRIARCH_MEMBERS_FILE, &l->list, &l->e);
}

static void log_load_error(struct agent *a, const struct error *e) {
        char text[1200];

        snprintf(text, sizeof text, "%.100s: %s", TRIARCH_MEMBERS_FILE, e->message);
        agent_note(a, LOG_WARNING, "notice", text);
}

static void load_done(void *arg, int r) {
        CLEANUP(freep) struct load *l = arg;
        struct agent *a = l->a;

        if (r == -ENOENT)
                return;
        if (r < 0) {
                log_load_error(a, &l->e);
                return;
        }
        if (l->list.gen <= a->root_list.gen)
                return;
        a->root_list = l->list;
        for (size_t i = 0; i < a->n_transports; i++)
                if (a->transports[i]->sealed)
                        (void)agent_transport_store(a->transports[i], &l->list);
}

static int on_file(sd_event_source *s, const struct inotify_event *ev, void *userdata) {
        struct load *l;

        (void)s;
        if (!ev->len || !strcmp(ev->name, "gone.json"))
                agent_lost_reload(userdata);
        if (!ev->len || !strcmp(ev->name, "services.json"))
                agent_services_reload(userdata);
        if (ev->len && strcmp(ev->name, "members.json") != 0)
                return 0;
        if (!(l = calloc(1, sizeof *l)))
                return 0;
        l->a = userdata;
        if (worker_run(l->a->worker, &(struct worker_job){ load_work, load_done, free, l }) < 0)
                free(l);
        return 0;
}

static int watch_root_list(struct agent *a, struct error *e) {
        struct error load_error;
        int r = sd_event_add_inotify(a->loop, &a->root_watch, TRIARCH_CONFIG_DIR,
                                     IN_MOVED_TO | IN_CLOSE_WRITE, on_file, a);

        if (r < 0)
                return error_set(e, EXIT_FAILED, "failed to watch %s: %s", TRIARCH_CONFIG_DIR, strerror(-r));
        r = members_load(TRIARCH_MEMBERS_FILE, &a->root_list, &load_error); /* the watch retries it */
        if (r < 0 && r != -ENOENT)
                log_load_error(a, &load_error);
        agent_lost_init(a);
        return 0;
}

static bool any_sealed(const struct config *c) {
        for (size_t i = 0; i < c->vips.n; i++)
                if (c->vips.items[i].transport == VIP_TRANSPORT_SEALED)
                        return true;
        return false;
}

int agent_members_init(struct agent *a, struct error *e) {
        const struct config *c = a->config;
        struct vrrp_list given;
        int r;

        if (!any_sealed(c)) { /* sealed groups warn later, when their possibly newer list is loaded */
                if (c->vips.n) {
                        agent_members_of_config(c, &c->vips.items[0], &given);
                        agent_members_warn(a, &c->vips.items[0], &given);
                }
                return 0;
        }
        a->several_interfaces = several_interfaces(c);
        if ((r = file_mkdir_p(c->state_dir, STATE_DIR_MODE)) < 0)
                return error_set(e, EXIT_FAILED, "failed to create the directory %s for the member list: %s",
                                 c->state_dir, strerror(-r));
        return c->cluster ? watch_root_list(a, e) : 0;
}

void agent_members_done(struct agent *a) {
        sd_event_source_disable_unref(a->root_watch);
        free(a->lost);
}
