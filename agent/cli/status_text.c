#include "agent/cli/status_text.h"
#include "agent/base/clean.h"
#include "agent/base/jread.h"
#include "agent/cli/change_follow.h"
#include "agent/cli/status_certs.h"
#include "agent/cli/status_snapshot.h"
#include "agent/cli/status_space.h"
#include "agent/cli/status_voters.h"
#include <stdbool.h>
#include <string.h>

static json_int_t number(const json_t *o, const char *key) {
        return json_integer_value(json_object_get(o, key));
}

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

static bool is(const json_t *o, const char *key) {
        return json_is_true(json_object_get(o, key));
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
        if (!active && (json_int_t)reachable < number(vip, "majority"))
                fprintf(f, "lease    no majority: %zu of %lld members reachable, %lld needed", reachable,
                        (long long)number(vip, "members"), (long long)number(vip, "majority"));
        else
                fprintf(f, "lease    a majority is %lld of %lld members", (long long)number(vip, "majority"),
                        (long long)number(vip, "members"));
        fprintf(f, ", list generation %lld", (long long)number(vip, "generation"));
        if (active)
                fprintf(f, ", %lld ms left", (long long)number(vip, "leaseMs"));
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
                (long long)number(vip, "virtualRouterID"));
        if (*json_text(vip, "problem")) {
                fprintf(f, "waiting: %s\n", json_text(vip, "problem"));
                return;
        }
        fprintf(f, "%s for %s, priority %lld of %lld%s%s\n", state, span(number(vip, "stateMs"), age),
                (long long)number(vip, "priority"), (long long)number(vip, "priorityConfigured"),
                is(vip, "standby") ? ", in standby" : "",
                json_is_false(json_object_get(vip, "linkUp")) ? ", link down" : "");
        fputs("owner    ", f);
        print_node(f, json_text(vip, "ownerName"), json_text(vip, "owner"));
        fputc('\n', f);
        print_lease(f, vip, reachable);
}

static void print_peers(FILE *f, const json_t *peers) {
        const json_t *p;
        size_t i;

        if (json_array_size(peers) == 0)
                return;
        fputs("heard (backups send no advertisements)\n", f);
        json_array_foreach(peers, i, p) {
                char age[32];

                fprintf(f, "  %-10s %-15s priority %3lld  %-8s  %s ago\n", json_text(p, "name"),
                        json_text(p, "address"), (long long)number(p, "priority"), json_text(p, "class"),
                        span(number(p, "ageMs"), age));
        }
}

/* Describes the last contact with a member: "this node", "20 ms ago" or "never seen". */
static const char *last_seen_text(const json_t *m, char out[48]) {
        const json_t *age = json_object_get(m, "ageMs");
        char t[32];

        if (is(m, "self"))
                snprintf(out, 48, "this node");
        else if (!json_is_integer(age))
                snprintf(out, 48, "never seen");
        else
                snprintf(out, 48, "%s ago%s", span(json_integer_value(age), t),
                         is(m, "session") ? "" : ", no session");
        return out;
}

static void print_member(FILE *f, const json_t *m) {
        const json_t *offset = json_object_get(m, "clockOffsetSeconds");
        const char *class = *json_text(m, "class") ? json_text(m, "class") : "unknown";
        char last_seen[48];

        fprintf(f, "  %-10s %-15s %-7s priority %3lld  %-8s  %s", json_text(m, "name"),
                json_text(m, "address"), json_text(m, "role"), (long long)number(m, "priority"), class,
                last_seen_text(m, last_seen));
        if (is(m, "standby"))
                fputs(", in standby", f);
        if (json_is_real(offset))
                fprintf(f, ", clock %+.3f s", json_real_value(offset));
        if (number(m, "keyID"))
                fprintf(f, ", key %lld", (long long)number(m, "keyID"));
        if (number(m, "generation"))
                fprintf(f, ", list %lld", (long long)number(m, "generation"));
        if (*json_text(m, "reason") && strcmp(class, "healthy") != 0)
                fprintf(f, ": %s", json_text(m, "reason"));
        fputc('\n', f);
}

static void print_members(FILE *f, const json_t *members) {
        const json_t *m;
        size_t i;

        fputs("members\n", f);
        json_array_foreach(members, i, m) print_member(f, m);
}

static void print_keys(FILE *f, const json_t *transports) {
        const json_t *t;
        size_t i;

        json_array_foreach(transports, i, t) {
                const json_t *refused = json_object_get(t, "refused");
                json_int_t n = number(refused, "key") + number(refused, "tag");

                if (*json_text(t, "keysProblem"))
                        fprintf(f, "keys     %s (the previous keys remain in use)\n",
                                json_text(t, "keysProblem"));
                if (number(refused, "stranger"))
                        fprintf(f,
                                "refused  %lld datagrams on %s from an unknown sender or for another "
                                "destination\n",
                                (long long)number(refused, "stranger"), json_text(t, "interface"));
                if (n)
                        fprintf(f,
                                "refused  %lld datagrams on %s that failed authentication: they are forged, "
                                "or a member has different keys in %s\n",
                                (long long)n, json_text(t, "interface"), json_text(t, "keyFile"));
        }
}

static json_t *clean_string(const char *s) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *f = open_memstream(&text, &size);

        if (!f)
                return NULL;
        clean_print(f, s, false);
        fclose(f);
        return json_string(text);
}

/* Returns a deep copy with sanitized strings. Names and reasons come from other machines, and must not be
 * able to inject lines into the output. */
static json_t *clean_copy(const json_t *o) {
        json_t *copy;
        const char *key;
        json_t *value;
        size_t i;

        if (json_is_string(o))
                return clean_string(json_string_value(o));
        copy = json_copy((json_t *)o);
        if (json_is_object(o))
                json_object_foreach((json_t *)o, key, value)
                        json_object_set_new(copy, key, clean_copy(value));
        else
                json_array_foreach(o, i, value) json_array_set_new(copy, i, clean_copy(value));
        return copy;
}

static void print_clean(FILE *f, void (*write)(FILE *f, const json_t *report, const json_t *members),
                        const json_t *report, const json_t *members) {
        json_t *clean_report = clean_copy(report), *clean_members = members ? clean_copy(members) : NULL;

        write(f, clean_report, clean_members);
        json_decref(clean_report);
        json_decref(clean_members);
}

static void write_vip(FILE *f, const json_t *report, const json_t *unused) {
        const json_t *vips = json_object_get(report, "vips"), *members = json_object_get(report, "members"),
                     *vip;
        size_t i;

        (void)unused;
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
        print_keys(f, json_object_get(report, "transports"));
}

void status_text_vip(FILE *f, const json_t *report) {
        print_clean(f, write_vip, report, NULL);
}

static void print_checks(FILE *f, const json_t *report) {
        const json_t *c;
        size_t i;

        fprintf(f, "class    %s: %s\n", json_text(report, "class"), json_text(report, "reason"));
        json_array_foreach(json_object_get(report, "checks"), i, c) {
                fprintf(f, "  %-10s %-8s  %s", json_text(c, "name"), json_text(c, "class"),
                        json_text(c, "reason"));
                if (*json_text(c, "lastDetail"))
                        fprintf(f, " (now: %s)", json_text(c, "lastDetail"));
                fputc('\n', f);
        }
}

static void print_clock(FILE *f, const json_t *clock) {
        if (json_is_object(clock) && strcmp(json_text(clock, "verdict"), "good") != 0)
                fprintf(f, "clock    %s\n", json_text(clock, "times"));
}

static const char *leader_text(const json_t *etcd) {
        const json_t *leader = json_object_get(etcd, "hasLeader");

        return json_is_true(leader)    ? "has a leader"
               : json_is_false(leader) ? "has no leader"
                                       : "leader status unknown";
}

static void print_etcd(FILE *f, const json_t *etcd, const json_t *members) {
        const json_t *m;
        size_t i;

        if (json_is_object(etcd))
                fprintf(f, "etcd     %s; this member is %s\n", leader_text(etcd),
                        json_is_true(json_object_get(etcd, "isLearner"))   ? "a learner"
                        : json_is_true(json_object_get(etcd, "isLeader"))  ? "the leader"
                        : json_is_false(json_object_get(etcd, "isLeader")) ? "a follower"
                                                                           : "unknown");
        json_array_foreach(json_object_get(members, "members"), i, m)
                fprintf(f, "  %-10s %-8s  %s\n", json_text(m, "name"),
                        json_is_true(json_object_get(m, "started")) ? json_text(m, "role") : "starting",
                        json_text(m, "peerURL"));
        status_voters_text(f, json_object_get(members, "differ"));
        if (*json_text(members, "error"))
                fprintf(f, "  members: %s\n", json_text(members, "error"));
}

static void print_balance(FILE *f, const json_t *o) {
        const char *problem = json_string_value(json_object_get(o, "problem"));
        const json_t *target;
        size_t i;

        if (problem && *problem)
                fprintf(f, "balance  connections are not load-balanced: %s\n", problem);
        if (!json_is_true(json_object_get(o, "spreads")))
                return;
        fputs("balance  new connections are load-balanced across", f);
        json_array_foreach(json_object_get(o, "targets"), i, target)
                fprintf(f, "%s %s", i ? "," : "", json_string_value(target));
        fputc('\n', f);
}

static void print_history(FILE *f, const json_t *history) {
        const json_t *e;
        size_t i;

        fputs("history\n", f);
        json_array_foreach(history, i, e) {
                fprintf(f, "  %s  %-6s ", json_text(e, "time"), json_text(e, "what"));
                if (*json_text(e, "to"))
                        fprintf(f, "%s -> %s: ", json_text(e, "from"), json_text(e, "to"));
                fprintf(f, "%s\n", json_text(e, "reason"));
        }
}

static void write_all(FILE *f, const json_t *report, const json_t *members) {
        char age[32];

        fputs("node     ", f);
        print_node(f, json_text(report, "node"), json_text(json_object_get(report, "vip"), "self"));
        fprintf(f, ", agent %s up %s\n", json_text(report, "version"), span(number(report, "uptimeMs"), age));
        status_quorum_text(f, report);
        write_vip(f, report, NULL);
        print_checks(f, report);
        print_clock(f, json_object_get(report, "clock"));
        print_etcd(f, json_object_get(report, "etcd"), members);
        status_space_text(f, report);
        status_certs_text(f, json_object_get(report, "certificates"));
        status_snapshot_text(f, json_object_get(report, "snapshot"));
        change_status_text(f, "config   ", json_object_get(report, "configuration"));
        print_balance(f, json_object_get(report, "loadBalancing"));
        print_history(f, json_object_get(report, "history"));
}

void status_text(FILE *f, const json_t *report, const json_t *members) {
        print_clean(f, write_all, report, members);
}
