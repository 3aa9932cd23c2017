#include "agent/setup/join/shared_pki.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include <errno.h>
#include <openssl/crypto.h>

static int make_directory_of(const char *path, struct error *e) {
        char dir[PATH_MAX];
        int r;

        snprintf(dir, sizeof dir, "%.*s", (int)(strrchr(path, '/') - path), path);
        if ((r = file_mkdir_p(dir, 0755)) < 0)
                return error_errno(e, r, NULL, "failed to create %s", dir);
        return r;
}

/* Returns 0 if the file has this text, -EEXIST if it has another, or the error of reading it. */
static int compare_secret(const char *path, const char *text) {
        CLEANUP(secret_freep) char *old = NULL;
        size_t size;
        int r;

        if ((r = file_read(path, ENROLL_TEXT_MAX, &old, &size)) < 0)
                return r;
        if (size != strlen(text) || CRYPTO_memcmp(old, text, size) != 0)
                return -EEXIST;
        return 0;
}

/* Writes one file of the payload. output_put_file() is not used, because it prints a diff and some files are
 * keys. */
static int put_entry(struct join *join, enum enroll_entry i, const char *text, struct error *e) {
        const struct enroll_entry_place *place = enroll_entry_place(i);
        char path[PATH_MAX];
        gid_t gid = (gid_t)-1;
        bool missing;
        int r;

        if (enroll_entry_path(i, join->root, join->config->cert_dir, &join->config->etcd_external, path) < 0)
                return error_set(e, EXIT_FAILED, "the path for %s is not configured or is too long",
                                 place->name);
        if (place->etcd == ENROLL_EXTERNAL_ETCD) {
                if ((r = make_directory_of(path, e)) < 0)
                        return r;
        }
        if (place->agent) {
                if ((r = phase_agent_gid(&join->ctx, &gid, e)) < 0)
                        return r;
        }
        r = compare_secret(path, text);
        missing = r == -ENOENT;
        if (missing)
                r = file_write(path, place->mode, gid, text, strlen(text), FILE_EXCL);
        if (r < 0)
                return error_file(e, r, path, "%s",
                                  r == -EEXIST ? "the file exists and differs from the cluster's copy. Run "
                                                 "`triarch reset` to start over"
                                               : strerror(-r));
        phase_report(&join->ctx, "certs", missing, path + strlen(join->root));
        return 0;
}

static int make_directories(const struct join *join, struct error *e) {
        char dirs[3][PATH_MAX];
        const size_t n = join->worker ? 1 : ARRAY_SIZE(dirs); /* a worker gets only ca.crt */
        int r;

        if (root_path(dirs[0], join->root, join->config->cert_dir) < 0 ||
            root_path_below(dirs[1], join->root, join->config->cert_dir, "etcd") < 0 ||
            root_path(dirs[2], join->root, TRIARCH_PKI_DIR) < 0)
                return error_set(
                        e, EXIT_FAILED,
                        "the path of a certificate is longer than 4095 bytes. Use a shorter certificatesDir");
        for (size_t i = 0; i < n; i++)
                if ((r = file_mkdir_p(dirs[i], 0755)) < 0)
                        return error_errno(e, r, NULL, "failed to create %s", dirs[i]);
        return 0;
}

int join_shared_pki(struct join *join, const struct enroll_payload *payload, struct error *e) {
        int r;

        if ((r = make_directories(join, e)) < 0)
                return r;
        for (enum enroll_entry i = 0; i < ENROLL_ENTRIES; i++) {
                if (!payload->entries[i])
                        continue;
                if ((r = put_entry(join, i, payload->entries[i], e)) < 0)
                        return r;
        }
        return 0;
}
