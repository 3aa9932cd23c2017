/* The `triarch recover` command. */
#include "agent/base/common/clean.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/context.h"
#include "agent/base/config/profile.h"
#include "agent/cli/command.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/common/snapshot_text.h"
#include "agent/cli/parse.h"
#include "agent/lifecycle/readdress/job.h"
#include "agent/lifecycle/recover/aftermath.h"
#include "agent/lifecycle/recover/encryption.h"
#include "agent/lifecycle/recover/job.h"
#include "agent/lifecycle/recover/source_verdict.h"
#include <errno.h>
#include <inttypes.h>

/* The kinds of objects that are counted, so that the operator can recognize the cluster. */
static const struct kind {
        const char *name, *prefix;
} kinds[] = {
        { "nodes", "/registry/minions/" },   { "namespaces", "/registry/namespaces/" },
        { "pods", "/registry/pods/" },       { "deployments", "/registry/deployments/" },
        { "secrets", "/registry/secrets/" }, { "persistentVolumes", "/registry/persistentvolumes/" },
};

struct counts {
        size_t v[ARRAY_SIZE(kinds)];
};

static int count_key(void *userdata, const struct database_key *key) {
        struct counts *counts = userdata;

        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                counts->v[i] += span_begins(key->name, kinds[i].prefix);
        return 0;
}

static int count_objects(const struct source *s, struct counts *ret, struct error *e) {
        int r = database_each(&s->db, count_key, ret);

        return r < 0 ? source_read_failed(s, r, e) : 0;
}

static const char *member_name(const struct database *d, uint64_t id) {
        for (size_t i = 0; i < d->members.n; i++)
                if (d->members.v[i].id == id)
                        return d->members.v[i].name;
        return "an unknown member";
}

static void describe_alarm(const struct source *s, uint64_t id, char *out, size_t size) {
        bool other_member = s->member && id && id != s->member;

        snprintf(out, size, "etcd raised a CORRUPT alarm for %s. %s", member_name(&s->db, id),
                 other_member            ? "This data comes from another member. A recovery clears the alarm"
                 : id && id == s->member ? "This data comes from that member, so keys may be missing or "
                                           "wrong. A recovery clears the alarm but "
                                           "repairs nothing. Prefer another member's data (--disk) or an "
                                           "earlier snapshot (--from)"
                                         : "If this data comes from that member, keys may be missing or "
                                           "wrong. A recovery clears the alarm but "
                                           "repairs nothing");
}

/* Formats the i-th warning; returns false after the last one. */
static bool warning_text(const struct recover *x, size_t i, char *out, size_t size) {
        const struct database *d = &x->source->db;

        if (i < x->warnings.n)
                snprintf(out, size, "%s", x->warnings.v[i]);
        else if (i - x->warnings.n < d->n_corrupt)
                describe_alarm(x->source, d->corrupt[i - x->warnings.n], out, size);
        else
                return false;
        return true;
}

static json_t *dropped_json(const struct recover *x) {
        json_t *list = x->drop_unreadable ? json_array() : NULL;

        for (const char *s = x->dropped; s && *s; s = strchr(s, '\n') + 1)
                json_array_append_new(list, json_stringn(s, strcspn(s, "\n")));
        return list;
}

static void print_dropped(const struct recover *x) {
        if (x->n_dropped)
                printf("  omits     %zu object%s whose encryption key is lost:\n", x->n_dropped,
                       x->n_dropped == 1 ? "" : "s");
        for (const char *s = x->dropped; s && *s; s = strchr(s, '\n') + 1)
                clean_line(stdout, "            %.*s", (int)strcspn(s, "\n"), s);
}

static json_t *source_json(const struct recover *x, const struct counts *counts) {
        json_t *objects = json_object(), *members = json_array(), *warnings = json_array();
        const struct source *s = x->source;
        char text[1024];

        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                json_object_set_new(objects, kinds[i].name, json_integer((json_int_t)counts->v[i]));
        for (size_t i = 0; i < s->db.members.n; i++)
                json_array_append_new(members, json_string(s->db.members.v[i].name));
        for (size_t i = 0; warning_text(x, i, text, sizeof text); i++)
                json_array_append_new(warnings, json_string(text));
        return json_pack("{s:s, s:I, s:I, s:I, s:I, s:o, s:o, s:o, s:o*, s:o*}", "source", s->name,
                         "ageSeconds", (json_int_t)(time(NULL) - s->time_s), "keys", (json_int_t)s->db.n_keys,
                         "revision", (json_int_t)s->db.revision, "index", (json_int_t)s->db.index, "objects",
                         objects, "members", members, "warnings", warnings, "dropped", dropped_json(x),
                         "snapshot",
                         s->kind == SOURCE_SNAPSHOT ? snapshot_verdict_json(s->name, &s->verdict) : NULL);
}

static void print_source(const struct recover *x, const struct counts *counts) {
        const struct source *s = x->source;
        char age[SNAPSHOT_TEXT], text[1024];

        if (s->kind == SOURCE_SNAPSHOT)
                snapshot_print_verdict(s->name, &s->verdict);
        else
                clean_line(stdout, "%s: %s, last written %s ago", s->name,
                           s->kind == SOURCE_MEMBER ? "etcd member data"
                                                    : "an etcd backup without certificates or configuration",
                           snapshot_age_text(s->time_s, age));
        printf("  restores  %zu keys as of revision %" PRIu64 ", index %" PRIu64 "\n  objects  ",
               s->db.n_keys, s->db.revision, s->db.index);
        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                printf("%s %s %zu", i ? "," : "", kinds[i].name, counts->v[i]);
        fputs("\n  members  ", stdout);
        for (size_t i = 0; i < s->db.members.n; i++) {
                putchar(' ');
                clean_print(stdout, s->db.members.v[i].name, false);
        }
        putchar('\n');
        print_dropped(x);
        fflush(stdout);
        for (size_t i = 0; warning_text(x, i, text, sizeof text); i++)
                clean_line(stderr, "triarch: warning: %s", text);
}

static int check(struct recover *x, bool json, struct error *e) {
        struct counts counts = { 0 };
        int r = recover_check(x, e);

        if (r < 0 || (r = count_objects(x->source, &counts, e)) < 0 ||
            (json && (r = print_json(source_json(x, &counts), e)) < 0))
                return r;
        if (!json) {
                print_source(x, &counts);
                snapshot_print_remarks(x->source->name, &x->source->verdict);
        }
        if (x->source->verdict.missing.n)
                return error_file(e, -ENODATA, x->from,
                                  "the snapshot is incomplete. It can only be restored on a master that has "
                                  "the missing files");
        if (!json)
                puts("The data was restored to a temporary file and verified. Nothing was changed.");
        return 0;
}

static void print_loss(const struct recover *x) {
        char age[SNAPSHOT_TEXT];
        struct decrypt_report needed;

        if (x->source->kind == SOURCE_BACKUP)
                puts("Everything written after this backup was taken will be missing.");
        else if (x->from)
                printf("Everything written in the %s since the snapshot was taken will be missing.\n",
                       snapshot_age_text(x->source->time_s, age));
        else if (!x->has_quorum)
                puts("The most recent writes may be missing: the lost masters may have committed writes that "
                     "are not in this data.");
        if (x->own_revision > x->source->db.revision)
                printf("This machine's own etcd data is newer (revision %" PRIu64
                       "). It will be moved, not deleted.\n",
                       x->own_revision);
        if (x->bare && !x->restores_files)
                puts("This machine gets the CAs of the snapshot. If you have rotated them since, the old "
                     "keys "
                     "return, and every worker must join again.");
        if (x->config->witness && x->ring.n == 0 &&
            encryption_try(&x->source->db, NULL, NULL, &needed) == 0 && needed.n)
                clean_line(stdout,
                           "The data is encrypted with the key %s, which a witness does not have. The next "
                           "master that joins needs this key.",
                           needed.v[0].key);
}

static void print_next_steps(const struct config *c) {
        clean_line(stdout, "The cluster is recovered. %s is its only %s. Next steps:", c->node_name,
                   c->witness ? "member. It is a witness, so there is no API server until a master joins"
                              : "master");
        puts("  1. Join new masters:                   triarch token create --print-join-command --uses 2\n"
             "  2. Restart the kubelet on each worker: systemctl restart kubelet\n"
             "  3. Resume automatic maintenance:       triarch maintenance resume");
        if (profile_signs_kubelets(c))
                puts("  4. Check for unapproved addresses:     triarch node approve");
}

static void map_addresses(void) {
        struct error e = { 0 };

        if (readdress_restored(&e) < 0)
                clean_line(stderr,
                           "triarch: warning: objects may have the addresses from before `triarch cluster "
                           "readdress`: %s. To try again, repeat that command",
                           e.message);
}

static int restore_files(struct recover *x, struct error *e) {
        int r;

        puts("This master has lost files, but its etcd data is intact. The data and the members stay.");
        for (size_t i = 0; i < x->warnings.n; i++)
                clean_line(stderr, "triarch: warning: %s", x->warnings.v[i]);
        if ((r = recover_run(x, e)) < 0)
                return r;
        clean_line(stdout, "The files of %s are restored. No data was lost.", x->config->node_name);
        if (x->awaits_others)
                puts("etcd has no quorum yet, because it is down on other masters too. Run `triarch status` "
                     "on them.");
        return 0;
}

static int recover(struct recover *x, struct error *e) {
        CLEANUP(closep) int lock = -1;
        struct counts counts = { 0 };
        int r;

        if (!is_offline_root(x->root) && (r = readdress_refuse_recovery(e)) < 0)
                return r;
        if ((r = phase_lock(x->root, &lock, e)) < 0 || (r = recover_plan(x, e)) < 0)
                return r;
        if (x->files_only)
                return restore_files(x, e);
        if (x->source) {
                if ((r = count_objects(x->source, &counts, e)) < 0)
                        return r;
                print_source(x, &counts);
                print_loss(x);
                fflush(stdout);
        }
        if ((r = recover_run(x, e)) < 0)
                return r;
        print_next_steps(x->config);
        recover_print_missing(x);
        recover_warn_missing_pods(x);
        if (recover_in_standby(x))
                clean_line(stderr, "triarch: warning: this master is in standby, so no node holds the VIP. "
                                   "Run `triarch vip standby off`");
        return 0;
}

static int refuse_options(const struct recover *x, const struct common *common, bool only_check,
                          struct error *e) {
        if (!x->from && (x->key || x->go_back))
                return error_set(e, EXIT_INPUT, "--%s requires a snapshot. Specify one with --from FILE",
                                 x->key ? "key" : "go-back");
        if (x->from && x->disks)
                return error_set(e, EXIT_INPUT,
                                 "--from and --disk cannot be used together. Use --check to see how recent "
                                 "each source is");
        return only_check ? 0 : opt_refuse(common, OPT_NO_JSON, "recover without --check", e);
}

int cmd_recover(int argc, char **argv) {
        struct common common = { 0 };
        CLEANUP(recover_done)
        struct recover x = { .root = common.root,
                             .map_addresses = map_addresses,
                             .map_text = readdress_map_text };
        const char *key_file = NULL;
        bool only_check = false;
        const struct binding table[] = {
                { "lost", &x.lost },       { "from", &x.from },
                { "key", &key_file },      { "disk", &x.disks },
                { "go-back", &x.go_back }, { "drop-unreadable", &x.drop_unreadable },
                { "check", &only_check },  { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        uint8_t key[PKI_X25519_SIZE];
        int r = command_parse_only(argc, argv, "recover", table, &common, &e);

        x.key = key_file ? key : NULL;
        if (r == 0 && (r = refuse_options(&x, &common, only_check, &e)) == 0 &&
            (!key_file || (r = snapshot_key_read(key_file, key, &e)) == 0))
                r = only_check ? check(&x, common.json, &e) : recover(&x, &e);
        if (r < 0)
                source_name_better(x.source, x.root, x.key, &e);
        secret_wipe(key, sizeof key);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
