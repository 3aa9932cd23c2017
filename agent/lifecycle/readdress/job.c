/* The entry points, and the handover between the command and its service. */
#include "agent/base/clients/unit.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/base/config/context.h"
#include "agent/lifecycle/readdress/priv.h"
#include "pki/text.h"

#define LAST_JOURNAL READDRESS_DIR "/last.json" /* of the completed move before this one, for --cancel */

enum { UNIT_S = 30, LOCK_PAUSE_MS = 1000 };

static int read_mapping(const char *file, struct readdress *x, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r = pki_text_read_given(file, MAPPING_TEXT_MAX, &text, &size);

        x->file = config_file_name(file);
        if (r < 0)
                return error_at(e, x->file, 0, 0, "failed to read: %s", pki_text_strerror(r));
        return mapping_parse(text, size, x->file, &x->journal.mapping, e);
}

/* Stops the service, which is safe at any point. */
static int stop_service(struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int r;

        if ((r = readdress_flag(READDRESS_PENDING, false, e)) < 0 || (r = unit_bus_open(&b, e)) < 0)
                return r;
        return unit_stop(b, UNIT_READDRESS, UNIT_S, e);
}

int readdress_abandon(struct error *e) {
        return root_has("", READDRESS_PENDING) ? stop_service(e) : 0;
}

int readdress_refuse_recovery(struct error *e) {
        CLEANUP(readdress_journal_done) struct readdress_journal j = { 0 };

        if (!root_has("", READDRESS_HOLD) && (readdress_journal_load(&j, e) < 0 || !readdress_is_open(&j)))
                return 0;
        return error_set(
                e, EXIT_PREFLIGHT,
                "a move to new addresses is in progress. Complete it with `triarch cluster readdress FILE`, "
                "adding --lost OLD-IP for a broken master, or use --cancel. " READDRESS_START_OVER);
}

static int take_over(struct readdress *x, int *ret_lock, struct error *e) {
        int r;

        if ((r = stop_service(e)) < 0 || (r = phase_lock("", ret_lock, e)) < 0)
                return r;
        return readdress_machine_read(x, e);
}

/* Lets the service continue an open move, unless it has failed here. */
static int hand_over(struct error *e) {
        CLEANUP(readdress_journal_done) struct readdress_journal j = { 0 };
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int r = readdress_journal_load(&j, e);

        if (r < 0 || !readdress_is_open(&j) || !j.n_masters || *j.failure ||
            (r = readdress_flag(READDRESS_PENDING, true, e)) < 0 || (r = unit_bus_open(&b, e)) < 0)
                return r;
        return unit_start(b, UNIT_READDRESS, UNIT_S, e);
}

/* Tells whether an open move must keep its ID. A new plan with --lost would have another one. */
static bool has_begun(const struct readdress *x, const struct readdress_journal *j) {
        struct readdress_peer peers[ETCD_MAX_MEMBERS];

        if (j->stage > READDRESS_PROPOSED || j->lost || root_has("", READDRESS_HOLD))
                return true;
        if (!x->lost || !x->config)
                return false;
        readdress_peers(&(struct readdress){ .journal = *j, .config = x->config }, peers);
        for (size_t i = 0; i < j->n_masters; i++)
                if (peers[i].stage > READDRESS_PROPOSED || peers[i].lost)
                        return true;
        return false;
}

/* Makes x->journal the move that the command continues or begins. May return READDRESS_ALREADY. */
static int plan(struct readdress *x, struct error *e) {
        CLEANUP(readdress_journal_done) struct readdress_journal last = { 0 };
        int r = readdress_journal_load(&last, e);

        if (r < 0)
                return r;
        if (readdress_is_open(&last) && has_begun(x, &last)) {
                if (!readdress_id_has(last.id, &x->journal.mapping))
                        return error_at(e, x->file, 0, 0,
                                        "a move with another mapping is in progress. Complete it with the "
                                        "mapping in " READDRESS_JOURNAL "%s",
                                        last.stage < READDRESS_COMMITTED
                                                ? ", or run `triarch cluster readdress --cancel`"
                                                : "");
                readdress_log("%s the move", x->dry_run ? "would resume" : "resuming");
                r = readdress_journal_load(&x->journal, e);
                return r == 0 && x->lost && x->config ? readdress_leave_out(x, e) : r;
        }
        x->journal.address = readdress_node_ip(x->config);
        if ((r = x->config ? readdress_plan_master(x, &last, e) : readdress_plan_worker(x, &last, e)) != 0 ||
            (r = readdress_files(x, x->dry_run ? READDRESS_SHOW : READDRESS_CHECK, e)) < 0)
                return r;
        readdress_warn_of_files(x);
        if (!x->dry_run && last.stage == READDRESS_DONE && rename(READDRESS_JOURNAL, LAST_JOURNAL) < 0)
                return error_errno(e, -errno, READDRESS_JOURNAL, "failed to rename");
        memcpy(x->journal.previous, last.stage == READDRESS_DONE ? last.id : last.previous, sizeof last.id);
        x->journal.stage = READDRESS_PROPOSED;
        return 0;
}

/* Of several masters that propose at the same time, at least the last one sees all proposals. */
static int move(struct readdress *x, struct error *e) {
        struct readdress_journal *j = &x->journal;
        int r;

        *j->failure = '\0';
        if ((r = readdress_journal_store(j, e)) == 0 && (j->stage == READDRESS_PROPOSED || j->lost)) {
                struct readdress proposal = *x; /* borrows everything */

                proposal.journal.stage = READDRESS_PROPOSED;
                r = readdress_barrier(&proposal, 0, e);
        }
        if (r == -ETIME) {
                readdress_log("%s", e->message);
                if ((r = hand_over(e)) == 0)
                        progress_print("The mapping is accepted. This master moves automatically when all "
                                       "masters have it.");
                return r;
        }
        if (r < 0 || (r = readdress_steps(x, e)) < 0)
                return r;
        if (x->config)
                readdress_warn_of_services(x);
        progress_print("%s", x->config ? "All masters have moved. Run the same command on each worker, and "
                                         "then `triarch check`."
                                       : "This worker has moved.");
        if (x->config && (x->lost || j->lost))
                progress_print("The masters in --lost were left out. Use `triarch master replace` or "
                               "`triarch master remove` for them.");
        return 0;
}

static int run(struct readdress *x, struct error *e) {
        CLEANUP(closep) int lock = -1;
        int r;

        if ((!x->dry_run && (r = take_over(x, &lock, e)) < 0) || (r = plan(x, e)) < 0)
                return r;
        if (r == READDRESS_ALREADY) {
                /* A recovery may have failed to map the objects of an older snapshot. */
                if (!x->dry_run && x->config && (r = readdress_restored(e)) < 0)
                        return r;
                if (x->config &&
                    mapping_is_ambiguous(&x->journal.mapping, x->journal.masters, x->journal.n_masters))
                        return error_set(e, EXIT_PREFLIGHT,
                                         "this swap was already applied, and nothing was changed. To swap "
                                         "the addresses back, use a spare address and two moves");
                progress_print("This machine has already moved.");
                return 0;
        }
        if (!x->dry_run)
                return move(x, e);
        if (x->config)
                readdress_log("would change the peer URLs in %s, and the addresses in the cluster's "
                              "ConfigMaps and Services",
                              x->etcd.data);
        if (x->old_site)
                progress_print("The old addresses are still in use, so the new network was not checked. "
                               "Repeat the dry run at the new site.");
        progress_print("Nothing was changed.");
        return 0;
}

int readdress_run(const char *mapping_file, const char *lost, bool dry_run, struct error *e) {
        CLEANUP(readdress_done) struct readdress x = { .lost = lost, .dry_run = dry_run };
        struct error unused;
        int r;

        if ((r = read_mapping(mapping_file, &x, e)) < 0 || (r = readdress_machine_read(&x, e)) < 0)
                return r;
        if ((r = run(&x, e)) < 0 && !dry_run)
                (void)hand_over(&unused);
        return r;
}

int readdress_serve(struct error *e) {
        CLEANUP(readdress_done) struct readdress x = { .service = true };
        CLEANUP(closep) int lock = -1;
        int r;

        if ((r = readdress_journal_load(&x.journal, e)) < 0 || !readdress_is_open(&x.journal) ||
            (r = readdress_machine_read(&x, e)) < 0 ||
            (x.journal.stage == READDRESS_PROPOSED && (r = readdress_barrier(&x, 0, e)) < 0))
                return r;
        while ((r = phase_lock_try("", &lock, e)) == -EBUSY)
                wait_pause(LOCK_PAUSE_MS);
        /* A command may have continued the move in the meantime. */
        if (r < 0 || (r = readdress_journal_load(&x.journal, e)) < 0 || !readdress_is_open(&x.journal) ||
            (r = readdress_machine_read(&x, e)) < 0)
                return r;
        return readdress_steps(&x, e);
}

/* ---- canceling ---- */

/* Withdraws READDRESS_STAGED first. If another master has not staged after that, none can have committed. */
static int withdraw(struct readdress *x, struct error *e) {
        struct readdress_peer peers[ETCD_MAX_MEMBERS];
        struct readdress_journal *j = &x->journal;
        const bool staged = j->stage == READDRESS_STAGED;
        size_t verified = 0, unstaged = 0, committed = 0;
        int r;

        j->stage = READDRESS_PROPOSED;
        if ((r = readdress_journal_store(j, e)) < 0 || j->n_masters < 2)
                return r;
        readdress_peers(x, peers);
        for (size_t i = 0; i < j->n_masters; i++) {
                verified += peers[i].verified;
                unstaged += peers[i].verified && peers[i].stage < READDRESS_STAGED;
                committed += peers[i].stage >= READDRESS_COMMITTED;
        }
        r = readdress_check_included(j, peers, e);
        /* An interrupted cancel also leaves READDRESS_PROPOSED, so a silent master may have committed. */
        if (r == 0 && committed == 0 && (unstaged > 1 || (!staged && verified == j->n_masters)))
                return 0;
        /* The caller refuses. Only files that are staged may be recorded as such. */
        j->stage = READDRESS_STAGED;
        return staged && readdress_journal_store(j, e) < 0 ? -EIO : r;
}

static int cancel(struct readdress *x, struct error *e) {
        CLEANUP(closep) int lock = -1;
        struct error why;
        int r;

        if ((r = take_over(x, &lock, e)) < 0 || (r = readdress_journal_load(&x->journal, e)) < 0 ||
            (readdress_is_open(&x->journal) && x->journal.stage <= READDRESS_STAGED &&
             root_has("", READDRESS_HOLD) && (r = withdraw(x, e)) < 0))
                return r;
        if (!readdress_is_open(&x->journal)) {
                progress_print("No move is in progress on this machine.");
                return 0;
        }
        if (x->journal.stage > READDRESS_PROPOSED)
                return error_set(
                        e, EXIT_FAILED,
                        "the move cannot be canceled, because files may already be replaced. "
                        "If a master is off, start it and try again. Otherwise complete the move, adding "
                        "--lost OLD-IP for a broken master, and then use the reverse mapping");
        if (root_has("", READDRESS_HOLD)) {
                if ((r = readdress_files(x, READDRESS_DISCARD, e)) < 0 ||
                    (x->config && (r = member_discard(&x->etcd, e)) < 0) ||
                    (r = readdress_start_pods(x, e)) < 0)
                        return r;
                if (readdress_start_services(&why) < 0) /* the agent needs its old node IP */
                        readdress_log("warning: %s", why.message);
        }
        if (rename(LAST_JOURNAL, READDRESS_JOURNAL) < 0 &&
            (r = readdress_flag(READDRESS_JOURNAL, false, e)) < 0)
                return r;
        progress_print("The move is canceled on this machine.%s",
                       x->journal.n_masters > 1
                               ? " Other masters that have the mapping wait until you cancel there too."
                               : "");
        return 0;
}

int readdress_cancel(struct error *e) {
        CLEANUP(readdress_done) struct readdress x = { 0 };
        struct error unused;
        int r = readdress_machine_read(&x, e);

        if (r == 0 && (r = cancel(&x, e)) < 0)
                (void)hand_over(&unused);
        return r;
}
