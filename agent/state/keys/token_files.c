#include "agent/state/keys/token_files.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "pki/probe.h"
#include <glob.h>

/* A token has three parts in base64url, and the first two are JSON objects (RFC 7519). */
#define TOKEN_START   "eyJ"
#define TOKEN_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

enum { FILE_MAX = 256 * 1024, PART_MAX = 4096 };

static const char *const dirs[] = { "/etc/cni", "/etc/kubernetes/cni", "/var/run/istio-cni" };

static json_t *parse_part(const char *part) {
        unsigned char text[PART_MAX];

        return jread_parse(text, pki_probe_decode_url(part, text, sizeof text));
}

static bool read_signer(const char *first, const char *second, time_t now, struct pki_id *ret) {
        CLEANUP(jread_decref) json_t *header = parse_part(first), *claims = parse_part(second);
        const json_t *expires = json_object_get(claims, "exp");

        return (!expires || json_number_value(expires) > (double)now) &&
               pki_probe_key_id(json_text(header, "kid"), ret);
}

bool token_files_next_signer(const char **at, time_t now, struct pki_id *ret) {
        for (const char *start; (start = strstr(*at, TOKEN_START));) {
                *at = start + strspn(start, TOKEN_LETTERS);
                if (**at == '.' && read_signer(start, *at + 1, now, ret))
                        return true;
        }
        return false;
}

static void search_file(const char *real, const char *path, time_t now, struct token_files *found) {
        CLEANUP(secret_freep) char *text = NULL;
        struct token_file f = { 0 };
        int r = file_read(real, FILE_MAX, &text, NULL);

        if (r < 0) { /* directories, sockets, dangling links and programs have no token */
                found->complete &= r == -EINVAL || r == -ENXIO || r == -ENOENT || r == -EFBIG;
                return;
        }
        snprintf(f.path, sizeof f.path, "%s", path);
        clean_blank(f.path);
        for (const char *at = text; token_files_next_signer(&at, now, &f.signer);)
                if (found->n < TOKEN_FILES_MAX)
                        found->v[found->n++] = f;
                else
                        found->complete = false;
}

void token_files_find(const char *root, time_t now, struct token_files *ret) {
        *ret = (struct token_files){ .complete = true };
        for (size_t i = 0; i < ARRAY_SIZE(dirs); i++) {
                CLEANUP(globfree) glob_t files = { 0 };
                char pattern[PATH_MAX];

                if (root_path_below(pattern, root, dirs[i], "{*,*/*,*/*/*,*/*/*/*}") < 0 ||
                    glob(pattern, GLOB_BRACE, NULL, &files) != 0)
                        continue;
                for (size_t k = 0; k < files.gl_pathc; k++)
                        search_file(files.gl_pathv[k],
                                    files.gl_pathv[k] + strnlen(files.gl_pathv[k], strlen(root)), now, ret);
        }
}

bool token_files_cover(const char *dir) {
        for (size_t i = 0; i < ARRAY_SIZE(dirs); i++) {
                size_t n = strlen(dirs[i]);

                if (!strncmp(dir, dirs[i], n) && (!dir[n] || dir[n] == '/'))
                        return true;
        }
        return false;
}
