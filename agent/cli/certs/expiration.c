#include "agent/cli/certs/expiration.h"
#include "agent/base/common/jread.h"
#include "agent/cli/common/table.h"
#include <stdlib.h>
#include <string.h>

enum { MINUTE_S = 60, HOUR_S = 3600, DAY_S = 86400, YEAR_S = 365 * DAY_S };

static int by_name(const void *a, const void *b) {
        const struct expiration *x = a, *y = b;

        return strcmp(x->leaf.name, y->leaf.name);
}

void expiration_sort(struct expiration *v, size_t n) {
        if (n)
                qsort(v, n, sizeof *v, by_name);
}

static bool is_readable(const struct expiration *x) {
        return !x->problem && !x->leaf.missing;
}

static bool is_served(const struct expiration *x) {
        return x->served.state == SERVED_CERT &&
               memcmp(x->served.hash, x->leaf.hash, sizeof x->leaf.hash) == 0;
}

/* ---- text ---- */

enum { COLUMNS = 6, CELL = 128 };

static void date_text(time_t t, char out[CELL]) {
        struct tm tm;

        if (!gmtime_r(&t, &tm) || !strftime(out, CELL, "%b %d, %Y %H:%M UTC", &tm))
                snprintf(out, CELL, "%lld", (long long)t);
}

/* Formats a duration as a number of `unit`, followed by the remainder in `part` if that is not zero. */
static void two_units(time_t s, time_t unit, char name, time_t part, char part_name, char out[CELL]) {
        long long rest = s % unit / part;

        if (rest)
                snprintf(out, CELL, "%lld%c%lld%c", (long long)(s / unit), name, rest, part_name);
        else
                snprintf(out, CELL, "%lld%c", (long long)(s / unit), name);
}

/* Formats a duration as kubectl and kubeadm do: longer durations are less precise. Up to one second in the
 * past still counts as zero. */
static void residual_text(time_t s, char out[CELL]) {
        if (s < -1)
                snprintf(out, CELL, "<invalid>");
        else if (s < (time_t)2 * MINUTE_S)
                snprintf(out, CELL, "%llds", s < 0 ? 0 : (long long)s);
        else if (s < (time_t)10 * MINUTE_S)
                two_units(s, MINUTE_S, 'm', 1, 's', out);
        else if (s < (time_t)3 * HOUR_S)
                snprintf(out, CELL, "%lldm", (long long)s / MINUTE_S);
        else if (s < (time_t)8 * HOUR_S)
                two_units(s, HOUR_S, 'h', MINUTE_S, 'm', out);
        else if (s < (time_t)2 * DAY_S)
                snprintf(out, CELL, "%lldh", (long long)s / HOUR_S);
        else if (s < (time_t)8 * DAY_S)
                two_units(s, DAY_S, 'd', HOUR_S, 'h', out);
        else if (s < (time_t)2 * YEAR_S)
                snprintf(out, CELL, "%lldd", (long long)s / DAY_S);
        else if (s < (time_t)8 * YEAR_S)
                two_units(s, YEAR_S, 'y', DAY_S, 'd', out);
        else
                snprintf(out, CELL, "%lldy", (long long)s / YEAR_S);
}

static void served_text(const struct expiration *x, char out[CELL]) {
        char date[CELL];

        if (!x->port)
                return;
        if (is_served(x)) {
                snprintf(out, CELL, "yes");
                return;
        }
        switch (x->served.state) {
        case SERVED_CLOSED:
                snprintf(out, CELL, "nothing listens on port %u", x->port);
                break;
        case SERVED_SILENT:
                snprintf(out, CELL, "port %u does not respond", x->port);
                break;
        case SERVED_CERT:
                date_text(x->served.ends, date);
                snprintf(out, CELL, "no, port %u serves a certificate that expires %.60s", x->port, date);
                break;
        }
}

static void fill_line(const struct expiration *x, time_t now, char cells[COLUMNS][CELL]) {
        size_t c = 0;

        if (x->leaf.signer)
                served_text(x, cells[COLUMNS - 1]);
        if (!is_readable(x)) {
                snprintf(cells[0], CELL, "!%s! %s", x->problem ? "UNREADABLE" : "MISSING", x->leaf.name);
                return;
        }
        snprintf(cells[c++], CELL, "%s", x->leaf.name);
        date_text(x->leaf.ends, cells[c++]);
        residual_text(x->leaf.ends - now, cells[c++]);
        if (x->leaf.signer)
                snprintf(cells[c++], CELL, "%s", x->leaf.signer);
        snprintf(cells[c], CELL, "%-8s", x->leaf.external ? "yes" : "no");
}

static void print_some(FILE *f, const struct expiration *v, size_t n, bool authorities, bool with_ports,
                       time_t now) {
        static const char *const heads[2][COLUMNS] = {
                { "CERTIFICATE", "EXPIRES", "RESIDUAL TIME", "CERTIFICATE AUTHORITY", "EXTERNALLY MANAGED",
                  "SERVED" },
                { "CERTIFICATE AUTHORITY", "EXPIRES", "RESIDUAL TIME", "EXTERNALLY MANAGED", "", "" },
        };
        struct table t = { .columns = authorities ? 4 : 5U + with_ports, .kubeadm = true };

        for (size_t c = 0; c < t.columns; c++)
                TABLE_CELLS(&t, heads[authorities][c]);
        for (size_t i = 0; i < n; i++) {
                char cells[COLUMNS][CELL] = { 0 };

                if (!v[i].leaf.signer != authorities)
                        continue;
                fill_line(&v[i], now, cells);
                for (size_t c = 0; c < t.columns; c++)
                        TABLE_CELLS(&t, cells[c]);
        }
        table_flush(&t, f);
}

void expiration_text(FILE *f, const struct expiration *v, size_t n, bool with_ports, time_t now) {
        print_some(f, v, n, false, with_ports, now);
        fputc('\n', f);
        print_some(f, v, n, true, with_ports, now);
}

/* ---- JSON ---- */

static json_t *date_json(time_t t) {
        char text[CELL];
        struct tm tm;

        return gmtime_r(&t, &tm) && strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &tm) ? json_string(text)
                                                                                           : json_null();
}

static json_t *served_json(const struct expiration *x) {
        static const char *const states[] = { [SERVED_CLOSED] = "closed",
                                              [SERVED_SILENT] = "silent",
                                              [SERVED_CERT] = "another" };
        char hash[2 * sizeof x->served.hash + 1];
        json_t *o = json_pack("{s:i, s:s}", "port", (int)x->port, "certificate",
                              is_served(x) ? "same" : states[x->served.state]);

        if (x->served.state != SERVED_CERT)
                return o;
        hex_encode(x->served.hash, sizeof x->served.hash, hash);
        json_object_set_new(o, "expirationDate", date_json(x->served.ends));
        json_object_set_new(o, "sha256", json_string(hash));
        return o;
}

/* Builds one entry. As in kubeadm's document, a missing certificate has only its name, and the other
 * values are empty. */
static json_t *one_json(const struct expiration *x, time_t now) {
        bool there = is_readable(x);
        json_t *o = json_pack("{s:s, s:o, s:I, s:b}", "name", x->leaf.name, "expirationDate",
                              there ? date_json(x->leaf.ends) : json_null(), "residualTime",
                              there ? (json_int_t)(x->leaf.ends - now) : 0, "externallyManaged",
                              there && x->leaf.external);

        if (there && x->leaf.signer)
                json_object_set_new(o, "caName", json_string(x->leaf.signer));
        json_object_set_new(o, "missing", json_boolean(!there && !x->problem));
        json_object_set_new(o, "file", json_string(x->leaf.path));
        if (x->problem)
                json_object_set_new(o, "error", json_string(x->problem));
        if (x->port)
                json_object_set_new(o, "served", served_json(x));
        return o;
}

json_t *expiration_json(const struct expiration *v, size_t n, time_t now) {
        json_t *lists[2] = { json_array(), json_array() };

        for (size_t i = 0; i < n; i++)
                json_array_append_new(lists[!v[i].leaf.signer], one_json(&v[i], now));
        return json_pack("{s:s, s:s, s:o, s:o}", "kind", "CertificateExpirationInfo", "apiVersion",
                         "output.kubeadm.k8s.io/v1alpha3", "certificates", lists[0], "certificateAuthorities",
                         lists[1]);
}
