/* The image tags in a preview (agent/base/config/image_tags.h): which of them change, and the checks for
 * masters whose release ignores their record. */
#include "agent/base/config/image_tags.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/rollout/propose/preview_check.h"

static void check_config(const struct preview_check *c) {
        const struct config *from = c->from.config, *to = c->to.config;
        struct preview *p = c->preview;
        char old[CONFIG_TAG_SIZE], new[CONFIG_TAG_SIZE];

        for (enum tmpl_tag i = 0; i < TMPL_TAGS; i++) {
                const bool changes =
                        strcmp(config_tag_in_use(from, i, old), config_tag_in_use(to, i, new)) != 0;

                if (changes && *old && *new)
                        text_append(p->images, sizeof p->images, "%s%s %s -> %s", *p->images ? ", " : "",
                                    tmpl_tag_name(i), old, new);
                /* With another Kubernetes version, an older release may also change a tag that stays. */
                if (changes || p->request.kind >= RECORD_UPGRADE)
                        p->needs_tags |= config_tag_needs_record(from, i) || config_tag_needs_record(to, i);
        }
}

static bool needs_mark(const struct preview *p) {
        return p->needs_tags;
}

/* A generation from an older release has lost the record, and would revert the images without saying so. */
static void check_machine(const struct transition *t) {
        const struct tmpl_tags next = config_tags_recorded(generation_text(t->to));

        if (tmpl_tags_are_set(&next))
                return;
        for (enum tmpl_tag i = 0; i < TMPL_TAGS; i++)
                if (config_tag_needs_record(t->own, i))
                        finding_add(t->findings, t->overwrite ? FINDING_WARNING : FINDING_ERROR,
                                    "the change comes from a master that does not know the cluster's version "
                                    "of %s. Run the command on %s instead",
                                    tmpl_tag_name(i), t->own->node_name);
}

const struct feature image_tags_feature = {
        .check_config = check_config,
        .mark = "imageTags",
        .too_old = "runs a triarch release that would use other versions of etcd, CoreDNS, pause or flannel. "
                   "Upgrade the triarch package on it first",
        .needs_mark = needs_mark,
        .check_machine = check_machine,
};
