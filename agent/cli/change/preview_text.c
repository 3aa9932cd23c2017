#include "agent/cli/change/preview_text.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/step_progress.h"
#include "agent/cli/common/table.h"
#include <string.h>

/* ---- diffs ---- */

/* Prints "all masters", or the names of those in `mask`, which has a bit for each index in p->masters. */
static void preview_print_masters(const struct preview *p, uint64_t mask, FILE *f) {
        size_t n = p->n_masters;
        const char *separator = "";

        if (n > 1 && mask == (UINT64_C(1) << n) - 1) {
                fputs("all masters", f);
                return;
        }
        for (size_t i = 0; i < n; i++)
                if (mask >> i & 1) {
                        fputs(separator, f);
                        clean_print(f, p->masters[i].node, false);
                        separator = ", ";
                }
}

/* A section is a line that names a file, and the indented lines after it. Returns where the next begins. */
static const char *section_end(const char *s) {
        do {
                s += strcspn(s, "\n");
                s += *s == '\n';
        } while (*s == ' ');
        return s;
}

/* Returns the length of the sign and the number that begin a line of agent/base/common/diff.h, or 0. */
static size_t number_length(const char *line) {
        size_t n = strspn(line, " ");

        if (n == 0 || (line[n] != '+' && line[n] != '-'))
                return 0;
        n++;
        n += strspn(line + n, " 0123456789");
        return line[n] == ':' ? n : 0;
}

/* Ignores the line numbers, because each master's files also have lines of their own. */
static bool same_section(const char *a, const char *b) {
        const char *a_end = section_end(a), *b_end = section_end(b);

        while (a < a_end && b < b_end) {
                size_t n;

                if (a[strspn(a, " ")] != b[strspn(b, " ")])
                        return false;
                a += number_length(a);
                b += number_length(b);
                n = strcspn(a, "\n");
                if (n != strcspn(b, "\n") || strncmp(a, b, n) != 0)
                        return false;
                a += n + (a[n] == '\n');
                b += n + (b[n] == '\n');
        }
        return a == a_end && b == b_end;
}

/* Returns the mask of the masters that have this section. */
static uint64_t holders_of(const struct preview *p, const char *section) {
        uint64_t mask = 0;

        for (size_t i = 0; i < p->n_masters; i++)
                for (const char *s = p->masters[i].differences; *s; s = section_end(s))
                        if (same_section(s, section))
                                mask |= UINT64_C(1) << i;
        return mask;
}

static void print_indented(const char *s, const char *end, FILE *f) {
        for (; s < end; s += *s == '\n') {
                size_t n = strcspn(s, "\n");

                clean_line(f, "  %.*s", (int)n, s);
                s += n;
        }
}

/* Prints the sections that master `i` is the first to have: either those that others share, or its own. */
static void print_sections(const struct preview *p, size_t i, bool shared, FILE *f) {
        const uint64_t own = UINT64_C(1) << i;
        uint64_t heading = 0;

        for (const char *s = p->masters[i].differences; *s; s = section_end(s)) {
                uint64_t mask = holders_of(p, s);

                if (mask & (own - 1) || (mask != own) != shared)
                        continue;
                if (mask != heading) {
                        fputs("\non ", f);
                        preview_print_masters(p, heading = mask, f);
                        fputs(":\n", f);
                }
                print_indented(s, section_end(s), f);
        }
}

static void print_objects(const char *heading, const char *diff, FILE *f) {
        if (!diff || !*diff)
                return;
        fprintf(f, "\n%s:\n", heading);
        print_indented(diff, diff + strlen(diff), f);
}

/* Prints the diffs of the masters and of the add-ons. */
static void preview_print_diffs(const struct preview *p, FILE *f) {
        for (int shared = 1; shared >= 0; shared--)
                for (size_t i = 0; i < p->n_masters; i++)
                        print_sections(p, i, shared, f);
        print_objects("add-ons, updated last", p->addons, f);
        print_objects("manifests, applied afterwards", p->objects, f);
}

enum { NAMED = 50, NAMED_BRIEFLY = 5 }; /* workers; `-o json` has all */

/* ---- findings ---- */

static uint64_t masters_with(const struct preview *p, enum finding_level level, const char *text) {
        const char *other;
        uint64_t mask = 0;

        for (size_t i = 0; i < p->n_masters; i++)
                for (size_t at = 0; (other = finding_next(p->masters[i].findings, level, &at));)
                        mask |= strcmp(other, text) ? 0 : UINT64_C(1) << i;
        return mask;
}

static void print_finding(const struct preview *p, enum finding_level level, const char *text, uint64_t mask,
                          FILE *f) {
        fprintf(f, "%s: ", finding_levels[level]);
        preview_print_masters(p, mask, f);
        fputs(mask ? ": " : "", f);
        clean_print(f, text, true);
        fputc('\n', f);
}

static void print_findings(const struct preview *p, enum finding_level level, FILE *f) {
        const char *text;

        for (size_t i = 0; i < p->n_masters; i++)
                for (size_t at = 0; (text = finding_next(p->masters[i].findings, level, &at));) {
                        uint64_t mask = masters_with(p, level, text);

                        if (!(mask & ((UINT64_C(1) << i) - 1)))
                                print_finding(p, level, text, mask, f);
                }
        for (size_t at = 0; (text = finding_next(p->findings, level, &at));)
                print_finding(p, level, text, 0, f);
}

/* ---- parts that all changes have ---- */

static void print_route(const struct preview *p, FILE *f) {
        if (p->n_route == 0 && p->proposal && (p->proposal->adds_images || p->proposal->replaces_images))
                fprintf(f, "generation %lld stays current, and only images change\n",
                        (long long)p->generations[0].number);
        else if (p->n_route == 0)
                fprintf(f, "generation %lld is current, and there is nothing to change\n",
                        (long long)p->generations[0].number);
        for (size_t i = 1; i <= p->n_route; i++) {
                const struct preview_generation *from = &p->generations[i - 1], *to = &p->generations[i];

                fprintf(f, "generation %lld -> %lld", (long long)from->number, (long long)to->number);
                if (strcmp(from->kubernetes, to->kubernetes) != 0)
                        fprintf(f, ", Kubernetes %s -> %s", from->kubernetes, to->kubernetes);
                if (strcmp(from->etcd, to->etcd) != 0)
                        fprintf(f, ", etcd %s -> %s", from->etcd, to->etcd);
                if (*to->purpose)
                        fprintf(f, ": %s", to->purpose);
                else if (i < p->n_route && !p->generations[i + 1].follows_goal)
                        fputs(p->request.kind >= RECORD_UPGRADE
                                      ? ": intermediate etcd version, one member at a time"
                                      : ": the new address or name is served alongside the old one",
                              f);
                fputc('\n', f);
        }
}

void preview_print_workers(const struct preview_workers *all, FILE *f) {
        bool has_heading = false;

        for (size_t i = 0; i < all->n; i++) {
                if (all->v[i].syncs || !*all->v[i].action)
                        continue;
                if (!has_heading)
                        fputs("\nthese workers are not changed automatically. Run `triarch node enable` on "
                              "each, or do this after the rollout:\n",
                              f);
                has_heading = true;
                clean_line(f, "  %s (%s): %s", all->v[i].name, all->v[i].kubelet, all->v[i].action);
        }
}

/* Names the workers that sync and have the same changes as worker `first`, unless an earlier one has them. */
static void print_group(const struct preview_workers *all, size_t first, size_t named, FILE *f) {
        const char *changes = all->v[first].action;
        size_t n = 0, batch = all->batch;
        bool drains = false;

        for (size_t i = 0; i < all->n; i++) {
                if (!all->v[i].syncs || strcmp(all->v[i].action, changes) != 0)
                        continue;
                if (i < first)
                        return;
                drains |= all->v[i].drains;
                if (n++ < named)
                        fprintf(f, "%s%s", n > 1 ? ", " : "workers: ", all->v[i].name);
        }
        if (n > named)
                fprintf(f, " and %zu more", n - named);
        if (batch == 0) {
                fprintf(f, " will be skipped (%s)\n", changes);
                return;
        }
        fprintf(f, " will be %supdated (%s)", drains ? "drained and " : "", changes);
        if (n > 1 && batch > 1)
                fprintf(f, ", first one alone, then %zu at a time", batch);
        fputs(n > 1 && batch == 1 ? ", one at a time\n" : "\n", f);
}

/* Names the workers that will change by themselves, in one line for each kind of change. */
static void print_synced(const struct preview *p, bool brief, FILE *f) {
        for (size_t i = 0; i < p->workers.n && p->n_route > 0; i++)
                if (p->workers.v[i].syncs && *p->workers.v[i].action)
                        print_group(&p->workers, i, brief ? NAMED_BRIEFLY : NAMED, f);
}

static void print_images(const struct preview *p, FILE *f) {
        if (*p->images)
                clean_line(f, "images: %s", p->images);
}

static void print_rollback(const struct preview *p, FILE *f) {
        if (*p->rollback)
                clean_line(f, "rollback: %s", p->rollback);
}

/* ---- a configuration change ---- */

static void print_restarts(const struct preview_master *m, FILE *f) {
        clean_print(f, m->node, false);
        fputs(*m->restarts ? ": restarts " : ": no restarts", f);
        for (size_t i = 0; m->restarts[i]; i++) {
                fputs(i ? ", " : "", f);
                clean_print(f, m->restarts[i], false);
        }
        fputc('\n', f);
}

static void print_change(const struct preview *p, FILE *f) {
        print_route(p, f);
        print_images(p, f);
        for (size_t i = 0; i < p->n_masters; i++)
                if (p->masters[i].responded)
                        print_restarts(&p->masters[i], f);
        preview_print_diffs(p, f);
        print_synced(p, false, f);
        preview_print_workers(&p->workers, f);
        fputc('\n', f);
        print_findings(p, FINDING_NOTE, f);
        print_findings(p, FINDING_WARNING, f);
        print_findings(p, FINDING_ERROR, f); /* last, because the diff may be long */
        print_rollback(p, f);
}

/* ---- the table of versions ---- */

/* Adds one row for each kubelet version, because a cluster may have thousands of workers. */
static void add_workers(struct table *t, const struct preview_workers *all) {
        for (size_t i = 0; i < all->n; i++) {
                size_t first = 0, n = 0;

                while (strcmp(all->v[first].kubelet, all->v[i].kubelet) != 0)
                        first++;
                if (first < i)
                        continue;
                for (size_t k = i; k < all->n; k++)
                        n += !strcmp(all->v[k].kubelet, all->v[i].kubelet);
                if (n == 1)
                        table_cell(t, "%s (worker)", all->v[i].name);
                else
                        table_cell(t, "%zu workers", n);
                TABLE_CELLS(t, "", "", all->v[i].kubelet, "-");
        }
}

static void print_versions(const struct preview *p, FILE *f) {
        const struct preview_generation *goal = &p->generations[p->n_route];
        struct table t = { .columns = 5 };

        TABLE_CELLS(&t, "NODE", "API SERVER", "ETCD", "KUBELET", "RUNTIME");
        for (const struct preview_master *m = p->masters; m < p->masters + p->n_masters; m++)
                TABLE_CELLS(&t, m->node, m->api_server, m->etcd, m->kubelet, m->runtime);
        if (p->n_route > 0)
                TABLE_CELLS(&t, "masters afterwards", goal->kubernetes, goal->etcd, goal->kubernetes, "-");
        add_workers(&t, &p->workers);
        table_flush(&t, f);
}

/* ---- an upgrade ---- */

static void print_verdict(const struct preview *p, const struct preview_style *style, FILE *f) {
        const char *noun = p->request.kind == RECORD_UPGRADE ? "upgrade" : "downgrade";
        const char *from = p->generations[0].kubernetes, *to = p->generations[p->n_route].kubernetes;
        bool blocked = preview_errors(p) > 0;
        char time[STEP_TIME];

        if (!p->n_route)
                clean_line(f, "the cluster runs %s, and there is nothing to upgrade", from);
        else if (blocked)
                clean_line(f, "the %s from %s to %s is blocked", noun, from, to);
        else
                clean_line(f, "the %s from %s to %s can start: %zu steps, %s", noun, from, to,
                           json_array_size(p->steps), step_time_text(step_list_seconds(p->steps), time));
        print_findings(p, FINDING_ERROR, f);
        if (style->next && p->n_route)
                clean_line(f, "next: %s%s", blocked ? "fix the errors, then run " : "", style->next);
}

static void print_upgrade(const struct preview *p, const struct preview_style *style, FILE *f) {
        print_verdict(p, style, f);
        fputc('\n', f);
        print_versions(p, f);
        fputc('\n', f);
        if (p->n_route > 1)
                print_route(p, f);
        print_images(p, f);
        print_synced(p, style->brief, f);
        print_findings(p, FINDING_WARNING, f);
        if (!style->brief)
                print_findings(p, FINDING_NOTE, f);
        print_rollback(p, f);
        if (!style->brief)
                preview_print_workers(&p->workers, f);
        if (style->diff)
                preview_print_diffs(p, f);
}

void preview_print(const struct preview *p, const struct preview_style *style, FILE *f) {
        if (p->request.kind >= RECORD_UPGRADE)
                print_upgrade(p, style, f);
        else
                print_change(p, f);
}
