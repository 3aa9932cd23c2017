#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/base/config/context.h"
#include "agent/base/util/file.h"
#include "agent/state/members/reconcile_priv.h"
#include "agent/state/members/vip_key.h"
#include "vrrp/protocol/keyring.h"
#include <assert.h>
#include <errno.h>
#include <openssl/rand.h>

enum { WAIT_S = 60, PAUSE_MS = 300, PASSES = 4 };

static int put_file(const struct reconcile *x, const char *path, const struct reconcile_envelope *b,
                    struct error *e) {
        struct phase_ctx ctx = { .root = x->root, .config = x->config };
        gid_t gid;
        int r = phase_agent_gid(&ctx, &gid, e);

        if (r < 0)
                return r;
        r = file_write(path, VIP_KEY_MODE, gid, b->text, b->size, 0);
        return r < 0 ? error_errno(e, r, path, "failed to write the VIP key") : 0;
}

static int parse(const struct reconcile_envelope *b, struct vrrp_keys *ret, struct error *e) {
        const char *problem;
        unsigned line;

        assert(b->text);
        if (vrrp_keys_parse(b->text, b->size, ret, &line, &problem) == 0)
                return 0;
        error_set(e, EXIT_FAILED, "etcd key %s, line %u: %s", VIP_ETCD_KEYS, line, problem);
        return -EBADMSG;
}

static int adopt(struct reconcile *x, const char *path, const struct reconcile_envelope *b, struct error *e) {
        struct vrrp_keys keys;
        int r = parse(b, &keys, e);

        vrrp_keys_wipe(&keys);
        if (r < 0)
                return r;
        if ((r = put_file(x, path, b, e)) < 0)
                return r;
        reconcile_log(x, "updated the VIP keys from etcd");
        return 0;
}

/* Runs one pass. Returns 1 if this machine or another one has just written the keys in etcd, and 0 if
 * nothing is left to do. */
static int sync_keys(struct reconcile *x, const char *path, const char *own, size_t size,
                     uint64_t *ret_revision, struct error *e) {
        CLEANUP(reconcile_envelope_done) struct reconcile_envelope b;
        bool same;
        int r = reconcile_envelope_read(x, &b, e);

        if (r < 0)
                return r;
        if (b.revision == 0 || b.lost) { /* publish this machine's keys */
                r = own ? reconcile_envelope_write(x, &b, own, size, e) : 0;
                return r < 0 ? r : own != NULL;
        }
        if (!b.text) /* a master that has the keys will notice that this machine is listed */
                return 0;
        same = own && size == b.size && !memcmp(own, b.text, size);
        /* Reload the agent even if the file is up to date, because the last attempt may have been
         * interrupted before the reload. */
        if ((r = same ? 0 : adopt(x, path, &b, e)) < 0 || (r = reconcile_agent_reload(x, e)) < 0)
                return r;
        *ret_revision = b.revision;
        if (!b.due)
                return 0;
        r = reconcile_envelope_write(x, &b, b.text, b.size, e);
        return r < 0 ? r : 1;
}

int reconcile_keys(struct reconcile *x, uint64_t *ret_revision, struct error *e) {
        char path[PATH_MAX];
        int r = 1;

        *ret_revision = 0;
        if (root_path(path, x->root, TRIARCH_VIP_KEY) < 0)
                return error_set(e, EXIT_FAILED, "--root: the path is too long");
        for (unsigned i = 0; i < PASSES && r == 1; i++) {
                char *own = NULL;
                size_t size = 0;

                r = file_read(path, (size_t)VRRP_KEYS_TEXT * 4, &own, &size);
                r = r < 0 && r != -ENOENT ? error_errno(e, r, path, "failed to read the VIP key")
                                          : sync_keys(x, path, own, size, ret_revision, e);
                secret_free(own);
        }
        return r < 0 ? r : 0;
}

/* Returns 1 if every listed member's agent has the keys of this revision. Otherwise returns 0 and names a
 * member in `missing`. */
static int all_have(struct reconcile *x, uint64_t revision, char missing[VRRP_LIST_NAME], struct error *e) {
        struct reconcile_current now;
        uint64_t seen_revision, own;
        struct vip_seen seen;
        int r;

        if ((r = reconcile_keys(x, &own, e)) < 0 || (r = reconcile_read(x, &now, e)) < 0)
                return r;
        for (size_t i = 0; i < now.record.list.n; i++) {
                const struct vrrp_list_member *m = &now.record.list.v[i];

                if ((r = reconcile_seen(x, m->id, &seen, &seen_revision, e)) < 0)
                        return r;
                if ((vrrp_ip_equal(&m->address, &x->self) ? own : seen.keys) < revision) {
                        memcpy(missing, m->name, sizeof m->name);
                        return 0;
                }
        }
        return 1;
}

/* Waits until every listed member's agent has the keys of this revision. Returns 0 or -ETIMEDOUT. */
static int wait_for_all(struct reconcile *x, uint64_t revision, struct error *e) {
        struct waiting w = wait_begin(WAIT_S * UINT64_C(1000000), PAUSE_MS);

        for (;;) {
                char missing[VRRP_LIST_NAME] = "";
                int r = all_have(x, revision, missing, e);

                if (r != 0)
                        return r < 0 ? r : 0;
                if (!wait_more(&w)) {
                        error_set(e, EXIT_FAILED,
                                  "%s did not load the VIP keys within %d s. Check that "
                                  "triarch-reconcile.service is running on that master, then run this "
                                  "command again. It is safe to retry",
                                  missing, WAIT_S);
                        return -ETIMEDOUT;
                }
        }
}

/* Returns -ENOENT if etcd has no keys. */
static int keys_revision(struct reconcile *x, uint64_t *ret, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        int r = etcd_get(&x->client, VIP_ETCD_KEYS, &v, e);

        *ret = v.revision;
        if (r < 0 || v.revision > 0)
                return r;
        error_set(e, EXIT_FAILED,
                  "etcd has no VIP keys. Run `triarch reconcile` to copy them from this machine");
        return -ENOENT;
}

/* The outcomes of one step of a rotation. */
enum {
        STEP_CONFLICT, /* another command changed the keys first */
        STEP_TAKEN,
        STEP_LAST,
};

/* Applies the next step of a rotation, which the current keys determine. With one key, it adds a new key
 * to accept. If a key is newer than the sending key, it switches to that key. Otherwise it drops the old
 * keys. Returns STEP_TAKEN or STEP_LAST. */
static int next_step(struct vrrp_keys *keys, const char **ret_what, struct error *e) {
        uint8_t fresh[VRRP_KEY_SIZE];
        uint16_t id = 0;
        int r;

        if (keys->n == 1) {
                r = RAND_bytes(fresh, sizeof fresh) == 1 ? vrrp_keys_add(keys, fresh, &id) : -EIO;
                OPENSSL_cleanse(fresh, sizeof fresh);
                *ret_what = "added a new VIP key to the accepted keys";
                if (r < 0)
                        error_set(e, EXIT_FAILED, "failed to generate a VIP key: %s", strerror(-r));
                return r < 0 ? r : STEP_TAKEN;
        }
        /* Keys are ordered from oldest to newest. */
        if (keys->send != keys->n - 1) {
                *ret_what = "switched to sending with the new VIP key";
                keys->send = keys->n - 1;
                return STEP_TAKEN;
        }
        *ret_what = "dropped the old VIP key";
        while (keys->n > 1)
                if ((r = vrrp_keys_drop(keys, keys->v[keys->send == 0].id)) < 0)
                        return r;
        return STEP_LAST;
}

/* Returns 0 if another command changed the keys first. */
static int write_keys(struct reconcile *x, const struct reconcile_envelope *b, const struct vrrp_keys *keys,
                      struct error *e) {
        char text[VRRP_KEYS_TEXT];
        int r = vrrp_keys_render(keys, text, sizeof text);

        if (r >= 0)
                r = reconcile_envelope_write(x, b, text, strlen(text), e);
        OPENSSL_cleanse(text, sizeof text);
        return r;
}

/* Performs one step, and returns its outcome. */
static int write_step(struct reconcile *x, const struct reconcile_envelope *b, struct error *e) {
        CLEANUP(vrrp_keys_wipe) struct vrrp_keys keys = { 0 };
        const char *what;
        int r, step;

        if ((r = parse(b, &keys, e)) < 0)
                return r;
        if ((step = next_step(&keys, &what, e)) < 0)
                return step;
        if ((r = write_keys(x, b, &keys, e)) < 0)
                return r;
        if (r == 0)
                return STEP_CONFLICT;
        reconcile_log(x, "%s", what);
        return step;
}

static int rotate_step(struct reconcile *x, struct error *e) {
        CLEANUP(reconcile_envelope_done) struct reconcile_envelope b = { 0 };
        uint64_t revision;
        int r;

        if ((r = keys_revision(x, &revision, e)) < 0 || (r = wait_for_all(x, revision, e)) < 0 ||
            (r = reconcile_envelope_read(x, &b, e)) < 0)
                return r;
        if (b.revision != revision || !b.text) /* the keys were re-encrypted during the wait */
                return STEP_CONFLICT;
        return write_step(x, &b, e);
}

/* Reads the key IDs and returns their number, which is 0 if this machine cannot decrypt the keys. */
static int read_ids(struct reconcile *x, struct reconcile_envelope *b, uint16_t ret[VRRP_KEYS],
                    struct error *e) {
        struct vrrp_keys keys;
        int r = reconcile_envelope_read(x, b, e);

        if (r < 0 || !b->text)
                return r;
        if ((r = parse(b, &keys, e)) == 0)
                for (; (size_t)r < keys.n; r++)
                        ret[r] = keys.v[r].id;
        vrrp_keys_wipe(&keys);
        return r;
}

int reconcile_keys_newest(struct reconcile *x, struct error *e) {
        CLEANUP(reconcile_envelope_done) struct reconcile_envelope b = { 0 };
        uint16_t ids[VRRP_KEYS] = { 0 };
        int n = read_ids(x, &b, ids, e);

        return n <= 0 ? n : ids[n - 1];
}

int reconcile_keys_replace(struct reconcile *x, uint16_t id, struct error *e) {
        CLEANUP(reconcile_envelope_done) struct reconcile_envelope b = { 0 };
        uint16_t ids[VRRP_KEYS] = { 0 };
        char missing[VRRP_LIST_NAME];
        bool there = false;
        int r = read_ids(x, &b, ids, e);

        if (r <= 0)
                return r;
        for (int i = 0; i < r; i++)
                there |= ids[i] == id;
        if (!there)
                return 1;
        if ((r = all_have(x, b.revision, missing, e)) > 0)
                r = write_step(x, &b, e);
        return r < 0 ? r : 0;
}

static int complete_rotation(struct reconcile *x, struct error *e) {
        int r;

        do {
                if ((r = rotate_step(x, e)) < 0)
                        return r;
        } while (r != STEP_LAST);
        return 0;
}

int reconcile_rotate_keys(struct reconcile *x, struct error *e) {
        CLEANUP(reconcile_envelope_done) struct reconcile_envelope b = { 0 };
        uint16_t ids[VRRP_KEYS];
        struct etcd_members members;
        uint64_t revision;
        int r;

        reconcile_pick(x);
        if ((r = reconcile_masters(x, &members, e)) < 0 || (r = reconcile_lost_none(x, e)) < 0)
                return r;
        /* The key of an interrupted rotation may have leaked with the old one. */
        if (read_ids(x, &b, ids, e) != 1) {
                if ((r = complete_rotation(x, e)) < 0)
                        return r;
        }
        if ((r = complete_rotation(x, e)) < 0)
                return r;
        if ((r = keys_revision(x, &revision, e)) < 0)
                return r;
        return wait_for_all(x, revision, e);
}
