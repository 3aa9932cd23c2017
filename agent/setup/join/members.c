#include "agent/setup/join/members.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/state/members/list.h"
#include "agent/state/members/reconcile.h"
#include <errno.h>

enum { LIMIT_S = 120, PAUSE_MS = 300 };

static void print_detail(void *userdata, const char *text) {
        (void)userdata;
        progress_print("[vip] %s", text);
}

/* Selects the etcd endpoint: NULL for the local etcd or, while that does not serve yet, the other members
 * in round-robin order. */
static const char *pick_endpoint(const struct join *join, bool others, unsigned attempt) {
        if (!others || join->config->etcd_external.endpoints.n > 0 || join->state.n_endpoints == 0)
                return NULL;
        return join->state.endpoints[attempt % join->state.n_endpoints];
}

static int try_once(struct join *join, const char *endpoint,
                    int (*try)(struct reconcile *members, struct error *e), struct error *e) {
        struct reconcile members;
        int r = reconcile_init(&members, join->root, join->config, endpoint, e);

        if (r < 0)
                return r;
        members.say = join->verbose ? print_detail : NULL;
        members.agent = true;
        return try(&members, e);
}

/* Polls until `try` returns 1, and shows progress while waiting. */
static int until(struct join *join, const char *what, bool others,
                 int (*try)(struct reconcile *members, struct error *e), struct error *e) {
        struct waiting w = wait_begin(LIMIT_S * UINT64_C(1000000), PAUSE_MS);
        struct progress progress = { .phase = "vip", .verbose = join->verbose };
        unsigned attempt = 0;
        int r;

        if (!config_by_majority(join->config))
                return 0;
        if ((r = config_resolve(join->config, e)) < 0)
                return r;
        while ((r = try_once(join, pick_endpoint(join, others, attempt++), try, e)) == 0) {
                if (wait_is_over(&w)) {
                        char why[sizeof e->message];

                        memcpy(why, e->message, sizeof why);
                        error_set(
                                e, EXIT_FAILED,
                                "timed out after %d s waiting %s: %.600s. Run `triarch join` again to resume",
                                LIMIT_S, what, why);
                        return -ETIMEDOUT;
                }
                progress_update(&progress, &w, what, e->message);
                wait_pause(PAUSE_MS);
        }
        return r < 0 ? r : 0;
}

static int fetch(struct reconcile *members, struct error *e) {
        int r = reconcile_fetch(members, e);

        if (r == 0)
                r = reconcile_note_id(members, e);
        if (r == -ENOENT || r == -EAGAIN)
                return 0;
        return r < 0 ? r : 1;
}

int join_members_fetch(struct join *join, struct error *e) {
        return until(join, "for the VIP member list", true, fetch, e);
}

void join_members_print_warning(const struct join *join) {
        const struct vip_config *v = config_vip(join->config);
        struct vrrp_list list;
        char path[PATH_MAX], text[256];
        size_t witnesses = 0;

        if (!v || root_path(path, join->root, TRIARCH_MEMBERS_FILE) < 0 ||
            members_load(path, &list, NULL) < 0)
                return;
        for (size_t i = 0; i < list.n; i++)
                witnesses += list.v[i].witness;
        if (list.n == 2 && config_by_majority(join->config))
                puts("The cluster has two members and cannot tolerate a failure yet, because one of two is "
                     "not a majority.\n"
                     "Join a third master or a witness next.");
        else if (config_size_warning(v->election, list.n, witnesses, text, sizeof text))
                printf("Warning: %s.\n", text);
}

int join_members_enter(struct join *join, struct error *e) {
        return until(join, "to become a voting member for the VIP", false, reconcile_enter, e);
}
