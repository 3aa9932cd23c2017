/* The entry points, and the handover between the command and its service. */
#include "agent/base/clients/unit.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/base/config/context.h"
#include "agent/lifecycle/readdress/priv.h"
#include "agent/setup/journal/installed.h"
#include "pki/text.h"
#include <assert.h>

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

        /* The service may hold the lock, and may have replaced the configuration since it was read. */
        if ((r = stop_service(e)) < 0)
                return r;
        if ((r = phase_lock("", ret_lock, e)) < 0)
                return r;
        return readdress_machine_read(x, e);
}

/* Lets the service continue an open move, unless it has failed here. */
static int hand_over(struct error *e) {
        CLEANUP(readdress_journal_done) struct readdress_journal j = { 0 };
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int r;

        if ((r = readdress_journal_load(&j, e)) < 0)
                return r;
        if (!readdress_is_open(&j) || !j.n_masters || *j.failure)
                return 0;
        if ((r = readdress_flag(READDRESS_PENDING, true, e)) < 0)
                return r;
        if ((r = unit_bus_open(&b, e)) < 0)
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

static int plan_resumed(struct readdress *x, const struct readdress_journal *open, struct error *e) {
        int r;

        if (!readdress_id_has(open->id, &x->journal.mapping))
                return error_at(e, x->file, 0, 0,
                                "a move with another mapping is in progress. Complete it with the "
                                "mapping in " READDRESS_JOURNAL "%s",
                                open->stage < READDRESS_COMMITTED
                                        ? ", or run `triarch cluster readdress --cancel`"
                                        : "");
        readdress_log("%s the move", x->dry_run ? "would resume" : "resuming");
        if ((r = readdress_journal_load(&x->journal, e)) < 0)
                return r;
        return x->lost && x->config ? readdress_leave_out(x, e) : READDRESS_PLANNED;
}

static int plan_new(struct readdress *x, const struct readdress_journal *last, struct error *e) {
        const bool last_is_done = last->stage == READDRESS_DONE;
        int r;

        assert(x->journal.stage == READDRESS_NONE);
        x->journal.address = installed_node_ip(x->config);
        r = x->config ? readdress_plan_master(x, last, e) : readdress_plan_worker(x, last, e);
        if (r != READDRESS_PLANNED)
                return r;
        if ((r = readdress_files(x, x->dry_run ? READDRESS_SHOW : READDRESS_CHECK, e)) < 0)
                return r;
        readdress_warn_of_files(x);
        if (!x->dry_run && last_is_done) {
                if (rename(READDRESS_JOURNAL, LAST_JOURNAL) < 0)
                        return error_errno(e, -errno, READDRESS_JOURNAL, "failed to rename");
        }
        memcpy(x->journal.previous, last_is_done ? last->id : last->previous, sizeof last->id);
        x->journal.stage = READDRESS_PROPOSED;
        return READDRESS_PLANNED;
}

/* Makes x->journal the move that the command continues or begins. Returns a readdress_plan_result. */
static int plan(struct readdress *x, struct error *e) {
        CLEANUP(readdress_journal_done) struct readdress_journal last = { 0 };
        int r;

        if ((r = readdress_journal_load(&last, e)) < 0)
                return r;
        if (readdress_is_open(&last) && has_begun(x, &last))
                return plan_resumed(x, &last, e);
        return plan_new(x, &last, e);
}

/* Checks once whether all masters have the mapping and leave out the same masters. */
static enum barrier_result check_proposals(const struct readdress *x, struct error *e) {
        struct readdress proposal = *x; /* borrows everything */

        if (x->journal.stage != READDRESS_PROPOSED && !x->journal.lost)
                return BARRIER_PASSED;
        proposal.journal.stage = READDRESS_PROPOSED;
        return readdress_barrier(&proposal, 0, e);
}

/* *e names the masters that do not have the mapping yet. */
static int leave_to_service(struct error *e) {
        int r;

        readdress_log("%s", e->message);
        if ((r = hand_over(e)) < 0)
                return r;
        progress_print("The mapping is accepted. This master moves automatically when all masters have it.");
        return 0;
}

static void report_moved(const struct readdress *x) {
        if (!x->config) {
                progress_print("This worker has moved.");
                return;
        }
        readdress_warn_of_services(x);
        progress_print(
                "All masters have moved. Run the same command on each worker, and then `triarch check`.");
        if (x->lost || x->journal.lost)
                progress_print("The masters in --lost were left out. Use `triarch master replace` or "
                               "`triarch master remove` for them.");
}

static int move(struct readdress *x, struct error *e) {
        enum barrier_result proposals;
        int r;

        /* Stored before the others are asked: of several masters that propose at the same time, at least the
         * last one then sees all proposals. */
        *x->journal.failure = '\0';
        if ((r = readdress_journal_store(&x->journal, e)) < 0)
                return r;
        proposals = check_proposals(x, e);
        if (proposals == BARRIER_TIMED_OUT)
                return leave_to_service(e);
        if (proposals == BARRIER_BLOCKED)
                return -EIO;
        if ((r = readdress_steps(x, e)) < 0)
                return r;
        report_moved(x);
        return 0;
}

/* Handles a mapping that this machine has already applied. */
static int repeat(const struct readdress *x, struct error *e) {
        int r;

        /* A recovery may have failed to map the objects of an older snapshot. */
        if (!x->dry_run && x->config) {
                if ((r = readdress_restored(e)) < 0)
                        return r;
        }
        if (x->config && mapping_is_ambiguous(&x->journal.mapping, x->journal.masters, x->journal.n_masters))
                return error_set(e, EXIT_PREFLIGHT,
                                 "this swap was already applied, and nothing was changed. To swap "
                                 "the addresses back, use a spare address and two moves");
        progress_print("This machine has already moved.");
        return 0;
}

static void report_dry_run(const struct readdress *x) {
        if (x->config)
                readdress_log("would change the peer URLs in %s, and the addresses in the cluster's "
                              "ConfigMaps and Services",
                              x->etcd.data);
        if (x->old_site)
                progress_print("The old addresses are still in use, so the new network was not checked. "
                               "Repeat the dry run at the new site.");
        progress_print("Nothing was changed.");
}

static int run(struct readdress *x, struct error *e) {
        CLEANUP(closep) int lock = -1;
        int r;

        if (!x->dry_run) {
                if ((r = take_over(x, &lock, e)) < 0)
                        return r;
        }
        if ((r = plan(x, e)) < 0)
                return r;
        if (r == READDRESS_ALREADY)
                return repeat(x, e);
        if (!x->dry_run)
                return move(x, e);
        report_dry_run(x);
        return 0;
}

int readdress_run(const char *mapping_file, const char *lost, bool dry_run, struct error *e) {
        CLEANUP(readdress_done) struct readdress x = { .lost = lost, .dry_run = dry_run };
        struct error unused;
        int r;

        if ((r = read_mapping(mapping_file, &x, e)) < 0 || (r = readdress_machine_read(&x, e)) < 0)
                return r;
        r = run(&x, e);
        if (r < 0 && !dry_run) /* the command has stopped the service */
                (void)hand_over(&unused);
        return r;
}

static int serve_with_lock(struct readdress *x, struct error *e) {
        CLEANUP(closep) int lock = -1;
        int r;

        while ((r = phase_lock_try("", &lock, e)) == -EBUSY)
                wait_pause(LOCK_PAUSE_MS);
        if (r < 0)
                return r;
        /* Again, because a command may have continued the move in the meantime. */
        if ((r = readdress_journal_load(&x->journal, e)) < 0)
                return r;
        if (!readdress_is_open(&x->journal))
                return 0;
        if ((r = readdress_machine_read(x, e)) < 0)
                return r;
        return readdress_steps(x, e);
}

int readdress_serve(struct error *e) {
        CLEANUP(readdress_done) struct readdress x = { .service = true };
        int r;

        if ((r = readdress_journal_load(&x.journal, e)) < 0)
                return r;
        if (!readdress_is_open(&x.journal))
                return 0;
        if ((r = readdress_machine_read(&x, e)) < 0)
                return r;
        /* Without the lock, because this wait has no limit, and other commands may run until it ends. */
        if (x.journal.stage == READDRESS_PROPOSED) {
                const enum barrier_result proposals = readdress_barrier(&x, 0, e);

                assert(proposals != BARRIER_TIMED_OUT);
                if (proposals == BARRIER_BLOCKED)
                        return -EIO;
        }
        return serve_with_lock(&x, e);
}

/* ---- canceling ---- */

/* If another master has not staged after this one has withdrawn, none can have committed. */
static bool none_has_committed(const struct readdress_peer *peers, size_t n, bool was_staged) {
        size_t verified = 0, unstaged = 0; /* both include this master */

        for (size_t i = 0; i < n; i++) {
                if (peers[i].stage >= READDRESS_COMMITTED)
                        return false;
                verified += peers[i].verified;
                unstaged += peers[i].verified && peers[i].stage < READDRESS_STAGED;
        }
        /* An interrupted cancel also leaves READDRESS_PROPOSED, so a silent master may have committed. */
        return unstaged > 1 || (!was_staged && verified == n);
}

static int refuse_cancel(struct error *e) {
        return error_set(e, EXIT_FAILED,
                         "the move cannot be canceled, because files may already be replaced. "
                         "If a master is off, start it and try again. Otherwise complete the move, adding "
                         "--lost OLD-IP for a broken master, and then use the reverse mapping");
}

/* Returns to READDRESS_PROPOSED, or fails if another master may have committed. */
static int withdraw(struct readdress *x, struct error *e) {
        struct readdress_peer peers[ETCD_MAX_MEMBERS];
        struct readdress_journal *j = &x->journal;
        const bool was_staged = j->stage == READDRESS_STAGED;
        int r;

        assert(was_staged || j->stage == READDRESS_PROPOSED);
        /* Before the others are asked, so that one that stages later cannot pass its barrier. */
        j->stage = READDRESS_PROPOSED;
        if ((r = readdress_journal_store(j, e)) < 0)
                return r;
        if (j->n_masters < 2)
                return 0;
        readdress_peers(x, peers);
        r = readdress_check_included(j, peers, e);
        if (r == 0 && none_has_committed(peers, j->n_masters, was_staged))
                return 0;
        if (was_staged) {
                j->stage = READDRESS_STAGED;
                if (readdress_journal_store(j, e) < 0)
                        return -EIO;
        }
        return r < 0 ? r : refuse_cancel(e);
}

/* Discards the new files, and starts everything with the old ones. */
static int unstage(const struct readdress *x, struct error *e) {
        struct error why;
        int r;

        assert(x->journal.stage == READDRESS_PROPOSED);
        if ((r = readdress_files(x, READDRESS_DISCARD, e)) < 0)
                return r;
        if (x->config) {
                if ((r = member_discard(&x->etcd, e)) < 0)
                        return r;
        }
        if ((r = readdress_start_pods(x, e)) < 0)
                return r;
        if (readdress_start_services(&why) < 0) /* the agent needs its old node IP */
                readdress_log("warning: %s", why.message);
        return 0;
}

static int restore_last_journal(struct error *e) {
        return rename(LAST_JOURNAL, READDRESS_JOURNAL) == 0 ? 0 : readdress_flag(READDRESS_JOURNAL, false, e);
}

static int cancel(struct readdress *x, struct error *e) {
        CLEANUP(closep) int lock = -1;
        int r;

        if ((r = take_over(x, &lock, e)) < 0)
                return r;
        /* Only now: the service may have advanced the journal until it was stopped. */
        if ((r = readdress_journal_load(&x->journal, e)) < 0)
                return r;
        if (!readdress_is_open(&x->journal)) {
                progress_print("No move is in progress on this machine.");
                return 0;
        }
        if (x->journal.stage <= READDRESS_STAGED && root_has("", READDRESS_HOLD)) {
                if ((r = withdraw(x, e)) < 0)
                        return r;
                if ((r = unstage(x, e)) < 0)
                        return r;
        }
        if (x->journal.stage > READDRESS_PROPOSED)
                return refuse_cancel(e);
        /* Last, so that an interrupted cancel can be repeated. */
        if ((r = restore_last_journal(e)) < 0)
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

        if (r < 0)
                return r;
        if ((r = cancel(&x, e)) < 0)
                (void)hand_over(&unused);
        return r;
}

char *readdress_map_text(const char *text) {
        CLEANUP(readdress_journal_done) struct readdress_journal j = { 0 };
        struct error unused;

        if (readdress_journal_load(&j, &unused) < 0)
                return NULL;
        return j.stage == READDRESS_DONE ? mapping_apply(&j.mapping, text) : NULL;
}
