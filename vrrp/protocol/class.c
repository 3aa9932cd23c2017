#include "vrrp/protocol/class.h"

uint8_t vrrp_class_priority(uint8_t configured, enum vrrp_class c) {
        switch (c) {
        case VRRP_HEALTHY:
                return configured;
        case VRRP_DEGRADED:
                return configured < 4 ? 2 : configured / 2;
        case VRRP_FAILED:
                break;
        }
        return 1;
}

static uint8_t degraded(uint8_t configured) {
        return 2 + configured / 8;
}

uint8_t vrrp_priority_advertised(uint8_t configured, enum vrrp_class c) {
        uint8_t half = vrrp_class_priority(configured, c);

        return c == VRRP_DEGRADED && degraded(configured) < half ? degraded(configured) : half;
}

enum vrrp_class vrrp_class_advertised(uint8_t own, uint8_t theirs) {
        if (theirs <= 1)
                return VRRP_FAILED;
        return theirs <= (own > VRRP_DEGRADED_MAX ? VRRP_DEGRADED_MAX : degraded(own)) ? VRRP_DEGRADED
                                                                                       : VRRP_HEALTHY;
}

enum vrrp_class vrrp_class_of_priority(uint8_t own, uint8_t theirs) {
        enum vrrp_class told = vrrp_class_advertised(own, theirs);

        return told == VRRP_HEALTHY && own >= 128 && theirs < 128 ? VRRP_DEGRADED : told;
}

uint32_t vrrp_skew_us(uint8_t priority, uint32_t interval_us) {
        return (uint32_t)((uint64_t)(256 - priority) * interval_us / 256);
}
