/* Checks that the tables of docs/reference/configuration.md match the tables of the configuration reader. To
 * document a new field, add the row "| `PATH` | MEANING |" to the page, and run with TRIARCH_WRITE_DOCS=1. */
#include "agent/state/generation/fields.h"
#include "tests/unit/config_reference.h"
#include "tests/unit/config_rows.h"

/* Collects every field of both API versions, including the fields of list items and map values. */
static void collect(struct rows *rows, const struct config_kind *kind, const struct field *table,
                    const char *prefix) {
        for (const struct field *f = table; f->key; f++) {
                char path[128], below[136];

                if (f->ops == &op_ignore || !*f->key)
                        continue;
                assert_true(snprintf(path, sizeof path, "%s%s", prefix, f->key) < (int)sizeof path);
                assert_true(rows->n < ROWS_MAX);
                if (!row_is_group(f))
                        rows_add(rows, kind, f, path);
                snprintf(below, sizeof below, "%s%s.", path,
                         row_is_group(f)       ? ""
                         : f->ops == &op_keyed ? ".*"
                                               : "[]");
                if (f->sub)
                        collect(rows, kind, f->ops == &op_keyed ? f->sub + 1 : f->sub, below);
        }
}

static struct rows *rows_of(const char *kind) {
        struct rows *rows = calloc(1, sizeof *rows);

        assert_non_null(rows);
        for (const struct config_kind *k = config_kinds; k->kind; k++)
                if (!strcmp(k->kind, kind))
                        collect(rows, k, k->fields, "");
        return rows;
}

static const struct row *find(const struct rows *rows, const char *path, bool old) {
        for (size_t i = 0; i < rows->n; i++)
                if (rows->v[i].kind->old == old && !strcmp(rows->v[i].path, path))
                        return &rows->v[i];
        return NULL;
}

/* Tells whether another row documents the field: that of v1beta4, of the InitConfiguration, or of the first
 * list with the same items. */
static bool is_repeated(const struct rows *rows, const struct rows *init, const struct row *row) {
        const struct row *inherited = row->kind->join ? find(init, row->path, false) : NULL;

        if (row->kind->old && find(rows, row->path, false))
                return true;
        if (inherited && inherited->field->check == row->field->check && strcmp(row->path, "dryRun") != 0)
                return true;
        for (const struct row *before = rows->v; before < row; before++)
                if (before->field == row->field)
                        return true;
        return false;
}

static const char *only_in(const struct rows *rows, const struct row *row) {
        if (!strcmp(row->kind->kind, AGENT_KIND) || strchr(row->path, '[') ||
            find(rows, row->path, !row->kind->old))
                return "";
        return row->kind->old ? " (v1beta3)" : " (v1beta4)";
}

/* Tells whether a running cluster can change the field. The fields of an item follow their list. */
static const char *changeable(const struct rows *rows, const struct row *row) {
        char path[sizeof row->path];
        const struct field *f;

        snprintf(path, sizeof path, "%.*s", (int)strcspn(row->path, "["), row->path);
        f = find(rows, path, row->kind->old)->field;
        if (row->kind->join || f->once)
                return "one run";
        if (!strcmp(path, "kubernetesVersion"))
                return "upgrade";
        if (f->own && strcmp(path, "patches.directory") != 0) /* patches become part of the generation */
                return "per node";
        return field_fixed(path) ? "no" : "yes";
}

static void print_default(FILE *out, const struct field *f) {
        if (f->required)
                fputs("required", out);
        else if (f->def && *f->def)
                fprintf(out, "`%s`", f->def);
        else if (f->ops == &op_bool && strcmp(f->key, "enabled") != 0 &&
                 strcmp(f->key, "etcdAutoRepair") != 0 &&
                 strcmp(f->key, "networkPolicies") != 0) /* their defaults are derived */
                fputs("`false`", out);
}

static void print_field(FILE *out, const char *page, const struct rows *rows, const struct row *row) {
        char allowed[CELL], meaning[CELL];

        if (!meaning_of(page, row->kind->kind, row->path, meaning))
                fail_msg(CONFIG_PAGE " does not describe %s of %s", row->path, row->kind->kind);
        fprintf(out, "| `%s` | %s%s | ", row->path, value_type_of(row->field)->name, only_in(rows, row));
        print_default(out, row->field);
        fprintf(out, " | %s | %s | %s |\n", allowed_values(row->field, allowed), changeable(rows, row),
                meaning);
}

static void print_refused(FILE *out, const struct row *row) {
        const struct field *f = row->field;

        fprintf(out, "| %s | `%s` | ", row->kind->kind, row->path);
        if (f->ops)
                fprintf(out, "any value but `%s` |\n", f->def);
        else
                fputs("always |\n", out);
}

struct table {
        FILE *out;
        char *text;
        size_t size;
};

static void table_begin(struct table *t, const char *head) {
        assert_non_null(t->out = open_memstream(&t->text, &t->size));
        fprintf(t->out, "%s\n|", head);
        for (const char *s = head + 1; (s = strchr(s, '|')); s++)
                fputs(" --- |", t->out);
        fputc('\n', t->out);
}

static void table_end(struct table *t, char **page, const char *heading) {
        assert_int_equal(fclose(t->out), 0);
        doc_set_table(page, heading, t->text);
        free(t->text);
}

static void render_kind(char **page, const char *kind, FILE *refused) {
        CLEANUP(freep) struct rows *rows = rows_of(kind), *init = rows_of(INIT_KIND);
        struct table fields;

        table_begin(&fields, "| Field | Type | Default | Allowed values | Can change | Meaning |");
        for (const struct row *row = rows->v; row < rows->v + rows->n; row++) {
                if (is_repeated(rows, init, row))
                        continue;
                if (row->field->refused) {
                        print_refused(refused, row);
                        continue;
                }
                print_field(fields.out, *page, rows, row);
        }
        table_end(&fields, page, kind);
}

static void test_page_is_up_to_date(void **state) {
        static const char *const kinds[] = { AGENT_KIND, CLUSTER_KIND, INIT_KIND, JOIN_KIND };
        CLEANUP(freep) char *page = doc_read(CONFIG_PAGE);
        struct table refused;

        (void)state;
        table_begin(&refused, "| Kind | Field | Refused |");
        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                render_kind(&page, kinds[i], refused.out);
        for (const struct config_kind *k = config_kinds; k->kind; k++) {
                assert_non_null(strstr(page, k->api_version));
                assert_true(k->refused || strstr(page, k->kind));
                if (k->refused)
                        fprintf(refused.out, "| %s | the whole document | always |\n", k->kind);
        }
        table_end(&refused, &page, "Refused fields");
        doc_expect(CONFIG_PAGE, page);
}

static void test_listed_values_are_accepted(void **state) {
        (void)state;
        for (const struct syntax *s = syntaxes; s < syntaxes + ARRAY_SIZE(syntaxes); s++)
                for (const char *const *word = s->words; word && *word; word++)
                        assert_null(s->check(*word));
}

static void test_defaults_name_the_versions(void **state) {
        char versions[64];

        (void)state;
        snprintf(versions, sizeof versions, "v1.%u or later", tmpl_minor_first());
        assert_non_null(strstr(config_defaults_text(), versions));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_page_is_up_to_date),
                cmocka_unit_test(test_listed_values_are_accepted),
                cmocka_unit_test(test_defaults_name_the_versions),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
