#include "agent/diagnostics/logs/journal_match.h"

/* Adds one alternative. Matches of different fields within it must all hold. */
static int add_term(sd_journal *j, const char *match, const char *also) {
        int r;

        if ((r = sd_journal_add_match(j, match, 0)) < 0 ||
            (also && (r = sd_journal_add_match(j, also, 0)) < 0))
                return r;
        return sd_journal_add_disjunction(j);
}

/* The instances of triarch-NAME@.service share one slice. journald reads it from /proc, so it is missing if
 * the process has already exited. The identifier comes with the stream, but older releases did not set it. */
static int match_instances(sd_journal *j, const char *unit) {
        const char *name = strchr(unit, '-') + 1;
        const int length = (int)strcspn(name, "@");
        char slice[128], identifier[128];
        int r;

        snprintf(slice, sizeof slice, "_SYSTEMD_SLICE=system-triarch\\x2d%.*s.slice", length, name);
        snprintf(identifier, sizeof identifier, "SYSLOG_IDENTIFIER=triarch-%.*s", length, name);
        if ((r = add_term(j, slice, NULL)) < 0)
                return r;
        return add_term(j, identifier, "_UID=0");
}

int log_journal_match(sd_journal *j, const struct log_component *c) {
        char own[128], about[128];
        int r;

        if (c->kind == LOG_OF_KERNEL)
                return add_term(j, "_TRANSPORT=kernel", NULL);
        if (strchr(c->name, '@'))
                return match_instances(j, c->name);
        snprintf(own, sizeof own, "_SYSTEMD_UNIT=%s.service", c->name);
        snprintf(about, sizeof about, "UNIT=%s.service", c->name);
        return (r = add_term(j, own, NULL)) < 0 ? r : add_term(j, about, "_PID=1");
}

const char *log_journal_field(sd_journal *j, const char *name, size_t *ret_size) {
        size_t size, skip = strlen(name) + 1;
        const void *data;

        if (sd_journal_get_data(j, name, &data, &size) < 0 || size < skip)
                return NULL;
        *ret_size = size - skip;
        return (const char *)data + skip;
}

static const struct log_component *unit_in(sd_journal *j, const char *field) {
        char name[LOG_COMPONENT_SIZE];
        const struct log_component *c;
        size_t size, n;
        const char *unit = log_journal_field(j, field, &size);

        if (!unit)
                return NULL;
        snprintf(name, sizeof name, "%.*s", (int)size, unit);
        n = strcspn(name, ".@");
        name[name[n] == '@' ? n + 1 : n] = '\0';
        return (c = log_component_find(name)) && c->kind == LOG_OF_UNIT ? c : NULL;
}

const struct log_component *log_journal_component(sd_journal *j) {
        const struct log_component *c;
        const char *transport;
        size_t size;

        if ((c = unit_in(j, "_SYSTEMD_UNIT")) || (c = unit_in(j, "UNIT")))
                return c;
        transport = log_journal_field(j, "_TRANSPORT", &size);
        return transport && size == strlen("kernel") && !memcmp(transport, "kernel", size)
                       ? log_component_find("kernel")
                       : NULL;
}
