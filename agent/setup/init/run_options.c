#include "agent/setup/init/run_options.h"

int run_options_render(const struct config *c, const struct config *from, char **ret, size_t *ret_size) {
        struct config merged = *c; /* a shallow copy */

        merged.ignore_preflight_errors = from->ignore_preflight_errors;
        merged.skip_phases = from->skip_phases;
        merged.timeouts = from->timeouts;
        merged.image_pull_policy = from->image_pull_policy;
        merged.image_pull_serial = from->image_pull_serial;
        return config_render(&merged, false, ret, ret_size);
}

bool run_options_same_cluster(const struct config *a, const struct config *b) {
        CLEANUP(freep) char *x = NULL, *y = NULL;
        size_t size;

        return run_options_render(a, b, &x, &size) == 0 && config_render(b, false, &y, &size) == 0 &&
               !strcmp(x, y);
}

bool run_options_skip_lasts(const char *entry) {
        return !strcmp(entry, "runtime") || !strcmp(entry, "host") ||
               !strncmp(entry, "host/", strlen("host/"));
}

bool run_options_skips(const struct config *c, const char *entry) {
        return str_list_has(&c->skip_phases, entry);
}
