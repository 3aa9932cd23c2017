/* The command tree is complete and consistent, and the documents that are generated from it are up to date.
 * To regenerate packaging/triarch.8 and docs/reference/commands.md, run this in the source root:
 *
 *     TRIARCH_WRITE_DOCS=1 build/dev/tests/test_manual
 *
 * tests/package/test_help.sh checks that the program accepts every listed option. */
#include "tests/unit/cli/reference.h"
#include <ctype.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

enum { WORDS_MAX = 32, TEXT_MAX = 256 * 1024 };

static const char page_file[] = "packaging/triarch.8", reference_file[] = "docs/reference/commands.md";

static char *read_file(const char *path) {
        CLEANUP(fclosep) FILE *f = fopen(path, "re");
        char *text = calloc(1, TEXT_MAX);

        if (!f || !text)
                abort();
        assert_true(fread(text, 1, TEXT_MAX, f) < TEXT_MAX);
        return text;
}

static void expect_file(const char *path, const char *expected) {
        CLEANUP(freep) char *found = NULL;

        if (getenv("TRIARCH_WRITE_DOCS")) {
                CLEANUP(fclosep) FILE *f = fopen(path, "we");

                assert_true(f && fputs(expected, f) >= 0);
        }
        found = read_file(path);
        if (strcmp(found, expected) != 0)
                fail_msg("%s is out of date. Run this test with TRIARCH_WRITE_DOCS=1", path);
}

static void test_reference_is_current(void **state) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *f = open_memstream(&text, &size);

        (void)state;
        assert_non_null(f);
        reference_markdown(f);
        fclose(f);
        expect_file(reference_file, text);
}

static void test_page_is_current(void **state) {
        CLEANUP(freep) char *page = read_file(page_file), *text = NULL;
        const char *begin = strstr(page, ".\\\" BEGIN GENERATED"), *end = strstr(page, ".\\\" END GENERATED");
        size_t size;
        FILE *f = open_memstream(&text, &size);

        (void)state;
        if (!f || !begin || !end)
                abort();
        fprintf(f, "%.*s\n", (int)(begin - page + strcspn(begin, "\n")), page);
        reference_roff(f);
        fputs(end, f);
        fclose(f);
        expect_file(page_file, text);
}

/* Covers the hand-written sections and the descriptions, which are not derived from the option tables. */
static void test_page_names_only_existing_options(void **state) {
        CLEANUP(freep) char *page = read_file(page_file);
        size_t count = 0;

        (void)state;
        for (const char *p = page; (p = strstr(p, "\\-\\-"));) {
                char name[64] = "";
                size_t n = 0;

                for (p += 4; n + 1 < sizeof name && (islower((unsigned char)*p) || !strncmp(p, "\\-", 2));
                     p++) {
                        p += *p == '\\';
                        name[n++] = *p;
                }
                if (n && !tree_option(&tree_root, name) && !tree_option_in(tree_common, name) &&
                    strcmp(name, tree_help_option.name) != 0)
                        fail_msg("triarch.8 mentions --%s, which no command has", name);
                count++;
        }
        assert_true(count > 100);
}

static bool is_listed(const struct command *c, const char *word) {
        for (const struct command_option *o = c->options; o && o->name; o++)
                if (word[1] == '-' ? !strcmp(word + 2, o->name) : word[1] == o->short_name && !word[2])
                        return true;
        return false;
}

/* Checks the triarch command in one line of an example of `owner`. */
static void check_example(const struct command *owner, const char *line) {
        const char *start = strstr(line, "triarch ");
        char copy[256], *words[WORDS_MAX], *rest = copy, *word;
        struct tree_position at;
        int n = 0;

        if (!start) {
                fail_msg("the example \"%s\" does not run triarch", line);
                return;
        }
        start += strlen("triarch ");
        snprintf(copy, sizeof copy, "%.*s", (int)strcspn(start, ">|)"), start);
        while (n < WORDS_MAX && (word = strsep(&rest, " ")) && strcmp(word, "--") != 0)
                if (*word)
                        words[n++] = word;
        at = tree_walk(&tree_root, words, n);
        if (!at.command->usage || at.pending ||
            (owner->usage ? at.command != owner : !tree_is_child(owner, at.command)))
                fail_msg("\"%s\" is not a complete `triarch %s` command", line, owner->path);
        for (int i = 0; i < n; i++)
                if (words[i][0] == '-' && words[i][1] && !is_listed(at.command, words[i]))
                        fail_msg("\"%s\" uses %s, which its help does not list", line, words[i]);
}

static void test_every_command_has_valid_examples(void **state) {
        size_t commands = 0;

        (void)state;
        for (const struct command *c = tree_next(&tree_root); c; c = tree_next(c), commands++) {
                char copy[1024], *rest = copy;
                const char *comment;

                if (c->internal && !c->summary) {
                        assert_true(c->description && !c->examples);
                        continue;
                }
                if (!c->summary || !c->description || !c->examples)
                        fail_msg("`triarch %s` needs a summary, a description and an example", c->path);
                assert_true(snprintf(copy, sizeof copy, "%s", c->examples) < (int)sizeof copy);
                while ((comment = strsep(&rest, "\n"))) {
                        const char *line = strsep(&rest, "\n");

                        if (*comment != '#' || !line)
                                fail_msg("each example of `triarch %s` must be a comment and a command",
                                         c->path);
                        else
                                check_example(c, line);
                }
        }
        assert_true(commands > 60);
}

/* The parser uses the first definition of an option below a top-level command for all its subcommands. */
static void test_subcommands_agree_on_their_options(void **state) {
        const struct command *top = &tree_root;

        (void)state;
        for (const struct command *c = tree_next(&tree_root); c; c = tree_next(c)) {
                if (tree_is_child(&tree_root, c))
                        top = c;
                assert_true((c == top) == (c->run != NULL));
                for (const struct command_option *o = c->options; o && o->name; o++) {
                        const struct command_option *first = tree_option(top, o->name);

                        if (!first || first->type != o->type || first->short_name != o->short_name ||
                            tree_option_in(c->options, o->name) != o || (o->type == OPT_FLAG) != !o->arg)
                                fail_msg("--%s of `triarch %s` is inconsistent or listed twice", o->name,
                                         c->path);
                }
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_every_command_has_valid_examples),
                cmocka_unit_test(test_subcommands_agree_on_their_options),
                cmocka_unit_test(test_reference_is_current),
                cmocka_unit_test(test_page_is_current),
                cmocka_unit_test(test_page_names_only_existing_options),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
