#include "templates/scalar.h"
#include <errno.h>

static bool is_one_of(const char *value, const char *const *words) {
        for (; *words; words++)
                if (!strcmp(value, *words))
                        return true;
        return false;
}

/* Returns true if s consists of underscores and at least one digit from `set`. */
static bool all_digits(const char *s, const char *set) {
        bool digit = false;

        for (; *s; s++) {
                if (*s != '_' && !strchr(set, *s))
                        return false;
                digit |= *s != '_';
        }
        return digit;
}

static bool is_int(const char *s) {
        s += *s == '+' || *s == '-';
        if (s[0] == '0' && (s[1] == 'x' || s[1] == 'X'))
                return all_digits(s + 2, "0123456789abcdefABCDEF");
        if (s[0] == '0' && (s[1] == 'b' || s[1] == 'B'))
                return all_digits(s + 2, "01");
        if (s[0] == '0' && (s[1] == 'o' || s[1] == 'O'))
                return all_digits(s + 2, "01234567");
        return *s != '_' && all_digits(s, "0123456789");
}

static bool is_float(const char *s) {
        size_t whole, fraction = 0;

        s += *s == '+' || *s == '-';
        whole = strspn(s, "0123456789_");
        s += whole;
        if (*s == '.') {
                s++;
                fraction = strspn(s, "0123456789_");
                s += fraction;
        }
        if (whole + fraction == 0)
                return false;
        if (*s == 'e' || *s == 'E') {
                s++;
                s += *s == '+' || *s == '-';
                if (!*s)
                        return false;
                s += strspn(s, "0123456789");
        }
        return !*s;
}

enum ynode_type ynode_plain_type(const char *value) {
        static const char *const nulls[] = { "", "~", "null", "Null", "NULL", NULL };
        static const char *const bools[] = { "true", "True", "TRUE", "false", "False", "FALSE", "yes", "Yes",
                                             "YES",  "no",   "No",   "NO",    "on",    "On",    "ON",  "off",
                                             "Off",  "OFF",  "y",    "Y",     "n",     "N",     NULL };
        static const char *const floats[] = { ".nan",  ".NaN",  ".NAN",  ".inf",  ".Inf",  ".INF", "+.inf",
                                              "+.Inf", "+.INF", "-.inf", "-.Inf", "-.INF", NULL };

        if (is_one_of(value, nulls))
                return YTYPE_NULL;
        if (is_one_of(value, bools))
                return YTYPE_BOOL;
        if (is_int(value))
                return YTYPE_INT;
        if (is_one_of(value, floats) || (value[0] != '_' && is_float(value)))
                return YTYPE_FLOAT;
        return YTYPE_STRING;
}

/* ---- values ---- */

static bool read_integer(const char *s, struct tmpl_scalar *ret) {
        const char *digits = s + (*s == '-' || *s == '+');
        int base = !strncmp(digits, "0x", 2) ? 16 : *digits == '0' && digits[1] ? 8 : 10;
        char *end;

        if (!strncmp(digits, "0o", 2))
                digits += 2;
        errno = 0;
        ret->integer = strtoll(digits, &end, base);
        if (errno || *end)
                return false;
        if (*s == '-')
                ret->integer = -ret->integer;
        ret->number = (double)ret->integer;
        return true;
}

static enum ynode_type read_number(const char *s, struct tmpl_scalar *ret) {
        char *end;

        if (read_integer(s, ret))
                return YTYPE_INT;
        if (s[strspn(s, "0123456789+-.eE")])
                return YTYPE_STRING;
        ret->number = strtod(s, &end);
        return *end ? YTYPE_STRING : YTYPE_FLOAT;
}

static void read_plain(struct tmpl_scalar *s) {
        s->type = ynode_plain_type(s->text);
        if (s->type == YTYPE_BOOL)
                s->boolean = strchr("tTyY", *s->text) || !strcasecmp(s->text, "on");
        else if (s->type == YTYPE_INT || s->type == YTYPE_FLOAT)
                s->type = read_number(s->text, s);
}

void tmpl_scalar_resolve(const yaml_node_t *node, struct tmpl_scalar *ret) {
        *ret = (struct tmpl_scalar){
                .type = YTYPE_STRING,
                .text = (const char *)node->data.scalar.value,
                .tag = (const char *)node->tag,
                .size = node->data.scalar.length,
        };
        if (strcmp(ret->tag, YAML_DEFAULT_SCALAR_TAG) != 0)
                ret->type = YTYPE_ANY;
        else if (node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && strlen(ret->text) == ret->size)
                read_plain(ret);
}

static bool is_number(const struct tmpl_scalar *s) {
        return s->type == YTYPE_INT || s->type == YTYPE_FLOAT;
}

bool tmpl_scalar_equal(const struct tmpl_scalar *a, const struct tmpl_scalar *b) {
        if (is_number(a) && is_number(b))
                return a->type == YTYPE_INT && b->type == YTYPE_INT ? a->integer == b->integer
                                                                    : a->number == b->number;
        if (a->type != b->type)
                return false;
        if (a->type == YTYPE_NULL)
                return true;
        if (a->type == YTYPE_BOOL)
                return a->boolean == b->boolean;
        return !strcmp(a->tag, b->tag) && a->size == b->size && !memcmp(a->text, b->text, a->size);
}

bool tmpl_scalar_same(const struct ynode *a, const struct ynode *b) {
        struct tmpl_scalar x = { .type = a->type, .text = a->value, .tag = "", .size = strlen(a->value) },
                           y = { .type = b->type, .text = b->value, .tag = "", .size = strlen(b->value) };

        if (x.type != YTYPE_STRING)
                read_plain(&x);
        if (y.type != YTYPE_STRING)
                read_plain(&y);
        return tmpl_scalar_equal(&x, &y);
}
