#include "agent/lifecycle/shutdown/record.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/state/generation/record.h"
#include <errno.h>

/* triarch-watch.service watches this prefix. */
#define SHUTDOWN_KEY RECORD_PREFIX "shutdown"

static const char *const words[] = { "none", "stopping", "stopped", "resuming" };

const char *shutdown_state_word(enum shutdown_state state) {
        return words[state];
}

int shutdown_record_load(const struct etcd_client *c, struct shutdown_record *ret, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        CLEANUP(jread_decref) json_t *o = NULL;
        int r = etcd_get(c, SHUTDOWN_KEY, &v, e);
        bool is_known;

        *ret = (struct shutdown_record){ .revision = v.revision };
        if (r < 0 || !v.data)
                return r;
        o = jread_parse(v.data, v.size);
        is_known = jread_object(o, (const struct jread_field[]){ { 0 } }, NULL) == 0; /* by its format */
        for (size_t i = 0; is_known && i < ARRAY_SIZE(words); i++)
                if (!strcmp(json_text(o, "state"), words[i])) {
                        ret->state = (enum shutdown_state)i;
                        return 0;
                }
        return error_set(e, EXIT_FAILED, "this version of triarch cannot parse the etcd key %s",
                         SHUTDOWN_KEY);
}

int shutdown_record_change(const struct etcd_client *c, const struct shutdown_record *old,
                           enum shutdown_state state, struct error *e) {
        char text[64];
        int r;

        snprintf(text, sizeof text, "{\"state\":\"%s\"}", words[state]);
        if ((r = etcd_put_if(c, SHUTDOWN_KEY, old->revision, text, strlen(text), e)) == 0)
                return error_file(e, -EBUSY, NULL,
                                  "another master has just changed the state of the shutdown");
        return r < 0 ? r : 0;
}

int shutdown_record_set(const struct etcd_client *c, enum shutdown_state state, struct error *e) {
        struct shutdown_record old;
        int r = shutdown_record_load(c, &old, e);

        return r < 0 ? r : shutdown_record_change(c, &old, state, e);
}

int shutdown_pause(const struct etcd_client *c, struct error *e) {
        int r = etcd_put_if(c, FACTS_PAUSED_KEY, 0, FACTS_PAUSED_BY_SHUTDOWN,
                            strlen(FACTS_PAUSED_BY_SHUTDOWN), e);

        return r < 0 ? r : 0;
}

int shutdown_unpause(const struct etcd_client *c, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        int r = etcd_get(c, FACTS_PAUSED_KEY, &v, e);

        if (r < 0 || !v.data || strcmp(v.data, FACTS_PAUSED_BY_SHUTDOWN) != 0)
                return r;
        return etcd_delete(c, FACTS_PAUSED_KEY, e);
}

int shutdown_record_load_active(const struct etcd_client *etcd, struct shutdown_record *ret,
                                struct error *e) {
        int r = shutdown_record_load(etcd, ret, e);

        if (r < 0)
                return r;
        return ret->state == SHUTDOWN_STOPPING || ret->state == SHUTDOWN_STOPPED ? 0 : -ECANCELED;
}
