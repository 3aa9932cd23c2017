/* triarch recover */
#include "agent/base/clean.h"
#include "agent/base/opt.h"
#include "agent/cli/command.h"
#include "agent/cli/print_json.h"
#include "agent/cli/snapshot_text.h"
#include "agent/config/context.h"
#include "agent/recover/encryption.h"
#include "agent/recover/job.h"
#include <errno.h>
#include <inttypes.h>

static const char usage[] =
        "Usage: triarch recover --lost NAME,NAME [--disk DIR]\n"
        "       triarch recover --lost NAME,NAME --from FILE [--key FILE]\n"
        "       triarch recover --check [--from FILE [--key FILE]] [-o json]\n\n"
        "When most masters are lost for good, the cluster goes on with this machine alone: with the data of "
        "its\n"
        "own etcd, or with a snapshot. The old data is set aside. After an interruption run it again.";

/* By these an operator knows the cluster again. */
static const struct kind {
        const char *name, *prefix;
} kinds[] = {
        { "nodes", "/registry/minions/" },   { "namespaces", "/registry/namespaces/" },
        { "pods", "/registry/pods/" },       { "deployments", "/registry/deployments/" },
        { "secrets", "/registry/secrets/" }, { "persistentVolumes", "/registry/persistentvolumes/" },
};

static size_t count(const struct database *d, const struct kind *k) {
        size_t n = 0;

        for (size_t i = 0; i < d->n_keys; i++)
                n += span_begins(d->keys[i].name, k->prefix);
        return n;
}

static json_t *source_json(const struct source *s) {
        json_t *objects = json_object(), *members = json_array();

        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                json_object_set_new(objects, kinds[i].name,
                                    json_integer((json_int_t)count(&s->db, &kinds[i])));
        for (size_t i = 0; i < s->db.members.n; i++)
                json_array_append_new(members, json_string(s->db.members.v[i].name));
        return json_pack("{s:s, s:I, s:I, s:I, s:I, s:o, s:o, s:o*}", "source", s->name, "ageSeconds",
                         (json_int_t)(time(NULL) - s->time_s), "keys", (json_int_t)s->db.n_keys, "revision",
                         (json_int_t)s->db.revision, "index", (json_int_t)s->db.index, "objects", objects,
                         "members", members, "snapshot",
                         s->is_snapshot ? snapshot_verdict_json(s->name, &s->verdict) : NULL);
}

static void print_source(const struct source *s) {
        char age[SNAPSHOT_TEXT];

        if (s->is_snapshot)
                snapshot_print_verdict(s->name, &s->verdict);
        else
                clean_line(stdout, "%s: the data of a member, last written %s ago", s->name,
                           snapshot_age_text(s->time_s, age));
        printf("  restores  %zu keys as of revision %" PRIu64 ", index %" PRIu64 "\n  objects  ",
               s->db.n_keys, s->db.revision, s->db.index);
        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                printf("%s %s %zu", i ? "," : "", kinds[i].name, count(&s->db, &kinds[i]));
        fputs("\n  members  ", stdout);
        for (size_t i = 0; i < s->db.members.n; i++) {
                putchar(' ');
                clean_print(stdout, s->db.members.v[i].name, false);
        }
        putchar('\n');
}

static int check(struct recover *x, bool json, struct error *e) {
        int r = recover_check(x, e);

        if (r < 0 || (json && (r = print_json(source_json(x->source), e)) < 0))
                return r;
        if (!json) {
                print_source(x->source);
                snapshot_print_remarks(x->source->name, &x->source->verdict);
        }
        if (x->source->verdict.missing.n)
                return error_file(e, -ENODATA, x->from, "is of use only on a master that has what it lacks");
        if (!json)
                puts("It was restored into a scratch file and read back. Nothing was changed.");
        return 0;
}

static void print_loss(const struct recover *x) {
        char age[SNAPSHOT_TEXT], key[ENCRYPTION_TEXT];

        if (x->from)
                printf("What was written in the %s since the snapshot will be missing.\n",
                       snapshot_age_text(x->source->time_s, age));
        else
                puts("The last writes may be missing: the lost masters may have confirmed more than this "
                     "data has.");
        if (x->own_revision > x->source->db.revision)
                printf("This machine's own data is newer (revision %" PRIu64 "). It is set aside.\n",
                       x->own_revision);
        if (x->config->witness && !encryption_covers(&x->source->db, NULL, NULL, key))
                clean_line(stdout,
                           "The data is encrypted with the key %s. A witness has none: the next master needs "
                           "it.",
                           key);
}

static void print_rest(const struct config *c) {
        clean_line(stdout, "The cluster is recovered. %s is its only %s. What is left to do:", c->node_name,
                   c->witness ? "member, and a witness: there is no API until a master joins" : "master");
        puts("  1. Join new masters:                   triarch token create --print-join-command\n"
             "  2. Restart the kubelet of each worker: systemctl restart kubelet\n"
             "  3. End the pause of upkeep:            triarch upkeep resume");
}

static int recover(struct recover *x, struct error *e) {
        CLEANUP(closep) int lock = -1;
        int r;

        if ((r = phase_lock(x->root, &lock, e)) < 0 || (r = recover_plan(x, e)) < 0)
                return r;
        if (x->source) {
                print_source(x->source);
                print_loss(x);
                fflush(stdout);
        }
        if ((r = recover_run(x, e)) == 0)
                print_rest(x->config);
        return r;
}

static int refuse_options(const struct recover *x, const struct common *common, bool only_check,
                          struct error *e) {
        if (!x->from && (x->key || x->go_back))
                return error_set(e, EXIT_INPUT, "--%s needs a snapshot: --from FILE",
                                 x->key ? "key" : "go-back");
        if (x->from && x->disks)
                return error_set(e, EXIT_INPUT,
                                 "give --from or --disk, not both; --check tells how new each is");
        return only_check ? 0 : opt_refuse(common, OPT_NO_JSON, "recover without --check", e);
}

int cmd_recover(int argc, char **argv) {
        struct common common = { 0 };
        CLEANUP(recover_done) struct recover x = { .root = common.root };
        const char *key_file = NULL;
        bool only_check = false;
        const struct opt table[] = {
                { "lost", 0, OPT_LIST, &x.lost, "NAMES", "all other masters: each is wiped or unplugged" },
                { "from", 0, OPT_STRING, &x.from, "FILE", "a snapshot, in the place of this machine's data" },
                { "key", 0, OPT_STRING, &key_file, "FILE", "opens a sealed one; - is standard input" },
                { "disk", 0, OPT_LIST, &x.disks, "DIRS",
                  "data directories of lost masters: the newest is used" },
                { "go-back", 0, OPT_FLAG, &x.go_back, NULL,
                  "to the snapshot, though this only master works" },
                { "check", 0, OPT_FLAG, &only_check, NULL,
                  "restore into a scratch file, and say what is in it" },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        uint8_t key[PKI_X25519_SIZE];
        int r = opt_parse_only(argc, argv, usage, table, &common, &e);

        x.key = key_file ? key : NULL;
        if (r == 0 && (r = refuse_options(&x, &common, only_check, &e)) == 0 &&
            (!key_file || (r = snapshot_key_read(key_file, key, &e)) == 0))
                r = only_check ? check(&x, common.json, &e) : recover(&x, &e);
        pki_wipe(key, sizeof key);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
