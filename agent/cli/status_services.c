#include "agent/cli/status_services.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"

enum { ADDRESS, SERVICE, POLICY, OWNER, COLUMNS };

static const char *const keys[COLUMNS] = { "address", "service", "policy", "owner" };
static const char *const titles[COLUMNS] = { "ADDRESS", "SERVICE", "POLICY", "OWNER" };

static const char *cell(const json_t *services, const json_t *address, size_t column) {
        const char *text = json_text(address, keys[column]);

        if (*text)
                return text;
        return column == SERVICE && !json_is_true(json_object_get(services, "servicesKnown")) ? "unknown"
                                                                                              : "-";
}

static void print_shared(FILE *f, const json_t *address, const char *indent, int width) {
        const json_t *name;
        size_t i;

        json_array_foreach(json_object_get(address, "sharedWith"), i, name) {
                if (json_is_string(name))
                        clean_line(f, "%s%*s  shared with %s", indent, width, "", json_string_value(name));
        }
}

static void print_rows(FILE *f, const json_t *services, const char *indent, bool all) {
        const json_t *addresses = json_object_get(services, "addresses"), *a;
        int w[COLUMNS];
        size_t i;

        for (size_t c = 0; c < COLUMNS; c++) {
                w[c] = (int)strlen(titles[c]);
                json_array_foreach(addresses, i, a) {
                        int n = (int)strlen(cell(services, a, c));

                        w[c] = n > w[c] ? n : w[c];
                }
        }
        if (!*indent)
                fprintf(f, "%-*s  %-*s  %-*s  %-*s  REASON\n", w[ADDRESS], titles[ADDRESS], w[SERVICE],
                        titles[SERVICE], w[POLICY], titles[POLICY], w[OWNER], titles[OWNER]);
        json_array_foreach(addresses, i, a) {
                bool own = !strcmp(json_text(a, "reason"), "degraded") &&
                           !strcmp(json_text(a, "class"), "degraded");

                if (all || *json_text(a, "service"))
                        clean_line(f, "%s%-*s  %-*s  %-*s  %-*s  %s%s%s", indent, w[ADDRESS],
                                   cell(services, a, ADDRESS), w[SERVICE], cell(services, a, SERVICE),
                                   w[POLICY], cell(services, a, POLICY), w[OWNER], cell(services, a, OWNER),
                                   json_text(a, "message"), own ? "; " : "",
                                   own ? json_text(a, "classReason") : "");
                print_shared(f, a, indent, w[ADDRESS]);
        }
}

static void print_problems(FILE *f, const json_t *services, const char *indent) {
        const json_t *refusals = json_object_get(services, "refusals"), *r;
        json_int_t more = json_integer_value(json_object_get(services, "refused")) -
                          (json_int_t)json_array_size(refusals);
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
        if (json_integer_value(json_object_get(services, "refused")) > 0 || *json_text(services, "problem"))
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
        if (json_is_true(json_object_get(services, "servicesKnown")))
                fprintf(f, "services %zu of %zu addresses are assigned\n", assigned,
                        json_array_size(addresses));
        else
                fputs("services this node does not know which addresses are assigned\n", f);
        print_rows(f, services, "  ", all);
        print_problems(f, services, "  ");
}
