#include "agent/cli/common/bundle_keys.h"
#include "agent/base/common/rootpath.h"
#include "agent/lifecycle/node/sync_journal.h"
#include "agent/setup/journal/join.h"
#include <errno.h>

static int load_worker(const char *root, struct config **ret, struct error *e) {
        CLEANUP(sync_journal_done) struct sync_journal journal = { 0 };
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r = sync_journal_load(root, &journal, e);

        if (r < 0 || (*ret = TAKE_PTR(journal.applied.config)))
                return r;
        if ((r = join_file_get(root, JOIN_CONFIG, &text, &size, e)) < 0)
                return r == -ENOENT ? 0 : r;
        return config_parse(text, size, JOIN_CONFIG, NULL, ret, e);
}

int bundle_keys_config(const char *root, struct config **ret, struct error *e) {
        CLEANUP(config_freep) struct config *own = NULL;
        char path[PATH_MAX];
        int r;

        *ret = NULL;
        if (root_has(root, TRIARCH_CONFIG_FILE) && root_path(path, root, TRIARCH_CONFIG_FILE) == 0 &&
            (r = config_load(path, NULL, &own, e)) < 0)
                return r;
        if (own && own->cluster) {
                *ret = TAKE_PTR(own);
                return 0;
        }
        r = load_worker(root, ret, e);
        return r == -EACCES ? 0 : r; /* such a user cannot install a bundle either, which preflight reports */
}
