/* Captured advertisements, and the codec asked about them. */
#ifndef TESTS_WIRE_VECTORS_H
#define TESTS_WIRE_VECTORS_H

#include "vrrp/protocol/wire.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static inline struct vrrp_ip ip(const char *text) {
        struct vrrp_ip a;

        assert_int_equal(vrrp_ip_parse(text, &a), 0);
        return a;
}

/* Captured messages; `alone` is what the checksum would be without the pseudo-header (0: there is no other
 * form). */
static const struct vector {
        const char *what, *src, *group, *vips[2];
        uint8_t version, vrid, priority;
        uint16_t alone;
        uint32_t interval_us;
        size_t size;
        uint8_t msg[40];
} vectors[] = {
        { .what = "v3, 0.5 s",
          .src = "10.9.0.1",
          .group = "224.0.0.18",
          .vips = { "10.9.0.100" },
          .version = 3,
          .vrid = 0x33,
          .priority = 150,
          .interval_us = 500000,
          .alone = 0x2e2c,
          .size = 12,
          .msg = { 0x31, 0x33, 0x96, 1, 0, 0x32, 0x43, 0x93, 10, 9, 0, 100 } },
        { .what = "v3, priority 0",
          .src = "10.9.0.1",
          .group = "224.0.0.18",
          .vips = { "10.9.0.100" },
          .version = 3,
          .vrid = 0x33,
          .priority = 0,
          .interval_us = 500000,
          .alone = 0xc42c,
          .size = 12,
          .msg = { 0x31, 0x33, 0, 1, 0, 0x32, 0xd9, 0x93, 10, 9, 0, 100 } },
        { .what = "v3 of FRR",
          .src = "10.9.0.2",
          .group = "224.0.0.18",
          .vips = { "10.9.0.200" },
          .version = 3,
          .vrid = 5,
          .priority = 200,
          .interval_us = 1000000,
          .alone = 0xfbc3,
          .size = 12,
          .msg = { 0x31, 5, 0xc8, 1, 0, 0x64, 0x11, 0x2a, 10, 9, 0, 200 } },
        { .what = "v2",
          .src = "10.9.0.1",
          .group = "224.0.0.18",
          .vips = { "10.9.0.102" },
          .version = 2,
          .vrid = 0x35,
          .priority = 150,
          .interval_us = 1000000,
          .size = 20,
          .msg = { 0x21, 0x35, 0x96, 1, 0, 1, 0x3e, 0x59, 10, 9, 0, 102 } },
        { .what = "v3, IPv6, two addresses",
          .src = "fe80::60ed:92ff:fedc:bf9a",
          .group = "ff02::12",
          .vips = { "fe80::54", "fd00:9::54" },
          .version = 3,
          .vrid = 0x36,
          .priority = 150,
          .interval_us = 1000000,
          .size = 40,
          .msg = { 0x31, 0x36, 0x96, 2, 0, 0x64, 0x8b, 0x9d, 0xfe, 0x80, [23] = 0x54, [24] = 0xfd, 0x00, 0x00,
                   0x09, [39] = 0x54 } },
};
enum { N_VECTORS = sizeof vectors / sizeof *vectors, V2 = 3, V6 = 4 };

static inline struct vrrp_packet packet_of(const struct vector *v, const uint8_t *msg) {
        return (struct vrrp_packet){ ip(v->src), ip(v->group), 255, msg, v->size };
}

static inline size_t addresses_of(const struct vector *v, struct vrrp_ip out[2]) {
        size_t n = 0;

        for (; n < 2 && v->vips[n]; n++)
                out[n] = ip(v->vips[n]);
        return n;
}

static inline enum vrrp_reject decode(const struct vector *v, const uint8_t *msg, struct vrrp_received *got) {
        struct vrrp_ip list[2];
        struct vrrp_wire_config own = { v->version, v->vrid, v->interval_us, list, addresses_of(v, list),
                                        { { 0 } } };
        struct vrrp_packet p = packet_of(v, msg);

        return vrrp_wire_decode(&p, &own, got);
}

static inline void expect_reject(enum vrrp_reject got, enum vrrp_reject wanted) {
        assert_string_equal(vrrp_wire_reject_text(got), vrrp_wire_reject_text(wanted));
}

#endif
