/* The descriptions of configuration fields that the reference page and the JSON Schema share: the type, the
 * allowed values and the meaning. */
#ifndef TESTS_CONFIG_REFERENCE_H
#define TESTS_CONFIG_REFERENCE_H

#include "agent/base/common/duration.h"
#include "agent/base/config/fields.h"
#include "templates/versions.h"
#include "tests/unit/config_cases.h"
#include "tests/unit/doc_page.h"
#include <inttypes.h>

#define CONFIG_PAGE "docs/reference/configuration.md"
#define WORDS(...)  .words = ((const char *const[]){ __VA_ARGS__, NULL })

enum { CELL = 512 };

/* What each validator accepts: a description, or the list of all values. */
static const struct syntax {
        const char *(*check)(const char *value);
        const char *text;
        const char *const *words;
} syntaxes[] = {
        { syntax_arg_name, .text = "flag name without `--`" },
        { syntax_cri_socket, .text = "`unix:///PATH` or an absolute path" },
        { syntax_directory, .text = "absolute path" },
        { syntax_dns_name, .text = "DNS name" },
        { syntax_env_name, .text = "variable name" },
        { syntax_etcd_url, .text = "`https://HOST:PORT` or `http://HOST:PORT`" },
        { syntax_host_address, .text = "IP address" },
        { syntax_http_base, .text = "`http://IP:PORT`" },
        { syntax_http_url, .text = "`http://IP:PORT/PATH`" },
        { syntax_https_url, .text = "`https://IP:PORT/PATH`" },
        { syntax_image_tag, .text = "image tag" },
        { syntax_interface, .text = "interface name" },
        { syntax_ip_or_dns, .text = "IP address or DNS name" },
        { syntax_join_phase, WORDS("preflight") },
        { syntax_label, .text = "DNS label" },
        { syntax_label_key, .text = "label key" },
        { syntax_label_value, .text = "label value" },
        { syntax_mirror_url, .text = "URL" },
        { syntax_networks, .text = "a CIDR, or an IPv4 and an IPv6 CIDR separated by a comma" },
        { syntax_node_name, .text = "DNS name" },
        { syntax_not_empty, .text = "not empty" },
        { syntax_path, .text = "absolute path" },
        { syntax_path_or_empty, .text = "absolute path" },
        { syntax_path_type, WORDS("DirectoryOrCreate", "Directory", "FileOrCreate", "File", "Socket",
                                  "CharDevice", "BlockDevice") },
        { syntax_pin, .text = "`sha256:HEX`" },
        { syntax_repository, .text = "`HOST[:PORT][/PATH]`" },
        { syntax_key_id, .text = "a key ID or `identity`" },
        { syntax_rotation, .text = "`STAGE:ID:ID:N`" },
        { syntax_cluster_id, .text = "32 hex digits" },
        { syntax_bundle_key, .text = "`MCow...`" },
        { syntax_bundle_id, .text = "`sha256:HEX`" },
        { syntax_bundle_manifests, .text = "`stored:HEX` or `none`" },
        { syntax_manifests, .text = "a path or `stored:HEX`" },
        { syntax_seal_key, .text = "`seal-...`" },
        { syntax_socket_path, .text = "absolute path" },
        { syntax_taint_effect, WORDS("NoSchedule", "PreferNoSchedule", "NoExecute") },
        { syntax_time_source, .text = "IP address or DNS name" },
        { syntax_token, .text = "`[a-z0-9]{6}.[a-z0-9]{16}`" },
        { syntax_token_group, .text = "`system:bootstrappers:NAME`" },
        { syntax_token_usage, WORDS("signing", "authentication") },
};

static const struct value_type {
        const struct field_ops *ops;
        const char *name, *allowed;
} value_types[] = {
        { &op_string, "string", NULL },
        { &op_secret, "string", NULL },
        { &op_choice, "string", NULL },
        { &op_node_name, "string", NULL },
        { &op_networks, "string", NULL },
        { &op_cri_socket, "string", NULL },
        { &op_version, "string", NULL },
        { &op_ip, "string", "IP address" },
        { &op_id, "string", "16 hexadecimal digits" },
        { &op_time, "string", "RFC 3339 time" },
        { &op_endpoint, "string", "`HOST[:PORT]`" },
        { &op_join_endpoint, "string", "`HOST[:PORT]`" },
        { &op_local_port, "string", "`127.0.0.1:PORT`, `0.0.0.0:PORT`, `[::]:PORT`" },
        { &op_addresses, "string or list of strings", "`IP[/PREFIX]`" },
        { &op_pool, "string or list of strings", "`IP`, `FIRST-LAST` or a CIDR" },
        { &op_bool, "boolean", NULL },
        { &op_int, "integer", NULL },
        { &op_duration, "duration", NULL },
        { &op_seconds, "duration", NULL },
        { &op_period, "duration", NULL },
        { &op_strings, "list of strings", NULL },
        { &op_list, "list", NULL },
        { &op_taints, "list", NULL },
        { &op_keyed, "map", NULL },
};

static inline const struct value_type *value_type_of(const struct field *f) {
        for (size_t i = 0; i < ARRAY_SIZE(value_types); i++)
                if (value_types[i].ops == f->ops)
                        return &value_types[i];
        fail_msg("the type of %s is missing from value_types", f->key);
        abort();
}

static inline bool is_duration(const struct field *f) {
        return !strcmp(value_type_of(f)->name, "duration");
}

static inline const struct syntax *syntax_of(const struct field *f) {
        for (size_t i = 0; i < ARRAY_SIZE(syntaxes); i++)
                if (syntaxes[i].check == f->check)
                        return &syntaxes[i];
        if (f->check)
                fail_msg("the validator of %s is missing from syntaxes", f->key);
        return NULL;
}

/* Returns value number i of an enumeration, or NULL after the last one and for other fields. */
static inline const char *enum_value(const struct field *f, size_t i) {
        const struct syntax *s = syntax_of(f);

        if (f->choices)
                return f->choices[i].name;
        return s && s->words ? s->words[i] : NULL;
}

static inline const char *allowed_values(const struct field *f, char out[CELL]) {
        const char *text = f->check ? syntax_of(f)->text : value_type_of(f)->allowed;
        uint64_t unit_us = f->ops == &op_period ? 1000000 : 1;
        char min[DURATION_SIZE], max[DURATION_SIZE];

        snprintf(out, CELL, "%s", text ? text : "");
        for (size_t i = 0; enum_value(f, i); i++)
                snprintf(out + strlen(out), CELL - strlen(out), "%s`%s`", i ? ", " : "", enum_value(f, i));
        if (f->ops == &op_int)
                snprintf(out, CELL, "%" PRIu64 " to %" PRIu64, f->min, f->max);
        if (f->ops == &op_version)
                snprintf(out, CELL, "v1.%u to v1.%u", tmpl_minor_first(), tmpl_minor_last());
        if (is_duration(f)) {
                duration_format(f->min * unit_us, min);
                duration_format(f->max * unit_us, max);
                snprintf(out, CELL, "%s to %s", min, max);
        }
        return out;
}

/* Copies the last cell of the field's row in the table of `kind`. Returns false if there is no such row. The
 * meanings are the only hand-written cells, so they are edited in the page. */
static inline bool meaning_of(const char *page, const char *kind, const char *path, char out[CELL]) {
        const char *end, *table = doc_table(page, kind, &end), *row, *cell;
        char start[CELL];

        snprintf(start, sizeof start, "\n| `%s` |", path);
        if (!(row = strstr(table, start)) || row >= end)
                return false;
        end = strchr(row + 1, '\n') - strlen(" |");
        for (cell = end; cell[-1] != '|';)
                cell--;
        snprintf(out, CELL, "%.*s", (int)(end - cell), cell);
        memmove(out, out + (*out == ' '), strlen(out) + (*out != ' '));
        return *out != '\0';
}

#endif
