/* The parts of a pending change of encryption keys, for tests with a real API server and no kubelet.
 *
 * keystage fetch DIR    fetches the desired generation's keys for a master whose certificates are in DIR
 * keystage enter N      does what a rollout does on this master's disk for generation N of the route, from 0,
 *                       and prints whether it requests a snapshot
 * keystage purge        rewrites the Secrets and compacts etcd for the last generation; prints the numbers of
 *                       Secrets and seconds, and the peak memory in KiB
 * keystage publish      does what `recover` does to kubeadm-config, which it skips with --root */
#include "agent/base/common/wait.h"
#include "agent/cli/change/workflow.h"
#include "agent/lifecycle/features/encryption/feature.h"
#include "agent/lifecycle/features/encryption/purge.h"
#include "agent/lifecycle/features/list.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/lifecycle/rollout/core/rendered.h"
#include "agent/state/generation/keys.h"
#include <errno.h>
#include <inttypes.h>
#include <sys/resource.h>

static int fetch(struct session *s, const char *dir, struct error *e) {
        struct key_state keys;
        int r = generation_keys(record_desired(&s->record), s->own, &keys, e);

        if (r < 0 || (r = config_set_text(&s->own->cert_dir, dir)) < 0)
                return r;
        return generation_keys_fetch(&s->etcd.client, s->own, &keys, e);
}

static int print_snapshot(const struct session *s, const struct transition *t, struct error *e) {
        CLEANUP(jread_decref)
        json_t *route = json_pack("[o, o]", json_deep_copy(t->to), json_deep_copy(t->from));
        struct record hop = { .route = route, .current_gen = json_array_get(route, 1) };
        const char *snapshot = NULL;
        const int r = encryption_feature.publish(&(struct feature_context){ .own = s->own, .record = &hop },
                                                 &snapshot, e);

        puts(snapshot ? "a snapshot" : "no snapshot");
        return r;
}

static int enter(struct session *s, size_t n, struct error *e) {
        const struct record *d = &s->record;
        CLEANUP(jread_decref) json_t *findings = json_array();
        CLEANUP(plan_freep) struct plan *plan = NULL;
        const struct transition t = { .own = s->own,
                                      .from = n ? json_array_get(d->route, n - 1) : d->current_gen,
                                      .to = json_array_get(d->route, n),
                                      .findings = findings };
        int r = plan_make(&t, &plan, e);

        if (r < 0)
                return r;
        encryption_feature.check_plan(&t, t.to, plan);
        if (finding_first_error(findings))
                return error_set(e, EXIT_FAILED, "%s", finding_first_error(findings));
        if ((r = encryption_feature.prepare(
                     &(struct feature_context){ s->own, &s->etcd.client, &s->record, plan }, e)) < 0 ||
            (r = plan_put_files(plan, PLAN_APISERVER, PLAN_NEW, e)) < 0)
                return r;
        if ((r = print_snapshot(s, &t, e)) < 0)
                return r;
        return plan_put_files(plan, PLAN_AGENT, PLAN_NEW, e);
}

static int purge(struct session *s, struct error *e) {
        const struct waiting clock = wait_begin(0, 0);
        struct record *d = &s->record;
        struct purge p = { 0 };
        enum purge_result r;
        struct rusage usage;

        while (json_array_size(d->route) > 1)
                json_array_remove(d->route, 0);
        d->options.settle_us = 1;
        while ((r = purge_step(s->own, &s->etcd.client, d, &p, e)) == PURGE_WORKING)
                ;
        if (r != PURGE_DONE || getrusage(RUSAGE_SELF, &usage) < 0)
                return -EIO;
        printf("%" PRIu64 " %.2f %ld\n", p.rewrite.rewritten, wait_seconds(&clock), usage.ru_maxrss);
        return 0;
}

static int publish(const struct session *s, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r = kube_open_local(s->own, &k, e);

        return r < 0 ? r : recover_ring_publish(&(struct recover){ .config = s->own, .root = "" }, k, e);
}

int main(int argc, char **argv) {
        CLEANUP(session_done) struct session s = { 0 };
        struct error e = { .status = EXIT_INPUT,
                           .message = "usage: keystage fetch DIR | enter N | purge | publish" };
        int r = argc < 2 ? -EINVAL : change_open(&s, &e);

        if (r == 0 && !strcmp(argv[1], "publish"))
                return publish(&s, &e) < 0 ? error_print(&e) : 0;
        if (r == 0 && !record_desired(&s.record))
                r = error_set(&e, EXIT_FAILED, "no change is pending");
        if (r == 0)
                r = argc == 2                   ? purge(&s, &e)
                    : !strcmp(argv[1], "fetch") ? fetch(&s, argv[2], &e)
                                                : enter(&s, strtoul(argv[2], NULL, 10), &e);
        return r < 0 ? error_print(&e) : 0;
}
