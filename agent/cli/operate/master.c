/* `triarch master list | remove | replace | repair`. */
#include "agent/base/clients/clock_trust.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/duration.h"
#include "agent/base/common/paths.h"
#include "agent/cli/command.h"
#include "agent/cli/common/maintenance.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/common/snapshot_text.h"
#include "agent/cli/common/table.h"
#include "agent/cli/needs.h"
#include "agent/cli/operate/removal_prompt.h"
#include "agent/cli/parse.h"
#include "agent/cli/setup/token.h"
#include "agent/lifecycle/remove/applications.h"
#include "agent/lifecycle/remove/claims.h"
#include "agent/lifecycle/remove/removal.h"
#include "agent/lifecycle/remove/target.h"
#include "agent/lifecycle/repair/job.h"
#include "agent/setup/enroll/token_command.h"
#include "agent/state/members/lost.h"
#include "agent/state/members/minority.h"
#include "agent/state/members/retired.h"
#include "agent/state/render/named_files.h"
#include <errno.h>
#include <inttypes.h>

/* ---- the output of `master list` ---- */

static const char *role_word(const struct membership_master *m) {
        return m->who.witness ? "witness" : "master";
}

static const char *etcd_word(const struct membership *all, const struct membership_master *m) {
        if (all->external)
                return "external";
        if (m->learner)
                return "learner";
        if (!m->up)
                return m->answers ? "unwell" : "down";
        return m->leads ? "leader" : "voter";
}

static const char *etcd_cell(const struct membership *all, const struct membership_master *m) {
        const char *word = etcd_word(all, m);

        return strcmp(word, "unwell") ? word : "unhealthy";
}

static void print_table(const struct membership *all) {
        const struct membership_master *m;
        struct table t = { .columns = 7 };

        TABLE_CELLS(&t, "NAME", "NODE IP", "ROLE", "ETCD", "API", "VIP", "ID");
        for (m = all->v; m < all->v + all->n; m++) {
                const char *api = m->serves ? "ready" : "down", *vip = m->unreachable ? "unreachable" : "";

                TABLE_CELLS(&t, m->who.name, m->who.address, role_word(m), etcd_cell(all, m),
                            m->who.witness ? "" : api, m->owner ? "holder" : vip);
                table_cell(&t, "%" PRIx64, m->who.id);
        }
        table_flush(&t, stdout);
        putchar('\n');
        for (m = all->v; m < all->v + all->n; m++)
                if (*m->why)
                        clean_line(stdout, "%s: %s", m->who.name, m->why);
}

static void master_list_text(const struct removal *r, const struct lost *lost) {
        print_table(&r->members);
        if (r->members.minority) {
                puts("This master's etcd does not list a majority of the masters, so it may have started "
                     "with empty or old data. " MINORITY_ADVICE ".");
                return;
        }
        removal_print_quorum(r, NULL, stdout);
        if (!r->members.agreed)
                puts("This is the last member list known to this machine, and it may be out of date. This "
                     "master may only be cut off, so run `triarch status` on the others. If most masters are "
                     "permanently lost, see: triarch recover --help");
        for (const struct master_ref *m = r->open; m < r->open + r->n_open; m++)
                clean_line(stdout,
                           "%s at %s is being removed. If the removal was interrupted, run: triarch master "
                           "remove %s",
                           m->name, m->address, m->name);
        for (const struct lost_machine *g = lost->v; g < lost->v + lost->n; g++)
                clean_line(stdout,
                           "%s at %s was removed by a recovery. After you have copied any local volumes and "
                           "wiped that machine, run: "
                           "triarch master remove %s --old-machine-destroyed",
                           g->member.name, vrrp_ip_text(&g->member.address).v,
                           vrrp_ip_text(&g->member.address).v);
}

static json_t *master_json(const struct membership *all, const struct membership_master *m) {
        return json_pack("{s:s, s:s, s:o, s:s, s:b, s:s, s:b, s:b, s:b, s:s}", "name", m->who.name, "address",
                         m->who.address, "id", json_sprintf("%" PRIx64, m->who.id), "role", role_word(m),
                         "self", m->self, "etcd", etcd_word(all, m), "up", m->up, "serves", m->serves,
                         "owner", m->owner, "reason", m->why);
}

static void add_machine(json_t *list, const char *name, const char *address) {
        json_array_append_new(list, json_pack("{s:s, s:s}", "name", name, "address", address));
}

/* Returns NULL if out of memory. */
static json_t *master_list_json(const struct removal *r, const struct lost *lost) {
        json_t *masters = json_array(), *leaving = json_array(), *machines = json_array();
        struct membership_count n = membership_count(&r->members, NULL);

        for (size_t i = 0; i < r->members.n; i++)
                json_array_append_new(masters, master_json(&r->members, &r->members.v[i]));
        for (size_t i = 0; i < r->n_open; i++)
                add_machine(leaving, r->open[i].name, r->open[i].address);
        for (size_t i = 0; i < lost->n; i++)
                add_machine(machines, lost->v[i].member.name, vrrp_ip_text(&lost->v[i].member.address).v);
        return json_pack("{s:o, s:{s:b, s:i, s:i, s:i}, s:o, s:o}", "masters", masters, "quorum", "held",
                         r->members.agreed && n.up >= n.needed, "voters", (int)n.voters, "up", (int)n.up,
                         "needed", (int)n.needed, "leaving", leaving, "gone", machines);
}

/* ---- the subcommands ---- */

struct master {
        struct common common;
        const char *node, *ttl, *via, *timeout, *application_timeout;
        bool destroyed, dry_run, force, automatic, yes, ignore_clock;
        struct evacuation_options drain;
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

        (void)removal_warn_claims_from_here(m->lost.v[lost_find(&m->lost, m->node)].member.name);
        if (!m->destroyed)
                return error_set(e, EXIT_FAILED,
                                 "%s was removed by a recovery. Once its record is deleted, nothing stops it "
                                 "from running the old cluster when it is powered on. Copy any local volumes "
                                 "and wipe the machine, then "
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
        if (m->r.rotated_key)
                snapshot_save_or_warn(m->r.x.root, m->r.x.config);
        return 0;
}

static int check_removal(const struct removal *r, const struct master_ref *old, struct error *e) {
        const struct membership_master *listed = membership_by_id(&r->members, old->id);
        int k = membership_may_remove(&r->members, listed, e);

        if (k < 0 || !listed)
                return k;
        return removal_check_lock(r, old, e);
}

/* Shows what the removal would do, and asks. A dry run returns no consent. */
static int confirm_removal(struct master *m, const struct master_ref *old, char **ret_consent,
                           struct error *e) {
        const bool has_claims = removal_warn_claims_from_here(old->name);
        CLEANUP(applications_done) struct applications a = { 0 };
        const int r = removal_read_applications(&m->r, old, m->drain.no_eviction, &a, e);

        if (r < 0)
                return r;
        if (a.drains)
                removal_announce_drain(&m->r, old);
        if (!m->dry_run)
                return removal_prompt(&a.losses, old->name, has_claims, m->yes, ret_consent, e);
        (void)losses_warn(&a.losses, old->name);
        return 0;
}

static int drain_and_remove(struct master *m, const struct master_ref *old, const char *consent,
                            struct error *e) {
        CLEANUP(applications_done) struct applications a = { 0 };
        struct error why;
        int r = removal_read_applications(&m->r, old, m->drain.no_eviction, &a, e);

        if (r < 0)
                return r;
        if (losses_check(&a.losses, consent, old->name, &why) < 0)
                return error_set(e, EXIT_FAILED, "%.900s. Nothing was changed. Run the command again",
                                 why.message);
        if (a.drains) {
                if ((r = removal_drain(&m->r, old, m->drain, consent, e)) < 0)
                        return r;
        }
        return remove_member(m, old, e);
}

static int confirm_and_remove(struct master *m, const struct master_ref *old, struct error *e) {
        const struct waiting fresh = wait_begin(PROBE_TIMEOUT_MS * UINT64_C(1000), 0);
        CLEANUP(freep) char *consent = NULL;
        int r = confirm_removal(m, old, &consent, e);

        if (r < 0)
                return r;
        if (m->dry_run) {
                clean_line(stdout, "%s would be removed. Nothing was changed.", old->name);
                return 0;
        }
        /* The operator may have taken long to answer. */
        if (wait_is_over(&fresh)) {
                if ((r = removal_probe(&m->r, m->r.x.config, NULL, e)) < 0 ||
                    (r = check_removal(&m->r, old, e)) < 0)
                        return r;
        }
        return drain_and_remove(m, old, consent, e);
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
        if ((r = check_removal(&m->r, &old, e)) < 0)
                return r;
        return confirm_and_remove(m, &old, e);
}

/* Only the join refuses, because the operator can power the old machine off or repair the API until then. */
static int confirm_replacement(const struct master *m, const struct master_ref *old, struct error *e) {
        CLEANUP(applications_done) struct applications a = { 0 };
        CLEANUP(freep) char *consent = NULL;
        struct error why;
        bool has_claims;
        int r;

        if (removal_read_applications(&m->r, old, false, &a, &why) < 0)
                clean_line(stderr, "warning: %s", why.message);
        a.losses.unknown = false;
        if (a.drains)
                removal_announce_drain(&m->r, old);
        has_claims = removal_warn_claims_from_here(old->name);
        if ((r = removal_prompt(&a.losses, old->name, has_claims, m->yes, &consent, e)) < 0)
                return r;
        return removal_store_consent(&m->r, old, consent, e);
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
        if ((r = confirm_replacement(m, &terms.replaces, e)) < 0)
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
        if ((r = token_parse_ttl(m->ttl, &m->ttl_s, e)) < 0 ||
            (r = evacuation_parse_timeouts(m->timeout, m->application_timeout, &m->drain, e)) < 0)
                return r;
        if ((r = needs_check(&m->common, e)) < 0 || (r = maintenance_config(&c, e)) < 0 ||
            (r = retired_refuse("", e)) < 0)
                return r;
        if (repairs)
                return repair(m, c, e);
        /* The waits for applications and a replacement's token depend on this clock. */
        if (!lists && !m->ignore_clock &&
            (r = clock_require("", c, CLOCK_DISPUTED, "change the masters", e)) < 0)
                return r;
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
                { "yes", &m.yes },
                { "ignore-clock", &m.ignore_clock },
                { "timeout", &m.timeout },
                { "application-timeout", &m.application_timeout },
                { "disable-eviction", &m.drain.no_eviction },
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
