#include "agent/state/members/retired.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include <errno.h>

enum { FILE_MAX = 4096 };

int retired_parse(const char *text, size_t size, struct retired *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        const struct jread_field fields[] = {
                JFIELD_STRING("reason", ret->reason),
                JFIELD_STRING("toldBy", ret->told_by),
                JFIELD_BOOL("confirmed", &ret->confirmed),
                { 0 },
        };

        return jread_object(o, fields, NULL);
}

int retired_load(const char *root, struct retired *ret, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r;

        *ret = (struct retired){ 0 };
        if ((r = root_load(root, TRIARCH_RETIRED_FILE, FILE_MAX, &text, &size)) < 0 ||
            (r = retired_parse(text, size, ret)) < 0)
                return error_errno(e, r, TRIARCH_RETIRED_FILE, "failed to read the file");
        return 0;
}

int retired_store(const char *root, const struct retired *r, struct error *e) {
        CLEANUP(jread_decref)
        json_t *o = json_pack("{s:s, s:s, s:b}", "reason", r->reason, "toldBy", r->told_by, "confirmed",
                              r->confirmed);
        CLEANUP(freep) char *text = o ? json_dumps(o, JSON_INDENT(2)) : NULL;
        int k = text ? root_store(root, TRIARCH_RETIRED_FILE, 0644, text) : -ENOMEM;

        if (k < 0)
                return error_errno(e, k, TRIARCH_RETIRED_FILE,
                                   "failed to record that this machine is retired");
        return 0;
}

int retired_refuse(const char *root, struct error *e) {
        struct retired r;

        if (!root_has(root, TRIARCH_RETIRED_FILE))
                return 0;
        error_set(
                e, EXIT_FAILED,
                "this machine is retired: %s. To use it again, run `triarch reset` and then join the cluster",
                retired_load(root, &r, e) == 0 ? r.reason : TRIARCH_RETIRED_FILE " exists");
        return -EOWNERDEAD;
}
