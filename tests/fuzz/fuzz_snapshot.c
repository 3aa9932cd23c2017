/* Snapshots, whole or not, sealed or not: what is accepted has only names that lie below a directory, and a
 * verdict. */
#include "agent/base/common/archive_lib.h"
#include "agent/lifecycle/snapshot/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int on_begin(void *userdata, const struct snapshot_member *m, struct error *e) {
        (void)userdata;
        (void)e;
        if (*m->name == '/' || strstr(m->name, "../") || m->mode > 0777)
                abort();
        return 0;
}

static int on_data(void *userdata, const void *data, size_t size, struct error *e) {
        (void)data;
        (void)e;
        *(uint64_t *)userdata += size;
        return 0;
}

static int on_end(void *userdata, struct error *e) {
        (void)userdata;
        (void)e;
        return 0;
}

/* libarchive stays loaded: to load it anew for each input takes longer than all the rest. */
static void keep_library(void) {
        static struct archive_lib lib;
        struct error e;

        if (!lib.handle && archive_lib_load(&lib, &e) < 0)
                abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        static const uint8_t key[PKI_X25519_SIZE] = { 1 };
        uint64_t bytes = 0;
        const struct snapshot_visit visit = { on_begin, on_data, on_end, &bytes };
        static struct snapshot_verdict v;
        struct snapshot_metadata about;
        struct error e = { 0 };
        int r;

        keep_library();
        r = snapshot_read_memory(data, size, "x", key, &visit, &e);
        if (r < 0 && !*e.message)
                abort();
        if (snapshot_check_memory(data, size, "x", &v, &e) == 0 && r < 0)
                abort();
        (void)snapshot_metadata_read((const char *)data, size, &about);
        return 0;
}
