#include "agent/state/manifests/value.h"
#include "agent/base/util/file.h"
#include "templates/yaml.h"
#include <ctype.h>
#include <errno.h>
#include <float.h>
#include <limits.h>
#include <math.h>
#include <strings.h>

/* Returns NULL unless the text is an integer of 64 bits. */
static json_t *integer_of(const char *text) {
        static const struct notation {
                const char *prefix, *digits;
                int base;
        } notations[] = {
                { "0x", "0123456789abcdefABCDEF", 16 },
                { "0b", "01", 2 },
                { "0o", "01234567", 8 },
                { "0", "01234567", 8 },
                { "", "0123456789", 10 },
        };
        const char *digits = text + (*text == '-' || *text == '+');
        const struct notation *n = notations;
        unsigned long long magnitude;

        while (strncasecmp(digits, n->prefix, strlen(n->prefix)) != 0)
                n++;
        digits += strlen(n->prefix);
        if (!*digits || digits[strspn(digits, n->digits)])
                return NULL;
        errno = 0;
        magnitude = strtoull(digits, NULL, n->base);
        if (errno)
                return NULL;
        if (*text == '-')
                return magnitude <= LLONG_MAX + 1ULL ? json_integer((json_int_t)-magnitude) : NULL;
        return magnitude <= LLONG_MAX ? json_integer((json_int_t)magnitude) : json_real((double)magnitude);
}

/* Returns NULL unless the text is a finite decimal number. */
static json_t *real_of(const char *text) {
        char *end;
        const double number = strtod(text, &end);

        return *end || text[strspn(text, "0123456789+-.eE")] ? NULL : json_real(number);
}

static json_t *number_or_string(const char *text) {
        CLEANUP(secret_freep) char *digits = calloc(strlen(text) + 1, 1);
        json_t *number;
        size_t n = 0;

        if (!digits)
                return NULL;
        for (const char *s = text; *s; s++)
                if (*s != '_')
                        digits[n++] = *s;
        if (!(number = integer_of(digits)))
                number = real_of(digits);
        return number ? number : json_string(text);
}

json_t *value_of_plain(const char *text) {
        const enum ynode_type type = ynode_plain_type(text);

        if (type == YTYPE_NULL)
                return json_null();
        if (type == YTYPE_BOOL)
                return json_boolean(strchr("tTyY", *text) || !strcasecmp(text, "on"));
        if (*text == '+' || *text == '-' || isdigit((unsigned char)text[*text == '.']))
                return number_or_string(text);
        return json_string(text);
}

/* kubectl prints the shortest form of a 32-bit float, with an exponent from one million on. */
static const char *real_as_key(double number, char out[VALUE_KEY]) {
        if (fabs(number) > FLT_MAX)
                return number < 0 ? "-.inf" : ".inf";
        for (int digits = FLT_DIG; digits <= FLT_DECIMAL_DIG; digits++) {
                if (digits > FLT_DIG && fabs(number) >= 1e6)
                        snprintf(out, VALUE_KEY, "%.*e", digits - 1, (double)(float)number);
                else
                        snprintf(out, VALUE_KEY, "%.*g", digits, (double)(float)number);
                if (strtof(out, NULL) == (float)number)
                        break;
        }
        return out;
}

const char *value_as_key(const json_t *value, char out[VALUE_KEY]) {
        if (json_is_boolean(value))
                return json_is_true(value) ? "true" : "false";
        if (json_is_real(value))
                return real_as_key(json_real_value(value), out);
        if (!json_is_integer(value))
                return json_string_value(value);
        snprintf(out, VALUE_KEY, "%lld", (long long)json_integer_value(value));
        return out;
}

static bool is_whole(const json_t *value) {
        const double number = json_real_value(value);

        return json_is_real(value) && fabs(number) < 0x1p63 && number == (double)(json_int_t)number;
}

static json_t *as_integer(const json_t *whole) {
        return json_integer((json_int_t)json_real_value(whole));
}

int value_normalize(json_t *tree, unsigned depth) {
        const char *key;
        json_t *child;
        size_t i;
        int r;

        if (depth == 0)
                return -ELOOP;
        json_array_foreach(tree, i, child) {
                if ((r = value_normalize(child, depth - 1)) < 0)
                        return r;
                if (is_whole(child) && json_array_set_new(tree, i, as_integer(child)) < 0)
                        return -ENOMEM;
        }
        json_object_foreach(tree, key, child) {
                if ((r = value_normalize(child, depth - 1)) < 0)
                        return r;
                if (is_whole(child) && json_object_set_new(tree, key, as_integer(child)) < 0)
                        return -ENOMEM;
        }
        return 0;
}
