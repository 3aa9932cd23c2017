#include "agent/base/common/opt_front.h"
#include "agent/base/common/opt.h"
#include <errno.h>

static bool is_flag(const char *word) {
        return !strcmp(word, "--help") || !strcmp(word, "-h") || !strcmp(word, "--version");
}

/* Returns the number of words in a common option: two for "--root DIR", one for "--root=DIR" and "-v5".
 * Returns 0 for any other option. `next` is the following word, or NULL. */
static int words_of(const char *word, const char *next) {
        static const char *const names[] = { "--root", "--rootfs", "--output", "--v", "-o", "-v" };

        if (!strcmp(word, "-v") || !strcmp(word, "--v"))
                return opt_is_level(next) ? 2 : 1;
        if (!strcmp(word, "--verbose"))
                return 1;
        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
                size_t n = strlen(names[i]);

                if (!strcmp(word, names[i]))
                        return 2;
                if (!strncmp(word, names[i], n) && (word[n] == '=' || n == 2))
                        return 1;
        }
        return 0;
}

/* Finds the command. The options before it are argv[1] to argv[*ret_end - 1]. */
static int find_command(int argc, char **argv, int *ret_end, struct error *e) {
        int i = 1, n;

        for (; i < argc && argv[i][0] == '-' && !is_flag(argv[i]); i += n) {
                n = words_of(argv[i], i + 1 < argc ? argv[i + 1] : NULL);
                if (!n)
                        return error_at(
                                e, argv[i], 0, 0,
                                "not a global option. Put it after the command, or see `triarch --help`");
                if (i + n > argc)
                        return error_at(e, argv[i], 0, 0, "this option requires a value");
        }
        *ret_end = i;
        return 0;
}

int opt_front(int argc, char **argv, char ***ret, int *ret_n, struct error *e) {
        int begin = 1, words, n = 0, r = find_command(argc, argv, &begin, e);
        char **out;

        if (r < 0)
                return r;
        if (!(out = calloc((size_t)argc + 1, sizeof(*out)))) {
                error_set(e, EXIT_FAILED, "out of memory");
                return -ENOMEM;
        }
        out[n++] = argv[0];
        for (words = begin; words < argc && (argv[words][0] != '-' || is_flag(argv[words])); words++)
                out[n++] = argv[words];
        for (int i = 1; i < begin; i++)
                out[n++] = argv[i];
        for (int i = words; i < argc; i++)
                out[n++] = argv[i];
        *ret = out;
        *ret_n = n;
        return 0;
}
