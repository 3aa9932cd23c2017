#include "agent/lifecycle/features/encryption/purge.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_maintenance.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/maintenance/defrag.h"
#include "agent/state/generation/keys.h"
#include "agent/state/generation/progress.h"
#include "agent/state/keys/rules.h"
#include "agent/state/render/static_pod.h"
#include <errno.h>
#include <inttypes.h>

enum { SLICE_MS = 5000, SCAN_MS = 20000, COUNT_MS = 2000, COMPACT_MS = 300000 };

void purge_prefix(const struct config *own, char out[SECRETS_PREFIX]) {
        CLEANUP(static_pod_done) struct static_pod api = { 0 };

        secrets_prefix(static_pod_load("", "kube-apiserver", &api, NULL) == 0
                               ? static_pod_flag(&api, "etcd-prefix")
                               : config_argument(&own->api_server.extra_args, "etcd-prefix"),
                       out);
}

int purge_scan(const struct config *own, const struct etcd_client *etcd, secrets_fn fn, void *userdata,
               struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        char prefix[SECRETS_PREFIX];
        const struct secrets_store store = { etcd, prefix };
        int r;

        purge_prefix(own, prefix);
        if ((r = etcd_any(etcd, prefix, e)) != 0)
                return r < 0 ? r : secrets_each(&store, fn, userdata, e);
        if (own->witness || kube_open_local(own, &k, e) < 0)
                return 0;
        kube_limits(k, COUNT_MS, 0);
        return secrets_check_empty(&store, k, e) == -ENODATA ? -ENODATA : 0;
}

static enum purge_result rewrite(const struct config *own, struct etcd_client etcd, const struct record *rec,
                                 struct purge *p, struct error *e) {
        const struct waiting slice = wait_begin(SLICE_MS * UINT64_C(1000), 0);
        struct secrets_rewrite *w = &p->rewrite;
        CLEANUP(kube_freep) struct kube *k = NULL;
        char prefix[SECRETS_PREFIX];
        struct key_state keys;

        etcd.timeout_ms = SCAN_MS;
        purge_prefix(own, prefix);
        if (generation_keys(record_desired(rec), own, &keys, e) < 0 || kube_open_local(own, &k, e) < 0)
                return PURGE_WAITING;
        while (!w->clean && !wait_is_over(&slice))
                if (secrets_rewrite_page(&(struct secrets_store){ &etcd, prefix }, k, keys.v[0], w, e) < 0)
                        return PURGE_WAITING;
        p->clean_us = facts_now_us();
        error_set(e, EXIT_FAILED, "Secrets rewritten: %" PRIu64 ", left to check: %" PRIu64, w->rewritten,
                  w->scan.left);
        return PURGE_WORKING;
}

/* The administrator of an external etcd may have reserved compaction. */
static int compact(const struct config *own, struct etcd_client etcd, struct record *rec,
                   const struct purge *p, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value now = { 0 };
        int r;

        etcd.timeout_ms = COMPACT_MS;
        r = etcd_compact(&etcd, p->rewrite.scan.revision, e);
        if (r < 0 && (r == -EAGAIN || !own->etcd_external.endpoints.n))
                return r;
        if (own->etcd_external.endpoints.n)
                progress_note(rec,
                              r < 0 ? "the external etcd still has the old values of the Secrets. Ask its "
                                      "administrator to compact it and to run `etcdctl defrag`"
                                    : "the database files of the external etcd still contain old values "
                                      "of the Secrets. Ask its administrator to run `etcdctl defrag`");
        if ((r = etcd_get(&etcd, RECORD_KEY, &now, e)) == 0)
                rec->compacted = (int64_t)now.at;
        return r;
}

enum purge_result purge_step(const struct config *own, const struct etcd_client *etcd, struct record *rec,
                             struct purge *p, struct error *e) {
        const int64_t generation = generation_number(record_desired(rec));
        const uint64_t grace_us = lock_settle_us(LOCK_SETTLE_HALF, (uint64_t)rec->options.settle_us);
        bool compacted = false;

        if (p->id != rec->id || p->round != rec->round || p->generation != generation)
                *p = (struct purge){ .id = rec->id, .round = rec->round, .generation = generation };
        for (;; compacted = true) {
                switch (key_purge_next(p->rewrite.clean, compacted)) {
                case KEY_PURGE_REWRITE:
                        return rewrite(own, *etcd, rec, p, e);
                case KEY_PURGE_COMPACT:
                        /* A paginated list fails if the revision at which it began is compacted. */
                        error_set(e, EXIT_FAILED, "letting running requests finish before etcd is compacted");
                        if (facts_now_us() < p->clean_us + grace_us || compact(own, *etcd, rec, p, e) < 0)
                                return PURGE_WAITING;
                        break;
                case KEY_PURGE_DONE:
                        return PURGE_DONE;
                }
        }
}

bool purge_needs_defragment(const struct config *own, struct record *rec) {
        struct defrag_attempt last;
        struct key_state keys;
        struct error unused;
        char note[RECORD_WHY];

        if (rec->compacted == 0 || rec->back || rec->stage != RECORD_MASTERS ||
            own->etcd_external.endpoints.n ||
            (generation_keys(record_desired(rec), own, &keys, &unused) == 0 && key_state_is_off(&keys)))
                return false;
        if ((last = defrag_last()).revision <= (uint64_t)rec->compacted)
                return true;
        snprintf(note, sizeof note,
                 "the etcd database of %s still contains old values of the Secrets (%s). Run `triarch "
                 "maintenance "
                 "defragment` there",
                 own->node_name, last.problem);
        if (*last.problem)
                progress_note(rec, note);
        return false;
}
