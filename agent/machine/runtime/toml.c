#include "agent/machine/runtime/toml.h"
#include "agent/base/util/file.h"
#include "agent/base/util/macros.h"
#include "agent/machine/runtime/toml_scan.h"
#include <ctype.h>
#include <errno.h>

static int refuse(struct toml_error *e, unsigned line, const char *what) {
        e->line = line;
        snprintf(e->what, sizeof e->what, "%s", what);
        return -EINVAL;
}

static size_t path_length(const char *const *path) {
        size_t n = 0;

        while (path[n])
                n++;
        return n;
}

/* A statement that prevents adding a setting. */
enum obstacle { OBSTACLE_NONE, OBSTACLE_ARRAY, OBSTACLE_INLINE_TABLE, OBSTACLE_VALUE, OBSTACLE_DOTTED_KEYS };

/* The result of searching the whole text for a setting. */
struct found {
        size_t value, value_size;      /* size 0: the setting is absent */
        unsigned line;                 /* line of the value */
        unsigned below;                /* first line with content below the path; 0: none */
        size_t table_end, table_begin; /* offsets of its table's header line; both 0: none */
        bool under;                    /* the path is a table, explicitly or implicitly */
        enum obstacle obstacle;
        unsigned obstacle_line;
};

static int refuse_obstacle(const struct found *f, struct toml_error *e) {
        static const char *const texts[] = {
                [OBSTACLE_ARRAY] = "the setting is in an array of tables",
                [OBSTACLE_INLINE_TABLE] = "the setting is in an inline table; rewrite it as a [table]",
                [OBSTACLE_VALUE] = "this key holds a value, not a table",
                [OBSTACLE_DOTTED_KEYS] = "the setting's table uses dotted keys; rewrite it as a [table]",
        };

        return refuse(e, f->obstacle_line, texts[f->obstacle]);
}

static int see_pair(struct found *f, const struct toml_place *p, const struct toml_statement *s,
                    const char *const *path, const char *text, struct toml_error *e) {
        size_t k = toml_common(&p->full, path), n = path_length(path);

        if (p->array) {
                if (toml_common(&p->table, path) == p->table.n && p->table.n < n) {
                        f->obstacle_line = s->line;
                        f->obstacle = OBSTACLE_ARRAY;
                }
                return 0;
        }
        if (k == n && p->full.n > n) {
                f->under = true;
                f->below = f->below ? f->below : s->line;
        }
        if (k == p->full.n && k < n) {
                f->obstacle_line = s->line;
                f->obstacle = text[s->value] == '{' ? OBSTACLE_INLINE_TABLE : OBSTACLE_VALUE;
        } else if (s->dotted && n - 1 > p->table.n && p->full.n >= n && k >= n - 1) {
                f->obstacle_line = s->line;
                f->obstacle = OBSTACLE_DOTTED_KEYS;
        }
        if (k != n || p->full.n != n)
                return 0;
        if (f->value_size)
                return refuse(e, s->line, "the setting is defined twice");
        f->line = s->line;
        f->value = s->value;
        f->value_size = s->value_size;
        return 0;
}

static void see_table(struct found *f, const struct toml_statement *s, const char *const *path, size_t n) {
        size_t k = toml_common(&s->key, path);

        if (k == n)
                f->under = true;
        if (k == n && s->key.n > n && !f->below)
                f->below = s->line;
        if (k + 1 == n && s->key.n == k && s->kind == TOML_TABLE && !f->table_end) {
                f->table_begin = s->begin;
                f->table_end = s->end;
        }
        if (s->kind == TOML_ARRAY_TABLE && k == s->key.n && k < n) {
                f->obstacle_line = s->line;
                f->obstacle = OBSTACLE_ARRAY;
        }
}

static int find(const char *text, size_t size, const char *const *path, struct found *f,
                struct toml_error *e) {
        struct toml_cursor c = { .s = text, .n = size, .line = 1 };
        struct toml_place p = { 0 };
        struct toml_statement s;
        size_t n = path_length(path);
        int r;

        *f = (struct found){ 0 };
        for (;;) {
                if ((r = toml_next(&c, &s, e)) < 0 || (r = toml_enter(&p, &s, e)) < 0)
                        return r;
                if (s.kind == TOML_END)
                        return 0;
                if (s.kind != TOML_PAIR)
                        see_table(f, &s, path, n);
                else if ((r = see_pair(f, &p, &s, path, text, e)) < 0)
                        return r;
        }
}

int toml_get(const char *text, size_t size, const char *const *path, const char **ret, size_t *ret_size,
             struct toml_error *e) {
        struct found f;
        int r = find(text, size, path, &f, e);

        if (r < 0)
                return r;
        if (!f.value_size)
                return f.obstacle == OBSTACLE_INLINE_TABLE ? refuse_obstacle(&f, e) : 0;
        *ret = text + f.value;
        *ret_size = f.value_size;
        e->line = f.line;
        return 1;
}

/* Matches "{}" and "{ }". */
static bool is_empty_table(const char *v, size_t n) {
        size_t i = 1;

        while (i < n && strchr(" \t", v[i]))
                i++;
        return *v == '{' && i < n && v[i] == '}';
}

int toml_below(const char *text, size_t size, const char *const *path, struct toml_error *e) {
        struct found f;
        int r = find(text, size, path, &f, e);

        if (r < 0)
                return r;
        if (!f.below && f.obstacle == OBSTACLE_INLINE_TABLE)
                return refuse_obstacle(&f, e);
        if (!f.below && f.value_size && !is_empty_table(text + f.value, f.value_size))
                f.below = f.line;
        e->line = f.below;
        return f.below > 0;
}

int toml_has(const char *text, size_t size, const char *const *path, struct toml_error *e) {
        struct found f;
        int r = find(text, size, path, &f, e);

        return r < 0 ? r : f.under || f.value_size > 0;
}

int toml_get_string(const char *text, size_t size, const char *const *path, char **ret,
                    struct toml_error *e) {
        const char *v;
        size_t n;
        int r = toml_get(text, size, path, &v, &n, e);

        if (r <= 0)
                return r;
        if (n < 2 || (*v != '"' && *v != '\'') || v[n - 1] != *v || (n >= 6 && v[1] == *v) ||
            (*v == '"' && memchr(v, '\\', n)))
                return refuse(e, 0, "the value is not a single-line string without escapes");
        *ret = strndup(v + 1, n - 2);
        return *ret ? 1 : -ENOMEM;
}

/* Wipes the old text, because it may contain passwords. */
void toml_replace(char **text, size_t *size, char *with, size_t with_size) {
        secret_free_bytes(*text, *size);
        *text = with;
        *size = with_size;
}

/* Replaces text[begin..end) with `with`. */
static int splice(char **text, size_t *size, size_t begin, size_t end, const char *with) {
        size_t n = strlen(with), rest = *size - end;
        char *out = malloc(begin + n + rest + 1);

        if (!out)
                return -ENOMEM;
        memcpy(out, *text, begin);
        memcpy(out + begin, with, n);
        memcpy(out + begin + n, *text + end, rest);
        out[begin + n + rest] = '\0';
        toml_replace(text, size, out, begin + n + rest);
        return 1;
}

static bool bare(const char *s) {
        bool ok = *s;

        for (; *s; s++)
                ok &= isalnum((unsigned char)*s) || *s == '_' || *s == '-';
        return ok;
}

char *toml_quote(const char *s) {
        char *out = malloc(6 * strlen(s) + 3), *o = out;

        if (!out)
                return NULL;
        *o++ = '"';
        for (; *s; s++) {
                if (*s == '"' || *s == '\\')
                        *o++ = '\\';
                if ((unsigned char)*s < ' ' || *s == 0x7f)
                        o += snprintf(o, 7, "\\u%04x", (unsigned char)*s);
                else
                        *o++ = *s;
        }
        *o++ = '"';
        *o = '\0';
        return out;
}

static int put_key(FILE *f, const char *part) {
        CLEANUP(freep) char *quoted = bare(part) ? NULL : toml_quote(part);

        if (!bare(part) && !quoted)
                return -ENOMEM;
        fputs(quoted ? quoted : part, f);
        return 0;
}

/* Returns the line ending that the text uses, so that a CRLF file stays one. */
static const char *line_end(const char *text, size_t size) {
        const char *s = memchr(text, '\n', size);

        return s && s > text && s[-1] == '\r' ? "\r\n" : "\n";
}

static int put_setting(FILE *f, const char *indent, const char *key, const char *value, const char *end) {
        int r;

        fputs(indent, f);
        r = put_key(f, key);
        fprintf(f, " = %s%s", value, end);
        return r;
}

/* Inserts the setting on the line after its table's header, indented by two more columns. */
static int add_to_table(char **text, size_t *size, const struct found *f, const char *const *path,
                        const char *value) {
        CLEANUP(freep) char *line = NULL;
        const char *end = line_end(*text, *size);
        size_t k = 0, n = path_length(path), unused;
        bool broken = f->table_end && (*text)[f->table_end - 1] != '\n';
        FILE *out = open_memstream(&line, &unused);
        char indent[64] = "";
        int r;

        if (!out)
                return -ENOMEM;
        while (n > 1 && k + 5 < sizeof indent && strchr(" \t", (*text)[f->table_begin + k]))
                k++;
        if (n > 1)
                snprintf(indent, sizeof indent, "%s%.*s  ", broken ? end : "", (int)k,
                         *text + f->table_begin);
        r = put_setting(out, indent, path[n - 1], value, end);
        if (fclose(out) != 0 || r < 0)
                return -ENOMEM;
        return splice(text, size, f->table_end, f->table_end, line);
}

static int add_table(char **text, size_t *size, const char *const *path, const char *value) {
        CLEANUP(freep) char *lines = NULL;
        bool broken = *size > 0 && (*text)[*size - 1] != '\n';
        const char *end = line_end(*text, *size);
        size_t unused;
        FILE *out = open_memstream(&lines, &unused);
        int r = 0;

        if (!out)
                return -ENOMEM;
        fprintf(out, "%s%s[", broken ? end : "", *size > 0 ? end : "");
        for (; path[1] && r == 0; path++) {
                r = put_key(out, path[0]);
                fputs(path[2] ? "." : "", out);
        }
        fprintf(out, "]%s", end);
        if (r == 0)
                r = put_setting(out, "  ", path[0], value, end);
        if (fclose(out) != 0 || r < 0)
                return -ENOMEM;
        return splice(text, size, *size, *size, lines);
}

int toml_set(char **text, size_t *size, const char *const *path, const char *value, struct toml_error *e) {
        struct found f;
        int r = find(*text, *size, path, &f, e);

        if (r < 0)
                return r;
        if (f.value_size) {
                if (f.value_size == strlen(value) && !memcmp(*text + f.value, value, f.value_size))
                        return 0;
                return splice(text, size, f.value, f.value + f.value_size, value);
        }
        if (f.under)
                return refuse(e, 0, "the setting is defined as a table");
        if (f.obstacle != OBSTACLE_NONE)
                return refuse_obstacle(&f, e);
        if (f.table_end || path_length(path) == 1)
                return add_to_table(text, size, &f, path, value);
        return add_table(text, size, path, value);
}
