#include "agent/base/util/file.h"
#include "pki/fail.h"
#include "pki/install_priv.h"
#include "pki/renew_priv.h"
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

        return pem && pki_cert_from_pem(pem, strlen(pem), &crt) == 0 ? crt : NULL;
}

/* Loads what install->view names. */
static int load(struct install *install, struct pki_error *e) {
        CLEANUP(X509_freep) X509 *cross = NULL;
        int r;

        if ((r = pki_authority_load(&install->p, install->trust.issuer, &install->issuer, e)) < 0 ||
            (*install->trust.other.v &&
             (r = pki_authority_load(&install->p, install->trust.other, &install->other, e)) < 0))
                return r;
        install->issuer_crt = certificate_in(install->issuer.public);
        install->other_crt = certificate_in(install->other.public);
        cross = certificate_in(install->issuer.cross);
        install->cross = cross && !pki_cert_expired(cross, install->p.now) ? install->issuer.cross : NULL;
        if (asprintf(&install->known, "%s%s", install->issuer.public,
                     install->other.public ? install->other.public : "") < 0)
                install->known = NULL;
        if (!install->known ||
            !(install->accepted = strdup(install->trust.both ? install->known : install->issuer.public)))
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

        if (!f.text)
                return 0;
        snprintf(ret->path, sizeof ret->path, "%s", f.path);
        renewal_follow(&install->p, ret->path);
        (void)stat(ret->path, &st);
        st.st_mode &= allowed;
        if ((r = renewal_fill(&ret->part, ret->path, &st, f.text)) == 0 && fsync(ret->part.fd) < 0)
                r = -errno;
        return r < 0 ? pki_fail_errno(e, r, ret->path, "write") : 0;
}

static int commit(struct staged *s, struct pki_error *e) {
        int r = s->part.fd < 0 ? 0 : file_end(&s->part);

        return r < 0 ? pki_fail_errno(e, r, s->path, "write") : 0;
}

int install_put(struct install *install, struct install_file key, struct install_file public,
                struct pki_error *e) {
        CLEANUP(staged_done) struct staged first = { .part = FILE_PART }, second = { .part = FILE_PART };
        int r;

        if (!key.text && !public.text)
                return 0;
        if ((r = install_mark(install, e)) < 0 || (r = stage(install, key, 0770, &first, e)) < 0 ||
            (r = stage(install, public, 0777, &second, e)) < 0 || (r = commit(&first, e)) < 0)
                return r;
        return commit(&second, e);
}

static const char *if_other(const char *now, const char *text) {
        return now && text && !strcmp(now, text) ? NULL : text;
}

/* Only an external CA has no key in the ring. The operator may have put its key on this master since. */
static int check_key(const struct install *install, const char *in_use, struct pki_error *e) {
        CLEANUP(pki_authority_done) struct pki_authority pair = { 0 };
        char path[PATH_MAX];

        if (install->issuer.key || !in_use ||
            pki_authority_parse(install->issuer.public, in_use, NULL, &pair) == 0)
                return 0;
        (void)pki_authority_path(&install->p, install->issuer.id, PKI_AUTHORITY_KEY, path);
        return pki_fail(e, -ENOKEY, path, "copy it from another master or from a snapshot",
                        "the file is missing");
}

static int put_authority(struct install *install, bool dry, struct pki_error *e) {
        CLEANUP(secret_freep) char *key = NULL, *public = NULL;
        struct authority_files files;
        int r;

        if ((r = authority_files(&install->p, install->kind, &files, e)) < 0 ||
            (r = authority_read(files.key, &key, e)) < 0 ||
            (r = authority_read(files.public, &public, e)) < 0 || (r = check_key(install, key, e)) < 0 || dry)
                return r;
        return install_put(install, (struct install_file){ files.key, if_other(key, install->issuer.key) },
                           (struct install_file){ files.public, if_other(public, install->accepted) }, e);
}

static int converge(struct install *install, bool with_authority, struct pki_error *e) {
        char path[PATH_MAX];
        int r;

        if ((r = load(install, e)) < 0 || (with_authority && (r = put_authority(install, false, e)) < 0))
                return r;
        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++)
                if (install_has_leaf(install, row) && (r = install_leaf(install, row, e)) < 0)
                        return r;
        if (access(marker_path(install, path), F_OK) == 0 && (r = file_remove(path)) < 0)
                return pki_fail_errno(e, r, path, "remove");
        return install->marked;
}

/* Returns -ENOENT without filling *e if there is no ring. */
static int lock_ring(const struct pki_params *p, int *ret, struct pki_error *e) {
        char dir[PATH_MAX];

        snprintf(dir, sizeof dir, "%s%s/" PKI_RING_DIR, p->root, p->cert_dir);
        if ((*ret = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0 && errno == ENOENT)
                return -ENOENT;
        return *ret < 0 || flock(*ret, LOCK_EX) < 0 ? pki_fail_errno(e, -errno, dir, "lock") : 0;
}

int pki_install(const struct pki_params *p, enum pki_kind kind, const struct pki_trust_set *trust,
                struct pki_error *e) {
        CLEANUP(install_done) struct install install = install_of(p, kind);
        CLEANUP(closep) int lock = -1;
        int r = lock_ring(p, &lock, e);
        char path[PATH_MAX];

        install.trust = *trust;
        if (r < 0 && r != -ENOENT)
                return r;
        /* After an interruption, this call takes over the work, which may have had another view. */
        if (access(marker_path(&install, path), F_OK) == 0 && (r = install_mark(&install, e)) < 0)
                return r;
        return converge(&install, true, e);
}

int pki_install_check(const struct pki_params *p, enum pki_kind kind, const struct pki_trust_set *trust,
                      struct pki_error *e) {
        CLEANUP(install_done) struct install install = install_of(p, kind);
        int r = 0;

        install.trust = *trust;
        if (load(&install, NULL) == 0) /* otherwise the keys have yet to be fetched */
                r = put_authority(&install, true, e);
        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS && r == 0; row++)
                if (install_has_leaf(&install, row))
                        r = install_check_leaf(&install, row, e);
        return r;
}

/* ---- repair ---- */

static bool id_in_ring(const struct install *install, const char *pem, struct pki_id *ret) {
        CLEANUP(pki_authority_done) struct pki_authority a = { 0 };
        char path[PATH_MAX];

        if (!pem || pki_authority_parse(pem, NULL, NULL, &a) < 0 ||
            !pki_authority_path(&install->p, a.id, PKI_AUTHORITY_PUBLIC, path) || access(path, F_OK) < 0)
                return false;
        *ret = a.id;
        return true;
}

/* Takes the view from the CA file. Returns false if the ring does not have its first entry. */
static bool read_trust(struct install *install) {
        CLEANUP(freep) char *text = NULL;
        struct authority_files files;

        if (authority_files(&install->p, install->kind, &files, NULL) < 0 ||
            authority_read(files.public, &text, NULL) < 0 ||
            !id_in_ring(install, text, &install->trust.issuer))
                return false;
        install->trust.both = id_in_ring(install, authority_next_block(text), &install->trust.other);
        return true;
}

int pki_install_repair(const struct pki_params *p, enum pki_kind kind, pki_report_fn report, void *userdata,
                       struct pki_error *e) {
        CLEANUP(install_done) struct install install = install_of(p, kind);
        CLEANUP(closep) int lock = -1;
        int r = lock_ring(p, &lock, e);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        install.report = report;
        install.userdata = userdata;
        install.marked = read_marker(&install);
        return install.marked || read_trust(&install) ? converge(&install, install.marked, e) : 0;
}

bool pki_install_trust(const struct pki_params *p, enum pki_kind kind, struct pki_trust_set *ret) {
        struct install install = install_of(p, kind);
        const bool known = read_marker(&install) || read_trust(&install);

        *ret = install.trust;
        return known;
}

bool pki_install_is_damaged(const struct pki_params *p, enum pki_kind kind) {
        CLEANUP(install_done) struct install install = install_of(p, kind);
        char path[PATH_MAX];

        if (access(marker_path(&install, path), F_OK) == 0 || !read_trust(&install) ||
            load(&install, NULL) < 0)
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
