/* Image unpacking. Each layer is applied to a snapshot of the layers below it, and the result is named
 * after its chain ID (OCI image-spec, config.md). containerd looks for that name when it creates a
 * container. */
#include "agent/base/monotonic.h"
#include "agent/runtime/containerd_priv.h"
#include <errno.h>
#include <inttypes.h>

#define SNAPSHOTS "/containerd.services.snapshots.v1.Snapshots/"
#define APPLY     "/containerd.services.diff.v1.Diff/Apply"

struct layer {
        const char *snapshotter;
        const struct oci_blob *blob;
        const char *diff_id;
        char parent[OCI_DIGEST], chain[OCI_DIGEST];
        char key[OCI_DIGEST + 48]; /* name of the snapshot until it is committed */
};

static struct pb_out request(const struct layer *l, const char *name, const char *other) {
        struct pb_out q = { 0 };

        pb_text(&q, 1, l->snapshotter);
        pb_text(&q, 2, name);
        pb_text(&q, 3, other);
        return q;
}

/* Copies PrepareSnapshotResponse.mounts to ApplyRequest.mounts. */
static int pass_mounts(void *userdata, const uint8_t *data, size_t size) {
        struct pb_in in = pb_in(data, size);
        struct pb_value v;
        int r;

        while ((r = pb_next(&in, &v)) > 0)
                if (v.field == 1 && v.is_data)
                        pb_bytes(userdata, 2, v.data, v.size);
        return r;
}

/* ApplyResponse.applied.digest */
static int read_applied(void *userdata, const uint8_t *data, size_t size) {
        struct pb_value applied, digest;

        if (pb_find(pb_in(data, size), 1, &applied) <= 0 || pb_find(pb_within(&applied), 2, &digest) <= 0)
                return -EBADMSG;
        return pb_copy_text(&digest, userdata);
}

/* Unpacks one layer. An uncommitted snapshot is removed together with the lease. */
static int make_snapshot(struct containerd *c, const struct layer *l, struct error *e) {
        CLEANUP(pb_out_donep) struct pb_out apply = { 0 };
        CLEANUP(freep) char *applied = NULL;
        struct pb_out q = request(l, l->key, l->parent);
        int r;

        containerd_put_descriptor(&apply, 1, l->blob);
        if ((r = containerd_request(c, SNAPSHOTS "Prepare", &q, pass_mounts, &apply, e)) < 0 ||
            (r = containerd_request(c, APPLY, &apply, read_applied, &applied, e)) < 0)
                return r;
        /* Verify the layer before committing it, because other images would reuse it by its chain ID. */
        if (!applied || strcmp(applied, l->diff_id) != 0)
                return error_set(e, EXIT_FAILED,
                                 "layer %s does not match its diff ID in the image configuration",
                                 l->blob->digest);
        q = request(l, l->chain, l->key);
        r = containerd_request(c, SNAPSHOTS "Commit", &q, NULL, NULL, e);
        return r == -EEXIST ? 0 : r;
}

static int add_layer(struct containerd *c, struct layer *l, struct error *e) {
        struct pb_out q;
        int r;

        memcpy(l->parent, l->chain, OCI_DIGEST);
        if (oci_chain_id(l->parent, l->diff_id, l->chain) < 0)
                return error_memory(e);
        snprintf(l->key, sizeof l->key, "extract-triarch-%" PRId64 " %s", monotonic_us(), l->chain);
        q = request(l, l->chain, NULL);
        r = containerd_request(c, SNAPSHOTS "Stat", &q, NULL, NULL, e);
        return r == -ENOENT ? make_snapshot(c, l, e) : r;
}

int containerd_unpack(struct containerd *c, const struct oci_manifest *m, const char *snapshotter,
                      struct error *e) {
        struct layer l = { .snapshotter = snapshotter };
        struct containerd_label gc_ref[2] = { 0 };
        char diff_ids[OCI_MAX_LAYERS][OCI_DIGEST];
        CLEANUP(freep) char *config = NULL;
        size_t size;
        int r;

        if ((r = containerd_read_document(c, &m->config, &config, &size, e)) < 0 ||
            (r = oci_diff_ids_parse(config, size, m->config.digest, m->n_layers, diff_ids, e)) < 0)
                return r;
        for (size_t i = 0; i < m->n_layers; i++) {
                l.blob = &m->layers[i];
                l.diff_id = diff_ids[i];
                if ((r = add_layer(c, &l, e)) < 0)
                        return r;
        }
        snprintf(gc_ref->key, sizeof gc_ref->key, "containerd.io/gc.ref.snapshot.%s", snapshotter);
        memcpy(gc_ref->value, l.chain, OCI_DIGEST);
        return containerd_label(c, m->config.digest, gc_ref, e);
}
