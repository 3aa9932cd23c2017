#include "agent/lifecycle/node/workers/goal.h"
#include "agent/lifecycle/rollout/core/feature.h"

struct workers_goal workers_goal_of(const struct record *rec, const struct workers_options *o) {
        const json_t *last = json_array_get(rec->route, json_array_size(rec->route) - 1);
        struct workers_goal g = { .soon = last && !rec->back && rec->stage != RECORD_HALTED, .options = *o };

        if (g.soon && FEATURE_TRY(waits_for_workers, rec)) {
                last = NULL;
                g.soon = false;
        }
        g.generation = g.soon ? last : rec->current_gen;
        g.number = g.generation ? generation_number(g.generation) : 1;
        g.applies = !last || (g.soon && rec->kind == RECORD_DOWNGRADE && rec->stage > RECORD_SNAPSHOT);
        g.skipped = g.number >= o->skip_from && g.number <= o->skip_to;
        return g;
}

bool workers_goal_is_seen(const struct workers_goal *g, const struct workers_record *r) {
        return r->generation == g->number && r->applies == g->applies && r->round == g->options.round;
}

int workers_spec_of(const json_t *generation, const struct config *own, struct node_spec *ret,
                    struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        int r = generation_config(generation, own, &c, e);

        *ret = (struct node_spec){ 0 };
        if (r < 0)
                return r;
        return node_spec_make(c, ret, e);
}
