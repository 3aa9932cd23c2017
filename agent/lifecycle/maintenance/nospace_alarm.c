#include "agent/lifecycle/maintenance/nospace_alarm.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/maintenance/state.h"

#define WHY_FILE "full.json"
enum { ASK_MS = 1000, EVERY_US = 20000000 };

static bool is_raised(const struct config *c, struct kept_connection *kept) {
        struct etcd_status status;
        struct facts_etcd x;
        struct error e;

        if (!c->cluster || c->etcd_external.endpoints.n || facts_etcd_init(&x, c, &e) < 0)
                return false;
        x.client.timeout_ms = ASK_MS;
        x.client.kept = kept;
        return etcd_status(&x.client, &status, &e) == 0 && status.full;
}

void nospace_alarm_wake(const struct config *c, struct kept_connection *kept, uint64_t *next_us) {
        if (facts_now_us() < *next_us)
                return;
        *next_us = facts_now_us() + EVERY_US;
        if (is_raised(c, kept))
                unit_wake(UNIT_UPKEEP, 0);
}

void nospace_alarm_note(const char *why) {
        CLEANUP(jread_decref) json_t *before = state_file_load("", WHY_FILE);
        CLEANUP(jread_decref) json_t *o = json_pack("{s:s?}", "why", why);

        if (!why)
                state_file_remove("", WHY_FILE);
        else if (!json_equal(o, before))
                (void)state_file_store("", WHY_FILE, o);
}

json_t *nospace_alarm_json(const struct config *c) {
        CLEANUP(jread_decref) json_t *o = state_file_load("", WHY_FILE);

        return is_raised(c, NULL) ? json_pack("{s:s}", "why", json_text(o, "why")) : json_null();
}
