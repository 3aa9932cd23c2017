/* The rules for custom HTTP headers and for queries in URLs. A header can hold a credential under any name,
 * so a collection of headers is removed as a whole. */
#include "agent/base/common/scrub_priv.h"

enum { LOOK_BACK = 256 };

static size_t skip_until(struct text t, size_t at, const char *set) {
        while (at < t.n && !scrub_in(set, t.v[at]))
                at++;
        return at;
}

/* Returns the end of the bracket or string that opens at `at`. A log line may be cut off, so it ends the
 * value unless `many_lines` is set. */
static size_t value_end(struct text t, size_t at, bool many_lines) {
        int depth = 0;
        char quote = '\0';

        for (; at < t.n && (many_lines || t.v[at] != '\n'); at++) {
                if (t.v[at] == '\\' && quote != '\'')
                        at++;
                else if (quote)
                        quote = t.v[at] == quote ? '\0' : quote;
                else if (scrub_in("\"'", t.v[at]))
                        quote = t.v[at];
                else
                        depth += scrub_in("[{", t.v[at]) - scrub_in("]}", t.v[at]);
                if (!quote && depth <= 0 && at < t.n)
                        return at + 1;
        }
        return at < t.n ? at : t.n;
}

/* Returns the end of the lines after the newline at `at` that belong to a TOML table, or else to a YAML key
 * in the given column. Returns 0 if there are none. */
static size_t block_end(struct text t, size_t at, bool table, size_t column) {
        size_t end = 0;

        while (at < t.n) {
                size_t line = at + 1, first = scrub_skip(t, line, " \t\r");

                at = skip_until(t, first, "\n");
                if (first == at)
                        continue;
                if (table ? t.v[first] == '['
                          : t.v[first] != '#' && first - line + (t.v[first] == '-' && column > 0) <= column)
                        break;
                end = at;
        }
        return end;
}

/* Returns the beginning of the current line, or an empty text if the line is too long for a setting. */
static struct text line_before(struct text before) {
        size_t n = 0;

        while (n < before.n && n < LOOK_BACK && before.v[before.n - n - 1] != '\n')
                n++;
        return (struct text){ before.v + before.n - n, n < LOOK_BACK ? n : 0 };
}

/* Matches after "header" or "headers": containerd's table, inline table and dotted keys, the kubelet's
 * staticPodURLHeader, and both in logs, as JSON or as Go prints a map. */
size_t scrub_headers(struct text t, struct text before, size_t *keep) {
        struct text line;
        size_t column, at;
        bool is_key, is_table;

        if (scrub_is_word(t.v[0]) || !(scrub_ends(before, "header") || scrub_ends(before, "headers")))
                return 0;
        if (scrub_ends(before, "\"header")) /* of a response of etcd */
                return 0;
        line = line_before(before);
        column = scrub_skip(line, 0, " \t#-");
        is_key = column < line.n && skip_until(line, scrub_skip(line, column, "[ "), " ") == line.n;
        at = scrub_skip(t, 0, "\\\"' \t");
        if (at < t.n && t.v[at] == '.' && is_key)
                at = skip_until(t, at, "=\n");
        is_table = is_key && line.v[column] == '[' && at < t.n && t.v[at] == ']';
        if (at == t.n || !(is_table || scrub_in(":=", t.v[at])))
                return 0;
        *keep = at = scrub_skip(t, at + 1, " \t");
        if (scrub_starts((struct text){ t.v + at, t.n - at }, "map["))
                *keep = at += strlen("map");
        if (at < t.n && scrub_in(is_key ? "[{\"'" : "[{", t.v[at])) {
                size_t end = value_end(t, at, is_key);

                return end - at > strlen("{}") ? end : 0;
        }
        if (!is_key || at == t.n || !scrub_in("\r\n#&", t.v[at]))
                return 0;
        at = skip_until(t, at, "\n");
        *keep = scrub_skip(t, at, " \t\r\n");
        return block_end(t, at, is_table, column);
}

/* Matches the parameters of signed URLs whose names do not indicate a secret elsewhere. */
size_t scrub_query(struct text t, struct text before, size_t *keep) {
        if (t.v[0] != '=' ||
            !(scrub_ends(before, "?key") || scrub_ends(before, "&key") || scrub_ends(before, "?sig") ||
              scrub_ends(before, "&sig") || scrub_ends(before, "signature")))
                return 0;
        *keep = 1;
        return skip_until(t, 1, "& \t\r\n\\\"'");
}
