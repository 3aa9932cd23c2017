#include "agent/base/util/file.h"
#include "pki/fail.h"
#include "pki/install_priv.h"
#include "pki/renew_priv.h"
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

static void install_done(struct install *install) {
        pki_authority_done(&install->issuer);
        pki_authority_done(&install->other);
        X509_free(install->issuer_crt);
        X509_free(install->other_crt);
        free(install->accepted);
        free(install->known);
}

static struct install install_of(const struct pki_params *p, enum pki_kind kind) {
        struct install install = { .p = *p, .kind = kind };

        install.p.in_use = true;
        return install;
}

static X509 *certificate_in(const char *pem) {
        X509 *crt = NULL;

        if (pem)
                (void)pki_cert_from_pem(pem, strlen(pem), &crt);
        return crt;
}

/* Loads what install->trust names. */
static int load(struct install *install, struct pki_error *e) {
        CLEANUP(X509_freep) X509 *cross = NULL;
        int r;

        if ((r = pki_authority_load(&install->p, install->trust.issuer, &install->issuer, e)) < 0)
                return r;
        if (*install->trust.other.v) {
                if ((r = pki_authority_load(&install->p, install->trust.other, &install->other, e)) < 0)
                        return r;
        }
        install->issuer_crt = certificate_in(install->issuer.public);
        install->other_crt = certificate_in(install->other.public);
        cross = certificate_in(install->issuer.cross);
        install->cross = cross && !pki_cert_expired(cross, install->p.now) ? install->issuer.cross : NULL;
        if (asprintf(&install->known, "%s%s", install->issuer.public,
                     install->other.public ? install->other.public : "") < 0) {
                install->known = NULL;
                return pki_fail_errno(e, -ENOMEM, NULL, "read the key ring");
        }
        if (!(install->accepted = strdup(install->trust.both ? install->known : install->issuer.public)))
                return pki_fail_errno(e, -ENOMEM, NULL, "read the key ring");
        return 0;
}

/* ---- the marker ---- */

static const char *marker_path(const struct install *install, char out[PATH_MAX]) {
        /* A path that is too long has already failed for the longer names of the signers. */
        snprintf(out, PATH_MAX, "%s%s/" PKI_RING_DIR "/installing-%s", install->p.root, install->p.cert_dir,
                 pki_kind_word(install->kind));
        return out;
}

static bool has_marker(const struct install *install) {
        char path[PATH_MAX];

        return access(marker_path(install, path), F_OK) == 0;
}

static int remove_marker(const struct install *install, struct pki_error *e) {
        char path[PATH_MAX];
        int r;

        if (!has_marker(install))
                return 0;
        if ((r = file_remove(marker_path(install, path))) < 0)
                return pki_fail_errno(e, r, path, "remove");
        return 0;
}

/* The marker is "ISSUER OTHER both" or "ISSUER OTHER only". */
int install_mark(struct install *install, struct pki_error *e) {
        char path[PATH_MAX], text[64];
        int r;

        if (install->marked)
                return 0;
        snprintf(text, sizeof text, "%s %s %s\n", install->trust.issuer.v, install->trust.other.v,
                 install->trust.both ? "both" : "only");
        r = pki_put(marker_path(install, path), 0600, (gid_t)-1, text, true, e);
        install->marked = r == 0;
        return r;
}

static bool read_marker(struct install *install) {
        CLEANUP(freep) char *text = NULL;
        char path[PATH_MAX];

        if (authority_read(marker_path(install, path), &text, NULL) < 0 || !text ||
            !pki_id_parse(text, &install->trust.issuer))
                return false;
        install->trust.both = text[PKI_ID_DIGITS] == ' ' &&
                              pki_id_parse(text + PKI_ID_DIGITS + 1, &install->trust.other) &&
                              strstr(text, " both");
        return true;
}

/* ---- writing ---- */

struct staged {
        struct file_part part;
        char path[PATH_MAX];
};

static void staged_done(struct staged *s) {
        file_part_done(&s->part);
}

static int stage(const struct install *install, struct install_file f, mode_t allowed, struct staged *ret,
                 struct pki_error *e) {
        struct stat st = { .st_mode = 0600, .st_uid = (uid_t)-1, .st_gid = (gid_t)-1 };
        int r;

        assert(install->marked);
        if (!f.text)
                return 0;
        snprintf(ret->path, sizeof ret->path, "%s", f.path);
        renewal_follow(&install->p, ret->path);
        (void)stat(ret->path, &st);
        st.st_mode &= allowed;
        if ((r = renewal_fill(&ret->part, ret->path, &st, f.text)) < 0)
                return pki_fail_errno(e, r, ret->path, "write");
        if (fsync(ret->part.fd) < 0)
                return pki_fail_errno(e, -errno, ret->path, "write");
        return 0;
}

static int commit(struct staged *s, struct pki_error *e) {
        int r;

        if (s->part.fd < 0) /* nothing was staged */
                return 0;
        if ((r = file_end(&s->part)) < 0)
                return pki_fail_errno(e, r, s->path, "write");
        return 0;
}

int install_put(struct install *install, struct install_file key, struct install_file public,
                struct pki_error *e) {
        CLEANUP(staged_done) struct staged first = { .part = FILE_PART }, second = { .part = FILE_PART };
        int r;

        if (!key.text && !public.text)
                return 0;
        /* First, so that the next boot completes an interrupted replacement. */
        if ((r = install_mark(install, e)) < 0)
                return r;
        /* Both are on disk before either is renamed, so a full disk leaves a matching pair. */
        if ((r = stage(install, key, 0770, &first, e)) < 0 ||
            (r = stage(install, public, 0777, &second, e)) < 0)
                return r;
        if ((r = commit(&first, e)) < 0)
                return r;
        return commit(&second, e);
}

static const char *if_other(const char *now, const char *text) {
        return now && text && !strcmp(now, text) ? NULL : text;
}

/* Only an external CA has no key in the key ring. The operator may have put its key on this master since. */
static int check_key(const struct install *install, const char *in_use, struct pki_error *e) {
        CLEANUP(pki_authority_done) struct pki_authority pair = { 0 };
        char path[PATH_MAX];

        if (install->issuer.key || !in_use)
                return 0;
        if (pki_authority_parse(install->issuer.public, in_use, NULL, &pair) == 0)
                return 0;
        (void)pki_authority_path(&install->p, install->issuer.id, PKI_AUTHORITY_KEY, path);
        return pki_fail(e, -ENOKEY, path, "copy it from another master or from a snapshot",
                        "the file is missing");
}

/* The operator's CA file may contain the key too. */
static void in_use_done(struct pki_authority *a) {
        secret_free(a->key);
        secret_free(a->public);
}

/* Reads the files that the servers use, and fails if they cannot be replaced by a matching pair. */
static int read_authority(const struct install *install, struct authority_files *files,
                          struct pki_authority *ret, struct pki_error *e) {
        int r;

        if ((r = authority_files(&install->p, install->kind, files, e)) < 0 ||
            (r = authority_read(files->key, &ret->key, e)) < 0 ||
            (r = authority_read(files->public, &ret->public, e)) < 0)
                return r;
        return check_key(install, ret->key, e);
}

static int put_authority(struct install *install, struct pki_error *e) {
        CLEANUP(in_use_done) struct pki_authority in_use = { 0 };
        struct authority_files files;
        int r;

        assert(install->accepted); /* load() has run */
        if ((r = read_authority(install, &files, &in_use, e)) < 0)
                return r;

        const struct install_file key = { files.key, if_other(in_use.key, install->issuer.key) };
        const struct install_file public = { files.public, if_other(in_use.public, install->accepted) };

        return install_put(install, key, public, e);
}

/* Updates the leaves, and completes the installation. Returns like pki_install(). */
static int put_leaves(struct install *install, struct pki_error *e) {
        int r;

        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++) {
                if (!install_has_leaf(install, row))
                        continue;
                if ((r = install_leaf(install, row, e)) < 0)
                        return r;
        }
        if ((r = remove_marker(install, e)) < 0)
                return r;
        return install->marked;
}

static int put_all(struct install *install, struct pki_error *e) {
        int r;

        if ((r = load(install, e)) < 0)
                return r;
        /* First, because the leaves are signed with these files. */
        if ((r = put_authority(install, e)) < 0)
                return r;
        return put_leaves(install, e);
}

/* Returns -ENOENT without filling *e if the key ring is missing. */
static int lock_keyring(const struct pki_params *p, int *ret, struct pki_error *e) {
        char dir[PATH_MAX];

        snprintf(dir, sizeof dir, "%s%s/" PKI_RING_DIR, p->root, p->cert_dir);
        if ((*ret = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
                return errno == ENOENT ? -ENOENT : pki_fail_errno(e, -errno, dir, "lock");
        if (flock(*ret, LOCK_EX) < 0)
                return pki_fail_errno(e, -errno, dir, "lock");
        return 0;
}

int pki_install(const struct pki_params *p, enum pki_kind kind, const struct pki_trust_set *trust,
                struct pki_error *e) {
        CLEANUP(install_done) struct install install = install_of(p, kind);
        CLEANUP(closep) int lock = -1;
        int r = lock_keyring(p, &lock, e);

        install.trust = *trust;
        if (r < 0 && r != -ENOENT)
                return r;
        /* After an interruption, this call takes over the work, which may have had another trust set. */
        if (has_marker(&install)) {
                if ((r = install_mark(&install, e)) < 0)
                        return r;
        }
        return put_all(&install, e);
}

int pki_install_check(const struct pki_params *p, enum pki_kind kind, const struct pki_trust_set *trust,
                      struct pki_error *e) {
        CLEANUP(install_done) struct install install = install_of(p, kind);
        CLEANUP(in_use_done) struct pki_authority in_use = { 0 };
        struct authority_files files;
        int r = 0;

        install.trust = *trust;
        if (load(&install, NULL) == 0) /* otherwise the keys have yet to be fetched */
                r = read_authority(&install, &files, &in_use, e);
        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS && r == 0; row++)
                if (install_has_leaf(&install, row))
                        r = install_check_leaf(&install, row, e);
        return r;
}

/* ---- repair ---- */

static bool id_in_keyring(const struct install *install, const char *pem, struct pki_id *ret) {
        CLEANUP(pki_authority_done) struct pki_authority a = { 0 };
        char path[PATH_MAX];

        if (!pem || pki_authority_parse(pem, NULL, NULL, &a) < 0 ||
            !pki_authority_path(&install->p, a.id, PKI_AUTHORITY_PUBLIC, path) || access(path, F_OK) < 0)
                return false;
        *ret = a.id;
        return true;
}

/* Takes the trust set from the CA file. Returns false if the key ring does not have its first entry. */
static bool read_trust(struct install *install) {
        CLEANUP(freep) char *text = NULL;
        struct authority_files files;

        if (authority_files(&install->p, install->kind, &files, NULL) < 0 ||
            authority_read(files.public, &text, NULL) < 0 ||
            !id_in_keyring(install, text, &install->trust.issuer))
                return false;
        install->trust.both = id_in_keyring(install, authority_next_block(text), &install->trust.other);
        return true;
}

int pki_install_repair(const struct pki_params *p, enum pki_kind kind, pki_report_fn report, void *userdata,
                       struct pki_error *e) {
        CLEANUP(install_done) struct install install = install_of(p, kind);
        CLEANUP(closep) int lock = -1;
        int r = lock_keyring(p, &lock, e);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        install.report = report;
        install.userdata = userdata;
        install.marked = read_marker(&install);
        if (install.marked)
                return put_all(&install, e);
        /* Without a marker, the CA file is right, and only the leaves may have to follow it. */
        if (!read_trust(&install))
                return 0;
        if ((r = load(&install, e)) < 0)
                return r;
        return put_leaves(&install, e);
}

bool pki_install_trust(const struct pki_params *p, enum pki_kind kind, struct pki_trust_set *ret) {
        struct install install = install_of(p, kind);
        const bool known = read_marker(&install) || read_trust(&install);

        *ret = install.trust;
        return known;
}

bool pki_install_is_damaged(const struct pki_params *p, enum pki_kind kind) {
        CLEANUP(install_done) struct install install = install_of(p, kind);

        if (has_marker(&install))
                return false;
        if (!read_trust(&install) || load(&install, NULL) < 0)
                return false;
        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++)
                if (install_has_leaf(&install, row) && install_needs_cross(&install, row))
                        return true;
        return false;
}

uint64_t pki_install_stamp(const struct pki_params *p) {
        char path[PATH_MAX];
        uint64_t sum = 0;
        struct stat st;

        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++)
                if (row->form == PKI_PAIR && pki_row_path(row, p, "crt", path) == 0 && stat(path, &st) == 0)
                        sum += (uint64_t)st.st_mtim.tv_sec * 1000000000 + (uint64_t)st.st_mtim.tv_nsec +
                               (uint64_t)st.st_size;
        return sum;
}

bool pki_install_find_stale(const struct pki_params *p, enum pki_kind kind, const struct pki_trust_set *trust,
                            char name[PKI_TITLE_SIZE]) {
        CLEANUP(install_done) struct install install = install_of(p, kind);

        install.trust = *trust;
        if (load(&install, NULL) < 0)
                return false;
        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++)
                if (install_has_leaf(&install, row) && install_is_stale(&install, row)) {
                        pki_row_title(row, name);
                        return true;
                }
        return false;
}
