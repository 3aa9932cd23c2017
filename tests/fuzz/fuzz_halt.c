/* The runtime's responses about running containers, and the hooks and ports in them, which tenants choose.
 * The input serves as each of the three responses. */
#include "agent/lifecycle/node/halt/hook.h"
#include "agent/lifecycle/node/halt/order.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(cri_running_list_done) struct cri_running_list all = { 0 };
        static const struct halt_pods no_pods;
        struct pb_in in = pb_in(data, size);

        (void)cri_running_read_list(&all, &in);
        for (struct cri_running *x = all.v; x && x < all.v + all.n; x++) {
                char url[HALT_URL_SIZE];

                in = pb_in(data, size);
                (void)cri_running_read_mounts(x, &in);
                in = pb_in(data, size);
                (void)cri_running_read_sandbox(x, &in);
                if (halt_stage_of(&all, &no_pods, x) > HALT_CONTROL_PLANE || halt_grace_s(x) > 86400)
                        abort();
                if (halt_hook_url(x, "192.0.2.1", url) && strncmp(url, "http", 4) != 0)
                        abort();
        }
        return 0;
}
