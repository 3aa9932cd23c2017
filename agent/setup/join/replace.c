/* The record of the master that this machine replaces. It stays in the journal after the bundle is
 * deleted. */
#include "agent/base/common/rootpath.h"
#include "agent/setup/join/run.h"
#include <errno.h>

int join_replace_note(struct join *join, const struct master_ref *old, struct error *e) {
        CLEANUP(freep) char *text = master_ref_render(old);

        if (!old->id)
                return 0;
        return text ? join_file_put(join->root, JOIN_REPLACES, text, strlen(text), e) : error_memory(e);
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

/* These form one step, so that a join that timed out while being added checks again whether the old master
 * is still running. */
int join_replace_and_add(struct join *join, struct error *e) {
        int r = replace(join, false, e);

        return r < 0 ? r : join_etcd_add(join, e);
}

int join_replace_end(struct join *join, struct error *e) {
        return replace(join, true, e);
}
