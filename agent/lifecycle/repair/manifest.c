#include "agent/lifecycle/repair/manifest.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/text_file.h"
#include "agent/state/render/etcd_data.h"
#include "agent/state/render/hidden_manifest.h"
#include "agent/state/render/static_pod.h"
#include <errno.h>

#define MARK " # added by triarch master repair\n"
#define FLAG "--initial-cluster"

static size_t line_size(const char *line) {
        size_t n = strcspn(line, "\n");

        return n + (line[n] == '\n');
}

/* Returns the last list item with one of the flags. etcd uses the last value of a repeated flag. */
static const char *last_flag(const char *text) {
        const char *last = NULL;

        for (const char *line = text; *line; line += line_size(line)) {
                const char *item = line + strspn(line, " ");

                if (*item == '-' && strchr(item, '\n') &&
                    !strncmp(item + 1 + strspn(item + 1, " '\""), FLAG, strlen(FLAG)))
                        last = line;
        }
        return last;
}

static bool joins(const char *text, const char *initial_cluster) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };

        return static_pod_parse(text, strlen(text), "", &pod, NULL) == 0 &&
               !strcmp(static_pod_flag(&pod, "initial-cluster") ?: "", initial_cluster) &&
               !strcmp(static_pod_flag(&pod, "initial-cluster-state") ?: "", "existing");
}

char *repair_manifest_edit(const char *text, const char *initial_cluster) {
        const char *anchor = initial_cluster ? last_flag(text) : NULL;
        CLEANUP(freep) char *edited = NULL;
        size_t size;
        FILE *f = open_memstream(&edited, &size);

        if (!f)
                return NULL;
        for (const char *line = text; *line; line += line_size(line)) {
                const int indent = (int)strspn(line, " ");

                if (!memmem(line, line_size(line), MARK, strlen(MARK)))
                        fwrite(line, 1, line_size(line), f);
                if (line == anchor && initial_cluster)
                        fprintf(f, "%*s- " FLAG "=%s" MARK "%*s- " FLAG "-state=existing" MARK, indent, "",
                                initial_cluster, indent, "");
        }
        if (fclose(f) != 0 || (initial_cluster && !joins(edited, initial_cluster)))
                return NULL;
        return TAKE_PTR(edited);
}

/* Without the temporary flags, the manifest must have the lasting one. */
static char *edit(const char *text, const char *initial_cluster) {
        CLEANUP(freep) char *edited = repair_manifest_edit(text, initial_cluster);

        return initial_cluster || !edited ? TAKE_PTR(edited) : etcd_manifest_guarded(edited);
}

static int edit_file(const char *initial_cluster, bool write, struct error *e) {
        CLEANUP(freep) char *text = NULL, *edited = NULL;
        char hidden[PATH_MAX];
        const char *path = hidden_manifest_find("", "etcd", hidden) ? hidden : KUBE_ETCD_MANIFEST;
        int r = text_file_read(path, &text, e);

        if (r < 0)
                return r;
        edited = text ? edit(text, initial_cluster) : NULL;
        if (!edited)
                return error_file(e, -EINVAL, path,
                                  "triarch needs the flag " FLAG
                                  "=LIST on a line of its own in the etcd manifest");
        return write && strcmp(text, edited) != 0 ? text_file_replace(path, 0600, edited, e) : 0;
}

int repair_manifest_check(struct error *e) {
        return edit_file("name=url", false, e);
}

int repair_manifest_set(const char *initial_cluster, struct error *e) {
        return edit_file(initial_cluster, true, e);
}

int repair_manifest_guard(struct error *e) {
        return edit_file(NULL, true, e);
}
