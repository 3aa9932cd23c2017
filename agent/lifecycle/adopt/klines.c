#include "agent/lifecycle/adopt/klines.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/macros.h"

enum { MAX_DEPTH = 64, MAX_STEPS = 1 << 13, MAX_LINE = 1 << 16, STEP_BYTES = 64 };

struct expansion {
        struct klines *k;
        const char *file;
        unsigned line;
        FILE *out;
        struct error *e;
};

static bool is_blank(char c) {
        return c == ' ' || c == '\t' || c == '\r';
}

static size_t name_size(const char *s) {
        return strspn(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");
}

static int unsupported(const struct expansion *x, const char *what) {
        return error_at(x->e, x->file, x->line, 0,
                        "only keepalived can expand the expression after \"%s\". Specify a file without it "
                        "with --keepalived-conf",
                        what);
}

static int expansion_too_large(const struct expansion *x) {
        return error_at(x->e, x->file, x->line, 0,
                        "parameter expansion on this line is too large or too deeply nested");
}

static int no_memory(const struct expansion *x) {
        return error_memory(x->e);
}

/* ---- parameters ---- */

static int define(struct expansion *x, const char *name, size_t n, const char *value) {
        struct klines *k = x->k;
        size_t i = 0, size = strlen(value);

        while (size > 0 && is_blank(value[size - 1]))
                size--;
        while (i < k->n && (strncmp(k->names[i], name, n) != 0 || k->names[i][n]))
                i++;
        if (i == KLINES_MAX_PARAMETERS)
                return error_at(x->e, x->file, x->line, 0, "too many parameters: the limit is %d",
                                KLINES_MAX_PARAMETERS);
        if (i == k->n) {
                if (!(k->names[i] = strndup(name, n)))
                        return no_memory(x);
                k->n++;
        }
        free(k->values[i]);
        k->values[i] = strndup(value, size);
        return k->values[i] ? 0 : no_memory(x);
}

/* Returns the value of the "$NAME" or "${NAME}" at s, with the length of that reference in *ret_size.
 * Returns NULL if it is undefined and must be left as it is. `own` is the buffer for a computed value. */
static const char *value_of(const struct expansion *x, const char *s, size_t *ret_size, char own[PATH_MAX]) {
        bool braces = s[1] == '{';
        const char *name = s + 1 + braces, *slash = strrchr(x->file, '/');
        size_t n = name_size(name);

        *ret_size = 1 + n + (braces ? 2 : 0);
        if (n == 0 || (braces ? name[n] != '}' : name[n] && !is_blank(name[n]) && name[n] != KLINES_BREAK))
                return NULL;
        for (size_t i = 0; i < x->k->n; i++)
                if (!strncmp(x->k->names[i], name, n) && !x->k->names[i][n])
                        return x->k->values[i];
        if (n == 9 && !strncmp(name, "_INSTANCE", n))
                return x->k->id;
        if (n != 4 || strncmp(name, "_PWD", n) != 0)
                return NULL;
        snprintf(own, PATH_MAX, "%.*s", slash ? (int)(slash - x->file) : 0, x->file);
        return own;
}

/* Replaces the first parameter in the line. *ret is NULL if there is none. */
static int substitute(struct expansion *x, const char *line, char **ret) {
        char own[PATH_MAX];

        *ret = NULL;
        for (const char *s = strchr(line, '$'); s; s = strchr(s + 1, '$')) {
                size_t size = 0;
                const char *value = value_of(x, s, &size, own);

                if (!strncmp(s, "${_RANDOM", 9))
                        return unsupported(x, "$");
                if (!value)
                        continue;
                if (strlen(line) + strlen(value) > MAX_LINE)
                        return expansion_too_large(x);
                return asprintf(ret, "%.*s%s%s", (int)(s - line), line, value, s + size) < 0 ? no_memory(x)
                                                                                             : 0;
        }
        return 0;
}

/* ---- lines ---- */

/* Returns the text after "@ID" if the condition is true, or else NULL. */
static const char *condition(struct expansion *x, const char *s) {
        bool not = s[1] == '^';
        const char *id = s + 1 + not;
        size_t n = strcspn(id, " \t\r\v");
        bool same = strlen(x->k->id) == n && !strncmp(x->k->id, id, n);

        if (!x->k->line) {
                x->k->line = x->line;
                x->k->file = strdup(x->file);
        }
        return same != not ? id + n : NULL;
}

static int put_line(struct expansion *x, const char *line, unsigned depth);

/* Expands a multi-line value. Each line has its own conditions, definitions and parameters. */
static int put_lines(struct expansion *x, char *lines, unsigned depth) {
        int r = 0;

        for (char *line = lines, *next; r == 0 && line; line = next) {
                if ((next = strchr(line, KLINES_BREAK)))
                        *next++ = '\0';
                r = put_line(x, line, depth);
                if (next)
                        fputc(KLINES_BREAK, x->out);
        }
        return r;
}

static int put_line(struct expansion *x, const char *line, unsigned depth) {
        CLEANUP(freep) char *replaced = NULL;
        const char *s = line;
        size_t n;
        int r;

        if (depth > 0)
                x->k->steps += 1 + (unsigned)(strlen(line) / STEP_BYTES);
        if (depth > MAX_DEPTH || x->k->steps > MAX_STEPS)
                return expansion_too_large(x);
        while (is_blank(*s))
                s++;
        if (*s == '@')
                return (s = condition(x, s)) ? put_line(x, s, depth + 1) : 0;
        if (*s == '~' && !strncmp(s, "~SEQ", 4))
                return unsupported(x, "~");
        n = *s == '$' ? name_size(s + 1) : 0;
        if (n > 0 && s[1 + n] == '=')
                return define(x, s + 1, n, s + 2 + n);
        if (*s == '#' || *s == '!')
                return 0;
        if ((r = substitute(x, s, &replaced)) < 0)
                return r;
        if (replaced)
                return put_lines(x, replaced, depth + 1);
        return fputs(s, x->out) < 0 ? no_memory(x) : 0;
}

/* Cuts the next line from the text, without its line break. A definition continues after a trailing
 * backslash. *ret_breaks is the number of line breaks consumed, which is 0 if the text ends without one. */
static char *cut_line(struct klines_source *s, unsigned *ret_breaks) {
        char *line = s->text, *at = line;
        bool defines = strchr("$@", line[strspn(line, " \t")]) != NULL;

        for (*ret_breaks = 0;;) {
                size_t n = strcspn(at, "\n"), last = n;
                bool ended = at[n] == '\n';

                while (last > 0 && is_blank(at[last - 1]))
                        last--;
                *ret_breaks += ended;
                s->text = at + n + ended;
                if (!defines || !ended || last == 0 || at[last - 1] != '\\') {
                        at[n] = '\0';
                        return line;
                }
                at[last - 1] = ' ';
                at[n] = KLINES_BREAK;
                at += n + 1;
        }
}

/* Tells whether a line needs no expansion, which is the common case. */
static bool is_plain(const char *line, size_t n) {
        return !memchr(line, '$', n) && !strchr("@~", line[strspn(line, " \t\r")]);
}

int klines_next(struct klines *k, struct klines_source *s, const char **ret, size_t *ret_size,
                struct error *e) {
        struct expansion x = { .k = k, .file = s->file, .line = s->line + 1, .e = e };
        unsigned breaks;
        size_t n = 0;
        char *line;
        int r;

        free(TAKE_PTR(s->made));
        if (!*s->text)
                return 0;
        n = strcspn(s->text, "\n");
        if (is_plain(s->text, n)) {
                *ret = s->text;
                *ret_size = n + (s->text[n] == '\n');
                s->line += s->text[n] == '\n';
                s->text += *ret_size;
                return 1;
        }
        line = cut_line(s, &breaks);
        s->line += breaks;
        if (!(x.out = open_memstream(&s->made, &n)))
                return no_memory(&x);
        r = put_line(&x, line, 0);
        while (breaks-- > 0)
                fputc('\n', x.out);
        if (fclose(x.out) != 0 && r == 0)
                r = no_memory(&x);
        *ret = s->made;
        *ret_size = n;
        return r < 0 ? r : 1;
}

void klines_done(struct klines *k) {
        for (size_t i = 0; i < k->n; i++) {
                free(k->names[i]);
                free(k->values[i]);
        }
        free(k->file);
}

/* ---- the configuration ID ---- */

enum { FILE_MAX = 1 << 16 };

/* Finds the value of -i or --config-id in the service's options file, as used by Debian and Red Hat. */
static bool find_option(const char *text, char out[KLINES_ID_SIZE]) {
        static const char *const options[] = { "--config-id=", "--config-id ", "-i " };

        for (const char *line = text; *line; line += strcspn(line, "\n"), line += *line == '\n') {
                size_t size = strcspn(line, "\n");

                for (size_t i = 0; *line != '#' && i < ARRAY_SIZE(options); i++) {
                        const char *at = memmem(line, size, options[i], strlen(options[i]));
                        const char *value = at ? at + strlen(options[i]) : NULL;

                        if (!at || (at > line && !strchr(" \t\"'=", at[-1])))
                                continue;
                        value += strspn(value, " ");
                        snprintf(out, KLINES_ID_SIZE, "%.*s", (int)strcspn(value, " \t\r\n\"'"), value);
                        return true;
                }
        }
        return false;
}

static bool read_text(const char *root, const char *file, char **ret) {
        return root_load(root, file, FILE_MAX, ret, NULL) == 0;
}

void klines_id(const char *root, char out[KLINES_ID_SIZE]) {
        static const char *const files[] = { "/etc/default/keepalived", "/etc/sysconfig/keepalived" };
        CLEANUP(freep) char *host = NULL;

        *out = '\0';
        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                CLEANUP(freep) char *text = NULL;

                if (read_text(root, files[i], &text) && find_option(text, out))
                        return;
        }
        if (is_offline_root(root) && read_text(root, "/etc/hostname", &host))
                snprintf(out, KLINES_ID_SIZE, "%.*s", (int)strcspn(host, " \r\n"), host);
        else
                gethostname(out, KLINES_ID_SIZE - 1);
        out[strcspn(out, ".")] = '\0';
}
