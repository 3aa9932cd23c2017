#include "agent/state/keys/ring_files.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include <dirent.h>
#include <errno.h>
#include <sys/stat.h>

#define PREFIX "encryption-"

void ring_files_done(struct ring_files *f) {
        secret_wipe(f, sizeof *f);
}

static bool id_of_file(const char *name, struct key_id *ret) {
        const char *dot = strchr(name, '.');

        return !strncmp(name, PREFIX, strlen(PREFIX)) && dot && !strcmp(dot, ".key") &&
               key_id_parse(name + strlen(PREFIX), (size_t)(dot - name) - strlen(PREFIX), ret);
}

/* Keeps the list in the order of `times`. A full list drops its oldest key. */
static void insert(struct ring_files *f, time_t times[RING_FILES_MAX], const struct keyring_key *key,
                   time_t written) {
        size_t at = f->n;

        while (at > 0 && times[at - 1] < written)
                at--;
        if (at == RING_FILES_MAX)
                return;
        if (f->n < RING_FILES_MAX)
                f->n++;
        for (size_t i = f->n - 1; i > at; i--) {
                f->v[i] = f->v[i - 1];
                times[i] = times[i - 1];
        }
        f->v[at] = *key;
        times[at] = written;
}

void ring_files_load(const char *root, const char *cert_dir, struct ring_files *ret) {
        time_t times[RING_FILES_MAX] = { 0 };
        const struct dirent *entry;
        char path[PATH_MAX];
        DIR *dir;

        ret->n = 0;
        if (root_path_below(path, root, cert_dir, KEY_RING_DIR) < 0 || !(dir = opendir(path)))
                return;
        while ((entry = readdir(dir))) {
                CLEANUP(keyring_done) struct keyring one = { 0 };
                struct key_state state = { .n = 1 };
                struct stat st;

                if (!id_of_file(entry->d_name, state.v) || fstatat(dirfd(dir), entry->d_name, &st, 0) < 0)
                        continue;
                keyring_load(root, cert_dir, &state, &one);
                if (one.n == 1)
                        insert(ret, times, one.v, st.st_mtime);
        }
        closedir(dir);
}

int ring_files_store(const char *root, const char *cert_dir, const struct ring_files *f, struct error *e) {
        for (size_t i = f->n; i-- > 0;) {
                CLEANUP(keyring_done) struct keyring one = { .v = { f->v[i] }, .n = 1 };
                const int r = keyring_store(root, cert_dir, &one, e);

                if (r < 0)
                        return r;
        }
        return 0;
}

json_t *ring_files_to_json(const struct ring_files *f) {
        CLEANUP(jread_decref) json_t *list = json_array();
        char hex[2 * RING_KEY_SIZE + 1];
        int failed = 0;

        for (size_t i = 0; i < f->n; i++) {
                hex_encode(f->v[i].secret, RING_KEY_SIZE, hex);
                failed |= json_array_append_new(list, json_string(hex));
        }
        secret_wipe(hex, sizeof hex);
        return failed ? NULL : TAKE_PTR(list);
}

int ring_files_from_json(const json_t *list, struct ring_files *ret) {
        ret->n = 0;
        if (list && (!json_is_array(list) || json_array_size(list) > RING_FILES_MAX))
                return -EBADMSG;
        for (size_t i = 0; i < json_array_size(list); i++) {
                CLEANUP(jread_decref) json_t *o = json_pack("{s:[O]}", "encryption", json_array_get(list, i));
                CLEANUP(keyring_done) struct keyring one = { 0 };

                if (keyring_from_json(o, &one) < 0)
                        return -EBADMSG;
                ret->v[ret->n++] = one.v[0];
        }
        return 0;
}
