#include "agent/lifecycle/features/reserve/allocatable.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/quantity.h"
#include "agent/base/util/text.h"
#include <errno.h>
#include <sched.h>
#include <sys/param.h>

enum { MILLICORES = 1000, DEFAULT_MAX_PODS = 110 };
constexpr int MILLION = 1000000;

const struct allocatable_setting allocatable_settings[] = {
        { "kubeReserved", "kube-reserved", "=" },        { "systemReserved", "system-reserved", "=" },
        { "evictionHard", "eviction-hard", "<" },        { "mergeDefaultEvictionSettings", NULL, NULL },
        { "reservedSystemCPUs", "reserved-cpus", NULL }, { "maxPods", "max-pods", NULL },
        { "podsPerCore", "pods-per-core", NULL },        { 0 },
};

/* ---- drop-ins and flags ---- */

static bool is_map(const struct ynode *n) {
        return n && n->kind == YNODE_MAP;
}

static int merge_field(struct ynode *kubelet, const char *field, const struct ynode *value) {
        struct ynode *map = ynode_get(kubelet, field);
        int r = 0;

        if (!is_map(map) || !is_map(value))
                return ynode_put(kubelet, field, ynode_copy(value));
        for (size_t i = 0; i < value->n && r == 0; i++)
                r = ynode_put(map, value->keys[i]->value, ynode_copy(value->items[i]));
        return r;
}

int allocatable_apply_drop_in(struct ynode *kubelet, const struct ynode *drop_in) {
        int r = 0;

        for (const struct allocatable_setting *s = allocatable_settings; s->field && r == 0; s++)
                if (ynode_get(drop_in, s->field))
                        r = merge_field(kubelet, s->field, ynode_get(drop_in, s->field));
        return r;
}

int allocatable_apply_flag(struct ynode *kubelet, const struct allocatable_setting *setting,
                           const char *value) {
        CLEANUP(freep) char *copy = strdup(value);
        CLEANUP(ynode_freep) struct ynode *map = ynode_new(YNODE_MAP);

        if (!copy || !map)
                return -ENOMEM;
        if (!setting->separator)
                return ynode_put(kubelet, setting->field, ynode_new_text(value));
        for (char *rest = copy, *entry; (entry = strsep(&rest, ","));) {
                const char *key = strsep(&entry, setting->separator);

                if (entry && ynode_put(map, key, ynode_new_text(entry)) < 0)
                        return -ENOMEM;
        }
        return ynode_put(kubelet, setting->field, TAKE_PTR(map));
}

/* ---- the rules ---- */

/* Counts a list such as "0-3,8", whose ranges may overlap. */
static int64_t count_cpus(const char *list) {
        cpu_set_t set;
        char *end;

        CPU_ZERO(&set);
        for (const char *s = list; *s; s = end + (*end == ',')) {
                const unsigned long first = strtoul(s, &end, 10);
                unsigned long last = first;

                if (end == s)
                        break;
                if (*end == '-')
                        last = strtoul(end + 1, &end, 10);
                for (unsigned long cpu = first; cpu <= last && cpu < CPU_SETSIZE; cpu++)
                        CPU_SET(cpu, &set);
        }
        return CPU_COUNT(&set);
}

static struct resources reserve_of(const struct ynode *map) {
        struct resources all = { 0 };

        for (enum resource r = 0; r < RESOURCE_PODS; r++)
                all.of[r] = resource_parse(r, ynode_text(map, resource_names[r]));
        return all;
}

/* Setting one threshold removes the defaults of all others. */
static const char *threshold_of(const struct ynode *kubelet, const char *signal, const char *otherwise) {
        const struct ynode *hard = ynode_get(kubelet, "evictionHard");
        const bool has_defaults =
                !is_map(hard) || !strcmp(ynode_text(kubelet, "mergeDefaultEvictionSettings"), "true");
        const char *text = ynode_text(hard, signal);

        return !*text && has_defaults ? otherwise : text;
}

static void add_threshold(struct allocatable_rules *rules, enum resource r, const char *text) {
        const double percent = strtod(text, NULL);

        if (!text_has_suffix(text, "%"))
                rules->withheld.of[r] = resource_parse(r, text);
        else if (percent > 0 && percent < 100) /* 100% disables it */
                rules->share.of[r] = (int64_t)(percent * MILLION / 100);
}

static int64_t count_of(const struct ynode *kubelet, const char *field) {
        const int64_t n = resource_parse(RESOURCE_PODS, ynode_text(kubelet, field));

        return MIN(n, INT32_MAX);
}

struct allocatable_rules allocatable_rules_of(const struct ynode *kubelet) {
        const int64_t cpus = count_cpus(ynode_text(kubelet, "reservedSystemCPUs"));
        struct allocatable_rules rules = { .max_pods = count_of(kubelet, "maxPods") ?: DEFAULT_MAX_PODS,
                                           .pods_per_core = count_of(kubelet, "podsPerCore") };

        add_threshold(&rules, RESOURCE_MEMORY, threshold_of(kubelet, "memory.available", "100Mi"));
        add_threshold(&rules, RESOURCE_STORAGE, threshold_of(kubelet, "nodefs.available", "10%"));
        rules.withheld = resources_add(rules.withheld, reserve_of(ynode_get(kubelet, "kubeReserved")));
        rules.withheld = resources_add(rules.withheld, reserve_of(ynode_get(kubelet, "systemReserved")));
        if (cpus > 0)
                rules.withheld.of[RESOURCE_CPU] = cpus * MILLICORES;
        return rules;
}

static struct resources huge_pages_of(const json_t *capacity) {
        struct resources all = { 0 }, one = { 0 };
        const json_t *value;
        const char *key;

        json_object_foreach((json_t *)capacity, key, value) {
                if (strncmp(key, "hugepages-", strlen("hugepages-")) != 0)
                        continue;
                one.of[RESOURCE_MEMORY] = resource_parse(RESOURCE_MEMORY, json_string_value(value) ?: "");
                all = resources_add(all, one);
        }
        return all;
}

/* Follows MachineInfo() in the kubelet's nodestatus package. */
struct resources allocatable_of(const struct allocatable_rules *rules, const json_t *capacity) {
        const struct resources withheld = resources_add(rules->withheld, huge_pages_of(capacity));
        struct resources all = resources_parse(capacity);
        const int64_t by_cores = MIN(all.of[RESOURCE_CPU] / MILLICORES, INT32_MAX) * rules->pods_per_core;

        for (enum resource r = 0; r < RESOURCE_PODS; r++) {
                const int64_t relative = (int64_t)((double)all.of[r] * (double)rules->share.of[r] / MILLION);

                all.of[r] = MAX(all.of[r] - withheld.of[r] - relative, 0);
        }
        all.of[RESOURCE_PODS] = rules->max_pods ?: QUANTITY_MAX;
        if (by_cores > 0)
                all.of[RESOURCE_PODS] = MIN(all.of[RESOURCE_PODS], by_cores);
        return all;
}

/* ---- JSON ---- */

struct wire_fields {
        struct jread_field v[8];
};

static struct wire_fields wire_fields_of(struct allocatable_rules *rules) {
        return (struct wire_fields){ {
                JFIELD_INT("memory", &rules->withheld.of[RESOURCE_MEMORY], 0, QUANTITY_MAX),
                JFIELD_INT("memoryPpm", &rules->share.of[RESOURCE_MEMORY], 0, MILLION),
                JFIELD_INT("millicores", &rules->withheld.of[RESOURCE_CPU], 0, QUANTITY_MAX),
                JFIELD_INT("storage", &rules->withheld.of[RESOURCE_STORAGE], 0, QUANTITY_MAX),
                JFIELD_INT("storagePpm", &rules->share.of[RESOURCE_STORAGE], 0, MILLION),
                JFIELD_INT("maxPods", &rules->max_pods, 0, INT32_MAX),
                JFIELD_INT("podsPerCore", &rules->pods_per_core, 0, INT32_MAX),
        } };
}

json_t *allocatable_rules_json(const struct allocatable_rules *rules) {
        struct allocatable_rules copy = *rules;
        const struct wire_fields fields = wire_fields_of(&copy);
        json_t *o = json_object();

        for (const struct jread_field *f = fields.v; f->name; f++)
                json_object_set_new(o, f->name, json_integer(*(const int64_t *)f->target));
        return o;
}

bool allocatable_rules_read(const json_t *o, struct allocatable_rules *ret) {
        const struct wire_fields fields = wire_fields_of(ret);

        *ret = (struct allocatable_rules){ 0 };
        return jread_object(o, fields.v, NULL) == 0;
}
