/* containerd's configuration, two files with a NUL between them: what was edited can be read, has what is
 * wanted, and another run changes nothing. */
#include "agent/machine/runtime/containerd_config.h"
#include "agent/machine/runtime/files.h"
#include <stdint.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int add(struct runtime_files *f, const char *path, const char *text, size_t size) {
        char *copy = calloc(1, size + 1);
        struct error e;

        if (!copy)
                return -1;
        memcpy(copy, text, size);
        return runtime_files_add(f, path, copy, size, &e);
}

static void try_major(const char *text, size_t first, const char *more, size_t second, unsigned major) {
        static const struct runtime_wants wants = { .sandbox_image = "pause", .systemd_cgroup = true };
        CLEANUP(runtime_files_done) struct runtime_files f = { 0 };
        CLEANUP(runtime_files_done) struct runtime_files again = { 0 };
        char certs[PATH_MAX];
        struct error e;

        if (add(&f, RUNTIME_CONFIG, text, first) < 0 ||
            (second > 0 && add(&f, "/x.toml", more, second) < 0) ||
            runtime_edit(&f, major, &wants, certs, &e) < 0)
                return;
        for (size_t i = 0; i < f.n; i++)
                if (add(&again, f.v[i].path, f.v[i].text, f.v[i].size) < 0)
                        abort();
        if (runtime_edit(&again, major, &wants, certs, &e) < 0)
                abort();
        for (size_t i = 0; i < again.n; i++)
                if (again.v[i].changed)
                        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        const char *text = (const char *)data, *end = size ? memchr(text, '\0', size) : NULL;
        size_t first = end ? (size_t)(end - text) : size, second = end ? size - first - 1 : 0;

        if (end && memchr(end + 1, '\0', second))
                return 0;
        for (unsigned major = 0; major <= 2; major++)
                try_major(text, first, end ? end + 1 : "", second, major);
        return 0;
}
