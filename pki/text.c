#include "pki/text.h"
#include "agent/base/util/file.h"
#include "agent/base/util/macros.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

static const char mark[] = "\xef\xbb\xbf";

/* Detects UTF-16 with or without a byte-order mark. Every supported file starts with an ASCII character,
 * and in UTF-16 one of that character's two bytes is 0. */
static bool is_utf16(const char *text, size_t size) {
        return size >= 2 &&
               (!memcmp(text, "\xff\xfe", 2) || !memcmp(text, "\xfe\xff", 2) || !text[0] != !text[1]);
}

static bool has_bom(const char *text, size_t size) {
        return size >= sizeof mark - 1 && !memcmp(text, mark, sizeof mark - 1);
}

bool pki_text_is_plain(const char *text, size_t size) {
        return !has_bom(text, size) && !is_utf16(text, size);
}

int pki_text_settle(char *text, size_t *size) {
        if (is_utf16(text, *size))
                return -EILSEQ;
        if (has_bom(text, *size)) {
                *size -= sizeof mark - 1;
                memmove(text, text + sizeof mark - 1, *size + 1);
        }
        return 0;
}

const char *pki_text_strerror(int r) {
        return r == -EILSEQ   ? "the file is encoded as UTF-16. Save it as UTF-8"
               : r == -EINVAL ? "not a regular file"
                              : strerror(-r);
}

/* Enlarges the buffer and wipes the old one, because the text may contain secrets. */
static int grow(char **text, size_t size, size_t room) {
        char *grown = malloc(room);

        if (!grown)
                return -ENOMEM;
        memcpy(grown, *text, size);
        secret_free_bytes(*text, size);
        *text = grown;
        return 0;
}

static int read_stream(int fd, size_t max, char **ret, size_t *ret_size) {
        size_t room = 4096, size = 0;
        char *text = malloc(room);
        int r = text ? 0 : -ENOMEM;

        while (r == 0) {
                ssize_t n = read(fd, text + size, room - 1 - size);

                if (n == 0)
                        break;
                if (n < 0 && errno != EINTR)
                        r = -errno;
                size += n > 0 ? (size_t)n : 0;
                if (size > max)
                        r = -EFBIG;
                else if (size + 1 == room) {
                        room *= 2;
                        r = grow(&text, size, room);
                }
        }
        if (r < 0) {
                secret_free_bytes(text, size);
                return r;
        }
        text[size] = '\0';
        *ret = text;
        *ret_size = size;
        return 0;
}

static int read_given(const char *path, size_t max, char **ret, size_t *ret_size) {
        CLEANUP(closep) int fd = -1;
        struct stat st;

        if (!strcmp(path, "-"))
                return read_stream(STDIN_FILENO, max, ret, ret_size);
        if (stat(path, &st) < 0 || !S_ISFIFO(st.st_mode))
                return file_read(path, max, ret, ret_size);
        fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
        if (fd < 0)
                return -errno;
        return read_stream(fd, max, ret, ret_size);
}

static int normalize(int r, char **text, size_t *size) {
        if (r != 0)
                return r;
        if ((r = pki_text_settle(*text, size)) < 0) {
                secret_free_bytes(*text, *size);
                *text = NULL;
        }
        return r;
}

int pki_text_read(const char *path, size_t max, char **ret, size_t *ret_size) {
        return normalize(file_read(path, max, ret, ret_size), ret, ret_size);
}

int pki_text_read_given(const char *path, size_t max, char **ret, size_t *ret_size) {
        return normalize(read_given(path, max, ret, ret_size), ret, ret_size);
}
