#include "agent/base/config/image_policy.h"
#include "agent/cli/change/bundle_preview.h"
#include "agent/cli/change/workflow.h"
#include "agent/cli/command.h"
#include "agent/cli/needs.h"
#include "agent/cli/parse.h"
#include "agent/lifecycle/features/content/delivery.h"
#include "agent/lifecycle/rollout/propose/route.h"
#include "agent/state/render/live_config.h"
#include "templates/releases.h"
#include <assert.h>

enum { SKEW = 3 };

struct input {
        struct change_flags flags;
        const char *intermediate, *version;
        struct bundle_source bundle;
        char *reference; /* backs flags.bundle */
};

static int use_bundle(const struct session *s, const struct input *in, const json_t *route, bool share,
                      struct error *e) {
        return change_offer_bundle(s, &in->flags, route_goal(route), share, in->reference, e);
}

/* Gives the goal the bundle's manifests and runtime. A download is known only after use_bundle(). */
static int deliver(const struct session *s, const struct input *in, struct proposal *p, struct error *e) {
        CLEANUP(config_freep) struct config *now = NULL, *goal = NULL;
        int r;

        bundle_preview_images(s->own, &in->bundle, p);
        if (!*in->reference)
                return 0;
        p->manifests.bundle = &in->bundle.manifests;
        if ((r = generation_config(s->record.current_gen, s->own, &now, e)) < 0 ||
            (r = generation_config(route_goal(p->route), s->own, &goal, e)) < 0 ||
            (r = bundle_preview_intermediates(s->own, &in->bundle, goal->kubernetes_version, p, e)) < 0 ||
            (r = delivery_apply(&in->bundle, now, goal, p->findings, e)) < 0)
                return r;
        return route_replace_goal(&s->record, p->route, goal, e);
}

static int add_image_policy(const struct session *s, struct proposal *p, struct error *e) {
        CLEANUP(config_freep) struct config *goal = NULL;
        bool added;
        int r = generation_config(route_goal(p->route), s->own, &goal, e);

        if (r < 0)
                return r;
        if (image_policy_add(goal, &added) < 0)
                return error_memory(e);
        if (!added)
                return 0;
        finding_add(p->findings, FINDING_WARNING, IMAGE_POLICY_NOTICE);
        return route_replace_goal(&s->record, p->route, goal, e);
}

/* Warns about the goal, which may be "", or else about the version that runs. */
static void warn_end_of_life(const char *now, const char *goal, json_t *findings) {
        char notice[TMPL_NOTICE_SIZE];

        if (tmpl_end_of_life_notice(goal, time(NULL), notice))
                finding_add(findings, FINDING_WARNING, "%s. Plan a further upgrade to 1.%u", notice,
                            rendered_minor(goal) + 1);
        else if (tmpl_end_of_life_notice(now, time(NULL), notice))
                finding_add(findings, FINDING_WARNING, "%s", notice);
}

/* Completes the operator's version. "1.36" means the newest known patch release, which the cluster may
 * already have passed. */
static int read_goal(const char *given, const char *now, char goal[ROUTE_VERSION], struct error *e) {
        const bool has_patch = strchr(given, '.') != strrchr(given, '.');
        int r = route_version(given, goal, e);

        if (r < 0 || has_patch)
                return r;
        if (rendered_minor(goal) == rendered_minor(now) && live_config_compare(goal, now) < 0)
                return error_set(e, EXIT_INPUT,
                                 "the cluster runs %s, and triarch's tables of " TMPL_TABLES_DATE
                                 " have no later patch release. Specify the full version",
                                 now);
        return 0;
}

static int propose(const struct session *s, const struct input *in, const char *version, struct proposal *p,
                   struct error *e) {
        const bool is_offline = in->bundle.file || in->flags.archive;
        const struct tmpl_tags goal = delivery_upgrade_tags(&in->bundle, version);
        int r;

        *p = (struct proposal){ .kind = RECORD_UPGRADE, .findings = json_array() };
        r = route_to_version(&s->record, s->own, &goal, in->intermediate, &p->route, p->findings, e);
        return r < 0 || !is_offline ? r : add_image_policy(s, p, e);
}

/* Formats the newest known patch release of `minor`, or "" if no supported one is newer than `now`. */
static void newest_of(unsigned minor, const char *now, char out[ROUTE_VERSION]) {
        snprintf(out, ROUTE_VERSION, "v1.%u.%u", minor, tmpl_patch_newest(minor));
        if (minor > tmpl_minor_last() || !tmpl_version_find(out) || live_config_compare(out, now) <= 0)
                *out = '\0';
}

/* Quotes a word for the shell, unless it is safe as it is. */
static void print_word(const char *word, FILE *f) {
        if (!word[strspn(word, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+,-./:=_")]) {
                fputs(word, f);
                return;
        }
        fputc('\'', f);
        for (const char *s = word; *s; s++)
                fprintf(f, *s == '\'' ? "%c\\''" : "%c", *s);
        fputc('\'', f);
}

/* Returns the command that starts the upgrade that was planned, malloc'ed. `other` is another possible
 * version, or "". */
static char *next_command(const struct input *in, const char *goal, const char *other) {
        const char *const options[][2] = { { "--images", in->flags.archive },
                                           { "--bundle", in->bundle.file },
                                           { "--mirror", in->bundle.recipe.mirror },
                                           { "--digests", in->bundle.recipe.digests },
                                           { "--etcd-bridge", in->intermediate } };
        char *text = NULL;
        size_t size;
        FILE *f = open_memstream(&text, &size);

        if (!f)
                return NULL;
        fprintf(f, "triarch upgrade apply %s%s%s", goal, in->flags.overwrite ? " --overwrite" : "",
                in->bundle.download ? " --download" : "");
        for (size_t i = 0; i < ARRAY_SIZE(options); i++)
                if (options[i][1]) {
                        fprintf(f, " %s ", options[i][0]);
                        print_word(options[i][1], f);
                }
        if (in->bundle.allow_older_runtime)
                fputs(" --allow-older-runtime", f);
        if (*other)
                fprintf(f, "  # or the patch release %s", other);
        if (!in->version)
                fprintf(f, "%s from triarch's tables of " TMPL_TABLES_DATE, *other ? "," : "  #");
        fclose(f);
        return text;
}

static int plan(struct session *s, const struct input *in, struct error *e) {
        const struct preview_generation runs = preview_versions(s->record.current_gen);
        char patch[ROUTE_VERSION], minor[ROUTE_VERSION], goal[ROUTE_VERSION];
        CLEANUP(proposal_done) struct proposal p = { 0 };
        const char *now = runs.kubernetes;
        struct change_flags flags = in->flags;
        CLEANUP(freep) char *next = NULL;
        int r = rollout_check_idle(s, e);

        newest_of(rendered_minor(now), now, patch);
        newest_of(rendered_minor(now) + 1, now, minor);
        memcpy(goal, *minor ? minor : patch, sizeof goal);
        if (r < 0 || (in->version && (r = read_goal(in->version, now, goal, e)) < 0))
                return r;
        if (!*goal)
                p = (struct proposal){ .route = json_array(), .findings = json_array() };
        else if ((r = propose(s, in, goal, &p, e)) < 0 ||
                 (r = use_bundle(s, in, p.route, in->flags.pull, e)) < 0 || (r = deliver(s, in, &p, e)) < 0)
                return r;
        warn_end_of_life(now, goal, p.findings);
        finding_add(
                p.findings, FINDING_NOTE,
                "the cluster runs %s. Next patch release: %s. Next minor version: %s. triarch's tables are "
                "from " TMPL_TABLES_DATE
                ". For later releases, see kubernetes.io/releases, and specify the version or update triarch",
                now, *patch ? patch : "not known", *minor ? minor : "not known");
        if (*goal)
                finding_add(p.findings, FINDING_NOTE,
                            "version skew: API servers differ by at most one minor version, and only during "
                            "the upgrade. With %s, kubelets and kube-proxy may run 1.%u to 1.%u. To start "
                            "the upgrade, run: triarch upgrade apply %s",
                            goal, rendered_minor(goal) - SKEW, rendered_minor(goal), goal);
        flags.next = next = next_command(in, goal, !in->version && *minor ? patch : "");
        return change_show(s, &p, &flags, e);
}

static bool has_version(const json_t *generation, const char *version) {
        return !strcmp(preview_versions(generation).kubernetes, version);
}

static int apply(struct session *s, const struct input *in, struct error *e) {
        CLEANUP(proposal_done) struct proposal p = { 0 };
        const struct record *rec = &s->record;
        const json_t *last = route_goal(rec->route);
        char goal[ROUTE_VERSION];
        const struct preview_generation runs = preview_versions(rec->current_gen);
        int r;

        assert(in->version); /* run() requires a version or a bundle */
        r = read_goal(in->version, runs.kubernetes, goal, e);
        if (r == 0 && last && rec->kind == RECORD_UPGRADE && has_version(last, goal))
                return (r = use_bundle(s, in, rec->route, true, e)) < 0 ? r : change_rejoin(s, &in->flags, e);
        if (r == 0 && last && rec->kind == RECORD_DOWNGRADE && has_version(rec->current_gen, goal))
                return change_roll_back(s, &in->flags, e);
        if (r == 0 && has_version(rec->current_gen, goal) && change_has_workers_left(s, &in->flags))
                return change_rejoin_workers(s, &in->flags, e);
        if (r < 0 || (r = rollout_check_idle(s, e)) < 0 || (r = propose(s, in, goal, &p, e)) < 0 ||
            (r = use_bundle(s, in, p.route, true, e)) < 0 || (r = deliver(s, in, &p, e)) < 0)
                return r;
        warn_end_of_life(runs.kubernetes, goal, p.findings);
        return change_apply(s, &p, &in->flags, e);
}

static int check_undo(const struct record *rec, struct error *e) {
        const struct preview_generation now = preview_versions(rec->current_gen),
                                        before = preview_versions(rec->previous);

        if (!rec->previous || live_config_compare(before.kubernetes, now.kubernetes) >= 0)
                return error_set(e, EXIT_FAILED,
                                 "nothing to roll back: the last change was not a Kubernetes upgrade");
        if (rendered_minor(now.etcd) == rendered_minor(before.etcd))
                return 0;
        return error_set(e, EXIT_FAILED,
                         "cannot roll back: all etcd members run %s, and etcd cannot be downgraded to %s. "
                         "`triarch recover` restores the data from a snapshot, but not the previous version",
                         now.etcd, before.etcd);
}

static int undo(struct session *s, const struct input *in, struct error *e) {
        CLEANUP(proposal_done)
        struct proposal p = { .kind = RECORD_DOWNGRADE, .route = json_array(), .findings = json_array() };
        CLEANUP(config_freep) struct config *c = NULL, *now = NULL;
        const struct record *rec = &s->record;
        int r;

        if (record_desired(rec) && rec->kind >= RECORD_UPGRADE)
                return change_undo(s, &in->flags, e);
        if ((r = rollout_check_idle(s, e)) < 0 || (r = check_undo(rec, e)) < 0 ||
            (r = generation_config(rec->previous, s->own, &c, e)) < 0 ||
            (r = generation_config(rec->current_gen, s->own, &now, e)) < 0 ||
            (r = delivery_roll_back(now, c, e)) < 0 ||
            (r = route_add(rec, p.route, c, generation_patches(rec->previous), e)) < 0)
                return r;
        r = use_bundle(s, in, p.route, true, e);
        return r < 0 ? r : change_apply(s, &p, &in->flags, e);
}

static int run(const struct common *common, struct input *in, struct error *e) {
        const char *verb = common->n_args > 0 ? common->args[0] : "";
        const struct change_flags *f = &in->flags;
        bool plans = !strcmp(verb, "plan") && common->n_args <= 2;
        bool applies =
                !strcmp(verb, "apply") && (common->n_args == 2 || (common->n_args == 1 && in->bundle.file));
        CLEANUP(session_done) struct session s = { 0 };
        int r = opt_refuse(common, OPT_NO_ROOT, "upgrade", e);

        if (r < 0)
                return r;
        if (!plans && !applies && (strcmp(verb, "undo") != 0 || common->n_args != 1))
                return error_set(e, EXIT_INPUT, "upgrade: expected plan [VERSION], apply VERSION or undo");
        if (plans && (f->no_wait || f->again || f->settle || f->hold || f->no_eviction))
                return error_set(e, EXIT_INPUT,
                                 "upgrade plan changes nothing, so it does not accept --no-wait, "
                                 "--again, --settle, --hold or --disable-eviction");
        if (!applies && (f->skip_workers || (plans && f->max_unavailable)))
                return error_set(
                        e, EXIT_INPUT, "upgrade %s does not accept %s", verb,
                        plans ? "--max-unavailable or --skip-workers"
                              : "--skip-workers, because no kubelet may be newer than the API servers");
        if (!plans && !applies && in->intermediate)
                command_warn_unused("upgrade", verb, "etcd-bridge");
        if (f->archive && bundle_source_given(&in->bundle))
                return error_set(
                        e, EXIT_INPUT,
                        "--images cannot be used with --bundle or --download: a bundle has the images");
        if ((r = bundle_source_open(&in->bundle, e)) < 0)
                return r;
        in->version = common->n_args == 2 ? common->args[1]
                      : in->bundle.file   ? in->bundle.bundle.version
                                          : NULL;
        in->flags.json = common->json;
        in->flags.verbose = common->verbose > 0;
        if ((r = needs_check(common, e)) < 0 || (r = change_open(&s, e)) < 0)
                return r;
        in->bundle.refresh = (plans || applies) && !record_desired(&s.record);
        return plans ? plan(&s, in, e) : applies ? apply(&s, in, e) : undo(&s, in, e);
}

int cmd_upgrade(int argc, char **argv) {
        struct error e = { .status = EXIT_FAILED };
        char reference[ROLLOUT_BUNDLE_REFERENCE] = "";
        struct input in = { .flags = { .bundle = reference, .source = &in.bundle }, .reference = reference };
        struct change_flags *f = &in.flags;
        struct common common;
        const struct binding table[] = {
                { "diff", &f->diff },
                { "images", &f->archive },
                { "pull", &f->pull },
                { "etcd-bridge", &in.intermediate },
                { "hold", &f->hold },
                { "disable-eviction", &f->no_eviction },
                { "bundle", &in.bundle.file },
                { "allow-older-runtime", &in.bundle.allow_older_runtime },
                { "download", &in.bundle.download },
                { "mirror", &in.bundle.recipe.mirror },
                { "digests", &in.bundle.recipe.digests },
                CHANGE_OPTIONS(f),
                { 0 },
        };
        int r = command_parse(argc, argv, "upgrade", table, &common, &e);

        if (r == 0)
                r = run(&common, &in, &e);
        bundle_source_done(&in.bundle);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
