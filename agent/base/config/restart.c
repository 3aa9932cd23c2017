#include "agent/base/config/restart.h"
#include "agent/base/config/fields.h"

static bool restarts(const struct field *table, const char *path) {
        const size_t n = strcspn(path, ".");

        for (const struct field *f = table; f->key; f++) {
                if (strlen(f->key) != n || strncmp(f->key, path, n) != 0)
                        continue;
                if (f->agent == FIELD_AGENT_UNSTATED && f->sub && path[n])
                        return restarts(f->sub, path + n + 1);
                return f->agent != FIELD_AGENT_NO_RESTART;
        }
        return false;
}

bool config_field_restarts_agent(const char *kind, const char *path) {
        for (const struct config_kind *k = config_kinds; k->kind; k++) {
                if (k->old || strcmp(k->kind, kind) != 0)
                        continue;
                if (k->fields)
                        return restarts(k->fields, path);
                return k->restart_field && !strcmp(k->restart_field, path);
        }
        return false;
}
