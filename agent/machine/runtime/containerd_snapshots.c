#include "agent/machine/runtime/containerd_snapshots.h"
#include "agent/base/common/monotonic.h"
#include <errno.h>
#include <inttypes.h>

#define SNAPSHOTS "/containerd.services.snapshots.v1.Snapshots/"

#define LABEL(key, member)                                                                                   \
        { key, offsetof(struct layer_record, member), sizeof((struct layer_record){ 0 }.member) }
static const struct {
        const char *key;
        size_t offset, size;
} labels[] = {
        LABEL("triarch.dev/directory", directory),
        LABEL("triarch.dev/usage", usage),
        LABEL("triarch.dev/verified-by", lease),
};

static struct pb_out request(const struct snapshotter *s, const char *name, const char *other) {
        struct pb_out q = { 0 };

        pb_text(&q, 1, s->name);
        pb_text(&q, 2, name);
        pb_text(&q, 3, other);
        return q;
}

static void text_of(const struct pb_value *message, unsigned field, char *out, size_t size) {
        struct pb_value v;

        *out = '\0';
        if (pb_find(pb_within(message), field, &v) > 0 && v.is_data)
                snprintf(out, size, "%.*s", (int)v.size, (const char *)v.data);
}

static void read_label(const struct pb_value *entry, struct layer_record *record) {
        char key[64];

        text_of(entry, 1, key, sizeof key);
        for (size_t i = 0; i < ARRAY_SIZE(labels); i++)
                if (!strcmp(key, labels[i].key))
                        text_of(entry, 2, (char *)record + labels[i].offset, labels[i].size);
}

static void put_labels(struct pb_out *q, unsigned field, const struct layer_record *record) {
        for (size_t i = 0; i < ARRAY_SIZE(labels); i++)
                pb_entry(q, field, labels[i].key, (const char *)record + labels[i].offset);
}

/* StatSnapshotResponse.info: created_at and labels */
static int on_info(void *userdata, const uint8_t *data, size_t size) {
        struct layer_record *record = userdata;
        struct pb_value v, seconds;
        struct pb_in info;
        int r;

        if (pb_find(pb_in(data, size), 1, &v) <= 0)
                return -EBADMSG;
        info = pb_within(&v);
        while ((r = pb_next(&info, &v)) > 0)
                if (v.field == 4 && pb_find(pb_within(&v), 1, &seconds) > 0)
                        record->created_s = (int64_t)seconds.number;
                else if (v.field == 6)
                        read_label(&v, record);
        return r;
}

int snapshotter_stat(const struct snapshotter *s, const char *name, struct layer_record *ret,
                     struct error *e) {
        struct pb_out q = request(s, name, NULL);

        *ret = (struct layer_record){ 0 };
        return containerd_request(s->c, SNAPSHOTS "Stat", &q, on_info, ret, e);
}

int snapshotter_label(const struct snapshotter *s, const char *name, const struct layer_record *record,
                      struct error *e) {
        struct pb_out q = request(s, NULL, NULL), info = { 0 }, mask = { 0 };
        char path[64];

        pb_text(&info, 1, name);
        put_labels(&info, 6, record);
        for (size_t i = 0; i < ARRAY_SIZE(labels); i++) {
                snprintf(path, sizeof path, "labels.%s", labels[i].key);
                pb_text(&mask, 1, path);
        }
        pb_sub(&q, 2, &info);
        pb_sub(&q, 3, &mask);
        return containerd_request(s->c, SNAPSHOTS "Update", &q, NULL, NULL, e);
}

/* Finds the first directory of an overlay mount's option, such as "lowerdir=". */
static bool option_directory(const struct pb_value *mount, const char *option, char ret[PATH_MAX]) {
        struct pb_in in = pb_within(mount);
        size_t n = strlen(option);
        struct pb_value v;

        while (pb_next(&in, &v) > 0)
                if (v.field == 4 && v.is_data && v.size > n && !memcmp(v.data, option, n)) {
                        snprintf(ret, PATH_MAX, "%.*s", (int)(v.size - n), (const char *)v.data + n);
                        ret[strcspn(ret, ":")] = '\0';
                        return true;
                }
        return false;
}

struct mounts {
        struct pb_out *apply; /* may be NULL */
        char *directory;
};

/* PrepareSnapshotResponse.mounts, or ViewSnapshotResponse.mounts */
static int on_mounts(void *userdata, const uint8_t *data, size_t size) {
        const struct mounts *m = userdata;
        struct pb_in in = pb_in(data, size);
        struct pb_value v;
        char type[16];
        int r;

        while ((r = pb_next(&in, &v)) > 0) {
                if (v.field != 1 || !v.is_data)
                        continue;
                if (m->apply)
                        pb_bytes(m->apply, 2, v.data, v.size);
                text_of(&v, 1, type, sizeof type);
                if (!strcmp(type, "bind"))
                        text_of(&v, 2, m->directory, PATH_MAX);
                else if (!option_directory(&v, "upperdir=", m->directory))
                        option_directory(&v, "lowerdir=", m->directory);
        }
        return r;
}

/* A power failure can leave a directory with the next snapshot's number. containerd then fails once, and
 * removes that directory. */
static int create(const struct snapshotter *s, const char *method, const char *parent, struct pb_out *apply,
                  struct layer_scratch *ret, struct error *e) {
        *ret = (struct layer_scratch){ 0 };
        for (bool retried = false;; retried = true) {
                struct pb_out q;
                int r;

                snprintf(ret->key, sizeof ret->key, "extract-triarch-%d-%" PRId64, (int)getpid(),
                         monotonic_us());
                q = request(s, ret->key, parent);
                r = containerd_request(s->c, method, &q, on_mounts, &(struct mounts){ apply, ret->directory },
                                       e);
                if (r >= 0 || retried || !strstr(e->message, "failed to rename"))
                        return r;
        }
}

int snapshotter_prepare(const struct snapshotter *s, const char *parent, struct pb_out *apply,
                        struct layer_scratch *ret, struct error *e) {
        return create(s, SNAPSHOTS "Prepare", parent, apply, ret, e);
}

int snapshotter_view(const struct snapshotter *s, const char *name, struct layer_scratch *ret,
                     struct error *e) {
        return create(s, SNAPSHOTS "View", name, NULL, ret, e);
}

int snapshotter_commit(const struct snapshotter *s, const char *name, const struct layer_scratch *from,
                       const struct layer_record *record, struct error *e) {
        struct pb_out q = request(s, name, from->key);

        put_labels(&q, 4, record);
        return containerd_request(s->c, SNAPSHOTS "Commit", &q, NULL, NULL, e);
}

int snapshotter_remove(const struct snapshotter *s, const char *name, struct error *e) {
        struct pb_out q = request(s, name, NULL);

        return containerd_request(s->c, SNAPSHOTS "Remove", &q, NULL, NULL, e);
}
