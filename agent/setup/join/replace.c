#include "agent/setup/join/replace.h"
#include "agent/base/common/rootpath.h"
#include <errno.h>

int join_replace_note(struct join *join, const struct master_ref *old, struct error *e) {
        CLEANUP(freep) char *text = master_ref_render(old);

        if (!old->id)
                return 0;
        if (!text)
                return error_memory(e);
        return join_file_put(join->root, JOIN_REPLACES, text, strlen(text), e);
}

static int replace(struct join *join, bool joined, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        struct master_ref old;
        size_t size;
        int r = join_file_get(join->root, JOIN_REPLACES, &text, &size, e);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if (master_ref_parse(text, size, &old) < 0)
                return error_set(e, EXIT_FAILED,
                                 "the join journal is corrupt. Run `triarch reset` to start over");
        if (is_offline_root(join->root))
                return error_set(e, EXIT_INPUT,
                                 "the token replaces %s, which is not possible with --root. Boot the machine "
                                 "and run `triarch join` there",
                                 old.name);
        return join->replace(join, &old, joined, e);
}

int join_replace_begin(struct join *join, struct error *e) {
        return replace(join, false, e);
}

int join_replace_end(struct join *join, struct error *e) {
        return replace(join, true, e);
}
