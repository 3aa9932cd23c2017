#include "agent/state/keys/census.h"

const char *census_role_word(enum census_role role) {
        static const char *const words[] = { "active", "next", "previous", "unknown", "lost", "custom" };

        return words[role];
}

static void append(struct census *c, const char *provider, enum census_role role) {
        struct census_row *row = &c->v[c->n++];

        snprintf(row->provider, sizeof row->provider, "%s", provider);
        row->role = role;
}

void census_init(struct census *c, const struct key_state *keys) {
        *c = (struct census){ .others = keys ? CENSUS_UNKNOWN : CENSUS_CUSTOM };
        for (size_t i = 0; keys && i < keys->n; i++)
                append(c, keys->v[i].v,
                       i == 0                               ? CENSUS_ACTIVE
                       : keys->has_next && i == keys->n - 1 ? CENSUS_NEXT
                                                            : CENSUS_PREVIOUS);
}

void census_add(struct census *c, const char *provider) {
        const size_t last = ARRAY_SIZE(c->v) - 1;
        size_t i = 0;

        while (i < c->n && i < last && strcmp(c->v[i].provider, provider) != 0)
                i++;
        if (i == c->n)
                append(c, i == last ? "(others)" : provider, c->others);
        c->v[i].secrets++;
}

uint64_t census_count(const struct census *c, enum census_role role) {
        uint64_t n = 0;

        for (size_t i = 0; i < c->n; i++)
                n += c->v[i].role == role ? c->v[i].secrets : 0;
        return n;
}
