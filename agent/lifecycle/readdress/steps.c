/* The steps from one stage of the journal to the next. */
#include "agent/base/common/clean.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/node/workers/feature.h"
#include "agent/lifecycle/readdress/priv.h"
#include "agent/lifecycle/snapshot/daily.h"
#include "agent/setup/init/phase.h"
#include <assert.h>

static int stage(struct readdress *x, struct error *e) {
        int r;

        assert(x->journal.stage == READDRESS_PROPOSED);
        readdress_log("stopping %s, and preparing the new files",
                      x->config ? "the control plane" : "the kubelet");
        if ((r = readdress_stop(x, e)) < 0)
                return r;
        /* Only now: while etcd ran, its data could still change. */
        if (x->config) {
                if ((r = readdress_check_unchanged(x, e)) < 0)
                        return r;
        }
        if ((r = readdress_files(x, READDRESS_STAGE, e)) < 0)
                return r;
        return x->config ? member_stage(&x->etcd, &x->journal.mapping, e) : 0;
}

static int commit(struct readdress *x, struct error *e) {
        int r;

        assert(x->journal.stage == READDRESS_COMMITTED);
        readdress_log("replacing the files, and starting the kubelet");
        /* Again, because a reboot starts the kubelet with the old files. */
        if ((r = readdress_stop(x, e)) < 0)
                return r;
        if (x->config) {
                if ((r = member_commit(&x->etcd, e)) < 0)
                        return r;
        }
        if ((r = readdress_files(x, READDRESS_COMMIT, e)) < 0)
                return r;
        /* The remaining steps need the configuration with the new addresses. */
        if ((r = readdress_machine_read(x, e)) < 0)
                return r;
        return readdress_start_pods(x, e);
}

static int publish(struct readdress *x, struct error *e) {
        int r;

        assert(x->journal.stage == READDRESS_STARTED);
        /* First: whatever fails later, the operator and the workers can then reach the VIP. */
        if ((r = readdress_start_agent(e)) < 0)
                return r;
        if (!x->publishes)
                return 0;
        if ((r = readdress_keys(x, e)) < 0)
                return r;
        if ((r = phase_wait_api_server(&(struct phase_ctx){ .config = x->config, .root = "" }, e)) < 0)
                return r;
        r = readdress_objects(x, e);
        return r == READDRESS_INCOMPLETE ? 0 : r; /* finish() tries again */
}

static void on_omitted(const char *path, const char *text) {
        readdress_log("%s %s", path, text);
}

/* The files in the earlier snapshots have the old addresses. */
static void take_snapshot(const struct config *c) {
        CLEANUP(freep) struct snapshot_day *day = calloc(1, sizeof *day);
        struct error why;

        if (day && snapshot_daily_extra("", c, on_omitted, day, &why) == 0)
                readdress_log("saved the snapshot %s", day->file);
        else if (day)
                readdress_log("warning: %s. Take a snapshot with `triarch snapshot save FILE`", why.message);
}

static int map_remaining_objects(const struct readdress *x, struct error *e) {
        int r = readdress_objects(x, e);

        if (r != READDRESS_INCOMPLETE)
                return r;
        text_append(e->message, sizeof e->message,
                    ". The control plane is running, and the workers can move");
        return -EIO;
}

static int finish(struct readdress *x, struct error *e) {
        int r;

        assert(x->journal.stage == READDRESS_PUBLISHED);
        if ((r = readdress_start_services(e)) < 0)
                return r;
        if ((r = readdress_verify_node(x, e)) < 0)
                return r;
        if (!x->config)
                return 0;
        progress_clear();
        if ((r = phase_wait(&(struct phase_ctx){ .config = x->config, .root = "" }, NULL, e)) < 0)
                return r;
        r = x->publishes ? map_remaining_objects(x, e) : 0;
        if (r < 0)
                return r;
        if (!x->config->witness)
                take_snapshot(x->config);
        return readdress_flag(READDRESS_PENDING, false, e);
}

/* What leads out of each stage, in the order of the fields. Each part is optional. */
static const struct step {
        int (*prepare)(struct error *e);
        bool barrier; /* all masters must have reached the stage */
        int (*run)(struct readdress *x, struct error *e);
} steps[READDRESS_DONE] = {
        [READDRESS_PROPOSED] = { .run = stage },
        [READDRESS_STAGED] = { .barrier = true },
        [READDRESS_COMMITTED] = { .run = commit },
        [READDRESS_STARTED] = { .barrier = true, .run = publish },
        /* An older release reaches this stage without the agent, and the VIP needs a majority of them. */
        [READDRESS_PUBLISHED] = { .prepare = readdress_start_agent, .barrier = true, .run = finish },
};

/* Shows this machine's failure to the other masters. Returns r. */
static int record_failure(struct readdress_journal *j, int r, struct error *e) {
        struct error unused;

        text_append(j->failure, sizeof j->failure, "%s%s%s", e->file, *e->file ? ": " : "", e->message);
        clean_blank(j->failure);
        (void)readdress_journal_store(j, &unused);
        text_append(e->message, sizeof e->message,
                    ". The move is not complete. Fix the cause, then run the same command again");
        return r;
}

static int pass_barrier(struct readdress *x, struct error *e) {
        const enum barrier_result result = readdress_barrier(x, READDRESS_WAIT_S, e);

        x->publishes = result == BARRIER_PASSED_AS_PUBLISHER;
        return result == BARRIER_TIMED_OUT || result == BARRIER_BLOCKED ? -EIO : 0;
}

static int advance(struct readdress *x, struct error *e) {
        struct readdress_journal *j = &x->journal;
        const struct step *s = &steps[j->stage];
        int r;

        assert(readdress_is_open(j));
        r = s->prepare ? s->prepare(e) : 0;
        if (r < 0)
                return record_failure(j, r, e);
        /* Not recorded: the cause is on another master, and the service must continue to wait for it. */
        r = s->barrier ? pass_barrier(x, e) : 0;
        if (r < 0)
                return r;
        r = s->run ? s->run(x, e) : 0;
        if (r < 0)
                return record_failure(j, r, e);
        j->stage++;
        r = readdress_journal_store(j, e);
        return r < 0 ? record_failure(j, r, e) : 0;
}

int readdress_steps(struct readdress *x, struct error *e) {
        struct readdress_journal *j = &x->journal;
        int r;

        assert(!x->dry_run);
        *j->failure = '\0';
        if ((r = readdress_journal_store(j, e)) < 0)
                return record_failure(j, r, e);
        while (readdress_is_open(j))
                if ((r = advance(x, e)) < 0)
                        return r;
        x->service = false; /* this master is done, so even the service must not wait for ever */
        if ((r = pass_barrier(x, e)) < 0)
                return r;
        if (x->publishes)
                workers_wake(); /* their ConfigMap lists the addresses of the masters' Nodes */
        return 0;
}
