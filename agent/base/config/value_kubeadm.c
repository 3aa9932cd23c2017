/* The readers for values of kubeadm's kinds that need more than a table row: versions, endpoints, periods
 * and times. */
#include "agent/base/common/decimal.h"
#include "agent/base/common/duration.h"
#include "agent/base/config/fields.h"
#include "templates/versions.h"
#include <time.h>

const char *config_parse_host_port(const char *text, char host[256], uint16_t *ret_port) {
        const char *colon = strchr(text, ':'), *end;
        bool bracket = *text == '[';
        uint64_t port = 0;

        if (!bracket && colon && strchr(colon + 1, ':'))
                colon = NULL; /* an IPv6 address without a port */
        end = bracket ? strchr(text, ']') : colon ? colon : text + strlen(text);
        if (!end || end - text > 254 || (bracket && end[1] && end[1] != ':'))
                return "must be HOST or HOST:PORT, where HOST is an IP address (IPv6 in brackets) or a "
                       "lowercase DNS name";
        snprintf(host, 256, "%.*s", (int)(end - text) - bracket, text + bracket);
        if (syntax_host_address(host) && (bracket || syntax_dns_name(host)))
                return "must be HOST or HOST:PORT, where HOST is an IP address (IPv6 in brackets) or a "
                       "lowercase DNS name";
        end += bracket;
        if (*end && !decimal_parse(end + 1, 1, UINT16_MAX, &port))
                return "has an invalid port: expected a number from 1 to 65535";
        *ret_port = (uint16_t)port;
        return NULL;
}

static int read_host_port(struct config_reader *r, const struct ynode *n, char **target, uint16_t *port) {
        static const struct field text = { .key = "" };
        char host[256];
        struct ynode name = { .kind = YNODE_SCALAR, .type = YTYPE_ANY, .value = host };
        const char *wrong;
        int k = config_want_string(r, n);

        if (k < 0)
                return k;
        if ((wrong = config_parse_host_port(n->value, host, port)))
                return config_bad_value(r, n, wrong);
        return config_read_string(r, &text, &name, target);
}

int config_read_endpoint(struct config_reader *r, const struct field *f, const struct ynode *n,
                         void *target) {
        (void)f;
        return read_host_port(r, n, target, &r->c->endpoint_port);
}

int config_read_join_endpoint(struct config_reader *r, const struct field *f, const struct ynode *n,
                              void *target) {
        (void)f;
        return read_host_port(r, n, target, &r->c->join.endpoint_port);
}

static int refuse_version(struct config_reader *r, const struct ynode *n, const char *version) {
        char upstream[TMPL_VERSION_SIZE];
        unsigned major, minor, patch;

        if (tmpl_version_find(tmpl_version_upstream(version, upstream)))
                return config_bad_value(r, n,
                                        "is a pre-release or has an invalid suffix. Use a release such as "
                                        "v1.36.2, or v1.36.2+vendor.1 for a vendor's build");
        if (sscanf(version, "v%4u.%4u.%4u", &major, &minor, &patch) == 3 && major == 1 &&
            minor < tmpl_minor_first())
                return config_fail(
                        r, n,
                        "\"%s\" is not supported: this version of triarch supports Kubernetes 1.%u to 1.%u",
                        n->value, tmpl_minor_first(), tmpl_minor_last());
        return config_bad_value(
                r, n,
                "must be a version such as v1.36.2. Labels such as stable-1 are not supported, because they "
                "need a lookup and could resolve to a different version on each node");
}

/* Normalizes the version to "v1.36.2" or "v1.36.2+vendor.1". */
int config_read_version(struct config_reader *r, const struct field *f, const struct ynode *n, void *target) {
        static const struct field text = { .key = "" };
        char written[TMPL_VERSION_SIZE], version[TMPL_VERSION_SIZE];
        struct ynode value = { .kind = YNODE_SCALAR, .type = YTYPE_ANY, .value = version };
        int k = config_want_string(r, n);

        (void)f;
        if (k < 0)
                return k;
        if (snprintf(written, sizeof written, "v%s", n->value + (*n->value == 'v')) >= (int)sizeof written)
                return config_bad_value(r, n, "is too long for a version");
        if (!tmpl_version_find(tmpl_version_from_tag(written, version)))
                return refuse_version(r, n, version);
        return config_read_string(r, &text, &value, target);
}

int config_read_period(struct config_reader *r, const struct field *f, const struct ynode *n, void *target) {
        struct field in_us = *f;
        uint64_t us = 0;
        int k;

        in_us.min = f->min * UINT64_C(1000000);
        in_us.max = f->max * UINT64_C(1000000);
        if ((k = config_take_duration(r, &in_us, n, &us)) < 0)
                return k;
        if (us % 1000000)
                return config_bad_value(r, n, "must be a whole number of seconds");
        *(uint32_t *)target = (uint32_t)(us / 1000000);
        return 0;
}

/* Parses RFC 3339 without fractional seconds, which Kubernetes does not store either. */
static bool parse_time(const char *s, int64_t *ret) {
        struct tm tm = { 0 };
        const char *end = strptime(s, "%Y-%m-%dT%H:%M:%S", &tm);
        int hours, minutes;

        if (!end || strlen(s) < strlen("2026-01-01T00:00:00Z"))
                return false;
        *ret = timegm(&tm);
        if (!strcmp(end, "Z"))
                return true;
        if ((*end != '+' && *end != '-') || strlen(end) != 6 || end[3] != ':' ||
            strspn(end + 1, "0123456789:") != 5)
                return false;
        hours = (end[1] - '0') * 10 + end[2] - '0';
        minutes = (end[4] - '0') * 10 + end[5] - '0';
        *ret += INT64_C(60) * (*end == '+' ? -1 : 1) * (hours * 60 + minutes);
        return hours < 24 && minutes < 60;
}

int config_read_time(struct config_reader *r, const struct field *f, const struct ynode *n, void *target) {
        int64_t at = 0;
        int k = config_want_string(r, n);

        (void)f;
        if (k < 0)
                return k;
        if (!parse_time(n->value, &at) || at <= 0)
                return config_bad_value(r, n, "must be a time such as 2026-11-23T10:00:00Z");
        *(int64_t *)target = at;
        return 0;
}

/* Treats equal durations, such as "5m0s" and "5m", as the same value. */
static bool same_value(const char *a, const char *b) {
        uint64_t x, y;

        return !strcmp(a, b) || (duration_parse(a, &x) == 0 && duration_parse(b, &y) == 0 && x == y);
}

int config_read_only(struct config_reader *r, const struct field *f, const struct ynode *n, void *target) {
        (void)target;
        if (n->kind == YNODE_SCALAR && (n->type == YTYPE_NULL || same_value(n->value, f->def)))
                return 0;
        if (n->kind != YNODE_SCALAR)
                return config_fail(r, n, "must be %s, not %s", f->def, ynode_describe(n));
        return config_fail(r, n, "%s is not supported, only %s: %s", n->value, f->def, f->refused);
}

/* Records whether the list is present. An empty list means no taints, while an omitted one means the
 * default. */
int config_read_taints(struct config_reader *r, const struct field *f, const struct ynode *n, void *target) {
        r->c->taints_given = n->kind == YNODE_LIST;
        return config_read_list(r, f, n, target);
}

int config_read_control_plane(struct config_reader *r, const struct field *f, const struct ynode *n,
                              void *target) {
        struct config *c = target;

        c->join.control_plane = n->kind == YNODE_MAP;
        return config_read_fields(r, f->sub, n, target);
}
