/* Streams sealed to a public key: of every length, cut short, altered, with another key; and one that an
 * earlier release has made. */
#include "agent/base/util/macros.h"
#include "pki/seal.h"
#include "tests/unit/tmpdir.h"
#include <errno.h>

struct buffer {
        uint8_t *data;
        size_t size, at;
};

static int put(void *userdata, const void *data, size_t size) {
        struct buffer *b = userdata;

        assert_non_null(b->data = realloc(b->data, b->size + size + 1));
        memcpy(b->data + b->size, data, size);
        b->size += size;
        return 0;
}

/* In pieces of odd lengths, as a file may come. */
static ssize_t get(void *userdata, void *to, size_t room) {
        struct buffer *b = userdata;
        size_t n = b->size - b->at < room ? b->size - b->at : room;

        n = n > 7001 ? 7001 : n;
        memcpy(to, b->data + b->at, n);
        b->at += n;
        return (ssize_t)n;
}

struct pair {
        uint8_t private[PKI_X25519_SIZE], public[PKI_X25519_SIZE];
};

static struct pair make_pair(void) {
        struct pair p;

        assert_int_equal(pki_x25519_generate(p.private, p.public), 0);
        return p;
}

static void seal(const struct pair *p, const uint8_t *plain, size_t size, struct buffer *ret) {
        struct pki_sealer *s;

        *ret = (struct buffer){ 0 };
        assert_int_equal(pki_sealer_new(p->public, put, ret, &s), 0);
        for (size_t i = 0, n; i < size; i += n) {
                n = size - i < 30011 ? size - i : 30011;
                assert_int_equal(pki_sealer_write(s, plain + i, n), 0);
        }
        assert_int_equal(pki_sealer_end(s), 0);
        pki_sealer_free(s);
}

/* 0 with all that was sealed in *ret, or the error. */
static int unseal(const struct pair *p, struct buffer sealed, struct buffer *ret) {
        struct pki_opener *o;
        const void *data;
        ssize_t n;
        int r;

        sealed.at = 0;
        *ret = (struct buffer){ 0 };
        if ((r = pki_opener_new(p->private, get, &sealed, &o)) < 0)
                return r;
        while ((n = pki_opener_read(o, &data)) > 0)
                put(ret, data, (size_t)n);
        pki_opener_free(o);
        return (int)n;
}

static void test_lengths(void **state) {
        static const size_t lengths[] = { 0,
                                          1,
                                          PKI_SEAL_PIECE - 1,
                                          PKI_SEAL_PIECE,
                                          PKI_SEAL_PIECE + 1,
                                          PKI_SEAL_PIECE + PKI_SEAL_PIECE,
                                          200000 };
        const struct pair p = make_pair();
        uint8_t *plain = calloc(1, 200000);

        (void)state;
        for (size_t i = 0; i < 200000; i++)
                plain[i] = (uint8_t)(i * 31 + i / 256);
        for (size_t i = 0; i < ARRAY_SIZE(lengths); i++) {
                struct buffer sealed, opened;

                seal(&p, plain, lengths[i], &sealed);
                assert_int_equal(unseal(&p, sealed, &opened), 0);
                assert_int_equal(opened.size, lengths[i]);
                if (lengths[i])
                        assert_memory_equal(opened.data, plain, lengths[i]);
                free(sealed.data);
                free(opened.data);
        }
        free(plain);
}

static void test_cut_short(void **state) {
        const struct pair p = make_pair();
        uint8_t *plain = calloc(1, 150000);
        struct buffer sealed, opened;
        size_t whole;

        (void)state;
        seal(&p, plain, 150000, &sealed);
        whole = sealed.size;
        /* Also where one piece ends and the next one begins. */
        for (size_t n = 0; n < whole; n += n < 200 || n > whole - 100 ? 1 : 997) {
                sealed.size = n;
                assert_int_equal(unseal(&p, sealed, &opened), -EBADMSG);
                free(opened.data);
        }
        for (size_t n = PKI_SEAL_HEAD; n < whole; n += PKI_SEAL_PIECE + PKI_AEAD_EXTRA) {
                sealed.size = n;
                assert_int_equal(unseal(&p, sealed, &opened), -EBADMSG);
                free(opened.data);
        }
        free(sealed.data);
        free(plain);
}

static void test_altered(void **state) {
        const struct pair p = make_pair(), other = make_pair();
        struct buffer sealed, opened;
        uint8_t plain[1000] = { 0 }, *piece;

        (void)state;
        seal(&p, plain, sizeof plain, &sealed);
        for (size_t i = 0; i < sealed.size; i++) {
                int r;

                sealed.data[i] ^= 1;
                r = unseal(&p, sealed, &opened);
                assert_true(r == -EBADMSG || r == -EACCES); /* whom it is sealed to */
                sealed.data[i] ^= 1;
                free(opened.data);
        }
        put(&sealed, "x", 1);
        assert_int_equal(unseal(&p, sealed, &opened), -EBADMSG);
        free(opened.data);
        assert_int_equal(unseal(&other, sealed, &opened), -EACCES);
        free(sealed.data);

        piece = calloc(3, PKI_SEAL_PIECE); /* two pieces change places */
        seal(&p, piece, (size_t)3 * PKI_SEAL_PIECE, &sealed);
        memcpy(piece, sealed.data + PKI_SEAL_HEAD, PKI_SEAL_PIECE + PKI_AEAD_EXTRA);
        memmove(sealed.data + PKI_SEAL_HEAD, sealed.data + PKI_SEAL_HEAD + PKI_SEAL_PIECE + PKI_AEAD_EXTRA,
                PKI_SEAL_PIECE + PKI_AEAD_EXTRA);
        memcpy(sealed.data + PKI_SEAL_HEAD + PKI_SEAL_PIECE + PKI_AEAD_EXTRA, piece,
               PKI_SEAL_PIECE + PKI_AEAD_EXTRA);
        assert_int_equal(unseal(&p, sealed, &opened), -EBADMSG);
        free(opened.data);
        free(sealed.data);
        free(piece);
}

static void test_keys(void **state) {
        char text[PKI_SEAL_TEXT], again[PKI_SEAL_TEXT + 1];
        const struct pair p = make_pair();
        uint8_t key[PKI_X25519_SIZE];

        (void)state;
        pki_seal_key_text(p.public, true, text);
        assert_int_equal(strlen(text), PKI_SEAL_TEXT - 1);
        assert_int_equal(pki_seal_key_parse(text, true, key), 0);
        assert_memory_equal(key, p.public, sizeof key);
        assert_int_equal(pki_seal_key_parse(text, false, key), -EINVAL); /* the other half is wanted */
        for (size_t i = 0; i < strlen(text); i++) {
                snprintf(again, sizeof again, "%s", text);
                again[i] = again[i] == '0' ? '1' : '0';
                assert_int_equal(pki_seal_key_parse(again, true, key), -EINVAL);
                again[i] = '\0';
                assert_int_equal(pki_seal_key_parse(again, true, key), -EINVAL);
        }
        snprintf(again, sizeof again, "%s0", text);
        assert_int_equal(pki_seal_key_parse(again, true, key), -EINVAL);
}

/* Made by the first release that could. */
static void test_old_one(void **state) {
        static const char
                private[] = "open-9a5dda44d5670ff0573d0654d39ebc4b5f50bbce236281b9de4fe04493d2685be64c9896",
                hex[] = "74726961726368207365616c656420310a1214ef5a1b37099b1b65e7082cdecdfe071181a1edc39d"
                        "49af9876fe886d832d0cba4405ae52d1c3a4e90bb00c5dd8fccae4193801dc1a4d131c943fcfcc0d"
                        "57c2b2e183b27c2e2af1da2ef19500de2b011a2e74204778c4ff092b3b3713b2ae20";
        struct buffer sealed = { 0 }, opened;
        struct pair p;

        (void)state;
        assert_int_equal(pki_seal_key_parse(private, false, p.private), 0);
        for (const char *s = hex; *s; s += 2) {
                unsigned byte;

                assert_int_equal(sscanf(s, "%2x", &byte), 1);
                put(&sealed, &(uint8_t){ (uint8_t)byte }, 1);
        }
        assert_int_equal(unseal(&p, sealed, &opened), 0);
        assert_int_equal(opened.size, 5);
        assert_memory_equal(opened.data, "hello", 5);
        free(opened.data);
        free(sealed.data);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_lengths), cmocka_unit_test(test_cut_short),
                cmocka_unit_test(test_altered), cmocka_unit_test(test_keys),
                cmocka_unit_test(test_old_one),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
