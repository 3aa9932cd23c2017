/* Delivery of the new member list to the machines that a recovery has removed (lease rule 16). */
#include "agent/state/members/lost.h"
#include "agent/failover/daemon/priv.h"
#include "agent/state/members/retired.h"

void agent_lost_apply(struct agent_group *g) {
        const struct lost *lost = g->agent->lost;
        struct vrrp_sealed_lost recipients[LOST_MAX];
        size_t n = 0;

        if (!g->router || !g->transport)
                return;
        for (size_t i = 0; lost && i < lost->n; i++) {
                const struct lost_machine *m = &lost->v[i];
                const struct vrrp_list_member *as = vrrp_list_at(&m->knows, &g->transport->address);

                if (as && as->id != m->member.id) /* otherwise it has no socket for this address */
                        recipients[n++] =
                                (struct vrrp_sealed_lost){ m->member.id, as->id, m->member.address };
        }
        vrrp_sealed_set_lost(g->transport->sealed, recipients, n);
        agent_transport_connect(g->transport);
        vrrp_router_lost(g->router, n > 0);
}

static void log_lost(struct agent *a) {
        char text[HISTORY_REASON];
        int n = snprintf(text, sizeof text, "lost machines that may still come back:%s",
                         a->lost ? "" : " none");

        for (size_t i = 0; a->lost && i < a->lost->n && (size_t)n < sizeof text; i++)
                n += snprintf(text + n, sizeof text - (size_t)n, "%s %s", i ? "," : "",
                              a->lost->v[i].member.name);
        agent_note(a, LOG_NOTICE, "list", text);
}

struct load {
        struct agent *a;
        struct lost *lost; /* NULL: the list is empty */
        struct error e;
};

static void load_free(void *arg) {
        struct load *l = arg;

        free(l->lost);
        free(l);
}

static int load_work(void *arg) {
        CLEANUP(freep) struct lost *lost = malloc(sizeof *lost);
        struct load *l = arg;
        int r;

        if (!lost)
                return error_memory(&l->e);
        if ((r = lost_load("", lost, &l->e)) == 0 && lost->n > 0)
                l->lost = TAKE_PTR(lost);
        return r;
}

static void apply_loaded(struct load *l, int r) {
        struct agent *a = l->a;

        if (r < 0)
                agent_note(a, LOG_WARNING, "notice", l->e.message);
        if (r < 0 || (l->lost ? l->lost->version : 0) == (a->lost ? a->lost->version : 0))
                return;
        free(a->lost);
        a->lost = TAKE_PTR(l->lost);
        log_lost(a);
        for (size_t i = 0; i < a->n_groups; i++)
                agent_lost_apply(&a->groups[i]);
}

static void load_done(void *arg, int r) {
        apply_loaded(arg, r);
        load_free(arg);
}

void agent_lost_reload(struct agent *a) {
        struct load *l = calloc(1, sizeof *l);

        if (!l)
                return;
        l->a = a;
        if (worker_run(a->worker, &(struct worker_job){ load_work, load_done, load_free, l }) < 0)
                load_free(l);
}

void agent_lost_init(struct agent *a) {
        struct load l = { .a = a };

        if (retired_refuse("", &l.e) < 0)
                snprintf(a->retired, sizeof a->retired, "%.*s", (int)sizeof a->retired - 1, l.e.message);
        else
                apply_loaded(&l, load_work(&l));
}
