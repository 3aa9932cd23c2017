/* Files that flags name: the input as a manifest, as a file that names other files, as a path and as a set of
 * shared files. */
#include "agent/state/render/file_set.h"
#include "agent/state/render/references.h"
#include "tests/fuzz/exact.h"

/* A resolved path is absolute, and resolving it again does not change it. */
static void on_reference(void *userdata, const struct reference *r) {
        const struct static_pod *pod = userdata;
        char path[PATH_MAX], again[PATH_MAX];

        if (!reference_resolve("/a/b", r->path, path))
                return;
        if (*path != '/' || strstr(path, "/../") ||
            (reference_resolve("/c/d", path, again) && strcmp(path, again) != 0))
                abort();
        if (pod)
                (void)static_pod_host_path(pod, path, again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(freep) char *text = strndup((const char *)data, size);
        CLEANUP(jread_decref) json_t *o = jread_parse(data, size), *again = NULL;
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        CLEANUP(file_set_done) struct file_set set = { 0 };
        struct error unused;

        if (!text)
                return 0;
        on_reference(NULL, &(struct reference){ .path = text });
        references_in_file(text, "EventRateLimit", on_reference, NULL);
        if (static_pod_parse(text, strlen(text), "", &pod, &unused) == 0)
                references_in_flags(&pod, on_reference, &pod);
        if (file_set_from_json(o, &set) == 0 && !json_equal(o, again = file_set_to_json(&set)))
                abort();
        return 0;
}
