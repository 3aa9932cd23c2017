#include "agent/state/generation/document.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/patches.h"
#include "agent/base/util/file.h"
#include <openssl/evp.h>
#include <time.h>

enum { HASH_BYTES = 6 };

int generation_new(int64_t number, const struct config *c, json_t *patches, json_t **ret, struct error *e) {
        CLEANUP(jread_decref) json_t *g = NULL;
        CLEANUP(freep) char *text = NULL;
        size_t size;

        if (config_render(c, true, &text, &size) < 0)
                return error_memory(e);
        g = json_pack("{s:I, s:s, s:O*, s:s, s:I}", "number", (json_int_t)number, "config", text, "patches",
                      patches, "by", c->node_name, "at", (json_int_t)time(NULL));
        if (!g)
                return error_set(e, EXIT_INPUT, "the configuration is not valid UTF-8 text");
        if ((size = json_dumpb(g, NULL, 0, JSON_COMPACT)) > GENERATION_MAX) {
                error_set(e, EXIT_INPUT,
                          "the configuration and patches take %zu bytes, and the limit is %d. Move large "
                          "texts into files and mount them with extraVolumes",
                          size, GENERATION_MAX);
                return -E2BIG;
        }
        *ret = TAKE_PTR(g);
        return 0;
}

static bool stays_below(const char *name) {
        for (const char *s = name;; s++) {
                size_t n = strcspn(s, "/");

                if (n == 0 || (n <= 2 && strspn(s, ".") == n))
                        return false;
                if (!*(s += n))
                        return true;
        }
}

bool generation_is_valid(const json_t *g) {
        const json_t *patches = generation_patches(g), *patch;
        size_t i;

        if (generation_number(g) < 1 || generation_number(g) > INT32_MAX || !*generation_text(g) ||
            (patches && !json_is_array(patches)))
                return false;
        json_array_foreach(patches, i, patch) {
                if (!stays_below(json_text(patch, "name")) || !*json_text(patch, "text"))
                        return false;
        }
        return true;
}

bool generation_same(const json_t *a, const json_t *b) {
        const json_t *x = generation_patches(a), *y = generation_patches(b);

        return !strcmp(generation_text(a), generation_text(b)) && (x == y || json_equal(x, y));
}

int generation_config(const json_t *g, const struct config *own, struct config **ret, struct error *e) {
        const struct config_flags flags = { .node_name = own->node_name,
                                            .advertise_address = own->advertise_address };
        const char *text = generation_text(g);
        char name[48];

        snprintf(name, sizeof name, "generation %lld", (long long)generation_number(g));
        return config_parse(text, strlen(text), name, &flags, ret, e);
}

/* ---- patches ---- */

int generation_patches_read(const char *dir, json_t **ret, struct error *e) {
        CLEANUP(patches_done) struct patches p;
        CLEANUP(jread_decref) json_t *list = json_array();
        int r = patches_load(dir, &p, e);

        for (size_t i = 0; r == 0 && i < p.n; i++) {
                const struct tmpl_patch *x = &p.v[i];
                json_t *one =
                        json_pack("{s:s, s:s%}", "name", x->file + strlen(dir) + 1, "text", x->text, x->size);

                if (memchr(x->text, '\0', x->size) || json_array_append(list, one) < 0)
                        r = error_at(e, x->file, 0, 0, "the patch is not valid UTF-8 text. Save it as UTF-8");
                json_decref(one);
        }
        if (r == 0)
                *ret = TAKE_PTR(list);
        return r;
}

static int write_patch(const json_t *patch, const char *dir, char path[PATH_MAX]) {
        const char *text = json_text(patch, "text");
        char parent[PATH_MAX];
        int r = root_path_below(path, "", dir, json_text(patch, "name"));

        if (r < 0)
                return r;
        snprintf(parent, sizeof parent, "%.*s", (int)(strrchr(path, '/') - path), path);
        if ((r = file_mkdir_p(dir, 0700)) < 0 || (r = file_mkdir_p(parent, 0700)) < 0)
                return r;
        return file_write_text(path, 0600, text);
}

int generation_patches_write(const json_t *patches, const char *dir, struct error *e) {
        const json_t *patch;
        char path[PATH_MAX];
        size_t i;
        int r;

        json_array_foreach(patches, i, patch) {
                if ((r = write_patch(patch, dir, path)) < 0)
                        return error_errno(e, r, path, "failed to write");
        }
        return 0;
}

const char *generation_patches_dir(const json_t *patches, char out[PATH_MAX]) {
        CLEANUP(freep) char *text = NULL;
        unsigned char hash[EVP_MAX_MD_SIZE] = { 0 };
        char hex[2 * HASH_BYTES + 1];

        if (json_array_size(patches) == 0)
                return NULL;
        if ((text = json_dumps(patches, JSON_COMPACT | JSON_SORT_KEYS)))
                EVP_Digest(text, strlen(text), hash, NULL, EVP_sha256(), NULL);
        hex_encode(hash, HASH_BYTES, hex);
        snprintf(out, PATH_MAX, TRIARCH_PATCHES_DIR "/%s", hex);
        return out;
}

bool generation_owns_dir(const char *dir) {
        size_t n = strlen(TRIARCH_PATCHES_DIR "/");

        return dir && !strncmp(dir, TRIARCH_PATCHES_DIR "/", n) && strlen(dir + n) == 2UL * HASH_BYTES;
}
