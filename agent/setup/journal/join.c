#include "agent/setup/journal/join.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/machine/runtime/run.h"
#include <dirent.h>
#include <errno.h>
#include <openssl/crypto.h>

#define STATE "state.json"
#define DONE  "done" /* one word per line; separate because STATE's fields are fixed */
enum { FILE_MAX = 256 * 1024, STEPS_MAX = 32, JOURNAL_VERSION = 2 };

static int fail(struct error *e, int r, const char *name, const char *what) {
        error_set(e, EXIT_FAILED, "%s: %s", what, strerror(-r));
        if (e)
                snprintf(e->file, sizeof e->file, JOIN_DIR "/%s", name);
        return r;
}

static int path_of(char out[PATH_MAX], const char *root, const char *name) {
        char file[64];

        snprintf(file, sizeof file, JOIN_DIR "/%s", name);
        return root_path(out, root, file);
}

static int make_dirs(const char *root) {
        char path[PATH_MAX];
        int r;

        if ((r = root_path(path, root, TRIARCH_STATE_DIR)) < 0 || (r = file_mkdir_p(path, 0700)) < 0 ||
            (r = root_path(path, root, JOIN_DIR)) < 0)
                return r;
        return file_mkdir_p(path, 0700);
}

int join_file_put(const char *root, const char *name, const void *data, size_t size, struct error *e) {
        char path[PATH_MAX];
        int r;

        if ((r = make_dirs(root)) == 0 && (r = path_of(path, root, name)) == 0)
                r = file_write(path, 0600, (gid_t)-1, data, size, 0);
        return r < 0 ? fail(e, r, name, "failed to write the join journal") : 0;
}

int join_file_get(const char *root, const char *name, char **ret, size_t *ret_size, struct error *e) {
        char path[PATH_MAX];
        int r = path_of(path, root, name);

        if (r == 0)
                r = file_read(path, FILE_MAX, ret, ret_size);
        return r < 0 && r != -ENOENT ? fail(e, r, name, "failed to read the join journal") : r;
}

int join_file_remove(const char *root, const char *name, struct error *e) {
        char path[PATH_MAX];
        int r = path_of(path, root, name);

        if (r == 0)
                r = file_remove(path);
        return r < 0 ? fail(e, r, name, "failed to remove the file from the join journal") : 0;
}

bool join_has(const char *root, const char *name) {
        return root_has_below(root, JOIN_DIR, name);
}

int join_mark(const char *root, const char *name, struct error *e) {
        return join_has(root, name) ? 0 : join_file_put(root, name, "", 0, e);
}

/* Older releases write neither JOIN_MEMBER nor JOIN_FOUND, and add the member after the step kubeconfig. */
bool join_may_be_member(const char *root, const struct join_state *s) {
        return join_has(root, JOIN_MEMBER) || *s->initial_cluster ||
               (!join_has(root, JOIN_FOUND) && join_state_has(s, "kubeconfig"));
}

bool join_base_exists(const char *root) {
        return root_has(root, TRIARCH_STATE_DIR);
}

/* STATE is removed first, because the other files are ignored without it. */
void join_journal_remove(const char *root, bool base_too) {
        const struct dirent *entry;
        char path[PATH_MAX];
        DIR *d;

        (void)join_file_remove(root, STATE, NULL);
        if (root_path(path, root, JOIN_DIR) == 0 && (d = opendir(path))) {
                while ((entry = readdir(d)))
                        unlinkat(dirfd(d), entry->d_name, 0);
                closedir(d);
                rmdir(path);
        }
        if (base_too && root_path(path, root, TRIARCH_STATE_DIR) == 0)
                rmdir(path);
}

bool join_state_has(const struct join_state *s, const char *word) {
        for (size_t i = 0; i < s->n_done; i++)
                if (!strcmp(s->done[i], word))
                        return true;
        return false;
}

void join_state_add(struct join_state *s, const char *word) {
        if (!join_state_has(s, word) && s->n_done < JOIN_STEPS_MAX)
                snprintf(s->done[s->n_done++], JOIN_WORD_SIZE, "%s", word);
}

void join_state_drop(struct join_state *s, const char *word) {
        for (size_t i = 0; i < s->n_done; i++)
                if (!strcmp(s->done[i], word))
                        memmove(s->done[i], s->done[--s->n_done], JOIN_WORD_SIZE);
}

/* Returns the steps that the field "step" of STATE counts. These lists must never change. */
static const char *const *numbered(enum enroll_role role) {
        static const char *const master[] = {
                "enrol",   "host",          "runtime",       "images",        "shared-pki",
                "certs",   "forget-bundle", "kubeconfig",    "etcd-add",      "etcd-pod",
                "kubelet", "etcd-started",  "etcd-promote",  "control-plane", "members-fetch",
                "agent",   "etcd-serves",   "members-enter", "wait",          "mark",
                NULL,
        };
        static const char *const worker[] = {
                "enrol",         "host",    "runtime",     "shared-pki", "worker-credentials",
                "forget-bundle", "kubelet", "worker-wait", NULL,
        };

        return role == ENROLL_WORKER ? worker : master;
}

bool join_word_has_number(enum enroll_role role, const char *word) {
        for (const char *const *w = numbered(role); *w; w++)
                if (!strcmp(*w, word))
                        return true;
        return false;
}

/* Counts the steps before the first incomplete one. The last step counts only when the join has finished,
 * because a release that reads the number must run at least one step to finish. */
static int number_of(const struct join_state *s) {
        const char *const *words = numbered(s->role);
        int n = 0;

        while (words[n] && join_state_has(s, words[n]) && (words[n + 1] || s->finished))
                n++;
        return n;
}

static int words_save(const char *root, const struct join_state *s, struct error *e) {
        char text[sizeof s->done + 1] = "";
        size_t at = 0;

        for (size_t i = 0; i < s->n_done; i++)
                at += (size_t)snprintf(text + at, sizeof text - at, "%s\n", s->done[i]);
        return join_file_put(root, DONE, text, at, e);
}

/* Adds the stored words to those that the step number implies. The number is ahead after a power loss
 * between writing the two files, or if an older release without words continued the join. */
static int words_load(const char *root, struct join_state *s, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        char *rest;
        size_t size;
        int r = join_file_get(root, DONE, &text, &size, e);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        for (char *word = strtok_r(text, "\n", &rest); word; word = strtok_r(NULL, "\n", &rest))
                join_state_add(s, word);
        return 0;
}

int join_state_save(const char *root, const struct join_state *s, struct error *e) {
        char key[2 * PKI_X25519_SIZE + 1];
        CLEANUP(jread_decref) json_t *endpoints = json_array(), *o = NULL;
        char *text;
        int r;

        for (size_t i = 0; i < s->n_endpoints; i++)
                if (json_array_append_new(endpoints, json_string(s->endpoints[i])) < 0)
                        return fail(e, -ENOMEM, STATE, "failed to write the join journal");
        hex_encode(s->key, sizeof s->key, key);
        o = json_pack("{s:i, s:s, s:i, s:b, s:s, s:s, s:s, s:i, s:O, s:s, s:s}", "version", JOURNAL_VERSION,
                      "role", enroll_role_name(s->role), "step", number_of(s), "finished", s->finished,
                      "node", s->node_name, "address", s->address, "cluster", s->cluster_id, "position",
                      (int)s->position, "endpoints", endpoints, "initial_cluster", s->initial_cluster, "key",
                      key);
        OPENSSL_cleanse(key, sizeof key);
        text = o ? json_dumps(o, JSON_INDENT(1)) : NULL;
        if (!text)
                return fail(e, -ENOMEM, STATE, "failed to write the join journal");
        r = join_file_put(root, STATE, text, strlen(text), e);
        secret_free(text);
        return r < 0 ? r : words_save(root, s, e);
}

static int endpoints_from_json(const json_t *list, struct join_state *s) {
        for (s->n_endpoints = 0; s->n_endpoints < json_array_size(list); s->n_endpoints++) {
                const json_t *one = json_array_get(list, s->n_endpoints);

                if (!json_is_string(one) || json_string_length(one) >= sizeof s->endpoints[0])
                        return -EBADMSG;
                memcpy(s->endpoints[s->n_endpoints], json_string_value(one), json_string_length(one) + 1);
        }
        return 0;
}

static int state_from_text(const char *text, size_t size, struct join_state *s) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        json_t *endpoints = NULL;
        int64_t version, step, position;
        char role[ENROLL_ROLE_SIZE];
        const struct jread_field fields[] = {
                JFIELD_INT("version", &version, JOURNAL_VERSION, JOURNAL_VERSION),
                JFIELD_STRING("role", role),
                JFIELD_INT("step", &step, 0, STEPS_MAX),
                JFIELD_BOOL("finished", &s->finished),
                JFIELD_STRING("node", s->node_name),
                JFIELD_STRING("address", s->address),
                JFIELD_STRING("cluster", s->cluster_id),
                JFIELD_INT("position", &position, 0, ETCD_MAX_MEMBERS),
                JFIELD_ARRAY("endpoints", &endpoints, ETCD_MAX_MEMBERS),
                JFIELD_STRING("initial_cluster", s->initial_cluster),
                JFIELD_HEX("key", s->key),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        if (r < 0 || (r = enroll_role_parse(role, &s->role)) < 0)
                return r;
        s->n_done = 0;
        for (const char *const *w = numbered(s->role); *w && step > 0; w++, step--)
                join_state_add(s, *w);
        s->position = (unsigned)position;
        return endpoints_from_json(endpoints, s);
}

int join_state_load(const char *root, struct join_state *ret, struct error *e) {
        char *text = NULL;
        size_t size;
        int r = join_file_get(root, STATE, &text, &size, e);

        if (r < 0)
                return r;
        r = state_from_text(text, size, ret);
        secret_free(text);
        if (r < 0)
                return fail(e, r, STATE,
                            "failed to parse the join journal, which is corrupt or from another version (run "
                            "`triarch reset` to start over)");
        return *ret->cluster_id ? words_load(root, ret, e) : 0;
}

int join_first_end(const char *root, struct error *e) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        CLEANUP(freep) char *socket = NULL;
        size_t size;
        int r;

        if (!join_has(root, JOIN_FIRST))
                return 0;
        if ((r = join_file_get(root, JOIN_FIRST, &socket, &size, e)) < 0 ||
            (r = cri_new(socket, &cri, e)) < 0 || (r = run_remove(cri, e)) < 0)
                return r;
        return join_file_remove(root, JOIN_FIRST, e);
}
