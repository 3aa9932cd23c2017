#include "agent/failover/health/spare.h"
#include "agent/base/common/paths.h"
#include "agent/base/util/file.h"

enum { FILE_MAX = 4 << 20 };

/* The name has the original's whole path, so that a changed configuration never finds another file's copy. */
static bool path_in(const char *dir, const char *original, char ret[PATH_MAX]) {
        if (!dir || snprintf(ret, PATH_MAX, "%s/spare%s", dir, original) >= PATH_MAX)
                return false;
        for (char *at = ret + strlen(dir) + 1; *at; at++)
                if (*at == '/')
                        *at = '-';
        return true;
}

static void store(const char *dir, const char *original, mode_t mode, const char *text) {
        CLEANUP(secret_freep) char *before = NULL;
        char path[PATH_MAX];

        if (!path_in(dir, original, path))
                return;
        if (file_read(path, FILE_MAX, &before, NULL) < 0 || strcmp(before, text) != 0)
                (void)file_write_text(path, mode, text);
}

static bool is_public(const char *text) {
        return strstr(text, "CERTIFICATE-----") && !strstr(text, "PRIVATE KEY");
}

void spare_publish(const struct http_check *check) {
        const char *const files[] = { check->ca_file, check->cert_file };

        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                CLEANUP(secret_freep) char *text = NULL;

                if (files[i] && file_read(files[i], FILE_MAX, &text, NULL) == 0 && is_public(text))
                        store(SPARE_PUBLISHED_DIR, files[i], 0644, text);
        }
}

void spare_keep(const char *state_dir, const char *original, const char *text) {
        if (geteuid() == 0) /* root never needs it */
                return;
        if (is_public(text) || !strcmp(original, TRIARCH_HEALTH_KEY))
                store(state_dir, original, 0600, text);
}

bool spare_find(const char *state_dir, const char *original, char ret[PATH_MAX]) {
        const char *const dirs[] = { SPARE_PUBLISHED_DIR, state_dir };

        for (size_t i = 0; i < ARRAY_SIZE(dirs); i++)
                if (path_in(dirs[i], original, ret) && access(ret, R_OK) == 0)
                        return true;
        return false;
}
