/* Reads any input as the agent's table, and any JSON as a pool, claims and Services. No plan may give an
 * address to two Services that cannot share it, and the agent must accept every table of the allocator. */
#include "agent/base/common/jread.h"
#include "agent/failover/services/placement.h"
#include "agent/failover/services/plan.h"
#include "tests/fuzz/exact.h"

static void check_unique(const struct services *all) {
        for (size_t i = 0; i < all->n; i++)
                for (size_t j = 0; j < i; j++)
                        for (size_t f = 0; f < FAMILIES; f++)
                                if (!vrrp_ip_none(&all->v[i].assigned[f]) &&
                                    vrrp_ip_equal(&all->v[i].assigned[f], &all->v[j].assigned[f]) &&
                                    sharing_conflict(&all->v[i].sharing, &all->v[j].sharing))
                                        abort();
}

static void check_table(struct service_table *table) {
        CLEANUP(freep) char *text = table_render(table);

        if (!text || strlen(text) + 2 > TABLE_TEXT_MAX || table_parse(text, strlen(text), table) < 0)
                abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(jread_decref) json_t *input = jread_parse(data, size);
        CLEANUP(services_done) struct services all = { 0 };
        const json_t *objects = json_object_get(input, "services");
        CLEANUP(freep) char *text = strndup((const char *)data, size);
        struct service_table table;
        struct pool pool = { 0 };
        struct claims claims;

        if (text)
                (void)proxy_sync_parse(text, &(struct proxy_sync){ "" });
        if (table_parse((const char *)data, size, &table) == 0)
                check_table(&table);
        (void)pool_add(&pool, json_text(input, "pool"));
        claims_parse(input, &claims);
        for (size_t i = 0; i < json_array_size(objects); i++)
                (void)services_update(&all, json_array_get(objects, i), false);
        plan_addresses(&pool, &all, &claims);
        check_unique(&all);
        plan_table(&pool, &all, &table);
        check_table(&table);
        return 0;
}
