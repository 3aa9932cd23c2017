/* The codec against captured packets, both ways, and against itself with random ones. */
#include "tests/unit/seed.h"
#include "tests/unit/wire_vectors.h"

static void decodes_captured_packets(void **state) {
        static struct vrrp_received got;

        (void)state;
        for (size_t i = 0; i < N_VECTORS; i++) {
                const struct vector *v = &vectors[i];
                struct vrrp_ip list[2], src = ip(v->src);
                size_t n = addresses_of(v, list);

                expect_reject(decode(v, v->msg, &got), VRRP_ACCEPT);
                assert_int_equal(got.sum, v->version == 2 ? VRRP_SUM_MESSAGE : VRRP_SUM_PSEUDO_HEADER);
                assert_true(vrrp_ip_equal(&got.src, &src));
                assert_int_equal(got.pdu.priority, v->priority);
                assert_int_equal(got.pdu.interval_us, v->interval_us);
                assert_true(vrrp_wire_same_addresses(&got.pdu, list, n));
        }
}

static void accepts_both_checksum_forms(void **state) {
        static struct vrrp_received got;
        uint8_t msg[12];

        (void)state;
        for (size_t i = 0; i < N_VECTORS; i++) {
                if (vectors[i].alone == 0)
                        continue;
                memcpy(msg, vectors[i].msg, sizeof msg);
                msg[6] = (uint8_t)(vectors[i].alone >> 8);
                msg[7] = (uint8_t)vectors[i].alone;
                expect_reject(decode(&vectors[i], msg, &got), VRRP_ACCEPT);
                assert_int_equal(got.sum, VRRP_SUM_MESSAGE);
        }
}

static struct vrrp_pdu pdu_of(const struct vector *v) {
        struct vrrp_pdu pdu = {
                .version = v->version,
                .family = ip(v->src).family,
                .vrid = v->vrid,
                .priority = v->priority,
                .interval_us = v->interval_us,
        };

        pdu.n_addresses = (uint8_t)addresses_of(v, pdu.addresses);
        return pdu;
}

static void encodes_as_captured(void **state) {
        uint8_t buf[64];

        (void)state;
        for (size_t i = 0; i < N_VECTORS; i++) {
                const struct vector *v = &vectors[i];
                struct vrrp_ip src = ip(v->src), dst = ip(v->group);
                struct vrrp_pdu pdu = pdu_of(v);

                memset(buf, 0xee, sizeof buf);
                assert_int_equal(vrrp_wire_encode(&pdu, &src, &dst, VRRP_SUM_PSEUDO_HEADER, buf, sizeof buf),
                                 v->size);
                assert_memory_equal(buf, v->msg, v->size);
                assert_int_equal(vrrp_wire_encode(&pdu, &src, &dst, VRRP_SUM_MESSAGE, buf, v->size), v->size);
                if (v->alone)
                        assert_int_equal(buf[6] << 8 | buf[7], v->alone);
                else
                        assert_memory_equal(buf, v->msg, v->size); /* no choice */
                assert_int_equal(vrrp_wire_encode(&pdu, &src, &dst, VRRP_SUM_MESSAGE, buf, v->size - 1), 0);
        }
}

static void refuses_to_encode(void **state) {
        static const struct {
                size_t vector;
                uint8_t version, family, n;
                uint32_t interval_us;
        } cases[] = {
                { 0, 3, AF_INET, 1, 0 },        { 0, 3, AF_INET, 1, 40960000 },
                { 0, 3, AF_INET, 1, 15000 },    { 0, 3, AF_INET, 0, 1000000 },
                { 0, 3, AF_INET6, 1, 1000000 }, { 0, 4, AF_INET, 1, 1000000 },
                { V2, 2, AF_INET, 1, 100000 },  { V2, 2, AF_INET, 1, 256000000 },
                { V2, 2, AF_INET, 1, 0 },       { V6, 2, AF_INET6, 1, 1000000 },
                { V6, 3, AF_INET, 1, 1000000 },
        };
        uint8_t buf[64];

        (void)state;
        for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
                const struct vector *v = &vectors[cases[i].vector];
                struct vrrp_ip src = ip(v->src), dst = ip(v->group);
                struct vrrp_pdu pdu = pdu_of(v);

                pdu.version = cases[i].version;
                pdu.family = cases[i].family;
                pdu.n_addresses = cases[i].n;
                pdu.interval_us = cases[i].interval_us;
                assert_int_equal(vrrp_wire_encode(&pdu, &src, &dst, VRRP_SUM_MESSAGE, buf, sizeof buf), 0);
        }
}

static void groups(void **state) {
        (void)state;
        assert_string_equal(vrrp_ip_text(&(struct vrrp_ip){ 0 }).v, "");
        for (size_t i = 0; i < N_VECTORS; i++) {
                struct vrrp_ip group = vrrp_group(ip(vectors[i].group).family);

                assert_string_equal(vrrp_ip_text(&group).v, vectors[i].group);
        }
}

static void address_lists(void **state) {
        struct vrrp_ip a = ip("10.0.0.1"), b = ip("10.0.0.2"), c = ip("::a00:1");
        static struct vrrp_pdu pdu;

        (void)state;
        pdu = (struct vrrp_pdu){ .n_addresses = 3, .addresses = { a, b, b } };
        assert_true(vrrp_wire_same_addresses(&pdu, (struct vrrp_ip[]){ b, a, b }, 3));
        assert_false(vrrp_wire_same_addresses(&pdu, (struct vrrp_ip[]){ b, a, b }, 2));
        assert_false(vrrp_wire_same_addresses(&pdu, (struct vrrp_ip[]){ b, a, a }, 3));
        assert_false(vrrp_wire_same_addresses(&pdu, (struct vrrp_ip[]){ b, c, b }, 3));
}

static struct vrrp_ip random_ip(uint8_t family) {
        struct vrrp_ip a = { .family = family };

        for (size_t i = 0; i < vrrp_ip_size(&a); i++)
                a.b[i] = (uint8_t)rand();
        return a;
}

static struct vrrp_pdu random_pdu(void) {
        struct vrrp_pdu pdu = {
                .version = rand() % 3 ? 3 : 2,
                .vrid = (uint8_t)rand(),
                .priority = (uint8_t)rand(),
                .n_addresses = (uint8_t)(1 + rand() % 255),
        };

        pdu.family = pdu.version == 3 && rand() % 2 ? AF_INET6 : AF_INET;
        pdu.interval_us = pdu.version == 2 ? 1000000u * (1u + rand() % 255u) : 10000u * (1u + rand() % 4095u);
        for (size_t i = 0; i < pdu.n_addresses; i++)
                pdu.addresses[i] = random_ip(pdu.family);
        if (pdu.family == AF_INET6)
                memcpy(pdu.addresses[0].b, "\xfe\x80", 2);
        return pdu;
}

static void random_pdus_survive_the_round_trip(void **state) {
        static struct vrrp_received got;
        static uint8_t buf[VRRP_PDU_MAX], other[VRRP_PDU_MAX];

        (void)state;
        srand(test_seed());
        for (int i = 0; i < 2000; i++) {
                struct vrrp_pdu pdu = random_pdu();
                struct vrrp_ip src = random_ip(pdu.family), dst = random_ip(pdu.family);
                struct vrrp_wire_config own = { pdu.version,   pdu.vrid,        pdu.interval_us,
                                                pdu.addresses, pdu.n_addresses, pdu.password };
                enum vrrp_sum sum = rand() % 2 ? VRRP_SUM_MESSAGE : VRRP_SUM_PSEUDO_HEADER;
                size_t n = vrrp_wire_encode(&pdu, &src, &dst, sum, buf, sizeof buf);
                struct vrrp_packet p = { src, dst, 255, buf, n };

                assert_true(n > 0);
                expect_reject(vrrp_wire_decode(&p, &own, &got), VRRP_ACCEPT);
                if (pdu.version == 3 && pdu.family == AF_INET && got.sum != sum) {
                        /* of one pair of addresses in 65535 both forms have the same checksum */
                        assert_int_equal(vrrp_wire_encode(&pdu, &src, &dst, got.sum, other, sizeof other), n);
                        assert_memory_equal(buf, other, n);
                }
                assert_memory_equal(got.pdu.addresses, pdu.addresses,
                                    pdu.n_addresses * sizeof *pdu.addresses);
                assert_memory_equal(&got.pdu, &pdu, offsetof(struct vrrp_pdu, addresses));
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(decodes_captured_packets),
                cmocka_unit_test(accepts_both_checksum_forms),
                cmocka_unit_test(encodes_as_captured),
                cmocka_unit_test(refuses_to_encode),
                cmocka_unit_test(groups),
                cmocka_unit_test(address_lists),
                cmocka_unit_test(random_pdus_survive_the_round_trip),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
