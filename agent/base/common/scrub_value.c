/* The rules for values whose name indicates a secret. Such a value is removed on all of its lines, unless
 * it is known to be harmless. */
#include "agent/base/common/scrub_priv.h"
#include "agent/base/util/macros.h"
#include <ctype.h>
#include <strings.h>

enum {
        MANY_LINES_MAX = 4 << 10, /* maximum length of a quoted string or a list */
        STRUCTURE_NAME = 128,     /* maximum length of the first name in a structure */
        NUMBER_MAX = 9,
        DURATION_MAX = 12, /* "876000h0m0s" */
};

/* Returns the name at the end of `before`. Spaces or a quote may follow the name; in nested JSON, the
 * quote is escaped. */
static struct text name_before(struct text before) {
        size_t end = before.n, from;

        while (end > 0 && scrub_in("\"' \t\\", before.v[end - 1]))
                end--;
        for (from = end; from > 0 && scrub_is_word(before.v[from - 1]); from--)
                ;
        return (struct text){ before.v + from, end - from };
}

static bool is_number(struct text v) {
        size_t n = 0, longest = scrub_ends(v, "0s") ? DURATION_MAX : NUMBER_MAX;

        while (n < v.n && n < longest && (isdigit((unsigned char)v.v[n]) || scrub_in(".hms", v.v[n])))
                n++;
        return n == v.n;
}

/* Recognizes an empty value, a boolean, or the start of a structure whose names are checked individually. */
static bool is_empty(struct text v) {
        static const char *const words[] = { "true", "false", "null", "{}", "[]", "{" };

        for (size_t i = 0; i < ARRAY_SIZE(words); i++)
                if (v.n == strlen(words[i]) && !memcmp(v.v, words[i], v.n))
                        return true;
        return v.n == 0;
}

/* A value. Offsets count from the separator between the name and the value. */
struct value {
        size_t at; /* the offset of its start */
        struct text text;
        char quote;
        bool escaped; /* the quotes are escaped, because they are inside a string */
        bool triple;  /* a TOML multi-line string */
};

/* Recognizes the header of a YAML block scalar: "|", ">-", "|2 # comment". */
static bool is_block(struct text v) {
        size_t n = v.n > 0 && scrub_in("|>", v.v[0]) ? 1 : 0;

        while (n > 0 && n < v.n && (isdigit((unsigned char)v.v[n]) || scrub_in("+-", v.v[n])))
                n++;
        return n > 0 && (n == v.n || isspace((unsigned char)v.v[n]));
}

/* Recognizes a structure on one line, whose names are checked individually. */
static bool is_structure(struct text v) {
        return v.n > 0 && v.v[0] == '{' && memchr(v.v, ':', v.n < STRUCTURE_NAME ? v.n : STRUCTURE_NAME);
}

/* Recognizes "true,Other=false": the rest of a list of feature gates after a gate such as
 * ServiceAccountTokenJTI. */
static bool continues_gates(struct text v) {
        size_t n = scrub_starts(v, "true,") ? 5 : scrub_starts(v, "false,") ? 6 : 0;

        if (n == 0)
                return false;
        n += scrub_run((struct text){ v.v + n, v.n - n }, scrub_is_word);
        v = (struct text){ v.v + n, v.n - n };
        return scrub_starts(v, "=true") || scrub_starts(v, "=false");
}

/* Judges the value by its beginning only, so that a long line is not scanned to its end for each name in
 * it. */
static bool begins_harmless(struct text rest, char quote, struct text name, struct text before) {
        bool first = scrub_first_on_line(before, name);

        if (scrub_refers_to_secret(name) && (rest.v[0] == '/' || scrub_starts(rest, "sha256:")))
                return true;
        return !quote &&
               (is_structure(rest) || continues_gates(rest) || (!first && scrub_is_error_text(rest)));
}

static bool is_harmless(const struct value *v, struct text name) {
        return is_empty(v->text) || (!v->quote && is_block(v->text)) ||
               (scrub_refers_to_secret(name) && is_number(v->text));
}

/* Recognizes a PEM key. It is left to its own rule, which knows where the key ends. */
static bool is_pem(struct text t) {
        return scrub_starts(t, "-----BEGIN ");
}

static size_t line_length(struct text t, bool one_word) {
        size_t n = 0;

        while (n < t.n && t.v[n] != '\n' && !(one_word && isspace((unsigned char)t.v[n])) &&
               !is_pem((struct text){ t.v + n, t.n - n }))
                n++;
        return n;
}

/* Tells whether the quote at t.v[at] closes v. */
static bool closes(struct text t, size_t at, const struct value *v) {
        size_t backslashes = 0;

        while (backslashes < at && t.v[at - 1 - backslashes] == '\\')
                backslashes++;
        if (v->triple)
                return at + 2 < t.n && t.v[at + 1] == v->quote && t.v[at + 2] == v->quote;
        return v->escaped ? backslashes == 1 : v->quote == '\'' || backslashes % 2 == 0;
}

/* Returns the length up to the closing quote, which may be on a later line, or else up to the end of this
 * line. */
static size_t quoted_length(struct text t, const struct value *v) {
        struct text rest = { t.v + v->at, t.n - v->at };

        for (size_t n = 0; n < rest.n && n < MANY_LINES_MAX; n++) {
                if (is_pem((struct text){ rest.v + n, rest.n - n }))
                        return n;
                if (rest.v[n] != v->quote || !closes(t, v->at + n, v))
                        continue;
                if (v->quote != '\'' || v->triple || v->escaped || n + 1 == rest.n || rest.v[n + 1] != '\'')
                        return n - (v->escaped && n > 0);
                n++; /* YAML's '' */
        }
        return line_length(rest, false);
}

/* Returns the length up to the closing bracket, or else up to the end of the line. */
static size_t list_length(struct text t) {
        unsigned depth = 0;
        char quote = '\0';

        for (size_t n = 0; n < t.n && n < MANY_LINES_MAX; n++) {
                if (quote) {
                        n += t.v[n] == '\\' && quote == '"';
                        quote = n < t.n && t.v[n] == quote && t.v[n - 1] != '\\' ? '\0' : quote;
                } else if (scrub_in("\"'", t.v[n])) {
                        quote = t.v[n];
                } else {
                        depth += t.v[n] == '[';
                        if (t.v[n] == ']' && --depth == 0)
                                return n + 1;
                }
        }
        return line_length(t, false);
}

/* Consumes the value's opening quotes, if any. In nested JSON, they are escaped. */
static void take_quotes(struct text t, struct value *v) {
        for (size_t q = v->at; q < t.n && !v->quote && scrub_in("\\\"'", t.v[q]); q++)
                if (t.v[q] != '\\') {
                        v->escaped = q > v->at;
                        v->quote = t.v[q];
                        v->at = q + 1;
                }
        v->triple = v->quote && !v->escaped && v->at + 1 < t.n && t.v[v->at] == v->quote &&
                    t.v[v->at + 1] == v->quote;
        v->at += v->triple ? 2 : 0;
}

/* Applies the quotes around the name to the value too, as in "--password=two words". */
static void take_outer_quotes(struct text before, struct text name, struct value *v) {
        size_t at = (size_t)(name.v - before.v);

        if (at == 0 || name.v + name.n != before.v + before.n || !scrub_in("\"'", before.v[at - 1]))
                return;
        v->quote = before.v[at - 1];
        v->escaped = at > 1 && before.v[at - 2] == '\\';
}

/* Sets the text of a value whose quotes are already known. */
static void take_text(struct text t, struct value *v, bool one_word) {
        struct text rest = { t.v + v->at, t.n - v->at };

        v->text.v = rest.v;
        v->text.n = v->quote                         ? quoted_length(t, v)
                    : rest.n > 0 && rest.v[0] == '[' ? list_length(rest)
                                                     : line_length(rest, one_word);
}

/* ---- continuation lines ---- */

static size_t indentation(struct text line) {
        size_t n = 0;

        while (n < line.n && (scrub_in(" -#", line.v[n])))
                n++;
        return n;
}

/* Returns the indentation of the last line of `before`. List dashes and comment signs count as spaces. */
static size_t indentation_here(struct text before) {
        const char *begin = memrchr(before.v, '\n', before.n);
        size_t from = begin ? (size_t)(begin + 1 - before.v) : 0;

        return indentation((struct text){ before.v + from, before.n - from });
}

static struct text line_at(struct text t, size_t at) {
        const char *newline = memchr(t.v + at, '\n', t.n - at);

        return (struct text){ t.v + at, newline ? (size_t)(newline - t.v) - at : t.n - at };
}

static size_t blanks(struct text line) {
        size_t n = 0;

        while (n < line.n && scrub_in(" #", line.v[n]))
                n++;
        return n;
}

/* Returns the end of the lines after the newline at `at` that are indented more than `outer`, or 0 if
 * there are none. */
static size_t deeper_lines(struct text t, size_t at, size_t outer) {
        size_t end = 0;

        while (at < t.n && ++at < t.n) {
                struct text line = line_at(t, at);
                size_t in = blanks(line);

                if (in < line.n && in <= outer)
                        break;
                at += line.n;
                if (in < line.n)
                        end = at;
        }
        return end;
}

static bool has_name(struct text line) {
        return memmem(line.v, line.n, ": ", 2) || (line.n > 0 && line.v[line.n - 1] == ':');
}

/* Returns the end of the scalars or list items below a name that has no value on its own line. Stops at a
 * line that has a name, because that name is checked separately. */
static size_t texts_below(struct text t, size_t at, size_t outer) {
        size_t end = 0;

        while (at < t.n && ++at < t.n) {
                struct text line = line_at(t, at);
                size_t in = blanks(line);
                bool item = in + 1 < line.n && line.v[in] == '-' && line.v[in + 1] == ' ';

                if (in < line.n && (in + item <= outer || has_name(line) || scrub_in("}])", line.v[in])))
                        break;
                at += line.n;
                if (in < line.n)
                        end = at;
        }
        return end;
}

/* Follows lines that are continued with a backslash. */
static size_t joined_lines(struct text t, size_t end) {
        while (end > 0 && end < t.n && t.v[end] == '\n' && t.v[end - 1] == '\\')
                end += 1 + line_at(t, end + 1).n;
        return end;
}

/* Returns the end of the value's continuation lines, or 0 if it has none. */
static size_t below(struct text t, struct text before, const struct value *v) {
        size_t at = v->at + v->text.n;

        if (v->quote || at >= t.n || t.v[at] != '\n')
                return 0;
        if (t.v[0] != ':')
                return joined_lines(t, at) > at ? joined_lines(t, at) : 0;
        return v->text.n ? deeper_lines(t, at, indentation_here(before))
                         : texts_below(t, at, indentation_here(before));
}

/* ---- the rules ---- */

size_t scrub_named_value(struct text t, struct text before, size_t *keep) {
        struct value v = { .at = 1 };
        struct text key, name, rest;
        size_t end;

        if (t.v[0] != ':' && t.v[0] != '=')
                return 0;
        key = name_before(before);
        if (!scrub_names_secret(name = scrub_name_of_value(before, key, t)))
                return 0;
        v.at = scrub_skip(t, v.at, " \t");
        take_quotes(t, &v);
        if (!v.quote)
                take_outer_quotes(before, key, &v);
        rest = (struct text){ t.v + v.at, t.n - v.at };
        if (rest.n == 0 || begins_harmless(rest, v.quote, name, before))
                return 0;
        take_text(t, &v, t.v[0] != ':');
        end = below(t, before, &v);
        if (is_harmless(&v, name)) {
                if (v.text.n && !is_block(v.text))
                        return 0;
                *keep = v.at + v.text.n + 1; /* a YAML block scalar, or a value on the lines below */
                return end;
        }
        *keep = v.at;
        return end ? end : v.at + v.text.n;
}

/* Returns the distance from the end of an option's name to its value, or 0 if no value follows. The gap
 * may contain the name's closing quote, whitespace and, in a list, a comma or the next line's dash. */
static size_t option_gap(struct text t) {
        size_t n = scrub_skip(t, 0, "\\\"'"), at = scrub_skip(t, n, " \t");

        if (at < t.n && t.v[at] == ',')
                return scrub_skip(t, at + 1, " \t\r\n");
        if (at < t.n && scrub_in("\r\n", t.v[at])) {
                at = scrub_skip(t, at, " \t\r\n#");
                return at + 1 < t.n && t.v[at] == '-' && t.v[at + 1] == ' ' ? scrub_skip(t, at + 1, " ") : 0;
        }
        return at > n ? at : 0;
}

/* Recognizes "--password x", and the form in the files of keepalived and others: "auth_pass x", "password
 * x". */
static bool is_option(struct text before, struct text name, struct text t) {
        if (name.n > 1 && name.v[0] == '-')
                return true;
        return scrub_in(" \t", t.v[0]) && (memchr(name.v, '_', name.n) || scrub_first_on_line(before, name));
}

size_t scrub_option_value(struct text t, struct text before, size_t *keep) {
        struct value v = { 0 };
        struct text name;

        if (!scrub_in(" \t\\\"',\r\n", t.v[0]) || before.n == 0 || !scrub_is_word(before.v[before.n - 1]) ||
            !scrub_names_secret(name = name_before(before)) || !is_option(before, name, t) ||
            (v.at = option_gap(t)) == 0 || v.at == t.n)
                return 0;
        take_quotes(t, &v);
        if (v.at == t.n || begins_harmless((struct text){ t.v + v.at, t.n - v.at }, v.quote, name, before))
                return 0;
        take_text(t, &v, true);
        if (is_harmless(&v, name) || (!v.quote && scrub_in("-=:", v.text.v[0])) || scrub_is_token(v.text))
                return 0;
        *keep = v.at;
        return v.at + v.text.n;
}

size_t scrub_skip(struct text t, size_t at, const char *set) {
        while (at < t.n && scrub_in(set, t.v[at]))
                at++;
        return at;
}
