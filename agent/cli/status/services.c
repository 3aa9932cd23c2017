#include "agent/cli/status/services.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/cli/common/table.h"

static void add_address(struct table *t, const json_t *a, bool services_known) {
        bool own = !strcmp(json_text(a, "reason"), "degraded") && !strcmp(json_text(a, "class"), "degraded");
        const char *service = json_text(a, "service");
        const json_t *name;
        size_t i;

        TABLE_CELLS(t, json_text(a, "address"), *service || services_known ? service : "unknown",
                    json_text(a, "policy"), json_text(a, "owner"));
        table_cell(t, "%s%s%s", json_text(a, "message"), own ? "; " : "",
                   own ? json_text(a, "classReason") : "");
        json_array_foreach(json_object_get(a, "sharedWith"), i, name) {
                if (!json_is_string(name))
                        continue;
                TABLE_CELLS(t, " ", " ", " ", " ");
                table_cell(t, "shared with %s", json_string_value(name));
        }
}

static void print_rows(FILE *f, const json_t *services, const char *indent, bool all) {
        struct table t = { .columns = 5, .indent = (int)strlen(indent) };
        const json_t *a;
        size_t i;

        if (!*indent)
                TABLE_CELLS(&t, "ADDRESS", "SERVICE", "POLICY", "OWNER", "REASON");
        json_array_foreach(json_object_get(services, "addresses"), i, a) {
                if (all || *json_text(a, "service"))
                        add_address(&t, a, json_flag(services, "servicesKnown"));
        }
        table_flush(&t, f);
}

static void print_problems(FILE *f, const json_t *services, const char *indent) {
        const json_t *refusals = json_object_get(services, "refusals"), *r;
        json_int_t more = json_int(services, "refused") - (json_int_t)json_array_size(refusals);
        size_t i;

        json_array_foreach(refusals, i, r) {
                clean_line(f, "%s%s: %s", indent, json_text(r, "service"), json_text(r, "message"));
        }
        if (more > 0)
                fprintf(f,
                        "%sand %lld more. Run `kubectl get events -A --field-selector "
                        "reason=AllocationFailed` to "
                        "list them\n",
                        indent, (long long)more);
        if (*json_text(services, "problem"))
                clean_line(f, "%sthis master: %s", indent, json_text(services, "problem"));
}

void status_services_table(FILE *f, const json_t *services) {
        print_rows(f, services, "", true);
        if (json_int(services, "refused") > 0 || *json_text(services, "problem"))
                fputc('\n', f);
        print_problems(f, services, "");
}

void status_services_text(FILE *f, const json_t *services, bool all) {
        const json_t *addresses = json_object_get(services, "addresses"), *a;
        size_t i, assigned = 0;

        if (!json_is_object(services))
                return;
        json_array_foreach(addresses, i, a) {
                assigned += *json_text(a, "service") != '\0';
        }
        if (json_flag(services, "servicesKnown"))
                fprintf(f, "services %zu of %zu addresses are assigned\n", assigned,
                        json_array_size(addresses));
        else
                fputs("services this node does not know which addresses are assigned\n", f);
        print_rows(f, services, "  ", all);
        print_problems(f, services, "  ");
}
