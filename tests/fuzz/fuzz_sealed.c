/* Sealed streams and keys as text: what opens again was sealed to this key. */
#include "agent/base/util/macros.h"
#include "pki/seal.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct input {
        const uint8_t *data;
        size_t size;
};

static ssize_t get(void *userdata, void *to, size_t room) {
        struct input *in = userdata;
        size_t n = in->size < room ? in->size : room;

        if (n)
                memcpy(to, in->data, n);
        in->data += n;
        in->size -= n;
        return (ssize_t)n;
}

static void parse_key(const uint8_t *data, size_t size, bool public) {
        CLEANUP(freep) char *text = strndup((const char *)data, size);
        uint8_t key[PKI_X25519_SIZE];
        char again[PKI_SEAL_TEXT];

        if (!text || pki_seal_key_parse(text, public, key) < 0)
                return;
        pki_seal_key_text(key, public, again);
        if (strcmp(text, again) != 0)
                abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        /* Of the stream in tests/unit/pki/test_pki_seal.c, which is in the corpus. */
        static const char private[] =
                "open-9a5dda44d5670ff0573d0654d39ebc4b5f50bbce236281b9de4fe04493d2685be64c9896";
        struct input in = { data, size };
        uint8_t key[PKI_X25519_SIZE];
        struct pki_opener *o;
        const void *plain;
        ssize_t n;

        parse_key(data, size, true);
        parse_key(data, size, false);
        if (pki_seal_key_parse(private, false, key) < 0)
                abort();
        if (pki_opener_new(key, get, &in, &o) < 0)
                return 0;
        while ((n = pki_opener_read(o, &plain)) > 0)
                if (n > PKI_SEAL_PIECE)
                        abort();
        pki_opener_free(o);
        return 0;
}
