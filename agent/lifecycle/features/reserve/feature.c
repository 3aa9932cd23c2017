/* The check that every master's release knows the default memory reserve, before a generation adds it. An
 * older one would also apply it to a witness, whose kubelet might then not start. */
#include "agent/base/common/yaml.h"
#include "agent/lifecycle/rollout/propose/preview_check.h"
#include "agent/state/generation/document.h"
#include "agent/state/generation/fields.h"
#include "templates/reserve.h"

static bool has_default_reserve(const json_t *generation) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const char *text = generation ? generation_text(generation) : "";

        if (ydocs_parse(text, strlen(text), "", &docs, NULL) < 0)
                return false;
        return tmpl_reserve_is_default(fields_document(&docs, "KubeletConfiguration"));
}

static bool needs_mark(const struct preview *p) {
        return has_default_reserve(route_goal(p->request.route)) && !has_default_reserve(p->request.from);
}

const struct feature reserve_feature = {
        .mark = "memoryReserve",
        .too_old =
                "runs a triarch release that does not know the default memory reserve. Upgrade the triarch "
                "package on it first",
        .needs_mark = needs_mark,
};
