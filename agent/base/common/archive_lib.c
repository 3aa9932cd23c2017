#include "agent/base/common/archive_lib.h"
#include <dlfcn.h>
#include <errno.h>

#define SONAME "libarchive.so.13"

int archive_lib_load(struct archive_lib *l, struct error *e) {
        if (!(l->handle = dlopen(SONAME, RTLD_NOW | RTLD_LOCAL)))
                return error_set(e, EXIT_FAILED, "failed to load %s: %s. Install the package libarchive13",
                                 SONAME, dlerror());
#define LOAD(name)                                                                                           \
        if (!(l->name = (typeof(&(name)))dlsym(l->handle, #name)))                                           \
                return error_set(e, EXIT_FAILED, SONAME " does not provide the function " #name);
        ARCHIVE_FUNCTIONS(LOAD)
#undef LOAD
        return 0;
}

void archive_lib_unload(struct archive_lib *l) {
        if (l->handle)
                dlclose(l->handle);
        l->handle = NULL;
}

int archive_lib_begin_file(const struct archive_lib *l, struct archive *a, const char *path, uint64_t size,
                           mode_t mode, time_t mtime) {
        struct archive_entry *entry = l->archive_entry_new();
        int r;

        if (!entry)
                return -ENOMEM;
        l->archive_entry_set_pathname(entry, path);
        l->archive_entry_set_filetype(entry, AE_IFREG);
        l->archive_entry_set_perm(entry, mode);
        l->archive_entry_set_size(entry, (int64_t)size);
        l->archive_entry_set_mtime(entry, mtime, 0);
        r = l->archive_write_header(a, entry);
        l->archive_entry_free(entry);
        return r == ARCHIVE_OK ? 0 : -EIO;
}
