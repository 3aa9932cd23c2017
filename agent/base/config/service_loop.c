#include "agent/base/config/service_loop.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/wait.h"

int service_loop_run(service_loop_fn attempt, void *userdata, struct error *e) {
        for (;;) {
                CLEANUP(config_freep) struct config *c = NULL;
                int pause_ms, r = config_load(TRIARCH_CONFIG_FILE, NULL, &c, e);

                if (r < 0 || !c->cluster || (pause_ms = attempt(c, userdata, e)) == SERVICE_LOOP_EXIT)
                        return r;
                wait_pause((unsigned)pause_ms);
        }
}
