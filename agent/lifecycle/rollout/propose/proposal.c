#include "agent/lifecycle/rollout/propose/proposal.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/rollout/core/feature.h"
#include "agent/lifecycle/rollout/core/rendered.h"
#include "agent/lifecycle/rollout/propose/origin.h"
#include "agent/lifecycle/rollout/propose/route.h"

void proposal_done(struct proposal *p) {
        json_decref(p->route);
        json_decref(p->findings);
        keyring_done(&p->ring);
}

void proposal_file_done(struct proposal_file *f) {
        secret_free(f->text);
}

int proposal_file_read(const char *file, struct proposal_file *ret, struct error *e) {
        size_t size;
        int r = config_read_file(file, &ret->text, &size, e);

        ret->name = config_file_name(file);
        if (r == 0 && strlen(ret->text) != size)
                return error_at(e, ret->name, 0, 0, "the file contains a NUL byte. Save it as UTF-8 text");
        return r;
}

int proposal_read_generation(const struct session *s, const json_t *generation, struct proposal_config *ret,
                             struct error *e) {
        ret->patches = json_incref(generation_patches(generation));
        return generation_config(generation, s->own, &ret->config, e);
}

int proposal_route(const struct session *s, bool overwrite, struct proposal_config *pc, struct proposal *p,
                   struct error *e) {
        const struct record *rec = &s->record;
        int r;

        p->files = &pc->files;
        p->manifests.own = &pc->manifests;
        if ((r = FEATURE_TRY(keep, pc->config, rec->current_gen, s->own, e)) < 0 ||
            (r = route_to_config(rec, s->own, pc, &p->route, p->findings, e)) < 0 ||
            (r = FEATURE_TRY(route_after, s, pc, p, e)) < 0 || json_array_size(p->route) > 0 || !overwrite)
                return r;
        return route_add(rec, p->route, pc->config, pc->patches, e);
}

static bool leads_to(const struct session *s, json_t *base, const struct proposal_file *file,
                     const json_t *goal) {
        struct record before = s->record; /* a shallow copy: owns nothing */
        CLEANUP(jread_decref) json_t *route = NULL;
        CLEANUP(proposal_config_done) struct proposal_config pc = { 0 };
        const json_t *last;
        struct error unused;

        before.current_gen = base;
        if (proposal_config_parse(file->text, file->name, base, s->own, &pc, NULL, &unused) < 0 ||
            FEATURE_TRY(keep, pc.config, goal, s->own, &unused) < 0 ||
            route_to_config(&before, s->own, &pc, &route, NULL, &unused) < 0)
                return false;
        last = route_goal(route);
        return generation_same(last ? last : base, goal);
}

/* The goal may have more than the file, such as a bundle's manifests or the old VIP. Applying the file again
 * would revert that, so it is then out of date. */
void proposal_remember_file(const struct session *s, const struct proposal_file *file, struct proposal *p) {
        CLEANUP(jread_decref) json_t *goal = json_copy(route_goal(p->route));

        if (!goal || !origin_set_file(goal, file->text, file->name, s->own->node_name))
                return;
        if (leads_to(s, goal, file, goal))
                json_object_update(route_goal(p->route), goal);
}

bool proposal_is_in_progress(const struct session *s, const struct proposal_file *file) {
        const struct record *rec = &s->record;
        const json_t *goal = route_goal(rec->route);

        return goal && rec->kind == RECORD_CONFIG &&
               leads_to(s, !rec->first_hop && rec->previous ? rec->previous : rec->current_gen, file, goal);
}

bool proposal_is_last_change(const struct session *s, const struct proposal_file *file) {
        const struct record *rec = &s->record;

        return !record_desired(rec) && rec->previous && leads_to(s, rec->previous, file, rec->current_gen);
}

bool proposal_cancels_undo(const struct session *s, const struct proposal_file *file) {
        CLEANUP(jread_decref) json_t *route = NULL;
        CLEANUP(proposal_config_done) struct proposal_config pc = { 0 };
        const struct record *rec = &s->record;
        struct error unused;

        return record_desired(rec) && rec->options.undoes &&
               proposal_config_parse(file->text, file->name, rec->current_gen, s->own, &pc, NULL, &unused) ==
                       0 &&
               FEATURE_TRY(keep, pc.config, rec->current_gen, s->own, &unused) == 0 &&
               route_to_config(rec, s->own, &pc, &route, NULL, &unused) == 0 && json_array_size(route) == 0;
}

int proposal_check_undo(const struct session *s, const struct config *before, struct error *e) {
        CLEANUP(config_freep) struct config *now = NULL;
        char old[RENDERED_TAG], new[RENDERED_TAG];
        int r = generation_config(s->record.current_gen, s->own, &now, e);

        if (r < 0 ||
            (!strcmp(now->kubernetes_version, before->kubernetes_version) &&
             rendered_minor(rendered_etcd_tag(now, new)) == rendered_minor(rendered_etcd_tag(before, old))))
                return r;
        return error_set(e, EXIT_FAILED,
                         "the last change was a version change. Run `triarch upgrade undo` to roll it back");
}
