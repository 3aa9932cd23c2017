#include "agent/base/common/clean.h"
#include "agent/base/common/duration.h"
#include "agent/base/common/paths.h"
#include "agent/cli/command.h"
#include "agent/cli/common/maintenance.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/operate/master_list.h"
#include "agent/cli/parse.h"
#include "agent/cli/setup/token.h"
#include "agent/lifecycle/remove/target.h"
#include "agent/lifecycle/repair/job.h"
#include "agent/setup/enroll/token_command.h"
#include "agent/state/members/retired.h"
#include "agent/state/render/named_files.h"
#include <errno.h>

struct master {
        struct common common;
        const char *node, *ttl, *via;
        bool destroyed, dry_run, force, automatic;
        unsigned ttl_s;
        struct removal r;
        struct lost lost;
};

static int list(struct master *m, struct error *e) {
        if (m->common.json)
                return print_json(master_list_json(&m->r, &m->lost), e);
        master_list_text(&m->r, &m->lost);
        return 0;
}

static int forget_lost(struct master *m, struct error *e) {
        int r;

        if (!m->destroyed)
                return error_set(e, EXIT_FAILED,
                                 "%s was removed by a recovery. Once its record is deleted, nothing stops it "
                                 "from running the old cluster when it is powered on. Wipe the machine, then "
                                 "retry with --old-machine-destroyed",
                                 m->node);
        if (!m->dry_run && (r = lost_forget(&m->r.x.client, m->node, e)) < 0)
                return r;
        clean_line(stdout, "The record of %s %s deleted.", m->node, m->dry_run ? "would be" : "was");
        return 0;
}

static int remove_member(struct master *m, const struct master_ref *old, struct error *e) {
        struct error why = { 0 };
        int r = removal_remove_member(&m->r, old, &why);

        if (r == -EBUSY) {
                *e = why;
                return r;
        }
        if (r < 0 || (r = removal_finish(&m->r, old, &why)) < 0)
                return error_file(e, r, *why.file ? why.file : NULL,
                                  "%.700s. Run `triarch master remove %s` again to resume the removal",
                                  why.message, old->name);
        clean_line(stdout, "%s was removed.", old->name);
        return 0;
}

static int remove_one(struct master *m, struct error *e) {
        const struct membership_master *listed;
        struct master_ref old;
        bool found = target_find(&m->r, m->node, m->destroyed, &old);
        int r;

        if ((!found || m->destroyed) && lost_find(&m->lost, m->node) >= 0)
                return forget_lost(m, e);
        if (!found)
                return target_not_found(&m->r, m->node, e);
        listed = membership_by_id(&m->r.members, old.id);
        if ((r = target_check(listed, &old, e)) < 0)
                return r;
        removal_print_quorum(&m->r, listed, stdout);
        if ((r = membership_may_remove(&m->r.members, listed, e)) < 0 ||
            (listed && (r = removal_check_lock(&m->r, &old, e)) < 0))
                return r;
        if (!m->dry_run)
                return remove_member(m, &old, e);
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

/* Prints the join command for a replacement. Everything else goes to standard error, so that scripts can
 * capture the command. */
static int replace(struct master *m, struct error *e) {
        struct token_terms terms = { .role = ENROLL_MASTER, .ttl_s = m->ttl_s, .uses = 1 };
        const struct membership_master *listed;
        char ttl[DURATION_SIZE];
        bool is_up;
        int r;

        if (!target_find(&m->r, m->node, m->destroyed, &terms.replaces))
                return target_not_found(&m->r, m->node, e);
        listed = membership_by_id(&m->r.members, terms.replaces.id);
        is_up = listed && listed->up;
        removal_print_quorum(&m->r, is_up ? NULL : listed, stderr);
        if ((r = membership_may_replace(&m->r.members, listed, m->destroyed, e)) < 0)
                return r;
        if (listed)
                clean_line(stderr, "%s stays a member until the new machine %s.", listed->who.name,
                           is_up ? "is serving" : "has passed its checks and pulled its images");
        if (!m->destroyed)
                fputs("The new machine needs a different name and node IP, unless you use "
                      "--old-machine-destroyed.\n",
                      stderr);
        list_required_files(m->r.x.config);
        duration_format(m->ttl_s * UINT64_C(1000000), ttl);
        fprintf(stderr, "Run this command as root on the new machine within %s:\n\n", ttl);
        return token_print_new("", m->r.x.config, &terms, "", true, e);
}

static int repair(const struct master *m, struct config *c, struct error *e) {
        struct repair x = { .config = c, .via = m->via };
        struct vrrp_ip unused;

        if (m->via && vrrp_ip_parse(m->via, &unused) < 0)
                return error_set(
                        e, EXIT_INPUT,
                        "--via: \"%s\" is not a valid IP address. Use the node IP of a healthy master",
                        m->via);
        if (m->force && m->automatic)
                return error_set(e, EXIT_INPUT, "--force cannot be used with --automatic");
        return repair_run(&x,
                          m->automatic ? REPAIR_AUTOMATIC
                          : m->force   ? REPAIR_FORCED
                                       : REPAIR_BY_COMMAND,
                          e);
}

static int run(struct master *m, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        const char *verb = m->common.args[0];
        const bool lists = !strcmp(verb, "list"), repairs = !strcmp(verb, "repair");
        struct error why = { 0 };
        int r;

        if (m->common.n_args != (lists || repairs ? 1 : 2))
                return error_set(e, EXIT_INPUT, "master %s expects %s", verb,
                                 lists || repairs ? "no arguments" : "one NODE");
        m->node = m->common.args[m->common.n_args - 1];
        if ((r = token_parse_ttl(m->ttl, &m->ttl_s, e)) < 0)
                return r;
        if (access(TRIARCH_CONFIG_FILE, F_OK) < 0 && errno == ENOENT)
                return error_set(e, EXIT_FAILED, "this machine is not a master. Run the command on a master");
        if ((r = maintenance_config(&c, e)) < 0 || (r = retired_refuse("", e)) < 0)
                return r;
        if (repairs)
                return repair(m, c, e);
        if ((r = removal_probe(&m->r, c, NULL, &why)) < 0)
                return error_file(e, r, *why.file ? why.file : NULL,
                                  "%.900s. Run the command on a master whose etcd member responds",
                                  why.message);
        /* Checked first, because the other masters would be reported as not found. */
        if (m->r.members.minority && !lists)
                return membership_check_agreed(&m->r.members, e);
        if (m->r.members.agreed && (r = lost_read(&m->r.x.client, &m->lost, NULL, e)) < 0)
                return r;
        return lists ? list(m, e) : !strcmp(verb, "remove") ? remove_one(m, e) : replace(m, e);
}

int cmd_master(int argc, char **argv) {
        struct master m = { 0 };
        const struct binding table[] = {
                { "old-machine-destroyed", &m.destroyed },
                { "ttl", &m.ttl },
                { "dry-run", &m.dry_run },
                { "force", &m.force },
                { "via", &m.via },
                { "automatic", &m.automatic },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        int r = command_parse(argc, argv, "master", table, &m.common, &e);

        if (r == 0 && (r = command_check_options("master", table, &m.common, &e)) == 0)
                r = run(&m, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
