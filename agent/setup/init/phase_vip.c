#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/setup/init/phase.h"
#include "agent/state/members/list.h"
#include "agent/state/members/reconcile.h"
#include "agent/state/members/vip_key.h"
#include <errno.h>
#include <sys/random.h>

enum { FETCH_TRIES = 20, PAUSE_MS = 500 };

/* Returns true if etcd has data here. The VIP key and the member list must be created only once per
 * cluster. Otherwise the masters would be split between two keys, or between two single-member lists that
 * each have a quorum. */
static bool has_etcd(const struct phase_ctx *ctx) {
        return root_has_below(ctx->root, ctx->config->etcd_data_dir, "member");
}

static int too_long(struct error *e, const char *path) {
        return error_file(e, -ENAMETOOLONG, path, "the path is too long");
}

/* Creates the VIP key on the first master. A joining master received it at enrollment and only checks it. */
static int key_file(struct phase_ctx *ctx, struct error *e) {
        char path[PATH_MAX], dir[PATH_MAX];
        bool made = false;
        gid_t gid;
        int r;

        if (!ctx->join && has_etcd(ctx) && !root_has(ctx->root, TRIARCH_VIP_KEY))
                return 0; /* lost; phase_vip_fetch() restores it */
        if (phase_is_dry(ctx)) {
                if (!ctx->join || root_has(ctx->root, TRIARCH_VIP_KEY))
                        phase_report(ctx, "certs", !root_has(ctx->root, TRIARCH_VIP_KEY), TRIARCH_VIP_KEY);
                return 0;
        }
        if ((r = phase_agent_gid(ctx, &gid, e)) < 0)
                return r;
        if (!phase_path(ctx, TRIARCH_VIP_KEY, path) || !phase_path(ctx, TRIARCH_PKI_DIR, dir))
                return too_long(e, TRIARCH_VIP_KEY);
        if (ctx->join)
                r = vip_key_check(path, gid, e);
        else {
                if ((r = file_mkdir_p(dir, 0755)) < 0)
                        return error_errno(e, r, NULL, "failed to create %s", dir);
                r = vip_key_ensure(path, gid, &made, e);
        }
        if (r < 0)
                return r;
        phase_report(ctx, "certs", made, TRIARCH_VIP_KEY);
        return 0;
}

static int list_of_one(const struct config *c, struct vrrp_list *ret, struct error *e) {
        struct vrrp_list_member *m = &ret->v[0];

        *ret = (struct vrrp_list){ .gen = 1, .n = 1 };
        if (!c->advertise_address || vrrp_ip_parse(c->advertise_address, &m->address) < 0)
                return error_set(e, EXIT_INPUT, "cannot determine the node IP of this machine");
        if (getrandom(&m->id, sizeof m->id, 0) != sizeof m->id)
                return error_set(e, EXIT_FAILED, "failed to generate a random member ID");
        m->id |= 1;                    /* never 0 */
        m->id &= ~(UINT64_C(1) << 63); /* never UINT64_MAX */
        snprintf(m->name, sizeof m->name, "%.*s", (int)sizeof m->name - 1, c->node_name);
        return 0;
}

/* Removes the member lists that the agent stored for a previous cluster on this machine. */
static int remove_old_lists(const struct phase_ctx *ctx, struct error *e) {
        char path[PATH_MAX];
        int r = root_path_below(path, ctx->root, ctx->config->state_dir, "members.json");

        if (r == 0)
                r = file_remove(path);
        return r < 0 ? error_errno(e, r, ctx->config->state_dir,
                                   "failed to remove members.json of an earlier cluster")
                     : 0;
}

static int members_file(struct phase_ctx *ctx, struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        CLEANUP(freep) char *text = NULL;
        struct output_file f = { .path = TRIARCH_MEMBERS_FILE, .mode = 0644 };
        struct vrrp_list list;
        int r;

        if (ctx->join || !config_by_majority(ctx->config) || root_has(ctx->root, TRIARCH_MEMBERS_FILE) ||
            has_etcd(ctx))
                return 0;
        if ((r = list_of_one(ctx->config, &list, e)) < 0)
                return r;
        if (!(o = members_to_json(&list)) || !(text = json_dumps(o, JSON_INDENT(2))))
                return error_memory(e);
        if (!phase_is_dry(ctx) && (r = remove_old_lists(ctx, e)) < 0)
                return r;
        f.text = text;
        f.size = strlen(text);
        return output_put_file(ctx, "certs", &f, e);
}

int phase_vip_files(struct phase_ctx *ctx, struct error *e) {
        int r = key_file(ctx, e);

        if (r < 0)
                return r;
        return members_file(ctx, e);
}

static void print_progress(void *userdata, const char *text) {
        (void)userdata;
        clean_line(stdout, "[agent] %s", text);
}

static int fetch(struct phase_ctx *ctx, struct error *e) {
        struct reconcile members;
        int r = reconcile_init(&members, ctx->root, ctx->config, NULL, e);

        if (r < 0)
                return r;
        members.say = ctx->verbose ? print_progress : NULL;
        for (unsigned i = 0; i < FETCH_TRIES; i++) {
                if ((r = reconcile_fetch(&members, e)) != -EAGAIN)
                        return r;
                wait_pause(PAUSE_MS);
        }
        return -EAGAIN;
}

int phase_vip_fetch(struct phase_ctx *ctx, struct error *e) {
        bool members = root_has(ctx->root, TRIARCH_MEMBERS_FILE), key = root_has(ctx->root, TRIARCH_VIP_KEY);
        int r;

        if (!config_by_majority(ctx->config) || (members && key))
                return 0;
        if ((r = fetch(ctx, e)) < 0)
                return r;
        phase_report(ctx, "agent", !members, TRIARCH_MEMBERS_FILE);
        phase_report(ctx, "agent", !key, TRIARCH_VIP_KEY);
        return 0;
}
