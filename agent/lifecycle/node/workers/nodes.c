#include "agent/lifecycle/node/workers/nodes.h"
#include "agent/base/clients/agent.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/progress.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/remove/claims.h"
#include "agent/setup/approver/addresses.h"
#include "version.h"
#include <errno.h>

/* ---- the list ---- */

void node_list_done(struct node_list *l) {
        node_cache_done(&l->nodes);
        workers_state_done(&l->workers);
        json_decref(l->agent);
}

int node_list_load(const struct session *s, struct node_list *ret, struct error *e) {
        CLEANUP(node_spec_done) struct node_spec spec = { 0 };
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct error unused;
        int r;

        ret->session = s;
        if ((r = workers_spec_of(s->record.current_gen, s->own, &spec, e)) < 0 ||
            (r = workers_state_load(&s->etcd.client, &s->record, &ret->workers, e)) < 0 ||
            (r = kube_open_local(s->own, &k, e)) < 0)
                return r;
        memcpy(ret->current, spec.id, sizeof ret->current);
        (void)agent_status(s->own->socket_path, &ret->agent, &unused);
        return kube_each(k, &(struct kube_ref){ "v1", "Node", NULL, NULL }, node_cache_update, &ret->nodes,
                         NULL, e);
}

/* The agents tell each other their versions. That of an unreachable master is unknown. */
static const char *master_release(const struct node_list *l, const char *name) {
        if (!strcmp(name, l->session->own->node_name))
                return TRIARCH_VERSION;
        return json_text(json_find(json_object_get(l->agent, "members"), "name", name), "version");
}

static struct node_row master_row(const struct node_list *l, const struct node_info *n) {
        const struct session *s = l->session;
        const struct record *rec = &s->record;
        struct node_row row = { .role = n->role == NODE_WITNESS ? "witness" : "master",
                                .release = master_release(l, n->name),
                                .state = sync_state_word(SYNC_DONE),
                                .why = "",
                                .generation = generation_number(rec->current_gen) };

        if (!names_have(s->listed, n->name)) { /* kubeadm's, or removed */
                row.state = "manual";
                row.generation = 0;
        } else if (record_desired(rec) && !strcmp(n->name, rec->failed_on)) {
                row.state = sync_state_word(SYNC_FAILED);
                row.why = rec->why;
        } else if (record_desired(rec))
                row.state = names_have(rec->touched, n->name) ? sync_state_word(SYNC_APPLYING) : "behind";
        return row;
}

struct node_row node_row_of(const struct node_list *l, const struct node_info *n) {
        const struct workers_record *r = &l->workers.record;
        const struct workers_member *m = workers_member(r, n->name);
        const struct node_report *report = &n->report;
        const char *spec = *r->spec ? r->spec : l->current;
        bool updated = !strcmp(report->applied, spec);
        struct node_row row = { "worker", report->release, sync_state_word(report->state), report->why,
                                report->generation };

        if (n->role != NODE_WORKER)
                return master_row(l, n);
        if (!n->syncs)
                return (struct node_row){ "worker", "", "manual", "", 0 };
        if (updated || !strcmp(report->applied, l->current))
                row.generation = generation_number(l->session->record.current_gen);
        if (m && (m->step == WORKERS_DRAIN || m->step == WORKERS_DEFERRED)) {
                row.state = m->step == WORKERS_DRAIN ? "draining" : workers_step_word(m->step);
                row.why = m->why;
        } else if (m && m->step == WORKERS_CORDON && *m->why) {
                row.why = m->why;
        } else if (!updated && report->state != SYNC_BLOCKED && *report->applied &&
                   (report->state == SYNC_IDLE || strcmp(report->spec, spec) != 0)) {
                row.state = "behind";
                row.why = "";
        }
        return row;
}

/* ---- removal ---- */

static int read_worker(struct kube *k, const struct kube_ref *ref, struct node_info *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *node = NULL;
        int r = kube_get(k, ref, &node, e);

        node_info_read(node, ret);
        if (r == -ENOENT)
                return error_file(e, r, NULL, "there is no node %s. Run `triarch node list` to see the nodes",
                                  ref->name);
        if (r == 0 && ret->role != NODE_WORKER)
                return error_set(e, EXIT_FAILED,
                                 "%s is not a worker. Run `triarch master remove %s` to remove it", ret->name,
                                 ret->name);
        return r;
}

/* Finds out whether the worker is drained, and what its removal would lose. A drain loses nothing, because it
 * waits for the pods without a controller. */
static int assess(struct kube *k, const struct kube_ref *ref, bool *ret_drains, struct losses *ret,
                  struct error *e) {
        struct evacuation_state state = { .need = EVACUATION_DRAIN };
        struct node_info node;
        int r = read_worker(k, ref, &node, e);

        if (r < 0)
                return r;
        if (!node.ready) {
                if ((r = evacuation_assess(k, ref->name, false, &state, e)) < 0 ||
                    (r = evacuation_check(&state, ref->name, e)) < 0)
                        return r;
        }
        *ret_drains = state.need == EVACUATION_DRAIN;
        return *ret_drains ? 0 : losses_read(k, ref->name, state.need, ret, e);
}

/* Assesses the worker again after the question, because the operator may take long to answer. */
static int confirm(struct kube *k, const struct kube_ref *ref, const struct node_removal *q, bool *ret_drains,
                   struct error *e) {
        CLEANUP(losses_done) struct losses named = { 0 };
        CLEANUP(losses_done) struct losses now = { 0 };
        CLEANUP(freep) char *consent = NULL;
        struct error why;
        int r;

        if ((r = assess(k, ref, ret_drains, &named, e)) < 0 ||
            (r = q->confirm(&named, q->name, removal_warn_claims(k, q->name), q->yes, &consent, e)) < 0 ||
            (r = assess(k, ref, ret_drains, &now, e)) < 0)
                return r;
        if (losses_check(&now, consent, q->name, &why) < 0)
                return error_set(e, EXIT_FAILED, "%.900s. Nothing was changed. Run the command again",
                                 why.message);
        return 0;
}

/* A drain leaves the pods that are created after its cordon, and the deletion of the Node would lose them. */
static int check_newcomers(struct kube *k, const struct node_removal *q, struct error *e) {
        struct error why, unused;

        if (q->yes || q->options.no_eviction || losses_check_drain(k, "", q->name, &why) == 0)
                return 0;
        return error_set(e, EXIT_FAILED, "%.900s. The node was not removed%s. Run the command again",
                         why.message, drain_end(k, q->name, &unused) < 0 ? ", and is still cordoned" : "");
}

static int drain(struct kube *k, const struct config *own, const struct node_removal *q, struct error *e) {
        struct facts_etcd etcd;
        const struct evacuation x = { .kube = k,
                                      .etcd = &etcd.client,
                                      .node = q->name,
                                      .options = q->options,
                                      .moves_dns = !own->dns_disabled };
        int r;

        if ((r = facts_etcd_init(&etcd, own, e)) < 0 || (r = evacuation_run(&x, e)) < 0)
                return r;
        return check_newcomers(k, q, e);
}

/* The pods of a machine that is off would never terminate. Kubernetes deletes them after the Node. */
int node_remove(const struct config *own, const struct node_removal *q, struct error *e) {
        const struct kube_ref ref = { "v1", "Node", NULL, q->name };
        CLEANUP(kube_freep) struct kube *k = NULL;
        bool drains;
        int r;

        if ((r = kube_open_local(own, &k, e)) < 0 || (r = confirm(k, &ref, q, &drains, e)) < 0)
                return r;
        if (!drains)
                progress_print("[drain] %s is not Ready, so it is not drained", q->name);
        else if ((r = drain(k, own, q, e)) < 0)
                return r;
        if ((r = addresses_reset(k, q->name, NULL, e)) < 0)
                return r;
        return kube_delete(k, &ref, e);
}
