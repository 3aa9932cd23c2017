#include "agent/machine/bundle/runtime_versions.h"
#include "agent/base/common/program.h"
#include "agent/base/util/text.h"
#include "agent/machine/bundle/signature.h"
#include <fcntl.h>
#include <sys/mman.h>

enum { PROBE_MS = 20000 };

struct runtime_versions runtime_versions_of_download(const struct digests *d) {
        static const char *const defaults[RUNTIME_PARTS] = { BUNDLE_CONTAINERD_VERSION, BUNDLE_RUNC_VERSION,
                                                             BUNDLE_CNI_VERSION };
        struct runtime_versions v;

        for (enum runtime_part p = 0; p < RUNTIME_PARTS; p++)
                snprintf(v.of[p], sizeof v.of[p], "%s",
                         digests_release(d, runtime_parts[p].component, defaults[p]));
        return v;
}

/* Runs a copy in memory, because the files of a store are not executable. */
static void probe(const char *path, char ret[RUNTIME_VERSION]) {
        CLEANUP(closep) int file = open(path, O_RDONLY | O_CLOEXEC);
        CLEANUP(closep) int copy = memfd_create("program", 0); /* a script's interpreter opens it again */
        char name[32], said[256];

        if (file < 0 || copy < 0 || store_pump(file, copy, NULL) < 0)
                return;
        snprintf(name, sizeof name, "/proc/self/fd/%d", copy);
        if (program_all_output((const char *[]){ name, "--version", NULL }, PROBE_MS, said, sizeof said) == 0)
                runtime_version_find(said, ret);
}

void runtime_versions_probe(struct bundle *b, const struct store *s) {
        char path[PATH_MAX];

        for (enum runtime_part p = 0; p < RUNTIME_PARTS; p++) {
                const struct bundle_file *f =
                        bundle_find(b, runtime_parts[p].component, runtime_parts[p].program);

                if (f && !*b->runtime.of[p])
                        probe(store_path(s, f->digest, path), b->runtime.of[p]);
        }
}

bool runtime_versions_load(const struct config *c, struct bundle *ret) {
        static const struct store store = { .dir = BUNDLE_STORE };
        struct error unused;

        if (store_load(&store, c->bundle.id ? c->bundle.id : c->kubernetes_version, ret, &unused) < 0)
                return false;
        if (bundle_verify(ret, &c->bundle_keys, NULL, &unused) == 0)
                runtime_versions_probe(ret, &store);
        return true;
}

static bool differs(const struct bundle *from, const struct bundle *to, enum runtime_part p) {
        if (!from)
                return true;
        if (to->n_files == 0)
                return strcmp(from->runtime.of[p], to->runtime.of[p]) != 0;
        for (const struct bundle_file *f = to->files; f < to->files + to->n_files; f++) {
                const struct bundle_file *old = bundle_find(from, f->component, f->name);

                if (!strcmp(f->component, runtime_parts[p].component) &&
                    (!old || strcmp(old->digest, f->digest) != 0))
                        return true;
        }
        return false;
}

static void add_part(const struct bundle *from, const struct bundle *to, enum runtime_part p,
                     struct runtime_change *c) {
        /* What triarch 0.4.0 and earlier, which recorded no versions, downloaded by default. */
        static const char *const unrecorded[RUNTIME_PARTS] = { "2.3.4", "1.4.3", "1.9.1" };
        const char *old = from ? from->runtime.of[p] : "", *new = to->runtime.of[p];
        const char *separator = c->differs ? ", " : "", *remark = "";
        const int order = *old ? strverscmp(*new ? new : unrecorded[p], old) : 0;

        c->differs |= 1U << p;
        if (order > 0)
                c->newer |= 1U << p;
        if (order < 0) {
                c->older |= 1U << p;
                remark = *new ? " (older)" : " (probably older)";
        }
        text_append(c->versions, sizeof c->versions, "%s%s %s -> %s%s", separator, runtime_parts[p].title,
                    runtime_version_text(from, p), runtime_version_text(to, p), remark);
}

struct runtime_change runtime_versions_compare(const struct bundle *from, const struct bundle *to) {
        struct runtime_change c = { 0 };

        for (enum runtime_part p = 0; p < RUNTIME_PARTS; p++)
                if (differs(from, to, p))
                        add_part(from, to, p, &c);
        return c;
}
