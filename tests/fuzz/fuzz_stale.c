/* The runtime's lists of sandboxes and containers, whose labels tenants choose. The input serves as both. */
#include "agent/machine/runtime/stale_rules.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(cri_instances_done) struct cri_instances all = { 0 };
        struct pb_in in = pb_in(data, size);

        (void)cri_instances_read_sandboxes(&all, &in);
        in = pb_in(data, size);
        (void)cri_instances_read_containers(&all, &in);
        stale_sort(&all);
        for (size_t i = 0; i < all.n; i++) {
                if (stale_hides_newer(&all, &all.v[i]) && !all.v[i].is_dead)
                        abort();
                (void)stale_policy_of_labels(&all, &all.v[i]);
        }
        return 0;
}
