/* containerd's snapshot service, which holds the unpacked layers. Errors are as in containerd_priv.h. */
#ifndef AGENT_RUNTIME_CONTAINERD_SNAPSHOTS_H
#define AGENT_RUNTIME_CONTAINERD_SNAPSHOTS_H

#include "agent/machine/runtime/containerd_priv.h"

struct snapshotter {
        struct containerd *c;
        const char *name;
};

/* A committed snapshot. All members but the first are kept in labels, which triarch sets when the files are
 * correct and on disk. They are empty otherwise. */
struct layer_record {
        int64_t created_s; /* Unix time */
        char directory[PATH_MAX];
        char usage[48]; /* "ENTRIES/BYTES" */
        char lease[64]; /* identifies the run that verified the layer */
};

/* A temporary snapshot. It is removed together with the lease, at the latest. */
struct layer_scratch {
        char key[96];
        char directory[PATH_MAX]; /* the topmost directory of its mount, or "" */
};

/* Returns -ENOENT if the layer is not unpacked. */
[[nodiscard]] int snapshotter_stat(const struct snapshotter *s, const char *name, struct layer_record *ret,
                                   struct error *e);
[[nodiscard]] int snapshotter_label(const struct snapshotter *s, const char *name,
                                    const struct layer_record *record, struct error *e);
/* Creates a writable snapshot on top of `parent` ("": none), and adds its mounts to an ApplyRequest. */
[[nodiscard]] int snapshotter_prepare(const struct snapshotter *s, const char *parent, struct pb_out *apply,
                                      struct layer_scratch *ret, struct error *e);
/* Creates a read-only view of a layer. */
[[nodiscard]] int snapshotter_view(const struct snapshotter *s, const char *name, struct layer_scratch *ret,
                                   struct error *e);
[[nodiscard]] int snapshotter_commit(const struct snapshotter *s, const char *name,
                                     const struct layer_scratch *from, const struct layer_record *record,
                                     struct error *e);
[[nodiscard]] int snapshotter_remove(const struct snapshotter *s, const char *name, struct error *e);

#endif
