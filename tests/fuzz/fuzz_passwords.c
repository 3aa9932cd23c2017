/* The file with VRRP's passwords. A password that is found is not empty, and survives a round trip. */
#include "agent/state/members/passwords.h"
#include "tests/fuzz/exact.h"

enum { VRID = 51 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(freep) char *text = size > 0 ? strndup((const char *)data, size) : NULL;
        struct vrrp_password found, again;
        char line[PASSWORDS_LINE_SIZE];
        struct error e = { 0 };

        if (!text || passwords_find(text, "f", VRID, &found, &e) < 0)
                return 0;
        passwords_line(VRID, &found, line);
        if (passwords_find(line, "f", VRID, &again, &e) < 0 || !vrrp_password_is_set(&found) ||
            !vrrp_password_equal(&found, &again))
                abort();
        return 0;
}
