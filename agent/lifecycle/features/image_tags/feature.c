/* The image tags in a preview (agent/base/config/image_tags.h): which of them change. */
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
        }
}

const struct feature image_tags_feature = {
        .check_config = check_config,
};
