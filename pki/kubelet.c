#include "pki/kubelet.h"
#include "agent/base/util/file.h"
#include "pki/check.h"
#include "pki/fail.h"
#include "pki/key.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>

static const char pattern[] = "kubelet-client-[0-9]*.pem";

/* Finds the newest dated file, or "" if there is none. The timestamps in the names sort as text. */
static void find_latest(const char *dir, char name[NAME_MAX + 1]) {
        CLEANUP(closedirp) DIR *d = opendir(dir);

        *name = '\0';
        for (struct dirent *entry; d && (entry = readdir(d));)
                if (fnmatch(pattern, entry->d_name, 0) == 0 && strcmp(entry->d_name, name) > 0)
                        snprintf(name, NAME_MAX + 1, "%s", entry->d_name);
}

static int new_name(time_t now, char name[NAME_MAX + 1]) {
        struct tm tm;

        if (!gmtime_r(&now, &tm))
                return -EOVERFLOW;
        return strftime(name, NAME_MAX + 1, "kubelet-client-%Y-%m-%d-%H-%M-%S.pem", &tm) ? 0 : -EOVERFLOW;
}

/* Finds the name of the dated file in PKI_KUBELET_DIR. */
static int find_name(const struct pki_params *p, struct pki_pair *pair, char name[NAME_MAX + 1],
                     struct pki_error *e) {
        char path[PATH_MAX], target[PATH_MAX];
        const char *base;
        ssize_t n;

        snprintf(path, sizeof path, "%s%s", p->root, PKI_KUBELET_CURRENT);
        n = readlink(path, target, sizeof target - 1);
        pair->linked = n >= 0;
        if (n < 0 && errno == EINVAL)
                return pki_fail(e, -EINVAL, path, "remove the file so that triarch can recreate it",
                                "the file is not a symbolic link, which the kubelet requires");
        if (n < 0) {
                snprintf(path, sizeof path, "%s%s", p->root, PKI_KUBELET_DIR);
                find_latest(path, name);
                if (*name)
                        return 0;
                return new_name(p->now, name);
        }
        target[n] = '\0';
        base = strrchr(target, '/') ? strrchr(target, '/') + 1 : target;
        if (fnmatch(pattern, base, 0) != 0)
                return pki_fail(e, -EINVAL, path, "remove the link so that triarch can recreate it",
                                "the symbolic link points to \"%.200s\", expected a file named "
                                "kubelet-client-TIME.pem",
                                target);
        snprintf(name, NAME_MAX + 1, "%.*s", NAME_MAX, base);
        return 0;
}

static bool set_path(const struct pki_params *p, struct pki_pair *pair, const char *name) {
        int n = snprintf(pair->crt_path, PATH_MAX, "%s%s/%s", p->root, PKI_KUBELET_DIR, name);

        memcpy(pair->key_path, pair->crt_path, PATH_MAX);
        return n < PATH_MAX;
}

int pki_kubelet_load(const struct pki_params *p, struct pki_pair *pair, struct pki_error *e) {
        char name[NAME_MAX + 1];
        int r = find_name(p, pair, name, e);

        if (r < 0)
                return r;
        if (!set_path(p, pair, name))
                return pki_fail(e, -ENAMETOOLONG, p->root, NULL, "the path is too long");
        pair->key_mode = p->in_use ? PKI_ANY_MODE : 0600;
        return pki_pair_load(pair, e);
}

int pki_kubelet_next(const struct pki_params *p, struct pki_pair *pair, struct pki_error *e) {
        char name[NAME_MAX + 1];
        time_t at = p->now;

        do /* the previous file may be from the same second */
                if (new_name(at++, name) < 0 || !set_path(p, pair, name))
                        return pki_fail(e, -EINVAL, pair->crt_path, "check this machine's clock",
                                        "failed to build the file name for the next certificate");
        while (p->in_use && access(pair->crt_path, F_OK) == 0);
        pki_pair_done(pair);
        pair->linked = false;
        return 0;
}

int pki_kubelet_load_valid(const struct pki_params *p, struct pki_pair *pair, struct pki_error *e) {
        int r = pki_kubelet_load(p, pair, e);

        if (r < 0)
                return r;
        if (!pair->crt || !pki_cert_expired(pair->crt, p->now))
                return 0;
        return pki_kubelet_next(p, pair, e);
}

void pki_kubelet_take(struct pki_pair *pair, struct pki_pair *from) {
        pair->key = TAKE_PTR(from->key);
        pair->crt = TAKE_PTR(from->crt);
        pair->new_crt = true;
}

static int put_pair(const struct pki_pair *pair, struct pki_error *e) {
        CLEANUP(secret_freep) char *key_pem = NULL;
        CLEANUP(secret_freep) char *both = NULL;
        CLEANUP(freep) char *crt_pem = NULL;

        if (pki_key_to_pem(pair->key, &key_pem) < 0 || pki_cert_to_pem(pair->crt, &crt_pem) < 0 ||
            asprintf(&both, "%s%s", crt_pem, key_pem) < 0)
                return pki_fail_crypto(e, pair->crt_path, "encode a key");
        return pki_put(pair->crt_path, 0600, (gid_t)-1, both, false, e);
}

/* Creates the symlink with a relative target, so that it also works under --root. */
static int make_link(const char *path, const char *name, struct pki_error *e) {
        int r = file_symlink_replace(name, path); /* may still point to an expired certificate */

        return r < 0 ? pki_fail_errno(e, r, path, "create the symbolic link") : 0;
}

int pki_kubelet_write(const struct pki_run *run, const struct pki_pair *pair, struct pki_error *e) {
        bool dry_run = run->p->dry_run;
        char path[PATH_MAX];
        int r;

        snprintf(path, sizeof path, "%s%s", run->p->root, PKI_KUBELET_HOME);
        if (!dry_run) {
                if ((r = file_mkdir_p(path, 0700)) < 0)
                        return pki_fail_errno(e, r, path, "create the directory");
        }
        if (pair->new_crt && !dry_run) {
                if ((r = put_pair(pair, e)) < 0)
                        return r;
        }
        pki_report(run, pair->new_crt, pair->crt_path);
        snprintf(path, sizeof path, "%s%s", run->p->root, PKI_KUBELET_CURRENT);
        if (!pair->linked && !dry_run) {
                if ((r = make_link(path, strrchr(pair->crt_path, '/') + 1, e)) < 0)
                        return r;
        }
        pki_report(run, !pair->linked, path);
        return 0;
}
