/* `triarch manifests status | apply`. */
#include "agent/cli/change/content.h"
#include "agent/cli/change/workflow.h"
#include "agent/cli/command.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/common/table.h"
#include "agent/cli/needs.h"
#include "agent/cli/parse.h"

static const char *details_of(const struct inventory_item *i) {
        if (i->why)
                return i->why;
        return i->note ? i->note : "";
}

static void print_objects(const struct inventory *x) {
        struct table t = { .columns = 5 };

        TABLE_CELLS(&t, "KIND", "NAMESPACE", "NAME", "STATE", "DETAILS");
        for (const struct inventory_item *i = x->v; i && i < x->v + x->n; i++)
                TABLE_CELLS(&t, i->ref.kind, i->ref.namespace, i->ref.name, inventory_state_word(i->state),
                            details_of(i));
        table_flush(&t, stdout);
}

static int status(const struct session *s, struct kube *k, bool json, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(inventory_done) struct inventory x = { 0 };
        bool complete;
        int r;

        if ((r = inventory_load(k, &x, e)) < 0 ||
            (r = generation_config(s->record.current_gen, s->own, &c, e)) < 0)
                return r;
        complete = inventory_is_complete(&x, c);
        if (json)
                return print_json(json_pack("{s:b, s:s, s:o}", "complete", complete, "problem", x.problem,
                                            "objects", inventory_json(&x)),
                                  e);
        if (x.n)
                print_objects(&x);
        if (*x.problem)
                clean_line(stdout, "error: %s", x.problem);
        else if (!complete)
                puts("The manifests of the current generation are not completely applied. triarch tries "
                     "again every minute.");
        else if (!x.n)
                puts("The cluster has no manifests. Name files in the field `manifests`, and run `triarch "
                     "config apply`.");
        return 0;
}

static int confirm_prune(const struct session *s, struct kube *k, bool yes, struct error *e) {
        CLEANUP(manifest_set_done) struct manifest_set current = { 0 };
        CLEANUP(inventory_done) struct inventory x = { 0 };
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(freep) char *sets = NULL;
        char subject[KUBE_SUBJECT_SIZE];
        int r;

        if ((r = inventory_load(k, &x, e)) < 0 ||
            (r = generation_config(s->record.current_gen, s->own, &c, e)) < 0)
                return r;
        if (!(sets = inventory_sets(c)))
                return error_memory(e);
        if ((r = manifests_load(k, sets, NULL, &current, e)) < 0)
                return r;
        puts("This deletes every object that has left the files, including namespaces, "
             "CustomResourceDefinitions\nand volumes with everything in them, unless an object in the files "
             "needs it.\nKubernetes then also deletes the volumes that these objects own.");
        for (const struct inventory_item *i = x.v; i && i < x.v + x.n; i++)
                if (i->state == INVENTORY_KEPT || !manifest_set_find(&current, &i->ref)) {
                        kube_subject(&i->ref, subject);
                        clean_line(stdout, "  %s (%s)", subject,
                                   i->state == INVENTORY_KEPT && i->note ? i->note
                                                                         : inventory_state_word(i->state));
                }
        return change_confirm(&(struct change_flags){ .yes = yes }, e);
}

static int check_pruned(struct kube *k, struct error *e) {
        CLEANUP(inventory_done) struct inventory x = { 0 };
        char subject[KUBE_SUBJECT_SIZE];
        int r = inventory_load(k, &x, e);

        if (r < 0)
                return r;
        for (const struct inventory_item *i = x.v; i && i < x.v + x.n; i++)
                if (i->state == INVENTORY_KEPT) {
                        kube_subject(&i->ref, subject);
                        return error_set(e, EXIT_FAILED,
                                         "%s was not deleted: %s. Put it back into the files, or also remove "
                                         "the objects that need it",
                                         subject, i->note ? i->note : "it is in use");
                }
        return 0;
}

static int run(const struct common *c, bool prune, bool yes, struct error *e) {
        CLEANUP(session_done) struct session s = { 0 };
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r = content_open(&s, &k, e);

        if (r < 0 || !strcmp(c->args[0], "status"))
                return r < 0 ? r : status(&s, k, c->json, e);
        if (!prune)
                return content_apply_and_wait(&s, CONTENT_ALWAYS, e);
        if ((r = confirm_prune(&s, k, yes, e)) < 0 || (r = content_apply_and_wait(&s, CONTENT_PRUNE, e)) < 0)
                return r;
        return check_pruned(k, e);
}

int cmd_manifests(int argc, char **argv) {
        struct error e = { .status = EXIT_FAILED };
        bool prune = false, yes = false;
        const struct binding table[] = { { "prune", &prune }, { "yes", &yes }, { 0 } };
        struct common common;
        int r = command_parse_verb(argc, argv, "manifests", table, &common, &e);

        if (r == 0)
                r = needs_check(&common, &e);
        if (r == 0)
                r = run(&common, prune, yes, &e);
        fflush(stdout);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
