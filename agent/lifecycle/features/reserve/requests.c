#include "agent/lifecycle/features/reserve/requests.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/quantity.h"
#include <sys/param.h>

const char *const resource_names[RESOURCES] = { "memory", "cpu", "ephemeral-storage", "pods" };

int64_t resource_parse(enum resource r, const char *quantity) {
        int64_t value = 0;

        (void)quantity_parse(quantity, r == RESOURCE_CPU ? 1000 : 1, &value);
        return value;
}

static void override(struct resources *all, const json_t *map) {
        for (enum resource r = 0; r < RESOURCES; r++)
                if (json_object_get(map, resource_names[r]))
                        all->of[r] = resource_parse(r, json_text(map, resource_names[r]));
}

struct resources resources_parse(const json_t *map) {
        struct resources all = { 0 };

        override(&all, map);
        return all;
}

struct resources resources_add(struct resources a, struct resources b) {
        for (enum resource r = 0; r < RESOURCES; r++)
                a.of[r] = MIN(a.of[r] + b.of[r], QUANTITY_MAX);
        return a;
}

static struct resources larger(struct resources a, struct resources b) {
        for (enum resource r = 0; r < RESOURCES; r++)
                a.of[r] = MAX(a.of[r], b.of[r]);
        return a;
}

/* While a resize is pending, the kubelet admits a container with what it has allocated. */
static struct resources of_container(const json_t *container, const json_t *statuses) {
        const json_t *status = json_find(statuses, "name", json_text(container, "name"));
        struct resources all = resources_parse(json_at(container, "resources", "requests"));

        override(&all, json_object_get(status, "allocatedResources"));
        return all;
}

/* Follows PodRequests() in k8s.io/component-helpers/resource. */
struct resources requests_of(const struct survey_pod *pod) {
        const json_t *spec = json_object_get(pod->object, "spec"), *container;
        const json_t *statuses = json_at(pod->object, "status", "containerStatuses");
        const json_t *init_statuses = json_at(pod->object, "status", "initContainerStatuses");
        struct resources running = { 0 }, peak = { 0 };
        size_t i;

        if (pod->role == SURVEY_POD_FINISHED)
                return peak;
        json_array_foreach(json_object_get(spec, "initContainers"), i, container) {
                const struct resources with_it =
                        resources_add(running, of_container(container, init_statuses));

                peak = larger(peak, with_it);
                if (!strcmp(json_text(container, "restartPolicy"), "Always")) /* a sidecar */
                        running = with_it;
        }
        json_array_foreach(json_object_get(spec, "containers"), i, container) {
                running = resources_add(running, of_container(container, statuses));
        }
        peak = larger(peak, running);
        override(&peak, json_at(spec, "resources", "requests"));
        peak.of[RESOURCE_PODS] = 1;
        return resources_add(peak, resources_parse(json_object_get(spec, "overhead")));
}
