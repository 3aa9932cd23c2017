/* What a peer may send: an enrolment message and a bundle; and a token as it is kept. What decodes must
 * encode to what decodes to the same. */
#include "agent/base/tls/conn.h"
#include "agent/setup/enroll/token.h"
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_message(const uint8_t *data, size_t size) {
        struct enroll_message m, again;
        char *text, *second;
        size_t n, k;

        if (enroll_decode(data, size, &m) < 0)
                return;
        if (enroll_encode(&m, &text, &n) < 0 || enroll_decode(text, n, &again) < 0 ||
            enroll_encode(&again, &second, &k) < 0 || n != k || memcmp(text, second, n) != 0)
                abort();
        free(text);
        free(second);
        enroll_message_done(&m);
        enroll_message_done(&again);
}

static void check_bundle(const uint8_t *data, size_t size) {
        struct enroll_payload b, again;
        char *text, *second;
        size_t n, k;
        int r;

        if (enroll_payload_decode(data, size, &b) < 0)
                return;
        r = enroll_payload_encode(&b, &text, &n);
        enroll_payload_done(&b);
        if (r == -EMSGSIZE) /* a bundle's bound is lower than a message's */
                return;
        if (r < 0 || enroll_payload_decode(text, n, &again) < 0 ||
            enroll_payload_encode(&again, &second, &k) < 0 || n != k || memcmp(text, second, n) != 0)
                abort();
        free(text);
        free(second);
        enroll_payload_done(&again);
}

static void check_token(const uint8_t *data, size_t size) {
        CLEANUP(freep) char *text = NULL, *second = NULL;
        struct token t, again;

        if (token_parse((const char *)data, size, &t) < 0)
                return;
        if (!(text = token_render(&t)) || token_parse(text, strlen(text), &again) < 0 ||
            !(second = token_render(&again)) || strcmp(text, second) != 0)
                abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        if (size > TLS_FRAME_MAX)
                return 0;
        check_message(data, size);
        check_bundle(data, size);
        check_token(data, size);
        return 0;
}
