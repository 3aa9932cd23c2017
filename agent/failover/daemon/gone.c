/* Delivery of the new member list to the machines that a recovery has removed (lease rule 16). */
#include "agent/state/members/gone.h"
#include "agent/failover/daemon/priv.h"
#include "agent/state/members/retired.h"

void agent_gone_apply(struct agent_group *g) {
        const struct gone *gone = g->agent->gone;
        struct vrrp_sealed_gone recipients[GONE_MAX];
        size_t n = 0;

        if (!g->router || !g->transport)
                return;
        for (size_t i = 0; gone && i < gone->n; i++) {
                const struct gone_machine *m = &gone->v[i];
                const struct vrrp_list_member *as = vrrp_list_at(&m->knows, &g->transport->address);

                if (as && as->id != m->member.id) /* otherwise it has no socket for this address */
                        recipients[n++] =
                                (struct vrrp_sealed_gone){ m->member.id, as->id, m->member.address };
        }
        vrrp_sealed_set_gone(g->transport->sealed, recipients, n);
        agent_transport_connect(g->transport);
        vrrp_router_gone(g->router, n > 0);
}

static void log_lost(struct agent *a) {
        char text[HISTORY_REASON];
        int n = snprintf(text, sizeof text, "lost machines that may still come back:%s",
                         a->gone ? "" : " none");

        for (size_t i = 0; a->gone && i < a->gone->n && (size_t)n < sizeof text; i++)
                n += snprintf(text + n, sizeof text - (size_t)n, "%s %s", i ? "," : "",
                              a->gone->v[i].member.name);
        agent_note(a, LOG_NOTICE, "list", text);
}

struct load {
        struct agent *a;
        struct gone *gone; /* NULL: the list is empty */
        struct error e;
};

static void load_free(void *arg) {
        struct load *l = arg;

        free(l->gone);
        free(l);
}

static int load_work(void *arg) {
        CLEANUP(freep) struct gone *gone = malloc(sizeof *gone);
        struct load *l = arg;
        int r;

        if (!gone)
                return error_memory(&l->e);
        if ((r = gone_load("", gone, &l->e)) == 0 && gone->n > 0)
                l->gone = TAKE_PTR(gone);
        return r;
}

static void apply_loaded(struct load *l, int r) {
        struct agent *a = l->a;

        if (r < 0)
                agent_note(a, LOG_WARNING, "notice", l->e.message);
        if (r < 0 || (l->gone ? l->gone->version : 0) == (a->gone ? a->gone->version : 0))
                return;
        free(a->gone);
        a->gone = TAKE_PTR(l->gone);
        log_lost(a);
        for (size_t i = 0; i < a->n_groups; i++)
                agent_gone_apply(&a->groups[i]);
}

static void load_done(void *arg, int r) {
        apply_loaded(arg, r);
        load_free(arg);
}

void agent_gone_reload(struct agent *a) {
        struct load *l = calloc(1, sizeof *l);

        if (!l)
                return;
        l->a = a;
        if (worker_run(a->worker, &(struct worker_job){ load_work, load_done, load_free, l }) < 0)
                load_free(l);
}

void agent_gone_init(struct agent *a) {
        struct load l = { .a = a };

        if (retired_refuse("", &l.e) < 0)
                snprintf(a->retired, sizeof a->retired, "%.*s", (int)sizeof a->retired - 1, l.e.message);
        else
                apply_loaded(&l, load_work(&l));
}
