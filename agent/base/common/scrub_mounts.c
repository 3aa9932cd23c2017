/* Redaction of fstab(5) and /proc/mounts. Only the options that are known to be harmless are kept. */
#include "agent/base/common/scrub.h"
#include "agent/base/util/macros.h"
#include <errno.h>
#include <stdio.h>

static const char *const flags[] = {
        "defaults",  "ro",       "rw",          "auto",       "noauto",   "nofail",    "user",
        "nouser",    "users",    "owner",       "group",      "suid",     "nosuid",    "dev",
        "nodev",     "exec",     "noexec",      "sync",       "async",    "dirsync",   "atime",
        "noatime",   "relatime", "strictatime", "remount",    "bind",     "rbind",     "discard",
        "nodiscard", "_netdev",  "sw",          "nodiratime", "barrier",  "nobarrier", "seclabel",
        "acl",       "noacl",    "lazytime",    "shared",     "private",  "slave",     "hard",
        "soft",      "inode64",  "attr2",       "noquota",    "usrquota", "grpquota",  "prjquota",
        "quota",     "swap",     "nodelalloc",  "user_xattr", "none",     "ssd",       "nosharecache",
};
/* Options with a value, such as "size=10%". */
static const char *const settings[] = {
        "errors",   "data",      "commit",    "pri",       "uid",
        "gid",      "mode",      "umask",     "fmask",     "dmask",
        "size",     "subvol",    "subvolid",  "compress",  "space_cache",
        "lowerdir", "upperdir",  "workdir",   "nr_inodes", "nr_blocks",
        "vers",     "nfsvers",   "proto",     "port",      "timeo",
        "retrans",  "rsize",     "wsize",     "sec",       "addr",
        "stripe",   "logbufs",   "logbsize",  "sunit",     "swidth",
        "codepage", "iocharset", "shortname", "hidepid",   "memory_recursiveprot",
        "ptmxmode", "max_read",  "bsize",
};

static bool is_one_of(const char *s, size_t n, const char *const *words, size_t n_words) {
        for (size_t i = 0; i < n_words; i++)
                if (strlen(words[i]) == n && !memcmp(words[i], s, n))
                        return true;
        return false;
}

static void put_option(FILE *f, const char *s, size_t n) {
        const char *value = memchr(s, '=', n);
        size_t name = value ? (size_t)(value - s) : n;
        bool known = value ? is_one_of(s, name, settings, ARRAY_SIZE(settings))
                           : is_one_of(s, n, flags, ARRAY_SIZE(flags));

        if (known || (n > 2 && !memcmp(s, "x-", 2)))
                fwrite(s, 1, n, f);
        else if (value)
                fprintf(f, "%.*s=" SCRUB_MARK, (int)name, s);
        else
                fputs(SCRUB_MARK, f);
}

static void put_options(FILE *f, const char *s, size_t n) {
        while (n > 0) {
                const char *comma = memchr(s, ',', n);
                size_t one = comma ? (size_t)(comma - s) : n;

                put_option(f, s, one);
                if (!comma)
                        return;
                fputc(',', f);
                s += one + 1;
                n -= one + 1;
        }
}

/* Masks the password in a source such as "sshfs#user:password@host:/path". */
static void put_source(FILE *f, const char *s, size_t n) {
        const char *at = memrchr(s, '@', n), *colon = at ? memchr(s, ':', (size_t)(at - s)) : NULL;

        if (colon) {
                fprintf(f, "%.*s:" SCRUB_MARK, (int)(colon - s), s);
                n -= (size_t)(at - s);
                s = at;
        }
        fwrite(s, 1, n, f);
}

/* Scrubs comments too, because a comment may be a disabled entry. */
static void put_line(FILE *f, const char *s, size_t n) {
        unsigned field = 0;

        while (n > 0) {
                size_t word = 0, gap = 0;

                while (gap < n && strchr(" \t#", s[gap]))
                        gap++;
                fwrite(s, 1, gap, f);
                s += gap;
                n -= gap;
                while (word < n && s[word] != ' ' && s[word] != '\t')
                        word++;
                if (field++ == 0)
                        put_source(f, s, word);
                else if (memchr(s, '=', word) || memchr(s, ',', word))
                        put_options(f, s, word);
                else
                        fwrite(s, 1, word, f);
                s += word;
                n -= word;
        }
}

int scrub_mounts(const char *text, size_t size, char **ret, size_t *ret_size) {
        CLEANUP(freep) char *out = NULL;
        FILE *f = open_memstream(&out, ret_size);

        if (!f)
                return -ENOMEM;
        while (size > 0) {
                const char *end = memchr(text, '\n', size);
                size_t n = end ? (size_t)(end - text) : size;

                put_line(f, text, n);
                if (end)
                        fputc('\n', f);
                n += end != NULL;
                text += n;
                size -= n;
        }
        if (fclose(f) != 0)
                return -ENOMEM;
        *ret = TAKE_PTR(out);
        return 0;
}
