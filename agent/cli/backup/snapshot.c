/* The `triarch snapshot` command: save, list, check, unseal and new-key. */
#include "agent/base/clients/clock_trust.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/cli/command.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/common/snapshot_text.h"
#include "agent/cli/needs.h"
#include "agent/cli/parse.h"
#include "agent/lifecycle/snapshot/daily.h"
#include "agent/lifecycle/snapshot/save.h"
#include "agent/lifecycle/snapshot/verdicts.h"
#include "agent/state/members/self.h"
#include <errno.h>
#include <sys/stat.h>

enum { MAX_KUBEADM_COPIES = 16 };

struct args {
        struct common common;
        const char *config_file, *seal_to, *key_file;
        bool force, daily, ignore_clock;
};

static int load_config(const struct args *a, struct config **ret, struct error *e) {
        char file[PATH_MAX];
        int r = needs_check(&a->common, e);

        if (r < 0)
                return r;
        if (root_path(file, a->common.root, TRIARCH_CONFIG_FILE) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if (a->config_file)
                snprintf(file, sizeof file, "%s", a->config_file);
        else if (access(file, F_OK) < 0 && errno == ENOENT)
                return error_file(
                        e, -ENOENT, file,
                        "file not found, so this machine is not a master. Take the snapshot on a master");
        return config_load(file, NULL, ret, e);
}

static void on_warning(const char *path, const char *text) {
        clean_line(stderr, "triarch: note: %s %s", path, text);
}

/* ---- save ---- */

static void print_saved(const char *file, const struct snapshot_verdict *v) {
        char size[SNAPSHOT_TEXT];

        clean_line(strcmp(file, "-") != 0 ? stdout : stderr,
                   "%s: saved %s of etcd data (%lld keys) and %zu files", file,
                   snapshot_size_text(v->database, size), (long long)v->about.keys, v->files);
        snapshot_print_remarks(file, v);
}

static int fail_if_unusable(const char *file, const struct snapshot_verdict *v, struct error *e) {
        if (v->grade != SNAPSHOT_UNUSABLE)
                return 0;
        return error_file(e, -ENODATA, file, "the cluster cannot be restored from this snapshot: %s",
                          snapshot_verdict_reason(v));
}

static int save(const struct args *a, struct error *e) {
        CLEANUP(freep) struct snapshot_verdict *v = calloc(1, sizeof *v);
        CLEANUP(config_freep) struct config *c = NULL;
        uint8_t key[PKI_X25519_SIZE];
        struct snapshot_job job = {
                .root = a->common.root,
                .to = { a->common.args[1], a->seal_to ? key : NULL, a->force, 0, NULL },
                .warn = on_warning,
        };
        int r;

        if (!v)
                return error_memory(e);
        if (a->seal_to && snapshot_key_find(a->seal_to, true, key) < 0)
                return error_set(e, EXIT_INPUT,
                                 "invalid --seal-to \"%s\": not a public key, or mistyped. Use the key "
                                 "seal-... printed by `triarch snapshot new-key`",
                                 a->seal_to);
        if (!strcmp(job.to.path, "-") && isatty(STDOUT_FILENO))
                return error_set(e, EXIT_INPUT,
                                 "save: the snapshot contains keys and is not written to a terminal. "
                                 "Redirect the output");
        if ((r = load_config(a, &c, e)) < 0)
                return r;
        job.config = c;
        if ((r = snapshot_save(&job, v, e)) < 0)
                return r;
        print_saved(job.to.path, v);
        return fail_if_unusable(job.to.path, v, e);
}

static int save_daily(const struct args *a, struct error *e) {
        CLEANUP(freep) struct snapshot_day *day = calloc(1, sizeof *day);
        CLEANUP(config_freep) struct config *c = NULL;
        const char *why = NULL;
        int r = day ? load_config(a, &c, e) : error_memory(e);

        if (r < 0)
                return r;
        /* A clone would prune the original's copies on shared storage. */
        if (!is_offline_root(a->common.root)) {
                if ((r = self_require(c, e)) < 0)
                        return r;
        }
        /* The file's name would have a wrong date. The masters of the majority take their own snapshots. */
        if (!a->ignore_clock && c->cluster && !c->witness && !c->etcd_external.endpoints.n) {
                struct clock_check clock;

                clock_check_master(a->common.root, c, &clock);
                if (clock.trust == CLOCK_CONTRADICTED && clock_doubts_date(&clock))
                        return clock_refuse(&clock, "take the daily snapshot", e);
        }
        r = snapshot_daily(a->common.root, c, on_warning, day, &why, e);
        if (why)
                clean_line(stdout, "Skipped the snapshot: %s.", why);
        if (*day->file)
                print_saved(day->file, &day->verdict);
        if (*day->copy)
                clean_line(stdout, "%s: saved an encrypted copy", day->copy);
        return r < 0 ? r : 0;
}

/* ---- check, unseal ---- */

static int check(const struct args *a, struct error *e) {
        CLEANUP(freep) struct snapshot_verdict *v = calloc(1, sizeof *v);
        const char *file = a->common.args[1];
        uint8_t key[PKI_X25519_SIZE];
        int r = v ? 0 : error_memory(e);

        if (r == 0 && a->key_file)
                r = snapshot_key_read(a->key_file, key, e);
        if (r == 0)
                r = snapshot_check_file(file, a->key_file ? key : NULL, v, e);
        secret_wipe(key, sizeof key);
        if (r < 0)
                return r;
        if (a->common.json)
                r = print_json(snapshot_verdict_json(file, v), e);
        else {
                snapshot_print_verdict(file, v);
                snapshot_print_restore(file, a->key_file, v);
                snapshot_print_remarks(file, v);
        }
        return r < 0 ? r : fail_if_unusable(file, v, e);
}

static int unseal(const struct args *a, struct error *e) {
        CLEANUP(snapshot_out_done) struct snapshot_out out = { 0 };
        const struct snapshot_to to = { .path = a->common.args[2], .replace = a->force };
        uint8_t key[PKI_X25519_SIZE];
        int r;

        if (!a->key_file)
                return error_set(e, EXIT_INPUT,
                                 "unseal: --key is required. Specify the file that contains the private key");
        if (!strcmp(to.path, "-") && isatty(STDOUT_FILENO))
                return error_set(e, EXIT_INPUT,
                                 "unseal: the snapshot contains keys and is not written to a terminal. "
                                 "Redirect the output");
        if ((r = snapshot_key_read(a->key_file, key, e)) == 0 && (r = snapshot_out_open(&out, &to, e)) == 0 &&
            (r = snapshot_unseal(a->common.args[1], key, &out, e)) == 0)
                r = snapshot_out_end(&out, e);
        secret_wipe(key, sizeof key);
        return r;
}

/* ---- list ---- */

static void list_one(const struct snapshot_store *s, const struct snapshot_entry *one, const json_t *verdicts,
                     json_t *list) {
        const struct snapshot_recorded v = snapshot_verdicts_find(verdicts, one);
        const char *verdict = v.known ? snapshot_grade_name(v.grade) : "unchecked";
        char path[PATH_MAX], size[SNAPSHOT_TEXT], age[SNAPSHOT_TEXT];

        snprintf(path, sizeof path, "%s/%s", s->dir, one->name);
        if (list)
                json_array_append_new(
                        list,
                        json_pack("{s:s, s:I, s:I, s:o, s:s, s:s}", "file", path, "ageSeconds",
                                  (json_int_t)(time(NULL) - one->time_s), "bytes", (json_int_t)one->size,
                                  "whole", v.known ? json_boolean(v.grade != SNAPSHOT_UNUSABLE) : json_null(),
                                  "problem", v.reason, "verdict", verdict));
        else
                clean_line(stdout, "%s  %s, %s old, %s%s%s", path, snapshot_size_text(one->size, size),
                           snapshot_age_text(one->time_s, age), verdict, v.known && !*v.reason ? "" : ": ",
                           v.known ? v.reason : "run `triarch snapshot check` on it");
}

static int print_list_json(json_t *list, const struct snapshot_orphan *f, size_t n, struct error *e) {
        json_t *copies = json_array();

        for (size_t i = 0; i < n; i++)
                json_array_append_new(copies, json_pack("{s:s, s:I, s:I}", "directory", f[i].path,
                                                        "ageSeconds", (json_int_t)(time(NULL) - f[i].time_s),
                                                        "bytes", (json_int_t)f[i].size));
        return print_json(json_pack("{s:O, s:o}", "snapshots", list, "kubeadmCopies", copies), e);
}

static int list(const struct args *a, struct error *e) {
        CLEANUP(freep) struct snapshot_orphan *f = calloc(MAX_KUBEADM_COPIES, sizeof *f);
        CLEANUP(snapshot_list_done) struct snapshot_list l = { 0 };
        CLEANUP(jread_decref) json_t *json = a->common.json ? json_array() : NULL;
        CLEANUP(jread_decref) json_t *verdicts = snapshot_verdicts_load(a->common.root);
        char dir[PATH_MAX];
        const struct snapshot_store s = { .dir = dir };
        size_t n, shown;
        int r;

        if (!f || root_path(dir, a->common.root, TRIARCH_SNAPSHOT_DIR) < 0)
                return error_memory(e);
        if ((r = snapshot_store_list(&s, &l, e)) < 0)
                return r;
        for (size_t i = 0; i < l.n; i++)
                list_one(&s, &l.v[i], verdicts, json);
        n = snapshot_orphan(a->common.root, f, MAX_KUBEADM_COPIES);
        shown = n < MAX_KUBEADM_COPIES ? n : MAX_KUBEADM_COPIES;
        if (json)
                return print_list_json(json, f, shown, e);
        if (!l.n)
                clean_line(stdout, "There are no snapshots in %s.", dir);
        snapshot_print_orphans(f, shown, n);
        return 0;
}

/* ---- new-key ---- */

/* Returns whether standard output is redirected to a regular file. If so, restricts the file to its owner
 * before the private key is written. */
static bool is_file(void) {
        struct stat st;

        if (fstat(STDOUT_FILENO, &st) < 0 || !S_ISREG(st.st_mode))
                return false;
        if ((st.st_mode & 077) && fchmod(STDOUT_FILENO, 0600) < 0)
                fputs("triarch: warning: other users may be able to read the file that contains the private "
                      "key\n",
                      stderr);
        return true;
}

/* Generates a key pair and prints it in the file format that --key reads. */
static int new_key(const struct args *a, struct error *e) {
        uint8_t private[PKI_X25519_SIZE], public[PKI_X25519_SIZE];
        char open[PKI_SEAL_TEXT], seal[PKI_SEAL_TEXT];

        (void)a;
        if (pki_x25519_generate(private, public) < 0)
                return error_set(e, EXIT_FAILED, "failed to generate a key pair");
        pki_seal_key_text(private, false, open);
        pki_seal_key_text(public, true, seal);
        if (is_file())
                fprintf(stderr, "%s\n", seal);
        printf("# Snapshots are sealed to this key (--seal-to, snapshotCopies.sealTo):\n"
               "# %s\n"
               "# Only this one opens them. It is stored nowhere: keep it away from the "
               "cluster.\n"
               "%s\n",
               seal, open);
        secret_wipe(private, sizeof private);
        secret_wipe(open, sizeof open);
        return 0;
}

/* ---- */

static const struct verb {
        const char *name;
        int n_args; /* including the verb */
        int (*run)(const struct args *a, struct error *e);
} verbs[] = {
        { "save", 2, save },     { "list", 1, list },       { "check", 2, check },
        { "unseal", 3, unseal }, { "new-key", 1, new_key },
};

static int run(const struct args *a, struct error *e) {
        static const struct verb daily = { "save", 1, save_daily };
        const struct verb *v = verbs;

        while (v + 1 < verbs + ARRAY_SIZE(verbs) && strcmp(v->name, a->common.args[0]) != 0)
                v++;
        if (a->daily)
                v = &daily;
        if (a->daily && (a->seal_to || a->force))
                return error_set(e, EXIT_INPUT, "snapshot save --daily does not accept --%s",
                                 a->seal_to ? "seal-to" : "force");
        if (a->common.n_args != v->n_args)
                return error_set(e, EXIT_INPUT, "snapshot %s: %s. See `triarch snapshot %s --help`", v->name,
                                 a->common.n_args < v->n_args ? "missing FILE argument"
                                                              : "too many arguments",
                                 v->name);
        return v->run(a, e);
}

int cmd_snapshot(int argc, char **argv) {
        struct args a = { 0 };
        const struct binding table[] = {
                { "seal-to", &a.seal_to },
                { "key", &a.key_file },
                { "force", &a.force },
                { "daily", &a.daily },
                { "config", &a.config_file },
                { "ignore-clock", &a.ignore_clock },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        int r = command_parse(argc, argv, "snapshot", table, &a.common, &e);

        if (r == 0 && (r = command_check_options("snapshot", table, &a.common, &e)) == 0)
                r = run(&a, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
