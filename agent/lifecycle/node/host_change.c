#include "agent/lifecycle/node/host_change.h"
#include "agent/base/clients/unit_stopped.h"
#include "agent/base/common/disk_reserve.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/text.h"
#include "agent/machine/bundle/runtime_update.h"
#include "agent/machine/host/checkpoint.h"
#include "agent/machine/host/managed.h"
#include "agent/machine/host/parts.h"
#include "agent/machine/runtime/containerd_config.h"

static const struct {
        const char *checkpoint;
        const char *units[3]; /* the names that the program's unit may have */
} parts[HOST_PARTS] = {
        [HOST_NAMES] = { CHECKPOINT_NAMES, { NULL } },
        [HOST_TIME] = { CHECKPOINT_TIME, { "chrony.service", "chronyd.service" } },
        [HOST_RUNTIME] = { CHECKPOINT_RUNTIME, { RUNTIME_UNIT } },
};

static const char *stopped_unit_of(enum host_part p) {
        for (const char *const *unit = parts[p].units; *unit; unit++)
                if (unit_is_stopped(*unit))
                        return *unit;
        return NULL;
}

const char *host_change_stopped_unit(const struct config *c, bool time) {
        /* Behind another socket, containerd may have a unit of another name. */
        if (text_has_suffix(c->cri_socket ?: "", "/run/containerd/containerd.sock") &&
            unit_is_stopped(RUNTIME_UNIT))
                return RUNTIME_UNIT;
        /* The first timeSync.servers asks for chrony to be started. */
        if (time && managed_noted("", "file", HOST_CHRONY_FILE))
                return stopped_unit_of(HOST_TIME);
        return NULL;
}

int host_change_begin(const char *root, struct error *e) {
        int r = 0;

        for (enum host_part p = 0; p < HOST_PARTS && r == 0; p++)
                r = checkpoint_begin(root, parts[p].checkpoint, e);
        return r;
}

static int configure(const struct host_change *c, enum host_part p, const char *checkpoint, struct error *e) {
        struct phase_ctx ctx = c->ctx;
        int r;

        ctx.checkpoint = checkpoint;
        if (p == HOST_NAMES)
                return host_names(&ctx, e);
        if (p == HOST_TIME) {
                if (ctx.config->time_servers.n)
                        return host_time(&ctx, e);
                return host_time_end(&ctx, e);
        }
        if ((r = runtime_forget_hosts(&ctx, c->other, e)) < 0)
                return r;
        return phase_runtime(&ctx, NULL, e);
}

static int restart(const struct host_change *c, enum host_part p, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        struct phase_ctx ctx = c->ctx;
        char state[32];
        int r;

        if (is_offline_root(ctx.root) || !*parts[p].units || stopped_unit_of(p))
                return 0;
        if ((r = unit_bus_open(&b, e)) < 0)
                return r;
        for (const char *const *unit = parts[p].units; *unit; unit++) {
                if ((r = unit_state(b, *unit, state, e)) < 0)
                        return r;
                if (strcmp(state, "not-found") != 0)
                        return host_unit_start(&ctx, "host", b, *unit, true, e);
        }
        return 0;
}

/* The programs share the checkpoint of containerd's configuration, because a new release may get another
 * format. They are verified even if none was replaced, since an interrupted run may have replaced them all.
 */
static int update_runtime(const struct host_change *c, struct error *e) {
        struct phase_ctx ctx = c->ctx;
        int r;

        ctx.checkpoint = CHECKPOINT_RUNTIME;
        if ((r = runtime_update_put(&ctx, ctx.config->bundle.id, e)) < 0)
                return r;
        if (runtime_is_containerd(ctx.config)) {
                if ((r = restart(c, HOST_RUNTIME, e)) < 0)
                        return r;
        }
        if (c->parts[HOST_RUNTIME]) {
                if ((r = configure(c, HOST_RUNTIME, CHECKPOINT_RUNTIME, e)) < 0)
                        return r;
        }
        if ((r = checkpoint_complete(ctx.root, CHECKPOINT_RUNTIME, e)) < 0)
                return r;
        if (is_offline_root(ctx.root))
                return 0;
        return runtime_update_verify(ctx.config, e);
}

static bool updates(const struct host_change *c, enum host_part p) {
        return p == HOST_RUNTIME && c->programs && !phase_is_dry(&c->ctx);
}

static int apply(const struct host_change *c, enum host_part p, struct error *e) {
        int r;

        if (updates(c, p))
                return update_runtime(c, e);
        if (!c->parts[p])
                return 0;
        if ((r = configure(c, p, parts[p].checkpoint, e)) < 0)
                return r;
        if (phase_is_dry(&c->ctx))
                return 0;
        return checkpoint_complete(c->ctx.root, parts[p].checkpoint, e);
}

int host_change_apply(const struct host_change *c, struct error *e) {
        int r;

        for (enum host_part p = 0; p < HOST_PARTS; p++)
                if ((r = apply(c, p, e)) < 0)
                        return r;
        return 0;
}

static int roll_back(const struct host_change *c, enum host_part p, struct error *e) {
        int r = checkpoint_restore(c->ctx.root, parts[p].checkpoint, e), k;

        if (r < 0 || r == CHECKPOINT_EMPTY)
                return r;
        if (r != CHECKPOINT_RESTORED) {
                disk_reserve_draw(c->ctx.root);
                if (c->parts[p]) {
                        if ((r = configure(c, p, NULL, e)) < 0)
                                return r;
                }
                if (!updates(c, p))
                        return 0;
                return error_set(e, EXIT_FAILED,
                                 "the previous programs of the container runtime were not restored, because "
                                 "its files were edited during the change. Apply the previous bundle");
        }
        r = checkpoint_restore_journal(c->ctx.root, parts[p].checkpoint, e);
        if ((k = restart(c, p, e)) < 0)
                return k;
        return r;
}

int host_change_roll_back(const struct host_change *c, struct error *e) {
        int r = 0, k;

        for (enum host_part p = 0; p < HOST_PARTS; p++) {
                struct error why = { 0 };

                if (!c->parts[p] && !updates(c, p))
                        continue;
                /* A part that fails must not keep the others from being restored. */
                if ((k = roll_back(c, p, &why)) < 0) {
                        r = k;
                        *e = why;
                }
        }
        return r;
}
