#include "agent/cli/status/vip.h"
#include "agent/base/common/jread.h"
#include "agent/cli/common/table.h"
#include "agent/cli/status/voters.h"
#include <string.h>

/* Formats a duration: "83 ms", "4.2 s", "12m05s", "3h07m" or "2d04h". */
static const char *span(json_int_t ms, char out[32]) {
        unsigned long long s = ms > 0 ? (unsigned long long)ms / 1000 : 0;

        if (ms < 1000)
                snprintf(out, 32, "%lld ms", (long long)ms);
        else if (s < 60)
                snprintf(out, 32, "%.1f s", (double)ms / 1000);
        else if (s < 3600)
                snprintf(out, 32, "%llum%02llus", s / 60, s % 60);
        else if (s < 86400)
                snprintf(out, 32, "%lluh%02llum", s / 3600, s / 60 % 60);
        else
                snprintf(out, 32, "%llud%02lluh", s / 86400, s / 3600 % 24);
        return out;
}

/* Prints "n1 (172.18.0.154)", or whichever part is known. */
static void print_node(FILE *f, const char *name, const char *address) {
        if (*name && *address)
                fprintf(f, "%s (%s)", name, address);
        else
                fputs(*name ? name : *address ? address : "unknown", f);
}

/* Prints the group's VIPs, such as "10.0.0.9, fd00::9". */
static void print_addresses(FILE *f, const json_t *vip) {
        const json_t *all = json_object_get(vip, "addresses"), *a;
        size_t i;

        if (json_array_size(all) < 2) {
                fputs(json_text(vip, "address"), f);
                return;
        }
        json_array_foreach(all, i, a) {
                const char *s = json_string_value(a);

                fprintf(f, "%s%s", i ? ", " : "", s ? s : "");
        }
}

static void print_lease(FILE *f, const json_t *vip, size_t reachable) {
        bool active = !strcmp(json_text(vip, "state"), "active");

        if (strcmp(json_text(vip, "election"), "majority") != 0)
                return;
        if (!active && (json_int_t)reachable < json_int(vip, "majority"))
                fprintf(f, "lease    no majority: %zu of %lld members reachable, %lld needed", reachable,
                        (long long)json_int(vip, "members"), (long long)json_int(vip, "majority"));
        else
                fprintf(f, "lease    a majority is %lld of %lld members",
                        (long long)json_int(vip, "majority"), (long long)json_int(vip, "members"));
        fprintf(f, ", list generation %lld", (long long)json_int(vip, "generation"));
        if (active)
                fprintf(f, ", %lld ms left", (long long)json_int(vip, "leaseMs"));
        else if (*json_text(vip, "promisedTo"))
                fprintf(f, ", promised to %s", json_text(vip, "promisedTo"));
        fputc('\n', f);
}

static void print_router(FILE *f, const json_t *vip, size_t reachable) {
        const char *state = *json_text(vip, "phase") ? json_text(vip, "phase") : json_text(vip, "state");
        char age[32];

        fputs("vip      ", f);
        print_addresses(f, vip);
        fprintf(f, " on %s, router %lld: ", json_text(vip, "interface"),
                (long long)json_int(vip, "virtualRouterID"));
        if (*json_text(vip, "problem")) {
                fprintf(f, "waiting: %s\n", json_text(vip, "problem"));
                return;
        }
        fprintf(f, "%s for %s, priority %lld of %lld%s%s\n", state, span(json_int(vip, "stateMs"), age),
                (long long)json_int(vip, "priority"), (long long)json_int(vip, "priorityConfigured"),
                json_flag(vip, "standby") ? ", in standby" : "",
                json_is_false(json_object_get(vip, "linkUp")) ? ", link down" : "");
        fputs("owner    ", f);
        print_node(f, json_text(vip, "ownerName"), json_text(vip, "owner"));
        fputc('\n', f);
        print_lease(f, vip, reachable);
}

static void print_peers(FILE *f, const json_t *peers) {
        struct table t = { .columns = 5, .indent = 2 };
        const json_t *p;
        size_t i;

        if (json_array_size(peers) == 0)
                return;
        fputs("peers    seen advertising (backups send no advertisements)\n", f);
        json_array_foreach(peers, i, p) {
                char age[32];

                TABLE_CELLS(&t, json_text(p, "name"), json_text(p, "address"));
                table_cell(&t, "priority %3lld", (long long)json_int(p, "priority"));
                TABLE_CELLS(&t, json_text(p, "class"));
                table_cell(&t, "%s ago", span(json_int(p, "ageMs"), age));
        }
        table_flush(&t, f);
}

/* Describes the last contact with a member: "this node", "20 ms ago" or "never seen". */
static const char *last_seen_text(const json_t *m, char out[48]) {
        const json_t *age = json_object_get(m, "ageMs");
        char t[32];

        if (json_flag(m, "self"))
                snprintf(out, 48, "this node");
        else if (!json_is_integer(age))
                snprintf(out, 48, "never seen");
        else
                snprintf(out, 48, "%s ago%s", span(json_integer_value(age), t),
                         json_flag(m, "session") ? "" : ", no session");
        return out;
}

static void add_member(struct table *t, const json_t *m) {
        const json_t *offset = json_object_get(m, "clockOffsetSeconds");
        const char *class = *json_text(m, "class") ? json_text(m, "class") : "unknown";
        const char *reason = strcmp(class, "healthy") != 0 ? json_text(m, "reason") : "";
        char last_seen[48], clock[48] = "", key[32] = "", list[32] = "";

        if (json_is_real(offset))
                snprintf(clock, sizeof clock, ", clock %+.3f s", json_real_value(offset));
        if (json_int(m, "keyID"))
                snprintf(key, sizeof key, ", key %lld", (long long)json_int(m, "keyID"));
        if (json_int(m, "generation"))
                snprintf(list, sizeof list, ", list %lld", (long long)json_int(m, "generation"));
        TABLE_CELLS(t, json_text(m, "name"), json_text(m, "address"), json_text(m, "role"));
        table_cell(t, "priority %3lld", (long long)json_int(m, "priority"));
        TABLE_CELLS(t, class);
        table_cell(t, "%s%s%s%s%s%s%s", last_seen_text(m, last_seen),
                   json_flag(m, "standby") ? ", in standby" : "", clock, key, list, *reason ? ": " : "",
                   reason);
}

static void print_members(FILE *f, const json_t *members) {
        struct table t = { .columns = 6, .indent = 2 };
        const json_t *m;
        size_t i;

        fputs("members\n", f);
        json_array_foreach(members, i, m) add_member(&t, m);
        table_flush(&t, f);
}

/* The counters run since the agent started, and every join increases them for a moment. Older agents do not
 * report when they last grew. */
static bool is_recent(const json_t *transport, const char *key) {
        enum { RECENT_MS = 30000 };

        return json_int(transport, key) < RECENT_MS;
}

void status_vip_keys_text(FILE *f, const json_t *report, bool rejected) {
        const json_t *t;
        size_t i;

        json_array_foreach(json_object_get(report, "transports"), i, t) {
                const json_t *refused = json_object_get(t, "refused");
                json_int_t n = json_int(refused, "key") + json_int(refused, "tag");

                if (*json_text(t, "keysProblem"))
                        fprintf(f, "keys     %s (the previous keys remain in use)\n",
                                json_text(t, "keysProblem"));
                if (rejected && json_int(refused, "stranger") && is_recent(t, "unknownSenderAgeMs"))
                        fprintf(f,
                                "refused  %lld datagrams on %s from an unknown sender or for another "
                                "destination\n",
                                (long long)json_int(refused, "stranger"), json_text(t, "interface"));
                if (rejected && n && is_recent(t, "unauthenticatedAgeMs"))
                        fprintf(f,
                                "refused  %lld datagrams on %s that failed authentication: they are forged, "
                                "or a member has different keys in %s\n",
                                (long long)n, json_text(t, "interface"), json_text(t, "keyFile"));
        }
}

void status_vip_text(FILE *f, const json_t *report) {
        const json_t *vips = json_object_get(report, "vips"), *members = json_object_get(report, "members"),
                     *vip;
        size_t i;

        if (json_is_array(vips) && json_array_size(vips) > 0)
                json_array_foreach(vips, i, vip) print_router(f, vip, status_voters_reachable(report));
        else if (json_is_object(json_object_get(report, "vip")))
                print_router(f, json_object_get(report, "vip"), status_voters_reachable(report));
        else
                fputs("vip      not configured\n", f);
        if (json_array_size(members) > 0)
                print_members(f, members);
        else
                print_peers(f, json_object_get(report, "peers"));
}

void status_vip_node_text(FILE *f, const json_t *report) {
        char age[32];

        fputs("node     ", f);
        print_node(f, json_text(report, "node"), json_text(json_object_get(report, "vip"), "self"));
        fprintf(f, ", agent %s up %s\n", json_text(report, "version"),
                span(json_int(report, "uptimeMs"), age));
}
