/* docs/configuration.md: its tables are those that read the configuration. TRIARCH_WRITE_DOCS=1 in the
 * environment writes them anew; the text around them is written by hand. */
#include "agent/base/error.h"
#include "agent/util/file.h"
#include "templates/versions.h"
#include "tests/unit/config_cases.h"
#include "tests/unit/config_rows.h"
#include "tests/unit/tmpdir.h"

#define PAGE "docs/configuration.md"

struct line {         /* of a table */
        char *fields; /* one or several that say the same */
        char *says;   /* the other columns */
        const char *key;
};
struct table {
        struct line v[ROWS_MAX];
        size_t n;
};

static char *format(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
static char *format(const char *fmt, ...) {
        char *text;
        va_list args;

        va_start(args, fmt);
        assert_true(vasprintf(&text, fmt, args) >= 0);
        va_end(args);
        return text;
}

/* The row of the other version of its kind. */
static const struct row *other_version(const struct rows *rows, const struct row *row) {
        for (size_t i = 0; i < rows->n; i++)
                if (rows->v[i].kind->old != row->kind->old &&
                    !strcmp(rows->v[i].kind->kind, row->kind->kind) && !strcmp(rows->v[i].path, row->path))
                        return &rows->v[i];
        return NULL;
}

static const char *only_in(const struct rows *rows, const struct row *row) {
        if (!strcmp(row->kind->kind, AGENT_KIND) || other_version(rows, row))
                return "";
        return row->kind->old ? " (v1beta3)" : " (v1beta4)";
}

static char *says(const struct rows *rows, const struct row *row) {
        const struct config_case *c = config_case_of(row->kind->kind, row->path);
        const struct field *f = row->field;
        const char *quote = f->def && *f->def ? "`" : "", *refused = "", *text = f->refused;

        if (!f->ops)
                refused = "**refused**: ";
        else if (f->ops == &op_only)
                refused = "**refused** unless it is the default: ";
        else
                text = c ? c->does : "";
        return format("| %s%s%s | %s%s%s |", quote, f->def ? f->def : "", quote, refused, text,
                      only_in(rows, row));
}

/* One line for fields that have the same name in several places and do the same there. */
static void add(struct table *t, const struct row *row, char *text) {
        const char *dot = strrchr(row->path, '.'), *key = dot ? dot + 1 : row->path;

        for (size_t i = 0; i < t->n; i++) {
                struct line *l = &t->v[i];
                char *before = l->fields;

                if (strcmp(l->key, key) != 0 || strcmp(l->says, text) != 0)
                        continue;
                l->fields = format("%s, `%s`", before, row->path);
                free(before);
                free(text);
                return;
        }
        t->v[t->n++] = (struct line){ format("`%s`", row->path), text, key };
}

/* What the InitConfiguration says of the same field, or the case says that it does. */
static bool is_as_in_init(const struct rows *rows, const struct row *row, const char *text) {
        const struct config_case *c = config_case_of(row->kind->kind, row->path);

        if (strcmp(row->kind->kind, JOIN_KIND) != 0)
                return false;
        for (size_t i = 0; i < rows->n; i++) {
                CLEANUP(freep) char *its = NULL;

                if (strcmp(rows->v[i].kind->kind, INIT_KIND) != 0 || strcmp(rows->v[i].path, row->path) != 0)
                        continue;
                its = says(rows, &rows->v[i]);
                if (!strcmp(its, text))
                        return true;
        }
        return c && !strcmp(c->does, "as in the InitConfiguration");
}

static void print_table(FILE *out, const struct rows *rows, const char *kind) {
        struct table t = { .n = 0 };

        for (size_t i = 0; i < rows->n; i++) {
                const struct row *row = &rows->v[i];
                char *text;

                if (strcmp(row->kind->kind, kind) != 0 || (row->kind->old && other_version(rows, row)))
                        continue;
                text = says(rows, row);
                if (is_as_in_init(rows, row, text))
                        free(text);
                else
                        add(&t, row, text);
        }
        fputs("| field | default | what it does |\n| --- | --- | --- |\n", out);
        for (size_t i = 0; i < t.n; i++) {
                fprintf(out, "| %s %s\n", t.v[i].fields, t.v[i].says);
                free(t.v[i].fields);
                free(t.v[i].says);
        }
}

static const char *kind_of(const char *heading) {
        static const char *const kinds[] = { CLUSTER_KIND, INIT_KIND, JOIN_KIND, AGENT_KIND };

        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                if (!strcmp(heading, kinds[i]))
                        return kinds[i];
        return NULL;
}

/* The page with the table below each kind's heading made anew. */
static char *with_tables(const struct rows *rows, char *page, size_t *ret_tables) {
        const char *kind = NULL;
        char *ret, *line;
        bool within = false;
        size_t size;
        FILE *out = open_memstream(&ret, &size);

        assert_non_null(out);
        while ((line = strsep(&page, "\n"))) {
                bool row = *line == '|';

                if (!strncmp(line, "## ", 3))
                        kind = kind_of(line + 3);
                if (kind && row && !within) {
                        print_table(out, rows, kind);
                        ++*ret_tables;
                }
                within = kind && row;
                if (!within)
                        fprintf(out, "%s%s", line, page ? "\n" : "");
        }
        fclose(out);
        return ret;
}

static void test_page_is_up_to_date(void **state) {
        CLEANUP(freep) struct rows *rows = calloc(1, sizeof *rows);
        CLEANUP(freep) char *have = NULL, *copy = NULL, *want = NULL;
        size_t size, tables = 0;

        (void)state;
        assert_non_null(rows);
        rows_make(rows);
        assert_int_equal(file_read(PAGE, 1 << 20, &have, &size), 0);
        assert_non_null(copy = strdup(have));
        want = with_tables(rows, copy, &tables);
        assert_int_equal(tables, 4);
        if (getenv("TRIARCH_WRITE_DOCS"))
                assert_int_equal(file_write(PAGE, 0644, (gid_t)-1, want, strlen(want), 0), 0);
        else if (strcmp(have, want) != 0)
                fail_msg(PAGE " is not up to date: TRIARCH_WRITE_DOCS=1 %s writes it", "test_config_page");
}

static void test_defaults_name_the_versions(void **state) {
        char versions[64];

        (void)state;
        snprintf(versions, sizeof versions, "v1.%u to v1.%u", tmpl_minor_first(), tmpl_minor_last());
        assert_non_null(strstr(config_defaults_text(), versions));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_page_is_up_to_date),
                cmocka_unit_test(test_defaults_name_the_versions),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
