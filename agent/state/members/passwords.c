#include "agent/state/members/passwords.h"
#include "agent/base/common/decimal.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"

enum { FILE_MAX = UINT8_MAX * PASSWORDS_LINE_SIZE };
#define REMEDY ". Copy the file from another master"

size_t passwords_line(uint8_t vrid, const struct vrrp_password *password, char out[PASSWORDS_LINE_SIZE]) {
        size_t n = (size_t)snprintf(out, PASSWORDS_LINE_SIZE, "%u ", vrid);

        hex_encode(password->b, sizeof password->b, out + n);
        n += 2 * sizeof password->b;
        out[n++] = '\n';
        out[n] = '\0';
        return n;
}

static bool parse_line(const char *text, size_t size, uint64_t *ret_vrid, struct vrrp_password *ret) {
        char line[PASSWORDS_LINE_SIZE] = "", *hex = line;
        const char *vrid;
        bool valid;

        if (size >= sizeof line)
                return false;
        memcpy(line, text, size);
        vrid = strsep(&hex, " ");
        valid = hex && decimal_parse(vrid, 1, UINT8_MAX, ret_vrid) &&
                hex_decode(hex, ret->b, sizeof ret->b) == 0;
        secret_wipe(line, sizeof line);
        return valid && vrrp_password_is_set(ret);
}

int passwords_find(const char *text, const char *path, uint8_t vrid, struct vrrp_password *ret,
                   struct error *e) {
        for (unsigned line = 1; *text; line++) {
                size_t size = strcspn(text, "\n");
                uint64_t found = 0;

                if (size > 0 && !parse_line(text, size, &found, ret))
                        return error_set(e, EXIT_INPUT,
                                         "%s:%u: expected a VRID and 16 hexadecimal digits" REMEDY, path,
                                         line);
                if (found == vrid)
                        return 0;
                secret_wipe(ret, sizeof *ret);
                text += size + (text[size] == '\n');
        }
        return error_set(e, EXIT_INPUT, "%s has no line for VRID %u" REMEDY, path, vrid);
}

int passwords_load(const char *path, uint8_t vrid, struct vrrp_password *ret, struct error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        int r = file_read(path, FILE_MAX, &text, NULL);

        if (r < 0)
                return error_set(e, EXIT_INPUT, "failed to read the VRRP password from %s: %s" REMEDY, path,
                                 strerror(-r));
        return passwords_find(text, path, vrid, ret, e);
}
