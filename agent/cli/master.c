#include "agent/base/clean.h"
#include "agent/base/duration.h"
#include "agent/base/opt.h"
#include "agent/base/paths.h"
#include "agent/cli/command.h"
#include "agent/cli/master_list.h"
#include "agent/cli/print_json.h"
#include "agent/cli/token.h"
#include "agent/cli/upkeep_common.h"
#include "agent/enroll/token_command.h"
#include "agent/members/retired.h"
#include "agent/render/named_files.h"
#include <errno.h>

static const char usage[] =
        "Usage: triarch master list [-o json]\n"
        "       triarch master remove NODE [--dry-run] [--old-machine-destroyed]\n"
        "       triarch master replace NODE [--ttl DURATION] [--old-machine-destroyed]\n\n"
        "Run it on a living master. NODE is a name, an address or an ID of the list. `replace` only prints\n"
        "the line for the new machine: that join takes NODE out.";

struct master {
        struct common common;
        const char *node, *ttl;
        bool destroyed, dry_run;
        unsigned ttl_s;
        struct removal r;
        struct gone lost;
};

static int list(struct master *m, struct error *e) {
        if (m->common.json)
                return print_json(master_list_json(&m->r, &m->lost), e);
        master_list_text(&m->r, &m->lost);
        return 0;
}

/* An unfinished removal comes first: a successor may have the name already. */
static bool find(const struct master *m, struct leaver *ret) {
        const struct roster_master *listed = roster_find(&m->r.roster, m->node);
        const struct leaver *found = listed ? &listed->who : NULL;

        for (size_t i = 0; i < m->r.n_open; i++)
                if (leaver_is(&m->r.open[i], m->node))
                        found = &m->r.open[i];
        if (!found)
                return false;
        *ret = *found;
        ret->destroyed = m->destroyed;
        return true;
}

static int unknown(const struct master *m, struct error *e) {
        char names[512] = "";

        for (size_t i = 0, at = 0; i < m->r.roster.n; i++, at = strlen(names))
                snprintf(names + at, sizeof names - at, "%s%s", i ? ", " : "", m->r.roster.v[i].who.name);
        return error_set(e, EXIT_INPUT,
                         "there is no master \"%.253s\"; name one of %s. `triarch token create "
                         "--print-join-command` adds one",
                         m->node, names);
}

static int forget_lost(struct master *m, struct error *e) {
        int r;

        if (!m->destroyed)
                return error_set(e, EXIT_FAILED,
                                 "%s was lost in a recovery. Once it is forgotten, nothing stops its old "
                                 "cluster when it is switched on; wipe it, then give --old-machine-destroyed",
                                 m->node);
        if (!m->dry_run && (r = gone_forget(&m->r.x.client, m->node, e)) < 0)
                return r;
        clean_line(stdout, "%s %s forgotten.", m->node, m->dry_run ? "would be" : "is");
        return 0;
}

static int take_out(struct master *m, const struct leaver *old, struct error *e) {
        struct error why = { 0 };
        int r = removal_take_out(&m->r, old, &why);

        if (r == -EBUSY) {
                *e = why;
                return r;
        }
        if (r < 0 || (r = removal_finish(&m->r, old, &why)) < 0)
                return error_file(e, r, *why.file ? why.file : NULL,
                                  "%.700s; `triarch master remove %s` again goes on from here", why.message,
                                  old->name);
        clean_line(stdout, "%s is removed.", old->name);
        return 0;
}

static int remove_one(struct master *m, struct error *e) {
        const struct roster_master *listed;
        struct leaver old;
        bool found = find(m, &old);
        int r;

        if ((!found || m->destroyed) && gone_find(&m->lost, m->node) >= 0)
                return forget_lost(m, e);
        if (!found)
                return unknown(m, e);
        listed = roster_by_id(&m->r.roster, old.id);
        if (listed && listed->self)
                return error_set(
                        e, EXIT_FAILED,
                        "%s is this machine; run the command on another master, or `triarch reset` here",
                        old.name);
        if (listed && listed->answers && m->destroyed)
                return error_set(e, EXIT_FAILED,
                                 "%s is not destroyed: it answers at %s; to remove this living master, leave "
                                 "--old-machine-destroyed out",
                                 old.name, old.address);
        removal_print_quorum(&m->r, listed, stdout);
        if ((r = roster_may_remove(&m->r.roster, listed, e)) < 0 ||
            (listed && (r = removal_check_turn(&m->r, &old, e)) < 0))
                return r;
        if (!m->dry_run)
                return take_out(m, &old, e);
        clean_line(stdout, "%s would be removed. Nothing was changed.", old.name);
        return 0;
}

static void list_required_files(const struct config *c) {
        CLEANUP(named_files_done) struct named_files list = { .root = "", .config = c };
        bool first = true;

        named_files_add_running(&list);
        for (size_t i = 0; i < list.n; i++) {
                const struct named_file *f = &list.v[i];

                if (f->shared || !f->host)
                        continue;
                if (first)
                        fputs("Copy these files to the new machine first. The join checks them before it "
                              "removes a master:\n",
                              stderr);
                first = false;
                clean_line(stderr, "  %s (%s, %s)", f->host, f->program, f->by);
        }
}

/* Standard output has the line alone, for scripts. */
static int replace(struct master *m, struct error *e) {
        struct token_terms terms = { .role = ENROLL_MASTER, .ttl_s = m->ttl_s, .uses = 1 };
        const struct roster_master *listed;
        char ttl[DURATION_SIZE];
        bool lives;
        int r;

        if (!find(m, &terms.replaces))
                return unknown(m, e);
        listed = roster_by_id(&m->r.roster, terms.replaces.id);
        lives = listed && listed->up;
        removal_print_quorum(&m->r, lives ? NULL : listed, stderr);
        if ((r = roster_may_replace(&m->r.roster, listed, m->destroyed, e)) < 0)
                return r;
        if (listed)
                clean_line(stderr, "%s stays a member until the new machine %s.", listed->who.name,
                           lives ? "serves" : "has passed its checks and has its images");
        if (!m->destroyed)
                fputs("The new machine needs another name and another address, unless you give "
                      "--old-machine-destroyed.\n",
                      stderr);
        list_required_files(m->r.x.config);
        duration_format(m->ttl_s * UINT64_C(1000000), ttl);
        fprintf(stderr, "On the new machine, as root, within %s:\n\n", ttl);
        return token_print_new("", m->r.x.config, &terms, "", true, e);
}

typedef int (*verb_fn)(struct master *m, struct error *e);

static verb_fn verb_of(const struct master *m) {
        const struct common *c = &m->common;

        if (c->n_args == 1 && !strcmp(c->args[0], "list") && !m->ttl && !m->destroyed && !m->dry_run)
                return list;
        if (c->n_args != 2 || c->json)
                return NULL;
        if (!strcmp(c->args[0], "remove") && !m->ttl)
                return remove_one;
        return !strcmp(c->args[0], "replace") && !m->dry_run ? replace : NULL;
}

static int run(struct master *m, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        verb_fn verb = verb_of(m);
        struct error why = { 0 };
        int r;

        if (!verb)
                return error_set(e, EXIT_INPUT,
                                 "master: want list, remove NODE or replace NODE, each with its own options; "
                                 "`triarch master --help` tells them");
        m->node = m->common.args[m->common.n_args - 1];
        if ((r = opt_refuse(&m->common, OPT_NO_ROOT, "master", e)) < 0 ||
            (r = token_parse_ttl(m->ttl, &m->ttl_s, e)) < 0)
                return r;
        if (access(TRIARCH_CONFIG_FILE, F_OK) < 0 && errno == ENOENT)
                return error_set(e, EXIT_FAILED, "this machine is no master; run the command on one");
        if ((r = upkeep_config(&c, e)) < 0 || (r = retired_refuse("", e)) < 0)
                return r;
        if ((r = removal_probe(&m->r, c, NULL, &why)) < 0)
                return error_file(e, r, *why.file ? why.file : NULL,
                                  "%.900s; run the command on a master whose etcd answers", why.message);
        if (m->r.roster.agreed && (r = gone_read(&m->r.x.client, &m->lost, NULL, e)) < 0)
                return r;
        return verb(m, e);
}

int cmd_master(int argc, char **argv) {
        struct master m = { 0 };
        const struct opt table[] = {
                { "old-machine-destroyed", 0, OPT_FLAG, &m.destroyed, NULL,
                  "NODE never runs again: its name and address are free" },
                { "ttl", 0, OPT_STRING, &m.ttl, "DURATION",
                  "replace: how long the line is good for; default 30m" },
                { "dry-run", 0, OPT_FLAG, &m.dry_run, NULL, "remove: count the quorum, and change nothing" },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        int r = opt_parse(argc, argv, usage, table, &m.common, &e);

        if (r == 0)
                r = run(&m, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
