/* Creation of the plan. Three texts decide what happens to a file: the one rendered from the old
 * generation, the one rendered from the new generation, and the one on disk. A file on disk that matches
 * neither has drifted (rule 9). */
#include "agent/base/common/diff.h"
#include "agent/base/common/differences.h"
#include "agent/base/common/paths.h"
#include "agent/base/config/restart.h"
#include "agent/lifecycle/rollout/core/credentials.h"
#include "agent/lifecycle/rollout/core/feature.h"
#include "agent/lifecycle/rollout/core/host.h"
#include "agent/state/generation/fields.h"
#include "agent/state/generation/files.h"
#include "agent/state/render/live_config.h"
#include "agent/state/render/manifest_copy.h"

enum { LINES = 1500 };

struct making {
        const struct transition *transition;
        struct config before; /* all fields are borrowed */
        const struct rendered *after;
        struct plan *plan;
};
struct texts { /* each text is NULL if there is no such file */
        const char *name, *path;
        unsigned mode;
        char *before, *after, *there;
};

static void texts_done(struct texts *x) {
        free(x->before);
        free(x->after);
        free(x->there);
}

static bool is_flags(const struct texts *x) {
        return !strcmp(x->name, "kubelet-flags");
}

static bool is_same(const struct texts *x, const char *a, const char *b) {
        struct tmpl_error unused;

        if (!a || !b)
                return a == b;
        return is_flags(x) ? !strcmp(a, b) : tmpl_equal(a, strlen(a), b, strlen(b), &unused) == 1;
}

/* Returns true if the file on disk is `text` as kubeadm or another triarch release would have written it.
 * Otherwise `lines` has the differences. */
static bool is_alike(const struct texts *x, const char *text, char lines[LINES]) {
        /* kubeadm kept the flag. This text must match the wording in agent/base/common/differences.c. */
        static const char socket[] = "\n\t\tcontainerRuntimeEndpoint: is not set";
        int n;

        snprintf(lines, LINES, " the file %s", x->there ? "should not exist" : "is missing");
        if (!x->there || !text)
                return x->there == text || !strcmp(x->name, "kubelet-instance-config");
        n = is_flags(x) ? flag_differences(x->there, text, lines, LINES)
                        : file_differences(x->there, strlen(x->there), text, strlen(text), lines, LINES);
        if (n < 0)
                snprintf(lines, LINES, " the file is not valid YAML");
        return n == 0 || (n == 1 && !strncmp(lines, socket, strlen(socket)));
}

static bool tag_of(const char *text, struct static_pod_image *ret) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };

        return text && static_pod_parse(text, strlen(text), "", &pod, NULL) == 0 &&
               static_pod_image(&pod, ret) == 0;
}

/* Reports a drifted file. Returns true if it will be overwritten. */
static bool report_drift(const struct making *m, const struct texts *x, bool changes, const char *lines) {
        struct static_pod_image there, after;
        const struct transition *t = m->transition;

        if ((changes || t->overwrite) && tag_of(x->there, &there) && tag_of(x->after, &after) &&
            live_config_compare(there.tag, after.tag) > 0) {
                finding_add(t->findings, FINDING_ERROR,
                            "%s runs %s and would be downgraded to %s. Run `triarch config accept` to keep "
                            "the running version",
                            x->path, there.tag, after.tag);
                return false;
        }
        if (t->overwrite)
                finding_add(t->findings, FINDING_WARNING,
                            "%s was changed externally and will be overwritten. A copy is kept "
                            "in " PLAN_OVERWRITTEN,
                            x->path);
        else
                finding_add(t->findings, changes ? FINDING_ERROR : FINDING_NOTE,
                            "%s matches no generation %s. Run `triarch config accept` on that master to keep "
                            "its versions, arguments and volumes, or use --overwrite to regenerate the file. "
                            "Differences:%s",
                            x->path, changes ? "and would be changed" : "and is left unchanged", lines);
        return t->overwrite;
}

static int add_file(const struct making *m, enum plan_part p, const struct texts *x, bool others,
                    struct error *e) {
        /* A rollback does not delete a manifest that was missing before, because that state could not be
         * verified. */
        const char *old = x->there || !plan_part_is_pod(p) ? x->there : x->before;
        struct plan_work *work = plan_part_add(m->plan, p);
        struct plan_file file = { .mode = x->mode, .drifted = others };

        if (!plan_keep(m->plan, x->path, &file.path) || !plan_keep(m->plan, old, &file.text[PLAN_OLD]) ||
            !plan_keep(m->plan, x->after, &file.text[PLAN_NEW]))
                return error_at(e, x->path, 0, 0, "the file is not valid UTF-8 text. Save it as UTF-8");
        work->files[work->n_files++] = file;
        return 0;
}

static int plan_template(const struct making *m, enum plan_part p, const char *name, struct error *e) {
        CLEANUP(texts_done) struct texts x = { .name = name };
        bool changes, ours;
        char lines[LINES];
        int r;

        x.path = tmpl_path(name, &x.mode);
        if ((r = rendered_file(&m->before, &m->before, name, &x.before, e)) < 0 ||
            (r = rendered_file(m->after->config, &m->before, name, &x.after, e)) < 0 ||
            (r = text_file_read(x.path, &x.there, e)) < 0)
                return r;
        if ((!x.before && !x.after) || is_same(&x, x.there, x.after))
                return 0;
        changes = !is_same(&x, x.before, x.after);
        ours = is_alike(&x, x.after, lines);
        if (ours && (!changes || m->transition->kind == RECORD_ADOPT))
                return 0;
        ours = ours || is_alike(&x, x.before, lines);
        return ours || report_drift(m, &x, changes, lines) ? add_file(m, p, &x, !ours, e) : 0;
}

static int plan_templates(const struct making *m, struct error *e) {
        /* The unit's drop-in is omitted: it is the same for all versions, and may belong to the kubelet
         * package. */
        static const char *const kubelet[] = { "kubelet-config", "kubelet-instance-config", "kubelet-flags" };
        int r = 0;

        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER && r == 0; p++)
                r = plan_template(m, p, plan_part_name(p), e);
        for (size_t i = 0; i < ARRAY_SIZE(kubelet) && r == 0; i++)
                r = plan_template(m, PLAN_KUBELET, kubelet[i], e);
        return r;
}

static int restarts_agent(void *userdata, const struct field_difference *d) {
        (void)userdata;
        return config_field_restarts_agent(d->kind, d->path);
}

static int plan_settings(const struct making *m, struct error *e) {
        CLEANUP(texts_done) struct texts x = { .path = TRIARCH_CONFIG_FILE, .mode = 0640 };
        CLEANUP(freep) char *now = NULL;
        size_t size;
        int r = text_file_read(x.path, &x.there, e);

        if (r < 0)
                return r;
        if (config_render(m->transition->own, false, &now, &size) < 0 || !(x.after = strdup(m->after->text)))
                return error_memory(e);
        if (!strcmp(now, x.after))
                return 0;
        /* If the file has comments, or another release's formatting, keep a copy so that nothing from the
         * operator is lost. */
        if ((r = add_file(m, PLAN_AGENT, &x, !x.there || strcmp(now, x.there) != 0, e)) < 0)
                return r;
        m->plan->parts[PLAN_AGENT].restarts = fields_differing(now, x.after, restarts_agent, NULL) > 0;
        return 0;
}

static int plan_versions(const struct making *m, struct error *e) {
        const char *old = m->before.kubernetes_version, *new = m->after->config->kubernetes_version;
        struct plan *plan = m->plan;
        char tag[RENDERED_TAG];

        if (m->transition->kind < RECORD_UPGRADE)
                return 0;
        plan->upgrade = true;
        plan->etcd_to = rendered_minor(rendered_etcd_tag(m->after->config, tag));
        plan->etcd_minor = rendered_minor(rendered_etcd_tag(&m->before, tag)) != plan->etcd_to;
        if (!strcmp(old, new))
                return 0;
        plan_part_add(plan, PLAN_KUBELET); /* the binary changes even if its files do not */
        plan->drains = rendered_minor(old) != rendered_minor(new);
        return plan_keep(plan, old, &plan->kubelet[PLAN_OLD]) &&
                               plan_keep(plan, new, &plan->kubelet[PLAN_NEW])
                       ? 0
                       : error_memory(e);
}

static bool keep_generation(struct plan *plan, enum plan_direction w, const json_t *generation,
                            const char *text) {
        plan->patches[w] = generation_patches(generation);
        return plan_keep(plan, text, &plan->config[w]) &&
               (!plan->patches[w] || json_array_append(plan->storage, plan->patches[w]) == 0);
}

/* Rejects changes to immutable fields, because `adopt` and `undo` have no input file in which they could
 * be rejected. A value that the operator has already applied on every master is adopted. */
static void check_fixed(const struct making *m, const struct rendered *before) {
        char refusal[FIELD_REFUSAL];
        bool restarts = false;

        for (enum plan_part p = PLAN_ETCD; p <= PLAN_KUBELET; p++)
                restarts |= plan_part(m->plan, p) != NULL;
        if (restarts && m->transition->kind < RECORD_UPGRADE &&
            fields_fixed_differ(before->text, m->after->text, refusal))
                finding_add(m->transition->findings, FINDING_ERROR,
                            "%s. The new value can be adopted only if every master already runs with it",
                            refusal);
}

/* Masters with different elections do not see each other. A generation from before `adopt --finish` would
 * return them to plain VRRP one at a time. */
static void check_election(const struct making *m) {
        const struct vip_config *now = config_vip(m->transition->own), *next = config_vip(m->after->config);

        if (now && next && (now->election != next->election || now->transport != next->transport))
                finding_add(m->transition->findings, FINDING_ERROR,
                            "the change would replace this master's vip.election or vip.transport, so the "
                            "VIP could have two holders. Make the change again, starting from the current "
                            "configuration");
}

/* A second manifest blocks only the changes that it could defeat. */
static void check_manifest_copies(const struct making *m) {
        enum finding_level level = FINDING_WARNING;
        struct manifest_copy copy;

        if (!manifest_copy_find_any("", &copy))
                return;
        for (enum plan_part p = PLAN_CREDENTIALS; p <= PLAN_KUBELET; p++)
                if (plan_part(m->plan, p))
                        level = FINDING_ERROR;
        finding_add(m->transition->findings, level, MANIFEST_COPY_FORMAT, copy.path, copy.pod);
}

int plan_make(const struct transition *t, struct plan **ret, struct error *e) {
        CLEANUP(rendered_done) struct rendered before = { 0 }, after = { 0 };
        CLEANUP(plan_freep) struct plan *plan = NULL;
        CLEANUP(file_set_done) struct file_set files = { 0 };
        struct making m = { .transition = t, .after = &after };
        int r;

        if ((r = rendered_before(t, &before, e)) < 0 || (r = rendered_after(t, &after, e)) < 0 ||
            (r = generation_files(t->to, "", t->own, &files, e)) < 0 ||
            (r = render_validate(&(struct phase_ctx){ .config = after.config, .files = &files, .root = "" },
                                 e)) < 0)
                return r;
        m.before = *before.config;
        if (t->kind == RECORD_ADOPT &&
            !t->own->witness) { /* kubeadm has already applied these on every master */
                m.before.kubernetes_version = after.config->kubernetes_version;
                m.before.image_tags = after.config->image_tags;
                m.before.etcd_image_tag = after.config->etcd_image_tag;
        }
        if (!(m.plan = plan = plan_new()) || !keep_generation(plan, PLAN_OLD, t->from, before.text) ||
            !keep_generation(plan, PLAN_NEW, t->to, after.text))
                return error_memory(e);
        plan->generation = generation_number(t->to);
        if ((r = plan_versions(&m, e)) < 0)
                return r;
        host_plan(t, &before, &after, plan);
        if ((r = credentials_plan(t, &before, &after, plan, e)) < 0 || (r = plan_templates(&m, e)) < 0 ||
            (r = plan_settings(&m, e)) < 0)
                return r;
        check_fixed(&m, &before);
        check_election(&m);
        FEATURE_CALL(plan, before.config, after.config, plan);
        check_manifest_copies(&m);
        *ret = TAKE_PTR(plan);
        return 0;
}

/* ---- output for the operator ---- */

void plan_print(const struct plan *plan, FILE *f) {
        host_print(plan, f);
        credentials_print(plan, f);
        for (enum plan_part p = 0; p < PLAN_PARTS; p++)
                for (size_t i = 0; i < plan->parts[p].n_files; i++) {
                        const struct plan_file *file = &plan->parts[p].files[i];
                        const char *old = file->text[PLAN_OLD], *new = file->text[PLAN_NEW];

                        fprintf(f, "%s\n", file->path);
                        diff_print(f, "    ", old ? old : "", new ? new : "");
                }
}

json_t *plan_restarts(const struct plan *plan) {
        const struct plan_work *host = &plan->parts[PLAN_HOST];
        json_t *names = json_array();

        if (host->time)
                json_array_append_new(names, json_string("chronyd"));
        if (host->runtime || host->programs)
                json_array_append_new(names, json_string("containerd"));
        for (enum plan_part p = PLAN_ETCD; p <= PLAN_KUBELET; p++)
                if (plan_part(plan, p))
                        json_array_append_new(names, json_string(plan_part_name(p)));
        if (plan->parts[PLAN_AGENT].restarts)
                json_array_append_new(names, json_string("triarch-agent"));
        return names;
}
