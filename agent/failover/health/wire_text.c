#include "agent/failover/health/wire_text.h"
#include <sys/param.h>

static uint8_t printable(uint8_t c) {
        return c >= ' ' && c <= '~' ? c : '?';
}

void wire_text_write(struct vrrp_writer *w, const char *text) {
        vrrp_write_uint(w, strlen(text), 1);
        for (; *text; text++)
                vrrp_write_uint(w, printable((uint8_t)*text), 1);
}

void wire_text_read(struct vrrp_reader *r, char *out, size_t size) {
        size_t length = vrrp_read_u8(r), n = 0;
        const uint8_t *text = vrrp_read(r, length);

        for (; text && n < MIN(length, size - 1); n++)
                out[n] = (char)printable(text[n]);
        out[n] = '\0';
}
