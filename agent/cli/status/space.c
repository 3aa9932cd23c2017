#include "agent/cli/status/space.h"
#include "agent/base/clients/etcd_maintenance.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/cli/common/snapshot_text.h"
#include "agent/cli/common/table.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/maintenance/nospace_alarm.h"

enum { QUERY_TIMEOUT_MS = 1000 };

static void query_other_members(const struct config *c, const json_t *members, json_t *list) {
        struct facts_etcd x;
        const json_t *m;
        struct error e;
        size_t i;

        if (c->etcd_external.endpoints.n || facts_etcd_init(&x, c, &e) < 0)
                return;
        json_array_foreach(members, i, m) {
                struct etcd_client client =
                        etcd_client_with(&x.files, json_text(m, "clientURL"), QUERY_TIMEOUT_MS);
                const char *name = json_text(m, "name");
                struct etcd_space s;

                if (*client.endpoint && !json_find(list, "name", name) &&
                    etcd_space_ask(&client, &s, &e) == 0)
                        json_array_append_new(list, etcd_space_json(name, &s));
        }
}

void status_space_add(json_t *report, const struct config *c) {
        const json_t *members = json_at(report, "etcdMembers", "members");

        json_object_set_new(report, "etcdFull", members ? nospace_alarm_json(c) : json_null());
        if (members && json_array_size(json_object_get(report, "members")) == 0)
                query_other_members(c, members, json_object_get(report, "etcdSpace"));
}

static uint64_t bytes(const json_t *o, const char *key) {
        return (uint64_t)json_int(o, key);
}

static void add_row(struct table *t, const json_t *m) {
        uint64_t size = bytes(m, "sizeBytes"), quota = bytes(m, "quotaBytes");
        char one[SNAPSHOT_TEXT], other[SNAPSHOT_TEXT], share[SNAPSHOT_TEXT + 32] = "no";

        if (quota)
                snprintf(share, sizeof share, "%u%% of the %s", (unsigned)(size * 100 / quota),
                         snapshot_size_text(quota, one));
        TABLE_CELLS(t, json_text(m, "name"));
        table_cell(t, "%s, %s in use, %s quota", snapshot_size_text(size, one),
                   snapshot_size_text(bytes(m, "inUseBytes"), other), share);
}

bool status_space_is_low(const json_t *report) {
        const json_t *list = json_object_get(report, "etcdSpace");

        return json_find(list, "warning", "data") || json_find(list, "warning", "file");
}

void status_space_text(FILE *f, const json_t *report, bool always) {
        struct table t = { .columns = 2, .indent = 2 };
        const json_t *list = json_object_get(report, "etcdSpace"),
                     *full = json_object_get(report, "etcdFull");

        if (!always && !json_is_object(full) && !status_space_is_low(report))
                return;
        if (json_array_size(list))
                fputs("space    used by the etcd database\n", f);
        for (size_t i = 0; i < json_array_size(list); i++)
                add_row(&t, json_array_get(list, i));
        table_flush(&t, f);
        if (json_is_object(full))
                clean_line(f, "alarm    NOSPACE, etcd rejects writes: %s",
                           *json_text(full, "why") ? json_text(full, "why")
                                                   : "triarch-upkeep.service will free space");
        else if (json_find(list, "warning", "data"))
                fputs("warning  etcd's data is close to the quota, at which etcd rejects writes. Delete "
                      "unneeded objects, or raise etcd's --quota-backend-bytes on each master\n",
                      f);
        else if (json_find(list, "warning", "file"))
                fputs("warning  etcd's database file is close to the quota, at which etcd rejects writes. To "
                      "shrink it now, run `triarch maintenance defragment` on each master\n",
                      f);
}
