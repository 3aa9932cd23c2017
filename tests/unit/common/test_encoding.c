/* The edge cases of the shared decoders. Their users test the ordinary ones. */
#include "agent/base/util/encoding.h"
#include "agent/base/util/macros.h"
#include "agent/base/util/utf8.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

/* RFC 4648 section 10. */
static void test_base64_vectors(void **) {
        static const char *const texts[] = { "", "Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy" };
        char text[BASE64_LENGTH(6) + 1], data[6] = "";

        for (size_t n = 0; n < ARRAY_SIZE(texts); n++) {
                base64_encode("foobar", n, text);
                assert_string_equal(text, texts[n]);
                assert_int_equal(base64_decode(text, strlen(text), data, sizeof data), n);
                assert_true(!memcmp(data, "foobar", n));
        }
}

static void test_invalid_base64_is_rejected(void **) {
        static const char *const texts[] = { "dHd",  "d-dv", "    ",     "dHdv\n\n\n\n", "dHdv----",
                                             "d===", "dH=v", "Zg==Zg==", "Zm9vYmFyZg==" };
        char data[6];

        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                if (base64_decode(texts[i], strlen(texts[i]), data, sizeof data) != -EBADMSG)
                        fail_msg("accepted: %s", texts[i]);
}

static void test_utf8_repair_keeps_valid_characters(void **) {
        char text[] = "\u00e4 \xff \xc0\x80 \xed\xa0\x80 \xf4\x90\x80\x80 \U0010ffff \u20ac";

        utf8_repair(text, sizeof text - 2); /* ends inside the last character */
        assert_string_equal(text, "\u00e4 ? ?? ??? ???? \U0010ffff ??\xac");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_base64_vectors),
                cmocka_unit_test(test_invalid_base64_is_rejected),
                cmocka_unit_test(test_utf8_repair_keeps_valid_characters),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
