/* Each reason to reject an advertisement, and what is just no reason: in the message, and in the IPv4 header
 * before it. */
#include "agent/base/util/macros.h"
#include "tests/unit/wire_vectors.h"

/* Recompute the checksum, so that a change is rejected for its own reason; v6: the pseudo-header stays, so
 * the difference the change made is taken out of the field. */
static void fix_sum(const uint8_t *captured, uint8_t *msg, size_t size) {
        uint32_t sum = (uint32_t)(captured[6] << 8 | captured[7]);

        for (size_t i = 0; i + 1 < size; i += 2) {
                if (i == 6)
                        continue;
                sum += (uint32_t)(captured[i] << 8 | captured[i + 1]);
                sum += 0xffff - (uint32_t)(msg[i] << 8 | msg[i + 1]);
        }
        while (sum >> 16)
                sum = (sum >> 16) + (sum & 0xffff);
        msg[6] = (uint8_t)(sum >> 8);
        msg[7] = (uint8_t)sum;
}

static void rejects_each_malformed_class(void **state) {
        static const struct {
                size_t vector, at;
                uint8_t value;
                enum vrrp_reject reason;
        } cases[] = {
                { 0, 0, 0x21, VRRP_REJECT_VERSION },
                { 0, 0, 0x41, VRRP_REJECT_VERSION },
                { 0, 0, 0x32, VRRP_REJECT_TYPE },
                { 0, 1, 0x34, VRRP_REJECT_VRID },
                { 0, 3, 2, VRRP_REJECT_LENGTH }, /* one address fewer than announced */
                { 0, 3, 0, VRRP_REJECT_LENGTH }, /* one more */
                { 0, 3, 255, VRRP_REJECT_LENGTH },
                { 0, 5, 0, VRRP_REJECT_INTERVAL },
                { 0, 4, 0xf0, VRRP_ACCEPT }, /* the reserved nibble is not looked at */
                { 0, 2, 255, VRRP_ACCEPT },  /* erratum 8298: owners are heard */
                { 0, 11, 7, VRRP_ACCEPT },   /* v3: other addresses are only told of */
                { V2, 0, 0x31, VRRP_REJECT_VERSION },
                { V2, 0, 0x22, VRRP_REJECT_TYPE },
                { V2, 1, 0x34, VRRP_REJECT_VRID },
                { V2, 3, 0, VRRP_REJECT_LENGTH },
                { V2, 3, 4, VRRP_REJECT_LENGTH },
                { V2, 4, 1, VRRP_REJECT_AUTH },
                { V2, 5, 0, VRRP_REJECT_INTERVAL },
                { V2, 5, 2, VRRP_REJECT_OTHER_INTERVAL },
                { V2, 11, 7, VRRP_REJECT_ADDRESSES },
                { V2, 19, 7, VRRP_ACCEPT }, /* what is in the authentication data counts for nothing */
                { V6, 3, 1, VRRP_REJECT_LENGTH },
                { V6, 8, 0xfd, VRRP_ACCEPT }, /* its sender owns the addresses all the same */
                { V6, 24, 0xfe, VRRP_ACCEPT },
        };
        static struct vrrp_received got;

        (void)state;
        for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
                const struct vector *v = &vectors[cases[i].vector];
                uint8_t msg[40];

                memcpy(msg, v->msg, sizeof msg);
                msg[cases[i].at] = cases[i].value;
                fix_sum(v->msg, msg, v->size);
                expect_reject(decode(v, msg, &got), cases[i].reason);
        }
}

static void the_reserved_nibble_is_no_part_of_the_interval(void **state) {
        static struct vrrp_received got;
        uint8_t msg[12];

        (void)state;
        memcpy(msg, vectors[0].msg, sizeof msg);
        msg[4] = 0xf0;
        fix_sum(vectors[0].msg, msg, sizeof msg);
        expect_reject(decode(&vectors[0], msg, &got), VRRP_ACCEPT);
        assert_int_equal(got.pdu.interval_us, vectors[0].interval_us);
}

/* Nobody sums the pseudo-header in version 2, nor leaves it out over IPv6. */
static void no_other_checksum_form(void **state) {
        static struct vrrp_received got;
        uint8_t msg[40];

        (void)state;
        memcpy(msg, vectors[V2].msg, sizeof msg);
        msg[6] = 0x53; /* with 10.9.0.1, 224.0.0.18, 112 and 20 */
        msg[7] = 0xb8;
        expect_reject(decode(&vectors[V2], msg, &got), VRRP_REJECT_CHECKSUM);
        memcpy(msg, vectors[V6].msg, sizeof msg);
        msg[6] = 0x3c; /* the message alone */
        msg[7] = 0x30;
        expect_reject(decode(&vectors[V6], msg, &got), VRRP_REJECT_CHECKSUM);
}

/* RFC 3768 section 7.1: another address list is dropped unless its sender is the owner. */
static void v2_owner_may_have_other_addresses(void **state) {
        static struct vrrp_received got;
        uint8_t msg[20];

        (void)state;
        memcpy(msg, vectors[V2].msg, sizeof msg);
        msg[2] = 255;
        msg[11] = 7;
        fix_sum(vectors[V2].msg, msg, sizeof msg);
        expect_reject(decode(&vectors[V2], msg, &got), VRRP_ACCEPT);
}

static void rejects_no_address(void **state) {
        static const uint8_t v3[8] = { 0x31, 0x33, 150, 0, 0, 50, 0x38, 0x9a };
        struct vrrp_wire_config own = { .version = 3, .vrid = 0x33 };
        struct vrrp_packet p = { ip("10.9.0.1"), ip("224.0.0.18"), 255, v3, sizeof v3 };
        static struct vrrp_received got;

        (void)state;
        expect_reject(vrrp_wire_decode(&p, &own, &got), VRRP_REJECT_COUNT);
        assert_memory_equal(&got.src, &p.src, sizeof p.src); /* known for the complaint */
}

static void rejects_hops(void **state) {
        static struct vrrp_received got;

        (void)state;
        for (size_t i = 0; i < N_VECTORS; i++) {
                struct vrrp_packet p = packet_of(&vectors[i], vectors[i].msg);
                struct vrrp_wire_config own = { .version = vectors[i].version, .vrid = vectors[i].vrid };

                p.hops = 254;
                expect_reject(vrrp_wire_decode(&p, &own, &got), VRRP_REJECT_HOPS);
        }
}

static void version_2_has_no_ipv6(void **state) {
        struct vrrp_packet p = packet_of(&vectors[V6], vectors[V2].msg);
        struct vrrp_wire_config own = { .version = 2, .vrid = vectors[V2].vrid };
        static struct vrrp_received got;

        (void)state;
        p.size = vectors[V2].size;
        expect_reject(vrrp_wire_decode(&p, &own, &got), VRRP_REJECT_VERSION);
}

static void rejects_every_flipped_bit_and_cut(void **state) {
        static struct vrrp_received got;

        (void)state;
        for (size_t i = 0; i < N_VECTORS; i++) {
                const struct vector *v = &vectors[i];
                uint8_t msg[40];

                memcpy(msg, v->msg, sizeof msg);
                for (size_t bit = 0; bit < v->size * 8; bit++) {
                        msg[bit / 8] ^= (uint8_t)(1 << bit % 8);
                        assert_int_not_equal(decode(v, msg, &got), VRRP_ACCEPT);
                        msg[bit / 8] ^= (uint8_t)(1 << bit % 8);
                }
                for (size_t size = 0; size < v->size; size++) {
                        struct vrrp_packet p = packet_of(v, msg);
                        struct vrrp_wire_config own = { .version = v->version, .vrid = v->vrid };

                        p.size = size;
                        expect_reject(vrrp_wire_decode(&p, &own, &got), VRRP_REJECT_LENGTH);
                }
        }
}

/* An IPv4 packet around the first vector, as a raw socket delivers it. */
static size_t whole(uint8_t *buf) {
        static const uint8_t header[20] = { 0x45, 0xc0, 0,  32, 0, 0, 0,   0, 255, 112,
                                            0,    0,    10, 9,  0, 1, 224, 0, 0,   18 };

        memcpy(buf, header, sizeof header);
        memcpy(buf + 20, vectors[0].msg, 12);
        return 32;
}

static void ipv4_headers(void **state) {
        static const struct {
                size_t at;
                uint8_t value;
                enum vrrp_reject reason;
                size_t size;
        } cases[] = {
                { 0, 0x45, VRRP_ACCEPT, 12 },       { 3, 31, VRRP_ACCEPT, 11 }, /* the total length counts */
                { 3, 20, VRRP_ACCEPT, 0 },          { 0, 0x65, VRRP_REJECT_LENGTH, 0 }, /* IP version */
                { 0, 0x44, VRRP_REJECT_LENGTH, 0 }, /* IP header of 16 bytes */
                { 0, 0x4f, VRRP_REJECT_LENGTH, 0 }, /* header longer than the packet */
                { 3, 33, VRRP_REJECT_LENGTH, 0 },   /* beyond what was received */
                { 3, 19, VRRP_REJECT_LENGTH, 0 },   /* cuts the IP header */
                { 9, 17, VRRP_REJECT_LENGTH, 0 },   /* another protocol */
        };
        uint8_t buf[64];

        (void)state;
        for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
                size_t n = whole(buf);
                struct vrrp_packet p;

                buf[cases[i].at] = cases[i].value;
                expect_reject(vrrp_wire_ipv4(buf, n, &p), cases[i].reason);
                assert_string_equal(vrrp_ip_text(&p.src).v, "10.9.0.1"); /* known for the complaint */
                if (cases[i].reason != VRRP_ACCEPT)
                        continue;
                assert_int_equal(p.size, cases[i].size);
                assert_int_equal(p.hops, 255);
                assert_string_equal(vrrp_ip_text(&p.dst).v, "224.0.0.18");
                assert_int_equal(vrrp_wire_vrid(&p), cases[i].size ? 0x33 : 0);
        }
        for (size_t size = 0; size < 32; size++) {
                struct vrrp_packet p;

                whole(buf);
                expect_reject(vrrp_wire_ipv4(buf, size, &p), VRRP_REJECT_LENGTH);
        }
}

static void padding_and_ip_options(void **state) {
        uint8_t buf[64] = { 0 };
        struct vrrp_packet p;

        (void)state;
        whole(buf);
        memset(buf + 32, 0xaa, 14); /* Ethernet's minimum */
        expect_reject(vrrp_wire_ipv4(buf, 46, &p), VRRP_ACCEPT);
        assert_int_equal(p.size, 12);
        memmove(buf + 24, buf + 20, 12); /* a router alert option */
        memcpy(buf + 20, (uint8_t[]){ 0x94, 4, 0, 0 }, 4);
        buf[0] = 0x46;
        buf[3] = 36;
        expect_reject(vrrp_wire_ipv4(buf, 46, &p), VRRP_ACCEPT);
        assert_int_equal(p.size, 12);
        assert_memory_equal(p.msg, vectors[0].msg, 12);
}

static void only_equal_passwords_are_accepted(void **state) {
        static const struct vrrp_password passwords[] = {
                { "" }, { "42" }, { "1234567" }, { { '1', '2', '3', '4', '5', '6', '7', '8' } }
        };
        struct vrrp_pdu pdu = { .version = 2, .family = AF_INET, .vrid = 51, .interval_us = 1000000 };
        struct vrrp_wire_config own = { .version = 2, .vrid = 51, .interval_us = 1000000 };
        uint8_t msg[VRRP_PDU_MAX];
        struct vrrp_packet p = { { AF_INET, { 10, 0, 0, 1 } }, vrrp_group(AF_INET), VRRP_HOPS, msg, 0 };
        struct vrrp_received got;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(passwords); i++) {
                pdu.password = passwords[i];
                p.size = vrrp_wire_encode(&pdu, &p.src, &p.dst, VRRP_SUM_MESSAGE, msg, sizeof msg);
                assert_int_equal(msg[4], i > 0);
                assert_memory_equal(msg + 8, passwords[i].b, 8);
                for (size_t k = 0; k < ARRAY_SIZE(passwords); k++) {
                        own.password = passwords[k];
                        assert_int_equal(vrrp_wire_decode(&p, &own, &got),
                                         i == k ? VRRP_ACCEPT : VRRP_REJECT_AUTH);
                }
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(rejects_each_malformed_class),
                cmocka_unit_test(the_reserved_nibble_is_no_part_of_the_interval),
                cmocka_unit_test(no_other_checksum_form),
                cmocka_unit_test(v2_owner_may_have_other_addresses),
                cmocka_unit_test(rejects_no_address),
                cmocka_unit_test(only_equal_passwords_are_accepted),
                cmocka_unit_test(rejects_hops),
                cmocka_unit_test(version_2_has_no_ipv6),
                cmocka_unit_test(rejects_every_flipped_bit_and_cut),
                cmocka_unit_test(ipv4_headers),
                cmocka_unit_test(padding_and_ip_options),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
