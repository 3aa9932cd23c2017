#include "agent/base/common/state_file.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/base/util/macros.h"
#include <errno.h>

enum { JSON_MAX = 16 * 1024 };

json_t *state_file_load(const char *root, const char *name) {
        CLEANUP(freep) char *text = NULL;
        char path[PATH_MAX];
        size_t size;

        if (root_path_below(path, root, UPKEEP_DIR, name) < 0 || file_read(path, JSON_MAX, &text, &size) < 0)
                return NULL;
        return jread_parse(text, size);
}

int state_file_store(const char *root, const char *name, const json_t *o) {
        CLEANUP(freep) char *text = o ? json_dumps(o, JSON_INDENT(1)) : NULL;
        char path[PATH_MAX];
        int r;

        if (!text)
                return -ENOMEM;
        if ((r = root_path(path, root, UPKEEP_DIR)) < 0 || (r = file_mkdir_p(path, 0700)) < 0 ||
            (r = root_path_below(path, root, UPKEEP_DIR, name)) < 0)
                return r;
        return file_write_text(path, 0600, text);
}

void state_file_remove(const char *root, const char *name) {
        char path[PATH_MAX];

        if (root_path_below(path, root, UPKEEP_DIR, name) == 0 && access(path, F_OK) == 0)
                (void)file_remove(path);
}
