#include "agent/machine/host/managed.h"
#include "agent/base/common/diff.h"
#include "agent/base/common/disk_sync.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include "agent/machine/host/checkpoint.h"
#include "agent/machine/host/managed_priv.h"
#include <errno.h>
#include <sys/stat.h>

/* A snapshot of the file at a path. */
struct file_state {
        char *text; /* "" if the file does not exist */
        size_t size;
        bool there;
        struct stat st;
        char digest[MANAGED_DIGEST]; /* "" if the file does not exist */
};

static void file_state_done(struct file_state *s) {
        free(s->text);
}

/* A pending change. */
struct change {
        struct phase_ctx *ctx;
        const char *phase, *path;
        mode_t mode;
        const void *data;
        size_t size;
        bool own;
};

static int read_state(const struct phase_ctx *ctx, const char *path, struct file_state *ret,
                      struct error *e) {
        char real[PATH_MAX];
        int r;

        if (!phase_path(ctx, path, real))
                return error_errno(e, -ENAMETOOLONG, path, "failed to read");
        if (lstat(real, &ret->st) < 0) {
                if (errno != ENOENT && errno != ENOTDIR)
                        return error_errno(e, -errno, path, "failed to read");
                ret->text = calloc(1, 1);
                return ret->text ? 0 : error_memory(e);
        }
        if (!S_ISREG(ret->st.st_mode))
                return error_file(e, -EINVAL, path,
                                  "expected a regular file, but found a %s. Replace it with a regular file, "
                                  "or skip the phase (--skip-phases) and apply its settings manually",
                                  S_ISLNK(ret->st.st_mode) ? "symbolic link" : "directory or device");
        if ((r = file_read(real, MANAGED_FILE_MAX, &ret->text, &ret->size)) < 0)
                return error_errno(e, r, path, "failed to read");
        ret->there = true;
        managed_digest(ret->text, ret->size, ret->digest);
        return 0;
}

int managed_read(const struct phase_ctx *ctx, const char *path, char **ret, size_t *ret_size, bool *ret_there,
                 struct error *e) {
        CLEANUP(file_state_done) struct file_state s = { 0 };
        int r = read_state(ctx, path, &s, e);

        if (r < 0)
                return r;
        *ret = TAKE_PTR(s.text);
        *ret_size = s.size;
        *ret_there = s.there;
        return 0;
}

/* Records the directories that will be created, outermost first, so that undo removes the innermost first. */
static int record_dirs(const struct phase_ctx *ctx, struct managed_journal *j, const char *path,
                       struct error *e) {
        char dir[PATH_MAX], real[PATH_MAX];

        for (const char *s = strchr(path + 1, '/'); s; s = strchr(s + 1, '/')) {
                snprintf(dir, sizeof dir, "%.*s", (int)(s - path), path);
                if (!phase_path(ctx, dir, real))
                        return error_errno(e, -ENAMETOOLONG, path, "failed to create");
                if (access(real, F_OK) < 0 && !managed_journal_find(j, MANAGED_SUBDIR, dir) &&
                    !managed_journal_add(j, MANAGED_SUBDIR, dir, e))
                        return -EIO;
        }
        return 0;
}

/* Saves a backup of the file. The backup is on disk before the journal refers to it. */
static int save_backup(const struct phase_ctx *ctx, struct managed_entry *x, const struct file_state *s,
                       struct error *e) {
        char dir[PATH_MAX], path[PATH_MAX];
        int r;

        if ((r = root_path(dir, ctx->root, TRIARCH_STATE_DIR)) < 0 || (r = file_mkdir_p(dir, 0700)) < 0 ||
            (r = root_path(dir, ctx->root, MANAGED_DIR)) < 0 || (r = file_mkdir_p(dir, 0700)) < 0)
                return error_errno(e, r, MANAGED_DIR, "failed to create the directory for backups");
        snprintf(x->before, sizeof x->before, "%.16s.before", s->digest);
        if ((r = root_path_below(path, ctx->root, MANAGED_DIR, x->before)) == 0)
                r = file_write(path, 0600, (gid_t)-1, s->text, s->size, 0);
        if (r < 0)
                return error_errno(e, r, x->key, "failed to back up the file, so it was not changed");
        x->mode = s->st.st_mode & 07777;
        x->uid = s->st.st_uid;
        x->gid = s->st.st_gid;
        snprintf(x->was, sizeof x->was, "%s", s->digest);
        return 0;
}

/* Returns true if the file was edited externally: it is neither the original nor what triarch wrote. */
static bool is_external_edit(const struct managed_entry *x, const struct file_state *s) {
        const char *wrote = x->wrote + (*x->wrote == *MANAGED_MIXED);

        return s->there && *wrote && strcmp(s->digest, wrote) != 0 && strcmp(s->digest, x->replaced) != 0 &&
               strcmp(s->digest, x->was) != 0;
}

/* Saves a backup of an external edit. Only the latest edit is kept. */
static int save_external_edit(const struct phase_ctx *ctx, struct managed_journal *j, const char *path,
                              const struct file_state *s, struct error *e) {
        struct managed_entry *x = managed_journal_find(j, MANAGED_THEIRS, path);

        if (x && !strcmp(x->was, s->digest))
                return 0;
        if (!x)
                x = managed_journal_add(j, MANAGED_THEIRS, path, e);
        if (!x)
                return -EIO;
        return save_backup(ctx, x, s, e);
}

/* Adds the entry for a file that is new to the journal, with a backup if the file exists. */
static int start_tracking(const struct phase_ctx *ctx, struct managed_journal *j, const char *kind,
                          const char *path, const struct file_state *s, struct managed_entry **ret,
                          struct error *e) {
        if (!(*ret = managed_journal_add(j, kind, path, e)))
                return -EIO;
        if (!s->there)
                return 0;
        return save_backup(ctx, *ret, s, e);
}

/* Records the change in the journal. Once a file contains an external edit, it stays marked as mixed. */
static int record_change(const struct change *c, const struct file_state *s, struct error *e) {
        CLEANUP(managed_journal_done) struct managed_journal j = { 0 };
        struct managed_entry *x;
        char digest[MANAGED_DIGEST], wrote[MANAGED_DIGEST + 1];
        size_t before;
        bool mixed;
        int r;

        if ((r = managed_journal_load(c->ctx->root, &j, e)) < 0)
                return r;
        before = j.n;
        if ((r = record_dirs(c->ctx, &j, c->path, e)) < 0)
                return r;
        if (!(x = managed_journal_find(&j, MANAGED_FILE, c->path))) {
                if ((r = start_tracking(c->ctx, &j, MANAGED_FILE, c->path, s, &x, e)) < 0)
                        return r;
        }
        mixed = is_external_edit(x, s);
        if (mixed) {
                if ((r = save_external_edit(c->ctx, &j, c->path, s, e)) < 0)
                        return r;
        }
        x = managed_journal_find(&j, MANAGED_FILE, c->path); /* the entries may have been reallocated */
        mixed |= *x->wrote == *MANAGED_MIXED;
        managed_digest(c->data, c->size, digest);
        snprintf(wrote, sizeof wrote, "%s%s", mixed ? MANAGED_MIXED : "", digest);
        if (j.n == before && !strcmp(x->wrote, wrote) && !strcmp(x->replaced, s->digest))
                return 0; /* recreated after an external deletion */
        snprintf(x->replaced, sizeof x->replaced, "%s", mixed ? "" : s->digest);
        snprintf(x->wrote, sizeof x->wrote, "%s", wrote);
        return managed_journal_save(c->ctx->root, &j, e);
}

/* Writes the file. An existing file keeps its owner, which rename(2) alone would replace with ours. */
static int write_file(const struct change *c, const struct file_state *s, mode_t mode) {
        char real[PATH_MAX], dir[PATH_MAX];
        int r;

        phase_path(c->ctx, c->path, real);
        snprintf(dir, sizeof dir, "%.*s", (int)(strrchr(real, '/') - real), real);
        if ((r = file_mkdir_p(dir, 0755)) < 0)
                return r;
        r = file_write(real, mode, s->there ? s->st.st_gid : (gid_t)-1, c->data, c->size,
                       s->there ? 0 : FILE_EXCL);
        if (r == 0 && s->there && s->st.st_uid != geteuid() && chown(real, s->st.st_uid, (gid_t)-1) < 0)
                r = -errno;
        return r;
}

static void report_change(const struct change *c, const struct file_state *s, bool dry) {
        printf("[%s] %s%s %s\n", c->phase, dry ? "would have " : "", s->there ? "changed" : "created",
               c->path);
        if (dry || (s->there && c->ctx->verbose))
                diff_print(stdout, "    ", s->text, c->data);
        fflush(stdout);
}

static const char *advice_for(const char *path) {
        if (text_has_suffix(path, "/hosts.toml")) /* containerd reads no other name */
                return "Move its settings to `registries` or `registryMirrors` in triarch's configuration, "
                       "and "
                       "move the file away. To keep the file, remove this registry from those fields";
        return "Put your settings in a file with a different name, and move this file away so that triarch "
               "can create it";
}

/* Checks that the existing content is what triarch wrote, or what triarch was about to overwrite. */
static int check_ours(const struct change *c, const struct file_state *s, struct error *e) {
        CLEANUP(managed_journal_done) struct managed_journal j = { 0 };
        const struct managed_entry *x;
        int r = managed_journal_load(c->ctx->root, &j, e);

        if (r < 0)
                return r;
        x = managed_journal_find(&j, MANAGED_FILE, c->path);
        if (x && (!strcmp(x->wrote, s->digest) || !strcmp(x->replaced, s->digest)))
                return 0;
        return error_file(e, -EEXIST, c->path, "the file %s, so it was not overwritten. %s",
                          x ? "was modified after triarch wrote it" : "exists but was not written by triarch",
                          advice_for(c->path));
}

static int put(const struct change *c, struct error *e) {
        CLEANUP(file_state_done) struct file_state s = { 0 };
        mode_t mode = c->mode;
        int r = read_state(c->ctx, c->path, &s, e);

        if (r < 0)
                return r;
        if (s.there)
                mode = s.st.st_mode & 07777 & (c->mode == 0600 ? 07700 : 07777);
        if (s.there && s.size == c->size && !memcmp(s.text, c->data, c->size) &&
            mode == (s.st.st_mode & 07777)) {
                phase_report(c->ctx, c->phase, false, c->path);
                return MANAGED_KEPT;
        }
        if (s.there && c->own) {
                if ((r = check_ours(c, &s, e)) < 0)
                        return r;
        }
        if (c->ctx->config->dry_run) {
                c->ctx->made++;
                report_change(c, &s, true);
                return s.there ? MANAGED_CHANGED : MANAGED_MADE;
        }
        if ((r = checkpoint_add(c->ctx->root, c->ctx->checkpoint, c->path, e)) < 0 ||
            (r = record_change(c, &s, e)) < 0)
                return r;
        if ((r = write_file(c, &s, mode)) < 0)
                return error_errno(e, r, c->path, "failed to write");
        c->ctx->made++;
        report_change(c, &s, false);
        return s.there ? MANAGED_CHANGED : MANAGED_MADE;
}

int managed_put(struct phase_ctx *ctx, const char *phase, const struct managed_file *f, struct error *e) {
        return put(&(struct change){ ctx, phase, f->path, f->mode, f->text, f->size, false }, e);
}

int managed_own(struct phase_ctx *ctx, const char *phase, const char *path, const char *text,
                struct error *e) {
        return put(&(struct change){ ctx, phase, path, 0644, text, strlen(text), true }, e);
}

static int make_link(const struct phase_ctx *ctx, const char *path, const char *real, const char *target,
                     struct error *e) {
        CLEANUP(managed_journal_done) struct managed_journal j = { 0 };
        struct managed_entry *x;
        char dir[PATH_MAX];
        int r;

        if ((r = managed_journal_load(ctx->root, &j, e)) < 0 || (r = record_dirs(ctx, &j, path, e)) < 0)
                return r;
        x = managed_journal_find(&j, MANAGED_LINK, path);
        if (!x)
                x = managed_journal_add(&j, MANAGED_LINK, path, e);
        if (!x)
                return -EIO;
        snprintf(x->wrote, sizeof x->wrote, "%s", target);
        if ((r = managed_journal_save(ctx->root, &j, e)) < 0)
                return r;
        snprintf(dir, sizeof dir, "%.*s", (int)(strrchr(real, '/') - real), real);
        if ((r = file_mkdir_p(dir, 0755)) < 0 || (r = file_symlink(target, real)) < 0)
                return error_errno(e, r, path, "failed to create the symbolic link");
        return 0;
}

int managed_link(struct phase_ctx *ctx, const char *phase, const char *path, const char *target,
                 struct error *e) {
        char real[PATH_MAX], have[PATH_MAX];
        ssize_t n;
        int r;

        if (!phase_path(ctx, path, real))
                return error_errno(e, -ENAMETOOLONG, path, "failed to create the symbolic link");
        n = readlink(real, have, sizeof have - 1);
        have[n > 0 ? n : 0] = '\0';
        if (n > 0 && !strcmp(have, target)) {
                phase_report(ctx, phase, false, path);
                return MANAGED_KEPT;
        }
        if (n > 0 || errno != ENOENT)
                return error_file(e, -EEXIST, path,
                                  "the file exists and is not the link that triarch creates. Move it away");
        if (ctx->config->dry_run) {
                ctx->made++;
                printf("[%s] would have created %s, a link to %s\n", phase, path, target);
                return MANAGED_MADE;
        }
        if ((r = make_link(ctx, path, real, target, e)) < 0)
                return r;
        phase_report(ctx, phase, true, path);
        return MANAGED_MADE;
}

int managed_drop(struct phase_ctx *ctx, const char *phase, const char *path, struct error *e) {
        CLEANUP(managed_journal_done) struct managed_journal j = { 0 };
        struct managed_entry *x;
        int r;

        if ((r = managed_journal_load(ctx->root, &j, e)) < 0)
                return r;
        x = managed_journal_find(&j, MANAGED_FILE, path);
        if (!x)
                x = managed_journal_find(&j, MANAGED_LINK, path);
        if (!x)
                return 0;
        if (ctx->config->dry_run) {
                printf("[%s] would have restored %s\n", phase, path);
                return 1;
        }
        if (!strcmp(x->kind, MANAGED_FILE)) {
                if ((r = checkpoint_add(ctx->root, ctx->checkpoint, path, e)) < 0)
                        return r;
        }
        if ((r = managed_undo_path(ctx->root, x, e)) == -ESTALE)
                return error_file(e, r, path,
                                  "triarch no longer needs its change to this file, but the file has been "
                                  "modified since. Restore the original manually");
        if (r < 0)
                return r;
        managed_journal_remove(&j, x);
        if ((r = managed_journal_save(ctx->root, &j, e)) < 0)
                return r;
        ctx->made++;
        printf("[%s] restored %s\n", phase, path);
        return 1;
}

int managed_revert(struct phase_ctx *ctx, const char *phase, const char *path, struct error *e) {
        CLEANUP(managed_journal_done) struct managed_journal j = { 0 };
        int r;

        if ((r = managed_journal_load(ctx->root, &j, e)) < 0)
                return r;
        if (!managed_journal_find(&j, MANAGED_THEIRS, path))
                return managed_drop(ctx, phase, path, e);
        if ((r = checkpoint_add(ctx->root, ctx->checkpoint, path, e)) < 0)
                return r;
        r = managed_undo_ours(ctx->root, &j, path, e);
        if (r == 1)
                printf("[%s] restored %s\n", phase, path);
        return r;
}

/* Tracks a file for reset. `seal` means that the current content was written at our request. */
static int guard(const struct phase_ctx *ctx, const char *path, bool seal, struct error *e) {
        CLEANUP(managed_journal_done) struct managed_journal j = { 0 };
        CLEANUP(file_state_done) struct file_state s = { 0 };
        struct managed_entry *x;
        int r;

        if ((r = read_state(ctx, path, &s, e)) < 0 || (r = managed_journal_load(ctx->root, &j, e)) < 0)
                return r;
        x = managed_journal_find(&j, MANAGED_GUARD, path);
        if (x && !strcmp(x->wrote, MANAGED_MIXED))
                return 0;
        if (x && !seal && strcmp(x->wrote, s.digest) != 0) { /* reset must not discard the operator's edit */
                snprintf(x->wrote, sizeof x->wrote, MANAGED_MIXED);
                return managed_journal_save(ctx->root, &j, e);
        }
        if (x && !seal)
                return 0; /* already tracked */
        if (!x && seal)
                return 0; /* nothing to seal */
        if (!x) {
                if ((r = start_tracking(ctx, &j, MANAGED_GUARD, path, &s, &x, e)) < 0)
                        return r;
        }
        snprintf(x->wrote, sizeof x->wrote, "%s", s.digest);
        return managed_journal_save(ctx->root, &j, e);
}

int managed_guard(const struct phase_ctx *ctx, const char *path, struct error *e) {
        return guard(ctx, path, false, e);
}

int managed_guard_seal(const struct phase_ctx *ctx, const char *path, struct error *e) {
        char real[PATH_MAX];
        int r = phase_path(ctx, path, real) ? disk_sync_path(real, e) : 0; /* firewalld does not sync */

        if (r < 0)
                return r;
        return guard(ctx, path, true, e);
}

int managed_note(const struct phase_ctx *ctx, const char *kind, const char *key, const char *before,
                 struct error *e) {
        CLEANUP(managed_journal_done) struct managed_journal j = { 0 };
        struct managed_entry *x;
        int r;

        if ((r = managed_journal_load(ctx->root, &j, e)) < 0)
                return r;
        if (managed_journal_find(&j, kind, key))
                return 0;
        if (!(x = managed_journal_add(&j, kind, key, e)))
                return -EIO;
        snprintf(x->before, sizeof x->before, "%s", before);
        return managed_journal_save(ctx->root, &j, e);
}

int managed_forget(const struct phase_ctx *ctx, const char *kind, const char *key, struct error *e) {
        CLEANUP(managed_journal_done) struct managed_journal j = { 0 };
        struct managed_entry *x;
        int r = managed_journal_load(ctx->root, &j, e);

        if (r < 0)
                return r;
        if (!(x = managed_journal_find(&j, kind, key)))
                return 0;
        managed_journal_remove(&j, x);
        return managed_journal_save(ctx->root, &j, e);
}

bool managed_noted(const char *root, const char *kind, const char *key) {
        CLEANUP(managed_journal_done) struct managed_journal j = { 0 };

        return managed_journal_load(root, &j, NULL) == 0 && managed_journal_find(&j, kind, key);
}
