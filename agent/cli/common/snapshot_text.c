#include "agent/cli/common/snapshot_text.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/settings.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/snapshot/daily.h"
#include "pki/text.h"
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <time.h>

enum { KEY_FILE_MAX = 1 << 20 };

const char *snapshot_age_text(int64_t time_s, char out[SNAPSHOT_TEXT]) {
        static const struct {
                const char *name;
                int64_t seconds;
        } units[] = { { "day", 86400 }, { "hour", 3600 }, { "minute", 60 }, { "second", 1 } };
        int64_t now = time(NULL), age = now > time_s ? now - time_s : time_s - now;
        size_t i = 0;

        while (i + 1 < ARRAY_SIZE(units) && age < 2 * units[i].seconds)
                i++;
        age /= units[i].seconds;
        snprintf(out, SNAPSHOT_TEXT, "%s%" PRId64 " %s%s", now < time_s ? "-" : "", age, units[i].name,
                 age == 1 ? "" : "s");
        return out;
}

static const char *when(int64_t time_s, char out[32]) {
        struct tm tm;

        strftime(out, 32, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&(time_t){ time_s }, &tm));
        return out;
}

static json_t *remarks(const struct snapshot_remarks *r) {
        json_t *list = json_array();

        for (size_t i = 0; i < r->n; i++)
                json_array_append_new(list, json_string(r->v[i]));
        return list;
}

static json_t *other_members(const struct vrrp_list *others) {
        json_t *list = json_array();

        for (size_t i = 0; i < others->n; i++)
                json_array_append_new(list, json_pack("{s:s, s:s}", "name", others->v[i].name, "address",
                                                      vrrp_ip_text(&others->v[i].address).v));
        return list;
}

json_t *snapshot_verdict_json(const char *file, const struct snapshot_verdict *v) {
        const struct snapshot_metadata *a = &v->about;
        char at[32];

        return json_pack(
                "{s:s, s:b, s:s, s:I, s:s, s:s, s:s, s:s, s:s, s:s, s:I, s:I, s:I, s:s, s:I, s:o, s:o, "
                "s:s, s:o, s:s, s:s, s:o}",
                "file", file, "whole", v->missing.n == 0, "time", when(a->time_s, at), "ageSeconds",
                (json_int_t)(time(NULL) - a->time_s), "node", a->node, "cluster", a->cluster, "kubernetes",
                a->kubernetes, "etcd", a->etcd, "triarch", a->triarch, "etcdCluster", a->etcd_cluster,
                "revision", (json_int_t)a->revision, "keys", (json_int_t)a->keys, "databaseBytes",
                (json_int_t)v->database, "databaseSHA256", v->sha256, "files", (json_int_t)v->files,
                "missing", remarks(&v->missing), "notes", remarks(&v->notes), "verdict",
                snapshot_grade_name(v->grade), "doubts", remarks(&v->doubts), "nodeIP", v->master.node_ip,
                "interface", v->master.interface, "otherMembers", other_members(&v->master.others));
}

static const char *explain(const struct snapshot_verdict *v) {
        if (v->grade != SNAPSHOT_GOOD)
                return snapshot_verdict_reason(v);
        if (!v->about.has_doubt_field)
                return "it restores the cluster. Its release did not record whether the data was current";
        return v->keys.n ? "it restores the cluster, if the untested keys are available"
                         : "it restores the cluster";
}

void snapshot_print_verdict(const char *file, const struct snapshot_verdict *v) {
        const struct snapshot_metadata *a = &v->about;
        char at[32], age[SNAPSHOT_TEXT], size[SNAPSHOT_TEXT];

        clean_line(stdout, "%s: %s, %s old", file,
                   v->grade == SNAPSHOT_GOOD ? "complete" : snapshot_grade_name(v->grade),
                   snapshot_age_text(a->time_s, age));
        clean_line(stdout, "  taken     %s on %s, cluster %s", when(a->time_s, at), a->node, a->cluster);
        clean_line(stdout, "  versions  Kubernetes %s, etcd %s, triarch %s", a->kubernetes, a->etcd,
                   a->triarch);
        clean_line(stdout, "  data      %s, %" PRId64 " keys, revision %" PRId64 " or later",
                   snapshot_size_text(v->database, size), a->keys, a->revision);
        clean_line(stdout, "  files     %zu%s%s", v->files,
                   *a->encryption && !v->missing.n ? ", including the keys for encryption at rest: " : "",
                   v->missing.n ? "" : a->encryption);
        clean_line(stdout, "  verdict   %s: %s", snapshot_grade_name(v->grade), explain(v));
}

/* Appends an option for a shell. The operator pastes it as root, and a snapshot is untrusted input. */
static void append_option(char *out, size_t size, const char *name, const char *value) {
        const char *plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.,:/+@";
        const char *quote = value[strspn(value, plain)] ? "'" : "";

        text_append(out, size, " --%s %s", name, quote);
        for (; *value; value++)
                text_append(out, size, "%.*s", *value == '\'' ? 4 : 1, *value == '\'' ? "'\\''" : value);
        text_append(out, size, "%s", quote);
}

void snapshot_print_restore(const char *file, const char *key_file, const struct snapshot_verdict *v) {
        const struct snapshot_master *m = &v->master;
        char others[VRRP_LIST_MEMBERS * 128] = "", lost[sizeof others] = "",
                                        command[3 * PATH_MAX] = "triarch recover";

        clean_line(stdout, "  master    %s, node IP %s, interface %s", v->about.node,
                   *m->node_ip ? m->node_ip : "unknown", *m->interface ? m->interface : "unknown");
        for (const struct vrrp_list_member *o = m->others.v; o < m->others.v + m->others.n; o++) {
                text_append(others, sizeof others, "%s%s (%s)", *others ? ", " : "", o->name,
                            vrrp_ip_text(&o->address).v);
                /* The list has only the beginning of a long name. */
                text_append(lost, sizeof lost, "%s%s", *lost ? "," : "",
                            *o->name && strlen(o->name) < sizeof o->name - 1 ? o->name
                                                                             : vrrp_ip_text(&o->address).v);
        }
        clean_line(stdout, "  others    %s",
                   *others         ? others
                   : m->others.gen ? "none"
                                   : "unknown; `triarch recover --check --from` lists them");
        if (v->grade == SNAPSHOT_UNUSABLE || v->about.external_etcd)
                return;
        append_option(command, sizeof command, "from", file);
        if (key_file)
                append_option(command, sizeof command, "key", key_file);
        if (*lost)
                append_option(command, sizeof command, "lost", lost);
        puts("If all masters are lost, give a new machine this master's name, node IP and interface.\n"
             "Install this version of Kubernetes on it, and run:");
        clean_line(stdout, "  %s", command);
}

static void ignore_warning(const char *path, const char *text) {
        (void)path;
        (void)text;
}

void snapshot_save_or_warn(const char *root, const struct config *c) {
        CLEANUP(freep) struct snapshot_day *day = calloc(1, sizeof *day);
        struct error e = { 0 };
        int r;

        if (is_offline_root(root) || snapshot_skip_reason(root, c))
                return;
        r = day ? snapshot_daily_extra(root, c, ignore_warning, day, &e) : error_memory(&e);
        fflush(stdout);
        if (r < 0 || day->verdict.grade != SNAPSHOT_GOOD)
                clean_line(
                        stderr,
                        "triarch: warning: failed to save a good snapshot with the new keys: %s%s%s. Fix the "
                        "cause, and run `triarch snapshot save --daily`",
                        e.file, *e.file ? ": " : "",
                        r < 0 ? e.message : snapshot_verdict_reason(&day->verdict));
}

void snapshot_print_remarks(const char *file, const struct snapshot_verdict *v) {
        fflush(stdout);
        for (size_t i = 0; i < v->missing.n; i++)
                clean_line(stderr, "triarch: %s: %s", file, v->missing.v[i]);
        for (size_t i = 0; i < v->doubts.n; i++)
                clean_line(stderr, "triarch: warning: %s is doubtful: %s", file, v->doubts.v[i]);
        for (size_t i = 0; i < v->notes.n; i++)
                clean_line(stderr, "triarch: note: %s", v->notes.v[i]);
}

void snapshot_print_orphans(const struct snapshot_orphan *v, size_t n, size_t of) {
        char size[SNAPSHOT_TEXT], age[SNAPSHOT_TEXT];

        if (!n)
                return;
        puts("\nkubeadm upgrades left these copies of the etcd data on this machine. They contain every "
             "Secret:");
        for (size_t i = 0; i < n; i++)
                clean_line(stdout, "  %s  %s, %s", v[i].path, snapshot_size_text(v[i].size, size),
                           snapshot_age_text(v[i].time_s, age));
        if (of > n)
                printf("  and %zu more\n", of - n);
        puts("They are only needed to roll back a failed upgrade manually. If the cluster is healthy, remove "
             "them: rm -r PATH");
}

/* Parses the key that begins at `at`. A mail program may have wrapped and quoted its line. */
static bool parse_key_at(const char *at, bool public, uint8_t key[PKI_X25519_SIZE]) {
        char text[PKI_SEAL_TEXT] = "";
        bool valid;

        for (size_t n = 0; *at && n < sizeof text - 1; at++)
                if (!strchr(" \t\r\n>", *at))
                        text[n++] = (char)tolower((unsigned char)*at);
        valid = !isxdigit((unsigned char)*at) && pki_seal_key_parse(text, public, key) == 0;
        secret_wipe(text, sizeof text);
        return valid;
}

static bool is_in_comment(const char *text, const char *at) {
        while (at > text && at[-1] != '\n' && at[-1] != '\r')
                at--;
        return at[strspn(at, " \t")] == '#';
}

/* Uses a key inside a comment only if there is no other key: the file's lines may have been joined into
 * one. */
int snapshot_key_find(const char *text, bool public, uint8_t key[PKI_X25519_SIZE]) {
        const char *prefix = public ? "seal-" : "open-";
        int r = -ENOENT;

        for (int comments = 0; comments < 2 && r == -ENOENT; comments++)
                for (const char *at = text; (at = strcasestr(at, prefix)); at++)
                        if (comments || !is_in_comment(text, at)) {
                                if (parse_key_at(at, public, key))
                                        return 0;
                                r = -EINVAL;
                        }
        return r;
}

int snapshot_key_read(const char *file, uint8_t key[PKI_X25519_SIZE], struct error *e) {
        char *text = NULL;
        size_t size;
        int r = pki_text_read_given(file, KEY_FILE_MAX, &text, &size);

        file = config_file_name(file);
        if (r < 0)
                return error_at(e, file, 0, 0, "failed to read the private key: %s", pki_text_strerror(r));
        r = snapshot_key_find(text, false, key);
        secret_free_bytes(text, size);
        if (r == -EINVAL)
                return error_at(e, file, 0, 0,
                                "the private key is incomplete or mistyped: its checksum does not match");
        if (r < 0)
                return error_at(e, file, 0, 0,
                                "no private key found. Specify the file that contains the line open-... "
                                "printed by `triarch snapshot new-key`");
        return 0;
}
