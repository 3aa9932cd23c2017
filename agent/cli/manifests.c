/* `triarch manifests status | apply`. */
#include "agent/cli/change.h"
#include "agent/cli/command.h"
#include "agent/cli/content.h"
#include "agent/cli/parse.h"
#include "agent/cli/print_json.h"
#include "agent/cli/table.h"

static void print_objects(const struct inventory *x) {
        struct table t = { .columns = 5 };

        TABLE_CELLS(&t, "KIND", "NAMESPACE", "NAME", "STATE", "DETAILS");
        for (const struct inventory_item *i = x->v; i < x->v + x->n; i++)
                TABLE_CELLS(&t, i->ref.kind, i->ref.namespace, i->ref.name, inventory_state_word(i->state),
                            i->why ? i->why : "");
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

static int confirm_prune(struct kube *k, bool yes, struct error *e) {
        CLEANUP(inventory_done) struct inventory x = { 0 };
        char subject[KUBE_SUBJECT_SIZE];
        int r = inventory_load(k, &x, e);

        if (r < 0)
                return r;
        puts("This deletes every object that has left the files, including namespaces, "
             "CustomResourceDefinitions\nand volumes with everything in them.");
        for (const struct inventory_item *i = x.v; i < x.v + x.n; i++)
                if (i->state == INVENTORY_KEPT || i->state == INVENTORY_PENDING) {
                        kube_subject(&i->ref, subject);
                        clean_line(stdout, "  %s (%s)", subject, inventory_state_word(i->state));
                }
        return change_confirm(&(struct change_flags){ .yes = yes }, e);
}

static int run(const struct common *c, bool prune, bool yes, struct error *e) {
        CLEANUP(session_done) struct session s = { 0 };
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r = content_open(&s, &k, e);

        if (r < 0 || !strcmp(c->args[0], "status"))
                return r < 0 ? r : status(&s, k, c->json, e);
        if (prune && (r = confirm_prune(k, yes, e)) < 0)
                return r;
        return content_apply_and_wait(&s, prune ? CONTENT_PRUNE : CONTENT_ALWAYS, e);
}

int cmd_manifests(int argc, char **argv) {
        struct error e = { .status = EXIT_FAILED };
        bool prune = false, yes = false;
        const struct binding table[] = { { "prune", &prune }, { "yes", &yes }, { 0 } };
        struct common common;
        int r = command_parse_verb(argc, argv, "manifests", table, &common, &e);

        if (r == 0)
                r = run(&common, prune, yes, &e);
        fflush(stdout);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
