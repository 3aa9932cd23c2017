/* `triarch status --clock-step`, which the remedy for a wrong clock passes to date(1). */
#include "agent/base/clients/agent.h"
#include "agent/base/clients/clock_trust.h"
#include "agent/cli/needs.h"
#include "agent/cli/status/priv.h"
#include <curl/curl.h>

static int no_error(struct error *e) {
        return error_set(e, EXIT_FAILED,
                         "no other clock shows that this machine's clock is wrong, so there is no step to "
                         "apply");
}

static int print_step(const struct clock_finding *f) {
        printf("%+.6f seconds\n", -f->ahead_s);
        return 0;
}

static int print_worker_step(struct error *e) {
        struct clock_check check;

        curl_global_init(CURL_GLOBAL_DEFAULT);
        clock_check_worker("", &check);
        return check.trust == CLOCK_CONTRADICTED ? print_step(&check.finding) : no_error(e);
}

int status_clock_step(const char *socket_path, struct error *e) {
        CLEANUP(jread_decref) json_t *report = NULL;
        const struct clock_finding *own;
        struct clock_findings all;
        int r;

        if (needs_machine_role() == MACHINE_WORKER)
                return print_worker_step(e);
        if ((r = agent_status(socket_path, &report, e)) < 0)
                return r;
        clock_findings_read(json_object_get(report, "clockFindings"), &all);
        own = clock_findings_about(&all, json_text(report, "node"));
        return own ? print_step(own) : no_error(e);
}
