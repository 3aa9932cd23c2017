/* The steps from one stage of the journal to the next. */
#include "agent/base/clients/unit.h"
#include "agent/base/common/clean.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/node/workers/feature.h"
#include "agent/lifecycle/readdress/priv.h"
#include "agent/lifecycle/snapshot/daily.h"
#include "agent/setup/init/phase.h"

static int stage(struct readdress *x, struct error *e) {
        int r;

        readdress_log("stopping %s, and preparing the new files",
                      x->config ? "the control plane" : "the kubelet");
        if ((r = readdress_stop(x, e)) < 0 || (x->config && (r = readdress_check_unchanged(x, e)) < 0) ||
            (r = readdress_files(x, READDRESS_STAGE, e)) < 0)
                return r;
        return x->config ? member_stage(&x->etcd, &x->journal.mapping, e) : 0;
}

static int agree(struct readdress *x, struct error *e) {
        return readdress_barrier(x, READDRESS_WAIT_S, e);
}

/* Stops the kubelet again, because a reboot starts it with the old files. */
static int commit(struct readdress *x, struct error *e) {
        int r;

        readdress_log("replacing the files, and starting the kubelet");
        if ((r = readdress_stop(x, e)) < 0 || (x->config && (r = member_commit(&x->etcd, e)) < 0) ||
            (r = readdress_files(x, READDRESS_COMMIT, e)) < 0 || (r = readdress_machine_read(x, e)) < 0)
                return r;
        return readdress_start_pods(x, e);
}

/* The agent comes first: whatever fails later, the operator and the workers can then reach the VIP. */
static int publish(struct readdress *x, struct error *e) {
        const int publishes = readdress_barrier(x, READDRESS_WAIT_S, e);
        int r;

        if (publishes < 0)
                return publishes;
        r = readdress_start_agent(e);
        if (r < 0 || !publishes)
                return r;
        if ((r = readdress_keys(x, e)) < 0 ||
            (r = phase_wait_api_server(&(struct phase_ctx){ .config = x->config, .root = "" }, e)) < 0)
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
        int publishes, r;

        /* An older release reaches this stage without the agent, and the VIP needs a majority of them. */
        if ((r = readdress_start_agent(e)) < 0)
                return r;
        if ((publishes = readdress_barrier(x, READDRESS_WAIT_S, e)) < 0)
                return publishes;
        if ((r = readdress_start_services(e)) < 0 || (r = readdress_verify_node(x, e)) < 0 || !x->config)
                return r;
        progress_clear();
        if ((r = phase_wait(&(struct phase_ctx){ .config = x->config, .root = "" }, NULL, e)) < 0)
                return r;
        r = publishes ? map_remaining_objects(x, e) : 0;
        if (r < 0)
                return r;
        if (!x->config->witness)
                take_snapshot(x->config);
        return readdress_flag(READDRESS_PENDING, false, e);
}

static int (*const steps[READDRESS_DONE])(struct readdress *x, struct error *e) = {
        [READDRESS_PROPOSED] = stage,  [READDRESS_STAGED] = agree,     [READDRESS_COMMITTED] = commit,
        [READDRESS_STARTED] = publish, [READDRESS_PUBLISHED] = finish,
};

static void record_failure(struct readdress_journal *j, struct error *e) {
        struct error unused;

        text_append(j->failure, sizeof j->failure, "%s%s%s", e->file, *e->file ? ": " : "", e->message);
        clean_blank(j->failure);
        (void)readdress_journal_store(j, &unused);
        text_append(e->message, sizeof e->message,
                    ". The move is not complete. Fix the cause, then run the same command again");
}

int readdress_steps(struct readdress *x, struct error *e) {
        struct readdress_journal *j = &x->journal;
        int r;

        *j->failure = '\0';
        while ((r = readdress_journal_store(j, e)) == 0 && readdress_is_open(j) &&
               (r = steps[j->stage](x, e)) >= 0)
                j->stage++;
        if (r < 0 && r != -ETIME && r != -EINPROGRESS)
                record_failure(j, e);
        x->service = false; /* this master is done, so even the service must not wait for ever */
        if (r >= 0 && (r = readdress_barrier(x, READDRESS_WAIT_S, e)) > 0)
                workers_wake(); /* their ConfigMap lists the addresses of the masters' Nodes */
        return r;
}
