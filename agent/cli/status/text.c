#include "agent/cli/status/text.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/cli/change/follow.h"
#include "agent/cli/common/table.h"
#include "agent/cli/status/addons.h"
#include "agent/cli/status/capacity.h"
#include "agent/cli/status/certs.h"
#include "agent/cli/status/masters.h"
#include "agent/cli/status/nodes.h"
#include "agent/cli/status/repair.h"
#include "agent/cli/status/services.h"
#include "agent/cli/status/snapshot.h"
#include "agent/cli/status/space.h"
#include "agent/cli/status/vip.h"
#include "agent/cli/status/voters.h"
#include <string.h>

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

void status_text_vip(FILE *f, const json_t *report) {
        CLEANUP(jread_decref) json_t *clean = clean_copy(report);

        status_vip_text(f, clean);
        status_vip_keys_text(f, clean, true);
}

/* Prints the checks of this node: all of them, or only those that fail. */
static void print_checks(FILE *f, const json_t *report, bool all) {
        struct table t = { .columns = 3, .indent = 2 };
        const json_t *c;
        size_t i;

        if (all)
                fprintf(f, "health   %s: %s\n", json_text(report, "class"), json_text(report, "reason"));
        json_array_foreach(json_object_get(report, "checks"), i, c) {
                const char *now = json_text(c, "lastDetail");

                if (!all && !strcmp(json_text(c, "class"), "healthy"))
                        continue;
                TABLE_CELLS(&t, json_text(c, "name"), json_text(c, "class"));
                table_cell(&t, "%s%s%s%s", json_text(c, "reason"), *now ? " (now: " : "", now,
                           *now ? ")" : "");
        }
        if (!all && t.n > 0)
                fputs("checks   failing on this node\n", f);
        table_flush(&t, f);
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
        struct table t = { .columns = 3, .indent = 2 };
        const json_t *m;
        size_t i;

        if (json_is_object(etcd))
                fprintf(f, "etcd     %s; this member is %s\n", leader_text(etcd),
                        json_flag(etcd, "isLearner")                       ? "a learner"
                        : json_flag(etcd, "isLeader")                      ? "the leader"
                        : json_is_false(json_object_get(etcd, "isLeader")) ? "a follower"
                                                                           : "unknown");
        json_array_foreach(json_object_get(members, "members"), i, m) TABLE_CELLS(
                &t, json_text(m, "name"), json_flag(m, "started") ? json_text(m, "role") : "starting",
                json_text(m, "peerURL"));
        table_flush(&t, f);
}

static void print_balance(FILE *f, const json_t *o, bool verbose) {
        const char *problem = json_string_value(json_object_get(o, "problem"));
        const json_t *target;
        size_t i;

        if (problem && *problem)
                fprintf(f, "balance  connections are not load-balanced: %s\n", problem);
        if (!verbose || !json_flag(o, "spreads"))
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
                const char *what = json_text(e, "what");

                fprintf(f, "  %s  %-6s ", json_text(e, "time"), strcmp(what, "class") ? what : "health");
                if (*json_text(e, "to"))
                        fprintf(f, "%s -> %s: ", json_text(e, "from"), json_text(e, "to"));
                fprintf(f, "%s\n", json_text(e, "reason"));
        }
}

static void print_rollout(FILE *f, const json_t *rollout, bool verbose) {
        const json_t *workers = json_object_get(rollout, "workerRollout");
        bool behind = !json_equal(json_object_get(workers, "updated"), json_object_get(workers, "total"));

        if (verbose || (json_is_object(workers) && behind) ||
            json_is_integer(json_object_get(rollout, "wanted")) ||
            json_is_object(json_object_get(rollout, "refuted")))
                change_status_text(f, "config   ", rollout);
}

/* Prints everything below the table. Rejected datagrams are only of interest while something is wrong. */
static void print_details(FILE *f, const json_t *report, bool verbose, bool healthy) {
        const json_t *members = json_object_get(report, "etcdMembers");

        if (verbose) {
                status_vip_node_text(f, report);
                status_vip_text(f, report);
        }
        status_vip_keys_text(f, report, verbose || !healthy);
        print_checks(f, report, verbose);
        print_clock(f, json_object_get(report, "clock"));
        if (verbose)
                print_etcd(f, json_object_get(report, "etcd"), members);
        status_voters_text(f, json_object_get(members, "differ"));
        if (*json_text(members, "error"))
                fprintf(f, "etcd     failed to list the members: %s\n", json_text(members, "error"));
        status_space_text(f, report, verbose);
        status_nodes_text(f, report, verbose);
        status_addons_text(f, json_object_get(report, "addons"), verbose);
        status_capacity_text(f, json_object_get(report, "capacity"), verbose);
        status_certs_text(f, json_object_get(report, "certificates"));
        status_snapshot_text(f, json_object_get(report, "snapshot"));
        print_rollout(f, json_object_get(report, "configuration"), verbose);
        print_balance(f, json_object_get(report, "loadBalancing"), verbose);
        status_services_text(f, json_object_get(report, "services"), verbose);
        if (verbose)
                print_history(f, json_object_get(report, "history"));
}

static void read_cluster(const json_t *report, const struct status_options *options,
                         struct status_cluster *ret) {
        *ret = (struct status_cluster){ .no_agent = true };
        if (report)
                status_masters_read(report, options->external_etcd, ret);
        ret->retired = options->retired;
        ret->lock_holder = options->lock_holder;
        ret->lock_halted = options->lock_halted;
        ret->local_fault |= options->address_changed || options->no_etcd_data;
}

enum status_check status_check(const json_t *report, const struct status_options *options,
                               struct status_verdict *ret) {
        struct status_cluster cluster;

        read_cluster(report, options, &cluster);
        status_verdict(&cluster, ret);
        if (ret->unavailable)
                return STATUS_CHECK_UNAVAILABLE;
        /* These have lines of their own beside the verdict. */
        if (options->address_changed || json_is_object(json_object_get(report, "shutdown")) ||
            json_is_object(json_object_get(report, "etcdRepair")))
                return STATUS_CHECK_DEGRADED;
        if (ret->unknown)
                return STATUS_CHECK_UNKNOWN;
        return ret->healthy ? STATUS_CHECK_HEALTHY : STATUS_CHECK_DEGRADED;
}

void status_text(FILE *f, const json_t *report, const struct status_options *options) {
        CLEANUP(jread_decref) json_t *clean = report ? clean_copy(report) : NULL;
        struct status_cluster cluster;
        struct status_verdict verdict;

        read_cluster(clean, options, &cluster);
        status_verdict(&cluster, &verdict);
        clean_line(f, "%s", verdict.line);
        if (!status_repair_text(f, json_object_get(clean, "etcdRepair")) && *verdict.note)
                clean_line(f, "%s", verdict.note);
        if (!report)
                return;
        fputc('\n', f);
        status_masters_text(f, &cluster, clean);
        fputc('\n', f);
        for (size_t i = 0; i < cluster.takeover.n; i++)
                fprintf(f, "takeover %s\n", cluster.takeover.v[i].message);
        print_details(f, clean, options->verbose, verdict.healthy);
}
