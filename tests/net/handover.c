/* The release of the Leases as in a rollout, which no command does without a kubelet.
 *
 * handover    exits with the mask of the components that have failed */
#include "agent/lifecycle/maintenance/handover.h"
#include "agent/base/common/paths.h"

int main(void) {
        CLEANUP(config_freep) struct config *c = NULL;
        struct error e;

        if (config_load(TRIARCH_CONFIG_FILE, NULL, &c, &e) < 0 || config_resolve(c, &e) < 0)
                return error_print(&e);
        return (int)handover_leases(
                &(struct handover){ .config = c, .limit_us = HANDOVER_STEP_US, .restarts = true },
                HANDOVER_COMPONENTS);
}
