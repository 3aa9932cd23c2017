/* What can be set is then read back, setting it again changes nothing, and the bytes around it stay. So for
 * lists and names. */
#include "agent/base/util/macros.h"
#include "agent/machine/runtime/toml.h"
#include <stdint.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* As toml_set() and its like take it. */
static char *copy(const char *text, size_t size) {
        char *s = malloc(size + 1);

        if (!s)
                abort();
        memcpy(s, text, size);
        s[size] = '\0';
        return s;
}

static void try_path(const char *text, size_t size, const char *const *path, const char *value) {
        CLEANUP(freep) char *out = copy(text, size);
        CLEANUP(freep) char *before = NULL;
        CLEANUP(freep) char *s = NULL;
        struct toml_error e = { 0 };
        const char *v;
        size_t n = size, m = 0, k;

        (void)toml_has(text, size, path, &e);
        (void)toml_get_string(text, size, path, &s, &e);
        if (toml_set(&out, &n, path, value, &e) < 0)
                return;
        before = copy(out, n);
        k = n;
        if (toml_get(out, n, path, &v, &m, &e) != 1 || m != strlen(value) || memcmp(v, value, m) != 0 ||
            toml_set(&out, &n, path, value, &e) != 0 || n != k || memcmp(out, before, n) != 0)
                abort();
}

static const char *map_item(void *userdata, const char *item) {
        (void)userdata;
        return strlen(item) % 3 == 0 ? NULL : strlen(item) % 3 == 1 ? item : "ab";
}

/* A changed list is one that is read, too, and the second time nothing changes. */
static void try_list(const char *text, size_t size) {
        static const char *const path[] = { "disabled_plugins", NULL };
        CLEANUP(freep) char *out = copy(text, size);
        struct toml_error e = { 0 };
        char *items[4];
        size_t n = size;
        int k;

        if (toml_map(&out, &n, path, map_item, NULL, &e) < 0)
                return;
        if ((k = toml_strings(out, n, path, items, 4, &e)) < 0 ||
            toml_map(&out, &n, path, map_item, NULL, &e) != 0)
                abort();
        while (k > 0)
                free(items[--k]);
}

/* A name that is replaced is gone, and the text is still one. */
static void try_rename(const char *text, size_t size) {
        static const char *const path[] = { "plugins", "cri", NULL };
        static const char *const below[] = { "plugins", toml_any, "x", NULL };
        CLEANUP(freep) char *out = copy(text, size);
        struct toml_error e = { 0 };
        size_t n = size;

        (void)toml_check(text, size, &e);
        (void)toml_below(text, size, below, &e);
        if (toml_rename(&out, &n, path, "io.containerd.grpc.v1.cri", &e) >= 0 &&
            toml_rename(&out, &n, path, "x", &e) != 0)
                abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        static const char *const one[] = { "version", NULL };
        static const char *const two[] = { "a", "b", NULL };
        static const char *const cri[] = { "plugins", "io.containerd.grpc.v1.cri", "registry", "config_path",
                                           NULL };

        try_path((const char *)data, size, one, "2");
        try_path((const char *)data, size, two, "[1, \"x\"]");
        try_path((const char *)data, size, cri, "\"/etc/containerd/certs.d\"");
        try_list((const char *)data, size);
        try_rename((const char *)data, size);
        return 0;
}
