#include "agent/failover/health/components.h"
#include "agent/base/common/fact.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include <errno.h>
#include <time.h>

enum { FILE_MAX = 4096, STALE_S = 60 };

const char *const component_state_words[COMPONENT_STATES] = {
        [COMPONENT_UNKNOWN] = "unknown",        [COMPONENT_HEALTHY] = "healthy",
        [COMPONENT_NO_MANIFEST] = "noManifest", [COMPONENT_NOT_RUNNING] = "notRunning",
        [COMPONENT_UNHEALTHY] = "unhealthy",    [COMPONENT_NO_ACCESS] = "noAPIAccess",
};
static const char *const leader_words[LEADER_STATES] = {
        [LEADER_UNKNOWN] = "unknown",
        [LEADER_ELECTED] = "elected",
        [LEADER_NONE] = "none",
};
const char *const registration_words[REGISTRATION_STATES] = {
        [REGISTRATION_UNKNOWN] = "unknown",
        [REGISTRATION_COMPLETE] = "complete",
        [REGISTRATION_NO_NODE] = "noNode",
        [REGISTRATION_NO_LABEL] = "noLabel",
};

/* Returns 0, which means unknown in each enumeration, for any other word. */
static unsigned value_of(const char *const *words, unsigned n, const char *word) {
        while (--n > 0 && strcmp(words[n], word) != 0)
                ;
        return n;
}

json_t *components_json(const struct components *c) {
        json_t *list = json_array();

        for (unsigned i = 0; i < COMPONENTS; i++)
                json_array_append_new(list, json_pack("{s:s, s:s, s:s}", "name", component_name(i), "state",
                                                      component_state_words[c->v[i].state], "leader",
                                                      leader_words[c->v[i].leader]));
        return list;
}

struct components components_read(const json_t *list) {
        struct components c;

        for (unsigned i = 0; i < COMPONENTS; i++) {
                const json_t *o = json_find(list, "name", component_name(i));

                c.v[i].state = value_of(component_state_words, COMPONENT_STATES, json_text(o, "state"));
                c.v[i].leader = value_of(leader_words, LEADER_STATES, json_text(o, "leader"));
        }
        return c;
}

enum node_registration registration_read(const char *word) {
        return value_of(registration_words, REGISTRATION_STATES, word);
}

int components_store(const struct components *c) {
        CLEANUP(jread_decref)
        json_t *o =
                json_pack("{s:I, s:o}", "updated", (json_int_t)time(NULL), "components", components_json(c));
        CLEANUP(freep) char *text = json_dumps(o, JSON_COMPACT);

        return text ? file_write_text(COMPONENTS_FILE, 0644, text) : -ENOMEM;
}

bool components_load(struct components *ret) {
        CLEANUP(jread_decref) json_t *o = NULL;
        CLEANUP(freep) char *text = NULL;
        size_t size;

        if (file_read(COMPONENTS_FILE, FILE_MAX, &text, &size) == 0)
                o = jread_parse(text, size);
        *ret = (struct components){ 0 };
        if (json_int(o, "updated") <= 0 || fact_is_stale(time(NULL) - json_int(o, "updated"), STALE_S))
                return false;
        *ret = components_read(json_object_get(o, "components"));
        return true;
}
