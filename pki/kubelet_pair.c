#include "pki/kubelet_pair.h"
#include "agent/base/util/file.h"
#include "pki/fail.h"
#include "pki/signer.h"
#include <errno.h>
#include <sys/stat.h>

enum pem_state {
        PEM_MISSING,
        PEM_CUT,   /* empty, or it ends inside its first block */
        PEM_OTHER, /* complete, unreadable, or not written by the kubelet */
};

/* A power loss can also leave NUL bytes, which end the text. */
static bool is_cut(const char *text) {
        static const char begin[] = "-----BEGIN ", end[] = "\n-----END ";
        const char *last_line = strstr(text, end);

        if (strncmp(text, begin, strnlen(text, strlen(begin))) != 0)
                return false;
        return !last_line || !strstr(last_line + strlen(end), "-----");
}

/* Sets *ret_text if the file is readable. */
static enum pem_state read_pem(const char *root, const char *file, char **ret_text) {
        char path[PATH_MAX];
        struct stat st;

        if (snprintf(path, sizeof path, "%s%s", root, file) >= PATH_MAX)
                return PEM_OTHER;
        if (lstat(path, &st) < 0)
                return errno == ENOENT ? PEM_MISSING : PEM_OTHER;
        if (!S_ISREG(st.st_mode) || file_read(path, PKI_MAX_FILE, ret_text, NULL) < 0)
                return PEM_OTHER;
        return is_cut(*ret_text) ? PEM_CUT : PEM_OTHER;
}

static bool is_self_signed(const char *text) {
        CLEANUP(X509_freep) X509 *crt = NULL;

        return text && pki_cert_from_pem(text, strlen(text), &crt) == 0 && pki_signed_by_kubelet(crt);
}

bool pki_kubelet_pair_is_partial(const char *root) {
        CLEANUP(secret_freep) char *crt_text = NULL, *key_text = NULL;
        const enum pem_state crt = read_pem(root, PKI_KUBELET_CRT, &crt_text);
        const enum pem_state key = read_pem(root, PKI_KUBELET_KEY, &key_text);

        if (crt == PEM_MISSING)
                return key == PEM_CUT;
        if (crt == PEM_CUT)
                return key != PEM_OTHER || key_text; /* not beside a symlink */
        return key != PEM_OTHER && is_self_signed(crt_text);
}

/* A power loss can leave the kubelet's own key beside an empty certificate, but the key may also be the
 * operator's only copy. */
static int save_complete_key(const char *root, struct pki_error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        char path[PATH_MAX];
        int r = -EEXIST;

        if (read_pem(root, PKI_KUBELET_KEY, &text) != PEM_OTHER || !text)
                return 0;
        for (unsigned i = 1; r == -EEXIST; i++) {
                if (snprintf(path, sizeof path, "%s" PKI_KUBELET_KEY ".saved-%u", root, i) >= PATH_MAX)
                        return pki_fail(e, -ENAMETOOLONG, root, NULL, "the path is too long");
                r = file_write(path, 0600, (gid_t)-1, text, strlen(text), FILE_EXCL);
        }
        return r < 0 ? pki_fail_errno(e, r, path, "write the file") : 0;
}

int pki_kubelet_pair_remove(const char *root, struct pki_error *e) {
        static const char *const files[] = { PKI_KUBELET_KEY, PKI_KUBELET_CRT };
        char path[PATH_MAX];
        int r = save_complete_key(root, e);

        if (r < 0)
                return r;
        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                if (snprintf(path, sizeof path, "%s%s", root, files[i]) >= PATH_MAX)
                        return pki_fail(e, -ENAMETOOLONG, root, NULL, "the path is too long");
                if ((r = file_remove(path)) < 0)
                        return pki_fail_errno(e, r, path, "remove the file");
        }
        return 0;
}
