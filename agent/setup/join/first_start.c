#include "agent/setup/join/first_start.h"
#include "agent/base/clients/etcd_call.h"
#include "agent/base/clients/etcd_space.h"
#include "agent/base/clients/etcd_status.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/effective.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/machine/runtime/run.h"
#include "agent/setup/join/etcd.h"
#include "agent/setup/join/learner_cause.h"
#include <errno.h>

enum { PAUSE_MS = 20, ASK_MS = 1000, STALL_US = 5000000 };

struct first {
        struct join_etcd etcd;
        struct static_pod pod;
        struct cri *cri;
        char metrics[METRICS_URL_SIZE]; /* the only port that responds before etcd serves */
        uint64_t goal;                  /* a raft index at which this machine is a member */
};

static void first_done(struct first *f) {
        static_pod_done(&f->pod);
        cri_free(f->cri);
}

/* Returns true if the kubelet is configured, and so may already have started the pod from the manifest. */
static bool kubelet_can_run(const struct join *join) {
        return root_has(join->root, tmpl_path("kubelet-config", NULL));
}

static int read_pod(struct first *f, const struct join *join, struct error *why) {
        const char *urls, *missing;

        if (static_pod_load(join->root, "etcd", &f->pod, why) < 0)
                return error_set(why, EXIT_FAILED, "failed to read the etcd manifest");
        if ((missing = run_missing(&f->pod)))
                return error_set(why, EXIT_FAILED,
                                 "the etcd pod has a value for \"%s\" that requires a kubelet", missing);
        if ((urls = static_pod_flag(&f->pod, "listen-metrics-urls")))
                config_metrics_url(join->config, urls, f->metrics);
        return *f->metrics ? 0 : error_set(why, EXIT_FAILED, "etcd has no plain HTTP metrics port");
}

static int find_image(struct first *f, const struct join *join, struct error *why) {
        const struct ynode *name = ynode_get(f->pod.container, "image");
        struct cri_image image;
        int r = cri_new(join->config->cri_socket, &f->cri, why);

        if (r == 0 && name && name->value)
                r = cri_image_status(f->cri, name->value, &image, why);
        return r == 0 ? error_set(why, EXIT_FAILED, "the etcd image has not been pulled yet") : r;
}

static int find_goal(struct first *f, struct join *join, struct error *why) {
        struct etcd_status voter;
        int r = join_etcd_begin(&f->etcd, join, "for the etcd member list", STALL_US, why);

        while (r == 0 && !(join_etcd_list(&f->etcd) && f->etcd.own))
                r = join_etcd_pause(&f->etcd, why);
        if (r < 0 || !f->etcd.own->learner)
                return error_set(why, EXIT_FAILED, "no voter lists this machine as a learner");
        if ((r = etcd_status(&f->etcd.client, &voter, why)) == 0)
                f->goal = voter.committed;
        return r;
}

/* Starts the pod, or reuses a running pod from an interrupted join. */
static int start(struct first *f, const struct join *join, struct error *why) {
        const char *socket = join->config->cri_socket;
        const int running = run_is_running(f->cri, why);
        int r;

        if (running < 0)
                return running;
        if (!running) {
                if ((r = run_remove(f->cri, why)) < 0)
                        return r;
        }
        /* Before the start, so that any later run or undo removes the pod. */
        if (join_file_put(join->root, JOIN_FIRST, socket, strlen(socket), why) < 0)
                return -EIO;
        if (running)
                return 0;
        return run_start(f->cri, &f->pod, runtime_systemd_cgroup(join->config), why);
}

static bool has_data(const struct first *f) {
        struct etcd_client own = etcd_client_with(&f->etcd.files, f->metrics, ASK_MS);
        CLEANUP(freep) char *text = NULL;
        struct error unused;
        uint64_t applied;
        size_t size;

        own.ca_file = own.cert_file = own.key_file = "";
        return etcd_call_get(&own, "/metrics", &text, &size, &unused) == 0 &&
               etcd_gauge(text, size, "etcd_server_proposals_applied_total ", &applied) && applied >= f->goal;
}

/* Returns true if the data is still growing, because a large snapshot takes time. The progress is also
 * published for any machine that waits for the learner slot. */
static bool data_grows(struct join_etcd *etcd, uint64_t *progress) {
        struct learner_facts facts;
        struct error unused;

        learner_probe(etcd->join->root, etcd->join->config, &etcd->client, &etcd->members, etcd->own, &facts);
        if (!facts.called || facts.data_progress == *progress)
                return false;
        *progress = facts.data_progress;
        progress_print("[etcd] received %llu MiB so far", (unsigned long long)(facts.data_bytes >> 20));
        return learner_describe(&etcd->client, etcd->own, "etcd is receiving the cluster's data", true,
                                &unused) != -ECANCELED;
}

static int fetch(struct first *f, struct error *why) {
        struct waiting whole = wait_begin(f->etcd.join->config->timeouts.control_plane_us, PAUSE_MS);
        struct progress progress = { .phase = "etcd" };
        uint64_t data_progress = 0;

        progress_print("[etcd] fetching the cluster's data");
        do {
                struct waiting w = wait_begin(STALL_US, PAUSE_MS);

                while (wait_more(&w)) {
                        if (has_data(f))
                                return 0;
                        if (run_is_running(f->cri, why) == 0)
                                return error_set(why, EXIT_FAILED, "etcd has exited");
                        progress_update(&progress, &whole, "for the cluster's data", NULL);
                }
        } while (!wait_is_over(&whole) && data_grows(&f->etcd, &data_progress));
        return error_set(why, EXIT_FAILED, "the data transfer has stalled or timed out");
}

static bool get_data(struct join *join) {
        CLEANUP(first_done) struct first f = { 0 };
        struct error why = { 0 };

        if (read_pod(&f, join, &why) < 0 || find_image(&f, join, &why) < 0 || find_goal(&f, join, &why) < 0 ||
            start(&f, join, &why) < 0 || fetch(&f, &why) < 0) {
                progress_print("[etcd] leaving the first start to the kubelet: %s", why.message);
                return false;
        }
        progress_clear();
        return true;
}

int join_first_start(struct join *join, struct error *e) {
        bool fetched = false;
        int r;

        if (!is_offline_root(join->root) && !join_etcd_is_external(join) && !kubelet_can_run(join))
                fetched = get_data(join);
        /* In any case, because an interrupted run may have left its pod. */
        if ((r = join_first_end(join->root, e)) < 0)
                return r;
        if (!fetched)
                return 0;
        /* This etcd will be a voter before an API server queries it, so the kubelet may start all pods
         * together. */
        return phase_control_plane(&join->ctx, "all", e);
}
