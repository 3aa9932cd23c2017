#include "agent/cli/status_addons.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/config/settings.h"
#include "agent/setup/init/addon_health.h"

enum { CALL_MS = 2000 };

/* A log line need not be valid UTF-8, which JSON requires. */
static json_t *cause_json(char *cause) {
        json_t *valid = json_string(cause);

        for (char *s = cause; !valid && *s; s++)
                if ((unsigned char)*s > 127)
                        *s = '?';
        return valid ?: json_string(cause);
}

json_t *status_addons_json(const json_t *report, const struct config *c) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        char server[CONFIG_URL_SIZE];
        struct addon_healths all;
        struct error e;
        json_t *list;

        if (!json_is_object(json_object_get(report, "capacity")) ||

            kube_open(KUBE_ADMIN_CONF, config_api_url(c, server), &k, &e) < 0)
                return json_null();
        kube_limits(k, CALL_MS, 0);
        if (addon_health_read(&(struct addon_query){ k, "", c->node_name, time(NULL) }, &all, &e) < 0)
                return json_null();
        list = json_array();
        for (struct addon_health *h = all.v; h < all.v + all.n; h++)
                json_array_append_new(list, json_pack("{s:s, s:s, s:i, s:i, s:o}", "name", h->name, "state",
                                                      addon_state_name(h->state), "ready", h->ready,
                                                      "desired", h->desired, "cause", cause_json(h->cause)));
        return list;
}

static bool has_state(const json_t *addon, enum addon_state state) {
        return !strcmp(json_text(addon, "state"), addon_state_name(state));
}

const char *status_addons_warning(const json_t *addons) {
        size_t failing = 0;

        for (size_t i = 0; i < json_array_size(addons); i++)
                failing += has_state(json_array_get(addons, i), ADDON_FAILING);
        return failing > 1 ? "add-ons are failing" : failing ? "an add-on is failing" : NULL;
}

void status_addons_text(FILE *f, const json_t *addons, bool always) {
        const json_t *a;
        size_t i;

        json_array_foreach(addons, i, a) {
                if (always || !has_state(a, ADDON_READY))
                        fprintf(f, "add-on   %s is %s (%d of %d pods ready)%s%s\n", json_text(a, "name"),
                                json_text(a, "state"), (int)json_int(a, "ready"), (int)json_int(a, "desired"),
                                *json_text(a, "cause") ? ": " : "", json_text(a, "cause"));
        }
}
