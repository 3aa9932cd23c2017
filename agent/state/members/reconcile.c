#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/clients/etcd_tenant.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/state/members/list.h"
#include "agent/state/members/masters.h"
#include "agent/state/members/reconcile_priv.h"
#include "agent/state/members/self.h"
#include <assert.h>
#include <errno.h>
#include <stdarg.h>

enum { CALL_TIMEOUT_MS = 9000, D_INTERVALS = 3, SETTLE_PERCENT = 110 };

int reconcile_init(struct reconcile *x, const char *root, const struct config *config, const char *endpoint,
                   struct error *e) {
        const char *own;

        *x = (struct reconcile){ .root = root, .config = config, .endpoint_given = endpoint != NULL };
        if (!config->advertise_address || vrrp_ip_parse(config->advertise_address, &x->self) < 0)
                return error_set(e, EXIT_INPUT, "the node IP of this machine is unknown");
        if (etcd_own(config, root, &x->files, &own) < 0)
                return error_set(
                        e, EXIT_FAILED,
                        "the path of a certificate is longer than 4095 bytes. Use a shorter certificatesDir");
        x->client = etcd_client_with(&x->files, endpoint ? endpoint : own, CALL_TIMEOUT_MS);
        x->client.tenant = etcd_tenant_of(config);
        return 0;
}

void reconcile_pick(struct reconcile *x) {
        if (!x->endpoint_given)
                etcd_own_pick(x->config, &x->client);
}

int reconcile_masters(struct reconcile *x, struct etcd_members *ret, struct error *e) {
        int r;

        /* Every change begins with this list, and a clone can reach an external etcd. */
        if (!is_offline_root(x->root)) {
                if ((r = self_require(x->config, e)) < 0)
                        return r;
        }
        return masters_list_checked(x->root, x->config, &x->client, ret, e);
}

void reconcile_log(const struct reconcile *x, const char *fmt, ...) {
        char text[512];
        va_list ap;

        if (!x->say)
                return;
        va_start(ap, fmt);
        vsnprintf(text, sizeof text, fmt, ap);
        va_end(ap);
        x->say(x->userdata, text);
}

int reconcile_read(struct reconcile *x, struct reconcile_current *ret, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        int r;

        *ret = (struct reconcile_current){ 0 };
        if ((r = etcd_get(&x->client, VIP_ETCD_MEMBERS, &v, e)) < 0)
                return r;
        if (x->at == 0) /* watch from the start of the pass, which may miss later changes */
                x->at = v.at;
        if (v.revision == 0)
                return 0;
        if (vip_record_parse(v.data, v.size, &ret->record) < 0) {
                error_set(e, EXIT_FAILED,
                          "etcd key %s does not contain a member list that this version of triarch can read",
                          VIP_ETCD_MEMBERS);
                return -EBADMSG;
        }
        ret->revision = v.revision;
        return 0;
}

int reconcile_write(struct reconcile *x, const struct vip_record *record, uint64_t revision,
                    struct error *e) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r = vip_record_render(record, &text, &size);

        if (r < 0)
                return error_errno(e, r, NULL, "failed to encode the member list");
        return etcd_put_if(&x->client, VIP_ETCD_MEMBERS, revision, text, size, e);
}

static int seen_key(uint64_t id, char out[64]) {
        return snprintf(out, 64, "%s%016llx", VIP_ETCD_SEEN, (unsigned long long)id);
}

int reconcile_seen(struct reconcile *x, uint64_t id, struct vip_seen *ret, uint64_t *ret_revision,
                   struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        char key[64];
        int r;

        *ret = (struct vip_seen){ 0 };
        seen_key(id, key);
        if ((r = etcd_get(&x->client, key, &v, e)) < 0)
                return r;
        if (v.revision > 0 && vip_seen_parse(v.data, v.size, ret) < 0)
                *ret = (struct vip_seen){ 0 };
        *ret_revision = v.revision;
        return 0;
}

static int write_seen(struct reconcile *x, uint64_t id, const struct vip_seen *seen, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        struct vip_seen before;
        uint64_t revision;
        char key[64];
        size_t size;
        int r;

        if ((r = reconcile_seen(x, id, &before, &revision, e)) < 0)
                return r;
        if (revision > 0 && before.gen == seen->gen && before.keys == seen->keys)
                return 0;
        if ((r = vip_seen_render(seen, &text, &size)) < 0)
                return error_errno(e, r, NULL,
                                   "failed to encode the member list generation and key revision that this "
                                   "machine uses");
        seen_key(id, key);
        r = etcd_put_if(&x->client, key, revision, text, size, e);
        return r < 0 ? r : 0; /* a concurrent writer can only be another service on this machine */
}

/* Counts the members in `ids` that have at least generation `gen` on disk. */
int reconcile_count_seen(struct reconcile *x, const uint64_t *ids, size_t n, uint64_t gen, size_t *ret,
                         struct error *e) {
        struct vip_seen seen;
        uint64_t revision;
        int r;

        *ret = 0;
        for (size_t i = 0; i < n; i++) {
                if ((r = reconcile_seen(x, ids[i], &seen, &revision, e)) < 0)
                        return r;
                *ret += seen.gen >= gen;
        }
        return 0;
}

/* Waits 1.1 D after the last member of the majority has confirmed the list. The wait is short, so it can
 * be repeated on every attempt. */
static void pause_settling(const struct reconcile *x) {
        uint64_t longest_us = 0, us;

        for (size_t i = 0; i < x->config->vips.n; i++)
                if (x->config->vips.items[i].interval_us > longest_us)
                        longest_us = x->config->vips.items[i].interval_us;
        us = longest_us * D_INTERVALS * SETTLE_PERCENT / 100;
        wait_pause((unsigned)((us + 999) / 1000));
}

/* Returns 1 if the list was published. Returns 0 if the other members must load the current list first, or
 * after a concurrent change. */
int reconcile_publish(struct reconcile *x, const struct reconcile_current *now, const struct vip_record *next,
                      struct error *e) {
        const struct vip_record *present = &now->record;
        size_t have = 0;
        int r = reconcile_count_seen(x, present->previous, present->n_previous, present->list.gen, &have, e);

        assert(next->list.gen == present->list.gen + 1);
        assert(next->list.n == present->list.n + 1 ||
               next->list.n + 1 == present->list.n); /* lease rule 12 */
        if (r < 0)
                return r;
        if (!vip_record_settled(present, have)) {
                error_set(e, EXIT_FAILED,
                          "only %zu of the %zu members from before the last change have loaded the current "
                          "member list (generation %llu)",
                          have, present->n_previous, (unsigned long long)present->list.gen);
                return 0;
        }
        pause_settling(
                x); /* also for the first change, because a newly started agent does not vote before D */
        r = reconcile_write(x, next, now->revision, e);
        if (r == 0)
                error_set(e, EXIT_FAILED, "another master changed the member list at the same time");
        return r;
}

static int members_path(const struct reconcile *x, char out[PATH_MAX], struct error *e) {
        if (root_path(out, x->root, TRIARCH_MEMBERS_FILE) == 0)
                return 0;
        return error_set(e, EXIT_FAILED, "--root: the path is too long");
}

/* Reads this machine's member list file. The generation is 0 if there is none. */
static int read_file(const struct reconcile *x, struct vrrp_list *ret, struct error *e) {
        char path[PATH_MAX];
        int r = members_path(x, path, e);

        if (r < 0)
                return r;
        r = members_load(path, ret, e);
        if (r == -ENOENT) {
                *ret = (struct vrrp_list){ 0 };
                return 0;
        }
        return r;
}

static int write_file(const struct reconcile *x, const struct vrrp_list *list, struct error *e) {
        struct vrrp_list before;
        char path[PATH_MAX];
        int r;

        if ((r = members_path(x, path, e)) < 0 || (r = read_file(x, &before, e)) < 0)
                return r;
        if (before.gen >= list->gen)
                return 0;
        if ((r = members_store(path, list, e)) < 0)
                return r;
        reconcile_log(x, "the VIP member list now has %zu member%s (generation %llu)", list->n,
                      list->n == 1 ? "" : "s", (unsigned long long)list->gen);
        return 0;
}

/* Copies the local list to etcd if it is newer: after init, or after etcd was restored from a snapshot. */
static int push_file(struct reconcile *x, const struct etcd_members *members, struct reconcile_current *now,
                     struct error *e) {
        struct vip_record record;
        struct vrrp_list file;
        int r = read_file(x, &file, e);

        if (r < 0 || file.gen <= now->record.list.gen)
                return r;
        vip_record_first(&file, members, &record);
        if ((r = reconcile_write(x, &record, now->revision, e)) < 0)
                return r;
        if (r == 1)
                reconcile_log(x, "copied member list generation %llu from this machine to etcd",
                              (unsigned long long)file.gen);
        return reconcile_read(x, now, e);
}

/* Removes an entry that is no longer a voting etcd member. `members` was listed before `now` was read, so
 * a master that joined in between appears only in the record, just like one that has left. The members are
 * therefore listed again before an entry is removed. */
static int drop_removed(struct reconcile *x, const struct etcd_members *members,
                        struct reconcile_current *now, struct error *e) {
        int removed = vip_record_removed(&now->record, members), r;
        struct etcd_members later;
        struct vip_record next;

        if (removed < 0)
                return 0;
        if ((r = reconcile_masters(x, &later, e)) < 0)
                return r;
        removed = vip_record_removed(&now->record, &later);
        if (removed < 0 || !vip_record_spares_one(&now->record, &later))
                return 0;
        if (vip_record_without(&now->record, (size_t)removed, &next) < 0)
                return 0;
        if ((r = reconcile_is_reserved(x, &now->record.list.v[removed].address, e)) != 0)
                return r < 0 ? r : 0;
        if ((r = reconcile_publish(x, now, &next, e)) <= 0)
                return r < 0 ? r : 1;
        reconcile_log(x, "removed %s from the member list because it is no longer a voting etcd member",
                      now->record.list.v[removed].name);
        return reconcile_read(x, now, e);
}

/* Writes the current list and keys to this machine's files, and records in etcd that this machine has
 * them. */
int reconcile_settle(struct reconcile *x, const struct vip_record *record, struct error *e) {
        struct vip_seen seen = { .gen = record->list.gen };
        int self = vip_record_find(record, &x->self), r, k;
        struct error why;

        if ((r = write_file(x, &record->list, e)) < 0 ||
            (r = reconcile_agent_gen(x, record->list.gen, &seen.gen, e)) < 0)
                return r;
        if (seen.gen > record->list.gen) /* another master sent a newer list than etcd returned */
                seen.gen = record->list.gen;
        k = reconcile_keys(x, &seen.keys, &why); /* a key problem must not block the list */
        if (self >= 0) {
                if ((r = write_seen(x, record->list.v[self].id, &seen, e)) < 0)
                        return r;
        }
        if (k < 0)
                *e = why;
        return k;
}

int reconcile_once(struct reconcile *x, struct error *e) {
        struct etcd_members members;
        struct reconcile_current now;
        int r, waits;

        x->at = 0;
        reconcile_pick(x);
        if ((r = reconcile_belong(x, &members, e)) < 0 || (r = reconcile_read(x, &now, e)) < 0 ||
            (r = push_file(x, &members, &now, e)) < 0)
                return r;
        if (now.revision == 0)
                return 0; /* there is no list, so the VIP is not elected by majority */
        if (vip_record_identify(&now.record, &members)) {
                if ((r = reconcile_write(x, &now.record, now.revision, e)) < 0 ||
                    (r = reconcile_read(x, &now, e)) < 0)
                        return r;
        }
        if ((waits = drop_removed(x, &members, &now, e)) < 0)
                return waits;
        if ((r = reconcile_settle(x, &now.record, e)) < 0 ||
            (r = reconcile_lost(x, &members, &now.record.list, e)) < 0)
                return r;
        return waits;
}

int reconcile_wait(struct reconcile *x, unsigned timeout_ms, struct error *e) {
        return etcd_watch(&x->client, VIP_ETCD_PREFIX, x->at, timeout_ms, e);
}

int reconcile_fetch(struct reconcile *x, struct error *e) {
        struct reconcile_current now;
        uint64_t keys;
        int r;

        reconcile_pick(x);
        if ((r = reconcile_read(x, &now, e)) < 0)
                return r;
        if (now.revision == 0) {
                error_set(e, EXIT_FAILED, "etcd does not have a VIP member list yet");
                return -ENOENT;
        }
        if ((r = write_file(x, &now.record.list, e)) < 0)
                return r;
        return reconcile_keys(x, &keys, e);
}

/* ---- reservations ---- */

/* The reservation of a machine's entry in the member list while its etcd member is replaced. */

#define RESERVATION_PREFIX VIP_ETCD_PREFIX "reserved/" /* + node IP; the value is unused */
enum { KEY_SIZE = 96, TTL_S = 900 };

static const char *reservation_key(const struct vrrp_ip *address, char out[KEY_SIZE]) {
        snprintf(out, KEY_SIZE, RESERVATION_PREFIX "%s", vrrp_ip_text(address).v);
        return out;
}

int reconcile_reserve(struct reconcile *x, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        char key[KEY_SIZE];
        int r;

        if ((r = etcd_get(&x->client, reservation_key(&x->self, key), &v, e)) < 0 ||
            (r = etcd_lease_grant(&x->client, TTL_S, &v.lease, e)) < 0 ||
            (r = etcd_put_over(&x->client, key, &v, "{}", 2, e)) < 0)
                return r;
        return 0;
}

int reconcile_unreserve(struct reconcile *x, struct error *e) {
        char key[KEY_SIZE];

        return etcd_delete(&x->client, reservation_key(&x->self, key), e);
}

int reconcile_is_reserved(struct reconcile *x, const struct vrrp_ip *address, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        char key[KEY_SIZE];
        int r = etcd_get(&x->client, reservation_key(address, key), &v, e);

        return r < 0 ? r : v.revision > 0;
}

int reconcile_rebind(struct reconcile *x, uint64_t member, struct error *e) {
        struct reconcile_current now;
        int r, self;

        do {
                if ((r = reconcile_read(x, &now, e)) < 0 ||
                    (self = vip_record_find(&now.record, &x->self)) < 0)
                        return r;
                now.record.etcd[self] = member;
        } while ((r = reconcile_write(x, &now.record, now.revision, e)) == 0);
        return r < 0 ? r : 0;
}
