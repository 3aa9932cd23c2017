#include "agent/base/clients/kube_filter.h"
#include <ctype.h>
#include <string.h>

bool kube_scan(struct kube_scanner *s, char c) {
        if (s->in_string) {
                s->in_string = s->escaped || c != '"';
                s->escaped = !s->escaped && c == '\\';
                return false;
        }
        if (c == '"')
                s->in_string = true;
        else if (c == '{' || c == '[')
                s->depth++;
        else if ((c == '}' || c == ']') && s->depth > 0)
                s->depth--;
        return true;
}

/* ---- field lists ---- */

static const char *next_field(const char *field) {
        for (size_t depth = 0; *field && (depth > 0 || (*field != ' ' && *field != '}')); field++)
                depth += (size_t)((*field == '{') - (*field == '}'));
        return field + strspn(field, " ");
}

/* Checks whether the list keeps a member. *ret_inner receives the list for its value. */
static bool keeps(const char *list, const char *name, size_t length, const char **ret_inner) {
        *ret_inner = NULL;
        for (const char *field = list; *field && *field != '}'; field = next_field(field)) {
                const bool excluded = *field == '-';
                const char *word = field + excluded;

                if (*word == '*')
                        return true;
                if (strcspn(word, " {}") != length || memcmp(word, name, length) != 0)
                        continue;
                if (word[length] == '{')
                        *ret_inner = word + length + 1;
                return !excluded;
        }
        return false;
}

/* ---- the filter ---- */

struct kube_filter kube_filter_begin(const char *fields) {
        return (struct kube_filter){ .levels[0].value = fields };
}

static size_t trim_blanks(const char *out, size_t size) {
        while (size > 0 && isspace((unsigned char)out[size - 1]))
                size--;
        return size;
}

/* Decides on the member whose name ends the output, and returns the new size. */
static size_t end_name(struct kube_filter *f, char *out, size_t size) {
        struct kube_filter_level *level = &f->levels[f->at.depth];
        const size_t end = trim_blanks(out, size), name = f->name_offset + 1;

        if (level->members && end > name &&
            !keeps(level->members, out + name, end - name - 1, &level->value)) {
                f->dropped_depth = f->at.depth;
                return f->name_offset;
        }
        out[size] = ':';
        return size + 1;
}

/* Handles a character outside the strings of a member that is kept, and returns the new size. */
static size_t copy(struct kube_filter *f, char c, char *out, size_t size) {
        const size_t depth = f->at.depth;

        if (c == '"')
                f->name_offset = size;
        else if (c == ':' && depth < KUBE_FILTER_DEPTH)
                return end_name(f, out, size);
        else if ((c == '{' || c == '[') && depth < KUBE_FILTER_DEPTH)
                f->levels[depth].members = f->levels[depth].value = f->levels[depth - 1].value;
        out[size] = c;
        return size + 1;
}

/* Does the same for a member that is dropped. One comma goes with it. */
static size_t drop(struct kube_filter *f, char c, char *out, size_t size) {
        if (c == ',' && f->at.depth == f->dropped_depth)
                f->dropped_depth = 0;
        if (f->at.depth >= f->dropped_depth)
                return size;
        f->dropped_depth = 0;
        size = trim_blanks(out, size);
        if (size > 0 && out[size - 1] == ',')
                size--;
        out[size] = c;
        return size + 1;
}

size_t kube_filter_feed(struct kube_filter *f, const char *data, size_t n, char *out, size_t size) {
        for (const char *c = data; c < data + n; c++) {
                if (kube_scan(&f->at, *c))
                        size = f->dropped_depth ? drop(f, *c, out, size) : copy(f, *c, out, size);
                else if (!f->dropped_depth)
                        out[size++] = *c;
        }
        return size;
}
