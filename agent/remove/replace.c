#include "agent/remove/replace.h"
#include "agent/base/clean.h"
#include "agent/base/paths.h"
#include "agent/base/wait.h"
#include "agent/remove/removal.h"
#include <errno.h>

enum { PAUSE_MS = 1000 };

static int take_out(struct removal *r, const struct leaver *old, struct error *e) {
        const struct roster_master *m = roster_by_id(&r->roster, old->id);
        int k = m ? removal_check_turn(r, old, e) : 0;

        if (k < 0 || !m)
                return k;
        removal_print_quorum(r, m, stdout);
        return removal_take_out(r, old, e);
}

static int make_room(const struct join *j, struct removal *r, const struct leaver *old, struct error *e) {
        const struct roster_master *m = roster_by_id(&r->roster, old->id);
        int k = roster_may_replace(&r->roster, m, old->destroyed, e);

        if (k < 0)
                return k;
        if (m && m->up) {
                clean_line(stdout, "[remove] %s lives: it goes when this machine serves", old->name);
                return 0;
        }
        if ((k = take_out(r, old, e)) < 0)
                return k;
        /* What has this machine's name or address goes now, or never. Once the kubelet has run it is its own.
         */
        if (old->destroyed && access(KUBE_ETCD_MANIFEST, F_OK) < 0 && removal_clean(r, old, e) < 0)
                clean_line(stdout, "[remove] warning: %s goes on with what is left of the old machine: %s",
                           j->state.node_name, e->message);
        return 0;
}

static int conclude(struct removal *r, const struct leaver *old, struct error *e) {
        int k;

        if ((k = roster_may_remove(&r->roster, roster_by_id(&r->roster, old->id), e)) < 0 ||
            (k = take_out(r, old, e)) < 0)
                return k;
        return removal_finish(r, old, e);
}

/* Until it has an etcd of its own, this machine asks the others in turn. */
static int try_once(struct join *j, const struct leaver *old, bool joined, unsigned turn, struct error *e) {
        const char *endpoint =
                joined || !j->state.n_endpoints ? NULL : j->state.endpoints[turn % j->state.n_endpoints];
        struct removal r;
        int k = removal_probe(&r, j->config, endpoint, e);

        return k < 0 ? k : joined ? conclude(&r, old, e) : make_room(j, &r, old, e);
}

int replace_master(struct join *j, const struct leaver *old, bool joined, struct error *e) {
        struct waiting w = wait_begin((uint64_t)j->config->timeouts.control_plane_us, PAUSE_MS);
        struct error why = { 0 };
        unsigned turn = 0;
        int k;

        while (((k = try_once(j, old, joined, turn++, &why)) == -EBUSY || k == -EAGAIN) && wait_more(&w))
                if (wait_tells(&w)) {
                        clean_line(stdout, "[remove] waiting, %u s more at most: %s", wait_left_s(&w),
                                   why.message);
                        fflush(stdout);
                }
        if (k < 0)
                return error_file(e, k, *why.file ? why.file : NULL,
                                  "%s is not replaced yet: %.650s; `triarch join` again goes on from here",
                                  old->name, why.message);
        return 0;
}
