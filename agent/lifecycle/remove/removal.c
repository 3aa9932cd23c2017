#include "agent/lifecycle/remove/removal.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/wait.h"
#include "agent/failover/dns/move.h"
#include "agent/lifecycle/maintenance/handover.h"
#include "agent/lifecycle/maintenance/standby.h"
#include "agent/lifecycle/node/report.h"
#include "agent/lifecycle/remove/peer_lock.h"
#include "agent/state/members/lost.h"
#include "agent/state/members/masters.h"
#include "agent/state/members/traces.h"
#include <errno.h>
#include <inttypes.h>
#include <time.h>

enum { LIMIT_S = 60, PAUSE_MS = 200, KEY_SIZE = 64 };

#define say(...) (clean_line(stdout, "[remove] " __VA_ARGS__), (void)fflush(stdout))

static const char *key_of(const char *prefix, const struct master_ref *old, char out[KEY_SIZE]) {
        snprintf(out, KEY_SIZE, "%s%016" PRIx64, prefix, old->id);
        return out;
}

static int note_open(void *userdata, const struct etcd_value *v) {
        struct removal *r = userdata;

        if (r->n_open < ARRAY_SIZE(r->open) && master_ref_parse(v->data, v->size, &r->open[r->n_open]) == 0)
                r->n_open++;
        return 0;
}

/* The lock is read before the probe: if it is unchanged when it is acquired, no step has begun in between. */
int removal_probe(struct removal *r, const struct config *c, const char *endpoint, struct error *e) {
        struct etcd_client hasty;
        int k, lock;

        r->n_open = 0;
        r->endpoint = endpoint;
        if ((k = reconcile_init(&r->x, "", c, endpoint, e)) < 0)
                return k;
        r->x.agent = true;
        etcd_own_pick(c, &r->x.client);
        hasty = r->x.client;
        hasty.timeout_ms = PROBE_TIMEOUT_MS;
        lock = peer_lock_read(&hasty, &r->lock, &r->lock_revision, e);
        if ((k = membership_read(c, &r->x.client, &r->members, e)) < 0 || !r->members.agreed)
                return k;
        if (lock < 0 && /* an election was in progress */
            ((k = peer_lock_read(&r->x.client, &r->lock, &r->lock_revision, e)) < 0 ||
             (k = membership_read(c, &r->x.client, &r->members, e)) < 0))
                return k;
        return etcd_each(&r->x.client, REMOVAL_PREFIX, note_open, r, e);
}

static void print_count(FILE *to, const char *when, const char *name, struct membership_count n) {
        clean_line(to, "Quorum %s%s: %zu of %zu up, %zu needed; %s.", when, name, n.up, n.voters, n.needed,
                   n.up < n.needed    ? "LOST"
                   : n.up == n.needed ? "cannot tolerate the failure of a master"
                                      : "can tolerate the failure of a master");
}

void removal_print_quorum(const struct removal *r, const struct membership_master *old, FILE *to) {
        print_count(to, "now", "", membership_count(&r->members, NULL));
        if (old)
                print_count(to, "without ", old->who.name, membership_count(&r->members, old));
        fflush(to);
}

int removal_check_lock(const struct removal *r, const struct master_ref *old, struct error *e) {
        const char *holder = r->lock.node;

        if (!*holder || !strcmp(holder, old->name))
                return 0;
        if (!strcmp(r->lock.step, REMOVAL_STEP))
                return error_file(e, -EBUSY, NULL,
                                  "%s is being removed. Wait for that to finish. If the removal was "
                                  "interrupted, run `triarch master remove %s` to complete it",
                                  holder, holder);
        return error_file(
                e, -EBUSY, NULL,
                "%s holds the maintenance lock (%s) and may stop a component. Wait until it "
                "finishes; see `triarch maintenance status`. If that master does not come back, run "
                "`triarch maintenance end --node %s`",
                holder, r->lock.step, holder);
}

int removal_acquire_lock(struct removal *r, const struct master_ref *old, const char *step, struct error *e) {
        struct lock_record t = r->lock;
        char text[LOCK_RECORD_MAX];
        int k = removal_check_lock(r, old, e);

        if (k < 0)
                return k;
        t.number++;
        t.id = old->id;
        t.stops = LOCK_STOPS_MACHINE;
        t.since_s = time(NULL);
        t.held = false;
        *t.boot = '\0';
        memcpy(t.node, old->name, sizeof t.node);
        snprintf(t.step, sizeof t.step, "%s", step);
        if ((k = lock_record_render(&t, text, sizeof text)) < 0)
                return error_memory(e);
        if ((k = etcd_put_if(&r->x.client, LOCK_KEY, r->lock_revision, text, (size_t)k, e)) == 0)
                return error_file(e, -EBUSY, NULL,
                                  "another master has just acquired the maintenance lock. Try again");
        return k;
}

int removal_store_consent(const struct removal *r, const struct master_ref *old, const char *consent,
                          struct error *e) {
        char key[KEY_SIZE];

        key_of(REMOVAL_CONSENT_PREFIX, old, key);
        return *consent ? etcd_put_own(&r->x.client, key, consent, e) : etcd_delete(&r->x.client, key, e);
}

int removal_load_consent(const struct removal *r, const struct master_ref *old, char **ret, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        char key[KEY_SIZE];
        const int k = etcd_get(&r->x.client, key_of(REMOVAL_CONSENT_PREFIX, old, key), &v, e);

        if (k < 0)
                return k;
        *ret = strdup(v.data ?: "");
        return *ret ? 0 : error_memory(e);
}

/* Marks the master as removed. This precedes the change of the member list, because a running master that
 * is not marked adds itself again. */
static int mark(struct removal *r, const struct master_ref *old, struct error *e) {
        CLEANUP(freep) char *text = master_ref_render(old);
        char key[KEY_SIZE];
        int k = text ? etcd_put_own(&r->x.client, key_of(REMOVAL_PREFIX, old, key), text, e)
                     : error_memory(e);

        return k < 0 ? k : etcd_put_own(&r->x.client, key_of(LOST_REMOVED_PREFIX, old, key), text, e);
}

/* Moves the etcd leadership and the VIP away. Only that master can release its Leases, when it stops. */
static void hand_over(const struct removal *r, const struct membership_master *old) {
        const struct handover h = { .config = r->x.config,
                                    .prefix = "[remove] ",
                                    .limit_us = HANDOVER_STEP_US };

        if (old->answers && !r->members.external) /* the leadership may have moved since the probe */
                handover_etcd_of(&h, &r->x.client, old->who.id);
        if (old->owner)
                standby_move_vips_from(r->x.config, old->who.name);
}

/* Repeats a step for as long as it returns -EAGAIN, up to LIMIT_S. A removal can itself make etcd unavailable
 * for several seconds, because the leader blocks while it closes its connections to a dead member. */
static int retry(int (*step)(struct removal *, const struct master_ref *, struct error *), struct removal *r,
                 const struct master_ref *old, struct error *e) {
        struct waiting w = wait_begin(LIMIT_S * UINT64_C(1000000), PAUSE_MS);
        int k;

        w.told_us = w.begun_us;
        while ((k = step(r, old, e)) == -EAGAIN && wait_more(&w))
                if (wait_should_report(&w))
                        say("waiting up to %u s more: %s", wait_left_s(&w), e->message);
        return k;
}

static int remove_from_lists(struct removal *r, const struct master_ref *old, struct error *e) {
        int k = reconcile_expel(&r->x, old->id, e);

        if (k <= 0)
                return k < 0 ? k : -EAGAIN;
        return masters_remove(r->x.config, &r->x.client, old->id, e);
}

int removal_remove_member(struct removal *r, const struct master_ref *old, struct error *e) {
        const struct membership_master *m = membership_by_id(&r->members, old->id);
        int k;

        if (!m)
                return 0;
        if ((k = removal_acquire_lock(r, old, REMOVAL_STEP, e)) < 0 || (k = retry(mark, r, old, e)) < 0)
                return k;
        say("removing %s; maintenance on the other masters is blocked until this finishes", old->name);
        if (m->answers && !r->x.config->dns_disabled)
                dns_evacuate_removed(old->name, "[remove]");
        hand_over(r, m);
        if ((k = retry(remove_from_lists, r, old, e)) < 0)
                return k == -EAGAIN ? -ETIMEDOUT : k;
        say("%s is no longer a member", old->name);
        return 0;
}

static bool is_taken_over(const struct removal *r, const struct master_ref *old, const char *word) {
        const struct membership_master *m = membership_find(&r->members, word);

        return m && m->who.id != old->id;
}

enum { NODE_REMOVED, NODE_KEPT };

/* An interrupted removal may be completed after the machine has joined again as a worker. */
static int try_remove_node(struct kube *api, const char *name, bool resumed, struct error *e) {
        CLEANUP(jread_decref) json_t *node = NULL;
        const int k = resumed ? kube_get(api, &(struct kube_ref){ "v1", "Node", NULL, name }, &node, e) : 0;
        struct node_info now;

        if (k < 0 && k != -ENOENT)
                return k;
        node_info_read(node, &now);
        if (now.role == NODE_WORKER && (now.ready || now.syncs))
                return NODE_KEPT;
        return traces_remove_node(api, name, e);
}

static int remove_node(const char *name, bool resumed, struct error *e) {
        const struct waiting w = wait_begin(LIMIT_S * UINT64_C(1000000), PAUSE_MS);
        CLEANUP(kube_freep) struct kube *api = NULL;
        int k = kube_open(KUBE_ADMIN_CONF, NULL, &api, e);

        if (k < 0)
                return k;
        kube_limits(api, ADMISSION_TIMEOUT_MS, 0);
        do
                k = try_remove_node(api, name, resumed, e);
        while (k == -EAGAIN && !admission_has_blocked(e) && wait_more(&w));
        return k;
}

static int remove_endpoint(struct removal *r, const struct master_ref *old, struct error *e) {
        if (is_taken_over(r, old, old->address))
                return 0;
        return traces_remove_endpoint(r->x.config, &r->x.client, old->address, e);
}

int removal_clean(struct removal *r, const struct master_ref *old, struct error *e) {
        int k;

        if ((k = retry(remove_endpoint, r, old, e)) < 0)
                return k;
        if (is_taken_over(r, old, old->name))
                return 0;
        if ((k = remove_node(old->name, !membership_by_id(&r->members, old->id), e)) < 0)
                return k;
        if (k == NODE_KEPT)
                say("kept the Node %s, which is a worker now", old->name);
        else
                say("no Node, Lease, endpoint or pending request of %s remains in Kubernetes", old->name);
        return 0;
}

static int rotate_key(struct removal *r, const struct master_ref *old, struct error *e) {
        const struct membership_master *down =
                membership_count(&r->members, membership_by_id(&r->members, old->id)).down;
        int k;

        if (!config_by_majority(r->x.config)) {
                if (config_vip(r->x.config))
                        say("warning: the VIP holder is not elected by a majority, so %s can still claim the "
                            "VIP. Keep that machine powered off",
                            old->name);
                return 0;
        }
        if (down) {
                say("warning: the VIP key was not rotated, because %s is down. When it is back, run `triarch "
                    "vip rotate-key`",
                    down->who.name);
                return 0;
        }
        k = reconcile_rotate_keys(&r->x, e);
        r->rotated_key = k == 0;
        if (k == -EBUSY)
                say("the VIP key will be rotated once `triarch master list` shows no lost machine");
        else if (k == 0)
                say("rotated the VIP key");
        return k == -EBUSY ? 0 : k;
}

/* Releases the lock, unless a successor with the same name now holds it for its own step. */
static int release_lock(struct removal *r, const struct master_ref *old, struct error *e) {
        struct lock_record t;
        int k = peer_lock_holder(&r->x.client, &t, e);

        if (k < 0 || (!strcmp(t.node, old->name) && t.id != old->id && is_taken_over(r, old, old->name)))
                return k;
        return peer_lock_forget(&r->x.client, old->name, e);
}

/* A webhook may have run on the removed master. It must not keep the maintenance lock, which would block
 * certificate renewals and rollouts on all masters. */
static int clean_or_warn(struct removal *r, const struct master_ref *old, struct error *e) {
        int k = removal_clean(r, old, e);

        if (k >= 0 || !admission_has_blocked(e))
                return k;
        say("warning: %s. Run this command later: kubectl delete node %s --ignore-not-found", e->message,
            old->name);
        return 0;
}

static int mark_finished(struct removal *r, const struct master_ref *old, struct error *e) {
        char key[KEY_SIZE];
        const int k = removal_store_consent(r, old, "", e);

        if (k < 0)
                return k;
        return etcd_delete(&r->x.client, key_of(REMOVAL_PREFIX, old, key), e);
}

int removal_finish(struct removal *r, const struct master_ref *old, struct error *e) {
        int k;

        if ((k = retry(rotate_key, r, old, e)) < 0 || (k = clean_or_warn(r, old, e)) < 0 ||
            (k = retry(release_lock, r, old, e)) < 0 || (k = retry(mark_finished, r, old, e)) < 0)
                return k;
        if (!old->destroyed)
                say("the disk of %s still contains the CA keys and all Secrets. Run `triarch reset` on that "
                    "machine, which keeps the data of local volumes, or copy that data and wipe the disk",
                    old->name);
        if (!old->destroyed && r->x.config->encryption_keys.active)
                say("it also contains the key that encrypts the Secrets. To replace that key, run `triarch "
                    "secrets-encrypt rotate`");
        return 0;
}
