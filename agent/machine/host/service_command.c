#include "agent/machine/host/service_command.h"
#include "agent/base/util/text.h"
#include "agent/machine/host/conf_files.h"
#include "agent/machine/host/software.h"

#define BLANKS " \t\r\n"

enum { WORDS_MAX = 4096 };

struct service {
        const char *root;
        struct str_list exec, variables, files; /* a variable is NAME=VALUE, and the last one counts */
        bool unknown;
};

static void service_done(struct service *s) {
        str_list_done(&s->exec);
        str_list_done(&s->variables);
        str_list_done(&s->files);
}

void service_command_done(struct service_command *c) {
        str_list_done(&c->words);
        *c = (struct service_command){ 0 };
}

static void add(struct service *s, struct str_list *list, const char *word) {
        if (list->n == WORDS_MAX || str_list_add(list, word) < 0)
                s->unknown = true;
}

static const char *skip(const char *text, const char *characters) {
        return text + strspn(text, characters);
}

static char *trim(char *text) {
        size_t n = strlen(text);

        while (n > 0 && strchr(BLANKS, text[n - 1]))
                text[--n] = '\0';
        return text + strspn(text, BLANKS);
}

/* Splits a text at the blanks outside quotes, and removes the quotes. */
static void add_words(struct service *s, struct str_list *list, const char *text) {
        CLEANUP(freep) char *word = malloc(strlen(text) + 1);

        if (!word) {
                s->unknown = true;
                return;
        }
        for (text = skip(text, BLANKS); *text; text = skip(text, BLANKS)) {
                char quote = '\0', *out = word;

                for (; *text && (quote || !strchr(BLANKS, *text)); text++) {
                        if (*text == '\\' && text[1])
                                *out++ = *++text;
                        else if (*text == quote)
                                quote = '\0';
                        else if (!quote && strchr("\"'", *text))
                                quote = *text;
                        else
                                *out++ = *text;
                }
                *out = '\0';
                add(s, list, word);
        }
}

static char *read_file(struct service *s, const char *file) {
        char *text = root_read(s->root, file);

        s->unknown |= !text && conf_file_is_unreadable(s->root, file);
        return text;
}

/* ---- unit files ---- */

/* Removes the comments, and joins each line that ends with a backslash to the next one. */
static void join_lines(char *text) {
        char *out = text;

        for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
                const char first = line[strspn(line, BLANKS)];
                const size_t n = strcspn(line, "\r");

                if (first == '#' || first == ';')
                        continue;
                memmove(out, line, n);
                out += n;
                if (n > 0 && out[-1] == '\\')
                        out[-1] = ' ';
                else if (rest)
                        *out++ = '\n';
        }
        *out = '\0';
}

/* An empty value resets the setting. */
static void assign(struct service *s, struct str_list *list, const char *value) {
        if (!*value) {
                str_list_done(list);
                *list = (struct str_list){ 0 };
        }
        add_words(s, list, value);
}

static void parse_unit(struct service *s, char *text) {
        bool in_service = false;

        if (!strncmp(text, "\xef\xbb\xbf", 3))
                text += 3;
        join_lines(text);
        for (char *line; (line = strsep(&text, "\n"));) {
                const char *key = trim(strsep(&line, "="));

                if (*key == '[')
                        in_service = !strcmp(key, "[Service]");
                if (!in_service || !line)
                        continue;
                if (!strcmp(key, "ExecStart"))
                        assign(s, &s->exec, trim(line));
                else if (!strcmp(key, "Environment"))
                        assign(s, &s->variables, trim(line));
                else if (!strcmp(key, "EnvironmentFile"))
                        assign(s, &s->files, trim(line));
        }
}

static void read_unit(struct service *s, const char *file) {
        CLEANUP(freep) char *text = read_file(s, file);

        if (text)
                parse_unit(s, text);
}

/* ---- environment files ---- */

/* Copies up to `end`, which is a quote or a line break, and returns the position after it. */
static const char *copy_until(const char *text, char end, char **out) {
        for (; *text && *text != end; text++) {
                if (*text == '\\' && end != '\'' && text[1]) {
                        text++;
                        if (*text == '\n')
                                continue;
                }
                *(*out)++ = *text;
        }
        return *text ? text + 1 : text;
}

/* Quotes count only at the start of a value, and may span lines. A # does not end it. */
static const char *copy_value(const char *text, char *out) {
        for (text = skip(text, " \t"); *text == '"' || *text == '\''; text = skip(text, " \t"))
                text = copy_until(text + 1, *text, &out);
        text = copy_until(text, '\n', &out);
        *out = '\0';
        return text;
}

static void read_environment(struct service *s, const char *file) {
        CLEANUP(freep) char *text = read_file(s, file), *entry = text ? strdup(text) : NULL;

        s->unknown |= text && !entry;
        if (!entry)
                return;
        for (const char *at = skip(text, BLANKS); *at; at = skip(at, BLANKS)) {
                size_t n = strcspn(at, strchr("#;", *at) ? "\n" : "=\n");

                memcpy(entry, at, n);
                entry[n] = '\0';
                at += n;
                if (*at != '=')
                        continue;
                n = strlen(trim(entry));
                entry[n] = '=';
                at = copy_value(at + 1, entry + n + 1);
                add(s, &s->variables, trim(entry));
        }
}

/* ---- the expansion ---- */

static const char *variable(const struct service *s, const char *name, size_t n) {
        for (size_t i = s->variables.n; i-- > 0;)
                if (!strncmp(s->variables.items[i], name, n) && s->variables.items[i][n] == '=')
                        return s->variables.items[i] + n + 1;
        return "";
}

/* $NAME as a whole word gives any number of words. ${NAME} is replaced within its word. */
static void expand(struct service *s, const char *word, struct str_list *out) {
        char text[PATH_MAX] = "";

        if (word[0] == '$' && word[1] != '{') {
                add_words(s, out, variable(s, word + 1, strlen(word + 1)));
                return;
        }
        for (const char *open; (open = strstr(word, "${"));) {
                const char *close = strchr(open, '}');

                if (!close)
                        break;
                text_append(text, sizeof text, "%.*s%s", (int)(open - word), word,
                            variable(s, open + 2, (size_t)(close - open - 2)));
                word = close + 1;
        }
        text_append(text, sizeof text, "%s", word);
        add(s, out, text);
}

/* The files override Environment=, whatever the order of the lines. */
static void finish(struct service *s, struct service_command *ret) {
        for (size_t i = 0; i < s->files.n; i++) {
                const char *pattern = s->files.items[i];
                CLEANUP(globfree) glob_t g = { 0 };

                pattern += *pattern == '-';
                root_glob(s->root, pattern, &g);
                if (g.gl_pathc == 0) /* its directory may be unreadable */
                        read_environment(s, pattern);
                for (size_t k = 0; k < g.gl_pathc; k++)
                        read_environment(s, g.gl_pathv[k]);
        }
        for (size_t i = 0; i < s->exec.n; i++)
                expand(s, s->exec.items[i], &ret->words);
        ret->unknown = s->unknown;
}

void service_command_load(const char *root, const char *unit, struct service_command *ret) {
        CLEANUP(service_done) struct service s = { .root = root };
        CLEANUP(globfree) glob_t drop_ins = { 0 };
        struct software_service found;

        software_service_load(root, unit, &found);
        if (*found.unit_file)
                read_unit(&s, found.unit_file);
        software_service_drop_ins(root, unit, &drop_ins);
        for (const char *file = ""; (file = conf_files_next(&drop_ins, file));)
                read_unit(&s, file);
        finish(&s, ret);
}

void service_command_parse(const char *root, const char *text, struct service_command *ret) {
        CLEANUP(freep) char *copy = strdup(text);
        CLEANUP(service_done) struct service s = { .root = root, .unknown = !copy };

        if (copy)
                parse_unit(&s, copy);
        finish(&s, ret);
}

/* Returns what follows the flag's name in a word, or NULL. */
static const char *after_name(const char *word, const char *flag) {
        const size_t dashes = flag[1] ? 2 : 1;

        if (strspn(word, "-") != dashes)
                return NULL;
        for (word += dashes; *flag; word++, flag++)
                if ((*word == '_' ? '-' : *word) != *flag)
                        return NULL;
        return !*word || *word == '=' ? word : NULL;
}

const char *service_command_flag(const struct service_command *c, const char *flag) {
        for (size_t i = c->words.n; i-- > 1;) {
                const char *rest = after_name(c->words.items[i], flag);

                if (!rest)
                        continue;
                if (*rest)
                        return rest + 1;
                return i + 1 < c->words.n && *c->words.items[i + 1] != '-' ? c->words.items[i + 1] : "true";
        }
        return NULL;
}
