#include "agent/base/common/jread.h"
#include "agent/lifecycle/snapshot/pack.h"
#include <errno.h>
#include <openssl/evp.h>

struct snapshot_sums {
        EVP_MD_CTX *sha256, *index;
        FILE *stream;
        char *text;
        size_t size;
};

int snapshot_sums_new(struct snapshot_sums **ret) {
        CLEANUP(snapshot_sums_freep) struct snapshot_sums *s = calloc(1, sizeof *s);

        if (!s || !(s->sha256 = EVP_MD_CTX_new()) || !(s->index = EVP_MD_CTX_new()) ||
            EVP_DigestInit_ex(s->index, EVP_sha256(), NULL) != 1 ||
            !(s->stream = open_memstream(&s->text, &s->size)) ||
            EVP_DigestInit_ex(s->sha256, EVP_sha256(), NULL) != 1 || fflush(s->stream) != 0)
                return -ENOMEM;
        *ret = TAKE_PTR(s);
        return 0;
}

void snapshot_sums_feed(struct snapshot_sums *s, const void *data, size_t size) {
        EVP_DigestUpdate(s->sha256, data, size);
}

int snapshot_sums_member(struct snapshot_sums *s, const char *name, unsigned mode) {
        char digits[2 * EVP_MAX_MD_SIZE + 1], line[SNAPSHOT_NAME_MAX + 16];
        uint8_t sum[EVP_MAX_MD_SIZE];
        unsigned n;

        snprintf(line, sizeof line, "%o %s\n", mode & 0777, name);
        if (EVP_DigestUpdate(s->index, line, strlen(line)) != 1 ||
            EVP_DigestFinal_ex(s->sha256, sum, &n) != 1 ||
            EVP_DigestInit_ex(s->sha256, EVP_sha256(), NULL) != 1)
                return -ENOMEM;
        hex_encode(sum, n, digits);
        fprintf(s->stream, "%s  %s\n", digits, name);
        if (fflush(s->stream) != 0)
                return -ENOMEM;
        return s->size > SNAPSHOT_SUMS_MAX ? -E2BIG : 0;
}

int snapshot_sums_index(const struct snapshot_sums *s, char ret[SNAPSHOT_INDEX_SIZE]) {
        EVP_MD_CTX *copy = EVP_MD_CTX_new();
        uint8_t sum[EVP_MAX_MD_SIZE];
        unsigned n;
        bool done = copy && EVP_MD_CTX_copy_ex(copy, s->index) == 1 && EVP_DigestFinal_ex(copy, sum, &n) == 1;

        EVP_MD_CTX_free(copy);
        if (!done)
                return -ENOMEM;
        hex_encode(sum, n, ret);
        ret[SNAPSHOT_INDEX_SIZE - 1] = '\n';
        return 0;
}

const char *snapshot_sums_text(const struct snapshot_sums *s) {
        return s->text;
}

void snapshot_sums_free(struct snapshot_sums *s) {
        if (!s)
                return;
        EVP_MD_CTX_free(s->sha256);
        EVP_MD_CTX_free(s->index);
        if (s->stream)
                fclose(s->stream);
        free(s->text);
        free(s);
}

bool snapshot_name_valid(const char *name) {
        if (strlen(name) >= SNAPSHOT_NAME_MAX)
                return false;
        for (const char *s = name;; s++) {
                size_t n = strcspn(s, "/");

                if (n == 0 || (n == 1 && *s == '.') || (n == 2 && !strncmp(s, "..", 2)))
                        return false;
                for (; n > 0; n--, s++)
                        if ((unsigned char)*s < ' ' || *s == 127 || *s == '\\')
                                return false;
                if (!*s)
                        return true;
        }
}
