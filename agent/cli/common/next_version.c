#include "agent/cli/common/next_version.h"
#include "agent/base/config/automation.h"
#include "agent/lifecycle/rollout/propose/route.h"
#include "agent/state/render/live_config.h"

void next_version_done(struct next_version *next) {
        config_free(TAKE_PTR(next->config));
}

/* Parses the text with its own version, or with that of its record if the operator has edited the version.
 * With neither, the version is `goal`. Returns NULL if the text is invalid with that version. */
static struct config *parse_running(const char *text, size_t size, struct config_flags flags,
                                    const char *goal) {
        const struct tmpl_tags recorded = config_tags_recorded(text);
        struct config *c = NULL;
        struct error unused;

        flags.in_use = true;
        flags.kubernetes_version = tmpl_tags_are_set(&recorded) ? recorded.kubernetes : NULL;
        flags.kubelet_version = goal;
        (void)config_parse(text, size, "", &flags, &c, &unused);
        return c;
}

static void find_etcd(const struct config *running, struct next_version *next) {
        const struct config *c = next->config;
        const struct tmpl_tags goal = config_tags(c);
        char before[CONFIG_TAG_SIZE], configured[CONFIG_TAG_SIZE];
        const char *after = route_etcd_after(config_tag_in_use(running, TMPL_TAG_ETCD, before), &goal);

        if (*before && strcmp(after, config_tag_in_use(c, TMPL_TAG_ETCD, configured)) != 0)
                snprintf(next->etcd, sizeof next->etcd, "%s", after);
}

int next_version_parse(const char *text, size_t size, const char *name, const struct config_flags *flags,
                       struct next_version *ret, struct error *e) {
        CLEANUP(config_freep) struct config *running = NULL;
        const struct tmpl_tags recorded = config_tags_recorded(text);
        const char *version;
        int r;

        *ret = (struct next_version){ 0 };
        if ((r = config_parse(text, size, name, flags, &ret->config, e)) < 0)
                return r;
        if (!flags->in_use &&
            !tmpl_tags_are_set(&recorded)) /* not the configuration of an existing cluster */
                config_assume_new_images(ret->config);
        version = ret->config->kubernetes_version;
        running = parse_running(text, size, *flags, version);
        if (!running || !strcmp(running->kubernetes_version, version))
                return 0;
        ret->config->image_tags = tmpl_tags_default(version);
        if (live_config_compare(version, running->kubernetes_version) > 0)
                find_etcd(running, ret);
        return 0;
}
