#include "agent/lifecycle/shutdown/stop.h"
#include "agent/base/clients/kube_parallel.h"
#include "agent/base/common/child.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/drain/evict.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/shutdown/applications.h"
#include "agent/lifecycle/shutdown/resume.h"
#include "agent/lifecycle/shutdown/volumes.h"
#include "agent/lifecycle/snapshot/daily.h"
#include "agent/state/generation/record.h"
#include <errno.h>

enum { POLL_MS = 1000 };
/* The limit for errors in a row, and for the wait for the lock. It covers a restart of the API server. */
constexpr uint64_t PATIENCE_US = 30000000;

struct job {
        struct facts_etcd etcd;
        struct kube *kube;
        struct waiting deadline;
        struct shutdown_applications applications;
        json_t *attempted; /* the names of the nodes that this process has tried to taint, as keys */
        bool advanced;     /* the last step has made progress, even if it failed */
};

static void job_done(struct job *j) {
        shutdown_applications_done(&j->applications);
        json_decref(j->attempted);
        kube_free(j->kube);
}

static int job_open(struct job *j, const struct config *c, struct error *e) {
        int r = facts_etcd_init(&j->etcd, c, e);

        return r < 0 ? r : kube_open_local(c, &j->kube, e);
}

/* Repeats a step, which returns an enum shutdown_progress or a negative errno, until it is done. The limit
 * for errors begins after the first one, because a step may work for minutes before it fails. */
static int repeat(struct job *j, int (*step)(struct job *, struct error *), struct error *e) {
        struct waiting errors = { 0 };
        bool failing = false;

        for (;;) {
                const int r = step(j, e);
                const bool waiting = r == SHUTDOWN_STEP_WAITING;

                if (r == SHUTDOWN_STEP_DONE || r == -ECANCELED)
                        return r;
                if (waiting || j->advanced || !failing)
                        errors = wait_begin(PATIENCE_US, 0);
                failing = !waiting && !j->advanced;
                j->advanced = false;
                if (r != -EBUSY && wait_should_report(&j->deadline))
                        clean_line(stdout, "%s: %s", waiting ? "Waiting" : "Retrying", e->message);
                if (wait_is_over(&errors) || !wait_more(&j->deadline))
                        return waiting ? -ETIMEDOUT : r;
        }
}

/* ---- the snapshot ---- */

static void warn_about_file(const char *path, const char *text) {
        clean_line(stderr, "warning: %s: %s", path, text);
}

static bool save_snapshot(const void *config) {
        CLEANUP(freep) struct snapshot_day *day = calloc(1, sizeof *day);
        const char *why = NULL;
        struct error e;
        int r = day ? snapshot_for_shutdown(config, warn_about_file, day, &why, &e) : error_memory(&e);

        if (why)
                clean_line(stdout, "Skipped the snapshot: %s.", why);
        if (day && *day->file)
                clean_line(stdout, "Saved the snapshot %s", day->file);
        if (r < 0)
                error_print(&e);
        fflush(stdout);
        return r >= 0;
}

/* Uses a child process, because a disk or the network share for the copy can block without a limit. */
static bool save_snapshot_within(const struct config *c, uint64_t limit_us) {
        const enum child_result result = child_run(save_snapshot, c, limit_us);

        if (result == CHILD_TIMED_OUT)
                clean_line(stderr, "warning: the snapshot has not completed in a quarter of the timeout");
        return result == CHILD_SUCCEEDED;
}

/* ---- the steps ---- */

void shutdown_warn_about_rollout(const struct config *c) {
        CLEANUP(record_done) struct record rec = { 0 };
        struct facts_etcd etcd;
        struct error e;

        if (facts_etcd_init(&etcd, c, &e) < 0 || record_load(&etcd.client, &rec, &e) < 0)
                return;
        if (record_desired(&rec))
                clean_line(stderr, "warning: a rollout is in progress, and blocks `triarch cluster "
                                   "readdress`. If the machines will get new addresses, cancel the shutdown, "
                                   "and complete or undo the rollout first. See `triarch rollout status`");
}

static int begin(struct job *j, struct error *e) {
        int r = shutdown_record_set(&j->etcd.client, SHUTDOWN_STOPPING, e);

        return r < 0 ? r : shutdown_pause(&j->etcd.client, e);
}

struct tainting {
        struct job *job;
        const json_t *nodes;
        bool has_new; /* a node was tried for the first time */
        bool expired; /* the timeout has ended the round */
        int result;   /* negative if a node may still get pods */
        struct error failure;
};

/* Tries a node, whatever has happened to the others. */
static bool taint_node(struct kube *k, size_t index, void *userdata) {
        struct tainting *t = userdata;
        const struct shutdown_node node = shutdown_node_of(json_array_get(t->nodes, index));
        const bool is_new = !node.taint && !json_object_get(t->job->attempted, node.name);
        struct error e;
        int r;

        if (is_new && json_object_set(t->job->attempted, node.name, json_true()) < 0) {
                t->result = error_memory(&t->failure);
                return false;
        }
        t->has_new |= is_new;
        r = shutdown_node_taint(k, &node, node.ready ? node.boot : "", &e);
        t->job->advanced |= r == 0 && is_new;
        if (r < 0 && r != -EBUSY && is_new)
                clean_line(stderr, "warning: failed to taint node %s: %s", node.name, e.message);
        if (r == 0 && !node.taint && !is_new)
                r = error_file(&e, -EBUSY, NULL, "node %s does not keep the taint " SHUTDOWN_TAINT,
                               node.name);
        if (r < 0) {
                t->result = r;
                t->failure = e;
        }
        t->expired |= !node.taint && wait_is_over(&t->job->deadline);
        return !t->expired;
}

/* Renews the taints in each round, because a node may fail, restart or join meanwhile. */
static int stop_applications(struct job *j, struct error *e) {
        CLEANUP(jread_decref) json_t *nodes = NULL;
        struct tainting tainting = { .job = j };
        struct shutdown_record record;
        int r;

        if ((r = shutdown_nodes_list(j->kube, &nodes, e)) < 0 ||
            (r = shutdown_record_load_active(&j->etcd.client, &record, e)) < 0)
                return r;
        tainting.nodes = nodes;
        kube_parallel(j->kube, json_array_size(nodes), taint_node, &tainting);
        if (tainting.expired)
                r = error_set(e, EXIT_FAILED, "the timeout expired while the nodes were being tainted");
        else if (tainting.has_new) {
                /* The scheduler places pods until it has seen the taint, so they are listed a round later.
                 * Each node causes that delay only once. */
                shutdown_applications_done(&j->applications);
                r = error_file(e, -EBUSY, NULL, "the nodes are tainted, but pods are still running");
        } else
                r = shutdown_applications_step(&j->applications, j->kube, &j->etcd.client, nodes,
                                               &j->deadline, e);
        if (tainting.result == 0 || r == SHUTDOWN_STEP_WAITING || r == -ECANCELED)
                return r;
        *e = tainting.failure;
        return tainting.result;
}

/* The applications have written their data, so a volume that stays mounted does not fail the shutdown. The
 * next step reports a cancellation. */
static void await_volumes(struct job *j) {
        CLEANUP(shutdown_volumes_done) struct shutdown_volumes volumes = { 0 };
        struct waiting w = wait_begin(DRAIN_UNMOUNT_S * UINT64_C(1000000), 0);
        struct shutdown_record record;
        struct error why, unused;

        while (shutdown_volumes_check(j->kube, &volumes, &w, &why) != SHUTDOWN_STEP_DONE) {
                if (shutdown_record_load_active(&j->etcd.client, &record, &unused) == -ECANCELED)
                        return;
                if (wait_should_report(&w))
                        clean_line(stdout, "Waiting: %s", why.message);
                fflush(stdout);
                if (wait_is_over(&w) || !wait_more(&j->deadline)) {
                        clean_line(stderr,
                                   "warning: stopped waiting for the volumes, so a power-off may hang: %s",
                                   why.message);
                        return;
                }
        }
}

/* A step under the lock has a journal, and survives a power loss. So the wait is only a precaution. */
static void await_lock(struct job *j) {
        struct waiting w = wait_begin(PATIENCE_US, 0);
        struct lock_record lock;
        uint64_t revision;

        while (facts_record(&j->etcd, &lock, &revision) == LOCK_RECORD_READ && *lock.node) {
                if (lock.held || wait_is_over(&w) || !wait_more(&j->deadline)) {
                        clean_line(stderr,
                                   "warning: %s holds the maintenance lock (%s), and keeps it across the "
                                   "restart",
                                   lock.node, lock.step);
                        return;
                }
                if (wait_should_report(&w))
                        clean_line(stdout, "Waiting: %s holds the maintenance lock (%s)", lock.node,
                                   lock.step);
        }
}

static int complete(struct job *j, struct error *e) {
        struct shutdown_record record;
        int r = shutdown_record_load_active(&j->etcd.client, &record, e);

        return r < 0 ? r : shutdown_record_change(&j->etcd.client, &record, SHUTDOWN_STOPPED, e);
}

static int resume(struct job *j, struct error *e) {
        int r = shutdown_resume(j->kube, &j->etcd.client, e);

        j->advanced = r == -EBUSY; /* the masters are making the same changes */
        if (r > 0)
                printf("Nodes that resume when they are ready: %d\n", r);
        return r < 0 ? r : 0;
}

static int run_steps(struct job *j, const struct config *c, struct error *e) {
        int r = repeat(j, begin, e);

        if (r < 0)
                return r;
        shutdown_warn_about_rollout(c);
        puts("Paused automatic maintenance. Stopping the applications.");
        r = repeat(j, stop_applications, e);
        if (r != -ECANCELED)
                shutdown_applications_report(&j->applications);
        if (r < 0)
                return r;
        await_volumes(j);
        await_lock(j);
        return repeat(j, complete, e);
}

int shutdown_stop(const struct config *c, uint64_t timeout_us, struct error *e) {
        CLEANUP(job_done)
        struct job j = { .deadline = wait_begin(timeout_us, POLL_MS), .attempted = json_object() };
        /* First, so that the snapshot has the running cluster. */
        const bool saved = save_snapshot_within(c, timeout_us / 4);
        struct error why;
        int r = job_open(&j, c, e);

        if (r < 0)
                return r;
        if ((r = run_steps(&j, c, &why)) == -ECANCELED) {
                /* This process may have tainted a node after the cancellation. */
                r = repeat(&j, resume, e);
                return r < 0 ? r : error_set(e, EXIT_FAILED, "the shutdown was canceled");
        }
        if (r < 0)
                return error_set(
                        e, EXIT_FAILED,
                        "the shutdown is incomplete: %s. Repeat the command here or on another master, or "
                        "run `triarch cluster shutdown --cancel`. If you switch the machines off now, the "
                        "cluster still resumes automatically",
                        why.message);
        puts("The applications have stopped. Run `poweroff` on each machine, in any order.\n"
             "The cluster resumes when they start again. To resume now, run `triarch cluster shutdown "
             "--cancel`.");
        return saved ? 0
                     : error_set(e, EXIT_FAILED,
                                 "the cluster is shut down, but the snapshot or its copy failed");
}

int shutdown_cancel(const struct config *c, uint64_t timeout_us, struct error *e) {
        CLEANUP(job_done) struct job j = { .deadline = wait_begin(timeout_us, POLL_MS) };
        int r = job_open(&j, c, e);

        return r < 0 ? r : repeat(&j, resume, e);
}
