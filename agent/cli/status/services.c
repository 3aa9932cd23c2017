/* The text about the addresses for Services of type LoadBalancer. */
#include "agent/base/clients/unit.h"
#include "agent/cli/common/table.h"
#include "agent/cli/status/priv.h"
#include "agent/machine/host/software.h"
#include <systemd/sd-daemon.h>

#define ALLOCATOR "triarch-services.service"

struct fact status_services_fact(const struct status_services *services, const struct config *c) {
        CLEANUP(unit_bus_freep) struct unit_bus *bus = NULL;
        struct software_service unit;
        struct error e;
        char state[32];
        int r;

        if (!services->configured || c->pool.n == 0 || c->witness || sd_booted() <= 0)
                return fact_skipped(FACT_DISABLED);
        software_service_load("", ALLOCATOR, &unit);
        if (unit.masked)
                return fact_skipped(FACT_DISABLED);
        if ((r = unit_bus_open(&bus, &e)) < 0 || (r = unit_state(bus, ALLOCATOR, state, &e)) < 0)
                return status_fact_of(r, &e);
        if (strcmp(state, "inactive") != 0 && strcmp(state, "failed") != 0)
                return fact_good();
        return fact_unknown(FACT_FAILED, ALLOCATOR " is not running. Run `systemctl restart " ALLOCATOR "`");
}

static void add_address(struct table *t, const struct status_service_address *a, bool services_known) {
        TABLE_CELLS(t, a->address, *a->service || services_known ? a->service : "unknown", a->policy,
                    a->owner);
        table_cell(t, "%s%s%s", a->message, a->degraded_here ? "; " : "",
                   a->degraded_here ? a->class_reason : "");
        for (size_t i = 0; i < a->shared_with.n; i++) {
                TABLE_CELLS(t, " ", " ", " ", " ");
                table_cell(t, "shared with %s", a->shared_with.v[i]);
        }
}

static void print_rows(FILE *f, const struct status_services *services, const char *indent, bool all) {
        struct table t = { .columns = 5, .indent = (int)strlen(indent) };

        if (!*indent)
                TABLE_CELLS(&t, "ADDRESS", "SERVICE", "POLICY", "HOLDER", "REASON");
        for (size_t i = 0; i < services->addresses.n; i++) {
                const struct status_service_address *a = &services->addresses.v[i];

                if (all || *a->service)
                        add_address(&t, a, services->known);
        }
        table_flush(&t, f);
}

static void print_problems(FILE *f, const struct status_services *services, const char *indent) {
        const long long more = services->refused - (long long)services->refusals.n;

        for (size_t i = 0; i < services->refusals.n; i++) {
                const struct status_refusal *r = &services->refusals.v[i];

                clean_line(f, "%s%s: %s", indent, r->service, r->message);
        }
        if (more > 0)
                fprintf(f,
                        "%sand %lld more. Run `kubectl get events -A --field-selector "
                        "reason=AllocationFailed` to "
                        "list them\n",
                        indent, more);
        if (*services->problem)
                clean_line(f, "%sthis master: %s", indent, services->problem);
}

void status_services_table(FILE *f, const struct status_services *services) {
        print_rows(f, services, "", true);
        if (services->refused > 0 || *services->problem)
                fputc('\n', f);
        print_problems(f, services, "");
}

void status_services_text(FILE *f, const struct status_services *services, bool all) {
        size_t assigned = 0;

        if (!services->configured)
                return;
        for (size_t i = 0; i < services->addresses.n; i++)
                assigned += *services->addresses.v[i].service != '\0';
        if (services->known)
                fprintf(f, "services %zu of %zu addresses are assigned\n", assigned, services->addresses.n);
        else
                fputs("services this node does not know which addresses are assigned\n", f);
        print_rows(f, services, "  ", all);
        print_problems(f, services, "  ");
}
