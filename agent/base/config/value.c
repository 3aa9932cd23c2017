/* The YAML readers for single values. They check types as strictly as kubeadm, as well as ranges and
 * choices. */
#include "agent/base/common/decimal.h"
#include "agent/base/common/duration.h"
#include "agent/base/config/fields.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include "agent/base/util/utf8.h"
#include <errno.h>

static int want_scalar(struct config_reader *r, const struct ynode *n, const char *wanted) {
        if (n->kind != YNODE_SCALAR)
                return config_fail(r, n, "must be %s, not %s", wanted, ynode_describe(n));
        if (n->type == YTYPE_NULL)
                return config_fail(r, n, "must be %s, but is empty. Set a value, or remove the line", wanted);
        return 0;
}

/* Requires quotes around values such as 007 or yes. YAML reads them as a number or a boolean, so the
 * intended string is unknown. */
int config_want_string(struct config_reader *r, const struct ynode *n) {
        int k = want_scalar(r, n, "a string");

        if (k < 0 || n->type == YTYPE_STRING || n->type == YTYPE_ANY)
                return k;
        return config_fail(r, n, "must be a string, but %s is %s in YAML. Put it in quotes: \"%s\"", n->value,
                           ynode_describe(n), n->value);
}

int config_bad_value(struct config_reader *r, const struct ynode *n, const char *what) {
        return config_fail(r, n, "\"%s\" %s", n->value, what);
}

void config_done_string(const struct field *f, void *target) {
        (void)f;
        free(*(char **)target);
        *(char **)target = NULL;
}

void config_done_secret(const struct field *f, void *target) {
        (void)f;
        secret_free(*(char **)target);
        *(char **)target = NULL;
}

/* Validates the encoding of a flag's value. Unlike YAML, the command line may contain invalid UTF-8. */
static bool is_utf8(const char *s) {
        return !s[utf8_span(s, strlen(s))];
}

static int set_string(struct config_reader *r, char **target, const char *value) {
        char *copy = strdup(value);

        if (!copy)
                return config_no_memory(r);
        free(*target);
        *target = copy;
        return 0;
}

static int check_string(struct config_reader *r, const struct field *f, const struct ynode *n) {
        const char *wrong;
        int k = config_want_string(r, n);

        if (k < 0)
                return k;
        if (n->type == YTYPE_ANY && !is_utf8(n->value))
                return config_fail(r, n, "the value is not valid UTF-8");
        wrong = f->check ? f->check(n->value) : NULL;
        return wrong ? config_bad_value(r, n, wrong) : 0;
}

int config_read_string(struct config_reader *r, const struct field *f, const struct ynode *n, void *target) {
        int k = check_string(r, f, n);

        return k < 0 ? k : set_string(r, target, n->value);
}

/* Reads a secret. Error messages never include the value. */
int config_read_secret(struct config_reader *r, const struct field *f, const struct ynode *n, void *target) {
        const char *wrong;
        int k = want_scalar(r, n, "a string");

        if (k < 0)
                return k;
        if (n->type != YTYPE_STRING && n->type != YTYPE_ANY)
                return config_fail(r, n, "must be a string, but it is %s in YAML. Put it in quotes",
                                   ynode_describe(n));
        wrong = f->check ? f->check(n->value) : NULL;
        return wrong ? config_fail(r, n, "%s", wrong) : set_string(r, target, n->value);
}

int config_read_bool(struct config_reader *r, const struct field *f, const struct ynode *n, void *target) {
        int k = want_scalar(r, n, "true or false");

        (void)f;
        if (k < 0)
                return k;
        if ((n->type != YTYPE_BOOL && n->type != YTYPE_ANY) ||
            (strcasecmp(n->value, "true") != 0 && strcasecmp(n->value, "false") != 0))
                return config_bad_value(r, n, "must be true or false");
        *(bool *)target = !strcasecmp(n->value, "true");
        return 0;
}

static void store_int(void *target, size_t size, uint64_t value) {
        if (size == sizeof(uint8_t))
                *(uint8_t *)target = (uint8_t)value;
        else if (size == sizeof(uint16_t))
                *(uint16_t *)target = (uint16_t)value;
        else
                *(uint32_t *)target = (uint32_t)value;
}

int config_read_int(struct config_reader *r, const struct field *f, const struct ynode *n, void *target) {
        uint64_t value;
        int k = want_scalar(r, n, "a number");

        if (k < 0)
                return k;
        if ((n->type != YTYPE_INT && n->type != YTYPE_ANY) || !decimal_parse(n->value, 0, UINT64_MAX, &value))
                return config_bad_value(r, n,
                                        n->type == YTYPE_STRING &&
                                                        decimal_parse(n->value, 0, UINT64_MAX, &value)
                                                ? "must be a number. Remove the quotes"
                                                : "must be a decimal integer");
        if (value < f->min || value > f->max)
                return config_fail(r, n, "%s is out of range: expected %llu to %llu", n->value,
                                   (unsigned long long)f->min, (unsigned long long)f->max);
        store_int(target, f->size, value);
        return 0;
}

int config_take_duration(struct config_reader *r, const struct field *f, const struct ynode *n,
                         uint64_t *ret_us) {
        char min[DURATION_SIZE], max[DURATION_SIZE];
        int k = want_scalar(r, n, "a duration");

        if (k < 0)
                return k;
        k = n->type == YTYPE_STRING || n->type == YTYPE_ANY ? duration_parse(n->value, ret_us) : -EINVAL;
        if (k == -EINVAL)
                return config_bad_value(r, n, "must be a duration with its unit, such as 250ms, 5s or 1h30m");
        if (k < 0 || *ret_us < f->min || *ret_us > f->max) {
                duration_format(f->min, min);
                duration_format(f->max, max);
                return config_fail(r, n, "%s is out of range: expected %s to %s", n->value, min, max);
        }
        return 0;
}

int config_read_duration(struct config_reader *r, const struct field *f, const struct ynode *n,
                         void *target) {
        uint64_t us = 0;
        int k = config_take_duration(r, f, n, &us);

        if (k == 0)
                *(uint32_t *)target = (uint32_t)us;
        return k;
}

int config_read_seconds(struct config_reader *r, const struct field *f, const struct ynode *n, void *target) {
        uint64_t us = 0;
        int k = config_take_duration(r, f, n, &us);

        if (k == 0)
                *(double *)target = (double)us / 1e6;
        return k;
}

int config_read_choice(struct config_reader *r, const struct field *f, const struct ynode *n, void *target) {
        char names[160] = "";
        int k = want_scalar(r, n, "a string"); /* quotes would not make `on` or 1 a valid choice */

        if (k < 0)
                return k;
        for (const struct choice *c = f->choices; c->name; c++) {
                if (!strcmp(c->name, n->value)) {
                        *(unsigned *)target = (unsigned)c->value;
                        return 0;
                }
                text_append(names, sizeof names, "%s%s", *names ? ", " : "", c->name);
        }
        return config_fail(r, n, "unknown value \"%s\": expected one of %s", n->value, names);
}

void config_done_strings(const struct field *f, void *target) {
        struct str_list *list = target;

        (void)f;
        for (size_t i = 0; i < list->n; i++)
                free(list->items[i]);
        free(list->items);
        *list = (struct str_list){ 0 };
}

int config_read_strings(struct config_reader *r, const struct field *f, const struct ynode *n, void *target) {
        struct str_list *list = target;
        int k;

        config_done_strings(f, list);
        if (n->kind == YNODE_SCALAR && n->type == YTYPE_NULL)
                return 0;
        if (n->kind != YNODE_LIST)
                return config_fail(r, n, "must be a list of strings, not %s", ynode_describe(n));
        if (!n->n)
                return 0;
        list->items = calloc(n->n + 1, sizeof *list->items);
        if (!list->items)
                return config_no_memory(r);
        for (size_t i = 0; i < n->n; i++) {
                if ((k = check_string(r, f, n->items[i])) < 0 ||
                    (k = set_string(r, &list->items[i], n->items[i]->value)) < 0)
                        return k;
                list->n = i + 1;
        }
        return 0;
}

int config_read_local_port(struct config_reader *r, const struct field *f, const struct ynode *n,
                           void *target) {
        /* All masters share this field, so it cannot contain one master's node IP. */
        static const struct {
                const char *host;
                uint8_t family;
        } hosts[] = {
                { "127.0.0.1:", AF_UNSPEC }, { "localhost:", AF_UNSPEC }, { "0.0.0.0:", AF_INET },
                { "[::]:", AF_INET6 },       { ":", AF_INET6 },
        };
        uint64_t port;
        int k = config_want_string(r, n);

        (void)f;
        if (k < 0)
                return k;
        for (size_t i = 0; i < ARRAY_SIZE(hosts); i++) {
                size_t length = strlen(hosts[i].host);

                if (strncmp(n->value, hosts[i].host, length) != 0 ||
                    !decimal_parse(n->value + length, 1, UINT16_MAX, &port))
                        continue;
                *(uint16_t *)target = (uint16_t)port;
                r->c->metrics_family = hosts[i].family;
                return 0;
        }
        return config_bad_value(r, n,
                                "must be 127.0.0.1:PORT, or 0.0.0.0:PORT or \"[::]:PORT\" to serve the "
                                "metrics on all addresses of each node");
}
