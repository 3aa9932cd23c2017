#include "agent/machine/runtime/packing.h"
#include <errno.h>
#include <fcntl.h>
#include <strings.h>

#define UNPACK                                                                                               \
        "Unpack it first. triarch reads tar archives, also if they are compressed with gzip, zstd, xz or "   \
        "bzip2"
#define DOWNLOAD "Download the file again, and check whether the server requires a login"

static const struct {
        const char *magic, *name, *remedy;
} formats[] = {
        { "PK\3\4", "a zip archive", UNPACK },
        { "7z\xbc\xaf", "a 7z archive", UNPACK },
        { "Rar!", "a RAR archive", UNPACK },
        { "\x04\x22\x4d\x18", "compressed with lz4", UNPACK },
        { "LZIP", "compressed with lzip", UNPACK },
        { "\x89LZO", "compressed with lzop", UNPACK },
        { "<!doctype", "an HTML page", DOWNLOAD },
        { "<html", "an HTML page", DOWNLOAD },
        { "version https://git-lfs", "a Git LFS pointer", "Run `git lfs pull`" },
};

void packing_support(const struct archive_lib *l, struct archive *reader) {
        l->archive_read_support_format_tar(reader);
        l->archive_read_support_filter_gzip(reader);
        l->archive_read_support_filter_zstd(reader);
        l->archive_read_support_filter_xz(reader);
        l->archive_read_support_filter_bzip2(reader);
}

int packing_explain(const char *file, struct error *e) {
        CLEANUP(closep) int fd = open(file, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        char start[32] = "";

        if (fd < 0)
                return 0;
        if (read(fd, start, sizeof start - 1) < 0 && errno == EISDIR)
                return error_file(e, -EBADMSG, file,
                                  "expected a tar archive, but this is a directory. Pack it with `tar -C DIR "
                                  "-cf FILE .`");
        for (size_t i = 0; i < ARRAY_SIZE(formats); i++)
                if (!strncasecmp(start, formats[i].magic, strlen(formats[i].magic)))
                        return error_file(e, -EBADMSG, file, "the file is %s. %s", formats[i].name,
                                          formats[i].remedy);
        return 0;
}

bool packing_is_metadata(const char *path) {
        const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;

        return !strncmp(name, "._", 2) || !strcmp(name, ".DS_Store") || !strcmp(name, "Thumbs.db") ||
               !strcmp(name, "desktop.ini");
}
